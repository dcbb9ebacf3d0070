"""The folder link, out: a client finds each delivery whole, or it stays queued."""

import errno
import resource
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.peers.folder_scene import FakeInbox, client_in, drop, names, never_too_large, running
from scenes.tooling.waits import until
from structlog.testing import capture_logs

from adapters.link import ClientUnreachableError, Delivery, DeliveryInDoubtError
from adapters.links.folder.link import FolderLink


async def test_deliveries_become_whole_files_named_after_their_ids(tmp_path: Path) -> None:
    """A client finds results and refusals in their folders, and a repeat is the same file."""
    client = client_in(tmp_path)
    link = FolderLink([client], never_too_large)
    async with running(link, FakeInbox().receive):
        await until(client.archive_folder.is_dir)
        for _ in range(2):
            await link.send(Delivery("r-1", "fund house", "result", b"matched"))
            await link.send(Delivery("r-2", "fund house", "copy", b"copy"))
            await link.send(Delivery("r-3", "fund house", "refusal", b"line 3"))
    assert {name: (client.out_folder / name).read_bytes() for name in names(client.out_folder)} == {
        "r-1.csv": b"matched",
        "r-2.csv": b"copy",
    }
    assert (client.error_folder / "r-3.csv").read_bytes() == b"line 3"
    assert names(client.error_folder) == ["r-3.csv"]


async def test_answers_to_a_file_are_named_after_it(tmp_path: Path) -> None:
    """A client that wants the answers to a file together finds them by its name, later ones too."""
    client = client_in(tmp_path, answers_together=True)
    link = FolderLink([client], never_too_large)
    assert (
        link.collection_seconds("fund house"),
        FolderLink([client_in(tmp_path)], never_too_large).collection_seconds("fund house"),
    ) == (
        10.0,
        None,
    )
    for number, origin in enumerate(
        (
            "約定 1:2.txt:9.17:0ab",
            "約定 1:2.txt:9.17:0ab",
            "x.csv:1.2:3f rows 11-20",
            "unread:y.csv:100:17",
            "../z.csv:1.2:3f",
        )
    ):
        await link.send(Delivery(f"r-{number}", "fund house", "result", b"", origin))
    await link.send(Delivery("r-copy", "fund house", "copy", b"", "x.csv:1.2:3f"))
    stems = [name.rsplit(".", 2)[0] for name in names(client.out_folder)]
    assert sorted(stems) == ["r-copy", "x", "y", "z", "約定 1:2", "約定 1:2"]


async def test_a_delivery_that_cannot_be_written_stays_queued(tmp_path: Path) -> None:
    """A share that is away or a full disk delays a result, and leaves no half written file."""
    client = client_in(tmp_path)
    link = FolderLink([client], never_too_large)
    client.out_folder.rmdir()
    with pytest.raises(ClientUnreachableError, match="No such file or directory"):
        await link.send(Delivery("r-1", "fund house", "result", b"matched"))
    client.out_folder.mkdir(parents=True)
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    try:
        # The nearest thing to a full disk that needs no disk: the kernel refuses to write beyond this size.
        resource.setrlimit(resource.RLIMIT_FSIZE, (100, limits[1]))
        with pytest.raises(ClientUnreachableError, match="File too large"):
            await link.send(Delivery("r-1", "fund house", "result", b"x" * 200))
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert names(client.out_folder) == []
    assert "answers cannot be delivered: cannot write to" in link.faults()["client fund house"]
    assert not link.has_new_faults()
    await link.send(Delivery("r-1", "fund house", "result", b"matched"))
    assert link.has_new_faults()  # the alarm ends at once, or it would invite a second instruction by hand
    assert link.faults() == {}


async def test_a_missing_folder_is_reported_before_an_answer_needs_it(tmp_path: Path) -> None:
    """A share that is not mounted, and is back later. What comes in is read all the same."""
    client, store = client_in(tmp_path), FakeInbox()
    link = FolderLink([client], never_too_large)
    async with running(link, store.receive):
        await until(client.archive_folder.is_dir)
        with capture_logs() as logs:
            client.out_folder.rmdir()
            await until(link.faults)
            [fault] = link.faults().values()
            assert f"{client.out_folder}: No such file or directory: create that folder" in fault
            drop(client, "a.csv", b"trades")
            await until(lambda: store.arrivals)
            client.out_folder.mkdir()
            await until(lambda: not link.faults())
        assert len(logs) == 1


async def test_half_written_files_of_a_crash_are_removed_at_the_start(tmp_path: Path) -> None:
    """Crashes do not fill a client's folder."""
    client = client_in(tmp_path)
    (client.out_folder / ".yakujo-x.tmp").write_bytes(b"half")
    (client.out_folder / ".theirs.tmp").write_bytes(b"not ours")
    async with running(FolderLink([client], never_too_large), FakeInbox().receive):
        await until(lambda: names(client.out_folder) == [".theirs.tmp"])


@pytest.mark.parametrize("delivery_id", ["", "../r", "a/b", ".hidden", "a\0", "長"])
async def test_an_id_that_leads_out_of_the_folder_is_never_written(tmp_path: Path, delivery_id: str) -> None:
    """No id can name a file elsewhere."""
    link = FolderLink([client_in(tmp_path)], never_too_large)
    with pytest.raises(ValueError, match="cannot be a file name"):
        await link.send(Delivery(delivery_id, "fund house", "result", b""))


async def test_a_delivery_is_in_doubt_only_once_its_file_is_visible(tmp_path: Path) -> None:
    client, delivery = client_in(tmp_path), Delivery("r-1", "fund house", "result", b"matched")
    link = FolderLink([client], never_too_large)
    client.out_folder.rmdir()
    with pytest.raises(ClientUnreachableError) as not_sent:
        await link.send(delivery)
    assert not_sent.type is ClientUnreachableError
    client.out_folder.mkdir(parents=True)
    with (
        patch("adapters.durable_files.sync_folder", side_effect=OSError(errno.EIO, "I/O error")),
        pytest.raises(DeliveryInDoubtError),
    ):
        await link.send(delivery)
    assert names(client.out_folder) == ["r-1.csv"]
