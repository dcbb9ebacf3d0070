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

NO_MIRROR: Final = "no mirror"  # the key of its alarm
_LAST_BACKUP_FILE: Final = "last-backup.json"  # in the data folder


class LastBackup(OutputModel):
    """The directory of a node's last backup, and the mirror that this backup can open."""

    directory: Path
    mirror: str | None


def find_mirror(settings: NodeSettings) -> Path | None:
    """Return the mirror that this host writes. A member's second host has no replica, and writes none."""
    return None if _is_second_host(settings) else settings.mirror_folder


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


def list_mirror_findings(settings: NodeSettings) -> Iterator[CodedText]:
    """Yield the status finding if the last backup names another mirror than the settings."""
    last = read_last_backup(settings.data_folder)
    if not _is_second_host(settings) and (last.mirror if last else None) != _name_mirror(settings):
        yield CodedText("finding_mirror_backup")


def check_missing_mirror(settings: NodeSettings, state: NetworkState) -> dict[str, CodedText]:
    """Return the alarm, by its key, if this host has the only copy of a production ledger by oversight."""
    if settings.mirror_folder is not None or settings.no_mirror or _is_second_host(settings):
        return {}
    # A trial is founded with its firms, and a network from `init --alone` without any.
    is_founder = state.genesis.lone_founder == settings.sp and not state.genesis.institutions
    is_alone = is_founder and count_replicas(settings, state) == 1
    return {NO_MIRROR: CodedText("alarm_no_mirror")} if is_alone else {}


def _is_second_host(settings: NodeSettings) -> bool:
    return settings.standby is not None and not settings.standby.primary


def _name_mirror(settings: NodeSettings) -> str | None:
    folder = find_mirror(settings)
    return os.path.normpath(folder) if folder else None  # without touching a mount that may hang
