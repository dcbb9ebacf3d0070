"""Find submissions that wait in the outbox, by the references and links in them.

Thousands may wait during a peak or an outage, so the store's writer indexes them in a temporary table from
the first query on. Other connections scan the outbox.
"""

import json
import re
import sqlite3
from collections.abc import Iterable, Iterator
from datetime import date
from decimal import Decimal
from typing import Final

from canonical.amounts import plain
from canonical.encoding import canonical_bytes
from canonical.identifiers import LinkKind
from canonical.message import AllocationInstruction, ExecutionNotice, Kind, Message
from canonical.submission import SUBMISSION, Submission
from canonical.trade import Allocation, FundFigures
from node.core.store import outbox_table
from node.core.store.connections import StoreConnection
from node.core.store.decrypted_table import parse_recent
from node.core.store.store import fetch_all
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.own_references import is_generated

UNNUMBERED: Final = re.compile(r"S[A-Z2-7]{15}")
"""The reference that is generated for a table's trade without a number."""
_NAMING: Final = ("reference", "replaces", "cancels", "answers")
_ANY_CANCELLATION: Final = f"{Kind.CANCELLATION.value}\nany"
_TABLE: Final = (
    "CREATE TEMP TABLE IF NOT EXISTS waiting_name"
    " (sender TEXT, name TEXT, id INTEGER, PRIMARY KEY (sender, name, id)) WITHOUT ROWID",
    "CREATE INDEX IF NOT EXISTS temp.waiting_row ON waiting_name (sender, id)",
    "CREATE TEMP TRIGGER IF NOT EXISTS waiting_ends AFTER DELETE ON main.outbox"
    " BEGIN DELETE FROM waiting_name WHERE sender = old.sender AND id = old.id; END",
)
_NEW: Final = """
    SELECT id, body FROM outbox WHERE kind = 'submission' AND sender = ?1
    AND id > (SELECT COALESCE(MAX(id), 0) FROM waiting_name WHERE sender = ?1)
"""
_NAMED: Final = """
    SELECT body FROM outbox WHERE id IN (
        SELECT id FROM waiting_name WHERE sender = ? AND name IN (SELECT value FROM json_each(?)))
    ORDER BY id DESC
"""
_LATEST: Final = """
    SELECT body FROM outbox WHERE id IN (
        SELECT id FROM waiting_name WHERE sender = ? AND name IN (SELECT value FROM json_each(?))
        ORDER BY id DESC LIMIT 50)
    ORDER BY id DESC
"""
_LAST_OF_EACH: Final = """
    SELECT body, keys FROM (
        SELECT (SELECT MAX(id) FROM waiting_name WHERE sender = ? AND name = value) AS last,
        json_group_array(value) AS keys FROM json_each(?) GROUP BY last)
    CROSS JOIN outbox ON outbox.id = last
"""


def find_pending_by_name(
    connection: sqlite3.Connection, sender: str, *names: str
) -> Iterator[tuple[Message, ...]]:
    """Yield the messages of each submission that `find_pending` finds."""
    return (one.messages for one in find_pending(connection, sender, *names))


def find_pending(connection: sqlite3.Connection, sender: str, *names: str) -> Iterator[Submission]:
    """Yield each pending submission that contains one of `names`, newest first.

    A name is a message's or fund's own reference, a reference that it cites, or the value of a link.
    """
    if isinstance(connection, StoreConnection) and connection.is_writer:
        _keep_names(connection, sender)
        bodies = [body for (body,) in fetch_all(connection, _NAMED, sender, json.dumps(names))]
    else:
        texts = [json.dumps(name.partition("\n")[0], ensure_ascii=False) for name in names]
        bodies = outbox_table.search_submissions(connection, sender, texts)
    found = (SUBMISSION.validate_json(body) for body in bodies)
    return (one for one in found if not list_keys(one).isdisjoint(names))


def list_pending_bodies(connection: sqlite3.Connection, sender: str, *keys: str) -> list[bytes]:
    """List the latest pending submissions with a key, unparsed. Only for the store's writer."""
    _keep_names(connection, sender)
    return [body for (body,) in fetch_all(connection, _LATEST, sender, json.dumps(keys))]


def find_last_pending(
    connection: sqlite3.Connection, sender: str, keys: Iterable[str]
) -> list[tuple[bytes, list[str]]]:
    """List the pending submissions that are the last with some keys, with those. Only for the writer."""
    _keep_names(connection, sender)
    rows = fetch_all(connection, _LAST_OF_EACH, sender, json.dumps([*keys]))
    return [(body, json.loads(own)) for body, own in rows]


def name_holder(reference: str) -> str:
    """Return the key of the messages and funds that have a reference, with or without a date."""
    return f"{remove_date(reference)}\nholder"


def name_fund(name: str, counterparty: str) -> str:
    """Return the key of the messages and funds that have exactly this name."""
    return f"{name}\n{counterparty}"


def name_block(kind: LinkKind, name: str, counterparty: str) -> str:
    """Return the key of the messages with a link."""
    return f"{name}\n{counterparty}\n{kind}"


def name_trading_day(counterparty: str, isin: str | None, day: date) -> str:
    """Return the key of the statements about a security on a trade date."""
    return f"{isin}\n{counterparty}\n{day}"


def iter_pending_submissions(connection: sqlite3.Connection, sender: str) -> Iterator[tuple[Message, ...]]:
    """Yield the messages of each of an institution's submissions that wait for the ledger."""
    rows = outbox_table.list_submissions(connection, sender)
    return (SUBMISSION.validate_json(body).messages for _, body in rows)


def has_pending_cancellation(connection: sqlite3.Connection, sender: str) -> bool:
    """Return whether an institution has a cancellation waiting in the outbox."""
    return any(find_pending_cancellations(connection, sender))


def find_pending_cancellations(connection: sqlite3.Connection, sender: str) -> Iterator[Submission]:
    """Yield an institution's cancellations that wait in the outbox."""
    return find_pending(connection, sender, _ANY_CANCELLATION)


def find_similar_notices(connection: sqlite3.Connection, notice: ExecutionNotice) -> Iterator[Message]:
    """Yield the broker's pending stand-alone execution notices for the same trade and quantity."""
    return (
        one for (one,) in find_pending_by_name(connection, notice.broker.lei or "", _what_is_traded(notice))
    )


def find_notices_at_price(
    connection: sqlite3.Connection, like: ExecutionNotice, *, is_implied: bool = False
) -> Iterator[ExecutionNotice]:
    """Yield the pending unnamed advices of a deal and price, or the blocks that come with a confirmation."""
    name = _name_deal(like, is_implied=is_implied)
    found = find_pending_by_name(connection, like.broker.lei or "", name)
    return (first for first, *_ in found if isinstance(first, ExecutionNotice))


def is_unnamed_advice(messages: tuple[Message, ...]) -> bool:
    """Tell whether a submission is a notice with neither funds nor links, as an MT513 without MAST is."""
    return len(messages) == 1 and isinstance(messages[0], ExecutionNotice) and not messages[0].links


def find_similar_unnumbered(
    connection: sqlite3.Connection, sender: str, isin: str, price: Decimal | None, order: str
) -> Iterator[tuple[Message, ...]]:
    """Yield the pending trades with an order, and those with a generated reference, security and price."""
    return find_pending_by_name(connection, sender, *filter(None, (_build_price_key(isin, price), order)))


def list_fund_lines(message: Message) -> tuple[Allocation | FundFigures, ...]:
    """Return a message's allocations and per-fund figures."""
    return (*getattr(message, "allocations", ()), *getattr(message, "funds", ()))


def _keep_names(connection: sqlite3.Connection, sender: str) -> None:
    """Index the references of newly queued submissions. A rollback may drop the table."""
    try:
        new = fetch_all(connection, _NEW, sender)
    except sqlite3.OperationalError:  # if the table is not the cause, the query fails again
        for statement in _TABLE:
            connection.execute(statement)
        new = fetch_all(connection, _NEW, sender)
    if rows := [(sender, name, row) for row, body in new for name in list_keys(parse_recent(body.decode()))]:
        connection.executemany("INSERT INTO waiting_name VALUES (?, ?, ?)", rows)


def list_keys(submission: Submission) -> set[str]:
    """Return a submission's lookup keys. Synthetic keys are multi-line, unlike real references."""
    names: set[str | None] = set()
    for message in submission.messages:
        names.update(getattr(message, field, None) for field in _NAMING)
        names.update(fund.reference for fund in list_fund_lines(message))
        names.update(link.value for link in message.links)
        other = (message.investor if submission.sender == message.broker.lei else message.broker).lei or ""
        for own in filter(None, (message.reference, *(fund.reference for fund in list_fund_lines(message)))):
            names.update((name_holder(own), name_fund(own, other)))
        names.update(name_block(link.kind, link.value, other) for link in message.links)
        if (terms := getattr(message, "terms", None)) is not None:
            names.add(name_trading_day(other, terms.instrument.isin, terms.trade_date))
        is_unnamed = UNNUMBERED.fullmatch(message.reference) or is_generated(message.reference)
        if is_unnamed and isinstance(message, AllocationInstruction | ExecutionNotice):
            names.add(_build_price_key(message.terms.instrument.isin, message.block.price.value))
        if message.kind in (Kind.EXECUTION_NOTICE, Kind.CANCELLATION):
            names.update(name_notices(link.value) for link in message.links)
        if message.kind is Kind.CANCELLATION:
            names.add(_ANY_CANCELLATION)
        elif isinstance(message, ExecutionNotice) and len(submission.messages) == 1:
            names.add(_what_is_traded(message))
    first, *others = submission.messages
    if isinstance(first, ExecutionNotice) and (others or not first.links):
        names.add(_name_deal(first, is_implied=bool(others)))
    return {name for name in names if name}


def name_notices(link: str) -> str:
    """Return the key of the notices and cancellations with a link's value, without its confirmations."""
    return f"{link}\nnotices"


def _name_deal(notice: ExecutionNotice, *, is_implied: bool) -> str:
    terms, price = notice.terms, plain(notice.block.price.value)
    deal = (notice.investor.lei, terms.trade_date, terms.settlement_date, terms.side, terms.instrument.isin)
    return "\n".join(map(str, (notice.kind.value, *deal, price, is_implied)))


def _what_is_traded(notice: ExecutionNotice) -> str:
    terms, security = notice.terms, canonical_bytes(notice.terms.instrument).decode()
    traded = (notice.investor.lei, terms.trade_date, terms.side, security, plain(notice.block.quantity))
    return "\n".join(map(str, (notice.kind.value, *traded)))


def _build_price_key(isin: str | None, price: Decimal | None) -> str:
    return f"{isin}\n{price:.2f}" if price else ""
