"""Handlers for actions on trades. Each is idempotent and passes the approval gate.

"act": {"trade": its id, "offer": the action's name}
"act on many": {"acts": {a trade's id: the action's name}}
"correct": {"trade": its id, "seen": the ledger position seen, "figures": the edits, by field}
"""

import asyncio
import hashlib
from collections.abc import Callable, Mapping
from typing import Any

from node.pipeline.clients.permissions import AccessRights
from node.reporting.inspection.store_reader import StoreReader
from node.web.action_handlers.approval_gate import submit
from node.web.action_handlers.preparation import ChosenAction, build_dispatch
from node.web.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.web.trade_actions.available_actions import (
    AvailableActions,
    find_available_actions,
    list_taken_actions,
    may_act,
)
from node.web.trade_actions.corrections import build_correction
from node.web.trade_actions.offers import TradeAction
from node.web.users.user import User

ActionSelector = Callable[[AvailableActions], TradeAction | ActionStatus]
"""Selects the requested action among those available now."""


async def handle_action(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Take the chosen action if the trade is still as the user saw it. DONE means it is on disk."""
    trade, name = str(what["trade"]), str(what["offer"])
    return await _do(tools, person, trade, _named(name), name)


async def handle_correction(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Replace the user's side's figures with the edited ones, if the trade is still as they saw it."""
    seen, typed = int(what["seen"]), {str(name): str(text) for name, text in what["figures"].items()}

    def choose(now: AvailableActions) -> TradeAction | ActionStatus:
        if now.standing is None or now.standing.position != seen:
            return ActionStatus.CHANGED
        return build_correction(now.standing, typed).offer or ActionStatus.CHANGED

    form = "\n".join((str(seen), *(f"{name} {typed[name]}" for name in sorted(typed))))
    asked = hashlib.sha256(form.encode()).hexdigest()[:16]
    return await _do(tools, person, str(what["trade"]), choose, asked)


async def handle_bulk_action(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Take actions on many trades at once, skipping those that changed since the user saw them.

    The response counts those done and those awaiting approval, and lists the ids of the changed trades.
    """
    acts = {str(trade): str(name) for trade, name in what["acts"].items()}

    def choose() -> list[ChosenAction | ActionStatus]:
        with tools.view() as view:
            return [_chosen(view, person.rights, trade, _named(name), name) for trade, name in acts.items()]

    if not may_act(person.rights):
        return ActionResponse(ActionStatus.FORBIDDEN)
    found = await asyncio.to_thread(choose)
    _, more = await _submit(tools, person, *(one for one in found if isinstance(one, ChosenAction)))
    waiting = int(more["waiting"])
    changed = [trade for trade, one in zip(acts, found, strict=True) if one is ActionStatus.CHANGED]
    return ActionResponse(
        ActionStatus.DONE,
        {"done": len(found) - len(changed) - waiting, "changed": changed, "waiting": waiting},
    )


def _named(name: str) -> ActionSelector:
    """Return a selector for the action of this name, if it is still available."""
    return lambda now: next((one for one in now.offers if one.name == name), ActionStatus.CHANGED)


async def _do(
    tools: HandlerContext, person: User, trade: str, choose: ActionSelector, asked: str
) -> ActionResponse:
    def chosen() -> ChosenAction | ActionStatus:
        with tools.view() as view:
            return _chosen(view, person.rights, trade, choose, asked)

    found = await asyncio.to_thread(chosen) if may_act(person.rights) else ActionStatus.FORBIDDEN
    return ActionResponse(found) if isinstance(found, ActionStatus) else await _submit(tools, person, found)


async def _submit(tools: HandlerContext, person: User, *every: ChosenAction) -> ActionResponse:
    dispatches = await asyncio.to_thread(lambda: [build_dispatch(person, one) for one in every])
    return await submit(tools, person, dispatches)


def _chosen(
    view: StoreReader, rights: AccessRights, trade: str, choose: ActionSelector, asked: str
) -> ChosenAction | ActionStatus:
    """Return the action to send, or a status if there is nothing to send."""
    done = list_taken_actions(view, rights.institution, trade)
    if any(one.asked == asked and not one.is_refused for one in done):
        return ActionStatus.DONE
    now = find_available_actions(view, rights, trade)
    offer = choose(now)
    if isinstance(offer, ActionStatus):
        return offer
    before = [one for one in done if one.offer == offer.name]
    if any(not one.is_refused for one in before):
        return ActionStatus.DONE
    if now.standing is None or now.is_under_way:
        return ActionStatus.CHANGED
    return ChosenAction(trade, offer, now.standing.position, asked, len(before))
