"""Options, report and printing of the ledger benchmark. Field names end in their unit."""

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Literal

from pydantic import Field
from rich.console import Console
from rich.table import Table

from node.trials.bench.pure import PARTS
from node.trials.bench.report import BenchFigures, build_table, format_figure

TO_PLAIN_RATIO_MIN = 0.6  # at HELD_AT entries in a block
HELD_AT = 100
SEAL_AND_OPEN_MICROSECONDS_MAX = 60.0
_NAMES = {
    **PARTS,
    "seal_and_open": "seal and open together",
    "seal_sign_verify_open": "seal, sign, verify and open together",
    "attest_and_check": "attestation made and checked together",
}
_LIMITS = {"seal_and_open": SEAL_AND_OPEN_MICROSECONDS_MAX}


class LedgerOptions(BenchFigures):
    """Options of the ledger benchmark.

    rounds: each measures all sizes, with Yakujo and plain NATS. members: local servers in the cluster.
    folder: for temporary files, and so the disk measured; None for the system's. quick: a smoke test.
    """

    rounds: Annotated[int, Field(ge=1, le=100)] = 5
    members: Literal[1, 3] = 3
    folder: Path | None = None
    quick: bool = False


class BlockFigures(BenchFigures):
    """The ledger's throughput and latency for one block size, against plain NATS with as many in flight.

    Rates and ratio: median, lowest and highest round. p50, p99: over all blocks. bytes_per_entry: the mean.
    """

    entries_per_block: int
    bytes_per_entry: int
    blocks: int
    ledger_entries_per_second: float
    block_p50_milliseconds: float
    block_p99_milliseconds: float
    plain_nats_entries_per_second: float
    ledger_to_plain_nats_ratio: float
    lowest_ledger_to_plain_nats_ratio: float
    highest_ledger_to_plain_nats_ratio: float


class PartFigures(BenchFigures):
    """The CPU time of one processing step per entry: median, lowest and highest of the rounds."""

    median_microseconds: float
    lowest_microseconds: float
    highest_microseconds: float


class LedgerReport(BenchFigures):
    """The ledger benchmark's report. load_average: the one-minute load before and after.

    parts: by the names in node.trials.bench.pure.PARTS and SUMS. batch: the entries that share the cost of a
    block or an attestation.
    """

    measured: str
    not_measured: str
    members: int
    rounds: int
    processors: int
    load_average: tuple[float, float]
    sizes: tuple[BlockFigures, ...]
    batch: int
    parts: Mapping[str, PartFigures]
    seconds: float


def print_ledger_report(report: LedgerReport, console: Console) -> None:
    """Print the ledger benchmark's figures by block size and by processing step."""
    console.print(f"Measured: {report.measured}.\nNot measured: {report.not_measured}.\n", soft_wrap=True)
    console.print(_sizes(report))
    console.print(_parts(report))
    before, after = report.load_average
    load = f"load of the machine {before} before and {after} after, {report.processors} processors"
    console.print(f"{report.seconds:.0f} seconds in all; {load}", soft_wrap=True)


def _sizes(report: LedgerReport) -> Table:
    columns = ("bytes each", "blocks", "entries/s", "p50, ms", "p99, ms", "plain nats, entries/s", "ratio")
    title = f"Blocks, beside plain nats: {report.rounds} rounds"
    found = build_table(title, "entries in a block", *columns, "lowest, highest", "to hold")
    for size in report.sizes:
        lowest, highest = size.lowest_ledger_to_plain_nats_ratio, size.highest_ledger_to_plain_nats_ratio
        found.add_row(
            f"{size.entries_per_block:,}",
            f"{size.bytes_per_entry:,}",
            str(size.blocks),
            format_figure(size.ledger_entries_per_second),
            format_figure(size.block_p50_milliseconds),
            format_figure(size.block_p99_milliseconds),
            format_figure(size.plain_nats_entries_per_second),
            _percent(size.ledger_to_plain_nats_ratio),
            f"{_percent(lowest)}, {_percent(highest)}",
            _held(size),
        )
    return found


def _held(size: BlockFigures) -> str:
    return f"at least {_percent(TO_PLAIN_RATIO_MIN)}" if size.entries_per_block == HELD_AT else ""


def _percent(ratio: float) -> str:
    return f"{100 * ratio:.0f} %"


def _parts(report: LedgerReport) -> Table:
    title = f"Processor time of an entry, in batches of {report.batch}"
    found = build_table(title, "", "median, µs", "lowest, highest", "to hold")
    for name, part in report.parts.items():
        spread = f"{format_figure(part.lowest_microseconds)}, {format_figure(part.highest_microseconds)}"
        limit = f"at most {format_figure(_LIMITS[name])}" if name in _LIMITS else ""
        found.add_row(_NAMES[name], format_figure(part.median_microseconds), spread, limit)
    return found
