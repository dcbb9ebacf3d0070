"""Send queued deliveries to clients, in order per client, until each link has accepted them durably.

Results wait while another node has signed a different ledger. An unreachable client's deliveries wait without
blocking others. Every attempt ends as delivered, not sent or in doubt: node.pipeline.outbound.attempt has the
rules for repeating it. A custodian's instructions are checked as they leave, and may pass one another:
node.pipeline.outbound.custodian_queue.
"""

import asyncio
import sqlite3
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

import structlog

from adapters.client_tasks import ClientTasks
from adapters.clock import epoch_microseconds, epoch_seconds, monotonic
from adapters.link import (
    BatchLink,
    ClientUnreachableError,
    CollectingLink,
    Delivery,
    DeliveryCollectedError,
    DeliveryInDoubtError,
    DeliveryUnfinishedError,
    Link,
    PollingLink,
    implements,
)
from node.core.store import attempt_table, delivery_table
from node.core.store.attempt_table import AttemptState
from node.core.store.internal_errors import raise_error_alarm, raise_if_fatal
from node.core.store.store import Store
from node.pipeline.clients.client import Client
from node.pipeline.clients.keyrings import ClientKeyrings
from node.pipeline.outbound.answer_files import OutgoingBundle, collect_ready
from node.pipeline.outbound.attempt import SendAttempt, SendPlan, plan_attempts, record_delivered
from node.pipeline.outbound.custodian_queue import CustodianQueue, InstructionReview
from node.pipeline.publishing.lease import NO_LEASE, HostLease
from node.pipeline.publishing.replication import Replication

BATCH_MAX = 64
CHECK_SECONDS = 0.02  # for which the check of a batch of instructions counts, whatever the node reads
PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX = 0.1, 5.0
FIRST_POLL_SECONDS_MAX = 120.0  # a share that hangs must not stop the firm's instructions for good

log = structlog.get_logger(__name__)


@dataclass(slots=True)
class _Progress:
    """How far a batch has come. taken: when the link took each of its first deliveries, in microseconds.

    exposed: how many of its first deliveries may have arrived. state: of those that were not taken.
    is_cut_short: the rest must be checked again before it leaves.
    """

    batch: Sequence[SendAttempt]
    taken: list[int] = field(default_factory=list)
    exposed: int = 0
    state: AttemptState = AttemptState.IN_DOUBT
    is_cut_short: bool = False

    @property
    def has_failed(self) -> bool:
        """Whether the link has not taken an attempt that was made."""
        return len(self.taken) < len(self.batch) and not self.is_cut_short

    @property
    def current(self) -> SendAttempt:
        """The first attempt that the link has not taken, or else the last."""
        return self.batch[min(len(self.taken), len(self.batch) - 1)]

    def take(self) -> None:
        """Note that the link has taken the next delivery."""
        self.taken.append(epoch_microseconds())

    def record_start(self, connection: sqlite3.Connection, queue: CustodianQueue | None) -> None:
        """Record the whole batch as possibly sent, less what a custodian's queue keeps back."""
        if queue is not None:
            self.batch = queue.select(connection, self.batch)
        for attempt in self.batch:
            attempt.record_start(connection)

    def record_failures(self, connection: sqlite3.Connection) -> None:
        """Record each attempt that was not taken as in doubt or not sent."""
        for index in range(len(self.taken), len(self.batch)):
            if index < self.exposed:
                self.batch[index].record_copy(connection, self.state)
            else:
                self.batch[index].record_not_sent(connection)

    def record_taken(self, connection: sqlite3.Connection) -> None:
        """Record the deliveries that the link has taken."""
        taken = zip(self.taken, self.batch, strict=False)
        record_delivered(connection, [(at, row) for at, attempt in taken for row in attempt.rows])


class DeliverySender:
    """Sends queued deliveries over each client's link.

    links: by client. changed: set when there may be new deliveries. keyrings: for OpenPGP. lease: no delivery
    starts without it. replication: a standby knows of each delivery before its client does, and of the link's
    state before the delivery counts as done. caught_up: custodians wait for it, as the ledger may show that a
    queued message is answered or cancelled. review: checks their instructions. on_review: called after a
    check has kept some back, since it may have queued records for the ledger.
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
        review: InstructionReview | None = None,
        on_review: Callable[[], None] = lambda: None,
    ) -> None:
        self._lease = lease
        self._review, self._on_review = review, on_review
        self.keyrings = keyrings or ClientKeyrings(clients)
        self.replication = Replication()
        self.caught_up: asyncio.Event | None = None
        self._links = dict(links)
        self._clients = clients
        self._store = store
        self._changed = changed
        self._more: defaultdict[str, asyncio.Event] = defaultdict(asyncio.Event)
        self._unfinished: dict[str, list[str]] = {}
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
        collects = link.collection_seconds if implements(link, CollectingLink) else None
        self._unfinished.pop(client, None)  # its link may have other settings now
        queue, size = await self._open_queue(client), BATCH_MAX
        while True:
            await self._lease.wait_until_held()
            self._more[client].clear()
            if queue is not None:
                self._store.read(queue.resume)
            try:
                plan, again = self._next(client, collects, queue)
            except Exception as error:  # noqa: BLE001 - an alarm is raised
                subject = f"joining the answers to a file of client {client}"
                await self._raise_alarm(subject, "The answers are sent one by one", error)
                plan, again = self._next(client, None, queue)
            if await self._take_out(plan, size):
                continue
            if not (batch := plan.batch[:size]):
                with suppress(TimeoutError):
                    async with asyncio.timeout(again):  # wait_for may lose a cancellation before Python 3.12
                        await self._more[client].wait()
                continue
            await self.replication.wait(client)
            async with self._tasks.unbroken[client]:
                progress = await self._send(link, batch, queue, is_news=pause == PAUSE_SECONDS_MIN)
            if progress.taken:
                # A slow link takes few instructions between two changes, and more would be checked in vain.
                size = len(progress.taken) if progress.is_cut_short else min(2 * size, BATCH_MAX)
                pause = PAUSE_SECONDS_MIN
            elif progress.has_failed:
                pause = min(2 * pause, PAUSE_SECONDS_MAX)
            if progress.has_failed:
                # Each attempt may have arrived until it has failed, so only one instruction tries the link.
                if queue is not None:
                    queue.note_failure()
                    size = 1
                await asyncio.sleep(pause)

    async def _take_out(self, plan: SendPlan, size: int) -> bool:
        """Take out of the queue what needs no copy, a person, or its trade; return whether there was any."""
        if plan.answered or plan.to_hold:
            await self._store.write(partial(_resolve, plan=plan))
            return True
        batch = plan.batch[:size]
        is_checked = any(one.is_copy and one.client.settings.drop_copy == "agreed" for one in batch)
        if self._review is None or not is_checked:
            return False
        try:
            return await self._store.write(partial(self._review.keep_copies, batch=batch))
        except Exception as error:  # noqa: BLE001 - an alarm is raised; other clients must not suffer
            subject = f"checking the copies for client {batch[0].client.name}"
            await self._raise_alarm(subject, "They stay queued, and are checked again", error)
            await asyncio.sleep(PAUSE_SECONDS_MAX)
            return True

    async def _open_queue(self, client: str) -> CustodianQueue | None:
        """Return a custodian's queue, once the ledger and the waiting files are read; else None."""
        served = self._clients[client]
        if not served.settings.instructions:
            return None
        if interrupted := self._store.read(partial(attempt_table.list_interrupted, client=client)):
            doubtful = [one._replace(state=AttemptState.IN_DOUBT) for one in interrupted]
            await self._store.write(partial(attempt_table.save, deliveries=doubtful))
        if self.caught_up is not None:
            await self.caught_up.wait()
        if self._review is None:
            return None
        await self._wait_for_files(self._review.list_senders(served.institution.lei))
        return CustodianQueue(client, served.institution.lei, self._review)

    async def _wait_for_files(self, senders: Collection[str]) -> None:
        """Wait for the files that came while the node was stopped. One may cancel a queued instruction."""
        end = monotonic() + FIRST_POLL_SECONDS_MAX
        for name in senders:
            while implements(link := self._links.get(name), PollingLink) and not link.has_polled(name):
                if monotonic() > end:
                    log.warning("instructions_leave_before_files", client=name)
                    return
                await asyncio.sleep(CHECK_SECONDS)

    def _next(
        self, client: str, collects: Callable[[str], float | None] | None, queue: CustodianQueue | None
    ) -> tuple[SendPlan, float | None]:
        """Plan the deliveries that are ready, and the seconds until more may be.

        collects: see CollectingLink; None for a link that sends each answer by itself.
        """
        served, read = self._clients[client], self._store.read
        seconds = collects(client) if collects is not None else None
        after, pause = (queue.after, queue.find_pause()) if queue is not None else (0, None)
        if not read(partial(delivery_table.has_undelivered, client=client)):
            return SendPlan((), (), ()), pause
        if seconds is None:
            bundles, again = read(partial(_queued, client=client, after=after)), None
        else:
            collect = partial(collect_ready, client=served, seconds=seconds, now=epoch_seconds(), after=after)
            bundles, again = read(collect)
        unfinished = self._unfinished.get(client, ())
        plan = read(partial(plan_attempts, client=served, bundles=bundles, unfinished=unfinished))
        soonest = min((one for one in (again, pause) if one is not None), default=None)
        return plan, PAUSE_SECONDS_MIN if bundles else soonest

    async def _send(
        self, link: Link, batch: Sequence[SendAttempt], queue: CustodianQueue | None, *, is_news: bool
    ) -> _Progress:
        """Send a batch in order until an attempt fails.

        is_news: whether to log an unreachable client.
        """
        progress, client = _Progress(batch), batch[0].client
        # A session's store does not say whether an instruction can still be withdrawn.
        is_recorded = not client.settings.link.has_session_store or queue is not None
        try:
            if is_recorded:
                await self._store.write(partial(progress.record_start, queue=queue))
            if queue is not None and queue.has_kept_back:
                self._on_review()
            if progress.batch:
                await self._hand_over(link, progress)
                self._unfinished.pop(client.name, None)
        except DeliveryInDoubtError as error:
            self._note_doubt(progress, error)
        except ClientUnreachableError as error:
            progress.exposed = 0
            if is_news or progress.taken:
                log.info("deliveries_waiting_for_client", client=client.name, reason=str(error))
        except Exception as error:  # noqa: BLE001 - an alarm is raised; other clients must not suffer
            subject = f"sending delivery {progress.current.delivery.id} to client {client.name}"
            await self._raise_alarm(
                subject, "The delivery is retried, and that client's later answers wait", error
            )
            if not any(attempt.is_instruction for attempt in batch):
                progress.exposed = 0  # a bug must not use up the copies of one answer after another
        finally:
            await asyncio.shield(self._finish(client.name, progress, is_recorded=is_recorded))
        return progress

    async def _hand_over(self, link: Link, progress: _Progress) -> None:
        """Give the link a batch: at once, or one by one and with OpenPGP if the client uses that."""
        deliveries = [attempt.encode() for attempt in progress.batch]
        if implements(link, BatchLink) and not self.keyrings.protects_answers(deliveries[0].client):
            await link.send_batch(deliveries, progress.take, partial(self._begin, progress))
            return
        checked_until = monotonic() + CHECK_SECONDS
        for attempt, delivery in zip(progress.batch, deliveries, strict=True):
            # The node may have read a cancellation while the link took the earlier ones.
            is_stale = monotonic() > checked_until and self._more[delivery.client].is_set()
            if is_stale and progress.taken and attempt.rows[0].is_new:
                progress.is_cut_short = True
                return
            protected = await self.keyrings.protect(delivery)
            self._begin(progress, 1)
            await link.send(protected)
            progress.take()

    def _note_doubt(self, progress: _Progress, error: DeliveryInDoubtError) -> None:
        attempt, delivery = progress.current, progress.current.delivery
        if not delivery.resumes:
            log.warning("delivery_in_doubt", client=delivery.client, id=delivery.id, reason=str(error))
        self._unfinished.pop(delivery.client, None)
        if isinstance(error, DeliveryUnfinishedError):
            self._unfinished[delivery.client] = [row.id for row in attempt.rows]
        elif isinstance(error, DeliveryCollectedError) and attempt.is_instruction:
            progress.state = AttemptState.HELD
        elif isinstance(error, DeliveryCollectedError):
            progress.take()  # the link raises an alarm

    async def _finish(self, client: str, progress: _Progress, *, is_recorded: bool) -> None:
        if progress.taken:
            with suppress(OSError):  # the replication raises an alarm
                await self.replication.copy_files(client)
            await self._store.write(progress.record_taken)
        if is_recorded and len(progress.taken) < len(progress.batch):
            await self._store.write(progress.record_failures)

    def _begin(self, progress: _Progress, count: int) -> None:
        """Count deliveries that leave now. They need the lease: the host may have been frozen meanwhile."""
        if not self._lease.is_held:
            raise ClientUnreachableError("this host's lease has expired")
        progress.exposed += count

    async def _raise_alarm(self, subject: str, consequence: str, error: Exception) -> None:
        raise_if_fatal(error)
        await self._store.write(lambda connection: raise_error_alarm(connection, subject, consequence, error))


def _queued(connection: sqlite3.Connection, client: str, after: int) -> list[OutgoingBundle]:
    rows = delivery_table.next_waiting(connection, client, BATCH_MAX, after)
    return [OutgoingBundle((number,), Delivery(*columns)) for number, *columns in rows]


def _resolve(connection: sqlite3.Connection, plan: SendPlan) -> None:
    """Hold the doubtful deliveries that need a person, and close those that a custodian has answered."""
    attempt_table.save(connection, plan.to_hold)
    record_delivered(connection, [(epoch_microseconds(), row) for row in plan.answered])
