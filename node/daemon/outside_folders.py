"""Create the clients' folders that lie within the node's own, and check the others without hanging on them.

A folder outside the node's own is never created, because it may be on a share that is not mounted.
"""

import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from os.path import normpath
from pathlib import Path

import structlog

from adapters.file_errors import describe_os_error, describe_unwritable
from adapters.file_links.faults import MISSING_FOLDER
from adapters.folder_record import FolderRecord, name_folder
from adapters.folder_threads import inspect_folders
from adapters.link import LinkFinding, LinkSettings
from adapters.messages import CodedText
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.pipeline.clients.settings_files import read_loaded_settings
from node.reporting.inspection.mirror_status import find_mirror


def prepare_folders(settings: NodeSettings) -> None:
    """At a start, forget the folders that were lost with another host, and create the node's own."""
    if settings.file is None:
        return
    try:
        lost = _list_lost(settings)
        FolderRecord(settings.data_folder).update(
            lambda known: {name: mount for name, mount in known.items() if name not in lost}
        )
    except OSError as error:  # each link raises the alarm
        structlog.get_logger().warning("folder_record_unreadable", reason=describe_os_error(error))
        return
    create_own_folders(settings, settings.clients)


def create_own_folders(settings: NodeSettings, clients: Iterable[ClientSettings]) -> None:
    """Create those of the clients' folders that are within the node's own, and have never existed."""
    record = FolderRecord(settings.data_folder)

    def create(folder: Path) -> None:
        with suppress(OSError):  # its link raises the alarm
            if not folder.is_dir() and _is_own(settings, folder):
                record.create_once(folder)

    inspect_folders((folder for client in clients for folder in client.link.named_folders), create)


def _is_own(settings: NodeSettings, folder: Path) -> bool:
    """Return whether a folder lies within the node's own. A symbolic link may lead out of it."""
    home = settings.file and os.path.realpath(settings.file.parent)
    return home is not None and Path(os.path.realpath(folder)).is_relative_to(home)


def _name_folders(clients: Iterable[ClientSettings]) -> set[str]:
    return {
        name_folder(one) for client in clients for one in (*client.link.folders, *client.link.named_folders)
    }


def _list_shared(settings: NodeSettings) -> list[Path]:
    return [folder for client in settings.clients for folder in client.link.shared_folders]


def _list_lost(settings: NodeSettings) -> set[str]:
    """Name the folders whose record is void when a host takes over, because each host has its own."""
    if settings.file is None or read_loaded_settings(settings.data_folder) is not None:
        return set()
    every, own = _name_folders(settings.clients), name_folder(settings.file.parent)
    mounts = FolderRecord(settings.data_folder).read()
    local = {one for one in every if Path(one).is_relative_to(own) and not mounts.get(one)}
    return local | every.difference(map(name_folder, _list_shared(settings))) if settings.standby else local


def check_client_folders(settings: NodeSettings) -> Iterator[tuple[str, LinkFinding]]:
    """Yield the findings of `yakujo check` about clients' folders, each with its client's name."""
    folders = (folder for client in settings.clients for folder in client.link.folders)
    found = inspect_folders(folders, partial(_check_folder, settings))
    absent = find_absent_folders(
        settings, (one for each in settings.clients for one in each.link.named_folders)
    )
    local = _list_on_own_disk(settings, _list_shared(settings) if settings.standby else ())
    text = "its folders are on this host's disk: with [standby], put them on storage that both hosts share"
    for client in settings.clients:
        findings = [LinkFinding("warning", absent[one]) for one in client.link.named_folders if one in absent]
        usual = (found.get(one, LinkFinding("error", describe_hanging(one))) for one in client.link.folders)
        yield from ((client.name, one) for one in findings or usual if one)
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


def find_absent_folders(settings: NodeSettings, folders: Iterable[Path]) -> dict[Path, str]:
    """Return the problem of each folder that does not exist, and is not the node's to create."""
    found = inspect_folders(folders, lambda one: not (_is_own(settings, one) or os.path.exists(one)))  # noqa: PTH110 - it never raises
    text = "does not exist, and the node creates no folder outside its own"
    return {one: f"{normpath(one)} {text}: {MISSING_FOLDER}" for one, is_absent in found.items() if is_absent}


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
