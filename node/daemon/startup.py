"""Check a node's keys and matching versions, and connect it to the ledger, before it runs."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager, closing, nullcontext
from dataclasses import dataclass, replace

from adapters.secret_files import read_secret_text
from node.consortium.nats.config import NatsServerSettings
from node.consortium.nats.jetstream import WAIT_SECONDS, JetStreamLedger, LedgerSettings
from node.consortium.nats.server import EmbeddedServer
from node.consortium.nats.stream_settings import GROWN_REPLICAS
from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.data_folder import STREAM, server_folder
from node.consortium.setup.settings import EmbeddedLedger, ExternalLedger, NodeSettings, SettingsError
from node.consortium.watchdog.disk import DiskThresholds
from node.consortium.watchdog.external_server import ExternalWatchdog
from node.consortium.watchdog.lone_cluster import find_hidden_stream
from node.consortium.watchdog.own_server import EmbeddedWatchdog, WatchdogSettings
from node.consortium.watchdog.server_files import NatsStoreFiles
from node.consortium.watchdog.state import WatchdogState
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import NodeKeys, format_signing_key
from node.core.ledger.ledger import Ledger, LedgerUnavailableError
from node.core.store.store import STORE_FILE, Store, read_store
from node.daemon.ledger_growth import LedgerGrowth
from node.daemon.route_tls import RouteTlsManager
from node.operations.recovery.backup_start import is_from_backup
from node.operations.recovery.generation import (
    Generation,
    load_current_generation,
    members_at,
    name_for_generation,
)
from node.operations.recovery.stream_refill import may_create_stream, prepare_stream
from node.pipeline.contracts.determinism import lint_installation
from node.pipeline.replica.ledger_head import read_ledger_head
from node.reporting.inspection.replicas import count_replicas

CANDIDATE_WAIT_SECONDS = 24 * 3600.0  # an invited node cannot connect before a member types `admit`


class IntakeGate:
    """A flag for whether there is disk space for clients' messages, set by the watchdog."""

    def __init__(self) -> None:
        self.is_open = True

    def set(self, is_open: bool) -> None:  # noqa: FBT001 - the watchdog's callback signature
        """Open or close the intake of clients' messages."""
        self.is_open = is_open


@dataclass(frozen=True, slots=True)
class LedgerAttachment:
    """An open ledger with its server's watchdog, the intake gate and, if embedded, the route manager."""

    ledger: Ledger
    guard: EmbeddedWatchdog | ExternalWatchdog
    gate: IntakeGate
    routes: RouteTlsManager | None
    growth: LedgerGrowth

    @property
    def state(self) -> WatchdogState:
        """The watchdog's state, with the ledger's redundancy."""
        figures = {"replicas": self.growth.replicas, "failures_survived": self.growth.failures_survived}
        return self.guard.state.model_copy(update=figures)


@asynccontextmanager
async def attach_ledger(
    settings: NodeSettings, network: Network, ring: KeyRing, store: Store, *, create: bool, bare: bool = False
) -> AsyncIterator[LedgerAttachment]:
    """Connect to the ledger and verify it, starting the embedded nats-server if one is configured.

    create: the node has read nothing yet, and may create the first generation's stream. bare: the server
    starts without a store, and only routes.
    """
    path = settings.data_folder / STORE_FILE
    generation = load_current_generation(settings.network_file, network)
    may_make = may_create_stream(path, generation, is_new=create)
    gate, is_there = IntakeGate(), asyncio.Event()
    async with AsyncExitStack() as stack:
        archive = stack.enter_context(closing(read_store(path)))

        def archived() -> int:
            return read_ledger_head(archive).sequence if is_there.is_set() or not may_make else 0

        def is_gone() -> bool:
            return is_there.is_set() and ledger.is_gone

        def members() -> tuple[str, ...]:
            return tuple(member.sp for member in load_network_state(archive, network).now.members)

        guarded, chosen = _guarded(settings, network, members, generation), settings.ledger
        guard: EmbeddedWatchdog | ExternalWatchdog
        routes: RouteTlsManager | None = None
        if isinstance(chosen, EmbeddedLedger):
            is_new = read_ledger_head(archive).sequence == 0
            own = _choose_role(server_settings(settings, chosen, network), chosen, network, generation)
            state = load_network_state(archive, network)
            own = replace(own, has_replica=own.has_replica and not bare and settings.sp not in state.owners)
            is_alone = may_make and _is_only_store(own, network, generation, is_new=is_new)
            guarded = replace(guarded, may_form_cluster=is_alone)
            guard = EmbeddedWatchdog(own, guarded, archived=archived, accepting=gate.set, is_gone=is_gone)
            routes = RouteTlsManager(settings, network, guard.server, ring.signing)
            routes.prepare(state, is_new=is_new or is_from_backup(archive))
            access = _to_own(await stack.enter_async_context(guard.server))
        else:
            fence, accepting = chosen.fence_command, gate.set
            guard = ExternalWatchdog(
                chosen.monitoring, guarded, fence_command=fence, accepting=accepting, is_gone=is_gone
            )
            access = await _to_external(guard, chosen)
        ledger = _ledger(settings, network, access, guarded.stream, create=may_make)
        await _entered(ledger, routes, stack, store)
        await prepare_stream(ledger, path, generation)
        is_there.set()
        growth = LedgerGrowth(ledger, routes, count_replicas(settings, NetworkState(network)))
        yield LedgerAttachment(ledger, guard, gate, routes, growth)


def _choose_role(
    own: NatsServerSettings, chosen: EmbeddedLedger, network: Network, generation: Generation | None
) -> NatsServerSettings:
    """Decide whether the server starts with a store; if not, LedgerGrowth adds it. Raises SettingsError."""
    if network.lone_founder is not None and (problem := find_routes_problem(own, network)):
        raise SettingsError(problem)
    if not chosen.invited or NatsStoreFiles(own.directory, own.stream or STREAM).exists:
        return own
    return replace(own, has_replica=own.name in _list_first_stores(network, generation))


def _is_only_store(
    own: NatsServerSettings, network: Network, generation: Generation | None, *, is_new: bool
) -> bool:
    """Return whether no other server can have a store. A node that has read nothing may be out of date."""
    if generation is None:
        return own.routes == (own.address,)
    return not is_new and _list_first_stores(network, generation) == [own.name]


def _list_first_stores(network: Network, generation: Generation | None) -> list[str]:
    """List the members whose servers have a store when a generation begins."""
    members = list(members_at(generation, network) if generation else network.signing_keys)
    founder = network.lone_founder
    return [founder] if founder and founder in members and len(members) < GROWN_REPLICAS else members


def find_routes_problem(server: NatsServerSettings, network: Network) -> str | None:
    """Return an error text if the server's routes would hide the stream in its store."""
    files = NatsStoreFiles(server.directory, server.stream or STREAM)
    return find_hidden_stream(server, files, is_lone_founder=server.name == network.lone_founder)


@dataclass(frozen=True, slots=True)
class _Access:
    """The addresses and credentials of the NATS server."""

    servers: tuple[str, ...]
    user: str
    password: str
    monitoring: str | None
    has_replica: bool = True


def _ledger(
    settings: NodeSettings, network: Network, access: _Access, stream: str, *, create: bool
) -> JetStreamLedger:
    is_candidate = create and isinstance(settings.ledger, EmbeddedLedger) and settings.ledger.invited
    return JetStreamLedger(
        LedgerSettings(
            servers=access.servers,
            user=access.user,
            password=access.password,
            stream=stream,
            sp=settings.sp,
            replicas=network.replicas,
            monitoring=access.monitoring,
            has_replica=access.has_replica,
            create=create,
            wait_seconds=CANDIDATE_WAIT_SECONDS if is_candidate else WAIT_SECONDS,
        )
    )


async def _entered(
    ledger: JetStreamLedger, routes: RouteTlsManager | None, stack: AsyncExitStack, store: Store
) -> None:
    """Attach to the ledger. Raises LedgerUnavailableError with the reasons for the server's isolation."""
    try:
        async with routes.alarm_while_isolated(store) if routes is not None else nullcontext():
            await stack.enter_async_context(ledger)
    except LedgerUnavailableError as error:
        why = await routes.explain_isolation() if routes is not None else ""
        raise LedgerUnavailableError(f"{error}{why}") from error


def _to_own(server: EmbeddedServer) -> _Access:
    return _Access(
        (server.url,), server.user, server.password, server.monitoring, server.settings.has_replica
    )


async def _to_external(guard: ExternalWatchdog, chosen: ExternalLedger) -> _Access:
    """Return an external server's credentials, once the watchdog has checked it."""
    await guard.check()
    password = read_secret_text(chosen.password_file)
    return _Access(chosen.servers, chosen.user, password, chosen.monitoring)


def _guarded(
    settings: NodeSettings,
    network: Network,
    members: Callable[[], tuple[str, ...]],
    generation: Generation | None,
) -> WatchdogSettings:
    return WatchdogSettings(
        stream=name_for_generation(STREAM, generation),
        replicas=network.replicas,
        members=members,
        folder=settings.data_folder,
        disk=disk_marks(settings),
        lone_founder=network.lone_founder,
    )


def disk_marks(settings: NodeSettings) -> DiskThresholds:
    """Return the disk space thresholds at which input waits, and at which the node reads it again."""
    return DiskThresholds(
        full_percent=settings.disk.full_percent,
        low_bytes=settings.disk.low_bytes,
        resume_bytes=settings.disk.low_bytes // 4,
    )


def server_settings(settings: NodeSettings, chosen: EmbeddedLedger, network: Network) -> NatsServerSettings:
    """Build the embedded nats-server's settings. Different generations never form one cluster."""
    generation = load_current_generation(settings.network_file, network)
    second = settings.standby if settings.standby is not None and not settings.standby.primary else None
    return NatsServerSettings(
        name=settings.sp if second is None else f"{settings.sp}_{second.host}",
        has_replica=second is None,
        directory=server_folder(settings),
        client_port=chosen.client_port,
        cluster_port=chosen.cluster_port,
        monitor_port=chosen.monitor_port,
        cluster=name_for_generation(f"yakujo-{network.id.hex()[:16]}", generation),
        cluster_secret=read_secret_text(chosen.cluster_secret_file).strip(),
        routes=chosen.routes,
        cluster_host=chosen.host,
        stream=name_for_generation(STREAM, generation),
    )


def check_contracts() -> None:
    """Raise SettingsError if an installed matching version could compute differently from other nodes."""
    found = [str(finding) for finding in lint_installation()]
    if found:
        raise SettingsError(
            "the matching versions installed here differ from the released ones: "
            f"{'; '.join(found[:3])}. Install yakujo again"
        )


def check_links(settings: NodeSettings) -> None:
    """Raise SettingsError if a takeover would lose a client's messages."""
    obstacles = {one.name: one.link.standby_obstacle for one in settings.clients if settings.standby}
    found = [f"client {name}: {why}" for name, why in obstacles.items() if why]
    if found:
        raise SettingsError("\n".join(found))


def check_member(settings: NodeSettings, network: Network, keys: NodeKeys) -> None:
    """Raise SettingsError if the signing key belongs to another SP than the settings name.

    Members, keys and delegations may have changed since the network file was made, so
    node.daemon.own_membership checks them once the node has caught up.
    """
    own = format_signing_key(keys.signing.public_key())
    for member in network.members:
        if member.signing_key == own and member.sp != settings.sp:
            raise SettingsError(
                f"the signing key in {settings.keys_folder} belongs to {member.sp}, not to {settings.sp}: "
                "correct sp, or keys_folder"
            )
