"""Convert a stand-alone nats-server into a cluster of one, which other servers can join.

A clustered server serves only the streams in the cluster's metadata, and NATS forms no cluster of fewer than
two servers. So two temporary servers form one in a scratch folder, the second is removed, and the first
creates an empty stream under the ledger's name. One rename moves that metadata into the real store. No block
is touched, and an interrupted conversion starts again.
"""

import asyncio
import json
import secrets
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import nats.errors
from nats.aio.client import Client

from adapters.durable_files import replace_durably
from node.consortium.nats.config import SYSTEM_USER, USER, NatsServerSettings, render_forming_config
from node.consortium.nats.monitoring import count_voting_servers
from node.consortium.nats.process import NatsProcess, ServerStartError, find_nats_binary
from node.consortium.nats.stream_settings import stream_config
from node.consortium.watchdog.peers import START_SECONDS, query_peers
from node.consortium.watchdog.server_files import NatsStoreFiles
from node.core.base.private_file import write_private

FORM_SECONDS = 60.0
RETRY_SECONDS = 0.2
_CONFIG = "forming.conf"


async def form_lone_cluster(settings: NatsServerSettings, store: NatsStoreFiles) -> None:
    """Give a stopped server's store the metadata of a cluster of one. Raises NatsServerError, OSError."""
    scratch = settings.directory / "forming"
    await _discard(scratch)
    own = replace(settings, directory=scratch / "own", routes=(), cluster_secret=secrets.token_hex(32))
    try:
        async with asyncio.timeout(FORM_SECONDS):
            await _write_metadata(own, store.stream)
    except (TimeoutError, nats.errors.Error) as error:
        raise ServerStartError(f"the server could not form a cluster: see the logs in {scratch}") from error
    store.root.mkdir(mode=0o700, parents=True, exist_ok=True)
    replace_durably(NatsStoreFiles(own.directory, store.stream).metadata, store.metadata)
    await _discard(scratch)


async def wake_lone_cluster(settings: NatsServerSettings, stream: str) -> None:
    """Connect a temporary server: after a start, NATS elects no leader until it has had one route."""
    await query_peers(replace(settings, routes=(settings.address,)), stream)


def find_hidden_stream(
    settings: NatsServerSettings, store: NatsStoreFiles, *, is_lone_founder: bool
) -> str | None:
    """Return an error text if a server with these routes would not serve the stream in its store."""
    if store.is_clustered and not settings.routes:
        return (
            "routes under [ledger] is empty, but this server's store belongs to a cluster: "
            "list the members' cluster ports again"
        )
    if settings.routes and store.is_standalone and not is_lone_founder:
        return (
            "routes under [ledger] would hide the stream, which this server created outside a cluster: "
            "empty routes again, or see `yakujo ledger rebuild`"
        )
    return None


async def _discard(scratch: Path) -> None:
    for server in ("own", "second"):
        await NatsProcess(Path(), scratch / server / _CONFIG).stop_orphan()
    with suppress(FileNotFoundError):
        shutil.rmtree(scratch)


async def _write_metadata(own: NatsServerSettings, stream: str) -> None:
    password = secrets.token_hex(32)
    async with _temporary_server(own, password) as urls:
        route, folder = urls["cluster"].rpartition("/")[2], own.directory.with_name("second")
        second = replace(own, name=f"{own.name}_forming", directory=folder, routes=(route,))
        async with _temporary_server(second, password):
            # A leader that removes itself may never reply, and then the repeated request fails.
            while await count_voting_servers(urls["monitoring"]) != 1:
                await _request(urls["nats"], SYSTEM_USER, password, "SERVER.REMOVE", {"peer": second.name})
                await asyncio.sleep(RETRY_SECONDS)
        creation = (f"STREAM.CREATE.{stream}", stream_config(stream, 1))
        while not await _request(urls["nats"], USER, password, *creation):  # noqa: ASYNC110 - a retry
            await asyncio.sleep(RETRY_SECONDS)


@asynccontextmanager
async def _temporary_server(settings: NatsServerSettings, password: str) -> AsyncIterator[dict[str, str]]:
    """Run a server on loopback, and yield its URLs by kind."""
    settings.directory.mkdir(mode=0o700, parents=True)
    config = settings.directory / _CONFIG
    write_private(config, render_forming_config(settings, password).encode())
    process, urls = NatsProcess(await find_nats_binary(settings), config), dict[str, str]()

    async def ready() -> None:
        urls.update(await process.ports())

    try:
        await process.start(ready, START_SECONDS)
        yield urls
    finally:
        await process.stop()


async def _request(url: str, user: str, password: str, subject: str, body: dict[str, Any]) -> bool:
    """Send a JetStream API request; return whether it succeeded, which takes an elected leader."""
    client = Client()
    await client.connect(url, user=user, password=password, allow_reconnect=False)
    try:
        response = await client.request(f"$JS.API.{subject}", json.dumps(body).encode(), timeout=2)
        return "error" not in json.loads(response.data)
    except (nats.errors.TimeoutError, nats.errors.NoRespondersError):
        return False
    finally:
        await client.close()
