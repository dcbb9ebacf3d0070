"""Plan one fund's next messages to its custodian.

    plan(facts) -> the steps to take now; none if the fund is at rest

The plan is the same on every node that has the same facts. The node's executor records each step, and only
the firm's sender dispatches it, after the checks that may hold a new instruction.
"""

from dataclasses import dataclass, replace
from typing import NamedTuple

from canonical.base import Term
from canonical.identifiers import Party
from canonical.message import Role
from canonical.result import Result
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.instruction import Function, Movement, SettlementInstruction
from canonical.settlement.next_step import (
    Instructed,
    Standing,
    build_cancellation,
    build_release,
    list_changes,
    next_instruction,
)
from canonical.settlement.would_fail import lacking
from canonical.trade import Side


class Action(Term):
    """What to do with the message of a step."""

    SEND = "send"  # a new instruction
    HOLD = "hold"  # record a new instruction that lacks required details
    CANCEL = "cancel"
    RELEASE = "release"  # an instruction that the custodian has on hold
    RETRY = "retry"  # check a held instruction again, as it is due now
    UPDATE = "update"  # store a held instruction as it is due now; it lacks required details
    EXPIRE = "expire"  # hold an instruction for good: it may have been settled manually
    KEEP = "keep"  # it has settled with other terms than the trade now has: a person must act
    SETTLE = "settle"  # it was kept, and has settled with the terms that the trade now has


class Step(NamedTuple):
    """One step of a fund's plan."""

    action: Action
    message: SettlementInstruction


@dataclass(frozen=True, slots=True)
class FundFacts:
    """Everything that decides one side's next message for one fund of a trade.

    due: the agreed fund as an instruction, completed from the SSIs; None if it is not agreed any more.
    instructions: the fund's so far, the latest last. requires_details: the matching version can carry the
    details that an instruction needs. The other flags describe the last instruction. is_inherited: it stands
    as an earlier release sent it. is_held: a later result of the trade can end its hold. is_overdue: its
    settlement date has passed. is_release_requested: by a user, for an instruction on hold at the custodian.
    settled: the last instruction as far as it has settled, once nothing more can settle by it.
    """

    due: SettlementInstruction | None
    instructions: tuple[Instructed, ...] = ()
    requires_details: bool = True
    awaits_trust_bank: bool = False
    is_inherited: bool = False
    is_held: bool = False
    is_overdue: bool = False
    is_release_requested: bool = False
    settled: SettlementInstruction | None = None

    @property
    def wanted(self) -> SettlementInstruction | None:
        """The instruction that may be sent. Until the trust bank affirms, an old one is only cancelled."""
        return None if self.awaits_trust_bank else self.due

    @property
    def is_paused(self) -> bool:
        """Whether the trust bank has yet to affirm a revision that leaves the last instruction as it is."""
        if not (self.awaits_trust_bank and self.due and self.instructions):
            return False
        return not list_changes(self.due, self.instructions[-1].instruction)


def plan(facts: FundFacts) -> list[Step]:
    """Return a fund's steps: the cancellation of each replaced instruction that is live, then the next."""
    reinstated = (one for one in facts.instructions[:-1] if one.standing is Standing.INSTRUCTED)
    steps = [Step(Action.CANCEL, build_cancellation(one.instruction)) for one in reinstated]
    step = None if facts.is_paused or facts.is_inherited else _plan_next(facts)
    return [*steps, step] if step is not None else steps


def _plan_next(facts: FundFacts) -> Step | None:
    if (message := next_instruction(facts.wanted, facts.instructions)) is None:
        return _plan_last(facts, facts.instructions[-1]) if facts.instructions else None
    if message.function is Function.CANCEL:
        return Step(Action.CANCEL, message)
    return Step(Action.HOLD if facts.requires_details and lacking(message) else Action.SEND, message)


def _plan_last(facts: FundFacts, last: Instructed) -> Step | None:
    """Plan for the last instruction, which is neither cancelled nor replaced now."""
    # The trade has changed or ended after it settled. No message can undo that, so a person must act.
    if last.standing is Standing.SETTLED and not _is_settled_as_agreed(facts, last):
        return Step(Action.KEEP, last.instruction)
    # The trade now equals what has settled, as after an amendment to the settled part, and needs nobody.
    if last.standing is Standing.KEPT and facts.settled is not None and _is_settled_as_agreed(facts, last):
        return Step(Action.SETTLE, last.instruction)

    if facts.is_held and facts.wanted is not None:
        # After the settlement date the firm may have settled manually, and would then pay twice.
        if facts.is_overdue:
            return Step(Action.EXPIRE, last.instruction)
        # The custodian has never seen a held instruction, so it can change under the same reference.
        due = replace(facts.wanted, reference=last.instruction.reference)
        # The custodian would reject it as it is, so it stays held, with what is known by now.
        if facts.requires_details and lacking(due):
            return Step(Action.UPDATE, due)
        return Step(Action.RETRY, due)

    # An instruction that the custodian has on hold settles only once a user has released it.
    if facts.is_release_requested:
        return Step(Action.RELEASE, build_release(last.instruction))
    return None


def _is_settled_as_agreed(facts: FundFacts, last: Instructed) -> bool:
    """Return whether the trade is still agreed, on the terms on which the last instruction has settled."""
    # The test is the one for a live instruction: with these terms, would it have to be cancelled?
    as_live = Instructed(facts.settled or last.instruction, Standing.INSTRUCTED)
    return next_instruction(facts.wanted, [as_live]) is None


def build_instruction(
    result: Result, fund: AgreedFund, role: Role, parties: tuple[Party, Party], uti: str
) -> SettlementInstruction:
    """Build one side's instruction for an agreed fund, without a reference. parties: own, then other."""
    charges = fund.labelled.get(role) or fund
    return SettlementInstruction(
        function=Function.NEW,
        reference="0" * 16,
        uti=uti,
        role=role,
        movement=find_movement(role, result.terms.side),
        owner=parties[0],
        counterparty=parties[1],
        terms=fund.terms or result.terms,
        account=fund.account,
        quantity=fund.quantity,
        price=fund.price,
        gross=fund.gross,
        commission=fund.commission,
        consumption_tax=charges.consumption_tax,
        fees=charges.fees,
        accrued=fund.accrued,
        net=fund.paid,
        settlement_currency=fund.settlement_currency,
        original_net=fund.net if fund.settlement_amount else None,
        exchange_rate=fund.settlement_amount.rate if fund.settlement_amount else None,
        common=fund.common,
        **fund.details_for(role),
    )


def find_movement(role: Role, side: Side) -> Movement:
    """Return whether a party receives or delivers. side: the investor's."""
    return Movement.RECEIVE if (role is Role.INVESTOR) is (side is Side.BUY) else Movement.DELIVER
