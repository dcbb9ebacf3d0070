"""The Funds section of Settings: the list, one form for a fund with its SSI, and the approval of a change."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Annotated, Any, Final
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

from pydantic import ConfigDict, Field

from adapters.links.http.call import HttpRequest, HttpResponse, Route, parse_query, see_other
from adapters.messages import CodedText, render
from canonical.identifiers import AccountScheme, FundAccount
from node.pipeline.clients.permissions import Permission
from node.pipeline.funds.checks import check_change, find_obstacle, read_current
from node.pipeline.funds.custodians import select_holders
from node.pipeline.funds.directory import FundDirectory, list_investors
from node.pipeline.funds.records import format_code
from node.pipeline.ssis.ssi import find_change, find_ssis
from node.pipeline.ssis.ssi_input import CHAIN
from node.pipeline.terms.code_lookup import try_validate
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.funds import FundsQuery, describe_effect, load_funds
from node.web.page.settings.fund_form import EDITABLE, NAMES, SSI_FIELDS, fill_form, parse_form
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import add_previews, read_previewed
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult
from node.workflow.action_handlers.fund_changes import FundRequest, draft_change, list_custodians
from node.workflow.action_handlers.protocol import PREVIEWED, ActionStatus

PATH: Final = "/settings/funds"
_Text = Annotated[str, Field(max_length=140)]


class _Query(FundsQuery):
    """The parameters of these views. alias: a code to add to the fund that the user picks. id: a change's."""

    model_config = ConfigDict(frozen=True, extra="ignore")

    investor: _Text = ""
    code: _Text = ""
    scheme: _Text = AccountScheme.PROPRIETARY.value
    alias: _Text = ""
    id: _Text = ""
    told: ActionStatus | None = None

    @property
    def account(self) -> FundAccount | None:
        """The fund that the address names; None if it is invalid."""
        return try_validate(FundAccount, {"code": self.code.strip(), "scheme": self.scheme})


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of the Funds section."""
    return (
        PageView("/settings", Permission.INSTITUTION, partial(_serve, sources, _show_list)),
        PageView(PATH, Permission.INSTITUTION, partial(_serve, sources, _show_list), section="funds_title"),
        PageView(f"{PATH}/new", Permission.INSTITUTION, partial(_serve, sources, _show_new)),
        PageView(f"{PATH}/edit", Permission.ACT, partial(_serve, sources, _show_existing)),
        PageView(f"{PATH}/change", Permission.INSTITUTION, partial(_serve, sources, _show_change)),
    )


def routes(guard: PageAccess, sources: PageData, node: ActionClient, framed: Framed) -> tuple[Route, ...]:
    """Return the POST routes that propose and approve a change. node: None if none is connected."""
    return (
        guard.act(PATH, Permission.ACT, partial(_propose, sources, node, framed)),
        guard.act(f"{PATH}/answer", Permission.APPROVE, partial(_answer, node)),
    )


async def _serve(
    sources: PageData,
    show: Callable[[StoreReader, Viewer, _Query], ViewResult],
    call: HttpRequest,
    reader: Viewer,
) -> ViewResult:
    query = parse_query(call, _Query)
    found = await sources.ask(lambda view, _: show(view, reader, query), reader.language)
    today = sources.now().astimezone(ZoneInfo(sources.time_zone)).date()
    return replace(found, values={**found.values, "today": today})


def _show_list(view: StoreReader, reader: Viewer, query: _Query) -> ViewResult:
    page = load_funds(view, reader.rights.institution, query, query.investor)
    names = {one.investor: view.name_of(one.investor) for one in page.funds}
    custodians = list_custodians(view, reader.rights.institution)
    holders = [select_holders(custodians, one.account.code, None) for one in page.funds]
    return ViewResult(
        "funds.html",
        {"holders": holders, **_describe_firm(view, reader), "page": page, "names": names, "query": query},
    )


def _show_new(view: StoreReader, reader: Viewer, query: _Query) -> ViewResult:
    """Offer to add a code: an asset manager gets the form, and a broker picks the fund that it means."""
    firm, account = _describe_firm(view, reader), query.account
    alias = format_code(account) if account else ""
    if firm["is_broker"] or not firm["can_propose"]:
        return _show_list(view, reader, query.model_copy(update={"alias": alias}))
    return _show_form(
        view, reader, {"is_new": "Y", "code": query.code.strip(), "scheme": query.scheme}, alias=alias
    )


def _show_existing(view: StoreReader, reader: Viewer, query: _Query) -> ViewResult:
    firm, directory, account = reader.rights.institution, FundDirectory(view.network_state), query.account
    investor = query.investor or firm
    if account is None or investor not in list_investors(view.network_state, firm):
        return _show_list(view, reader, query)
    fund = directory.get(investor, account, firm) and read_current(directory, firm, investor, account)
    if fund is None:
        return _show_list(view, reader, query)
    typed = fill_form(fund)
    return _show_form(view, reader, typed | {"aliases": f"{typed['aliases']}\n{query.alias}".strip()})


def _show_form(view: StoreReader, reader: Viewer, typed: Mapping[str, str], **more: object) -> ViewResult:
    values: dict[str, object] = {
        "typed": {name: typed.get(name, "") for name in NAMES},
        "editable": EDITABLE,
        "schemes": tuple(AccountScheme),
        "custodians": list_custodians(view, reader.rights.institution),
        "ssi_fields": [name for name in SSI_FIELDS if name not in CHAIN],
        "chain": CHAIN,
        "is_still": True,
    }
    values |= {"errors": dict[str, str](), "effect": None, "alias": "", "today": ""}
    return ViewResult("fund_form.html", {**_describe_firm(view, reader), **values, **more})


def _show_change(view: StoreReader, reader: Viewer, query: _Query) -> ViewResult:
    firm, person = reader.rights.institution, reader.person
    change = find_change(view.connection, firm, query.id)
    if change is None or change.answer is not None or not (funds := change.proposed.funds):
        return _show_list(view, reader, query.model_copy(update={"told": ActionStatus.CHANGED}))
    errors = (
        text for one in funds for _, text in check_change(view.connection, view.network_state, firm, one)
    )
    values = {
        "change": change,
        "fund": funds[0].fund,
        "investor": view.name_of(funds[0].fund.investor),
        "effect": describe_effect(view, firm, funds, change.proposed.details),
        "errors": [_translate(one, reader) for one in errors],
        "can_answer": person.may(Permission.APPROVE) and not change.is_by(person.name, person.full_name),
        "is_still": True,
        "is_asked_again": query.told is ActionStatus.CHANGED,
    }
    approval = ("answer details", {"change": change.id, "approves": "Y"})
    return ViewResult("fund_change.html", values, previews={"fund": approval})


def _describe_firm(view: StoreReader, reader: Viewer) -> dict[str, Any]:
    firm, state = reader.rights.institution, view.network_state
    obstacle = find_obstacle(view.connection, state, firm)
    return {
        "is_broker": firm not in list_investors(state, firm),
        "obstacle": _translate(obstacle, reader) if obstacle else "",
        "can_propose": obstacle is None and reader.person.may(Permission.ACT),
    }


def _translate(text: CodedText, reader: Viewer) -> str:
    return render(reader.language, text.code, **text.parameters)


async def _propose(
    sources: PageData, node: ActionClient, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    found = await sources.ask(lambda view, _: _review(view, reader, form), reader.language)
    if isinstance(found, ViewResult):
        return framed(await add_previews(node, reader, found), call, reader)
    status, _ = await node.ask(reader.person.name, "propose fund", {"request": found.model_dump(mode="json")})
    if status is ActionStatus.PROPOSED:
        return _redirect(status)
    errors = {"": render(reader.language, f"details_told_{status}")}
    return framed(
        await sources.ask(lambda view, _: _show_form(view, reader, form, errors=errors)), call, reader
    )


def _review(view: StoreReader, reader: Viewer, form: Form) -> FundRequest | ViewResult:
    """Return a request that is ready; else the form with its errors, or with a change's effect to confirm."""
    firm = reader.rights.institution
    request = parse_form(form, find_ssis(view.connection, firm, form.get("code", "").strip()))
    if not isinstance(request, FundRequest):
        errors = {name: render(reader.language, code) for name, code in request.items()}
        return _show_form(view, reader, form, errors=errors)
    draft = draft_change(view, firm, request)
    if draft.errors or form.get("step") == "edit":
        errors = {name: _translate(text, reader) for name, text in draft.errors.items()}
        return _show_form(view, reader, form, errors=errors)
    if request.is_new or form.get("step") == "confirm":
        return request
    effect = describe_effect(view, firm, [draft.change], draft.ssis)
    shown = _show_form(view, reader, form, effect=effect, fund=draft.change.fund)
    return replace(shown, previews={"fund": ("propose fund", {"request": request.model_dump(mode="json")})})


async def _answer(node: ActionClient, _call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    what = {"change": form.get("change", ""), "approves": form.get("approves") == "Y"}
    what["words"] = form.get("words", "")
    status, _ = await node.ask(reader.person.name, "answer details", what | read_previewed(form))
    if status is ActionStatus.CHANGED and form.get(PREVIEWED):
        return see_other(f"{PATH}/change?{urlencode({'id': what['change'], 'told': status})}")
    return _redirect(status)


def _redirect(status: ActionStatus) -> HttpResponse:
    return see_other(f"{PATH}?told={status}")
