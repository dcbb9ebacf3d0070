"""The two stores of an audit: the audited one, and a temporary one into which its archive is replayed.

The audited store is never written, and its node may be running. Its archive only grows, so it is read in
short transactions that block nobody. Its other tables change, so they are read from one snapshot, which
begins with `freeze`.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from node.consortium.network.network_file import Network
from node.consortium.setup.settings import SettingsError
from node.core.base import cbor
from node.core.store import archive_table, archived_keys
from node.core.store.connections import connect
from node.core.store.file import CACHE_KIB, SCHEMA, as_store_error
from node.core.store.store import STORE_FILE, Job, Result, Store, fetch_all, read_setting, read_store

CHUNK_BLOCKS = 32  # each at most 900 KiB

_BLOCKS = (  # the casts fix the types even in a damaged file
    "SELECT sequence, CAST(block AS BLOB), digest, sp, seq, CAST(first AS INTEGER), CAST(entries AS INTEGER),"
    " fault, state, time FROM archive WHERE sequence > ? ORDER BY sequence LIMIT ?"
)


class StoredBlock(NamedTuple):
    """A row of the archive."""

    sequence: int
    block: bytes
    digest: bytes
    sp: str | None
    seq: int | None
    first: int
    entries: int
    fault: str | None
    state: bytes
    time: int

    def raw_entries(self) -> list[bytes]:
        """Return the block's encoded entries; none if it has a fault or cannot be decoded."""
        if self.fault is not None:
            return []
        try:
            return cbor.decode_byte_strings(self.block)[1:]
        except cbor.CborInvalidError:
            return []


class AuditedStore:
    """Read-only access to the store being audited."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self.connection = connection
        self._is_frozen = False

    def height(self) -> int:
        """Return the sequence of the last archived block."""
        return archive_table.last_sequence(self.connection)

    def blocks(self, after: int) -> list[StoredBlock]:
        """Return the next few blocks after a sequence."""
        return [StoredBlock(*row) for row in fetch_all(self.connection, _BLOCKS, after, CHUNK_BLOCKS)]

    def all_blocks(self) -> Iterator[StoredBlock]:
        """Yield all archived blocks in order."""
        after = 0
        while rows := self.blocks(after):
            yield from rows
            after = rows[-1].sequence

    def entry_at(self, position: int) -> bytes | None:
        """Return the archived entry at a ledger position, or None."""
        for first, block in archive_table.block_holding(self.connection, position):
            return next(iter(cbor.decode_byte_strings(block)[1 + position - first :]), None)
        return None

    def freeze(self) -> None:
        """Begin a read transaction, so that all further reads see one snapshot."""
        if not self._is_frozen:
            self.connection.execute("BEGIN")
            # the first read fixes the snapshot
            fetch_all(self.connection, "SELECT COUNT(*) FROM chain")
            self._is_frozen = True

    @property
    def is_frozen(self) -> bool:
        """Whether reads come from a fixed snapshot."""
        return self._is_frozen


@contextmanager
def open_audited_store(path: Path, network: Network) -> Iterator[AuditedStore]:
    """Open the store at `path`, which must belong to `network`. Raises SettingsError, StoreError."""
    if not path.is_file():
        raise SettingsError(f"{path} is not a file: give the path of a node's yakujo.db, or of a copy")
    with closing(read_store(path)) as connection:
        connection.row_factory = None
        archived_keys.define_functions(connection)
        # Altered text may be invalid UTF-8, but must still be compared.
        connection.text_factory = lambda raw: raw.decode("utf-8", "surrogateescape")
        try:
            known = read_setting(connection, "network")
            if known not in (None, network.id.hex()):
                raise SettingsError(
                    f"{path} belongs to another network, with the id {known}: give this network's store"
                )
            yield AuditedStore(connection)
        except sqlite3.DatabaseError as error:
            raise as_store_error(path, "read", error) from error


class ScratchStore(Store):
    """A temporary store for a replay: jobs run in the caller's thread, without syncing to disk."""

    def __init__(self, path: Path, connection: sqlite3.Connection) -> None:
        super().__init__(path)
        self.connection = self._reader = connection

    async def write(self, job: Job[Result]) -> Result:
        """Run `job` in a transaction and return its result. If it raises, the store is unusable."""
        self.connection.execute("BEGIN")
        result = job(self.connection)
        self.connection.execute("COMMIT")
        return result


@contextmanager
def open_scratch_store() -> Iterator[ScratchStore]:
    """Create an empty store in a private temporary folder, which is deleted on exit."""
    with TemporaryDirectory(prefix="yakujo-audit-") as folder:
        path = Path(folder) / STORE_FILE
        with closing(connect(path, "rwc")) as connection:
            for pragma in ("journal_mode = OFF", "synchronous = OFF", f"cache_size = -{CACHE_KIB}"):
                connection.execute(f"PRAGMA {pragma}")
            connection.executescript(SCHEMA.read_text(encoding="utf-8"))
            archived_keys.define_functions(connection)
            yield ScratchStore(path, connection)
