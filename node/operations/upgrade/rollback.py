"""Convert a store in place for the previous release, which then runs on without a restore."""

import sqlite3
from collections.abc import Callable, Collection, Mapping
from contextlib import closing

from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.settings import NodeSettings
from node.core.store.file import as_store_error, close_store, open_store
from node.core.store.migrations import READABLE_VERSION
from node.core.store.reversal import PREVIOUS_RELEASE, PREVIOUS_VERSION, revert_tables
from node.core.store.store import STORE_FILE, StoreError, fetch_all, read_store
from node.core.store.write_lock import WriteLock
from node.operations.upgrade.rollback_limits import (
    iter_cautions,
    iter_obstacles,
    iter_unfinished,
    revert_rows,
)
from node.operations.upgrade.rollback_risks import Risk, UnguardedMessage, list_unguarded
from node.reporting.trade_index.file import INDEX_FILE, delete_index


def roll_back(
    settings: NodeSettings,
    network: Network,
    confirmed: Collection[str],
    list_settings_errors: Callable[[], list[str]],
) -> list[str]:
    """Convert the store, and return the lines that the operator must read before the previous release starts.

    confirmed: the references of the instructions that the operator already knows it may send.
    Raises SettingsError while the node runs, and StoreError with all obstacles; the store is then unchanged.
    """
    path = settings.data_folder / STORE_FILE
    with lock_data_folder(settings.data_folder), WriteLock(settings.data_folder):
        with closing(read_store(path, READABLE_VERSION)) as connection:
            is_migrated = fetch_all(connection, "PRAGMA user_version")[0][0] > PREVIOUS_VERSION
            state = load_network_state(connection, network)
            obstacles = [*iter_obstacles(connection, state, settings.sp), *iter_unfinished(connection)]
            obstacles += list_settings_errors()
            cautions = list(iter_cautions(connection, state, settings.sp))
        if obstacles:
            lines = [f"cannot go back to {PREVIOUS_RELEASE}, and nothing has been changed:", *obstacles]
            raise StoreError("\n".join(lines))
        unguarded = _convert(settings, state) if is_migrated else {}  # otherwise it has held nothing
    return [*cautions, *_describe_unguarded(unguarded, confirmed)]


def _convert(settings: NodeSettings, state: NetworkState) -> dict[str, UnguardedMessage]:
    """Convert the store in one transaction, which is safe to interrupt. Return `list_unguarded`."""
    path = settings.data_folder / STORE_FILE
    with closing(open_store(path)) as connection:  # which checks that it is intact
        try:
            connection.execute("BEGIN IMMEDIATE")
            unguarded = list_unguarded(connection, settings, state)
            connection.execute("ROLLBACK")

            # Any release builds the index again, and the previous one cannot read all that this one saves.
            delete_index(settings.data_folder / INDEX_FILE)
            connection.execute("BEGIN IMMEDIATE")
            revert_rows(connection)
            revert_tables(connection)
            connection.execute("COMMIT")
        except (OSError, sqlite3.Error) as error:
            raise as_store_error(path, "written", error) from error
        close_store(connection, path)
    return unguarded


def _describe_unguarded(unguarded: Mapping[str, UnguardedMessage], confirmed: Collection[str]) -> list[str]:
    lines = list[str]()
    for risk in Risk:
        own = (item for item in unguarded.items() if item[1].risk is risk and item[0] not in confirmed)
        if listed := [f"  {name}, {message.subject}" for name, message in own]:
            lines += (f"{risk}:", *listed)
    heading = f"{PREVIOUS_RELEASE} lacks some checks, and may send the following as soon as it runs."
    advice = "Tell the firms. To keep these back instead, start this release again."
    return [heading, *lines, advice] if lines else []
