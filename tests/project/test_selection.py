"""The gate's choice: what always runs, what is near a change, what rotates, and what breaks a budget."""

from functools import cache

import pytest
from scenes.tooling.durations import read_durations
from scenes.tooling.gate_plan import describe_change, read_test_files
from scenes.tooling.selection import CORE_FILES, ONE_TRADE, Change, choose_tests, fits, list_excesses

FIXED = {ONE_TRADE: {"quick": 3}, **{file: {"long": 10} for file in CORE_FILES}}
# Twelve hours of tests, so that no box has room for all.
FILLERS = {f"tests/node/far/test_f{number}.py": {"long": 60} for number in range(720)}
SOURCE = "node/pipeline/ssis/lookup.py"
IMPORT = "from node.pipeline.ssis.lookup import find"


def choose(records, changes=(), *, texts=None, commit="a", minutes=30):
    """Return each step's files, in their order."""
    records = FIXED | records
    jobs = choose_tests(dict.fromkeys(records, "") | (texts or {}), records, changes, commit, minutes)
    steps = ("make test", "core", "near", "rotation", "left out")
    return {step: [job.file for job in jobs if job.step == step] for step in steps}


def test_make_test_has_the_guard_tables_one_trade_each_folder_and_the_cheapest_others():
    records = {f"tests/a/test_{seconds}.py": {"quick": seconds} for seconds in (10, 20, 30, 40)}
    records |= {"tests/a/test_hold_guards.py": {"quick": 100}, ONE_TRADE: {"quick": 60}}
    records |= {"tests/b/test_only.py": {"quick": 70}, ONE_TRADE.replace("ing", "ed"): {"quick": 1}}
    steps = choose(records)
    left_to_the_core = ["tests/a/test_40.py", "tests/a/test_30.py"]
    assert [file for file in steps["core"] if file not in CORE_FILES] == left_to_the_core
    assert set(steps["make test"]) == records.keys() - set(left_to_the_core)


def test_a_new_file_without_a_record_is_in_make_test():
    assert "tests/a/test_new.py" in choose({}, texts={"tests/a/test_new.py": ""})["make test"]


def test_the_first_two_steps_run_whole_in_a_box_that_is_too_small():
    steps = choose(FILLERS, [Change("tests/node/far/test_f1.py")], minutes=1)
    assert (steps["make test"], set(steps["core"])) == ([ONE_TRADE], set(CORE_FILES))
    assert (steps["near"], steps["rotation"], set(steps["left out"])) == ([], [], FILLERS.keys())


@pytest.mark.parametrize("minutes", [30, 60])
def test_more_tests_make_the_gate_no_longer(minutes):
    few = choose(dict(list(FILLERS.items())[:200]), minutes=minutes)
    assert len(few["rotation"]) == len(choose(FILLERS, minutes=minutes)["rotation"])
    assert minutes - 12 < len(few["rotation"]) / 2 < minutes  # each takes a minute on one of two cores


def test_the_rotation_follows_the_commit():
    first, again, second = (choose(FILLERS, commit=commit)["rotation"] for commit in "aab")
    assert first == again
    assert len(set(first) & set(second)) < len(first) / 2


def test_a_large_change_leaves_time_for_the_rotation_and_runs_its_newest_tests():
    steps = choose(FILLERS, [Change(file, age) for age, file in reversed(list(enumerate(FILLERS)))])
    assert steps["near"] == list(FILLERS)[: len(steps["near"])]
    assert len(steps["near"]) > len(steps["rotation"]) > 10


def test_a_file_that_does_not_fit_gives_way_to_a_shorter_one():
    records = {"tests/a/test_slow.py": {"long": 350}, "tests/a/test_short.py": {"long": 5}}
    steps = choose(records, [Change(file) for file in records], minutes=12)
    assert (steps["near"], steps["left out"]) == (["tests/a/test_short.py"], ["tests/a/test_slow.py"])


@pytest.mark.parametrize(
    ("seconds", "left", "pace", "expected"),
    [
        (100, 150, 1, True),
        (100, 149, 1, False),
        (100, 299, 2, False),
        (100, 149, 0.5, False),
        (1, -5, 1, False),
    ],
)
def test_a_file_starts_only_with_half_its_time_to_spare(seconds, left, pace, expected):
    assert fits(seconds, left, pace) is expected


@pytest.mark.parametrize(
    ("changed", "file", "text", "kind", "is_near"),
    [
        (SOURCE, "tests/whole/test_a.py", "", "long", False),
        (SOURCE, "tests/whole/test_a.py", IMPORT, "long", True),
        (SOURCE, "tests/whole/test_a.py", "from node.pipeline.ssis.other import x", "long", True),
        (SOURCE, "tests/whole/test_lookups.py", "", "long", True),
        (SOURCE, "tests/node/pipeline/funds/test_a.py", "", "long", True),
        (SOURCE, "tests/node/pipeline/funds/test_a.py", "", "near_only", False),
        (SOURCE, "tests/node/pipeline/ssis/test_a.py", "", "near_only", True),
        (SOURCE, "tests/whole/test_a.py", IMPORT, "near_only", True),
        (SOURCE, "tests/whole/test_drill_a.py", "", "near_only", False),
        ("node/core/ledger/block.py", "tests/whole/test_drill_a.py", "", "near_only", True),
        ("node/web/page/static/page.js", "tests/node/web/page/test_a.py", "", "near_only", True),
        ("mappings/mt/MT541.toml", "tests/whole/test_a.py", 'read("MT541")', "long", True),
        ("docs/start/first.md", "tests/whole/test_a.py", '"docs/start/first.md"', "long", True),
        (
            "tests/scenes/page/tabs.py",
            "tests/whole/test_a.py",
            "from scenes.page.tabs import x",
            "long",
            True,
        ),
        ("tests/week/june.py", "tests/whole/test_a.py", "import june", "long", True),
        ("tests/released/1234567/node.tar.xz", "tests/whole/test_released_a.py", "", "long", True),
        ("tests/whole/test_a.py", "tests/whole/test_a.py", "", "near_only", True),
        ("tests/whole/test_b.py", "tests/whole/test_a.py", "", "long", False),
        ("tests/whole/test_deleted.py", "tests/whole/test_a.py", "", "near_only", False),
        ("mappings/fix44/8.toml", "tests/whole/test_a.py", "port = 8080", "near_only", False),
        ("mappings/fix44/8.toml", "tests/whole/test_a.py", 'read("fix44")', "near_only", True),
        ("adapters/links/sftp_server/upload.py", "tests/whole/test_sftp_node.py", "", "near_only", True),
    ],
)
def test_near(changed, file, text, kind, is_near):
    steps = choose({file: {kind: 5}}, [Change(changed)], texts={file: text, "tests/whole/test_b.py": ""})
    other_step = "rotation" if kind == "long" else "left out"
    assert file in steps["near" if is_near else other_step]


def test_a_rotating_file_runs_without_its_browser_tests():
    records = {"tests/a/test_page.py": {"long": 5, "near_only": 20}}
    jobs = choose_tests(dict.fromkeys(records, ""), records, [], "", 30)
    assert [(job.step, job.kinds) for job in jobs] == [("rotation", ("long",)), ("left out", ("near_only",))]


@pytest.mark.parametrize(
    ("favoured", "other"),
    [(Change("z/z/z.py", 0), Change("b/b/b.py", 2)), (Change("z/z/z.py", is_money=True), Change("b/b/b.py"))],
    ids=["newer", "money"],
)
def test_the_newer_change_and_money_get_three_times_the_time(favoured, other):
    records = {f"tests/{one}/{one}/test_{number}.py": {"long": 10} for one in "bz" for number in range(200)}
    near = choose(records, [other, favoured])["near"]
    assert near[0].startswith("tests/z/")
    assert sum(file.startswith("tests/z/") for file in near[:40]) == 30


@pytest.mark.parametrize(
    ("records", "cause"),
    [
        ({"tests/a/test_a_guards.py": {"quick": 400}}, "make test: 403 s are recorded"),
        ({CORE_FILES[0]: {"long": 2000}}, "core: "),
        ({f"tests/a/test_{number}.py": {"quick": 10} for number in range(300)}, "core: "),
        ({"tests/a/test_a.py": {"long": 300, "near_only": 100}}, "test_a.py takes 400 s"),
        ({"tests/a/test_a_guards.py": {"quick": 1, "long": 1}}, "test_a_guards.py has long tests"),
    ],
)
def test_an_excess_is_named(records, cause):
    assert list_excesses(FIXED | FILLERS, FIXED | FILLERS) == []
    assert cause in list_excesses(FIXED | records, FIXED | records)[0]


def test_a_renamed_file_of_the_core_is_named():
    assert list_excesses(FIXED.keys() - {CORE_FILES[0]}, FIXED)[0].startswith(
        f"{CORE_FILES[0]} does not exist"
    )


read_texts = cache(read_test_files)


@pytest.mark.parametrize(
    ("changed", "file"),
    [
        ("node/pipeline/inbound/shared_link.py", "tests/whole/test_shared_custodian.py"),
        ("node/pipeline/settlement/recovery/moved_firms.py", "tests/whole/test_firm_move.py"),
        ("canonical/journal/assignment.py", "tests/node/web/page/test_conflicts.py"),
    ],
)
def test_a_developers_gate_has_a_features_own_tests_from_another_folder(changed, file):
    jobs = choose_tests(read_texts(), read_durations(), [describe_change(changed)], "", 30)
    assert file in [job.file for job in jobs if job.step == "near"]


def test_make_test_has_something_of_each_package():
    jobs = choose_tests(read_texts(), read_durations(), [], "", 30)
    mirrored = ("tests/adapters/", "tests/canonical/", "tests/node/")
    folders = {file.rpartition("/")[0] for file in read_texts() if file.startswith(mirrored)}
    assert folders - {job.file.rpartition("/")[0] for job in jobs if job.step == "make test"} == set()


@pytest.mark.heavy
def test_each_long_file_has_its_turn_in_ci_even_beside_large_changes():
    records = read_durations()
    waiting = {file for file in read_texts() if "long" in records.get(file, ())}
    large = [describe_change(file) for file in read_texts() if file.startswith("tests/node/web")]
    for commit in range(200):
        jobs = choose_tests(read_texts(), records, large, str(commit), 60)
        waiting -= {job.file for job in jobs if job.step != "left out" and "long" in job.kinds}
    assert waiting == set()
