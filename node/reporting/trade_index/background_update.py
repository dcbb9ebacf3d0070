"""Keep the trade index up to date from a background thread or process."""

import sqlite3
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from multiprocessing.synchronize import Event as ProcessEvent
from threading import Event, Thread

import structlog

from adapters.errors import YakujoError
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.store.archived_days import read_store
from node.core.store.internal_errors import report_error
from node.core.store.store import STORE_FILE
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.file import INDEX_FILE, delete_index
from node.reporting.trade_index.index import TradeIndex

LOOK_SECONDS = 10.0  # between updates; queries catch up themselves, and changes are batched
QUIET_SECONDS, BUSY_SECONDS_MAX = 1.0, 10.0  # an update waits for a pause in the node's writes
NEWS_SECONDS = 2.0  # time slice for new outcomes
FILL_SECONDS = 0.05  # time slice for older trades, and the pause after it: the node has priority
AGAIN_SECONDS = 5.0

log = structlog.get_logger(__name__)


@contextmanager
def index_updater(settings: NodeSettings, network: Network) -> Iterator[None]:
    """Run a thread that updates the trade index while the context is open."""
    is_over = Event()
    thread = Thread(target=run_index_updates, args=(settings, network, is_over), name="index of trades")
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def purge_destroyed_days(settings: NodeSettings, network: Network) -> None:
    """Update the index once, if it exists, to drop destroyed days. Delete it if it is unusable."""
    data = settings.data_folder
    if not (data / INDEX_FILE).exists():
        return
    try:
        with TradeIndex(data) as index, closing(read_store(data / STORE_FILE)) as connection:
            connection.execute("BEGIN")
            index.catch_up(StoreReader(settings, network, connection), 0)
    except YakujoError as error:
        log.warning("trade_index_deleted", reason=str(error))
        delete_index(data / INDEX_FILE)


def run_index_updates(settings: NodeSettings, network: Network, is_over: Event | ProcessEvent) -> None:
    """Update the trade index from the store until `is_over` is set, retrying after errors."""
    while not is_over.is_set():
        try:
            _follow(settings, network, is_over)
        except YakujoError as error:
            log.warning("trade_index_update_failed", reason=str(error))
            is_over.wait(AGAIN_SECONDS)
        except Exception as error:  # noqa: BLE001 - an alarm is raised
            consequence = "Trades are still processed; the page's lists may be out of date"
            report_error(settings.data_folder, "updating the index of trades", consequence, error)
            is_over.wait(AGAIN_SECONDS)


def _follow(settings: NodeSettings, network: Network, is_over: Event | ProcessEvent) -> None:
    store = settings.data_folder / STORE_FILE
    with TradeIndex(settings.data_folder) as index, closing(read_store(store)) as connection:
        seen, before, is_whole = None, None, False
        while not is_over.is_set():
            version = _version(connection)
            if not (version == seen == before and is_whole):  # an extra pass purges destroyed data
                connection.execute("BEGIN")
                view = StoreReader(settings, network, connection)
                seconds = NEWS_SECONDS if is_whole else FILL_SECONDS
                is_whole = index.catch_up(view, seconds).is_whole
                connection.execute("ROLLBACK")
                seen, before = version, seen
            is_over.wait(LOOK_SECONDS if is_whole else FILL_SECONDS)
            if is_whole:
                _wait_for_quiet(connection, is_over)


def _wait_for_quiet(connection: sqlite3.Connection, is_over: Event | ProcessEvent) -> None:
    """Wait for a pause in writes to the store, but briefly, or searches would have to catch up."""
    seen, until = _version(connection), time.monotonic() + BUSY_SECONDS_MAX
    while time.monotonic() < until and not is_over.wait(QUIET_SECONDS):
        before, seen = seen, _version(connection)
        if seen == before:
            return


def _version(connection: sqlite3.Connection) -> int:
    """Return SQLite's data version, which changes when another connection writes."""
    (version,) = connection.execute("PRAGMA data_version").fetchone()
    return int(version)
