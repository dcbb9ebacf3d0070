"""Writes and queries the table `journal`: each deal's entries (canonical.journal).

Almost all trades rest on equal lines of both firms, and nothing contradicts them. So each row also sums up
its deal so far, and readers replay only a deal whose last row says that a conflict is possible.
"""

import hashlib
import sqlite3
from collections.abc import Iterable, Sequence
from datetime import date, timedelta
from functools import lru_cache
from typing import Any, Final, NamedTuple

from pydantic import TypeAdapter

from canonical.journal.entry import Entry, Subject, name_security
from canonical.trade import Terms
from node.core.store.bundle_names import NUMBER_MAX, Series
from node.core.store.connections import fetch_all
from node.core.store.history import highest_archived, peek_archived, recalls_archived
from node.core.store.statements import declare

_ENTRY: Final = TypeAdapter(Entry)
_CACHED_CHARACTERS_MAX: Final = 4_000


class DealSummary(NamedTuple):
    """A deal up to the entry at `position`. traits: see node.core.store.journal_rows.

    doubted: only a revision from this position or an earlier one can have a conflict.
    due: the last day on which a conflict matters without an unsettled instruction.
    watchers: both parties' LEIs, once a conflict is possible; else empty.
    """

    position: int = -1
    traits: int = 0
    doubted: int = -1
    due: str = ""
    watchers: str = ""


class JournalRow(NamedTuple):
    """An entry of a deal, with the deal's summary after it."""

    deal: str
    summary: DealSummary
    entry: Entry


class WatchedDeal(NamedTuple):
    """A deal that may have a conflict: see `DealSummary`. The last two fields change with its entries."""

    deal: str
    watchers: str
    due: str
    position: int
    rows: int


def is_due(due: str, today: date) -> bool:
    """Return whether a deal's conflicts matter without an unsettled instruction, in any time zone."""
    return due >= (today - timedelta(days=1)).isoformat()


def name_deal(broker: str, investor: str, terms: Terms | Subject) -> str:
    """Return a deal's key. It must never change: archived days are found by it."""
    security = terms.security if isinstance(terms, Subject) else name_security(terms)
    return name_deal_of(broker, investor, security, terms.trade_date)


def name_deal_of(broker: str, investor: str, security: str, trade_date: date) -> str:
    """Return the key of `name_deal` from its parts."""
    return hashlib.sha256(f"{broker} {investor} {security} {trade_date}".encode()).hexdigest()[:20]


def insert(connection: sqlite3.Connection, rows: Iterable[JournalRow]) -> None:
    """Store rows."""
    statement = declare("INSERT INTO main.journal VALUES (?, ?, ?, ?, ?, ?, ?)", "journal")
    for deal, summary, entry in rows:
        text = _ENTRY.dump_json(entry).decode()
        # Without its last fields, an ordinary entry keeps the form in which it has always been stored.
        unused = "" if entry.total else ",null" if entry.stances else ",[],null"
        connection.execute(statement, (deal, *summary, f"{text.removesuffix(']').removesuffix(unused)}]"))


def read_summary(connection: sqlite3.Connection, deal: str) -> DealSummary:
    """Return the summary in a deal's last row."""
    query = """SELECT position, traits, doubted, due, watchers FROM journal
        WHERE deal = ? ORDER BY position DESC LIMIT 1"""
    if not recalls_archived(connection):
        rows = fetch_all(connection, declare(query, "journal", text=1), deal)
    else:
        rows = fetch_all(connection, declare(query, "journal"), deal)
        if not rows or rows[0][0] < highest_archived(connection, Series.POSITION):
            rows += _peek(connection, deal, DealSummary._fields)
    return DealSummary(*max(rows, default=()))


def list_entries(connection: sqlite3.Connection, deal: str, upto: int = NUMBER_MAX) -> list[Entry]:
    """List a deal's entries up to a position, in ledger order."""
    query = "SELECT position, entry FROM journal WHERE deal = ?"
    if not recalls_archived(connection):
        rows = fetch_all(connection, declare(query, "journal", text=1), deal)
    else:
        rows = fetch_all(connection, declare(query, "journal"), deal)
        rows += _peek(connection, deal, ("position", "entry"))
    return [_parse(text) for position, text in sorted(dict(rows).items()) if position <= upto]


def recall_deal(connection: sqlite3.Connection, deal: str) -> None:
    """Bring a deal's archived trades back, if this is the writer. Raises ArchivedDayError."""
    if recalls_archived(connection):
        fetch_all(
            connection, declare("SELECT 1 FROM journal WHERE deal = ? LIMIT 1", "journal", text=1), deal
        )


def require_files(connection: sqlite3.Connection, deal: str) -> None:
    """Raise ArchivedDayError if the writer cannot read a deal's archived entries."""
    if recalls_archived(connection):
        peek_archived(connection, deal, "journal")


def _peek(connection: sqlite3.Connection, deal: str, columns: Sequence[str]) -> list[tuple[Any, ...]]:
    """Read a deal's archived rows, so that a late message recalls only its own trade."""
    rows = (one for one in peek_archived(connection, deal, "journal") if one["deal"] == deal)
    return [tuple(one[name] for name in columns) for one in rows]


def find_entries(connection: sqlite3.Connection, position: int) -> dict[str, Entry]:
    """Return the entry at a position, by each deal that it concerns."""
    statement = declare("SELECT deal, entry FROM journal WHERE position = ?", "journal", position=1)
    return {deal: _parse(text) for deal, text in connection.execute(statement, (position,)).fetchall()}


def find_cited(
    connection: sqlite3.Connection, reference: str, sender: str, counterparty: str
) -> list[tuple[str, Entry]]:
    """List deal and entry of a sender's messages with a reference."""
    query = "SELECT position FROM reference WHERE reference = ? AND sender = ? AND counterparty = ?"
    statement = declare(query, "reference", reference=1, party=(2, 3))
    rows = connection.execute(statement, (reference, sender, counterparty)).fetchall()
    return [one for (position,) in sorted(set(rows)) for one in find_entries(connection, position).items()]


def list_watched(connection: sqlite3.Connection, lei: str) -> list[WatchedDeal]:
    """List a firm's unarchived deals that may have a conflict. lei: empty for those of all firms."""
    # The count includes the rows from before the deal was watched, as a destroyed day may take only those.
    query = """SELECT deal, watchers, MAX(due), MAX(position),
            (SELECT COUNT(*) FROM main.journal AS own WHERE own.deal = journal.deal)
        FROM main.journal INDEXED BY journal_watched
        WHERE watchers <> '' AND instr(watchers, ?) GROUP BY deal"""
    return [WatchedDeal(*row) for row in connection.execute(declare(query, "journal"), (lei,)).fetchall()]


def list_unsettled_trades(connection: sqlite3.Connection, watched: WatchedDeal) -> set[str]:
    """List a deal's trades with an instruction of either party that is neither settled nor cancelled."""
    query = """SELECT DISTINCT outcome.trade FROM main.journal
        CROSS JOIN main.outcome ON outcome.position = journal.position
        CROSS JOIN main.instruction ON institution IN (?2, ?3) AND instruction.trade = outcome.trade
        WHERE deal = ?1 AND standing NOT IN ('settled', 'cancelled')"""
    statement = declare(query, "journal outcome instruction")
    return {trade for (trade,) in fetch_all(connection, statement, watched.deal, *watched.watchers.split())}


def list_live_positions(connection: sqlite3.Connection, deal: str) -> list[int]:
    """List the positions of a deal's unarchived entries."""
    statement = declare("SELECT position FROM main.journal WHERE deal = ?", "journal")
    return [position for (position,) in connection.execute(statement, (deal,)).fetchall()]


def delete_at(connection: sqlite3.Connection, positions: Iterable[int]) -> None:
    """Delete the entries at some positions."""
    statement = declare("DELETE FROM main.journal WHERE position = ?", "journal")
    connection.executemany(statement, [(one,) for one in positions])


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the entries at the positions in the table `gone`, and later ones whose record was deleted."""
    _parse_cached.cache_clear()
    query = """DELETE FROM journal WHERE position IN (SELECT position FROM gone UNION
        SELECT position FROM outcome WHERE position > (SELECT MIN(position) FROM gone) AND agreed = 'null')"""
    connection.execute(declare(query, "journal outcome"))


def _parse(text: str) -> Entry:
    return _parse_cached(text) if len(text) <= _CACHED_CHARACTERS_MAX else _ENTRY.validate_json(text)


@lru_cache(maxsize=2048)  # each slice of an order replays the same entries
def _parse_cached(text: str) -> Entry:
    return _ENTRY.validate_json(text)
