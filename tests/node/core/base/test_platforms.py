"""A node does without the calls that macOS lacks, and names an SQLite that is too old."""

import errno
import fcntl
import hashlib
import os
import re
import sqlite3
from contextlib import closing, nullcontext
from pathlib import Path

import psutil
import pytest

from adapters.durable_files import sync_file
from adapters.links.fix import store as fix_store
from adapters.links.fix.sent_record import SentDeliveryLog
from node.consortium.setup.settings import NodeSettings
from node.core.base.exit_codes import NOT_DONE
from node.core.store.file import connect_for_reading, open_store
from node.core.store.sqlite_version import SqliteTooOldError, require_sqlite
from node.daemon.preflight import run_preflight
from node.operations.backup.day_archiving import _copied

ROOT = Path(__file__).parents[4]
F_FULLFSYNC = 51


@pytest.fixture
def macos(monkeypatch):
    """Give Python the sync calls of macOS. Return the list of those that are made."""
    calls = []
    for name in ("fdatasync", "posix_fadvise", "POSIX_FADV_DONTNEED"):
        monkeypatch.delattr(os, name, raising=False)
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", F_FULLFSYNC, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", lambda _, command: calls.append(command))
    monkeypatch.setattr(os, "fsync", lambda _: calls.append("fsync"))
    return calls


def test_sent_fix_messages_are_flushed_from_the_drives_cache(macos, tmp_path):
    with closing(SentDeliveryLog(tmp_path, "S")) as record:
        macos.clear()
        record.sync()
    assert macos == [F_FULLFSYNC]


def test_an_archived_day_is_copied_and_flushed(macos, tmp_path):
    (tmp_path / "draft").write_bytes(b"day")
    assert _copied(tmp_path / "draft", tmp_path / "copy", lambda: None) == hashlib.sha256(b"day").digest()
    assert macos == [F_FULLFSYNC] * 2, "the file and its folder"


@pytest.mark.parametrize(("code", "calls"), [(errno.ENOTSUP, ["fsync"]), (errno.EIO, []), (errno.ENOSPC, [])])
def test_fsync_replaces_an_unsupported_flush_but_not_a_failed_one(macos, monkeypatch, tmp_path, code, calls):
    def fail(*_):
        raise OSError(code, "no flush")

    monkeypatch.setattr(fcntl, "fcntl", fail)
    outcome = nullcontext() if calls else pytest.raises(OSError, match="no flush")
    with (tmp_path / "file").open("wb") as file, outcome:
        sync_file(file.fileno(), data_only=True)
    assert macos == calls


def test_only_one_module_makes_the_calls_that_differ():
    calls = re.compile(rb"os\.(fsync|fdatasync|posix_fadvise)")
    files = (file for package in ("adapters", "node") for file in (ROOT / package).rglob("*.py"))
    assert [file.name for file in files if calls.search(file.read_bytes())] == ["durable_files.py"]


def test_the_store_flushes_the_drives_cache(tmp_path):
    with closing(open_store(tmp_path / "yakujo.db")) as store:
        assert [store.execute(f"PRAGMA {name}").fetchone()[0] for name in ("synchronous", "fullfsync")] == [
            2,
            1,
        ]


def test_a_fix_session_notices_a_power_cut_without_proc(monkeypatch, tmp_path):
    monkeypatch.setattr(fix_store, "_BOOT_ID", tmp_path / "absent")
    monkeypatch.setattr(psutil, "boot_time", iter([100.0, 100.0, 900.0]).__next__)
    (tmp_path / "S.session").touch()
    skipped = [fix_store.PowerCutRecovery(tmp_path, "S").skip_numbers() for _ in range(3)]
    assert skipped == [0, 0, fix_store.NUMBERS_SKIPPED_AFTER_POWER_CUT]


@pytest.mark.parametrize("opener", [open_store, connect_for_reading])
def test_an_old_sqlite_touches_no_store(monkeypatch, tmp_path, opener):
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 37, 2))
    with pytest.raises(SqliteTooOldError) as raised:
        opener(tmp_path / "yakujo.db")
    assert (raised.value.exit_code, list(tmp_path.iterdir())) == (NOT_DONE, [])
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 38, 0))
    require_sqlite()


async def test_check_names_an_old_sqlite_and_the_remedy(monkeypatch):
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 37, 2))
    [found] = await run_preflight(NodeSettings.model_construct(sp="sp1"))
    assert (found.subject, found.verdict) == ("sqlite", "error")
    assert "SQLite 3.37.2, and Yakujo needs 3.38.0 or newer: use Debian 12" in found.text
