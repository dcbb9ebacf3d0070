"""Words about a trade: what people write on its page, or in a case tool, for both sides to read.

    about(view, institution, trade) -> Spoken | None        what was said so far
    await speak(tools, institution, Wanted(...)) -> Told    says more

what, of the topic "word": {"trade": its id, "saying": one of Saying, "text", "after": the id of the word that
the page showed as the last one, of the trade or of who has it}. Once, however often it is sent.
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
    """How a trade of two sides stands by what was said of it. trade: its id. is_open: somebody has to act."""

    trade: str
    broker: str
    investor: str
    case: Case
    is_open: bool


class Wanted(NamedTuple):
    """What somebody wants to say.

    after: the id of the word that it follows; None for the last one. person: by full name. name: of who says
    it, which nobody is told. is_named: by that alone it is known when it is sent again.
    """

    trade: str
    saying: Saying
    text: str
    after: str | None
    person: str
    name: str
    is_named: bool = False


def about(view: View, institution: str, trade: str) -> Spoken | None:
    """What was said of a trade, by its id; None where an institution has none such."""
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
    """The word that somebody's wish makes; else why there is none."""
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
    """What somebody has typed, as it is kept: ends of lines are alike, and no screen obeys anything in it."""
    lines = text.replace("\r\n", "\n").replace("\r", "\n").replace("\t", " ")
    return _CONTROLS.sub("", lines).encode("utf-8", "replace").decode().strip()


async def say(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Say it, if the trade is as the person has seen it. On disk when this returns DONE."""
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
    """Put a word into the outbox, if it may be said."""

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
