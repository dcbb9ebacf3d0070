"""Hold a rebooked trade's instructions until the cancellation of the original trade is answered."""

import sqlite3
from collections.abc import Sequence
from functools import partial
from typing import Final, Protocol

from canonical.base import Canonical
from canonical.contracts.facade import account_key, find_rebooked_funds
from canonical.identifiers import FundAccount
from canonical.message import Role
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.result import Result
from node.core.store import outcome_table
from node.pipeline.settlement.final_results import was_agreed_before
from node.pipeline.settlement.holds import InstructionHold

_CODE: Final = "rebooked"


class MatchState(Protocol):
    """The matching's records, including those that are not stored yet."""

    def get(self, connection: sqlite3.Connection, key: str) -> Canonical | None:
        """Return the record at a key."""

    def list_changing_trades(self, connection: sqlite3.Connection, broker: str, investor: str) -> list[str]:
        """List a relationship's trades that may have a pending change request."""
        ...


class RebookingCheck:
    """Checks instructions, reading the pending cancellations once for all funds of a result."""

    def __init__(self, state: MatchState) -> None:
        self._state = state
        self._result = ""
        self._findings: dict[str, Finding] = {}
        self._seen: dict[str, int] = {}  # the number of results of each trade that causes a hold

    def check(self, connection: sqlite3.Connection, result: Result, account: FundAccount) -> list[Finding]:
        """List the unanswered cancellation beside which a fund would be instructed twice, if any."""
        if result.id != self._result:
            self._result, self._findings = result.id, self._find(connection, result)
        finding = self._findings.get(account_key(account))
        return [finding] if finding is not None else []

    def _find(self, connection: sqlite3.Connection, result: Result) -> dict[str, Finding]:
        view, findings = partial(self._state.get, connection), dict[str, Finding]()
        for trade in self._state.list_changing_trades(connection, result.broker, result.investor):
            for account, change in find_rebooked_funds(view, result, trade).items():
                if not was_agreed_before(connection, result.trade, change.position):
                    supplier = Supplier.INVESTOR if change.by is Role.BROKER else Supplier.BROKER
                    findings[account] = build_finding(_CODE, supplier, trade=trade)
        return findings

    def reset(self) -> None:
        """Drop the cached findings, as a cancellation may have been answered since."""
        self._result = ""

    def select_retries(
        self, connection: sqlite3.Connection, held: Sequence[tuple[str, str, InstructionHold]]
    ) -> set[str]:
        """Select the held instructions whose original trade has a new final result."""
        self.reset()
        originals = {
            reference: dict(one.values)["trade"]
            for reference, _, hold in held
            for one in hold.findings
            if one.code == _CODE
        }
        before, self._seen = self._seen, {}
        for trade in set(originals.values()):
            results = outcome_table.results_with_finality(connection, trade)
            if not results or results[0][1] == "final":
                self._seen[trade] = len(results)
        changed = {trade for trade, count in self._seen.items() if before.get(trade) != count}
        return {reference for reference, trade in originals.items() if trade in changed}
