"""Handlers for SSI changes: one user proposes a change, and another approves it.

A proposal from the API takes two approvers, because one of them may hold its token.

    "propose details": {"details": [StandingDetail, ...]}
    "answer details": {"change": its id, "approves": "Y" or "", "words": the reason for a rejection}

Both are private documents of the institution (node.pipeline.ssis.ssi), and both are idempotent.
DONE or PROPOSED means that the ledger has the document.
"""

import asyncio
import sqlite3
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

import structlog
from pydantic import TypeAdapter, ValidationError

from adapters.clock import epoch_microseconds
from canonical.settlement.standing_details import StandingDetail
from node.core.ledger.entry import DocumentEntry, EntryKind
from node.pipeline.clients.permissions import Permission
from node.pipeline.funds.checks import check_change
from node.pipeline.funds.records import FundChange
from node.pipeline.preview.previewer import PlannedChange
from node.pipeline.publishing.outbox import find_last_queued, queue_public
from node.pipeline.replica.overtaken_proposals import find_overtaking
from node.pipeline.ssis.ssi import (
    DETAILS_MAX,
    SsiDecision,
    SsiEndorsement,
    SsiProposal,
    SsiStep,
    build_ssi_entry,
    find_change,
    list_pending_changes,
    next_decision_number,
)
from node.pipeline.ssis.ssi_merge import SsiFunds
from node.pipeline.trade_notes.endings import ProposalEnd, ProposalOutcome, build_end_record, find_ending
from node.pipeline.trade_notes.user_action import WORDS_CHARACTERS, UserAction, queue_user_action
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.late_answers import build_advance_answers
from node.workflow.action_handlers.notes import sanitize_text
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.users.user import User

ON_LEDGER_SECONDS = 10.0
_LOOK_SECONDS = 0.05
_DETAILS: Final = TypeAdapter(tuple[StandingDetail, ...])

log = structlog.get_logger(__name__)

_Say = Callable[[StoreReader], SsiStep | DocumentEntry | ActionStatus]
_Find = Callable[[StoreReader], ActionStatus | None]
_Plan = Callable[[HandlerContext, User, Mapping[str, Any]], PlannedChange | None]


async def handle_ssi_proposal(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Propose an SSI change for a colleague to approve."""
    if not may_change(person, Permission.ACT):
        return ActionResponse(ActionStatus.FORBIDDEN)
    try:
        details = _DETAILS.validate_python(what["details"])
    except ValidationError:
        return ActionResponse(ActionStatus.CHANGED)
    if not 1 <= len(details) <= DETAILS_MAX:
        return ActionResponse(ActionStatus.CHANGED)

    def has_known_funds() -> bool:
        with tools.view() as view:
            return not SsiFunds(view.network_state, person.rights.institution).list_unknown(details)

    if not await asyncio.to_thread(has_known_funds):
        return ActionResponse(ActionStatus.FORBIDDEN)
    return ActionResponse(await propose_change(tools, person, details))


async def propose_change(
    tools: HandlerContext,
    person: User,
    details: tuple[StandingDetail, ...],
    funds: tuple[FundChange, ...] | None = None,
) -> ActionStatus:
    """Put a validated change on the ledger, unless the same one is pending."""

    def find(view: StoreReader) -> ActionStatus | None:
        pending = (one.proposed for one in list_pending_changes(view.connection, person.rights.institution))
        return (
            ActionStatus.PROPOSED
            if any((one.details, one.funds) == (details, funds) for one in pending)
            else None
        )

    def build(view: StoreReader) -> SsiProposal | ActionStatus:
        return find(view) or SsiProposal(**_by(person), details=details, funds=funds)

    return await write_document(tools, person, build, find)


async def handle_ssi_approval(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Approve or reject a change. The proposer may not, and only the first answer counts."""
    name, approves, lei = str(what["change"]), bool(what["approves"]), person.rights.institution
    if not may_change(person, Permission.APPROVE):
        return ActionResponse(ActionStatus.FORBIDDEN)

    def build(view: StoreReader) -> SsiStep | ActionStatus:
        change = find_change(view.connection, lei, name)
        if change is None:
            return ActionStatus.CHANGED
        if change.is_by(person.name, person.full_name):
            return ActionStatus.FORBIDDEN
        if change.answer is not None:
            return _status_for_user(change.answer, person, approves=approves)
        if approves and (has_ended(view, lei, name) or _is_unfit(view, lei, change.proposed)):
            return ActionStatus.CHANGED
        if approves and change.needs_endorsement:
            return SsiEndorsement(**_by(person), about=name)
        number = next_decision_number(view.connection, lei)
        return SsiDecision(**_by(person), about=name, approves=approves, number=number)

    def find(view: StoreReader) -> ActionStatus | None:
        change = find_change(view.connection, lei, name)
        if change is not None and change.is_by(person.name, person.full_name):
            return ActionStatus.PROPOSED  # the user's endorsement has arrived
        return (
            _status_for_user(change.answer, person, approves=approves) if change and change.answer else None
        )

    return ActionResponse(await write_decision(tools, person, what, build, find, plan=plan_ssi_approval))


async def write_decision(
    tools: HandlerContext, person: User, what: Mapping[str, Any], say: _Say, found: _Find, *, plan: _Plan
) -> ActionStatus:
    """Write the answer to a proposal, with what the user has said about its effects or its rejection."""

    def find_idle(view: StoreReader) -> ActionStatus | None:
        return None if find_last_queued(view.connection, EntryKind.DOCUMENT) else ActionStatus.DONE

    # An approval is judged by the ledger, which does not yet show whether a queued one overtakes it.
    if what["approves"] and await _await_status(tools, find_idle) is ActionStatus.LATER:
        return ActionStatus.LATER
    answers = await build_advance_answers(tools, person, what, plan)
    return await write_document(tools, person, say, found, [*answers, *_note_reason(person, what)])


def has_ended(view: StoreReader, firm: str, name: str) -> bool:
    """Return whether a change was withdrawn, replaced or overtaken, although its documents lack that yet."""
    store = view.connection
    return bool(find_ending(store, firm, name) or find_overtaking(store, view.network_state, firm, name))


def _note_reason(person: User, what: Mapping[str, Any]) -> list[UserAction]:
    """Return the record of the reason for rejecting a change, which the change's documents cannot hold."""
    if what["approves"] or not (reason := sanitize_text(str(what.get("words", "")))[:WORDS_CHARACTERS]):
        return []
    ending = ProposalOutcome(
        ProposalEnd.REJECTED, person.name, person.full_name, epoch_microseconds(), reason
    )
    return [build_end_record(person.rights.institution, str(what["change"]), ending)]


def plan_ssi_proposal(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> PlannedChange | None:
    """Return the change that a proposal would make once it is approved."""
    del tools
    is_allowed = may_change(person, Permission.ACT)
    return PlannedChange(ssis=_DETAILS.validate_python(what["details"])) if is_allowed else None


def plan_ssi_approval(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> PlannedChange | None:
    """Return the change that the last approval of an open proposal would make."""
    lei = person.rights.institution
    with tools.view() as view:
        change = find_change(view.connection, lei, str(what["change"])) if what["approves"] else None
        if change is None or change.answer is not None or _is_unfit(view, lei, change.proposed):
            return None
    return PlannedChange(ssis=change.proposed.details, funds=change.proposed.funds or (), is_proposed=True)


def _is_unfit(view: StoreReader, lei: str, proposal: SsiProposal) -> bool:
    """Return whether a proposal no longer fits the firm's funds."""
    if proposal.funds:
        return any(any(check_change(view.connection, view.network_state, lei, one)) for one in proposal.funds)
    return bool(SsiFunds(view.network_state, lei).list_unknown(proposal.details))


def _status_for_user(counts: SsiDecision, person: User, *, approves: bool) -> ActionStatus:
    """Return DONE if the answer that counts is this user's; a colleague may have been faster."""
    return (
        ActionStatus.DONE
        if (counts.person, counts.approves) == (person.name, approves)
        else ActionStatus.CHANGED
    )


def may_change(person: User, right: Permission) -> bool:
    """Return whether a user has a right over the firm's own data, which a third party never has."""
    rights = person.rights
    return right in rights.allowed and rights.copy_scope is None and bool(rights.institution)


def _by(person: User) -> dict[str, Any]:
    return {"person": person.name, "full_name": person.full_name, "at": epoch_microseconds()}


async def write_document(
    tools: HandlerContext,
    person: User,
    say: _Say,
    found: _Find,
    answers: Sequence[UserAction] = (),
) -> ActionStatus:
    """Queue a user's document, and wait until `found` sees it on the ledger. answers: go with it."""
    lei = person.rights.institution

    def made() -> DocumentEntry | ActionStatus:
        with tools.view() as view:
            if lei not in view.network_state.now.served_by(view.settings.sp) or view.network.shadow:
                return ActionStatus.FORBIDDEN
            change = say(view)
            return (
                change
                if isinstance(change, ActionStatus | DocumentEntry)
                else build_ssi_entry(view.network_state, lei, change)
            )

    entry = await asyncio.to_thread(made)
    if isinstance(entry, ActionStatus):
        return entry

    def queue(connection: sqlite3.Connection) -> None:
        for one in answers:
            queue_user_action(connection, one)
        queue_public(connection, entry)

    await tools.store.write(queue)
    tools.queued.set()
    log.info("page_standing_details", person=person.name, document=entry.document_id.hex())
    return await _await_status(tools, found)


async def _await_status(tools: HandlerContext, found: _Find) -> ActionStatus:
    """Return the status that `found` sees in the store, or LATER once the user has waited long enough."""

    def look() -> ActionStatus | None:
        with tools.view() as view:
            return found(view)

    loop = asyncio.get_running_loop()
    end = loop.time() + ON_LEDGER_SECONDS
    while loop.time() < end:
        if (response := await asyncio.to_thread(look)) is not None:
            return response
        await asyncio.sleep(_LOOK_SECONDS)
    return ActionStatus.LATER
