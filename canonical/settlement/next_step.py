"""Decides the next message to a custodian for a fund, from the agreed trade and earlier instructions.

    next_instruction(due, before) -> SettlementInstruction | None
    standing_of(instruction, answers, is_cancel_requested=...) -> Standing

An instruction stays live until the custodian confirms its cancellation; only then is it replaced. The same
inputs give the same message, with the same reference, on every node.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from canonical.base import Term
from canonical.conditions import ADVISORY, CarriedField, get_carried
from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.carried_fields import without_added_information
from canonical.settlement.conditions import list_conditions
from canonical.settlement.identifiers import cancellation_reference, instruction_reference, release_reference
from canonical.settlement.instruction import Function, SettlementInstruction
from canonical.settlement.lifecycle import Progress, State, progress_of
from canonical.settlement.participants import is_among
from canonical.trade import SettlementSide, TransactionType


class Standing(Term):
    """An instruction's summary status, which decides the next message. Stored, and shown by `--json`."""

    INCOMPLETE = "incomplete"  # not sent: details are missing, or the kind of security is in doubt
    INSTRUCTED = "instructed"  # sent, and not rejected so far
    REFUSED = "refused"  # rejected, refused by the network, or cancelled by the custodian alone
    CANCELLING = "cancelling"  # the custodian has not confirmed the cancellation yet
    CANCELLED = "cancelled"
    KEPT = "kept"  # it cannot be cancelled: a person must contact the custodian
    SETTLED = "settled"  # all that is agreed


_REPLACEABLE = (Standing.INCOMPLETE, Standing.REFUSED, Standing.CANCELLED)


@dataclass(frozen=True, slots=True)
class Instructed:
    """An earlier instruction to a custodian, with its summary status.

    is_repairable: it is rejected, but the custodian may still carry it out.
    """

    instruction: SettlementInstruction
    standing: Standing
    is_repairable: bool = False


def next_instruction(
    due: SettlementInstruction | None, before: Sequence[Instructed]
) -> SettlementInstruction | None:
    """Return the instruction or cancellation to send now; None if none is due or a response is awaited.

    due: the agreed trade as an instruction, with any reference; None if nothing is agreed any more.
    before: all instructions of the fund, the latest last.
    """
    if before and before[-1].standing is not Standing.CANCELLED:
        last = before[-1]
        # The last instruction still says what is agreed. Even a rejected one is not repeated unchanged,
        # because the firm may have settled it manually.
        if due is not None and not _needs_replacement(due, last):
            return None
        # It is outdated and live, so it would settle on the old terms.
        if last.standing is Standing.INSTRUCTED:
            return build_cancellation(last.instruction)
        # It is outdated and rejected, but the custodian can repair it at any time.
        if last.standing is Standing.REFUSED and last.is_repairable:
            return build_cancellation(last.instruction)

    if due is None:
        return None
    # A new instruction would settle on top of any that is live, being cancelled, kept or settled.
    if any(one.standing not in _REPLACEABLE for one in before):
        return None
    return _numbered(due, len(before) + 1)


def standing_of(
    instruction: SettlementInstruction, answers: Sequence[CustodianAnswer], *, is_cancel_requested: bool
) -> Standing:
    """Derive an instruction's summary status from its custodian's responses, the latest last.

    is_cancel_requested: whether its cancellation was requested.
    """
    progress = progress_of(instruction, answers, is_cancel_requested=is_cancel_requested)
    return standing_at(progress, is_cancel_requested=is_cancel_requested)


def standing_at(progress: Progress, *, is_cancel_requested: bool) -> Standing:
    """Summarise an instruction's progress. Nothing replaces one by which anything has moved."""
    if progress.state is State.SETTLED:
        return Standing.SETTLED
    if progress.is_dead:
        ended = Standing.CANCELLED if is_cancel_requested else Standing.REFUSED
        return Standing.KEPT if progress.has_moved else ended
    if is_cancel_requested:
        return Standing.KEPT if progress.is_cancellation_refused else Standing.CANCELLING
    return Standing.REFUSED if progress.state is State.REJECTED else Standing.INSTRUCTED


def _needs_replacement(due: SettlementInstruction, last: Instructed) -> bool:
    """Return whether an instruction is outdated. For a rejected one, price and charges count too."""
    sent = last.instruction
    if list_changes(due, sent) or due.claim != sent.claim:
        return True
    return last.standing in _REPLACEABLE and _explanation(due) != _explanation(sent)


def list_changes(due: SettlementInstruction, sent: SettlementInstruction) -> tuple[str, ...]:
    """Name the fields that decide what settles, and in which two instructions for one fund differ."""
    before = get_carried(sent.conditions)
    carried = without_added_information(get_carried(due.conditions), before)
    new, old = _settlement_terms(due, carried), _settlement_terms(sent, before)
    changed = tuple(name for name in new if new[name] != old[name])
    return (*changed, "hold") if due.is_on_hold and not sent.is_on_hold else changed  # a release ends one


def _settlement_terms(one: SettlementInstruction, carried: Sequence[CarriedField]) -> dict[str, object]:
    terms = one.terms
    return {
        "security": terms.instrument.isin or terms.instrument.japan_code,
        "side": one.movement,
        "transaction_type": terms.transaction_type or TransactionType.TRADE,
        "trade_date": terms.trade_date,
        "settlement_date": terms.settlement_date,
        "quantity": one.quantity,
        "net": (one.net.amount, one.net.currency, one.settlement_currency),
        "parties": (
            one.place,
            one.own_depository,
            _without_firm(one.own, one.owner.bic),
            _without_firm(one.other, one.counterparty.bic),
        ),
        "conditions": [
            *(each for each in list_conditions(one.conditions) if each[0] not in (*ADVISORY, "hold")),
            *carried,
        ],
    }


def _without_firm(side: SettlementSide | None, bic: str | None) -> SettlementSide | None:
    """Drop the trading firm's name from the end of its chain: an unnamed owner means the same."""
    if side is None or side.chain is None or bic is None:
        return side
    *banks, owner = side.chain
    if owner.party is None or not is_among(owner.party, (bic,)):
        return side
    return replace(side, chain=(*banks, replace(owner, party=None)))


def _explanation(one: SettlementInstruction) -> tuple[object, ...]:
    """Return the fields for which a custodian may reject an instruction, although they move no money."""
    return one.price, one.commission, one.consumption_tax, one.terms.venue, one.common, one.conditions


def _numbered(due: SettlementInstruction, number: int) -> SettlementInstruction:
    name = instruction_reference(due.uti, due.owner.lei or "", number)
    return due.model_copy(update={"reference": name})


def build_cancellation(instruction: SettlementInstruction) -> SettlementInstruction:
    """Build the cancellation of an instruction."""
    name = cancellation_reference(instruction.reference)
    return replace(instruction, function=Function.CANCEL, reference=name, cancels=instruction.reference)


def build_release(instruction: SettlementInstruction) -> SettlementInstruction:
    """Build the release of an instruction that was sent on hold."""
    reference = release_reference(instruction.reference)
    return replace(
        instruction, function=Function.RELEASE, reference=reference, releases=instruction.reference
    )
