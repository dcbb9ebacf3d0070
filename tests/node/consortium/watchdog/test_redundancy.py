"""The number of host failures that `yakujo status` says the ledger survives."""

import os

import pytest

from adapters.clock import epoch_seconds
from node.consortium.nats.jetstream import JetStreamLedger, LedgerSettings
from node.consortium.nats.redundancy import count_failures_survived
from node.consortium.watchdog.state import WatchdogState
from node.daemon.ledger_growth import LedgerGrowth
from node.reporting.inspection.heartbeat import Heartbeat
from node.reporting.inspection.status import _of_heartbeat

HEALTHY = {"name": "sp2", "current": True, "active": 200_000_000}


@pytest.mark.parametrize(
    ("third", "servers", "away", "expected"),
    [
        ({}, 3, (), 1),
        ({"current": False, "lag": 2}, 3, (), 1),
        ({"current": False, "lag": 50_000}, 3, (), 0),
        ({"active": 9_000_000_000}, 3, (), 0),
        ({}, 3, ("sp3",), 0),
        ({}, 4, ("sp4",), 0),
        ({}, 5, (), 1),
    ],
)
def test_both_the_stream_and_the_cluster_need_a_majority(third, servers, away, expected):
    cluster = {"leader": "sp1", "replicas": [HEALTHY, {**HEALTHY, "name": "sp3", **third}]}
    assert (
        count_failures_survived({"config": {"num_replicas": 3}, "cluster": cluster}, servers, away)
        == expected
    )


def test_one_replica_survives_nothing_among_three_servers():
    assert count_failures_survived({"config": {"num_replicas": 1}}, 3, ()) == 0


def test_the_last_measurement_of_a_hanging_node_is_not_reported():
    then = epoch_seconds() - 600
    guard = WatchdogState(word="well", text="", since=then, written=then, replicas=3, failures_survived=1)
    shown = _of_heartbeat(Heartbeat(pid=os.getpid(), started=then, written=then, guard=guard), None)["guard"]
    assert (shown.replicas, shown.failures_survived) == (3, None)


async def test_an_unreachable_ledger_survives_nothing():
    unconnected = JetStreamLedger(LedgerSettings((), "node", "", "LEDGER", "sp1", 3))
    unconnected._client._status = unconnected._client.CLOSED
    growth = LedgerGrowth(unconnected, None, 1)
    await growth._measure(["sp1", "sp2", "sp3"])
    assert growth.failures_survived == 0
