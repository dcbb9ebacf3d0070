"""Run a benchmark's rounds, time work, and summarize the samples."""

import math
import multiprocessing
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from statistics import median
from typing import Final, TypeVar

from node.core.base.logs import LogLevel, configure_logging
from node.core.base.output_model import OutputModel
from node.trials.progress import RunProgress

REPEATS: Final = 3

Subject = TypeVar("Subject")


def take_turns(subjects: Iterable[Subject], rounds: int, progress: RunProgress) -> Iterator[Subject]:
    """Yield every subject once a round, backwards in every other one, so that all meet the same load."""
    order = list(subjects)
    for _ in progress.count("round", rounds):
        yield from order
        order.reverse()


def own_process(*, fresh: bool = False) -> ProcessPoolExecutor:
    """Return an executor whose process inherits no memory. fresh: a new process for each task."""
    context = multiprocessing.get_context("spawn")
    return ProcessPoolExecutor(1, context, _log_errors, max_tasks_per_child=1 if fresh else None)


def _log_errors() -> None:
    configure_logging(level=LogLevel.ERROR)


def cpu_seconds(work: Callable[[], object], calls: int = 1) -> float:
    """Return this thread's mean CPU seconds for a call of `work`."""
    began = time.thread_time()
    for _ in range(calls):
        work()
    return (time.thread_time() - began) / calls


def time_per_item(work: Callable[[], object], count: int) -> float:
    """Return the CPU seconds per item of `work`, which handles `count` items; the median of a few calls."""
    return median(cpu_seconds(work) for _ in range(REPEATS)) / count


def divide(samples: Iterable[float], baseline: Iterable[float]) -> list[float]:
    """Return each round's ratio of a sample to its baseline."""
    return [sample / base for sample, base in zip(samples, baseline, strict=True)]


def summarize(samples: Sequence[float], name: str, range_name: str | None = None) -> dict[str, float]:
    """Return three fields of a report: the median as `name`, and lowest_ and highest_ + `range_name`."""
    suffix = range_name or name
    return {name: median(samples), f"lowest_{suffix}": min(samples), f"highest_{suffix}": max(samples)}


def percentile_99(samples: Sequence[float]) -> float:
    """Return the 99th percentile by nearest rank."""
    return sorted(samples)[math.ceil(0.99 * len(samples)) - 1]


class PartFigures(OutputModel):
    """The CPU time of one processing step: median, lowest and highest of the rounds."""

    median_microseconds: float
    lowest_microseconds: float
    highest_microseconds: float


def summarize_part(seconds: Iterable[float]) -> PartFigures:
    """Summarize a processing step's CPU seconds in each round."""
    return PartFigures(**summarize([1e6 * one for one in seconds], "median_microseconds", "microseconds"))
