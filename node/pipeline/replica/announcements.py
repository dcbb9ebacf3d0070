"""Apply members' announcements, and make this node's: its capabilities, and the salt of a new generation."""

import os
import sqlite3

from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import SALT_BYTES, CapabilitiesEntry, RecordingEntry, SaltEntry
from node.pipeline.history.generations import find_salt, record_salt
from node.pipeline.publishing import capabilities
from node.pipeline.publishing.outbox import queue_first
from node.pipeline.settlement.due_messages import end_recording, start_recording


class AnnouncementHandler:
    """Keeps the announcements current. Writer thread only.

    generation_start: the ledger's size when its present generation began; None in the first generation.
    is_due: something has changed that may call for an announcement.
    """

    def __init__(self, sp: str, state: NetworkState) -> None:
        self._sp, self._state = sp, state
        self.generation_start: int | None = None
        self.is_due = True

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
            capabilities.record_capabilities(
                connection, sp, position, entry, has_run=sp in self._state.installed
            )

    def announce(self, connection: sqlite3.Connection) -> None:
        """Queue what is missing. Call it only once the node has caught up with the ledger."""
        if not self.is_due or not self._state.is_member(self._sp):
            return
        self.is_due, others = False, [one.sp for one in self._state.now.nodes if one.sp != self._sp]
        capabilities.announce_capabilities(connection, self._sp, others)
        if self.generation_start is None or find_salt(connection, since=self.generation_start):
            return
        # An earlier release would skip the salt, and give its side of a trade another UTI.
        if not capabilities.list_lacking(connection, capabilities.Capability.GENERATION_SALT, others):
            queue_first(connection, SaltEntry(os.urandom(SALT_BYTES)))


def forget_announcements(connection: sqlite3.Connection, sp: str) -> None:
    """Void the announcements of a member that has changed its release, perhaps to an earlier one."""
    end_recording(connection, sp)
    capabilities.forget_capabilities(connection, sp)
