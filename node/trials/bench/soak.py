"""The soak test: whether three nodes' memory, open files and latency stay flat under an hour's load.

The demo's firms trade, plus one that uses the API, so that every kind of client takes part.
"""

import asyncio
import csv
from collections.abc import AsyncIterator, Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

from node.trials.bench.soak_report import (
    WINDOW_SHARE,
    SoakOptions,
    compare_windows,
    flatten_sample,
    format_sample,
    progress_heading,
)
from node.trials.bench.soak_samples import SoakSample, SoakSampler
from node.trials.demo import cancel_on_signals
from node.trials.demo.market import ALL_EXTRA_MANAGERS, build_network_plan
from node.trials.demo.provider_setup import prepare_providers
from node.trials.demo.runner import Demo
from node.trials.demo.scenario import Scenario
from node.trials.demo.scenario_builder import generate_blocks

WARM_UP_TRADES: Final = 800
"""The trades before measuring starts, while the nodes' store caches fill, up to 64 MiB each."""
WARM_UP_PER_SECOND: Final = 2.0
WORK_EVERY_SECONDS: Final = 2.0
SAMPLE_SECONDS: Final = 60.0
SAMPLES_MIN: Final = 12  # of a short soak
QUICK_MINUTES: Final = 0.2
QUICK_TRADES: Final = 10

MEASURED: Final = (
    "three nodes on this machine, each with its nats-server, FIX engine and store; clients on FIX, MQTT and"
    " the API, and with files of CSV, fixed width, ISO 20022 and SWIFT MT"
)
Progress = Callable[[str], None]


async def measure_soak(folder: Path, options: SoakOptions, progress: Callable[[str], None]) -> dict[str, Any]:
    """Run the soak test, and return its report's fields except the total duration."""
    cancel_on_signals()
    minutes, warm_up = options.minutes, WARM_UP_TRADES
    if options.quick:
        minutes, warm_up = QUICK_MINUTES, QUICK_TRADES
    progress("starting three nodes and their clients")
    prepared = partial(
        prepare_providers, planned=build_network_plan(ALL_EXTRA_MANAGERS), also=ALL_EXTRA_MANAGERS
    )
    async with Demo(Scenario(()), folder, prepared, guests=ALL_EXTRA_MANAGERS) as demo:
        trading = SteadyLoad(demo, options)
        async with asyncio.TaskGroup() as group:
            load = group.create_task(trading.run(warm_up), name="trading")
            progress(f"warm-up: {warm_up} trades, {WARM_UP_PER_SECOND:g} a second")
            await trading.is_warm.wait()
            samples = [sample async for sample in _samples(trading, minutes, options.table, progress)]
            trading.is_over = True
            await load
        progress("waiting for the last answers")
        await demo.wait_until_idle()
        deviations = await asyncio.to_thread(demo.deviations)
    found = tuple(compare_windows(samples))
    return {
        "measured": f"{MEASURED}; {options.trades_per_second:g} trades a second for {minutes:g}"
        f" minutes, after {warm_up} trades to warm up",
        "trades": demo.trades,
        "window_minutes": round(minutes / WINDOW_SHARE, 2),
        "compared": found,
        "deviations": deviations,
        "is_alike": all(one.is_alike for one in found),
        "samples": samples,
    }


class SteadyLoad:
    """A load generator that starts trades at a steady rate, without waiting for earlier answers."""

    def __init__(self, demo: Demo, options: SoakOptions) -> None:
        self.demo = demo
        self.is_warm = asyncio.Event()
        self.is_over = False
        self._options = options
        self._blocks = generate_blocks(options.seed, ALL_EXTRA_MANAGERS)

    async def run(self, warm_up: int) -> None:
        """Send trades until `is_over`, resuming after any earlier run; the first `warm_up` go faster."""
        loop = asyncio.get_running_loop()
        due = loop.time()
        async with asyncio.TaskGroup() as group:
            for block in self._blocks:
                if block.number == warm_up + 1:
                    await self.demo.wait_until_idle()  # a busy machine may have fallen behind
                    self.is_warm.set()
                    due = loop.time()
                due += 1 / (self._options.trades_per_second if self.is_warm.is_set() else WARM_UP_PER_SECOND)
                self.demo.expect(block)
                group.create_task(self.demo.trade(block), name=f"block {block.number}")
                await asyncio.sleep(due - loop.time())
                if self.is_over:
                    return


async def _samples(
    trading: SteadyLoad, minutes: float, file: Path | None, progress: Progress
) -> AsyncIterator[SoakSample]:
    """Yield a sample every minute, or more often in a short run."""
    demo, loop = trading.demo, asyncio.get_running_loop()
    sampler = SoakSampler(tuple(demo.providers.values()))
    await asyncio.to_thread(sampler.sample, 0)  # reset the baseline
    for text in progress_heading():
        progress(text)
    seconds = min(SAMPLE_SECONDS, 60 * minutes / SAMPLES_MIN)
    began, before = loop.time(), demo.trades
    names: tuple[str, ...] = ()
    for number in range(1, round(60 * minutes / seconds) + 1):
        while (left := began + number * seconds - loop.time()) > 0:
            sampler.calibrate()
            await asyncio.sleep(min(left, WORK_EVERY_SECONDS))
        demo.collect_answers()
        sample = await asyncio.to_thread(sampler.sample, demo.trades - before)
        before = demo.trades
        progress(format_sample(sample))
        row = dict(flatten_sample(sample))
        names = names or tuple(row)
        if file is not None:
            _keep(file, names, row, is_first=number == 1)
        yield sample


def _keep(file: Path, names: tuple[str, ...], row: dict[str, object], *, is_first: bool) -> None:
    """Append a sample to the CSV table, so that an interrupted soak test keeps its results."""
    with file.open("w" if is_first else "a", newline="", encoding="utf-8") as opened:
        writer = csv.DictWriter(opened, names, extrasaction="ignore")
        if is_first:
            writer.writeheader()
        writer.writerow(row)
