"""Count the host failures that the ledger survives, from what its nats-servers report."""

from collections.abc import Collection, Mapping
from typing import Any

LAG_MAX = 100  # under load a healthy replica is a few blocks behind, and not `current`
SILENT_NANOSECONDS = 5_000_000_000  # a dead replica of an idle stream stays `current`


def count_failures_survived(info: Mapping[str, Any], servers: int, away: Collection[str]) -> int:
    """Return how many more hosts may fail, whichever they are, before the ledger stops.

    info: the leader's STREAM.INFO. servers: how many vote on the cluster's metadata, which needs a majority
    as the stream does. away: those of them that are unreachable.
    """
    cluster: Mapping[str, Any] = info.get("cluster") or {}
    if cluster.get("desired"):  # NATS is still copying the stream
        return 0
    followers: list[Mapping[str, Any]] = cluster.get("replicas") or []
    complete = 1 + sum(_is_complete(one) and one.get("name") not in away for one in followers)
    spare_replicas = complete - _majority(int(info["config"]["num_replicas"]))
    return max(0, min(spare_replicas, servers - len(away) - _majority(servers)))


def _is_complete(follower: Mapping[str, Any]) -> bool:
    is_alive = not follower.get("offline") and 0 < follower.get("active", 0) < SILENT_NANOSECONDS
    return is_alive and bool(follower.get("current") or follower.get("lag", 0) <= LAG_MAX)


def _majority(count: int) -> int:
    return count // 2 + 1
