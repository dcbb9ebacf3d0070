"""Add notes, assignments and reminders to a trade, from the page or the API, for both sides to read.

The request "word" has {"trade": its id, "saying": one of Saying, "text", "after": the id of the last note or
assignment that the page showed}. It is idempotent.
"""

import asyncio
import hashlib
import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

import structlog

from adapters.clock import epoch_microseconds
from node.core.store import outcome_table
from node.pipeline.trade_notes.case import TradeCase, build_case
from node.pipeline.trade_notes.trade_note import (
    TEXT_CHARACTERS,
    Saying,
    TradeNoteRecord,
    list_trade_notes,
    queue_trade_note,
)
from node.pipeline.trade_view.trade_ids import find_parties, list_halves, resolve_trade_id
from node.pipeline.trade_view.trade_summary import OPEN
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.trade_actions.available_actions import may_act
from node.workflow.users.user import User

log = structlog.get_logger(__name__)

# Control characters other than newline, and Unicode's text direction controls.
_CONTROLS = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")


@dataclass(frozen=True, slots=True)
class NoteThread:
    """A trade's notes and its two parties. trade: its id. is_open: somebody still has to act."""

    trade: str
    broker: str
    investor: str
    case: TradeCase
    is_open: bool


class NoteRequest(NamedTuple):
    """A request to add a note, assignment or reminder to a trade.

    after: the id of the note that it follows; None for the latest. person: the author's full name. name: the
    author's private key, never shown. is_named: `name` alone identifies a repeated request.
    """

    trade: str
    saying: Saying
    text: str
    after: str | None
    person: str
    name: str
    is_named: bool = False


def load_note_thread(view: StoreReader, institution: str, trade: str) -> NoteThread | None:
    """Load the notes of a trade by its id; None if the institution has no such trade."""
    sides = find_parties(view.connection, trade)
    if sides is None or institution not in sides:
        return None
    first = resolve_trade_id(view.connection, trade)
    names = list_halves(view.connection, [first])
    status = outcome_table.last_status(view.connection, first)
    is_open = status is None or status in OPEN
    return NoteThread(first, *sides, build_case(list_trade_notes(view.connection, names, *sides)), is_open)


def build_note(institution: str, wanted: NoteRequest, spoken: NoteThread) -> TradeNoteRecord | ActionStatus:
    """Build the note for a request, or return a status if it is a repeat or no longer applies."""
    case, text = spoken.case, sanitize_text(wanted.text)
    if wanted.saying is Saying.NOTE and not text:
        return ActionStatus.CHANGED
    named = json.dumps([institution, wanted.name] if wanted.is_named else [institution, *wanted])
    name = hashlib.sha256(named.encode()).hexdigest()
    if any(one.id == name for one in case.notes):
        return ActionStatus.DONE
    if wanted.saying is not Saying.NOTE and not spoken.is_open:
        return ActionStatus.CHANGED
    is_turn = wanted.saying in (Saying.TAKEN, Saying.HANDED_BACK)
    now = case.turn if is_turn else case.last
    if is_turn and wanted.after not in (None, now):
        return ActionStatus.CHANGED  # another user changed it first
    if wanted.saying is Saying.HANDED_BACK and (case.hand is None or case.hand.institution != institution):
        return ActionStatus.CHANGED
    return TradeNoteRecord(
        institution=institution,
        id=name,
        trade=spoken.trade,
        saying=wanted.saying,
        person=wanted.person,
        at=epoch_microseconds(),
        text=text,
        after=now if wanted.after is None else wanted.after,
    )


def sanitize_text(text: str) -> str:
    """Normalise line endings in a user's text, and strip control and bidirectional characters."""
    lines = text.replace("\r\n", "\n").replace("\r", "\n").replace("\t", " ")
    return _CONTROLS.sub("", lines).encode("utf-8", "replace").decode().strip()


async def handle_note(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Add a user's note if the trade is still as they saw it. DONE means it is on disk."""
    rights, text = person.rights, str(what.get("text", ""))
    if not may_act(rights):
        return ActionResponse(ActionStatus.FORBIDDEN)
    if len(sanitize_text(text)) > TEXT_CHARACTERS or what["saying"] not in set(Saying):
        return ActionResponse(ActionStatus.CHANGED)
    saying, after = Saying(what["saying"]), str(what.get("after", ""))
    wanted = NoteRequest(str(what["trade"]), saying, text, after, person.full_name, person.name)
    status = await submit_note(tools, rights.institution, wanted)
    log.info("page_said", person=person.name, saying=saying.value, trade=wanted.trade, told=status.value)
    return ActionResponse(status)


async def submit_note(tools: HandlerContext, institution: str, wanted: NoteRequest) -> ActionStatus:
    """Queue a note for the ledger, if it is allowed, and return the request's status."""

    def found() -> tuple[NoteThread, TradeNoteRecord | ActionStatus] | None:
        with tools.view() as view:
            speaks = (
                institution in view.network_state.now.served_by(view.settings.sp) and not view.network.shadow
            )
            spoken = load_note_thread(view, institution, wanted.trade) if speaks else None
            return (spoken, build_note(institution, wanted, spoken)) if spoken is not None else None

    made = await asyncio.to_thread(found)
    if made is None:
        return ActionStatus.CHANGED
    spoken, word = made
    if isinstance(word, ActionStatus):
        return word
    await tools.store.write(
        partial(queue_trade_note, word=word, broker=spoken.broker, investor=spoken.investor)
    )
    tools.queued.set()
    return ActionStatus.DONE
