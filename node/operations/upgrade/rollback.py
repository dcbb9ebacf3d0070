"""Convert a store in place for the previous release, which then runs on without a restore."""

import sqlite3
from collections.abc import Callable, Collection
from contextlib import closing
from pathlib import Path

from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import load_network_state
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.settings import NodeSettings
from node.core.store.file import as_store_error, close_store, open_store
from node.core.store.reversal import PREVIOUS_RELEASE, PREVIOUS_VERSION, revert_tables
from node.core.store.store import STORE_FILE, StoreError, fetch_all, read_store
from node.core.store.write_lock import WriteLock
from node.operations.upgrade.rollback_limits import iter_obstacles, list_unguarded, revert_rows


def roll_back(
    settings: NodeSettings,
    network: Network,
    confirmed: Collection[str],
    list_settings_errors: Callable[[], list[str]],
) -> None:
    """Convert the store. confirmed: the references of the instructions that the previous release may send.

    Raises SettingsError while the node runs, and StoreError with all obstacles; the store is then unchanged.
    """
    path = settings.data_folder / STORE_FILE
    with lock_data_folder(settings.data_folder), WriteLock(settings.data_folder):
        with closing(read_store(path, PREVIOUS_VERSION)) as connection:
            is_migrated = fetch_all(connection, "PRAGMA user_version")[0][0] > PREVIOUS_VERSION
            obstacles = list(iter_obstacles(connection, settings, load_network_state(connection, network)))
            obstacles += list_settings_errors()
            if is_migrated:  # otherwise this release has held nothing
                obstacles += _describe_unconfirmed(connection, confirmed)
        if obstacles:
            lines = [f"cannot go back to {PREVIOUS_RELEASE}, and nothing has been changed:", *obstacles]
            raise StoreError("\n".join(lines))
        if is_migrated:
            _convert(path)


def _describe_unconfirmed(connection: sqlite3.Connection, confirmed: Collection[str]) -> list[str]:
    unguarded = list_unguarded(connection)
    lines = [f"{reference}, {text}" for reference, text in unguarded.items() if reference not in confirmed]
    heading = (
        f"{PREVIOUS_RELEASE} may send or replace these instructions at once. Run the node until the firms"
        " have resolved them in their work queues, or confirm each with --confirm REFERENCE:"
    )
    return [heading, *lines] if lines else []


def _convert(path: Path) -> None:
    """Convert the store in one transaction, which is safe to interrupt."""
    with closing(open_store(path)) as connection:  # which checks that it is intact
        try:
            connection.execute("BEGIN IMMEDIATE")
            revert_rows(connection)
            revert_tables(connection)
            connection.execute("COMMIT")
        except sqlite3.Error as error:
            raise as_store_error(path, "written", error) from error
        close_store(connection, path)
