"""The audit trail of guests: the changes to their records, and who sent their side of a trade."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Final

from adapters.messages import render
from canonical.result import Rejection
from node.consortium.network.guest import Guest, format_codes
from node.core.base.identity import CLIENT_LOGIN
from node.core.base.output_model import OutputModel
from node.core.store.archived_days import skip_if_unreadable
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.clients.staff import staff_name
from node.pipeline.funds.records import FundChange
from node.pipeline.guests.records import GuestChange, list_guest_changes
from node.pipeline.guests.updates import GuestUpdate
from node.pipeline.trade_view.trade_ids import find_parties
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_trace import list_trade_messages
from node.workflow.action_handlers.action_messages import find_authors
from node.workflow.audit_trail.changes import compare_details, compare_fund
from node.workflow.audit_trail.models import AuditChange, AuditEntry, AuditOutcome
from node.workflow.audit_trail.outcomes import explain_entry
from node.workflow.audit_trail.people import build_step
from node.workflow.users.guest_users import GuestOrigin, is_entered

_OUTCOMES: Final = {
    "pending": AuditOutcome.AWAITING_APPROVAL,
    "approved": AuditOutcome.DONE,
    "rejected": AuditOutcome.REJECTED,
    "outdated": AuditOutcome.EXPIRED,
}


class GuestSource(OutputModel):
    """The source of a guest's messages. The guest has signed none: its sponsor's provider signs for it.

    origin: "entered" by the sponsor's staff, sent by the guest's user after a mailed "link", or a "file" or
    message from its system.
    """

    origin: GuestOrigin
    person: str = ""
    approver: str = ""


def find_guest(view: StoreReader, trade: str) -> Guest | None:
    """Return the party of a trade that is a guest."""
    parties = find_parties(view.connection, trade) if view.network_state.now.sponsors else None
    return next(filter(None, map(view.network_state.guests.get, parties or ())), None)


def list_guest_sources(view: StoreReader, trade: str) -> tuple[GuestSource, ...] | None:
    """List who sent the guest's messages about a trade, in order; None for a trade between members."""
    if (guest := find_guest(view, trade)) is None:
        return None
    found: tuple[GuestSource, ...] = (GuestSource(origin="unknown"),)
    with skip_if_unreadable(view.connection):
        found = _list_sources(view, guest, trade)
    return found  # noqa: RET504 - the block may end early


def describe_guest_side(view: StoreReader, rights: AccessRights, trade: str, language: str) -> str:
    """Say who sent and who signed a guest's side; empty between members. Third parties get no names."""
    if (sources := list_guest_sources(view, trade)) is None:
        return ""
    sentences = describe_sources(sources, language, with_people=rights.copy_scope is None)
    return " ".join([*sentences, render(language, "guests_signed", provider=view.settings.sp)])


def describe_sources(sources: Iterable[GuestSource], language: str, *, with_people: bool) -> list[str]:
    """Return a sentence for each distinct source of a guest's messages."""
    say, sentences = partial(render, language), list[str]()
    for one in sources:
        people = (
            say("guests_people", person=one.person, approver=one.approver) if one.approver else one.person
        )
        code = "guests_source_by" if people and with_people else "guests_source"
        sentences.append(say(code, origin=say(f"guests_origin_{one.origin}"), people=people))
    return list(dict.fromkeys(sentences))


def _list_sources(view: StoreReader, guest: Guest, trade: str) -> tuple[GuestSource, ...]:
    sent = [
        (one.place.position, one.canonical, {arrival.client for arrival in one.arrivals})
        for one in list_trade_messages(view, trade)
        if one.place
        and one.canonical
        and one.canonical.sender == guest.id
        and not isinstance(one.entry, Rejection)
    ]
    authors = find_authors(view.connection, guest.id, trade, [one[:2] for one in sent])
    found = list[GuestSource]()
    for position, _, clients in sent:
        if position in authors:
            action, approval = authors[position]
            approver = approval.full_name if approval else ""
            found.append(
                GuestSource(origin=read_origin(action.person), person=action.full_name, approver=approver)
            )
        else:
            found.append(GuestSource(origin="file" if clients - {staff_name(guest.id)} else "unknown"))
    return tuple(dict.fromkeys(found))


def read_origin(login: str) -> GuestOrigin:
    """Return the origin of an action that this login has taken for a guest."""
    return "entered" if is_entered(login) else "file" if login.startswith(CLIENT_LOGIN) else "link"


def list_guest_entries(view: StoreReader, sponsor: str) -> Iterator[tuple[GuestChange, AuditEntry]]:
    """Yield each change of a sponsor's guests with its entry, the decided ones first."""
    earlier = defaultdict[str, list[GuestUpdate]](list)
    changes = list_guest_changes(view.connection, sponsor)
    for change in sorted(
        changes, key=lambda one: (one.state == "pending", [step.by.at for step in one.decisions[-1:]])
    ):
        proposal, steps = change.proposal, [build_step(one.by, view.zone) for one in change.decisions]
        values = [row for one in proposal.updates for row in _compare(one, earlier[one.guest.id])]
        if proposal.channel == "api" and steps and change.decisions[0].approves:
            values.append(AuditChange(field="ssi_first_approver", before="", after=steps[0].name))
        entry = AuditEntry(
            action="guests",
            outcome=_OUTCOMES[change.state],
            channel=proposal.channel,
            by=build_step(proposal.by, view.zone, change.position),
            approved=steps[-1] if change.state == "approved" else None,
            rejected=steps[-1] if change.state == "rejected" else None,
            changes=tuple(values),
        )
        yield change, explain_entry(view, sponsor, change.id, entry)
        for one in proposal.updates if change.state == "approved" else ():
            earlier[one.guest.id].append(one)


def _compare(update: GuestUpdate, earlier: list[GuestUpdate]) -> Iterator[AuditChange]:
    before = format_guest(update.before) if update.before else {}
    funds = {fund.account: fund for one in earlier for fund in one.funds}
    rows = [
        AuditChange(field=f"guests_{name}", before=before.get(name, ""), after=text)
        for name, text in format_guest(update.guest).items()
        if text != before.get(name, "")
    ]
    for fund in update.funds:
        rows += compare_fund(FundChange(fund=fund, before=funds.get(fund.account)))
    rows += compare_details(update.details, (ssi for one in earlier for ssi in one.details))
    return (
        one.model_copy(update={"reference": f"{update.guest.name} {one.reference}".strip()}) for one in rows
    )


def format_guest(guest: Guest) -> dict[str, str]:
    """Return a guest's record as the fields of its form."""
    successor = guest.successor
    return {
        "name": guest.name,
        "lei": guest.lei or "",
        "bic": guest.bic or "",
        "codes": format_codes(guest.codes, guest.sponsor),
        "receipt_figures": "✓" if guest.receipt_figures else "",
        "closed": "✓" if guest.closed else "",
        "addresses": ", ".join(guest.addresses),
        "successor": successor.lei if successor else "",
        "successor_date": successor.from_trade_date.isoformat() if successor else "",
        "successor_key": (successor and successor.identity_key) or "",
    }
