"""Read the matching state of trades, one side at a time. The matching calls a side a `Half`."""

import json
import sqlite3
from collections.abc import Callable, Iterator
from decimal import Decimal
from functools import lru_cache, partial
from typing import Any, TypeVar, cast

from canonical.amounts import plain
from canonical.base import Canonical
from canonical.contracts import RECORDS
from canonical.contracts.facade import (
    Change,
    Half,
    History,
    Index,
    Line,
    Lines,
    MessageRecord,
    Messages,
    change_key,
    economics_keys,
    half_key,
    half_of,
    history_key,
    lines_key,
    lines_of,
    link_key,
    link_text,
    may_be_part,
    messages_key,
    read_whole,
    relationship,
)
from canonical.contracts.state import View
from canonical.identifiers import LinkKind
from canonical.message import ExecutionNotice, Message, Role
from canonical.result import Source
from canonical.trade import Side, Terms
from node.core.store import decrypted_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all

_Record = TypeVar("_Record", bound=Canonical)
_CACHED_CHARACTERS_MAX = 8_000  # a side with about six funds

# An index key ends with a quantity, and ":" follows the digits. A card's first line is its side's id.
_OF_DAY = """
    SELECT side.value FROM state AS list CROSS JOIN json_each(list.value, '$.cards') AS card
    CROSS JOIN state AS side
    WHERE list.key > ?1 AND list.key < ?1 || ':'
    AND side.key = ?2 || substr(card.value, 1, instr(card.value || char(10), char(10)) - 1)
    AND (side.value ->> 'waits' OR EXISTS (
        SELECT 1 FROM json_each(side.value, '$.statements') AS stated
        WHERE (CAST(stated.value ->> '$.block.price' AS REAL) BETWEEN ?3 AND ?4) IS NOT FALSE
        OR instr(stated.value -> '$.links', substr(json_quote(?5), 2)) AND ?5 <> ''))
"""
_OF_PATTERN = "SELECT value FROM state WHERE key > 'economics/' AND key < 'economics0' AND key GLOB ?"


def load_side(connection: sqlite3.Connection, name: str | None) -> Half | None:
    """Return the side of a trade with this id, or None."""
    kept = _record(connection, half_key(name)) if name is not None else None
    return _parse_side(connection, kept) if kept is not None else None


def load_head(connection: sqlite3.Connection, name: str) -> Half | None:
    """Return a side with all its notices and reports. A large one may lack single confirmations."""
    kept = _record(connection, half_key(name))
    return _parse_record(Half, kept) if kept is not None else None


def _parse_side(connection: sqlite3.Connection, text: str) -> Half:
    """Parse a side's record, and add the funds that a large one keeps in their own."""
    side = _parse_record(Half, text)
    whole = open_state(connection)(half_key(side.id)) if may_be_part(side) else side
    return whole if isinstance(whole, Half) else side


def list_side_ids(connection: sqlite3.Connection, name: str) -> list[str]:
    """List the ids of a side and of its counterpart, without parsing them. One is their trade's id."""
    query = "SELECT value ->> '$.other' FROM state WHERE key = ?"
    rows = connection.execute(declare(query, "state", text=1), (half_key(name),)).fetchall()
    return [name, *(other for (other,) in rows if other)]


def is_side_agreed(connection: sqlite3.Connection, name: str) -> bool:
    """Return whether a side's trade is agreed, without parsing its statements."""
    query = "SELECT 1 FROM state WHERE key = ? AND value ->> '$.agreed'"
    return bool(connection.execute(declare(query, "state", text=1), (half_key(name),)).fetchall())


def has_history(connection: sqlite3.Connection, side: Half) -> bool:
    """Return whether the matching keeps a side's statements as they came beside those that apply."""
    return _record(connection, history_key(side.id)) is not None


def was_amended(connection: sqlite3.Connection, side: Half) -> bool:
    """Return whether a side's trade was agreed and then amended, which may have opened it again."""
    return bool(json.loads(_record(connection, history_key(side.id)) or "{}").get("was_agreed"))


def list_superseded(connection: sqlite3.Connection, side: Half) -> list[Source]:
    """List a side's messages about the whole block whose references now stand for its consent."""
    return [Source.model_validate(one) for one in _load_superseded(connection, side.id).get("messages", ())]


def find_shared_report(connection: sqlite3.Connection, side: Half) -> Source | None:
    """Find the latest execution report of the order, if a side's block is one of several that share it."""
    statements = json.loads(_record(connection, history_key(side.id)) or "{}").get("statements", ())
    shares = (each.get("shared") for one in statements for each in one.get("adjustments", ()))
    return next((Source.model_validate(one["latest"]["source"]) for one in shares if one), None)


def is_replaceable(connection: sqlite3.Connection, record: MessageRecord) -> bool:
    """Return whether a message is in force, or stands for its author's consent to an amendment."""
    if record.live:
        return True
    superseded = _load_superseded(connection, record.half)
    sources = (*superseded.get("messages", ()), *(one["source"] for one in superseded.get("parts", ())))
    return record.source in map(Source.model_validate, sources)


def is_superseded(view: View, record: MessageRecord) -> bool:
    """Return whether a message stands for its author's consent to an amendment, in some state."""
    return record.source in read_superseded(view, record.half)


def read_superseded(view: View, side: str) -> tuple[Source, ...]:
    """Read the messages of a side, about its block or single funds, that stand for its consent."""
    history = view(history_key(side))
    if not isinstance(history, History) or (superseded := history.superseded) is None:
        return ()
    return (*superseded.messages, *(one.source for one in superseded.parts))


def _load_superseded(connection: sqlite3.Connection, side: str) -> dict[str, Any]:
    return json.loads(_record(connection, history_key(side)) or "{}").get("superseded") or {}


def list_pending_changes(connection: sqlite3.Connection) -> dict[str, Change]:
    """Return all change requests that await consent, by trade. Such trades are never archived."""
    query = "SELECT key, value FROM state WHERE key > 'change/' AND key < 'change0' AND class = 'Change'"
    rows = connection.execute(declare(query, "state")).fetchall()
    return {key.removeprefix(change_key("")): Change.model_validate_json(text) for key, text in rows}


def find_linked_sides(
    connection: sqlite3.Connection, between: str, kind: LinkKind, value: str
) -> Iterator[Half]:
    """Yield a relationship's trade sides that carry this order or block link, oldest first."""
    for name in list_linked_ids(connection, between, kind, value):
        found = load_side(connection, name)
        if found is not None:
            yield found


def list_linked_ids(connection: sqlite3.Connection, between: str, kind: LinkKind, value: str) -> list[str]:
    """List the ids of the sides that `find_linked_sides` yields, without reading them."""
    kept = _record(connection, link_key(between, link_text(kind, value)))
    return [half_of(card) for card in Index.model_validate_json(kept).cards] if kept is not None else []


def find_similar_sides(connection: sqlite3.Connection, message: ExecutionNotice) -> Iterator[Half]:
    """Yield a relationship's trade sides with the notice's security, quantity and trade date."""
    parties = message.broker.lei or "", message.investor.lei or ""
    return find_sides_of_quantity(connection, parties, message.terms, message.block.quantity)


def find_sides_of_quantity(
    connection: sqlite3.Connection, parties: tuple[str, str], terms: Terms, quantity: Decimal
) -> Iterator[Half]:
    """Yield the sides between a broker and an investor with this side, security, trade date and quantity."""
    alike = Half(id="", role=Role.BROKER, broker=parties[0], investor=parties[1], opened=0, terms=terms)
    for key in economics_keys(alike, {"quantity": plain(quantity)})[:1]:
        kept = _record(connection, key)
        for card in Index.model_validate_json(kept).cards if kept is not None else ():
            if (found := load_side(connection, half_of(card))) is not None:
                yield found


def find_sides_of_day(
    connection: sqlite3.Connection,
    parties: tuple[str, str],
    terms: Terms,
    prices: tuple[Decimal, Decimal] | None = None,
    order: str = "",
) -> Iterator[Half]:
    """Yield the unarchived sides between a broker and an investor with this side, security and trade date.

    prices: a side outside this range may be left out, unless it has `order` or a pending change.
    """
    alike = Half(id="", role=Role.BROKER, broker=parties[0], investor=parties[1], opened=0, terms=terms)
    bounds = (str(prices[0]), str(prices[1])) if prices else (None, None)
    for prefix in economics_keys(alike, {"quantity": ""})[:1]:
        rows = fetch_all(connection, declare(_OF_DAY, "state"), prefix, half_key(""), *bounds, order)
        yield from (_parse_side(connection, kept) for (kept,) in rows)


def find_sides_of_security(
    connection: sqlite3.Connection, parties: tuple[str, str], terms: Terms
) -> Iterator[Half]:
    """Yield the unarchived purchases and sales of a security between two firms, on any trade date."""
    for side in Side:
        alike = Half(
            id="",
            role=Role.BROKER,
            broker=parties[0],
            investor=parties[1],
            opened=0,
            terms=terms.model_copy(update={"side": side}),
        )
        for key in economics_keys(alike, {"quantity": ""})[:1]:
            prefix = key.removesuffix(
                f"{terms.trade_date}/"
            )  # a date begins with a digit, as a quantity does
            rows = fetch_all(connection, declare(_OF_DAY, "state"), prefix, half_key(""), None, None, "")
            yield from (Half.model_validate_json(kept) for kept in dict.fromkeys(kept for (kept,) in rows))


def find_own_sides(
    connection: sqlite3.Connection, lei: str, role: Role, side: str, quantity: Decimal
) -> Iterator[Half]:
    """Yield a firm's unarchived purchases or sales of a quantity, with any counterparty, security or date."""
    between = relationship(lei, "*") if role is Role.BROKER else relationship("*", lei)
    pattern = f"economics/{between}/{side}/*/{plain(quantity)}"
    rows = fetch_all(connection, declare(_OF_PATTERN, "state"), pattern)
    names = (half_of(card) for (kept,) in rows for card in Index.model_validate_json(kept).cards)
    found = (load_side(connection, name) for name in dict.fromkeys(names))
    yield from (one for one in found if one and one.role is role)


def find_message_records(
    connection: sqlite3.Connection, between: str, role: Role, reference: str
) -> tuple[MessageRecord, ...]:
    """Return the matching's records of the messages that one party sent under a reference."""
    kept = _record(connection, messages_key(between, role, reference))
    return Messages.model_validate_json(kept).messages if kept is not None else ()


def find_sides_by_reference(
    connection: sqlite3.Connection, between: str, role: Role, reference: str
) -> Iterator[Half]:
    """Yield the trade sides that a party's messages with this reference belong to."""
    for record in find_message_records(connection, between, role, reference):
        found = load_side(connection, record.half)
        if found is not None:
            yield found


def iter_fund_lines(connection: sqlite3.Connection, of: Half, source: Source) -> Iterator[Line]:
    """Yield the fund lines that one message contributed to a side of a trade."""
    kept = _record(connection, lines_key(of.id, source))
    yield from lines_of(Lines.model_validate_json(kept)) if kept is not None else ()


def list_messages_in_force(
    connection: sqlite3.Connection, half: Half
) -> Iterator[tuple[int, tuple[Message, ...]]]:
    """Yield one side's messages that are still in force, by submission, with the ledger position."""
    sender = half.broker if half.role is Role.BROKER else half.investor
    holding = {(one.source.raw, one.source.kind, one.source.reference) for one in half.statements}
    for raw in dict.fromkeys(one.source.raw for one in half.statements):
        # Only accepted submissions: a sender's repetition of the message is rejected.
        for position, submission in decrypted_table.submissions_by(connection, raw, sender, accepted=True):
            found = tuple(one for one in submission.messages if (raw, one.kind, one.reference) in holding)
            if found:
                yield position, found


def iter_open_sides(connection: sqlite3.Connection) -> Iterator[Half]:
    """Yield every side that is not agreed, or whose trade has a change that waits for consent."""
    query = """SELECT value FROM main.state WHERE class = 'Half'
        AND (value ->> 'waits' OR value ->> 'agreed' IS NOT TRUE)"""
    return (_parse_side(connection, kept) for (kept,) in connection.execute(declare(query, "state")))


def open_state(connection: sqlite3.Connection) -> View:
    """Return the look-up of state records that the matching's functions take."""

    def read(key: str) -> Canonical | None:
        query = "SELECT class, value FROM state WHERE key = ?"
        row = connection.execute(declare(query, "state", text=1), (key,)).fetchone()
        return _parse_record(RECORDS[row[0]], row[1]) if row else None

    return partial(read_whole, read)


def _parse_record(kind: type[_Record], text: str) -> _Record:
    """Parse a state record. Short ones are cached, because a table's rows have the same near matches."""
    if len(text) > _CACHED_CHARACTERS_MAX:
        return kind.model_validate_json(text)
    return cast("_Record", _parse_short_record(kind.model_validate_json, text))


@lru_cache(maxsize=320)  # a search for a near match reads up to 250 sides
def _parse_short_record(parse: Callable[[str], Canonical], text: str) -> Canonical:
    return parse(text)


def _record(connection: sqlite3.Connection, key: str) -> str | None:
    query = "SELECT value FROM state WHERE key = ?"
    row = connection.execute(declare(query, "state", text=1), (key,)).fetchone()
    return row[0] if row is not None else None


def find_trade_id(view: View, name: str) -> str:
    """Return the trade id for a side: the id of the earlier of the two paired sides."""
    half = view(half_key(name))
    other = view(half_key(half.other)) if isinstance(half, Half) and half.other is not None else None
    if not isinstance(half, Half) or not isinstance(other, Half):
        return name
    return min((half.opened, half.id), (other.opened, other.id))[1]
