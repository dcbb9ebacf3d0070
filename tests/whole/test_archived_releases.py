"""The store of each release archives its past while its node runs, and every command answers as before."""

import re
import sqlite3
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from scenes.nodes.running_node import Daemon, as_data, until, yakujo
from scenes.releases.released_nodes import (
    MOVES_ON,
    RELEASED,
    missing,
    unpacked,
    vote_for_new_messages,
    with_free_ports,
)

from node.consortium.setup.node_folder import NODE_FILE
from node.core.store.store import STORE_FILE, close_store, open_store

# `yakujo`, on a night more than a year from now. Archiving waits with its first file written, for as
# long as a file "hold" lies beside it.
AT_NIGHT = """
import time
from datetime import datetime
from zoneinfo import ZoneInfo
from node.cli import app
from node.operations.backup import day_archiving
from node.operations.backup.nightly_archiving import archive_nightly
night = datetime(datetime.now().year + 2, 1, 10, 3, 31, tzinfo=ZoneInfo("Asia/Tokyo"))
archive_nightly.__kwdefaults__.update(clock=lambda: night)
publish = day_archiving._published
def publish_and_wait(draft, folder, name, pause):
    published = publish(draft, folder, name, pause)
    while (folder / "hold").exists():
        time.sleep(0.02)
        pause()
    return published
day_archiving._published = publish_and_wait
app()
"""
AGREED, CANCELLED = "B20261120-1", "B20261120-4"
DELIVERED = "delivery WHERE delivered IS NOT NULL"


def count(folder: Path, rows: str) -> int:
    with closing(sqlite3.connect(f"file:{folder / 'data' / STORE_FILE}?mode=ro", uri=True)) as connection:
        return connection.execute(f"SELECT COUNT(*) FROM {rows}").fetchone()[0]  # noqa: S608 - the test's own


def ask(folder: Path) -> dict[str, Any]:
    return {
        "trades": [as_data("trade", "list", folder, "--status", status) for status in ("CANC", "MISM")],
        "trace": [as_data("trade", "history", name, folder) for name in (AGREED, CANCELLED)],
    }


@pytest.mark.parametrize("release", sorted(path.parent.name for path in RELEASED.glob("*/node.tar.xz")))
def test_a_released_node_archives_its_past_while_it_serves_clients(release: str, tmp_path: Path):
    folder = unpacked(RELEASED / release / "node.tar.xz", tmp_path) / "node"
    with_free_ports([folder])
    store = folder / "data" / STORE_FILE
    close_store(open_store(store), store)
    before, answers = ask(folder), count(folder, DELIVERED)
    last_fund, *new_trade = sorted((RELEASED / "messages" / "after").glob("*/*"), key=lambda path: path.name)
    (folder / "old").mkdir()
    (folder / "old" / "hold").touch()
    settings = re.sub(r"(?m)^\[old_days]\n(?:[^[\n].*\n)*", "", (folder / NODE_FILE).read_text())
    (folder / NODE_FILE).write_text(f'{settings}\n[old_days]\nfolder = "old"\n')
    with Daemon(folder, program=(sys.executable, "-c", AT_NIGHT)) as daemon:
        until(lambda: any((folder / "old").glob("*.sealed")))
        vote_for_new_messages(folder)
        daemon.drop(last_fund.parent.name, last_fund)
        until(lambda: count(folder, DELIVERED) > answers)
        until(lambda: len(as_data("trade", "list", folder, "--status", "MAGR")) == 2)
        until(lambda: as_data("trade", "stats", folder)["total"]["not_final"] == 0)
        stats = as_data("trade", "stats", folder)
        assert count(folder, "sealed_day") == 0
        (folder / "old" / "hold").unlink()
        until(lambda: '"an old day is sealed"' in daemon.logged())
        assert count(folder, f"reference WHERE reference IN ('{AGREED}', '{CANCELLED}')") == 0
        assert list(missing(stats, as_data("trade", "stats", folder), MOVES_ON)) == []
        for message in new_trade:
            daemon.drop(message.parent.name, message)
        until(lambda: len(as_data("trade", "list", folder, "--status", "MAGR")) == 3)
    assert list(missing(before, ask(folder))) == []
    for command in (("ledger", "audit"), ("ledger", "scrub"), ("ledger", "prove", AGREED)):
        done = yakujo(*command, folder, *(("--output", tmp_path) if "prove" in command else ()))
        assert done.returncode == 0, done.stdout + done.stderr
