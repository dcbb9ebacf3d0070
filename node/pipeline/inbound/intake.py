"""Take a client's bytes to the outbox, or to a rejection in the client's own format.

    stored -> ordered    in the outbox, for the ledger
           -> held       a part whose other parts are still missing, or a message with an unknown code
           -> answered   rejected, or it has nothing for the ledger

Parsing runs outside the writer's thread. Its result is stored in one transaction with the new state, so after
a crash the raw message is simply parsed again.
"""

import asyncio
import hashlib
import sqlite3
from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial

import structlog

from adapters.clock import epoch_microseconds
from adapters.link import Arrival, LargeFile, OversizedInput
from canonical.problems import Problem, Rule, shortened
from node.core.base.lockstep import Steps, run_in_lockstep
from node.core.store import delivery_table, raw_table
from node.core.store.alarms import active_alarms, clear_alarm
from node.core.store.errors import ArchivedDayError
from node.core.store.internal_errors import ALARM_PREFIX, raise_error_alarm, raise_if_fatal
from node.core.store.raw_table import StoredArrival, count_unserved, is_unread, last_raw
from node.core.store.set_aside import list_queued
from node.core.store.store import Store
from node.pipeline.clients.blotter_folder import receive_blotter
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedSubmission,
    get_reference,
)
from node.pipeline.clients.table_answers import extract_values, load_answers
from node.pipeline.clients.table_client import TableClient
from node.pipeline.funds.table import read_revision
from node.pipeline.history.message_state import MessageState
from node.pipeline.history.waiting_messages import list_arrivals
from node.pipeline.inbound import long_arrivals
from node.pipeline.inbound.failed_messages import (
    read_one_by_one,
)
from node.pipeline.inbound.item_records import record_item
from node.pipeline.inbound.large_files import LargeFileLoader
from node.pipeline.inbound.long_arrivals import SliceCursor, find_successors, is_slow_to_parse
from node.pipeline.inbound.low_disk import LowDiskPause
from node.pipeline.inbound.parse_worker import ParsedItems, ReceivedBytes
from node.pipeline.inbound.parse_worker_proxy import ParseWorkerProxy
from node.pipeline.inbound.processor import MessageProcessor
from node.pipeline.inbound.shared_link import route_arrival
from node.pipeline.inbound.stored_sources import ReadItem
from node.pipeline.inbound.turns import GrantCheck, IntakeTurns, Lane, SuspensionCheck, Turn, find_lane
from node.pipeline.inbound.unknown_codes.journal import WaitingJournal, list_unpublished
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.outbox import OwnSubmissionCache
from node.pipeline.publishing.replication import Replication
from node.pipeline.tables.answered_file import FileAnswers, attach_answers

LOOK_SECONDS = 0.5  # polling interval for incomplete multipart messages and waiting ones
RECHECK_SECONDS = 300  # of waiting messages, for old fund records that become readable late
HOLD_SECONDS = 10.0  # until an arrival that needs an archived day's file is tried again
_HELD = "held client/"
WORKED_OFF_LOOK_SECONDS = 0.05
_ParsedBatch = Sequence[tuple[StoredArrival, Sequence[ReadItem]]]


log = structlog.get_logger(__name__)


@dataclass(slots=True)
class _LongArrival:
    raw: StoredArrival
    items: asyncio.Task[Sequence[ReadItem]]
    cursor: SliceCursor | None = None


class MessageIntake:
    """Stores clients' raw messages and processes them in turns. Sets `changed` when it queues anything.

    parser: gives the current parser. accepts: whether there is disk space; if not, input waits. own: caches
    what goes into the outbox. beside: the parser process, if any.
    replication: where it is enabled, a link's call returns only once its input would survive this host.
    """

    def __init__(
        self,
        parser: Callable[[], MessageParser],
        clients: Mapping[str, Client],
        store: Store,
        deliveries: DeliveryRouter,
        *,
        changed: asyncio.Event,
        accepts: Callable[[], bool] = lambda: True,
        own: OwnSubmissionCache | None = None,
        beside: ParseWorkerProxy | None = None,
        awaits_grant: GrantCheck = lambda _connection, _lei: False,
        is_suspended: SuspensionCheck = lambda _connection: False,
    ) -> None:
        self.replication = Replication()
        self._clients = clients
        self._store = store
        self._parser = parser
        self.low_disk = LowDiskPause(accepts)
        self._processor = MessageProcessor(parser, clients, deliveries, own or OwnSubmissionCache())
        self._arrived = asyncio.Event()
        self._is_suspended: SuspensionCheck = lambda store: self.low_disk.is_on or is_suspended(store)
        self._turns = IntakeTurns(clients, awaits_grant, self._is_suspended)
        self._long = dict[Lane, _LongArrival]()
        self._reading = asyncio.Lock()
        self._held = set[str]()  # clients whose next arrival needs an archived day's file
        self._alarmed = set[str]()
        self._changed = changed
        self._beside = beside or ParseWorkerProxy(None, parser, deliveries)
        self._large = LargeFileLoader(store, self._arrived.set)

    async def receive(self, arrival: Arrival) -> None:
        """Store a link's message, and return once the link may acknowledge it. Raises UnroutedError."""
        if (client := self._clients.get(arrival.client)) is not None and client.settings.link.list_sharing():
            await route_arrival(
                arrival, self._clients, self._store, self.store_arrival, self.replication.wait
            )
            return
        await self.store_arrival(arrival)
        if not arrival.is_grouped:  # else the link waits by itself
            await self.replication.wait(arrival.client)

    async def store_arrival(self, arrival: Arrival) -> None:
        """Store a received message durably on this host. A repeated origin is stored once."""
        if (client := self._clients.get(arrival.client)) is not None and client.settings.blotter is not None:
            if arrival.problem is None:
                await asyncio.to_thread(receive_blotter, self._store.path.parent, client.settings, arrival)
                await self.replication.copy_files(client.institution.lei)  # ahead of the acknowledgement
                return
            arrival = replace(arrival, raw=f"{arrival.origin}\n".encode())  # its rows stay out of the store
        if arrival.problem is None:
            answers = dict[str, str]()
            if isinstance(client, TableClient):
                answers = extract_values(self._store.read(partial(load_answers, client=client)))
            arrival = replace(arrival, raw=attach_answers(FileAnswers(answers=answers), arrival.raw))
        digest = hashlib.sha256(arrival.raw).hexdigest()
        now = epoch_microseconds()
        origin = arrival.origin or f"{now}:{digest}"
        if arrival.problem is not None:
            await self._answer_unread(arrival.client, origin, arrival.raw, arrival.problem)
            return
        if arrival.is_named or not self.replication.is_repeated(arrival.client, digest):
            await self._store.write(raw_table.receive_job(arrival.client, origin, now, digest, arrival.raw))
            self._arrived.set()

    async def record_engine_reject(self, client: str, raw: bytes, reject: bytes) -> None:
        """Store a message that a link's engine rejected, and the reject: a later one may correct it."""
        digest, now = hashlib.sha256(raw).hexdigest(), epoch_microseconds()
        arrival = StoredArrival(0, client, digest, raw)
        [items] = (
            await asyncio.to_thread(run_in_lockstep, [self._items(arrival)])
            if client in self._clients
            else [[]]
        )

        def job(connection: sqlite3.Connection) -> None:
            origin = f"engine:{now}:{digest}"
            number = raw_table.insert(connection, client, origin, now, digest, raw, state="answered")
            assert number is not None, "the origin is new: it has the time in it"
            reply = (f"engine-{number}", client, "refusal", "", "refused", digest, reject, now, now)
            delivery_table.insert(connection, reply)
            kept = replace(arrival, id=number)
            for item in self._processor.register.name_alone(
                connection, self._clients.get(client), kept, items
            ):
                if isinstance(item, ParsedSubmission | DirectReply):
                    record_item(connection, kept, item, MessageState.ANSWERED, get_reference(item))
                with self._processor.open_batch():
                    self._processor.doubts.open(connection, self._clients[client]).take_unread(item, number)

        await self._store.write(job)
        self._changed.set()
        await self.replication.wait(client)

    async def reject_oversized(self, oversized: OversizedInput) -> None:
        """Reject a file that is too large to read; it stays in the client's error folder."""
        text = f"{oversized.name} has {oversized.size} bytes, but the limit is {oversized.size_max}: split it"
        if oversized.kept_as:
            text += f"; it is kept as {oversized.kept_as}"
        problem = Problem(field="file", value=shortened(oversized.name), rule=Rule.TOO_LARGE, text=text[:512])
        raw = f"{oversized.origin}\n".encode()
        await self._answer_unread(oversized.client, oversized.origin, raw, problem)

    async def ingest_in_sections(self, large: LargeFile) -> bool:
        """Store a large file in sections, or reject it whole; return False if it must be read whole."""
        client = self._clients[large.client]
        try:
            survey = await asyncio.to_thread(client.survey, large.file)
        except OSError:
            raise
        except Exception as error:  # noqa: BLE001 - an alarm is raised
            subject = f"splitting a large file of client {client.name}"
            alarm = partial(raise_error_alarm, subject=subject, consequence="It is read whole", error=error)
            await self._store.write(alarm)
            return False
        large.check()
        if survey.sections:
            await self._large.take(client, large, survey)
            await self.replication.wait(client.name)
        elif survey.problems:
            await self._answer_unread(
                large.client, large.origin, f"{large.origin}\n".encode(), *survey.problems
            )
        return bool(survey.sections or survey.problems)

    async def _answer_unread(self, client: str, origin: str, raw: bytes, *problems: Problem) -> None:
        digest, now = hashlib.sha256(raw).hexdigest(), epoch_microseconds()
        # The same bytes may also arrive properly signed: that message must not share a state with this one.
        source = hashlib.sha256(f"unread:{digest}".encode()).hexdigest()
        item = self._parser().reject_unread(self._clients[client], source, *problems)

        def job(connection: sqlite3.Connection) -> None:
            if raw_table.find(connection, client, origin) is not None:
                return  # it was accepted before a crash, and before a key expired or was replaced
            number = raw_table.insert(
                connection, client, f"unread:{origin}", now, digest, raw, state="answered"
            )
            if number is not None:
                self._processor.answer_unread(connection, StoredArrival(number, client, digest, raw), item)

        await self._store.write(job)
        self._changed.set()
        await self.replication.wait(client)

    async def run(self) -> None:
        """Process stored messages until cancelled."""
        await self._large.clear_progress()  # links redeliver half-read files
        alarms = self._store.read(lambda store: active_alarms(store, f"{ALARM_PREFIX}{_HELD}"))
        self._alarmed |= {one.key.removeprefix(f"{ALARM_PREFIX}{_HELD}") for one in alarms}
        for client, count in await self._store.write(partial(count_unserved, clients=list(self._clients))):
            log.warning("messages_wait_for_unserved_client", client=client, count=count)
        try:
            await self._take_turns()
        finally:
            while self._long:
                self._long.popitem()[1].items.cancel()

    async def _take_turns(self) -> None:
        while True:
            self._arrived.clear()
            async with self._reading:
                is_done = not await self._work_off()
            if is_done:
                with suppress(TimeoutError):
                    async with asyncio.timeout(LOOK_SECONDS if self._turns.is_waiting else None):
                        await self._arrived.wait()

    def note_published(self) -> None:
        """Wake the processing loop if messages wait for room in the outbox."""
        if self._turns.is_waiting:
            self._arrived.set()

    def wake(self) -> None:
        """Wake the processing loop to check for stored messages."""
        self._arrived.set()

    async def watch_parts(self) -> None:
        """Report missing parts of multi-message trades to their clients, until cancelled."""
        while True:
            await self._store.rest(LOOK_SECONDS)
            if self._store.read(self._is_suspended):  # the missing parts may be among the unread messages
                continue
            async with self._reading:
                if await self._write_with_records(self._processor.process_overdue_parts):
                    self._changed.set()

    def set_journal(self, journal: WaitingJournal) -> None:
        """Have waiting messages recorded on the ledger."""
        self._processor.gate.journal = journal

    async def watch_waiting(self, caught_up: asyncio.Event) -> None:
        """Resume waiting messages when reference data changes or their deadline passes, until cancelled."""
        while True:
            await caught_up.wait()  # the ledger may show that a lost host has ended their wait
            async with self._reading:
                is_busy = not self._store.read(self._is_suspended) and await self._resume_waiting()
            await self._store.rest(0 if is_busy else LOOK_SECONDS)

    async def _resume_waiting(self) -> bool:
        """Check one batch of arrivals with waiting messages; return whether any was due."""
        gate, arrivals = self._processor.gate, self._store.read(list_arrivals)
        if not arrivals:
            gate.checked = {}
            return False
        parser, now = self._parser(), epoch_microseconds()  # new securities or acts give a new parser
        period = now // (RECHECK_SECONDS * 1_000_000)
        revision = (parser, self._store.read(read_revision), period)
        states = {
            raw: (revision, client, deadline <= now)
            for raw, name, lei, deadline in arrivals
            if (client := self._clients.get(name))
            and client.institution.lei == lei
            and name not in self._held
        }
        gate.checked = {raw: state for raw, state in gate.checked.items() if raw in states}
        unsafe = self._store.read(list_unpublished) if len(gate.checked) < len(states) else set[str]()
        early = {raw for raw, _, lei, _ in arrivals if lei in unsafe and raw not in gate.checked}
        if not (due := [raw for raw in states if gate.checked.get(raw) != states[raw] and raw not in early]):
            return False
        batch = self._store.read(partial(raw_table.load_batch, raws=due))
        gate.checked |= {raw.id: states[raw.id] for raw in batch}
        read = await asyncio.to_thread(self._read, batch, [None] * len(batch))
        await self._process(self._resume_batch, read)
        return True

    def _resume_batch(
        self, connection: sqlite3.Connection, read: _ParsedBatch, *, isolate: bool = False
    ) -> None:
        """Resume the arrivals, except those whose day was destroyed while they were parsed."""
        waiting = {raw for raw, *_ in list_arrivals(connection)}
        self._processor.resume_batch(
            connection, [one for one in read if one[0].id in waiting], isolate=isolate
        )

    async def finish_retries(self) -> None:
        """Process the messages queued for a retry, and have waiting parts checked again."""
        async with self._reading:
            self._processor.reset_overdue()
            while any(self._is_read(item.client) for item in self._store.read(list_queued)):
                if not await self._work_off():
                    if not self._turns.is_waiting and not self._long:
                        return
                    await asyncio.sleep(WORKED_OFF_LOOK_SECONDS)

    def _is_read(self, client: str) -> bool:
        return client in self._clients and client not in self._turns.on_hold

    async def drain(self, clients: Collection[str]) -> None:
        """Wait until everything that these clients have sent so far is processed, or must stay unread."""
        last = self._store.read(last_raw)
        for client in clients:
            is_behind = partial(is_unread, client=client, last=last)
            while client not in self._turns.on_hold and self._store.read(is_behind):  # noqa: ASYNC110 - only the store knows
                await asyncio.sleep(WORKED_OFF_LOOK_SECONDS)
            await self._large.clear_progress(client)

    @asynccontextmanager
    async def pause(self) -> AsyncIterator[None]:
        """Pause processing within the context, so that clients can be changed or messages retried.

        Long arrivals are finished first: all messages of a file are read by the same settings.
        """
        async with self._reading:
            while self._long:
                await self._store_slice(next(iter(self._long)), Turn([], [], 1))
            yield
        self._arrived.set()

    async def _work_off(self) -> bool:
        """Give each lane that is ready one turn; return whether anything was done."""
        clients = [name for name in self._clients if name not in self._held]
        turn = await self._store.write(partial(self._turns.next_turn, clients=clients, begun=set(self._long)))
        if turn.batch:
            await self._begin_batch(turn.batch)
        parsed = [lane for lane in turn.continued if self._long[lane].items.done()]
        for lane in parsed:
            await self._store_slice(lane, turn)
        return bool(turn.batch or parsed)

    async def _begin_batch(self, batch: list[StoredArrival]) -> None:
        """Process each lane's arrivals up to its first long one, which goes on in later turns."""
        retried = {one.client for one in self._store.read(list_queued)}  # a retry concerns a few messages
        quick = [
            raw
            for raw in batch
            if raw.client in retried or not is_slow_to_parse(self._clients[raw.client], raw)
        ]
        beside = await self._beside.read([ReceivedBytes(raw.client, raw.digest, raw.raw) for raw in quick])
        parsed = {raw.id: items for raw, items in await asyncio.to_thread(self._read, quick, beside)}
        whole, long = list[tuple[StoredArrival, Sequence[ReadItem]]](), dict[Lane, StoredArrival]()
        for raw in batch:
            if (lane := find_lane(self._clients[raw.client])) not in long:
                items = parsed.get(raw.id)
                if items is not None and (len(items) <= long_arrivals.WHOLE_MAX or raw.client in retried):
                    whole.append((raw, items))
                else:
                    long[lane] = raw
        if whole:
            await self._process(self._processor.process_batch, whole)
        for lane, raw in long.items():
            if raw.client not in self._held:
                self._long[lane] = _LongArrival(
                    raw, asyncio.create_task(self._parse(raw, parsed.get(raw.id)))
                )
                self._long[lane].items.add_done_callback(lambda _: self._arrived.set())

    async def _parse(self, raw: StoredArrival, parsed: Sequence[ReadItem] | None) -> Sequence[ReadItem]:
        return parsed or (await asyncio.to_thread(self._read, [raw], [None]))[0][1]

    async def _store_slice(self, lane: Lane, turn: Turn) -> None:
        arrival = self._long[lane]
        raw, items = arrival.raw, await asyncio.shield(arrival.items)
        if (cursor := arrival.cursor) is None:
            successors = await asyncio.to_thread(find_successors, self._clients[raw.client], items)
            begin = partial(SliceCursor, raw=raw, items=items, successors=successors)
            cursor = arrival.cursor = await self._store.write(begin)
        size = turn.size_slice(lane, len(raw.raw) // max(1, len(items)))
        del self._long[lane]  # if this is interrupted, only the store knows what was committed
        await self._process(partial(self._processor.process_slice, cursor=cursor, size=size), [(raw, items)])
        if raw.client not in self._held and not cursor.is_at_end:
            cursor.advance()
            self._long[lane] = arrival

    async def _process(self, job: Callable[..., None], read: _ParsedBatch) -> None:
        try:
            await self._write_with_records(partial(job, read=read))
        except Exception as error:  # noqa: BLE001 - retried one by one below
            raise_if_fatal(error)
            await self._process_separately(job, read)
        self._changed.set()
        if self._alarmed:
            await self._clear_hold_alarms({raw.client for raw, _ in read} - self._held)

    async def _process_separately(self, job: Callable[..., None], read: _ParsedBatch) -> None:
        """Set aside the messages that fail; hold a client if even that needs an archived day's file."""
        with suppress(ArchivedDayError):
            await self._write_with_records(partial(job, read=read, isolate=True))
            return
        for raw, items in read:
            if raw.client not in self._held:
                try:
                    await self._write_with_records(partial(job, read=[(raw, items)], isolate=True))
                except ArchivedDayError as error:
                    await self._hold(raw, error)

    async def _hold(self, raw: StoredArrival, error: ArchivedDayError) -> None:
        def release() -> None:
            self._held.discard(raw.client)
            self._arrived.set()

        self._held.add(raw.client)
        self._alarmed.add(raw.client)
        asyncio.get_running_loop().call_later(HOLD_SECONDS, release)
        subject = f"processing raw:{raw.id} of client {raw.client}"
        consequence = "That client's messages wait in order; other clients are not affected"
        key = f"{_HELD}{raw.client}"
        await self._store.write(lambda store: raise_error_alarm(store, subject, consequence, error, key))

    async def _clear_hold_alarms(self, clients: set[str]) -> None:
        for client in clients & self._alarmed:
            self._alarmed.discard(client)
            await self._store.write(partial(clear_alarm, key=f"{ALARM_PREFIX}{_HELD}{client}"))

    async def _write_with_records(self, job: Callable[[sqlite3.Connection], bool | None]) -> bool | None:
        """Run a job that may queue submissions, with its records for the standby right behind them."""

        def run(connection: sqlite3.Connection) -> bool | None:
            result = job(connection)
            self.replication.queue_changes(connection)
            return result

        return await self._store.write(run)

    def _read(
        self, batch: list[StoredArrival], beside: Sequence[ParsedItems | None]
    ) -> list[tuple[StoredArrival, Sequence[ReadItem]]]:
        """Parse a batch of arrivals. beside: the items that the parse worker has already parsed."""
        unread = (raw for raw, items in zip(batch, beside, strict=True) if items is None)
        here = iter(run_in_lockstep(map(self._items, unread)))
        return [
            (raw, next(here) if items is None else items) for raw, items in zip(batch, beside, strict=True)
        ]

    def _items(self, raw: StoredArrival) -> Steps[Sequence[ReadItem]]:
        """Read the messages of an arrival. An exception affects only the message that causes it."""
        client = self._clients[raw.client]
        with suppress(Exception):  # it recurs below
            return (yield from self._parser().steps(client, raw.digest, raw.raw))
        return list(read_one_by_one(self._parser(), client, raw))
