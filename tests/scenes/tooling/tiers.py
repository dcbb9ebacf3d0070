"""Gives each test its markers and its kind, by which selection.py chooses for `make test` and the gate.

`scene`, `process` and `browser` follow from the helpers that a test and its fixtures call. `heavy`, `smoke`
and `release` are written by hand. The kinds are:

- quick: the smoke tests, and all without one of those markers. Every gate runs them;
- near_only: browsers, and the drills and outside peers below. A gate runs them only near its change;
- long: the others. A gate runs them near its change, and else in rotation.

No gate runs a test marked `release`, and `make check` runs those of tests/style.
"""

import inspect
import os
from collections.abc import Iterator
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from types import CodeType, ModuleType

import pytest

from scenes.tooling.durations import KINDS, LONG, NEAR_ONLY, QUICK

MARKERS = {
    "scene": "starts nodes in this process",
    "process": "starts other processes",
    "browser": "starts Chromium",
    "heavy": "takes more than half a second, or five with all its cases; or is in tests/whole",
    "smoke": "is quick, whatever else it is marked",
    "release": "takes longer than a gate has and cannot be split, so only `make test-all` runs it",
    QUICK: "runs in every gate, and in `make test` if its file is cheap; set from the other markers",
    LONG: "runs in a gate near its change, and else in rotation; set from the other markers",
    NEAR_ONLY: "runs in a gate only near its change; set from `browser` and the list in tiers.py",
    "deferred": "was skipped in the last run under scripts/bare; set from that run's list",
    "last": "runs after the other tests of its file, as it uses up what they share",
    "real_time": "its in-process nodes run with real threads and real time",
    "starts_at": "its result depends on the date, so it names the moment at which its clock starts",
    "real_date": "runs on the machine's date, as a peer or a library that it uses does",
}
STYLE, RELEASE = "style", "release"  # the kinds that no gate chooses from

# A pattern names a folder, a file or a test below tests/.
NEAR_ONLY_TESTS = {
    "drills": (
        "whole/test_drill_*.py",
        "whole/test_*_many.py",
        "whole/test_follow_up_backups.py",
        "whole/test_growing.py",
        "whole/test_joining.py",
        "whole/test_planted_bugs.py",
        "whole/test_rebuild.py",
        "whole/test_stopped_by_a_member.py",
    ),
    "outside peers": (
        "whole/test_external_ledger.py",
        "whole/test_fix_*.py",
        "whole/test_generation_stream.py",
        "whole/test_guard*.py",
        "whole/test_ledger*.py",
        "whole/test_nats_server.py",
        "whole/test_sftp_node.py",
        "adapters/links/test_amqp_*.py",
        "adapters/links/test_mqtt_order.py",
        "adapters/links/test_sftp_faults.py",
    ),
}
# These drills check that no instruction is sent twice, so they do not wait for a change of their own.
ROTATING_DRILLS = (
    "whole/test_drill_custodians.py",
    "whole/test_drill_failover.py",
    "whole/test_drill_upgrade.py",
)

# Tests with processes that are marked `real_date`, by what binds them to the machine's clock.
# The near-only ones are marked too.
REAL_DATE = {
    "QuickFIX or TLS": (
        "adapters/links/test_fix_*.py",
        "adapters/links/test_promises.py",
        "adapters/mapping/test_fix_calculation.py",
        "whole/test_custodian_talks.py",
        "whole/test_docs.py::test_the_client_examples_work_together",
        "whole/test_firm_move*.py",
        "whole/test_*host_loss.py",
        "whole/test_moved_sessions.py",
        "whole/test_session_resets.py",
        "whole/test_route_certificates.py",
    ),
    "GnuPG, which dates its keys": (
        "adapters/openpgp",
        "node/pipeline/inbound/test_decrypting_intake.py",
    ),
    "the stores of earlier releases, whose last blocks are later than the tests' date": (
        "node/core/store/test_released.py",
        "node/core/store/test_released_settlement.py",
        "node/daemon/test_unprotected_ports.py",
        "whole/test_archived_releases.py",
        "whole/test_migration_kills.py",
        "whole/test_released_*.py",
        "whole/test_vote_for_*.py",
    ),
    "the drills, benchmarks and demos, which read it themselves": (
        "node/trials",
        "whole/test_added_node_hosts.py",
        "whole/test_bench*.py",
        "whole/test_demo.py",
        "whole/test_drill_*.py",
        "whole/test_many_guests.py",
        "whole/test_practise_beside_a_node.py",
        "whole/test_standby_hosts.py",
    ),
    "the code of an earlier release, a package or a copy of the checkout": (
        "project/test_bare.py",
        "project/test_gate_run.py",
        "project/test_run_report.py",
        "project/test_seeds.py",
        "whole/test_contributing_examples.py",
        "whole/test_comparison.py",
        "whole/test_conflict_hosts.py::test_a_broker_on_the_previous_release_*",
        "whole/test_container_image.py",
        "whole/test_debian_package.py",
        "whole/test_gate_finds_faults.py",
        "whole/test_network_simulation.py",
        "whole/test_rolling_upgrade.py",
        "whole/test_wheel.py",
    ),
    "commands that are typed as a user types them": (
        "adapters/mapping/test_map_tools.py",
        "node/cli/test_command_server.py::test_a_terminal_gets_its_width_and_colours",
        "node/cli/test_commands_refuse.py",
        "node/operations/translation",
        "node/reporting/inspection/test_commands.py",
        "node/reporting/stats/test_stats_command.py",
        "whole/test_*_page.py",
        "whole/test_conversations.py",
        "whole/test_typed_pages.py",
    ),
}

_KIND = pytest.StashKey[str]()
_NOT_QUICK = {"scene", "process", "browser", "heavy"}
_TESTS = Path(__file__).parents[2]
_DEFERRED = _TESTS.parent / "build" / "bare" / "skipped.txt"
_STARTERS = {
    "scenes.nodes.scene.running": "scene",
    "scenes.nodes.scene.Node": "scene",
    "scenes.page.chromium.chromium": "browser",
    "node.trials.drill.run_drill": "process",
    "subprocess.Popen": "process",
    "subprocess.run": "process",
    "subprocess.check_output": "process",
    "asyncio.subprocess.create_subprocess_exec": "process",
}


def assign_tier(item: pytest.Function) -> None:
    """Add the markers that follow from a test's code and place."""
    fixtures = (found[-1].func for found in item._fixtureinfo.name2fixturedefs.values())
    names = set().union(*map(_find_markers, (item.function, *fixtures)))
    if is_whole(item):
        names.add("heavy")
    written = {one.name for one in item.iter_markers()}
    item.stash[_KIND] = kind = choose_kind(_name_test(item), names | written)
    if kind in KINDS:
        names.add(kind)
    if "process" in names | written and (kind == NEAR_ONLY or _is_listed(_name_test(item), REAL_DATE)):
        names.add("real_date")
    if _name_test(item) in _read_deferred():
        names.add("deferred")
    for name in sorted(names):
        item.add_marker(name)


def get_kind(item: pytest.Item) -> str:
    """Return the kind that `assign_tier` gave a test."""
    return item.stash[_KIND]


def choose_kind(name: str, markers: set[str]) -> str:
    """Return the kind of a test with these markers. name: its file below tests/, `::` and its own name."""
    if matches(name, STYLE):
        return STYLE
    if RELEASE in markers:
        return RELEASE
    if "browser" in markers:
        return NEAR_ONLY
    if "smoke" in markers or not markers & _NOT_QUICK:
        return QUICK
    if any(matches(name, one) for one in ROTATING_DRILLS):
        return LONG
    return NEAR_ONLY if _is_listed(name, NEAR_ONLY_TESTS) else LONG


def _is_listed(name: str, lists: dict[str, tuple[str, ...]]) -> bool:
    return any(matches(name, one) for patterns in lists.values() for one in patterns)


def matches(name: str, pattern: str) -> bool:
    """Return whether a pattern names a test, or its function, file or folder."""
    compared = name if "::" in pattern else name.partition("::")[0]
    return fnmatchcase(f"{compared}/", f"{pattern}[/[]*")


def get_test_id(item: pytest.Item) -> str:
    """Return a test's id as pytest takes it in a command."""
    return f"{item.parent.nodeid}::{item.name}"


def defer(item: pytest.Item) -> None:
    """Record a test that is skipped under scripts/bare, for a later run with the optional programs."""
    with _DEFERRED.open("a", encoding="utf-8") as file:
        file.write(f"{_name_test(item)}\n")


def list_deferred_files() -> set[str]:
    """Return the files of the tests that the last run under scripts/bare has skipped."""
    return {f"tests/{name.partition('::')[0]}" for name in _read_deferred()}


@cache
def _read_deferred() -> frozenset[str]:
    return frozenset(_DEFERRED.read_text(encoding="utf-8").splitlines() if _DEFERRED.exists() else ())


def _name_test(item: pytest.Item) -> str:
    """Return a name without the group that xdist appends to a test's id."""
    return f"{os.path.relpath(item.path, _TESTS)}::{item.name}"


def is_whole(item: pytest.Item) -> bool:
    """Return whether a test is in tests/whole."""
    return item.nodeid.startswith("tests/whole/")


@cache
def _find_markers(function) -> frozenset[str]:
    """Return the markers of all starters that a function can reach through test code."""
    reached, left = {function}, [function]
    while left:
        new = _list_references(left.pop()) - reached
        reached |= new
        left += new
    names = (f"{one.__module__}.{one.__name__}" for one in reached)
    return frozenset(_STARTERS[name] for name in names if name in _STARTERS)


@cache
def _list_references(source) -> frozenset:
    """Return a class's bases and methods, or the functions and classes that a function of the tests names."""
    if isinstance(source, type):
        found = [*source.__bases__, *vars(source).values()]
    else:
        function = inspect.unwrap(source.hypothesis.inner_test if hasattr(source, "hypothesis") else source)
        if not inspect.isfunction(function) or not function.__code__.co_filename.startswith(str(_TESTS)):
            return frozenset()
        names = set(_list_names(function.__code__))
        found = [function.__globals__.get(name) for name in names]
        found += [vars(one).get(name) for one in found if isinstance(one, ModuleType) for name in names]
    return frozenset(one for one in found if isinstance(one, _CALLABLES))


def _list_names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from _list_names(inner)


_CALLABLES = (type, type(is_whole), type(_find_markers))  # classes, functions and cached functions
