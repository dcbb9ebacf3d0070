"""A firm's guests and the pending changes to them: for the API, the page and the work queue."""

import json
from collections.abc import Iterator
from typing import Final
from urllib.parse import quote

from adapters.bounded_problem import build_problem
from adapters.links.http.call import http_error
from canonical.problems import Rule
from node.consortium.network.guest import Guest
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.base.output_model import OutputModel
from node.core.store.store import fetch_all
from node.pipeline.clients.staff import staff_name
from node.pipeline.guests.records import GuestChange, list_guest_changes
from node.pipeline.history.waiting_messages import list_institutions
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.dismissals import build_item_key
from node.reporting.breaks.base.queue_models import QueueCause, QueuedProposal, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue.unlinked_rejections import REJECTED_PATH
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.actions import dispatch
from node.web.api.operation import ApiCall, operation
from node.web.api.parameters import NoParameters
from node.workflow.action_handlers.guest_changes import GuestRequests, draft_guests
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.guest_users import split_login

PATH: Final = "/v1/guests"
PAGE_PATH: Final = "/settings/guests"
ACTING_PATH: Final = "/guests/{guest}"
"""Below this path of the page, a sponsor's user acts for a guest."""
BYTES_MAX: Final = 1024 * 1024
SPONSORS_CAUSES: Final = (QueueCause.APPROVAL, QueueCause.UPLOAD, QueueCause.REJECTED, QueueCause.WAITING)
"""The items of a guest's queue that its sponsor does not see from its own side of the trade."""
_WITH_PROPOSALS: Final = """
    SELECT value FROM json_each(?) WHERE EXISTS (
        SELECT 1 FROM deed AS own
        LEFT JOIN deed AS answer ON answer.institution = own.institution AND answer.id = 'answer:' || own.id
        WHERE own.institution = value AND own.id > 'propose:' AND own.id < 'propose;'
        AND answer.deed ->> 'did' IS NOT 'approved'
    ) OR ? || value IN (SELECT client FROM refused)
"""


class ListedGuest(OutputModel):
    """A guest. admitted: false until the network's members have voted for it."""

    guest: Guest
    admitted: bool


class PendingGuests(OutputModel):
    """A change that awaits approval on the page. names: of its guests."""

    id: str
    person: str
    names: tuple[str, ...]


class FirmGuests(OutputModel):
    """Your guests by name, and the changes that await approval."""

    guests: tuple[ListedGuest, ...]
    pending: tuple[PendingGuests, ...]


@operation(PATH)
async def list_guests(call: ApiCall, _query: NoParameters) -> FirmGuests:
    """Your guests: counterparties that have not joined the network."""
    return await call.ask(lambda view: load_guests(view, call.rights.institution))


@operation(PATH, 202, bytes_max=BYTES_MAX, errors=(404, 409))
async def propose_guests(call: ApiCall, body: GuestRequests) -> FirmGuests:
    """Add or change guests, with their funds and SSIs. Two people approve it on the page."""
    sponsor = call.rights.institution
    _, errors = await call.ask(lambda view: draft_guests(view, sponsor, body.guests))
    if errors:
        problems = [
            build_problem(
                field="guests" if at is None else f"guests.{at}.{name}",
                value="",
                rule=Rule.NOT_ALLOWED,
                text=text,
            )
            for at, name, text in errors
        ]
        raise http_error(400, "nothing was proposed: correct the problems", problems)
    answer = await dispatch(call, "propose guests", body.model_dump(mode="json", exclude_unset=True))
    if answer.status is not ActionStatus.PROPOSED:
        raise http_error(
            409, "nothing was proposed, as a guest or your rights have changed: fetch them again"
        )
    return await call.ask(lambda view: load_guests(view, sponsor))


def load_guests(view: StoreReader, sponsor: str) -> FirmGuests:
    """List a firm's guests and its pending changes."""
    served = view.network_state.served_by(view.settings.sp)
    guests = sorted(view.network_state.guests.of_sponsor(sponsor), key=lambda one: one.name.casefold())
    return FirmGuests(
        guests=tuple(ListedGuest(guest=one, admitted=one.id in served) for one in guests),
        pending=tuple(map(_describe_change, list_guest_changes(view.connection, sponsor, pending_only=True))),
    )


def _describe_change(change: GuestChange) -> PendingGuests:
    names = tuple(one.guest.name for one in change.proposal.updates)
    return PendingGuests(id=change.id, person=change.proposal.by.full_name, names=names)


def list_guest_change_items(builder: QueueItemBuilder) -> Iterator[QueueItem]:
    """Yield a queue item for each change of guests that awaits approval."""
    for change in list_guest_changes(builder.view.connection, builder.institution, pending_only=True):
        proposal, last = change.proposal, (change.decisions[-1] if change.decisions else change.proposal).by
        yield builder.without_trade(
            from_microseconds(proposal.by.at),
            QueueCause.APPROVAL,
            key=f"proposal-{change.id}",
            reference=proposal.updates[0].guest.name + (", …" if proposal.updates[1:] else ""),
            title=words("guests_proposed", person=proposal.by.full_name),
            step=words("advice_approval"),
            link=f"{PAGE_PATH}/change?id={change.id}",
            proposal=QueuedProposal(id=change.id, act="guests", person=last.person, full_name=last.full_name),
        )


def list_busy_guests(view: StoreReader, sponsor: str) -> list[Guest]:
    """List the guests whose queues can have an item for the sponsor, so that the others are not read."""
    if not (guests := view.network_state.guests.of_sponsor(sponsor)):
        return []
    rows = fetch_all(view.connection, _WITH_PROPOSALS, json.dumps([one.id for one in guests]), staff_name(""))
    busy = {row[0] for row in rows} | list_institutions(view.connection)
    busy |= {one.institution for one in view.settings.clients}
    return [one for one in guests if one.id in busy]


def show_to_sponsor(guest: Guest, item: QueueItem) -> QueueItem:
    """Turn an item of a guest's queue into one of its sponsor's, which opens the view for the guest."""
    place = f"/lists/{quote(item.proposal.id, safe='')}" if item.proposal else "/send"
    place = f"/trades/{item.trade.id}" if item.trade else place
    is_rejected = item.link is not None and item.link.startswith(REJECTED_PATH)
    link = ACTING_PATH.format(guest=guest.id) + (str(item.link) if is_rejected else place)
    key = build_item_key("guest", guest.id, item.dismissible or item.key)
    party = {"counterparty": guest.name, "counterparty_lei": guest.id}
    update = {
        "guest_trade": item.trade.model_copy(update=party) if item.trade and item.proposal else None,
        "rejected": item.rejected and item.rejected.model_copy(update=party),
        "key": key,
        "firm": guest.sponsor,
        "group": key,
        "title": words("guests_item", name=guest.name, title=item.title),
        "link": item.link if item.cause is QueueCause.WAITING else link,
        "dismissible": item.dismissible and key,
        "proposal": item.proposal
        and item.proposal.model_copy(update={"person": split_login(item.proposal.person)[0]}),
    }
    return item.model_copy(
        update=update | dict.fromkeys(("trade", "figure", "summary", "amount", "currency"))
    )
