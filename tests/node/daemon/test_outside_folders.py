"""Clients' folders on shares that are absent or hang."""

import asyncio
import os
import shutil
import threading
from pathlib import Path

import pytest
from scenes.nodes.network_setup import client
from scenes.nodes.scene import until
from scenes.peers import sftp_server_client

from adapters import folder_record, folder_threads
from adapters.folder_record import RECORD_FILE, FolderRecord
from adapters.link import ClientUnreachableError, Delivery
from adapters.links.folder import inbox
from adapters.links.sftp_server.mailbox import SftpMailbox
from adapters.links.sftp_server.settings import SftpServerSettings
from node.consortium.setup.settings import NodeSettings, load_settings
from node.daemon.outside_folders import check_client_folders, check_mirror, prepare_folders
from node.daemon.takeover_hooks import list_file_groups
from node.pipeline.clients.links import NullRejectionHandler, build_links
from node.pipeline.clients.settings_files import KNOWN_FILE, LoadedSettings, digest_settings_files

pytestmark = pytest.mark.real_time


def configure(top: Path, **places: str) -> NodeSettings:
    """Add clients to a node, each with its folders under a place in `top`."""
    (top / "node/clients").mkdir(parents=True, exist_ok=True)
    ledger = '[ledger]\nkind = "embedded"\ncluster_secret_file = "secret"\n'
    ledger += "client_port = 4222\ncluster_port = 6222\nmonitor_port = 8222\n"
    (top / "node/node.toml").write_text(f'sp = "sp1"\nmirror_folder = "../mirror"\n{ledger}')
    for name, place in places.items():
        parts = ("in", "out", "error", "archive")
        folders = "".join(f'{one}_folder = "{top}/{place}/{name}/{one}"\n' for one in parts)
        (top / f"node/clients/{name}.toml").write_text(
            f'name = "{name}"\ninstitution = "5493001KJTIIGC8Y1R12"\nformat = "canonical"\n'
            f'[link]\nkind = "folder"\npoll_seconds = 0.02\npattern = "*.csv"\nextension = "csv"\n{folders}'
        )
    return load_settings(top / "node/node.toml")


def mount(settings: NodeSettings) -> NodeSettings:
    """Create the clients' folders, as their operator does on a share."""
    for folder in (folder for one in settings.clients for folder in one.link.folders):
        folder.mkdir(parents=True)
    return settings


def start(settings: NodeSettings):
    """Prepare the folders as a starting node does, and return its folder link."""
    prepare_folders(settings)
    LoadedSettings(files=digest_settings_files(settings)).write(settings.data_folder)
    return build_links(settings, NullRejectionHandler())["folder"]


@pytest.mark.parametrize(
    "lost",
    [(), (RECORD_FILE,), (KNOWN_FILE,), (RECORD_FILE, KNOWN_FILE)],
    ids=["restart", "upgrade", "recovery", "first start"],
)
async def test_a_delivery_waits_for_a_share_that_is_not_mounted(tmp_path: Path, lost):
    settings, share = mount(configure(tmp_path, bank="share")), tmp_path / "share"
    await start(settings).send(Delivery("r-0", "bank", "result", b"collected"))
    next(share.glob("bank/out/*")).unlink()
    away = share.rename(tmp_path / "away")
    share.mkdir()
    for name in lost:
        (settings.data_folder / name).unlink()
    link, delivery = start(settings), Delivery("r-1", "bank", "result", b"MT541")
    task = asyncio.create_task(link.run(lambda _: None))
    await until(link.has_new_faults)
    assert "mount its share" in link.faults()["client bank"]
    assert {one.verdict for _, one in check_client_folders(settings)} == {"warning"}
    with pytest.raises(ClientUnreachableError):
        await link.send(delivery)
    assert not list(share.iterdir())
    away.replace(share)
    await link.send(delivery)
    await until(lambda: not link.faults())
    task.cancel()
    assert [one.read_bytes() for one in share.glob("bank/out/*")] == [b"MT541"]


def test_a_new_client_and_a_lost_local_folder_get_their_folders(tmp_path: Path):
    """Only within the node's folder, and not in place of one that has vanished from a running host."""
    start(settings := configure(tmp_path, desk="node/exchange"))
    assert [one.stat().st_mode & 0o777 for one in tmp_path.glob("node/exchange/**/")] == [0o700] * 6
    shutil.rmtree(tmp_path / "node/exchange")
    start(settings)
    assert not (tmp_path / "node/exchange").exists()
    (settings.data_folder / KNOWN_FILE).unlink()
    assert not list(check_client_folders(settings))
    start(settings)
    assert (tmp_path / "node/exchange/desk/out").is_dir()


@pytest.mark.parametrize("place", ["share", "node/../share", "node/link"])
def test_no_folder_is_created_outside_the_nodes_own(tmp_path: Path, place: str):
    settings, share = configure(tmp_path, bank=place), tmp_path / "share"
    share.mkdir()
    (tmp_path / "node/link").symlink_to(share)
    assert ["does not exist" in one.text for _, one in check_client_folders(settings)] == [True] * 4
    start(settings)
    assert not list(share.iterdir())


async def test_the_sftp_server_needs_its_folder_on_each_host(tmp_path: Path):
    settings, peer = configure(tmp_path), sftp_server_client.Client(tmp_path)
    link = SftpServerSettings.model_validate(peer.settings)
    settings = settings.model_copy(update={"clients": (client("broker").model_copy(update={"link": link}),)})
    [group] = (one for one in list_file_groups(settings, ()) if one.name == "link/broker")
    mailbox = SftpMailbox("broker", link, FolderRecord())
    group.check_share()
    peer.files.rmdir()
    with pytest.raises(FileNotFoundError):
        group.check_share()
    with pytest.raises(FileNotFoundError):
        await mailbox.run(lambda: None)
    assert not peer.files.exists()


def test_a_folder_that_is_its_own_mount_point_is_absent_without_the_mount(tmp_path: Path):
    out = tmp_path.resolve() / "out"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(folder_record.os.path, "ismount", lambda one: one == out)
        FolderRecord(tmp_path / "data").create_once(out)
    with pytest.raises(OSError, match=f"{out} is not mounted"):
        FolderRecord(tmp_path / "data").create_once(out)


async def test_hanging_folders_are_named_and_stop_no_other_client(tmp_path: Path, monkeypatch):
    desks = {f"desk{number}": "share" for number in range(min(32, (os.cpu_count() or 1) + 4))}
    link = start(mount(configure(tmp_path, bank="local", **desks)))
    is_back, list_names = threading.Event(), inbox.list_names

    def hang(folder: Path, *more):
        if "share" in folder.parts:
            is_back.wait()
        return list_names(folder, *more)

    monkeypatch.setattr(inbox, "list_names", hang)
    monkeypatch.setattr(folder_threads, "HANG_SECONDS", 0.2)
    task = asyncio.create_task(link.run(lambda _: None))
    try:
        await until(lambda: all(f"{one}/in does not respond" in str(link.faults()) for one in desks))
        await link.send(Delivery("r-1", "bank", "result", b"MT541"))
    finally:
        is_back.set()
    await until(lambda: not link.faults())
    task.cancel()


def test_an_inspection_gives_up_on_a_hanging_folder_and_does_not_pile_up(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(folder_threads, "INSPECT_SECONDS", 0.05)
    is_back = threading.Event()
    assert folder_threads.inspect_folders([tmp_path], lambda _: is_back.wait()) == {}
    assert folder_threads.inspect_folders([tmp_path], str) == {}
    is_back.set()


async def test_a_large_file_on_a_share_is_read_from_a_local_copy(tmp_path: Path, monkeypatch):
    content, read = b"row\n" * 200_000, []

    async def take(_, large):
        large.file.seek(0)
        read.append((large.file.read() == content, os.fstat(large.file.fileno()).st_nlink))
        return True

    monkeypatch.setattr(FolderRecord, "find_copy_folder", lambda *_: tmp_path)
    monkeypatch.setattr(NullRejectionHandler, "ingest_in_sections", take)
    link = start(mount(configure(tmp_path, desk="share")))
    (tmp_path / "share/desk/in/day.csv").write_bytes(content)
    task = asyncio.create_task(link.run(lambda _: None))
    await until(lambda: list(tmp_path.glob("share/desk/archive/*")))
    task.cancel()
    assert read == [(True, 0)]


def test_check_mentions_a_mirror_that_is_missing_or_on_the_stores_device(tmp_path: Path):
    assert "mount it" in check_mirror(settings := configure(tmp_path))
    (tmp_path / "mirror").mkdir()
    assert "same device as the store" in check_mirror(settings)
