"""Options and report of `yakujo bench history`."""

from pathlib import Path
from typing import Annotated, Final, NamedTuple

from pydantic import Field
from rich.console import Console

from node.trials.bench.report import BenchFigures, build_table, format_figure

ARCHIVED_BYTES_MAX: Final = 1_500  # for a message, apart from the ledger's ciphertext


class HistoryOptions(BenchFigures):
    """Options of the history benchmark. days: the business day that is compared with day 10.

    messages: a day. runs: of each measurement; the median is reported. folder: for temporary files; None for
    the system's temporary folder. quick: a smoke test.
    """

    days: Annotated[int, Field(ge=11, le=2_500)] = 100
    messages: Annotated[int, Field(ge=2, le=100_000)] = 500
    runs: Annotated[int, Field(ge=1, le=100)] = 5
    folder: Path | None = None
    quick: bool = False


class Measure(NamedTuple):
    """A figure's label and unit. limit: the highest ratio of late to early day that meets its target."""

    label: str
    unit: str
    limit: float | None


MEASURES: Final = {
    "message": Measure("a message", "ms", 1.15),
    "live_store": Measure("live store", "MB", 1.15),
    "memory": Measure("memory", "MB", 1.15),
    "start": Measure("start", "ms", 1.5),
    "status": Measure("status", "ms", 1.5),
    "notice": Measure("an alarm's notice", "ms", 1.5),
    "backup": Measure("nightly backup", "ms", 1.5),
    "restore": Measure("restore from a backup", "ms", 1.5),
    "first_view": Measure("first view of the page", "ms", 1.5),
    "longest_backup": Measure("a backup that copies the locator", "ms", None),
    "archive": Measure("archived days", "MB", None),
    "locator": Measure("locator of archived trades", "MB", None),
    "index": Measure("the page's index", "MB", None),
    "ledger_server": Measure("nats-server's files", "MB", None),
}


class HistoryFigure(BenchFigures):
    """A figure on both days; times are processor time. limit, is_met: None if it has no target."""

    unit: str
    early: float
    late: float
    ratio: float
    limit: float | None
    is_met: bool | None


class HistoryReport(BenchFigures):
    """The history benchmark's report. figures: by the names of MEASURES.

    archived_bytes_per_message: apart from the ledger's ciphertext, which is ledger_bytes_per_message.
    """

    early_day: int
    late_day: int
    messages_per_day: int
    runs: int
    figures: dict[str, HistoryFigure]
    archived_messages: int
    archived_bytes_per_message: int
    ledger_bytes_per_message: int
    seconds: float


def compare_figure(name: str, early: float, late: float) -> HistoryFigure:
    """Compare a figure of the two days with its target."""
    _, unit, limit = MEASURES[name]
    ratio = late / early if early else 1.0 + late  # a time below the clock's resolution
    is_met = None if limit is None else ratio <= limit
    return HistoryFigure(unit=unit, early=early, late=late, ratio=ratio, limit=limit, is_met=is_met)


def print_history_report(report: HistoryReport, console: Console) -> None:
    """Print each figure of both days beside its target."""
    title = f"{report.messages_per_day:,} messages a day; times are processor time"
    table = build_table(title, "", f"day {report.early_day}", f"day {report.late_day}", "ratio", "target")
    for name, one in report.figures.items():
        target = "" if one.limit is None else f"{one.limit:g} {_verdict(is_met=bool(one.is_met))}"
        early, late = format_figure(one.early), format_figure(one.late)
        table.add_row(f"{MEASURES[name].label}, {one.unit}", early, late, f"{one.ratio:.2f}", target)
    console.print(table)
    archived = report.archived_bytes_per_message
    console.print(
        f"An archived message takes {archived:,} bytes (target: under {ARCHIVED_BYTES_MAX:,},"
        f" {_verdict(is_met=archived < ARCHIVED_BYTES_MAX)}), and {report.ledger_bytes_per_message:,} bytes"
        f" of the ledger's ciphertext. Medians of {report.runs} runs; {report.seconds:.0f} seconds in all."
    )


def _verdict(*, is_met: bool) -> str:
    return "met" if is_met else "MISSED"
