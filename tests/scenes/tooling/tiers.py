"""The division of the tests into `make test`, the gate (`.ci/run`) and `make test-all`.

`scene`, `process` and `browser` follow from the helpers that a test and its fixtures call. `heavy` and
`smoke` are written by hand. `make test` runs the `quick` tests: the smoke tests, and all without a marker.
The other tests are divided by what they protect. A test that is not listed here is in the gate.
"""

import inspect
import os
from collections.abc import Iterator
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from types import CodeType, ModuleType

import pytest

MARKERS = {
    "scene": "starts nodes in this process",
    "process": "starts other processes",
    "browser": "starts Chromium",
    "heavy": "takes more than half a second, or five with all its cases; or is in tests/whole",
    "smoke": "runs in `make test` whatever else it is marked",
    "quick": "runs in `make test`; set from the other markers",
    "gate": "is a long test that .ci/run adds to the quick ones; set from the lists in tiers.py",
    "deferred": "was skipped in the last run under scripts/bare; set from that run's list",
    "last": "runs after the other tests of its file, as it uses up what they share",
    "real_time": "its in-process nodes run with real threads and real time",
    "starts_at": "its result depends on the date, so it names the moment at which its clock starts",
    "real_date": "runs on the machine's date, as a peer or a library that it uses does",
}
QUICK = "quick"
MONEY = "money, access and all unlisted tests"
BROWSER = "Chromium"
STYLE = "source style"  # the folder tests/style, which `make check` runs

# A pattern names a folder, a file or a test below tests/. If several match, the longest decides.
GATE_PARTS = {
    "simulation": (
        "whole/test_network_simulation.py",
        "whole/test_desk_truth.py",
    ),
    "earlier releases": (
        "*/test_released*.py",
        "node/pipeline/contracts/test_upgraded_members.py",
        "whole/test_archived_releases.py",
        "whole/test_migration_kills.py",
        "whole/test_vote_for_bonds.py",
    ),
    "real processes": (
        "whole/test_conflict_hosts.py",
        "whole/test_drill_custodians.py",
        "whole/test_host_loss.py::test_a_lone_provider_with_a_mirror_loses_nothing",
        "whole/test_typed_pages.py::test_page?README.md?",
        "adapters/links/test_promises.py",
    ),
    "what a rehearsal reveals, sends or loosens": (
        "node/cli/test_client_rehearsal.py::test_a_report_has_nothing_of_another_*",
        "node/cli/test_client_rehearsal.py::test_a_made_up_message_proves_*",
        "node/cli/test_client_rehearsal.py::test_the_terms_end_a_rounding_*",
    ),
}
RELEASE_PARTS = {
    "other drills": (
        "whole/test_drill_*.py",
        "whole/test_*_many.py",
        "whole/test_added_node_*.py",
        "whole/test_conflict_hosts.py::test_beside_an_earlier_release_*",
        "whole/test_firm_move*.py",
        "whole/test_follow_up_backups.py",
        "whole/test_growing.py",
        "whole/test_host_loss.py",
        "whole/test_joining.py",
        "whole/test_moved_sessions.py",
        "whole/test_planted_bugs.py",
        "whole/test_rebuild.py",
        "whole/test_rolling_upgrade.py",
        "whole/test_standby_hosts.py",
        "whole/test_stopped_by_a_member.py",
    ),
    "benchmarks and demos": (
        "whole/test_bench*.py",
        "whole/test_demo*.py",
        "whole/test_many_guests.py",
        "whole/test_practise_beside_a_node.py",
        "node/core/store/test_store_growth.py",
        "node/trials",
    ),
    "further weeks": (
        "week/test_week.py::test_only_known_causes_*?february?",
        "week/test_week.py::test_only_known_causes_*?april?",
        "week/test_july.py",
        "week/test_may.py",
        "week/test_october.py",
        "week/test_september.py",
        "week/test_week.py::test_without_terms_*",
        "week/test_year_end.py",
    ),
    "the whole matrix": (
        "matrix/test_matrix.py::test_every_triple",
        "whole/test_views_agree.py::test_views_agree_*?0?",
        "matrix/test_invariants.py::test_many_more_conversations",
    ),
    "reports": (
        "node/reporting/stats",
        "node/reporting/trade_index/test_period_trades.py",
        "node/reporting/trade_index/test_random_days.py",
        "node/web/page/test_cash_figures.py",
        "node/web/page/test_reports.py",
    ),
    "onboarding advice": (
        "matrix/test_rehearsed_styles.py",
        "node/cli/test_client_rehearsal.py",
        "node/cli/test_swift_rehearsal.py",
        "node/cli/test_client_command.py",
        "node/cli/test_client_dialect.py",
        "node/operations/translation",
        "node/cli/test_market_remarks.py",
        "adapters/mapping/test_drafts.py",
        "adapters/mapping/test_map_tools.py",
        "node/onboarding/fix_tools/test_fix_spec.py",
    ),
    "wording and display": (
        "node/cli/test_command_server.py::test_a_terminal_gets_its_width_and_colours",
        "node/cli/test_commands_refuse.py",
        "node/reporting/inspection/test_commands.py",
        "node/web/page/test_date_formats.py",
        "node/web/page/test_queue_columns.py",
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
    "packaging and the manual": (
        "whole/test_*_page.py",
        "whole/test_adding_a_format.py",
        "whole/test_container_image.py",
        "whole/test_conversations.py",
        "whole/test_debian_package.py",
        "whole/test_typed_pages.py",
        "whole/test_wheel.py",
    ),
    "tests of the checkers": (
        "whole/test_comparison.py",
        "whole/test_gate_finds_faults.py",
        "whole/test_desk_truth.py::test_each_wrong_term_of_an_instruction_is_found",
        "whole/test_desk_truth.py::test_one_conversation_is_replayed_with_its_messages",
        "whole/test_network_simulation.py::test_a_reverted_fix_is_found",
        "whole/test_network_simulation.py::test_a_search_goes_on_after_a_finding",
        "whole/test_network_simulation.py::test_a_seed_repeats_in_another_process",
        "project/test_bare.py",
        "project/test_run_report.py",
        "project/test_seeds.py",
        "fuzz",
    ),
}
# The tests with processes that are marked `real_date`, by what binds them to the machine's clock.
REAL_DATE = {
    "QuickFIX or TLS": (
        "adapters/links/test_fix_*.py",
        "adapters/links/test_promises.py",
        "adapters/mapping/test_fix_calculation.py",
        "whole/test_custodian_talks.py",
        "whole/test_docs.py::test_the_client_examples_work_together",
        "whole/test_firm_move*.py",
        "whole/test_host_loss.py",
        "whole/test_moved_sessions.py",
        "whole/test_route_certificates.py",
    ),
    "GnuPG, which dates its keys": (
        "adapters/openpgp",
        "node/pipeline/inbound/test_decrypting_intake.py",
    ),
    "the stores of earlier releases, whose last blocks are later than the tests' date": (
        "node/core/store/test_released.py",
        "node/core/store/test_released_settlement.py",
        "node/pipeline/clients/test_exposed_clients.py",
        "whole/test_archived_releases.py",
        "whole/test_migration_kills.py",
        "whole/test_released_*.py",
        "whole/test_vote_for_*.py",
    ),
    "the drills, which read it themselves": ("whole/test_drill_*.py",),
}

_PART = pytest.StashKey[str]()
_LONG = {"scene", "process", "browser", "heavy"}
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
    is_short = "smoke" in written or not (names | written) & _LONG
    if is_short and not matches(_name_test(item), "style"):
        names.add("quick")
    item.stash[_PART] = choose_part(_name_test(item), names | written)
    if get_part(item) in (MONEY, *GATE_PARTS):
        names.add("gate")
    if "process" in names | written and _needs_real_date(_name_test(item), names):
        names.add("real_date")
    if _name_test(item) in _read_deferred():
        names.add("deferred")
    for name in sorted(names):
        item.add_marker(name)


def _needs_real_date(name: str, markers: set[str]) -> bool:
    """Return whether a test with processes is listed in REAL_DATE, or runs only in `make test-all`."""
    is_listed = any(matches(name, one) for patterns in REAL_DATE.values() for one in patterns)
    return is_listed or not markers & {"quick", "gate"}


def get_part(item: pytest.Item) -> str:
    """Return the name of the part that a test belongs to."""
    return item.stash[_PART]


def choose_part(name: str, markers: set[str]) -> str:
    """Return the part of a test with these markers. name: its file below tests/, `::` and its own name."""
    if matches(name, "style"):
        return STYLE
    if "quick" in markers:
        return QUICK
    if "browser" in markers:
        return BROWSER
    parts = (GATE_PARTS | RELEASE_PARTS).items()
    found = [(len(one), part) for part, patterns in parts for one in patterns if matches(name, one)]
    return max(found)[1] if found else MONEY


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
