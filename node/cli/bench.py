"""`yakujo bench`: measure the performance of a node or of one component."""

import sys
from collections.abc import Callable, Mapping
from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any, Final

import typer
from pydantic import BaseModel

from node.cli.options import AsJson, make_console, print_json
from node.consortium.setup.settings import SettingsError
from node.core.base.exit_codes import FOUND
from node.core.base.logs import LogLevel, configure_logging

MEMBERS = (1, 3)
SOAK_TABLE = Path("yakujo-soak.csv")


class BenchSubject(StrEnum):
    """The component that `yakujo bench` measures."""

    NODE = "node"
    LEDGER = "ledger"
    MATCHING = "matching"
    DIAGNOSIS = "diagnosis"
    FIX = "fix"
    SWIFT = "swift"
    FILES = "files"
    API = "api"
    PAGE = "page"
    PROCESSES = "processes"
    SOAK = "soak"


Measured = Annotated[
    BenchSubject,
    typer.Argument(
        metavar="WHAT",  # with all its values, a longer name would not fit into a window
        help="The whole node, or only its ledger, matching, diagnosis, API, page, processes, or reading.",
    ),
]
Messages = Annotated[
    int | None,
    typer.Option(
        min=2,
        max=100_000,
        help="Messages in one run of the node, half of them from the broker. 500 by default.",
    ),
]
Pairs = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=1_000_000,
        help="For the diagnosis: random pairs of sides that differ. 10,000 by default.",
    ),
]
Seed = Annotated[
    int | None,
    typer.Option(
        help="For the diagnosis and a soak: an equal seed gives equal pairs and trades. 1 by default."
    ),
]
Runs = Annotated[
    int,
    typer.Option(
        min=1,
        max=100,
        help="How many runs, but for matching, diagnosis and a soak. The report shows the median.",
    ),
]
Members = Annotated[
    int | None,
    typer.Option(help="Nodes of the network, 1 or 3, all on this machine. 1 by default, 3 for the ledger."),
]
Directory = Annotated[
    Path | None,
    typer.Option(
        metavar="DIRECTORY",
        help="The folder for files during the run: its disk is measured. By default the temporary directory.",
        show_default=False,
    ),
]
Schemas = Annotated[
    Path | None,
    typer.Option(
        metavar="DIRECTORY",
        help="For SWIFT: the folder with the schemas of iso20022.org, such as setr.027.001.05.xsd. By "
        "default lxml validates by a schema with the same rules.",
        show_default=False,
    ),
]
Minutes = Annotated[
    float | None,
    typer.Option(
        min=0.1,
        max=100_000,
        help="For a soak: how long, after the warm-up. 60 by default.",
        show_default=False,
    ),
]
Trades = Annotated[
    float | None,
    typer.Option(
        min=0.01, max=100, help="For a soak: block trades per second. 0.5 by default.", show_default=False
    ),
]
Table = Annotated[
    Path | None,
    typer.Option(
        metavar="FILE",
        help="For a soak: this CSV file gets a row each minute. By default yakujo-soak.csv.",
        show_default=False,
    ),
]
Older = Annotated[
    int | None,
    typer.Option(
        min=0,
        max=10_000_000,
        help="For the page: trades of earlier days in the store. 100,000 by default. For a node: messages in "
        "the store. It takes turns with a node whose store is empty.",
        show_default=False,
    ),
]
Funds = Annotated[
    int | None,
    typer.Option(
        min=1, max=1_000, help="For a node: funds of each message. 10 by default.", show_default=False
    ),
]
Beside = Annotated[
    Path | None,
    typer.Option(
        metavar="DIRECTORY",
        help="For a node: another release, as a checkout or an environment. Its node and one of this release "
        "take turns.",
        show_default=False,
    ),
]
Processes = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=64,
        help="For a node: it has so many, and takes turns with a node that has one, of this release or of "
        "--beside. For processes: the most that are tried, 4 by default. For the page: the node has so "
        "many, 1 by default.",
        show_default=False,
    ),
]
Quick = Annotated[
    bool, typer.Option("--quick", help="Use only a few messages, blocks or pairs, to see that it works.")
]


def bench(
    subject: Measured = BenchSubject.NODE,
    *,
    messages: Messages = None,
    pairs: Pairs = None,
    seed: Seed = None,
    runs: Runs = 5,
    members: Members = None,
    directory: Directory = None,
    schemas: Schemas = None,
    minutes: Minutes = None,
    trades: Trades = None,
    table: Table = None,
    older: Older = None,
    funds: Funds = None,
    beside: Beside = None,
    processes: Processes = None,
    quick: Quick = False,
    as_json: AsJson = False,
) -> None:
    """Measure a node from the raw FIX message to the native result, or one part of it alone.

    The parts are the ledger, the matching, the diagnosis and the reading of messages. For a node and for the
    ledger the same run also measures the limits of this machine: plain NATS publishing of the same bytes, and
    for a node plain QuickFIX parsing and plain SQLite commits. That takes less than a minute. With --beside,
    two releases take turns, so that they can be compared while other programs run. The matching is measured
    with 1,000 to 1,000,000 open funds, next to plain JSON parsing of the same bytes. That takes some minutes
    and some gigabytes. For the diagnosis the report says how many planted conventions it finds, and how many
    errors it wrongly takes for a convention. That takes some minutes too. FIX messages are read by Yakujo and
    by QuickFIX in turns, for some seconds. With "swift", Yakujo reads ISO 20022 and SWIFT MT messages, and
    lxml the ISO 20022 messages. With "files", it reads CSV files of 10,000 to 1,000,000 rows, for a quarter
    of an hour. With "api", one client asks a node alone and beside another client that has statistics counted
    all the time, for some minutes. With "page", a node works with and without a page that somebody has open.
    The page is then asked beside many older trades. With "processes", nodes with 1, 2, 3 and 4 processes take
    turns, for some minutes.

    With "soak", three nodes and clients of every kind trade for an hour, after a warm-up of seven minutes.
    Each minute it prints latency, processor time, memory, open files and disk. At the end it compares the
    first ten minutes with the last ten. Exit code 1: they are not alike, or an answer was missing or wrong.
    """
    asked: dict[str, Any] = {"messages": messages, "pairs": pairs, "seed": seed, "members": members}
    asked |= {"directory": directory, "schemas": schemas, "minutes": minutes, "trades": trades}
    asked |= {"table": table, "older": older, "funds": funds, "beside": beside, "processes": processes}
    given = {name: value for name, value in asked.items() if value is not None}
    _check(subject, given)
    named = {_FIELDS.get(name, name): value for name, value in given.items()}
    _measure(subject, runs, named | {"quick": quick}, as_json=as_json)


_IN_TURNS: Final = {"beside", "older", "processes"}  # have two nodes take turns
_FIELDS: Final = {"directory": "folder", "trades": "trades_per_second"}
_NETWORK: Final = "a node and its ledger: for other subjects no network is started, or always the same"
_WHOLE: Final = {BenchSubject.NODE, BenchSubject.PROCESSES}
_TAKEN_BY: Final[dict[str, tuple[set[BenchSubject], str]]] = {
    "messages": (_WHOLE, "a whole node: its parts are measured with fixed sizes"),
    "members": ({BenchSubject.NODE, BenchSubject.LEDGER}, _NETWORK),
    "directory": (
        {
            BenchSubject.NODE,
            BenchSubject.LEDGER,
            BenchSubject.MATCHING,
            BenchSubject.FILES,
            BenchSubject.API,
            BenchSubject.PAGE,
            BenchSubject.PROCESSES,
            BenchSubject.SOAK,
        },
        "what writes files: a node, its ledger, matching, files, API, page and a soak",
    ),
    "older": ({BenchSubject.NODE, BenchSubject.PAGE}, "a whole node and the page"),
    "funds": (_WHOLE, "a whole node"),
    "beside": ({BenchSubject.NODE}, "a whole node"),
    "processes": (_WHOLE | {BenchSubject.PAGE}, "a whole node and the page"),
    "pairs": ({BenchSubject.DIAGNOSIS}, "the diagnosis"),
    "seed": ({BenchSubject.DIAGNOSIS, BenchSubject.SOAK}, "the diagnosis and a soak"),
    "schemas": ({BenchSubject.SWIFT}, "SWIFT: nothing else is held against them"),
    "minutes": ({BenchSubject.SOAK}, "a soak"),
    "trades": ({BenchSubject.SOAK}, "a soak"),
    "table": ({BenchSubject.SOAK}, "a soak"),
}
"""For each option, the subjects that accept it and their description in the error message."""


def _check(subject: BenchSubject, given: Mapping[str, Any]) -> None:
    """Raise SettingsError where an option does not fit what is measured."""
    if given.get("members", MEMBERS[0]) not in MEMBERS:
        raise SettingsError("--members is 1 or 3")
    for name in given:
        subjects, words = _TAKEN_BY[name]
        if subject not in subjects:
            raise SettingsError(f"--{name} is for {words}")
    if subject is BenchSubject.NODE and "members" in given and not _IN_TURNS.isdisjoint(given):
        raise SettingsError(
            "--members does not go with --beside, --older and --processes: each node has a network of its own"
        )


def _measure(subject: BenchSubject, runs: int, asked: dict[str, Any], *, as_json: bool) -> None:
    from node.trials import bench as measurement  # noqa: PLC0415 - what it imports takes a while and serves it alone

    configure_logging(level=LogLevel.WARNING)  # to standard error: the report alone is printed
    kinds: dict[BenchSubject, tuple[type[BaseModel], Callable[..., Any], dict[str, Any]]] = {
        BenchSubject.NODE: (measurement.BenchOptions, measurement.run_bench, {"runs": runs}),
        BenchSubject.LEDGER: (measurement.LedgerOptions, measurement.run_ledger_bench, {"rounds": runs}),
        BenchSubject.MATCHING: (measurement.MatchingOptions, measurement.run_matching_bench, {}),
        BenchSubject.DIAGNOSIS: (measurement.DiagnosisOptions, measurement.run_diagnosis_bench, {}),
        BenchSubject.FIX: (measurement.FixBenchOptions, measurement.run_fix_bench, {"rounds": runs}),
        BenchSubject.SWIFT: (measurement.SwiftOptions, measurement.run_swift_bench, {"rounds": runs}),
        BenchSubject.FILES: (measurement.FilesOptions, measurement.run_files_bench, {"runs": runs}),
        BenchSubject.API: (measurement.ApiBenchOptions, measurement.run_api_bench, {"runs": runs}),
        BenchSubject.PAGE: (measurement.PageBenchOptions, measurement.run_page_bench, {"runs": runs}),
        BenchSubject.PROCESSES: (
            measurement.ProcessesOptions,
            measurement.run_processes_bench,
            {"runs": runs},
        ),
        BenchSubject.SOAK: (measurement.SoakOptions, measurement.run_soak, {"table": SOAK_TABLE}),
    }
    if subject is BenchSubject.NODE and not _IN_TURNS.isdisjoint(asked):
        kinds[subject] = (measurement.BesideOptions, measurement.run_beside, {"runs": runs})
    found: (
        measurement.BenchReport
        | measurement.BesideReport
        | measurement.LedgerReport
        | measurement.MatchingReport
        | measurement.DiagnosisReport
        | measurement.FixBenchReport
        | measurement.SwiftReport
        | measurement.FilesReport
        | measurement.ApiBenchReport
        | measurement.PageBenchReport
        | measurement.ProcessesReport
        | measurement.SoakReport
    )
    options, run, usual = kinds[subject]
    try:
        found = run(options.model_validate({**usual, **asked}), _tell)
    except measurement.DemoError as error:
        raise SettingsError(str(error)) from error
    if as_json:
        print_json(found)
    else:
        measurement.print_any_report(found, make_console())
    if isinstance(found, measurement.SoakReport) and not (found.has_passed or asked["quick"]):
        raise typer.Exit(FOUND)


def _tell(step: str) -> None:
    print(step, file=sys.stderr)
