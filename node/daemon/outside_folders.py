"""Bring the record of clients' folders up to date at a start, and check folders without hanging on them."""

import os
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from os.path import normpath
from pathlib import Path

import structlog

from adapters.file_errors import describe_os_error, describe_unwritable
from adapters.folder_record import RECORD_FILE, FolderRecord, name_folder
from adapters.folder_threads import inspect_folders
from adapters.link import LinkFinding, LinkSettings
from adapters.messages import CodedText
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.pipeline.clients.settings_files import read_loaded_settings
from node.reporting.inspection.mirror_status import find_mirror
from node.reporting.inspection.possible_loss import find_last_own_block


def prepare_folders(connection: sqlite3.Connection, settings: NodeSettings) -> None:
    """Record the folders that an earlier release or another host has created, and create the new ones."""
    if settings.file is None:
        return
    record, loaded = FolderRecord(settings.data_folder), read_loaded_settings(settings.data_folder)
    is_recorded, used = (settings.data_folder / RECORD_FILE).exists(), set[str]()
    if loaded is not None and not is_recorded:  # an upgrade, perhaps together with a new client
        files = {Path(one).name for one in loaded.files}
        new = {one.stem for one in settings.client_files if one.name not in files}
        used = _name_folders(one for one in settings.clients if one.name not in new)
    elif loaded is None and (settings.standby is not None or not is_recorded):  # another host may have served
        used = _name_folders(settings.clients) if find_last_own_block(connection, settings.sp) else used
    try:
        lost = _list_lost(settings)
    except OSError as error:  # each link raises the alarm
        structlog.get_logger().warning("folder_record_unreadable", reason=describe_os_error(error))
        return
    record.update(lambda known: {one: known.get(one, "") for one in sorted({*known, *used} - lost)})
    # Files may arrive before the links run.
    inspect_folders(_list_shared(settings), partial(_try_creating, record))


def _name_folders(clients: Iterable[ClientSettings]) -> set[str]:
    return {name_folder(folder) for client in clients for folder in client.link.folders}


def _list_shared(settings: NodeSettings) -> list[Path]:
    return [folder for client in settings.clients for folder in client.link.shared_folders]


def _list_lost(settings: NodeSettings) -> set[str]:
    """Name the folders that a host creates again when it takes over, because each host has its own."""
    if settings.file is None or read_loaded_settings(settings.data_folder) is not None:
        return set()
    every, own = _name_folders(settings.clients), name_folder(settings.file.parent)
    mounts = FolderRecord(settings.data_folder).read()
    local = {one for one in every if Path(one).is_relative_to(own) and not mounts.get(one)}
    return local | every.difference(map(name_folder, _list_shared(settings))) if settings.standby else local


def _try_creating(record: FolderRecord, folder: Path) -> None:
    with suppress(OSError):  # its link tries again, and raises the alarm
        record.create_once(folder)


def check_client_folders(settings: NodeSettings) -> Iterator[tuple[str, LinkFinding]]:
    """Yield the findings of `yakujo check` about clients' folders, each with its client's name."""
    folders = (folder for client in settings.clients for folder in client.link.folders)
    found = inspect_folders(folders, partial(_check_folder, settings))
    local = _list_on_own_disk(settings, _list_shared(settings) if settings.standby else ())
    text = "its folders are on this host's disk: with [standby], put them on storage that both hosts share"
    for client in settings.clients:
        for folder in client.link.folders:
            if finding := found.get(folder, LinkFinding("error", describe_hanging(folder))):
                yield client.name, finding
        if local.intersection(client.link.shared_folders):
            yield client.name, LinkFinding("warning", text)


def _check_folder(settings: NodeSettings, folder: Path) -> LinkFinding | None:
    if fault := _find_client_fault(folder):
        return LinkFinding("error", fault)
    try:
        FolderRecord(settings.data_folder).check(folder)
    except FileNotFoundError:
        if name_folder(folder) in _list_lost(settings):
            return None
        return LinkFinding("warning", f"{normpath(folder)} is gone: mount its share, or create it again")
    except OSError as error:
        return LinkFinding("warning", f"{normpath(error.filename or folder)}: {error.strerror}")
    return None


def check_mirror(settings: NodeSettings) -> str:
    """Return a warning if the mirror is away, or would be lost together with the store; else empty."""
    if (folder := find_mirror(settings)) is None:
        return ""
    if (exists := inspect_folders([folder], os.path.isdir).get(folder)) is None:
        return describe_hanging(folder)
    if not exists:
        return f"there is no folder {normpath(folder)}: mount it"
    if _list_on_own_disk(settings, [folder]):
        remedy = "mount another machine's share there"
        return f"{normpath(folder)} is on the same device as the store, and would be lost with it: {remedy}"
    return ""


def _list_on_own_disk(settings: NodeSettings, folders: Iterable[Path]) -> set[Path]:
    own = _find_device(settings.data_folder)
    return {folder for folder, device in inspect_folders(folders, _find_device).items() if device == own}


def _find_device(folder: Path) -> int:
    """Return the device on which a folder lies, or would be made."""
    path = Path(os.path.realpath(folder))
    return next(filter(os.path.exists, (path, *path.parents))).stat().st_dev


def find_folder_problems(link: LinkSettings) -> Iterator[str]:
    """Yield the reasons why this OS user cannot use a link's folders."""
    found = inspect_folders(link.folders, _find_client_fault)
    return filter(None, (found.get(folder, describe_hanging(folder)) for folder in link.folders))


def _find_client_fault(folder: Path) -> str:
    try:
        return describe_unusable(folder, "the client's files must have a folder")
    except OSError as error:
        return describe_os_error(error)


def describe_hanging(folder: Path) -> str:
    """Say that a folder does not respond."""
    return CodedText("folder_hangs", folder=normpath(folder))


def describe_unusable(folder: Path, needed: str) -> str:
    """Return why this user cannot store files in a folder, which may not exist yet; else empty."""
    existing = next(path for path in (folder, *folder.parents) if path.exists())
    shown = normpath(existing)
    if not existing.is_dir():
        return f"{shown} is a file, where {needed}: move it away"
    if not os.access(existing, os.R_OK | os.W_OK | os.X_OK):
        return f"{shown} {describe_unwritable(existing)}"
    if os.statvfs(existing).f_blocks == 0:  # such as /proc
        return f"{normpath(folder)} cannot be created: {shown} cannot store files"
    return ""
