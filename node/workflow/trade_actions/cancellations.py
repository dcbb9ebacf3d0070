"""Build the actions that cancel a firm's trade, reject the counterparty's, or take back either. Pure."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from canonical.identifiers import INVISIBLE
from canonical.message import AllocationResponse, BlockResponse, Cancellation, Kind, Message, Role
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.offers import (
    ACT_MESSAGES_MAX,
    PartyTradeState,
    TradeAction,
    assign_references,
)
from node.workflow.trade_actions.restatement import UNNAMED

REASON_CHARACTERS_MAX: Final = 200
WITH_REASON: Final = (Act.WITHDRAW, Act.DISPUTE)
"""The actions that carry a reason to the counterparty. A dispute needs one."""


def build_cancellations(standing: PartyTradeState) -> Iterator[TradeAction]:
    """Yield the withdrawal, dispute and retraction that a trade's state allows, without a reason."""
    for act, messages in (
        (Act.WITHDRAW, build_cancelling_messages(standing, list_withdrawn(standing))),
        (Act.DISPUTE, _disputing(standing)),
        (Act.RETRACT, _retracting(standing)),
    ):
        if 0 < len(messages) <= ACT_MESSAGES_MAX:
            groups = assign_references(standing, act, ((one,) for one in messages))
            yield TradeAction(act, groups, is_bond=standing.is_bond)


def list_withdrawn(standing: PartyTradeState) -> list[str]:
    """List the references that a withdrawal cancels: those of all the firm's messages.

    On an open trade its affirmations go first: left alone, they would agree to the counterparty's figures.
    """
    if standing.asked or standing.requested:
        return []
    if not standing.has_sent:
        # The firm's own message is not part of the trade, so only its affirmations bind it.
        is_in_conflict = any(one.act is Act.CONFIRM_FIGURES for one in standing.decisions)
        return [one.reference for one in standing.responses if one.agreed and is_in_conflict]
    affirmed = () if standing.is_agreed else (one.reference for one in standing.responses if one.agreed)
    stated = (one.reference for together in standing.own_groups for one in together)
    return [*affirmed, *stated]


def _disputing(standing: PartyTradeState) -> list[Message]:
    """Reject the counterparty's trade as a whole, if the firm has sent nothing for it."""
    if standing.has_sent or standing.is_agreed or standing.is_disputed:
        return []
    broker, investor = standing.parties
    if standing.role is Role.INVESTOR:
        return [
            BlockResponse(
                reference=UNNAMED, broker=broker, investor=investor, answers=one.reference, agreed=False
            )
            for one in standing.alleged[:1]
        ]
    return [
        AllocationResponse(
            reference=UNNAMED, broker=broker, investor=investor, answers=one.reference, agreed=False
        )
        for one in standing.alleged
        if one.kind is Kind.ALLOCATION_INSTRUCTION
    ]


def _retracting(standing: PartyTradeState) -> list[Message]:
    """Cancel the firm's whole draft of an agreed trade, or its rejection of an open one."""
    if standing.requested:
        draft = standing.own_draft
        return build_cancelling_messages(
            standing, draft.to_end if draft else [standing.requested[0].reference]
        )
    if standing.is_agreed or not standing.is_disputed:
        return []
    return build_cancelling_messages(
        standing, (one.reference for one in standing.responses if one.is_dispute)
    )


def build_cancelling_messages(standing: PartyTradeState, references: Iterable[str]) -> list[Message]:
    """Build a cancellation of each reference."""
    broker, investor = standing.parties
    return [
        Cancellation(reference=UNNAMED, broker=broker, investor=investor, cancels=name)
        for name in dict.fromkeys(references)
    ]


def clean_reason(text: str) -> str:
    """Return a typed reason as one line, without invisible characters."""
    return INVISIBLE.sub("", " ".join(text.split())).strip()


def is_valid_reason(act: Act, reason: str, *, is_for_guest: bool = False) -> bool:
    """Return whether an action can be sent with this cleaned reason. Any action for a guest takes one."""
    if not reason:
        return act is not Act.DISPUTE
    return (act in WITH_REASON or is_for_guest) and len(reason) <= REASON_CHARACTERS_MAX


def with_reason(standing: PartyTradeState, offer: TradeAction, reason: str) -> TradeAction:
    """Give an action its reason. If its messages carry that, their references and its name follow from it."""
    if not reason or offer.act not in WITH_REASON:
        return replace(offer, reason=reason) if reason else offer
    update = {"reference": UNNAMED, "remarks": reason}
    groups = (tuple(one.model_copy(update=update) for one in together) for together in offer.groups)
    return replace(offer, groups=assign_references(standing, offer.act, groups), reason=reason)
