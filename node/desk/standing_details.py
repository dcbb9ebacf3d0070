"""Handlers for SSI changes: one user proposes a change, and another approves it.

    "propose details": {"details": [StandingDetail, ...]}
    "answer details": {"change": its id, "approves": "Y" or ""}

Both are private documents of the institution (node.settlement.standing_details), and both are idempotent.
DONE or PROPOSED means that the ledger has the document.
"""

import asyncio
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

import structlog
from pydantic import TypeAdapter, ValidationError

from canonical.settlement.standing_details import StandingDetail
from node.clients.reading_rights import Right
from node.desk.topic import Answer, Told, Tools
from node.ledger.entry import DocumentEntry
from node.people.person import Person
from node.publishing.outbox import queue_public
from node.register.ledger_time import machine_clock
from node.settlement.standing_details import DETAILS_MAX, Answered, Change, Proposed, changes, sealed

ON_LEDGER_SECONDS = 10.0
_LOOK_SECONDS = 0.05
_DETAILS: Final = TypeAdapter(tuple[StandingDetail, ...])

log = structlog.get_logger(__name__)

_Say = Callable[[tuple[Change, ...]], Proposed | Answered | Told]


async def propose(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Propose an SSI change for a colleague to approve."""
    if not _may(person, Right.ACT):
        return Answer(Told.FORBIDDEN)
    try:
        details = _DETAILS.validate_python(what["details"])
    except ValidationError:
        return Answer(Told.CHANGED)
    if not 1 <= len(details) <= DETAILS_MAX:
        return Answer(Told.CHANGED)

    def waiting(known: tuple[Change, ...]) -> Change | None:
        return next((one for one in known if one.answer is None and one.proposed.details == details), None)

    def say(known: tuple[Change, ...]) -> Proposed | Told:
        return Told.PROPOSED if waiting(known) else Proposed(**_by(person), details=details)

    return Answer(await _write(tools, person, say, lambda known: waiting(known) and Told.PROPOSED))


async def answer(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Approve or reject an SSI change. The proposer may not, and only the first answer counts."""
    name, approves = str(what["change"]), bool(what["approves"])
    if not _may(person, Right.APPROVE):
        return Answer(Told.FORBIDDEN)

    def say(known: tuple[Change, ...]) -> Answered | Told:
        change = next((one for one in known if one.id == name), None)
        if change is None:
            return Told.CHANGED
        if change.is_by(person.name, person.full_name):
            return Told.FORBIDDEN
        if change.answer is not None:
            return _told(change.answer, person, approves=approves)
        number = max((one.answer.number for one in known if one.answer is not None), default=0) + 1
        return Answered(**_by(person), about=name, approves=approves, number=number)

    def found(known: tuple[Change, ...]) -> Told | None:
        answers = (one.answer for one in known if one.id == name and one.answer is not None)
        return next((_told(one, person, approves=approves) for one in answers), None)

    return Answer(await _write(tools, person, say, found))


def _told(counts: Answered, person: Person, *, approves: bool) -> Told:
    """Return DONE if the answer that counts is this user's; a colleague may have been faster."""
    return Told.DONE if (counts.person, counts.approves) == (person.name, approves) else Told.CHANGED


def _may(person: Person, right: Right) -> bool:
    rights = person.rights
    return right in rights.allowed and rights.hears is None and bool(rights.institution)


def _by(person: Person) -> dict[str, Any]:
    return {"person": person.name, "full_name": person.full_name, "at": machine_clock()}


async def _write(
    tools: Tools, person: Person, say: _Say, found: Callable[[tuple[Change, ...]], Told | None]
) -> Told:
    """Queue a user's document, and wait until `found` sees it on the ledger."""
    lei = person.rights.institution

    def made() -> DocumentEntry | Told:
        with tools.view() as view:
            if lei not in view.register.now.served_by(view.settings.sp) or view.network.shadow:
                return Told.FORBIDDEN
            said = say(changes(view.connection, lei))
            return said if isinstance(said, Told) else sealed(view.register, lei, said)

    entry = await asyncio.to_thread(made)
    if isinstance(entry, Told):
        return entry
    await tools.store.write(partial(queue_public, entry=entry))
    tools.queued.set()
    log.info("page_standing_details", person=person.name, document=entry.document_id.hex())

    def look() -> Told | None:
        with tools.view() as view:
            return found(changes(view.connection, lei))

    loop = asyncio.get_running_loop()
    end = loop.time() + ON_LEDGER_SECONDS
    while loop.time() < end:
        if (told := await asyncio.to_thread(look)) is not None:
            return told
        await asyncio.sleep(_LOOK_SECONDS)
    return Told.LATER
