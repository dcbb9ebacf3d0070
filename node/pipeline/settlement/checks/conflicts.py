"""Apply the rule of canonical.journal to the store: for holds, answers, the work queue and the firm's answer.

Both parties' nodes find the same conflicts from the ledger, so no question is published. The answer is a
clearance that covers the firm's messages up to a position. A later message can raise a new conflict.

Figures that no trade has do not contradict a trade of another order, or one with which they share no
reference, fund or price. A conflict does not end if the broker only confirms the open allocation as a further
trade. A refused request neither begins nor ends a hold, except that it takes a rejected change's place.

No affirmation agrees a new trade at figures that its firm has replaced. A deliberate affirmation of the
broker's amendment or rebooking is consent, except to another side, an amended security, or a change that the
firm has asked for and taken back. An automatic link's affirmation or consent overrides none of its firm's
figures, nor its pending request.
"""

import sqlite3
from collections.abc import Iterable, Iterator
from functools import cache, partial
from typing import Final

from canonical.journal.conflicts import OBJECTIONS, Conflict, Effect, find_conflicts
from canonical.journal.entry import Revision
from canonical.message import Role
from canonical.release.finding import CONFLICT, OWN_TERMS, Finding, Supplier, build_finding
from canonical.result import Result
from canonical.rules import Rules
from canonical.settlement.agreed import add_settlement_details
from canonical.settlement.next_step import Standing
from node.consortium.network_state.market_rules import read_for_currency
from node.consortium.network_state.rules_history import RulesUnavailableError
from node.consortium.network_state.state import NetworkState
from node.core.store import journal_table
from node.core.store.bundle_names import NUMBER_MAX
from node.core.store.journal_table import name_deal
from node.pipeline.history.agreed_trades import load_last_revision
from node.pipeline.history.trade_results import find_current_result
from node.pipeline.publishing.capabilities import list_upgraded_since
from node.pipeline.settlement.checks.facts import load_detail_inputs
from node.pipeline.settlement.records.answered_conflicts import Parties, list_unanswered
from node.pipeline.settlement.records.records import load_instructions

_DEFAULT_RULES: Final = Rules()


class ConflictReader:
    """Reads conflicts, and keeps those of the last result for its funds and answers. Single-threaded."""

    def __init__(self, state: NetworkState | None) -> None:
        self._state = state
        self._last: tuple[object, list[Conflict]] = (None, [])

    def reset(self) -> None:
        """Drop what is kept, as rules may have been signed or a day destroyed since."""
        self._last = (None, [])

    def check(
        self, connection: sqlite3.Connection, result: Result, role: Role, unproven: Iterable[Finding]
    ) -> Iterator[Finding]:
        """Yield a conflict that holds one side's instructions, and then the release check's findings."""
        parties = Parties(result.broker, result.investor)
        conflicts = [one for one in self.read_trade(connection, result) if one.effect is Effect.HOLD]
        for one in list_unanswered(connection, parties, conflicts, role)[:1]:
            values = {
                "firm": one.firm.value,
                "name": one.reference,
                "deal": name_deal(*parties, result.terms),
            }
            if one.cause in OBJECTIONS:
                values["variant"] = "objection"
            yield build_finding(CONFLICT, Supplier(one.firm.value), **values)
        # Both checks find another side or security. The firm is asked once, and its answer ends both holds.
        is_asked = any(one.stated and one.stated.subject != one.agreed.subject for one in conflicts)
        yield from (one for one in unproven if not (is_asked and ("variant", OWN_TERMS) in one.values))

    def read_trade(
        self, connection: sqlite3.Connection, result: Result, upto: int = NUMBER_MAX
    ) -> list[Conflict]:
        """List the conflicts of a result's trade as of a position, answered or not."""
        parties = Parties(result.broker, result.investor)
        summary = journal_table.read_summary(connection, deal := name_deal(*parties, result.terms))
        if not summary.watchers:
            return []
        key = (result.id, min(summary.position, upto))
        if key != self._last[0]:
            record = load_last_revision(connection, result.trade, result.position)
            is_doubted = record is not None and record.position <= summary.doubted
            self._last = (
                key,
                self.read_deal(connection, parties, deal, result.trade, upto) if is_doubted else [],
            )
        return self._last[1]

    def read_deal(
        self,
        connection: sqlite3.Connection,
        parties: Parties,
        deal: str,
        only: str | None = None,
        upto: int = NUMBER_MAX,
    ) -> list[Conflict]:
        """List a deal's conflicts as of a position, answered or not. only: a trade's id."""
        entries = journal_table.list_entries(connection, deal, upto)
        revisions = (event.revision for entry in reversed(entries) for event in entry.events)
        if (last := next(filter(None, revisions), None)) is None:
            return []
        load_accounts = cache(partial(_load_accounts, connection, parties))

        def find_account(trade: str, role: Role, fund: str) -> str | None:
            return load_accounts(trade, role).get(fund)

        conflicts = find_conflicts(entries, self._load_rules(parties, last), find_account, only)
        if any(one.effect >= Effect.SHOW for one in conflicts):  # a missing file must not hide them
            journal_table.recall_deal(connection, deal)
        return conflicts

    def _load_rules(self, parties: Parties, revision: Revision) -> Rules:
        """Return the rules whose tolerances apply. A reader without the signed documents tolerates less."""
        if self._state is None:
            return _DEFAULT_RULES
        day = revision.subject.trade_date
        try:
            rules = self._state.rules_for(*parties, day, revision.position)
        except RulesUnavailableError:
            return _DEFAULT_RULES
        return read_for_currency(rules, self._state.now, day, revision.subject.currency)


def _load_accounts(
    connection: sqlite3.Connection, parties: Parties, trade: str, role: Role
) -> dict[str, str]:
    """Return a firm's safekeeping accounts in a trade, by fund: from its messages, or else as instructed."""
    accounts = dict[str, str]()
    for *_, last in load_instructions(connection, parties.get_lei(role), trade).values():
        # An incomplete instruction has yet to get its account from an SSI.
        if last.standing is not Standing.INCOMPLETE:
            accounts[last.instruction.account.code] = last.instruction.own_account
    result = find_current_result(connection, trade, unreleased=True)
    inputs = load_detail_inputs(connection, result, None) if result is not None else None
    for fund in add_settlement_details(*inputs) if inputs else ():
        side = fund.sides.get(role) or fund.answered.get(role)
        if side is not None and side.account is not None:
            accounts[fund.account.code] = side.account
    return accounts


def may_have_missed(
    connection: sqlite3.Connection, state: NetworkState, lei: str, conflict: Conflict
) -> bool:
    """Return whether a firm's provider ran an outdated release at an objection, and may lack it for good."""
    firm = state.now.by_lei.get(state.now.sponsors.get(lei, lei))
    if firm is None or conflict.cause not in OBJECTIONS:
        return False
    return bool(list_upgraded_since(connection, conflict.position, (one.sp for one in firm.delegations)))
