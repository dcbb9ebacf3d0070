"""Benchmark of two alternating nodes: two releases, a full and an empty store, or two process counts."""

from pathlib import Path
from typing import Annotated

from pydantic import Field
from rich.console import Console

from node.trials.bench.report import ALL, FUNDS_MAX, BenchFigures, build_table, format_figure
from node.trials.bench.scene import FUNDS
from node.trials.bench.sides import (
    INVESTORS,
    PROCESSES_MAX,
    QUICK_MESSAGES,
    BenchNodeSpec,
    Found,
    Progress,
    RatioFigures,
    SideFigures,
    busiest_cpu_seconds,
    messages_per_second,
    run_round,
    side_figures,
    start_nodes,
    summarize_ratios,
    total_cpu_seconds,
)
from node.trials.demo import DemoError

PYTHONS = (".venv/bin/python", "bin/python")  # in a checkout, or in a virtual environment


class BesideOptions(BenchFigures):
    """Options of the benchmark that compares two nodes in alternation.

    beside: the other node's checkout or environment; None for this release. older: messages preloaded into
    this release's store. processes: of this release's node; None for one, with one investor. runs: rounds.
    folder: for temporary files; None for the system's. quick: a smoke test.
    """

    beside: Path | None = None
    older: Annotated[int, Field(ge=0, le=10_000_000)] = 0
    processes: Annotated[int, Field(ge=1, le=PROCESSES_MAX)] | None = None
    funds: Annotated[int, Field(ge=1, le=FUNDS_MAX)] = FUNDS
    messages: Annotated[int, Field(ge=2, le=100_000)] = 500
    runs: Annotated[int, Field(ge=1, le=100)] = 5
    folder: Path | None = None
    quick: bool = False


class BesideReport(BenchFigures):
    """The report that compares two nodes. all_processes, busiest_process: CPU time per message."""

    measured: str
    runs: int
    messages_per_run: int
    funds_per_message: int
    sides: tuple[SideFigures, SideFigures]
    all_processes: RatioFigures
    busiest_process: RatioFigures
    messages_per_second: RatioFigures
    seconds: float


def measure_beside(folder: Path, options: BesideOptions, progress: Progress) -> Found:
    """Benchmark two nodes alternately, and return the report's fields except the total duration."""
    count = QUICK_MESSAGES if options.quick else options.messages
    rounds = 1 if options.quick else options.runs
    sides = _sides(options)
    turns = []
    with start_nodes(folder, sides, options.funds, progress, quick=options.quick) as nodes:
        for number in range(rounds):
            progress(f"round {number + 1} of {rounds}: {count} messages each")
            own, other = run_round(nodes, number, str(count))
            turns.append((own, other))
    many = f"; {INVESTORS} investors, or one in an earlier release" if options.processes else ""
    return {
        "measured": "two nodes in turns, each with a nats-server and acting for both sides, from raw FIX to"
        f" native result; the clients' transports are left out{many}",
        "runs": rounds,
        "messages_per_run": count,
        "funds_per_message": options.funds,
        "sides": [
            side_figures(side.name, own) for side, own in zip(sides, zip(*turns, strict=True), strict=True)
        ],
        "all_processes": summarize_ratios(turns, total_cpu_seconds),
        "busiest_process": summarize_ratios(turns, busiest_cpu_seconds),
        "messages_per_second": summarize_ratios(turns, messages_per_second),
    }


def _sides(options: BesideOptions) -> tuple[BenchNodeSpec, BenchNodeSpec]:
    count, investors = options.processes or 1, INVESTORS if options.processes else 1
    own = BenchNodeSpec("this release", older=options.older, processes=count, investors=investors)
    if options.beside is not None:
        pythons = [python for name in PYTHONS if (python := options.beside.absolute() / name).exists()]
        if not pythons:
            raise DemoError(f"{options.beside} has no {' and no '.join(PYTHONS)}: make its environment first")
        return own, BenchNodeSpec(str(options.beside), pythons[0], investors=investors)
    if options.older or options.processes is None:
        return own._replace(name=f"{options.older:,} messages in the store"), own._replace(
            name="empty store", older=0
        )
    return own._replace(name=f"{count} processes"), own._replace(name="1 process", processes=1)


def print_beside_report(report: BesideReport, console: Console) -> None:
    """Print both nodes' CPU times and throughput, and the ratios between them."""
    console.print(f"Measured: {report.measured}.\n", soft_wrap=True)
    each = f"{report.messages_per_run} messages with {report.funds_per_message} funds"
    found = build_table(
        f"Medians of {report.runs} rounds of {each}", "", *(side.name for side in report.sides)
    )
    names = dict.fromkeys(one.name for side in report.sides for one in side.processes if one.name != ALL)
    for name in (*names, ALL):
        found.add_row(
            f"processor time of a message, µs: {name}", *(_shown(side, name) for side in report.sides)
        )
    plain = (format_figure(side.plain_quickfix_parse_microseconds) for side in report.sides)
    found.add_row("QuickFIX parses such a message, µs", *plain)
    found.add_row("messages per second", *(format_figure(side.messages_per_second) for side in report.sides))
    console.print(found)
    ratios = build_table("The first to the second, round by round", "", "median", "lowest, highest")
    for name, ratio in (
        ("processor time of a message, all processes", report.all_processes),
        ("processor time of a message, busiest process", report.busiest_process),
        ("messages per second", report.messages_per_second),
    ):
        spread = f"{ratio.lowest_ratio:.2f}, {ratio.highest_ratio:.2f}"
        ratios.add_row(name, f"{ratio.median_ratio:.2f}", spread)
    console.print(ratios)
    console.print(f"{report.seconds:.0f} seconds in all", soft_wrap=True)


def _shown(side: SideFigures, name: str) -> str:
    """Format a process's CPU time, also as a multiple of QuickFIX's."""
    for one in side.processes:
        if one.name == name:
            return (
                f"{format_figure(one.processor_microseconds)} "
                f"({one.to_plain_quickfix_ratio:.1f} times QuickFIX)"
            )
    return "-"
