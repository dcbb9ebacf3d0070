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

from canonical.contracts.facade import half_key
from node.acts.offered import may_act
from node.casework.case import Case, case_of
from node.casework.word import TEXT_CHARACTERS, Saying, Word, queue_word, words
from node.desk.topic import Answer, Told, Tools
from node.inspection.trade_summary import OPEN
from node.inspection.trades import opening_of, sides_of
from node.inspection.view import View
from node.people.person import Person
from node.register.ledger_time import machine_clock
from node.store import outcome_table
from node.store.store import each

log = structlog.get_logger(__name__)

# All but the end of a line, and what has a text read in the other direction than it was typed.
_CONTROLS = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")


@dataclass(frozen=True, slots=True)
class Spoken:
    """A trade's notes and its two parties. trade: its id. is_open: somebody still has to act."""

    trade: str
    broker: str
    investor: str
    case: Case
    is_open: bool


class Wanted(NamedTuple):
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


def about(view: View, institution: str, trade: str) -> Spoken | None:
    """Load the notes of a trade by its id; None if the institution has no such trade."""
    sides = sides_of(view, trade)
    if sides is None or institution not in sides:
        return None
    opening = opening_of(view, trade)
    first = opening[1] if opening is not None else trade
    others = each(
        view.connection, "SELECT json_extract(value, '$.other') FROM state WHERE key = ?", half_key(first)
    )
    names = [first, *(other for (other,) in others if other)]
    status = outcome_table.last_status(view.connection, first)
    is_open = status is None or status in OPEN
    return Spoken(first, *sides, case_of(words(view.connection, names, *sides)), is_open)


def word_of(institution: str, wanted: Wanted, spoken: Spoken) -> Word | Told:
    """Build the note for a request, or return a status if it is a repeat or no longer applies."""
    case, text = spoken.case, cleaned(wanted.text)
    if wanted.saying is Saying.NOTE and not text:
        return Told.CHANGED
    named = json.dumps([institution, wanted.name] if wanted.is_named else [institution, *wanted])
    name = hashlib.sha256(named.encode()).hexdigest()
    if any(one.id == name for one in case.said):
        return Told.DONE
    if wanted.saying is not Saying.NOTE and not spoken.is_open:
        return Told.CHANGED
    is_turn = wanted.saying in (Saying.TAKEN, Saying.HANDED_BACK)
    now = case.turn if is_turn else case.last
    if is_turn and wanted.after not in (None, now):
        return Told.CHANGED  # somebody was faster
    if wanted.saying is Saying.HANDED_BACK and (case.hand is None or case.hand.institution != institution):
        return Told.CHANGED
    return Word(
        institution=institution,
        id=name,
        trade=spoken.trade,
        saying=wanted.saying,
        person=wanted.person,
        at=machine_clock(),
        text=text,
        after=now if wanted.after is None else wanted.after,
    )


def cleaned(text: str) -> str:
    """Normalise line endings in a user's text, and strip control and bidirectional characters."""
    lines = text.replace("\r\n", "\n").replace("\r", "\n").replace("\t", " ")
    return _CONTROLS.sub("", lines).encode("utf-8", "replace").decode().strip()


async def say(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Add a user's note if the trade is still as they saw it. DONE means it is on disk."""
    rights, text = person.rights, str(what.get("text", ""))
    if not may_act(rights):
        return Answer(Told.FORBIDDEN)
    if len(cleaned(text)) > TEXT_CHARACTERS or what["saying"] not in set(Saying):
        return Answer(Told.CHANGED)
    saying, after = Saying(what["saying"]), str(what.get("after", ""))
    wanted = Wanted(str(what["trade"]), saying, text, after, person.full_name, person.name)
    told = await speak(tools, rights.institution, wanted)
    log.info("page_said", person=person.name, saying=saying.value, trade=wanted.trade, told=told.value)
    return Answer(told)


async def speak(tools: Tools, institution: str, wanted: Wanted) -> Told:
    """Queue a note for the ledger, if it is allowed, and return the request's status."""

    def found() -> tuple[Spoken, Word | Told] | None:
        with tools.view() as view:
            speaks = institution in view.register.now.served_by(view.settings.sp) and not view.network.shadow
            spoken = about(view, institution, wanted.trade) if speaks else None
            return (spoken, word_of(institution, wanted, spoken)) if spoken is not None else None

    made = await asyncio.to_thread(found)
    if made is None:
        return Told.CHANGED
    spoken, word = made
    if isinstance(word, Told):
        return word
    await tools.store.write(partial(queue_word, word=word, broker=spoken.broker, investor=spoken.investor))
    tools.queued.set()
    return Told.DONE
