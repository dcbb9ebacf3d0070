"""Benchmark of every way in and out of a node, each on a small and a ten times larger input."""

import asyncio
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from node.core.base.logs import LogLevel, configure_logging
from node.core.base.output_model import OutputModel
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.width_network import WidthNetwork
from node.trials.bench.width_ways import WidthDay
from node.trials.progress import RunProgress

FACTOR: Final = 10
_WARM_UP: Final = 2
_IDLE_SECONDS: Final = 5.0
_RESOLUTION_SECONDS: Final = 0.001


class WidthRow(OutputModel):
    """The CPU time of one way in or out. unit_milliseconds: for a unit of the large input.

    growth_ratio: the factor by which the time grows with ten times as many units; 10 is linear.
    """

    name: str
    unit: str
    small_units: int
    large_units: int
    small_milliseconds: float
    large_milliseconds: float
    unit_milliseconds: float
    growth_ratio: float


class WidthReport(Report):
    """The width benchmark's report."""

    measured: str
    not_measured: str
    seed: int
    rows: tuple[WidthRow, ...]
    processors: int
    load_average: tuple[float, float]

    def sections(self) -> Iterator[Section]:
        """Yield the table of all rows."""
        table = BenchTable("Processor time, ms", "way", "small", "large", "units", "a unit", "growth")
        for row in self.rows:
            times, units = (row.small_milliseconds, row.large_milliseconds), f"{row.large_units:,} {row.unit}"
            table.add(row.name, *times, units, row.unit_milliseconds, row.growth_ratio)
        yield table
        yield (
            'Units are those of the large input; "stored" counts all trades of the network. Growth is the'
            " factor for ten times as many units: 10 is linear, and less shows a fixed cost."
        )


class _Timing(NamedTuple):
    name: str
    unit: str
    units: int
    seconds: float


async def measure_width(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Run the width benchmark. A first round, which is not reported, loads modules and templates."""
    sizes = (_WARM_UP + 1,) if options.quick else (options.messages, FACTOR * options.messages)
    progress.step("starting three nodes and their clients")
    configure_logging(level=LogLevel.ERROR)  # the clients warn until their providers have started
    async with WidthNetwork(folder) as network:
        await network.prepare()
        day, rounds = WidthDay(network, options.seed), list[list[_Timing]]()
        for size in (_WARM_UP, *sizes):
            progress.step(f"{size:,} trades in each input")
            rounds.append(await _time_round(day, size, 0 if options.quick else await _measure_idle(network)))
    return {
        "measured": "the processor time of three nodes with all their processes, less their idle use, and of"
        " commands. Each view is the first after new trades, which have one to five funds. Of five trades,"
        " three are agreed, one differs and has an allegement, and one stays alone",
        "not_measured": "the clients, the links for AMQP and to a firm's SFTP server, and settings pages",
        "seed": options.seed,
        "rows": [_compare(small, large) for small, large in zip(*rounds[-2:], strict=True)],
    }


async def _measure_idle(network: WidthNetwork) -> float:
    """Return the share of a core that the nodes use without work."""
    samples = list[float]()
    for _ in range(3):  # the lowest has none of the work that follows a round
        before = network.read_processor_seconds()
        await asyncio.sleep(_IDLE_SECONDS)
        samples.append((network.read_processor_seconds() - before) / _IDLE_SECONDS)
    return min(samples)


async def _time_round(day: WidthDay, size: int, idle: float) -> list[_Timing]:
    timings, network = list[_Timing](), day.network
    for name, unit, work in day.list_rows(size):
        await asyncio.to_thread(network.fill_indexes)  # else a row would pay for the one before
        before, began = network.read_processor_seconds() + day.own_seconds, time.monotonic()
        units = await work()
        used = network.read_processor_seconds() + day.own_seconds - before
        seconds = max(used - idle * (time.monotonic() - began), _RESOLUTION_SECONDS)
        timings.append(_Timing(name, unit, units, seconds))
    return timings


def _compare(small: _Timing, large: _Timing) -> WidthRow:
    return WidthRow(
        name=large.name,
        unit=large.unit,
        small_units=small.units,
        large_units=large.units,
        small_milliseconds=1e3 * small.seconds,
        large_milliseconds=1e3 * large.seconds,
        unit_milliseconds=1e3 * large.seconds / large.units,
        growth_ratio=FACTOR * (large.seconds / large.units) / (small.seconds / small.units),
    )
