"""Approve or reject a proposal, and send what was approved.

    "answer": {"proposal": its id, "approves": "Y" or "", "words": ...}

A proposal and its answer are recorded on the ledger (node.casework.deed), so all SPs of the institution know
them. The first answer there counts. The SP that took it sends the messages as soon as the ledger has it,
however late that is, and only if they are still the ones that were approved.
"""

import asyncio
from collections.abc import Mapping
from datetime import timedelta
from functools import partial
from typing import Any, Final, NamedTuple

import structlog

from adapters.link import Arrival
from node.acts.approval import DAYS_BACK, Proposal, proposal_mark, proposal_of, trade_of
from node.acts.offered import acted
from node.acts.reading import standing_of
from node.casework.deed import WORDS_CHARACTERS, Deed, Did, KnownDeed, answer_to, deeds, queue_deed
from node.clients.reading_rights import Right
from node.desk.doing import deed_of
from node.desk.gate import has_unread_messages
from node.desk.lapsed import is_noted, is_on_ledger, note_lapse
from node.desk.sending import Chosen, build_arrivals
from node.desk.topic import Answer, Scope, Told, Tools
from node.history.on_its_way import waiting_with
from node.inspection.view import View
from node.people.person import Person
from node.register.ledger_time import machine_clock, on_the_clock
from node.sheets.proposed import OF_MANY, ProposedList, proposed_list
from node.sheets.sending import approved_arrival, has_arrived
from node.store.internal_errors import RESTART_SECONDS, report_error

ON_LEDGER_SECONDS = 10.0  # for which the person waits; the node waits without a limit
_POLL_SECONDS_MIN: Final = 0.02
_POLL_SECONDS_MAX: Final = 1.0

log = structlog.get_logger(__name__)


class _Release(NamedTuple):
    """The result of an approval. arrivals: to be sent now. is_sent: False where the approval has lapsed."""

    arrivals: tuple[Arrival, ...]
    is_sent: bool


async def answer(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Approve a proposal and send its messages, or reject it. Only the first answer counts."""
    if Right.APPROVE not in person.rights.allowed or person.rights.hears is not None:
        return Answer(Told.FORBIDDEN)
    institution, name, words = person.rights.institution, str(what["proposal"]), str(what.get("words", ""))
    did = Did.APPROVED if what["approves"] else Did.TURNED_DOWN
    if len(words) > WORDS_CHARACTERS:
        return Answer(Told.CHANGED)
    async with tools.lock(institution, Scope.TRADES):
        said = await asyncio.to_thread(_build_answer, tools, person, name, did, words)
        if isinstance(said, Told):
            return Answer(said)
        is_new = await tools.store.write(partial(queue_deed, deed=said))
        completion = _follow(tools, institution, name)
    if is_new:
        tools.queued.set()
        log.info("page_answered", person=person.name, did=said.did, trade=said.trade)
    await asyncio.wait({completion}, timeout=ON_LEDGER_SECONDS)
    if not completion.done() or completion.cancelled():
        return Answer(Told.LATER)
    counts = completion.result()
    is_own = counts is not None and (counts.person, counts.did) == (person.name, did)
    return Answer(Told.DONE if is_own else Told.CHANGED)


def _build_answer(tools: Tools, person: Person, name: str, did: Did, words: str) -> Deed | Told:
    """Return the person's answer, or the same one given before; else why there can be none."""
    institution = person.rights.institution
    with tools.view() as view:
        if (earlier := _find_answer(view, institution, name)) is not None:
            return (
                earlier.deed
                if (earlier.deed.person, earlier.deed.did) == (person.name, did)
                else Told.CHANGED
            )
        found = (proposed_list if trade_of(name) == OF_MANY else proposal_of)(view, institution, name)
    if found is None:
        return Told.CHANGED
    proposed = found.deed
    if proposed.is_by(person.name, person.full_name):
        return Told.FORBIDDEN
    if did is Did.APPROVED and isinstance(found, ProposedList) and not found.is_current:
        return Told.CHANGED
    about = proposed.model_dump(include={"trade", "position", "offer", "act"})
    return deed_of(person, did, id=answer_to(name), about=name, words=words, **about)


def _find_answer(view: View, institution: str, proposal: str) -> KnownDeed | None:
    """Return the answer that counts, or else the one that waits for the ledger."""
    known = deeds(view.connection, institution, trade=trade_of(proposal))
    return next((one for one in known if one.deed.id == answer_to(proposal)), None)


async def resume(tools: Tools) -> None:
    """Complete the approvals given here before the node stopped. Nothing is sent twice."""
    unfinished = await asyncio.to_thread(_list_unfinished, tools)
    await asyncio.gather(*(_follow(tools, one.institution, one.about) for one in unfinished))


def _list_unfinished(tools: Tools) -> list[Deed]:
    found = list[Deed]()
    with tools.view() as view:
        first = on_the_clock(machine_clock(), view.network.time_zone).date() - timedelta(days=DAYS_BACK)
        for lei in sorted(view.register.now.served_by(view.settings.sp)):
            for deed, position, sp, _ in deeds(view.connection, lei, first=first):
                if deed.did is Did.APPROVED and (position is None or sp == view.settings.sp):
                    release = _release(view, deed) if position is not None else None
                    is_open = release is None or release.arrivals or not release.is_sent
                    if is_open and not is_noted(view.connection, deed):
                        found.append(deed)
    return found


def _follow(tools: Tools, institution: str, proposal: str) -> asyncio.Task[Deed | None]:
    """Return the one task that completes the answer to a proposal. It outlives the person's request."""
    key = (institution, proposal)
    if key not in tools.completions:
        tools.completions[key] = asyncio.create_task(_complete(tools, *key), name="approval")
    return tools.completions[key]


async def _complete(tools: Tools, institution: str, proposal: str) -> Deed | None:
    """Wait for the ledger, and send what was approved. Return the answer that counts; None if it lapsed."""
    pause = _POLL_SECONDS_MIN
    try:
        while True:
            try:
                async with tools.locks[institution, Scope.TRADES]:
                    found = await asyncio.to_thread(_check, tools, institution, proposal)
                    if found is not None:
                        return await _send(tools, *found)
            except Exception as error:  # noqa: BLE001 - an alarm is raised, and the node goes on
                consequence = f"The node tries again every {RESTART_SECONDS:g} seconds"
                report_error(tools.settings.data_folder, "sending what was approved", consequence, error)
                await asyncio.sleep(RESTART_SECONDS)
            await asyncio.sleep(pause)
            pause = min(1.5 * pause, _POLL_SECONDS_MAX)
    finally:
        del tools.completions[institution, proposal]


def _check(tools: Tools, institution: str, proposal: str) -> tuple[Deed, _Release] | None:
    """Return the answer that counts and what follows from it here; None while that is not known."""
    with tools.view() as view:
        known = _find_answer(view, institution, proposal)
        if known is None or known.position is None:
            return None
        if known.deed.did is not Did.APPROVED or known.sp != view.settings.sp:
            return known.deed, _Release((), is_sent=True)
        release = _release(view, known.deed)
        return (known.deed, release) if release is not None else None


async def _send(tools: Tools, approval: Deed, release: _Release) -> Deed | None:
    await asyncio.gather(*map(tools.receive, release.arrivals))
    about = {"person": approval.person, "act": approval.act, "trade": approval.trade}
    if release.arrivals:
        log.info("page_acted", **about, position=approval.position)
    if not release.is_sent:
        await tools.store.write(partial(note_lapse, approval=approval))
        log.warning("page_approval_lapsed", **about)
    return approval if release.is_sent else None


def _release(view: View, approval: Deed) -> _Release | None:
    """Decide what an approval sends; None while the firm's own messages on their way may change that."""
    if is_noted(view.connection, approval):
        return _Release((), is_sent=False)
    return (_release_list if approval.trade == OF_MANY else _release_action)(view, approval)


def _release_action(view: View, approval: Deed) -> _Release | None:
    institution, asked = approval.institution, f"approved-{proposal_mark(approval.about)}"
    done = acted(view, institution, approval.trade)
    is_sent = any(one.asked == asked for one in done)
    proposal = proposal_of(view, institution, approval.about)
    if proposal is None:
        return _Release((), is_sent or is_on_ledger(view, approval))
    if not is_sent:
        if any(one.position == approval.position and not one.is_refused for one in done):
            return _Release((), is_sent=False)  # a colleague's action on the same trade came first
        if _is_changing(view, proposal):
            return None
    chosen = Chosen(approval.trade, proposal.offer, approval.position, asked)
    return _Release(build_arrivals(institution, approval.person, chosen), is_sent=True)


def _is_changing(view: View, proposal: Proposal) -> bool:
    """Tell whether a message of the firm about the trade waits for the ledger."""
    institution = proposal.deed.institution
    standing = standing_of(view, institution, proposal.deed.trade)
    names = {one.reference for group in standing.said for one in group} if standing is not None else ()
    is_waiting = any(any(waiting_with(view.connection, institution, name)) for name in names)
    return is_waiting or has_unread_messages(view, institution)


def _release_list(view: View, approval: Deed) -> _Release | None:
    institution, name = approval.institution, approval.about
    if has_arrived(view, institution, name):
        return _Release((), is_sent=True)
    if has_unread_messages(view, institution):
        return None
    found = proposed_list(view, institution, name)
    if found is None or not found.is_current:
        return _Release((), is_sent=found is not None and found.preview.is_sent)
    arrival = approved_arrival(name, institution, approval.person, found.preview.layout_id, found.preview.raw)
    return _Release((arrival,), is_sent=True)
