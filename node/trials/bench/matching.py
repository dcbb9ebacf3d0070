"""Benchmark of matching: each round measures every state size with every block size.

The order of the states is reversed each round, so that a varying machine load affects all.
"""

import os
import platform
import sys
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median
from typing import Any

from node.trials.bench.ledger_report import PartFigures
from node.trials.bench.matching_report import PARTS, MatchFigures, MatchingOptions, RateFigures
from node.trials.bench.state_process import StateProcess

OPEN_FUNDS = (1_000, 10_000, 100_000, 1_000_000)
QUICK_OPEN_FUNDS = (100, 1_000)
# Trades per round and state, by fund count: enough to include some checkpoints of the store.
TRADES = {1: 600, 10: 300, 100: 40}
QUICK_TRADES = 2

Progress = Callable[[str], None]
Found = dict[str, Any]


@dataclass(slots=True)
class _Size:
    """Samples for one state and block size. seconds: per fund match, by round and part.

    plain: the same for plain JSON parsing. trades: per round.
    """

    open_funds: int
    funds: int
    trades: int
    seconds: list[dict[str, float]] = field(default_factory=list)
    plain: list[float] = field(default_factory=list)

    def run(self, state: StateProcess) -> None:
        """Measure one round, in which both sides submit new trades."""
        matched, took, plain = state.match(self.funds, self.trades)
        assert matched == self.trades * self.funds, "both sides say the same of each trade"
        self.seconds.append({part: seconds / matched for part, seconds in took.items()})
        self.plain.append(plain / matched)

    def costs(self) -> list[float]:
        """Return each round's end-to-end seconds per fund match."""
        return [sum(parts.values()) for parts in self.seconds]

    def contract_costs(self) -> list[float]:
        """Return the contract's own seconds per fund match, by round."""
        return [parts["contract"] for parts in self.seconds]

    def figures(self, least: "_Size") -> MatchFigures:
        """Summarize all rounds. least: the same block size with the fewest open funds."""
        costs = self.costs()
        return MatchFigures(
            open_funds=self.open_funds,
            funds_per_block=self.funds,
            trades=self.trades * len(costs),
            matching=_rates(self.contract_costs(), least.contract_costs()),
            whole_way=_rates(costs, least.costs()),
            parts={part: self._figures([parts[part] for parts in self.seconds]) for part in PARTS},
            plain=self._figures(self.plain),
            cost_to_plain_ratio=median(cost / plain for cost, plain in zip(costs, self.plain, strict=True)),
        )

    def _figures(self, seconds: list[float]) -> PartFigures:
        """Convert seconds per fund match, by round, to microseconds per submission (one side)."""
        took = [1e6 * self.funds / 2 * each for each in seconds]
        return PartFigures(
            median_microseconds=median(took), lowest_microseconds=min(took), highest_microseconds=max(took)
        )


def _rates(costs: list[float], of_least: list[float]) -> RateFigures:
    """Summarize seconds per fund match, by round. of_least: the same with the fewest open funds."""
    ratios = [cost / least for cost, least in zip(costs, of_least, strict=True)]
    return RateFigures(
        fund_matches_per_second=1 / median(costs),
        lowest_fund_matches_per_second=1 / max(costs),
        highest_fund_matches_per_second=1 / min(costs),
        cost_ratio=median(ratios),
        lowest_cost_ratio=min(ratios),
        highest_cost_ratio=max(ratios),
    )


def measure_matching(folder: Path, options: MatchingOptions, progress: Progress) -> Found:
    """Run the matching benchmark, and return its report's fields except the total duration."""
    load, rounds = os.getloadavg()[0], 1 if options.quick else options.rounds
    states: list[tuple[StateProcess, list[_Size]]] = []
    with ExitStack() as stack:
        for funds in QUICK_OPEN_FUNDS if options.quick else OPEN_FUNDS:
            progress(f"a state with {funds:,} open funds")
            state = stack.enter_context(StateProcess(folder / f"{funds}.db", funds))
            states.append((state, _sizes(funds, quick=options.quick)))
        for number in range(rounds):
            progress(f"round {number + 1} of {rounds}")
            for state, sizes in states if number % 2 == 0 else reversed(states):
                for size in _sizes(0, quick=True):  # to warm up; not counted
                    size.run(state)
                for size in sizes:
                    size.run(state)
    least = states[0][1]
    found = [size.figures(one) for _, sizes in states for size, one in zip(sizes, least, strict=True)]
    return {
        "rounds": rounds,
        "load_average": (round(load, 2), round(os.getloadavg()[0], 2)),
        "states": [state.described for state, _ in states],
        "sizes": found,
    } | _described()


def _sizes(open_funds: int, *, quick: bool) -> list[_Size]:
    return [_Size(open_funds, funds, QUICK_TRADES if quick else trades) for funds, trades in TRADES.items()]


def _described() -> Found:
    return {
        "python": f"{platform.python_implementation()} {platform.python_version()} of {sys.base_prefix}",
        "measured": "processor time of one thread for what both sides say of trades, one submission each:"
        " decoded and validated, given to the contract, what it said and changed digested, its records"
        " written to the store and committed in batches as a replica does. A fund match: both sides' figures"
        " of one fund, of a trade that is agreed by it. Open funds lie in blocks of all sizes, of many"
        " relationships, trade dates and securities, among them very many equal blocks of one relationship",
        "not_measured": "waiting for the disk; sealing, the archive and attestations (`yakujo bench ledger`);"
        " answers to clients (`yakujo bench`)",
        "processors": os.cpu_count() or 1,
    }
