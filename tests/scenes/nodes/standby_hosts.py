"""A member with two hosts, in a scene's network: each has its own store, link, lease clock and connection."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import aclosing, asynccontextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from unittest.mock import patch

from node.consortium.network.act import EnableTakeover, encode_act
from node.consortium.setup.standby_settings import StandbySettings
from node.core.base.requests import send_request
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import ActEntry, encode_entry
from node.core.ledger.ledger import LedgerUnavailableError
from node.core.store.store import STORE_FILE
from node.daemon import compose
from node.daemon.host_roles import HostRoles
from node.daemon.operator_commands import TAKE_OVER, OperatorCommand
from node.daemon.reload import OperatorResult
from node.pipeline.publishing import replication
from node.pipeline.publishing.lease import HostLease, LeaseTiming
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import keys_of
from scenes.nodes.scene import PACE, Node, Scene, in_folder, running, until


@dataclass
class Clock:
    """The hosts' lease clock, which stands still until a test moves it."""

    now: float = 0.0

    def __call__(self) -> float:
        """Return the time."""
        return self.now


class Connection:
    """One host's way to the ledger. reads, writes: cleared to hold blocks back; they pass when it is set.

    held: the blocks that wait for `writes`.
    """

    def __init__(self, ledger: MemoryLedger) -> None:
        self._ledger = ledger
        self.reads, self.writes = asyncio.Event(), asyncio.Event()
        self.appends = 0
        self.held: list[bytes] = []
        self.check = ledger.check
        self.restore()

    def cut(self) -> None:
        """Hold back both directions."""
        self.reads.clear()
        self.writes.clear()

    def restore(self) -> None:
        """Let both directions pass."""
        self.reads.set()
        self.writes.set()

    async def append(self, block, message_id, read=None):
        """See Ledger."""
        self.appends += 1
        self.held.append(block)
        try:
            await self.writes.wait()
        finally:
            self.held.remove(block)
        return await self._ledger.append(block, message_id, read)

    async def read(self, after):
        """See Ledger."""
        async with aclosing(self._ledger.read(after)) as blocks:
            async for block in blocks:
                await self.reads.wait()
                yield block

    async def head(self):
        """See Ledger."""
        if not self.reads.is_set():
            raise LedgerUnavailableError("the host is cut off")
        return await self._ledger.head()

    async def answer(self, sp, answerer):
        """See Ledger. The memory ledger has one responder for each address, so a second one waits."""
        while sp in self._ledger._questions:  # noqa: ASYNC110 - nothing signals it
            await asyncio.sleep(0.05)
        await self._ledger.answer(sp, answerer)

    async def ask(self, sp, question):
        """See Ledger."""
        await self.head()
        return await self._ledger.ask(sp, question)


@dataclass
class Host(Node):
    """A node that runs in either role. standby: None for a node.toml without that section.

    changes: of its other settings.
    """

    standby: StandbySettings | None = None
    lease_clock: Clock = field(default_factory=Clock)
    lease: HostLease | None = None
    changes: Mapping[str, object] = field(default_factory=dict)

    @property
    def settings(self):
        """Build the settings that the host's node.toml would hold."""
        return super().settings.model_copy(update={"standby": self.standby, **self.changes})

    @property
    def is_serving(self) -> bool:
        """Whether it holds the lease, and its link has started."""
        return self.lease is not None and self.lease.is_held and self.link.receive is not None

    @property
    def is_standby(self) -> bool:
        """Whether its store is a standby's."""
        return bool(self.rows("SELECT 1 FROM setting WHERE name = 'following'"))

    async def take_over(self) -> OperatorResult:
        """Send the request of `yakujo node takeover`."""
        order = OperatorCommand(word=TAKE_OVER).model_dump_json().encode()
        return OperatorResult.model_validate_json(await asyncio.to_thread(send_request, self.folder, order))

    def _ended(self) -> bool:
        return super()._ended() or self.is_standby

    async def _run(self, ready: asyncio.Event) -> None:
        def links(_, refusals):
            self.link.refusals, self.link.receive = refusals, None
            return {"folder": self.link}

        timing = LeaseTiming(renew=0.05, look=0.01, clock=self.lease_clock)
        self.lease = HostLease(is_needed=self.standby is not None, timing=timing)
        async with self.make_store(self.folder / STORE_FILE) as store:
            parts = (self.network, KeyRing(self.keys or keys_of(self.sp)), store, self.ledger, ready.set)
            roles = HostRoles(lambda: self.settings, *parts, self.lease, lambda _: None, self.pace)
            serve = partial(compose.serve, make_links=links, make_workers=self.make_workers, pace=self.pace)
            self.desk = ActionDispatcher(self.settings, self.network) if self.settings.page else None
            today = self.today and (lambda: self.today)
            serve = partial(serve, desk=self.desk, today=today, lease=self.lease)
            await roles.run(partial(serve, self.settings, *parts))


@dataclass
class TwoHosts:
    """A scene in which sp1, the broker's member, runs on `a` (primary) and `b`."""

    scene: Scene
    clock: Clock
    a: Host
    b: Host

    def add_host(self, name: str, **standby) -> Host:
        """Return a further standby of sp1, with an empty store. It does not run yet."""
        host = _host(self.a, self.scene.ledger, self.clock, name, primary=False, **standby)
        self.scene.nodes[name] = host
        return host

    async def enable_takeover(self) -> None:
        """Have two members vote, and wait until both hosts know that `a` works under a lease."""
        await until(lambda: len(self.scene.sp2.rows("SELECT 1 FROM act WHERE act LIKE '%installed%'")) >= 3)
        for node in (self.scene.sp2, self.scene.sp3):
            vote_for_takeover(node)
        await until(lambda: active_host(self.a) == active_host(self.b) == "a")

    async def let_lease_expire(self, host: Host) -> None:
        """Move the clock on in steps of a second until `host` serves."""

        def has_started() -> bool:
            if not host.is_standby:
                return True
            self.clock.now += 1
            return False

        await until(has_started)
        await until(lambda: host.is_serving)


async def enabled(hosts: TwoHosts) -> None:
    """Enable takeover, and wait until the active host replicates."""
    await hosts.enable_takeover()
    await until(
        lambda: hosts.a.is_serving and hosts.b.rows("SELECT 1 FROM setting WHERE name LIKE '%d clients'")
    )


async def take_over(hosts: TwoHosts, dead: Host, successor: Host) -> None:
    """Stop one host, and wait until the other serves."""
    await dead.stop()
    assert (await successor.take_over()).refused == ()
    await hosts.let_lease_expire(successor)


def vote_for_takeover(node: Node) -> None:
    """Queue a member's vote, as `yakujo propose takeover` does."""
    entry = encode_entry(ActEntry(encode_act(EnableTakeover())))
    node.change("INSERT INTO outbox (kind, body, sender) VALUES ('act', ?, '')", entry)


def active_host(node: Node, sp: str = "sp1") -> str | None:
    """The active host of a member, as a node has read it."""
    return next(
        (name for (name,) in node.rows("SELECT value FROM setting WHERE name = ?", f"host/{sp}")), None
    )


@asynccontextmanager
async def two_hosts(
    root: Path, scene: Scene | None = None, changes: Mapping[str, object] | None = None, **of_standby
) -> AsyncIterator[TwoHosts]:
    """Run three members, the first on two hosts. Takeover is not enabled yet. changes: see Host."""
    scene, clock = scene or in_folder(root, MemoryLedger()), Clock()
    a = _host(scene.sp1, scene.ledger, clock, "a", primary=True)
    b = _host(scene.sp1, scene.ledger, clock, "b", primary=False, **of_standby)
    a.changes = b.changes = changes or {}
    scene.nodes.update(sp1=a, b=b)
    with patch.object(replication, "FILES_SECONDS", PACE.look):  # so that `settled` includes copied files
        async with running(scene):
            yield TwoHosts(scene, clock, a, b)


def _host(like: Node, ledger: MemoryLedger, clock: Clock, name: str, **standby) -> Host:
    return Host(
        like.sp,
        like.folder.with_name(name),
        Connection(ledger),
        like.clients,
        like.network,
        like.keys,
        standby=StandbySettings(host=name, **standby),
        today=like.today,
        lease_clock=clock,
    )


def waiting(host: Host, client: str = "*") -> list[str]:
    query = "SELECT id FROM delivery WHERE delivered IS NULL AND client GLOB ? ORDER BY number"
    return [one for (one,) in host.rows(query, client)]
