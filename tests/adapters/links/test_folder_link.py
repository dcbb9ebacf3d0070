"""The folder link, in: no file is lost, taken half written, or followed out of its folder."""

import asyncio
import os
import sys
import tracemalloc
from pathlib import Path

import pytest
from scenes.peers.folder_scene import FakeInbox, client_in, digest_of, drop, names, never_too_large, running
from scenes.tooling.waits import until
from structlog.testing import capture_logs

from adapters import client_tasks
from adapters.file_links.intake import LARGE_BYTES
from adapters.file_links.names import tag_file_name
from adapters.link import Arrival, LargeFile, OversizedInput
from adapters.links.folder import files
from adapters.links.folder.files import FileChangingError, read_complete, stat_identity
from adapters.links.folder.link import FolderLink
from adapters.links.folder.settings import FolderLinkSettings


async def test_finished_files_are_received_in_order_of_names_and_archived(tmp_path: Path) -> None:
    """A client's files arrive once each, in order; what is not finished, or not meant, stays alone."""
    client, store = client_in(tmp_path), FakeInbox()
    for name in ("b.csv", "a.csv", ".c.csv", "d.csv.tmp", "e.csv.part", "f.txt", "g.tmp"):
        drop(client, name, name.encode())
    link = FolderLink([client_in(tmp_path, pattern="*.csv*")], never_too_large)
    async with running(link, store.receive):
        await until(
            lambda: len(names(client.archive_folder)) == 2 if client.archive_folder.exists() else False
        )
        drop(client, "a.csv", b"second of that name")
        await until(lambda: len(names(client.archive_folder)) == 3)
    taken = [("a.csv", b"a.csv"), ("b.csv", b"b.csv"), ("a.csv", b"second of that name")]
    assert [(arrival.client, arrival.raw) for arrival in store.arrivals] == [
        ("fund house", raw) for _, raw in taken
    ]
    for arrival, (name, raw) in zip(store.arrivals, taken, strict=True):
        assert (arrival.origin.split(":")[0], arrival.origin.split(":")[2]) == (name, digest_of(raw))
    assert names(client.in_folder) == [".c.csv", "d.csv.tmp", "e.csv.part", "f.txt", "g.tmp"]
    for arrival in store.arrivals:
        name, _, digest = arrival.origin.split(":")
        kept = client.archive_folder / f"{name.removesuffix('.csv')}.{digest[:16]}.csv"
        assert kept.read_bytes() == arrival.raw


async def test_files_stay_until_they_would_survive_the_host(tmp_path: Path) -> None:
    client, store, is_safe = client_in(tmp_path), FakeInbox(), asyncio.Event()
    for name in ("a.csv", "b.csv"):
        drop(client, name, name.encode())
    link = FolderLink([client], never_too_large)
    link.acknowledge_after(lambda _: is_safe.wait())
    async with running(link, store.receive):
        await until(lambda: len(store.arrivals) == 2)
        await asyncio.sleep(0.05)
        assert names(client.in_folder) == ["a.csv", "b.csv"]
        is_safe.set()
        await until(lambda: len(names(client.archive_folder)) == 2)
    assert [one.is_grouped for one in store.arrivals] == [True, True]


async def test_the_first_poll_ends_after_all_waiting_files(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("adapters.links.folder.inbox.FILES_PER_POLL_MAX", 2)
    client, seen = client_in(tmp_path), []
    for name in ("a.csv", "b.csv", "c.csv"):
        drop(client, name, name.encode())
    link = FolderLink([client], never_too_large)

    async def receive(_: Arrival) -> None:
        seen.append(link.has_polled(client.client))

    async with running(link, receive):
        await until(lambda: link.has_polled(client.client))
        assert seen == [False] * 3


async def test_name_in_capitals_is_taken(tmp_path: Path) -> None:
    """A program on Windows writes ORDERS.CSV."""
    client, store = client_in(tmp_path), FakeInbox()
    drop(client, "ORDERS.CSV", b"orders")
    async with running(FolderLink([client], never_too_large), store.receive):
        await until(lambda: bool(store.arrivals))
    assert store.arrivals[0].raw == b"orders"


async def test_a_file_that_is_still_being_written_is_waited_for(tmp_path: Path) -> None:
    """A copy onto a share grows under its final name; half of it is no message."""
    client, store = client_in(tmp_path), FakeInbox()
    async with running(FolderLink([client], never_too_large), store.receive):
        with (client.in_folder / "a.csv").open("wb", buffering=0) as growing:
            for piece in (b"first ", b"second ", b"third"):
                growing.write(piece)
                await asyncio.sleep(0.1)
            assert not store.arrivals
        await until(lambda: store.arrivals)
    assert [arrival.raw for arrival in store.arrivals] == [b"first second third"]


async def test_output_that_a_program_has_not_flushed_is_waited_for(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Until it closes its file, that is empty, or ends in the middle, for as long as its query takes."""
    for name in ("QUIET_SECONDS", "OPEN_QUIET_SECONDS"):
        monkeypatch.setattr(files, name, 0.0)
    monkeypatch.setattr(files, "_is_local", lambda _: True)
    client, store = client_in(tmp_path), FakeInbox()
    link = FolderLink([client], never_too_large)
    async with running(link, store.receive):
        with (
            (client.in_folder / "a.csv").open("wb") as buffered,
            (client.in_folder / "b.csv").open("wb") as half,
        ):
            buffered.write(b"orders")
            half.write(b"half")
            half.flush()
            await asyncio.sleep(0.3)
            half.write(b" and half")
            assert not store.arrivals
            assert not link.faults()  # nobody is woken for that
        await until(lambda: len(store.arrivals) == 2)
    assert {arrival.raw for arrival in store.arrivals} == {b"orders", b"half and half"}


async def test_data_written_after_a_long_pause_is_not_lost_in_silence(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The file was taken meanwhile. Once it is moved back, all of it is read and the alarm ends."""
    monkeypatch.setattr(files, "OPEN_HERE_QUIET_SECONDS", 0.2)
    monkeypatch.setattr(files, "_is_local", lambda _: True)
    client, store = client_in(tmp_path), FakeInbox()
    link = FolderLink([client], never_too_large)
    async with running(link, store.receive):
        with (client.in_folder / "day.csv").open("wb", buffering=0) as day:
            day.write(b"first")
            await until(lambda: client.archive_folder.exists() and names(client.archive_folder))
            assert not link.faults()
            day.write(b" and second")
        await until(link.faults)
        [kept] = client.archive_folder.iterdir()
        [fault] = link.faults().values()
        assert f"move it from {client.archive_folder} to {client.in_folder}" in fault
        kept.rename(client.in_folder / kept.name)
        await until(lambda: len(store.arrivals) == 2 and not link.faults())
    assert [arrival.raw for arrival in store.arrivals] == [b"first", b"first and second"]


async def test_a_share_that_grants_no_leases_holds_nothing_back(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """There every file looks as if somebody had it open; one that was renamed is whole all the same."""

    def refuse(_: int, command: int, __: int) -> int:
        if command == files.fcntl.F_SETLEASE:
            raise BlockingIOError
        return 0

    monkeypatch.setattr(files.fcntl, "fcntl", refuse)
    client, store = client_in(tmp_path), FakeInbox()
    (client.in_folder / ".new").write_bytes(b"renamed")
    await asyncio.sleep(0.05)  # file systems record times in steps of some milliseconds
    (client.in_folder / ".new").rename(client.in_folder / "renamed.csv")
    (client.in_folder / "old.csv").write_bytes(b"left alone")
    os.utime(client.in_folder / "old.csv", (1, 1))
    async with running(FolderLink([client], never_too_large), store.receive):
        await until(lambda: len(store.arrivals) == 2)


async def test_file_names_that_are_not_accepted_are_reported(tmp_path: Path) -> None:
    """Windows hides extensions: orders.csv is really orders.csv.txt, and its sender waits for an answer."""
    client = client_in(tmp_path, pattern=["*.csv", "*.xlsx"])
    drop(client, "orders.csv.txt", b"orders")
    drop(client, ".hidden.txt", b"")
    drop(client, "list.xlsx", b"list")
    link, store = FolderLink([client], never_too_large), FakeInbox()
    with capture_logs() as logs:
        async with running(link, store.receive):
            await until(lambda: store.arrivals and link.faults())
            assert link.faults() == {
                "client fund house": f"a file in {client.in_folder} will not be read: orders.csv.txt; "
                "give them names like *.csv or *.xlsx"
            }
            (client.in_folder / "orders.csv.txt").rename(client.in_folder / "orders.csv")
            await until(lambda: len(store.arrivals) == 2 and not link.faults())
    assert [log["file"] for log in logs] == ["orders.csv.txt"]
    assert {arrival.raw for arrival in store.arrivals} == {b"orders", b"list"}


async def test_the_same_content_dropped_again_is_another_arrival(tmp_path: Path) -> None:
    """A client that sends a file again, because nothing came back, is answered again."""
    client, store = client_in(tmp_path), FakeInbox()
    async with running(FolderLink([client], never_too_large), store.receive):
        drop(client, "a.csv", b"trades")
        await until(lambda: len(store.arrivals) == 1 and not names(client.in_folder))
        drop(client, "a.csv", b"trades")
        await until(lambda: len(store.arrivals) == 2)
    assert store.arrivals[0].origin != store.arrivals[1].origin


async def test_a_crash_before_the_file_is_moved_hands_the_same_origin_over_again(tmp_path: Path) -> None:
    """A file is never lost between the folder and the store, and the store can detect the repeat."""
    client, store = client_in(tmp_path), FakeInbox()
    drop(client, "a.csv", b"trades")

    async def crash_after_storing(arrival: Arrival) -> None:
        await store.receive(arrival)
        raise RuntimeError("killed here")

    with pytest.raises(ExceptionGroup):
        await FolderLink([client], never_too_large).run(crash_after_storing)
    assert names(client.in_folder) == ["a.csv"]
    async with running(FolderLink([client], never_too_large), store.receive):
        await until(lambda: not names(client.in_folder))
    assert len(store.arrivals) == 2
    assert store.arrivals[0] == store.arrivals[1]
    assert [file.read_bytes() for file in client.archive_folder.iterdir()] == [b"trades"]


async def test_a_file_that_cannot_be_moved_is_received_once_and_moved_when_it_can_be(tmp_path: Path) -> None:
    """A full or absent archive neither floods the store nor the log, and heals without a restart."""
    client, store = client_in(tmp_path), FakeInbox()
    with capture_logs() as logs:
        async with running(FolderLink([client], never_too_large), store.receive):
            await until(client.archive_folder.is_dir)
            client.archive_folder.rmdir()
            drop(client, "a.csv", b"trades")
            await until(lambda: logs)
            await asyncio.sleep(0.1)
            assert names(client.in_folder) == ["a.csv"]
            client.archive_folder.mkdir()
            await until(lambda: names(client.archive_folder))
    assert len(store.arrivals) == 1
    assert sorted(log["file"] for log in logs) == ["", "a.csv"], "the folder once, and the file once"
    assert all("No such file or directory" in log["reason"] for log in logs)


async def test_a_folder_that_goes_away_is_logged_once_and_served_again(tmp_path: Path) -> None:
    """A network share may come and go."""
    client, store = client_in(tmp_path), FakeInbox()
    with capture_logs() as logs:
        async with running(FolderLink([client], never_too_large), store.receive):
            await until(client.archive_folder.is_dir)
            client.in_folder.rename(tmp_path / "gone")
            await until(lambda: logs)
            await asyncio.sleep(0.1)
            (tmp_path / "gone").rename(client.in_folder)
            drop(client, "a.csv", b"trades")
            await until(lambda: store.arrivals)
    assert len(logs) == 1


async def test_a_newer_file_of_the_same_name_is_not_archived_unread(tmp_path: Path) -> None:
    """A client that replaces its file while we read it has both versions received."""
    client, store = client_in(tmp_path), FakeInbox()
    drop(client, "a.csv", b"first")

    async def replace_meanwhile(arrival: Arrival) -> None:
        await store.receive(arrival)
        if arrival.raw == b"first":
            drop(client, "a.csv", b"second")

    async with running(FolderLink([client], never_too_large), replace_meanwhile):
        await until(lambda: len(store.arrivals) == 2 and not names(client.in_folder))
    assert [arrival.raw for arrival in store.arrivals] == [b"first", b"second"]
    assert (
        client.archive_folder / tag_file_name("a.csv", digest_of(b"second")[:16])
    ).read_bytes() == b"second"


def test_a_file_that_grows_while_it_is_read_is_left_for_later(tmp_path: Path) -> None:
    """A half written file is never taken for a whole one."""
    file = tmp_path / "a.csv"
    file.write_bytes(b"half")
    seen = stat_identity(file)
    with file.open("ab") as growing:
        growing.write(b" and half")
    with pytest.raises(FileChangingError):
        read_complete(file, seen)
    assert read_complete(file, stat_identity(file)) == b"half and half"


async def test_links_folders_and_pipes_are_left_and_logged_once(tmp_path: Path) -> None:
    """Nobody can make the daemon read another file through its folder, or wait for ever on a pipe."""
    client, store = client_in(tmp_path), FakeInbox()
    secret = tmp_path / "secret.csv"
    secret.write_bytes(b"not yours")
    drop(client, "z.csv", b"trades")
    (client.in_folder / "a.csv").symlink_to(secret)
    (client.in_folder / "b.csv").mkdir()
    os.mkfifo(client.in_folder / "c.csv")
    with capture_logs() as logs:
        async with running(FolderLink([client], never_too_large), store.receive):
            await until(lambda: store.arrivals)
            await asyncio.sleep(0.1)
    assert [arrival.raw for arrival in store.arrivals] == [b"trades"]
    assert names(client.in_folder) == ["a.csv", "b.csv", "c.csv"]
    assert [(log["file"], log["reason"]) for log in logs] == [
        (name, "it is a link or a folder: put the file itself there") for name in ("a.csv", "b.csv", "c.csv")
    ]


async def test_an_unreadable_file_is_logged_once_and_taken_when_it_can_be_read(tmp_path: Path) -> None:
    """A wrong permission is fixed by the permission alone."""
    client, store = client_in(tmp_path), FakeInbox()
    drop(client, "a.csv", b"trades")
    (client.in_folder / "a.csv").chmod(0)
    if os.access(client.in_folder / "a.csv", os.R_OK):
        pytest.skip("this user may read every file")
    with capture_logs() as logs:
        async with running(FolderLink([client], never_too_large), store.receive):
            await until(lambda: logs)
            await asyncio.sleep(0.1)
            (client.in_folder / "a.csv").chmod(0o600)
            await until(lambda: store.arrivals)
    assert [log["reason"] for log in logs] == ["Permission denied"]


async def test_a_file_over_the_limit_is_refused_unread_and_kept(tmp_path: Path) -> None:
    """A 50 MB file costs no memory, is answered, and is not lost; a crash asks for the same refusal again."""
    client, store = client_in(tmp_path), FakeInbox()
    refused: list[OversizedInput] = []
    with (client.in_folder / ".big").open("wb") as sparse:
        sparse.truncate(50_000_000)
    (client.in_folder / ".big").rename(client.in_folder / "big.csv")

    async def crash(oversized: OversizedInput) -> None:
        refused.append(oversized)
        raise RuntimeError("killed here")

    async def refuse(oversized: OversizedInput) -> None:
        refused.append(oversized)

    tracemalloc.start()
    try:
        with pytest.raises(ExceptionGroup):
            await FolderLink([client], crash).run(store.receive)
        async with running(FolderLink([client], refuse), store.receive):
            await until(lambda: not names(client.in_folder))
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < 5_000_000
    assert store.arrivals == []
    first, again = refused
    assert first == again
    assert (first.client, first.name, first.size, first.size_max) == (
        "fund house",
        "big.csv",
        50_000_000,
        20_000_000,
    )
    assert names(client.error_folder) == [first.kept_as]
    assert (client.error_folder / first.kept_as).stat().st_size == 50_000_000


@pytest.mark.skipif(sys.platform == "darwin", reason="its file system refuses such names")
async def test_names_that_are_long_or_not_utf_8_are_taken(tmp_path: Path) -> None:
    """A name can be neither too long to archive nor impossible to store."""
    client, store = client_in(tmp_path), FakeInbox()
    long_name = "長" * 83 + ".csv"
    drop(client, os.fsdecode(b"\x94z\x95\xaa.csv"), b"CP932 name")
    drop(client, long_name, b"long name")
    async with running(FolderLink([client], never_too_large), store.receive):
        await until(lambda: len(store.arrivals) == 2 and not names(client.in_folder))
    assert {arrival.origin.split(":")[0].encode() for arrival in store.arrivals} == {
        rb"\x94z\x95\xaa.csv",
        long_name.encode(),
    }
    assert len(names(client.archive_folder)) == 2


async def test_one_client_in_trouble_does_not_hold_up_another(tmp_path: Path) -> None:
    """Each client is served by itself."""
    broken, sound, store = client_in(tmp_path, "broken"), client_in(tmp_path, "sound"), FakeInbox()
    away = (tmp_path / "broken").rename(tmp_path / "away")
    (tmp_path / "broken").write_bytes(b"a file where a folder should be")
    drop(sound, "a.csv", b"trades")
    with capture_logs() as logs:
        async with running(FolderLink([broken, sound], never_too_large), store.receive):
            await until(lambda: store.arrivals)
            await until(lambda: logs)
            (tmp_path / "broken").unlink()
            away.rename(tmp_path / "broken")
            drop(broken, "b.csv", b"trades")
            await until(lambda: len(store.arrivals) == 2)
    assert [arrival.client for arrival in store.arrivals] == ["sound", "broken"]


def test_folders_that_would_mix_files_up_are_refused_at_the_start(tmp_path: Path) -> None:
    """A slip in the configuration cannot send one client's files as another's, or results back in."""
    twice = client_in(tmp_path, out_folder=tmp_path / "fund house" / "x" / ".." / "in")
    with pytest.raises(ValueError, match=r"fund house: .* four different folders"):
        FolderLink([twice], never_too_large)
    one = client_in(tmp_path)
    with pytest.raises(ValueError, match="same name"):
        FolderLink([one, one], never_too_large)
    with pytest.raises(ValueError, match="same in_folder"):
        FolderLink([one, client_in(tmp_path, "other", in_folder=one.in_folder)], never_too_large)


async def test_clients_come_and_go_while_a_large_file_is_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    """Whose settings stay is not disturbed. One that changes has its file handed over again, by its name."""
    monkeypatch.setattr(client_tasks, "UNBROKEN_SECONDS_MAX", 0.01)
    reads, comes, offered, store = client_in(tmp_path, "reads"), client_in(tmp_path, "comes"), [], FakeInbox()
    settings = {
        one.client: FolderLinkSettings.model_validate(one.model_dump(exclude={"client"}))
        for one in (reads, comes)
    }

    async def take(large: LargeFile) -> bool:
        offered.append(large.origin)
        await asyncio.Event().wait()
        return True

    link = FolderLink([reads], never_too_large, take)
    async with running(link, store.receive):
        drop(reads, "large.csv", bytes(LARGE_BYTES + 1))
        await until(lambda: len(offered) == 1)
        assert await link.prepare(settings) == ()
        await link.change(settings)
        drop(comes, "small.csv", b"1")
        await until(lambda: len(store.arrivals) == 1)
        assert len(offered) == 1
        await link.release(["reads"])
        await link.change(settings)
        await until(lambda: len(offered) == 2)
        assert offered[0] == offered[1]
        twice = {**settings, "third": settings["comes"]}
        assert "same in_folder" in (await link.prepare(twice))[0]
