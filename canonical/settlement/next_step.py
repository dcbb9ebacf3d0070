"""What a custodian has to be told next about a fund, by what is agreed and what it was told before.

    next_instruction(due, before) -> SettlementInstruction | None
    standing_of(instruction, answers, is_taken_back=...) -> Standing

An instruction stands until the custodian has confirmed that it is taken back; only then another one takes its
place. The same due and the same past give the same message, with the same reference, wherever this runs.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from canonical.amounts import total
from canonical.base import Term
from canonical.settlement.answer import CustodianAnswer, Stage
from canonical.settlement.identifiers import cancellation_reference, instruction_reference
from canonical.settlement.instruction import Function, SettlementInstruction


class Standing(Term):
    """How an instruction stands with the custodian."""

    INCOMPLETE = "incomplete"  # nobody was told: details are missing, or the kind of security is in doubt
    INSTRUCTED = "instructed"  # told, and not refused so far
    REFUSED = "refused"  # the custodian does not carry it out: a corrected one takes its place
    CANCELLING = "cancelling"  # to be taken back: the custodian has not confirmed that yet
    CANCELLED = "cancelled"
    KEPT = "kept"  # the custodian does not take it back: a person has to speak with it
    SETTLED = "settled"  # in full


@dataclass(frozen=True, slots=True)
class Instructed:
    """An instruction that a custodian was given, and how it stands."""

    instruction: SettlementInstruction
    standing: Standing


def next_instruction(
    due: SettlementInstruction | None, before: Sequence[Instructed]
) -> SettlementInstruction | None:
    """The message that is to go out now; None where there is nothing to say, or an answer to wait for.

    due: what is agreed, as an instruction whatever its reference; None where nothing is agreed any more.
    before: all instructions of the fund, the latest last.
    """
    last = before[-1] if before else None
    if last is None or last.standing is Standing.CANCELLED:
        return _numbered(due, len(before) + 1) if due is not None else None
    is_same = due is not None and _says_the_same(due, last.instruction)
    match last.standing:
        case Standing.REFUSED | Standing.INCOMPLETE:
            return _numbered(due, len(before) + 1) if due is not None and not is_same else None
        case Standing.INSTRUCTED:
            return None if is_same else taking_back(last.instruction)
        case _:
            return None


def standing_of(
    instruction: SettlementInstruction, answers: Sequence[CustodianAnswer], *, is_taken_back: bool
) -> Standing:
    """How an instruction stands by all that its custodian has answered, the latest last.

    is_taken_back: whether the custodian was told to cancel it.
    """
    parts = [(answer.settled.quantity, answer.takes_back) for answer in answers if answer.settled is not None]
    if total(-quantity if back else quantity for quantity, back in parts) >= instruction.quantity:
        return Standing.SETTLED
    standing = Standing.CANCELLING if is_taken_back else Standing.INSTRUCTED
    for answer in answers:
        stages = {status.stage for status in answer.statuses}
        if Stage.CANCELLED in stages:
            # One that the custodian cancels by itself has to be corrected, as one that it refuses.
            standing = Standing.CANCELLED if is_taken_back else Standing.REFUSED
        elif Stage.CANCEL_REFUSED in stages or (
            Stage.REFUSED in stages and answer.about != instruction.reference
        ):
            standing = Standing.KEPT
        elif Stage.REFUSED in stages:
            standing = Standing.CANCELLED if is_taken_back else Standing.REFUSED
    return standing


def _says_the_same(due: SettlementInstruction, told: SettlementInstruction) -> bool:
    """Whether both are one instruction: a firm whose BIC is another since is still the same."""
    sides = replace(due, owner=told.owner, counterparty=told.counterparty)
    return replace(sides, reference=told.reference, quantity_type=told.quantity_type) == told


def _numbered(due: SettlementInstruction, number: int) -> SettlementInstruction:
    name = instruction_reference(due.uti, due.owner.lei or "", number)
    return replace(due, reference=name)


def taking_back(told: SettlementInstruction) -> SettlementInstruction:
    """The message that takes an instruction back."""
    name = cancellation_reference(told.reference)
    return replace(told, function=Function.CANCEL, reference=name, cancels=told.reference)
