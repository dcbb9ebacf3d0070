"""A ledger feed served by this node's own nats-server, so that another member's outage does not stall it.

JetStream places a consumer on any server that holds the stream. If that server stops, the reader notices only
after three seconds of silence. So a remote consumer is recreated until it lands on the local server. A node
whose server has no copy of the stream accepts a remote one. Shorter heartbeats would drop healthy readers
under load.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

import structlog
from nats.aio.client import Client

from node.consortium.nats.feed import BlockFeed
from node.consortium.nats.monitoring import peer_id
from node.core.ledger.ledger import LedgerUnavailableError

ATTEMPTS_MAX = 16  # one attempt in three is local, so all fail about once in 650 times
AGAIN_SECONDS = 30.0  # a remote feed is read for this long, then recreated

log = structlog.get_logger(__name__)

JetStreamApi = Callable[[str, dict[str, Any]], Awaitable[dict[str, Any]]]


async def open_local_feed(client: Client, stream: str, after: int, api: JetStreamApi) -> BlockFeed:
    """Open a feed of the blocks after sequence `after`, on this node's own server if possible.

    api: calls the JetStream API; its exceptions propagate.
    """
    here = str(client._server_info.get("server_name"))  # may change if the client has several servers
    if not holds_stream(await api(f"STREAM.INFO.{stream}", {}), here):
        feed, server = await _create_feed(client, stream, after, api)
        log.info(
            "reading_remote_server_without_local_replica",
            server=server,
        )
        return feed
    for _ in range(ATTEMPTS_MAX):
        feed, server = await _create_feed(client, stream, after, api)
        if server in {here, None}:
            return feed
        await feed.close()
        with suppress(LedgerUnavailableError):  # on failure the server expires it
            await api(f"CONSUMER.DELETE.{feed.path}", {})
    feed, server = await _create_feed(client, stream, after, api)
    if server != here:
        log.info("reading_remote_server_temporarily", server=server)
        why = f"the server of {server} answered instead"
        asyncio.get_running_loop().call_later(AGAIN_SECONDS, feed.interrupt, why)
    return feed


async def _create_feed(
    client: Client, stream: str, after: int, api: JetStreamApi
) -> tuple[BlockFeed, str | None]:
    """Create a feed, and return it with the name of its server; that is None without a cluster."""
    feed = BlockFeed(client, stream, after)
    try:
        await feed.open()
        made = await api(f"CONSUMER.CREATE.{feed.path}", feed.request)
    except BaseException:
        await feed.close()
        raise
    return feed, (made.get("cluster") or {}).get("leader")


def holds_stream(info: Mapping[str, Any], server: str) -> bool:
    """Return whether STREAM.INFO lists `server`, by name or peer id, as holding the stream."""
    cluster = info.get("cluster") or {}
    replicas = cluster.get("replicas") or ()
    return (
        not cluster
        or server == cluster.get("leader")
        or any(server == one.get("name") or peer_id(server) == one.get("peer") for one in replicas)
    )


def is_from_leader(info: Mapping[str, Any]) -> bool:
    """Return whether a STREAM.INFO response comes from the stream's leader, and so is up to date.

    A server in a minority responds for itself only. So may the stream's original server just after its start,
    even if it has lost its copy. A responder never lists itself among the replicas.
    """
    if (cluster := info.get("cluster")) is None:
        return True
    others = {one.get("name") for one in cluster.get("replicas") or ()}
    return bool(cluster.get("leader")) and cluster["leader"] not in others
