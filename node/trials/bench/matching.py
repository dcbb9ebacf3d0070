"""Benchmark of matching: each round measures every state size with every block size.

The order of the states is reversed each round, so that a varying machine load affects all.
"""

import platform
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from statistics import median

from node.core.base.output_model import OutputModel
from node.trials.bench.open_state import (
    PARTS,
    StateFigures,
    close_process_state,
    match_new_trades,
    open_process_state,
)
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section, format_figure
from node.trials.bench.rounds import PartFigures, divide, own_process, summarize, summarize_part, take_turns
from node.trials.progress import RunProgress

OPEN_FUNDS = (1_000, 10_000, 100_000, 1_000_000)
QUICK_OPEN_FUNDS = (100, 1_000)
# Trades per round and state, by fund count: enough to include some checkpoints of the store.
TRADES = {1: 600, 10: 300, 100: 40}
QUICK_TRADES = 2
ROUNDS = 5
ITEMIZED_FUNDS = 10  # the block size whose steps are printed

Samples = list[dict[str, float]]
"""The CPU seconds per submission, by round and part."""


class RateFigures(OutputModel):
    """Fund matches per second on one core: median, lowest and highest of the rounds.

    cost_ratio: a match's cost relative to the same round in the state with the fewest open funds.
    """

    fund_matches_per_second: float
    lowest_fund_matches_per_second: float
    highest_fund_matches_per_second: float
    cost_ratio: float
    lowest_cost_ratio: float
    highest_cost_ratio: float


class MatchFigures(OutputModel):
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


class MatchingReport(Report):
    """The matching benchmark's report.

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

    def sections(self) -> Iterator[Section]:
        """Yield the states, the rates and the times by step."""
        table = BenchTable("Stores", "open funds", "open blocks", "records", "MB", "time to fill, s")
        for one in self.states:
            table.add(one.open_funds, one.open_blocks, one.records, one.store_bytes / 1e6, one.fill_seconds)
        yield table
        yield self._rates("Matching alone", lambda size: size.matching)
        yield self._rates("All steps", lambda size: size.whole_way)
        shown = [size for size in self.sizes if size.funds_per_block == ITEMIZED_FUNDS]
        title = f"Processor time for a submission of {ITEMIZED_FUNDS} funds, µs"
        table = BenchTable(title, "open funds", *(f"{size.open_funds:,}" for size in shown))
        for name, label in PARTS.items():
            table.add(label, *(_format_share(size, name) for size in shown))
        table.add("baseline: json.loads", *(size.plain.median_microseconds for size in shown))
        table.add("all steps / baseline", *(size.cost_to_plain_ratio for size in shown))
        yield table

    def _rates(self, title: str, select: Callable[[MatchFigures], RateFigures]) -> BenchTable:
        headings = ("open funds", "funds in\na block", "fund\nmatches/s", "range", "cost", "range")
        table = BenchTable(f"{title}, on one core; the cost is relative to the smallest store", *headings)
        for size in self.sizes:
            one = select(size)
            extremes = one.lowest_fund_matches_per_second, one.highest_fund_matches_per_second
            cost = one.cost_ratio, (one.lowest_cost_ratio, one.highest_cost_ratio)
            table.add(size.open_funds, size.funds_per_block, one.fund_matches_per_second, extremes, *cost)
        return table


def _format_share(size: MatchFigures, name: str) -> str:
    took = size.parts[name].median_microseconds
    whole = sum(part.median_microseconds for part in size.parts.values())
    return f"{format_figure(took)} ({100 * took / whole:.0f}%)"


def measure_matching(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Run the matching benchmark."""
    sizes, rounds = (QUICK_OPEN_FUNDS, 1) if options.quick else (OPEN_FUNDS, ROUNDS)
    trades = dict.fromkeys(TRADES, QUICK_TRADES) if options.quick else TRADES
    samples: dict[tuple[int, int], Samples] = {(size, funds): [] for size in sizes for funds in trades}
    states: list[StateFigures] = []
    with ExitStack() as stack:
        processes = {size: stack.enter_context(own_process()) for size in sizes}
        for size, process in processes.items():
            progress.step(f"filling a store with {size:,} open funds")
            states.append(process.submit(open_process_state, folder / f"{size}.db", size).result())
            stack.callback(partial(process.submit, close_process_state))
        for size, process in take_turns(processes.items(), rounds, progress):
            for funds in trades:  # to warm up; not counted
                process.submit(match_new_trades, funds, QUICK_TRADES).result()
            for funds, count in trades.items():
                samples[size, funds].append(process.submit(match_new_trades, funds, count).result())
    return {
        "measured": "one thread's processor time for both firms' submissions of new trades. Each is decoded,"
        " validated, matched, hashed and written to the store in batches, as in a node. A fund match is one"
        " fund of an agreed trade. The open funds belong to unmatched blocks of all sizes and of many"
        " relationships, trade dates and securities, including many identical blocks",
        "not_measured": "waiting for the disk; encryption, archive and attestations (`yakujo bench ledger`);"
        " answers to clients (`yakujo bench`)",
        "python": f"{platform.python_implementation()} {platform.python_version()} in {sys.base_prefix}",
        "rounds": rounds,
        "states": states,
        "sizes": [
            {"open_funds": size, "trades": trades[funds] * rounds}
            | _figures(funds, own, samples[sizes[0], funds])
            for (size, funds), own in samples.items()
        ],
    }


def _figures(funds: int, rounds: Samples, smallest: Samples) -> Figures:
    """Summarize one block size in one state. smallest: its samples in the state with the fewest funds."""

    def rates(*parts: str) -> Figures:
        costs, least = ([sum(one[part] for part in parts) for one in each] for each in (rounds, smallest))
        matches = [funds / 2 / cost for cost in costs]  # a match takes two submissions
        return summarize(matches, "fund_matches_per_second") | summarize(divide(costs, least), "cost_ratio")

    return {
        "funds_per_block": funds,
        "matching": rates("contract"),
        "whole_way": rates(*PARTS),
        "parts": {part: summarize_part(one[part] for one in rounds) for part in PARTS},
        "plain": summarize_part(one["plain"] for one in rounds),
        "cost_to_plain_ratio": median(sum(one[part] for part in PARTS) / one["plain"] for one in rounds),
    }
