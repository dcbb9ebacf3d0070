"""Read the live instructions that are due, by their recipients.

Those of a custodian that sends no confirmations stay live for ever, so no query passes over them.
"""

import datetime
import json
import sqlite3
from collections.abc import Iterator
from typing import NamedTuple

from node.core.store.statements import declare
from node.core.store.store import fetch_all


class UnsettledTrade(NamedTuple):
    """A trade's live instructions with the same recipients. version: changes whenever one of them does."""

    trade: str
    due: datetime.date
    references: tuple[str, ...]
    version: int


def iter_recipients(connection: sqlite3.Connection, lei: str) -> Iterator[tuple[str, dict[str, str | None]]]:
    """Yield the different recipients of a firm's live instructions: as stored, and as BICs by client name."""
    query = """SELECT recipients FROM instruction
        WHERE institution = ? AND standing = 'instructed' AND recipients <> ''
        AND recipients > ? ORDER BY recipients LIMIT 1"""
    stored = ""
    while rows := fetch_all(connection, declare(query, "instruction"), lei, stored):
        [(stored,)] = rows
        yield stored, json.loads(stored)


def list_unsettled(
    connection: sqlite3.Connection, lei: str, recipients: str, day: datetime.date, only: str = ""
) -> list[UnsettledTrade]:
    """List the trades with live instructions that are due by a day, the latest first. only: a trade's id."""
    which = "+recipients = ?2 AND trade = ?4" if only else "recipients = ?2 AND ?4 = ''"
    query = f"""SELECT trade, settlement_date, group_concat(reference, ' '), MAX(rowid) FROM main.instruction
        WHERE institution = ?1 AND standing = 'instructed' AND recipients <> '' AND {which}
        AND settlement_date > '' AND settlement_date <= ?3
        GROUP BY settlement_date, trade ORDER BY settlement_date DESC, trade"""  # noqa: S608 - constants
    rows = fetch_all(connection, declare(query, "instruction"), lei, recipients, day.isoformat(), only)
    return [
        UnsettledTrade(trade, datetime.date.fromisoformat(due), tuple(sorted(references.split())), version)
        for trade, due, references, version in rows
    ]


def list_oldest_unsettled(
    connection: sqlite3.Connection, lei: str, recipients: str, before: datetime.date, limit: int
) -> list[tuple[str, str]]:
    """List the reference and settlement date of live instructions due before a day, the oldest first."""
    query = """SELECT reference, settlement_date FROM main.instruction
        WHERE institution = ? AND standing = 'instructed' AND recipients <> '' AND recipients = ?
        AND settlement_date > '' AND settlement_date < ? ORDER BY settlement_date LIMIT ?"""
    return fetch_all(connection, declare(query, "instruction"), lei, recipients, before.isoformat(), limit)
