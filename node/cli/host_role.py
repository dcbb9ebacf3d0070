"""Refuse a command on a standby, where its effect would be lost or would make the two hosts differ."""

from contextlib import closing
from pathlib import Path

from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import SettingsError, load_without_clients
from node.core.store.store import STORE_FILE, read_store
from node.pipeline.publishing.host_state import check_active


def refuse_on_standby(folder: Path) -> None:
    """Raise OnStandbyError if the node in a folder is a standby, whether or not it runs."""
    try:
        settings = load_without_clients(folder / NODE_FILE)
    except SettingsError:
        return  # a command that needs node.toml reports its errors itself
    if settings.standby is not None and (path := settings.data_folder / STORE_FILE).exists():
        with closing(read_store(path)) as connection:
            check_active(connection, settings.sp)
