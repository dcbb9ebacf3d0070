"""Turn a request about a fund into a change, which a colleague approves like one of SSIs.

"propose fund": {"request": FundRequest}
"""

import asyncio
from collections.abc import Iterator, Mapping
from datetime import date
from typing import Annotated, Any, NamedTuple

from pydantic import Field

from adapters.messages import CodedText
from canonical.identifiers import FundAccount, Lei
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.network_file import Name
from node.consortium.setup.settings import ClientSettings
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import Permission
from node.pipeline.funds.checks import check_change, read_current
from node.pipeline.funds.custodians import has_distinct_bics, select_holders
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import ALIASES_MAX, Fund, FundChange
from node.pipeline.preview.previewer import PlannedChange
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.action_handlers.ssi_changes import may_change, propose_change
from node.workflow.users.user import User

Aliases = Annotated[tuple[FundAccount, ...], Field(max_length=ALIASES_MAX)]


class FundRequest(OutputModel):
    """A new fund, or a change of one. Whatever you leave out stays as it is.

    is_new: true to add the fund. investor: a broker names the fund's asset manager, and changes only its own
    aliases. aliases: to add. custodian: a name from /v1/funds; empty for the provider's settings.
    last_trade_date: closes the fund for later trades. ssis: for this fund. dry_run: only show the effect.
    """

    account: FundAccount
    is_new: bool = False
    investor: Lei | None = None
    name: Name | None = None
    aliases: Aliases = ()
    remove_aliases: Aliases = ()
    custodian: Name | None = None
    last_trade_date: date | None = None
    reopen: bool = False
    ssis: Annotated[tuple[StandingDetail, ...], Field(max_length=50)] = ()
    dry_run: bool = False


class FundDraft(NamedTuple):
    """The change that a request stands for. errors: by field of the form; "" concerns the whole."""

    change: FundChange
    ssis: tuple[StandingDetail, ...]
    errors: Mapping[str, CodedText]


async def handle_fund_proposal(
    tools: HandlerContext, person: User, what: Mapping[str, Any]
) -> ActionResponse:
    """Propose a change of a fund. The caller has shown any errors, so new ones mean CHANGED."""
    if not may_change(person, Permission.ACT):
        return ActionResponse(ActionStatus.FORBIDDEN)
    change = await asyncio.to_thread(plan_fund_proposal, tools, person, what)
    if change is None:
        return ActionResponse(ActionStatus.CHANGED)
    return ActionResponse(await propose_change(tools, person, change.ssis, change.funds))


def plan_fund_proposal(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> PlannedChange | None:
    """Return the change that a valid proposal would make once it is approved."""
    with tools.view() as view:
        draft = draft_change(view, person.rights.institution, FundRequest.model_validate(what["request"]))
    is_valid = may_change(person, Permission.ACT) and not draft.errors
    return PlannedChange(ssis=draft.ssis, funds=(draft.change,)) if is_valid else None


def draft_change(view: StoreReader, firm: str, request: FundRequest) -> FundDraft:
    """Merge a firm's request into the current record, and validate the result."""
    directory = FundDirectory(view.network_state)
    investor = view.network_state.guests.find_pseudonym(request.investor or firm, firm)
    before, custodians = read_current(directory, firm, investor, request.account), list_custodians(view, firm)
    public = directory.get_public(investor, request.account) if firm == investor else None
    fund = _merge(before or Fund(investor=investor, account=request.account), request, custodians)
    change = FundChange(fund=fund, before=before, public=public.aliases if public else None)
    errors = dict(check_change(view.connection, view.network_state, firm, change))
    if errors.keys().isdisjoint(("", "investor")):
        errors = dict(_check_request(firm, request, change)) | errors
        if firm == investor and (text := _check_custodian(custodians, request, fund)):
            errors["custodian"] = text
    if not errors and fund == before and not request.ssis:
        errors[""] = CodedText("funds_unchanged")
    ssis = tuple(one.model_copy(update={"account": fund.account.code}) for one in request.ssis)
    return FundDraft(change, ssis, errors)


def list_custodians(view: StoreReader, firm: str) -> list[ClientSettings]:
    """Return the clients that take a firm's settlement instructions at this provider."""
    return [one for one in view.settings.clients if one.instructions and one.institution == firm]


def _merge(fund: Fund, request: FundRequest, custodians: list[ClientSettings]) -> Fund:
    aliases, removed = (
        dict.fromkeys((*fund.aliases, *request.aliases)),
        (fund.account, *request.remove_aliases),
    )
    update: dict[str, object] = {
        "name": fund.name if request.name is None else request.name.strip(),
        "aliases": tuple(one for one in aliases if one not in removed),
        "last_trade_date": None if request.reopen else request.last_trade_date or fund.last_trade_date,
    }
    if request.custodian is not None:
        update["custodian"] = request.custodian or None
        update["custodian_bic"] = next((one.bic for one in custodians if one.name == request.custodian), None)
    return fund.model_copy(update=update)


def _check_request(firm: str, request: FundRequest, change: FundChange) -> Iterator[tuple[str, CodedText]]:
    code, known = request.account.code, change.before.aliases if change.before else ()
    beyond_aliases = (request.name, request.custodian, request.last_trade_date, request.reopen, request.ssis)
    if firm != change.fund.investor and (request.is_new or any(beyond_aliases)):
        yield "", CodedText("funds_aliases_only")
    elif request.is_new and change.before is not None:
        yield "code", CodedText("funds_code_taken", value=code, fund=code)
    elif not request.is_new and change.before is None:
        yield "code", CodedText("funds_unknown", fund=code)
    for one in (request.account, *request.aliases) if request.is_new else request.aliases:
        if one.code != one.code.strip():
            yield "code" if one == request.account else "aliases", CodedText("funds_wrong_code")
    for one in request.remove_aliases:
        if one not in known or one in request.aliases:
            yield "aliases", CodedText("funds_no_such_alias", value=one.code)
    if request.reopen and request.last_trade_date:
        yield "last_trade_date", CodedText("funds_close_or_reopen")
    if any(one.account not in (None, code) for one in request.ssis):
        yield "ssis", CodedText("funds_ssi_of_other")


def _check_custodian(custodians: list[ClientSettings], request: FundRequest, fund: Fund) -> CodedText | None:
    """Require one custodian, or several among which an SSI can choose. Otherwise instructions wait."""
    is_decided_now = request.custodian or (custodians and (request.is_new or request.custodian == ""))
    names = select_holders(custodians, fund.account.code, fund)
    is_routed = len(names) == 1 or (
        names and has_distinct_bics([one for one in custodians if one.name in names])
    )
    if is_decided_now and not is_routed:
        return CodedText("funds_choose_custodian")
    return None
