"""The likely partner of a trade that stands alone: the other side's that fits it in all but one thing.

Matching never pairs two sides that name unlike orders, or buy and sell unlike quantities. People do: one of
the two has a typing error. So whoever asks about an open trade is told which one that may be, and what keeps
them apart. Nothing follows from it: every version of the matching decides as if nobody had asked.
"""

from collections.abc import Callable, Iterable, Iterator
from datetime import date, timedelta
from itertools import chain, islice
from typing import NamedTuple

from canonical.amounts import plain
from canonical.contracts.matching.engine.links import without_unowned
from canonical.contracts.matching.v1.book import Book
from canonical.contracts.matching.v1.cards import Card, Index, Named, Standing, card_in, half_of, named
from canonical.contracts.matching.v1.open_list import Place, listed_after
from canonical.contracts.matching.v1.pairing import contradict, same_deal, same_security
from canonical.contracts.matching.v1.records import (
    Half,
    Values,
    block_of,
    economics_keys,
    half_key,
    link_keys,
    links_of,
    relationship,
)
from canonical.contracts.matching.v1.shares import quantity_of, shares_of
from canonical.contracts.state import Working
from canonical.derived_references import is_own_reference
from canonical.identifiers import Instrument, LinkKind, Reference
from canonical.message import Role
from canonical.result import Difference, Partner
from canonical.trade import Side

Unlike = tuple[str, str, str]
"""A field, and what each of the two has there."""

_ORDERS = (LinkKind.CLIENT_ORDER.value, LinkKind.BROKER_ORDER.value)

LOOKED_AT_MAX = 250  # open trades of a trade date
DAYS_APART_MAX = 7  # between two trade dates of which one is wrong


class _Face(NamedTuple):
    """What two halves are compared by. price: with its currency; empty where there is not one for all."""

    side: Side
    instrument: Instrument
    trade_date: date
    quantity: str
    price: str
    names: Named


class Alone:
    """The halves that wait for a counterpart, as the state has them at one moment: what it has read it keeps.

    At a deadline thousands are asked about at once, which wait beside each other.
    """

    def __init__(self, working: Working) -> None:
        self.working = working
        self._on: dict[Place, dict[Role, list[Half]]] = {}
        self._faces: dict[str, _Face | None] = {}

    def on(self, place: Place, role: Role) -> list[Half]:
        """Those of a side on a trade date, of LOOKED_AT_MAX that are open."""
        if place not in self._on:
            found: dict[Role, list[Half]] = {each: [] for each in Role}
            for half in _halves(self.working, (one.half for one in listed_after(self.working, place, ""))):
                if _is_alone(half):
                    found[half.role].append(half)
            self._on[place] = found
        return self._on[place][role]

    def face(self, half: Half) -> _Face | None:
        """What one is compared by."""
        if half.id not in self._faces:
            self._faces[half.id] = _face(self.working, half)
        return self._faces[half.id]


def likely_partner(alone: Alone, half: Half) -> Partner | None:
    """Which trade of the other side was probably meant; None where none fits, or several do."""
    found = _fitting(alone, half)
    if len(found) != 1:
        return None
    other, apart = found[0]
    if len(_fitting(alone, other)) != 1:  # it fits another one as well
        return None
    return Partner(trade=other.id, references=list_references(other), apart=apart)


def corrected(working: Working, half: Half) -> tuple[Reference, ...]:
    """Its side's own messages that a trade without a counterpart probably corrects; none where it is new.

    Somebody who is told of a difference may send the right figures as new ones. What was to be corrected is
    paired, and still open; it is about the same order, or says the same of the block.
    """
    if not _is_alone(half):
        return ()
    links = [link for link in links_of(half) if link.partition("/")[0] in _ORDERS]
    orders = named(links)

    def is_likely(card: Card) -> bool:
        is_open = (card.role, card.standing) == (half.role, Standing.PAIRED)
        return is_open and not contradict(orders, card.names)

    keys = (*link_keys(half, links), *economics_keys(half, block_of(half)))
    for other in _halves(working, _listed(working, keys, is_likely)):
        is_open = other.other is not None and not other.agreed and other.opened < half.opened
        if is_open and other.role is half.role and same_deal(half, other):
            return list_references(other)
    return ()


def _fitting(alone: Alone, half: Half) -> list[tuple[Half, tuple[Difference, ...]]]:
    """The halves of the other side that fit this one in all but one thing."""
    face = alone.face(half) if _is_alone(half) else None
    if face is None:
        return []
    compared = ((other, _apart(half.role, face, alone.face(other))) for other in _near(alone, half))
    return [(other, apart) for other, apart in compared if apart]


def _is_alone(half: Half) -> bool:
    return half.other is None and not half.agreed and not half.candidates and bool(half.statements)


def list_references(half: Half) -> tuple[Reference, ...]:
    """List a side's references. For a consent without one, list those of the messages that it supersedes."""
    sources = (one.source for one in half.statements)
    own = [one.reference for one in sources if is_own_reference(one.reference, one.raw)]
    linked = (link.partition("/")[2] for link in links_of(half))
    own = own or [one for one in linked if f"{half.role}/{one}" in half.mentions]
    return tuple(dict.fromkeys(own))


def _listed(working: Working, keys: Iterable[str], is_likely: Callable[[Card], bool]) -> Iterator[str]:
    """The halves that lists name: of those that a list says enough of, only the likely ones.

    On a busy day nearly all others are agreed, or of other orders, and need not be read.
    """
    for index in filter(None, (working.get(key, Index) for key in keys)):
        for text in index.cards:
            card = card_in(text)
            if card is None or is_likely(card):
                yield half_of(text)


def _halves(working: Working, names: Iterable[str]) -> Iterator[Half]:
    """Each once, some LOOKED_AT_MAX."""
    for name in dict.fromkeys(islice(names, LOOKED_AT_MAX)):
        found = working.get(half_key(name), Half)
        if found is not None:
            yield found


def _near(alone: Alone, half: Half) -> Iterator[Half]:
    """The other side's halves that wait: those with its economics, then those of days around; each once."""

    def is_likely(card: Card) -> bool:
        return card.role != half.role and card.standing == Standing.ALONE

    keys = economics_keys(half, block_of(half))
    alike = _halves(alone.working, _listed(alone.working, keys, is_likely))
    (other,) = (role for role in Role if role is not half.role)
    between = relationship(half.broker, half.investor)
    around = (each for day in _days(half.terms.trade_date) for each in alone.on((between, day), other))
    found = {each.id: each for each in chain(alike, around)}
    return (each for each in found.values() if each.role is other and _is_alone(each))


def _days(day: date) -> Iterator[date]:
    """A trade date, then those around it, the nearest first."""
    yield day
    for distance in range(1, DAYS_APART_MAX + 1):
        yield day - timedelta(days=distance)
        yield day + timedelta(days=distance)


def _face(working: Working, half: Half) -> _Face | None:
    """None where a half states no quantity."""
    block, terms = block_of(half) or _sum_of_funds(working, half), half.terms
    if block is None:
        return None
    price = f"{block['price']} {block['currency']}" if "price" in block else ""
    names = without_unowned(named(links_of(half)))
    return _Face(terms.side, terms.instrument, terms.trade_date, block["quantity"], price, names)


def _sum_of_funds(working: Working, half: Half) -> Values | None:
    """The block that the funds of a half come to, which has stated none."""
    shares = shares_of(Book(working).stated(half), half.words)
    quantity = quantity_of(shares)
    if not quantity:
        return None
    figures = (share.values for each in shares.values() for share in each)
    prices = {(values.get("price", ""), values.get("currency", "")): None for values in figures}
    ((price, currency),) = prices if len(prices) == 1 else (("", ""),)
    return {"quantity": plain(quantity), **({"price": price, "currency": currency} if price else {})}


def _apart(role: Role, ours: _Face, theirs: _Face | None) -> tuple[Difference, ...]:
    """What keeps two halves apart, if that is one thing. role: whose face is `ours`.

    Unlike references may be one trade's where all else is equal. Where a part of the trade itself is unlike,
    equal prices must speak for it, and no reference against it.
    """
    if theirs is None or (ours.price and theirs.price and ours.price != theirs.price):
        return ()
    references, terms = _unlike_references(ours.names, theirs.names), _unlike_terms(ours, theirs)
    if references and not terms:
        return tuple(_difference(role, *each) for each in references)
    if len(terms) == 1 and not references and ours.price == theirs.price:
        return (_difference(role, *terms[0]),)
    return ()


def _unlike_references(ours: Named, theirs: Named) -> list[Unlike]:
    """A block may have more executions than a message names, so these contradict nothing."""
    return [
        (kind, ", ".join(sorted(values)), ", ".join(sorted(theirs[kind])))
        for kind, values in ours.items()
        if kind != LinkKind.EXECUTION.value and kind in theirs and values.isdisjoint(theirs[kind])
    ]


def _unlike_terms(ours: _Face, theirs: _Face) -> list[Unlike]:
    pairs = [
        ("side", ours.side.value, theirs.side.value),
        ("trade_date", ours.trade_date.isoformat(), theirs.trade_date.isoformat()),
        ("quantity", ours.quantity, theirs.quantity),
    ]
    unlike = [pair for pair in pairs if pair[1] != pair[2]]
    if not same_security(ours.instrument, theirs.instrument):
        unlike.append(("instrument", _name(ours.instrument), _name(theirs.instrument)))
    return unlike


def _name(instrument: Instrument) -> str:
    return instrument.isin or instrument.japan_code or ""


def _difference(role: Role, field: str, ours: str, theirs: str) -> Difference:
    broker, investor = (ours, theirs) if role is Role.BROKER else (theirs, ours)
    return Difference(field=field, broker=broker, investor=investor)
