"""Reject new clients whose link would let strangers log on in their name.

Clients that an older release served keep working after an upgrade. The first start records them with their
addresses, and only those are served unprotected, until their settings protect them.
"""

import json
import sqlite3
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path

from node.consortium.setup.settings import ClientSettings, SettingsError
from node.core.store.file import connect_for_reading
from node.core.store.migrations import FIRST_VERSION
from node.core.store.store import STORE_FILE, read_setting, save_setting, settings_matching

_NOTED = "exposed_clients"


class ExposedClients:
    """The unprotected clients that may still be served. noted: None for an older store, allowing all."""

    def __init__(self, noted: frozenset[str] | None) -> None:
        self._noted = noted

    def fault(self, client: ClientSettings) -> str:
        """Return why a client is too exposed to be served; empty if it may be served."""
        is_noted = self._noted is None or _name_and_address(client) in self._noted
        return "" if is_noted else client.link.exposure_warning


def load_exposed_clients(connection: sqlite3.Connection) -> ExposedClients:
    """Load from an open store the unprotected clients that may still be served."""
    noted = read_setting(connection, _NOTED)
    if noted is not None:
        return ExposedClients(frozenset(json.loads(noted)))
    is_new = not settings_matching(connection, "*")
    return ExposedClients(frozenset() if is_new else None)


def read_exposed_clients(data_folder: Path) -> ExposedClients:
    """Read the allowed unprotected clients from a data folder, even a new one. Raises StoreError."""
    path = data_folder / STORE_FILE
    if not path.exists():
        return ExposedClients(frozenset())
    with closing(connect_for_reading(path, FIRST_VERSION)) as connection:
        return load_exposed_clients(connection)


def record_exposed_clients(connection: sqlite3.Connection, clients: Iterable[ClientSettings]) -> None:
    """Record the unprotected clients, first thing at start-up. Raises SettingsError for a new one."""
    here = [client for client in clients if client.link.exposure_warning]
    before = load_exposed_clients(connection)
    faults = [f"client {client.name}: {fault}" for client in here if (fault := before.fault(client))]
    if faults:
        raise SettingsError("\n".join(faults))
    save_setting(connection, _NOTED, json.dumps(sorted(map(_name_and_address, here))))


def _name_and_address(client: ClientSettings) -> str:
    return f"{client.name} {client.link.listen_address}"
