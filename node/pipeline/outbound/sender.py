"""Send queued deliveries to clients, in order per client, until each link has accepted them durably.

Results wait while another node has signed a different ledger. An unreachable client's deliveries wait without
blocking others. A delivery is marked as done after its link has accepted it; a crash in between resends it
with the same id.
"""

import asyncio
import sqlite3
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

import structlog

from adapters.client_tasks import ClientTasks
from adapters.clock import epoch_microseconds, epoch_seconds
from adapters.link import BatchLink, ClientUnreachableError, CollectingLink, Delivery, Link
from node.core.store import delivery_table
from node.core.store.instruction_table import touch_instructions
from node.core.store.internal_errors import raise_error_alarm, raise_if_fatal
from node.core.store.store import Store
from node.pipeline.clients.client import Client
from node.pipeline.clients.keyrings import ClientKeyrings
from node.pipeline.outbound.alliance_sender import through_alliance
from node.pipeline.outbound.answer_files import OutgoingBundle, collect_ready
from node.pipeline.publishing.lease import NO_LEASE, HostLease
from node.pipeline.publishing.replication import Replication

BATCH_MAX = 64
PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX = 0.1, 5.0

_SendLot = Callable[[Sequence[Delivery], Callable[[], None]], Awaitable[None]]

log = structlog.get_logger(__name__)


class DeliverySender:
    """Sends queued deliveries over each client's link.

    links: by client. changed: set when there may be new deliveries. keyrings: for OpenPGP. lease: no delivery
    starts without it. replication: a standby knows of each delivery before its client does, and of the link's
    state before the delivery counts as done.
    """

    def __init__(
        self,
        links: Mapping[str, Link],
        clients: Mapping[str, Client],
        store: Store,
        changed: asyncio.Event,
        keyrings: ClientKeyrings | None = None,
        *,
        lease: HostLease = NO_LEASE,
    ) -> None:
        self._lease = lease
        self.keyrings = keyrings or ClientKeyrings(clients)
        self.replication = Replication()
        self._links = dict(links)
        self._clients = clients
        self._store = store
        self._changed = changed
        self._more: defaultdict[str, asyncio.Event] = defaultdict(asyncio.Event)
        self._tasks = ClientTasks("deliver", self._serve)
        self._tasks.start(self._links)

    async def release(self, clients: Collection[str]) -> None:
        """Stop delivering to these clients; their queued deliveries stay in the store."""
        await self._tasks.end(clients)

    def set_links(self, links: Mapping[str, Link]) -> None:
        """Deliver over these links from now on, restarting clients that were released."""
        self._links = dict(links)
        self._tasks.start([client for client in links if client not in self._tasks])

    async def run(self) -> None:
        """Deliver until cancelled."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._tasks.run(), name="deliveries")
            while True:
                await self._changed.wait()
                self._changed.clear()
                for more in self._more.values():
                    more.set()

    async def _serve(self, client: str) -> None:
        link, pause = self._links[client], PAUSE_SECONDS_MIN
        collects = link.collection_seconds if isinstance(link, CollectingLink) else None
        send_lot: _SendLot = partial(self._send_each, link)
        if isinstance(link, BatchLink) and not self.keyrings.protects_answers(client):
            send_lot = partial(self._send_batch, link)
        while True:
            await self._lease.wait_until_held()
            self._more[client].clear()
            try:
                batch, again = self._next(client, collects)
            except Exception as error:  # noqa: BLE001 - an alarm is raised
                subject = f"joining the answers to a file of client {client}"
                await self._raise_alarm(subject, "They go out one by one", error)
                batch, again = self._next(client, None)
            if not batch:
                with suppress(TimeoutError):
                    async with asyncio.timeout(again):  # wait_for may lose a cancellation before Python 3.12
                        await self._more[client].wait()
                continue
            await self.replication.wait(client)
            async with self._tasks.unbroken[client]:
                sent = await self._send(send_lot, batch, is_news=pause == PAUSE_SECONDS_MIN)
            pause = PAUSE_SECONDS_MIN if sent else min(2 * pause, PAUSE_SECONDS_MAX)
            if sent < len(batch):
                await asyncio.sleep(pause)

    def _next(
        self, client: str, collects: Callable[[str], float | None] | None
    ) -> tuple[list[OutgoingBundle], float | None]:
        """Return the bundles that are ready, and the seconds until more may be.

        collects: see CollectingLink; None for a link that sends each answer by itself.
        """
        # Use a read connection, so that answers never wait for the writer.
        seconds = collects(client) if collects is not None else None
        if seconds is None:
            return self._store.read(partial(_queued, client=client)), None
        look = partial(collect_ready, client=self._clients[client], seconds=seconds, now=epoch_seconds())
        return self._store.read(look)

    async def _send(self, send_lot: _SendLot, batch: list[OutgoingBundle], *, is_news: bool) -> int:
        """Send bundles in order while the client is reachable; return how many were delivered.

        is_news: whether to log an unreachable client.
        """
        sent: list[tuple[int, OutgoingBundle]] = []
        waiting = iter(batch)

        def taken() -> None:
            sent.append((epoch_microseconds(), next(waiting)))

        try:
            send = through_alliance(send_lot, self._clients, self._store)
            await send([self._marked(going.delivery) for going in batch], taken)
        except ClientUnreachableError as error:
            if is_news or sent:
                log.info(
                    "client is away, its deliveries wait", client=batch[0].delivery.client, reason=str(error)
                )
        except Exception as error:  # noqa: BLE001 - an alarm is raised; other clients must not suffer
            stuck = batch[min(len(sent), len(batch) - 1)].delivery
            subject = f"sending delivery {stuck.id} to client {stuck.client}"
            await self._raise_alarm(subject, "It is tried again, and that client's later answers wait", error)
        finally:
            if sent:
                await asyncio.shield(self._finish(batch[0].delivery.client, sent))
        return len(sent)

    def _marked(self, delivery: Delivery) -> Delivery:
        is_marked = delivery.may_be_known and self.replication.marks_duplicates
        return replace(delivery, is_marked=True) if is_marked else delivery

    async def _finish(self, client: str, sent: list[tuple[int, OutgoingBundle]]) -> None:
        with suppress(OSError):  # the replication raises an alarm
            await self.replication.copy_files(client)
        await self._store.write(partial(_mark, sent=sent))

    async def _send_each(self, link: Link, lot: Sequence[Delivery], taken: Callable[[], None]) -> None:
        """As BatchLink.send_batch, one delivery at a time, each with OpenPGP if the client uses that."""
        for delivery in lot:
            protected = await self.keyrings.protect(delivery)
            self._check_lease()
            await link.send(protected)
            taken()

    async def _send_batch(self, link: BatchLink, lot: Sequence[Delivery], taken: Callable[[], None]) -> None:
        self._check_lease()
        await link.send_batch(lot, taken)

    def _check_lease(self) -> None:
        """Raise ClientUnreachableError without the lease: the host may have been frozen since any await."""
        if not self._lease.is_held:
            raise ClientUnreachableError("this host's lease has lapsed")

    async def _raise_alarm(self, subject: str, consequence: str, error: Exception) -> None:
        raise_if_fatal(error)
        await self._store.write(lambda connection: raise_error_alarm(connection, subject, consequence, error))


def _queued(connection: sqlite3.Connection, client: str) -> list[OutgoingBundle]:
    rows = delivery_table.next_waiting(connection, client, BATCH_MAX)
    return [
        OutgoingBundle((number,), Delivery(name, to, kind, raw, origin, bool(may_be_known)))
        for number, name, to, kind, raw, origin, may_be_known in rows
    ]


def _mark(connection: sqlite3.Connection, sent: list[tuple[int, OutgoingBundle]]) -> None:
    """Mark bundles as delivered. sent: when the link took each, in microseconds since 1970."""
    delivery_table.mark_delivered(
        connection, [(at, number) for at, going in sent for number in going.numbers]
    )
    touch_instructions(connection, (going.delivery.id for _, going in sent))
