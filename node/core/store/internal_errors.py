"""Alarms for unexpected exceptions, which a node survives unless the store, the ledger or keys are at fault.

    except Exception as error:
        raise_error_alarm(connection, subject, consequence, error)      in the writer or a judge
        report_error(data_folder, subject, consequence, error)          in any other thread or process

Work that must be done later is recorded too: see node.core.store.set_aside.
"""

import asyncio
import hashlib
import json
import sqlite3
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

import structlog

from adapters.crash_report import error_location, format_traceback
from adapters.errors import YakujoError
from adapters.messages import CodedText
from node.core.base.private_file import make_private_folder, write_private
from node.core.store.alarms import raise_alarm
from node.core.store.errors import ArchivedDayError
from node.core.store.store import Store, StoreError

ALARM_PREFIX: Final = "internal error/"
UNREADABLE_DAY: Final = "unreadable file of "  # followed by the day
LOG_EVENT: Final = "internal error"
POLL_SECONDS = 1.0
RESTART_SECONDS = 5.0
_FOLDER: Final = "errors"
_QUERY_MISTAKES: Final = (sqlite3.IntegrityError, sqlite3.ProgrammingError, sqlite3.DataError)
_NOT_BUGS: Final = (YakujoError, OSError)
_ErrorTypes = tuple[type[Exception], ...]

log = structlog.get_logger(__name__)


class ErrorReport(NamedTuple):
    """The alarm for an exception, and its traceback. Neither quotes a message."""

    key: str
    parameters: dict[str, str]
    traceback: str


def raise_if_fatal(error: Exception) -> None:
    """Re-raise an error of the store: the node must not go on after it.

    An archived day's file is no part of the store: only the work that needs it waits.
    """
    is_sqlite = isinstance(error, sqlite3.Error) and not isinstance(error, _QUERY_MISTAKES)
    if is_sqlite or (isinstance(error, StoreError) and not isinstance(error, ArchivedDayError)):
        raise error


def raise_error_alarm(
    connection: sqlite3.Connection, subject: str, consequence: str, error: Exception, key: str = ""
) -> None:
    """Raise the alarm for an exception, and log its traceback. Re-raises a fatal one.

    subject: the message, trade or task, as "explaining trade 4f2a". consequence: a sentence.
    key: by default the line of code, so that one bug raises one alarm however often it is met.
    """
    raise_if_fatal(error)
    if isinstance(error, ArchivedDayError):
        text = CodedText("alarm_day_file_needed", subject=subject, reason=str(error), consequence=consequence)
        raise_alarm(connection, f"{ALARM_PREFIX}{key or error.day}", text)
    else:
        _raise_reported(connection, _build_report(subject, consequence, error, key))


def report_error(data_folder: Path, subject: str, consequence: str, error: Exception) -> None:
    """Leave a report file for the node to raise an alarm; for code that cannot write to the store."""
    report = _build_report(subject, consequence, error)
    path = data_folder / _FOLDER / f"{hashlib.sha256(report.key.encode()).hexdigest()[:16]}.json"
    try:
        if not path.exists():
            make_private_folder(path.parent)
            write_private(path, json.dumps(report).encode())
    except OSError:
        log.error(LOG_EVENT, about=report.key, exception=report.traceback)  # noqa: TRY400 - it has the traceback


def report_request_error(data_folder: Path, request: str, error: Exception) -> None:
    """Report a bug in answering a request to the page, the API or the metrics. request: method and route."""
    report_error(data_folder, f"answering {request}", "That request has failed; other work continues", error)


class InternalError(YakujoError):
    """A command hit a bug, and has reported it to the node."""


@contextmanager
def reporting_bugs(data_folder: Path, subject: str) -> Iterator[None]:
    """Report a bug in a command to the node, and raise InternalError in its place."""
    try:
        yield
    except Exception as raised:  # noqa: BLE001 - an alarm is raised
        error = _first_bug(raised)
        report_error(data_folder, subject, "Trade processing continues", error)
        text = f"internal error while {subject}: {describe_error(error)}. The node raises an alarm for it"
        raise InternalError(text) from error


async def collect_reports(data_folder: Path, store: Store) -> None:
    """Raise the alarms that `report_error` has left, until cancelled."""
    while True:
        for path in sorted((data_folder / _FOLDER).glob("*.json")):
            try:
                report = ErrorReport(*json.loads(path.read_bytes()))
            except (OSError, ValueError, TypeError) as error:
                log.warning("error_report_unreadable", file=path.name, reason=type(error).__name__)
            else:
                await store.write(partial(_raise_reported, report=report))
            path.unlink(missing_ok=True)
        await asyncio.sleep(POLL_SECONDS)


async def keep_running(
    data_folder: Path, name: str, task: Callable[[], Awaitable[None]], *, fatal: _ErrorTypes = _NOT_BUGS
) -> None:
    """Run a background task that trades do not depend on, and restart it after a bug.

    fatal: the errors that are raised instead, as those of the store always are.
    """
    while True:
        try:
            return await task()
        except Exception as raised:  # noqa: BLE001 - an alarm is raised
            error = _first_bug(raised, fatal)
            consequence = (
                f"Trade processing continues, and the task is restarted every {RESTART_SECONDS:g} seconds"
            )
            report_error(data_folder, f"running the task '{name}'", consequence, error)
        await asyncio.sleep(RESTART_SECONDS)


def describe_error(error: Exception) -> str:
    """Name an exception and the line that raised it, as "IndexError at english.py:171"."""
    if isinstance(error, ArchivedDayError):
        return f"{UNREADABLE_DAY}{error.day}"
    return f"{type(error).__name__} at {error_location(error)}"


def _first_bug(error: Exception, fatal: _ErrorTypes = _NOT_BUGS) -> Exception:
    """Return the first bug in an exception or group. Re-raise store errors and the `fatal` ones."""
    if isinstance(error, ExceptionGroup):
        bugs = [_first_bug(one, fatal) for one in error.exceptions]
        return bugs[0]
    raise_if_fatal(error)
    if isinstance(error, fatal):
        raise error
    return error


def _build_report(subject: str, consequence: str, error: Exception, key: str = "") -> ErrorReport:
    key = f"{ALARM_PREFIX}{key or error_location(error)}"
    parameters = {"subject": subject, "error": describe_error(error), "consequence": consequence}
    return ErrorReport(key, parameters, format_traceback(error))


def _raise_reported(connection: sqlite3.Connection, report: ErrorReport) -> None:
    text = CodedText("alarm_internal_error", event=LOG_EVENT, key=report.key, **report.parameters)
    if raise_alarm(connection, report.key, text):
        log.error(LOG_EVENT, about=report.key, exception=report.traceback)
