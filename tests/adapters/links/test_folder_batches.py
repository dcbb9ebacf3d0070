"""A batch of files is reported file by file, and only once its folder is synced."""

import asyncio
import errno
import os
import threading
from pathlib import Path

import pytest
from scenes.peers.folder_scene import client_in, names, never_too_large
from scenes.tooling.waits import until

from adapters import durable_files
from adapters.link import ClientUnreachableError, Delivery, DeliveryInDoubtError
from adapters.links.folder.link import FolderLink


class Batch:
    """Three answers for one folder. events: what the link has reported."""

    def __init__(self, root: Path) -> None:
        client = client_in(root, "fund")
        self.link, self.folder = FolderLink([client], never_too_large), client.out_folder
        self.events = list[str]()

    async def send(self, begin=lambda _: None) -> None:
        """Send them."""
        lot = [Delivery(id=name, client="fund", kind="result", raw=b"x") for name in "abc"]
        await self.link.send_batch(lot, lambda: self.events.append("taken"), begin)


async def test_files_count_as_delivered_after_one_sync_of_their_folder(tmp_path: Path, monkeypatch):
    def record(descriptor: int, sync=os.fsync) -> None:
        sync(descriptor)
        batch.events.append("folder" if os.fstat(descriptor).st_ino == batch.folder.stat().st_ino else "file")

    batch = Batch(tmp_path)
    monkeypatch.setattr(os, "fsync", record)
    await batch.send()
    assert batch.events == ["file", "file", "file", "folder", "taken", "taken", "taken"]
    assert names(batch.folder) == ["a.csv", "b.csv", "c.csv"]


async def test_modification_times_give_the_order_of_files(tmp_path: Path):
    batch = Batch(tmp_path)
    sent = [Delivery(id=str(number), client="fund", kind="result", raw=b"x") for number in range(60)]
    for first in range(0, len(sent), 20):
        await batch.link.send_batch(sent[first : first + 20], lambda: None, lambda _: None)
    times = [(batch.folder / f"{one.id}.csv").stat().st_mtime_ns for one in sent]
    assert times == sorted(set(times))


async def test_no_file_overtakes_one_that_cannot_be_written(tmp_path: Path):
    batch = Batch(tmp_path)
    (batch.folder / "b.csv").mkdir()
    with pytest.raises(ClientUnreachableError):
        await batch.send()
    assert (batch.events, names(batch.folder)) == (["taken"], ["a.csv", "b.csv"])


async def test_no_further_file_is_written_once_the_lease_has_expired(tmp_path: Path):
    def begin(_: int) -> None:
        if names(batch.folder):
            raise ClientUnreachableError("expired")

    batch = Batch(tmp_path)
    with pytest.raises(ClientUnreachableError, match="expired"):
        await batch.send(begin)
    assert (batch.events, names(batch.folder)) == (["taken"], ["a.csv"])


async def test_files_are_in_doubt_if_their_folder_cannot_be_synced(tmp_path: Path, monkeypatch):
    def fail(_: Path) -> None:
        raise OSError(errno.EIO, "failed")

    batch, begun = Batch(tmp_path), list[int]()
    (batch.folder / "c.csv").mkdir()
    monkeypatch.setattr(durable_files, "sync_folder", fail)
    with pytest.raises(DeliveryInDoubtError):
        await batch.send(begun.append)
    assert (batch.events, begun) == ([], [1, 1, 1])


async def test_a_cancelled_batch_finishes_and_reports_its_current_file(tmp_path: Path, monkeypatch):
    monkeypatch.setattr("adapters.links.folder.batches.STOP_SECONDS", 30)
    batch, begun, cancelled = Batch(tmp_path), threading.Event(), threading.Event()
    sending = asyncio.create_task(batch.send(lambda _: (begun.set(), cancelled.wait(30))))
    await until(begun.is_set)
    sending.cancel()
    await asyncio.sleep(0)
    cancelled.set()
    with pytest.raises(asyncio.CancelledError):
        await sending
    assert (batch.events, names(batch.folder)) == (["taken"], ["a.csv"])
