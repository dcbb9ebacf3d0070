"""Read and write trade notes through the API, for case management tools."""

import datetime
from typing import Annotated

from pydantic import Field

from adapters.links.http.call import http_error
from canonical.identifiers import VISIBLE, Lei
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.trade_notes.trade_note import NAME_CHARACTERS, TEXT_CHARACTERS, Saying, TradeNoteRecord
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import explain_ambiguous_id, find_trade_ids
from node.web.api.operation import ApiCall, operation, or_404
from node.web.api.parameters import NoParameters
from node.workflow.action_handlers.notes import NoteRequest, NoteThread, load_note_thread
from node.workflow.action_handlers.protocol import ActionStatus

PATH = "/v1/trades/{name:.+}/notes"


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


@operation(PATH)
async def get_notes(call: ApiCall, _query: NoParameters) -> TradeNotes:
    """Both sides' notes on a trade, and the user to whom it is assigned."""
    return await call.ask_named(lambda view: _build_trade_notes(_find_thread(view, call.rights, call.name)))


@operation(PATH, 202, errors=(404, 409), has_key=True, bytes_max=32 * 1024)
async def write_note(call: ApiCall, body: WrittenNote) -> TradeNotes:
    """Add a note to a trade for both sides, assign or release the trade, or remind the counterparty."""
    rights, key = call.rights, call.request.key
    if ambiguous := await call.ask(lambda view: explain_ambiguous_id(view, call.name, rights.institution)):
        raise http_error(409, ambiguous)
    thread = await call.ask(lambda view: _find_thread(view, rights, call.name))
    user = call.desk_user  # signs with their own name
    caller, author = (user.name, user.full_name) if user else (rights.client, body.person)
    who = f"{caller} {key}" if key else caller
    note = NoteRequest(thread.trade, body.saying, body.text, None, author, who, is_named=bool(key))
    if await call.backend.submit_note(rights.institution, note) is not ActionStatus.DONE:
        raise http_error(
            409,
            "nothing was added: a note needs a text, assignments and reminders need an open trade, and only "
            "the assigned side can release it."
            " Fetch the trade's notes again",
        )
    return await call.ask_named(lambda view: _build_trade_notes(_find_thread(view, rights, thread.trade)))


def _find_thread(view: StoreReader, rights: AccessRights, reference: str) -> NoteThread:
    names = find_trade_ids(view, reference, rights.institution)
    threads = (load_note_thread(view, rights.institution, name) for name in names)
    return or_404(next(filter(None, threads), None))


def _build_trade_notes(spoken: NoteThread) -> TradeNotes:
    case = spoken.case
    return TradeNotes(
        trade=spoken.trade,
        in_hand=_note(case.hand) if case.hand else None,
        unanswered=_note(case.reminder) if case.reminder else None,
        notes=tuple(map(_note, case.notes)),
    )


def _note(word: TradeNoteRecord) -> TradeNote:
    fields = {name: getattr(word, name) for name in ("id", "saying", "institution", "person", "text")}
    return TradeNote(at=from_microseconds(word.at), **fields)
