"""Benchmark of nodes with one, two and more processes: their throughput and their busiest process.

It also times single messages, which extra processes must not slow down.
"""

import math
import os
from collections.abc import Sequence
from pathlib import Path
from statistics import median
from typing import Annotated

from pydantic import Field
from rich.console import Console

from node.trials.bench.one_node import BatchTiming, IdleLatencies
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
)

MESSAGES_ALONE = 100  # in a round


class ProcessesOptions(BenchFigures):
    """Options of the multi-process benchmark. processes: the most per node. Others: see BesideOptions."""

    processes: Annotated[int, Field(ge=2, le=PROCESSES_MAX)] = 4
    funds: Annotated[int, Field(ge=1, le=FUNDS_MAX)] = FUNDS
    messages: Annotated[int, Field(ge=2, le=100_000)] = 500
    runs: Annotated[int, Field(ge=1, le=100)] = 5
    folder: Path | None = None
    quick: bool = False


class WaitFigures(BenchFigures):
    """The median and 99th percentile of a client's wait for messages sent singly to an idle node."""

    median_milliseconds: float
    p99_milliseconds: float


class NodeFigures(SideFigures):
    """The results of a node with a given process count. rate, busiest: relative to one process."""

    slowest_messages_per_second: float
    fastest_messages_per_second: float
    rate: RatioFigures
    busiest: RatioFigures
    answer_alone: WaitFigures
    result_alone: WaitFigures


class ProcessesReport(BenchFigures):
    """The multi-process benchmark's report. processors: the machine's CPU count."""

    measured: str
    processors: int
    load_average: tuple[float, float, float]
    runs: int
    messages_per_run: int
    funds_per_message: int
    nodes: tuple[NodeFigures, ...]
    seconds: float


def measure_processes(folder: Path, options: ProcessesOptions, progress: Progress) -> Found:
    """Run the multi-process benchmark, and return its report's fields except the total duration."""
    count, alone = (QUICK_MESSAGES, 2) if options.quick else (options.messages, MESSAGES_ALONE)
    rounds = 1 if options.quick else options.runs
    sides = [
        BenchNodeSpec(
            "1 process" if number == 1 else f"{number} processes", processes=number, investors=INVESTORS
        )
        for number in range(1, options.processes + 1)
    ]
    turns, waits = list[tuple[BatchTiming, ...]](), list[tuple[IdleLatencies, ...]]()
    with start_nodes(folder, sides, options.funds, progress, quick=options.quick) as nodes:
        for number in range(rounds):
            progress(f"round {number + 1} of {rounds}: {count} messages each, then {alone} one by one")
            turns.append(run_round(nodes, number, str(count)))
            waits.append(run_round(nodes, number, f"{alone} alone"))
    each = zip(sides, zip(*turns, strict=True), zip(*waits, strict=True), strict=True)
    return {
        "measured": f"nodes in turns, each with a nats-server, a broker and {INVESTORS} investors, from raw"
        " FIX to native result; the clients' transports are left out",
        "processors": os.cpu_count() or 1,
        "load_average": os.getloadavg(),
        "runs": rounds,
        "messages_per_run": count,
        "funds_per_message": options.funds,
        "nodes": [_figures(side.name, own, [one[0] for one in turns], alone) for side, own, alone in each],
    }


def _figures(
    name: str, own: Sequence[BatchTiming], first: Sequence[BatchTiming], alone: Sequence[IdleLatencies]
) -> Found:
    """Return the fields of NodeFigures. first: the timings of the single-process node."""
    pairs, rates = list(zip(own, first, strict=True)), [*map(messages_per_second, own)]
    return side_figures(name, own) | {
        "slowest_messages_per_second": min(rates),
        "fastest_messages_per_second": max(rates),
        "rate": summarize_ratios(pairs, messages_per_second),
        "busiest": summarize_ratios(pairs, busiest_cpu_seconds),
        "answer_alone": _waits([seconds for turn in alone for seconds in turn["answers"]]),
        "result_alone": _waits([seconds for turn in alone for seconds in turn["results"]]),
    }


def _waits(seconds: Sequence[float]) -> Found:
    last = sorted(seconds)[math.ceil(0.99 * len(seconds)) - 1]
    return {"median_milliseconds": 1e3 * median(seconds), "p99_milliseconds": 1e3 * last}


def print_processes_report(report: ProcessesReport, console: Console) -> None:
    """Print the multi-process benchmark's report, one column for each node."""
    console.print(f"Measured: {report.measured}.\n", soft_wrap=True)
    each = f"{report.messages_per_run} messages with {report.funds_per_message} funds"
    title = f"{report.runs} rounds of {each}, on {report.processors} cores"
    found = build_table(title, "median (lowest to highest)", *(node.name for node in report.nodes))

    found.add_row("messages a second", *map(_rates, report.nodes))
    found.add_row("the same, to 1 process", *(_ratio(node.rate) for node in report.nodes))
    names = dict.fromkeys(
        one.name for node in report.nodes[::-1] for one in node.processes if one.name != ALL
    )
    for name in (*names, ALL):
        found.add_row(
            f"µs of processor time a message: {name}", *(_time(node, name) for node in report.nodes)
        )
    found.add_row("busiest process, to 1 process", *(_ratio(node.busiest) for node in report.nodes))
    found.add_row("ms until an answer, alone (99 of 100)", *(_wait(n.answer_alone) for n in report.nodes))
    found.add_row(
        "ms until a result, alone (99 of 100)", *(_wait(node.result_alone) for node in report.nodes)
    )
    console.print(found)
    load = ", ".join(f"{one:.1f}" for one in report.load_average)
    console.print(f"load average {load}; {report.seconds:.0f} seconds in all", soft_wrap=True)


def _rates(node: NodeFigures) -> str:
    lowest, highest = node.slowest_messages_per_second, node.fastest_messages_per_second
    return f"{format_figure(node.messages_per_second)} ({format_figure(lowest)} to {format_figure(highest)})"


def _ratio(ratio: RatioFigures) -> str:
    return f"{ratio.median_ratio:.2f} ({ratio.lowest_ratio:.2f} to {ratio.highest_ratio:.2f})"


def _time(node: NodeFigures, name: str) -> str:
    return next(
        (format_figure(one.processor_microseconds) for one in node.processes if one.name == name), "-"
    )


def _wait(wait: WaitFigures) -> str:
    return f"{format_figure(wait.median_milliseconds)} ({format_figure(wait.p99_milliseconds)})"
