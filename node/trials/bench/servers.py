"""The local nats-servers of a benchmark's members, run as daemons run them, and a ledger on them."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

from node.consortium.nats.config import NatsServerSettings
from node.consortium.nats.jetstream import JetStreamLedger, LedgerSettings
from node.consortium.nats.server import EmbeddedServer
from node.consortium.setup.data_folder import STREAM
from node.core.store.store import STORE_FILE, Store
from node.trials.bench.scene import SP
from node.trials.ports import claim_ports

_CLUSTER_SECRET = "only-for-a-trial-network"  # noqa: S105 - guards a cluster on loopback that lives for a minute


@asynccontextmanager
async def servers(folder: Path, members: int) -> AsyncIterator[EmbeddedServer]:
    """Run one nats-server per member below `folder`, and yield that of the benchmarked node."""
    ports = claim_ports(3 * members)
    routes = [f"127.0.0.1:{port}" for port in ports[2::3]]
    made = [
        EmbeddedServer(
            NatsServerSettings(
                name=f"sp{number + 1}",
                directory=folder / f"sp{number + 1}" / "nats",
                client_port=ports[3 * number],
                monitor_port=ports[3 * number + 1],
                cluster_port=ports[3 * number + 2],
                cluster="bench",
                cluster_secret=_CLUSTER_SECRET,
                routes=tuple(route for route in routes if route != routes[number]),
            )
        )
        for number in range(members)
    ]
    async with AsyncExitStack() as stack:
        started = [await stack.enter_async_context(server) for server in made]
        yield started[0]


@asynccontextmanager
async def ledger_and_store(
    folder: Path, server: EmbeddedServer, members: int
) -> AsyncIterator[tuple[JetStreamLedger, Store]]:
    """Open the benchmarked node's ledger and store within the context."""
    settings = LedgerSettings(
        servers=(server.url,),
        user=server.user,
        password=server.password,
        stream=STREAM,
        sp=SP,
        replicas=members,
        monitoring=server.monitoring,
    )
    async with JetStreamLedger(settings) as ledger, Store(folder / SP / STORE_FILE) as store:
        yield ledger, store
