"""A long run starts its longest files first, says how to repeat a failure, and resumes by file."""

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
COPIED = (".gitignore", *(f"tests/scenes/tooling/{one}.py" for one in ("durations", "tiers", "run_report")))
CONFTEST = """
import pytest
from scenes.tooling import run_report, tiers

pytest_addoption = run_report.add_options

def pytest_configure(config):
    config.pluginmanager.register(run_report.RunReport(config))

def pytest_itemcollected(item):
    tiers.assign_tier(item)
    item.add_marker(pytest.mark.xdist_group(item.path.stem))
"""
TESTS = """
import os, pytest

@pytest.mark.parametrize("case", ["1 a@b", "2"])
def test_case(case, tmp_path):
    name = __name__[-1] + case[0]
    with open("build/ran", "a") as file:
        print(name, file=file)
    (tmp_path / "test.log").write_text("last words of " + name)
    if name == os.environ["CRASHING"]:
        os._exit(1)
    assert name != os.environ["FAILING"]
"""
LONG_TEST = "\n@pytest.mark.heavy\ndef test_long(): ...\n"
EVERY_TEST = "b1 b2 c1 c2 a1 a2"


@pytest.fixture
def checkout(tmp_path):
    (tmp_path / "tests/scenes/tooling").mkdir(parents=True)
    (tmp_path / "build").mkdir()
    for name in COPIED:
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "tests/conftest.py").write_text(CONFTEST)
    for name in "abc":
        (tmp_path / f"tests/test_{name}.py").write_text(TESTS)
    (tmp_path / "tests/durations.txt").write_text("#\n900 7 - tests/test_b.py\n500 - - tests/test_c.py\n")
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    return tmp_path


def run(checkout, *arguments, failing="", crashing=""):
    """Return the exit code, the tests that ran in their order, and the output."""
    (checkout / "build/ran").write_text("")
    options = "--disable-plugin-autoload -p xdist -n 1 --dist loadgroup --no-loadscope-reorder"
    command = [sys.executable, "-m", "pytest", *options.split(), "--max-worker-restart=0", *arguments]
    variables = {"PATH": os.environ["PATH"], "PYTHONPATH": str(checkout / "tests")}
    variables |= {"FAILING": failing, "CRASHING": crashing}
    done = subprocess.run(command, cwd=checkout, env=variables, capture_output=True, text=True, check=False)
    return done.returncode, " ".join((checkout / "build/ran").read_text().split()), done.stdout + done.stderr


def test_a_failure_shows_its_log_and_the_command_that_repeats_it(checkout):
    code, ran, output = run(checkout, failing="c1")
    assert (code, ran) == (1, EVERY_TEST)
    assert "last words of c1" in output
    [command] = [shlex.split(line) for line in output.splitlines() if line.startswith("scripts/test")]
    assert run(checkout, *command[1:], failing="c1")[:2] == (1, "c1")


def test_a_resumed_run_repeats_failed_and_unfinished_files(checkout):
    assert run(checkout, "--resume", failing="b1", crashing="a2")[:2] == (1, EVERY_TEST)
    assert run(checkout, "--resume")[:2] == (0, "b1 b2 a1 a2")
    assert run(checkout, "--resume")[:2] == (0, EVERY_TEST)


def test_results_of_another_selection_or_of_other_code_do_not_count(checkout):
    assert run(checkout, "--resume", "-k", "test_case[2]", failing="a2")[:2] == (1, "b2 c2 a2")
    assert run(checkout, "--resume", failing="a2")[:2] == (1, EVERY_TEST)
    (checkout / "source.py").write_text("")
    assert run(checkout, "--resume")[:2] == (0, EVERY_TEST)


def read_records(checkout):
    rows = (line.split() for line in (checkout / "tests/durations.txt").read_text().splitlines()[1:])
    return {Path(file).stem: cells for *cells, file in rows}


def test_recording_replaces_only_the_durations_that_were_measured(checkout):
    (checkout / "tests/test_b.py").write_text(TESTS + LONG_TEST)
    assert run(checkout, "--record-durations", "tests/test_b.py", "-m", "quick")[0] == 0
    records = read_records(checkout)
    assert float(records["test_b"].pop(0)) < 900
    assert records == {"test_b": ["7.0", "-"], "test_c": ["500.0", "-", "-"]}


@pytest.mark.parametrize(
    ("arguments", "failing"),
    [(["-k", "test_case[2]"], ""), (["tests/test_c.py::test_case[2]"], ""), (["tests/test_c.py"], "c1")],
    ids=["some cases", "one test", "a failure"],
)
def test_a_part_of_a_file_is_not_recorded_as_its_time(checkout, arguments, failing):
    run(checkout, "--record-durations", *arguments, failing=failing)
    assert read_records(checkout)["test_c"] == ["500.0", "-", "-"]


def test_a_long_test_needs_a_recorded_time_and_a_new_quick_file_does_not(checkout):
    check = ("--collect-only", "--check-durations")
    assert run(checkout, *check)[0] == 0
    for name in "abc":  # without a record; with one; with that of its quick tests only
        (checkout / f"tests/test_{name}.py").write_text(TESTS + LONG_TEST)
    code, _, output = run(checkout, *check)
    command = output.strip().splitlines()[-1]
    assert (code, command) == (4, "scripts/test --record-durations tests/test_a.py tests/test_c.py")
    assert run(checkout, *command.split()[1:])[0] == 0
    assert run(checkout, *check)[0] == 0


def test_recording_does_not_make_a_resumed_run_start_again(checkout):
    options = ("--resume", "--record-durations")
    assert run(checkout, *options, failing="b1")[:2] == (1, EVERY_TEST)
    assert "500" not in (checkout / "tests/durations.txt").read_text()
    assert run(checkout, *options)[:2] == (0, "b1 b2")
