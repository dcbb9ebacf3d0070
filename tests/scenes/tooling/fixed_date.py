"""The date of the tests: each starts at the same moment, whatever the machine's clock says.

YAKUJO_TESTS_DATE chooses another moment, except for tests marked `starts_at`. A test that is marked
`process` hands its clock to the processes that it starts: see child_clock/sitecustomize.py. One that is
marked `real_date` runs on the machine's clock, with the set-up that is described there.

A node and its links read the time from `adapters/clock.py`. Code that measures a file's age in a link's
folder or names a command's request reads the machine's clock instead. So do the demo, the benchmarks, the
drills and some tests.

For each test, the node's clock starts on the samples' trade date, 2026-11-20, at 15:30 in Tokyo. Tests that
share a module's fixture continue on one clock. If a result depends on the date, name the start:
`@pytest.mark.starts_at("2026-12-01T09:00")`. A test marked `process` hands its clock to the Python
processes that it starts, and to theirs, forked or not. The hook is
`tests/scenes/tooling/child_clock/sitecustomize.py`; the product has no such switch. Files' times, log lines
and the certificates of nats-server keep the machine's time.

A test marked `real_date` runs on the machine's clock, and must pass on any date. So that the hour makes no
difference, the shipped markets of its new networks have no reminders, and the default scrub is due from
midnight. `tiers.py` gives the marker to two groups of tests with processes:

- those in its `REAL_DATE`, such as QuickFIX, TLS, GnuPG, and stores that an earlier release wrote on a
  real date. List a new test with a FIX session there;
- the near-only ones: browsers, drills and outside peers.
"""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from functools import wraps
from importlib import import_module
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import pytest

from adapters.clock import SYSTEM_CLOCK
from scenes.tooling.child_clock.sitecustomize import OFFSET, PATCHES
from scenes.tooling.fork_server import add_child_clock

TRADE_DAY = "2026-11-20T15:30"  # the close on the samples' trade date
AFTER_SETTLEMENT = "2026-12-01T15:30"
START = os.environ.get("YAKUJO_TESTS_DATE") or TRADE_DAY

_file_offsets: dict[Path, int] = {}
_files_with_processes: set[Path] = set()


def begin() -> None:
    """Patch this process like its children, and hand the clock also to those with their own environment."""
    for name, patch in PATCHES.items():
        patch(import_module(name))
    as_usual = subprocess.Popen.__init__

    @wraps(as_usual)
    def start(*arguments: Any, env: dict[str, str] | None = None, **options: Any) -> None:
        if OFFSET in os.environ:
            env = add_child_clock({OFFSET: os.environ[OFFSET], **(os.environ if env is None else env)})
        as_usual(*arguments, env=env, **options)

    subprocess.Popen.__init__ = start


def register_test(item: pytest.Function) -> None:
    """Record what a test needs of its file's shared fixtures, since any other test may build them."""
    if _shares_fixtures(item) and _needs_real_date(item):
        _file_offsets[item.path] = 0
    if _shares_fixtures(item) and item.get_closest_marker("process"):
        _files_with_processes.add(item.path)


def choose_offset(item: pytest.Function | None = None) -> int:
    """Return the microseconds to add to the machine's clock, for a test that starts now or for collection.

    Time must not go back for a fixture, so the tests of a file that share one continue on one clock.
    """
    own = item and item.get_closest_marker("starts_at")
    offset = (
        int(parse_moment(own.args[0] if own else START).timestamp()) * 1_000_000 - SYSTEM_CLOCK.microseconds()
    )
    if item is None:
        return offset
    if _shares_fixtures(item):
        return _file_offsets.setdefault(item.path, offset)
    return 0 if _needs_real_date(item) else offset


@contextmanager
def hand_down(item: pytest.Function, offset: int) -> Iterator[None]:
    """Give a test's offset to the processes that it and its fixtures start."""
    shares_processes = _shares_fixtures(item) and item.path in _files_with_processes
    with pytest.MonkeyPatch.context() as patch:
        if offset == 0 or shares_processes or item.get_closest_marker("process"):
            patch.setenv(OFFSET, str(offset))
            patch.setenv("PYTHONPATH", add_child_clock(os.environ)["PYTHONPATH"])
        yield


def parse_moment(text: str) -> datetime:
    """Read an ISO 8601 date or time, which is Tokyo's unless it has an offset."""
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        raise pytest.UsageError(f"YAKUJO_TESTS_DATE or starts_at: write {text!r} like {TRADE_DAY}") from None
    return moment if moment.tzinfo else moment.replace(tzinfo=ZoneInfo("Asia/Tokyo"))


def _shares_fixtures(item: pytest.Function) -> bool:
    return any(one[-1].scope in ("class", "module") for one in item._fixtureinfo.name2fixturedefs.values())


def _needs_real_date(item: pytest.Function) -> bool:
    return item.get_closest_marker("real_date") is not None
