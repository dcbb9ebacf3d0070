"""Lists the sides that pairing by lines cannot find in the index of blocks by price.

A list has the ids of one kind of side at one price of a deal, so an order's other slices cost nothing. An
ordinary trade, in which each party states one block, is in none of them.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from enum import StrEnum
from typing import Final, NamedTuple

from canonical.amounts import plain
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.links import (
    contradict,
    filter_orders,
    filter_unowned,
    list_shared_kinds,
)
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import (
    NEAR_MAX,
    Line,
    Singles,
    Standing,
    discard,
    economics_keys,
    group_links,
)
from canonical.contracts.state import Working
from canonical.message import Role
from canonical.trade import FUNDS_MAX

_FUND, _PRICE = "fund/", "price/"
_FUNDS_NAMED_MAX: Final = 8
_EQUALS_MAX: Final = 8


class ListingReason(StrEnum):
    """The reason why a side is listed."""

    BLOCKLESS = "confirmations"  # it has only single confirmations
    TOTAL = "total"  # it has only those, and no counterpart; listed by their quantity instead of a price
    FUNDS = "funds"  # it is a block of one fund, and the index by price was full
    BLOCKS = "blocks"  # it is a block of several funds, and that index was full or lacks a fund's price
    DEAL = "deal"  # another price may pair with it; listed without a figure, and only among the latest


class Entry(NamedTuple):
    """A side's index entry, which spares reading most sides. funds: empty if it has too many.

    prices: its first ones; only in the list of its deal.
    """

    id: str
    role: str
    is_locked: bool
    funds: frozenset[str]
    prices: tuple[str, ...] = ()


def read_listed(state: Working, side: TradeSide, listing: ListingReason, figure: str) -> Iterator[Entry]:
    """Yield the entries of one list of a side's deal that name no other order, oldest first.

    Of equal ones only the oldest are yielded, since a side takes no more than one.
    """
    counts = Counter[str]()
    for text in _read(state, _build_key(side, listing, figure)):
        name, _, label = text.partition("\n")
        counts[label] += 1
        if counts[label] <= _EQUALS_MAX:
            role, standing, *words = label.split("\n")
            if not contradict(side.names, group_links(filter_orders(words) + filter_unowned(words))):
                funds = frozenset(one for one in words if one.startswith(_FUND))
                prices = tuple(one.removeprefix(_PRICE) for one in words if one.startswith(_PRICE))
                yield Entry(name, role, standing == Standing.AGREED, funds, prices)


def name_funds(side: TradeSide) -> frozenset[str]:
    """Return a side's funds and quantities as `Entry.funds` has them."""
    return frozenset(f"{_FUND}{one.account} {one.figures.quantity}" for one in side.lines)


def enter_side(
    state: Working, side: TradeSide, other: TradeSide | None, *, is_crowded: bool, by_deal: bool = False
) -> None:
    """Bring a side's entries up to date. other: its counterpart.

    is_crowded: the index by price may soon drop it. Single confirmations stay listed once they are agreed by
    affirmation, until an allocation joins them. by_deal: it may be sought by another price.
    """
    is_awaited = not side.is_locked or (side.block is None and side.counterpart is None)
    if side.block is None and other and list_shared_kinds(side.names, other.names):
        is_awaited = is_awaited and has_extras(side, other)  # otherwise no other allocation may take them
    listed = _read(state, _build_own_key(side))
    places = {_build_key(side, *one): one[1] for one in _list_places(side)} if is_awaited else {}
    if by_deal and places:
        places[_build_key(side, ListingReason.DEAL, "")] = ""
    average = side.get_figure("price")
    _relist(
        state, side, [key for key, one in places.items() if is_crowded or key in listed or one != average]
    )


def strike_side(state: Working, side: TradeSide) -> None:
    """Take a side out of all lists."""
    _relist(state, side, ())


def has_extras(broker: TradeSide, investor: TradeSide | None) -> bool:
    """Return whether a broker's single confirmations may have a line that their allocation lacks."""
    if investor is None or not (
        lines := [each for one in broker.statements if one.is_single for each in one.lines.values()]
    ):
        return False
    allocated = {(one.account, one.figures.quantity) for one in investor.lines}
    return collect_prices(lines).keys() != {investor.get_figure("price")} or any(
        (one.account, one.figures.quantity) not in allocated for one in lines
    )


def collect_prices(lines: Iterable[Line]) -> dict[str, None]:
    """Return the prices that some lines state, as an ordered set."""
    return {price: None for line in lines if (price := get_line_price(line)) is not None}


def list_side_prices(side: TradeSide) -> list[str]:
    """List the prices of a side's lines and of its block, each once."""
    return list(collect_prices(side.lines) | ({side.block["price"]: None} if side.block else {}))


def get_line_price(line: Line) -> str | None:
    """Return a line's price, without parsing its other figures."""
    names, text = line.figures
    if "price" not in names:
        return None
    place = names.index("price")
    return text.split("\n", place + 1)[place]


def _list_places(side: TradeSide) -> list[tuple[ListingReason, str]]:
    """List where a side may be listed, each with its price or quantity.

    The counterparty searches by the prices that it states itself, so a side is listed under each price by
    which its lines may be sought. `enter_side` leaves out the block's own while the index by price has room.
    """
    # A notice without funds has no lines to pair.
    if not (funds := max((one.funds for one in side.headers), default=0)):
        return []
    # Single confirmations state no block, so the index by price does not have them.
    if side.block is None:
        places = [(ListingReason.BLOCKLESS, one) for one in collect_prices(side.lines)]
        # If no line pairs them, an allocation of their total quantity takes them, so that a break shows.
        is_alone = side.counterpart is None and not side.is_locked
        return [*places, (ListingReason.TOTAL, plain(sum_funds(side)))] if is_alone else places
    average = side.block["price"]
    is_investor = side.role is Role.INVESTOR
    # An allocation's funds may have prices of their own, by which single confirmations seek it. Confirmations
    # that have only joined an execution report may be of another block, so they are listed as single ones.
    others = collect_prices(side.lines) if is_investor or is_reported_alone(side) else {}
    # Blocks of one fund have their own list: only a side that may consist of several of them reads it.
    return [
        (ListingReason.FUNDS if funds == 1 else ListingReason.BLOCKS, average),
        *(
            (ListingReason.BLOCKS if is_investor else ListingReason.BLOCKLESS, one)
            for one in others
            if one != average
        ),
    ]


def is_reported_alone(side: TradeSide) -> bool:
    """Return whether an unpaired side's block is only an execution report, which may total several blocks."""
    blocks = [one for one in side.headers if one.block]
    return side.counterpart is None and bool(blocks) and list_reports(side.headers) == blocks


def _relist(state: Working, side: TradeSide, keys: Sequence[str]) -> None:
    """Let a side be in exactly some lists. They are recorded, so that it can leave without its lines."""
    old, own = _read(state, _build_own_key(side)), f"{side.id}\n"
    for key in (one for one in old if one not in keys):
        _write(state, key, [one for one in _read(state, key) if not one.startswith(own)])
    label = own + _describe(side) if keys else ""
    for key in keys:
        entry, size = label, FUNDS_MAX
        if key.endswith(f"/{ListingReason.DEAL}@"):
            prices = list_side_prices(side)[:_FUNDS_NAMED_MAX]
            entry, size = "\n".join((label, *(_PRICE + one for one in prices))), NEAR_MAX
        if entry not in (listed := _read(state, key)):
            texts = [entry if one.startswith(own) else one for one in listed]
            _write(state, key, texts if entry in texts else [*texts, entry][-size:])
    if old != tuple(keys):
        _write(state, _build_own_key(side), keys)


def _describe(side: TradeSide) -> str:
    standing, funds = Standing.AGREED if side.is_locked else Standing.ALONE, sorted(name_funds(side))
    named = funds if len(funds) <= _FUNDS_NAMED_MAX else []
    return "\n".join((side.role, standing, *filter_orders(side.links), *filter_unowned(side.links), *named))


def _build_key(side: TradeSide, listing: ListingReason, figure: str) -> str:
    relationship = f"{side.stored.broker}/{side.stored.investor}"
    return economics_keys(relationship, side.terms, f"{listing}@{figure}")[0]


def _build_own_key(side: TradeSide) -> str:
    return f"economics/{side.stored.broker}/{side.stored.investor}/lists/{side.id}"


def _read(state: Working, key: str) -> tuple[str, ...]:
    record = state.get(key, Singles)
    return record.halves if record is not None else ()


def _write(state: Working, key: str, names: Sequence[str]) -> None:
    if names:
        state.put(key, Singles(halves=tuple(names)))
    else:
        discard(state, key)
