"""Route users' requests to their action handlers, inside the node."""

import asyncio
from collections.abc import Mapping
from contextlib import nullcontext
from dataclasses import replace
from typing import Any, Final

from adapters.link import Receive
from node.desk import acting, approving, noting, sheets, standing_details
from node.desk.topic import Answer, Asked, BusyError, Scope, Told, Tools, Topic
from node.network.network_file import Network
from node.people.person import Person
from node.people.roster import Roster
from node.setup.settings import NodeSettings
from node.store.internal_errors import report_error
from node.store.store import Store

TOPICS: Final[Mapping[str, tuple[Topic, Scope | None]]] = {
    "act": (acting.act, Scope.TRADES),
    "act on many": (acting.act_on_many, Scope.TRADES),
    "answer": (approving.answer, None),  # takes the lock itself, and waits for the ledger without it
    "answer details": (standing_details.answer, Scope.DETAILS),
    "correct": (acting.correct, Scope.TRADES),
    "list": (sheets.send, Scope.TRADES),
    "propose details": (standing_details.propose, Scope.DETAILS),
    "word": (noting.say, Scope.NOTES),
}


async def _resume(tools: Tools) -> None:
    """Send what was approved before the node stopped."""
    try:
        await approving.resume(tools)
    except Exception as error:  # noqa: BLE001 - whatever it is, the node goes on
        consequence = "It is sent at the next start of the node"
        report_error(tools.settings.data_folder, "sending what was approved", consequence, error)


class Desk:
    """Routes each user request to its handler, under a lock per firm so that firms never block."""

    def __init__(self, settings: NodeSettings, network: Network) -> None:
        self._settings = settings
        self._network = network
        self._roster = Roster(settings.data_folder)
        self._tools: Tools | None = None

    async def run(self, receive: Receive, store: Store, queued: asyncio.Event) -> None:
        """Resume unfinished approvals, then accept requests until cancelled."""
        self._tools = tools = Tools(self._settings, self._network, receive, store, queued)
        try:
            await _resume(tools)
            await asyncio.Event().wait()
        finally:
            self._tools = None
            for task in tools.completions.values():
                task.cancel()
            await asyncio.gather(*tools.completions.values(), return_exceptions=True)

    def take_over(self, settings: NodeSettings) -> None:
        """Use these settings from now on."""
        self._settings = settings
        if self._tools is not None:
            self._tools = replace(self._tools, settings=settings)

    async def answer(self, asked: Asked) -> Answer:
        """Look up a request's user and run its handler. Raises KeyError for an unknown handler."""
        entry = self._roster.entries.get(asked.person)
        if entry is None and self._tools is not None:
            return Answer(Told.FORBIDDEN)
        return await self.do(entry.person, asked.about, asked.what) if entry else Answer(Told.LATER)

    async def do(self, person: Person, about: str, what: Mapping[str, Any]) -> Answer:
        """Run the handler named `about` for a given user, who may stand for an API client."""
        (topic, scope), tools = TOPICS[about], self._tools
        if tools is None:
            return Answer(Told.LATER)
        try:
            async with tools.lock(person.rights.institution, scope) if scope else nullcontext():
                current = self._tools  # the rules may have been reloaded in the meantime
                return await topic(current, person, what) if current is not None else Answer(Told.LATER)
        except BusyError:
            return Answer(Told.LATER)
