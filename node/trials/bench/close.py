"""Benchmark the close: a burst of mixed trades, and their custodians' answers, on the store of a week."""

import asyncio
import time
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack, suppress
from pathlib import Path
from typing import Final

import psutil

from node.core.base.output_model import OutputModel
from node.trials.bench.close_network import FUNDS_MAX, MATCHED, CloseNetwork
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.store_filler import TRADES_PER_DAY, copy_settled_trade
from node.trials.demo.program import current_program, find_program
from node.trials.progress import RunProgress

MIX: Final = (1,) * 50 + (2,) * 25 + (3,) * 14 + (10,) * 10 + (FUNDS_MAX,)  # the funds of 100 trades
OLDER, OLDER_QUICK, OLDER_FUNDS = 5 * TRADES_PER_DAY, 10, 3
_ROWS: Final = {
    "burst_seconds": "until all is acknowledged, s",
    "processor_milliseconds": "processor time for a trade, ms",
    "burst_milliseconds": "  instructed and acknowledged",
    "matched_milliseconds": "  reported as matched",
    "settled_milliseconds": "  confirmed as settled",
    "writer_percent": "the writer's share, %",
    "memory_megabytes": "memory at the end, MB",
}


class CloseCost(OutputModel):
    """One release's figures. Milliseconds are those of all the node's processes, for one trade."""

    release: str
    burst_seconds: float
    processor_milliseconds: float
    burst_milliseconds: float
    matched_milliseconds: float
    settled_milliseconds: float
    writer_percent: float
    memory_megabytes: float


class CloseReport(Report):
    """The report of a close. older: the trades that the store had before. costs: this release's first."""

    measured: str
    not_measured: str
    trades: int
    instructions: int
    older: int
    processors: int
    load_average: tuple[float, float]
    costs: tuple[CloseCost, ...]

    def sections(self) -> Iterator[Section]:
        """Yield the table of costs."""
        own, *others = map(dict, self.costs)
        title = f"Trades: {self.trades:,}. Instructions: {self.instructions:,}. Older trades: {self.older:,}"
        table = BenchTable(title, "", "this release", *("the other", "ratio") * len(others))
        for name, label in _ROWS.items():
            table.add(
                label, own[name], *(cell for one in others for cell in (one[name], own[name] / one[name]))
            )
        yield table


async def measure_close(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Measure one close, each stage in turns with the release of `--beside`. Raises DemoError."""
    programs = {"this release": current_program()}
    if options.beside is not None:
        programs[str(options.beside)] = find_program(options.beside)
    older = options.older if options.older is not None else OLDER_QUICK if options.quick else OLDER
    sizes = [MIX[37 * number % len(MIX)] for number in range(options.round_messages // 2)]  # 37 shuffles them
    networks, costs = dict[str, CloseNetwork](), defaultdict[str, dict[str, float]](dict)
    async with AsyncExitStack() as stack:
        for name, program in programs.items():
            progress.step(f"starting a network and filling its store: {name}")
            networks[name] = network = CloseNetwork(program, folder / str(len(networks)), options.processes)
            await network.start(stack)
            for stage in ("burst", "matched", "settled"):
                await _run_stage(network, stage, [OLDER_FUNDS])
            await asyncio.to_thread(copy_settled_trade, network.provider.store, older)
        totals = {name: Counter[str]() for name in networks}
        for stage in ("burst", "matched", "settled"):
            for name, network in networks.items():
                progress.step(f"{stage}: {name}")
                before, began = _read_usage(network), time.perf_counter()
                await _run_stage(network, stage, sizes)
                costs[name].setdefault("burst_seconds", time.perf_counter() - began)
                await network.wait_for_index()
                totals[name] += (used := (after := _read_usage(network)) - before)
                costs[name] |= {
                    f"{stage}_milliseconds": used["all"] / len(sizes),
                    "processor_milliseconds": totals[name]["all"] / len(sizes),
                    "writer_percent": 100 * totals[name]["writer"] / totals[name]["all"],
                    "memory_megabytes": after["memory"] / 1e6,
                }
    return {
        "measured": "a burst from a broker and three asset managers over FIX, with copies, instructions and"
        " the trade index. Four custodians accept, match and settle each instruction."
        " Every net amount is checked",
        "not_measured": "the clients' systems, users of the page, other members, a mirror, archiving",
        "trades": len(sizes),
        "instructions": 2 * sum(sizes),
        "older": older,
        "costs": [{"release": name, **one} for name, one in costs.items()],
    }


async def _run_stage(network: CloseNetwork, stage: str, sizes: Sequence[int]) -> None:
    await (
        network.burst(sizes) if stage == "burst" else network.report(MATCHED if stage == "matched" else None)
    )


def _read_usage(network: CloseNetwork) -> Counter[str]:
    """Return the processor milliseconds of the "writer" and of "all" processes, and their "memory"."""
    writer = psutil.Process(network.provider.pid)
    usage = Counter(writer=round(1e3 * sum(writer.cpu_times()[:2])))
    for process in (writer, *writer.children(recursive=True)):
        with suppress(psutil.NoSuchProcess):  # its time then counts among its parent's
            usage.update(all=round(1e3 * sum(process.cpu_times()[:4])), memory=process.memory_info().rss)
    return usage
