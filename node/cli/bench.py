"""`yakujo bench`: measure the performance of a node or of one component."""

from collections.abc import Mapping
from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any, Final

import typer

from node.cli.options import AsJson, make_console, print_json
from node.cli.prose import print_prose
from node.consortium.setup.settings import SettingsError
from node.core.base.exit_codes import FOUND
from node.core.base.logs import LogLevel, configure_logging
from node.trials.bench.options import BenchOptions

MEMBERS = (1, 3)
CLOSE_MESSAGES = 4_000
BLOCK_FUNDS_MIN = 10
WIDTH_TRADES, WIDTH_TRADES_MAX = 10, 25  # the generator has few more distinct trades


class BenchSubject(StrEnum):
    """The component that `yakujo bench` measures."""

    NODE = "node"
    WHOLE = "whole"
    WIDTH = "width"
    LEDGER = "ledger"
    MATCHING = "matching"
    DIAGNOSIS = "diagnosis"
    PROCESSES = "processes"
    HISTORY = "history"
    SOAK = "soak"


Measured = Annotated[
    BenchSubject,
    typer.Argument(
        metavar="WHAT",
        show_choices=False,  # on one line they would overflow the terminal
        help=f"One of: {', '.join(BenchSubject)}.",
    ),
]
Messages = Annotated[
    int | None,
    typer.Option(
        min=2,
        max=100_000,
        help="Messages per round, or for history per day, half of them from the broker. 500 by default. For "
        "width: the trades in each small input, 10 by default.",
    ),
]
Pairs = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=1_000_000,
        help="For diagnosis: the number of random mismatched pairs. 10,000 by default.",
    ),
]
Seed = Annotated[
    int | None,
    typer.Option(help="For width, diagnosis and soak: the random seed for pairs and trades. 1 by default."),
]
Runs = Annotated[
    int,
    typer.Option(
        min=1,
        max=100,
        help="The number of rounds, except for width, matching, diagnosis and soak. The median is reported.",
    ),
]
Members = Annotated[
    int | None,
    typer.Option(help="The number of nodes, 1 or 3, all on this machine. 1 by default, 3 for the ledger."),
]
Directory = Annotated[
    Path | None,
    typer.Option(
        metavar="DIRECTORY",
        help="The working folder, whose disk is measured. By default the temporary directory.",
    ),
]
Minutes = Annotated[
    float | None,
    typer.Option(min=0.1, max=100_000, help="For soak: the duration after the warm-up. 60 by default."),
]
Trades = Annotated[
    float | None, typer.Option(min=0.01, max=100, help="For soak: block trades per second. 0.5 by default.")
]
Table = Annotated[
    Path | None,
    typer.Option(
        metavar="FILE", help="For soak: the CSV file that gets a row per minute. By default yakujo-soak.csv."
    ),
]
Older = Annotated[
    int | None,
    typer.Option(
        min=0,
        max=10_000_000,
        help="For node: stored messages; the node is compared with one whose store is empty.",
    ),
]
Funds = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=1_000,
        help="For node: funds per message. 10 by default. For whole: measure instead a block of that many "
        "funds, each confirmed and affirmed singly, against a block of a tenth.",
    ),
]
Beside = Annotated[
    Path | None,
    typer.Option(
        metavar="DIRECTORY",
        help="For node and whole: another release to compare with, as a checkout or an environment.",
    ),
]
Processes = Annotated[
    int | None,
    typer.Option(
        min=1,
        max=64,
        help="The number of processes. For node: compared with a single-process node of this release or of "
        "--beside. For processes: the maximum, 4 by default.",
    ),
]
Days = Annotated[
    int | None,
    typer.Option(
        min=11, max=2_500, help="For history: the business day that is compared with day 10. 100 by default."
    ),
]
Close = Annotated[
    bool,
    typer.Option(
        "--close",
        help="For whole: one burst of 4,000 messages from four firms, with custodians' answers, on a store "
        "of 50,000 older trades (many minutes, and gigabytes). See --messages, --older and --processes.",
    ),
]
Quick = Annotated[
    bool, typer.Option("--quick", help="Run a smoke test with only a few messages, blocks or pairs.")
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
    minutes: Minutes = None,
    trades: Trades = None,
    table: Table = None,
    older: Older = None,
    funds: Funds = None,
    beside: Beside = None,
    processes: Processes = None,
    days: Days = None,
    close: Close = False,
    quick: Quick = False,
    as_json: AsJson = False,
) -> None:
    """Benchmark a node from raw FIX message to native result, or one of its components.

    "whole" measures time, latency and disk for a trade, from FIX sessions to instructions (a few minutes).
    "node" and "ledger" also measure plain NATS publishing and, for a node, plain QuickFIX parsing and SQLite
    commits (under a minute). With --beside, two releases alternate, for comparison on a busy machine.

    "matching" runs with 1,000 to 1,000,000 open funds, against plain JSON parsing of the same bytes (a few
    minutes and gigabytes). "diagnosis" reports how many planted conventions are found, and how many errors
    are mistaken for one (a few minutes).

    "width" times every way in and out: each format and link, the API's routes, pages, downloads, reports and
    commands. Each gets a small and a ten times larger input, and shows its cost for a unit and its growth
    (about ten minutes).

    "processes" compares nodes with 1, 2, 3 and 4 processes (a few minutes). "history" ages a node through 100
    simulated business days, and compares its costs with those of day 10 (under 20 minutes).

    With "soak", three nodes and clients of every kind trade for an hour, after a warm-up of seven minutes.
    Each minute it prints latency, processor time, memory, open files and disk. At the end it compares the
    first ten minutes with the last ten. Exit code 1: a figure grew, or an answer was missing or wrong.
    """
    asked: dict[str, Any] = {"messages": messages, "pairs": pairs, "seed": seed, "members": members}
    asked |= {"directory": directory, "minutes": minutes, "trades": trades, "days": days}
    asked |= {"table": table, "older": older, "funds": funds, "beside": beside, "processes": processes}
    given = {name: value for name, value in asked.items() if value is not None}
    given |= {"messages": messages or CLOSE_MESSAGES} if close else {}
    name = _choose(subject, given, close=close)
    given |= {"messages": messages or WIDTH_TRADES} if name == "width" else {}
    _measure(name, BenchOptions(runs, quick, **given), as_json=as_json)


_IN_TURNS: Final = {"beside", "older", "processes"}  # these compare two nodes
_ACCEPTED_BY: Final = {
    "days": ("history",),
    "messages": ("node", "processes", "history", "whole", "width"),
    "members": ("node", "ledger", "whole"),
    "directory": ("node", "ledger", "matching", "processes", "history", "soak", "whole", "width"),
    "older": ("node",),
    "funds": ("node", "processes", "whole"),
    "beside": ("node", "whole"),
    "processes": ("node", "processes"),
    "pairs": ("diagnosis",),
    "seed": ("diagnosis", "soak", "width"),
    "minutes": ("soak",),
    "trades": ("soak",),
    "table": ("soak",),
}
"""For each option, the benchmarks that accept it."""


def _choose(subject: BenchSubject, given: Mapping[str, Any], *, close: bool) -> str:
    """Return the name of the benchmark to run. Raises SettingsError if the options do not fit it."""
    if not close:
        _check(subject, given)
        if subject is BenchSubject.WHOLE and "funds" in given:
            return _choose_fund_by_fund(given)
        return "beside" if subject is BenchSubject.NODE and not _IN_TURNS.isdisjoint(given) else subject
    if subject is not BenchSubject.WHOLE:
        raise SettingsError(f"--close does not apply to {subject}, only to: whole")
    if others := given.keys() - {"messages", "directory", *_IN_TURNS}:
        raise SettingsError(f"--{min(others)} cannot be combined with --close")
    return "close"


def _choose_fund_by_fund(given: Mapping[str, Any]) -> str:
    if others := given.keys() - {"funds", "directory", "beside"}:
        raise SettingsError(f"--{min(others)} cannot be combined with --funds")
    if given["funds"] < BLOCK_FUNDS_MIN:
        raise SettingsError(f"--funds must be at least {BLOCK_FUNDS_MIN}, to compare with a tenth of them")
    return "funds"


def _check(subject: BenchSubject, given: Mapping[str, Any]) -> None:
    """Raise SettingsError if an option does not apply to the benchmark's subject."""
    if given.get("members", MEMBERS[0]) not in MEMBERS:
        raise SettingsError("--members must be 1 or 3")
    for name in given:
        if subject not in _ACCEPTED_BY[name]:
            raise SettingsError(
                f"--{name} does not apply to {subject}, only to: {', '.join(_ACCEPTED_BY[name])}"
            )
    if subject is BenchSubject.WIDTH and given.get("messages", 0) > WIDTH_TRADES_MAX:
        raise SettingsError(f"--messages must be at most {WIDTH_TRADES_MAX} for width")
    if subject is BenchSubject.PROCESSES and given.get("processes") == 1:
        raise SettingsError("--processes must be at least 2, to compare with a single process")
    if subject is BenchSubject.NODE and "members" in given and not _IN_TURNS.isdisjoint(given):
        raise SettingsError("--members cannot be combined with --beside, --older or --processes")


def _measure(name: str, options: BenchOptions, *, as_json: bool) -> None:
    from node.trials.bench import report, runner, soak  # noqa: PLC0415 - slow to import
    from node.trials.demo import DemoError  # noqa: PLC0415 - the same

    configure_logging(level=LogLevel.WARNING)  # to stderr: stdout is for the report only
    try:
        found = runner.run_benchmark(name, options)
    except DemoError as error:
        raise SettingsError(str(error)) from error
    if as_json:
        print_json(found)
    else:
        report.print_report(found, make_console())
        if options.quick:
            print_prose("This was a smoke test: run it without --quick for comparable figures.")
    if isinstance(found, soak.SoakReport) and not (found.has_passed or options.quick):
        raise typer.Exit(FOUND)
