"""Run a store query with a time limit, in a thread of the node or in a worker process.

Run as a program, this module serves queries for as long as its node lives. See node.web.api.processes.
"""

import pickle
import signal
import sqlite3
import sys
from collections.abc import Callable
from contextlib import closing, suppress
from typing import Any, TypeVar

import structlog

from adapters.clock import monotonic
from adapters.crash_report import error_location
from adapters.links.http.call import HttpError, http_error
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.base.logs import configure_logging
from node.core.base.priority import lower_priority
from node.core.store.archived_days import ArchivedDayError, report_unreadable_day
from node.core.store.connections import unwrap_udf_errors
from node.core.store.internal_errors import report_request_error
from node.core.store.reader_pool import ReaderPool
from node.core.store.store import STORE_FILE
from node.reporting.inspection.store_reader import KnownRules, StoreReader

Answer = TypeVar("Answer")
StoreQuery = Callable[[StoreReader], Answer]
STEPS_BETWEEN_LOOKS = 20_000  # SQLite VM instructions: about a millisecond
UNREADABLE_DAY = "Yakujo-Unreadable-Day"  # a response header: the archived day whose file is needed
_LESS_URGENT = 5

log = structlog.get_logger(__name__)


def run_query(
    settings: NodeSettings,
    network: Network,
    readers: ReaderPool,
    question: StoreQuery[Answer],
    seconds_max: float,
    is_ending: Callable[[], bool] = lambda: False,
    *,
    rules: KnownRules = dict,
) -> Answer:
    """Run a query on one snapshot of the store. Raises HttpError if it is too slow or lacks a day's file."""
    deadline = monotonic() + seconds_max

    def is_over() -> bool:
        return is_ending() or monotonic() > deadline

    with readers.snapshot() as connection:
        connection.set_progress_handler(is_over, STEPS_BETWEEN_LOOKS)
        try:
            with unwrap_udf_errors():
                return question(StoreReader(settings, network, connection, rules))
        except ArchivedDayError as error:
            report_unreadable_day(settings.data_folder, error.day)
            text = f"the file of an archived day cannot be read ({error.day}): contact your provider"
            raise http_error(503, text, headers={UNREADABLE_DAY: error.day}) from error
        except sqlite3.OperationalError as error:
            if error.sqlite_errorcode != sqlite3.SQLITE_INTERRUPT:
                raise
            text = f"the query takes longer than {seconds_max:g} s: ask for less, or try again later"
            raise http_error(503, text, headers={"Retry-After": "5"}) from None


def main() -> None:
    """Run the pickled queries that the parent node writes to standard input."""
    configure_logging()
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # ignore Ctrl-C: the node stops this process
    lower_priority(_LESS_URGENT)  # the node's own work comes first
    replies, sys.stdout = sys.stdout.buffer, sys.stderr
    with suppress(EOFError):  # the node has stopped
        settings, network, seconds_max = pickle.load(sys.stdin.buffer)  # noqa: S301 - from the node
        given = settings, Network.model_validate_json(network), seconds_max
        while True:
            replies.write(pickle.dumps(_reply(given, pickle.load(sys.stdin.buffer))))  # noqa: S301 - from the node
            replies.flush()


def _reply(given: tuple[NodeSettings, Network, float], question: StoreQuery[Any]) -> tuple[bool, Any]:
    """Return (True, result), or (False, the error response), or (False, None) after a bug."""
    settings, network, seconds_max = given
    try:
        with closing(ReaderPool(settings.data_folder / STORE_FILE)) as readers:
            return True, run_query(settings, network, readers, question, seconds_max)
    except HttpError as error:
        return False, error.reply
    except Exception as error:  # noqa: BLE001 - no error may affect the next query
        log.error("query_failed", error=type(error).__name__, where=error_location(error))  # noqa: TRY400 - its text may quote the store
        report_request_error(settings.data_folder, "a query", error)
        return False, None


if __name__ == "__main__":
    main()
