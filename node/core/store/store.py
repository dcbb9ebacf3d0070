"""The store's writer: one SQLite file, one writing thread, one transaction per batch of jobs.

Jobs that wait together share a transaction and an fsync (group commit). A job that raises is rolled back
without affecting the others. Readers in other processes see the last commit (WAL). Only the writing thread
checkpoints the log, between transactions. For opening, closing and errors, see node.core.store.file.

A database server would be one more thing to run, secure and back up, and separate files would need repair
code for a crash between them. So there is one file, with `synchronous=FULL`. Commands read it directly,
because they are needed most when the daemon is down. The price is that every reader depends on the schema.

A savepoint copies each changed page, so the first job and single statements have none. Pages of 8 KiB keep
related records together, and a log of 4,000 pages copies busy ones only once.

A full store is slower, because a message has random keys in seven indexes. With 300,000 stored, one more
writes 15 pages instead of 5. With a million, a node confirms about two thirds as many
(`yakujo bench --funds 1 --older 1000000`). Smaller pages, a larger cache, a longer log, idle checkpoints and
memory mapping barely change that.
"""

import asyncio
import re
import sqlite3
import threading
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from contextvars import copy_context
from dataclasses import dataclass
from pathlib import Path
from queue import SimpleQueue
from typing import Any, TypeVar

import structlog

from adapters.clock import monotonic
from node.core.store.archived_days import read_store
from node.core.store.connections import BUSY_SECONDS
from node.core.store.connections import fetch_all as fetch_all  # noqa: PLC0414 - also imported from here
from node.core.store.file import (
    STORE_FILE,
    StoreDamagedError,
    StoreError,
    StoreFullError,
    StoreVersionError,
    as_store_error,
    close_store,
    open_store,
)
from node.core.store.job_times import JobTimer
from node.core.store.seal import ProgressCallback, no_progress
from node.core.store.write_lock import WriteLock

__all__ = [
    "STORE_FILE",
    "Job",
    "OneStatement",
    "Result",
    "Store",
    "StoreDamagedError",
    "StoreError",
    "StoreFullError",
    "StoreVersionError",
    "close_store",
    "drop_setting",
    "fetch_all",
    "open_store",
    "read_setting",
    "read_store",
    "save_setting",
    "settings_matching",
]

Result = TypeVar("Result")
Job = Callable[[sqlite3.Connection], Result]

PendingJob = tuple[Job[Any], "asyncio.Future[Any]"]
"""A job and the future of its caller."""
JobResult = tuple["asyncio.Future[Any]", Any, BaseException | None]
"""A caller's future, and what its job returned or raised."""

JOBS_PER_COMMIT_MAX = 256
READERS_SECONDS = 0.1  # how long truncating the log waits for readers, which blocks writes
IDLE_SECONDS = 60.0  # without a change, after which the node counts as idle
IDLE_PAUSE_SECONDS = 5.0  # so much later an idle node notices that a deadline has passed
_WILDCARD = re.compile(r"[*?\[]")

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class OneStatement:
    """A store job of a single SQL statement. It needs no savepoint: SQLite undoes a failed statement."""

    query: str
    values: tuple[object, ...]

    def __call__(self, connection: sqlite3.Connection) -> None:
        """Execute the statement."""
        connection.execute(self.query, self.values)


@dataclass(frozen=True, slots=True)
class _Rehearsal:
    """A job in a transaction of its own, which is always rolled back."""

    job: Job[Any]

    def __call__(self, connection: sqlite3.Connection) -> Any:
        connection.execute("BEGIN IMMEDIATE")
        try:
            return self.job(connection)
        finally:
            if connection.in_transaction:
                connection.execute("ROLLBACK")


class Store:
    """The single writer of the node's SQLite file. Use it as an asynchronous context manager.

    progress: called from another thread while the file is verified on opening and closing.
    before_commit: a job that ends every transaction. It may raise only StoreError or sqlite3.Error.
    """

    def __init__(self, path: Path, progress: ProgressCallback = no_progress) -> None:
        self.before_commit: Job[None] | None = None
        self.path = path
        self.timer = JobTimer()
        self._progress = progress
        self._is_closed = False
        self._handing_over = threading.Lock()
        self._damage: StoreDamagedError | None = None
        self._turn = WriteLock(path.parent)
        self._mark, self._changed_at, self._changed = (0, 0), monotonic(), asyncio.Event()
        self._jobs: SimpleQueue[PendingJob | None] = SimpleQueue()
        self._connection: sqlite3.Connection | None = None
        self._reader: sqlite3.Connection | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread = threading.Thread(  # in this context, so that jobs read the node's clock
            target=copy_context().run, args=(self._work,), name="store", daemon=True
        )

    async def __aenter__(self) -> "Store":
        self._loop = asyncio.get_running_loop()
        try:
            await asyncio.to_thread(self._open)
        except asyncio.CancelledError:  # the thread still opens the store
            self._give_up()
            raise
        self._thread.start()
        return self

    async def __aexit__(self, *_: object) -> None:
        self._is_closed = True
        if self._reader is not None:
            self._reader.close()
        self._jobs.put(None)
        await asyncio.to_thread(self._close)

    async def write(self, job: Job[Result]) -> Result:
        """Run `job` in a write transaction, and return its result, or raise its error, once on disk.

        Raises StoreFullError on a full disk: the job wrote nothing, and the store continues once there is
        space. Once SQLite or a job finds damage, every call raises StoreDamagedError and the node must stop.
        """
        return await self._done(job)

    async def rehearse(self, job: Job[Result]) -> Result:
        """Run `job` as the writer, and roll back all that it writes. No reader sees any of it."""
        return await self._done(_Rehearsal(job))

    async def truncate_wal(self) -> bool:
        """Checkpoint and truncate the write-ahead log, and return whether that succeeded.

        Deleted data stays in the log until then. A reader of an older snapshot prevents it. Raises as `write`
        does.
        """
        return await self._done(_empty_log)

    def read(self, job: Job[Result]) -> Result:
        """Run a short read-only `job` on the committed data, without waiting for the writer.

        Raises as `write` does.
        """
        if self._is_closed or self._reader is None:
            raise StoreError(f"{self.path} is closed: the node is stopping")
        try:
            return job(self._reader)
        except sqlite3.Error as error:
            store_error = as_store_error(self.path, "read", error)
            if isinstance(store_error, StoreDamagedError):
                self._damage = store_error
            raise store_error from error

    @property
    def is_idle(self) -> bool:
        """Whether no process has changed the store for IDLE_SECONDS."""
        return monotonic() - self._changed_at > IDLE_SECONDS

    async def rest(self, seconds: float) -> None:
        """Sleep between two polls of the store. If it is idle, sleep on until it changes, or for a pause.

        A command's change is noticed with the next write, which the node's sign of life makes each second.
        """
        await asyncio.sleep(seconds)
        if self.is_idle:
            with suppress(TimeoutError):
                async with asyncio.timeout(IDLE_PAUSE_SECONDS):
                    await self._changed.wait()

    @property
    def has_waiting_jobs(self) -> bool:
        """Whether other jobs are queued, so that a running job can decide to finish early."""
        return not self._jobs.empty()

    async def _done(self, job: Job[Result]) -> Result:
        assert self._loop is not None
        if self._is_closed:
            raise StoreError(f"{self.path} is closed: the node is stopping")
        future: asyncio.Future[Result] = self._loop.create_future()
        self._jobs.put((job, future))
        return await future

    def _open(self) -> None:
        """Open both connections, and close and reseal the store if the caller has given up meanwhile."""
        with self._turn, ExitStack() as stack:
            connection = open_store(self.path, self._progress)
            stack.callback(close_store, connection, self.path, self._progress)
            reader = stack.enter_context(closing(read_store(self.path)))
            with self._handing_over:
                if not self._is_closed:
                    self._connection, self._reader = connection, reader
                    stack.pop_all()

    def _give_up(self) -> None:
        with self._handing_over:
            self._is_closed = True
            for connection in (self._reader, self._connection):
                if connection is not None:
                    connection.close()

    def _work(self) -> None:
        while (batch := self._batch()) is not None:
            self._work_off(batch)

    def _work_off(self, batch: list[PendingJob]) -> None:
        jobs = [each for each in batch if each[0] is not _empty_log]
        self._do(self._commit, [each for each in jobs if not isinstance(each[0], _Rehearsal)])
        self._do(self._rehearse, [each for each in jobs if isinstance(each[0], _Rehearsal)])
        self._do(self._empty, [each for each in batch if each[0] is _empty_log])

    def _batch(self) -> list[PendingJob] | None:
        first = self._jobs.get()
        if first is None:
            return None
        batch = [first]
        while len(batch) < JOBS_PER_COMMIT_MAX and not self._jobs.empty():
            following = self._jobs.get()
            if following is None:
                self._jobs.put(None)
                break
            batch.append(following)
        return batch

    def _do(self, work: Callable[[list[PendingJob]], list[JobResult]], batch: list[PendingJob]) -> None:
        """Run a batch under the write lock and resolve its futures. A failure here fails them all."""
        if not batch:
            return
        ends: list[JobResult]
        try:
            if self._damage is not None:
                raise self._damage
            with self._turn, self.timer.measure():
                ends = work(batch)
        except (sqlite3.Error, StoreError) as error:
            failed = self._failed(error)
            ends = [(future, None, failed) for _, future in batch]
        assert self._loop is not None
        with suppress(RuntimeError):  # the loop may be closed by now, with nobody waiting
            self._loop.call_soon_threadsafe(_settle, ends)

    def _commit(self, batch: list[PendingJob]) -> list[JobResult]:
        """Run the jobs in one transaction."""
        assert self._connection is not None
        self._connection.execute("BEGIN IMMEDIATE")
        try:
            ends = [self._run(job, future, is_first=not number) for number, (job, future) in enumerate(batch)]
            if (last := self.before_commit) is not None:
                last(self._connection)
            # SQLite counts this connection's changes and those of other processes separately.
            mark = self._connection.total_changes, fetch_all(self._connection, "PRAGMA data_version")[0][0]
            self._connection.execute("COMMIT")
        except (sqlite3.Error, StoreError):
            with suppress(sqlite3.Error):  # SQLite may have rolled back already
                self._connection.execute("ROLLBACK")
            raise
        if mark != self._mark and self._loop is not None:
            self._mark = mark
            with suppress(RuntimeError):  # the loop may be closed by now
                self._loop.call_soon_threadsafe(self._note_change)
        return ends

    def _note_change(self) -> None:
        self._changed_at = monotonic()
        self._changed.set()
        self._changed.clear()

    def _rehearse(self, batch: list[PendingJob]) -> list[JobResult]:
        assert self._connection is not None
        ends = list[JobResult]()
        for job, future in batch:
            try:
                ends.append((future, job(self._connection), None))
            except Exception as error:  # noqa: BLE001 - its caller gets it
                ends.append((future, None, self._convert_error(error)))
        return ends

    def _empty(self, batch: list[PendingJob]) -> list[JobResult]:
        """Truncate the WAL once for all waiting jobs."""
        assert self._connection is not None
        is_empty = _empty_log(self._connection)
        return [(future, is_empty, None) for _, future in batch]

    def _run(self, job: Job[Any], future: "asyncio.Future[Any]", *, is_first: bool) -> JobResult:
        """Run a job, and roll back its writes if it fails.

        A savepoint makes SQLite copy every page that it changes. The transaction's first job, often the only
        one, needs none, and nor does a single statement.
        """
        assert self._connection is not None
        is_saved = not is_first and not isinstance(job, OneStatement)
        if is_saved:
            self._connection.execute("SAVEPOINT job")
        try:
            result = job(self._connection)
        except Exception as error:
            converted = self._convert_error(error)
            if isinstance(converted, StoreDamagedError) or not self._connection.in_transaction:
                # The whole transaction is rolled back, here or by SQLite after a full or failing disk.
                raise converted if isinstance(converted, StoreError) else self._given_up() from error
            if is_first:
                self._connection.execute("ROLLBACK")
                self._connection.execute("BEGIN IMMEDIATE")
            elif is_saved:
                self._connection.execute("ROLLBACK TO job")
                self._connection.execute("RELEASE job")
            return future, None, converted
        if is_saved:
            self._connection.execute("RELEASE job")
        return future, result, None

    def _convert_error(self, error: Exception) -> Exception:
        """Convert a job's exception into the one that its caller receives."""
        if isinstance(error, sqlite3.Error):
            store_error = as_store_error(self.path, "written", error)
            is_ours = isinstance(error, sqlite3.OperationalError) or type(store_error) is not StoreError
            return store_error if is_ours else error
        if isinstance(error, StopIteration):  # a future cannot hold it, so the caller would hang
            return RuntimeError("a job of the store raised StopIteration")
        return error

    def _given_up(self) -> StoreError:
        return StoreError(f"{self.path} cannot be written: SQLite aborted the transaction")

    def _failed(self, error: sqlite3.Error | StoreError) -> StoreError:
        """Return the error for a failed batch. Damage is permanent and blocks all further writes."""
        converted = as_store_error(self.path, "written", error) if isinstance(error, sqlite3.Error) else error
        if isinstance(converted, StoreDamagedError):
            self._damage = converted
        return converted

    def _close(self) -> None:
        self._thread.join()
        assert self._connection is not None
        with closing(self._connection):
            if self._damage is not None:
                return
            try:
                with self._turn:
                    close_store(self._connection, self.path, self._progress)
            except StoreError as error:
                log.warning("store_closed_without_seal", reason=str(error))


def _empty_log(connection: sqlite3.Connection) -> bool:
    """See Store.truncate_wal; no transaction may be under way."""
    connection.execute(f"PRAGMA busy_timeout = {READERS_SECONDS * 1000:.0f}")
    try:
        busy, *_ = connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
        return not busy
    finally:
        connection.execute(f"PRAGMA busy_timeout = {BUSY_SECONDS * 1000:.0f}")


def _settle(ends: list[JobResult]) -> None:
    for future, result, error in ends:
        if future.done():
            continue
        if error is None:
            future.set_result(result)
        else:
            future.set_exception(error)


def read_setting(connection: sqlite3.Connection, name: str) -> str | None:
    """Return the value stored under `name` in the store's key-value table; None if there is none."""
    row = connection.execute("SELECT value FROM setting WHERE name = ?", (name,)).fetchone()
    return row[0] if row is not None else None


def settings_matching(connection: sqlite3.Connection, pattern: str) -> dict[str, str]:
    """Return the values whose names match a GLOB pattern, in the order of the names."""
    # SQLite compiles a statement anew for each run if a GLOB pattern is a bare parameter.
    query = """SELECT name, value FROM setting
        WHERE name >= ?1 AND name < ?1 || x'ff' AND name GLOB ?2 || '' ORDER BY name"""
    return dict(fetch_all(connection, query, _WILDCARD.split(pattern)[0], pattern))


def save_setting(connection: sqlite3.Connection, name: str, value: str) -> None:
    """Store `value` under `name` in the store's key-value table."""
    connection.execute(
        "INSERT INTO setting VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value",
        (name, value),
    )


def drop_setting(connection: sqlite3.Connection, name: str) -> None:
    """Delete `name` from the store's key-value table."""
    connection.execute("DELETE FROM setting WHERE name = ?", (name,))
