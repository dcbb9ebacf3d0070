"""Proposals that await approval, as shown on a trade's screen and on Today."""

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from functools import partial
from http import HTTPStatus
from urllib.parse import quote
from zoneinfo import ZoneInfo

from adapters.links.http.call import Call, Reply, Route
from node.acts.approval import DAYS_BACK, Proposal, proposals
from node.casework.deed import Deed, Did, deeds
from node.clients.reading_rights import Right, Rights
from node.desk.lapsed import list_lapses
from node.desk.topic import Told
from node.inspection.view import View
from node.overview.today import Words
from node.page.acts_view import Line, figures_of_offers, whole_of
from node.page.asking import Asking
from node.page.guard import Form, Guard
from node.page.hands import security_of
from node.page.views import Reader
from node.register.ledger_time import moment
from node.setup.page_settings import Act
from node.sheets.proposed import OF_MANY
from node.trade_index.listing import trade_in_store

ID_CHARACTERS_MAX = 300


@dataclass(frozen=True, slots=True)
class ProposalShown:
    """A proposed action as displayed. at: in market time. columns, lines, whole: resulting figures.

    can_answer: the user may approve or reject it, which the proposer never may.
    """

    id: str
    trade: str
    security: str
    act: Act
    person: str
    at: datetime
    whole: tuple[tuple[Words, str], ...]
    columns: tuple[Words, ...]
    lines: tuple[Line, ...]
    can_answer: bool


def proposals_of(
    view: View, reader: Reader, *, trade: str | None = None, today: date | None = None
) -> tuple[ProposalShown, ...]:
    """List the proposals that await approval at the user's institution; none for third parties."""
    rights = reader.rights
    if rights.hears is not None or not rights.institution:
        return ()
    found = proposals(view, rights.institution, trade=trade, today=today)
    return tuple(_shown(view, reader, one) for one in found)


@dataclass(frozen=True, slots=True)
class TurnedDown:
    """The answer to a trade's last proposal, which was rejected or lapsed. at: in market time."""

    person: str
    at: datetime
    has_lapsed: bool = False


def turned_down(view: View, reader: Reader, trade: str, seen: int) -> TurnedDown | None:
    """Return who rejected a trade's last proposal, or whose approval lapsed. seen: position shown."""
    if reader.rights.hears is not None or not reader.rights.institution:
        return None
    for _, approval in list_lapses(view, reader.rights.institution, trade=trade):
        return TurnedDown(approval.full_name or approval.person, _time_of(view, approval), has_lapsed=True)
    known = [one.deed for one in deeds(view.connection, reader.rights.institution, trade=trade)]
    if not known or (known[-1].did, known[-1].position) != (Did.TURNED_DOWN, seen):
        return None
    last = known[-1]
    return TurnedDown(last.full_name or last.person, _time_of(view, last))


@dataclass(frozen=True, slots=True)
class LapseShown:
    """An approval that was not carried out. trade: empty for a spreadsheet. name: its file, or the security.

    person, at: who approved it, and when by the market's clock.
    """

    id: str
    trade: str
    name: str
    person: str
    at: datetime


def lapses_of(view: View, reader: Reader, today: date) -> tuple[LapseShown, ...]:
    """List the lapsed approvals of the last days that the reader has proposed or approved."""
    rights, person = reader.rights, reader.person
    if rights.hears is not None or not rights.institution:
        return ()
    return tuple(
        LapseShown(
            id=proposal.id,
            trade="" if proposal.trade == OF_MANY else proposal.trade,
            name=proposal.words if proposal.trade == OF_MANY else _security_in(view, proposal),
            person=approval.full_name or approval.person,
            at=_time_of(view, approval),
        )
        for proposal, approval in list_lapses(
            view, rights.institution, first=today - timedelta(days=DAYS_BACK)
        )
        if any(deed.is_by(person.name, person.full_name) for deed in (proposal, approval))
    )


def _time_of(view: View, deed: Deed) -> datetime:
    return moment(deed.at).astimezone(ZoneInfo(view.network.time_zone))


def _security_in(view: View, deed: Deed) -> str:
    trade = trade_in_store(view.connection, deed.trade)
    return security_of(view, trade) if trade is not None else deed.trade


def _shown(view: View, reader: Reader, one: Proposal) -> ProposalShown:
    columns, (lines,) = figures_of_offers([one.offer])
    person, deed = reader.person, one.deed
    return ProposalShown(
        id=deed.id,
        trade=deed.trade,
        security=_security_in(view, deed),
        act=one.offer.act,
        person=deed.full_name or deed.person,
        at=_time_of(view, deed),
        whole=tuple(whole_of(one.offer)),
        columns=columns,
        lines=lines,
        can_answer=_may_approve(reader.rights) and not deed.is_by(person.name, person.full_name),
    )


def _may_approve(rights: Rights) -> bool:
    return Right.APPROVE in rights.allowed and rights.hears is None


def routes(guard: Guard, asking: Asking | None) -> tuple[Route, ...]:
    """Return the POST route that approves or rejects. asking: None if no node is connected."""
    return (guard.act("/trades/{name}/answer", Right.APPROVE, partial(_answer, asking)),)


async def _answer(asking: Asking | None, call: Call, reader: Reader, form: Form) -> Reply:
    """Approve, or turn down, and show the trade again."""
    told = await answered(asking, reader, form.get("proposal", ""), form)
    place = f"/trades/{quote(call.names['name'], safe='')}?answered={told}"
    return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": place})


async def answered(asking: Asking | None, reader: Reader, proposal: str, form: Form) -> Told:
    """Send a user's approval or rejection of a proposal to the node, and return the status."""
    if asking is None:
        return Told.LATER
    if len(proposal) > ID_CHARACTERS_MAX:
        return Told.CHANGED
    what = {"proposal": proposal, "approves": form.get("approves", ""), "words": form.get("words", "")}
    told, _ = await asking.ask(reader.person.name, "answer", what)
    return told
