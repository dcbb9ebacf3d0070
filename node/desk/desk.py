"""Takes what people want on the page, in the node: the page's process asks, and a topic answers.

desk = Desk(settings, network)
await desk.run(receive, store, queued)      while this runs, the node takes something
await desk.answer(asked)                    what has become of it
"""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from adapters.link import Receive
from node.desk import acting, approving, noting, sheets, standing_details
from node.desk.topic import Answer, Asked, Told, Tools, Topic
from node.network.network_file import Network
from node.people.person import Person
from node.people.roster import Roster
from node.setup.settings import NodeSettings
from node.store.internal_errors import report_error
from node.store.store import Store

TOPICS: Final[Mapping[str, Topic]] = {
    "act": acting.act,
    "act on many": acting.act_on_many,
    "answer": approving.answer,
    "answer details": standing_details.answer,
    "correct": acting.correct,
    "list": sheets.send,
    "propose details": standing_details.propose,
    "word": noting.say,
}


async def _resume(tools: Tools) -> None:
    """Have go out what was approved before the node ended."""
    try:
        await approving.resume(tools)
    except Exception as error:  # noqa: BLE001 - whatever it is, the node goes on
        consequence = "It is sent at the next start of the node"
        report_error(tools.settings.data_folder, "sending what was approved", consequence, error)


class Desk:
    """Answers one question at a time."""

    def __init__(self, settings: NodeSettings, network: Network) -> None:
        self._settings = settings
        self._network = network
        self._roster = Roster(settings.data_folder)
        self._tools: Tools | None = None
        self._turn = asyncio.Lock()

    async def run(self, receive: Receive, store: Store, queued: asyncio.Event) -> None:
        """Let topics work until cancelled."""
        self._tools = Tools(self._settings, self._network, receive, store, queued)
        try:
            await _resume(self._tools)
            await asyncio.Event().wait()
        finally:
            self._tools = None

    def take_over(self, settings: NodeSettings) -> None:
        """Go by these settings from here on."""
        self._settings = settings
        if self._tools is not None:
            self._tools = replace(self._tools, settings=settings)

    async def answer(self, asked: Asked) -> Answer:
        """Do what somebody wants. Raises KeyError for a topic that there is not."""
        entry = self._roster.entries.get(asked.person)
        if entry is None and self._tools is not None:
            return Answer(Told.FORBIDDEN)
        return await self.do(entry.person, asked.about, asked.what) if entry else Answer(Told.LATER)

    async def do(self, person: Person, about: str, what: Mapping[str, Any]) -> Answer:
        """The same for a person who is known, or who stands for a client."""
        topic = TOPICS[about]
        async with self._turn:
            return await topic(self._tools, person, what) if self._tools is not None else Answer(Told.LATER)
