"""The base class of the benchmarks' reports, and the renderer that prints them in 80 columns."""

from abc import abstractmethod
from collections.abc import Iterator
from typing import Any, Final, TypeAlias

import rich.box
import rich.table
from rich.console import Console

from node.core.base.output_model import OutputModel
from node.trials.progress import COLUMNS

ROUND_FROM: Final = 100  # larger figures are shown without decimals

Figures: TypeAlias = dict[str, Any]
"""Fields of a report, or of one of its parts, before they are validated."""
Cell: TypeAlias = str | float | tuple[float, float]
"""A text, a figure, or a range of figures."""


class BenchTable:
    """A table of a report, with labels in the first column and figures in the others."""

    def __init__(self, title: str, label: str = "", *headings: str) -> None:
        self.title = title
        self.grid = rich.table.Table(
            box=rich.box.SIMPLE_HEAD, show_edge=False, pad_edge=False, show_header=bool(headings)
        )
        self.grid.add_column(label, overflow="fold")
        for heading in headings or ("",):
            self.grid.add_column(heading, justify="right", no_wrap=True)

    def add(self, *cells: Cell) -> None:
        """Append a row."""
        self.grid.add_row(*map(format_figure, cells))


Section: TypeAlias = BenchTable | str


class Report(OutputModel):
    """A benchmark's report, as `--json` prints it. Field names end in their unit. seconds: of the whole run.

    Many reports also have these fields. measured, not_measured: what the benchmark covers and leaves out.
    load_average: the one-minute load before and after. processors: the machine's.
    """

    seconds: float

    @abstractmethod
    def sections(self) -> Iterator[Section]:
        """Yield the tables and paragraphs that show the figures to a person."""


def print_report(report: Report, console: Console) -> None:
    """Print what a benchmark measured, its figures, and the conditions of the run."""
    fields, width = dict(report), min(console.width, COLUMNS)
    scope = [text.format(fields[name]) for name, text in _SCOPE.items() if name in fields]
    for section in (*scope, *report.sections()):
        parts = (section,) if isinstance(section, str) else (section.title, section.grid)
        console.print(*parts, width=width, markup=False)
        console.print()
    conditions = (text.format(fields[name]) for name, text in _CONDITIONS.items() if name in fields)
    console.print(*conditions, width=width, markup=False)


_SCOPE: Final = {"measured": "Measured: {}.", "not_measured": "Not measured: {}."}
_CONDITIONS: Final = {
    **dict.fromkeys(("rounds", "runs"), "Rounds: {} (figures are their medians)."),
    "seconds": "Total time: {:,.0f} s.",
    "seed": "Seed: {}.",
    "processors": "Processors: {}.",
    "load_average": "Load average: {0[0]:.1f} to {0[1]:.1f}.",
    "python": "Python: {}.",
}


def format_figure(value: Cell) -> str:
    """Format a number with three significant digits, or from 100 on as an integer with separators."""
    if isinstance(value, str):
        return value
    if isinstance(value, tuple):
        return " to ".join(dict.fromkeys(map(format_figure, value)))
    return f"{value:.3g}" if abs(value) < ROUND_FROM else f"{value:,.0f}"
