"""The screen for a recurring difference: the rule change that would fix it, and how to sign that."""

from collections.abc import Mapping
from datetime import date
from functools import partial
from http import HTTPStatus

from adapters.links.http.call import Call, RefusedError, Reply, asked_in, refused
from node.base.printed import PrintedModel
from node.clients.reading_rights import Right
from node.governance.documents import written_rules
from node.inspection.view import View as Store
from node.overview.habits import Habit, habit_of
from node.page.fund_figures import name_of
from node.page.sources import Sources
from node.page.views import Reader, Shown, View
from node.trade_index.index import TradeIndex

_TOML = "application/toml; charset=utf-8"


class Asked(PrintedModel):
    """The URL parameters of the screen for a recurring difference.

    day: the trade date whose trades show it. since: the first trade date of the new rules.
    """

    day: date | None = None
    since: date | None = None


def views(sources: Sources) -> tuple[View, ...]:
    """Return the views of a recurring difference and of its proposed rules as a TOML download."""
    return (
        View("/habits/{key}", Right.INSTITUTION, partial(_habit, sources)),
        View("/habits/{key}/rules.toml", Right.INSTITUTION, partial(_document, sources)),
    )


async def _found(sources: Sources, call: Call, reader: Reader) -> tuple[Habit, Asked]:
    """Load the recurring difference. Raises RefusedError if it no longer occurs."""
    asked, institution, key = asked_in(call, Asked), reader.rights.institution, call.names["key"]

    def question(store: Store, index: TradeIndex) -> Habit | None:
        return habit_of(store, index, (institution, key), asked.day, asked.since, at=sources.now())

    found = await sources.ask_together(("habit", institution, key, asked.day, asked.since), question)
    if found is None:
        raise _gone()
    return found, asked


def _gone() -> RefusedError:
    text = "no trade of that day is open for this cause, or your rules compare it by percent"
    return refused(HTTPStatus.NOT_FOUND, text)


async def _habit(sources: Sources, call: Call, reader: Reader) -> Shown:
    found, asked = await _found(sources, call, reader)
    name = f"rules-{found.document.version}"
    values: Mapping[str, object] = {
        "habit": found,
        "asked": asked,
        "key": call.names["key"],
        "names": {one.field: name_of(one.field) for one in found.allowed},
        "since": found.document.from_trade_date,
        "signing": f"yakujo propose rules IDENTITY {name}.toml --network network.toml"
        f" --number {found.number} --output {name}.json",
        "submitting": f"yakujo submit {name}.json --document {name}.document.json",
        "file": name,
    }
    return Shown("habit.html", values)


async def _document(sources: Sources, call: Call, reader: Reader) -> Reply:
    found, _ = await _found(sources, call, reader)
    name = f"rules-{found.document.version}.toml"
    headers = {"Content-Disposition": f'attachment; filename="{name}"'}
    return Reply(HTTPStatus.OK, written_rules(found.document), _TOML, headers)
