"""The API's query endpoints, each limited to what the client may read."""

from collections.abc import Callable
from functools import cache, partial
from typing import TypeVar

from pydantic import BaseModel

from adapters.links.http.call import JSON, HttpRequest, HttpResponse, http_error, json_response, parse_query
from node.consortium.setup.package_data import shared_folder
from node.pipeline.clients.permissions import AccessRights, Permission
from node.reporting.inspection.securities import list_securities
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.stats.report import FiguresReport
from node.web.api.audit import AuditQuery, load_audit
from node.web.api.document import Health, openapi_bytes
from node.web.api.endpoints import Endpoint, PublicEndpoint
from node.web.api.notes import NoteSubmitter, load_trade_notes, write_note
from node.web.api.parameters import NoParameters
from node.web.api.query_runner import QueryRunner
from node.web.api.reference_page import HEADERS, HTML, render_reference
from node.web.api.rules import RulesLookup, RulesQuery, load_relationship_rules
from node.web.api.securities import SecuritiesQuery
from node.web.api.statistics import (
    CSV,
    ReportQuery,
    ScorecardsQuery,
    StatisticsQuery,
    as_csv,
    build_statistics,
    extract_scorecards,
)
from node.web.api.submissions import find_submission
from node.web.api.today import OverviewQuery, load_day_overview
from node.web.api.trade_models import TradeListQuery
from node.web.api.trades import load_trade_details, load_trade_list
from node.web.api.work_queue import WorkQueueQuery, load_work_queue

NAME_CHARACTERS_MAX = 128
NOTE_BYTES_MAX = 32 * 1024
_NOTES = "/v1/trades/{name:.+}/notes"
_NO_TRADE = "you have no trade with this reference or id"
Told = TypeVar("Told")


class QueryEndpoints:
    """The handlers for submissions, trades, notes, statistics, rules, health and the API reference.

    documents: looks up agreed rules. seconds_max: the time limit of a query. speak: submits a note.
    """

    def __init__(
        self,
        questions: QueryRunner,
        documents: RulesLookup,
        seconds_max: float,
        health: Callable[[], Health] = Health,
        speak: NoteSubmitter | None = None,
    ) -> None:
        self._questions = questions
        self._documents = documents
        self._seconds_max = seconds_max
        self._health = health
        self._speak = speak

    def endpoints(self) -> tuple[Endpoint | PublicEndpoint, ...]:
        """Return the endpoints with their required rights."""
        own = {
            "/v1/submissions/{name}": (Permission.OWN, self._submission),
            "/v1/trades": (Permission.TRADES, self._trades),
            _NOTES: (Permission.INSTITUTION, self._notes),
            "/v1/trades/{name:.+}": (Permission.TRADES, self._trade),
            "/v1/today": (Permission.INSTITUTION, self._today),
            "/v1/queue": (Permission.INSTITUTION, self._queue),
            "/v1/audit": (Permission.INSTITUTION, self._audit),
            "/v1/statistics": (Permission.INSTITUTION, self._statistics),
            "/v1/scorecards": (Permission.INSTITUTION, self._scorecards),
            "/v1/rules/{name}": (Permission.INSTITUTION, self._rules),
            "/v1/securities": (Permission.INSTITUTION, self._securities),
        }
        seconds = 2 * self._seconds_max + 1  # a query may be queued behind another
        return (
            *(Endpoint(path, right, handler, seconds) for path, (right, handler) in own.items()),
            Endpoint(_NOTES, Permission.INSTITUTION, self._write, seconds, NOTE_BYTES_MAX),
            PublicEndpoint("/v1/health", lambda: json_response(self._health())),
            PublicEndpoint("/v1/openapi.json", lambda: HttpResponse(200, openapi_bytes(), JSON)),
            PublicEndpoint("/v1/yakujo_client.py", _python_client),
            PublicEndpoint("/", lambda: HttpResponse(200, render_reference(), HTML, HEADERS)),
        )

    async def _submission(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        name = _name(call)
        found = await self._questions.ask(lambda view: find_submission(view, rights.client, name))
        return json_response(_there(found, "you have no submission with this id"))

    async def _trades(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        asked = parse_query(call, TradeListQuery)
        return json_response(await self._questions.ask(lambda view: load_trade_list(view, rights, asked)))

    async def _trade(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        parse_query(call, NoParameters)
        name = _name(call)
        found = await self._questions.ask(lambda view: load_trade_details(view, rights, name))
        return json_response(_there(found, _NO_TRADE))

    async def _notes(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        parse_query(call, NoParameters)
        name = _name(call)
        found = await self._questions.ask(lambda view: load_trade_notes(view, rights, name))
        return json_response(_there(found, _NO_TRADE))

    async def _write(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        if self._speak is None:
            raise http_error(503, "the node takes nothing now: try again later")
        found = await write_note(self._questions, self._speak, call, rights, _name(call))
        return json_response(_there(found, _NO_TRADE), 202)

    async def _today(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        asked = parse_query(call, OverviewQuery)
        return json_response(await self._questions.ask(lambda view: load_day_overview(view, rights, asked)))

    async def _queue(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        asked = parse_query(call, WorkQueueQuery)
        return json_response(await self._questions.ask(lambda view: load_work_queue(view, rights, asked)))

    async def _audit(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        asked = parse_query(call, AuditQuery)
        return json_response(await self._questions.ask(lambda view: load_audit(view, rights, asked)))

    async def _rules(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        asked, sides = parse_query(call, RulesQuery), (rights.institution, _name(call))
        found = await self._questions.ask(
            lambda view: load_relationship_rules(view, self._documents, sides, asked)
        )
        return json_response(_there(found, "you have no relationship with an institution of this LEI"))

    async def _securities(self, call: HttpRequest, _: AccessRights) -> HttpResponse:
        asked = parse_query(call, SecuritiesQuery)
        return json_response(await self._questions.ask(lambda view: list_securities(view, asked.search)))

    async def _statistics(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        asked = parse_query(call, StatisticsQuery)
        return await self._figures(call, rights, asked, asked.table, _whole)

    async def _scorecards(self, call: HttpRequest, rights: AccessRights) -> HttpResponse:
        asked = parse_query(call, ScorecardsQuery)
        return await self._figures(call, rights, asked, asked.table, extract_scorecards)

    async def _figures(
        self,
        call: HttpRequest,
        rights: AccessRights,
        asked: ReportQuery,
        table: str,
        as_json: Callable[[FiguresReport], BaseModel],
    ) -> HttpResponse:
        form = table if _wants_csv(call, asked) else as_json
        return await self._questions.ask_long(
            partial(_counted, of=rights.institution, asked=asked, form=form)
        )


def _counted(
    view: StoreReader, of: str, asked: ReportQuery, form: str | Callable[[FiguresReport], BaseModel]
) -> HttpResponse:
    """Build an institution's report. form: the name of a CSV table, or a function that makes the JSON."""
    found = build_statistics(view, of, asked)
    return (
        HttpResponse(200, as_csv(found, form), CSV) if isinstance(form, str) else json_response(form(found))
    )


def _whole(found: FiguresReport) -> FiguresReport:
    return found


def _python_client() -> HttpResponse:
    return HttpResponse(200, _client_bytes(), "text/x-python; charset=utf-8")


@cache
def _client_bytes() -> bytes:
    return (shared_folder("client") / "yakujo_client.py").read_bytes()


def _name(call: HttpRequest) -> str:
    """Return the path's `name` parameter; 404 if it is too long or unprintable."""
    name = call.names["name"]
    if len(name) > NAME_CHARACTERS_MAX or not name.isprintable():
        raise http_error(
            404, f"the path may end in at most {NAME_CHARACTERS_MAX} printable characters: correct it"
        )
    return name


def _there(found: Told | None, text: str) -> Told:
    if found is None:
        raise http_error(404, f"{text}: check it")
    return found


def _wants_csv(call: HttpRequest, asked: ReportQuery) -> bool:
    if asked.format is not None:
        return asked.format == "csv"
    return call.accepts.partition(";")[0].strip().lower() == "text/csv"
