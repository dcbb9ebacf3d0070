"""A node's store, opened for questions: beside the running node, which it does not disturb, or without one.

    with reading(settings) as view:
        view.register, view.record(key, Trade), view.connection

Everything that is asked of one view is as of one moment.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import cached_property
from typing import TypeVar

from canonical.base import Canonical
from canonical.contracts import RECORDS
from node.network.loading import load_network
from node.network.network_file import Network
from node.register.register import Register
from node.register.stored import stored_register
from node.setup.settings import NodeSettings
from node.store.connections import failure_of
from node.store.internal_errors import report_error
from node.store.store import STORE_FILE, read_store

Record = TypeVar("Record", bound=Canonical)


@dataclass(frozen=True)
class View:
    """A node's store, open for reading. network: as it was founded."""

    settings: NodeSettings
    network: Network
    connection: sqlite3.Connection

    @cached_property
    def register(self) -> Register:
        """The network as it is now, by the acts in the store."""
        return stored_register(self.connection, self.network)

    def record(self, key: str, kind: type[Record]) -> Record | None:
        """A record of the contracts' state."""
        row = self.connection.execute("SELECT value FROM state WHERE key = ?", (key,)).fetchone()
        return kind.model_validate_json(row[0]) if row else None

    def state(self, key: str) -> Canonical | None:
        """A record of any kind, as contracts see it."""
        row = self.connection.execute("SELECT class, value FROM state WHERE key = ?", (key,)).fetchone()
        return RECORDS[row[0]].model_validate_json(row[1]) if row else None

    def report_error(self, subject: str, consequence: str, error: Exception) -> None:
        """Have the node raise an alarm for a bug that was met while reading its store."""
        report_error(self.settings.data_folder, subject, consequence, error)

    def name_of(self, lei: str | None) -> str:
        """What an institution is called."""
        institution = self.register.now.by_lei.get(lei or "")
        return institution.name if institution else (lei or "")


def network_now(settings: NodeSettings) -> Network:
    """The network as the node's store has it; as it was founded, where there is no store yet."""
    if not (settings.data_folder / STORE_FILE).exists():
        return load_network(settings.network_file)
    with reading(settings) as view:
        return view.register.now


@contextmanager
def reading(settings: NodeSettings) -> Iterator[View]:
    """The store of a node, as of now.

    Raises StoreError where it has none yet, or where a question needs the file of an old day that cannot be
    read, and NetworkError.
    """
    network = load_network(settings.network_file)
    with closing(read_store(settings.data_folder / STORE_FILE)) as connection:
        connection.execute("BEGIN")  # one moment for all questions
        try:
            yield View(settings, network, connection)
        except sqlite3.OperationalError as error:
            raise failure_of(error) or error from error
