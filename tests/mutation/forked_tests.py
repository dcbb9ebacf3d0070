"""Runs tests in a fork of a pytest session that has already imported the product."""

import json
import os
import resource
import shutil
import signal
import tempfile
import traceback
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from typing import NamedTuple

import pytest
from _pytest.runner import runtestprotocol

PASSED, FAILED, TIMED_OUT = "passed", "failed", "timed out"
MEMORY_BYTES_MAX = 4 << 30  # a mutant may fill a list without end


class ForkResult(NamedTuple):
    """The end of one test, or of a file that could not be imported or finished."""

    test: str
    outcome: str
    seconds: float = 0


def run_forked(
    session: pytest.Session, file: str, variables: dict[str, str], tests: dict[str, float] | None = None
) -> list[ForkResult]:
    """Run a file's quick and long tests; or the given ones, quickest first, until one does not pass.

    tests: their seconds without a mutant, by their ids.
    """
    with tempfile.TemporaryFile("w+", encoding="utf-8") as output:
        if not (child := os.fork()):
            try:
                os.setpgid(0, 0)
                os.environ.update(variables)
                if tests:
                    _limit_resources(sum(tests.values()))
                json.dump(list(_run_tests(session, file, tests)), output)
                output.flush()
            except Exception:  # noqa: BLE001 - the fork must never return into its parent's code
                traceback.print_exc()
            finally:
                os._exit(0)
        try:
            os.waitpid(child, 0)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(child, signal.SIGKILL)
            shutil.rmtree(session.config.option.basetemp, ignore_errors=True)
        output.seek(0)
        text = output.read()
    return [ForkResult(*row) for row in json.loads(text)] if text else [ForkResult(file, TIMED_OUT)]


def _limit_resources(usual_seconds: float) -> None:
    seconds = round(10 + 3 * usual_seconds)
    resource.setrlimit(resource.RLIMIT_CPU, (seconds, seconds))
    resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES_MAX, MEMORY_BYTES_MAX))


def _run_tests(session: pytest.Session, file: str, tests: dict[str, float] | None) -> Iterator[ForkResult]:
    items = session.perform_collect([file])
    if session.testsfailed:
        yield ForkResult(file, FAILED)
        return
    if tests:
        items = [item for item in items if item.nodeid in tests]
        items.sort(key=lambda item: (bool(item.get_closest_marker("last")), tests[item.nodeid]))
    recorder = OutcomeRecorder()
    session.config.pluginmanager.register(recorder)
    for item, following in pairwise([*items, None]):
        item.ihook.pytest_runtest_protocol(item=item, nextitem=following)
        yield recorder.result
        if tests and recorder.result.outcome != PASSED:
            with suppress(Exception):  # stop the file's servers, which the mutant may have broken
                session._setupstate.teardown_exact(None)
            return


class OutcomeRecorder:
    """A pytest plugin that keeps the result of the last test."""

    result: ForkResult

    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> bool:
        """Run a test. A timeout may be due to the machine's load, so it is no failure."""
        reports = runtestprotocol(item, log=False, nextitem=nextitem)
        failures = [report.longreprtext for report in reports if report.failed]
        if not failures:
            outcome = PASSED
        elif any(name in failures[0] for name in ("TimeoutError", "TimeoutExpired", "Failed: Timeout")):
            outcome = TIMED_OUT
        else:
            outcome = FAILED
        self.result = ForkResult(item.nodeid, outcome, sum(report.duration for report in reports))
        return True
