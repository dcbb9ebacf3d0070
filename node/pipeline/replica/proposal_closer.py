"""End pending proposals on the ledger: those that were overtaken, and those of users who were removed.

An end on the ledger holds at all of the firm's providers and in earlier releases, and the audit trail has it.
"""

import json
import sqlite3
from collections.abc import Iterable, Iterator
from typing import Final

from adapters.clock import epoch_microseconds
from node.consortium.network_state.state import NetworkState
from node.core.base.identity import CLIENT_LOGIN, FOR_GUEST, is_desk_login
from node.core.store.store import fetch_all
from node.pipeline.clients.people_changes import PeopleChange, Removal, list_people_changes, list_removals
from node.pipeline.clients.people_records import (
    PeopleDecision,
    PeopleStep,
    build_people_entry,
    list_people_records,
)
from node.pipeline.clients.table_answers import TABLE_ANSWERS
from node.pipeline.guests.records import GuestChange, GuestDecision, build_guest_entry, list_guest_changes
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.replica.overtaken_proposals import ProposalRecord, list_overtaken
from node.pipeline.replica.skipped_entries import load_entry
from node.pipeline.ssis.ssi import SsiChange, SsiDecision, build_ssi_entry, find_change, next_decision_number
from node.pipeline.trade_notes.endings import ProposalEnd, ProposalOutcome, build_end_record
from node.pipeline.trade_notes.user_action import UserAction, queue_user_action

_NODE: Final = "(node)"  # no user has this login
_SSI_STEPS: Final = """SELECT step.proposal, position, content ->> 'person', content ->> 'at'
    FROM standing_index AS pending JOIN standing_index AS step USING (institution, proposal)
    JOIN standing_change ON standing_change.id = step.id
    WHERE pending.institution = ? AND pending.is_pending = 1 ORDER BY position"""
_ACTIONS: Final = """SELECT deed FROM deed WHERE institution IN (SELECT value FROM json_each(?))
    AND sp = ? AND position >= ? AND deed ->> 'did' = 'proposed' ORDER BY position"""


class ProposalCloser:
    """Ends the proposals that can no longer be approved. Writer thread only."""

    def __init__(self, sp: str, state: NetworkState) -> None:
        self._sp, self._state = sp, state
        self._removals: dict[str, list[Removal]] | None = None  # by firm; None: they must be read again
        self._unchecked: int | None = 0  # the position from which proposals may be new
        self._judged = set[str]()  # the firms whose standing data has had no step since
        self._ended = set[
            tuple[str, str]
        ]()  # proposals by firm; they stay pending until the ledger has their end

    def note_people_record(self) -> None:
        """Check all proposals again."""
        self._removals, self._unchecked = None, 0

    def note_change(self, firm: str, position: int) -> None:
        """Check a firm's proposals about standing data, after a step of one of them."""
        self._judged.discard(firm)
        self._note_position(position)

    def note_action(self, action: UserAction, position: int) -> None:
        """Check a user action: it may have been on its way to the ledger behind its author's removal."""
        if action.trade == TABLE_ANSWERS:
            self._judged.discard(action.institution)
        self._note_position(position)

    def _note_position(self, position: int) -> None:
        self._unchecked = position if self._unchecked is None else min(self._unchecked, position)

    def end_proposals(self, connection: sqlite3.Connection) -> None:
        """Queue the ends that are due. Call it only once the node has caught up with the ledger."""
        if self._unchecked is None:
            return
        if self._removals is None:
            self._removals = list_removals(list_people_changes(list_people_records(connection)))
        served = self._state.served_by(self._sp)
        for lei in sorted(one for one in served if one not in self._judged or one in self._removals):
            due = [*list_overtaken(connection, self._state, lei)] if lei not in self._judged else []
            if removals := self._removals.get(lei):
                due += self._list_orphaned(connection, lei, removals)
            for record, ending in due:
                if (lei, record.id) not in self._ended:
                    queue_ending(connection, self._state, self._sp, lei, record, ending)
                    self._ended.add((lei, record.id))
            self._judged.add(lei)
        self._unchecked = None

    def _list_orphaned(
        self, connection: sqlite3.Connection, lei: str, removals: list[Removal]
    ) -> Iterator[tuple[ProposalRecord, ProposalOutcome]]:
        """Yield what removed users have proposed or endorsed at this provider."""
        for name, position, person, at in fetch_all(connection, _SSI_STEPS, lei):
            ending = _find_removal(removals, person, at)
            is_due = ending and load_entry(connection, position)[0].sp == self._sp
            if ending and is_due and (ssis := find_change(connection, lei, name)):
                yield ssis, ending
        for change in list_guest_changes(connection, lei, pending_only=True):
            for step in change.supporters:
                if ending := _find_removal(removals, step.person, step.at):
                    yield change, ending
        firms = json.dumps([lei, *self._state.public.list_guests(lei)])  # its users enter guests' sides
        for (text,) in fetch_all(connection, _ACTIONS, firms, self._sp, self._unchecked):
            action = UserAction.model_validate_json(text)
            if ending := _find_removal(removals, action.person, action.at):
                yield action, ending


def queue_ending(
    connection: sqlite3.Connection,
    state: NetworkState,
    sp: str,
    firm: str,
    record: ProposalRecord,
    ending: ProposalOutcome,
) -> None:
    """End a pending proposal of any kind without effect. A decision that is under way comes first."""
    if isinstance(record, UserAction):
        queue_user_action(connection, build_end_record(record.institution, record.id, ending, record))
        return
    queue_user_action(connection, build_end_record(firm, record.id, ending))
    # The node rejects the change itself: every release ignores an author's decision on their own SSIs.
    by = PeopleStep(person=_NODE, full_name=f"({ending.kind})", at=epoch_microseconds())
    match record:
        case SsiChange():
            number, step = next_decision_number(connection, firm) + 1, by.model_dump(exclude={"code"})
            rejection = SsiDecision(about=record.id, approves=False, number=number, **step)
            entry = build_ssi_entry(state, firm, rejection)
        case GuestChange():
            entry = build_guest_entry(state, sp, firm, GuestDecision(by=by, about=record.id, approves=False))
        case PeopleChange():
            entry = build_people_entry(
                state, sp, firm, PeopleDecision(by=by, about=record.id, approves=False)
            )
    queue_public(connection, entry)


def _find_removal(removals: Iterable[Removal], person: str, at: int) -> ProposalOutcome | None:
    """Return the end of a user's step, if a removal ends it."""
    # A step for a guest, or by a desk user's token, is that user's own.
    login = (person.removeprefix(CLIENT_LOGIN) if is_desk_login(person) else person).partition(FOR_GUEST)[0]
    for one in removals:
        if one.name == login and (one.added_again is None or at < one.added_again):
            return ProposalOutcome(
                ProposalEnd.AUTHOR_REMOVED, one.by.person, one.by.full_name, epoch_microseconds()
            )
    return None
