"""Load settlement instructions from the store, each with its state."""

import datetime
import sqlite3
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple

from canonical.settlement.answer import CustodianAnswer, Stage
from canonical.settlement.identifiers import cancellation_reference, released_instruction
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.lifecycle import Progress, State, progress_of
from canonical.settlement.next_step import Instructed, Standing, standing_at
from node.core.store.instruction_table import DELIVERED, WITHDRAWN
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.settlement.records.holds import HOLD, InstructionHold, name_withdrawal, parse_hold
from node.pipeline.settlement.records.notes import has_manual_reference

_COLUMNS: Final = (
    f"account, institution, trade, expand(instruction), standing, latest > position, {HOLD}, number"
)
_OF_TRADE: Final = f"""
    SELECT {_COLUMNS} FROM instruction WHERE institution = ? AND trade = ? ORDER BY account, number
"""  # noqa: S608 - constants
_OF_FUND: Final = _OF_TRADE.replace("ORDER BY", "AND account = ? ORDER BY")
_NAMED: Final = f"SELECT {_COLUMNS} FROM instruction WHERE reference = ?1 OR taken_back = ?1"  # noqa: S608 - as above
_ANSWERS: Final = """
    SELECT position, day, answer, is_manual, part FROM custodian_answer
    WHERE institution = ?1 AND about IN (?2, ?3) ORDER BY position, part
"""
WAS_SENT: Final = f"""(EXISTS (
        SELECT 1 FROM custodian_answer AS answered WHERE answered.institution = instruction.institution
        AND about IN (instruction.reference, taken_back) AND answered.reference <> 'W' || substr(about, 2))
    AND dispatched <> '{WITHDRAWN}' OR {HOLD} IS NULL AND (recipients <> '' OR {DELIVERED} IS NOT NULL))
"""  # noqa: S608 - constants
"""SQL condition on a row of `instruction`: it is answered, or dispatched and not withdrawn.

Its content is then fixed. If it is still queued, `queued_instructions` decides whether it leaves.
"""
_STATES: Final = {
    Standing.INCOMPLETE: State.HELD,
    Standing.INSTRUCTED: State.WRITTEN,
    Standing.REFUSED: State.REJECTED,
    Standing.CANCELLING: State.CANCELLATION_REQUESTED,
    Standing.CANCELLED: State.CANCELLED,
    Standing.KEPT: State.DELIVERED,
    Standing.SETTLED: State.SETTLED,
}
"""The state of an instruction of which the store has no answers."""
_LIVE_OR_SETTLED: Final = (Standing.INSTRUCTED, Standing.CANCELLING, Standing.KEPT, Standing.SETTLED)


@dataclass(frozen=True, slots=True)
class InstructionRecord:
    """A settlement instruction with its custodian's responses and its state.

    standing: the status that all of the institution's providers share. hold: the reason for not sending.
    number: counts the fund's instructions. fund_key: the `account_key` under which it is stored.
    """

    institution: str
    trade: str
    instruction: SettlementInstruction
    answers: tuple[CustodianAnswer, ...]
    is_cancel_requested: bool
    progress: Progress
    standing: Standing
    hold: InstructionHold | None
    number: int = 1
    fund_key: str = ""

    @property
    def instructed(self) -> Instructed:
        """The instruction as `next_instruction` takes it."""
        return Instructed(self.instruction, self.standing, self.progress.state is State.REJECTED)

    @property
    def is_withdrawn(self) -> bool:
        """Whether its provider has cancelled it before it left."""
        is_answered = any(one.reference == name_withdrawal(one.about) for one in self.answers)
        return is_answered and self.standing is Standing.CANCELLED

    @property
    def has_ended(self) -> bool:
        """Whether nothing more can settle by the instruction."""
        return self.progress.state in (State.SETTLED, State.CANCELLED)

    @property
    def settled(self) -> SettlementInstruction | None:
        """The instruction as far as it has settled; None while more can, or a confirmation differs."""
        instruction, progress = self.instruction, self.progress
        if not self.has_ended or not progress.settled or progress.discrepancies:
            return None
        if progress.settled >= instruction.quantity:
            return instruction
        net = replace(instruction.net, amount=progress.settled_amount)
        return replace(instruction, quantity=progress.settled, net=net)

    @property
    def is_cancellation_answered(self) -> bool:
        """Whether a response names the request to cancel it."""
        return any(one.about != self.instruction.reference for one in self.answers)

    @property
    def is_rejected_at_earlier_release(self) -> bool:
        """Whether an older release received its rejection, and so treats the instruction as dead."""
        own = (one for one in self.answers if one.about == self.instruction.reference)
        is_unmarked = any(status.stage is Stage.REFUSED for one in own for status in one.statuses)
        return is_unmarked and self.progress.state is State.REJECTED


class StoredResponse(NamedTuple):
    """A response about an instruction. position, day: of its ledger entry. part: its place in a pack.

    is_manual: the custodian has not sent it. A person has recorded the cancellation or reversal, or the
    custodian's file lets a delivered cancellation count as confirmed.
    """

    position: int
    day: datetime.date
    answer: CustodianAnswer
    is_manual: bool
    part: int


def load_instructions(
    connection: sqlite3.Connection, lei: str, trade: str, only: str | None = None
) -> dict[str, list[InstructionRecord]]:
    """Load one side's instructions for a trade by `account_key`, the latest last. only: one fund's key."""
    found = dict[str, list[InstructionRecord]]()
    query, values = (_OF_TRADE, (lei, trade)) if only is None else (_OF_FUND, (lei, trade, only))
    for row in fetch_all(connection, declare(query, "instruction", text=2), *values):
        found.setdefault(row[0], []).append(_record(connection, row))
    # A replacement was withdrawn because its predecessor is live or has settled after all. That one is the
    # fund's instruction again, so that an amendment to what has settled can end the matter.
    for records in found.values():
        while records[-1].is_withdrawn and any(one.standing in _LIVE_OR_SETTLED for one in records[:-1]):
            records.pop()
    return found


def find_instruction(connection: sqlite3.Connection, reference: str) -> InstructionRecord | None:
    """Load an instruction by its reference, or by that of its cancellation or release."""
    reference = released_instruction(reference)
    statement = declare(_NAMED, "instruction", text=1)
    return next((_record(connection, row) for row in fetch_all(connection, statement, reference)), None)


def was_sent(connection: sqlite3.Connection, record: InstructionRecord) -> bool:
    """Return whether an instruction meets WAS_SENT."""
    query = f"SELECT 1 FROM instruction WHERE reference = ? AND {WAS_SENT}"  # noqa: S608 - a constant
    statement = declare(query, "delivery instruction", text=1)
    return bool(fetch_all(connection, statement, record.instruction.reference))


def load_responses(connection: sqlite3.Connection, lei: str, reference: str) -> list[StoredResponse]:
    """Load the custodian's responses to an instruction and to its cancellation, in ledger order."""
    rows = fetch_all(connection, _ANSWERS, lei, reference, cancellation_reference(reference))
    found = list[StoredResponse]()
    for position, day, text, stored, part in rows:
        answer = CustodianAnswer.model_validate_json(text)
        is_manual = has_manual_reference(answer) if stored is None else bool(stored)
        found.append(StoredResponse(position, datetime.date.fromisoformat(day), answer, is_manual, part))
    return found


def _record(connection: sqlite3.Connection, row: tuple[Any, ...]) -> InstructionRecord:
    """Build an instruction's record from its row of `_COLUMNS` and its custodian's responses."""
    key, lei, trade, text, stored, was_cancel_requested, held, number = row
    instruction, standing = SettlementInstruction.model_validate_json(text), Standing(stored)
    is_cancel_requested = bool(was_cancel_requested) or standing is Standing.CANCELLING
    responses = load_responses(connection, lei, instruction.reference)
    answers = _without_denied(responses)
    # An instruction can be withdrawn from its queue although no result has cancelled it.
    is_cancel_requested |= any(one.reference == name_withdrawal(one.about) for one in answers)
    hold = None
    if answers:
        # An answered instruction no longer waits to be sent, so a leftover hold does not count.
        progress = progress_of(instruction, answers, is_cancel_requested=is_cancel_requested)
        # The custodian denies a reversal that a person had recorded. The instruction has settled after all,
        # although the trade no longer wants it, so a person must act.
        has_denial = len(answers) < len(responses)
        if has_denial and standing is Standing.CANCELLED and progress.state is State.SETTLED:
            standing = Standing.KEPT
        progress, standing = _reconciled(progress, standing, is_cancel_requested=is_cancel_requested)
    else:
        if held is not None:
            hold = parse_hold(held)
        # The standing is `instructed` from the moment of planning, but a held instruction has not left.
        if hold is not None and standing is Standing.INSTRUCTED:
            progress = Progress(State.HELD)
        else:
            progress = Progress(_STATES[standing])
    return InstructionRecord(
        lei, trade, instruction, answers, is_cancel_requested, progress, standing, hold, number, key
    )


def _without_denied(responses: list[StoredResponse]) -> tuple[CustodianAnswer, ...]:
    """Drop each manual response after which the custodian has denied the cancellation: it knows best.

    For example, a user records a settlement as reversed after a telephone call, and an MT548 then denies the
    cancellation. The amount counts as settled again.
    """
    found, is_denied = list[CustodianAnswer](), False
    for response in reversed(responses):
        if not (is_denied and response.is_manual):
            found.append(response.answer)
        is_denied |= any(status.stage is Stage.CANCEL_REFUSED for status in response.answer.statuses)
    return tuple(reversed(found))


def _reconciled(
    progress: Progress, stored: Standing, *, is_cancel_requested: bool
) -> tuple[Progress, Standing]:
    """Derive the standing from the custodian's answers, unless the stored standing knows more.

    300 of 700 have settled, and the rest is cancelled. The answers give KEPT, but a stored SETTLED stays: the
    trade was amended to 300.
    """
    standing = standing_at(progress, is_cancel_requested=is_cancel_requested)
    if (stored, standing) == (Standing.KEPT, Standing.SETTLED):
        return progress, stored  # the trade has changed since
    if (
        (stored, standing) == (Standing.SETTLED, Standing.KEPT)
        and progress.is_dead
        and not progress.discrepancies
    ):
        return replace(progress, state=State.SETTLED), stored  # the trade was amended to the settled part
    is_rejected = progress.status is not None and progress.status.stage is Stage.REFUSED
    if (stored, standing) == (Standing.CANCELLED, Standing.CANCELLING) and is_rejected:
        return replace(progress, state=State.CANCELLED), stored  # an earlier release has gone on from there
    return progress, standing
