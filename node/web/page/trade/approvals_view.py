"""Proposals that await approval, as shown on a trade's screen and on Today."""

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from decimal import Decimal
from functools import partial

from adapters.links.http.call import HttpRequest, HttpResponse, Route
from node.consortium.setup.page_settings import Act
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.settlement.records.decisions import BY_BOOKS
from node.pipeline.trade_notes.endings import ProposalEnd, read_ending
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, iter_user_actions
from node.pipeline.trade_view.trade_summary import TradeSummary, read_trade
from node.reporting.breaks.base.models import Words
from node.reporting.inspection.security_names import SecurityNames
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import read_previewed
from node.web.page.shell.renderer import in_language
from node.web.page.shell.views import Viewer
from node.web.page.trade.actions_view import ActionButton, describe_action, redirect_to_trade
from node.workflow.action_handlers.lapses import list_lapses
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.trade_actions.approval import DAYS_BACK, ActionProposal, find_proposal, list_proposals
from node.workflow.uploads.approval import WHOLE_UPLOAD

ID_CHARACTERS_MAX = 300


@dataclass(frozen=True, slots=True)
class ProposalCard:
    """A proposed action as displayed. at: in market time. effect: what it would do.

    can_answer: the user may approve or reject it, which the proposer never may. reference: the firm's own.
    """

    id: str
    trade: str
    security: Words
    act: Act
    person: str
    at: datetime
    effect: ActionButton
    can_answer: bool
    reference: str

    @property
    def amount(self) -> Decimal | None:
        """The trade's amount, if it is known."""
        return next((one.amount for one in self.effect.amounts), None)

    @property
    def currency(self) -> str | None:
        """The currency of `amount`."""
        return next((one.currency for one in self.effect.amounts), None)


def list_proposal_cards(
    view: StoreReader, reader: Viewer, *, trade: str | None = None, today: date | None = None
) -> tuple[ProposalCard, ...]:
    """List the proposals that await approval at the user's institution; none for third parties."""
    rights = reader.rights
    if rights.copy_scope is not None or not rights.institution:
        return ()
    found = list_proposals(view, rights.institution, trade=trade, today=today)
    return tuple(_shown(view, reader, one) for one in found)


@dataclass(frozen=True, slots=True)
class UnsentProposal:
    """A trade's last proposal, which was rejected, lapsed or expired. code: of the text that says so."""

    person: str
    at: datetime
    code: str


def find_unsent_proposal(view: StoreReader, reader: Viewer, trade: str, seen: int) -> UnsentProposal | None:
    """Return why a trade's last proposal has ended without being sent. seen: position shown."""
    if reader.rights.copy_scope is not None or not reader.rights.institution:
        return None
    for _, approval in list_lapses(view, reader.rights.institution, trade=trade):
        return UnsentProposal(
            approval.full_name or approval.person, view.market_time(approval.at), "waits_lapsed"
        )
    known = [one.action for one in iter_user_actions(view.connection, reader.rights.institution, trade=trade)]
    for last in known[-1:]:
        ended = partial(UnsentProposal, last.full_name or last.person, view.market_time(last.at))
        if (last.did, last.position) == (UserActionKind.TURNED_DOWN, seen):
            kind = read_ending(last).kind
            return ended("waits_no_more" if kind is ProposalEnd.REJECTED else f"proposal_{kind}")
        if last.did is UserActionKind.PROPOSED and find_proposal(view, last.institution, last.id) is None:
            is_by_books = last.offer.endswith(BY_BOOKS) and last.position == seen
            return ended("waits_unproved" if is_by_books else "waits_expired")
    return None


@dataclass(frozen=True, slots=True)
class LapseNotice:
    """An approval that was not carried out. trade: empty for a spreadsheet. name: its file, or the security.

    person, at: who approved it, and when by the market's clock.
    """

    id: str
    trade: str
    name: str
    person: str
    at: datetime


def list_lapse_notices(view: StoreReader, reader: Viewer, today: date) -> tuple[LapseNotice, ...]:
    """List the lapsed approvals of the last days that the reader has proposed or approved."""
    rights, person = reader.rights, reader.person
    if rights.copy_scope is not None or not rights.institution:
        return ()
    return tuple(
        LapseNotice(
            id=proposal.id,
            trade="" if proposal.trade == WHOLE_UPLOAD else proposal.trade,
            name=proposal.words
            if proposal.trade == WHOLE_UPLOAD
            else in_language(_security_in(view, proposal), reader.language),
            person=approval.full_name or approval.person,
            at=view.market_time(approval.at),
        )
        for proposal, approval in list_lapses(
            view, rights.institution, first=today - timedelta(days=DAYS_BACK)
        )
        if any(action.is_by(person.name, person.full_name) for action in (proposal, approval))
    )


def _security_in(view: StoreReader, action: UserAction) -> Words:
    trade = read_indexed_trade(view.connection, action.trade, action.institution)
    if trade is None:
        return Words(en=action.trade, ja=action.trade)
    label = partial(SecurityNames(view.network_state).label, trade.isin, trade.japan_code)
    return Words(en=label("en"), ja=label("ja"))


def _shown(view: StoreReader, reader: Viewer, one: ActionProposal) -> ProposalCard:
    person, action = reader.person, one.action
    stored = read_trade(view.connection, action.trade)
    return ProposalCard(
        id=action.id,
        trade=action.trade,
        security=_security_in(view, action),
        act=one.offer.act,
        person=action.full_name or action.person,
        at=view.market_time(action.at),
        effect=describe_action(view, one.standing, one.offer),
        reference=own_reference(stored.summary, action.institution) if stored is not None else "",
        can_answer=_may_approve(reader.rights) and not action.is_by(person.name, person.full_name),
    )


def own_reference(trade: TradeSummary, institution: str) -> str:
    """Return an institution's first reference for a trade, or the counterparty's if it has sent nothing."""
    both = trade.broker_references, trade.investor_references
    ours, theirs = both if institution == trade.broker else reversed(both)
    return next(iter((*ours, *theirs)), "")


def _may_approve(rights: AccessRights) -> bool:
    return Permission.APPROVE in rights.allowed and rights.copy_scope is None


def routes(guard: PageAccess, asking: ActionClient) -> tuple[Route, ...]:
    """Return the POST route that approves or rejects."""
    return (guard.act("/trades/{name}/answer", Permission.APPROVE, partial(_answer, asking)),)


async def _answer(asking: ActionClient, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    """Approve or reject a proposal, and redirect to the trade."""
    status = await submit_approval(asking, reader, form.get("proposal", ""), form)
    return redirect_to_trade(call.names["name"], form, answered=status)


async def submit_approval(asking: ActionClient, reader: Viewer, proposal: str, form: Form) -> ActionStatus:
    """Send a user's approval or rejection of a proposal to the node, and return the status."""
    if len(proposal) > ID_CHARACTERS_MAX:
        return ActionStatus.CHANGED
    what = {"proposal": proposal, "approves": form.get("approves", ""), "words": form.get("words", "")}
    status, _ = await asking.ask(reader.person.name, "answer", what | read_previewed(form))
    return status
