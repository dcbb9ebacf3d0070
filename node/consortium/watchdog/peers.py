"""Querying which blocks the other members hold while this node's nats-server is down.

A temporary server without a store joins the cluster under another name and queries the stream's leader,
because only the leader knows which replicas are behind.
"""

import asyncio
import json
import secrets
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import nats.errors
from nats.aio.client import Client

from node.consortium.nats.config import USER, NatsServerSettings, render_probe_config
from node.consortium.nats.health import FIRST_SEQUENCE
from node.consortium.nats.monitoring import fetch_monitoring, peer_id
from node.consortium.nats.process import NatsProcess, find_nats_binary
from node.core.base.private_file import write_private

START_SECONDS = 20.0
ASK_SECONDS = 10.0
REQUEST_SECONDS = 1.0


@dataclass(frozen=True, slots=True)
class PeerServers:
    """The other members' nats-servers, as the stream's leader sees them.

    connected: the reachable ones. leader: None if there is none. holders: those with the whole stream,
    including the leader. messages, first, last: the leader's. serves: this node's server should be a replica.
    """

    connected: tuple[str, ...]
    leader: str | None = None
    holders: tuple[str, ...] = ()
    messages: int = 0
    first: int = 0
    last: int = 0
    serves: bool = True


def find_resync_obstacle(
    others: PeerServers, *, members: Iterable[str], replicas: int, archived: int
) -> str | None:
    """Return why this node's server may not restart with an empty store yet; None if that is safe.

    A majority of all replicas must be complete peers, so that an empty server can neither be elected nor
    elect one that lacks a block. archived: the last sequence in the node's archive.
    """
    away = sorted(set(members) - set(others.connected))
    missing = f"; not connected: {', '.join(away)}" if away else ""
    majority = replicas // 2 + 1
    if others.leader is None:
        return f"the other members' servers have not elected a leader{missing}"
    if others.messages != max(0, others.last - FIRST_SEQUENCE + 1):
        return f"the leading server, {others.leader}, has only {others.messages} of {others.last} blocks"
    if others.last < archived:
        return f"the other members have {others.last} blocks, but this node's archive has {archived}"
    if len(others.holders) < majority:
        complete = ", ".join(others.holders)
        return f"{majority} other members must have the whole ledger, but only {complete} has it{missing}"
    return None


def parse_peers(info: Mapping[str, Any], connected: Iterable[str], own: str) -> PeerServers:
    """Parse the peers' state from a STREAM.INFO response. own: the name of this node's server."""
    cluster = info.get("cluster") or {}
    leader = str(cluster.get("leader") or "") or None
    peers = cluster.get("replicas") or ()
    current = [str(peer.get("name")) for peer in peers if peer.get("current") and not peer.get("offline")]
    state = info.get("state") or {}
    return PeerServers(
        connected=tuple(sorted(set(connected))),
        leader=None if leader == own else leader,
        holders=tuple(sorted({name for name in (leader, *current) if name and name != own})),
        messages=int(state.get("messages") or 0),
        first=int(state.get("first_seq") or 0),
        last=int(state.get("last_seq") or 0),
        serves=any(own == peer.get("name") or peer_id(own) == peer.get("peer") for peer in peers),
    )


async def query_peers(settings: NatsServerSettings, stream: str) -> PeerServers:
    """Join the cluster briefly and return the peers' state. Raises NatsServerError or OSError."""
    password = secrets.token_hex(32)
    config = _config_file(settings)
    config.with_suffix(".log").unlink(missing_ok=True)
    write_private(config, render_probe_config(settings, password).encode())
    process = NatsProcess(await find_nats_binary(settings), config)
    found: dict[str, str] = {}

    async def ready() -> None:
        found.update(await process.ports())

    try:
        await process.start(ready, START_SECONDS)
        info = await _stream_info(found["nats"], password, stream)
        routes = await fetch_monitoring(found["monitoring"], "/routez")
    finally:
        await process.stop()
    names = (str(route.get("remote_name")) for route in routes.get("routes") or ())
    return parse_peers(info, names, settings.name)


async def stop_orphan_probe(settings: NatsServerSettings) -> None:
    """Stop a temporary nats-server that was left querying the peers when its daemon was killed."""
    await NatsProcess(Path(), _config_file(settings)).stop_orphan()


def _config_file(settings: NatsServerSettings) -> Path:
    return settings.directory / "asking.conf"


async def _stream_info(url: str, password: str, stream: str) -> dict[str, Any]:
    """Fetch the stream info from the leader; return {} on a timeout or error."""
    client = Client()
    try:
        async with asyncio.timeout(ASK_SECONDS):
            await client.connect(url, user=USER, password=password, error_cb=_ignore_error)
            while True:
                with suppress(nats.errors.Error):
                    answer = await client.request(f"$JS.API.STREAM.INFO.{stream}", timeout=REQUEST_SECONDS)
                    info: dict[str, Any] = json.loads(answer.data)
                    if (info.get("cluster") or {}).get("leader"):
                        return info
                await asyncio.sleep(REQUEST_SECONDS / 4)
    except (TimeoutError, nats.errors.Error):
        return {}
    finally:
        await client.close()


async def _ignore_error(error: Exception) -> None:
    """Ignore errors of the short-lived connection: they show as a missing response."""
    del error
