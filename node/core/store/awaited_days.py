"""Work from the ledger that needs an unreadable archived day: it waits, in order, and all else goes on.

The same holds on an active host, on a standby and in a restore. node.pipeline.replica.failed_entries resumes
the work.
"""

import asyncio
import sqlite3
from collections.abc import Awaitable, Callable, Collection, Iterator
from contextlib import closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final

from node.core.store.archived_days import ArchivedDayError, ArchivedDayReader, read_store
from node.core.store.internal_errors import raise_error_alarm
from node.core.store.set_aside import WorkItem, WorkKind, list_awaiting_days, set_aside
from node.core.store.store import Store

DAY_FILE_SECONDS: Final = 5.0  # between looks at the files for which work waits


@contextmanager
def defer_if_unreadable(connection: sqlite3.Connection, describe: Callable[[], WorkItem]) -> Iterator[None]:
    """End the block if it needs an unreadable day, and set its work aside. The work must be repeatable."""
    try:
        yield
    except ArchivedDayError as error:
        set_aside(connection, describe(), error)


def wait_behind(connection: sqlite3.Connection, *kinds: WorkKind, prefix: str = "") -> None:
    """Raise the ArchivedDayError of waiting work whose key has a prefix, so that nothing overtakes it."""
    for day, earlier in list_awaiting_days(connection, kinds, prefix):
        raise ArchivedDayError(earlier.reason, day)


async def watch_day_files(
    store: Store, path: Path, kinds: Collection[WorkKind], retry: Callable[[list[WorkItem]], Awaitable[None]]
) -> None:
    """Retry waiting work of some kinds once its day's file is intact, until cancelled. path: the store's."""
    checked: dict[str, object] = {}
    while True:
        await asyncio.sleep(DAY_FILE_SECONDS)
        if not (waiting := store.read(partial(list_awaiting_days, kinds=kinds))):
            checked.clear()
        elif back := await asyncio.to_thread(_list_intact, path, {day for day, _ in waiting}, checked):
            await retry([one.item for day, one in waiting if day in back])


async def run_when_readable(store: Store, path: Path, role: Callable[[], Awaitable[None]]) -> None:
    """Run a host's role. If work that cannot wait alone needs a day, pause until the file is back."""
    while True:
        try:  # in a task: on Python 3.11 a failed TaskGroup leaves its task marked as cancelled
            return await asyncio.ensure_future(role())
        except* ArchivedDayError as group:
            error: Exception = group
        while isinstance(error, ExceptionGroup):
            error = error.exceptions[0]
        if not isinstance(error, ArchivedDayError) or not error.day:
            raise error
        subject, consequence = "applying the ledger", "The node serves no clients until then"
        await store.write(partial(raise_error_alarm, subject=subject, consequence=consequence, error=error))
        checked: dict[str, object] = {}
        is_back = False
        while not is_back:
            await asyncio.sleep(DAY_FILE_SECONDS)
            is_back = bool(await asyncio.to_thread(_list_intact, path, {error.day}, checked))


def _list_intact(store: Path, wanted: set[str], checked: dict[str, object]) -> set[str]:
    """Return the days whose files are intact. checked: inode and change time of files read in vain."""
    intact = set[str]()
    with closing(read_store(store)) as connection, closing(ArchivedDayReader(connection)) as days:
        for day in days.all():
            if day.day not in wanted or days.quick_fault(day) is not None:
                continue
            with suppress(OSError):  # it has gone again
                found = days.file_path(day).stat()
                if checked.get(day.day) == (found.st_ino, found.st_ctime_ns):
                    continue
                if days.fault(day) is None:
                    intact.add(day.day)
                else:
                    checked[day.day] = (found.st_ino, found.st_ctime_ns)
    return intact
