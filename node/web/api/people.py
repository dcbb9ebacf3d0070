"""A firm's users and the pending changes to them: for the API, the page and the work queue."""

from collections.abc import Iterator
from datetime import datetime
from typing import Final, Literal

from adapters.clock import epoch_microseconds
from adapters.links.http.call import http_error
from node.consortium.network_state.ledger_time import from_microseconds, to_microseconds
from node.core.base.output_model import OutputModel
from node.pipeline.clients.people_changes import PeopleChange, list_people_changes
from node.pipeline.clients.people_records import PeopleAction, list_people_records
from node.pipeline.clients.permissions import PageRole
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.queue_models import QueueCause, QueuedProposal, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.web.api.actions import dispatch
from node.web.api.operation import ApiCall, operation
from node.web.api.parameters import NoParameters
from node.workflow.action_handlers.people_requests import PersonWanted
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.roster import Roster
from node.workflow.users.roster_entry import RosterEntry

PATH: Final = "/v1/people"
PAGE_PATH: Final = "/settings/people"
PEOPLE_ACTION: Final = "people"
BYTES_MAX: Final = 4 * 1024


class ListedPerson(OutputModel):
    """A user of the page. name: the login. managed: false if only the service provider can change them."""

    name: str
    full_name: str
    roles: tuple[PageRole, ...]
    status: Literal["active", "invited", "invitation_expired"]
    managed: bool


class ListedDeskUser(OutputModel):
    """One of your provider's staff who may work for you. name: the login."""

    name: str
    full_name: str
    roles: tuple[PageRole, ...]


class PendingPersonChange(OutputModel):
    """A change to the user `name` that awaits approval. approved_by: the administrators so far, of two."""

    id: str
    action: PeopleAction
    name: str
    full_name: str
    roles_before: tuple[PageRole, ...]
    roles: tuple[PageRole, ...]
    proposed_by: str
    at: datetime
    approved_by: tuple[str, ...]


class FirmPeople(OutputModel):
    """Your users of this service provider's page, and the changes that await approval.

    desk: the provider's staff to whom you have granted roles.
    """

    people: tuple[ListedPerson, ...]
    desk: tuple[ListedDeskUser, ...] = ()
    pending: tuple[PendingPersonChange, ...]


@operation(PATH)
async def list_people(call: ApiCall, _query: NoParameters) -> FirmPeople:
    """Your users of the page."""
    return await call.ask(
        lambda view: load_people(Roster(view.settings.data_folder), call.rights.institution)
    )


@operation(PATH, 202, bytes_max=BYTES_MAX, errors=(404, 409))
async def propose_person(call: ApiCall, body: PersonWanted) -> FirmPeople:
    """Propose a change to a user, for two administrators to approve; or end a desk user's access."""
    response = await dispatch(call, "propose people", body.model_dump(mode="json"))
    if cause := response.more.get("cause"):
        raise http_error(409, words(cause).en)
    if response.status is ActionStatus.FORBIDDEN:
        raise http_error(409, "nothing was proposed, as you may not change users: a guest asks its sponsor")
    return await call.ask(
        lambda view: load_people(Roster(view.settings.data_folder), call.rights.institution)
    )


def load_people(roster: Roster, lei: str) -> FirmPeople:
    """List a firm's users and its pending changes."""
    now = epoch_microseconds()
    return FirmPeople(
        people=tuple(_describe_person(one, lei, now) for one in roster.list_staff(lei)),
        desk=tuple(
            ListedDeskUser(name=one.name, full_name=one.full_name, roles=one.roles)
            for one in roster.list_grants(lei)
        ),
        pending=tuple(_describe_change(one) for one in roster.list_changes(lei) if one.is_open(now)),
    )


def _describe_person(entry: RosterEntry, lei: str, now: int) -> ListedPerson:
    person, invitation = entry.person, entry.invitation
    return ListedPerson(
        name=person.name,
        full_name=person.full_name,
        roles=tuple(role for role in PageRole if role in person.roles),
        status="active"
        if not invitation
        else "invited"
        if now < invitation.expires
        else "invitation_expired",
        managed=entry.is_managed_by(lei),
    )


def _describe_change(change: PeopleChange) -> PendingPersonChange:
    proposal = change.proposal
    return PendingPersonChange(
        id=change.id,
        action=proposal.action,
        name=proposal.name,
        full_name=proposal.full_name,
        roles_before=proposal.roles_before,
        roles=proposal.roles,
        proposed_by=proposal.by.full_name,
        at=from_microseconds(proposal.by.at),
        approved_by=tuple(one.full_name for one in change.approvals),
    )


def list_people_items(builder: QueueItemBuilder) -> Iterator[QueueItem]:
    """Yield a queue item for each change that awaits an administrator."""
    for change in list_people_changes(list_people_records(builder.view.connection, builder.institution)):
        if change.is_open(to_microseconds(builder.at)):
            proposal, last = change.proposal, (change.proposal.by, *change.approvals)[-1]
            what = words(f"people_change_{proposal.action}", person=proposal.full_name)
            yield builder.without_trade(
                from_microseconds(proposal.by.at),
                QueueCause.APPROVAL,
                key=f"proposal-{change.id}",
                reference=proposal.name,
                title=words("queue_proposed", person=proposal.by.full_name, act=what),
                step=words("people_waits"),
                link=PAGE_PATH,
                proposal=QueuedProposal(
                    id=change.id, act=PEOPLE_ACTION, person=last.person, full_name=last.full_name
                ),
            )
