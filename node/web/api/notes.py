"""Read and write trade notes through the API, for case management tools."""

import datetime
from collections.abc import Awaitable, Callable
from typing import Annotated

from pydantic import Field

from adapters.links.http.call import HttpRequest, http_error, parse_body
from canonical.identifiers import VISIBLE, Lei
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.trade_notes.trade_note import NAME_CHARACTERS, TEXT_CHARACTERS, Saying, TradeNoteRecord
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import explain_ambiguous_id, find_trade_ids
from node.web.action_handlers.notes import NoteRequest, NoteThread, load_note_thread
from node.web.action_handlers.protocol import ActionStatus
from node.web.api.query_runner import QueryRunner

NoteSubmitter = Callable[[str, NoteRequest], Awaitable[ActionStatus]]
"""Submits a note for an institution."""


class WrittenNote(OutputModel):
    """A note to write on a trade, for both sides to read.

    saying: note; taken or handed_back, to assign or release the trade; or a reminder to the counterparty.
    person: the author's full name.
    """

    saying: Saying = Saying.NOTE
    person: Annotated[str, Field(min_length=1, max_length=NAME_CHARACTERS), VISIBLE]
    text: Annotated[str, Field(max_length=TEXT_CHARACTERS)] = ""


class TradeNote(OutputModel):
    """A note on a trade. institution: the LEI of the author's side."""

    id: str
    saying: Saying
    at: datetime.datetime
    institution: Lei
    person: str
    text: str


class TradeNotes(OutputModel):
    """Both sides' notes on a trade, in order.

    trade: its id. in_hand: the note that assigned the trade. unanswered: the last reminder, until the
    counterparty responds.
    """

    trade: str
    in_hand: TradeNote | None = None
    unanswered: TradeNote | None = None
    notes: tuple[TradeNote, ...] = ()


def load_trade_notes(view: StoreReader, rights: AccessRights, reference: str) -> TradeNotes | None:
    """Load the notes of the latest trade with this reference or id; None if there is no such trade."""
    spoken = _find_thread(view, rights, reference)
    return _build_trade_notes(spoken) if spoken is not None else None


async def write_note(
    questions: QueryRunner, speak: NoteSubmitter, call: HttpRequest, rights: AccessRights, name: str
) -> TradeNotes | None:
    """Submit the posted note and return all of the trade's notes. Raises RefusedError if rejected."""
    sent = parse_body(call, WrittenNote)
    if ambiguous := await questions.ask(lambda view: explain_ambiguous_id(view, name, rights.institution)):
        raise http_error(409, ambiguous)
    spoken = await questions.ask(lambda view: _find_thread(view, rights, name))
    if spoken is None:
        return None
    who = f"{rights.client} {call.key}" if call.key else rights.client
    wanted = NoteRequest(
        spoken.trade, sent.saying, sent.text, None, sent.person, who, is_named=bool(call.key)
    )
    told = await speak(rights.institution, wanted)
    if told is not ActionStatus.DONE:
        raise http_error(
            409,
            "nothing was added: a note needs a text, assignments and reminders need an open trade, and only "
            "the assigned side can release it",
        )
    return await questions.ask(lambda view: load_trade_notes(view, rights, spoken.trade))


def _find_thread(view: StoreReader, rights: AccessRights, reference: str) -> NoteThread | None:
    names = find_trade_ids(view, reference, rights.institution)
    return next((one for name in names if (one := load_note_thread(view, rights.institution, name))), None)


def _build_trade_notes(spoken: NoteThread) -> TradeNotes:
    case = spoken.case
    return TradeNotes(
        trade=spoken.trade,
        in_hand=_note(case.hand) if case.hand else None,
        unanswered=_note(case.reminder) if case.reminder else None,
        notes=tuple(map(_note, case.said)),
    )


def _note(word: TradeNoteRecord) -> TradeNote:
    said = {name: getattr(word, name) for name in ("id", "saying", "institution", "person", "text")}
    return TradeNote(at=from_microseconds(word.at), **said)
