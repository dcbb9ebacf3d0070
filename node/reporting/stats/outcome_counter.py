"""Count a store's outcomes in one pass, up to a ledger position.

Receipts and rejections are read first, in order, for who sent what when; then results, trade by trade. All
times are ledger time. Only matching outcomes and their attestations count, so anyone who can read the same
entries gets the same statistics.
"""

import datetime
import sqlite3
from collections.abc import Generator, Iterator
from contextlib import closing
from typing import Any, NamedTuple

from adapters.errors import YakujoError
from canonical.message import Kind, Role
from canonical.problems import Rule
from canonical.result import TradeStatus
from node.consortium.network.network_file import Network
from node.core.store import outcome_table
from node.core.store.bundle_names import NUMBER_MAX
from node.core.store.history import include_archived
from node.reporting.stats.final_counts import FinalStateCounter, MatchCutoffs, load_timeline, measure_trade
from node.reporting.stats.finality import DecisionFinality, FinalitySnapshot, read_finality
from node.reporting.stats.outcomes import ANSWER_OUTLINE, RESULT_OUTLINE, AnswerOutline, Cause, ResultOutline
from node.reporting.stats.tally import TallyKey, TallySet, mismatch_level
from node.reporting.stats.temp_tables import HalfTables, TradeEndState
from node.reporting.stats.trade import AGREED, BLOCK, STATEMENTS, TradeStats, filter_statements, other_side

_SPEAKING = (*STATEMENTS, Kind.AFFIRMATION, Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE)

_CANCELLED = (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)
_MAY_BE_ALONE = (TradeStatus.UNMATCHED, TradeStatus.CANCELLED)


class StatisticsError(YakujoError):
    """Raised when statistics cannot be computed; the text says why, and what to do."""


_READ = ("said", "decided", "attested", "outcome", "state")


def count_outcomes(
    connection: sqlite3.Connection, network: Network, position: int, by: datetime.time
) -> TallySet:
    """Count all outcomes up to and including `position`. network: as of that position.

    by: the cut-off on the trade date for an on-time match. Only temporary tables are written. Raises
    StatisticsError if an outcome cannot be read.
    """
    counted = TallySet()
    with include_archived(connection, *_READ), HalfTables(connection) as halves:
        _Answers(halves, counted).take_all(connection, position)
        results = _Results(halves, counted, read_finality(connection, position), MatchCutoffs(network, by))
        results.take_all(connection, position)
        FinalStateCounter(halves, counted, load_timeline(connection)).count_all()
    counted.tallies = {group: counted.tallies[group] for group in sorted(counted.tallies, key=_order)}
    return counted


class TradeCount(NamedTuple):
    """One trade's part in the statistics. agreed, to_match: as in TradeTiming.

    causes: of all its mismatches; None if the sides never differed.
    """

    is_cancelled: bool
    agreed: int | None
    to_match: int | None
    causes: tuple[Cause, ...] | None


def count_each_trade(connection: sqlite3.Connection, network: Network) -> dict[str, TradeCount]:
    """Count as `count_outcomes` does, and return each trade by id. Raises StatisticsError.

    It keeps all trades in memory, so give it an extract (node.reporting.stats.store_extract).
    """
    counted, found = TallySet(), dict[str, TradeCount]()
    finality, times = read_finality(connection, NUMBER_MAX), load_timeline(connection)
    with HalfTables(connection) as halves:
        _Answers(halves, counted).take_all(connection, NUMBER_MAX)
        results = _Results(halves, counted, finality, MatchCutoffs(network, datetime.time.max))
        causes = {
            name: tuple(trade.findings)
            for name, trade in results.take_each(connection, NUMBER_MAX)
            if trade.has_differed
        }
        for name, end in halves.end_states():
            timing = measure_trade(end, times)
            is_cancelled = end.status in _CANCELLED and end.finality is not DecisionFinality.DISPUTED
            found[name] = TradeCount(is_cancelled, timing.agreed, timing.to_match, causes.get(name))
    return found


def _order(group: TallyKey) -> tuple[str, str, str]:
    return (group.trade_date.isoformat() if group.trade_date else "", group.broker, group.investor)


class _Answers:
    """Counter of receipts and rejections: who sent when, replacements and cancellations."""

    def __init__(self, halves: HalfTables, counted: TallySet) -> None:
        self._halves = halves
        self._counted = counted

    def take_all(self, connection: sqlite3.Connection, upto: int) -> None:
        with closing(outcome_table.iter_answers(connection, upto)) as rows:
            for position, text, replaces in rows:
                answered = read_outcome(ANSWER_OUTLINE, text, position)
                if answered.kind == "receipt":
                    self._accepted(answered, position, replaces=bool(replaces))
                elif all(word.kind is not Kind.REMINDER for word in answered.sources):
                    self._refused(answered)

    def _accepted(self, receipt: AnswerOutline, position: int, *, replaces: bool) -> None:
        group = self._group(receipt) if receipt.trade_date is not None else None
        for word in receipt.sources:
            half = self._halves.find_half(receipt.broker, receipt.investor, word)
            if half is None:
                continue
            if word.kind in _SPEAKING:
                self._halves.record_message(half, group, word.author, position)
            if group is None:
                group = self._halves.find_group(half)
        number = group if group is not None else self._group(receipt)
        if replaces:
            self._halves.record_amendment(position, number)
        tally = self._counted.tally(number)
        tally.contracts.add(receipt.contract)
        tally.counts["cancellations"] += any(word.kind is Kind.CANCELLATION for word in receipt.sources)

    def _refused(self, rejection: AnswerOutline) -> None:
        tally = self._counted.tally(self._group(rejection))
        tally.contracts.add(rejection.contract)
        tally.counts["messages_refused"] += 1
        rules: list[Rule] = [problem.rule for problem in rejection.problems]
        for rule in dict.fromkeys(rules):
            tally.rules[rejection.to, rule] += 1

    def _group(self, answered: AnswerOutline) -> int:
        return self._counted.number(TallyKey(answered.trade_date, answered.broker, answered.investor))


class _Results:
    """Counter of results, one trade at a time."""

    def __init__(
        self, halves: HalfTables, counted: TallySet, finality: FinalitySnapshot, on_time: MatchCutoffs
    ) -> None:
        self._halves = halves
        self._counted = counted
        self._finality = finality
        self._on_time = on_time

    def take_all(self, connection: sqlite3.Connection, upto: int) -> None:
        for _ in self.take_each(connection, upto):
            pass

    def take_each(self, connection: sqlite3.Connection, upto: int) -> Iterator[tuple[str, TradeStats]]:
        """Count the trades that have results, and yield each with its id."""
        with closing(self._trades(connection, upto)) as trades:
            for name, trade, partner in trades:
                if trade.result is not None:
                    self._note(name, trade, trade.result, partner)
                    self._note_joining(name, trade, trade.result)
                    yield name, trade
        self._halves.drop_joined()

    def _note_joining(self, name: str, trade: TradeStats, result: ResultOutline) -> None:
        """Note an open trade that has no message left, such as one fund that has since joined its block."""
        if trade.role is not None or trade.status in (*AGREED, *_CANCELLED):
            return
        for source in result.all_sources():
            whole = self._halves.find_half(result.broker, result.investor, source)
            if whole is not None and whole != name:
                self._halves.record_joining(name, whole)
                return

    def _trades(
        self, connection: sqlite3.Connection, upto: int
    ) -> Generator[tuple[str, TradeStats, str | None], None, None]:
        name, trade, partners = "", TradeStats(), _Partners(self._halves, "", None)
        with closing(outcome_table.iter_results_by_trade(connection, upto)) as rows:
            for position, text, sender, replaces in rows:
                result = read_outcome(RESULT_OUTLINE, text, position)
                if result.trade != name:
                    yield name, trade, partners.last
                    name, role = result.trade, self._halves.find_role(result.trade)
                    trade, partners = TradeStats(role), _Partners(self._halves, name, role)
                trade.take(result, position, _role(result, sender), replaces=bool(replaces))
                partners.take(result, position)
        yield name, trade, partners.last

    def _note(self, name: str, trade: TradeStats, result: ResultOutline, partner: str | None) -> None:
        """Add a trade's final counts, and store those that a later pairing may change."""
        number = self._counted.number(TallyKey(result.terms.trade_date, result.broker, result.investor))
        tally = self._counted.tally(number)
        tally.contracts |= trade.contracts
        tally.counts.update(trade.counts)
        tally.causes.update(dict.fromkeys(trade.causes, 1))
        for (fund, one), ends in trade.ends.items():
            tally.add_mismatches(mismatch_level(fund), one, ends)
            if fund != BLOCK:
                tally.unlike[fund] += ends.mismatches
        for position in trade.amended:
            self._halves.mark_after_match(position)
        finality = self._finality.of(trade.last)
        for fund, how in trade.funds.items():
            if trade.status in AGREED and finality is not DecisionFinality.DISPUTED:
                tally.funds[fund, how or ""] += 1
            elif how is None or finality is DecisionFinality.DISPUTED:
                self._halves.record_unmatched(name, number, fund)
        for fund, fields in trade.open.items():
            for one in sorted(fields):
                self._halves.record_mismatch(name, number, fund, one)
        counted = (
            (0, 0) if trade.status.name.startswith("CANCEL") else (result.funds_total, result.funds_matched)
        )
        until = self._on_time.wait_for_progress(
            result.terms.trade_date, result.terms.instrument.isin, result.terms.market_country
        )
        agreed = (trade.how, trade.agreed_at)
        standing = TradeEndState(number, trade.status, *agreed, *counted, None, None, finality, until)
        self._halves.record_state(name, trade.last, partner, standing)


class _Partners:
    """Tracker of a trade's other half, from its results' messages. last: the latest one."""

    def __init__(self, halves: HalfTables, trade: str, role: Role | None) -> None:
        self._halves = halves
        self._trade = trade
        self._role = role
        self._known: dict[str, str | None] = {}
        self.last: str | None = None

    def take(self, result: ResultOutline, position: int) -> None:
        """Record the pairing or unpairing that the next result shows."""
        if self._role is None:
            return
        half = self._other(result, self._role)
        if half is not None or result.status in _MAY_BE_ALONE:
            self.last = half
        if half is not None and result.status is not TradeStatus.CANCELLED:
            self._halves.record_pairing(half, position)
        elif half is not None and result.cancelled_by is self._role:
            self._halves.record_unpairing(half, position)  # unless the same entry pairs it again

    def _other(self, result: ResultOutline, role: Role) -> str | None:
        word = next(filter_statements(result, other_side(role)), None)
        if word is None:
            return None
        name = f"{word.kind} {word.reference}"
        if name not in self._known:
            self._known[name] = self._halves.find_half(result.broker, result.investor, word)
        half = self._known[name]
        return half if half != self._trade else None


def _role(result: ResultOutline, sender: str) -> Role | None:
    return {result.broker: Role.BROKER, result.investor: Role.INVESTOR}.get(sender)


def read_outcome(adapter: Any, text: str, position: int) -> Any:
    """Parse a stored outcome. Raises StatisticsError."""
    try:
        return adapter.validate_json(text)
    except ValueError as error:  # a validation or text encoding error
        what = f"the stored outcome of ledger entry {position} cannot be read: run `yakujo ledger audit`"
        raise StatisticsError(what) from error
