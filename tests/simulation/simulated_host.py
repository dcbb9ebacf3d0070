"""One host of a simulation: a real node with its files, a supervisor, a link, and an operator's commands."""

import asyncio
import json
import shutil
import sqlite3
import traceback
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from random import Random

from scenes.nodes.api_routes import serve_operation
from scenes.nodes.crashes import CrashError, VirtualStore
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.memory_link import MemoryLink
from scenes.nodes.scene import Node
from scenes.nodes.standby_hosts import Connection
from scenes.page.page_users import person
from scenes.stores.plain_store import plain_rows
from simulation_story import Story

from adapters.clock import SYSTEM_CLOCK, current_time, use_clock
from adapters.link import Arrival, ClientUnreachableError, Delivery, Receive
from adapters.links.http.call import HttpError
from node.consortium.setup.node_folder import NODE_FILE, write_client
from node.consortium.setup.settings import ClientSettings, NodeSettings, load_settings
from node.core.base.requests import queue_request
from node.core.keys.keyring import KeyRing
from node.core.keys.xwing import encryption_key
from node.core.store.connections import find_udf_error
from node.core.store.disk_space import suppress_disk_full
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, StoreError, read_store
from node.daemon import compose
from node.daemon.host_roles import HostRoles
from node.daemon.operator_commands import OperatorCommand
from node.daemon.takeover_hooks import record_handlers
from node.operations.backup.create import take_backup
from node.operations.backup.restore import restore_node_folder
from node.operations.backup.standby_setup import make_standby
from node.operations.backup.vault import Vault, decrypt_vault_key, read_vault_header
from node.operations.recovery.backup_start import restore_node_store
from node.pipeline.publishing.lease import HostLease, LeaseTiming
from node.pipeline.publishing.unconfirmed_blocks import TABLES
from node.pipeline.replica.assembly import build_replica
from node.reporting.breaks.base.models import TradeExplanation
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.breaks.day_summary import explain_trade
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trace_models import Trace
from node.reporting.inspection.trade_trace import trace
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

BACKUP_KEY = encryption_key(bytes(32))
_ON_DISK = [f"SELECT 1 FROM {table} WHERE block = ?" for table in (*TABLES, "archive")]  # noqa: S608 - constants


@dataclass(kw_only=True)
class SimulatedHost(Node):
    """A node in either role. skew: how many seconds its clock is ahead. downtime: after the next crash."""

    name: str
    story: Story
    chance: Random
    skew: float = 0.0
    downtime: float = 0.0
    store: VirtualStore | None = None
    _in_effect: NodeSettings | None = None
    _is_restoring: bool = False
    _power: asyncio.Lock = field(default_factory=asyncio.Lock)
    is_disk_full: bool = False
    awaits_clients: bool = False
    has_users: bool = False

    @property
    def settings(self) -> NodeSettings:
        """The settings that it has last read."""
        return self._in_effect

    @property
    def home(self) -> Path:
        """The folder of node.toml."""
        return self.folder.parent

    @property
    def is_up(self) -> bool:
        """Whether its node runs."""
        return self.watching is not None and not self.store.is_dead and not self._is_restoring

    @property
    def is_serving(self) -> bool:
        """Whether clients can connect, or it runs without any."""
        return self.is_up and (self.link.receive is not None or not self.clients)

    async def supervise(self) -> None:
        """Run the node, and restart it after each crash. Any other end is a finding."""
        try:
            while True:
                async with self._power:
                    self._apply_settings(load_settings(self.home / NODE_FILE))
                    self.store = VirtualStore(self.folder / STORE_FILE, self.chance)
                    self.store.is_full = lambda: self.is_disk_full
                    with self._own_context():
                        self.task = asyncio.create_task(self._run(asyncio.Event()), name=self.name)
                await asyncio.wait({self.task})
                for error in [] if self.task.cancelled() else await self.ended():
                    if not isinstance(error, CrashError):
                        self.story.fail("node stops", f"{self.name}: {self._describe(error)}")
                pause, self.downtime = self.downtime, 0.0
                self.story.add(f"{self.name} is down", "hosts")
                await asyncio.sleep(pause + 0.1)
        finally:
            await self.stop()

    def _describe(self, error: BaseException) -> str:
        place = " < ".join(one.name for one in traceback.extract_tb(error.__traceback__)[:-7:-1])
        return f"{error!r} in {place}".replace(f"{self.home.parent}/", "")

    def _apply_settings(self, settings: NodeSettings) -> None:
        self._in_effect, self.clients = settings, settings.clients

    async def _run(self, ready: asyncio.Event) -> None:
        timing = LeaseTiming(look=0.5, clock=asyncio.get_running_loop().time)
        lease = HostLease(is_needed=self.settings.standby is not None, timing=timing)
        parts = (self.network, KeyRing(self.keys), self.store, self.ledger, ready.set)
        self.desk = ActionDispatcher(self.settings, self.network) if self.has_users else None
        serve = partial(
            compose.serve,
            make_links=self._make_links,
            make_workers=self.make_workers,
            taken_over=self._apply_settings,
            pace=self.pace,
            lease=lease,
            desk=self.desk,
            is_ledger_safe=lambda: self.is_ledger_safe,
        )
        roles = HostRoles(lambda: self.settings, *parts, lease, self._apply_settings, self.pace)
        async with self.store:
            with self.watched():
                is_restoring = self._is_restoring
                while self._is_restoring or not is_restoring:  # as in `compose.run_node`
                    with suppress_disk_full(self.folder):
                        await (
                            self._catch_up()
                            if is_restoring
                            else roles.run(lambda: serve(self.settings, *parts))
                        )
                    while self.is_disk_full:  # noqa: ASYNC110 - as the node polls
                        await asyncio.sleep(1)

    def _make_links(self, settings: NodeSettings, _: object) -> dict:
        self.link.clients = {one.name for one in settings.clients}
        return {"folder": self.link} if self.clients or self.awaits_clients else {}

    async def _catch_up(self) -> None:
        """Apply the ledger without clients, as `yakujo node replace-store` does."""
        parts = (self.settings, self.network, KeyRing(self.keys), self.store, self.ledger)
        records = record_handlers(self.settings)
        *_, replica = await build_replica(*parts, changed=asyncio.Event(), records=records)
        async with asyncio.TaskGroup() as group:
            reading = group.create_task(replica.run())
            await replica.caught_up.wait()
            reading.cancel()
        self._is_restoring = False

    def kill(self) -> None:
        """End the node at once: it writes and sends nothing more."""
        if not self.task.cancelling():
            self.store.crash_at(0)
            self.task.cancel()

    @asynccontextmanager
    async def switched_off(self) -> AsyncIterator[None]:
        """Kill the node, and keep it down inside the block."""
        async with self._power:
            self.kill()
            await asyncio.wait({self.task})
            yield

    def write_clients(self, clients: Iterable[ClientSettings]) -> None:
        """Write clients' files, which the node reads at its next start or reload."""
        for one in clients:
            own = {
                name: Path("../exchange", one.name, name) for name, at in one.link if at in one.link.folders
            }
            write_client(
                self.home / "clients", one.model_copy(update={"link": one.link.model_copy(update=own)})
            )

    def command(self, word: str, **arguments) -> None:
        """Send an operator's command, without waiting for the result."""
        queue_request(self.folder, OperatorCommand(word=word, **arguments).model_dump_json().encode())

    async def act(self, firm: str, reference: str, act: str) -> int | None:
        """Do an action on a trade through the API. Return the HTTP status; None if it is not offered."""
        call = asyncio.create_task(self._call_act(firm, reference, act))
        try:
            await asyncio.wait({call, self.task}, return_when=asyncio.FIRST_COMPLETED)
            return call.result() if call.done() else 503  # the node's end breaks the connection
        except HttpError as error:
            return error.reply.status
        finally:
            call.cancel()

    async def _call_act(self, firm: str, reference: str, act: str) -> int | None:
        rights = person("system", firm).rights
        with self._own_context(), suppress(StoreError):
            reply = await serve_operation(self, "get_acts", rights, reference, None)
            for name in (one["name"] for one in json.loads(reply.body)["further_acts"] if one["act"] == act):
                return (await serve_operation(self, "act", rights, reference, {"act": name})).status
            return None
        return 503

    def trace(self, reference: str) -> Trace:
        """Return what `yakujo trade history` shows."""
        try:
            with self._own_context(), closing(read_store(self.folder / STORE_FILE)) as connection:
                return trace(StoreReader(self.settings, self.network, connection), reference)
        except sqlite3.OperationalError as error:
            raise find_udf_error(error) or error from error

    @contextmanager
    def open_view(self) -> Iterator[StoreReader]:
        """Read the store, by the host's own clock."""
        with self._own_context(), closing(read_store(self.folder / STORE_FILE)) as connection:
            yield StoreReader(self.settings, self.network, connection)

    def list_queue(self, firm: str, waits_for: tuple[str, ...] = ("custodian",)) -> tuple[QueueItem, ...]:
        """Return a firm's work queue and its waits for a custodian, as the page and the API show them."""
        with self.open_view() as view, TradeIndex(self.folder) as index:
            queue = WorkQueueReader(firm).read(view, index, current_time(), 600, with_waiting=True)
        return (*queue.items, *(one for one in queue.waiting if one.waits_for in waits_for))

    def explain_unfinished(self, only_uti: str) -> list[tuple[str, str, TradeExplanation | None]]:
        """List each unconfirmed cancellation and held instruction: which it is, its UTI, and its banner."""
        query = """SELECT IIF(standing IN ('cancelling', 'kept'), 'cancellation', 'hold'),
                instruction, institution, trade FROM main.instruction
            WHERE standing IN ('cancelling', 'kept', 'incomplete')
            OR standing = 'instructed' AND dispatched = '' AND reference IN (SELECT reference FROM hold)"""
        try:
            with self._own_context(), closing(read_store(self.folder / STORE_FILE)) as connection:
                connection.execute("BEGIN")
                view = StoreReader(self.settings, self.network, connection)
                rows = plain_rows(connection.execute(declare(query, "instruction")))
                rows = [(kind, json.loads(text).get("uti"), *key) for kind, text, *key in rows]
                rows = [one for one in rows if only_uti in ("", one[1])]
                return [(kind, uti, explain_trade(view, *key, current_time())) for kind, uti, *key in rows]
        except sqlite3.OperationalError as error:
            raise find_udf_error(error) or error from error

    def rows(self, query: str, *values: object) -> list[tuple]:
        """See Node. It reuses a connection, as each new one reads the whole schema."""
        with self._asked() as connection:
            return plain_rows(connection.execute(query, values))

    def list_doubts(self) -> list[list[str]]:
        """List client and reference of each alarm `in doubt`."""
        return [key.split("/", 2)[1:] for key in self.alarms() if key.startswith("in doubt/")]

    def is_at_rest(self) -> bool:
        """See Node. Nothing may wait for the operator either."""
        return super().is_at_rest() and not self.rows("SELECT 1 FROM delivery WHERE delivered IS NULL")

    def back_up(self) -> Path:
        """Do as `yakujo backup take`, and return the new vault."""
        vault = self.home.with_name(f"backup-{self.story.faults['backup']}")
        with self._own_context():
            take_backup(self.settings, self.home, vault, BACKUP_KEY.public)
        return vault

    def restore(self, backup: Path, clients: Iterable[ClientSettings]) -> None:
        """Restore its folder from a backup, and redo the clients' files. One of two becomes the standby."""
        now = self._now()

        def run_commands() -> tuple[str, ...]:
            vault = Vault(backup, decrypt_vault_key(read_vault_header(backup), BACKUP_KEY.private))
            with use_clock(replace(SYSTEM_CLOCK, microseconds=lambda: now)):
                findings = restore_node_folder(vault, None, self.home).findings
                self.write_clients(clients)
                if self.settings.standby is not None:
                    make_standby(self.home, self.settings.standby)
                else:
                    restore_node_store(load_settings(self.home / NODE_FILE), self.network)
            return findings

        shutil.rmtree(self.home)
        with ThreadPoolExecutor(1) as pool:  # the commands start their own event loop; ours stands still
            for finding in pool.submit(run_commands).result():
                self.story.fail("backup fails its audit", finding)
        self._is_restoring = self.settings.standby is None
        self.ledger.published.clear()


class SimulatedLink(MemoryLink):
    """A host's link to all its clients. transmit: carries a delivery, or raises as a link does."""

    def __init__(self, host: SimulatedHost, transmit: Callable[[SimulatedHost, Delivery], None]) -> None:
        super().__init__()
        self._host, self._transmit = host, transmit
        self._arrivals: list[asyncio.Task[bool]] = []
        self.clients: set[str] = set()

    async def release(self, clients) -> None:
        """See Link."""
        self.clients -= set(clients)

    async def change(self, clients) -> None:
        """See Link."""
        self.clients = set(clients)

    async def run(self, receive: Receive) -> None:
        """See Link. Its end breaks the clients' connections."""
        try:
            await super().run(receive)
        finally:
            self.receive = None
            while self._arrivals:
                self._arrivals.pop().cancel()

    async def submit(self, arrival: Arrival) -> bool:
        """Hand a client's message to the node, and return whether it was acknowledged."""

        async def hand_over() -> bool:
            with suppress(StoreError):
                await self._host.arrives(arrival.client, arrival.raw, arrival.origin)
                return True
            return False

        self._arrivals.append(task := asyncio.create_task(hand_over()))
        await asyncio.wait({task})
        return not task.cancelled() and task.result()

    async def send(self, delivery: Delivery) -> None:
        """See Link."""
        await asyncio.sleep(0)
        if not self._host.is_up:
            raise ClientUnreachableError("the host is down")
        self._transmit(self._host, delivery)


class CheckedConnection(Connection):
    """A host's connection to the ledger, which records and checks each block that the host publishes."""

    def __init__(self, ledger: MemoryLedger, host: SimulatedHost) -> None:
        super().__init__(ledger)
        self._host = host
        self.published: dict[str, bytes] = {}

    async def append(self, block, message_id, read=None):
        """See Ledger."""
        name, story = message_id.rpartition("-")[0], self._host.story  # the digest depends on fresh keys
        story.add(f"{self._host.name} publishes block {name}", "ledger")
        if "takeover" not in name:
            if name not in self.published and not any(self._host.rows(one, block) for one in _ON_DISK):
                story.fail("block published before it is stored", name)
            if self.published.setdefault(name, block) != block:
                story.fail("two blocks under one number", name)
        return await super().append(block, message_id, read)
