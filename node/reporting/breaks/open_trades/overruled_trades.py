"""Find the unpaired trades that their own firm has overruled, by confirming an agreed trade's figures.

The matching keeps a contradicting allocation open as a trade of its own. The counterparty must not send a
side for it, which would double the trade. So it is its firm's task, to pair with the agreed trade or cancel.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from canonical.journal.conflicts import Cause
from canonical.result import TradeStatus
from node.core.store.errors import ArchivedDayError
from node.pipeline.history.trade_results import find_last
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.records.answered_conflicts import mark_conflict
from node.pipeline.trade_notes.clearance import Clearance, find_trade, list_overrulings
from node.pipeline.trade_view.trade_ids import find_halves
from node.pipeline.trade_view.trade_summary import TradeSummary, read_trade
from node.reporting.inspection.store_reader import StoreReader


class OverrulingTrade(NamedTuple):
    """The agreed trade whose figures a firm has confirmed, with its references, the broker's first."""

    trade: str
    references: tuple[str, ...]


class OverruledFinder:
    """Finder of overruled trades. It rereads an answer only while its trade is open. Not thread-safe."""

    def __init__(self) -> None:
        self._named = dict[Clearance, frozenset[str]]()

    def of(self, view: StoreReader, trades: Sequence[TradeSummary]) -> dict[str, OverrulingTrade]:
        """Map the id of each overruled one among some trades to the agreed trade."""
        alone = {one.id: one for one in trades if one.status is TradeStatus.UNMATCHED}
        if not alone:
            return {}
        known, self._named, found = self._named, {}, dict[str, OverrulingTrade]()
        for note in list_overrulings(view.connection, min(one.trade_date for one in alone.values())):
            if note in known and known[note].isdisjoint(alone):
                self._named[note] = known[note]
                continue
            overruled = dict(_list_overruled(view, note))
            self._named[note] = known.get(note, frozenset()).union(overruled)
            found |= {name: one for name, one in overruled.items() if name in alone}
        return found


def _list_overruled(view: StoreReader, note: Clearance) -> Iterator[tuple[str, OverrulingTrade]]:
    """Yield the sides whose figures an answer has overruled, while they still contradict the agreed trade."""
    connection, marks = view.connection, note.subject.split()
    trade = find_trade(connection, note, note.trade)
    try:
        last, agreed = find_last(connection, trade), read_trade(connection, trade)
        conflicts = ConflictReader(view.network_state).read_trade(connection, last) if last else []
    except ArchivedDayError:
        return
    if agreed is None:
        return
    messages = [
        (note.broker, note.investor, one.firm, one.reference)
        for one in conflicts
        if one.firm is note.role and one.cause is Cause.OTHER_FIGURES and mark_conflict(one) in marks
    ]
    references = (*agreed.summary.broker_references, *agreed.summary.investor_references)
    for side in find_halves(connection, messages):
        yield side, OverrulingTrade(trade, references)
