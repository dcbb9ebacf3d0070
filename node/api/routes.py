"""The API's query endpoints, each limited to what the client may read."""

from collections.abc import Callable
from functools import cache, partial
from typing import TypeVar

from pydantic import BaseModel

from adapters.links.http.call import JSON, Call, Reply, asked_in, json_reply, refused
from node.api.asked import Nothing
from node.api.document import Health, openapi_bytes
from node.api.figures import (
    CSV,
    FiguresAsked,
    ScorecardsAsked,
    StatisticsAsked,
    as_csv,
    figures_of,
    scorecards,
)
from node.api.notes import Speak, notes_shown, write_note
from node.api.page import HEADERS, HTML, page_bytes
from node.api.questions import Questions
from node.api.rules import Documents, RulesAsked, rules_shown
from node.api.served import Open, Served
from node.api.shown_trades import TradesAsked
from node.api.submissions import submission_shown
from node.api.today import TodayAsked, day_of
from node.api.trades import page_of_trades, trade_shown
from node.clients.reading_rights import Right, Rights
from node.inspection.view import View
from node.setup.shipped import shared_folder
from node.stats.report import FiguresReport

NAME_CHARACTERS_MAX = 128
NOTE_BYTES_MAX = 32 * 1024
_NOTES = "/v1/trades/{name:.+}/notes"
_NO_TRADE = "you have no trade with this reference or id"
Told = TypeVar("Told")


class Reading:
    """The handlers for submissions, trades, notes, statistics, rules, health and the API reference.

    documents: looks up agreed rules. seconds_max: the time limit of a query. speak: submits a note.
    """

    def __init__(
        self,
        questions: Questions,
        documents: Documents,
        seconds_max: float,
        health: Callable[[], Health] = Health,
        speak: Speak | None = None,
    ) -> None:
        self._questions = questions
        self._documents = documents
        self._seconds_max = seconds_max
        self._health = health
        self._speak = speak

    def served(self) -> tuple[Served | Open, ...]:
        """Return the endpoints with their required rights."""
        own = {
            "/v1/submissions/{name}": (Right.OWN, self._submission),
            "/v1/trades": (Right.TRADES, self._trades),
            _NOTES: (Right.INSTITUTION, self._notes),
            "/v1/trades/{name:.+}": (Right.TRADES, self._trade),
            "/v1/today": (Right.INSTITUTION, self._today),
            "/v1/statistics": (Right.INSTITUTION, self._statistics),
            "/v1/scorecards": (Right.INSTITUTION, self._scorecards),
            "/v1/rules/{name}": (Right.INSTITUTION, self._rules),
        }
        seconds = 2 * self._seconds_max + 1  # a question may have waited for one before it
        return (
            *(Served(path, right, handler, seconds) for path, (right, handler) in own.items()),
            Served(_NOTES, Right.INSTITUTION, self._write, seconds, NOTE_BYTES_MAX),
            Open("/v1/health", lambda: json_reply(self._health())),
            Open("/v1/openapi.json", lambda: Reply(200, openapi_bytes(), JSON)),
            Open("/v1/yakujo_client.py", _python_client),
            Open("/", lambda: Reply(200, page_bytes(), HTML, HEADERS)),
        )

    async def _submission(self, call: Call, rights: Rights) -> Reply:
        name = _name(call)
        found = await self._questions.ask(lambda view: submission_shown(view, rights.client, name))
        return json_reply(_there(found, "you have no submission with this id"))

    async def _trades(self, call: Call, rights: Rights) -> Reply:
        asked = asked_in(call, TradesAsked)
        return json_reply(await self._questions.ask(lambda view: page_of_trades(view, rights, asked)))

    async def _trade(self, call: Call, rights: Rights) -> Reply:
        asked_in(call, Nothing)
        name = _name(call)
        found = await self._questions.ask(lambda view: trade_shown(view, rights, name))
        return json_reply(_there(found, _NO_TRADE))

    async def _notes(self, call: Call, rights: Rights) -> Reply:
        asked_in(call, Nothing)
        name = _name(call)
        found = await self._questions.ask(lambda view: notes_shown(view, rights, name))
        return json_reply(_there(found, _NO_TRADE))

    async def _write(self, call: Call, rights: Rights) -> Reply:
        if self._speak is None:
            raise refused(503, "the node takes nothing now: try again later")
        found = await write_note(self._questions, self._speak, call, rights, _name(call))
        return json_reply(_there(found, _NO_TRADE), 202)

    async def _today(self, call: Call, rights: Rights) -> Reply:
        asked = asked_in(call, TodayAsked)
        return json_reply(await self._questions.ask(lambda view: day_of(view, rights, asked)))

    async def _rules(self, call: Call, rights: Rights) -> Reply:
        asked, sides = asked_in(call, RulesAsked), (rights.institution, _name(call))
        found = await self._questions.ask(lambda view: rules_shown(view, self._documents, sides, asked))
        return json_reply(_there(found, "you have no relationship with an institution of this LEI"))

    async def _statistics(self, call: Call, rights: Rights) -> Reply:
        asked = asked_in(call, StatisticsAsked)
        return await self._figures(call, rights, asked, asked.table, _whole)

    async def _scorecards(self, call: Call, rights: Rights) -> Reply:
        asked = asked_in(call, ScorecardsAsked)
        return await self._figures(call, rights, asked, asked.table, scorecards)

    async def _figures(
        self,
        call: Call,
        rights: Rights,
        asked: FiguresAsked,
        table: str,
        as_json: Callable[[FiguresReport], BaseModel],
    ) -> Reply:
        form = table if _wants_csv(call, asked) else as_json
        return await self._questions.ask_long(
            partial(_counted, of=rights.institution, asked=asked, form=form)
        )


def _counted(
    view: View, of: str, asked: FiguresAsked, form: str | Callable[[FiguresReport], BaseModel]
) -> Reply:
    """Build an institution's report. form: the name of a CSV table, or a function that makes the JSON."""
    found = figures_of(view, of, asked)
    return Reply(200, as_csv(found, form), CSV) if isinstance(form, str) else json_reply(form(found))


def _whole(found: FiguresReport) -> FiguresReport:
    return found


def _python_client() -> Reply:
    return Reply(200, _client_bytes(), "text/x-python; charset=utf-8")


@cache
def _client_bytes() -> bytes:
    return (shared_folder("client") / "yakujo_client.py").read_bytes()


def _name(call: Call) -> str:
    """The variable part of the path."""
    name = call.names["name"]
    if len(name) > NAME_CHARACTERS_MAX or not name.isprintable():
        raise refused(
            404, f"the path may end in at most {NAME_CHARACTERS_MAX} printable characters: correct it"
        )
    return name


def _there(found: Told | None, text: str) -> Told:
    if found is None:
        raise refused(404, f"{text}: check it")
    return found


def _wants_csv(call: Call, asked: FiguresAsked) -> bool:
    if asked.format is not None:
        return asked.format == "csv"
    return call.accepts.partition(";")[0].strip().lower() == "text/csv"
