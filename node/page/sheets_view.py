"""Lists of trades that a reader sends: dropped or typed, looked at row by row, and then sent."""

import asyncio
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import date, datetime
from decimal import Decimal
from functools import partial
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

from adapters.links.http.call import FORM, Call, Reply, Route
from adapters.mapping.typed import plain_number
from canonical.amounts import plain
from canonical.diagnosis.written import grouped
from canonical.message import Role
from node.clients.reading_rights import Right
from node.desk.topic import Told
from node.inspection.view import View as Store
from node.mappings.meanings import FUND
from node.mappings.names import NAMES
from node.overview.mistakes import NO_FIELDS
from node.page.asking import Asking
from node.page.guard import Form, Guard
from node.page.sources import Sources
from node.page.uploads import MULTIPART, file_in
from node.page.views import Reader, Shown, View
from node.sheets.columns import COLUMN, PARTY
from node.sheets.japanese import mistake
from node.sheets.kept import discard_sent, keep, kept
from node.sheets.look import OF, List, Look, looked_at
from node.sheets.mapping import BYTES_MAX, ROWS_MAX
from node.sheets.rows import Cell, Trade
from node.sheets.typed import typed_list

PATH: Final = "/send"
SHOWN_MAX: Final = 200  # trades; with what is wrong first
_ORDER: Final = (
    *("reference", "action", "earlier", "broker", "investor", "terms/trade_date", "terms/settlement_date"),
    *("terms/side", "terms/instrument", "terms/instrument/isin", "block/price", "block/quantity", "currency"),
    *("fund/account/code", "fund/quantity", "fund/gross", "fund/commission", "fund/consumption_tax"),
    *("fund/accrued", "fund/net", "remarks"),
)
_TYPED: Final = (
    *("terms/side", "terms/instrument", "block/price", "terms/trade_date", "terms/settlement_date"),
    *("fund/account/code", "fund/quantity", "fund/commission", "fund/consumption_tax", "fund/net"),
)


@dataclass(frozen=True, slots=True)
class ShownColumn:
    """A used column. word: what it means, in words/. name: as the list has it. is_figure: numbers."""

    to: str
    place: str
    word: str
    name: str

    @property
    def is_shared(self) -> bool:
        """Whether all rows of a trade say it alike."""
        return not self.to.startswith(FUND)


@dataclass(frozen=True, slots=True)
class LookShown:
    """A look at a list, as the page has it. trades: those that are shown. said: cells as text."""

    look: Look
    columns: tuple[ShownColumn, ...]
    always: tuple[tuple[str, str], ...]
    trades: tuple[Trade, ...]
    securities: Mapping[str, str]
    institutions: Mapping[str, str]
    today: date

    def said(self, cell: Cell) -> str:
        """What was understood of a cell. A number keeps the minus by which the list tells a sale."""
        said = self.shown(cell.value) or cell.text
        is_number, has_minus = isinstance(cell.value, Decimal | dict), said.startswith("-")
        loses_minus = is_number and not has_minus and plain_number(cell.text, "JPY").startswith("-")
        return f"-{said}" if loses_minus else said

    def shown(self, value: Any) -> str:
        """A value as people read it."""
        match value:
            case {"amount": Decimal() as number} | {"value": Decimal() as number} | (Decimal() as number):
                return grouped(plain(number))
            case date():
                return value.isoformat()
            case str():
                return self.securities.get(value) or self.institutions.get(value) or value
        return ""


def views(sources: Sources) -> tuple[View, ...]:
    """Where lists are dropped, and where one is looked at."""
    return (
        View(PATH, Right.ACT, partial(_begin, sources), tab="send"),
        View(f"{PATH}/{{name}}", Right.ACT, partial(_look, sources)),
    )


def routes(guard: Guard, sources: Sources, asking: Asking | None) -> tuple[Route, ...]:
    """Where the forms lead. asking: None where no node hears."""
    room = BYTES_MAX + 100_000  # for the other fields; what is too large is told as a look
    return (
        guard.act(PATH, Right.ACT, partial(_take, sources), room, bodies=(MULTIPART, FORM)),
        guard.act(f"{PATH}/{{name}}/now", Right.ACT, partial(_send, sources, asking)),
    )


async def _begin(sources: Sources, call: Call, reader: Reader) -> Shown:
    """An empty table, with the columns that the reader's side needs."""
    own = await sources.ask(lambda store, _: store.register.now.by_lei[reader.rights.institution].role)
    other = Role.BROKER if own is Role.INVESTOR else Role.INVESTOR
    columns = [_word(to) for to in (other.value, *_TYPED)]
    values = {"is_empty": "empty" in call.asked, "columns": columns}
    return Shown("send.html", {**values, "bytes_max": BYTES_MAX // 1_000_000, "rows_max": ROWS_MAX})


async def _take(sources: Sources, call: Call, reader: Reader, form: Form) -> Reply:
    """Keep what was dropped or typed, and show what it says."""
    found = file_in(call)
    given = List(found.file or "", found.content) if found else typed_list(form.get("lines", ""))
    if given is None:
        return _to(f"{PATH}?empty=1")
    return _to(f"{PATH}/{keep(sources.settings.data_folder, reader.rights.institution, given)}")


def _to(place: str) -> Reply:
    return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": place})


async def _look(sources: Sources, call: Call, reader: Reader) -> Shown:
    name, institution = call.names["name"], reader.rights.institution
    given = await asyncio.to_thread(kept, sources.settings.data_folder, institution, name)
    if given is None:
        return Shown("no_list.html", status=HTTPStatus.NOT_FOUND)
    told = _told(call.asked)
    sent = call.asked.get("sent", "")
    key = ("list", institution, name, sent, *sorted(told.items()))
    page = await sources.ask_together(
        key, lambda store, _: look_shown(store, looked_at(store, institution, given, told), sources.now())
    )
    return list_shown(page, given.name, name=name, told=told, query=urlencode(told), sent=sent)


def list_shown(page: LookShown, file: str, **values: object) -> Shown:
    """The page of a list. values: what it can be sent or approved by."""
    nothing: dict[str, object] = {
        "name": "",
        "told": {},
        "query": "",
        "sent": "",
        "proposal": None,
        "answered": "",
    }
    return Shown("list.html", {**nothing, **_NAMES, **values, "page": page, "file": file})


def _told(asked: Mapping[str, str]) -> dict[str, str]:
    """The answers in an address, and what the reader has said of one column, whatever it means otherwise."""
    told = {to: text for to, text in asked.items() if text and (to in NAMES or to.startswith(PARTY))}
    if (place := asked.get("column")) is not None and asked.get("means") in NAMES:
        told = {to: text for to, text in told.items() if text != f"{COLUMN}{place}"}
        told[asked["means"]] = f"{COLUMN}{place}"
    return told


def look_shown(store: Store, look: Look, at: datetime, shown_max: int = SHOWN_MAX) -> LookShown:
    """A look as the page has it. shown_max: so many trades."""
    today, network = at.astimezone(ZoneInfo(store.network.time_zone)).date(), store.register.now
    shown = LookShown(
        look,
        tuple(_columns(look)),
        (),
        tuple(sorted(look.trades, key=lambda trade: not trade.is_wrong)[:shown_max]),
        {one.isin: f"{one.japan_code or one.isin} {one.name}".strip() for one in network.securities},
        {one.lei: one.name for one in network.institutions},
        today,
    )
    always = tuple((_word(to), shown.shown(text)) for to, text in look.always.items() if to in NAMES)
    return replace(shown, always=always)


def _columns(look: Look) -> Iterator[ShownColumn]:
    """Each column once, in the order in which people read a trade."""
    places: dict[str, ShownColumn] = {}
    for to, column in look.columns.items():
        places.setdefault(column.place, ShownColumn(to, column.place, _word(to), column.name))
    yield from sorted(places.values(), key=lambda one: _place(one.to))


def _place(to: str) -> tuple[bool, int]:
    """Where a column stands: what is about the whole trade before what is about its funds."""
    return to.startswith(FUND), _ORDER.index(to) if to in _ORDER else len(_ORDER)


def _word(to: str) -> str:
    """The name in words/ of what a column can mean."""
    return "means_" + re.sub(r"\W+", "_", to.partition(OF)[0]).strip("_")


_NAMES: Final = {
    "word_of": _word,
    "party": PARTY,
    "meanings": _ORDER,
    "mistake": mistake,
    "no_columns": NO_FIELDS,
}


async def _send(sources: Sources, asking: Asking | None, call: Call, reader: Reader, form: Form) -> Reply:
    """Send it, and show the list again, with what has become of it."""
    name, told = call.names["name"], _told(call.asked)
    said = Told.LATER
    if asking is not None:
        what = {"list": name, "told": told, "seen": form.get("seen", "")}
        said, more = await asking.ask(reader.person.name, "list", what)
        upload = sources.settings.data_folder, reader.rights.institution, name
        await asyncio.to_thread(discard_sent, *upload, form.get("seen", ""))
        if more.get("too_large"):
            return _to(f"{PATH}/{name}?{urlencode({**told, 'sent': 'too_large'})}")
    return _to(f"{PATH}/{name}?{urlencode({**told, 'sent': said})}")
