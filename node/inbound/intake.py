"""From a client's bytes to sealed entries in the outbox, or to a refusal in the client's own format.

    stored -> ordered    in the outbox; the ledger orders it
           -> held       a part of a message whose other parts are still missing
           -> answered   refused, or it says nothing for the ledger

What is read is worked out beside the writer's thread, then stored in one transaction with its state: a crash
leaves the raw message as it was, and it is read again.
"""

import asyncio
import hashlib
import sqlite3
import time
from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager, closing
from dataclasses import replace
from functools import partial

import structlog

from adapters.crash_report import place_of
from adapters.link import Arrival, LargeFile, Oversized
from adapters.mapping.mapping import Read
from canonical.problems import Problem, Rule, shortened
from node.base.in_step import Steps, in_step
from node.clients.client import Client
from node.clients.parsing import (
    FromCustodian,
    Item,
    Parser,
    Ready,
    UnresolvedMessage,
    reference_of,
    refuse_custodian,
    refuse_valid_message,
)
from node.clients.refusals import DirectReply, refusal
from node.history.fate import NOTHING, Fate, known_of, note
from node.inbound.gathering import CancellationRequest, Gathering, PartOutcome
from node.inbound.large_files import LargeFiles
from node.inbound.multipart import ANSWERED, HELD, is_held, release
from node.inbound.plain import Plain
from node.inbound.reader import Arrived, Said
from node.inbound.reading_beside import ReadingBeside
from node.inbound.steps.correction import cancel_recorded
from node.inbound.steps.counterparty import counterparty_of, naming_what_is_unknown, unknown_reference
from node.inbound.steps.rewrites import Sent, meaning
from node.inbound.stored import StoredArrival, is_unread, last_raw, next_messages, unserved
from node.outbound.deliveries import Deliveries
from node.publishing.outbox import OwnSubmissions, queue_submission
from node.settlement.answers import take_answer
from node.settlement.standing_details import has_book
from node.store.store import OneStatement, Store

LOOK_SECONDS = 0.5  # between looks at messages that wait for others
WORKED_OFF_LOOK_SECONDS = 0.05

_NODE_FAULT = Problem(
    field="message",
    rule=Rule.UNSUPPORTED,
    text="an error at the service provider, which has kept the message: ask it to process it again",
)

_NO_ROOM = Problem(
    field="message",
    rule=Rule.UNAVAILABLE,
    text="the service provider has no room now: send it again later, or through another service provider",
)

_ARRIVED = (
    "INSERT INTO raw (client, origin, received, digest, bytes, state)"
    " VALUES (?, ?, ?, ?, ?, 'stored') ON CONFLICT (client, origin) DO UPDATE"
    " SET digest = excluded.digest, bytes = excluded.bytes, state = 'stored'"
    # Its bytes were lost: what of it is on the ledger is not said again.
    " WHERE raw.state = 'ordered' AND raw.digest = ? AND excluded.digest <> ?"
)

log = structlog.get_logger(__name__)


class Inbound:
    """Takes arrivals and works them off in order. Sets `changed` when outbox or deliveries have grown.

    parser: gives one by the master data as it is now. accepts: whether there is room for what arrives; where
    not, it is refused, so that its sender can turn to another SP. own: is given what goes into the outbox.
    beside: reads in another process, if there is one.
    """

    def __init__(
        self,
        parser: Callable[[], Parser],
        clients: Mapping[str, Client],
        store: Store,
        deliveries: Deliveries,
        *,
        changed: asyncio.Event,
        accepts: Callable[[], bool] = lambda: True,
        own: OwnSubmissions | None = None,
        beside: ReadingBeside | None = None,
    ) -> None:
        self._clients = clients
        self._store = store
        self._deliveries = deliveries
        self._parser = parser
        self._gathering = Gathering(parser)
        self._arrived = asyncio.Event()
        self._reading = asyncio.Lock()
        self._changed = changed
        self._accepts = accepts
        self._own = own or OwnSubmissions()
        self._beside = beside or ReadingBeside(None, parser, deliveries)
        self._large = LargeFiles(store, accepts, self._arrived.set)

    async def receive(self, arrival: Arrival) -> None:
        """Store an arrival; on disk when this returns. The same origin again is not stored twice."""
        digest = hashlib.sha256(arrival.raw).hexdigest()
        now = time.time_ns() // 1000
        values = (arrival.client, arrival.origin or f"{now}:{digest}", now, digest, arrival.raw)
        await self._store.write(OneStatement(_ARRIVED, (*values, NOTHING, NOTHING)))
        self._arrived.set()

    async def refused_by_engine(self, client: str, raw: bytes, reject: bytes) -> None:
        """Keep a message that a link's own engine has refused, with its answer: another may correct it."""
        digest, now = hashlib.sha256(raw).hexdigest(), time.time_ns() // 1000
        arrival = StoredArrival(0, client, digest, raw)
        [items] = (
            await asyncio.to_thread(in_step, [self._items(arrival)]) if client in self._clients else [[]]
        )

        def job(connection: sqlite3.Connection) -> None:
            cursor = connection.execute(
                "INSERT INTO raw (client, origin, received, digest, bytes, state)"
                " VALUES (?, ?, ?, ?, ?, 'answered')",
                (client, f"engine:{now}:{digest}", now, digest, raw),
            )
            connection.execute(
                "INSERT INTO delivery (id, client, kind, outcome, status, source, bytes, queued, delivered)"
                " VALUES (?, ?, 'refusal', '', 'refused', ?, ?, ?, ?)",
                (f"engine-{cursor.lastrowid}", client, digest, reject, now, now),
            )
            assert cursor.lastrowid is not None
            kept = replace(arrival, id=cursor.lastrowid)
            for item in items:
                if isinstance(item, Ready | DirectReply):
                    _note(connection, kept, item, Fate.ANSWERED, reference_of(item))

        await self._store.write(job)

    async def refused_unread(self, oversized: Oversized) -> None:
        """Answer a file that is too large to be read; it lies in the client's error folder."""
        text = f"{oversized.name} has {oversized.size} bytes, but the limit is {oversized.size_max}: split it"
        if oversized.kept_as:
            text += f"; it is kept as {oversized.kept_as}"
        problem = Problem(field="file", value=shortened(oversized.name), rule=Rule.TOO_LARGE, text=text[:512])
        raw = f"{oversized.origin}\n".encode()
        await self._answer_unread(oversized.client, oversized.origin, raw, problem)

    async def taken_in_sections(self, large: LargeFile) -> bool:
        """See Refusals: a file of very many rows. One that is wrong as a whole is answered at once."""
        client = self._clients[large.client]
        survey = await asyncio.to_thread(client.survey, large.file)
        large.check()
        if survey.sections:
            await self._large.take(client, large, survey)
        elif survey.problems:
            await self._answer_unread(
                large.client, large.origin, f"{large.origin}\n".encode(), *survey.problems
            )
        return bool(survey.sections or survey.problems)

    async def _answer_unread(self, client: str, origin: str, raw: bytes, *problems: Problem) -> None:
        digest, now = hashlib.sha256(raw).hexdigest(), time.time_ns() // 1000
        item = self._parser().unread(self._clients[client], digest, *problems)

        def job(connection: sqlite3.Connection) -> None:
            cursor = connection.execute(
                "INSERT INTO raw (client, origin, received, digest, bytes, state)"
                " VALUES (?, ?, ?, ?, ?, 'answered') ON CONFLICT (client, origin) DO NOTHING",
                (client, f"unread:{origin}", now, digest, raw),
            )
            if cursor.rowcount:
                assert cursor.lastrowid is not None
                self._keep_item(connection, StoredArrival(cursor.lastrowid, client, digest, raw), 0, item)

        await self._store.write(job)
        self._changed.set()

    async def run(self) -> None:
        """Work off what is stored until cancelled."""
        await self._large.forget()  # links hand over again what was being read
        for client, count in await self._store.write(partial(unserved, clients=list(self._clients))):
            log.warning(
                "stored messages wait for a client that is not served now", client=client, count=count
            )
        while True:
            self._arrived.clear()
            async with self._reading:
                is_done = not await self._work_off()
            if is_done:
                await self._arrived.wait()

    def look(self) -> None:
        """See whether there is anything stored to be read."""
        self._arrived.set()

    async def watch_parts(self) -> None:
        """Tell clients what is missing of trades that come as several messages, until cancelled."""
        while True:
            await asyncio.sleep(LOOK_SECONDS)
            async with self._reading:
                if await self._store.write(self._look_at_parts):
                    self._changed.set()

    def _look_at_parts(self, connection: sqlite3.Connection) -> bool:
        with closing(self._gathering):
            overdue = list(self._gathering.overdue(connection, self._clients, time.time_ns() // 1000))
            for client, taken in overdue:
                self._keep_taken(connection, StoredArrival(taken.raw, client.name, "", b""), [taken])
            return bool(overdue)

    async def worked_off(self, clients: Collection[str]) -> None:
        """Return when all is read that these clients have sent until now."""
        last = self._store.read(last_raw)
        for client in clients:
            while self._store.read(partial(is_unread, client=client, last=last)):  # noqa: ASYNC110 - only the store knows
                await asyncio.sleep(WORKED_OFF_LOOK_SECONDS)
            await self._large.forget(client)

    @asynccontextmanager
    async def at_rest(self) -> AsyncIterator[None]:
        """While entered, nothing is being read, so that clients can be exchanged."""
        async with self._reading:
            yield
        self._arrived.set()

    async def _work_off(self) -> bool:
        """Read some of what is stored; whether there was any."""
        batch = await self._store.write(partial(next_messages, clients=list(self._clients)))
        if batch:
            sent = [Arrived(raw.client, raw.digest, raw.raw) for raw in batch]
            read = await asyncio.to_thread(self._read, batch, await self._beside.read(sent))
            await self._store.write(partial(self._keep, read=read))
            self._changed.set()
        return bool(batch)

    def _read(
        self, batch: list[StoredArrival], beside: Sequence[Said | None]
    ) -> list[tuple[StoredArrival, Said]]:
        """What messages say. beside: what is read already."""
        unread = (raw for raw, items in zip(batch, beside, strict=True) if items is None)
        here = iter(in_step(map(self._items, unread)))
        return [
            (raw, next(here) if items is None else items) for raw, items in zip(batch, beside, strict=True)
        ]

    def _items(self, raw: StoredArrival) -> Steps[list[Item]]:
        """What a message says. A fault of this node in reading it does not hold up the others."""
        client = self._clients[raw.client]
        try:
            return (yield from self._parser().steps(client, raw.digest, raw.raw))
        except Exception as error:  # noqa: BLE001 whatever it is, one client's bytes must not stop all clients
            # Its text is left out: it may quote the message.
            where = place_of(error)
            log.error("a message could not be read", raw=raw.id, error=type(error).__name__, where=where)  # noqa: TRY400 the same reason
            return [self._parser().unread(client, raw.digest, _NODE_FAULT)]

    def _keep(self, connection: sqlite3.Connection, read: list[tuple[StoredArrival, Said]]) -> None:
        with closing(self._gathering):
            known = known_of(connection, [raw.id for raw, _ in read])
            unknown = {raw.id: _unknown_in(items, known.get(raw.id, ())) for raw, items in read}
            for raw, items in read:
                new = unknown[raw.id]
                states = {self._keep_item(connection, raw, number, item) for number, item in new}
                if len(new) < len(items):
                    states.add("ordered")  # as it was before a part of it was lost
                state = (
                    "ordered" if "ordered" in states else HELD if is_held(connection, raw.id) else ANSWERED
                )
                connection.execute("UPDATE raw SET state = ? WHERE id = ?", (state, raw.id))
            for raw, _ in read:
                arrived = [
                    PartOutcome(raw.id, n, one) for n, one in unknown[raw.id] if not isinstance(one, Plain)
                ]
                if told := list(self._gathering.review(connection, self._clients[raw.client], arrived)):
                    self._keep_taken(connection, raw, told)
            release(connection, ANSWERED)

    def _keep_item(
        self, connection: sqlite3.Connection, raw: StoredArrival, number: int, item: Item | Plain
    ) -> str:
        """Store one item; the state it gives its raw message."""
        client = self._clients[raw.client]
        match item:
            case Plain() if not self._accepts():
                return self._keep_item(connection, raw, number, item.ready())
            case Plain():
                queue_submission(connection, item.plaintext, item.sender, *item.parties)
                _note(connection, raw, item, Fate.UNDER_WAY)
                return "ordered"
            case Ready() if not self._accepts():
                return self._keep_item(connection, raw, number, refuse_valid_message(client, item, _NO_ROOM))
            case Ready():
                return self._submit(connection, raw, client, item)
            case DirectReply():
                _note(connection, raw, item, item.fate, reference_of(item))
                # The same bytes sent again are another arrival, and are answered again.
                answer = item.answer.model_copy(update={"id": f"{item.answer.id}-{raw.id}-{number}"})
                self._deliveries.queue_written(connection, client, item.name, answer, item.echo)
                return "answered"
            case UnresolvedMessage():
                return self._resolve(connection, client, raw, number, item)
            case FromCustodian():
                problem = take_answer(connection, client.institution.lei, item.answer, item.before)
                if problem is not None:
                    return self._keep_item(connection, raw, number, refuse_custodian(client, item, problem))
                _note(connection, raw, item, Fate.RECORDED, item.answer.reference)
                return ANSWERED

    def _submit(
        self, connection: sqlite3.Connection, raw: StoredArrival, client: Client, ready: Ready
    ) -> str:
        """Put a submission into the outbox, unless it says nothing new; the state that this gives."""
        take_back = partial(self._take_back, connection, client, raw, 0)
        meant = meaning(
            Sent(connection, client, ready, self._parser(), take_back, partial(has_book, connection))
        )
        match meant:
            case None:
                return ANSWERED
            case DirectReply():
                return self._keep_item(connection, raw, 0, meant)
            case Problem():
                return self._keep_item(connection, raw, 0, refuse_valid_message(client, ready, meant))
        if meant is not ready.submission:
            ready = ready.saying(meant)
        queue_submission(connection, ready.plaintext, ready.submission.sender, *ready.parties)
        self._own.keep(ready.plaintext, ready.submission, ready.digests)
        _note(connection, raw, ready, Fate.UNDER_WAY)
        return "ordered"

    def _resolve(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: StoredArrival,
        number: int,
        item: UnresolvedMessage,
    ) -> str:
        """Read what had to wait for the store, now or when its last part has come."""
        mapping = client.mapping(item.name)
        if mapping.looks_up or mapping.looks_up_own:
            partners = self._parser().partners(client.institution)
            found = counterparty_of(connection, client.institution, mapping, item.decoded, partners)
            if found is None:
                asked = self._gathering.unaddressed_cancellation(client, item)
                if asked and self._take_back(connection, client, raw, number, asked):
                    return ANSWERED
                if asked and (reply := cancel_recorded(connection, client, asked, self._parser())):
                    return self._keep_item(connection, raw, number, reply)
                return self._keep_item(connection, raw, number, _refusal_of_unknown_reference(client, item))
            read = self._parser().read(client, item.name, (found.decoded,), item.source, found.lei)
            return self._keep_all(connection, raw, list(read))
        if client.is_part(item.name, item.decoded):
            return self._collect(connection, client, raw, number, item)
        found = counterparty_of(connection, client.institution, mapping, item.decoded)
        lei, parts = found.lei if found is not None else None, (item.decoded,)
        checked = self._parser().check(client, item.name, parts, item.source, counterparty=lei)
        if found is None:
            problems = naming_what_is_unknown(mapping, item.decoded, client.institution, checked.problems)
            checked = replace(checked, problems=problems)
        read = self._parser().item_of(client, item.name, parts, item.source, checked)
        return self._keep_all(connection, raw, list(read))

    def _keep_all(self, connection: sqlite3.Connection, raw: StoredArrival, items: list[Item]) -> str:
        states = [self._keep_item(connection, raw, number, item) for number, item in enumerate(items)]
        return states[0] if states else "answered"

    def _collect(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: StoredArrival,
        number: int,
        item: UnresolvedMessage,
    ) -> str:
        """Hold a part; read the whole when it was the last one missing."""
        return self._keep_taken(
            connection, raw, self._gathering.take(connection, client, raw.id, number, item)
        )

    def _take_back(
        self,
        connection: sqlite3.Connection,
        client: Client,
        raw: StoredArrival,
        number: int,
        asked: CancellationRequest,
    ) -> bool:
        """Take back what waits for others and is named by a cancellation; whether there is any."""
        taken = list(self._gathering.take_back(connection, client, raw.id, number, asked))
        self._keep_taken(connection, raw, taken)
        return bool(taken)

    def _keep_taken(
        self, connection: sqlite3.Connection, raw: StoredArrival, taken: list[PartOutcome]
    ) -> str:
        """Store what has become of parts; `raw` brought the last of them, and the client is the same."""
        states = [
            self._keep_item(connection, replace(raw, id=one.raw), one.number, one.item) for one in taken
        ]
        state = "ordered" if "ordered" in states else ANSWERED
        release(connection, state)
        return state if taken else HELD


def _unknown_in(items: Said, known: Collection[str]) -> list[tuple[int, Item | Plain]]:
    """What an arrival says, by number, without what was dealt with before its store was damaged."""
    return [(number, item) for number, item in enumerate(items) if not known or _source(item) not in known]


def _source(item: Item | Plain) -> str:
    return item.answer.to[0].raw if isinstance(item, DirectReply) else item.source


def _note(
    connection: sqlite3.Connection,
    raw: StoredArrival,
    item: Ready | Plain | DirectReply | FromCustodian,
    fate: Fate,
    reference: str = "",
) -> None:
    note(
        connection,
        _source(item),
        raw.client,
        fate,
        mapping=item.name,
        echo=item.echo,
        raw=raw.id,
        reference=reference,
    )


def _refusal_of_unknown_reference(client: Client, item: UnresolvedMessage) -> DirectReply:
    """The refusal of a message that names none. It goes by its own reference, if it has one."""
    problem = unknown_reference(client.mapping(item.name), item.decoded)
    own = client.read(item.name, (item.decoded,), client.given(None, item.source))
    reference = problem.value if own.reference in ("", item.source) else own.reference
    said = Read((), (problem,), reference, None, own.kinds)
    return refusal(client, item.name, said, item.source, client.echo(item.name, item.decoded), (problem,))
