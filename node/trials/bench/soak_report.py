"""Options and report of the soak test, and the comparison of its last minutes with its first."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from statistics import median
from typing import Annotated, Final

from pydantic import Field
from rich.console import Console

from node.trials.bench.report import BenchFigures, build_table, format_figure
from node.trials.bench.soak_samples import SoakSample

WINDOW_SHARE: Final = 6  # the first and last ten minutes of an hour
MEMORY_TIMES_MAX: Final = 1.1
MEMORY_MEGABYTES_MORE: Final = 5.0  # small processes vary by more than a tenth
DESCRIPTORS_MORE: Final = 5
PROCESSOR_TIMES_MAX: Final = 1.25
LATENCY_TIMES_MAX: Final = 1.25
P99_TIMES_MAX: Final = 1.5  # lenient: p99 depends on only a few answers

_HEADING: Final = (
    "         answer, ms     result, ms    work   processor   memory  open     disk",
    "  min   median   99 %  median   99 %     ms  ms/trade       MB  files      MB",
)


class SoakOptions(BenchFigures):
    """Options of the soak test.

    minutes: after the warm-up. table: a CSV file that gets one row per sample. folder: for the nodes'
    temporary files. quick: a smoke test.
    """

    minutes: Annotated[float, Field(gt=0, le=100_000)] = 60.0
    trades_per_second: Annotated[float, Field(gt=0, le=100)] = 0.5
    seed: int = 1
    table: Path | None = None
    folder: Path | None = None
    quick: bool = False


class SoakComparison(BenchFigures):
    """One metric's median in the first and in the last minutes of a soak test.

    is_alike: the last value has not grown beyond its tolerance.
    """

    name: str
    first: float
    last: float
    is_alike: bool


class SoakReport(BenchFigures):
    """The soak test's report. deviations: missing, wrong or duplicate answers. is_alike: nothing grew."""

    measured: str
    trades: int
    window_minutes: float
    compared: tuple[SoakComparison, ...]
    deviations: tuple[str, ...]
    is_alike: bool
    samples: tuple[SoakSample, ...]
    seconds: float

    @property
    def has_passed(self) -> bool:
        """Whether no metric grew beyond its tolerance, and every message was answered as expected."""
        return self.is_alike and not self.deviations


def compare_windows(samples: Sequence[SoakSample]) -> Iterator[SoakComparison]:
    """Compare each metric's median in the last minutes of a soak test with that in the first."""
    size = max(1, len(samples) // WINDOW_SHARE)
    told = [sample for sample in samples if sample.result.count] or samples
    windows = told[:size], told[-size:]

    def one(
        name: str, value: Callable[[SoakSample], float], times: float, more: float = 0.0
    ) -> SoakComparison:
        first, last = (median(map(value, window)) for window in windows)
        return SoakComparison(name=name, first=first, last=last, is_alike=last <= first * times + more)

    for name in dict.fromkeys(process.name for sample in samples for process in sample.processes):
        yield one(f"memory of {name}, MB", _memory(name), MEMORY_TIMES_MAX, MEMORY_MEGABYTES_MORE)
    yield one("open files and sockets", lambda sample: sample.descriptors, 1.0, DESCRIPTORS_MORE)
    yield one("processor time of a trade, by work", _processor, PROCESSOR_TIMES_MAX)
    for name in ("first_answer", "result"):
        words = name.replace("_", " ")
        for key, times in (("median", LATENCY_TIMES_MAX), ("p99", P99_TIMES_MAX)):
            yield one(f"{words}, {key}, by work", _by_work(name, f"{key}_milliseconds"), times)


def _memory(name: str) -> Callable[[SoakSample], float]:
    return lambda sample: sum(one.memory_megabytes for one in sample.processes if one.name == name)


def _processor(sample: SoakSample) -> float:
    return sample.processor_milliseconds / max(1, sample.trades) / sample.work_processor_milliseconds


def _by_work(name: str, key: str) -> Callable[[SoakSample], float]:
    """Return a latency as a multiple of the fixed calibration work's time; other programs slow both."""
    return lambda sample: float(getattr(getattr(sample, name), key)) / sample.work_milliseconds


def progress_heading() -> Iterable[str]:
    """Return the column headings of the soak test's progress lines."""
    return _HEADING


def format_sample(sample: SoakSample) -> str:
    """Format a sample as one progress line of the soak test."""
    first, result = sample.first_answer, sample.result
    return (
        f"{sample.minutes:5.1f} {first.median_milliseconds:8.0f} {first.p99_milliseconds:6.0f}"
        f" {result.median_milliseconds:7.0f} {result.p99_milliseconds:6.0f} {sample.work_milliseconds:6.1f}"
        f" {sample.processor_milliseconds / max(1, sample.trades):9.0f}"
        f" {sum(one.memory_megabytes for one in sample.processes):8.0f} {sample.descriptors:6}"
        f" {sample.disk_megabytes:7.0f}"
    )


def flatten_sample(sample: SoakSample) -> Iterator[tuple[str, object]]:
    """Yield a sample's column names and values for the soak test's CSV table."""
    for name, value in sample.model_dump().items():
        if isinstance(value, dict):
            yield from ((f"{name}_{key}", figures) for key, figures in value.items())
        elif name != "processes":
            yield name, value
    for process in sample.processes:
        for key in ("memory_megabytes", "descriptors", "processor_seconds"):
            yield f"{process.name} {key}", getattr(process, key)


def print_soak_report(report: SoakReport, console: Console) -> None:
    """Print the soak test's first and last minutes side by side, and any unexpected answers."""
    console.print(f"Measured: {report.measured}.\n", soft_wrap=True)
    title = f"The first and the last {report.window_minutes:g} minutes; medians of their samples"
    found = build_table(title, "", "first", "last", "alike")
    for one in report.compared:
        found.add_row(
            one.name, format_figure(one.first), format_figure(one.last), "yes" if one.is_alike else "NO"
        )
    console.print(found)
    console.print(
        "By work: as a multiple of the time that the work of a fixed size took meanwhile. Other programs slow"
        " down both.\n",
        soft_wrap=True,
    )
    for text in report.deviations:
        console.print(f"NOT AS EXPECTED: {text}", soft_wrap=True, markup=False)
    answered = "all answers were as expected" if not report.deviations else "see above"
    console.print(f"{report.trades:,} trades: {answered}", soft_wrap=True)
