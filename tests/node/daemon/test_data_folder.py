"""One process at a time works on a data folder."""

import fcntl
import threading
from pathlib import Path

import pytest

from node.consortium.setup.data_folder import LOCK_FILE, is_running, lock_data_folder
from node.consortium.setup.settings import SettingsError


def test_two_nodes_never_share_a_folder(tmp_path: Path):
    with lock_data_folder(tmp_path):
        assert is_running(tmp_path)
        with pytest.raises(SettingsError, match="already running"), lock_data_folder(tmp_path):
            pass
    assert not is_running(tmp_path)


def test_a_node_starts_while_somebody_asks_whether_it_runs(tmp_path: Path):
    """`yakujo status` holds the lock for a moment, and a node that starts just then waits."""
    (tmp_path / LOCK_FILE).touch()
    with (tmp_path / LOCK_FILE).open("rb") as asking:
        fcntl.flock(asking, fcntl.LOCK_SH)
        threading.Timer(0.1, fcntl.flock, (asking, fcntl.LOCK_UN)).start()
        with lock_data_folder(tmp_path):
            assert is_running(tmp_path)
