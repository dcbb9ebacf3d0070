"""Setup for all tests: fixed seeds and date, the folder of optional samples, and a guard for open stores.

Every run tries the same examples, in CI and elsewhere. YAKUJO_TESTS_SEARCH=1 searches with new seeds.
"""

import gc
import os
import signal
import sys
from collections.abc import Iterator
from contextvars import ContextVar
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings
from scenes.tooling import (
    fixed_date,
    fork_server,
    gate_run,
    optional_programs,
    process_caches,
    run_report,
    sql_calls,
    tiers,
    time_budgets,
    virtual_time,
    waits,
)

from adapters import clock
from node.core.store import connections
from node.core.store.store import Store

ROOT = Path(__file__).parent.parent
# Helpers that lie beside their tests are imported by their bare names; the package `scenes` is not.
PATTERNS = ("*/*.py", "adapters/**/*.py", "node/**/*.py")
FOLDERS = {path.parent for each in PATTERNS for path in (ROOT / "tests").glob(each)}
sys.path += sorted(map(str, FOLDERS - {ROOT / "tests" / "scenes"}))

SEARCH = os.environ.get("YAKUJO_TESTS_SEARCH", "") not in ("", "0")
SEED = 1

# Commands fit their output to COLUMNS. Readline, which pytest imports, sets it behind os.environ.
os.environ.pop("COLUMNS", None)
os.unsetenv("COLUMNS")

settings.register_profile(
    "yakujo",
    settings.get_profile("default"),  # otherwise the parent is Hypothesis' "ci" profile wherever CI is set
    derandomize=not SEARCH,
    database=None,
    deadline=None,  # two shared cores: the clock judges the neighbours, not us
    print_blob=True,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile("yakujo")
if not SEARCH:
    # Hypothesis also draws the literals of all local modules imported so far, so the examples would depend on
    # which tests ran before and on unrelated edits. No setting turns that off; this fails if the name moves.
    pytest.MonkeyPatch().setattr(
        "hypothesis.internal.conjecture.providers.is_local_module_file", lambda _: False
    )


def pytest_addoption(parser: pytest.Parser) -> None:
    run_report.add_options(parser)
    gate_run.add_options(parser)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    """Fix the seed of the test order, of `random` and of the workers' set order, unless this is a search."""
    for name, meaning in tiers.MARKERS.items():
        config.addinivalue_line("markers", f"{name}: {meaning}")
    gate_run.register_plugins(config)
    if hasattr(config, "workerinput"):
        os.environ.pop("PYTHONHASHSEED", None)  # processes that tests start must agree with any hash seed
    elif not SEARCH:
        os.environ.setdefault("PYTHONHASHSEED", str(SEED))
        if config.getoption("randomly_seed", None) == "default":
            config.option.randomly_seed = SEED


def pytest_itemcollected(item: pytest.Function) -> None:
    """Give a test its tier, and keep each file on one worker, which then builds its fixtures once."""
    tiers.assign_tier(item)
    fixed_date.register_test(item)
    if item.get_closest_marker("xdist_group") is None:
        item.add_marker(pytest.mark.xdist_group(item.path.stem))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Function, nextitem: pytest.Item | None):
    """Run a test and its fixtures on the loop's clock, which is virtual once an in-process node starts."""
    virtual_time.VirtualTime.is_enabled = item.get_closest_marker("real_time") is None
    virtual_time.VirtualTime.date_offset = offset = fixed_date.choose_offset(item)
    with fixed_date.hand_down(item, offset):
        result = yield
    if nextitem is None or nextitem.path != item.path:
        waits.forget_watched()
    return result


@pytest.hookimpl(wrapper=True)
def pytest_timeout_set_timer():
    """Repeat a test's timeout every half minute: asyncio only logs one that interrupts a callback."""
    result = yield
    left, _ = signal.getitimer(signal.ITIMER_REAL)
    signal.setitimer(signal.ITIMER_REAL, left, 30)
    return result


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item):
    """Keep the tests that are skipped without the optional programs, so that CI runs them later."""
    report = yield
    if optional_programs.IS_BARE and report.skipped and not hasattr(report, "wasxfail"):
        tiers.defer(item)
    return report


def refuse_to_open(event: str, arguments: tuple[object, ...]) -> None:
    """Fail code under test that opens a store's file itself while this process is connected to the store."""
    if event != "open" or ".db" not in str(arguments[0]):
        return
    store = Path(str(arguments[0]).removesuffix("-wal").removesuffix("-shm"))
    if not store.exists() or not connections._connections[connections._inode(store)]:
        return
    frame = sys._getframe(1)
    while frame.f_back and not Path(frame.f_code.co_filename).is_relative_to(ROOT / "node"):
        frame = frame.f_back
    if frame.f_back and frame.f_code.co_filename != connections.__file__:
        raise AssertionError(f"SQLite has {store} open: node.core.store.connections alone may read it")


sys.addaudithook(refuse_to_open)
sql_calls.allow_plain_sql_in_tests()
fork_server.begin()
fixed_date.begin()
process_caches.begin()
clock._clock = ContextVar("clock", default=virtual_time.LOOP_CLOCK)  # also for threads, which inherit none
virtual_time.VirtualTime.date_offset = fixed_date.choose_offset()
Store.__aenter__ = virtual_time.open_store_inline
gc.disable()  # what is collected stays to the end: looking through it takes longer than many tests


def pytest_collection_finish() -> None:
    """From here on there is garbage; what all tests share is none."""
    time_budgets.stretch()
    process_caches.freeze_heap()
    gc.set_threshold(20_000)
    gc.enable()


@pytest.fixture(scope="session")
def shared_directory() -> Path:
    """Samples and schemas that are no part of the project; scripts/test names them if they lie beside it."""
    named = os.environ.get("YAKUJO_SHARED")
    if not named:
        pytest.skip("set YAKUJO_SHARED to the directory of samples and schemas to run this")
    return Path(named)


@pytest.fixture
def earlier_intake() -> Iterator[None]:
    """Let a test's nodes make trades on a matching version before 8: see scenes/ledger/earlier_intake.py."""
    from scenes.ledger.earlier_intake import read_as_earlier_releases  # noqa: PLC0415 - it imports the pipeline

    with read_as_earlier_releases():
        yield
