"""API endpoints that list and take actions on a trade: the same actions as on the page."""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any, Final

from pydantic import Field

from adapters.links.http.call import HttpResponse, http_error, json_response
from adapters.messages import TEXTS
from canonical.problems import Problem, Rule, shortened
from canonical.trade import BlockFigures, FundFigures
from node.consortium.setup.page_settings import Act
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.preview.models import ActionPreview
from node.pipeline.settlement.records.decisions import DECISIONS
from node.pipeline.trade_view.sides import list_cancelled_funds
from node.reporting.breaks.base.queue_models import ConflictMessage
from node.reporting.breaks.queue.conflict_items import describe_messages
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.operation import ApiCall, operation, or_404
from node.web.api.parameters import NoParameters
from node.web.api.trades import load_trade_details
from node.workflow.action_handlers.protocol import (
    PREVIEWED,
    ActionResponse,
    ActionStatus,
    request_action,
    request_approval,
)
from node.workflow.trade_actions.amendments import build_figure_form
from node.workflow.trade_actions.approval import list_proposals
from node.workflow.trade_actions.available_actions import find_available_actions
from node.workflow.trade_actions.cancellations import REASON_CHARACTERS_MAX
from node.workflow.trade_actions.corrections import CorrectionForm, FigureFault
from node.workflow.trade_actions.offers import PartyTradeState, TradeAction
from node.workflow.trade_actions.party_state import load_party_state
from node.workflow.trade_actions.preview import list_changes
from node.workflow.trade_actions.rule_breaches import find_rule_breaches

PATH: Final = "/v1/trades/{name:.+}/acts"
FIGURES_MAX: Final = 9_000  # enough for a trade with the maximum number of funds
Text = Annotated[str, Field(max_length=128)]
Reason = Annotated[str, Field(max_length=REASON_CHARACTERS_MAX)]
FURTHER: Final = (
    Act.WITHDRAW,
    Act.DISPUTE,
    Act.RETRACT,
    Act.PAIR,
    Act.CORRECT,
    Act.REINSTRUCT,
    Act.RECALCULATE,
    Act.REPLACE_EARLIER,
    *DECISIONS,
)
"""These are listed apart, so that a program that takes whatever is in `acts` never cancels a trade."""
_REQUESTS: Final = (Act.WITHDRAW, Act.CORRECT, Act.REINSTRUCT, Act.RECALCULATE, Act.REPLACE_EARLIER)


class OfferedAct(OutputModel):
    """An available action. name: send it to take the action. block, funds: the resulting figures.

    cancelled_funds: the agreed figures of the funds whose cancellation it accepts.
    rule_breaches: the fields in which the resulting figures break the agreed rules, such as the tariff.
    """

    name: str
    act: Act
    block: BlockFigures | None = None
    funds: tuple[FundFigures, ...] = ()
    cancelled_funds: tuple[FundFigures, ...] = ()
    rule_breaches: tuple[str, ...] = ()
    preview: ActionPreview | None = None


class ChangedFigure(OutputModel):
    """A figure that an action changes. account: the fund; none for the block. Empty means not stated."""

    account: str | None
    field: str
    before: str
    after: str


class FurtherAct(OutputModel):
    """An action that cancels, rejects, pairs or releases a trade. name: send it to take the action.

    needs_reason: send `reason` with it. needs_consent: the trade is agreed, so this asks the counterparty.
    partner: the id of the trade that it pairs with, or withdraws as the earlier one. changes: to your
    messages. instructions: the references of those that it releases, or reports as cancelled.
    rule_breaches: as in `acts`. The act `correct` gives your side of an open trade the tariff's amounts,
    or asks to amend an agreed one to your own messages that it contradicts.
    answers: the contradicting messages that `confirm_figures` or `another_trade` answers, and no others.
    """

    name: str
    act: Act
    needs_reason: bool
    needs_consent: bool
    partner: str | None = None
    changes: tuple[ChangedFigure, ...] = ()
    instructions: tuple[str, ...] = ()
    rule_breaches: tuple[str, ...] = ()
    preview: ActionPreview | None = None
    answers: tuple[ConflictMessage, ...] | None = None


class OwnFigure(OutputModel):
    """One of your figures that can be corrected. field: send another text for it under this name."""

    field: str
    yours: str
    theirs: str


class TradeActs(OutputModel):
    """The actions that you can take on a trade now.

    seen: the ledger position of this state; send it with corrected figures. under_way: an action is pending,
    and the next one has to wait for it. acts: those that accept the counterparty's figures or answer its
    request. further_acts: all others, such as withdraw, release and further_trade.
    amendable: the figures of an agreed trade. Sent as `figures`, they ask the counterparty for its consent.
    on_approval: with `preview`, the effect of approving each open proposal, by its id.
    """

    trade: str
    seen: int
    under_way: bool
    acts: tuple[OfferedAct, ...]
    figures: tuple[OwnFigure, ...]
    further_acts: tuple[FurtherAct, ...] = ()
    amendable: tuple[OwnFigure, ...] = ()
    on_approval: dict[str, ActionPreview] | None = None


class ActsQuery(NoParameters):
    """The parameters of a trade's actions."""

    preview: bool = False


class ActWanted(OutputModel):
    """An action to take: its name in `act`, or corrected `figures` together with `seen`.

    reason: for the counterparty. A dispute needs one, and a withdrawal may have one.
    preview: only show the effect. previewed: a preview's digest; nothing is sent if the effect differs.
    """

    act: Text = ""
    reason: Reason = ""
    seen: Annotated[int, Field(ge=0, strict=True)] | None = None
    figures: Annotated[dict[str, Text], Field(default_factory=dict, max_length=FIGURES_MAX)]
    preview: bool = False
    previewed: Text = ""


class ActTaken(OutputModel):
    """The action is stored and goes to the ledger once, however often you send it. trade: its id.

    waits: a colleague has to approve it on the page first. preview: if requested; then nothing is stored.
    """

    trade: str
    waits: bool
    preview: ActionPreview | None = None


@operation(PATH)
async def get_acts(call: ApiCall, query: ActsQuery) -> TradeActs:
    """The actions available on a trade now, such as accept, consent, correct, cancel, reject or pair."""
    name, own = call.request.names["name"], call.person.rights
    found = await call.ask_named(lambda view: _acts_of(view, own, name))
    if not query.preview:
        return found
    trade, update = found.trade, dict[str, Any](acts=(), further_acts=(), on_approval={})
    for one in list[OfferedAct | FurtherAct](found.acts + found.further_acts):
        preview = await preview_request(call, *request_action(trade, one.name, one.act))
        update["further_acts" if one.act in FURTHER else "acts"] += (
            one.model_copy(update={"preview": preview}),
        )
    for action, *_ in await call.ask(lambda view: list(list_proposals(view, own.institution, trade=trade))):
        if preview := await preview_request(call, *request_approval(action.id)):
            update["on_approval"][action.id] = preview
    return found.model_copy(update=update)


@operation(PATH, responses={202: ActTaken, 200: ActTaken}, errors=(404, 409))
async def act(call: ApiCall, body: ActWanted) -> HttpResponse:
    """Take an action on a trade. It is rejected if the trade has changed since you fetched its actions."""
    name, own = call.request.names["name"], call.person.rights
    if bool(body.act) is (body.seen is not None):
        raise http_error(400, "send either `act`, or `seen` with `figures`")
    if body.reason and not body.act:
        raise http_error(400, "a correction cannot have a `reason`: leave it out")
    trade, problems = await call.ask(lambda view: _looked_at(view, own, name, body))
    if problems:
        raise http_error(400, "nothing was sent, as some figures are wrong: correct them", problems)
    what: Mapping[str, object] = {"trade": trade, "offer": body.act, "reason": body.reason}
    if not body.act:
        what = {"trade": trade, "seen": body.seen, "figures": body.figures}
    handler = "act" if body.act else "correct"
    if not body.preview:
        status, _ = await dispatch(call, handler, {**what, PREVIEWED: body.previewed})
        if status in (ActionStatus.DONE, ActionStatus.PROPOSED):
            return json_response(ActTaken(trade=trade, waits=status is ActionStatus.PROPOSED), 202)
    elif preview := await preview_request(call, handler, what):
        return json_response(ActTaken(trade=trade, waits=False, preview=preview))
    raise http_error(409, "nothing was sent, as the trade has changed: fetch its actions again")


async def preview_request(call: ApiCall, handler: str, what: Mapping[str, object]) -> ActionPreview | None:
    """Return what a request to an action handler would do; None if the node cannot take it."""
    _, more = await _ask(call, "preview", {handler: (handler, what)})
    return ActionPreview.model_validate(more[handler]) if more else None


async def _ask(call: ApiCall, handler: str, what: Mapping[str, object]) -> ActionResponse:
    desk = call.backend.desk
    return await desk.handle_as(call.person, handler, what) if desk else ActionResponse(ActionStatus.LATER)


async def dispatch(call: ApiCall, handler: str, what: Mapping[str, object]) -> ActionResponse:
    """Run an action handler for a client. Raises HttpError for a request that sends nothing at all."""
    answer = await _ask(call, handler, what)
    if answer.status is ActionStatus.LATER:
        raise http_error(
            503, "the node cannot accept actions now: try again shortly", headers={"Retry-After": "5"}
        )
    if answer.status is ActionStatus.BACKLOG:
        text = (
            "nothing was sent: your firm's earlier messages are still being read, and may change this trade"
        )
        raise http_error(503, f"{text}: try again shortly", headers={"Retry-After": "5"})
    if answer.status is ActionStatus.BOTH_SIDES:
        raise http_error(403, TEXTS["en"]["acted_both_sides"])
    if answer.status is ActionStatus.BAD_REASON:
        raise http_error(
            400, "nothing was sent: a dispute needs a `reason`, and only a withdrawal may have one too"
        )
    if answer.more.get("too_large"):
        text = "nothing was sent: a colleague has to approve this, and it is too large for a proposal"
        raise http_error(409, f"{text}: send the correction as a message")
    return answer


def find_trade(view: StoreReader, rights: AccessRights, name: str) -> str | None:
    """Return the id of the latest trade with this reference or id."""
    shown = load_trade_details(view, rights, name)
    return shown.trade.trade if shown is not None else None


def _looked_at(
    view: StoreReader, rights: AccessRights, name: str, wanted: ActWanted
) -> tuple[str, list[Problem]]:
    """Return the trade's id, and the problems with the figures if the client saw its current state."""
    trade = or_404(find_trade(view, rights, name))
    standing = load_party_state(view, rights.institution, trade) if wanted.seen is not None else None
    is_as_seen = standing is not None and standing.position == wanted.seen
    return trade, list(_wrong(standing, wanted.figures)) if standing is not None and is_as_seen else []


def _wrong(standing: PartyTradeState, figures: Mapping[str, str]) -> Iterator[Problem]:
    """Yield a problem for each unknown or invalid figure."""
    form = build_figure_form(standing, figures)
    if form.is_too_long:
        text = "this replaces more messages than one request holds: amend fewer funds at a time"
        yield _problem("figures", "", Rule.NOT_ALLOWED, text)
    funds = form.funds
    known = {f"{fund.place}/{one.name}": one for fund in funds for one in fund.figures if not one.follows}
    for name, value in figures.items():
        if name not in known:
            text = "not a figure that you can correct: use a name from `figures` in the GET response"
            yield _problem(name, value, Rule.UNKNOWN_FIELD, text)
    for name, one in known.items():
        if one.fault is not None:
            rule, text = _FAULTS[one.fault]
            yield _problem(name, one.typed, rule, text.format(calculated=one.calculated))


_FAULTS: Final = {
    FigureFault.NUMBER: (Rule.MALFORMED, 'not a number: write it as "56910"'),
    FigureFault.DECIMALS: (Rule.DECIMALS, "more decimals than the currency has: round it"),
    FigureFault.RANGE: (Rule.OUT_OF_RANGE, "negative, zero or too long: correct it"),
    FigureFault.DATE: (Rule.MALFORMED, 'not a date on or after the trade date: write it as "2026-11-25"'),
    FigureFault.SUM: (Rule.SUM, "the funds do not add up to the whole trade any more: correct one of them"),
    FigureFault.CONVERSION: (Rule.SUM, "the net amount at this rate is {calculated}: correct amount or rate"),
    FigureFault.ARITHMETIC: (Rule.SUM, "the other figures give {calculated}: correct it, or leave it out"),
}


def _problem(name: str, value: str, rule: Rule, text: str) -> Problem:
    return Problem(field=f"figures.{name}"[:256], value=shortened(value), rule=rule, text=text)


def _acts_of(view: StoreReader, rights: AccessRights, name: str) -> TradeActs:
    trade = or_404(find_trade(view, rights, name))
    found = find_available_actions(
        view,
        rights,
        trade,
        lambda one: one.act is not Act.APPROVE_DETAILS and not (one.is_by_books or one.successor),
    )
    standing = found.standing if not found.is_under_way else None
    form = build_figure_form(standing, {}) if standing is not None else CorrectionForm()
    figures = tuple(
        OwnFigure(field=f"{fund.place}/{one.name}", yours=one.own, theirs=one.theirs)
        for fund in form.funds
        for one in fund.figures
        if not one.follows
    )
    return TradeActs(
        trade=trade,
        seen=found.standing.position if found.standing is not None else 0,
        under_way=found.is_under_way,
        acts=tuple(
            OfferedAct(
                name=one.name,
                act=one.act,
                block=one.block,
                funds=one.funds,
                cancelled_funds=_list_cancelled(view, standing, one),
                rule_breaches=find_rule_breaches(view, standing, one).fields,
            )
            for one in found.offers
            if standing and one.act not in FURTHER
        ),
        further_acts=tuple(
            _further(view, rights.institution, standing, one)
            for one in found.offers
            if standing and one.act in FURTHER
        ),
        figures=() if form.is_amendment else figures,
        amendable=figures if form.is_amendment else (),
    )


def _list_cancelled(
    view: StoreReader, standing: PartyTradeState | None, offer: TradeAction
) -> tuple[FundFigures, ...]:
    if standing is None or standing.agreed is None or offer.act not in (Act.CONSENT, Act.CANCEL):
        return ()
    return list_cancelled_funds(view.connection, standing.agreed, standing.role)


def _further(view: StoreReader, lei: str, standing: PartyTradeState, offer: TradeAction) -> FurtherAct:
    return FurtherAct(
        name=offer.name,
        act=offer.act,
        needs_reason=offer.act is Act.DISPUTE,
        needs_consent=offer.act in _REQUESTS and standing.is_agreed,
        partner=offer.partner.trade if offer.partner is not None else offer.earlier or None,
        instructions=tuple(one.reference for one in offer.instructions),
        rule_breaches=find_rule_breaches(view, standing, offer).fields,
        changes=tuple(ChangedFigure(**one._asdict()) for one in list_changes(standing, offer)),
        answers=describe_messages(view, lei, offer.conflicts) or None,
    )
