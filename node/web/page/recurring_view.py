"""The screen for a recurring difference: the rule change that would fix it, and how to sign that."""

from collections.abc import Mapping
from datetime import date
from functools import partial
from http import HTTPStatus

from adapters.links.http.call import HttpError, HttpRequest, HttpResponse, http_error, parse_query
from canonical.encoding import canonical_bytes
from node.consortium.encryption.document import DocumentKind
from node.core.base.output_model import OutputModel
from node.operations.governance.documents import format_rules
from node.operations.governance.signing_requests import build_signing_request
from node.operations.governance.statements import build_document
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.recurring_differences import ToleranceProposal, propose_tolerances
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.day_fields import TypedDay
from node.web.page.fund_figures import field_label
from node.web.page.rule_changes_view import send_signing_request
from node.web.page.sources import PageData
from node.web.page.views import PageView, Viewer, ViewResult

_TOML = "application/toml; charset=utf-8"


class RecurringQuery(OutputModel):
    """The URL parameters of the screen for a recurring difference.

    day: the trade date whose trades show it. since: the first trade date of the new rules.
    """

    day: date | None = None
    since: TypedDay | None = None


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the views of a recurring difference and of its proposed rules: as TOML, and for signing."""
    return (
        PageView("/habits/{key}", Permission.INSTITUTION, partial(_habit, sources)),
        PageView("/habits/{key}/rules.toml", Permission.INSTITUTION, partial(_document, sources)),
        PageView("/habits/{key}/request.json", Permission.INSTITUTION, partial(_signing_request, sources)),
    )


async def _found(
    sources: PageData, call: HttpRequest, reader: Viewer
) -> tuple[ToleranceProposal, RecurringQuery]:
    """Load the recurring difference. Raises HttpError if it no longer occurs."""
    asked, institution, key = parse_query(call, RecurringQuery), reader.rights.institution, call.names["key"]

    def question(store: StoreReader, index: TradeIndex) -> ToleranceProposal | None:
        return propose_tolerances(store, index, (institution, key), asked.day, asked.since, at=sources.now())

    found = await sources.query_cached(
        ("habit", institution, key, asked.day, asked.since), question, reader.language
    )
    if found is None:
        raise _gone()
    return found, asked


def _gone() -> HttpError:
    text = (
        "no trade of that day is open for this cause, or your rules compare it by percent: go back to Today"
    )
    return http_error(HTTPStatus.NOT_FOUND, text)


async def _habit(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    found, asked = await _found(sources, call, reader)
    values: Mapping[str, object] = {
        "habit": found,
        "asked": asked,
        "key": call.names["key"],
        "names": {one.field: field_label(one.field) for one in found.allowed},
        "since": found.document.from_trade_date,
        "can_act": reader.person.may(Permission.ACT),
    }
    return ViewResult("recurring_difference.html", values)


async def _document(sources: PageData, call: HttpRequest, reader: Viewer) -> HttpResponse:
    found, _ = await _found(sources, call, reader)
    name = f"rules-{found.document.version}.toml"
    headers = {"Content-Disposition": f'attachment; filename="{name}"'}
    return HttpResponse(HTTPStatus.OK, format_rules(found.document), _TOML, headers)


async def _signing_request(sources: PageData, call: HttpRequest, reader: Viewer) -> HttpResponse:
    rules = (await _found(sources, call, reader))[0].document

    def build(store: StoreReader, _: TradeIndex) -> str:
        text = canonical_bytes(rules)
        document = build_document(store.network, rules.broker, rules.investor, DocumentKind.RULES, text)
        return build_signing_request(store, reader.rights.institution, document).model_dump_json()

    return send_signing_request(await sources.ask(build), rules.version)
