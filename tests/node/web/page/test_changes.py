"""Pages are notified of writes to the store, whether they wait for one or ask later."""

import asyncio
import sqlite3
from collections.abc import AsyncIterator
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from scenes.nodes.scene import until

from node.core.store.store import STORE_FILE, open_store, read_store, save_setting
from node.web.page.shell import change_watcher
from node.web.page.shell.change_watcher import StoreChangeWatcher

Followed = tuple[StoreChangeWatcher, sqlite3.Connection, list[sqlite3.Connection]]
"""What follows a store, who writes to it, and each connection that the first has opened."""


@pytest.fixture
async def followed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Followed]:
    """Yield a watcher that reports no change merely because time has passed."""
    opened = list[sqlite3.Connection]()
    monkeypatch.setattr(
        change_watcher, "read_store", lambda path: opened.append(read_store(path)) or opened[-1]
    )
    monkeypatch.setattr(change_watcher, "epoch_seconds", lambda: 0)
    monkeypatch.setattr(change_watcher, "SETTLED_SECONDS", ())
    monkeypatch.setattr(change_watcher, "AGAIN_SECONDS", 0.01)
    with closing(open_store(tmp_path / STORE_FILE)) as writer:
        found = StoreChangeWatcher(SimpleNamespace(data_folder=tmp_path))
        running = asyncio.create_task(found.run())
        await found.after(0)
        yield found, writer, opened
        running.cancel()
        await asyncio.wait({running})


async def test_a_later_reader_finds_another_mark(followed: Followed):
    """Nobody waits meanwhile."""
    found, writer, _ = followed
    mark = found.mark
    save_setting(writer, "a", "1")
    await until(lambda: found.mark != mark)


async def test_all_waiting_pages_are_notified_of_each_change(followed: Followed):
    """Two pages, three changes."""
    found, writer, _ = followed
    for number in range(3):
        mark = found.mark
        waiting = asyncio.gather(found.after(mark), found.after(mark))
        await asyncio.sleep(2 * change_watcher.LOOK_SECONDS)
        assert not waiting.done()
        save_setting(writer, "a", str(number))
        assert await waiting == [mark + 1, mark + 1]


async def test_a_store_that_could_not_be_read_is_followed_again(followed: Followed):
    """Pages look again, so that they can say so."""
    found, writer, opened = followed
    mark = found.mark
    sqlite3.Connection.close(opened[0])
    await until(lambda: found.mark != mark)
    await until(lambda: opened[1:])
    waiting = asyncio.create_task(found.after(found.mark))
    save_setting(writer, "a", "1")
    assert await waiting > mark + 1
