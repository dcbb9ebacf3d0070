"""Options, report and printing of the diagnosis benchmark. Field names end in their unit."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import Field
from rich.console import Console
from rich.table import Table

from node.trials.bench.report import BenchFigures, build_table, format_figure

RECALL_PERCENT_MIN = 99.0
MEDIAN_MILLISECONDS_MAX = 5.0
QUICK_PAIRS = 200
FUNDS_TIMED = (1, 10, 100)


class DiagnosisOptions(BenchFigures):
    """Options of the diagnosis benchmark.

    pairs: how many get a planted convention; as many again get an error. seed: fixes the pairs. quick: a
    smoke test.
    """

    pairs: Annotated[int, Field(ge=1, le=1_000_000)] = 10_000
    seed: int = 1
    quick: bool = False


class FamilyFigures(BenchFigures):
    """The diagnosis's recall for one family of conventions, counting arithmetically equal ones.

    named_first: the planted convention itself was named first.
    """

    family: str
    pairs: int
    recall_percent: float
    named_first_percent: float


class ErrorFigures(BenchFigures):
    """How often errors in a field were mistaken for a convention. beyond_one: over one minor unit."""

    field: str
    pairs: int
    believed_percent: float
    pairs_beyond_one: int
    believed_beyond_one_percent: float


class TimeFigures(BenchFigures):
    """The CPU time to diagnose one mismatched trade. funds: its size; None for the random mix."""

    funds: int | None
    pairs: int
    median_milliseconds: float
    lower_quartile_milliseconds: float
    upper_quartile_milliseconds: float
    p99_milliseconds: float


class DiagnosisReport(BenchFigures):
    """The diagnosis benchmark's report. load_average: the one-minute load before and after."""

    measured: str
    seed: int
    load_average: tuple[float, float]
    planted: FamilyFigures
    families: tuple[FamilyFigures, ...]
    errors: ErrorFigures
    errors_by_field: tuple[ErrorFigures, ...]
    times: tuple[TimeFigures, ...]
    seconds: float


def print_diagnosis_report(report: DiagnosisReport, console: Console) -> None:
    """Print the diagnosis benchmark's recall, false explanations and times."""
    console.print(f"Measured: {report.measured}.\nSeed {report.seed}.\n", soft_wrap=True)
    parts = _families(report), _errors(report), _times(report.times)
    for part in parts:
        console.print(part)
    before, after = report.load_average
    console.print(f"load average {before:.1f} before, {after:.1f} after", soft_wrap=True)
    console.print(f"{report.seconds:.0f} seconds in all", soft_wrap=True)


def _families(report: DiagnosisReport) -> Table:
    title = f"Planted conventions; at least {RECALL_PERCENT_MIN:.0f} % are to be explained"
    found = build_table(title, "", "pairs", "explained", "named first")
    rows: Sequence[FamilyFigures] = (report.planted, *report.families)
    for each in rows:
        name = each.family.replace("_", " ")
        shares = f"{each.recall_percent:.2f} %", f"{each.named_first_percent:.1f} %"
        found.add_row(name, f"{each.pairs:,}", *shares)
    return found


def _errors(report: DiagnosisReport) -> Table:
    title = "Errors taken for a convention; and those of more than one smallest unit"
    found = build_table(title, "", "pairs", "believed", "pairs beyond one", "believed")
    rows: Sequence[ErrorFigures] = (report.errors, *report.errors_by_field)
    for each in rows:
        beyond = f"{each.pairs_beyond_one:,}", f"{each.believed_beyond_one_percent:.2f} %"
        found.add_row(
            each.field.replace("_", " "), f"{each.pairs:,}", f"{each.believed_percent:.2f} %", *beyond
        )
    return found


def _times(times: Sequence[TimeFigures]) -> Table:
    title = f"Processor time of a trade, ms; median at most {MEDIAN_MILLISECONDS_MAX:.0f}"
    found = build_table(title, "", "pairs", "median", "quartiles", "p99")
    for each in times:
        name = "as drawn" if each.funds is None else f"{each.funds} funds"
        quartiles = (
            f"{format_figure(each.lower_quartile_milliseconds)} to "
            f"{format_figure(each.upper_quartile_milliseconds)}"
        )
        middle, most = format_figure(each.median_milliseconds), format_figure(each.p99_milliseconds)
        found.add_row(name, f"{each.pairs:,}", middle, quartiles, most)
    return found
