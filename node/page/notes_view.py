"""The notes on a trade's screen: both sides' notes, the assignee, and the form to add one."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from http import HTTPStatus
from urllib.parse import quote
from zoneinfo import ZoneInfo

from adapters.links.http.call import Call, Reply, Route
from node.acts.offered import may_act
from node.casework.word import TEXT_CHARACTERS, Saying, Word
from node.clients.reading_rights import Right, Rights
from node.desk.noting import about
from node.desk.topic import Told
from node.inspection.view import View
from node.page.asking import Asking
from node.page.guard import Form, Guard
from node.page.views import Reader, Shown
from node.register.ledger_time import moment

NAME_CHARACTERS_MAX = 64

Framed = Callable[[Shown, Call, Reader], Reply]


@dataclass(frozen=True, slots=True)
class NoteShown:
    """A trade note as displayed. at: in market time. firm: empty for the user's own firm."""

    id: str
    saying: Saying
    at: datetime
    person: str
    firm: str
    text: str


@dataclass(frozen=True, slots=True)
class NotesShown:
    """The notes panel of a trade. said: the notes in order. hand: the current assignment.

    turn, last: the ids of the last assignment and note, which the forms send back. can_write: the user may
    add notes. is_open: the trade can be assigned or reminded of. can_remind: no own reminder is unanswered.
    reminder: the counterparty's, if unanswered.
    """

    said: tuple[NoteShown, ...]
    hand: NoteShown | None
    turn: str
    last: str
    can_write: bool
    is_open: bool
    can_remind: bool
    reminder: NoteShown | None

    @property
    def can_hand_back(self) -> bool:
        """Whether the trade is assigned to someone at the user's institution."""
        return self.hand is not None and not self.hand.firm


def notes_of(view: View, rights: Rights, trade: str) -> NotesShown | None:
    """Build a trade's notes panel; None for a third party, which may not read notes."""
    spoken = about(view, rights.institution, trade) if rights.hears is None else None
    if spoken is None:
        return None
    shown = partial(note_shown, view, rights.institution)
    case = spoken.case
    notes = tuple(map(shown, case.said))
    own = case.reminder if case.reminder is not None and not case.asks(rights.institution) else None
    speaks = rights.institution in view.register.now.served_by(view.settings.sp) and not view.network.shadow
    return NotesShown(
        said=notes,
        hand=shown(case.hand) if case.hand is not None else None,
        turn=case.turn,
        last=case.last,
        can_write=may_act(rights) and speaks,
        is_open=spoken.is_open,
        can_remind=own is None,
        reminder=shown(case.reminder) if case.reminder is not None and own is None else None,
    )


def note_shown(view: View, reader: str, word: Word) -> NoteShown:
    """Prepare a note for display to the users of the institution `reader`."""
    at = moment(word.at).astimezone(ZoneInfo(view.network.time_zone))
    firm = "" if word.institution == reader else view.name_of(word.institution)
    return NoteShown(word.id, word.saying, at, word.person, firm, word.text)


def routes(guard: Guard, asking: Asking | None, framed: Framed) -> tuple[Route, ...]:
    """Return the POST route of the note forms. asking: None if no node is connected."""
    return (guard.act("/trades/{name}/say", Right.ACT, partial(_say, asking, framed)),)


async def _say(asking: Asking | None, framed: Framed, call: Call, reader: Reader, form: Form) -> Reply:
    """Send a note and show the trade again. If that fails, offer the text for resending."""
    trade = call.names["name"]
    what = {name: form.get(name, "") for name in ("saying", "text", "after")}
    if asking is None:
        told = Told.LATER
    elif len(trade) > NAME_CHARACTERS_MAX:
        told = Told.CHANGED
    else:
        told, _ = await asking.ask(reader.person.name, "word", {"trade": trade, **what})
    if told is not Told.DONE and what["text"].strip():
        place = f"/trades/{quote(trade, safe='')}"  # where the note goes along in another language
        kept = {"trade": trade, "noted": told, "characters": TEXT_CHARACTERS, "path": place, **what}
        return framed(Shown("unsent_note.html", kept, HTTPStatus.CONFLICT), call, reader)
    place = f"/trades/{quote(trade, safe='')}?noted={told}#notes"
    return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": place})
