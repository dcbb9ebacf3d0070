"""Data stored by each release opens with today's code, and the node continues from it."""

import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, until, yakujo
from scenes.releases.released_nodes import (
    MOVES_ON,
    RELEASED,
    at_recorded_time,
    missing,
    unpacked,
    vote_for_new_messages,
    with_free_ports,
)

from node.core.store.store import STORE_FILE, close_store, open_store

AFTER = RELEASED / "messages" / "after"
BEFORE_MATCHING_8 = ("bad4ff1", "f0d5e5f", "218e6b4", "7470dd4", "ba73132", "c50d628", "99d0822", "637b1e4")
pytestmark = pytest.mark.xdist_group("running node")


@pytest.fixture(params=sorted(path.parent.name for path in RELEASED.glob("*/node.tar.xz")))
def release(request: pytest.FixtureRequest) -> Path:
    """Each release that is kept."""
    return RELEASED / request.param


def test_a_released_node_goes_on_where_it_was(release: Path, tmp_path: Path):
    """Trades and statistics are as that release printed them, pending work is done, and new trades agree."""
    folder = unpacked(release / "node.tar.xz", tmp_path) / "node"
    with_free_ports([folder])
    store = folder / "data" / STORE_FILE
    close_store(open_store(store), store)  # as each start does: changes of the tables are made here
    told = {name: json.loads((release / f"{name}.json").read_text()) for name in ("trades", "stats")}
    with at_recorded_time(told["stats"]):
        assert list(missing(told["trades"], as_data("trade", "list", folder))) == []
        assert list(missing(told["stats"], as_data("trade", "stats", folder))) == []
    with Daemon(folder) as daemon:
        until(lambda: as_data("status", folder)["outbox"] == 0)
        assert list(missing(told["trades"], as_data("trade", "list", folder))) == []
        with at_recorded_time(told["stats"]):
            assert list(missing(told["stats"], as_data("trade", "stats", folder), MOVES_ON)) == []
        for message in sorted(AFTER.glob("*/*"), key=lambda path: path.name):
            daemon.drop(message.parent.name, message)
        if release.name in BEFORE_MATCHING_8:
            until(lambda: as_data("status", folder)["arrivals"].get("stored") == len(list(AFTER.glob("*/*"))))
            until(lambda: "suspended/matching" in str(as_data("status", folder)["alarms"]))
            assert list(missing(told["trades"], as_data("trade", "list", folder))) == []
            assert yakujo("ledger", "audit", folder).returncode == 0
            vote_for_new_messages(folder)
        agreed = {"A20261120-1", "A20261120-6-0", "A20261120-7"}  # 6: the last of its parts was missing
        until(lambda: references(folder, "MAGR") == agreed)
        until(lambda: all(client["waiting"] == 0 for client in as_data("status", folder)["deliveries"]))
    assert yakujo("ledger", "audit", folder).returncode == 0
    kept = {trade["trade"]: trade for trade in as_data("trade", "list", folder)}
    assert {(one["quantity"], one["price"]) for one in kept.values() if one["status"] == "CANC"} == {
        ("30000", "2845.5")
    }
    for trade in told["trades"]:
        if trade["broker_references"] != ["B20261120-6"]:
            assert list(missing(trade, kept[trade["trade"]])) == []


def test_a_released_store_comes_to_the_same_tables_as_a_new_one(release: Path, tmp_path: Path):
    """Every change of schema.sql needs a step in node.core.store.migrations for existing stores."""
    old = unpacked(release / "node.tar.xz", tmp_path) / "node" / "data" / STORE_FILE
    with closing(open_store(old)) as changed, closing(open_store(tmp_path / STORE_FILE)) as new:
        assert tables(changed) == tables(new)


def tables(connection: sqlite3.Connection) -> dict[str, list[tuple[object, ...]]]:
    """The columns of each table in their order, its kind, and its indexes."""
    kinds = connection.execute("SELECT name, wr, strict FROM pragma_table_list WHERE type = 'table'")
    return {
        name: [
            kind,
            *connection.execute(f"PRAGMA table_xinfo({name})"),
            *connection.execute(
                "SELECT name, sql FROM sqlite_master WHERE tbl_name = ? AND type = 'index' ORDER BY name",
                (name,),
            ),
        ]
        for name, *kind in kinds.fetchall()
    }


def references(folder: Path, status: str) -> set[str]:
    """The investors' references of the trades that stand so."""
    found = as_data("trade", "list", folder, "--status", status)
    return {reference for trade in found for reference in trade["investor_references"]}
