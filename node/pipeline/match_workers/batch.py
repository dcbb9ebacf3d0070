"""Messages between the store's writer and a match worker: encrypted entries out, rows back."""

import datetime
import sqlite3
from collections.abc import Mapping, Sequence
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import Final, NamedTuple

from node.consortium.encryption.cipher import DaySecret
from node.core.ledger.entry import SealedEntry
from node.core.rules.document import RulesDocument
from node.core.store.shared_ids import HalfId
from node.pipeline.clients.served_clients import ServedSettings
from node.pipeline.match_workers.recording_connection import STORED_LAST, Statement


class MatchWorkerSetup(NamedTuple):
    """Start-up parameters of a match worker.

    network: the network file as JSON. first_day: see DeliveryRouter.begin.
    """

    sp: str
    store: Path
    network: str
    provider_bic: str | None
    first_day: datetime.date


class PositionedEntry(NamedTuple):
    """An encrypted ledger entry with its position, provider and ledger time in microseconds."""

    position: int
    sp: str
    time: int
    entry: SealedEntry


class DaySecretFields(NamedTuple):
    """The fields of a day secret, in a form that can be sent to a match worker."""

    network: bytes
    broker: str
    investor: str
    day: datetime.date
    value: bytes
    previous: bytes
    acts: int


class MatchBatch(NamedTuple):
    """Entries for a match worker, in ledger order, with the secrets, rules and settings that it lacks.

    upto: the sequence of their last ledger block. An empty batch clears the worker's cached secrets and
    trades: the writer has matched something itself or discarded worker output, or a day was destroyed.
    institutions: the LEIs whose keys the node has.
    """

    entries: Sequence[PositionedEntry]
    upto: int
    secrets: Sequence[DaySecretFields]
    rules: Mapping[str, RulesDocument]
    served: ServedSettings | None
    institutions: frozenset[str] = frozenset()


class MatchOutput(NamedTuple):
    """SQL writes from a match worker. of_entries: by position. state: the final matching state.

    halves: the new ids, which the writer checks for collisions.
    """

    of_entries: Mapping[int, Sequence[Statement]]
    state: Sequence[Statement]
    halves: Sequence[HalfId] = ()


def pack_secret(secret: DaySecret) -> DaySecretFields:
    """Convert a day secret to the form that is sent to a match worker."""
    sides = secret.network, secret.broker, secret.investor
    return DaySecretFields(*sides, secret.day, secret.value, secret.previous, secret.acts)


NOTHING: Final = MatchOutput({}, ())
FORGET: Final = MatchBatch((), 0, (), {}, None)


def store_rows(connection: sqlite3.Connection, rows: Sequence[Statement]) -> None:
    """Execute a match worker's recorded statements, table by table, keeping each table's order."""
    by_table = sorted(rows, key=lambda row: (row[0] == STORED_LAST, row[0]))
    for query, same in groupby(by_table, key=itemgetter(1)):
        connection.executemany(query, [values for _, _, values in same])
