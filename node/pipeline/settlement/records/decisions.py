"""Users' decisions about instructions. They have no message: the action's audit record is the request."""

import datetime
import sqlite3
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from typing import Final

from canonical.encoding import canonical_bytes
from canonical.message import Role
from canonical.release.finding import CONFLICT
from canonical.settlement.answer import CustodianAnswer, CustodianStatus, Reason, Stage
from canonical.settlement.identifiers import cancellation_reference, name_stand_in
from canonical.settlement.lifecycle import progress_of
from canonical.settlement.next_step import Standing
from canonical.trade_ids import plain_id
from node.consortium.setup.page_settings import Act
from node.core.store import outbox_table
from node.pipeline.history.agreed_trades import load_last_revision
from node.pipeline.publishing.outbox import queue_custodian
from node.pipeline.settlement.records.answered_conflicts import build_answer_notes
from node.pipeline.settlement.records.notes import CustodianResponseNote, name_reversal
from node.pipeline.settlement.records.records import (
    InstructionRecord,
    find_instruction,
    load_responses,
)
from node.pipeline.trade_notes.clearance import Clearance, give_clearance, request_clearance
from node.pipeline.trade_notes.user_action import (
    StoredUserAction,
    UserAction,
    UserActionKind,
    iter_user_actions,
)

CLEARING: Final = (
    Act.FURTHER_TRADE,
    Act.APPROVE_DETAILS,
    Act.CONFIRM_DATE,
    Act.NOT_INSTRUCTED,
    Act.INSTRUCTED_BY_HAND,
)
CONFLICT_ANSWERS: Final = (Act.CONFIRM_FIGURES, Act.ANOTHER_TRADE)
DECISIONS: Final = (*CLEARING, *CONFLICT_ANSWERS, Act.CUSTODIAN_CANCELLED, Act.RELEASE, Act.TAKE_OVER)
BY_BOOKS: Final = "_books"
"""Follows a question's name in that of an answer that rests on the firm's blotter, and lapses with it."""
ALREADY_SENT: Final = "_sent"
"""Follows a question's name in that of the answer that the firm has instructed the trade itself."""


def is_decision(action: UserAction) -> bool:
    """Return whether an action decides about instructions: by itself, or as the approval of a proposal."""
    return action.act in DECISIONS and action.did in (UserActionKind.ACTED, UserActionKind.APPROVED)


def publish_decision(connection: sqlite3.Connection, action: UserAction) -> None:
    """Queue the notes that follow from a decision on the ledger. A repeated note changes nothing.

    action: a user's own action, or the approval of a proposal. Releasing a trade on hold needs no note.
    """
    known = list(iter_user_actions(connection, action.institution, trade=action.trade))
    position = next((one.position for one in known if one.action == action), None)
    # Of two answers to one proposal the ledger keeps only the first, and the other must have no effect.
    if position is None:
        return

    if action.act in CLEARING:
        # The offer is named after the question that it answers, with a suffix for some kinds of answer.
        question = action.offer.removesuffix(BY_BOOKS).removesuffix(ALREADY_SENT)
        is_by_hand = action.act == Act.INSTRUCTED_BY_HAND
        give_clearance(connection, action.institution, action.trade, question, is_by_hand=is_by_hand)
    elif action.act in CONFLICT_ANSWERS:
        _answer_conflicts(connection, action, collect_seen(known, action))
    elif action.act == Act.CUSTODIAN_CANCELLED:
        for reference in sorted(collect_seen(known, action)):
            _confirm_by_telephone(connection, action, position, reference)


def collect_seen(known: Iterable[StoredUserAction], action: UserAction) -> set[str]:
    """Return what a decision is about. An approval lists nothing: its proposal, with the same offer, does."""
    same = (one.action for one in known if one.action.offer == action.offer)
    return {name for one in same for name in one.instructions or ()}


def _answer_conflicts(connection: sqlite3.Connection, action: UserAction, marks: Collection[str]) -> None:
    """Queue the clearances that end the conflicts with these marks."""
    record = load_last_revision(connection, action.trade, action.position)
    if record is None:  # its day is destroyed
        return
    model = Clearance(
        institution=action.institution,
        broker=record.broker,
        investor=record.investor,
        role=Role.BROKER if action.institution == record.broker else Role.INVESTOR,
        question=CONFLICT,
        trade=plain_id(action.trade),
        subject="",
        position=record.position,
        settlement_date=record.terms.settlement_date,
        is_answer=True,
        upto=record.position if action.act == Act.CONFIRM_FIGURES else 0,
    )
    for note in build_answer_notes(model, action.offer, marks):
        request_clearance(connection, note)


def _confirm_by_telephone(
    connection: sqlite3.Connection, action: UserAction, position: int, reference: str
) -> None:
    """Confirm an instruction's cancellation as a user has reported it. position: of that action."""
    record = find_instruction(connection, reference)
    if record is None or record.institution != action.institution:
        return
    # A user's report must not end an instruction that is still wanted, or that has never left.
    if not is_uncancelled(record):
        return
    # A later response is either this confirmation, recorded already, or the custodian's, which overrules it.
    responses = load_responses(connection, action.institution, reference)
    if any(response.position >= position for response in responses):
        return
    how = f"by telephone, says {action.full_name[:60]} (entry {position})"
    confirm_cancellation(connection, record, how)


def publish_recent_decisions(connection: sqlite3.Connection, lei: str, today: datetime.date) -> None:
    """Queue the notes that the ledger still lacks of a firm's decisions of the last week."""
    for one in list(iter_user_actions(connection, lei, first=today - datetime.timedelta(days=7))):
        if is_decision(one.action) and one.position is not None:
            publish_decision(connection, one.action)


def is_uncancelled(record: InstructionRecord) -> bool:
    """Return whether an instruction is no longer wanted, and its custodian has yet to end it."""
    is_withdrawn = record.hold is not None and record.hold.depends_on_trade  # it has never left
    return record.standing in (Standing.CANCELLING, Standing.KEPT) and not is_withdrawn


def confirm_cancellation(connection: sqlite3.Connection, record: InstructionRecord, how: str) -> None:
    """Record on the ledger that an instruction's open rest is cancelled, or else that it is reversed.

    This releases the instructions that wait for it, since some custodians answer only by other means. For
    example, one confirms by telephone, a user records that, and the rebooking leaves.
    """
    reversals = _reverse(connection, record) if record.has_ended else ()
    for answer in (*reversals, build_cancelled(record.instruction.reference, how)):
        content = canonical_bytes(CustodianResponseNote(answer=answer))
        if not outbox_table.has_body(connection, "custodian", content):
            queue_custodian(connection, record.institution, content)


def build_cancelled(reference: str, how: str) -> CustodianAnswer:
    """Build the response that stands for a custodian's confirmation of an instruction's cancellation."""
    about, status = (
        cancellation_reference(reference),
        CustodianStatus(stage=Stage.CANCELLED, reasons=(Reason(text=how),)),
    )
    return CustodianAnswer(reference=name_stand_in(about), about=about, statuses=(status,))


def _reverse(connection: sqlite3.Connection, record: InstructionRecord) -> Iterator[CustodianAnswer]:
    """Yield the reversal of each confirmation that still counts.

    A reversal that repeated the reference of a denied one would be dropped as a duplicate. So each attempt
    numbers its reversals above all earlier ones. For example, the first attempt reverses one confirmation as
    R0. The custodian's denial is a second answer, and voids two manual ones, so the next begins at R4.
    """
    answers, before = list(record.answers), record.progress
    reference = record.instruction.reference
    denied = len(load_responses(connection, record.institution, reference)) - len(answers)
    first_number = denied * len(answers)
    for number, one in enumerate(record.answers, first_number):
        if one.settled is not None and not one.takes_back and before.has_moved:
            reversal = replace(one, reference=name_reversal(reference, number), takes_back=True)
            after = progress_of(
                record.instruction, (*answers, reversal), is_cancel_requested=record.is_cancel_requested
            )
            if after.settled < before.settled or len(after.discrepancies) < len(before.discrepancies):
                answers.append(reversal)
                before = after
                yield reversal
