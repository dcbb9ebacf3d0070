"""The composition root: builds a node's running tasks from its settings."""

import asyncio
import math
from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import AsyncExitStack, suppress
from datetime import date
from functools import partial
from types import MappingProxyType

import structlog

from adapters.link import Link, Reconfigurable, RejectionHandler
from node.consortium.encryption.self_encryption import SelfCipher
from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.data_folder import check_network, lock_data_folder, save_archive_folder
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings
from node.consortium.watchdog.state import WatchdogState
from node.core.base.event_fanout import EventFanout
from node.core.base.garbage_collection import rare_collections
from node.core.base.named_tasks import NamedTask, run_together
from node.core.keys.keyring import KeyRing
from node.core.ledger.ledger import Ledger
from node.core.store.disk_space import suppress_disk_full
from node.core.store.file import StoreFullError
from node.core.store.internal_errors import collect_reports, keep_running
from node.core.store.store import STORE_FILE, Store
from node.daemon.book_updates import list_book_tasks
from node.daemon.due_backups import take_due_backups
from node.daemon.host_roles import HostRoles
from node.daemon.lease_renewal import LeaseRenewer
from node.daemon.link_alarms import watch_links
from node.daemon.mirrored_ledger import MirroredLedger
from node.daemon.operator_commands import OperatorCommandHandler, build_command_handler
from node.daemon.outside_folders import prepare_folders
from node.daemon.own_membership import watch_membership
from node.daemon.periodic_tasks import PeriodicTasks, TaskIntervals
from node.daemon.port_alarms import watch_ports
from node.daemon.ports import check_ports
from node.daemon.readiness import HostReadiness
from node.daemon.replica_alarms import watch_replicas
from node.daemon.replication_setup import build_replication
from node.daemon.serving_tasks import list_action_tasks, list_link_tasks, list_pipeline_tasks, start_serving
from node.daemon.startup import (
    IntakeGate,
    LedgerAttachment,
    attach_ledger,
    check_contracts,
    check_links,
    check_member,
)
from node.daemon.startup_replay import StartupReplay
from node.daemon.takeover_hooks import record_handlers
from node.daemon.usage_records import keep_usage_records
from node.daemon.workers import MakeWorkers, NodeWorkers, build_workers
from node.onboarding.new_client.old_mappings import migrate_tables
from node.onboarding.new_client.stored_charsets import record_charsets
from node.onboarding.shadow.intake import ShadowIntake
from node.operations.backup.archive_alarms import watch_archive_files
from node.operations.backup.nightly_archiving import archive_nightly
from node.operations.monitoring.alarm_monitor import AlarmMonitor
from node.operations.monitoring.metrics_endpoint import metrics_server, serve_metrics
from node.operations.monitoring.notifier import run_notifier
from node.operations.monitoring.status_sampler import StatusSampler
from node.operations.monitoring.telemetry import build_exporter, send_metrics
from node.operations.recovery.generation import load_current_generation
from node.operations.recovery.quarantine_steps import apply_quarantine, follow_quarantine
from node.pipeline.clients.client import Client
from node.pipeline.clients.keyrings import ClientKeyrings
from node.pipeline.clients.links import build_links
from node.pipeline.clients.message_parser import MessageParser, make_parser_factory
from node.pipeline.clients.staff import ClientsWithStaff
from node.pipeline.inbound.awaited_grants import awaits_grant
from node.pipeline.inbound.client_changes import ClientServices, is_link_closed, links_by_client
from node.pipeline.inbound.decrypting_intake import DecryptingIntake
from node.pipeline.inbound.intake import MessageIntake
from node.pipeline.inbound.parse_worker_proxy import ParseWorkerProxy
from node.pipeline.inbound.steps.unapproved_details import save_choices
from node.pipeline.inbound.unknown_codes.journal import PURPOSE, WaitingJournal
from node.pipeline.outbound.custodian_queue import InstructionReview
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.sender import DeliverySender
from node.pipeline.publishing.block_builder import make_block_builder
from node.pipeline.publishing.lease import NO_LEASE, HostLease
from node.pipeline.publishing.publisher import Publisher
from node.pipeline.publishing.recovery_state import read_recovery
from node.pipeline.publishing.suspension import is_suspended
from node.pipeline.replica.assembly import MakeHandlers, build_replica
from node.pipeline.replica.divergence import DivergenceFinder
from node.pipeline.replica.entry_applier import EntryHandlers
from node.pipeline.replica.ledger_head import read_ledger_head
from node.pipeline.replica.replica import Replica
from node.pipeline.settlement.records.quarantine import read_quarantine
from node.reporting.audit.nightly import scrub_nightly
from node.reporting.inspection.heartbeat import (
    ConnectedSessions,
    collect_sessions,
    delete_heartbeat,
    write_heartbeats,
)
from node.reporting.inspection.liveness import report_life
from node.reporting.trade_index.background_update import purge_destroyed_days
from node.web.api.service import ApiService, build_api
from node.web.page.child import PageSupervisor
from node.web.page.reports.api_exports import export_for_api
from node.workflow.action_handlers import notes
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import HandlerContext
from node.workflow.users.publisher import publish_people

log = structlog.get_logger(__name__)


async def run_node(settings: NodeSettings, ready: Callable[[], None] = lambda: None) -> None:
    """Run a node until it is cancelled or hits an error that it cannot wait out.

    ready: called when the node is attached to the ledger and serves its clients.
    """
    network = load_network(settings.network_file)
    ring = KeyRing.load(settings.keys_folder, load_key_protection(settings))
    _check_settings(settings, network, ring)
    lease, in_effect = HostLease(is_needed=settings.standby is not None), deque([settings], maxlen=1)
    readiness = HostReadiness(lambda: in_effect[0], lease)
    sampler, zone = StatusSampler(settings), network.time_zone
    metrics, collector = metrics_server(settings, sampler, readiness.is_ready), build_exporter(settings)
    settings.data_folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    with lock_data_folder(settings.data_folder), rare_collections():
        for client in settings.clients:
            migrate_tables(client)
        async with AsyncExitStack() as stack:
            store, found = await _attach(stack, settings, network, ring)
            in_effect.append(settings := await store.write(partial(record_charsets, settings, network)))
            ledger = MirroredLedger(found.ledger, lambda: in_effect[0], store, found.growth.is_unreplicated)
            async with asyncio.TaskGroup() as group:
                group.create_task(found.guard.run(), name="guard")
                group.create_task(ledger.run(), name="mirror")
                group.create_task(report_life(settings.data_folder, lambda: _probe_store(store)), name="life")
                group.create_task(serve_metrics(metrics), name="metrics")
                _keep_running(group, settings, "telemetry", partial(send_metrics, collector, sampler))
                _keep_running(group, settings, "notices", partial(run_notifier, settings, zone, sampler))
                _keep_running(group, settings, "usage records", partial(keep_usage_records, settings, store))
                page = PageSupervisor(settings, network, ring)
                group.create_task(readiness.run(), name="readiness")
                group.create_task(lease.run_while_held(page.run), name="page")
                group.create_task(watch_ports(lambda: in_effect[0], store), name="ports")

                def taken_over(now: NodeSettings) -> None:
                    in_effect.append(now)
                    page.apply_settings(now)
                    if found.routes is not None:
                        found.routes.apply_settings(now)

                others = {"metrics": metrics} if metrics else {}
                parts = (network, ring, store, ledger, ready)
                active = partial(serve, guarded=found, others=others, taken_over=taken_over, desk=page.desk)
                roles = HostRoles(lambda: in_effect[0], *parts, lease, taken_over, guarded=found)
                while True:
                    with suppress_disk_full(settings.data_folder) as room:
                        await roles.run(
                            lambda: active(in_effect[0], *parts, lease=lease, is_ledger_safe=ledger.is_safe)
                        )
                    await room.wait()


def _check_settings(settings: NodeSettings, network: Network, ring: KeyRing) -> None:
    """Raise SettingsError if the node must not run with these keys, matching versions or links."""
    check_member(settings, network, ring.keys)
    check_contracts()
    check_links(settings)


async def _check_store(store: Store, settings: NodeSettings, network: Network) -> bool:
    """Check a newly opened store, and return whether it is empty. Raises NetworkError."""
    await store.write(partial(save_choices, choices=settings.unapproved_details))
    await store.write(lambda connection: check_network(connection, network))
    await store.write(partial(save_archive_folder, settings=settings))  # before any trade is read
    await store.write(partial(apply_quarantine, state=read_quarantine(settings.data_folder)))
    return (await store.write(read_ledger_head)).sequence == 0


def _keep_running(
    group: asyncio.TaskGroup, settings: NodeSettings, name: str, task: Callable[[], Awaitable[None]]
) -> None:
    group.create_task(keep_running(settings.data_folder, name, task), name=name)


async def _attach(
    stack: AsyncExitStack, settings: NodeSettings, network: Network, ring: KeyRing
) -> tuple[Store, LedgerAttachment]:
    """Open the store and connect to the ledger, until `stack` is closed."""
    check_ports(settings)
    delete_heartbeat(settings.data_folder)
    store = await stack.enter_async_context(Store(settings.data_folder / STORE_FILE))
    is_new = await _check_store(store, settings, network)
    return store, await stack.enter_async_context(
        attach_ledger(settings, network, ring, store, create=is_new)
    )


async def _probe_store(store: Store) -> None:
    """Return once the store has run a job, which a hung node never does."""
    with suppress(StoreFullError):  # a full disk is not a hang, and a restart would not help
        await store.write(lambda _: None)


MakeLinks = Callable[[NodeSettings, RejectionHandler], dict[str, Link]]
DEFAULT_INTERVALS = TaskIntervals()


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
    pace: TaskIntervals = DEFAULT_INTERVALS,
    guarded: LedgerAttachment | None = None,
    others: Mapping[str, Reconfigurable] = MappingProxyType({}),
    taken_over: Callable[[NodeSettings], None] = lambda _: None,
    desk: ActionDispatcher | None = None,
    make_workers: MakeWorkers = build_workers,
    lease: HostLease = NO_LEASE,
    is_ledger_safe: Callable[[], bool] = lambda: False,
) -> None:
    """Build the pipelines and links, and run all their tasks. others, taken_over: get reloaded settings."""
    changed, workers = EventFanout(to_publish := asyncio.Event()), make_workers(settings, network)
    apply = partial(build_replica, settings, network, ring, store, ledger, records=record_handlers(settings))
    built = await apply(changed=changed, make_handlers=make_handlers, judges=workers.judges)
    clients, deliveries, handlers, replica = built
    parser, accepts, state = _parser(handlers), _accepts(guarded), handlers.network_state
    first, opened = _startup_replay(store, replica, ledger, pace, lease), _without_closed(settings, state)
    inbound = _inbound(settings, clients, handlers, store, deliveries, changed, accepts, parser, workers)
    transport = partial(_transport, review=handlers.instructing.queued)
    decrypting, links, outbound = transport(opened, clients, inbound, store, changed, make_links, lease)
    blocks, today = make_block_builder(settings.sp, state, handlers.secrets, ring, today)
    replica.landings.on_archived = inbound.note_published
    inbound.set_journal(WaitingJournal(SelfCipher(state.id, settings.sp, ring, PURPOSE), today))
    api = _api(opened, clients, handlers, inbound, store, changed, accepts, parser, first, desk)
    serving = ClientServices(clients, links, _doors(links, api, others), deliveries, inbound, outbound, store)
    operate = partial(build_command_handler, settings, serving, handlers, ring, changed, taken_over)
    replicate = partial(build_replication, settings, state, ring, serving, (api, desk), lease, today)
    start = partial(start_serving, settings, store, replicate(is_ledger_safe, to_publish, changed.add()))
    pipeline = list_pipeline_tasks(serving, api, replica.caught_up, lease)
    actions = list_action_tasks(desk, serving, changed, state, today)
    linked = list_link_tasks(serving, decrypting, _copies(settings, network, serving, store), first)
    tasks: tuple[NamedTask, ...] = (
        *await start(replica.caught_up, pipeline, actions, linked, list_book_tasks(settings, state, serving)),
        ("publisher", Publisher(blocks, replica, store, ledger, to_publish).run()),
        *(*_applying(replica, workers), *_start(settings.sp, serving, first, ready)),
        ("lease", LeaseRenewer(settings, lease, ring, store, ledger, replica, to_publish).run()),
        ("duties", _duties(settings, handlers, ring, store, replica, changed, today, pace).run()),
        *_watches(settings, handlers, ring, store, ledger, replica, serving=serving, pace=pace),
        *_operators(settings, serving, api, guarded, operate(replica=replica, ledger=ledger), first),
    )
    await run_together((*tasks, *_access(settings, guarded, state, store, replica.caught_up, changed.add())))


def _without_closed(settings: NodeSettings, state: NetworkState) -> NodeSettings:
    """Leave out the clients whose links stay closed."""
    clients = (one for one in settings.clients if not is_link_closed(one, state, settings.sp))
    return settings.model_copy(update={"clients": tuple(clients)})


def _startup_replay(
    store: Store, replica: Replica, ledger: Ledger, pace: TaskIntervals, lease: HostLease
) -> StartupReplay:
    away = math.inf if store.read(read_recovery) else pace.away  # only the ledger has the links' state
    return StartupReplay(store.read(read_ledger_head).sequence, replica, ledger, away, lease)


def _applying(replica: Replica, workers: NodeWorkers) -> Iterator[NamedTask]:
    """Yield the tasks that apply the ledger: the replica and its workers."""
    yield "replica", replica.run()
    yield from workers.tasks()


def _inbound(  # noqa: PLR0917 - the parts built by `serve`
    settings: NodeSettings,
    clients: Mapping[str, Client],
    handlers: EntryHandlers,
    store: Store,
    deliveries: DeliveryRouter,
    changed: asyncio.Event,
    accepts: Callable[[], bool],
    parser: Callable[[], MessageParser],
    workers: NodeWorkers,
) -> MessageIntake:
    for client in clients.values():
        client.format.load_secrets()  # a missing key stops the start, and not each message
    return MessageIntake(
        parser,
        _senders(settings, clients, handlers),
        store,
        deliveries,
        changed=changed,
        accepts=accepts,
        own=handlers.submissions.deciding.own,
        beside=ParseWorkerProxy(workers.reader, parser, deliveries),
        awaits_grant=partial(
            awaits_grant, sp=settings.sp, network_state=handlers.network_state, secrets=handlers.secrets
        ),
        is_suspended=partial(is_suspended, state=handlers.network_state),
    )


def _api(  # noqa: PLR0917 - the parts built by `serve`
    settings: NodeSettings,
    clients: Mapping[str, Client],
    handlers: EntryHandlers,
    inbound: MessageIntake,
    store: Store,
    changed: EventFanout,
    accepts: Callable[[], bool],
    parser: Callable[[], MessageParser],
    first: StartupReplay,
    desk: ActionDispatcher | None,
) -> ApiService | None:
    state, export = handlers.network_state, export_for_api
    speak = partial(
        notes.submit_note, HandlerContext(settings, state.genesis, inbound.receive, store, changed)
    )
    return build_api(
        settings, state, clients, parser, store, accepts, first.now, changed.add(), speak, desk, export=export
    )


def _transport(  # noqa: PLR0917 - the parts built by `serve`
    settings: NodeSettings,
    clients: Mapping[str, Client],
    inbound: MessageIntake,
    store: Store,
    changed: EventFanout,
    make_links: MakeLinks | None,
    lease: HostLease,
    *,
    review: InstructionReview,
) -> tuple[DecryptingIntake, dict[str, Link], DeliverySender]:
    """Build the links, the step through which they reach the intake, and the sender that feeds them."""
    keyrings = ClientKeyrings(clients)
    decrypting = DecryptingIntake(inbound, clients, keyrings, settings.data_folder)
    prepare_folders(settings)
    links = (make_links or build_links)(settings, decrypting)
    linked = links_by_client({one.name: clients[one.name] for one in settings.clients}, links)
    sender = DeliverySender(
        linked,
        clients,
        store,
        changed.add(),
        keyrings,
        lease=lease,
        review=review,
        on_review=changed.set,
    )
    return decrypting, links, sender


def _senders(
    settings: NodeSettings, clients: Mapping[str, Client], handlers: EntryHandlers
) -> Mapping[str, Client]:
    """Return who may submit: the clients and, with a page or an API, the institutions' users."""
    if settings.page is None and settings.api is None:
        return clients
    return ClientsWithStaff(clients, lambda: handlers.network_state.now, settings.sp)


def _duties(  # noqa: PLR0917 - the parts built by `serve`
    settings: NodeSettings,
    handlers: EntryHandlers,
    ring: KeyRing,
    store: Store,
    replica: Replica,
    queued: asyncio.Event,
    today: Callable[[], date],
    pace: TaskIntervals,
) -> PeriodicTasks:
    if generation := load_current_generation(settings.network_file, handlers.network_state.genesis):
        handlers.own.announcements.generation_start = generation.statement.size  # before the replica runs
    return PeriodicTasks(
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
        forget=partial(purge_destroyed_days, settings, handlers.network_state.genesis),
    )


def _doors(
    links: Mapping[str, Link], api: ApiService | None, others: Mapping[str, Reconfigurable]
) -> dict[str, Reconfigurable]:
    """Return the parts that a reload changes, with links keyed by their kind."""
    return {**others, **links, **({api.kind: api} if api else {})}


def _copies(
    settings: NodeSettings, network: Network, serving: ClientServices, store: Store
) -> ShadowIntake | None:
    """Return a shadow node's intake of copied messages."""
    return ShadowIntake(serving, store, settings.data_folder) if network.shadow else None


def _parser(handlers: EntryHandlers) -> Callable[[], MessageParser]:
    return make_parser_factory(handlers.network_state, handlers.secrets.acts_for)


def _accepts(guarded: LedgerAttachment | None) -> Callable[[], bool]:
    """Return a test for whether there is disk space for clients' messages."""
    gate = guarded.gate if guarded is not None else IntakeGate()
    return lambda: gate.is_open


def _start(
    sp: str, serving: ClientServices, first: StartupReplay, ready: Callable[[], None]
) -> Iterator[NamedTask]:
    async def tell() -> None:
        await first.wait_until_serving()
        await serving.published.wait()  # a script may invite a user as soon as the node is ready
        log.info("node runs", sp=sp, clients=sorted(serving.clients))
        ready()

    yield "first reading", first.run()
    yield "start", tell()


def _watches(
    settings: NodeSettings,
    handlers: EntryHandlers,
    ring: KeyRing,
    store: Store,
    ledger: Ledger,
    replica: Replica,
    *,
    serving: ClientServices,
    pace: TaskIntervals,
) -> tuple[NamedTask, ...]:
    """Return the monitoring and nightly tasks."""
    network_state = handlers.network_state

    def current() -> NodeSettings:
        return serving.with_current_clients(settings)

    watch = AlarmMonitor(current, handlers, store, ledger)
    restarted = {
        "alarms": partial(watch.run, replica.caught_up, pace.watch),
        "membership": partial(watch_membership, current, network_state, ring, store, replica.caught_up),
        "replicas": partial(watch_replicas, current, network_state, store, ledger, pace.watch),
        "link alarms": partial(watch_links, serving.links, store, serving.outbound.keyrings, serving.clients),
    }
    return (
        *((name, keep_running(settings.data_folder, name, task)) for name, task in restarted.items()),
        ("error reports", collect_reports(settings.data_folder, store)),
        ("quarantine", follow_quarantine(settings, store)),
        ("divergence", DivergenceFinder(settings.sp, store, ledger).run()),
        ("scrub", scrub_nightly(settings, network_state.genesis, store)),
        ("old days", archive_nightly(settings, network_state.genesis.time_zone, store)),
        ("files of archived days", watch_archive_files(settings, store)),
    )


def _operators(
    settings: NodeSettings,
    serving: ClientServices,
    api: ApiService | None,
    guarded: LedgerAttachment | None,
    operating: OperatorCommandHandler,
    first: StartupReplay,
) -> Iterator[NamedTask]:
    """Yield the tasks for operators' commands and for the status heartbeat."""

    def connected() -> ConnectedSessions:
        return collect_sessions(serving.links, api.refused_logons() if api is not None else ())

    def guard() -> WatchdogState | None:
        return guarded.state if guarded is not None else None

    yield "operating", operating.run()
    folder, longest = settings.data_folder, serving.store.timer.find_longest
    yield "heartbeat", write_heartbeats(folder, connected, guard, operating, first.now, longest_job=longest)


def _access(
    settings: NodeSettings,
    guarded: LedgerAttachment | None,
    state: NetworkState,
    store: Store,
    caught_up: asyncio.Event,
    changed: asyncio.Event,
) -> Iterator[NamedTask]:
    """Yield the tasks that keep the page's users, the replicas, the backups and the routes current."""
    if settings.page is not None:
        yield "people", publish_people(settings, state, store, caught_up, changed)
    if guarded is not None:
        yield "growth", guarded.growth.run(state, store, caught_up)
        backups = partial(take_due_backups, settings, state, store, caught_up)
        yield "backups", keep_running(settings.data_folder, "backups", backups)
    if guarded is not None and guarded.routes is not None:
        yield "routes", guarded.routes.run(state, store, caught_up)
