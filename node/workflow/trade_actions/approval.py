"""Four-eyes approval: which actions need a second user, and which proposals are pending."""

import hashlib
from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import date, timedelta
from typing import NamedTuple

from pydantic import TypeAdapter

from canonical.message import Message
from node.consortium.setup.page_settings import Act, ApprovalSettings
from node.pipeline.settlement.checks.advance_answers import read_marks
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, iter_user_actions
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.available_actions import build_all_actions
from node.workflow.trade_actions.cancellations import with_reason
from node.workflow.trade_actions.effect import ActionEffect
from node.workflow.trade_actions.offers import PartyTradeState, TradeAction
from node.workflow.trade_actions.party_state import load_party_state
from node.workflow.trade_actions.restatement import Group, figures_by_account

DAYS_BACK = 7  # how long a proposal can be approved
_GROUPS: TypeAdapter[tuple[tuple[Message, ...], ...]] = TypeAdapter(tuple[tuple[Message, ...], ...])


class ActionProposal(NamedTuple):
    """An action on a trade that one user has proposed and another must approve."""

    action: UserAction
    offer: TradeAction
    standing: PartyTradeState


def needs_approval(rules: Iterable[ApprovalSettings], effect: ActionEffect) -> bool:
    """Return whether a firm's rules require a second person. An unknown amount counts as large."""
    return any(
        (not rule.acts or not effect.acts.isdisjoint(rule.acts))
        and (
            not effect.amounts
            or any(amount >= rule.limit_in(code) for code, amount in effect.amounts.items())
        )
        for rule in rules
    )


def proposal_mark(proposal: str) -> str:
    """Return a short hash of a proposal's id, which identifies its messages once they are sent."""
    return hashlib.sha256(proposal.encode()).hexdigest()[:16]


def serialize_correction(offer: TradeAction) -> str:
    """Return the messages of a correction or a pairing as JSON; empty for other actions.

    Earlier releases at the firm's other SPs show any stored messages as a correction.
    """
    is_correction = offer.act in (Act.CORRECT, Act.PAIR, Act.REINSTRUCT, Act.RECALCULATE)
    return _GROUPS.dump_json(offer.groups, exclude_none=True).decode() if is_correction else ""


def list_proposals(
    view: StoreReader, institution: str, *, trade: str | None = None, today: date | None = None
) -> Iterator[ActionProposal]:
    """Yield the proposals that can still be approved, oldest first: for one trade or recent days."""
    first = today - timedelta(days=DAYS_BACK) if today is not None else None
    known = [one.action for one in iter_user_actions(view.connection, institution, trade=trade, first=first)]
    answered = {
        action.about
        for action in known
        if action.did in (UserActionKind.APPROVED, UserActionKind.TURNED_DOWN)
    }
    for action in known:
        if action.did is UserActionKind.PROPOSED and action.id not in answered:
            proposal = _rebuild(view, action)
            if proposal is not None:
                yield proposal


def proposal_trade(proposal: str) -> str:
    """Extract the trade id from a proposal's id."""
    return proposal.split(":")[1] if ":" in proposal else proposal


def find_proposal(view: StoreReader, institution: str, name: str) -> ActionProposal | None:
    """Find a proposal by id, answered or not; None if the trade has changed since."""
    for one in iter_user_actions(view.connection, institution, trade=proposal_trade(name)):
        if one.action.id == name and one.action.did is UserActionKind.PROPOSED:
            return _rebuild(view, one.action)
    return None


def _rebuild(view: StoreReader, action: UserAction) -> ActionProposal | None:
    """Rebuild the proposed action, if the trade is still as the proposer saw it."""
    standing = load_party_state(view, action.institution, action.trade)
    if standing is None or standing.position != action.position:
        return None
    if not action.messages or action.act in (Act.PAIR, Act.REINSTRUCT, Act.RECALCULATE):
        offers = (with_reason(standing, one, action.words) for one in build_all_actions(standing))
        found = next((one for one in offers if one.name == action.offer), None)
        return ActionProposal(action, replace(found, further=read_marks(action)), standing) if found else None
    groups: tuple[Group, ...] = _GROUPS.validate_json(action.messages)
    funds = figures_by_account(message for together in groups for message in together)
    offer = TradeAction(Act.CORRECT, groups, tuple(part for of in funds.values() for part in of))
    return ActionProposal(action, offer, standing)
