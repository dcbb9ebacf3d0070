"""Uploads that await approval, previewed as their proposer saw them."""

from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from http import HTTPStatus
from typing import Final
from urllib.parse import quote

from adapters.links.http.call import HttpRequest, HttpResponse, Route, see_other
from node.pipeline.clients.permissions import Permission
from node.pipeline.trade_notes.endings import ProposalOutcome, find_ending
from node.pipeline.trade_notes.user_action import UserAction
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.send.upload_preview import PreviewPage, build_page
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.web.page.trade.approvals_view import submit_approval
from node.workflow.action_handlers.protocol import ActionStatus, request_approval
from node.workflow.uploads.approval import find_proposed_upload, list_upload_proposals

PATH: Final = "/lists"
_ANSWERS: Final = frozenset(ActionStatus) - {ActionStatus.PROPOSED}


@dataclass(frozen=True, slots=True)
class PendingUpload:
    """An upload that awaits approval. name: its file name. at: in market time.

    can_answer: the user is not its proposer. is_current: it would still send what the proposer saw.
    ending: how it has ended, if it has.
    """

    id: str
    name: str
    person: str
    at: datetime
    can_answer: bool
    is_current: bool
    ending: ProposalOutcome | None

    @property
    def path(self) -> str:
        """The URL path of the upload's preview."""
        return f"{PATH}/{quote(self.id, safe='')}"


def _named(store: StoreReader, reader: Viewer, action: UserAction, *, is_current: bool) -> PendingUpload:
    person = reader.person
    return PendingUpload(
        id=action.id,
        name=action.words,
        person=action.full_name or action.person,
        at=store.market_time(action.at),
        can_answer=not action.is_by(person.name, person.full_name),
        is_current=is_current,
        ending=find_ending(store.connection, action.institution, action.id),
    )


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view that previews a proposed upload."""
    return (PageView(f"{PATH}/{{name}}", Permission.APPROVE, partial(_show_preview, sources)),)


def routes(guard: PageAccess, asking: ActionClient) -> tuple[Route, ...]:
    """Return the POST route that approves or rejects a proposed upload."""
    return (guard.act(f"{PATH}/{{name}}/answer", Permission.APPROVE, partial(_answer, asking)),)


async def _show_preview(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    name, institution = call.names["name"], reader.rights.institution

    def question(store: StoreReader, index: TradeIndex) -> tuple[PendingUpload, PreviewPage, bool] | None:
        found, now = find_proposed_upload(store, institution, name), sources.now()
        if found is None:
            return None
        named = _named(store, reader, found.action, is_current=found.is_current)
        waits = any(one.id == name for one in list_upload_proposals(store, institution, now.date()))
        return named, build_page(store, index, institution, found.preview, now), waits

    found = await sources.ask(question, reader.language)
    if found is None:
        return ViewResult("upload_expired.html", status=HTTPStatus.NOT_FOUND)
    proposal, page, waits = found
    answered = call.query.get("answered", "")
    if answered not in _ANSWERS:
        answered = "" if waits else "before"
    return replace(
        page.show(proposal=proposal, answered=answered), previews={"upload": request_approval(name)}
    )


async def _answer(asking: ActionClient, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    """Approve or reject a proposed upload, and redirect to it."""
    name = call.names["name"]
    status = await submit_approval(asking, reader, name, form)
    return see_other(f"{PATH}/{quote(name, safe='')}?answered={status}")
