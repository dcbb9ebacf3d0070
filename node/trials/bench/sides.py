"""Benchmark nodes that alternate on the same messages, so that all meet the same machine load.

Each has its own processes, Python and code. CPU time is compared, since other programs may be running.
"""

import json
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

from node.reporting.inspection.processes import WRITER, classify_process, format_process_name
from node.trials.bench import one_node
from node.trials.bench.one_node import NODE, BatchTiming
from node.trials.bench.report import BenchFigures, ProcessFigures, process_figures
from node.trials.demo import DemoError

INVESTORS = 8  # in multi-process runs: match workers divide the relationships
PROCESSES_MAX = 64  # of a node (node.consortium.setup.settings)
WARM_UP_MESSAGES = 100
QUICK_MESSAGES = 20
STOP_SECONDS_MAX = 600.0  # a full store is read once more when it is closed

Progress = Callable[[str], None]
Found = dict[str, Any]
NodeDriver = Callable[[str], Any]
"""A function that sends a command line to a node (node.trials.bench.one_node) and returns its response."""


class BenchNodeSpec(NamedTuple):
    """The setup of one node to compare. older: messages preloaded. investors: its broker's clients."""

    name: str
    python: Path = Path(sys.executable)
    older: int = 0
    processes: int = 1
    investors: int = 1


class SideFigures(BenchFigures):
    """One compared node's throughput and CPU times, as medians of its rounds."""

    name: str
    messages_per_second: float
    plain_quickfix_parse_microseconds: float
    processes: tuple[ProcessFigures, ...]


class RatioFigures(BenchFigures):
    """The median, lowest and highest per-round ratio of one node's figure to another's."""

    median_ratio: float
    lowest_ratio: float
    highest_ratio: float


@contextmanager
def start_nodes(
    folder: Path, sides: Sequence[BenchNodeSpec], funds: int, progress: Progress, *, quick: bool
) -> Iterator[list[NodeDriver]]:
    """Start and warm up one node for each of `sides`, and stop them when the context ends."""
    with ExitStack() as stack:
        nodes = []
        for number, side in enumerate(sides):
            progress(f"starting a node: {side.name}")
            nodes.append(stack.enter_context(_node(folder.absolute() / str(number), side, funds)))
        for node in nodes:
            node(str(QUICK_MESSAGES if quick else WARM_UP_MESSAGES))
        yield nodes


def run_round(nodes: Sequence[NodeDriver], number: int, line: str) -> tuple[Any, ...]:
    """Send `line` to each node in turn, backwards in odd rounds; return the responses in node order."""
    backwards = -1 if number % 2 else 1
    return tuple([node(line) for node in nodes[::backwards]][::backwards])


@contextmanager
def _node(folder: Path, side: BenchNodeSpec, funds: int) -> Iterator[NodeDriver]:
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
            said = log.read_text(errors="replace").splitlines() or ["it said nothing"]
            raise DemoError(f"the node of {side.name} has ended: {said[-1]}")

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


def side_figures(name: str, turns: Sequence[BatchTiming]) -> Found:
    """Summarize a node's rounds as the fields of SideFigures."""
    each = defaultdict[str, list[float]](list)
    for turn in turns:
        for process, seconds in turn["processor"].items():
            each[_process(process)].append(seconds / turn["messages"])
    plain = median(turn["quickfix"] for turn in turns)
    return {
        "name": name,
        "messages_per_second": median(map(messages_per_second, turns)),
        "plain_quickfix_parse_microseconds": 1e6 * plain,
        "processes": process_figures({process: median(took) for process, took in each.items()}, plain),
    }


def _process(name: str) -> str:
    """Return a process's role, given the program name that one_node reports."""
    if name == NODE:
        return WRITER
    program, _, number = name.partition(" ")
    return format_process_name(classify_process([program]), int(number or 1))


def summarize_ratios(
    turns: Sequence[tuple[BatchTiming, BatchTiming]], of: Callable[[BatchTiming], float]
) -> Found:
    """Return the fields of RatioFigures for the figure `of`, from two nodes' paired rounds."""
    ratios = [of(own) / of(other) for own, other in turns]
    return {"median_ratio": median(ratios), "lowest_ratio": min(ratios), "highest_ratio": max(ratios)}


def total_cpu_seconds(turn: BatchTiming) -> float:
    """Return a round's CPU seconds per message, summed over all of the node's processes."""
    return sum(turn["processor"].values()) / turn["messages"]


def busiest_cpu_seconds(turn: BatchTiming) -> float:
    """Return a round's CPU seconds per message in the node's busiest process."""
    return max(turn["processor"].values()) / turn["messages"]


def messages_per_second(turn: BatchTiming) -> float:
    """Return a round's messages per second of elapsed time."""
    return turn["messages"] / turn["seconds"]
