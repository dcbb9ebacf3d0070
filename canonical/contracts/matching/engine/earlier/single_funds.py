"""Only matching/6 and matching/7 run this: it pairs messages about single funds. `lines` replaces it."""

from collections.abc import Iterable

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.links import contradict
from canonical.contracts.matching.engine.pairing import (
    Rank,
    collect_quantities,
    iter_open_counterparts,
    pair_sides,
    rank_pair,
)
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import (
    any_contradict,
    get_price,
    is_split_up,
    list_waiting,
    merge_sides,
    sends_singly,
)
from canonical.contracts.matching.engine.statement import OWN_BLOCK, Statement
from canonical.contracts.matching.engine.storage import Card, Line, LinksByKind, Standing, economics_keys
from canonical.message import Role


def merge_by_funds(book: Book) -> None:
    """Where both parties send single funds, pair a side with the messages about exactly its funds."""
    for side in book.list_touched():
        if side.is_locked or not sends_singly(book, side) or _is_covered(book, side):
            continue
        near = list(iter_open_counterparts(book, side, book.list_neighbours(side)))
        if side.role is Role.BROKER and side.block is not None:
            waiting = (one for one in list_waiting(book, side) if is_split_up(one.headers))
            near += (one for one in waiting if not contradict(side.names, one.names))
        groups = dict.fromkeys((side, *(one for one in near if _may_belong(book, side, one))))
        covers = [(group, *pieces) for group in groups if (pieces := _find_cover(book, group))]
        covers = [cover for cover in covers if side in cover]
        # Two single funds find each other. Any other second cover would make it a guess.
        if len(set(map(frozenset, covers))) == 1:
            merge_sides(book, *covers[0])
            pair_sides(book)


def _is_covered(book: Book, side: TradeSide) -> bool:
    other = book.find(side.counterpart)
    return other is not None and side.accounts == other.accounts


def _may_belong(book: Book, side: TradeSide, other: TradeSide) -> bool:
    has_price = side.block is None or other.block is None or get_price(side) == get_price(other)
    return has_price and is_same_deal(side.terms, other.terms) and sends_singly(book, other)


def _find_cover(book: Book, group: TradeSide) -> list[TradeSide]:
    """Find the counterparty's sides that together have exactly the funds of `group`; else none."""
    if _is_covered(book, group):
        return []
    missing, pieces = collect_quantities(group), list[TradeSide]()
    while missing:
        fund = next(reversed(missing))  # the latest is the likeliest to have no counterpart yet
        alike = economics_keys(book.relationship, group.terms, fund[1]) if group.block else []
        cards = (*book.list_neighbours(group), *book.look_up(alike))
        found = [
            one
            for one in dict.fromkeys(iter_open_counterparts(book, group, cards))
            if _may_belong(book, group, one)
            and fund in collect_quantities(one)
            and _may_move(book, one, group)
        ]
        if len(found) != 1 or not (covered := collect_quantities(found[0])).keys() <= missing.keys():
            return []
        pieces += found
        missing = {one: None for one in missing if one not in covered}
    if len(pieces) == 1 and group.counterpart is None and pieces[0].counterpart is None:
        return []  # pairing has left the two apart, because of a tie
    names = [{k: v for k, v in one.names.items() if k != OWN_BLOCK[one.role]} for one in pieces]
    if any_contradict(names) or not any(_may_move(book, group, one) for one in pieces):
        return []
    return sorted(pieces, key=lambda one: (one.stored.opened, one.id))


def _may_move(book: Book, side: TradeSide, to: TradeSide) -> bool:
    """Return whether a side may leave its counterpart: one with other funds, and no better reference."""
    other = book.find(side.counterpart)
    if other is None or other is to:
        return True
    if not sends_singly(book, other) or not side.accounts.isdisjoint(other.accounts):
        return False
    return rank_pair(side, to) is Rank.BLOCK or rank_pair(side, other) is not Rank.BLOCK


def find_allocation(book: Book, new: Statement, given: LinksByKind, near: list[Card]) -> TradeSide | None:
    """Find the only open allocation with a single confirmation's order, fund, quantity and price."""
    names_block = any(kind in given for kind in OWN_BLOCK.values())
    if not (book.has(Feature.SLICES_BY_PRICE) and new.is_single) or names_block or len(near) <= 1:
        return None
    cards = (one for one in near if one.role == Role.INVESTOR and one.standing != Standing.AGREED)
    sides = (book.get(one.half) for one in cards if not contradict(given, one.names))
    parts = _collect_parts(new.stated_lines, None)
    found = [
        one
        for one in sides
        if is_same_deal(one.terms, new.header.terms)
        and parts <= _collect_parts(one.lines, one.get_figure("price"))
    ]
    return found[0] if len(found) == 1 else None


def _collect_parts(lines: Iterable[Line], average: str | None) -> set[tuple[str, str, str | None]]:
    return {(one.account, one.figures.quantity, one.figures.values.get("price", average)) for one in lines}
