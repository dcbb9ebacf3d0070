"""Benchmark a block that is confirmed and affirmed fund by fund, against one with a tenth of its funds."""

from collections.abc import Iterator
from contextlib import AsyncExitStack
from pathlib import Path
from statistics import median
from typing import Final

from node.core.base.output_model import OutputModel
from node.trials.bench.fund_by_fund_network import FundByFundNetwork
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.whole_path import read_processor_time
from node.trials.demo.program import current_program, find_program
from node.trials.progress import RunProgress

SIZE_RATIO: Final = 10
QUICK_FUNDS, WARM_UP_FUNDS = 10, 3


class BlockCost(OutputModel):
    """One release's processor time for a small and a large block, in all of the node's processes."""

    release: str
    small_seconds: float
    large_seconds: float
    ratio: float


class FundByFundReport(Report):
    """The report on blocks that come fund by fund. costs: this release's first."""

    measured: str
    not_measured: str
    small_funds: int
    large_funds: int
    runs: int
    processors: int
    load_average: tuple[float, float]
    costs: tuple[BlockCost, ...]

    def sections(self) -> Iterator[Section]:
        """Yield the table of costs."""
        headings = ("this release", "the other")[: len(self.costs)]
        table = BenchTable("Processor time for one block", "", *headings)
        table.add(f"funds: {self.small_funds:,}, s", *(one.small_seconds for one in self.costs))
        table.add(f"funds: {self.large_funds:,}, s", *(one.large_seconds for one in self.costs))
        table.add("ratio", *(one.ratio for one in self.costs))
        yield table


async def measure_fund_by_fund(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Measure both sizes in each round, in turns with the release of `--beside`. Raises DemoError."""
    programs = {"this release": current_program()}
    if options.beside is not None:
        programs[str(options.beside)] = find_program(options.beside)
    large = QUICK_FUNDS if options.quick else options.funds
    sizes, networks = (large // SIZE_RATIO, large), dict[str, FundByFundNetwork]()
    seconds = {(name, funds): list[float]() for funds in sizes for name in programs}
    async with AsyncExitStack() as stack:
        for name, program in programs.items():
            progress.step(f"starting a network: {name}")
            networks[name] = network = FundByFundNetwork(program, folder / str(len(networks)), large)
            await network.start(stack)
            await _measure_block(network, WARM_UP_FUNDS)
        for name, funds in list(seconds) * options.rounds:
            progress.step(f"a block of {funds:,} funds: {name}")
            seconds[name, funds].append(await _measure_block(networks[name], funds))
    medians = {name: [median(seconds[name, funds]) for funds in sizes] for name in programs}
    return {
        "measured": "one allocation, then a confirmation and an affirmation for each fund, over FIX and with"
        " copies, instructions and the trade index. Every net amount is checked",
        "not_measured": "the clients' systems, custodians' answers, users of the page, other members",
        "small_funds": sizes[0],
        "large_funds": sizes[1],
        "costs": [
            {"release": name, "small_seconds": small, "large_seconds": big, "ratio": big / small}
            for name, (small, big) in medians.items()
        ],
    }


async def _measure_block(network: FundByFundNetwork, funds: int) -> float:
    """Return the processor seconds for one block, until it is instructed and indexed."""

    def read_total() -> float:
        return sum(read_processor_time(network, of_page=of_page) for of_page in (False, True)) / 1e3

    began = read_total()
    await network.confirm_block(funds)
    await network.wait_for_index()
    return read_total() - began
