"""Detect corrections that an institution sent as new trades by mistake."""

from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence

from canonical.message import Role
from node.pipeline.trade_view.pairing import find_corrected
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.trades import IndexedTrade

Deal = Hashable
"""The key that a correction shares with the trade that it corrects."""


class CorrectionFinder:
    """Caching finder of corrections that were sent as new trades. Not thread-safe."""

    def __init__(self) -> None:
        self._listed: Sequence[IndexedTrade] = ()
        self._paired: Mapping[Deal, list[IndexedTrade]] = {}
        self._known: dict[str, tuple[IndexedTrade, tuple[str, ...]]] = {}
        self._found: dict[str, tuple[str, ...]] = {}

    def of(
        self, view: StoreReader, institution: str, listed: Sequence[IndexedTrade]
    ) -> dict[str, tuple[str, ...]]:
        """Map each such trade's id to the earlier messages that it probably corrects."""
        if self._listed is not listed:
            paired = defaultdict[Deal, list[IndexedTrade]](list)
            for trade in listed:
                if len(trade.senders) > 1:
                    paired[_deal(trade)].append(trade)
            known, self._known = self._known, {}
            unchanged = {deal for deal, trades in paired.items() if self._paired.get(deal) == trades}
            for trade in listed:
                if len(trade.senders) == 1 and (deal := _deal(trade)) in paired:
                    before = known.get(trade.id)
                    if before is None or before[0] != trade or deal not in unchanged:
                        before = trade, find_own_corrected(view, institution, trade)
                    self._known[trade.id] = before
            self._listed, self._paired = listed, paired
            self._found = {name: earlier for name, (_, earlier) in self._known.items() if earlier}
        return self._found


def find_own_corrected(view: StoreReader, institution: str, trade: IndexedTrade) -> tuple[str, ...]:
    """Return the institution's earlier messages that its unmatched trade probably corrects."""
    own = Role.BROKER if trade.broker == institution else Role.INVESTOR
    return find_corrected(view.connection, trade.id) if own in trade.senders else ()


def _deal(trade: IndexedTrade) -> Deal:
    code = trade.japan_code or trade.isin
    return trade.broker, trade.investor, trade.side, code, trade.trade_date
