"""Turn a chosen trade action into inbound messages, an audit record and, if needed, a proposal."""

from dataclasses import replace
from typing import NamedTuple

from adapters.link import Arrival
from canonical.amounts import total
from node.consortium.setup.page_settings import Act
from node.pipeline.clients.action_origins import build_action_origin
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.settlement.checks.advance_answers import write_marks
from node.pipeline.settlement.records.answered_conflicts import mark_conflict
from node.pipeline.settlement.records.decisions import CONFLICT_ANSWERS
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind
from node.workflow.action_handlers.approval_gate import PreparedAction
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.trade_actions.approval import serialize_correction
from node.workflow.trade_actions.effect import ActionEffect
from node.workflow.trade_actions.offers import TradeAction
from node.workflow.users.user import User

_ALWAYS_APPROVED = (Act.APPROVE_DETAILS, Act.CUSTODIAN_CANCELLED)  # whatever the firm's rules say
BULK = "bulk"
"""The `about` of the audit records of a bulk action."""


class ChosenAction(NamedTuple):
    """An action that a user has chosen and may take. position: the ledger position that they saw.

    asked, time: see node.pipeline.clients.action_origins.
    """

    trade: str
    offer: TradeAction
    position: int
    asked: str
    time: int = 0


def build_dispatch(person: User, one: ChosenAction, *, is_bulk: bool = False) -> PreparedAction:
    """Build a chosen action's messages, audit record and proposal for the approval gate."""
    arrivals = build_arrivals(person.rights.institution, person.name, one)
    about = {"trade": one.trade, "position": one.position, "offer": one.offer.name, "words": one.offer.reason}
    about["about"] = (BULK if is_bulk else "") + write_marks(one.offer.further)
    origin = arrivals[0].origin if arrivals else f"release:{one.trade}:{one.offer.name}"
    record = build_user_action(person, UserActionKind.ACTED, id=origin, act=one.offer.act.value, **about)
    seen = (*(each.reference for each in one.offer.instructions), *map(mark_conflict, one.offer.conflicts))
    record = replace(record, instructions=seen or None)

    def propose() -> UserAction:
        name = f"propose:{one.trade}:{one.position}:{one.offer.name}"
        return record.model_copy(
            update={"did": UserActionKind.PROPOSED, "id": name, "messages": serialize_correction(one.offer)}
        )

    partner = one.offer.partner.trade if one.offer.partner else ""
    return PreparedAction(
        arrivals, record, propose, _classify_decision(one.offer), one.offer.act in _ALWAYS_APPROVED, partner
    )


def _classify_decision(offer: TradeAction) -> tuple[ActionEffect, ...]:
    """Return the effect of a decision: the amounts that may then settle, in either of their currencies."""
    nets = [net for one in offer.instructions for net in (one.net, one.original_net) if net is not None]
    for fund in offer.funds if offer.key or offer.further else ():
        nets += (fund.net, fund.settlement_amount.net) if fund.settlement_amount else (fund.net,)
    currencies = {one.currency for one in nets}
    amounts = {code: total(abs(one.amount) for one in nets if one.currency == code) for code in currencies}
    act = Act.FURTHER_TRADE if offer.further else offer.act
    # Either answer to a conflict accepts the agreed figures, so a rule for confirming or accepting covers it.
    acts = {act, Act.CONFIRM_FIGURES, Act.ACCEPT} if act in CONFLICT_ANSWERS else {act}
    if act is Act.TAKE_OVER:  # it has the same effect: the node never instructs the trade
        acts.add(Act.INSTRUCTED_BY_HAND)
    return (ActionEffect(frozenset(acts), amounts),) if nets else ()


def build_arrivals(institution: str, person: str, one: ChosenAction) -> tuple[Arrival, ...]:
    """Encode an action's messages as inbound client messages. The node stores each origin once."""
    offer = one.offer
    return tuple(
        Arrival(
            staff_name(institution),
            build_action_origin(
                one.trade, one.position, offer.name, one.time + part, one.asked, offer.act, person
            ),
            encode_staff_messages(together),
        )
        for part, together in enumerate(offer.groups)
    )
