"""Fetching JSON from a nats-server's HTTP monitoring endpoints (docs.nats.io, "Monitoring NATS").

node.consortium.nats.health and node.consortium.nats.stream_settings interpret the responses.
"""

import asyncio
import hashlib
import json
import string
import urllib.error
import urllib.request
from typing import Any

MONITORING_SECONDS = 5.0
MONITORING_BYTES_MAX = 16 * 1024 * 1024

# Ignore the environment's proxy settings: the server is on loopback or in the SP's own network.
_DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


async def fetch_monitoring(url: str, path: str) -> dict[str, Any]:
    """Fetch the JSON object at `path`, even with an error status. Raises OSError or ValueError."""
    return await asyncio.to_thread(_fetched, f"{url}{path}")


async def count_voting_servers(monitoring: str) -> int:
    """Return the size of JetStream's cluster; 0 if this server knows no leader of it, or does not respond."""
    try:
        cluster = (await fetch_monitoring(monitoring, "/jsz"))["meta_cluster"]
        return int(cluster["cluster_size"]) if cluster["leader"] else 0
    except (OSError, ValueError, KeyError):
        return 0


def _fetched(url: str) -> dict[str, Any]:
    if not url.startswith(("http://", "https://")):
        raise ValueError("a monitoring URL must begin with http:// or https://")
    try:
        with _DIRECT.open(url, timeout=MONITORING_SECONDS) as answer:
            text = answer.read(MONITORING_BYTES_MAX)
    except urllib.error.HTTPError as error:  # /healthz reports problems in a 503 response
        with error:
            text = error.read(MONITORING_BYTES_MAX)
    fetched = json.loads(text)
    if not isinstance(fetched, dict):
        raise ValueError("the answer is not a JSON object")
    return fetched


def peer_id(name: str) -> str:
    """Return a server's Raft peer id, the only name known to a leader that has never seen the server."""
    return "".join(_DIGITS[byte % len(_DIGITS)] for byte in hashlib.sha256(name.encode()).digest()[:8])


_DIGITS = string.digits + string.ascii_uppercase + string.ascii_lowercase
