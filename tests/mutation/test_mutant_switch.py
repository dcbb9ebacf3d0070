"""The parts of scripts/mutate that need no Cosmic Ray."""

import pytest
from mutant_records import list_files
from mutant_switch import ACTIVE, REACH_LOG, add_switches
from scenes.tooling.gate_plan import list_money_and_access

SOURCE = """
def add(numbers):
    total = 0
    for number in numbers:
        if number > 2 and number != 4:
            continue
        total = total + number
    return total
"""
CHANGES = [(">", ">="), (" and number != 4", ""), ("continue", "break"), ("+", "-"), ("in numbers", "in []")]


def run_switched(numbers: list[int]) -> int:
    changed = {number: SOURCE.replace(*change) for number, change in enumerate(CHANGES)}
    names = {}
    exec(add_switches(SOURCE, changed), names)  # noqa: S102 - the source above
    return names["add"](numbers)


@pytest.mark.parametrize(("active", "total"), [("9", 8), ("0", 6), ("1", 4), ("2", 3), ("3", -8), ("4", 0)])
def test_only_the_active_mutant_changes_the_result(monkeypatch, active, total):
    monkeypatch.setenv(ACTIVE, active)
    assert run_switched([1, 2, 3, 4, 1]) == total


def test_a_run_without_a_mutant_logs_those_that_it_reaches(monkeypatch, tmp_path):
    monkeypatch.setenv(REACH_LOG, str(log := tmp_path / "reached.txt"))
    assert run_switched([1, 1]) == 2
    assert sorted(line.split()[0] for line in log.read_text().splitlines()) == ["0", "1", "3", "4"]


@pytest.mark.parametrize("name", list_money_and_access())
def test_the_listed_money_and_access_code_exists(name):
    assert list_files([name], "*.py")
