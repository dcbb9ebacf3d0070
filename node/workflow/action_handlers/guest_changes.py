"""Handlers that add and change a firm's guests: one user proposes, and another approves.

"propose guests": {"guests": [GuestRequest, ...]}
"answer guests": {"change": its id, "approves": true or false, "words": the reason for a rejection}
"""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from functools import partial
from typing import Annotated, Any, Final, NamedTuple

from pydantic import Field, ValidationError

from adapters.clock import epoch_microseconds
from adapters.messages import CodedText
from canonical.identifiers import Bic, FundAccount, Lei, LocalCode
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.guest import GUESTS_MAX, Guest, Successor, new_guest_id
from node.consortium.network.network_file import Name
from node.consortium.setup.addresses import MailAddress
from node.core.base.output_model import OutputModel
from node.core.ledger.entry import DocumentEntry
from node.pipeline.clients.people_records import PeopleStep
from node.pipeline.clients.permissions import Permission
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import Fund, fold_code
from node.pipeline.guests.checks import check_sponsor, check_updates
from node.pipeline.guests.records import (
    GuestDecision,
    GuestProposal,
    build_guest_entry,
    find_guest_change,
    list_fund_changes,
    list_guest_changes,
)
from node.pipeline.guests.updates import GuestUpdate, split_updates
from node.pipeline.preview.previewer import PlannedChange
from node.pipeline.preview.standing_approval import StandingChange
from node.pipeline.ssis.ssi import find_ssis
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.change_impact import ChangeScope, find_impact
from node.workflow.action_handlers.fund_changes import Aliases
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.action_handlers.ssi_changes import has_ended, may_change, write_decision, write_document
from node.workflow.users.user import User

_OF_RECORD: Final = frozenset(
    {"name", "lei", "bic", "codes", "addresses", "successor", "closed", "receipt_figures"}
)


class GuestFund(OutputModel):
    """A fund of a guest. last_trade_date: closes it for later trades."""

    account: FundAccount
    name: Name = ""
    aliases: Aliases = ()
    last_trade_date: date | None = None


class GuestRequest(OutputModel):
    """A new guest, or a change of the one whose id, LEI, BIC or code is `id`. Omitted fields stay.

    A guest needs a name, and a code, an LEI or a BIC. codes: for your own, give your LEI as the issuer.
    addresses: of its users. funds, ssis: to add or replace. successor: the member that it has become.
    closed: true signs its users out and rejects new trades.
    receipt_figures: true attaches amounts and accounts to the receipts that it is mailed.
    """

    id: Annotated[str, Field(max_length=34)] | None = None
    name: Name = ""
    lei: Lei | None = None
    bic: Bic | None = None
    codes: tuple[LocalCode, ...] = ()
    addresses: tuple[MailAddress, ...] = ()
    funds: tuple[GuestFund, ...] = ()
    ssis: tuple[StandingDetail, ...] = ()
    successor: Successor | None = None
    closed: bool | None = None
    receipt_figures: bool | None = None


class GuestRequests(OutputModel):
    """The guests to add or change."""

    guests: Annotated[tuple[GuestRequest, ...], Field(min_length=1, max_length=GUESTS_MAX)]


class GuestDraft(NamedTuple):
    """The updates that requests stand for. errors: the request's index or None, the field, and the text."""

    updates: Sequence[GuestUpdate]
    errors: Sequence[tuple[int | None, str, CodedText]]


async def handle_guest_proposal(
    tools: HandlerContext, person: User, what: Mapping[str, Any]
) -> ActionResponse:
    """Propose guests, in as many changes as they need. The caller has shown any errors."""
    if not may_change(person, Permission.ACT):
        return ActionResponse(ActionStatus.FORBIDDEN)

    def draft() -> GuestDraft:
        with tools.view() as view:
            return draft_guests(view, person.rights.institution, GuestRequests.model_validate(what).guests)

    updates, errors = await asyncio.to_thread(draft)
    if errors:
        return ActionResponse(ActionStatus.CHANGED)
    for some in split_updates(updates):
        proposal = GuestProposal(
            by=_sign(person), channel="api" if person.is_client else "page", updates=tuple(some)
        )
        if (status := await _propose(tools, person, proposal)) is not ActionStatus.PROPOSED:
            return ActionResponse(status)
    return ActionResponse(ActionStatus.PROPOSED)


async def _propose(tools: HandlerContext, person: User, proposal: GuestProposal) -> ActionStatus:
    sponsor = person.rights.institution

    def find(view: StoreReader) -> ActionStatus | None:
        pending = list_guest_changes(view.connection, sponsor, pending_only=True)
        return (
            ActionStatus.PROPOSED
            if any(one.proposal.updates == proposal.updates for one in pending)
            else None
        )

    def build(view: StoreReader) -> DocumentEntry | ActionStatus:
        return find(view) or build_guest_entry(view.network_state, view.settings.sp, sponsor, proposal)

    return await write_document(tools, person, build, find)


async def handle_guest_approval(
    tools: HandlerContext, person: User, what: Mapping[str, Any]
) -> ActionResponse:
    """Approve or reject a change. PROPOSED means that it needs a further approval."""
    if not may_change(person, Permission.APPROVE):
        return ActionResponse(ActionStatus.FORBIDDEN)
    sponsor = person.rights.institution
    decision = GuestDecision(by=_sign(person), about=str(what["change"]), approves=bool(what["approves"]))

    def build(view: StoreReader) -> DocumentEntry | ActionStatus:
        change = find_guest_change(view.connection, sponsor, decision.about)
        if change is None or change.state != "pending":
            return ActionStatus.CHANGED
        if change.is_by(person.name, person.full_name):
            return ActionStatus.FORBIDDEN
        if decision.approves and (
            has_ended(view, sponsor, change.id) or list_errors(view, sponsor, change.proposal.updates)
        ):
            return ActionStatus.CHANGED
        return build_guest_entry(view.network_state, view.settings.sp, sponsor, decision)

    def find(view: StoreReader) -> ActionStatus | None:
        change = find_guest_change(view.connection, sponsor, decision.about)
        assert change is not None, "it was found before the decision"
        if change.state == "pending":
            return ActionStatus.PROPOSED if decision in change.decisions else None
        is_own = decision in change.decisions and change.state != "outdated"
        return ActionStatus.DONE if is_own else ActionStatus.CHANGED

    return ActionResponse(await write_decision(tools, person, what, build, find, plan=plan_guest_approval))


def plan_guest_approval(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> PlannedChange | None:
    """Return the SSIs and funds that an approval would change. A new guest has no trades to affect."""
    with tools.view() as view:
        change = find_guest_change(view.connection, person.rights.institution, str(what["change"]))
        if change is None or change.state != "pending" or not what["approves"]:
            return None
        found = tuple(
            StandingChange(one.guest.id, one.details, list_fund_changes(view.network_state, one))
            for one in change.proposal.updates
            if (one.details or one.funds) and one.guest.id in view.network_state.public.by_lei
        )
    return PlannedChange(of_guests=found, is_proposed=True) if found else None


def _sign(person: User) -> PeopleStep:
    return PeopleStep(person=person.name, full_name=person.full_name, at=epoch_microseconds())


def draft_guests(view: StoreReader, sponsor: str, requests: Sequence[GuestRequest]) -> GuestDraft:
    """Merge requests into the sponsor's records, and validate the result. Unchanged guests are left out."""
    known = _index_guests(view, sponsor)
    proposed_ids = _list_proposed_ids(view, sponsor, known)
    updates, errors = list[GuestUpdate](), list[tuple[int | None, str, CodedText]]()
    for at, request in enumerate(requests):
        before = known.get(request.id or "")
        # A mistyped id must not add a guest.
        if request.id and before is None:
            errors.append((at, "id", CodedText("guests_wrong_id")))
            continue
        new = {"id": _choose_id(sponsor, request, proposed_ids), "sponsor": sponsor}
        stated = _dump_stated(view, sponsor, request)
        try:
            guest = Guest.model_validate((before.model_dump() if before else new) | stated)
            funds = tuple(_merge_funds(view, guest, request.funds))
            details = tuple(filter(partial(_is_new_ssi, view, guest), request.ssis))
            updates.append(GuestUpdate(guest=guest, before=before, funds=funds, details=details))
        except ValidationError as error:
            errors += [(at, name, CodedText(f"guests_wrong_{name}")) for name in list_wrong_fields(error)]
        # Of two SSIs for the same trades from the same day, either could be meant.
        if len({(ssi.keys, ssi.since) for ssi in request.ssis}) < len(request.ssis):
            errors.append((at, "ssis", CodedText("guests_ssi_twice")))

    # These checks number their errors by update, so they wait until every request has given an update.
    if not errors:
        errors = list_errors(view, sponsor, updates)
    changed = [
        update for update in updates if update.guest != update.before or update.funds or update.details
    ]
    if not errors and not changed:
        return GuestDraft(changed, [(None, "", CodedText("guests_unchanged"))])
    return GuestDraft(changed, errors)


def _index_guests(view: StoreReader, sponsor: str) -> dict[str, Guest]:
    """Return a sponsor's guests under every identifier by which a request may name them."""
    return {
        code: guest
        for guest in view.network_state.guests.of_sponsor(sponsor)
        for code in (guest.id, guest.lei, guest.bic, guest.code, *guest.own_codes)
        if code
    }


def _list_proposed_ids(view: StoreReader, sponsor: str, known: Mapping[str, Guest]) -> dict[str, str]:
    """Return the ids of the new guests that wait for approval, by code."""
    return {
        update.guest.code: update.guest.id
        for change in list_guest_changes(view.connection, sponsor, pending_only=True)
        for update in change.proposal.updates
        if update.guest.id not in known
    }


def _choose_id(sponsor: str, request: GuestRequest, proposed_ids: Mapping[str, str]) -> str:
    """Return the id for a new guest. A repeated request gets the same id, and so is the same proposal."""
    code = request.lei or request.bic or next((local.code for local in request.codes), "")
    return proposed_ids.get(code) or new_guest_id(sponsor)


def _dump_stated(view: StoreReader, sponsor: str, request: GuestRequest) -> dict[str, Any]:
    """Return the stated fields of the record. An issuer that names the sponsor becomes its LEI."""
    stated = request.model_dump(include=set(request.model_fields_set & _OF_RECORD))
    firm = view.network_state.public.by_lei[sponsor]
    names = {fold_code(one) for name in (firm.bic or "", *firm.names) for one in (name, *name.split()[:1])}
    for code in stated.get("codes", ()):
        if fold_code(code["issuer"]) in names:
            code["issuer"] = sponsor
    return {name: None if value is False else value for name, value in stated.items()}


def list_wrong_fields(error: ValidationError) -> list[str]:
    """Name the invalid fields of a guest. An error of the whole is that it has no identifier."""
    names = (str(one["loc"][0]) if one["loc"] else "codes" for one in error.errors())
    return list(dict.fromkeys(name if name in _OF_RECORD else "funds" for name in names))


def list_errors(
    view: StoreReader, sponsor: str, updates: Sequence[GuestUpdate]
) -> list[tuple[int | None, str, CodedText]]:
    """List why a sponsor cannot make these updates now."""
    if obstacle := check_sponsor(view.settings, view.network_state, sponsor):
        return [(None, "", obstacle)]
    split = ((at, "successor", text) for at, one in enumerate(updates) for text in _check_dates(view, one))
    codes = (
        (at, "codes", CodedText("guests_not_other_code"))
        for at, one in enumerate(updates)
        if any(code.issuer.lower() in ("bic", "lei") for code in one.guest.codes)
    )
    names = (
        (at, "name", CodedText("guests_no_latin_name"))
        for at, one in enumerate(updates)
        if not (one.guest.lei or one.guest.bic or one.guest.latin_name)
    )
    return [*check_updates(view.network_state, sponsor, updates), *split, *codes, *names]


def _check_dates(view: StoreReader, update: GuestUpdate) -> Iterator[CodedText]:
    """Yield an error if the guest or its successor would lose a date on which it has trades under way."""
    guest, before = update.guest, update.before
    if before is None or before.successor == guest.successor:
        return
    for firm in (guest.id, *([before.successor.lei] if before.successor else [])):
        trades, instructions = find_impact(view, ChangeScope(parties={firm}), guest.sponsor)
        days = {one.trade_date for one in trades} | {one.instruction.terms.trade_date for one in instructions}
        if any(before.get_firm(day) == firm != guest.get_firm(day) for day in days):
            yield CodedText("sponsor_successor_date" if firm == guest.id else "sponsor_successor_trades")


def _merge_funds(view: StoreReader, guest: Guest, funds: Sequence[GuestFund]) -> Iterator[Fund]:
    directory = FundDirectory(view.network_state)
    for one in funds:
        before = directory.get(guest.id, one.account)
        stated = {name: getattr(one, name) for name in one.model_fields_set}
        fund = (before or Fund(investor=guest.id, account=one.account)).model_copy(update=stated)
        if fund != before:
            yield fund


def _is_new_ssi(view: StoreReader, guest: Guest, ssi: StandingDetail) -> bool:
    """Return whether an SSI differs from the one that would otherwise apply on its first day."""
    known = find_ssis(view.connection, guest.id, ssi.account or "")
    earlier = sorted(
        (one for one in known if one.keys == ssi.keys and one.since <= ssi.since), key=lambda one: one.since
    )
    return not earlier or earlier[-1].model_copy(update={"since": ssi.since}) != ssi
