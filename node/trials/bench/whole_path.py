"""Benchmark a trade's whole path: from both firms' FIX sessions to the custodians' files and the index."""

from collections import defaultdict
from collections.abc import Iterator
from contextlib import AsyncExitStack, closing, suppress
from itertools import product
from pathlib import Path
from statistics import median
from typing import Final

import psutil

from node.core.base.output_model import OutputModel
from node.core.store.connections import connect
from node.reporting.inspection.processes import classify_process
from node.reporting.trade_index.file import INDEX_FILE
from node.trials.bench.history import USED_BYTES
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.rounds import take_turns
from node.trials.bench.whole_network import WholePathNetwork
from node.trials.demo.market import BROKER
from node.trials.demo.program import current_program, find_program
from node.trials.progress import RunProgress

FUNDS: Final = (1, 10)
SINGLE_TRADES: Final = 3  # in each round, for the latency
_ROWS: Final = {
    "messages_per_second": "messages a second",
    "processor_milliseconds": "processor time, all members, ms",
    "latency_milliseconds": "latency of a single trade, ms",
    "disk_kilobytes": "disk at the broker's provider, kB",
    "store_kilobytes": "  store",
    "ledger_kilobytes": "  nats-server",
    "fix_kilobytes": "  FIX engine",
    "index_kilobytes": "  trade index",
}


class TradeCost(OutputModel):
    """One release's figures for a trade of two messages. Disk space is a mean over all rounds."""

    release: str
    funds: int
    messages_per_second: float
    processor_milliseconds: float
    latency_milliseconds: float
    disk_kilobytes: float
    store_kilobytes: float
    ledger_kilobytes: float
    fix_kilobytes: float
    index_kilobytes: float


class WholePathReport(Report):
    """The whole-path benchmark's report. costs: for each number of funds, this release's and the other's."""

    measured: str
    not_measured: str
    members: int
    runs: int
    messages_per_run: int
    processors: int
    load_average: tuple[float, float]
    costs: tuple[TradeCost, ...]

    def sections(self) -> Iterator[Section]:
        """Yield a table for each number of funds."""
        for funds in FUNDS:
            own, *others = (dict(one) for one in self.costs if one.funds == funds)
            headings = ("this release", *("the other", "ratio") * len(others))
            table = BenchTable(f"For one trade. Funds: {funds}. Members: {self.members}", "", *headings)
            for name, label in _ROWS.items():
                beside = ((one[name], own[name] / one[name] if one[name] else "") for one in others)
                table.add(label, own[name], *next(beside, ()))
            yield table


async def measure_whole_path(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Measure trades with one and ten funds, in turns with the release of `--beside`. Raises DemoError."""
    members, programs = options.members or 1, {"this release": current_program()}
    if options.beside is not None:
        programs[str(options.beside)] = find_program(options.beside)
    networks: dict[str, WholePathNetwork] = {}
    waits = defaultdict[tuple[int, str], list[float]](list)
    async with AsyncExitStack() as stack:
        for name, program in programs.items():
            progress.step(f"starting a network: {name}")
            networks[name] = network = WholePathNetwork(program, folder / str(len(networks)), members)
            await network.start(stack)
            await network.trade(1 if options.quick else 10, max(FUNDS))  # the warm-up
        costs = {funds: await _measure_bursts(networks, funds, options, progress) for funds in FUNDS}
        for funds, name in take_turns(product(FUNDS, networks), options.rounds, progress):
            waits[funds, name] += [await networks[name].trade(1, funds) for _ in range(SINGLE_TRADES)]
    return {
        "measured": "trades from two FIX sessions through SSIs, ledger and matching to answers, copies, a"
        " trust bank's MT515, two custodians' instructions and the trade index. Every delivered net amount"
        " is checked",
        "not_measured": "the clients' systems and files, custodians' answers, users of the page, archiving",
        "members": members,
        "costs": [
            {"release": name, "funds": funds, "latency_milliseconds": 1e3 * median(seconds)}
            | costs[funds][name]
            for (funds, name), seconds in waits.items()
        ],
    }


async def _measure_bursts(
    networks: dict[str, WholePathNetwork], funds: int, options: BenchOptions, progress: RunProgress
) -> dict[str, dict[str, float]]:
    """Return each release's figures for a trade, apart from the latency.

    The page's process updates the index only every few seconds, so its time is taken over all rounds.
    """
    trades, rounds = options.round_messages // 2, defaultdict[str, list[tuple[float, float]]](list)
    before = {name: await read_totals(network) for name, network in networks.items()}
    for name, network in take_turns(networks.items(), options.rounds, progress):
        began = read_processor_time(network, of_page=False)
        seconds = await network.trade(trades, funds)
        rounds[name].append((seconds, read_processor_time(network, of_page=False) - began))
    costs: dict[str, dict[str, float]] = {}
    for name, network in networks.items():
        after = await read_totals(network)
        costs[name] = {key: (after[key] - before[name][key]) / trades / options.rounds for key in after}
        costs[name]["messages_per_second"] = 2 * trades / median(elapsed for elapsed, _ in rounds[name])
        costs[name]["processor_milliseconds"] += median(used for _, used in rounds[name]) / trades
    return costs


def read_processor_time(network: WholePathNetwork, *, of_page: bool) -> float:
    """Return the milliseconds that all members have used: in the page's process, or in all others."""
    seconds = 0.0
    for provider in network.providers.values():
        provider.check()
        daemon = psutil.Process(provider.pid)
        for process in (daemon, *daemon.children(recursive=True)):
            with suppress(psutil.NoSuchProcess):  # its time then counts among its parent's
                if (classify_process(process.cmdline()) == "page") == of_page:
                    seconds += sum(process.cpu_times()[:4])
    return 1e3 * seconds


async def read_totals(network: WholePathNetwork) -> dict[str, float]:
    """Wait for the index. Return the page's processor time, and the disk space without reused logs."""
    await network.wait_for_index()
    provider, disk = network.providers[BROKER.sp], dict[str, float]()
    for name, path in (("store", provider.store), ("index", provider.data / INDEX_FILE)):
        with closing(connect(path, "ro")) as connection:
            disk[f"{name}_kilobytes"] = connection.execute(USED_BYTES).fetchone()[0] / 1e3
    for name, files in (("ledger", "nats/**/streams/*/msgs/*.blk"), ("fix", "fix/FIX.*")):
        disk[f"{name}_kilobytes"] = sum(file.stat().st_size for file in provider.data.glob(files)) / 1e3
    return disk | {
        "disk_kilobytes": sum(disk.values()),
        "processor_milliseconds": read_processor_time(network, of_page=True),
    }
