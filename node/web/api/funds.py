"""List funds and propose changes through the API. The page shows the same lists and effects."""

from collections.abc import Iterable, Sequence
from datetime import date
from http import HTTPStatus
from typing import Annotated, Final

from pydantic import BaseModel, ConfigDict, Field

from adapters.bounded_problem import build_problem
from adapters.links.http.call import HttpResponse, http_error, json_response
from canonical.problems import Rule
from canonical.settlement.standing_details import StandingDetail
from node.core.base.output_model import OutputModel
from node.pipeline.funds.directory import FundDirectory, list_investors
from node.pipeline.funds.records import Fund, FundChange
from node.pipeline.preview.models import ActionPreview
from node.pipeline.ssis.ssi import find_ssis, list_pending_changes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.change_impact import ChangeImpact, ChangeScope, find_impact
from node.web.api.actions import dispatch, preview_request
from node.web.api.operation import ApiCall, operation
from node.workflow.action_handlers.fund_changes import FundRequest, draft_change, list_custodians
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.audit_trail.changes import compare_details, compare_fund
from node.workflow.audit_trail.models import AuditChange

PATH: Final = "/v1/funds"


class FundsQuery(BaseModel):
    """The parameters of /v1/funds.

    search: a part of a name or code. limit: the most funds to return. offset: how many funds to skip.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    search: Annotated[str, Field(max_length=140)] = ""
    limit: Annotated[int, Field(ge=1, le=1_000)] = 50
    offset: Annotated[int, Field(ge=0, le=1_000_000)] = 0


class PendingFund(OutputModel):
    """A change that awaits a colleague's approval on the page. fund: as it would be."""

    id: str
    person: str
    fund: Fund


class FundPage(OutputModel):
    """Your funds or, for a broker, its counterparties'. next: the `offset` of the next page, if any.

    custodians: the names that you can choose from.
    """

    funds: tuple[Fund, ...]
    pending: tuple[PendingFund, ...]
    custodians: tuple[str, ...]
    next: int | None = None


class TouchedItem(OutputModel):
    """An open trade or a live instruction of a fund. trade: the trade's id."""

    trade: str
    reference: str
    trade_date: date


class FundEffect(OutputModel):
    """The values that a change alters, and the fund's open trades and live instructions.

    waits: the change is proposed, and two people have to approve it on the page. drop_copies: the third
    parties that get copies of its trades, if the fund is new or changes custodian and your firm has any.
    on_approval: with `dry_run`, what would be agreed and instructed if the change were approved now.
    """

    changes: tuple[AuditChange, ...]
    open_trades: tuple[TouchedItem, ...]
    instructions: tuple[TouchedItem, ...]
    waits: bool = False
    drop_copies: tuple[str, ...] | None = None
    on_approval: ActionPreview | None = None


@operation(PATH)
async def list_funds(call: ApiCall, query: FundsQuery) -> FundPage:
    """Funds by code."""
    return await call.ask_named(lambda view: load_funds(view, call.rights.institution, query))


@operation(PATH, responses={202: FundEffect, 200: FundEffect}, has_key=True, errors=(404, 409))
async def propose_fund(call: ApiCall, body: FundRequest) -> HttpResponse:
    """Add, change or close a fund, or preview that. Two people approve it on the page."""
    firm = call.rights.institution
    change, ssis, errors = await call.ask(lambda view: draft_change(view, firm, body))
    if errors:
        problems = [
            build_problem(
                field="account" if name in ("", "code") else name,
                value="",
                rule=Rule.NOT_ALLOWED,
                text=text,
            )
            for name, text in errors.items()
        ]
        raise http_error(400, "nothing was proposed: correct the problems", problems)
    effect = await call.ask_named(lambda view: describe_effect(view, firm, [change], ssis))
    if body.dry_run:
        preview = await preview_request(call, "propose fund", {"request": body})
        return json_response(effect.model_copy(update={"on_approval": preview}))
    answer = await dispatch(call, "propose fund", {"request": body})
    if answer.status is not ActionStatus.PROPOSED:
        raise http_error(409, "nothing was proposed, as the fund or your rights have changed: fetch it again")
    return json_response(effect.model_copy(update={"waits": True}), HTTPStatus.ACCEPTED)


def load_funds(view: StoreReader, firm: str, query: FundsQuery, investor: str = "") -> FundPage:
    """List a page of the funds that a firm may read. investor: only this one's."""
    directory, end, found = FundDirectory(view.network_state), query.offset + query.limit, list[Fund]()
    for lei in list_investors(view.network_state, firm):
        if investor in ("", lei) and len(found) <= end:
            found += directory.search(lei, query.search, firm, end + 1 - len(found))
    return FundPage(
        funds=tuple(found[query.offset : end]),
        pending=tuple(
            PendingFund(id=name, person=proposed.full_name or proposed.person, fund=one.fund)
            for name, proposed, *_ in list_pending_changes(view.connection, firm)
            for one in proposed.funds or ()
        ),
        custodians=tuple(one.name for one in list_custodians(view, firm)),
        next=end if len(found) > end else None,
    )


def describe_effect(
    view: StoreReader, firm: str, funds: Sequence[FundChange], ssis: Iterable[StandingDetail]
) -> FundEffect:
    """Compare a firm's change with what applies now, and find what it touches."""
    changes = [row for one in funds for row in compare_fund(one)]
    for ssi in ssis:
        changes += compare_details([ssi], find_ssis(view.connection, firm, ssi.account or ""))
    known = [one.fund for one in funds if one.before is not None]
    scope = ChangeScope(parties={one.investor for one in known}, accounts={one.account for one in known})
    impact, trades = find_impact(view, scope, firm) if known else ChangeImpact(), list[TouchedItem]()
    for trade in impact.trades:
        own = trade.broker_references if trade.broker == firm else trade.investor_references
        reference = (*own, *trade.broker_references, *trade.investor_references, trade.id)[0]
        trades.append(TouchedItem(trade=trade.id, reference=reference, trade_date=trade.trade_date))
    instructions = (
        TouchedItem(
            trade=one.trade, reference=one.instruction.reference, trade_date=one.instruction.terms.trade_date
        )
        for one in impact.instructions
    )
    return FundEffect(
        changes=tuple(changes),
        open_trades=tuple(trades),
        instructions=tuple(instructions),
        drop_copies=_list_copy_receivers(view, firm, funds),
    )


def _list_copy_receivers(view: StoreReader, firm: str, funds: Sequence[FundChange]) -> tuple[str, ...] | None:
    """Name the receivers of drop copies, which the provider's files decide whoever the custodian is."""
    moved = (one for one in funds if one.before is None or one.before.custodian != one.fund.custodian)
    codes = {one.fund.account.code for one in moved}
    own = (one for one in view.settings.clients if one.institution == firm)
    parties = [one for one in own if one.drop_copy and (one.copies or one.result)]
    names = tuple(one.name for one in parties if not one.funds or codes.intersection(one.funds))
    return names if codes and parties else None
