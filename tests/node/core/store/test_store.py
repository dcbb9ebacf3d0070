"""The store: an acknowledged write is on disk, and one job's failure affects no other."""

import asyncio
import sqlite3
import stat
import threading
from collections.abc import AsyncIterator
from contextlib import closing, suppress
from functools import partial
from pathlib import Path

import pytest
from scenes.tooling.waits import while_progressing

from node.core.store.connections import connect
from node.core.store.store import (
    STORE_FILE,
    OneStatement,
    Store,
    StoreError,
    StoreFullError,
    fetch_all,
    open_store,
    read_setting,
    read_store,
    save_setting,
    settings_matching,
)


@pytest.fixture
async def store(tmp_path: Path) -> AsyncIterator[Store]:
    async with Store(tmp_path / STORE_FILE) as opened:
        yield opened


def keeping(name: str, *, fails: Exception | None = None) -> object:
    def job(connection: sqlite3.Connection) -> str:
        save_setting(connection, name, "kept")
        if fails is not None:
            raise fails
        return name

    return job


async def together(store: Store, *jobs: object) -> list[object]:
    """Run jobs in one transaction, by queueing them behind another, and return their results or errors."""
    runs, may_end = threading.Event(), threading.Event()

    def other(_: sqlite3.Connection) -> None:
        runs.set()
        may_end.wait()

    before = asyncio.create_task(store.write(other))
    await asyncio.to_thread(runs.wait)
    waiting = [asyncio.create_task(store.write(job)) for job in jobs]
    await asyncio.sleep(0)
    may_end.set()
    await before
    return await asyncio.gather(*waiting, return_exceptions=True)


async def kept(store: Store) -> set[str]:
    return await store.write(
        lambda connection: {row[0] for row in fetch_all(connection, "SELECT name FROM setting")}
    )


async def test_a_write_is_visible_to_other_processes_at_once(store: Store, tmp_path: Path):
    """Another process can read any data that has been acknowledged to a client."""
    await store.write(lambda connection: save_setting(connection, "a", "1"))
    connection = read_store(tmp_path / STORE_FILE)
    assert read_setting(connection, "a") == "1"
    connection.close()


@pytest.mark.skipif(not Path("/proc/self/fd").is_dir(), reason="asks the system which files are open")
async def test_deleted_data_is_written_to_no_other_file(store: Store, tmp_path: Path):
    """SQLite keeps a job's changes for a rollback, but must not spill them into a temporary file."""

    def delete_and_look(connection: sqlite3.Connection) -> set[str]:
        connection.execute("DELETE FROM setting")
        files = set[str]()
        for link in Path("/proc/self/fd").iterdir():
            with suppress(FileNotFoundError):  # closed since
                files.add(str(link.readlink()))
        return {name for name in files if "etilqs" in name or str(tmp_path) in name}

    await store.write(lambda connection: save_setting(connection, "large", "x" * 2**20))
    _, opened = await together(store, keeping("before"), delete_and_look)
    file = str(tmp_path / STORE_FILE)
    assert opened == {str(tmp_path), file, f"{file}-wal", f"{file}-shm"}  # of the folder the lock alone


@pytest.mark.parametrize("error", [ValueError("bad"), StopIteration(), sqlite3.IntegrityError("twice")])
async def test_a_job_that_fails_leaves_nothing_and_spoils_nothing(store: Store, error: Exception):
    """Jobs share a commit, but each caller gets the result or error of its own job."""
    names = [f"n{number}" for number in range(50)]
    failing = {"n0", "n7"}  # the first has the transaction for itself until then
    jobs = [keeping(name, fails=error if name in failing else None) for name in names]
    async with while_progressing():
        ends = await together(store, *jobs)
    assert [end for end in ends if isinstance(end, str)] == [name for name in names if name not in failing]
    expected = type(error) if not isinstance(error, StopIteration) else RuntimeError
    assert isinstance(ends[0], expected)
    assert isinstance(ends[7], expected)
    assert await kept(store) == set(names) - failing


async def test_a_statement_that_fails_half_way_leaves_nothing_and_spoils_nothing(store: Store):
    """As arrivals are stored, many in one transaction."""
    query = "INSERT INTO setting VALUES (?, ''), (?, '')"
    rows = [("a", "b"), ("c", "a"), ("d", "e")]
    ends = await together(store, *(OneStatement(query, row) for row in rows))
    assert [type(end) for end in ends] == [type(None), sqlite3.IntegrityError, type(None)]
    assert await kept(store) == {"a", "b", "d", "e"}


async def test_a_full_disk_is_reported_and_loses_no_earlier_write(store: Store):
    """A write that does not fit raises an error. Earlier writes stay, and a smaller one still fits."""
    await store.write(keeping("before"))
    pages = await store.write(lambda connection: connection.execute("PRAGMA page_count").fetchone()[0])
    await store.write(
        lambda connection: connection.execute(f"PRAGMA max_page_count = {pages + 4}").fetchone()
    )

    def large(connection: sqlite3.Connection) -> None:
        connection.execute("INSERT INTO setting VALUES ('large', ?)", ("x" * 1_000_000,))

    with pytest.raises(StoreFullError, match=r"cannot be written: the disk is full"):
        await store.write(large)
    await store.write(keeping("after"))
    assert await kept(store) == {"before", "after"}


async def test_a_job_whose_caller_has_gone_is_done_all_the_same(store: Store):
    """A cancelled caller neither undoes a write nor holds up those after it."""
    task = asyncio.create_task(store.write(keeping("gone")))
    await asyncio.sleep(0)
    task.cancel()
    await store.write(keeping("next"))
    assert await kept(store) == {"gone", "next"}


async def test_a_closed_store_says_so(tmp_path: Path):
    """Nobody waits for ever for a write that nobody will do."""
    async with Store(tmp_path / STORE_FILE) as store:
        pending = [asyncio.ensure_future(store.write(keeping(f"{number}"))) for number in range(300)]
        await asyncio.sleep(0)
    assert await asyncio.gather(*pending) == [f"{number}" for number in range(300)]
    with pytest.raises(StoreError, match="is closed"):
        await store.write(keeping("late"))


async def test_only_the_owner_can_read_its_files(store: Store, tmp_path: Path):
    """The side files hold the same data as the store itself."""
    await store.write(keeping("a"))
    names = (STORE_FILE, f"{STORE_FILE}-wal", f"{STORE_FILE}-shm")
    assert [stat.S_IMODE((tmp_path / name).stat().st_mode) for name in names] == [0o600] * 3


@pytest.mark.parametrize("content", [b"no database, but long enough to be looked at as one" * 40, None])
def test_a_file_that_is_no_store_is_reported(tmp_path: Path, content: bytes | None):
    """One sentence that names the file, not a traceback."""
    path = tmp_path / "absent" / STORE_FILE if content is None else tmp_path / STORE_FILE
    if content is not None:
        path.write_bytes(content)
    with pytest.raises(StoreError, match=STORE_FILE):
        open_store(path)
    with pytest.raises(StoreError, match=STORE_FILE):
        read_store(path)


@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        ("t/*", ["t/", "t/a", "t/ab", "t/b", "t/\U0010ffff"]),
        ("t/a", ["t/a"]),
        ("t/a?", ["t/ab"]),
        ("t/[ab]", ["t/a", "t/b"]),
        ("*/ab", ["t/ab", "u/ab"]),
    ],
)
async def test_settings_are_found_by_any_glob_pattern(store: Store, pattern: str, expected: list[str]):
    for name in ("u/ab", "t/\U0010ffff", "t/b", "t/ab", "t/a", "t/", "t"):
        await store.write(partial(save_setting, name=name, value="1"))
    assert list(store.read(partial(settings_matching, pattern=pattern))) == expected


@pytest.mark.parametrize("writer", ["node", "command"])
async def test_a_poll_of_an_idle_store_waits_until_any_process_changes_it(store, monkeypatch, writer):
    monkeypatch.setattr("node.core.store.store.IDLE_SECONDS", -1)
    monkeypatch.setattr("node.core.store.store.IDLE_PAUSE_SECONDS", 3_600)
    await store.write(keeping("first"))
    resting = asyncio.create_task(store.rest(0))
    for _ in range(3):
        await store.write(lambda _: None)
    assert not resting.done()

    if writer == "node":
        await store.write(keeping("second"))
    else:
        with closing(connect(store.path)) as other:
            save_setting(other, "second", "kept")
        await store.write(lambda _: None)
    async with while_progressing():
        await resting


async def test_a_poll_goes_on_while_the_store_is_busy_and_after_a_pause(store, monkeypatch):
    monkeypatch.setattr("node.core.store.store.IDLE_SECONDS", 3_600)
    monkeypatch.setattr("node.core.store.store.IDLE_PAUSE_SECONDS", 3_600)
    async with while_progressing():
        await store.rest(0)
        monkeypatch.setattr("node.core.store.store.IDLE_SECONDS", -1)
        monkeypatch.setattr("node.core.store.store.IDLE_PAUSE_SECONDS", 0.01)
        await store.rest(0)
