"""Report whether a node needs a mirror, and whether a recovery from its last backup would find it."""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from pydantic import ValidationError

from adapters.messages import CodedText
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.lone_network import MIRROR_SECRET_FILE
from node.consortium.setup.settings import NodeSettings
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.reporting.inspection.replicas import count_replicas

_LAST_BACKUP_FILE: Final = "last-backup.json"  # in the data folder


class LastBackup(OutputModel):
    """The directory of a node's last backup, and the mirror that this backup can open."""

    directory: Path
    mirror: str | None


def find_mirror(settings: NodeSettings) -> Path | None:
    """Return the mirror that this host writes. A member's second host has no replica, and writes none."""
    return settings.mirror_folder if settings.standby is None or settings.standby.primary else None


def name_usable_mirror(settings: NodeSettings) -> str | None:
    """Return the mirror that a backup of these settings and keys could open."""
    return _name_mirror(settings) if (settings.keys_folder / MIRROR_SECRET_FILE).exists() else None


def record_backup(settings: NodeSettings, directory: Path) -> None:
    """Record a backup that has just been taken."""
    last = LastBackup(directory=directory.absolute(), mirror=name_usable_mirror(settings))
    write_private(settings.data_folder / _LAST_BACKUP_FILE, last.model_dump_json().encode())


def read_last_backup(data_folder: Path) -> LastBackup | None:
    """Read the record of the last backup; None without one."""
    try:
        return LastBackup.model_validate_json((data_folder / _LAST_BACKUP_FILE).read_bytes())
    except (OSError, ValidationError):
        return None


def list_mirror_findings(settings: NodeSettings, state: NetworkState) -> Iterator[CodedText]:
    """Yield the status findings about the mirror. Only a network from `init --alone` must have one."""
    last, network = read_last_backup(settings.data_folder), state.genesis
    is_second_host = settings.standby is not None and not settings.standby.primary
    if not is_second_host and (last.mirror if last else None) != _name_mirror(settings):
        yield CodedText("finding_mirror_backup")
    is_founder = not is_second_host and network.lone_founder == settings.sp and not network.institutions
    if is_founder and settings.mirror_folder is None and count_replicas(settings, state) == 1:
        yield CodedText("finding_no_mirror")


def _name_mirror(settings: NodeSettings) -> str | None:
    folder = find_mirror(settings)
    return os.path.normpath(folder) if folder else None  # without touching a mount that may hang
