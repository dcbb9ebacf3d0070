"""Detect new trades that duplicate an order already agreed, which no counterparty will match.

Thousands of trades may be waiting at a deadline; the stored order links rule out nearly all of them cheaply.
"""

from collections.abc import Iterator, Sequence

from canonical.message import Role
from node.pipeline.trade_view.pairing import filter_agreed_orders, find_agreed_twins, read_order_keys
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.trades import IndexedTrade


class DuplicateFinder:
    """Caching finder of new trades that duplicate an agreed order. Not thread-safe."""

    def __init__(self) -> None:
        self._links: dict[str, tuple[IndexedTrade, frozenset[str]]] = {}
        self._listed: Sequence[IndexedTrade] = ()
        self._found: dict[str, tuple[str, ...]] = {}

    def of(
        self, view: StoreReader, institution: str, listed: Sequence[IndexedTrade]
    ) -> dict[str, tuple[str, ...]]:
        """Map each duplicate's trade id to the institution's agreed messages for the same order."""
        if self._listed is not listed:
            self._listed, self._found = listed, dict(self._repeated(view, institution, listed))
        return self._found

    def _repeated(
        self, view: StoreReader, institution: str, listed: Sequence[IndexedTrade]
    ) -> Iterator[tuple[str, tuple[str, ...]]]:
        self._read_links(view, [trade for trade in listed if _is_own_alone(trade, institution)])
        keys = {key for _, links in self._links.values() for key in links}
        agreed = filter_agreed_orders(view.connection, keys)
        for name, (_, links) in self._links.items():
            if not agreed.isdisjoint(links) and (earlier := find_agreed_twins(view.connection, name)):
                yield name, earlier

    def _read_links(self, view: StoreReader, alone: Sequence[IndexedTrade]) -> None:
        """Cache the order links of these trades, and drop those of all others."""
        known = {one.id: self._links.get(one.id) for one in alone}
        new = {one.id: one for one in alone if (before := known[one.id]) is None or before[0] != one}
        keys = read_order_keys(view.connection, new)
        found = self._links | {name: (new[name], links) for name, links in keys.items()}
        self._links = {name: found[name] for name in known if name in found}


def _is_own_alone(trade: IndexedTrade, institution: str) -> bool:
    """Check whether only this institution has sent its side of the trade."""
    own = Role.BROKER if trade.broker == institution else Role.INVESTOR
    return trade.senders == {own}
