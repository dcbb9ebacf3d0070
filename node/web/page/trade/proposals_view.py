"""Your proposals: a user's proposals of every kind, how each has ended, and the withdrawal of one."""

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from functools import partial
from http import HTTPStatus
from typing import Final
from urllib.parse import quote

from adapters.links.http.call import HttpRequest, HttpResponse, Route, http_error, see_other
from adapters.messages import CodedText
from node.pipeline.clients.people_changes import PeopleChange
from node.pipeline.clients.permissions import Permission
from node.pipeline.clients.table_answers import TABLE_ANSWERS
from node.pipeline.guests.records import GuestChange
from node.pipeline.replica.overtaken_proposals import ProposalRecord
from node.pipeline.ssis.ssi import SsiChange
from node.pipeline.trade_notes.endings import ProposalEnd, ProposalOutcome
from node.pipeline.trade_notes.user_action import UserAction
from node.pipeline.trade_view.trade_summary import read_trade
from node.reporting.breaks.queue.unlinked_rejections import QUESTIONS_PATH
from node.reporting.inspection.rule_proposals import RULE_SIGNATURE
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.web.page.trade.approvals_view import own_reference
from node.workflow.action_handlers.own_proposals import ListedProposal, judge_pending, list_own_proposals
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.uploads.approval import WHOLE_UPLOAD

PATH: Final = "/proposals"
_NEWS: Final = timedelta(days=4)  # longer than a weekend
_NEWS_MAX: Final = 5
_NAMES_MAX: Final = 5
_SURPRISES: Final = (
    ProposalEnd.REJECTED,
    ProposalEnd.OVERTAKEN,
    ProposalEnd.OUTDATED,
    ProposalEnd.AUTHOR_REMOVED,
)


@dataclass(frozen=True, slots=True)
class ProposalRow:
    """A proposal as displayed. action: as in the audit trail. author: empty if it is the reader's own."""

    id: str
    action: str
    subject: str
    link: str
    author: str
    at: datetime
    ending: ProposalOutcome | None
    ended_at: datetime | None


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view of a user's proposals."""
    return (PageView(PATH, Permission.INSTITUTION, partial(_show, sources)),)


def routes(guard: PageAccess, asking: ActionClient) -> tuple[Route, ...]:
    """Return the route that withdraws a proposal. The node checks that the user is its author."""
    return (guard.act(f"{PATH}/withdraw", Permission.INSTITUTION, partial(_withdraw, asking)),)


def may_propose(reader: Viewer) -> bool:
    """Return whether a user has a role that takes part in proposals."""
    return any(map(reader.person.may, (Permission.ACT, Permission.APPROVE, Permission.ADMINISTER)))


def list_proposal_news(store: StoreReader, reader: Viewer, now: datetime) -> list[ProposalRow] | None:
    """List the proposals that others have lately ended, unless the user has made them again.

    None means that the user has no proposals at all.
    """
    listed, rows = (
        list_own_proposals(store, reader.person, now.astimezone(store.zone).date()),
        list[ProposalRow](),
    )
    for at, one in enumerate(listed):
        if (
            not one.ending
            or one.ending.kind not in _SURPRISES
            or now - store.market_time(one.ending.at) > _NEWS
        ):
            continue
        describe = partial(_describe, store, reader.rights.institution)
        later = (describe(other.record) for other in listed[:at] if other.is_by(reader.person))
        is_upload = (
            isinstance(one.record, UserAction) and one.record.trade == WHOLE_UPLOAD
        )  # the queue has it
        if len(rows) < _NEWS_MAX and not is_upload and describe(one.record) not in later:
            rows.append(_build_row(store, reader, one))
    return rows if listed else None


async def _show(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    def question(store: StoreReader, _: object) -> list[ProposalRow]:
        today: date = sources.now().astimezone(store.zone).date()
        listed = list_own_proposals(store, reader.person, today)
        return [_build_row(store, reader, judge_pending(store, one, today)) for one in listed]

    status = call.query.get("status", "")
    status = status if status in tuple(ActionStatus) else ""
    return ViewResult("proposals.html", {"rows": await sources.ask(question), "outcome": status})


async def _withdraw(asking: ActionClient, _call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    if not may_propose(reader):
        raise http_error(HTTPStatus.FORBIDDEN, CodedText("proposals_withdrawal_changed"))
    status, _ = await asking.ask(
        reader.person.name, "withdraw proposal", {"proposal": form.get("proposal", "")}
    )
    return see_other(f"{PATH}?status={status}")


def _build_row(store: StoreReader, reader: Viewer, listed: ListedProposal) -> ProposalRow:
    record, by, ending = listed
    action, names, link = _describe(store, reader.rights.institution, record)
    return ProposalRow(
        id=record.id,
        action=action,
        subject=", ".join([*names[:_NAMES_MAX], "…"] if names[_NAMES_MAX:] else names),
        link=link,
        author="" if listed.is_by(reader.person) else by.full_name or by.person,
        at=store.market_time(by.at),
        ending=ending,
        ended_at=store.market_time(ending.at) if ending and ending.at else None,
    )


def _describe(store: StoreReader, firm: str, record: ProposalRecord) -> tuple[str, list[str], str]:
    """Return a proposal's action, the names of what it would change, and the page for that."""
    if isinstance(record, SsiChange):
        if funds := record.proposed.funds:
            return "fund", [one.fund.account.code for one in funds], "/settings/funds"
        scopes = (
            " ".join(filter(None, (*one.keys, one.own.account if one.own else None)))
            for one in record.proposed.details
        )
        return "ssi", [*filter(None, dict.fromkeys(scopes))], "/settlement"
    if isinstance(record, GuestChange):
        return "guests", [one.guest.name for one in record.proposal.updates], "/settings/guests"
    if isinstance(record, PeopleChange):
        return f"person_{record.proposal.action}", [record.proposal.full_name], "/settings/people"
    if record.trade == WHOLE_UPLOAD:
        return "upload", [record.words], "/send"
    if link := {TABLE_ANSWERS: QUESTIONS_PATH, RULE_SIGNATURE: "/rules"}.get(record.trade):
        return record.act, [record.offer], link
    stored = read_trade(store.connection, record.trade)
    return (
        record.act,
        [own_reference(stored.summary, firm)] if stored else [],
        f"/trades/{quote(record.trade)}",
    )
