"""Run the release check (canonical.release) on an instruction, with messages and rules from the store.

Both sides can agree on a mistake. For example, a manager affirms a fund at 2,485.5 in a block at 2,845.5. The
trade is agreed, but its instruction is held.

Rules may state amounts without a currency. On a network with Tokyo's time and the calendar JPX, whole numbers
then mean yen, unless all tariffs give one other currency, and the default consumption tax covers only yen. In
another currency, a whole `MNMX` limit counts in minor units. A tariff or fee in whole numbers that is limited
to no currency, security or venue proves only what its first rate gives. Amounts with decimals, `PTOL` and
`PTMX` count as written.
"""

import sqlite3
from collections.abc import Callable, Iterable, Sequence

from canonical.agreed.record import AgreedTrade
from canonical.contracts import WITH_AGREED_TRADE, WITH_BONDS
from canonical.release.check import ReleaseCheck
from canonical.release.evidence import Evidence
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.release.signed_rules import TradeRules
from canonical.result import Result, Source
from canonical.rules.spread import Remainder
from canonical.settlement.instruction import SettlementInstruction
from canonical.submission import Submission
from node.consortium.network_state.market_rules import read_for_currency
from node.consortium.network_state.rules_consent import are_rules_signed
from node.consortium.network_state.state import NetworkState
from node.core.store import decrypted_table
from node.pipeline.history.agreed_trades import load_agreed


class ReleaseGate:
    """Checks instructions, reading a result's evidence once for all its funds and both sides.

    load_earlier: gives the submissions behind a trade's earlier results, which few trades need.
    """

    def __init__(
        self, state: NetworkState, load_earlier: Callable[[sqlite3.Connection, Result], Sequence[Submission]]
    ) -> None:
        self._state = state
        self._load_earlier = load_earlier
        self._result = ""
        self._checks: dict[bool, ReleaseCheck] = {}

    def check(
        self, connection: sqlite3.Connection, result: Result, instruction: SettlementInstruction
    ) -> list[Finding]:
        """List what the parties' messages and rules do not prove about a new instruction."""
        if result.id != self._result:
            self._result, self._checks = result.id, {}
        finding: Finding | None = None
        for with_history in (False, True):
            if with_history not in self._checks:
                if (record := load_agreed(connection, result)) is None:
                    return [build_finding("record", Supplier.BOTH)]
                earlier = self._load_related(connection, result, record) if with_history else ()
                evidence = Evidence(result, (*earlier, *_load_in_force(connection, result)))
                self._checks[with_history] = ReleaseCheck(record, evidence, self._load_rules(result, record))
            if (finding := self._checks[with_history].check_instruction(instruction)) is None:
                break
        return [finding] if finding is not None else []

    def disputes(self, connection: sqlite3.Connection, result: Result, sent: SettlementInstruction) -> bool:
        """Return whether a sent instruction's figures need a review. Unsigned rules have their own report."""
        return any(one.code != "unsigned" for one in self.check(connection, result, sent))

    def check_funds(self, connection: sqlite3.Connection, result: Result) -> list[tuple[str, Finding]]:
        """List account and finding of each fund that would be held, for a firm that has no instructions."""
        if (record := load_agreed(connection, result)) is None:
            return []
        submissions = (*self._load_related(connection, result, record), *_load_in_force(connection, result))
        check = ReleaseCheck(record, Evidence(result, submissions), self._load_rules(result, record))
        return [(fund.account.code, found) for fund in record.funds if (found := check.check_fund(fund))]

    def reset(self) -> None:
        """Drop the cached evidence, as rules may have been signed since."""
        self._result, self._checks = "", {}

    def _load_related(
        self, connection: sqlite3.Connection, result: Result, record: AgreedTrade
    ) -> list[Submission]:
        """Load the submissions of the order's other blocks, and those behind the trade's earlier results."""
        return [
            *_load_sources(connection, record.order_sources or ()),
            *self._load_earlier(connection, result),
        ]

    def _load_rules(self, result: Result, record: AgreedTrade) -> TradeRules:
        which = (record.broker, record.investor, record.terms.trade_date, record.rules_as_of)
        network, version = self._state.at(record.position), result.contract.partition(":")[0]
        terms = record.terms
        security = terms.security_terms or network.security_terms.get(terms.instrument.isin or "")
        rules = self._state.rules_for(*which)
        if version in WITH_AGREED_TRADE:
            rules = read_for_currency(rules, network, record.terms.trade_date, record.block.price.currency)
        return TradeRules(
            rules,
            follows_amendments=version in WITH_AGREED_TRADE,
            is_signed=are_rules_signed(self._state, *which),
            is_in_tokyo=network.time_zone == "Asia/Tokyo",
            security=security if version in WITH_BONDS else None,
            calendars=network.calendars,
            remainder=Remainder.LARGEST_FUND if version == "matching/1" else Remainder.LARGER_FRACTION,
        )


def _load_in_force(connection: sqlite3.Connection, result: Result) -> Iterable[Submission]:
    sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
    return _load_sources(connection, sources)


def _load_sources(connection: sqlite3.Connection, sources: Iterable[Source]) -> Iterable[Submission]:
    for raw in dict.fromkeys(one.raw for one in sources):
        yield from decrypted_table.submissions_of(connection, raw, distinct=True)
