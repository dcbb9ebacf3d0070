"""Derive the state of each change that a firm has proposed for its users. Pure.

A change needs two administrators. An API token counts as none, since either of them may hold it. The node
refuses a step by the user whom a change is about. The replay does not, because earlier releases took those.
The end of a desk user's access needs no approval.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from node.core.base.identity import build_desk_login, is_same_person
from node.pipeline.clients.people_records import (
    DESK_ACTIONS,
    AcceptedInvitation,
    PeopleAction,
    PeopleDecision,
    PeopleProposal,
    PeopleRecord,
    PeopleStep,
)
from node.pipeline.clients.permissions import PageRole

APPROVALS: Final = 2
PROPOSAL_MICROSECONDS: Final = 7 * 86_400 * 1_000_000
FIRM_ROLES: Final = (PageRole.LOOK, PageRole.ACT, PageRole.APPROVE, PageRole.ADMINISTER)
DESK_ROLES: Final = FIRM_ROLES[:-1]  # an administrator could grant further access
INVITING: Final = (PeopleAction.ADD, PeopleAction.RESET)


class ChangeState(StrEnum):
    """The state of a change. lapsed: its user, or an administrator who approved it, was changed first."""

    PENDING = "pending"
    DONE = "done"
    REJECTED = "rejected"
    LAPSED = "lapsed"


@dataclass(slots=True)
class PeopleChange:
    """A proposal with its decisions so far. password: the hash that the invited user has set."""

    id: str
    institution: str
    position: int
    proposal: PeopleProposal
    approvals: list[PeopleStep] = field(default_factory=list[PeopleStep])
    rejection: PeopleStep | None = None
    state: ChangeState = ChangeState.PENDING
    password: str | None = None

    def is_open(self, at: int) -> bool:
        """Return whether the change can still be approved. at: microseconds since 1970."""
        return self.state is ChangeState.PENDING and at - self.proposal.by.at < PROPOSAL_MICROSECONDS

    def is_approved_by(self, name: str, full_name: str) -> bool:
        """Return whether a person has already proposed or approved the change, under any login."""
        return any(is_same_person((name, full_name), (one.person, one.full_name)) for one in self.approvals)


@dataclass(slots=True)
class Removal:
    """A removed login. by: the step that completed it. added_again: when it was next given to a user."""

    name: str
    by: PeopleStep
    added_again: int | None = None


def list_removals(changes: Iterable[PeopleChange]) -> dict[str, list[Removal]]:
    """List the completed removals by firm."""
    removals = dict[str, list[Removal]]()
    for change in (one for one in changes if one.state is ChangeState.DONE):
        proposal, last = change.proposal, (change.proposal.by, *change.approvals)[-1]
        is_desk = proposal.action in DESK_ACTIONS
        name = build_desk_login(proposal.name, change.institution) if is_desk else proposal.name
        if proposal.action in (PeopleAction.REMOVE, PeopleAction.REVOKE):
            removals.setdefault(change.institution, []).append(Removal(name, last))
        elif proposal.action in (PeopleAction.ADD, PeopleAction.GRANT):
            for removal in (one for one in removals.get(change.institution, ()) if one.name == name):
                removal.added_again = removal.added_again or last.at
    return removals


def is_about(proposal: PeopleProposal, name: str, full_name: str) -> bool:
    """Return whether a change is about a person, under any login."""
    return is_same_person((name, full_name), (proposal.name, proposal.full_name))


def list_people_changes(records: Iterable[PeopleRecord]) -> list[PeopleChange]:
    """Replay records in ledger order. The changes of each user come in the order of their effect."""
    changes, pending = dict[str, PeopleChange](), dict[str, PeopleChange]()
    for record in records:
        content = record.content
        if isinstance(content, PeopleProposal):
            change = PeopleChange(record.id, record.institution, record.position, content)
            change.approvals += [content.by] if content.channel == "page" else []
            changes[record.id] = pending[record.id] = change
        elif (known := changes.get(content.about)) is not None and known.institution == record.institution:
            change = known
            _apply_step(change, content)
        else:
            continue
        if change.state is ChangeState.PENDING and _is_complete(change):
            change.state = ChangeState.DONE
            pending = {name: one for name, one in pending.items() if one.state is ChangeState.PENDING}
            for other in (one for one in pending.values() if _is_overtaken(one, change)):
                other.state = ChangeState.LAPSED
    return list(changes.values())


def _apply_step(change: PeopleChange, step: PeopleDecision | AcceptedInvitation) -> None:
    if isinstance(step, AcceptedInvitation):
        if change.state is ChangeState.DONE:
            change.password = change.password or step.password
    elif change.state is ChangeState.PENDING and not step.approves:
        change.state, change.rejection = ChangeState.REJECTED, step.by
    elif change.state is ChangeState.PENDING and not change.is_approved_by(step.by.person, step.by.full_name):
        change.approvals.append(step.by)


def _is_complete(change: PeopleChange) -> bool:
    channel, action = change.proposal.channel, change.proposal.action
    needs_no_approval = action is PeopleAction.REVOKE or (channel, action) in (
        ("operator", PeopleAction.REMOVE),
        ("signature", PeopleAction.GRANT),
    )
    return needs_no_approval or len(change.approvals) >= APPROVALS


def _is_overtaken(pending: PeopleChange, done: PeopleChange) -> bool:
    """Return whether a change that has taken effect ends a pending one."""
    proposal = done.proposal
    if proposal.action in DESK_ACTIONS and pending.institution != done.institution:
        return False  # each firm decides about a desk user by itself
    stays_trusted = proposal.action is PeopleAction.ROLES and PageRole.ADMINISTER in proposal.roles
    has_approved = any(one.person == proposal.name for one in pending.approvals)
    return pending.proposal.name == proposal.name or (has_approved and not stays_trusted)
