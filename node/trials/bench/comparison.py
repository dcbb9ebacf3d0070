"""Benchmark nodes that alternate on the same messages, so that all meet the same machine load.

Each has its own processes, Python and code. CPU time is compared, since other programs may be running.
"""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

from node.core.base.output_model import OutputModel
from node.reporting.inspection.processes import MATCH_WORKER, WRITER, classify_process, format_process_name
from node.trials.bench import one_node
from node.trials.bench.one_node import NODE, BatchTiming
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.rounds import divide, percentile_99, summarize, take_turns
from node.trials.demo import DemoError
from node.trials.progress import RunProgress

ALL = "all processes"
INVESTORS = 8  # in multi-process runs: match workers divide the relationships
STOP_SECONDS_MAX = 600.0  # a full store is read once more when it is closed
PROCESSES = 4  # of the largest node, by default
MESSAGES_ALONE = 100  # in a round
PYTHONS = (".venv/bin/python", "bin/python")  # in a checkout, or in a virtual environment

NodeDriver = Callable[[str], Any]
"""A function that sends a command line to a node (node.trials.bench.one_node) and returns its response."""


class ProcessFigures(OutputModel):
    """One process's CPU time per message, also as a multiple of QuickFIX's time to parse it."""

    name: str
    processor_microseconds: float
    to_plain_quickfix_ratio: float


class SideFigures(OutputModel):
    """One compared node's throughput and CPU times, as medians of its rounds."""

    name: str
    messages_per_second: float
    plain_quickfix_parse_microseconds: float
    processes: tuple[ProcessFigures, ...]


class RatioFigures(OutputModel):
    """The median, lowest and highest per-round ratio of one node's figure to another's."""

    median_ratio: float
    lowest_ratio: float
    highest_ratio: float

    def cells(self) -> tuple[float, tuple[float, float]]:
        """Return the ratio and its range for a table."""
        return self.median_ratio, (self.lowest_ratio, self.highest_ratio)


class WaitFigures(OutputModel):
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


class BesideReport(Report):
    """The report that compares two nodes. all_processes, busiest_process: CPU time per message."""

    measured: str
    runs: int
    messages_per_run: int
    funds_per_message: int
    sides: tuple[SideFigures, SideFigures]
    all_processes: RatioFigures
    busiest_process: RatioFigures
    messages_per_second: RatioFigures

    def sections(self) -> Iterator[Section]:
        """Yield both nodes' throughput and CPU times, and the ratios between them."""
        title = f"Rounds of {self.messages_per_run:,} messages; funds in each: {self.funds_per_message}"
        table = BenchTable(title, "node", "messages/s", "QuickFIX parses one, µs")
        for side in self.sides:
            table.add(side.name, side.messages_per_second, side.plain_quickfix_parse_microseconds)
            yield process_table(f"Processor time for a message: {side.name}", side.processes)
        yield table
        table = BenchTable("The first node relative to the second", "", "ratio", "range")
        table.add("processor time, all processes", *self.all_processes.cells())
        table.add("processor time, busiest process", *self.busiest_process.cells())
        table.add("messages a second", *self.messages_per_second.cells())
        yield table


class ProcessesReport(Report):
    """The multi-process benchmark's report. load_average: over the last 1, 5 and 15 minutes."""

    measured: str
    processors: int
    load_average: tuple[float, float, float]
    runs: int
    messages_per_run: int
    funds_per_message: int
    nodes: tuple[NodeFigures, ...]

    def sections(self) -> Iterator[Section]:
        """Yield each node's CPU times, throughput and latency."""
        title = f"Rounds of {self.messages_per_run:,} messages; funds in each: {self.funds_per_message}"
        rates = BenchTable(title, "", "messages/s", "range", "speed-up", "range")
        busiest = BenchTable(
            "Processor time of the busiest process, relative to 1 process", "", "ratio", "range"
        )
        waits = BenchTable("Latency of an idle node, ms", "", "first answer", "p99", "result", "p99")
        for node in self.nodes:
            yield process_table(f"Processor time for a message: {node.name}", node.processes)
            extremes = node.slowest_messages_per_second, node.fastest_messages_per_second
            rates.add(node.name, node.messages_per_second, extremes, *node.rate.cells())
            busiest.add(node.name, *node.busiest.cells())
            waits.add(node.name, *dict(node.answer_alone).values(), *dict(node.result_alone).values())
        yield from (busiest, rates, waits)


@dataclass(slots=True)
class ComparedNode:
    """One compared node's setup and samples. older: messages preloaded. investors: its broker's clients.

    rounds, quickfix: by round. waits: the seconds until first answer and result, for each trade sent alone.
    """

    name: str
    investors: int
    processes: int = 1
    older: int = 0
    python: Path = Path(sys.executable)
    rounds: list[BatchTiming] = field(default_factory=list[BatchTiming])
    quickfix: list[float] = field(default_factory=list[float])
    waits: list[tuple[float, float]] = field(default_factory=list[tuple[float, float]])

    def figures(self) -> Figures:
        """Summarize the rounds as the fields of SideFigures."""
        return {
            "name": self.name,
            "messages_per_second": median(one.rate for one in self.rounds),
            "plain_quickfix_parse_microseconds": 1e6 * median(self.quickfix),
            "processes": process_figures(self.rounds, median(self.quickfix)),
        }

    def ratio_to(self, other: "ComparedNode", figure: Callable[[BatchTiming], float]) -> Figures:
        """Compare a figure with another node's, round by round, as the fields of RatioFigures."""
        return summarize(divide(map(figure, self.rounds), map(figure, other.rounds)), "median_ratio", "ratio")


def measure_beside(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Compare two releases, a full and an empty store, or two process counts."""
    own, other = _choose_nodes(options)
    _run_rounds(folder, (own, other), options, progress)
    many = f". There are {INVESTORS} asset managers, or one in early releases" if options.processes else ""
    return {
        "measured": "two nodes in turns, from raw FIX to native result, without the clients' connections."
        f" Each has its own nats-server and acts for both firms{many}",
        "sides": (own.figures(), other.figures()),
        "all_processes": own.ratio_to(other, lambda one: sum(one.processor.values())),
        "busiest_process": own.ratio_to(other, lambda one: max(one.processor.values())),
        "messages_per_second": own.ratio_to(other, lambda one: one.rate),
    }


def _choose_nodes(options: BenchOptions) -> tuple[ComparedNode, ComparedNode]:
    count, older = options.processes or 1, options.older or 0
    node = partial(ComparedNode, investors=INVESTORS if options.processes else 1, processes=count)
    if options.beside is not None:
        python = find_python(options.beside)
        return node("this release", older=older), node(str(options.beside), python=python, processes=1)
    if older or options.processes is None:
        return node(f"{older:,} messages in the store", older=older), node("empty store")
    return node(f"{count} processes"), node("1 process", processes=1)


def find_python(release: Path) -> Path:
    """Return the Python of a release's checkout or environment. Raises DemoError if it has none."""
    pythons = [python for name in PYTHONS if (python := release.absolute() / name).exists()]
    if not pythons:
        raise DemoError(f"{release} has no {' or '.join(PYTHONS)}: install that release first")
    return pythons[0]


def measure_processes(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Compare nodes with one, two and more processes, also on single messages."""
    single, counts = ComparedNode("1 process", INVESTORS), range(2, (options.processes or PROCESSES) + 1)
    nodes = [single, *(ComparedNode(f"{count} processes", INVESTORS, count) for count in counts)]
    _run_rounds(folder, nodes, options, progress, alone=2 if options.quick else MESSAGES_ALONE)
    return {
        "measured": "nodes in turns, from raw FIX to native result, without the clients' connections. Each"
        f" has its own nats-server, a broker and {INVESTORS} asset managers",
        "load_average": os.getloadavg(),
        "nodes": [_node_figures(node, single) for node in nodes],
    }


def _node_figures(node: ComparedNode, single: ComparedNode) -> Figures:
    answer, result = (
        WaitFigures(median_milliseconds=1e3 * median(waits), p99_milliseconds=1e3 * percentile_99(waits))
        for waits in zip(*node.waits, strict=True)
    )
    return node.figures() | {
        "slowest_messages_per_second": min(one.rate for one in node.rounds),
        "fastest_messages_per_second": max(one.rate for one in node.rounds),
        "rate": node.ratio_to(single, lambda one: one.rate),
        "busiest": node.ratio_to(single, lambda one: max(one.processor.values())),
        "answer_alone": answer,
        "result_alone": result,
    }


def _run_rounds(
    folder: Path, nodes: Sequence[ComparedNode], options: BenchOptions, progress: RunProgress, alone: int = 0
) -> None:
    """Start the nodes and collect their samples. alone: further messages a round, sent one at a time."""
    with ExitStack() as stack:
        drivers: list[NodeDriver] = []
        for number, node in enumerate(nodes):
            progress.step(f"starting a node: {node.name}")
            drivers.append(stack.enter_context(_start(folder / str(number), node, options.funds)))
        for drive in drivers:
            drive(str(options.warm_up_messages))
        for node, drive in take_turns(zip(nodes, drivers, strict=True), options.rounds, progress):
            (messages, seconds, processor), quickfix = drive(str(options.round_messages))
            by_role = {_role(name): cpu for name, cpu in processor.items()}
            node.rounds.append(BatchTiming(messages, seconds, by_role))
            node.quickfix.append(quickfix)
            if alone:
                node.waits += drive(f"{alone} alone")


@contextmanager
def _start(folder: Path, side: ComparedNode, funds: int) -> Iterator[NodeDriver]:
    folder.mkdir()
    sizes = map(str, (funds, side.older, side.processes, side.investors))
    command = [str(side.python), "-P", one_node.__file__, str(folder), *sizes]
    log = folder / "log"
    with (
        log.open("w") as errors,
        subprocess.Popen(
            command, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True
        ) as process,
    ):
        asked, answers = process.stdin, process.stdout
        assert asked is not None
        assert answers is not None

        def answer() -> Any:
            if line := answers.readline():
                return json.loads(line)
            lines = log.read_text(errors="replace").splitlines() or ["its log is empty"]
            raise DemoError(f"a benchmark node ({side.name}) has exited: {lines[-1]}")

        def work(line: str) -> Any:
            print(line, file=asked, flush=True)
            return answer()

        try:
            answer()
            yield work
        finally:
            asked.close()
            try:
                process.wait(STOP_SECONDS_MAX)
            except subprocess.TimeoutExpired:
                process.kill()


def _role(name: str) -> str:
    """Return a process's role, given the program name that one_node reports."""
    if name == NODE:
        return WRITER
    program, _, number = name.partition(" ")
    return format_process_name(classify_process([program]), int(number or 1))


def process_figures(rounds: Sequence[BatchTiming], plain: float) -> list[ProcessFigures]:
    """Summarize the CPU time of each process and of their total. plain: QuickFIX's seconds per message."""
    names = dict.fromkeys(name for one in rounds for name in one.processor)
    seconds = {name: median(one.processor.get(name, 0.0) for one in rounds) for name in names}
    return [
        ProcessFigures(name=name, processor_microseconds=1e6 * took, to_plain_quickfix_ratio=took / plain)
        for name, took in {**seconds, ALL: sum(seconds.values())}.items()
    ]


def process_table(title: str, processes: Sequence[ProcessFigures]) -> BenchTable:
    """Tabulate the CPU time of a node's processes."""
    table = BenchTable(title, "process", "µs", "multiple of QuickFIX's parsing")
    for one in processes:
        name = one.name.replace(MATCH_WORKER, "match worker")
        table.add(name, one.processor_microseconds, one.to_plain_quickfix_ratio)
    return table
