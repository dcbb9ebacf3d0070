"""`make test` and the gate's core stay within their budgets, and the gate knows each long file's time."""

import subprocess
import sys

import pytest
from scenes.tooling.durations import ROOT, read_durations
from scenes.tooling.gate_plan import read_test_files
from scenes.tooling.selection import list_excesses


def test_the_recorded_times_fit_the_budgets():
    if excesses := list_excesses(read_test_files(), read_durations()):
        pytest.fail("\n".join(excesses), pytrace=False)


def test_every_long_file_has_a_recorded_time():
    command = [sys.executable, "-m", "pytest", "--collect-only", "-qq", "--check-durations"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        pytest.fail(done.stderr or done.stdout, pytrace=False)
