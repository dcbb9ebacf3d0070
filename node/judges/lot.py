"""What travels between writer and judge: sealed entries with what opens them, and rows for the store."""

import datetime
import sqlite3
from collections.abc import Mapping, Sequence
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import Final, NamedTuple

from node.clients.served import ServedSettings
from node.judges.recording import Statement, table_of
from node.ledger.entry import SealedEntry
from node.rules.document import RulesDocument
from node.sealing.sealing import DaySecret


class JudgeSetup(NamedTuple):
    """What a judge is given once. network: the network file, as JSON. institutions: whose keys the node has.

    first_day: see Deliveries.begin.
    """

    sp: str
    store: Path
    network: str
    provider_bic: str | None
    institutions: frozenset[str]
    first_day: datetime.date


class SealedAt(NamedTuple):
    """A sealed entry in its place. time: of the ledger, in microseconds."""

    position: int
    sp: str
    time: int
    entry: SealedEntry


class Secret(NamedTuple):
    """What a day secret is made of."""

    network: bytes
    broker: str
    investor: str
    day: datetime.date
    value: bytes
    previous: bytes
    acts: int


class Lot(NamedTuple):
    """What a judge is to decide, in the order of the ledger, with what it has not been told before.

    upto: the sequence of the last ledger block that they stand in.

    One without entries has it forget the secrets, and what it holds ready of the trades: the writer has
    decided something itself, or has not stored what judges came to, or a day is destroyed.
    """

    entries: Sequence[SealedAt]
    upto: int
    secrets: Sequence[Secret]
    rules: Mapping[str, RulesDocument]
    served: ServedSettings | None


class Rows(NamedTuple):
    """What a judge has come to. of_entries: by position. state: of the contracts, after all of them."""

    of_entries: Mapping[int, Sequence[Statement]]
    state: Sequence[Statement]


def parts_of(secret: DaySecret) -> Secret:
    """A day secret as it travels."""
    sides = secret.network, secret.broker, secret.investor
    return Secret(*sides, secret.day, secret.value, secret.previous, secret.acts)


NOTHING: Final = Rows({}, ())
FORGET: Final = Lot((), 0, (), {}, None)


def store_rows(connection: sqlite3.Connection, rows: Sequence[Statement]) -> None:
    """Write what a judge has written on its own connection, table by table: each has its rows in order."""
    for query, same in groupby(sorted(rows, key=lambda row: table_of(row[0])), key=itemgetter(0)):
        connection.executemany(query, [values for _, values in same])
