"""Decide whether this node is suspended, because its network is older than this release supports.

A suspended node starts, replicates, matches, announces and votes. It stores its clients' input, and reads it
once the cause has ended. There are two causes:

- A node runs an outdated release, and would skip ledger records in silence. So the firms' entries also stay
  in the outbox, and with them every new message to a custodian.
- The matching version is too old for the messages that this release reads.

`suspended_backlog` guards the trades that the unread messages may concern.
"""

import sqlite3
from collections.abc import Iterator
from typing import Final

from adapters.messages import CodedText
from canonical.contracts import NEWEST, OLDEST_FOR_NEW_MESSAGES, takes_new_messages
from node.consortium.network_state.state import NetworkState
from node.core.base.version import PREVIOUS_RELEASE
from node.core.store.alarms import sync_alarms
from node.core.store.archive_table import count_entries
from node.pipeline.publishing.upgrade_state import runs_supported_release

SUSPENDED: Final = "suspended/"  # the prefix of the alarms' keys


def is_suspended(connection: sqlite3.Connection, state: NetworkState) -> bool:
    """Return whether the clients' input must stay unread."""
    return bool(list_outdated_nodes(connection, state) or _find_outdated_matching(connection, state))


def list_outdated_nodes(connection: sqlite3.Connection, state: NetworkState) -> list[str]:
    """List the nodes that lack something of the previous final release. One that has never run does not."""
    have_run = (one.sp for one in state.now.nodes if one.sp in state.installed)
    return [sp for sp in have_run if not runs_supported_release(connection, sp)]


def _find_outdated_matching(connection: sqlite3.Connection, state: NetworkState) -> str | None:
    """Name a version that is too old, and may decide the next message. A stop leaves the last one chosen."""
    size = count_entries(connection)
    chosen = [(one.since, one.contract) for one in state.contracts.all if one.contract is not None]
    current = [contract for since, contract in chosen if since <= size][-1]
    coming = (contract for since, contract in chosen if since > size)
    return next((one.partition(":")[0] for one in (current, *coming) if not takes_new_messages(one)), None)


def iter_causes(
    connection: sqlite3.Connection, state: NetworkState, sp: str
) -> Iterator[tuple[str, CodedText]]:
    """Yield name and text of each cause in the network that suspends node `sp`, or will after its upgrade."""
    if others := [one for one in list_outdated_nodes(connection, state) if one != sp]:
        yield "members", CodedText("alarm_outdated_nodes", nodes=", ".join(others), release=PREVIOUS_RELEASE)
    if version := _find_outdated_matching(connection, state):
        needed = {"oldest": OLDEST_FOR_NEW_MESSAGES, "newest": NEWEST, "release": PREVIOUS_RELEASE}
        yield "matching", CodedText("alarm_outdated_matching", version=version, **needed)


def update_suspension_alarms(connection: sqlite3.Connection, state: NetworkState, sp: str) -> None:
    """Raise an alarm for each cause, and end the others."""
    found = {f"{SUSPENDED}{name}": text for name, text in iter_causes(connection, state, sp)}
    sync_alarms(connection, SUSPENDED, found)
