"""A network in one process: three SPs on one ledger in memory, with real stores, formats and mappings.

sp1  serves BROKER, whose client uses FIX 4.4
sp2  serves INVESTOR, whose client drops CP932 files, and RIVAL, another investor
sp3  is a member and party to nothing

`in_folder` builds three members on a ledger in memory, and `two_nodes` only the two parties' nodes. Start
them with `async with running(scene)`, or with `two_hosts` in `standby_hosts.py` for a takeover.
`node.arrives` takes a client's bytes, and `node.link.sent` lists every delivery. `custodians.py` has the
settings of a custodian.

- The network has the newest matching version and a new network's rules. A test of trades from before
  matching/8 names their version, and uses the fixture `earlier_intake`.
- If a client takes instructions, the firms start with complete SSIs, which settle every trade at JASDEC.
  `has_ssis=False` leaves them out.
- Wait with `await scene.settled()`. It returns once all running nodes and standbys have applied the ledger,
  and have attested, replicated and delivered all that they can. Use `until` only for a state on the way
  there.
- Time is virtual: it stands still while a node works, and then jumps to the next timer. It passes at the
  real rate only while the test waits for a thread or child process. Mark a test `real_time` if threads are
  its subject.
- To give one node another time, set `node.clock` to a function that returns microseconds since 1970.
- The business day is `node.today`, 2026-11-20, whatever the clock says. Set it to `None` before the start
  to follow the clocks.
"""

import asyncio
import hashlib
import sqlite3
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack, asynccontextmanager, closing, contextmanager, suppress
from dataclasses import dataclass, field, replace
from datetime import date, time
from pathlib import Path
from typing import Any

from adapters.clock import epoch_microseconds, use_clock
from adapters.link import Arrival, Link, RejectionHandler
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import MicrosecondClock
from node.consortium.setup.page_settings import PageSettings
from node.consortium.setup.settings import ClientSettings, ExternalLedger, NodeSettings
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import NodeKeys
from node.core.ledger.ledger import Ledger
from node.core.store.attempt_table import NOT_HELD
from node.core.store.store import STORE_FILE, Store
from node.daemon import compose
from node.daemon.periodic_tasks import TaskIntervals
from node.daemon.workers import MakeWorkers
from node.pipeline.replica.assembly import MakeHandlers, build_handlers
from node.pipeline.replica.replica import LedgerHead, read_ledger_head
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from scenes.nodes.inline_workers import ALONE
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.memory_link import MemoryLink
from scenes.nodes.network_setup import SERVED, client, founded, keys_of, network
from scenes.settlement.complete_ssis import OWN_SIDES, queue_ssis
from scenes.stores.plain_store import open_sqlite, plain_rows, read_searchable
from scenes.tooling import virtual_time
from scenes.tooling.virtual_time import IN_NODE, LOOP_CLOCK
from scenes.tooling.waits import until, watch_store, while_progressing

DAY = date(2026, 11, 20)
PACE = TaskIntervals(look=0.1, stagger=0.01, away=0.05)

# Where acts are found that people have given, not nodes of themselves.
FROM_ACTS = """FROM act WHERE act NOT LIKE '{"act":"installed"%'"""

# What a node has yet to do: answer, publish, deliver, attest; announce its keys; sign what has come; say what
# contracts it has.
_UNDONE = f"""
    SELECT (SELECT COUNT(*) FROM raw WHERE state = 'stored') + (SELECT COUNT(*) FROM outbox)
        + (SELECT COUNT(*) FROM flight) + (SELECT COUNT(*) FROM second_flight)
        + (SELECT COUNT(*) FROM delivery WHERE delivered IS NULL AND {NOT_HELD})
        + (SELECT COUNT(*) FROM decided WHERE due = 1)
        + (SELECT COUNT(*) FROM setting WHERE name GLOB 'due/*'),
        (SELECT COUNT(DISTINCT delegation) FROM announced WHERE sp = :sp) >= :served,
        COALESCE((SELECT MAX(size) FROM checkpoint WHERE sp = :sp), 0)
        >= COALESCE((SELECT CAST(value AS INTEGER) FROM setting WHERE name = 'traffic'), 0),
        NOT :founder OR EXISTS (SELECT 1 FROM act WHERE sp = :sp AND act LIKE '{{"act":"installed"%')
"""  # noqa: S608 - a constant


@dataclass
class Node:
    """One SP's node. It can be started, killed and started again on the same folder.

    today: the business day, as it sees it. clock, monotonic: its clocks, which a test may replace while it
    runs. make_handlers: another contract, say. desk: takes what people do on its page, if it has one.
    With `today` None, the members' clocks decide the day. ring: one that outlasts restarts.
    is_ledger_safe: it replicates its links' state, as with a mirror or three replicas.
    """

    sp: str
    folder: Path
    ledger: Ledger
    clients: tuple[ClientSettings, ...] = ()
    network: Network = field(default_factory=network)
    keys: NodeKeys | None = None
    link: MemoryLink = field(default_factory=MemoryLink)
    task: asyncio.Task[None] | None = None
    make_store: Callable[[Path], Store] = Store
    make_handlers: MakeHandlers = build_handlers
    today: date | None = DAY
    pace: TaskIntervals = PACE
    clock: MicrosecondClock = epoch_microseconds
    monotonic: Callable[[], float] = LOOP_CLOCK.monotonic
    desk: ActionDispatcher | None = None
    make_workers: MakeWorkers = ALONE
    watching: sqlite3.Connection | None = None
    ring: KeyRing | None = None
    guests: object = field(default_factory=lambda: {"vote": True})
    is_ledger_safe: bool = False

    @property
    def settings(self) -> NodeSettings:
        """Build the settings that the node's node.toml would hold."""
        nowhere = ExternalLedger(kind="external", servers=("-",), user="-", password_file=Path("/unused"))
        return NodeSettings(
            sp=self.sp,
            data_folder=self.folder,
            ledger=nowhere,
            clients=self.clients,
            **({"guests": self.guests} if "guests" in NodeSettings.model_fields else {}),  # not in 0.5.0
            provider_bic="YKJOJPJT",
            scrub_at=time.max,  # never, instead of at each start
            page=PageSettings(port=1) if self.desk is not None else None,
        )

    async def start(self) -> None:
        """Run it until it serves its clients; raises what it ended with before that."""
        self.folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        self.link.receive = None
        ready = asyncio.Event()
        virtual_time.begin()
        watch_store(self.folder / STORE_FILE)
        with self._own_context():
            self.task = asyncio.create_task(self._run(ready), name=self.sp)
        waiting = asyncio.create_task(ready.wait())
        await asyncio.wait({waiting, self.task}, return_when=asyncio.FIRST_COMPLETED)
        waiting.cancel()
        if self.task.done():
            await self.task
        await until(lambda: self.link.receive is not None or self._ended())

    async def fails(self) -> list[BaseException]:
        """Run it where it ends before it serves its clients; what it ended with."""
        with suppress(Exception):
            await self.start()
        return await self.ended()

    async def _run(self, ready: asyncio.Event) -> None:
        def links(_: NodeSettings, refusals: RejectionHandler) -> dict[str, Link]:
            self.link.refusals = refusals
            kind = "fix" if any(one.link.kind == "fix" for one in self.clients) else "folder"
            return {kind: self.link} if self.clients else {}

        async with self.make_store(self.folder / STORE_FILE) as store:
            await compose.serve(
                self.settings,
                self.network,
                self.ring or KeyRing(self.keys or keys_of(self.sp)),
                store,
                self.ledger,
                ready.set,
                make_links=links,
                make_handlers=self.make_handlers,
                today=self.today and (lambda: self.today),
                pace=self.pace,
                desk=self.desk,
                make_workers=self.make_workers,
                **({"is_ledger_safe": lambda: True} if self.is_ledger_safe else {}),  # not in 0.6.0
            )

    @contextmanager
    def _own_context(self) -> Iterator[None]:
        token = IN_NODE.set(True)
        try:
            with use_clock(replace(LOOP_CLOCK, microseconds=self._now, monotonic=self._monotonic)):
                yield
        finally:
            IN_NODE.reset(token)

    def _now(self) -> int:
        with use_clock(LOOP_CLOCK):  # a test's clock may be relative to the common one
            return self.clock()

    def _monotonic(self) -> float:
        with use_clock(LOOP_CLOCK):
            return self.monotonic()

    def _ended(self) -> bool:
        return not self.clients or self.task is None or self.task.done()

    async def stop(self) -> None:
        """Stop the node. An error with which it has already ended is not raised."""
        if self.task is not None:
            self.task.cancel()
            await asyncio.gather(self.task, return_exceptions=True)
            self.task = None

    async def ended(self) -> list[BaseException]:
        """Wait until the node ends, and return its errors."""
        assert self.task is not None
        async with while_progressing():
            await asyncio.wait({self.task})
        error = self.task.exception()
        return list(_leaves(error)) if error is not None else []

    async def arrives(self, name: str, raw: bytes, origin: str = "") -> None:
        """Hand over what a client sends; stored when this returns."""
        assert self.link.receive is not None
        with self._own_context():
            await self.link.receive(Arrival(name, origin, raw))

    def rows(self, query: str, *values: object) -> list[tuple[Any, ...]]:
        """The rows of a query on its store, as another process would read them."""
        with closing(self.reading()) as connection:
            return plain_rows(connection.execute(query, values))

    def change(self, statement: str, *values: object) -> None:
        """Change its store from outside, where a test needs what would take long to come about."""
        with closing(open_sqlite(self.folder / STORE_FILE)) as connection, connection:
            connection.execute(statement, values)

    def is_at_rest(self) -> bool:
        """Whether it has nothing more to say to anybody."""
        served = self.network.served_by(self.sp) & set((self.keys or keys_of(self.sp)).institutions)
        founder = self.sp in self.network.signing_keys
        told = {"sp": self.sp, "served": len(served), "founder": founder}
        with self._asked() as connection:
            found = connection.execute(_UNDONE, told).fetchone()
            return bool(found == (0, 1, 1, 1))

    def alarms(self) -> dict[str, str]:
        """Return the texts of the active alarms, by key."""
        return dict(self.rows("SELECT key, text FROM alarm WHERE cleared IS NULL"))

    def head(self) -> LedgerHead:
        """How far it has applied."""
        with self._asked() as connection:
            return read_ledger_head(connection)

    def reading(self) -> sqlite3.Connection:
        """Open the node's store read-only, as another process would."""
        return open_sqlite(f"file:{self.folder / STORE_FILE}?mode=ro", uri=True)

    @contextmanager
    def watched(self) -> Iterator[None]:
        """While entered, it is asked over one connection: each new one reads the whole schema."""
        with closing(self.reading()) as connection:
            self.watching = connection
            try:
                yield
            finally:
                self.watching = None

    @contextmanager
    def _asked(self) -> Iterator[sqlite3.Connection]:
        if self.watching is not None:
            yield self.watching
        else:
            with closing(self.reading()) as connection:
                yield connection

    def bytes_on_disk(self) -> bytes:
        """All that it has written, the store's side files included."""
        return b"".join(read_searchable(path) for path in sorted(self.folder.rglob("*")) if path.is_file())


@dataclass
class Scene:
    """Three nodes that run on one ledger. mortal: they may end and are started again.

    has_ssis: whether the firms start with complete SSIs; by default, if any client takes instructions.
    """

    ledger: MemoryLedger
    nodes: dict[str, Node]
    mortal: bool = False
    has_ssis: bool | None = None

    @property
    def sp1(self) -> Node:
        """The broker's."""
        return self.nodes["sp1"]

    @property
    def sp2(self) -> Node:
        """The investors'."""
        return self.nodes["sp2"]

    @property
    def sp3(self) -> Node:
        """A member without clients."""
        return self.nodes["sp3"]

    async def settled(self) -> None:
        """Wait until all running nodes and standbys have applied the whole ledger, and have no work left.

        Every result that these nodes can make final is then final and delivered, and every change is
        replicated. The wait includes a round of the periodic tasks, and all work that follows from it.
        """
        with ExitStack() as watched:
            for node in self.nodes.values():
                if node.task is not None and not self.mortal:
                    watched.enter_context(node.watched())
            await until(lambda: self._failed() or self.is_settled())
            await asyncio.sleep(1.1 * PACE.look)
            await until(lambda: self._failed() or self.is_settled())
        if failed := self._failed():
            await failed

    async def approve_ssis(self) -> None:
        """Give each firm a complete SSI, through the first node that serves it."""
        left, expected = set(OWN_SIDES), {}
        for name, node in self.nodes.items():
            expected[name] = node.network.served_by(node.sp) & set(OWN_SIDES)
            if firms := expected[name] & left:
                queue_ssis(node, sorted(firms))
                left -= firms
        query = "SELECT DISTINCT institution FROM standing_detail"
        await asyncio.sleep(2 * PACE.look)  # the publishers' next round
        await until(
            lambda: all(len(self.nodes[name].rows(query)) >= len(expected[name]) for name in expected)
        )

    def _failed(self) -> asyncio.Task[None] | None:
        tasks = [node.task for node in self.nodes.values() if node.task is not None and not self.mortal]
        return next((task for task in tasks if task.done()), None)

    def is_settled(self) -> bool:
        """Whether all nodes that were not stopped are at rest and have applied the same."""
        running = [node for node in self.nodes.values() if node.task is not None]
        if not all(node.is_at_rest() for node in running):  # most looks end here, at the first that is not
            return False
        before = [node.head() for node in running]
        at_rest = all(node.is_at_rest() for node in running)
        return at_rest and len({*before, *(node.head() for node in running)}) == 1


def in_folder(
    root: Path,
    ledger: MemoryLedger,
    clients: Mapping[str, Iterable[str]] | None = None,
    served: Mapping[str, tuple[str, ...]] = SERVED,
    *,
    has_ssis: bool | None = None,
    **rules: Any,
) -> Scene:
    """A scene that does not run yet.

    clients: by SP; the broker's and both investors' if not given. served: institutions by SP. rules: of all
    relationships, where not the usual.
    """
    names = clients if clients is not None else {"sp1": ["broker"], "sp2": ["investor", "rival"]}
    of_all = network() if served is SERVED and not rules else founded(served, **rules)
    nodes = {
        sp: Node(sp, root / sp, ledger, tuple(map(client, names.get(sp, ()))), of_all, keys_of(sp, own))
        for sp, own in served.items()
    }
    return Scene(ledger, nodes, has_ssis=has_ssis)


def two_nodes(*values: Any, **named: Any) -> Scene:
    """Like `in_folder`, for a test that needs only the two parties' nodes: sp3 never starts."""
    scene = in_folder(*values, **named)
    del scene.nodes["sp3"]
    return scene


@asynccontextmanager
async def running(scene: Scene) -> AsyncIterator[Scene]:
    """Start all nodes, and stop them at the end. A node's own failure is not raised: see Node.ended."""
    try:
        for node in scene.nodes.values():
            await node.start()
        instructs = any(one.instructions for node in scene.nodes.values() for one in node.clients)
        if instructs if scene.has_ssis is None else scene.has_ssis:
            await scene.approve_ssis()
        yield scene
    finally:
        for node in scene.nodes.values():
            await node.stop()


def _leaves(error: BaseException) -> Iterator[BaseException]:
    if isinstance(error, BaseExceptionGroup):
        for one in error.exceptions:
            yield from _leaves(one)
    else:
        yield error


def outcomes(node: Node) -> list[tuple[Any, ...]]:
    """List the matching outcomes that a node has stored."""
    return node.rows(
        "SELECT id, position, kind, trade, status, outcome FROM outcome ORDER BY position, kind, id"
    )


def first_answers(node: Node) -> Counter[str]:
    """How many receipts and rejections each source has."""
    found = node.rows(
        "SELECT source FROM said JOIN outcome USING (position) WHERE kind IN ('receipt', 'rejection')"
    )
    return Counter(source for (source,) in found)


def digest(raw: bytes) -> str:
    """SHA-256, as sources are called."""
    return hashlib.sha256(raw).hexdigest()
