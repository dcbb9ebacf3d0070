"""Apply members' announcements, and make this node's: its release, and the salt of a new generation."""

import os
import sqlite3
from zoneinfo import ZoneInfo

from adapters.clock import current_time
from node.consortium.network.act import InstalledContracts, encode_act
from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import SALT_BYTES, ActEntry, CapabilitiesEntry, RecordingEntry, SaltEntry
from node.pipeline.history.generations import find_salt, record_salt
from node.pipeline.publishing import capabilities
from node.pipeline.publishing.outbox import is_queued, queue_first, queue_public
from node.pipeline.publishing.suspension import list_outdated_nodes
from node.pipeline.publishing.upgrade_state import (
    FINAL,
    UpgradeState,
    announce_upgrade,
    begin_upgrade,
    find_last_open_day,
    is_final,
    read_upgrade,
    record_announcement,
)
from node.pipeline.settlement.records.due_messages import end_recording, find_recording_start, start_recording


class AnnouncementHandler:
    """Keeps the announcements current. Writer thread only.

    generation_start: the ledger's size when its present generation began; None in the first generation.
    is_due: something has changed that may call for an announcement.
    """

    def __init__(self, sp: str, state: NetworkState) -> None:
        self._sp, self._state = sp, state
        self.generation_start: int | None = None
        self.is_due = True
        self._queued_versions: tuple[str, ...] | None = None

    def apply(
        self,
        connection: sqlite3.Connection,
        sp: str,
        position: int,
        entry: RecordingEntry | CapabilitiesEntry | SaltEntry,
    ) -> None:
        """Apply an entry from a block of `sp`."""
        self.is_due = True
        if isinstance(entry, SaltEntry):
            record_salt(connection, position, entry)
        elif isinstance(entry, RecordingEntry):
            start_recording(connection, sp, position)
        else:
            record_announcement(connection, sp, position, entry, has_run=sp in self._state.installed)

    def announce(self, connection: sqlite3.Connection) -> None:
        """Queue what is missing. Call it only once the node has caught up with the ledger."""
        if not self.is_due or not self._state.is_member(self._sp):
            return
        self.is_due, others = False, [one.sp for one in self._state.now.nodes if one.sp != self._sp]
        upgrade = read_upgrade(connection, self._sp) or self._begin_upgrade(connection)
        announce_upgrade(connection, self._sp, upgrade, others)
        if self.generation_start is None or find_salt(connection, since=self.generation_start):
            return
        # An outdated release may skip the salt, and give its side of a trade another UTI.
        if not list_outdated_nodes(connection, self._state):
            queue_first(connection, SaltEntry(os.urandom(SALT_BYTES)))

    def _begin_upgrade(self, connection: sqlite3.Connection) -> UpgradeState:
        """Return the state of a node that runs this release for the first time, or again after going back."""
        names = capabilities.read_names(connection, self._sp)
        if names is None and self._sp not in self._state.installed:
            return FINAL  # a new node has no release to go back to
        today = current_time(ZoneInfo(self._state.genesis.time_zone)).date()
        return begin_upgrade(connection, self._sp, find_last_open_day(self._state.now, today))

    def announce_versions(self, connection: sqlite3.Connection, ids: tuple[str, ...]) -> None:
        """Queue the ids of this node's matching versions, unless they are announced or must wait."""
        installed = self._state.installed.get(self._sp)
        if ids in (installed, self._queued_versions) or not self._state.is_member(self._sp):
            return
        self.announce(connection)  # a new node's first act must not make it look like an upgraded one
        # Members vote for a version by these acts, and the earlier release could not match under a new one.
        if installed is not None and not is_final(connection, self._sp):
            return
        entry = ActEntry(encode_act(InstalledContracts(contracts=ids)))
        if not is_queued(connection, entry):
            queue_public(connection, entry)
            if installed is not None:  # the act voids the announcements, so they follow it at once
                queue_public(connection, FINAL.entry)
                if find_recording_start(connection, self._sp) is not None:
                    queue_public(connection, RecordingEntry())
        self._queued_versions = ids


def forget_announcements(connection: sqlite3.Connection, sp: str) -> None:
    """Void the announcements of a member that has changed its release, perhaps to an earlier one."""
    end_recording(connection, sp)
    capabilities.forget_capabilities(connection, sp)
