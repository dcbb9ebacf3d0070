"""Move a past day's closed trades, messages and ledger blocks into one encrypted file.

The file is written, synced and read back before the store records it. Only then is each item read from the
file, compared, and removed from the store, in batches. After a kill each item is in the store, the file or
both, and the next night continues. Closed trades leave whole (node.operations.backup.closed_trades). Other
messages and blocks leave an emptied row. Undelivered answers, parts that wait for others, and each member's
newest block stay in the store.
"""

import hashlib
import hmac
import os
import secrets
import sqlite3
import zlib
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from functools import partial
from itertools import count
from pathlib import Path
from zoneinfo import ZoneInfo

import structlog

from adapters.durable_files import drop_cached, sync_file, sync_folder
from node.consortium.network_state.ledger_time import from_microseconds, to_microseconds
from node.consortium.setup.settings import ArchivedDaysSettings, NodeSettings
from node.core.base.box_cipher import KEY_BYTES, BoxCipher
from node.core.ledger.tree import root
from node.core.store import archive_table, delivery_table, raw_table
from node.core.store.archived_days import (
    BLOCKS,
    CONTENTS,
    KINDS,
    NUMBERS,
    ArchivedDay,
    ArchivedDayError,
    ArchivedDayReader,
    box_name,
    hash_file,
)
from node.core.store.bundle_files import NewGroup, last_bundle, record_file
from node.core.store.bundles import Bundle
from node.core.store.compression import select_plain
from node.core.store.connections import connect
from node.core.store.locator import LOCATOR_FILE, Locator
from node.core.store.raw_table import NOTHING_HELD
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, Store, fetch_all, read_store
from node.operations.backup.background_work import ThrottledRunner
from node.operations.backup.closed_trades import move_bundles, read_next_bundles, write_closed_trades
from node.operations.backup.old_keys import empty_old_keys

DRAFT = "old-day.db"  # in the data folder: the file being built
ROWS_AT_ONCE = 500  # rows emptied per transaction
BYTES_AT_ONCE = 2**21
_TIMES = {"raw": "received", "delivery": "queued", BLOCKS: "time"}
_COPIED_BYTES = 2**20

# The rows that may be archived. The others are still needed: to put the parts of a message together, to
# publish what a lost ledger lacks, and to deliver.
_IS_ON_LEDGER = "id IN (SELECT raw FROM submission JOIN said USING (source) WHERE raw = id)"
_IS_DONE = f"CASE state WHEN 'ordered' THEN {_IS_ON_LEDGER} ELSE state = 'answered' END"
_MAY_GO = {
    "raw": f"sealed_key IS NULL AND length(bytes) > 0 AND {_IS_DONE} AND {NOTHING_HELD}",
    "delivery": "sealed_key IS NULL AND length(bytes) > 0 AND delivered IS NOT NULL",
    BLOCKS: "length(block) > 0",
}

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class DayToArchive:
    """A day that is due for archiving. after, upto: its row id range per table. newest: blocks that stay."""

    date: date
    after: dict[str, int]
    upto: dict[str, int]
    newest: frozenset[int]


class ArchiveFolderMissingError(ArchivedDayError):
    """The folder for archived days is unreadable or not mounted."""


async def archive_next_day(
    settings: NodeSettings, wanted: ArchivedDaysSettings, zone: ZoneInfo, store: Store, today: date
) -> date | None:
    """Archive the oldest day that is due, or finish a begun one. Return its date; None if none is due.

    Raises ArchiveFolderMissingError, ArchivedDayError, StoreError, OSError, sqlite3.Error.
    """
    gently, path = ThrottledRunner(), settings.data_folder / STORE_FILE
    begun = await gently.run(partial(_find_unfinished, path, wanted.folder))
    if begun is None:
        oldest = today - timedelta(days=wanted.after_days)
        write = partial(_write_next_day, settings, wanted.folder, zone, (oldest, today), gently.pause)
        written = await gently.run(write)
        if written is None:
            await gently.run(partial(_update_locator, path, gently.pause))
            return None
        await store.write(partial(_record, row=written[0], groups=written[1]))
        begun = await gently.run(partial(_find_unfinished, path, wanted.folder))
        assert begun is not None, "it has just been recorded"
    day, messages_key, first_after = begun
    emptied = 0
    for kind in KINDS:
        after = first_after[kind]
        while rows := await gently.run(
            partial(_compared, path, day, messages_key, kind, after, gently.pause)
        ):
            emptied += await store.write(partial(_empty, kind=kind, rows=rows))
            after = rows[-1][1]
    await gently.run(partial(_update_locator, path, gently.pause))
    trades = 0
    while bundles := await gently.run(partial(_read_bundles, path, day.day)):
        trades += await store.write(partial(move_bundles, day=day.day, bundles=bundles))
    await empty_old_keys(store, path, day.day, gently)
    await store.write(partial(_finish, day=day.day))
    log.info("an old day is sealed", day=day.day, file=day.file, bytes=day.size, moved=emptied, trades=trades)
    return date.fromisoformat(day.day)


def _find_unfinished(path: Path, folder: Path) -> tuple[ArchivedDay, bytes, dict[str, int]] | None:
    """Return the day that is recorded but not yet emptied in the store. Raises ArchiveFolderMissingError.

    Also return its master key for messages, and the previous day's last row ids.
    """
    with closing(read_store(path)) as connection, closing(ArchivedDayReader(connection)) as days:
        known = days.all()
        _check_folder(folder, known)
        rows = fetch_all(
            connection, "SELECT day, messages_key FROM sealed_day WHERE messages_key IS NOT NULL"
        )
        for name, messages_key in rows:
            at = [day.day for day in known].index(name)
            return known[at], messages_key, known[at - 1].upto if at else dict.fromkeys(KINDS, 0)
    return None


def _write_next_day(
    settings: NodeSettings, folder: Path, zone: ZoneInfo, dates: tuple[date, date], pause: Callable[[], None]
) -> tuple[tuple[object, ...], list[NewGroup]] | None:
    """Write the file of the next day that is due, and return its row and groups for the store.

    dates: the last day that is due, and today.
    """
    draft, (oldest, today) = settings.data_folder / DRAFT, dates
    with closing(read_store(settings.data_folder / STORE_FILE)) as connection:
        day = _next_day(connection, zone, oldest)
        if day is None:
            return None
        size = _size_after(connection, day.upto[BLOCKS])
        key, messages_key = secrets.token_bytes(KEY_BYTES), secrets.token_bytes(KEY_BYTES)
        checkpoint = (size, root(connection, size).hex())
        try:
            groups = _write(connection, draft, day, (key, messages_key), today, pause)
            path, digest = _published(draft, folder, f"{settings.sp}-{day.date}", pause)
        finally:
            draft.unlink(missing_ok=True)
        upto = (day.upto[kind] for kind in KINDS)
        size_of_file = path.stat().st_size
        return (str(day.date), path.name, digest, size_of_file, key, messages_key, *upto, *checkpoint), groups


def _record(connection: sqlite3.Connection, row: tuple[object, ...], groups: list[NewGroup]) -> None:
    """Record a finished file and its keys."""
    connection.execute(f"INSERT INTO sealed_day VALUES ({', '.join('?' * len(row))})", row)  # noqa: S608 - placeholders
    record_file(connection, str(row[0]), groups)


def _update_locator(path: Path, pause: Callable[[], None]) -> None:
    """List the bundles of all recorded files in the locator, and remove those of destroyed days."""
    with closing(read_store(path)) as connection:
        if last_bundle(connection):
            with closing(Locator(path.with_name(LOCATOR_FILE), is_writable=True)) as locator:
                locator.update(connection, pause)
                locator.remove_destroyed(connection)


def _read_bundles(path: Path, day: str) -> dict[int, Bundle | None]:
    with closing(read_store(path)) as connection:
        return read_next_bundles(connection, day)


def _check_folder(folder: Path, known: list[ArchivedDay]) -> None:
    """Raise ArchiveFolderMissingError if the folder is missing or looks like an unmounted share.

    A single lost file does not stop later days from being archived.
    """
    fault = find_folder_problem(folder)
    if not fault and known and not any((folder / day.file).exists() for day in reversed(known)):
        fault = (
            f"{folder} lacks {known[-1].file}: mount the folder of [old_days],"
            " or restore the file with `yakujo backup restore-days`"
        )
    if fault:
        raise ArchiveFolderMissingError(fault)


def find_folder_problem(folder: Path) -> str:
    """Return why the folder for archived days cannot be read, with the remedy; empty if it can."""
    try:
        next(folder.iterdir(), None)
    except OSError as error:
        return f"{folder} cannot be read ({error.strerror}): create or mount the folder of [old_days]"
    return ""


def _next_day(connection: sqlite3.Connection, zone: ZoneInfo, oldest: date) -> DayToArchive | None:
    """Return the first unarchived day that has data, unless it is later than `oldest`."""
    query = "SELECT day, raws, deliveries, blocks FROM sealed_day ORDER BY day DESC LIMIT 1"
    last_day, *last_rows = next(iter(fetch_all(connection, query)), (None, 0, 0, 0))
    after: dict[str, int] = dict(zip(KINDS, last_rows, strict=True))
    began = [first for kind in KINDS if (first := _time_after(connection, kind, after[kind])) is not None]
    if not began:
        return None
    day = from_microseconds(min(began)).astimezone(zone).date()
    if last_day is not None:  # a block published after an outage can have the time of an archived day
        day = max(day, date.fromisoformat(last_day) + timedelta(days=1))
    if day > oldest:
        return None
    ends = to_microseconds(datetime.combine(day + timedelta(days=1), datetime.min.time(), zone))
    upto = {kind: _last_before(connection, kind, after[kind], ends) for kind in KINDS}
    newest = fetch_all(
        connection,
        "SELECT (SELECT sequence FROM main.archive WHERE sp = member.sp AND fault IS NULL"
        " ORDER BY seq DESC LIMIT 1)"
        " FROM (SELECT DISTINCT sp FROM main.archive WHERE sp IS NOT NULL) AS member",
    )
    return DayToArchive(day, after, upto, frozenset(row[0] for row in newest))


def _time_after(connection: sqlite3.Connection, kind: str, after: int) -> int | None:
    number, at = NUMBERS[kind], _TIMES[kind]  # ledger time is 0 until most members have published
    query = f"SELECT {at} FROM main.{kind} WHERE {number} > ? AND {at} > 0"  # noqa: S608 - constants
    row = connection.execute(declare(f"{query} ORDER BY {number} LIMIT 1", kind), (after,)).fetchone()
    return row[0] if row is not None else None


def _last_before(connection: sqlite3.Connection, kind: str, after: int, ends: int) -> int:
    """Return the last row number after `after` that precedes the time `ends`."""
    number = NUMBERS[kind]
    query = f"SELECT {number} FROM main.{kind} WHERE {number} > ? AND {_TIMES[kind]} >= ?"  # noqa: S608 - constants
    row = connection.execute(declare(f"{query} ORDER BY {number} LIMIT 1", kind), (after, ends)).fetchone()
    if row is not None:
        return int(row[0]) - 1
    (last,) = connection.execute(declare(f"SELECT MAX({number}) FROM main.{kind}", kind)).fetchone()  # noqa: S608 - constants
    return int(last or 0)


def _size_after(connection: sqlite3.Connection, sequence: int) -> int:
    row = connection.execute("SELECT first + entries FROM archive WHERE sequence = ?", (sequence,)).fetchone()
    return int(row[0]) if row is not None else 0


def _numbers(connection: sqlite3.Connection, kind: str, after: int, upto: int) -> list[int]:
    """Return the numbers of the next rows that may be archived."""
    number = NUMBERS[kind]
    query = f"SELECT {number} FROM main.{kind} WHERE {number} > ? AND {number} <= ? AND {_MAY_GO[kind]}"  # noqa: S608 - constants
    return [
        row[0]
        for row in fetch_all(
            connection,
            declare(f"{query} ORDER BY {number} LIMIT ?", f"{kind} submission said"),
            after,
            upto,
            ROWS_AT_ONCE,
        )
    ]


def _content(connection: sqlite3.Connection, kind: str, number: int) -> bytes:
    query = f"SELECT {select_plain(kind, CONTENTS[kind])} FROM main.{kind} WHERE {NUMBERS[kind]} = ?"  # noqa: S608 - constants
    row = connection.execute(declare(query, kind), (number,)).fetchone()
    return row[0] if row is not None else b""  # destroyed in the meantime


def _key(messages_key: bytes, kind: str, number: int) -> bytes:
    """Derive the key of one message."""
    return hmac.digest(messages_key, box_name(kind, number).encode(), hashlib.sha256)


def _write(
    connection: sqlite3.Connection,
    draft: Path,
    day: DayToArchive,
    keys: tuple[bytes, bytes],
    today: date,
    pause: Callable[[], None],
) -> list[NewGroup]:
    """Write a day's draft file in the data folder, and return the groups of its closed trades."""
    draft.unlink(missing_ok=True)
    draft.touch(mode=0o600)
    key, messages_key = keys
    with closing(connect(draft)) as file:
        file.execute("PRAGMA journal_mode = OFF")
        file.execute("PRAGMA synchronous = OFF")  # the final copy is synced
        file.execute("BEGIN")
        trades = write_closed_trades(
            connection, file, _size_after(connection, day.upto[BLOCKS]), today, pause
        )
        for kind in KINDS:
            file.execute(f"CREATE TABLE {kind} (number INTEGER PRIMARY KEY, box BLOB NOT NULL) STRICT")
            for number in _all_numbers(connection, kind, day, pause):
                if number in trades.numbers.get(kind, ()):
                    continue
                own = key if kind == BLOCKS else _key(messages_key, kind, number)
                packed = zlib.compress(_content(connection, kind, number))
                row = (number, BoxCipher(own).closed(packed, box_name(kind, number)))
                file.execute(f"INSERT INTO {kind} VALUES (?, ?)", row)  # noqa: S608 - a constant
        file.execute("COMMIT")
    return trades.groups


def _all_numbers(
    connection: sqlite3.Connection, kind: str, day: DayToArchive, pause: Callable[[], None]
) -> Iterator[int]:
    after = day.after[kind]
    while numbers := _numbers(connection, kind, after, day.upto[kind]):
        yield from (number for number in numbers if kind != BLOCKS or number not in day.newest)
        after = numbers[-1]
        pause()


def _published(draft: Path, folder: Path, name: str, pause: Callable[[], None]) -> tuple[Path, bytes]:
    """Copy the file to its folder under a free name, and read it back; its path and digest.

    It is written once and never renamed, as write-once storage wants it. Raises ArchivedDayError, OSError.
    """
    names = (f"{name}{f'-{number}' if number > 1 else ''}.sealed" for number in count(1))
    path = next(folder / each for each in names if not (folder / each).exists())
    try:
        digest = _copied(draft, path, pause)
        is_whole = hash_file(path, pause) == digest
    except BaseException:
        _give_up(path)
        raise
    if not is_whole:
        _give_up(path)
        raise ArchivedDayError(f"{path} reads back differently than it was written: check its disk")
    return path, digest


def _copied(draft: Path, path: Path, pause: Callable[[], None]) -> bytes:
    """Copy a file, sync it to disk, and return its digest."""
    written = hashlib.sha256()
    target_file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    with draft.open("rb") as source, os.fdopen(target_file, "wb") as target:
        while piece := source.read(_COPIED_BYTES):
            target.write(piece)
            written.update(piece)
            pause()
        target.flush()
        sync_file(target.fileno())
        drop_cached(target.fileno())  # verify from disk, not cache
    sync_folder(path.parent)
    return written.digest()


def _give_up(path: Path) -> None:
    """Remove an unrecorded file, if the storage allows it."""
    with suppress(OSError):
        path.unlink(missing_ok=True)


ArchivedRow = tuple[bytes | None, int]
"""The key that an archived row keeps, and its id."""


def _compared(
    path: Path, day: ArchivedDay, messages_key: bytes, kind: str, after: int, pause: Callable[[], None]
) -> list[ArchivedRow]:
    """Return the next rows whose content in the file equals that in the store."""
    found: list[ArchivedRow] = []
    with closing(read_store(path)) as connection, closing(ArchivedDayReader(connection)) as days:
        while not found and (numbers := _numbers(connection, kind, after, day.upto[kind])):
            volume = 0
            for number in numbers:
                key = day.key if kind == BLOCKS else _key(messages_key, kind, number)
                content = _content(connection, kind, number)
                if content and days.read_from_day(day, kind, number, key) == content:
                    found.append((None if kind == BLOCKS else key, number))
                    volume += len(content)
                if volume > BYTES_AT_ONCE:
                    break
            after = numbers[-1]
            pause()
    return found


def _empty(connection: sqlite3.Connection, kind: str, rows: list[ArchivedRow]) -> int:
    """Empty these rows in the store. A delivery that is queued again keeps its content."""
    if kind == BLOCKS:
        return archive_table.empty_sealed(connection, [sequence for _, sequence in rows])
    return (raw_table.empty_sealed if kind == "raw" else delivery_table.empty_sealed)(connection, rows)


def _finish(connection: sqlite3.Connection, day: str) -> None:
    """Delete the day's master key, so that only each message's own key can decrypt it."""
    connection.execute("UPDATE sealed_day SET messages_key = NULL WHERE day = ?", (day,))
