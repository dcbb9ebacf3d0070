"""What the HTTP link needs of the node: the reading of submissions, and the queue of deliveries."""

import asyncio
import hashlib
import sqlite3
from collections.abc import Callable, Collection, Mapping
from functools import partial
from itertools import takewhile

from adapters.link import Delivery
from adapters.links.http.link import Closed
from canonical.problems import Problem
from node.api.questions import Questions
from node.clients.client import Client
from node.clients.parsing import Parser
from node.clients.refusals import DirectReply
from node.inbound.failed_messages import FailedMessage, read_one_by_one
from node.inspection.view import View
from node.outbound.due import ANSWER
from node.store import delivery_table
from node.store.raw_table import StoredArrival
from node.store.store import Store


class NodeMailbox:
    """A mailbox for clients that come for their answers.

    parser: by the master data as it is now. closed: why nothing is taken now. changed: set when there may be
    something new for anybody.
    """

    def __init__(
        self,
        clients: Mapping[str, Client],
        parser: Callable[[], Parser],
        store: Store,
        questions: Questions,
        *,
        closed: Callable[[], Closed | None],
        changed: asyncio.Event,
    ) -> None:
        self._clients = clients
        self._parser = parser
        self._store = store
        self._questions = questions
        self._closed = closed
        self._changed = changed
        self._more = asyncio.Condition()
        self._marks: dict[str, int] = {}
        self._seen: int | None = None
        """The number of the last delivery at the last look; None before the first."""

    @property
    def closed(self) -> Closed | None:
        """Why nothing is taken now; None where it is."""
        return self._closed()

    async def run(self) -> None:
        """Wake who waits for what has come, until cancelled."""
        while True:
            await self._changed.wait()
            self._changed.clear()
            await self.look()

    async def look(self) -> None:
        """See for whom there is more than at the last look, and wake them alone: many wait, all day long."""
        found, self._seen = self._store.read(partial(_newly_queued, seen=self._seen))
        if found:
            for client in found:
                self._marks[client] = self.mark(client) + 1
            async with self._more:
                self._more.notify_all()

    def mark(self, client: str) -> int:
        """Another one whenever there may be more for a client."""
        return self._marks.get(client, 0)

    async def news(self, client: str, mark: int) -> None:
        """Return once the mark of a client is another one."""
        await self.news_of((client,), mark)

    def mark_of(self, clients: Collection[str]) -> int:
        """Another one whenever there may be more for one of several clients."""
        return sum(map(self.mark, clients))

    async def news_of(self, clients: Collection[str], mark: int) -> None:
        """Return once the mark of several clients is another one."""
        async with self._more:
            await self._more.wait_for(lambda: self.mark_of(clients) != mark)

    async def digest_of(self, client: str, origin: str) -> str | None:
        """The digest of what a client has sent under an origin; None where nothing was."""
        return await self._questions.ask(partial(_digest_of, client=client, origin=origin))

    async def problems(self, client: str, raw: bytes) -> tuple[Problem, ...]:
        """All that is wrong with what a client has sent: what the inbound direction finds as well."""
        served = self._clients.get(client)
        if served is None:  # removed at this moment: what it has sent waits for it
            return ()
        return await self._questions.ask(lambda _: self._problems(served, raw))

    def _problems(self, client: Client, raw: bytes) -> tuple[Problem, ...]:
        arrival = StoredArrival(0, client.name, hashlib.sha256(raw).hexdigest(), raw)
        items = read_one_by_one(self._parser(), client, arrival)
        replies = (item.reply if isinstance(item, FailedMessage) else item for item in items)
        return tuple(p for reply in replies if isinstance(reply, DirectReply) for p in reply.answer.problems)

    async def answers(self, client: str, after: str, limit: int) -> list[Delivery] | None:
        """What is queued behind a delivery, in order, all up to that one acknowledged; None for no such."""
        found = await self._questions.ask(partial(_queued, client=client, after=after, limit=limit))
        if found is None:
            return None
        rows, number, is_news = found
        if is_news:
            await self._store.write(partial(delivery_table.acknowledge, client=client, number=number))
        return rows


def _digest_of(view: View, client: str, origin: str) -> str | None:
    query = "SELECT digest FROM raw WHERE client = ? AND origin = ?"
    row = view.connection.execute(query, (client, origin)).fetchone()
    return str(row[0]) if row is not None else None


def _newly_queued(connection: sqlite3.Connection, seen: int | None) -> tuple[list[str], int]:
    """The clients that have deliveries behind a number, none for None, and the last number of all."""
    if seen is None:
        return [], delivery_table.last_number(connection)
    last = delivery_table.last_numbers_after(connection, seen)
    return list(last), max(last.values(), default=seen)


def _queued(view: View, client: str, after: str, limit: int) -> tuple[list[Delivery], int, bool] | None:
    """The next deliveries, the number of the one before them, and whether that acknowledges anything.

    Where another node has signed another ledger than this one's, results wait, and all behind them: what is
    acknowledged has been told.
    """
    connection = view.connection
    keys = delivery_table.find(connection, after)
    number = keys.number if keys is not None and keys.client == client else 0
    if after and not number:
        return None
    found = [Delivery(*one) for one in delivery_table.waiting_after(connection, client, number, limit)]
    if has_diverged(connection):
        found = list(takewhile(lambda delivery: delivery.kind != ANSWER, found))
    first = delivery_table.first_waiting(connection, client)
    return found, number, first is not None and first <= number


def has_diverged(connection: sqlite3.Connection) -> bool:
    """Whether another node has signed another ledger than this one's."""
    query = "SELECT 1 FROM alarm WHERE key GLOB 'diverged/*' AND cleared IS NULL"
    return connection.execute(query).fetchone() is not None
