"""The node's side of the HTTP link: validating submissions and reading the delivery queue."""

import asyncio
import hashlib
import sqlite3
from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from functools import partial
from itertools import takewhile

from adapters.link import Delivery
from adapters.links.http.link import IntakeClosure
from canonical.problems import Problem
from node.core.store import delivery_table
from node.core.store.raw_table import StoredArrival
from node.core.store.statements import declare
from node.core.store.store import Store, read_setting
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.inbound.failed_messages import FailedMessage, read_one_by_one
from node.pipeline.outbound.pending_delivery import ANSWER
from node.pipeline.publishing.replication import Replication
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.query_runner import QueryRunner


class NodeMailbox:
    """The delivery queues of clients that poll for their answers.

    parser: returns one for the current master data. closed: returns why submissions are rejected now.
    changed: set when there may be new deliveries. replication: a standby knows each answer before its client.
    """

    def __init__(
        self,
        clients: Mapping[str, Client],
        parser: Callable[[], MessageParser],
        store: Store,
        questions: QueryRunner,
        *,
        closed: Callable[[], IntakeClosure | None],
        changed: asyncio.Event,
    ) -> None:
        self.replication = Replication()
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
    def closed(self) -> IntakeClosure | None:
        """The reason why submissions are rejected now; None if they are accepted."""
        return self._closed()

    async def run(self) -> None:
        """Wake the clients that wait for new deliveries, until cancelled."""
        while True:
            await self._changed.wait()
            self._changed.clear()
            await self.poll()

    async def poll(self) -> None:
        """Check for new deliveries and wake only their clients, since many wait all day."""
        found, self._seen = self._store.read(partial(_newly_queued, seen=self._seen))
        if found:
            for client in found:
                self._marks[client] = self.mark(client) + 1
            async with self._more:
                self._more.notify_all()

    def mark(self, client: str) -> int:
        """Return a counter that changes whenever a client may have new deliveries."""
        return self._marks.get(client, 0)

    async def wait_for_change(self, client: str, mark: int) -> None:
        """Wait until a client's change counter differs from `mark`."""
        await self.wait_for_any((client,), mark)

    def combined_mark(self, clients: Collection[str]) -> int:
        """Return a counter that changes whenever any of the clients may have new deliveries."""
        return sum(map(self.mark, clients))

    async def wait_for_any(self, clients: Collection[str], mark: int) -> None:
        """Wait until the clients' combined change counter differs from `mark`."""
        async with self._more:
            await self._more.wait_for(lambda: self.combined_mark(clients) != mark)

    async def find_digest(self, client: str, origin: str) -> str | None:
        """Return the digest of the submission that a client sent under an origin key, if any."""
        return await self._questions.ask(partial(_digest_of, client=client, origin=origin))

    async def problems(self, client: str, raw: bytes) -> tuple[Problem, ...]:
        """Validate a client's submission as the inbound pipeline will, and return all problems."""
        served = self._clients.get(client)
        if served is None:  # just removed: its submissions wait until it is added again
            return ()
        return await self._questions.ask(lambda _: self._problems(served, raw))

    def _problems(self, client: Client, raw: bytes) -> tuple[Problem, ...]:
        arrival = StoredArrival(0, client.name, hashlib.sha256(raw).hexdigest(), raw)
        items = read_one_by_one(self._parser(), client, arrival)
        replies = (item.reply if isinstance(item, FailedMessage) else item for item in items)
        return tuple(p for reply in replies if isinstance(reply, DirectReply) for p in reply.answer.problems)

    def last_marked(self) -> int:
        """Return the number of the last delivery to mark as a possible duplicate; 0 if there is none."""
        return int(self._store.read(partial(read_setting, name=delivery_table.REPEATED_UPTO)) or 0)

    async def answers(self, client: str, after: str, limit: int) -> list[Delivery] | None:
        """Acknowledge deliveries up to `after` and return the next ones; None for an unknown id."""
        asked = partial(_queued, client=client, after=after, limit=limit, marked=self.last_marked())
        found = await self._questions.ask(asked)
        if found is None:
            await self.replication.wait(client)  # a superseded host does not know its successor's answers
            return None
        rows, number, is_news = found
        if is_news:
            await self._store.write(partial(delivery_table.acknowledge, client=client, number=number))
        if rows:
            await self.replication.wait(client)
        return rows


def _digest_of(view: StoreReader, client: str, origin: str) -> str | None:
    query = "SELECT digest FROM raw WHERE client = ? AND origin = ?"
    row = view.connection.execute(declare(query, "raw", text=2), (client, origin)).fetchone()
    return str(row[0]) if row is not None else None


def _newly_queued(connection: sqlite3.Connection, seen: int | None) -> tuple[list[str], int]:
    """Return the clients with deliveries after `seen` (none if it is None), and the last number."""
    if seen is None:
        return [], delivery_table.last_number(connection)
    last = delivery_table.last_numbers_after(connection, seen)
    return list(last), max(last.values(), default=seen)


def _queued(
    view: StoreReader, client: str, after: str, limit: int, marked: int = 0
) -> tuple[list[Delivery], int, bool] | None:
    """Return the next deliveries, the number of `after`, and whether that acknowledges any.

    While the ledger has diverged, results and everything after them are held back. marked: see `last_marked`.
    """
    connection = view.connection
    keys = delivery_table.find(connection, after)
    number = keys.number if keys is not None and keys.client == client else 0
    if after and not number:
        return None
    found = [Delivery(*one) for one in delivery_table.waiting_after(connection, client, number, limit)]
    for index, delivery in enumerate(found if number < marked else ()):
        if (own := delivery_table.find(connection, delivery.id)) is None or own.number > marked:
            break
        found[index] = replace(delivery, is_marked=True)
    if has_diverged(connection):
        found = list(takewhile(lambda delivery: delivery.kind != ANSWER, found))
    first = delivery_table.first_waiting(connection, client)
    return found, number, first is not None and first <= number


def has_diverged(connection: sqlite3.Connection) -> bool:
    """Return whether an alarm is active because another node signed a different ledger."""
    query = "SELECT 1 FROM alarm WHERE key GLOB 'diverged/*' AND cleared IS NULL"
    return connection.execute(query).fetchone() is not None
