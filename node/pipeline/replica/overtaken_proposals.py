"""Judge which pending changes of a firm's standing data were replaced, or have lapsed.

A proposal states the new value of each thing that it would change. It lapses once another change of one of
them is approved, since it would undo that. It is replaced once its author proposes all of them again. Only
pending proposals are judged, so a stored decision keeps its effect.
"""

import sqlite3
from collections.abc import Hashable, Iterable, Iterator, Sequence
from datetime import date
from typing import Final, NamedTuple

from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.guest import Guest
from node.consortium.network_state.state import NetworkState
from node.core.base.identity import is_same_person
from node.pipeline.clients.people_changes import PeopleChange
from node.pipeline.clients.people_records import PeopleStep
from node.pipeline.clients.table_answers import TABLE_ANSWERS, read_change
from node.pipeline.funds.records import Fund, FundChange
from node.pipeline.guests.records import GuestChange, list_fund_changes, list_guest_changes
from node.pipeline.ssis.ssi import (
    SsiChange,
    SsiStep,
    list_approved_since,
    list_pending_changes,
    locate_change,
)
from node.pipeline.trade_notes.endings import ProposalEnd, ProposalOutcome
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, iter_user_actions

ProposalRecord = UserAction | SsiChange | GuestChange | PeopleChange
"""A proposal of any kind, as it is stored."""
_Value = tuple[Hashable, date | str | None]
_QUEUED: Final = 2**63  # the place of an action that waits for the ledger


class _Step(NamedTuple):
    """A proposal or its approval, at a ledger position.

    values: each thing that it changes, with an SSI's first date or a record's changed field.
    """

    record: ProposalRecord
    position: int
    by: SsiStep | PeopleStep | UserAction
    values: frozenset[_Value]

    def end(self, kind: ProposalEnd) -> ProposalOutcome:
        """Return the end that this step causes."""
        return ProposalOutcome(kind, self.by.person, self.by.full_name, self.by.at)


def list_overtaken(
    connection: sqlite3.Connection, state: NetworkState, firm: str
) -> Iterator[tuple[ProposalRecord, ProposalOutcome]]:
    """Yield each pending change of SSIs, funds, guests or a link's answers that must not be approved."""
    ssis = [
        _describe_ssis(firm, one, locate_change(connection, one.id), one.proposed)
        for one in list_pending_changes(connection, firm)
    ]
    yield from _judge(ssis, _list_approvals(connection, firm, ssis))
    yield from _judge_guests(connection, state, firm)
    yield from _judge_table_answers(connection, firm)


def find_overtaking(
    connection: sqlite3.Connection, state: NetworkState, firm: str, name: str
) -> ProposalOutcome | None:
    """Return why a pending proposal must not be approved; None if it may be."""
    return next((ending for one, ending in list_overtaken(connection, state, firm) if one.id == name), None)


def _judge(
    pending: Sequence[_Step], approvals: Iterable[_Step]
) -> Iterator[tuple[ProposalRecord, ProposalOutcome]]:
    # An SSI goes on past its first date, so a change from any date concerns it.
    changed = [(one, {thing for thing, _ in one.values}) for one in approvals]
    for own in pending:
        things, author = {thing for thing, _ in own.values}, (own.by.person, own.by.full_name)
        replacing = (
            one.end(ProposalEnd.REPLACED)
            for one in pending
            if one.position > own.position and own.values and own.values <= one.values
            if is_same_person(author, (one.by.person, one.by.full_name))
        )
        overtaking = (
            one.end(ProposalEnd.OVERTAKEN)
            for one, others in changed
            if one.position > own.position and not things.isdisjoint(others)
        )
        if ending := next(replacing, None) or next(overtaking, None):
            yield own.record, ending


def _list_approvals(connection: sqlite3.Connection, lei: str, pending: Sequence[_Step]) -> list[_Step]:
    """List the approvals of a firm's or a guest's SSIs and funds since the first of some proposals."""
    if not pending:
        return []
    found = list_approved_since(connection, lei, min(one.position for one in pending))
    return [_describe_ssis(lei, change, position, decision) for change, position, decision in found]


def _describe_ssis(lei: str, change: SsiChange, position: int, by: SsiStep) -> _Step:
    values = _iter_values(lei, change.proposed.details, change.proposed.funds or ())
    return _Step(change, position, by, frozenset(values))


def _iter_values(
    lei: str, details: Iterable[StandingDetail], funds: Iterable[FundChange]
) -> Iterator[_Value]:
    yield from (((lei, one.keys), one.since) for one in details)
    for one in funds:
        # An approval stores the whole record, even if no field differs.
        for name in ("", *_list_changed_fields(one.fund, one.before)):
            yield (lei, one.fund.investor, one.fund.account), name


def _list_changed_fields(record: Fund | Guest, before: Fund | Guest | None) -> list[str]:
    names = type(record).model_fields
    return [name for name in names if before is None or getattr(before, name) != getattr(record, name)]


def _judge_guests(
    connection: sqlite3.Connection, state: NetworkState, sponsor: str
) -> Iterator[tuple[ProposalRecord, ProposalOutcome]]:
    """Judge guests' funds and SSIs like a firm's own. A proposal also has the record that its author saw."""
    pending, guests = list[_Step](), set[str]()
    for change in list_guest_changes(connection, sponsor, pending_only=True):
        updates = change.proposal.updates
        if stale := {one.guest.id for one in updates if state.guests.get(one.guest.id) != one.before}:
            approvers = (
                other.supporters[-1]
                for other in list_guest_changes(connection, sponsor)
                if other.state == "approved" and any(one.guest.id in stale for one in other.proposal.updates)
            )
            by = max(approvers, key=lambda one: one.at, default=change.proposal.by)
            yield change, ProposalOutcome(ProposalEnd.OVERTAKEN, by.person, by.full_name, by.at)
            continue
        values = set[_Value]()
        for one in updates:
            values.update(_iter_values(one.guest.id, one.details, list_fund_changes(state, one)))
            values.update((one.guest.id, name) for name in _list_changed_fields(one.guest, one.before))
        pending.append(_Step(change, change.position, change.proposal.by, frozenset(values)))
        guests |= {one.guest.id for one in updates if one.before}
    yield from _judge(pending, (one for lei in guests for one in _list_approvals(connection, lei, pending)))


def _judge_table_answers(
    connection: sqlite3.Connection, firm: str
) -> Iterator[tuple[ProposalRecord, ProposalOutcome]]:
    pending, approvals = dict[str, _Step](), list[_Step]()
    for action, position, *_ in iter_user_actions(connection, firm, trade=TABLE_ANSWERS):
        place = _QUEUED if position is None else position
        if action.did is UserActionKind.PROPOSED:
            change = read_change(action)
            values = frozenset(((change.layout, name), None) for name in change.answers)
            pending[action.id] = _Step(action, place, action, values)
        elif (step := pending.pop(action.about, None)) and action.did is UserActionKind.APPROVED:
            approvals.append(step._replace(position=place, by=action))
    return _judge([*pending.values()], approvals)
