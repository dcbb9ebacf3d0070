"""Tries mutants against tests, always taking the step that promises most catches for its time.

run_mutants.py starts this inside the copy. A step is either a test file's run without mutants, which shows
the tests that pass and the mutants that each reaches; or a trial of one mutant against those tests.
"""

import gc
import os
import sys
from collections import defaultdict
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path

import pytest
from forked_tests import FAILED, PASSED, run_forked
from mutant_records import ROOT, load_results, save_results
from mutant_switch import ACTIVE, REACH_LOG
from nearest_tests import estimate_chance, estimate_seconds

FORK_SECONDS = 0.3


@dataclass
class MutantTrial:
    """A mutant, and the tests of one file that reach it, with their seconds."""

    number: int
    file: str
    tests: dict[str, float]


class TrialScheduler:
    """A pytest plugin that replaces the session's collection and run."""

    def __init__(self, results: Path, minutes: float, files: list[str]) -> None:
        self._results = results
        self._seconds = 60 * minutes
        self._mutants = load_results(results)
        self._trials: list[MutantTrial] = []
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
        """Take steps until none is left, or the processor time is used up."""
        while sum(os.times()[:4]) < self._seconds:
            file = max(self._untried, key=self._rate_file, default=None)
            trial = max(self._trials, key=self._rate_trial, default=None)
            file_rate = self._rate_file(file) if file else 0
            if trial and self._rate_trial(trial) >= file_rate:
                self._run_trial(session, trial)
            elif file_rate:
                self._run_unmutated(session, file)
            else:
                return True
            save_results(self._results, self._mutants)
        print("The time is used up. --retry continues with further tests.")
        return True

    def _rate_file(self, file: str) -> float:
        mutants = (self._mutants[number] for number in self._untried[file])
        catches = sum(
            estimate_chance(mutant.path, file) / (1 + len(mutant.survived))
            for mutant in mutants
            if not mutant.caught_by
        )
        return catches / estimate_seconds(file) / 2  # its trials take about as long again

    def _rate_trial(self, trial: MutantTrial) -> float:
        """A mutant that has survived often probably changes nothing, so it waits for the others."""
        mutant = self._mutants[trial.number]
        chance = (0.5 + estimate_chance(mutant.path, trial.file)) / (1 + len(mutant.survived)) ** 2
        return chance / (FORK_SECONDS + sum(trial.tests.values()) / 2)

    def _run_unmutated(self, session: pytest.Session, file: str) -> None:
        log = ROOT / "reached.txt"
        log.write_text("")
        passed = {}
        for result in run_forked(session, file, {REACH_LOG: str(log)}):
            if result.outcome == PASSED:
                passed[result.test] = result.seconds
            else:
                print(f"left out, as it {result.outcome} without a mutant: {result.test}")
        reaching = defaultdict(set)
        for line in log.read_text(encoding="utf-8").splitlines():
            number, _, phase = line.partition(" ")
            # Any test of the file may look at what a fixture or the import has computed.
            tests = [phase.removesuffix(" (call)")] if phase.endswith(" (call)") else passed
            reaching[int(number)].update(tests)
        for number in self._untried.pop(file):
            if self._mutants[number].caught_by:
                continue
            if tests := {test: passed[test] for test in reaching[number] & passed.keys()}:
                self._trials.append(MutantTrial(number, file, tests))
            else:
                self._mutants[number].missed_by.append(file)

    def _run_trial(self, session: pytest.Session, trial: MutantTrial) -> None:
        mutant = self._mutants[trial.number]
        results = run_forked(session, trial.file, {ACTIVE: str(trial.number)}, trial.tests)
        last = results[-1] if results else None
        if last and last.outcome == FAILED:
            mutant.caught_by = last.test
            self._trials = [other for other in self._trials if other.number != trial.number]
            print(f"caught {mutant.path}:{mutant.line}")
            return
        if last and last.outcome != PASSED:
            mutant.timed_out_in = last.test
        mutant.survived.append(trial.file)
        self._trials.remove(trial)


if __name__ == "__main__":
    scheduler = TrialScheduler(Path(sys.argv[1]), float(sys.argv[2]), sys.argv[3:])
    options = ["-qqq", "--no-summary", "--assert=plain", "--tb=native", "-p", "no:cacheprovider"]
    options += ["-m", "quick or gate", f"--basetemp={ROOT.parent / 'tmp'}"]
    status = pytest.main(options, plugins=[scheduler])
    sys.exit(0 if status == pytest.ExitCode.NO_TESTS_COLLECTED else status)
