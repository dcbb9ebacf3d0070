"""Tries mutants against test files, always taking the file that promises most catches for its time.

run_mutants.py starts this inside the copy. A file first runs without mutants, which shows the tests that pass
and the mutants that each reaches. Most of those survive any one file, so they are switched on together, and
are halved only for a test that fails. A catch always comes from a run with one mutant.
"""

import gc
import os
import re
import sys
from collections import defaultdict
from contextlib import suppress
from importlib import import_module
from pathlib import Path

import pytest
from forked_tests import FAILED, PASSED, ForkResult, run_forked
from mutant_records import ROOT, Mutant, load_results, save_results
from mutant_switch import ACTIVE, REACH_LOG
from scenes.tooling.durations import read_durations
from scenes.tooling.nearest_tests import estimate_chance, rate_file


class TrialScheduler:
    """A pytest plugin that replaces the session's collection and run."""

    def __init__(self, results: Path, minutes: float, files: list[str]) -> None:
        self._results = results
        self._seconds = 60 * minutes
        self._mutants = load_results(results)
        self._texts = {file: (ROOT / file).read_text(encoding="utf-8") for file in files}
        self._durations = read_durations()
        self._untried: dict[str, list[int]] = {file: [] for file in files}
        for number, mutant in enumerate(self._mutants):
            for file in set(files).difference(mutant.survived, mutant.missed_by):
                self._untried[file].append(number)

    def pytest_collection(self) -> bool:
        """Import what most tests need. Each fork collects its own file."""
        import_module("node.cli").put_together()
        import_module("scenes.nodes.scene")
        gc.freeze()
        return True

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Try files until none is left, or the processor time is used up."""
        while sum(os.times()[:4]) < self._seconds:
            file = max(self._untried, key=self._rate_file, default=None)
            if file is None or not self._rate_file(file):
                return True
            FileTrial(session, file, self._mutants).run(self._untried.pop(file))
            save_results(self._results, self._mutants)
        print("The time is used up. --retry continues with further tests.")
        return True

    def _rate_file(self, file: str) -> float:
        mutants = (self._mutants[number] for number in self._untried[file])
        paths = (mutant.path for mutant in mutants if not mutant.caught_by)
        catches = sum(estimate_chance(path, file, self._texts[file]) for path in paths)
        return rate_file(catches, sum(self._durations.get(file, {}).values()))


class FileTrial:
    """The runs of one test file. Mutants go by their numbers."""

    def __init__(self, session: pytest.Session, file: str, mutants: list[Mutant]) -> None:
        self._session, self._file, self._mutants = session, file, mutants
        self._seconds: dict[str, float] = {}
        self._reaching: dict[int, set[str]] = defaultdict(set)

    def run(self, numbers: list[int]) -> None:
        """Record in each of these mutants what the file makes of it."""
        _import_helpers(self._file)
        self._run_unmutated()
        numbers = [number for number in numbers if not self._mutants[number].caught_by]
        self._try_together(numbers, set(self._seconds))
        if any(self._mutants[number].caught_by for number in numbers):
            self._try_together(numbers, set(self._seconds))  # a caught mutant may have hidden another
        for number in numbers:
            mutant = self._mutants[number]
            if mutant.caught_by:
                print(f"caught {mutant.path}:{mutant.line}")
            elif self._reaching[number] & self._seconds.keys() or mutant.timed_out_in:
                mutant.survived.append(self._file)
            else:
                mutant.missed_by.append(self._file)

    def _run_unmutated(self) -> None:
        log = ROOT / "reached.txt"
        log.write_text("")
        for result in run_forked(self._session, self._file, {REACH_LOG: str(log)}):
            if result.outcome == PASSED:
                self._seconds[result.test] = result.seconds
            else:
                print(f"left out, as it {result.outcome} without a mutant: {result.test}")
        for line in log.read_text(encoding="utf-8").splitlines():
            number, _, phase = line.partition(" ")
            # Any test of the file may look at what a fixture or the import has computed.
            tests = [phase.removesuffix(" (call)")] if phase.endswith(" (call)") else self._seconds
            self._reaching[int(number)].update(tests)

    def _try_together(self, numbers: list[int], tests: set[str]) -> None:
        while numbers := [number for number in numbers if self._reaching[number] & tests]:
            tests = tests & set().union(*(self._reaching[number] for number in numbers))
            seconds = {test: self._seconds[test] for test in tests}
            results = run_forked(self._session, self._file, {ACTIVE: " ".join(map(str, numbers))}, seconds)
            if not results or results[-1].outcome == PASSED:
                return
            last = results[-1]
            if len(numbers) == 1:
                self._record(numbers[0], last)
                return
            # If the whole file has failed or hung, any of its tests may be the cause.
            failed = {last.test} if last.test in tests else tests
            suspects = [number for number in numbers if self._reaching[number] & failed]
            self._try_together(suspects[::2], failed)
            self._try_together(suspects[1::2], failed)
            tests = tests - failed - {result.test for result in results}

    def _record(self, number: int, result: ForkResult) -> None:
        if result.outcome == FAILED:
            self._mutants[number].caught_by = result.test
        else:
            self._mutants[number].timed_out_in = result.test
        self._reaching[number].clear()  # it takes no part in the file's further runs


def _import_helpers(file: str) -> None:
    """Import once what each fork for a test file would import again."""
    for name in re.findall(r"^(?:from|import) ([\w.]+)", (ROOT / file).read_text("utf-8"), re.MULTILINE):
        with suppress(Exception, pytest.skip.Exception):  # the fork meets it again, and reports it
            import_module(name)
    gc.freeze()


if __name__ == "__main__":
    scheduler = TrialScheduler(Path(sys.argv[1]), float(sys.argv[2]), sys.argv[3:])
    options = ["-qqq", "--no-summary", "--assert=plain", "--tb=native", "-p", "no:cacheprovider"]
    options += ["-m", "quick or long", f"--basetemp={ROOT.parent / 'tmp'}"]
    status = pytest.main(options, plugins=[scheduler])
    sys.exit(0 if status == pytest.ExitCode.NO_TESTS_COLLECTED else status)
