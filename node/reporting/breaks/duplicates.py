"""Detect new trades that duplicate an order already agreed, which no counterparty will match.

Thousands of trades may be waiting at a deadline; the stored order links rule out nearly all of them cheaply.
"""

import json
from collections.abc import Iterator, Sequence

from canonical.contracts.facade import Half, Standing, half_key, link_key, links_of, relationship
from canonical.message import Role
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import find_agreed_twins
from node.reporting.trade_index.trades import IndexedTrade

_HALVES = """
    SELECT asked.value, state.value FROM json_each(?) AS asked
    CROSS JOIN state ON state.key = ? || asked.value
"""
_AGREED = """
    SELECT state.key FROM json_each(?) AS asked CROSS JOIN state ON state.key = asked.value
    WHERE instr(state.value, ?)
"""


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
        statement = declare(_AGREED, "state", texts=1)
        rows = fetch_all(view.connection, statement, json.dumps([*keys]), Standing.AGREED.value)
        agreed = {key for (key,) in rows}
        for name, (_, links) in self._links.items():
            if not agreed.isdisjoint(links) and (earlier := find_agreed_twins(view, name)):
                yield name, earlier

    def _read_links(self, view: StoreReader, alone: Sequence[IndexedTrade]) -> None:
        """Cache the order links of these trades, and drop those of all others."""
        known = {one.id: self._links.get(one.id) for one in alone}
        new = {one.id: one for one in alone if (before := known[one.id]) is None or before[0] != one}
        found = dict(self._links)
        statement = declare(_HALVES, "state", texts=1)
        for name, half in fetch_all(view.connection, statement, json.dumps([*new]), half_key("")):
            between = relationship(new[name].broker, new[name].investor)
            links = links_of(Half.model_validate_json(half))
            found[name] = new[name], frozenset(link_key(between, link) for link in links)
        self._links = {name: found[name] for name in known if name in found}


def _is_own_alone(trade: IndexedTrade, institution: str) -> bool:
    """Check whether only this institution has sent its side of the trade."""
    own = Role.BROKER if trade.broker == institution else Role.INVESTOR
    return trade.spoke == {own}
