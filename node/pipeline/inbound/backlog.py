"""The messages that a node has received from a firm, and that matching has not seen yet.

Until a message is read, nobody knows which trade it is about. So it may be the one that a trade lacks.
"""

import sqlite3
from collections.abc import Collection, Iterable
from typing import Final

from node.consortium.setup.settings import ClientSettings
from node.core.base.output_model import OutputModel
from node.core.store import raw_table
from node.core.store.store import settings_matching
from node.pipeline.clients.staff import staff_name

FILE_PROGRESS: Final = "file/"  # a setting for each client


class FileProgress(OutputModel):
    """Progress of a large file that is being read: its total `rows`, and how many are `stored`."""

    client: str
    name: str
    rows: int
    stored: int


def list_file_progress(connection: sqlite3.Connection) -> list[FileProgress]:
    """Return the progress of each large file that is being read."""
    stored = settings_matching(connection, f"{FILE_PROGRESS}*")
    return [FileProgress.model_validate_json(value) for value in stored.values()]


def list_senders(
    clients: Iterable[ClientSettings], firm: str, *, with_third_parties: bool = False
) -> list[str]:
    """List the names under which a firm's messages arrive, with that of its staff."""
    own = (one for one in clients if one.institution == firm and (with_third_parties or not one.drop_copy))
    return [*(one.name for one in own), staff_name(firm)]


def filter_behind(
    connection: sqlite3.Connection, senders: Collection[str], last: int = raw_table.ANY_ARRIVAL
) -> frozenset[str]:
    """Return the senders that have unread arrivals up to number `last`, or are amid a large file."""
    loading = (one.client for one in list_file_progress(connection) if one.client in senders)
    return frozenset((*raw_table.filter_unread(connection, senders, last), *loading))
