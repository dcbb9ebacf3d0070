"""Check a node's keys and matching versions, and connect it to the ledger, before it runs."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager, closing, nullcontext
from dataclasses import dataclass

from adapters.secret_files import secret_text_in
from canonical.contracts import CONTRACTS
from node.contracts.determinism import contract_findings, is_judged
from node.daemon.routes import Routes
from node.guard.disk import DiskMarks
from node.guard.external_server import ExternalGuard
from node.guard.own_server import GuardSettings, ServerGuard
from node.keys.keyring import KeyRing
from node.keys.node_keys import NodeKeys, signing_text
from node.ledger.ledger import Ledger, LedgerUnavailableError
from node.nats.config import ServerSettings
from node.nats.jetstream import JetStreamLedger, LedgerSettings
from node.nats.server import EmbeddedServer
from node.network.network_file import Network
from node.recovery.generation import Generation, generation_in, in_generation
from node.recovery.refilling import may_make_stream, take_up
from node.register.stored import stored_register
from node.replica.replica import head
from node.setup.data_folder import STREAM, server_folder
from node.setup.settings import EmbeddedLedger, ExternalLedger, NodeSettings, SettingsError
from node.store.store import STORE_FILE, Store, read_store


class Gate:
    """A flag for whether there is disk space for clients' messages, set by the watchdog."""

    def __init__(self) -> None:
        self.is_open = True

    def set(self, is_open: bool) -> None:  # noqa: FBT001 - the form of the guard's callback
        """Open or close the intake of clients' messages."""
        self.is_open = is_open


@dataclass(frozen=True, slots=True)
class Attached:
    """An open ledger with its server's watchdog, the intake gate and, if embedded, the route manager."""

    ledger: Ledger
    guard: ServerGuard | ExternalGuard
    gate: Gate
    routes: Routes | None


@asynccontextmanager
async def attached(
    settings: NodeSettings, network: Network, ring: KeyRing, store: Store, *, create: bool
) -> AsyncIterator[Attached]:
    """Connect to the ledger and verify it, starting the embedded nats-server if one is configured.

    create: the node has read nothing yet, and may create the first generation's stream.
    """
    path = settings.data_folder / STORE_FILE
    generation = generation_in(settings.network_file, network)
    may_make = may_make_stream(path, generation, is_new=create)
    gate, is_there = Gate(), asyncio.Event()
    async with AsyncExitStack() as stack:
        archive = stack.enter_context(closing(read_store(path)))

        def archived() -> int:
            return head(archive).sequence if is_there.is_set() or not may_make else 0

        def is_gone() -> bool:
            return is_there.is_set() and ledger.is_gone

        def members() -> tuple[str, ...]:
            return tuple(member.sp for member in stored_register(archive, network).now.members)

        guarded, chosen = _guarded(settings, network, members, generation), settings.ledger
        guard: ServerGuard | ExternalGuard
        routes: Routes | None = None
        if isinstance(chosen, EmbeddedLedger):
            own = server_settings(settings, chosen, network)
            guard = ServerGuard(own, guarded, archived=archived, accepting=gate.set, is_gone=is_gone)
            routes = Routes(settings, network, guard.server, ring.signing)
            routes.prepare(stored_register(archive, network), is_new=head(archive).sequence == 0)
            access = _to_own(await stack.enter_async_context(guard.server))
        else:
            fence, accepting = chosen.fence_command, gate.set
            guard = ExternalGuard(
                chosen.monitoring, guarded, fence_command=fence, accepting=accepting, is_gone=is_gone
            )
            access = await _to_external(guard, chosen)
        ledger = _ledger(settings, network, access, guarded.stream, create=may_make)
        await _entered(ledger, routes, stack, store)
        await take_up(ledger, path, generation)
        is_there.set()
        yield Attached(ledger, guard, gate, routes)


@dataclass(frozen=True, slots=True)
class _Access:
    """How the server is reached."""

    servers: tuple[str, ...]
    user: str
    password: str
    monitoring: str | None


def _ledger(
    settings: NodeSettings, network: Network, access: _Access, stream: str, *, create: bool
) -> JetStreamLedger:
    return JetStreamLedger(
        LedgerSettings(
            servers=access.servers,
            user=access.user,
            password=access.password,
            stream=stream,
            sp=settings.sp,
            replicas=network.replicas,
            monitoring=access.monitoring,
            create=create,
        )
    )


async def _entered(
    ledger: JetStreamLedger, routes: Routes | None, stack: AsyncExitStack, store: Store
) -> None:
    """Attach to the ledger. Raises LedgerUnavailableError with the reasons for the server's isolation."""
    try:
        async with routes.telling_alone(store) if routes is not None else nullcontext():
            await stack.enter_async_context(ledger)
    except LedgerUnavailableError as error:
        why = await routes.why_alone() if routes is not None else ""
        raise LedgerUnavailableError(f"{error}{why}") from error


def _to_own(server: EmbeddedServer) -> _Access:
    return _Access((server.url,), server.user, server.password, server.monitoring)


async def _to_external(guard: ExternalGuard, chosen: ExternalLedger) -> _Access:
    """Return an external server's credentials, once the watchdog has checked it."""
    await guard.check()
    password = secret_text_in(chosen.password_file)
    return _Access(chosen.servers, chosen.user, password, chosen.monitoring)


def _guarded(
    settings: NodeSettings,
    network: Network,
    members: Callable[[], tuple[str, ...]],
    generation: Generation | None,
) -> GuardSettings:
    return GuardSettings(
        stream=in_generation(STREAM, generation),
        replicas=network.replicas,
        members=members,
        folder=settings.data_folder,
        disk=disk_marks(settings),
    )


def disk_marks(settings: NodeSettings) -> DiskMarks:
    """Return the disk space thresholds at which a node rejects messages and accepts them again."""
    return DiskMarks(
        full_percent=settings.disk.full_percent,
        low_bytes=settings.disk.low_bytes,
        resume_bytes=settings.disk.low_bytes // 4,
    )


def server_settings(settings: NodeSettings, chosen: EmbeddedLedger, network: Network) -> ServerSettings:
    """Build the embedded nats-server's settings. Different generations never form one cluster."""
    generation = generation_in(settings.network_file, network)
    return ServerSettings(
        name=settings.sp,
        directory=server_folder(settings),
        client_port=chosen.client_port,
        cluster_port=chosen.cluster_port,
        monitor_port=chosen.monitor_port,
        cluster=in_generation(f"yakujo-{network.id.hex()[:16]}", generation),
        cluster_secret=secret_text_in(chosen.cluster_secret_file).strip(),
        routes=chosen.routes,
        cluster_host=chosen.host,
        stream=in_generation(STREAM, generation),
    )


def check_contracts() -> None:
    """Raise SettingsError if an installed matching version could compute differently from other nodes.

    Syntax trees are inspected only if the sources differ from the release, because that takes seconds.
    """
    if is_judged():
        return
    found = [str(finding) for finding in contract_findings(*CONTRACTS)]
    if found:
        raise SettingsError(
            "the matching versions installed here differ from the released ones: "
            f"{'; '.join(found[:3])}. Install yakujo again"
        )


def check_member(settings: NodeSettings, network: Network, keys: NodeKeys) -> None:
    """Raise SettingsError if the signing key belongs to another SP than the settings name.

    Members, keys and delegations may have changed since the network file was made, so
    node.daemon.own_membership checks them once the node has caught up.
    """
    own = signing_text(keys.signing.public_key())
    for member in network.members:
        if member.signing_key == own and member.sp != settings.sp:
            raise SettingsError(
                f"the signing key in {settings.keys_folder} belongs to {member.sp}, not to {settings.sp}: "
                "correct sp, or keys_folder"
            )
