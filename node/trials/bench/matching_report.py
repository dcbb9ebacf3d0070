"""Options, report and printing of the matching benchmark. Field names end in their unit."""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Annotated

from pydantic import Field
from rich.console import Console
from rich.table import Table

from node.trials.bench.ledger_report import PartFigures
from node.trials.bench.report import BenchFigures, build_table, format_figure

# On one core, for blocks of HELD_AT funds: matching alone, and end to end.
FUND_MATCHES_PER_SECOND_MIN = 5_000
HELD_AT = 10
FLAT_RATIO_MAX = 1.5  # cost of a match in the fullest state relative to the emptiest

# A submission's processing steps, in order.
PARTS = {
    "decode": "submission decoded, validated, byte form checked",
    "contract": "contract, with the records that it reads",
    "digest": "digest of what it said and changed",
    "records": "records written and committed",
}


class MatchingOptions(BenchFigures):
    """Options of the matching benchmark.

    rounds: each measures all states and block sizes. folder: for the temporary stores; None for the system's
    temporary folder. quick: a smoke test.
    """

    rounds: Annotated[int, Field(ge=1, le=100)] = 5
    folder: Path | None = None
    quick: bool = False


class StateFigures(BenchFigures):
    """The size of a prefilled matching state. open: submitted by one side only.

    fill_seconds: the elapsed time that the contract took to build it.
    """

    open_funds: int
    open_blocks: int
    records: int
    store_bytes: int
    fill_seconds: float


class RateFigures(BenchFigures):
    """Fund matches per second on one core: median, lowest and highest of the rounds.

    cost_ratio: a match's cost relative to the same round in the state with the fewest open funds.
    """

    fund_matches_per_second: float
    lowest_fund_matches_per_second: float
    highest_fund_matches_per_second: float
    cost_ratio: float
    lowest_cost_ratio: float
    highest_cost_ratio: float


class MatchFigures(BenchFigures):
    """The matching benchmark's results for one block size in one state.

    matching: the contract alone, with the records that it reads. whole_way: all parts. parts: per submission,
    by the names in PARTS. plain: json.loads of the same bytes, as a measure of the machine's speed.
    """

    open_funds: int
    funds_per_block: int
    trades: int
    matching: RateFigures
    whole_way: RateFigures
    parts: Mapping[str, PartFigures]
    plain: PartFigures
    cost_to_plain_ratio: float


class MatchingReport(BenchFigures):
    """The matching benchmark's report. load_average: the one-minute load before and after.

    python: its version and path; a build without optimisations is some 15 % slower.
    """

    measured: str
    not_measured: str
    rounds: int
    processors: int
    python: str
    load_average: tuple[float, float]
    states: tuple[StateFigures, ...]
    sizes: tuple[MatchFigures, ...]
    seconds: float


def print_matching_report(report: MatchingReport, console: Console) -> None:
    """Print the matching benchmark's states, rates and times by part."""
    console.print(f"Measured: {report.measured}.\nNot measured: {report.not_measured}.\n", soft_wrap=True)
    for part in (_states(report), _matching(report), _whole_way(report), _parts(report)):
        console.print(part)
    before, after = report.load_average
    load = f"load of the machine {before} before and {after} after, {report.processors} processors"
    console.print(f"{report.seconds:.0f} seconds in all; {load}; {report.python}", soft_wrap=True)


def _states(report: MatchingReport) -> Table:
    found = build_table(
        "States", "open funds", "open blocks", "records", "store, MB", "made by the contract in, s"
    )
    for state in report.states:
        found.add_row(
            f"{state.open_funds:,}",
            f"{state.open_blocks:,}",
            f"{state.records:,}",
            format_figure(state.store_bytes / 1e6),
            format_figure(state.fill_seconds),
        )
    return found


def _matching(report: MatchingReport) -> Table:
    return _rates(f"Matching alone: {PARTS['contract']}", report, lambda size: size.matching)


def _whole_way(report: MatchingReport) -> Table:
    return _rates("The whole way: all parts below", report, lambda size: size.whole_way)


def _rates(what: str, report: MatchingReport, rates_of: Callable[[MatchFigures], RateFigures]) -> Table:
    columns = ("funds in a block", "trades", "fund matches/s", "lowest, highest", "to hold")
    cost = ("cost of a match", "lowest, highest", "to hold")
    title = f"{what}. On one core, {report.rounds} rounds. Cost: to that in the first state"
    found = build_table(title, "open funds", *columns, *cost)
    fullest = max(size.open_funds for size in report.sizes)
    for size in report.sizes:
        rates = rates_of(size)
        lowest, highest = rates.lowest_fund_matches_per_second, rates.highest_fund_matches_per_second
        found.add_row(
            f"{size.open_funds:,}",
            str(size.funds_per_block),
            str(size.trades),
            format_figure(rates.fund_matches_per_second),
            f"{format_figure(lowest)}, {format_figure(highest)}",
            f"at least {FUND_MATCHES_PER_SECOND_MIN:,}" if size.funds_per_block == HELD_AT else "",
            f"{rates.cost_ratio:.2f}",
            f"{rates.lowest_cost_ratio:.2f}, {rates.highest_cost_ratio:.2f}",
            f"at most {FLAT_RATIO_MAX}" if size.open_funds == fullest else "",
            end_section=size.funds_per_block == max(other.funds_per_block for other in report.sizes),
        )
    return found


def _parts(report: MatchingReport) -> Table:
    title = f"Processor time of a submission with {HELD_AT} funds: median, µs, and share"
    shown = [size for size in report.sizes if size.funds_per_block == HELD_AT]
    found = build_table(title, "open funds", *(f"{size.open_funds:,}" for size in shown))
    for name, text in PARTS.items():
        found.add_row(text, *(_share(size, name) for size in shown))
    found.add_section()
    plain = "beside it: json.loads of the same bytes, and what all of the above costs to that"
    found.add_row(
        plain,
        *(f"{format_figure(s.plain.median_microseconds)} ({s.cost_to_plain_ratio:.0f} times)" for s in shown),
    )
    return found


def _share(size: MatchFigures, name: str) -> str:
    took = size.parts[name].median_microseconds
    whole = sum(part.median_microseconds for part in size.parts.values())
    return f"{format_figure(took)} ({100 * took / whole:.0f} %)"
