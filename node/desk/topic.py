"""What the page's process asks of the node, what the node answers, and what answers it: a topic.

    async def act(tools: Tools, person: Person, what: Mapping[str, Any]) -> Answer

A topic decides by itself what the person may do, and how things stand now: whoever asks was only let in.
"""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, closing, contextmanager
from dataclasses import dataclass, field
from enum import StrEnum
from types import MappingProxyType
from typing import Any, NamedTuple

from adapters.link import Receive
from node.base.printed import PrintedModel
from node.casework.deed import Deed
from node.inspection.view import View
from node.network.network_file import Network
from node.people.person import Person
from node.setup.settings import NodeSettings
from node.store.store import STORE_FILE, Store, read_store

LOCK_SECONDS = 12.0  # less than the page waits for an answer
REQUEST_BYTES_MAX = 2 * 1024 * 1024  # the largest form, with each byte escaped for JSON


class Asked(PrintedModel):
    """What somebody wants. number: of the question. person: who signs in so. about: the topic's name.

    what: as the topic says, in JSON's types.
    """

    number: int
    person: str
    about: str
    what: Mapping[str, Any]


class Told(StrEnum):
    """What has become of it."""

    DONE = "done"
    CHANGED = "changed"  # the trade is not as the person has seen it
    FORBIDDEN = "forbidden"
    PROPOSED = "proposed"  # it waits for a colleague's approval
    LATER = "later"  # the node takes nothing now


class Answer(NamedTuple):
    """What a topic answers. more: for the page, in JSON's types."""

    told: Told
    more: Mapping[str, Any] = MappingProxyType({})


class Answered(NamedTuple):
    """The answer to a question. It travels between processes."""

    number: int
    told: Told
    more: dict[str, Any]


class Scope(StrEnum):
    """The requests of one firm that are answered one at a time. Firms share no lock."""

    TRADES = "trades"
    NOTES = "notes"
    DETAILS = "details"


class BusyError(Exception):
    """A firm's earlier requests have held its lock for too long."""


@dataclass(frozen=True, slots=True)
class Tools:
    """What a topic works with while the node serves.

    receive: takes a message as any link does. store: the writer. queued: to be set after something was put
    into the outbox. completions: tasks that wait for the ledger to have an answer, by firm and proposal.
    """

    settings: NodeSettings
    network: Network
    receive: Receive
    store: Store
    queued: asyncio.Event
    locks: defaultdict[tuple[str, Scope], asyncio.Lock] = field(
        default_factory=lambda: defaultdict(asyncio.Lock)
    )
    completions: dict[tuple[str, str], asyncio.Task[Deed | None]] = field(default_factory=dict)

    @asynccontextmanager
    async def lock(self, institution: str, scope: Scope) -> AsyncIterator[None]:
        """Hold a firm's lock for a request. Raises BusyError, so that none is carried out long after."""
        lock = self.locks[institution, scope]
        try:
            async with asyncio.timeout(LOCK_SECONDS):
                await lock.acquire()
        except TimeoutError as error:
            raise BusyError from error
        try:
            yield
        finally:
            lock.release()

    @contextmanager
    def view(self) -> Iterator[View]:
        """The store as it is now, to be read by the thread that asks."""
        with closing(read_store(self.settings.data_folder / STORE_FILE)) as connection:
            connection.execute("BEGIN")
            yield View(self.settings, self.network, connection)


Topic = Callable[[Tools, Person, Mapping[str, Any]], Awaitable[Answer]]
