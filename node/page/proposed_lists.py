"""Uploads that await approval: listed on Today, and previewed as their proposer saw them."""

from dataclasses import dataclass
from datetime import date, datetime
from functools import partial
from http import HTTPStatus
from typing import Final
from urllib.parse import quote
from zoneinfo import ZoneInfo

from adapters.links.http.call import Call, Reply, Route
from node.casework.deed import Deed
from node.clients.reading_rights import Right
from node.desk.topic import Told
from node.inspection.view import View as Store
from node.page.approvals_view import answered
from node.page.asking import Asking
from node.page.guard import Form, Guard
from node.page.sources import Sources
from node.page.upload_preview import PreviewPage, build_page
from node.page.views import Reader, Shown, View
from node.register.ledger_time import moment
from node.sheets.proposed import proposed_list, waiting_lists
from node.trade_index.index import TradeIndex

PATH: Final = "/lists"
_ANSWERS: Final = frozenset(Told) - {Told.PROPOSED}


@dataclass(frozen=True, slots=True)
class WaitingList:
    """An upload that awaits approval. name: its file name. at: in market time.

    can_answer: the user is not its proposer. is_current: it would still send what the proposer saw.
    """

    id: str
    name: str
    person: str
    at: datetime
    can_answer: bool
    is_current: bool = True

    @property
    def path(self) -> str:
        """The URL path of the upload's preview."""
        return f"{PATH}/{quote(self.id, safe='')}"


def lists_that_wait(store: Store, reader: Reader, today: date) -> tuple[WaitingList, ...]:
    """List the uploads of the user's firm that await approval."""
    return tuple(_named(store, reader, one) for one in waiting_lists(store, reader.rights.institution, today))


def _named(store: Store, reader: Reader, deed: Deed, *, is_current: bool = True) -> WaitingList:
    person = reader.person
    return WaitingList(
        id=deed.id,
        name=deed.words,
        person=deed.full_name or deed.person,
        at=moment(deed.at).astimezone(ZoneInfo(store.network.time_zone)),
        can_answer=not deed.is_by(person.name, person.full_name),
        is_current=is_current,
    )


def views(sources: Sources) -> tuple[View, ...]:
    """Return the view that previews a proposed upload."""
    return (View(f"{PATH}/{{name}}", Right.APPROVE, partial(_look, sources)),)


def routes(guard: Guard, asking: Asking | None) -> tuple[Route, ...]:
    """Return the POST route that approves or rejects a proposed upload."""
    return (guard.act(f"{PATH}/{{name}}/answer", Right.APPROVE, partial(_answer, asking)),)


async def _look(sources: Sources, call: Call, reader: Reader) -> Shown:
    name, institution = call.names["name"], reader.rights.institution

    def question(store: Store, index: TradeIndex) -> tuple[WaitingList, PreviewPage, bool] | None:
        found, now = proposed_list(store, institution, name), sources.now()
        if found is None:
            return None
        named = _named(store, reader, found.deed, is_current=found.is_current)
        waits = any(one.id == name for one in waiting_lists(store, institution, now.date()))
        return named, build_page(store, index, institution, found.preview, now), waits

    found = await sources.ask(question)
    if found is None:
        return Shown("no_list.html", status=HTTPStatus.NOT_FOUND)
    proposal, page, waits = found
    told = call.asked.get("answered", "")
    if told not in _ANSWERS:
        told = "" if waits else "before"
    return page.show(proposal=proposal, answered=told)


async def _answer(asking: Asking | None, call: Call, reader: Reader, form: Form) -> Reply:
    """Approve it, or turn it down, and show it again."""
    name = call.names["name"]
    told = await answered(asking, reader, name, form)
    return Reply(
        HTTPStatus.SEE_OTHER, b"", headers={"Location": f"{PATH}/{quote(name, safe='')}?answered={told}"}
    )
