"""The number of host failures that `yakujo status` says the ledger survives."""

import pytest

from node.consortium.nats.redundancy import count_failures_survived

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
