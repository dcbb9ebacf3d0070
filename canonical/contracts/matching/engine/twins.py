"""Exchanges a firm's sides of two equal trades, if each firm has changed another one (`LINES`, `DRAFTS`).

Equal sides pair in the order of their arrival, which the firms' own order need not be. Either pairing moves
the same money, until one of the trades is corrected.
"""

from collections.abc import Iterator
from dataclasses import fields
from itertools import islice
from typing import Final

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.draft import list_changing
from canonical.contracts.matching.engine.links import contradict
from canonical.contracts.matching.engine.pending import list_requests
from canonical.contracts.matching.engine.side import Content, TradeSide
from canonical.message import Role

_TWINS_MAX: Final = 4  # that one entry tries


def iter_twins(book: Book, side: TradeSide, author: Role) -> Iterator[tuple[TradeSide, TradeSide]]:
    """Yield a firm's side of a trade, with its side of each similar trade that it alone asks to change."""
    own, trade = book.find_by_role(side, author), book.get_trade_id(side)
    if own is None or own.counterpart is None:
        return
    others = (book.find_by_role(one, author) for one in list_changing(book, side.terms) if one.id != trade)
    similar = (one for one in others if one and _may_swap(book, own, one))
    yield from ((own, one) for one in islice(similar, _TWINS_MAX))


def _may_swap(book: Book, own: TradeSide, twin: TradeSide) -> bool:
    if twin.counterpart is None or own.counterpart is None or own.block != twin.block:
        return False
    crossed = ((own, book.get(twin.counterpart)), (twin, book.get(own.counterpart)))
    if any(contradict(one.names, other.names) for one, other in crossed):
        return False  # an order or a block's reference says which is which
    return all(one.change.by is own.role for one in list_requests(book, twin))


def swap_sides(book: Book, one: TradeSide, other: TradeSide) -> None:
    """Exchange all messages of two sides. Each trade keeps its id, and so its instructions."""
    moved = [
        (old, new, old.mentions, {each.name: getattr(old.content, each.name) for each in fields(Content)})
        for old, new in ((one, other), (other, one))
    ]
    for old, new, mentions, content in moved:
        book.move_mentions(old, new, mentions)
        for name, value in content.items():
            setattr(new.content, name, value)
        book.restate(new, new.statements)
