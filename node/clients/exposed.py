"""Clients in whose name strangers could log on: no new one is taken on.

What an earlier release served goes on after an upgrade. So the first start on its store notes these clients,
each with its address. From then on they alone are served so, until their files protect them.
"""

import json
import sqlite3
from collections.abc import Iterable
from pathlib import Path

from node.setup.settings import ClientSettings, SettingsError
from node.store.file import StoreOutdatedError
from node.store.store import STORE_FILE, keep_setting, read_store, setting, settings_matching

_NOTED = "exposed_clients"


class Exposed:
    """Those that go on. noted: None for the store of an earlier release, where all do."""

    def __init__(self, noted: frozenset[str] | None) -> None:
        self._noted = noted

    def fault(self, client: ClientSettings) -> str:
        """Why a client is not served; empty where it is."""
        is_noted = self._noted is None or _name_and_address(client) in self._noted
        return "" if is_noted else client.link.exposed


def exposed_in(connection: sqlite3.Connection) -> Exposed:
    """Those of a store that is open."""
    noted = setting(connection, _NOTED)
    if noted is not None:
        return Exposed(frozenset(json.loads(noted)))
    is_new = not settings_matching(connection, "*")
    return Exposed(frozenset() if is_new else None)


def exposed_at(data_folder: Path) -> Exposed:
    """Those of a node that may be running, or may never have run. Raises StoreError."""
    path = data_folder / STORE_FILE
    if not path.exists():
        return Exposed(frozenset())
    try:
        connection = read_store(path)
    except StoreOutdatedError:
        return Exposed(None)
    try:
        return exposed_in(connection)
    finally:
        connection.close()


def note_exposed(connection: sqlite3.Connection, clients: Iterable[ClientSettings]) -> None:
    """When the node starts, before anything else is in its store. Raises SettingsError for a new one."""
    here = [client for client in clients if client.link.exposed]
    before = exposed_in(connection)
    faults = [f"client {client.name}: {fault}" for client in here if (fault := before.fault(client))]
    if faults:
        raise SettingsError("\n".join(faults))
    keep_setting(connection, _NOTED, json.dumps(sorted(map(_name_and_address, here))))


def _name_and_address(client: ClientSettings) -> str:
    return f"{client.name} {client.link.listens}"
