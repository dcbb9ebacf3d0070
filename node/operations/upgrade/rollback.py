"""Convert a store in place for the previous release, which then runs on without a restore."""

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing

from canonical.contracts import CONTRACTS
from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.settings import NodeSettings
from node.core.base.version import PREVIOUS_MATCHING, PREVIOUS_RELEASE
from node.core.store import outbox_table
from node.core.store.file import as_store_error, close_store, open_store
from node.core.store.reversal import PREVIOUS_VERSION, revert_tables
from node.core.store.store import STORE_FILE, StoreError, read_store
from node.core.store.write_lock import WriteLock
from node.pipeline.publishing.suspension import list_outdated_nodes


def roll_back(
    settings: NodeSettings, network: Network, list_settings_errors: Callable[[], list[str]]
) -> None:
    """Convert the store in one transaction, which is safe to interrupt.

    Raises SettingsError while the node runs, and StoreError with all obstacles; the store is then unchanged.
    """
    path = settings.data_folder / STORE_FILE
    with lock_data_folder(settings.data_folder), WriteLock(settings.data_folder):
        with closing(read_store(path, PREVIOUS_VERSION)) as connection:
            state = load_network_state(connection, network)
            obstacles = [*_iter_obstacles(connection, state, settings.sp), *list_settings_errors()]
        if obstacles:
            lines = [f"cannot go back to {PREVIOUS_RELEASE}, and nothing has been changed:", *obstacles]
            raise StoreError("\n".join(lines))
        with closing(open_store(path)) as connection:  # which checks that it is intact
            try:
                connection.execute("BEGIN IMMEDIATE")
                revert_tables(connection)
                connection.execute("COMMIT")
            except (OSError, sqlite3.Error) as error:
                raise as_store_error(path, "written", error) from error
            close_store(connection, path)


def _iter_obstacles(connection: sqlite3.Connection, state: NetworkState, sp: str) -> Iterator[str]:
    """Describe what the previous release would skip, lose or misread. Each release rewrites this."""
    names = list(CONTRACTS)
    known = names[: names.index(PREVIOUS_MATCHING) + 1]
    chosen = {one.contract.partition(":")[0] for one in state.contracts.all if one.contract}
    # Even after a vote back, it could neither replay that version's entries nor read its records.
    yield from (
        f"it lacks {name}, which this network has chosen" for name in sorted(chosen.difference(known))
    )
    outdated = set(list_outdated_nodes(connection, state)) - {sp}
    # It would publish a waiting withdrawal, and the other provider would take the instruction for live.
    for lei in sorted(lei for lei, kind in outbox_table.list_queues(connection) if kind == "dispatch"):
        firm = state.now.by_lei[lei]
        if others := sorted(outdated.intersection(one.sp for one in firm.delegations)):
            yield (
                f"instructions of {firm.name} wait for {' and '.join(others)}, whose release may skip their"
                " records: run this node until that upgrade is final"
            )
