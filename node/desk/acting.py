"""Handlers for actions on trades. Each is idempotent and passes the approval gate.

"act": {"trade": its id, "offer": the action's name}
"act on many": {"acts": {a trade's id: the action's name}}
"correct": {"trade": its id, "seen": the ledger position seen, "figures": the edits, by field}
"""

import asyncio
import hashlib
from collections.abc import Callable, Mapping
from typing import Any

from node.acts.correcting import correcting
from node.acts.offered import Offered, acted, may_act, offered
from node.acts.offers import Offer
from node.clients.reading_rights import Rights
from node.desk.gate import submit
from node.desk.sending import Chosen, build_dispatch
from node.desk.topic import Answer, Told, Tools
from node.inspection.view import View
from node.people.person import Person

Choosing = Callable[[Offered], Offer | Told]
"""Selects the requested action among those available now."""


async def act(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Take the chosen action if the trade is still as the user saw it. DONE means it is on disk."""
    trade, name = str(what["trade"]), str(what["offer"])
    return await _do(tools, person, trade, _named(name), name)


async def correct(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Replace the user's side's figures with the edited ones, if the trade is still as they saw it."""
    seen, typed = int(what["seen"]), {str(name): str(text) for name, text in what["figures"].items()}

    def choose(now: Offered) -> Offer | Told:
        if now.standing is None or now.standing.position != seen:
            return Told.CHANGED
        return correcting(now.standing, typed).offer or Told.CHANGED

    form = "\n".join((str(seen), *(f"{name} {typed[name]}" for name in sorted(typed))))
    asked = hashlib.sha256(form.encode()).hexdigest()[:16]
    return await _do(tools, person, str(what["trade"]), choose, asked)


async def act_on_many(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer:
    """Take actions on many trades at once, skipping those that changed since the user saw them.

    The response counts those done and those awaiting approval, and lists the ids of the changed trades.
    """
    acts = {str(trade): str(name) for trade, name in what["acts"].items()}

    def choose() -> list[Chosen | Told]:
        with tools.view() as view:
            return [_chosen(view, person.rights, trade, _named(name), name) for trade, name in acts.items()]

    if not may_act(person.rights):
        return Answer(Told.FORBIDDEN)
    found = await asyncio.to_thread(choose)
    _, more = await _submit(tools, person, *(one for one in found if isinstance(one, Chosen)))
    waiting = int(more["waiting"])
    changed = [trade for trade, one in zip(acts, found, strict=True) if one is Told.CHANGED]
    return Answer(
        Told.DONE, {"done": len(found) - len(changed) - waiting, "changed": changed, "waiting": waiting}
    )


def _named(name: str) -> Choosing:
    """Return a selector for the action of this name, if it is still available."""
    return lambda now: next((one for one in now.offers if one.name == name), Told.CHANGED)


async def _do(tools: Tools, person: Person, trade: str, choose: Choosing, asked: str) -> Answer:
    def chosen() -> Chosen | Told:
        with tools.view() as view:
            return _chosen(view, person.rights, trade, choose, asked)

    found = await asyncio.to_thread(chosen) if may_act(person.rights) else Told.FORBIDDEN
    return Answer(found) if isinstance(found, Told) else await _submit(tools, person, found)


async def _submit(tools: Tools, person: Person, *every: Chosen) -> Answer:
    dispatches = await asyncio.to_thread(lambda: [build_dispatch(person, one) for one in every])
    return await submit(tools, person, dispatches)


def _chosen(view: View, rights: Rights, trade: str, choose: Choosing, asked: str) -> Chosen | Told:
    """Return the action to send, or a status if there is nothing to send."""
    done = acted(view, rights.institution, trade)
    if any(one.asked == asked and not one.is_refused for one in done):
        return Told.DONE
    now = offered(view, rights, trade)
    offer = choose(now)
    if isinstance(offer, Told):
        return offer
    before = [one for one in done if one.offer == offer.name]
    if any(not one.is_refused for one in before):
        return Told.DONE
    if now.standing is None or now.is_under_way:
        return Told.CHANGED
    return Chosen(trade, offer, now.standing.position, asked, len(before))
