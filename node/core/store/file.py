"""Opening the store's file after an integrity check, and recording its checksum on a clean close.

After a clean close the checksum, or seal, verifies the file (node.core.store.seal). Otherwise its contents
are checked (node.core.store.integrity).
"""

import errno
import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from pathlib import Path

import structlog

from adapters.file_errors import describe_read_error, describe_unwritable
from node.core.base.exit_codes import NOT_DONE
from node.core.store import slice_counts
from node.core.store.connections import (
    StoreConnection,
    connect,
    find_permission_problem,
    find_udf_error,
    make_durable,
)
from node.core.store.errors import StoreError as StoreError  # noqa: PLC0414 - exported from here too
from node.core.store.history import HistoryAccess
from node.core.store.integrity import find_content_damage, find_file_damage
from node.core.store.migrations import FIRST_VERSION, SCHEMA_VERSION, estimate_migration_bytes, migrate
from node.core.store.seal import (
    ProgressCallback,
    break_seal,
    find_seal_mismatch,
    no_progress,
    read_seal,
    wal_path,
    write_seal,
)
from node.core.store.sqlite_pages import PAGE_BYTES
from node.core.store.sqlite_version import require_sqlite

SCHEMA = Path(__file__).with_name("schema.sql")
STORE_FILE = "yakujo.db"  # in the data folder
CACHE_KIB = 65_536
LOG_PAGES = 4_000  # between WAL checkpoints, so that frequently changed pages are copied once
PAGES_MAX = 4_294_967_294  # the most that SQLite can address; its default may be a quarter of it

_PRIMARY = 0xFF  # masks SQLite's primary result code
_DAMAGE = (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB)
_NO_ROOM = (sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR_SHMSIZE)  # SHMSIZE: no space for the WAL index

log = structlog.get_logger(__name__)


class StoreDamagedError(StoreError):
    """The store is corrupt, and must no longer be trusted or written."""

    exit_code = NOT_DONE

    def __init__(self, path: Path, what: str) -> None:
        super().__init__(
            f"{path} is damaged: {what}. Run `yakujo node replace-store FOLDER`: it keeps what can be read"
            " and gets the ledger from the peers"
        )


class StoreFullError(StoreError):
    """The store's disk is full. The job wrote nothing and may be retried."""

    def __init__(
        self, path: Path, what: str = "the disk is full. Free disk space: the node then continues"
    ) -> None:
        super().__init__(f"{path} cannot be written: {what}")


class StoreVersionError(StoreError):
    """The store was made by another release, and this one cannot open it."""

    exit_code = NOT_DONE
    mend = "install the newer release again"

    def __init__(self, path: Path, version: int) -> None:
        mend = self.mend
        if version < FIRST_VERSION:
            mend = "it is older than the first release, and only the code that made it can open it"
        super().__init__(f"{path} has version {version}, this release has {SCHEMA_VERSION}: {mend}")


class StoreOutdatedError(StoreVersionError):
    """The store was made by an earlier release, and this release's node has not migrated it yet."""

    mend = "start the node with `yakujo run`, which migrates it to this release, and try again once it runs"


class StoreDowngradedError(StoreOutdatedError):
    """The store is a stub that a release up to 0.10.0 has written to go back; the ledger has the rest."""

    mend = (
        "`yakujo node downgrade` has written it for an earlier release. To continue with this release, run"
        " `yakujo node replace-store FOLDER`"
    )


def open_store(path: Path, progress: ProgressCallback = no_progress) -> sqlite3.Connection:
    """Open the store for writing, in WAL mode with synced commits. Creates the file with mode 0600.

    Checks its integrity first. If others may write, the caller of this and of close_store must hold the write
    lock (node.core.store.write_lock). Raises StoreError or a subclass.
    """
    require_sqlite()
    with ExitStack() as stack:
        try:
            path.touch(mode=0o600, exist_ok=True)
            is_sealed = _check_files(path, progress)
            connection = stack.enter_context(closing(connect(path)))
            connection.is_writer = True
            connection.execute(f"PRAGMA cache_size = -{CACHE_KIB}")
            version = _version_of(connection, path)
            if version and not is_sealed:
                _raise_if_damaged(path, find_content_damage(connection, path, progress))
            is_outdated = 0 < version < SCHEMA_VERSION
            if is_outdated:
                _check_room(path, estimate_migration_bytes(connection, version))
            break_seal(path)
            _prepare(connection, is_new=not version)
            if is_outdated:
                migrate(connection, path, version)
            connection.history = history = HistoryAccess(connection, path)
            with suppress(StoreError):  # the first statement that needs the locator raises it again
                history.finder.has_archive()  # builds a missing locator
        except (OSError, sqlite3.Error) as error:
            raise as_store_error(path, "opened", error) from error
        stack.pop_all()
        return connection


def close_store(connection: sqlite3.Connection, path: Path, progress: ProgressCallback = no_progress) -> None:
    """Close a healthy store and record its checksum; without one, the next open checks its contents."""
    try:
        with closing(connection):
            busy, *_ = connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
            connection.execute("BEGIN IMMEDIATE")  # another writer waits, then sees the seal
            if busy or (wal_path(path).exists() and wal_path(path).stat().st_size):
                log.warning("store_closed_without_seal", reason="another program holds it open")
            else:
                write_seal(path, connection.execute("PRAGMA user_version").fetchone()[0], progress)
            connection.execute("ROLLBACK")
    except (OSError, sqlite3.Error) as error:
        log.warning("store_closed_without_seal", reason=str(error))


def connect_for_reading(path: Path, oldest: int | None = None) -> StoreConnection:
    """Open the store's file read-only, without archived days (see read_store). Raises StoreError.

    oldest: the oldest schema version that the caller can read; by default this release's.
    """
    require_sqlite()
    with ExitStack() as stack:
        try:
            connection = stack.enter_context(closing(connect(path, "ro")))
            if 0 < (version := _version_of(connection, path)) < (oldest or SCHEMA_VERSION):
                raise StoreOutdatedError(path, version)
            connection.execute("SELECT 1 FROM setting LIMIT 1")
        except sqlite3.Error as error:
            if _is(error, _DAMAGE):
                raise StoreDamagedError(path, str(error)) from error
            raise _absent(path, error) from error
        connection.row_factory = sqlite3.Row
        stack.pop_all()
        return connection


def _absent(path: Path, error: sqlite3.Error) -> StoreError:
    """Return the error for a store that is missing, or inaccessible to this user."""
    try:
        path.stat()
    except (FileNotFoundError, NotADirectoryError):
        pass
    except OSError as cause:
        return StoreError(describe_read_error(path, cause))
    else:
        if _is(error, (sqlite3.SQLITE_CANTOPEN,)):
            why = (
                find_permission_problem(path)
                or f"{path} cannot be opened: its folder {describe_unwritable(path.parent)}"
            )
            return StoreError(why)
    return StoreError(f"no store at {path}: start the node once with `yakujo run`")


def _check_files(path: Path, progress: ProgressCallback) -> bool:
    """Return whether a seal proves the store intact. Raises StoreDamagedError, StoreVersionError, OSError."""
    seal = read_seal(path)
    if seal is None:
        _raise_if_damaged(path, find_file_damage(path))
        return False
    if not FIRST_VERSION <= seal.schema_version <= SCHEMA_VERSION:
        raise StoreVersionError(path, seal.schema_version)
    if fault := find_seal_mismatch(seal, path, progress):
        raise StoreDamagedError(path, fault)
    return True


def _raise_if_damaged(path: Path, damage: Iterator[str]) -> None:
    if found := list(damage):
        raise StoreDamagedError(path, found[0] + (f", and {len(found) - 1} more" if found[1:] else ""))


def _version_of(connection: sqlite3.Connection, path: Path) -> int:
    """Return a store's schema version, or 0 if it has no tables. Raises StoreVersionError."""
    (version,) = connection.execute("PRAGMA user_version").fetchone()
    if version == FIRST_VERSION and _is_handed_over(connection):
        raise StoreDowngradedError(path, version)
    if FIRST_VERSION <= version <= SCHEMA_VERSION:
        return int(version)
    if connection.execute("SELECT 1 FROM sqlite_master LIMIT 1").fetchone() is None:
        return 0
    raise StoreVersionError(path, version)


def _is_handed_over(connection: sqlite3.Connection) -> bool:
    """Return whether a store has clients' messages and no ledger at all, as a downgrade leaves it."""
    query = "SELECT name FROM sqlite_master WHERE type = 'table' AND name IN ('raw', 'archive')"
    return [name for (name,) in connection.execute(query)] == ["raw"]


def _check_room(path: Path, needed: int) -> None:
    """Raise StoreFullError if the disk has fewer than `needed` bytes free."""
    free = shutil.disk_usage(path.parent).free
    if free < needed:
        raise StoreFullError(
            path,
            f"migrating it to this release needs {needed / 2**20:,.0f} MiB of free disk space, but only"
            f" {free / 2**20:,.0f} are free. Free disk space and start the node again: nothing has been"
            " changed",
        )


def _prepare(connection: sqlite3.Connection, *, is_new: bool) -> None:
    """Set the connection's pragmas and, for a new store, create the tables atomically."""
    if is_new:
        connection.execute(f"PRAGMA page_size = {PAGE_BYTES}")
    connection.execute("PRAGMA journal_mode = WAL")
    connection.execute(f"PRAGMA wal_autocheckpoint = {LOG_PAGES}")
    connection.execute(f"PRAGMA max_page_count = {PAGES_MAX}")
    make_durable(connection)
    connection.execute("PRAGMA foreign_keys = ON")
    # Destroyed data must leave no trace, in the store or in temporary files.
    connection.execute("PRAGMA secure_delete = ON")
    connection.execute("PRAGMA temp_store = MEMORY")
    if is_new:
        schema = SCHEMA.read_text(encoding="utf-8")
        connection.executescript(f"BEGIN; {schema} PRAGMA user_version = {SCHEMA_VERSION}")
        slice_counts.create(connection)
        connection.execute("COMMIT")


def as_store_error(path: Path, verb: str, error: Exception) -> StoreError:
    """Convert a disk or SQLite error into the matching StoreError. verb: such as "read" or "written"."""
    if isinstance(error, sqlite3.Error):
        error = find_udf_error(error) or error
        if isinstance(error, StoreError):
            return error
    if _is(error, _DAMAGE):
        return StoreDamagedError(path, str(error))
    if isinstance(error, OSError) and error.errno == errno.EIO:
        return StoreDamagedError(path, "the disk returns different data than was written")
    if _is(error, _NO_ROOM) or (isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT)):
        return StoreFullError(path)
    return StoreError(find_permission_problem(path) or f"{path} cannot be {verb}: {error}")


def _is(error: Exception, codes: tuple[int, ...]) -> bool:
    """Return whether an error has one of these primary or extended SQLite codes."""
    code = getattr(error, "sqlite_errorcode", 0)  # only SQLite's own errors have a code
    return code in codes or code & _PRIMARY in codes
