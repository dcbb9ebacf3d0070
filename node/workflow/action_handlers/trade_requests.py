"""Handlers for actions on trades. Each is idempotent and passes the approval gate.

"act": {"trade": its id, "offer": the action's name, "reason": for the counterparty}
"act on many": {"acts": {a trade's id: the action's name}, "reason": for all of them, "further": {id: marks}}
"correct": {"trade": its id, "seen": the ledger position seen, "figures": the edits, by field}
"""

import asyncio
import hashlib
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from node.pipeline.clients.permissions import AccessRights
from node.pipeline.preview.previewer import PlannedChange
from node.pipeline.settlement.checks.advance_answers import MARK_CHARACTERS, MARKS_MAX
from node.pipeline.settlement.records.decisions import is_decision
from node.pipeline.trade_notes.user_action import iter_user_actions
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.approval_gate import is_held, submit
from node.workflow.action_handlers.both_sides import SideCheck
from node.workflow.action_handlers.preparation import ChosenAction, build_dispatch
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.trade_actions.amendments import build_figure_form
from node.workflow.trade_actions.available_actions import (
    AvailableActions,
    find_available_actions,
    find_withdrawal,
    list_taken_actions,
    may_act,
)
from node.workflow.trade_actions.cancellations import clean_reason, is_valid_reason, with_reason
from node.workflow.trade_actions.offers import ACCEPTING, TradeAction, list_touched
from node.workflow.users.guest_users import is_entered
from node.workflow.users.user import User


class _Request(NamedTuple):
    """A request for one action. key: identifies its repetitions. name: of the action; empty for a correction.

    choose: selects the action among those available now.
    """

    trade: str
    key: str
    name: str
    choose: Callable[[AvailableActions], TradeAction | ActionStatus]


async def handle_action(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Take the chosen action if the trade is still as the user saw it. DONE means it is on disk."""
    is_for_guest = is_entered(person.name)
    if is_for_guest and not clean_reason(str(what.get("reason", ""))):
        return ActionResponse(ActionStatus.BAD_REASON)
    return await _do(
        tools, person, _named(str(what["trade"]), str(what["offer"]), what, is_for_guest=is_for_guest)
    )


async def handle_correction(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Replace the user's side's figures with the edited ones, if the trade is still as they saw it."""
    return await _do(tools, person, _corrected(what))


def plan_action(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> PlannedChange | None:
    """Return what `handle_action` would send, at once or after an approval."""
    request = _named(str(what["trade"]), str(what["offer"]), what, is_for_guest=is_entered(person.name))
    return _plan(tools, person, request)


def plan_correction(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> PlannedChange | None:
    """Return what `handle_correction` would send, at once or after an approval."""
    return _plan(tools, person, _corrected(what))


def _plan(tools: HandlerContext, person: User, request: _Request) -> PlannedChange | None:
    with tools.view() as view:
        found = _choose(view, person, [request])[request.trade]
        action = build_dispatch(person, found) if isinstance(found, ChosenAction) else None
        return action.change._replace(needs_approval=is_held(view, person, action)) if action else None


def _corrected(what: Mapping[str, Any]) -> _Request:
    seen, typed = int(what["seen"]), {str(name): str(text) for name, text in what["figures"].items()}

    def choose(now: AvailableActions) -> TradeAction | ActionStatus:
        if now.standing is None or now.standing.position != seen:
            return ActionStatus.CHANGED
        return build_figure_form(now.standing, typed).offer or ActionStatus.CHANGED

    key = _digest(str(seen), *(f"{name} {typed[name]}" for name in sorted(typed)))
    return _Request(str(what["trade"]), key, "", choose)


async def handle_bulk_action(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Take actions on many trades at once, skipping those that changed since the user saw them.

    The response lists the ids of the trades that are "sent", "proposed" and "changed".
    """
    is_for_guest, further = is_entered(person.name), what.get("further", {})
    if is_for_guest and not clean_reason(str(what.get("reason", ""))):
        return ActionResponse(ActionStatus.BAD_REASON)
    requests = [
        _named(str(trade), str(name), {**what, "further": further.get(trade, "")}, is_for_guest=is_for_guest)
        for trade, name in what["acts"].items()
    ]

    def choose() -> dict[str, ChosenAction | ActionStatus]:
        with tools.view() as view:
            return _choose(view, person, requests)

    if not may_act(person.rights):
        return ActionResponse(ActionStatus.FORBIDDEN)
    found = await asyncio.to_thread(choose)
    if ActionStatus.BAD_REASON in found.values():
        return ActionResponse(ActionStatus.BAD_REASON)
    chosen = _without_overlap([one for one in found.values() if isinstance(one, ChosenAction)])
    response = await _submit(tools, person, *chosen, is_bulk=True)
    if (more := response.more).get("too_large"):
        return response
    taken = {one.trade for one in chosen} | {
        trade for trade, one in found.items() if one is ActionStatus.DONE
    }
    return ActionResponse(
        ActionStatus.DONE,
        {
            "sent": [trade for trade in found if trade in taken and trade not in more["proposed"]],
            "proposed": more["proposed"],
            "changed": [trade for trade in found if trade not in taken],
        },
    )


def _without_overlap(every: list[ChosenAction]) -> list[ChosenAction]:
    """Keep the first of several actions on the same messages: both trades of a near match offer them."""
    found, touched = list[ChosenAction](), set[tuple[str | None, ...]]()
    for one in every:
        keys = list_touched(one.offer)
        if touched.isdisjoint(keys):
            found.append(one)
            touched |= keys
    return found


def _named(trade: str, name: str, what: Mapping[str, Any], *, is_for_guest: bool = False) -> _Request:
    """Build the request for the action of this name, with the reason and the marks in `what`."""
    marks = tuple(one[:MARK_CHARACTERS] for one in str(what.get("further", "")).split()[:MARKS_MAX])
    reason = clean_reason(str(what.get("reason", "")))

    def choose(now: AvailableActions) -> TradeAction | ActionStatus:
        if now.standing is None or not now.offers:
            return ActionStatus.CHANGED
        offer = now.offers[0]
        offer = replace(offer, further=marks) if offer.act in ACCEPTING else offer
        is_valid = is_valid_reason(offer.act, reason, is_for_guest=is_for_guest)
        return with_reason(now.standing, offer, reason) if is_valid else ActionStatus.BAD_REASON

    return _Request(trade, _digest(name, reason) if reason else name, name, choose)


def _digest(*lines: str) -> str:
    return hashlib.sha256("\n".join(lines).encode()).hexdigest()[:16]


async def _do(tools: HandlerContext, person: User, request: _Request) -> ActionResponse:
    def chosen() -> ChosenAction | ActionStatus:
        with tools.view() as view:
            return _choose(view, person, [request])[request.trade]

    found = await asyncio.to_thread(chosen) if may_act(person.rights) else ActionStatus.FORBIDDEN
    return ActionResponse(found) if isinstance(found, ActionStatus) else await _submit(tools, person, found)


async def _submit(
    tools: HandlerContext, person: User, *every: ChosenAction, is_bulk: bool = False
) -> ActionResponse:
    dispatches = await asyncio.to_thread(
        lambda: [build_dispatch(person, one, is_bulk=is_bulk) for one in every]
    )
    return await submit(tools, person, dispatches)


def _choose(
    view: StoreReader, person: User, requests: Iterable[_Request]
) -> dict[str, ChosenAction | ActionStatus]:
    """Return for each request's trade the action that this user may send, or a status."""
    check, found = SideCheck(view, person), dict[str, ChosenAction | ActionStatus]()
    for request in requests:
        one = found[request.trade] = _chosen(view, person.rights, request)
        if isinstance(one, ChosenAction):
            partner = one.offer.partner.trade if one.offer.partner else ""
            found[request.trade] = ActionStatus.BOTH_SIDES if check.bars_trade(one.trade, partner) else one
    return found


def _chosen(view: StoreReader, rights: AccessRights, request: _Request) -> ChosenAction | ActionStatus:
    """Return the action to send, or a status if there is nothing to send."""
    done = list_taken_actions(view, rights.institution, request.trade)
    if any(one.asked == request.key and not one.is_refused for one in done):
        return ActionStatus.DONE
    known = iter_user_actions(view.connection, rights.institution, trade=request.trade)
    if any(is_decision(one.action) and one.action.offer == request.key for one in known):
        return ActionStatus.DONE
    now = find_available_actions(view, rights, request.trade, lambda one: one.name == request.name)
    offer = request.choose(now)
    if isinstance(offer, ActionStatus):
        return offer
    if offer.earlier:
        withdrawal = find_withdrawal(view, rights, offer.earlier, request.trade)
        return (
            _chosen(view, rights, _named(offer.earlier, withdrawal.name, {}))
            if withdrawal
            else ActionStatus.CHANGED
        )
    before = [one for one in done if one.offer == offer.name]
    if any(not one.is_refused for one in before):
        return ActionStatus.DONE
    if now.standing is None or now.is_under_way:
        return ActionStatus.CHANGED
    return ChosenAction(request.trade, offer, now.standing.position, request.key, len(before))
