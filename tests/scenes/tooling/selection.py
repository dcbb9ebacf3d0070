"""Chooses the tests of `make test` and of the gate, from recorded times, the change and the commit.

The gate has a time box, so a new test never makes it longer. Its steps are, in order:

- `make test`: the quick tests of every guard table, of one trade through two nodes, of the cheapest file of
  each folder, and then of the cheapest other files, up to its budget;
- the core: all other quick tests, and the long tests that judge by custodians' bytes and released data;
- near: the changed test files, in turn with the files that are nearest to the changed source;
- rotation: the other long tests, in an order that the commit decides.

The first two always run whole, and `make check` holds them to their budgets. A fault between distant parts,
which no test of the core meets, waits for the rotation or for `make test-all`.

This module is pure. gate_plan.py reads its inputs from the checkout, and gate_run.py runs its result.
"""

import hashlib
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from itertools import accumulate
from typing import NamedTuple

from scenes.tooling.durations import LONG, NEAR_ONLY, QUICK, Durations
from scenes.tooling.nearest_tests import CLOSE, UNRELATED, estimate_chance, rate_file

MAKE_TEST, CORE, NEAR, ROTATION, LEFT_OUT = STEPS = ("make test", "core", "near", "rotation", "left out")

ONE_TRADE = "tests/node/pipeline/settlement/test_instructing.py"
CORE_FILES = (
    "tests/adapters/links/test_promises.py",
    "tests/canonical/test_replay.py",
    "tests/generative/test_generated_trades.py",
    "tests/generative/test_model_custodian.py",
    "tests/matrix/test_matrix.py",
    "tests/node/core/store/test_released.py",
    "tests/node/core/store/test_released_conflicts.py",
    "tests/node/core/store/test_released_objections.py",  # the newest release's state
    "tests/week/test_week.py",
    "tests/whole/test_desk_days.py",
    "tests/whole/test_desk_truth.py",
    "tests/whole/test_docs.py",
    "tests/whole/test_drill_custodians.py",
    "tests/whole/test_every_fault.py",
    "tests/whole/test_migration_kills.py",
    "tests/whole/test_mirrored_host_loss.py",
    "tests/whole/test_readme_trade.py",
)

# Budgets are recorded seconds, which two cores work off side by side.
CORES = 2
MAKE_TEST_SECONDS = 280  # three minutes, less the start of the workers
CORE_SECONDS = 1500
FILE_SECONDS_MAX = 360  # a longer file would hardly ever fit into what remains of a box
UNRECORDED = {QUICK: 1.0}  # a new file; `make check` asks for a record if it has long tests

DEVELOPER_MINUTES, CI_MINUTES = 30, 60
OVERHEAD_MINUTES = 8  # set-up, `make check`, `make docs`, collecting the tests, and the closing reserve
NEAR_SHARE = 2 / 3  # of the time after the core, so that a large change does not stop the rotation
MARGIN = 1.5  # a file may take this much longer than expected, and still end within the box
MONEY_WEIGHT = 3  # a change of money or access code gets this much more time than another
CHANGES_MAX = 200  # further changed files would get no turn


class Change(NamedTuple):
    """A changed file. age: 0 for the newest change, 1 for the commit before it, and so on."""

    path: str
    age: int = 0
    is_money: bool = False


class Job(NamedTuple):
    """The tests of some kinds in one file, with their step and recorded seconds."""

    step: str
    file: str
    kinds: tuple[str, ...]
    seconds: float


def choose_tests(
    texts: Mapping[str, str], recorded: Durations, changes: Sequence[Change], commit: str, minutes: float
) -> list[Job]:
    """Return each test file's jobs in the order in which they start, and then those that are left out.

    texts: the source of every test file, by its path. minutes: the time box.
    """
    durations = _complete(texts, recorded)
    jobs = _list_fixed(durations)
    further = {file: seconds for file, seconds in durations.items() if file not in CORE_FILES}
    left = (minutes - OVERHEAD_MINUTES) * 60 * CORES - _sum_seconds(jobs)

    near = _take_fitting(_list_near(texts, further, changes), left, left * NEAR_SHARE)
    left -= _sum_seconds(near)
    others = further.keys() - {job.file for job in near}
    turns = sorted(others, key=lambda file: hashlib.sha256(f"{commit} {file}".encode()).digest())
    jobs += near + _take_fitting(_make_jobs(ROTATION, turns, (LONG,), durations), left, left)

    chosen = {(job.file, kind) for job in jobs for kind in job.kinds}
    for file in durations:
        kinds = [kind for kind in (LONG, NEAR_ONLY) if (file, kind) not in chosen]
        jobs += _make_jobs(LEFT_OUT, [file], kinds, durations)
    return jobs


def fits(seconds: float, seconds_left: float, pace: float = 1) -> bool:
    """Return whether a further file may start. pace: how long this machine takes for a recorded second."""
    return seconds * max(pace, 1) * MARGIN <= seconds_left


def list_excesses(files: Iterable[str], recorded: Durations) -> list[str]:
    """Return each way in which the recorded times break a budget, with its remedy."""
    durations = _complete(files, recorded)
    jobs, found = _list_fixed(durations), []
    for step, budget, remedy in (
        (MAKE_TEST, MAKE_TEST_SECONDS, "make the slowest guard tables quicker"),
        (CORE, CORE_SECONDS, "mark slow quick tests `heavy`, or shorten selection.py's CORE_FILES"),
    ):
        seconds = _sum_seconds(job for job in jobs if job.step == step)
        if seconds > budget:
            found.append(f"{step}: {seconds:.0f} s are recorded, and the budget is {budget} s: {remedy}")
    for job in _make_jobs(NEAR, durations, (LONG, NEAR_ONLY), durations):
        if job.seconds > FILE_SECONDS_MAX:
            found.append(f"{job.file} takes {job.seconds:.0f} s, over {FILE_SECONDS_MAX} s: split it")
    for file, seconds in durations.items():
        if _is_guard_table(file) and seconds.keys() != {QUICK}:
            found.append(f"{file} has long tests, which `make test` leaves out: move them to another file")
    named = (ONE_TRADE, *CORE_FILES)
    return found + [f"{file} does not exist: correct selection.py" for file in named if file not in durations]


def _complete(files: Iterable[str], recorded: Durations) -> Durations:
    return {file: recorded.get(file, UNRECORDED) for file in sorted(files)}


def _list_fixed(durations: Durations) -> list[Job]:
    """Return the jobs of `make test` and of the core: longest first, so that the workers end together."""
    quick = sorted(_make_jobs(MAKE_TEST, durations, (QUICK,), durations), key=lambda job: job.seconds)
    cheapest_of_folder = {job.file.rpartition("/")[0]: job.file for job in reversed(quick)}
    named = {ONE_TRADE, *cheapest_of_folder.values()}
    short = [job for job in quick if job.file in named or _is_guard_table(job.file)]
    core = _make_jobs(CORE, (one for one in CORE_FILES if one in durations), (LONG, NEAR_ONLY), durations)
    left = MAKE_TEST_SECONDS - _sum_seconds(short)
    for job in [job for job in quick if job not in short]:
        if job.seconds < left:
            short.append(job)
            left -= job.seconds
        else:
            core.append(job._replace(step=CORE))
    return [job for jobs in (short, core) for job in sorted(jobs, key=lambda job: -job.seconds)]


def _is_guard_table(file: str) -> bool:
    return file.endswith("_guards.py")


def _make_jobs(step: str, files: Iterable[str], kinds: Sequence[str], durations: Durations) -> list[Job]:
    """Return a job for each file that has tests of these kinds."""
    found = ((file, tuple(kind for kind in kinds if kind in durations[file])) for file in files)
    return [Job(step, file, own, sum(durations[file][one] for one in own)) for file, own in found if own]


def _sum_seconds(jobs: Iterable[Job]) -> float:
    return sum(job.seconds for job in jobs)


def _list_near(texts: Mapping[str, str], durations: Durations, changes: Sequence[Change]) -> list[Job]:
    """Give a third of the time to the changed test files, newest first, and the rest to the changed source.

    A newer commit gets more time than an older one, and divides it among its files. Money gets more.
    """
    edited = [one.path for one in sorted(changes, key=lambda one: one.age) if one.path in durations]
    others = [one for one in changes if not fnmatchcase(one.path, "tests/*/test_*.py")]
    sizes = Counter(one.age for one in others)
    weights = {
        one.path: (MONEY_WEIGHT if one.is_money else 1) / (1 + one.age) / sizes[one.age] for one in others
    }
    sources = sorted(weights, key=lambda path: (-weights[path], path))[:CHANGES_MAX]
    nearest = _take_turns((weights[path], _list_nearest(path, texts, durations)) for path in sources)
    return _take_turns([(1, _make_jobs(NEAR, edited, (LONG, NEAR_ONLY), durations)), (2, nearest)])


def _list_nearest(path: str, texts: Mapping[str, str], durations: Durations) -> list[Job]:
    """Return the files that are related to a changed one, the most promising first.

    Browsers, drills and outside peers are slow and find little elsewhere, so they must be close to it.
    """
    rated = []
    for file, seconds in durations.items():
        if seconds.keys() != {QUICK} and (chance := estimate_chance(path, file, texts[file])) > UNRELATED:
            jobs = _make_jobs(NEAR, [file], (LONG, NEAR_ONLY) if chance >= CLOSE else (LONG,), durations)
            rated += [(-rate_file(chance, job.seconds), job) for job in jobs]
    return [job for _, job in sorted(rated)]


def _take_turns(queues: Iterable[tuple[float, Sequence[Job]]]) -> list[Job]:
    """Merge queues so that each gets time in proportion to its weight. A file keeps its first place."""
    placed = []
    for weight, jobs in queues:
        ends = accumulate(job.seconds for job in jobs)
        placed += [(end / weight, job) for end, job in zip(ends, jobs, strict=True)]
    merged: dict[str, Job] = {}
    for _, job in sorted(placed, key=lambda one: one[0]):
        merged[job.file] = max(merged.get(job.file, job), job, key=lambda one: len(one.kinds))
    return list(merged.values())


def _take_fitting(jobs: Iterable[Job], left: float, share: float) -> list[Job]:
    """Return the jobs that fit, in their order. left: all recorded seconds that the box has room for."""
    taken, used = [], 0.0
    for job in jobs:
        if used + job.seconds <= share and fits(job.seconds, (left - used) / CORES):
            taken.append(job)
            used += job.seconds
    return taken
