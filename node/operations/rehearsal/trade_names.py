"""Find the trade that a sample's rejected message belongs to, so that the rate counts each trade once.

That is the trade with its reference, or with its order number, security and trade date. Otherwise the message
counts as a trade of its own.
"""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date
from typing import Generic, NamedTuple, TypeVar

from adapters.mapping.mapping import MappingResult, read_reference
from canonical.identifiers import Instrument
from node.operations.rehearsal.stand_in import TradeMessage
from node.pipeline.terms.code_lookup import try_validate

_Trade = TypeVar("_Trade")


class TradeNames(NamedTuple):
    """The names that a firm's messages give a trade. references: their own, and those that they change.

    links: order and block numbers. day, security: None if they cannot be read.
    """

    references: frozenset[str] = frozenset()
    links: frozenset[str] = frozenset()
    day: date | None = None
    security: Instrument | None = None


class NamedTrades(Generic[_Trade]):
    """A firm's trades, by each of their names."""

    def __init__(self) -> None:
        self._by_reference = defaultdict[str, list[tuple[TradeNames, _Trade]]](list)
        self._by_link = defaultdict[str, list[tuple[TradeNames, _Trade]]](list)

    def add(self, names: TradeNames, trade: _Trade) -> None:
        """Record names of a trade, which may have others already."""
        for reference in names.references:
            self._by_reference[reference].append((names, trade))
        for link in names.links:
            self._by_link[link].append((names, trade))

    def find(self, names: TradeNames) -> _Trade | None:
        """Return the trade with a message's reference, or else the one that shares most of its links."""
        for known, trade in (one for name in sorted(names.references) for one in self._by_reference[name]):
            if _is_same_day(names, known):
                return trade
        linked = (one for name in sorted(names.links) for one in self._by_link[name])
        fitting = [one for one in linked if _is_same_day(names, one[0]) and _is_same_security(names, one[0])]
        return max(fitting, key=lambda one: len(one[0].links & names.links))[1] if fitting else None


def _is_same_day(first: TradeNames, second: TradeNames) -> bool:
    """Some firms use the same references every day, and an order may be filled over several."""
    return first.day is None or second.day is None or first.day == second.day


def _is_same_security(first: TradeNames, second: TradeNames) -> bool:
    """A basket may have one order number for many securities."""
    ours, theirs = first.security, second.security
    if ours is None or theirs is None:
        return True
    if ours.isin and theirs.isin:
        return ours.isin == theirs.isin
    # Only an accepted message has had its code translated to an ISIN.
    return bool(ours.isin or theirs.isin) or ours == theirs


def name_accepted(messages: Sequence[TradeMessage]) -> TradeNames:
    """Collect the names in some accepted messages of one trade."""
    if not messages:
        return TradeNames()
    references = frozenset(name for one in messages for name in (one.reference, one.replaces) if name)
    links = frozenset(link.value for one in messages for link in one.links)
    return TradeNames(references, links, messages[0].terms.trade_date, messages[0].terms.instrument)


def name_rejected(read: MappingResult) -> TradeNames:
    """Collect the names in a rejected message. Any value may be missing or malformed."""
    if whole := [one for one in read.messages if isinstance(one, TradeMessage)]:
        return name_accepted(whole)
    links, terms = read.document.get("links"), read.document.get("terms")
    values = [one.get("value") for one in links if isinstance(one, dict)] if isinstance(links, list) else []
    return TradeNames(
        _read_names([read.reference, read.document.get("replaces"), read.document.get("cancels")]),
        _read_names(values),
        read.trade_date,
        try_validate(Instrument, terms.get("instrument")) if isinstance(terms, dict) else None,
    )


def _read_names(values: Sequence[object]) -> frozenset[str]:
    return frozenset(read_reference({"reference": one}) for one in values) - {""}
