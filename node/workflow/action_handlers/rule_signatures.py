"""Handlers by which a firm's staff sign rules under its mandate, or decline the counterparty's.

    "sign rules": {"document": a RulesDocument as JSON, or "proposal": its id; "not_instructed": trade ids}
    "answer rules": {"id": from the response to "sign rules", "approve": bool, "not_instructed": trade ids}
    "decline rules": {"proposal": its id, "reason": text}
    "read rule notes": {"positions": of staff's acts}; the response has their notes, by position

CHANGED comes with "reason". An approval is DONE if the rules are agreed, and PROPOSED if they wait.
"""

import asyncio
import sqlite3
from collections.abc import Callable, Mapping, Sequence
from datetime import date
from typing import Any, NamedTuple

import structlog
from pydantic import ValidationError

from adapters.clock import current_time, epoch_microseconds
from adapters.errors import YakujoError
from adapters.messages import CodedText, code_of
from canonical.encoding import canonical_bytes
from node.consortium.encryption.document import DocumentKind, encrypt_document
from node.consortium.encryption.document_store import long_lived_readers
from node.consortium.network.act import AgreeRules, encode_act
from node.consortium.network.act_mandates import DeclineRules, SignByMandate
from node.consortium.setup.cards import SetupError
from node.consortium.setup.key_protection import load_key_protection
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import Entry
from node.core.rules.document import RulesDocument
from node.core.rules.mandate import MandateError
from node.operations.governance.documents import find_signing_problem, read_proposed_document
from node.operations.governance.staff_acts import (
    REASON_CHARACTERS_MAX,
    StaffNote,
    build_staff_entries,
    load_note,
)
from node.operations.governance.statements import build_document
from node.pipeline.clients.permissions import Permission
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.trade_notes.user_action import (
    UserAction,
    UserActionKind,
    build_decision_id,
    queue_user_action,
)
from node.pipeline.trade_view.trade_ids import find_parties
from node.reporting.inspection.rule_proposals import (
    RULE_REFUSAL,
    RULE_SIGNATURE,
    PendingSignature,
    RuleProposal,
    SignatureRequest,
    find_equal_proposal,
    list_pending_signatures,
    list_rule_proposals,
    measure_signature,
)
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.both_sides import SideCheck
from node.workflow.action_handlers.late_answers import NOT_INSTRUCTED, answer_in_advance
from node.workflow.action_handlers.notes import sanitize_text
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.action_handlers.rule_changes import await_response, find_outcome
from node.workflow.users.user import User

_TRADES_MAX = 4_000  # so that their ids fit into a user action; the guard asks about the others

log = structlog.get_logger(__name__)


class _Step(NamedTuple):
    """The ledger entries of one person's click. not_instructed: the trades that both people have ticked."""

    record: UserAction
    entries: Sequence[Entry] = ()
    act: SignByMandate | DeclineRules | None = None
    not_instructed: Sequence[str] = ()
    colleague: str = ""


async def handle_signature(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Record the first person's signature. It binds nobody, and the counterparty learns nothing."""
    if not _has_role(person, Permission.ACT):
        return ActionResponse(ActionStatus.FORBIDDEN)
    step = await _take_step(tools, person, lambda view: _plan_signature(view, person, what))
    if isinstance(step, ActionResponse):
        return step
    name = SignatureRequest.model_validate_json(step.record.messages).agreement.document
    response = ActionResponse(ActionStatus.PROPOSED, {"id": step.record.id, "document": name})
    return await await_response(lambda: response if name in tools.rules() else None)


async def handle_answer(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Approve a colleague's signature, which puts the firm's on the ledger; or reject it."""
    return await _conclude(
        tools, await _take_step(tools, person, lambda view: _plan_answer(view, tools.ring, person, what))
    )


async def handle_refusal(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Decline the counterparty's proposal. The rules stay, so one person suffices, without a mandate."""
    if not (_has_role(person, Permission.ACT) or _has_role(person, Permission.APPROVE)):
        return ActionResponse(ActionStatus.FORBIDDEN)
    reason = sanitize_text(str(what.get("reason", "")))
    if not reason or len(reason) > REASON_CHARACTERS_MAX:
        return ActionResponse(ActionStatus.BAD_REASON)

    def plan(view: StoreReader) -> _Step:
        proposal = _find_proposal(view, person, what)
        people = (person.full_name or person.name,)
        note = StaffNote(
            institution=person.rights.institution, proposal=proposal.id, people=people, reason=reason
        )
        act, entries = build_staff_entries(view, proposal.act, note, None)
        about = {"id": f"{RULE_REFUSAL}:{act.note}", "words": reason, "messages": encode_act(act).decode()}
        return _Step(_build_record(person, UserActionKind.ACTED, RULE_REFUSAL, **about), entries, act)

    return await _conclude(tools, await _take_step(tools, person, plan))


async def handle_notes(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Decrypt the notes of acts in the firm's own relationships. Only the node has their keys."""
    if not person.may(Permission.INSTITUTION):
        return ActionResponse(ActionStatus.FORBIDDEN)

    def read() -> dict[str, Any]:
        ring = tools.ring or KeyRing.load(tools.settings.keys_folder, load_key_protection(tools.settings))
        with tools.view() as view:
            return {
                str(position): found[1].model_dump(mode="json")
                for position, (act, _, _) in view.network_state.mandates.records.items()
                if position in what["positions"]
                and person.rights.institution in (act.broker, act.investor)
                and (found := load_note(view, act, ring))
            }

    return ActionResponse(ActionStatus.DONE, await asyncio.to_thread(read))


def may_answer(person: User, pending: PendingSignature, *, approves: bool) -> bool:
    """Return whether a user may approve or reject a signature. Its author can only withdraw it."""
    if pending.action.is_by(person.name, person.full_name):
        return not approves and _has_role(person, Permission.ACT)
    return _has_role(person, Permission.APPROVE)


def _has_role(person: User, role: Permission) -> bool:
    return person.may(role) and person.may(Permission.INSTITUTION) and person.rights.copy_scope is None


async def _take_step(
    tools: HandlerContext, person: User, plan: Callable[[StoreReader], _Step | None]
) -> _Step | ActionResponse:
    """Plan a step, and queue it in one transaction. plan: returns None if the user may not take it."""

    def run() -> _Step | None:
        with tools.view() as view:
            return plan(view)

    try:
        step = await asyncio.to_thread(run)
    except YakujoError as error:
        coded = code_of(error.reason) if isinstance(error, MandateError) else {}
        return ActionResponse(ActionStatus.CHANGED, {"reason": str(error), **coded})
    if step is None:
        return ActionResponse(ActionStatus.FORBIDDEN)

    def queue(connection: sqlite3.Connection) -> bool:
        if not queue_user_action(connection, step.record):
            return (
                step.record.did is UserActionKind.PROPOSED
            )  # a second click; else another answer came first
        answer_in_advance(connection, person, step.not_instructed, colleague=step.colleague)
        for entry in step.entries:
            queue_public(connection, entry)
        return True

    if not await tools.store.write(queue):
        return ActionResponse(ActionStatus.CHANGED, {"reason": CodedText("mandate_outdated")})
    tools.queued.set()
    log.info("page_decided_on_rules", person=person.name, act=step.record.act, did=step.record.did)
    return step


async def _conclude(tools: HandlerContext, step: _Step | ActionResponse) -> ActionResponse:
    if isinstance(step, ActionResponse):
        return step
    if (act := step.act) is None:
        return ActionResponse(ActionStatus.DONE)
    return await await_response(lambda: find_outcome(tools, act))


def _plan_signature(view: StoreReader, person: User, what: Mapping[str, Any]) -> _Step | None:
    firm, today, rules = person.rights.institution, _today(view), _read_rules(view, person, what)
    if firm not in (rules.broker, rules.investor):
        return None
    _require_one_side(view, person, rules)
    measure_signature(view, firm, rules, today)
    for pending in list_pending_signatures(view, firm, today):
        if canonical_bytes(pending.document) == canonical_bytes(rules):
            return _Step(pending.action)
    draft = build_document(
        view.network, rules.broker, rules.investor, DocumentKind.RULES, canonical_bytes(rules)
    )
    if problem := find_signing_problem(view, draft):
        raise SetupError(problem)
    if theirs := find_equal_proposal(view, firm, rules, today):
        agreement, entries = theirs.act, []
    else:  # until a colleague approves, the document is encrypted for this firm alone
        head = rules.model_dump(exclude={"rules", "terms_continue"})
        agreement = AgreeRules(institution=firm, number=1, document=draft.id.hex(), **head)
        entries = [encrypt_document(draft, long_lived_readers(view.network_state, firm, firm))]
    ticked = tuple(one for one in what.get(NOT_INSTRUCTED, ()) if find_parties(view.connection, one))
    text = canonical_bytes(
        SignatureRequest(agreement=agreement, not_instructed=ticked[:_TRADES_MAX])
    ).decode()
    name = f"propose:{RULE_SIGNATURE}:0:{epoch_microseconds()}-{draft.id.hex()[:16]}"
    return _Step(
        _build_record(person, UserActionKind.PROPOSED, RULE_SIGNATURE, id=name, messages=text), entries
    )


def _require_one_side(view: StoreReader, person: User, rules: RulesDocument) -> None:
    """Raise MandateError if a desk user serves both firms: rules decide which of their trades agree."""
    if any(map(SideCheck(view, person).serves, (rules.broker, rules.investor))):
        raise MandateError(CodedText("desk_signs_for_both"))


def _read_rules(view: StoreReader, person: User, what: Mapping[str, Any]) -> RulesDocument:
    if what.get("proposal"):
        if (rules := _find_proposal(view, person, what).document) is None:
            raise MandateError(CodedText("mandate_unreadable"))
        return rules
    try:
        return RulesDocument.model_validate_json(str(what.get("document", "")))
    except ValidationError as error:
        raise SetupError("the form has no valid rules: open the page again") from error


def _find_proposal(view: StoreReader, person: User, what: Mapping[str, Any]) -> RuleProposal:
    for one in list_rule_proposals(view, person.rights.institution, _today(view)):
        if one.id == what.get("proposal"):
            return one
    raise MandateError(CodedText("mandate_outdated"))


def _plan_answer(
    view: StoreReader, ring: KeyRing | None, person: User, what: Mapping[str, Any]
) -> _Step | None:
    firm, today, approves = person.rights.institution, _today(view), what.get("approve") is True
    pending = next((one for one in list_pending_signatures(view, firm, today) if one.id == what["id"]), None)
    if pending is None:
        raise MandateError(CodedText("mandate_outdated"))
    if not may_answer(person, pending, approves=approves):
        return None
    about = {"id": build_decision_id(pending.id), "about": pending.id}
    if not approves:
        return _Step(_build_record(person, UserActionKind.TURNED_DOWN, RULE_SIGNATURE, **about))
    _require_one_side(view, person, pending.document)
    uses = measure_signature(view, firm, pending.document, today)
    # If both firms have begun with equal rules, the second joins the first: two proposals would never meet.
    agreement = pending.proposal.act if pending.proposal else pending.request.agreement
    document = read_proposed_document(view, agreement, ring)
    note = StaffNote(
        institution=firm, proposal=agreement.id, people=(pending.person, person.full_name or person.name)
    )
    act, entries = build_staff_entries(view, agreement, note, uses)
    if pending.proposal is None:
        entries.insert(
            0, encrypt_document(document, long_lived_readers(view.network_state, act.broker, act.investor))
        )
    record = _build_record(
        person, UserActionKind.APPROVED, RULE_SIGNATURE, **about, messages=encode_act(act).decode()
    )
    ticked = sorted(set(pending.request.not_instructed) & set(what.get(NOT_INSTRUCTED, ())))
    return _Step(record, entries, act, ticked, pending.person)


def _build_record(person: User, kind: UserActionKind, act: str, **fields: str) -> UserAction:
    return build_user_action(person, kind, trade=RULE_SIGNATURE, position=0, offer="", act=act, **fields)


def _today(view: StoreReader) -> date:
    return current_time(view.zone).date()
