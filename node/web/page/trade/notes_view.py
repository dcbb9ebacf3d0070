"""The notes on a trade's screen: both sides' notes, the assignee, and the form to add one."""

from dataclasses import dataclass
from datetime import datetime
from functools import partial
from http import HTTPStatus
from urllib.parse import quote

from adapters.links.http.call import HttpRequest, HttpResponse, Route, see_other
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.trade_notes.trade_note import TEXT_CHARACTERS, Saying, TradeNoteRecord
from node.reporting.breaks.base.assignments import find_assignments, is_in_force
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.views import Framed, Viewer, ViewResult
from node.workflow.action_handlers.notes import load_note_thread
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.trade_actions.available_actions import may_act

NAME_CHARACTERS_MAX = 64


@dataclass(frozen=True, slots=True)
class NoteLine:
    """A trade note as displayed. at: in market time. firm: empty for the user's own firm."""

    id: str
    saying: Saying
    at: datetime
    person: str
    firm: str
    text: str


@dataclass(frozen=True, slots=True)
class NotesPanel:
    """The notes panel of a trade. lines: the notes in order. hand: the current assignment.

    turn, last: the ids of the last assignment and note, which the forms send back. can_write: the user may
    add notes. is_open: the trade can be assigned or reminded of. can_remind: no own reminder is unanswered.
    reminder: the counterparty's, if unanswered. assignee: a colleague who was assigned in the queue since.
    """

    lines: tuple[NoteLine, ...]
    hand: NoteLine | None
    turn: str
    last: str
    can_write: bool
    is_open: bool
    can_remind: bool
    reminder: NoteLine | None
    assignee: str = ""

    @property
    def can_hand_back(self) -> bool:
        """Whether the trade is assigned to someone at the user's institution."""
        return self.hand is not None and not self.hand.firm


def build_notes_panel(view: StoreReader, rights: AccessRights, trade: str) -> NotesPanel | None:
    """Build a trade's notes panel; None for a third party, which may not read notes."""
    spoken = load_note_thread(view, rights.institution, trade) if rights.copy_scope is None else None
    if spoken is None:
        return None
    shown = partial(build_note_line, view, rights.institution)
    case = spoken.case
    notes = tuple(map(shown, case.notes))
    own = (
        case.reminder
        if case.reminder is not None and not case.awaits_reply_from(rights.institution)
        else None
    )
    speaks = (
        rights.institution in view.network_state.now.served_by(view.settings.sp) and not view.network.shadow
    )
    hand, assignee = shown(case.hand) if case.hand is not None else None, ""
    for one in find_assignments(view.connection, rights.institution, [spoken.trade]).values():
        if spoken.is_open and is_in_force(one, case):
            hand, assignee = hand if hand and hand.firm else None, one.words
    return NotesPanel(
        lines=notes,
        hand=hand,
        assignee=assignee,
        turn=case.turn,
        last=case.last,
        can_write=may_act(rights) and speaks,
        is_open=spoken.is_open,
        can_remind=own is None,
        reminder=shown(case.reminder) if case.reminder is not None and own is None else None,
    )


def build_note_line(view: StoreReader, reader: str, word: TradeNoteRecord) -> NoteLine:
    """Prepare a note for display to the users of the institution `reader`."""
    at = view.market_time(word.at)
    firm = "" if word.institution == reader else view.name_of(word.institution)
    return NoteLine(word.id, word.saying, at, word.person, firm, word.text)


def routes(guard: PageAccess, asking: ActionClient, framed: Framed) -> tuple[Route, ...]:
    """Return the POST route of the note forms."""
    return (guard.act("/trades/{name}/say", Permission.ACT, partial(_post_note, asking, framed)),)


async def _post_note(
    asking: ActionClient, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    """Send a note and show the trade again. If that fails, offer the text for resending."""
    trade = call.names["name"]
    what = {name: form.get(name, "") for name in ("saying", "text", "after")}
    if len(trade) > NAME_CHARACTERS_MAX:
        status = ActionStatus.CHANGED
    else:
        status, _ = await asking.ask(reader.person.name, "word", {"trade": trade, **what})
    if status is not ActionStatus.DONE and what["text"].strip():
        place = f"/trades/{quote(trade, safe='')}"  # the target of the language switch
        kept = {"trade": trade, "noted": status, "characters": TEXT_CHARACTERS, "path": place, **what}
        return framed(ViewResult("unsent_note.html", kept, HTTPStatus.CONFLICT), call, reader)
    return see_other(f"/trades/{quote(trade, safe='')}?noted={status}#notes")
