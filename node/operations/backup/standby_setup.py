"""Turn a folder that was just restored from a backup into a standby's."""

import re
from contextlib import closing
from pathlib import Path

from adapters.charsets import decode_text
from adapters.toml_text import parse_toml
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import SettingsError, load_settings
from node.consortium.setup.standby_settings import StandbySettings
from node.core.base.private_file import write_private
from node.core.store.store import STORE_FILE, close_store, open_store
from node.operations.backup.settings_copy import record_baseline
from node.operations.recovery.backup_start import restore_node_store
from node.pipeline.publishing.host_state import StandbyOrigin, begin_following
from node.reporting.inspection.possible_loss import LOSS_FILE

_SECTION = re.compile(r"^[ \t]*\[[ \t]*standby[ \t]*\].*?(?=^[ \t]*\[|\Z)", re.MULTILINE | re.DOTALL)


def check_host_name(node_file: bytes, own: StandbySettings) -> None:
    """Raise SettingsError if the backed up node.toml gives its host the standby's name."""
    if parse_toml(node_file).get("standby", {}).get("host") == own.host:
        raise SettingsError(f"the backup is of the host {own.host}: give the standby another name")


def make_standby(folder: Path, own: StandbySettings) -> int:
    """Write [standby] into node.toml and mark the store; return the last block that the store keeps.

    Raises SettingsError, StoreError.
    """
    _write_section(folder / NODE_FILE, own)
    settings = load_settings(folder / NODE_FILE)
    kept = restore_node_store(settings).backup_sequence or 0
    (settings.data_folder / LOSS_FILE).unlink(missing_ok=True)  # the active host has lost nothing
    record_baseline(settings)
    path = settings.data_folder / STORE_FILE
    with lock_data_folder(settings.data_folder), closing(open_store(path)) as connection:
        begin_following(connection, StandbyOrigin.COPY)
        close_store(connection, path)
    return kept


def _write_section(path: Path, own: StandbySettings) -> None:
    lines = ["[standby]", f'host = "{own.host}"', f"primary = {str(own.primary).lower()}"]
    if own.takeover_after_seconds is not None:
        lines.append(f"takeover_after_seconds = {own.takeover_after_seconds:g}")
    rest = _SECTION.sub("", decode_text(path.read_bytes())).rstrip()
    if "standby" in parse_toml(rest.encode()):
        raise SettingsError(f"{path}: write standby as a section [standby] on the active host, and back up")
    write_private(path, "\n".join([rest, "", *lines, ""]).encode())
