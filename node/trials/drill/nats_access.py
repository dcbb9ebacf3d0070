"""Direct access to a provider's nats-server, which a member's operator has and a node never uses."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Any, Final

import nats
import nats.errors
from nats.aio.client import Client

from node.consortium.nats.config import USER
from node.consortium.nats.health import StreamCopy, find_stream_copy
from node.consortium.nats.monitoring import fetch_monitoring
from node.consortium.setup.data_folder import STREAM
from node.consortium.setup.trial import trial_ledger_settings
from node.trials.demo.errors import DemoError
from node.trials.demo.providers import DemoProvider
from node.trials.demo.runner import PATIENCE_SECONDS

ANSWER_SECONDS: Final = 2.0
ASKED_MAX: Final = 20


@asynccontextmanager
async def connect_to_server(provider: DemoProvider) -> AsyncIterator[Client]:
    """Connect to a provider's nats-server with the password from its data directory."""
    url = f"nats://127.0.0.1:{provider.ledger_port}"
    password = (provider.data / "nats" / "client.password").read_text().strip()
    client = await nats.connect(url, user=USER, password=password)
    try:
        yield client
    finally:
        await client.close()


async def publish_raw(client: Client, sp: str, block: bytes) -> int:
    """Publish bytes to the ledger stream as if they were a block of `sp`; return their sequence."""
    acknowledged = await client.request(f"ledger.{sp}", block, timeout=ANSWER_SECONDS)
    return int(json.loads(acknowledged.data)["seq"])


async def find_leader(client: Client) -> str | None:
    """Return the provider whose nats-server leads the ledger stream; None if there is no leader now."""
    with suppress(nats.errors.Error):
        answer = await client.request(f"$JS.API.STREAM.INFO.{STREAM}", b"{}", timeout=ANSWER_SECONDS)
        found: dict[str, Any] = json.loads(answer.data)
        return (found.get("cluster") or {}).get("leader") or None
    return None


async def wait_for_leader(provider: DemoProvider, *, but: str = "") -> str:
    """Ask a provider's nats-server until the ledger has a leader other than `but`. Raises DemoError."""
    async with connect_to_server(provider) as client:
        for _ in range(round(PATIENCE_SECONDS)):
            if (found := await find_leader(client)) and found != but:
                return found
            await asyncio.sleep(1)
    raise DemoError(f"the ledger's servers have elected no leader: see {provider.log}")


async def transfer_leadership(client: Client, sp: str) -> bool:
    """Try to make the nats-server of `sp` the ledger stream's leader; return whether it leads now."""
    wish = json.dumps({"placement": {"preferred": sp}}).encode()
    for _ in range(ASKED_MAX):
        if await find_leader(client) == sp:
            return True
        with suppress(nats.errors.Error):
            await client.request(f"$JS.API.STREAM.LEADER.STEPDOWN.{STREAM}", wish, timeout=ANSWER_SECONDS)
        await asyncio.sleep(ANSWER_SECONDS / 4)
    return False


async def query_stream_copy(provider: DemoProvider) -> StreamCopy | None:
    """Query a provider's nats-server for the state of its copy of the stream; None if unavailable."""
    url = f"http://127.0.0.1:{trial_ledger_settings(provider.ledger_port).monitor_port}"
    with suppress(OSError, ValueError):
        return find_stream_copy(
            await fetch_monitoring(url, "/jsz?accounts=true&streams=true&config=true"), STREAM
        )
    return None
