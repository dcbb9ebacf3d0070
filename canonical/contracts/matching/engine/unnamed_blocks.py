"""Lists a deal's unpaired allocations that name no order, as those in most files do.

Where the broker sends only execution reports, nothing else leads from an order's report to its blocks.

Where the rules confirm for the broker, all of a deal's unpaired allocations that name no order are tried as
its blocks, and no selection of them.
"""

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.links import filter_orders
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import LISTED_MAX, Singles, economics_keys
from canonical.contracts.state import Working
from canonical.message import Role
from canonical.trade import Terms


def list_unnamed(book: Book, terms: Terms) -> list[TradeSide]:
    """List the allocations, oldest first; none unless the rules confirm for the broker."""
    if not _confirms_for_broker(book, terms):
        return []
    key = _build_key(book.relationship, terms)
    changed = (one.id for one in book.list_touched() if _build_key(book.relationship, one.terms) == key)
    sides = map(book.find, dict.fromkeys((*read_names(book.state, key), *changed)))
    return [one for one in sides if one is not None and _is_unnamed(one)]


def update_unnamed(book: Book) -> None:
    """Enter each changed side in its deal's list, or take it out."""
    for side in (one for one in book.touched.values() if one.role is Role.INVESTOR):
        is_listed = book.find(side.id) and _is_unnamed(side) and _confirms_for_broker(book, side.terms)
        if side.stored.statements and side.stored.other is None:
            if not is_listed or side.terms != side.stored.terms:
                strike_unnamed(book.state, book.relationship, side.id, side.stored.terms)
        if is_listed:
            enter_name(book.state, _build_key(book.relationship, side.terms), side.id)


def strike_unnamed(state: Working, relationship: str, name: str, terms: Terms) -> None:
    """Take a side out of its deal's list."""
    strike_name(state, _build_key(relationship, terms), name)


def _confirms_for_broker(book: Book, terms: Terms) -> bool:
    agreeing = book.get_rules(terms).agreeing
    return bool(agreeing.confirm_by_acceptance or agreeing.confirm_by_calculation)


def _is_unnamed(side: TradeSide) -> bool:
    is_alone = side.counterpart is None and not side.is_locked
    return side.role is Role.INVESTOR and is_alone and bool(side.block) and not filter_orders(side.links)


def _build_key(relationship: str, terms: Terms) -> str:
    return economics_keys(relationship, terms, "unnamed")[0]


def read_names(state: Working, key: str) -> tuple[str, ...]:
    """Return the ids in a list of sides, oldest first."""
    record = state.get(key, Singles)
    return record.halves if record is not None else ()


def enter_name(state: Working, key: str, name: str) -> None:
    """Add an id to a list of sides. The oldest gives way if it is full."""
    if name not in (names := read_names(state, key)):
        state.put(key, Singles(halves=(*names, name)[-LISTED_MAX:]))


def strike_name(state: Working, key: str, name: str) -> None:
    """Take an id out of a list of sides."""
    if name not in (names := read_names(state, key)):
        return
    if kept := tuple(one for one in names if one != name):
        state.put(key, Singles(halves=kept))
    else:
        state.delete(key)
