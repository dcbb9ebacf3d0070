"""Find the trade that a half or a message belongs to. A trade has the id of its earlier half."""

import json
import sqlite3
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from pydantic_core import from_json

from canonical.contracts.facade import (
    OWN_BLOCK,
    half_key,
    messages_key,
    relationship,
)
from canonical.message import Message, Role
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.sides import (
    find_linked_sides,
)
from node.pipeline.trade_view.half_outline import HalfOutline, read_halves

_HALF = (
    "SELECT json_extract(message.value, '$.half') FROM state, json_each(state.value, '$.messages') AS message"
    " WHERE state.key = ? AND json_extract(message.value, '$.source.kind') = ?"
)
_LOST = (
    "SELECT substr(key, 6) FROM state WHERE key >= 'half/' AND key < 'half0' AND class = 'Half'"
    " AND EXISTS (SELECT 1 FROM decided WHERE finality = 'unknown') AND NOT json_extract(value, '$.agreed')"
    " AND json_extract(value, '$.opened') IN (SELECT position FROM decided WHERE finality = 'unknown')"
)
_GONE = """
    SELECT asked.value FROM json_each(?) AS asked
    WHERE NOT EXISTS (SELECT 1 FROM state WHERE state.key = 'half/' || asked.value)
"""
HALVES_AT_ONCE = 5_000  # per query
_STATE = "SELECT key, class, value FROM state WHERE key IN (SELECT value FROM json_each(?))"

MessageName = tuple[str, str, Role, str]
"""A message's broker, investor, author and reference."""


def resolve_trade_id(connection: sqlite3.Connection, name: str) -> str:
    """Return the trade id for one side's half of a trade: the id of the earlier half."""
    opening = find_trade_start(connection, name)
    return opening[1] if opening is not None else name


def find_trade_start(connection: sqlite3.Connection, name: str) -> tuple[int, str] | None:
    """Return the first ledger position and id of the trade that a half belongs to, or None."""
    half = _opened(connection, name)
    if half is None:
        return None
    opened, paired = half
    other = _opened(connection, paired) if paired else None
    return min((opened, name), (other[0], paired)) if other is not None and paired else (opened, name)


def _opened(connection: sqlite3.Connection, name: str) -> tuple[int, str | None] | None:
    """Return a half's opening position and its paired half, without loading its figures."""
    query = "SELECT json_extract(value, '$.opened'), json_extract(value, '$.other') FROM state WHERE key = ?"
    row = connection.execute(declare(query, "state", text=1), (half_key(name),)).fetchone()
    return (int(row[0]), row[1]) if row is not None else None


def find_parties(connection: sqlite3.Connection, name: str) -> tuple[str, str] | None:
    """Return the LEIs of a trade's broker and investor; None if the trade is unknown."""
    sides = "json_extract({0}, '$.broker'), json_extract({0}, '$.investor')"
    for query, key in (
        (f"SELECT {sides.format('value')} FROM state WHERE key = ?", half_key(name)),  # noqa: S608 - constants
        (f"SELECT {sides.format('outcome')} FROM outcome WHERE trade = ? LIMIT 1", name),  # noqa: S608 - constants
    ):
        row = connection.execute(declare(query, "state outcome", text=1), (key,)).fetchone()
        if row is not None:
            return row[0], row[1]
    return None


def list_halves(connection: sqlite3.Connection, trades: Iterable[str]) -> list[str]:
    """Return the ids of some trades and of their later halves: a side has its own until paired."""
    names = list(trades)
    others = (half.other for half in read_halves(connection, names).values() if half.other)
    return list(dict.fromkeys([*names, *others]))


def filter_dropped(store: sqlite3.Connection, halves: Sequence[str]) -> Iterator[str]:
    """Yield the halves that the matching state no longer holds."""
    for first in range(0, len(halves), HALVES_AT_ONCE):
        some = json.dumps(halves[first : first + HALVES_AT_ONCE])
        yield from (name for (name,) in fetch_all(store, declare(_GONE, "state", texts=1), some))


def list_lost_halves(connection: sqlite3.Connection) -> set[str]:
    """Return the halves whose status is unknown, because they rest on a destroyed day."""
    return {half for (half,) in fetch_all(connection, declare(_LOST, "state decided"))}


def find_block_trades(
    connection: sqlite3.Connection, parties: Iterable[tuple[str, str]], block: str
) -> list[str]:
    """Return the ids of the trades whose messages name a block, as a setr.027 does by its BlckId."""
    sides = [
        side
        for pair in parties
        for kind in OWN_BLOCK.values()
        for side in find_linked_sides(connection, relationship(*pair), kind, block)
    ]
    sides.sort(key=lambda one: one.opened, reverse=True)
    return list(dict.fromkeys(resolve_trade_id(connection, one.id) for one in sides))


def iter_linked_references(
    connection: sqlite3.Connection, message: Message, role: Role, before: int
) -> Iterator[set[str]]:
    """Yield the references of each of a party's halves from before a position that has a message's link."""
    between = relationship(message.broker.lei or "", message.investor.lei or "")
    for link in message.links:
        for side in find_linked_sides(connection, between, link.kind, link.value):
            if side.role is role and side.opened < before:
                yield {stated.source.reference for stated in side.statements}


def find_half(connection: sqlite3.Connection, message: MessageName, kind: str) -> str | None:
    """Return the id of the half that a message of a kind belongs to; None if the state has none."""
    row = connection.execute(declare(_HALF, "state", text=1), (_key(message), kind)).fetchone()
    return row[0] if row is not None else None


def find_halves(connection: sqlite3.Connection, messages: Iterable[MessageName]) -> Iterator[str]:
    """Yield the ids of the halves that messages of any kind belong to."""
    for *_, text in _read_rows(connection, map(_key, messages)):
        yield from (one["half"] for one in from_json(text)["messages"])


def copy_records(
    connection: sqlite3.Connection, halves: Mapping[str, HalfOutline], messages: Iterable[MessageName]
) -> Iterator[tuple[str, str, str]]:
    """Yield the state rows of some halves, and those that tie their statements and `messages` to them."""
    stated = (
        (half.broker, half.investor, one.source.author, one.source.reference)
        for half in halves.values()
        for one in half.statements
    )
    yield from _read_rows(connection, map(half_key, halves))
    for key, kind, text in _read_rows(connection, map(_key, (*stated, *messages))):
        own = [one for one in from_json(text).get("messages", ()) if one.get("half") in halves]
        yield key, kind, json.dumps({"messages": own})


def _read_rows(connection: sqlite3.Connection, keys: Iterable[str]) -> list[Any]:
    return fetch_all(connection, declare(_STATE, "state", texts=1), json.dumps([*dict.fromkeys(keys)]))


def _key(message: MessageName) -> str:
    broker, investor, author, reference = message
    return messages_key(relationship(broker, investor), author, reference)
