"""In a small git checkout, the gate finds the change, keeps its time box, and says what it left out."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
TOOLS = ("durations", "gate_plan", "gate_run", "nearest_tests", "run_report", "selection", "tiers")
COPIED = (
    ".gitignore",
    "tests/mutation/money_and_access.txt",
    *(f"tests/scenes/tooling/{one}.py" for one in TOOLS),
)
CONFTEST = """
import pytest
from scenes.tooling import gate_run, run_report, tiers

def pytest_addoption(parser):
    run_report.add_options(parser)
    gate_run.add_options(parser)

def pytest_configure(config):
    gate_run.register_plugins(config)

def pytest_itemcollected(item):
    tiers.assign_tier(item)
    item.add_marker(pytest.mark.xdist_group(item.path.stem))
"""
TEST = """
@pytest.mark.{marker}
def test_{marker}():
    with open("build/ran", "a") as file:
        print(__name__.removeprefix("test_") + ":{marker}", file=file)
"""
# The markers of each file's tests, and its record.
FILES = {
    "canonical/test_replay.py": ("heavy", "- 30 -"),
    "one/test_cheap.py": ("smoke", "1 - -"),
    "one/test_dear.py": ("smoke heavy", "300 1 -"),
    "old/test_old.py": ("browser", "- - 1"),
    "new/test_new.py": ("browser", "- - 200"),
    "edited/test_edited.py": ("browser", "- - 1"),
}
CORE = "dear:smoke replay:heavy"


def git(checkout, *arguments, date="2027-01-10T12:00Z"):
    identity = ("-c", "user.name=A", "-c", "user.email=a@example.com")
    variables = {"PATH": os.environ["PATH"], "GIT_COMMITTER_DATE": date}
    return subprocess.check_output(["git", *identity, *arguments], cwd=checkout, env=variables, text=True)


def write(checkout, name, text=""):
    (checkout / name).parent.mkdir(parents=True, exist_ok=True)
    (checkout / name).write_text(text)


@pytest.fixture
def checkout(tmp_path):
    """Its last three commits change `old`, a day later `new`, and then nothing that has tests."""
    for name in COPIED:
        write(tmp_path, name, (ROOT / name).read_text())
    write(tmp_path, "tests/conftest.py", CONFTEST)
    for name, (markers, _) in FILES.items():
        tests = "".join(TEST.format(marker=one) for one in markers.split())
        write(tmp_path, f"tests/{name}", f"import pytest\n{tests}")
    records = "".join(f"{record} tests/{name}\n" for name, (_, record) in FILES.items())
    write(tmp_path, "tests/durations.txt", f"#\n{records}")
    git(tmp_path, "init", "--quiet")
    for name, date in (
        ("a", "01T12:00"),
        ("old/a", "09T11:59"),
        ("new/約定 a", "09T12:01"),
        ("b", "10T12:00"),
    ):
        write(tmp_path, f"{name}.py")
        git(tmp_path, "add", ".")
        git(tmp_path, "commit", "--quiet", "-m", name, date=f"2027-01-{date}Z")
    return tmp_path


def run(checkout, *arguments, **variables):
    """Return the exit code, the tests that ran in their order, and the output."""
    write(checkout, "build/ran")
    options = "--disable-plugin-autoload -p xdist -n 1 --dist loadgroup --no-loadscope-reorder -W ignore"
    command = [sys.executable, "-m", "pytest", *options.split(), "--select", *arguments]
    variables |= {"PATH": os.environ["PATH"], "PYTHONPATH": str(checkout / "tests")}
    done = subprocess.run(command, cwd=checkout, env=variables, capture_output=True, text=True, check=False)
    return done.returncode, " ".join((checkout / "build/ran").read_text().split()), done.stdout + done.stderr


def test_make_test_leaves_the_dear_quick_tests_to_the_gate(checkout):
    assert run(checkout, "make-test")[:2] == (0, "cheap:smoke")


def test_the_change_is_the_last_day_and_what_is_not_committed(checkout):
    write(checkout, "edited/a.py")
    code, ran, output = run(checkout, "gate")
    assert (code, ran) == (0, f"{CORE} edited:browser new:browser dear:heavy")
    assert "tests/old: old*" in output.partition("\nleft out:")[2]
    [command] = [line.split() for line in output.splitlines() if line.endswith(".ci/run")]
    assert run(checkout, "gate", **dict(one.split("=") for one in command[:-1]))[1] == ran


@pytest.mark.parametrize(("base", "near"), [("HEAD", ""), ("HEAD~3", "old:browser new:browser ")])
def test_a_variable_names_the_base(checkout, base, near):
    assert run(checkout, "gate", YAKUJO_TESTS_BASE=base)[:2] == (0, f"{CORE} {near}dear:heavy")


def test_a_wrong_base_is_named(checkout):
    code, ran, output = run(checkout, "gate", YAKUJO_TESTS_BASE="nothing")
    assert (code, ran) == (4, "")
    assert "YAKUJO_TESTS_BASE=nothing is no commit" in output


def test_a_merge_conflict_in_the_records_is_named(checkout):
    write(checkout, "tests/durations.txt", "#\n<<<<<<< HEAD\n")
    code, _, output = run(checkout, "make-test")
    assert (code, output.strip()) == (
        4,
        "ERROR: tests/durations.txt, line 2: expected three times and a file",
    )


@pytest.mark.parametrize(
    ("minute", "ci", "further"),
    [
        (26, "", " dear:heavy"),
        (31, "", ""),
        (31, "true", " new:browser dear:heavy"),
        (31, "1", " new:browser dear:heavy"),
        (61, "true", ""),
    ],
)
def test_a_late_gate_runs_its_core_and_what_still_fits(checkout, minute, ci, further):
    code, ran, output = run(checkout, "gate", "--elapsed", str(60 * minute), CI=ci)
    assert (code, ran) == (0, CORE + further)
    assert ("tests/new: new*" in output.partition("\nleft out:")[2]) == ("new" not in further)
    assert "skipped" not in output


def test_the_gate_begins_with_the_tests_that_lacked_a_program(checkout):
    write(checkout, "build/bare/skipped.txt", "one/test_cheap.py::test_smoke\n")
    assert run(checkout, "gate", YAKUJO_TESTS_BASE="HEAD")[1] == f"cheap:smoke {CORE} dear:heavy"


@pytest.mark.parametrize(("depth", "is_advised"), [(2, True), (3, False)])
def test_a_clone_without_the_last_day_is_told_to_fetch_it(checkout, depth, is_advised):
    git(checkout, "clone", "--quiet", f"--depth={depth}", checkout.as_uri(), "clone")
    assert ("git fetch --unshallow" in run(checkout / "clone", "gate")[2]) == is_advised


def test_a_copy_without_git_has_no_change(checkout):
    shutil.rmtree(checkout / ".git")
    assert run(checkout, "gate")[:2] == (0, f"{CORE} dear:heavy")
