"""Reads the change and the test files from the checkout, and prints the tests that the gate would run.

CI=true                 take the time box of CI, not that of a developer
YAKUJO_TESTS_BASE=REF   the change is what follows this commit, not the commits of the last 24 hours

Uncommitted files are always part of the change, and count as its newest.
"""

import os
import subprocess
import sys
import textwrap
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import PurePosixPath
from typing import NamedTuple

from scenes.tooling import selection
from scenes.tooling.durations import NEAR_ONLY, QUICK, ROOT, CheckoutError, read_durations
from scenes.tooling.selection import Change, Job

BASE = "YAKUJO_TESTS_BASE"
MONEY_AND_ACCESS = ROOT / "tests" / "mutation" / "money_and_access.txt"
WIDTH = 80
_DAY = 24 * 3600


class GatePlan(NamedTuple):
    """The gate's jobs. header: lines on the box and the change. command: repeats this choice."""

    jobs: list[Job]
    minutes: int
    header: list[str]
    command: str


def main() -> int:
    """Print the plan, or the help."""
    if sys.argv[1:]:
        print(__doc__)
        return 0 if sys.argv[1] in ("-h", "--help") else 2
    try:
        plan = plan_gate()
    except CheckoutError as error:
        print(error, file=sys.stderr)
        return 2
    print(*plan.header, *format_jobs(plan.jobs), sep="\n")
    return 0


def plan_gate() -> GatePlan:
    """Choose the tests for this checkout and environment."""
    is_ci = os.environ.get("CI", "").lower() in ("true", "1")
    minutes = selection.CI_MINUTES if is_ci else selection.DEVELOPER_MINUTES
    command = f"CI={str(is_ci).lower()} .ci/run"
    if (ROOT / ".git").exists():
        commit, base = _run_git("rev-parse", "HEAD").strip(), _find_base()
        changes, since = _list_changes(base), base[:9] or "this clone's history begins"
        header = [f"commit {commit[:9]}; files changed since {since}: {len(changes)}"]
        if not base and _run_git("rev-parse", "--is-shallow-repository").strip() == "true":
            header.append("every file counts as changed in this shallow clone: run `git fetch --unshallow`")
        command = f"{BASE}={base[:9]} {command}" if base else command
    elif os.environ.get(BASE):
        raise CheckoutError(f"{BASE} is set, but this is no git checkout: unset it.")
    else:
        commit, changes, header = "", [], ["this is no git checkout, so no test counts as near a change"]
    jobs = selection.choose_tests(read_test_files(), read_durations(), changes, commit, minutes)
    return GatePlan(jobs, minutes, [f"time box: {minutes} minutes", *header], command)


def list_make_test() -> list[Job]:
    """Return the jobs of `make test`, which depend on no change."""
    jobs = selection.choose_tests(read_test_files(), read_durations(), [], "", selection.DEVELOPER_MINUTES)
    return [job for job in jobs if job.step == selection.MAKE_TEST]


def read_test_files() -> dict[str, str]:
    """Return the source of each test file, except those of tests/style, which `make check` runs."""
    paths = (one for one in ROOT.glob("tests/**/test_*.py") if one.parent != ROOT / "tests" / "style")
    return {path.relative_to(ROOT).as_posix(): path.read_text(encoding="utf-8") for path in paths}


def describe_change(path: str, age: int = 0) -> Change:
    """Return the change of one file, with whether it is money or access code."""
    return Change(path, age, any(f"{path}/".startswith(f"{one}/") for one in list_money_and_access()))


@cache
def list_money_and_access() -> list[str]:
    """Return the files and folders of the code that decides about money and access."""
    lines = MONEY_AND_ACCESS.read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def format_jobs(jobs: Iterable[Job]) -> Iterator[str]:
    """Yield each step's total and its files, by folder. Quick tests always run, so they are only counted."""
    steps: dict[str, list[Job]] = {step: [] for step in selection.STEPS}
    for job in jobs:
        steps[job.step].append(job)
    for step, own in steps.items():
        quick = sum(job.kinds == (QUICK,) for job in own)
        counts = {"quick": quick, "long": len(own) - quick}
        files = " and ".join(f"{kind} tests of {count} files" for kind, count in counts.items() if count)
        yield f"\n{step}: {files or 'nothing'}, {sum(job.seconds for job in own) / 60:.1f} core minutes"
        folders = defaultdict(list)
        for job in sorted(job for job in own if job.kinds != (QUICK,)):
            path = PurePosixPath(job.file)
            folders[path.parent].append(path.stem.removeprefix("test_") + "*" * (job.kinds == (NEAR_ONLY,)))
        for folder, names in folders.items():
            text = f"{folder}: {' '.join(names)}"
            yield from textwrap.wrap(text, WIDTH, initial_indent="  ", subsequent_indent="      ")
    yield "\nNAME is the file test_NAME.py. A core minute is a recorded minute of one core."
    yield "* only the file's browser tests, drills or outside peers"


def _find_base() -> str:
    """Return the commit that the change follows, or nothing if the whole history is younger than a day."""
    if named := os.environ.get(BASE):
        try:
            return _run_git("merge-base", "--end-of-options", named, "HEAD").strip()
        except CheckoutError:
            raise CheckoutError(
                f"{BASE}={named} is no commit in this clone: fetch, correct or unset it."
            ) from None
    last = int(_run_git("log", "-1", "--no-show-signature", "--format=%ct"))
    return _run_git("rev-list", "-1", "--first-parent", f"--min-age={last - _DAY}", "HEAD").strip()


def _list_changes(base: str) -> list[Change]:
    """Return each changed file once, with the age of its last change."""
    uncommitted = _run_git("diff", "-z", "--name-only", "--no-renames", "HEAD")
    uncommitted += _run_git("ls-files", "-z", "--others", "--exclude-standard")
    options = ("-z", "--name-only", "--no-renames", "--no-show-signature", "--format=%x01")
    commits = _run_git("log", *options, f"{base}..HEAD" if base else "HEAD").split("\x01")
    groups = ([one.strip("\n") for one in text.split("\0")] for text in (uncommitted, *commits))
    ages: dict[str, int] = {}
    for age, paths in enumerate(filter(any, groups)):
        ages |= {path: age for path in paths if path and path not in ages}
    return [describe_change(path, age) for path, age in ages.items()]


def _run_git(*arguments: str) -> str:
    command = ["git", *arguments]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, errors="replace", check=False)
    if done.returncode:
        raise CheckoutError(f"git {arguments[0]} failed: {done.stderr.strip()}")
    return done.stdout


if __name__ == "__main__":
    sys.exit(main())
