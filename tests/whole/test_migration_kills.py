"""The store of a released node, whose first start with the next release is killed again and again."""

import json
import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import ExitStack, closing
from pathlib import Path

from scenes.nodes.running_node import Daemon, as_data, yakujo
from scenes.releases.released_nodes import RELEASED, missing, unpacked, with_free_ports

from node.core.store import migrations
from node.core.store.seal import wal_path
from node.core.store.store import STORE_FILE, close_store, open_store

NEXT = (sys.executable, str(Path(__file__).parent.parent / "scenes" / "releases" / "next_release.py"))
MOMENTS = ("ALTER TABLE raw", "UPDATE raw SET length = LENGTH(bytes) WHERE id % 2 = 1", "COMMIT")


def test_a_kill_at_any_moment_leaves_the_old_store_and_the_next_start_goes_on(tmp_path: Path):
    """The real process, on a released node. The release before can open the store until all is done."""
    release = RELEASED / "ba73132" / "node.tar.xz"
    folder = unpacked(release, tmp_path) / "node"
    with_free_ports([folder])
    store = folder / "data" / STORE_FILE
    close_store(open_store(store), store)
    told = as_data("trade", "list", folder)
    for moment in MOMENTS:
        killed_at(moment, folder)
        assert (wal_path(store).stat().st_size > 0) == (moment != MOMENTS[0])  # a part of the change
        assert as_data("trade", "list", folder) == told
        with closing(open_store(copy_of(store, tmp_path / "aside"))) as connection:  # it looks it over
            assert connection.execute("PRAGMA user_version").fetchone() == (migrations.SCHEMA_VERSION,)
    killed_at("PRAGMA wal_checkpoint", folder)  # all is done, and stands in the log alone
    refused = yakujo("trade", "list", folder)
    assert (refused.returncode, "install the newer release again" in refused.stderr) == (2, True)
    with Daemon(folder, program=NEXT):
        done = subprocess.run(
            [*NEXT, "trade", "list", folder, "--json"], capture_output=True, text=True, check=True
        )
        assert list(missing(told, json.loads(done.stdout))) == []
    with closing(sqlite3.connect(store)) as connection:
        assert connection.execute("SELECT COUNT(*) FROM raw WHERE length <> LENGTH(bytes)").fetchone() == (0,)


def killed_at(moment: str, folder: Path) -> None:
    """Start the next release's node, and kill it when it comes to that."""
    environment = {**os.environ, "HALT_AT": moment}
    with subprocess.Popen([*NEXT, "run", folder], stdout=subprocess.PIPE, env=environment) as process:
        assert process.stdout is not None
        with ExitStack() as stack:
            stack.callback(process.kill)  # also one that does not come to it
            assert process.stdout.readline() == b"halted\n"


def copy_of(store: Path, folder: Path) -> Path:
    """A store with its log, elsewhere."""
    folder.mkdir(exist_ok=True)
    for file in (store, wal_path(store)):
        shutil.copyfile(file, folder / file.name)
    return folder / store.name
