"""Strip message fields that older releases do not know, since they would skip the whole submission.

The fields are left out until the network has chosen a matching version that those releases lack.
"""

from collections.abc import Iterable

from canonical.contracts import WITH_MARKETS
from canonical.contracts.facade import no_trade, says_more
from canonical.message import (
    AllocationInstruction,
    Cancellation,
    Confirmation,
    InvestorCalculation,
    Message,
    TrustBankAffirmation,
)
from canonical.problems import Problem
from canonical.trade import Settlement

WITH_EARLIER_RELEASES = ("matching/1", "matching/2")


def is_known_to_all(contract: str | None) -> bool:
    """Return whether this matching version implies that all nodes know matching/3's fields."""
    return contract is not None and contract.partition(":")[0] not in WITH_EARLIER_RELEASES


def needs_newer_release(message: Message) -> bool:
    """Return whether a message is a trust bank's affirmation or a one-fund cancellation."""
    return isinstance(message, TrustBankAffirmation) or cancels_one_fund(message)


def cancels_one_fund(message: Message) -> bool:
    """Return whether a message cancels a single fund of another message."""
    return isinstance(message, Cancellation) and message.account is not None


def has_unsupported_fields(message: Message, contract: str | None) -> bool:
    """Return whether a message has fields that some nodes on this matching version do not know."""
    return (contract or "").partition(":")[0] not in WITH_MARKETS and says_more(message)


def reject_non_trades(messages: Iterable[Message], contract: str | None) -> tuple[Problem, ...]:
    """Return problems for a repo, loan or collateral that would lose its type and settle as a trade."""
    return tuple(dict.fromkeys(no_trade(one for one in messages if has_unsupported_fields(one, contract))))


def with_known_fields(message: Message, contract: str | None) -> Message:
    """Return `message` without the fields that some nodes on this matching version do not know."""
    if has_unsupported_fields(message, contract):
        message = _without_details(message)
    return message if is_known_to_all(contract) else _as_at_first(message)


_LATER = {"account_name": None, "cash_agent": None, "cash_account": None}


def _without_details(message: Message) -> Message:
    """Remove the fields that matching/4 introduced."""
    terms = getattr(message, "terms", None)
    if terms is not None:
        message = message.model_copy(update={"terms": terms.model_copy(update={"transaction_type": None})})
    for name in ("allocations", "funds"):
        parts = getattr(message, name, None)
        if parts is not None:
            known = (part.model_copy(update={"settlement": _earlier(part.settlement)}) for part in parts)
            message = message.model_copy(update={name: tuple(known)})
    return message


def _earlier(settlement: Settlement | None) -> Settlement | None:
    if settlement is None:
        return None
    sides = {"broker": settlement.broker, "investor": settlement.investor}
    known = {name: side.model_copy(update=_LATER) for name, side in sides.items() if side is not None}
    return settlement.model_copy(update=known)


def _as_at_first(message: Message) -> Message:
    """Remove the fields that matching/3 introduced."""
    terms = getattr(message, "terms", None)
    if terms is not None:
        message = message.model_copy(update={"terms": terms.model_copy(update={"matching_model": None})})
    if isinstance(message, AllocationInstruction):
        parts = tuple(part.model_copy(update={"settlement": None}) for part in message.allocations)
        return message.model_copy(update={"allocations": parts})
    if isinstance(message, Confirmation | InvestorCalculation):
        funds = tuple(fund.model_copy(update={"settlement": None}) for fund in message.funds)
        message = message.model_copy(update={"funds": funds})
    return message.model_copy(update={"capacities": None}) if isinstance(message, Confirmation) else message
