"""What a custodian has to be told next about a fund, by what is agreed and what it was told before.

    next_instruction(due, before) -> SettlementInstruction | None
    standing_of(instruction, answers, is_taken_back=...) -> Standing

An instruction stands until the custodian has confirmed that it is taken back; only then another one takes its
place. The same due and the same past give the same message, with the same reference, wherever this runs.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from canonical.base import Term
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.identifiers import cancellation_reference, instruction_reference
from canonical.settlement.instruction import Function, SettlementInstruction
from canonical.settlement.lifecycle import Progress, State, progress_of


class Standing(Term):
    """What an instruction's state means for the next message. The store and `--json` have these words."""

    INCOMPLETE = "incomplete"  # nobody was told: details are missing, or the kind of security is in doubt
    INSTRUCTED = "instructed"  # told, and not refused so far
    REFUSED = "refused"  # rejected, refused by the network, or cancelled by the custodian alone
    CANCELLING = "cancelling"  # to be taken back: the custodian has not confirmed that yet
    CANCELLED = "cancelled"
    KEPT = "kept"  # the custodian does not take it back: a person has to speak with it
    SETTLED = "settled"  # in full


_REPLACEABLE = (Standing.INCOMPLETE, Standing.REFUSED, Standing.CANCELLED)


@dataclass(frozen=True, slots=True)
class Instructed:
    """An instruction that a custodian was given, and how it stands.

    is_repairable: it is rejected, and the custodian may still carry it out.
    """

    instruction: SettlementInstruction
    standing: Standing
    is_repairable: bool = False


def next_instruction(
    due: SettlementInstruction | None, before: Sequence[Instructed]
) -> SettlementInstruction | None:
    """The message that is to go out now; None where there is nothing to say, or an answer to wait for.

    due: what is agreed, as an instruction whatever its reference; None where nothing is agreed any more.
    before: all instructions of the fund, the latest last.
    """
    last = before[-1] if before else None
    if last is not None and last.standing is not Standing.CANCELLED:
        if due is not None and _says_the_same(due, last.instruction):
            return None
        if last.standing is Standing.INSTRUCTED or (last.standing is Standing.REFUSED and last.is_repairable):
            return taking_back(last.instruction)
    if due is None or any(one.standing not in _REPLACEABLE for one in before):
        return None
    return _numbered(due, len(before) + 1)


def standing_of(
    instruction: SettlementInstruction, answers: Sequence[CustodianAnswer], *, is_taken_back: bool
) -> Standing:
    """How an instruction stands by all that its custodian has answered, the latest last.

    is_taken_back: whether the custodian was told to cancel it.
    """
    progress = progress_of(instruction, answers, is_taken_back=is_taken_back)
    return standing_at(progress, is_taken_back=is_taken_back)


def standing_at(progress: Progress, *, is_taken_back: bool) -> Standing:
    """Summarise an instruction's progress. Nothing replaces one by which anything has moved."""
    if progress.state is State.SETTLED:
        return Standing.SETTLED
    if progress.is_dead:
        ended = Standing.CANCELLED if is_taken_back else Standing.REFUSED
        return Standing.KEPT if progress.has_moved else ended
    if is_taken_back:
        return Standing.KEPT if progress.is_cancellation_refused else Standing.CANCELLING
    return Standing.REFUSED if progress.state is State.REJECTED else Standing.INSTRUCTED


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
