"""End the pending proposals of users whom a firm has removed from this provider.

The node rejects each of them on the ledger, in the name of the person who completed the removal. So it ends
at all of the firm's providers and in earlier releases, and the audit trail shows it.
"""

import json
import sqlite3
from collections.abc import Iterable
from typing import Any, Final

from adapters.clock import epoch_microseconds
from node.consortium.network_state.state import NetworkState
from node.core.store.store import fetch_all
from node.pipeline.clients.people_changes import Removal, list_people_changes, list_removals
from node.pipeline.clients.people_records import PeopleStep, list_people_records
from node.pipeline.guests.records import GuestDecision, build_guest_entry, list_guest_changes
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.replica.skipped_entries import load_entry
from node.pipeline.ssis.ssi import SsiDecision, build_ssi_entry, next_decision_number
from node.pipeline.trade_notes.user_action import (
    UserAction,
    UserActionKind,
    build_decision_id,
    queue_user_action,
)

_SSI_STEPS: Final = """SELECT step.proposal, position, content ->> 'person', content ->> 'at'
    FROM standing_index AS pending JOIN standing_index AS step USING (institution, proposal)
    JOIN standing_change ON standing_change.id = step.id
    WHERE pending.institution = ? AND pending.is_pending = 1 ORDER BY position"""
_ACTIONS: Final = """SELECT deed FROM deed WHERE institution IN (SELECT value FROM json_each(?))
    AND sp = ? AND position >= ? AND deed ->> 'did' = 'proposed' ORDER BY position"""


class RemovedUsers:
    """Rejects what removed users have proposed or endorsed here. Writer thread only."""

    def __init__(self, sp: str, state: NetworkState) -> None:
        self._sp, self._state = sp, state
        self._removals: dict[str, list[Removal]] | None = None  # by firm; None: they must be read again
        self._unchecked: int | None = 0  # the position from which proposals may be new
        self._rejected = set[str]()  # changes, which stay pending until the ledger has the rejection

    def note_people_record(self) -> None:
        """Check all proposals again."""
        self._removals, self._unchecked = None, 0

    def note_proposal(self, position: int) -> None:
        """Check a proposal: it may have been on its way to the ledger behind its author's removal."""
        self._unchecked = position if self._unchecked is None else min(self._unchecked, position)

    def end_proposals(self, connection: sqlite3.Connection) -> None:
        """Queue the rejections that are due. Call it only once the node has caught up with the ledger."""
        if self._unchecked is None:
            return
        if self._removals is None:
            self._removals = list_removals(list_people_changes(list_people_records(connection)))
        for lei in sorted(self._state.served_by(self._sp) & set(self._removals)):
            self._end_ssi_changes(connection, lei, self._removals[lei])
            self._end_guest_changes(connection, lei, self._removals[lei])
            firms = json.dumps([lei, *self._state.public.list_guests(lei)])  # its users enter guests' sides
            for (text,) in fetch_all(connection, _ACTIONS, firms, self._sp, self._unchecked):
                action = UserAction.model_validate_json(text)
                if by := _find_remover(self._removals[lei], action.person, action.at):
                    about = action.model_dump(include={"institution", "trade", "position", "offer", "act"})
                    about |= {"id": build_decision_id(action.id), "about": action.id}
                    queue_user_action(connection, UserAction(did=UserActionKind.TURNED_DOWN, **about, **by))
        self._unchecked = None

    def _end_guest_changes(self, connection: sqlite3.Connection, lei: str, removals: list[Removal]) -> None:
        for change in list_guest_changes(connection, lei, pending_only=True):
            for step in change.supporters if change.id not in self._rejected else ():
                if by := _find_remover(removals, step.person, step.at):
                    rejection = GuestDecision(by=PeopleStep(**by), about=change.id, approves=False)
                    queue_public(connection, build_guest_entry(self._state, self._sp, lei, rejection))
                    self._rejected.add(change.id)

    def _end_ssi_changes(self, connection: sqlite3.Connection, lei: str, removals: list[Removal]) -> None:
        for change, position, person, at in fetch_all(connection, _SSI_STEPS, lei):
            by = _find_remover(removals, person, at)
            if by and change not in self._rejected and load_entry(connection, position)[0].sp == self._sp:
                number = next_decision_number(connection, lei) + 1  # after a decision that is under way
                rejection = SsiDecision(about=change, approves=False, number=number, **by)
                queue_public(connection, build_ssi_entry(self._state, lei, rejection))
                self._rejected.add(change)


def _find_remover(removals: Iterable[Removal], person: str, at: int) -> dict[str, Any]:
    """Return the author and time of the rejection of a user's step; nothing if no removal ends it."""
    for one in removals:
        if one.name == person and (one.added_again is None or at < one.added_again):
            return {"person": one.by.person, "full_name": one.by.full_name, "at": epoch_microseconds()}
    return {}
