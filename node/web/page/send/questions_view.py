"""Questions about the files of a firm's links: a user answers, a colleague approves, and the files go on.

Rejected trades that new reference data has made valid are chosen and approved here too.
"""

from collections.abc import Mapping
from datetime import date, datetime
from functools import partial
from typing import Any, Final, NamedTuple

from adapters.links.http.call import HttpRequest, HttpResponse, Route, see_other
from node.pipeline.clients.permissions import Permission
from node.pipeline.clients.table_answers import (
    AnswerProposal,
    TableAnswer,
    extract_values,
    load_answers,
    merge_answers,
)
from node.pipeline.clients.table_client import TableClient
from node.pipeline.preview.models import add_by_currency
from node.pipeline.tables.base.questions import Question
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, CURRENCY, SECURITY
from node.pipeline.tables.columns.meanings import PRICE, REFERENCE, SIDE, TRADE_DATE
from node.reporting.breaks.queue.unlinked_rejections import QUESTIONS_PATH
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.send.upload_preview import describe, format_number
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.web.page.trade.approvals_view import submit_approval
from node.workflow.action_handlers.protocol import ActionStatus, request_approval
from node.workflow.trade_actions.approval import DAYS_BACK
from node.workflow.uploads.link_questions import (
    fill_form,
    find_proposal_client,
    iter_table_clients,
    list_open_proposals,
    name_form_field,
)
from node.workflow.uploads.rejected_messages import CurableRejection, RereadVerdict, judge_rejected
from node.workflow.uploads.stopped_files import Continuation, StoppedFile, StoppedFiles, StoppedTrade

TRADES_SHOWN_MAX: Final = 20  # of one file
_TERMS: Final = {
    **{"reference": REFERENCE, "action": ACTION, "side": SIDE},
    **{"price": PRICE, "currency": CURRENCY, "day": TRADE_DATE},
}


class FileCard(NamedTuple):
    """A stopped file as it is shown. more: the number of its further stopped trades."""

    name: str
    at: datetime
    headings: list[str]
    trades: list[dict[str, object]]
    more: int


class LinkCard(NamedTuple):
    """A link's open questions, the user's answers to them, and the answers in force, by the form's field."""

    name: str
    questions: dict[str, Question]
    chosen: dict[str, TableAnswer]
    saved: dict[str, TableAnswer]
    files: list[FileCard]


class AnswersCard(NamedTuple):
    """An open proposal, with the files as they would be read after its approval."""

    proposal: AnswerProposal
    at: datetime
    can_answer: bool
    files: list[FileCard]


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view of the questions. Its query has the answers that a user is trying."""
    return (PageView(QUESTIONS_PATH, Permission.INSTITUTION, partial(_show, sources)),)


def routes(guard: PageAccess, asking: ActionClient) -> tuple[Route, ...]:
    """Return the routes that propose answers, and that approve or reject them."""
    return (
        guard.act(QUESTIONS_PATH, Permission.ACT, partial(_propose, asking)),
        guard.act(f"{QUESTIONS_PATH}/answer", Permission.APPROVE, partial(_decide, asking)),
    )


async def _show(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    lei, status = reader.rights.institution, call.query.get("told", "")

    def load(view: StoreReader, _index: TradeIndex) -> dict[str, Any]:
        own = reader.rights.client  # a user with one client's rights may not read another's files
        proposals = (one for one in list_open_proposals(view, lei) if own in ("", one.action.offer))
        clients = (one for one in iter_table_clients(view, lei) if own in ("", one.name))
        rejected = (one for one in judge_rejected(view, lei) if own in ("", one[0].place.client))
        return {
            "rejected": [_show_rejected(view, *one) for one in rejected],
            "may_act": reader.person.may(Permission.ACT),
            "proposals": [_show_proposal(view, reader, one) for one in proposals],
            "links": [_show_link(view, one, call.query) for one in clients],
            "told": status if status in set(ActionStatus) - {ActionStatus.BAD_REASON} else "",
            "days": DAYS_BACK,
            "describe": describe,
            "number": format_number,
        }

    values = await sources.ask(load, reader.language)
    names = (one.proposal.action.id for one in values["proposals"])
    return ViewResult("questions.html", values, previews={name: request_approval(name) for name in names})


def _show_rejected(view: StoreReader, one: CurableRejection, verdict: RereadVerdict) -> dict[str, object]:
    assert one.parsed is not None
    assert one.deal is not None
    isin, counterparty, side, day = one.deal.deal
    sent = one.parsed.submission.messages
    nets = (fund.net for message in sent for fund in getattr(message, "funds", ()))
    return {
        **{"id": one.id, "client": one.place.client, "reference": one.reference, "verdict": verdict},
        **{"isin": isin, "side": side, "quantity": one.deal.quantity, "day": date.fromisoformat(day)},
        "counterparty": view.name_of(counterparty),
        "amounts": add_by_currency((net.currency, net.amount) for net in nets),
    }


def _show_proposal(view: StoreReader, reader: Viewer, proposal: AnswerProposal) -> AnswersCard:
    person, files = reader.person, list[FileCard]()
    if client := find_proposal_client(view, proposal):
        answers = merge_answers((load_answers(view.connection, client), proposal.change.answers))
        files = [_show_file(view, one) for one in StoppedFiles(view, client).read(extract_values(answers))]
    can_answer = person.may(Permission.APPROVE) and not proposal.action.is_by(person.name, person.full_name)
    return AnswersCard(proposal, view.market_time(proposal.action.at), can_answer, files)


def _show_link(view: StoreReader, client: TableClient, fields: Mapping[str, str]) -> LinkCard:
    form, field = fill_form(view, client, fields), partial(name_form_field, client)
    return LinkCard(
        client.name,
        {field(name): one for name, one in form.questions.items()},
        {field(name): one for name, one in form.chosen.items()},
        {field(name): one for name, one in load_answers(view.connection, client).items()},
        [_show_file(view, one) for one in form.files],
    )


def _show_file(view: StoreReader, file: StoppedFile) -> FileCard:
    trades = [_show_trade(view, file, one) for one in file.trades[:TRADES_SHOWN_MAX]]
    at, more = view.market_time(file.source.received), len(file.trades) - len(trades)
    return FileCard(file.source.name, at, file.reading.headings, trades, more)


def _show_trade(view: StoreReader, file: StoppedFile, trade: StoppedTrade) -> dict[str, object]:
    draft, known = trade.draft, file.reading.layout.known
    isin, party = draft.terms.get(SECURITY), draft.terms.get(COUNTERPARTY)
    return {name: draft.terms.get(meaning) for name, meaning in _TERMS.items()} | {
        "continuation": trade.continuation,
        "security": known.describe_security(isin) if isin else "",
        "counterparty": view.name_of(party) if party else "",
        "funds": [(code, quantity) for _, code, quantity in draft.shares],
        "rows": [row.source for row in (*draft.sources, *draft.removed)],
        "problems": file.reading.read(draft).problems if trade.continuation is Continuation.GOES_ON else (),
    }


async def _propose(asking: ActionClient, _call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    fields = {name: value for name, value in form.items() if name != "token"}
    what: dict[str, object] = {
        "client": form.get("client", ""),
        "withdraw": form.get("withdraw", ""),
        "fields": fields,
    }
    if form.get("step") == "reread":
        what["reread"] = [value for name, value in form.items() if name.startswith("reread-")]
        if not what["reread"]:
            return see_other(f"{QUESTIONS_PATH}#rejected")
    status, _ = await asking.ask(reader.person.name, "propose table answers", what)
    return see_other(f"{QUESTIONS_PATH}?told={status}")


async def _decide(asking: ActionClient, _call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    status = await submit_approval(asking, reader, form.get("proposal", ""), form)
    return see_other(f"{QUESTIONS_PATH}?told={status}")
