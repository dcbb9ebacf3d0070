"""The audit trail's entries for changes to a firm's users, and for the passwords that invited users set."""

from collections.abc import Iterator
from typing import Final
from zoneinfo import ZoneInfo

from adapters.clock import epoch_microseconds
from node.consortium.network_state.ledger_time import from_microseconds
from node.pipeline.clients.people_changes import ChangeState, PeopleChange, list_people_changes
from node.pipeline.clients.people_records import AcceptedInvitation, PeopleStep, list_people_records
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.audit_trail.models import AuditChange, AuditEntry, AuditOutcome, AuditStep
from node.workflow.audit_trail.outcomes import explain_entry

_OUTCOMES: Final = {
    ChangeState.PENDING: AuditOutcome.EXPIRED,
    ChangeState.LAPSED: AuditOutcome.EXPIRED,
    ChangeState.DONE: AuditOutcome.DONE,
    ChangeState.REJECTED: AuditOutcome.REJECTED,
}


def list_people_entries(view: StoreReader, lei: str) -> Iterator[tuple[int, AuditEntry, list[PeopleStep]]]:
    """Yield each entry with its ledger position and the steps of all who took part, the latest first."""
    records, zone = list_people_records(view.connection, lei), view.zone
    changes = {one.id: one for one in list_people_changes(records)}
    passwords = {one.password for one in changes.values()}
    for record in reversed(records):
        content, position = record.content, record.position
        if (change := changes.get(record.id)) is not None:
            steps = [content.by, *change.approvals, *filter(None, (change.rejection,))]
            yield position, explain_entry(view, lei, change.id, _build_entry(change, zone)), steps
        elif isinstance(content, AcceptedInvitation) and content.password in passwords:
            by = build_step(content.by, zone, position)
            entry = AuditEntry(action="person_password", outcome=AuditOutcome.DONE, channel="page", by=by)
            yield position, entry, [content.by]


def _build_entry(change: PeopleChange, zone: ZoneInfo) -> AuditEntry:
    proposal, is_done = change.proposal, change.state is ChangeState.DONE
    login = f"{proposal.full_name} ({proposal.name})"
    values = {
        "person": (login if proposal.roles_before else "", login if proposal.roles else ""),
        "person_roles": (", ".join(proposal.roles_before), ", ".join(proposal.roles)),
    }
    if proposal.channel == "api" and change.approvals:
        values["person_first_approval"] = ("", change.approvals[0].full_name)
    is_open = change.is_open(epoch_microseconds())
    return AuditEntry(
        action=f"person_{proposal.action}",
        outcome=AuditOutcome.AWAITING_APPROVAL if is_open else _OUTCOMES[change.state],
        channel=proposal.channel if proposal.channel in ("page", "api") else None,
        by=build_step(proposal.by, zone, change.position),
        approved=build_step(change.approvals[-1], zone) if is_done and len(change.approvals) > 1 else None,
        rejected=build_step(change.rejection, zone) if change.rejection else None,
        changes=tuple(AuditChange(field=name, before=old, after=new) for name, (old, new) in values.items()),
    )


def build_step(step: PeopleStep, zone: ZoneInfo, position: int | None = None) -> AuditStep:
    """Describe one user's part in a change."""
    at = from_microseconds(step.at).astimezone(zone)
    return AuditStep(name=step.full_name, login=step.person, at=at, position=position)
