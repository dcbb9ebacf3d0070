"""Store the old system's answers in a SQLite file beside the shadow node's store.

Only the node writes the file; reports read it while the node runs.
"""

import sqlite3
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Self

from adapters.clock import epoch_microseconds
from adapters.errors import YakujoError
from adapters.links.folder.files import FileIdentity
from node.core.store.connections import connect

RECORD_FILE = "shadow.sqlite"
_TABLES = """
PRAGMA journal_mode = DELETE;
CREATE TABLE IF NOT EXISTS taken (
    client TEXT NOT NULL,
    path TEXT NOT NULL,
    inode INTEGER NOT NULL,
    size INTEGER NOT NULL,
    changed INTEGER NOT NULL,
    done INTEGER NOT NULL,
    PRIMARY KEY (client, path)
) STRICT;
CREATE TABLE IF NOT EXISTS answered (
    number INTEGER PRIMARY KEY,
    client TEXT NOT NULL,
    origin TEXT NOT NULL,
    at INTEGER NOT NULL,
    bytes BLOB NOT NULL,
    UNIQUE (client, origin)
) STRICT;
CREATE INDEX IF NOT EXISTS answered_at ON answered (client, at);
"""


class OldAnswersError(YakujoError):
    """The database of the old system's answers is missing or unreadable."""


@dataclass(frozen=True, slots=True)
class ImportedFile:
    """A copied file as it was when imported. done: the bytes that need not be read again."""

    identity: FileIdentity
    done: int


class OldAnswerStore:
    """The database of the old system's answers and of imported files, open for writing."""

    def __init__(self, folder: Path) -> None:
        self._connection = connect(folder / RECORD_FILE, "rwc")
        (folder / RECORD_FILE).chmod(0o600)
        self._connection.executescript(_TABLES)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._connection.close()

    def load_imported(self, client: str) -> dict[str, ImportedFile]:
        """Return a client's imported files by path."""
        rows = self._connection.execute(
            "SELECT path, inode, size, changed, done FROM taken WHERE client = ?", (client,)
        )
        return {path: ImportedFile(FileIdentity(*identity), done) for path, *identity, done in rows}

    def save(
        self, client: str, taken: Mapping[str, ImportedFile], answers: Iterable[tuple[str, bytes]]
    ) -> None:
        """Record imported files by path, and the answers in them by name; duplicates are ignored."""
        now = epoch_microseconds()
        files = (
            (client, path, one.identity.inode, one.identity.size, one.identity.changed_ns, one.done)
            for path, one in taken.items()
        )
        rows = [(client, origin, now, raw) for origin, raw in answers]
        with self._connection as connection:
            connection.execute("BEGIN")
            connection.executemany(
                "INSERT INTO answered (client, origin, at, bytes) VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING",
                rows,
            )
            connection.executemany("INSERT OR REPLACE INTO taken VALUES (?, ?, ?, ?, ?, ?)", files)


def load_old_answers(folder: Path, client: str, since: int, until: int) -> Iterator[tuple[int, bytes]]:
    """Yield the old system's answers to a client in a period, in order, as (microseconds, bytes).

    Raises OldAnswersError.
    """
    path = folder / RECORD_FILE
    if not path.exists():
        raise OldAnswersError(f"there is no {path}: start the shadow with `yakujo run`")
    try:
        with closing(connect(path, "ro")) as connection:
            yield from connection.execute(
                "SELECT at, bytes FROM answered WHERE client = ? AND at >= ? AND at < ? ORDER BY number",
                (client, since, until),
            )
    except sqlite3.Error as error:
        raise OldAnswersError(f"{path} cannot be read: {error}") from error
