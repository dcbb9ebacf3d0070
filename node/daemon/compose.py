"""The one place that puts a node together: settings in, running tasks out."""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping
from contextlib import AsyncExitStack, suppress
from datetime import date
from functools import partial
from types import MappingProxyType

import structlog

from adapters.link import Changeable, Link, Refusals
from node.api.service import Api, api_of
from node.audit.nightly import scrub_nightly
from node.backup.nightly_sealing import seal_nightly
from node.backup.watching_files import watch_files
from node.base.garbage_collection import rare_collections
from node.base.named_tasks import Named, run_together
from node.base.systemd import feed_watchdog
from node.clients.client import Client
from node.clients.exposed import note_exposed
from node.clients.links import links_of
from node.clients.parsing import Parser, current_parser
from node.clients.staff import WithStaff
from node.daemon.duties import Duties, Pace
from node.daemon.first_reading import FirstReading
from node.daemon.link_alarms import watch_links
from node.daemon.operating import Operating, operating_on
from node.daemon.own_membership import watch_membership
from node.daemon.port_alarms import watch_ports
from node.daemon.ports import check_ports
from node.daemon.startup import Attached, Gate, attached, check_contracts, check_member
from node.daemon.workers import MakeWorkers, Workers, workers_of
from node.desk import noting
from node.desk.desk import Desk
from node.desk.topic import Tools
from node.guard.state import GuardState
from node.inbound.client_changes import Serving, links_by_client
from node.inbound.intake import Inbound
from node.inbound.reading_beside import ReadingBeside
from node.inspection.heartbeat import ConnectedSessions, beat, forget_pulse, sessions_of
from node.keys.keyring import KeyRing
from node.ledger.ledger import Ledger
from node.monitoring.sampling import Sampler
from node.monitoring.serving import metrics_server, serve_metrics
from node.monitoring.telemetry import collector_of, send_metrics
from node.monitoring.telling import tell_people
from node.monitoring.watching import Watch
from node.network.loading import load_network
from node.network.network_file import Network
from node.outbound.deliveries import Deliveries
from node.outbound.sending import Outbound
from node.page.child import PageChild
from node.publishing.flights import BlockKey, Flights
from node.publishing.origins import Origins
from node.publishing.outbox import Outbox
from node.publishing.publisher import Publisher
from node.replica.application import Handlers
from node.replica.assembly import MakeHandlers, applying, today_by
from node.replica.divergence import Divergence
from node.replica.replica import Replica, head
from node.sealing.own_boxes import OwnBoxes
from node.setup.data_folder import alone, check_network
from node.setup.key_protection import protection
from node.setup.settings import NodeSettings
from node.shadow.intake import Intake
from node.store.disk_room import waiting_for_room
from node.store.file import StoreFullError
from node.store.internal_errors import collect_reports, keep_running
from node.store.store import STORE_FILE, Store
from node.trade_index.keeping import forget_destroyed

log = structlog.get_logger(__name__)


async def run_node(settings: NodeSettings, ready: Callable[[], None] = lambda: None) -> None:
    """Run a node until it is cancelled or hits an error that it cannot wait out.

    ready: called when the node is attached to the ledger and serves its clients.
    """
    network = load_network(settings.network_file)
    ring = KeyRing.load(settings.keys_folder, protection(settings))
    check_member(settings, network, ring.keys)
    check_contracts()
    sampler, zone = Sampler(settings), network.time_zone
    metrics, collector = metrics_server(settings, sampler), collector_of(settings)
    settings.data_folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    with alone(settings.data_folder), rare_collections():
        async with AsyncExitStack() as stack:
            check_ports(settings)
            forget_pulse(settings.data_folder)
            store = await stack.enter_async_context(Store(settings.data_folder / STORE_FILE))
            is_new = await _begun(store, settings, network)
            found = await stack.enter_async_context(attached(settings, network, ring, store, create=is_new))
            async with asyncio.TaskGroup() as group:
                group.create_task(found.guard.run(), name="guard")
                group.create_task(feed_watchdog(lambda: _written(store)), name="watchdog of systemd")
                group.create_task(serve_metrics(metrics), name="metrics")
                _keep_running(group, settings, "telemetry", partial(send_metrics, collector, sampler))
                _keep_running(group, settings, "notices", partial(tell_people, settings, zone, sampler))
                page, in_effect = PageChild(settings, network), deque([settings], maxlen=1)
                _keep_page(group, page, lambda: in_effect[0], store)

                def taken_over(now: NodeSettings) -> None:
                    in_effect.append(now)
                    page.take_over(now)
                    if found.routes is not None:
                        found.routes.take_over(now)

                while True:
                    with waiting_for_room(settings.data_folder) as room:
                        await serve(
                            in_effect[0],
                            network,
                            ring,
                            store,
                            found.ledger,
                            ready,
                            guarded=found,
                            others={"metrics": metrics} if metrics else {},
                            taken_over=taken_over,
                            desk=page.desk,
                        )
                    await room.wait()


async def _begun(store: Store, settings: NodeSettings, network: Network) -> bool:
    """Check a newly opened store, and return whether it is empty. Raises NetworkError."""
    await store.write(lambda connection: note_exposed(connection, settings.clients))
    await store.write(lambda connection: check_network(connection, network))
    return (await store.write(head)).sequence == 0


def _keep_running(
    group: asyncio.TaskGroup, settings: NodeSettings, name: str, task: Callable[[], Awaitable[None]]
) -> None:
    group.create_task(keep_running(settings.data_folder, name, task), name=name)


def _keep_page(
    group: asyncio.TaskGroup, page: PageChild, current: Callable[[], NodeSettings], store: Store
) -> None:
    """Start the page's process, and the alarms about its port."""
    group.create_task(page.run(), name="page")
    group.create_task(watch_ports(current, store), name="ports")


async def _written(store: Store) -> None:
    """Return once the store has run a job, which a hung node never does."""
    with suppress(StoreFullError):  # it waits for room, which no restart brings
        await store.write(lambda _: None)


MakeLinks = Callable[[NodeSettings, Refusals], dict[str, Link]]
USUAL_PACE = Pace()


async def serve(
    settings: NodeSettings,
    network: Network,
    ring: KeyRing,
    store: Store,
    ledger: Ledger,
    ready: Callable[[], None],
    *,
    make_links: MakeLinks | None = None,
    make_handlers: MakeHandlers | None = None,
    today: Callable[[], date] | None = None,
    pace: Pace = USUAL_PACE,
    guarded: Attached | None = None,
    others: Mapping[str, Changeable] = MappingProxyType({}),
    taken_over: Callable[[NodeSettings], None] = lambda _: None,
    desk: Desk | None = None,
    make_workers: MakeWorkers = workers_of,
) -> None:
    """Build the inbound and outbound pipelines and the links, and run all their tasks.

    make_links, make_handlers, make_workers, today, pace: replaced only in tests. others: further parts that a
    reload changes. taken_over: called with reloaded settings. desk: handles users' actions.
    """
    to_publish, to_deliver, to_tell = asyncio.Event(), asyncio.Event(), asyncio.Event()
    changed = EventFanout(to_publish, to_deliver, to_tell)
    workers = make_workers(settings, network, ring.keys)
    apply = partial(applying, settings, network, ring, store, ledger, changed=changed)
    clients, deliveries, handlers, replica = await apply(make_handlers=make_handlers, judges=workers.judges)
    parser, accepts, register = _parser(handlers), _accepts(guarded), handlers.register
    first = FirstReading(store.read(head).sequence, replica, ledger, pace.away)
    inbound = _inbound(settings, clients, handlers, store, deliveries, changed, accepts, parser, workers)
    links, today = (make_links or links_of)(settings, inbound), today or today_by(network, pace.now)
    speak = partial(noting.speak, Tools(settings, network, inbound.receive, store, changed))
    api = api_of(settings, register, clients, parser, store, accepts, first.now, to_tell, speak, desk)
    publisher = Publisher(_flights(settings, handlers, ring, today, pace), replica, store, ledger, to_publish)
    outbound = Outbound(links_by_client(clients, links), clients, store, to_deliver)
    serving = Serving(clients, links, _doors(links, api, others), deliveries, inbound, outbound, store)
    operating = operating_on(settings, serving, handlers, ring, changed, taken_over, replica=replica)
    tasks: tuple[Named, ...] = (
        *_applying(replica, workers),
        *_start(settings.sp, clients, first, ready),
        ("publisher", publisher.run()),
        ("duties", _duties(settings, handlers, ring, store, replica, changed, today, pace).run()),
        *_watches(settings, handlers, ring, store, ledger, replica, serving=serving, pace=pace),
        *_both_ways(serving, api, _copies(settings, network, serving, store), replica.caught_up, first),
        *_acts(desk, inbound, store, changed),
        *_operators(settings, links, api, guarded, operating, first),
        *_routes(guarded, handlers, store, replica.caught_up),
    )
    await run_together(tasks)


def _applying(replica: Replica, workers: Workers) -> Iterator[Named]:
    """Yield the tasks that apply the ledger: the replica and its workers."""
    yield "replica", replica.run()
    yield from workers.tasks()


def _inbound(  # noqa: PLR0917 - what `serve` has made
    settings: NodeSettings,
    clients: Mapping[str, Client],
    handlers: Handlers,
    store: Store,
    deliveries: Deliveries,
    changed: asyncio.Event,
    accepts: Callable[[], bool],
    parser: Callable[[], Parser],
    workers: Workers,
) -> Inbound:
    return Inbound(
        parser,
        _speaking(settings, clients, handlers),
        store,
        deliveries,
        changed=changed,
        accepts=accepts,
        own=handlers.submissions.deciding.own,
        beside=ReadingBeside(workers.reader, parser, deliveries),
    )


def _speaking(
    settings: NodeSettings, clients: Mapping[str, Client], handlers: Handlers
) -> Mapping[str, Client]:
    """Return who may submit: the clients and, with a page or an API, the institutions' users."""
    if settings.page is None and settings.api is None:
        return clients
    return WithStaff(clients, lambda: handlers.register.now, settings.sp)


def _acts(desk: Desk | None, inbound: Inbound, store: Store, queued: asyncio.Event) -> Iterator[Named]:
    """Yield the task that handles users' actions."""
    if desk is not None:
        yield "acts", desk.run(inbound.receive, store, queued)


def _duties(  # noqa: PLR0917 - what `serve` has made
    settings: NodeSettings,
    handlers: Handlers,
    ring: KeyRing,
    store: Store,
    replica: Replica,
    queued: asyncio.Event,
    today: Callable[[], date],
    pace: Pace,
) -> Duties:
    return Duties(
        settings.sp,
        handlers,
        ring,
        store,
        data_folder=settings.data_folder,
        today=today,
        queued=queued,
        caught_up=replica.caught_up,
        pace=pace,
        supervise=partial(keep_running, settings.data_folder),
        forget=partial(forget_destroyed, settings, handlers.register.genesis),
    )


def _doors(
    links: Mapping[str, Link], api: Api | None, others: Mapping[str, Changeable]
) -> dict[str, Changeable]:
    """Return the parts that a reload changes, with links keyed by their kind."""
    return {**others, **links, **({api.kind: api} if api else {})}


def _both_ways(
    serving: Serving,
    api: Api | None,
    copies: Intake | None,
    caught_up: asyncio.Event,
    first: FirstReading,
) -> Iterator[Named]:
    """Yield the inbound, outbound and link tasks. copies: only in a shadow node."""
    yield "inbound", serving.inbound.run()
    yield "lost messages", _read_lost_again(serving, caught_up)
    yield "parts", serving.inbound.watch_parts()
    yield "outbound", serving.outbound.run()
    for kind, link in serving.links.items():
        yield f"{kind} link", first.serving(partial(link.run, serving.inbound.receive))
    if api is not None:
        yield "api", api.run(serving.inbound.receive)
    if copies is not None:
        yield "copies", first.serving(partial(copies.run, serving.inbound.receive))


async def _read_lost_again(serving: Serving, caught_up: asyncio.Event) -> None:
    """Once the ledger is read, reprocess the messages that a restored store never published."""
    await caught_up.wait()
    serving.inbound.look()


def _copies(settings: NodeSettings, network: Network, serving: Serving, store: Store) -> Intake | None:
    """Return a shadow node's intake of copied messages."""
    return Intake(serving, store, settings.data_folder) if network.shadow else None


def _flights(
    settings: NodeSettings, handlers: Handlers, ring: KeyRing, today: Callable[[], date], pace: Pace
) -> Flights:
    origins = Origins(OwnBoxes(handlers.register.id, settings.sp, ring))
    outbox = Outbox(settings.sp, handlers.secrets, today, origins)
    key = BlockKey(settings.sp, handlers.register, ring.signing)
    return Flights(handlers.register.id, key, outbox, pace.now)


def _parser(handlers: Handlers) -> Callable[[], Parser]:
    register, deferral = handlers.register, handlers.deferral
    return current_parser(lambda: register.now, handlers.secrets.speaks_for, lambda: deferral.chosen)


def _accepts(guarded: Attached | None) -> Callable[[], bool]:
    """Return a test for whether there is disk space for clients' messages."""
    gate = guarded.gate if guarded is not None else Gate()
    return lambda: gate.is_open


def _start(
    sp: str, clients: Collection[str], first: FirstReading, ready: Callable[[], None]
) -> Iterator[Named]:
    async def tell() -> None:
        await first.served()
        log.info("node runs", sp=sp, clients=sorted(clients))
        ready()

    yield "first reading", first.run()
    yield "start", tell()


def _watches(
    settings: NodeSettings,
    handlers: Handlers,
    ring: KeyRing,
    store: Store,
    ledger: Ledger,
    replica: Replica,
    *,
    serving: Serving,
    pace: Pace,
) -> tuple[Named, ...]:
    """Return the monitoring and nightly tasks."""
    register = handlers.register

    def current() -> NodeSettings:
        return serving.within(settings)

    watch = Watch(current, handlers, store, ledger, now=pace.now, seconds=pace.clock)
    restarted = {
        "alarms": partial(watch.run, replica.caught_up, pace.watch),
        "membership": partial(watch_membership, current, register, ring, store, replica.caught_up),
        "link alarms": partial(watch_links, serving.links, store),
    }
    return (
        *((name, keep_running(settings.data_folder, name, task)) for name, task in restarted.items()),
        ("error reports", collect_reports(settings.data_folder, store)),
        ("divergence", Divergence(settings.sp, store, ledger).run()),
        ("scrub", scrub_nightly(settings, register.genesis, store)),
        ("old days", seal_nightly(settings, register.genesis.time_zone, store)),
        ("files of old days", watch_files(settings, store)),
    )


def _operators(
    settings: NodeSettings,
    links: Mapping[str, Link],
    api: Api | None,
    guarded: Attached | None,
    operating: Operating,
    first: FirstReading,
) -> Iterator[Named]:
    """Yield the tasks for operators' commands and for the status heartbeat."""

    def connected() -> ConnectedSessions:
        return sessions_of(links, api.refused_logons() if api is not None else ())

    def guard() -> GuardState | None:
        return guarded.guard.state if guarded is not None else None

    yield "operating", operating.run()
    yield "heartbeat", beat(settings.data_folder, connected, guard, operating, first.now)


def _routes(
    guarded: Attached | None, handlers: Handlers, store: Store, caught_up: asyncio.Event
) -> Iterator[Named]:
    """Yield the task that keeps the routes between the members' nats-servers encrypted."""
    if guarded is not None and guarded.routes is not None:
        yield "routes", guarded.routes.run(handlers.register, store, caught_up)


class EventFanout(asyncio.Event):
    """An event that sets several others, to wake every loop that processes a change of the store."""

    def __init__(self, *others: asyncio.Event) -> None:
        super().__init__()
        self._others = others

    def set(self) -> None:
        """Set all the other events."""
        for other in self._others:
            other.set()
