"""Benchmark of the ledger: each round measures all block sizes, with Yakujo and with plain NATS.

The order of the two alternates each round, so that a varying machine load affects both.
"""

import secrets
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import chain, cycle, islice
from pathlib import Path
from statistics import mean, median

from node.consortium.encryption.cipher import SUITE
from node.core.base.output_model import OutputModel
from node.core.ledger.entry import ENTRY_ID_BYTES, SealedEntry, encode_entry
from node.trials.bench import pure
from node.trials.bench.blocks import BenchOutbox, run_publisher
from node.trials.bench.options import BenchOptions
from node.trials.bench.plain_nats import BaselineStream, open_baseline_stream
from node.trials.bench.pure import PARTS
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.rounds import PartFigures, divide, percentile_99, summarize, summarize_part, take_turns
from node.trials.bench.scene import FUNDS, Messages, make_scene
from node.trials.bench.servers import ledger_and_store, servers
from node.trials.progress import RunProgress

BLOCKS = {1: 60, 10: 30, 100: 20, 1_000: 6}  # blocks per round, by entry count
SHORT_FROM = 1_000  # entries per block from which full-size ones no longer fit
SHORT_BOX_BYTES = 840
_NAMES = {
    **PARTS,
    "seal_and_open": "encrypt and decrypt together",
    "seal_sign_verify_open": "encrypt, sign, verify and decrypt together",
    "attest_and_check": "attest and verify together",
}


class BlockFigures(OutputModel):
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


class LedgerReport(Report):
    """The ledger benchmark's report.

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

    def sections(self) -> Iterator[Section]:
        """Yield the figures by block size and by processing step."""
        rates = BenchTable("Entries a second", "entries in a block", "ledger", "plain NATS", "ratio", "range")
        times = BenchTable(
            "Latency of a ledger block", "entries", "bytes each", "blocks", "median, ms", "p99, ms"
        )
        for size in self.sizes:
            both = size.ledger_entries_per_second, size.plain_nats_entries_per_second
            extremes = size.lowest_ledger_to_plain_nats_ratio, size.highest_ledger_to_plain_nats_ratio
            rates.add(size.entries_per_block, *both, size.ledger_to_plain_nats_ratio, extremes)
            latency = size.block_p50_milliseconds, size.block_p99_milliseconds
            times.add(size.entries_per_block, size.bytes_per_entry, size.blocks, *latency)
        parts = BenchTable(
            f"Processor time for a ledger entry, in batches of {self.batch}", "step", "µs", "range"
        )
        for name, part in self.parts.items():
            parts.add(
                _NAMES[name], part.median_microseconds, (part.lowest_microseconds, part.highest_microseconds)
            )
        yield from (rates, times, parts)


@dataclass(slots=True)
class BlockSizeSamples:
    """The ledger benchmark's samples for one block size. rates, plain: entries per second, by round."""

    entries: int
    pool: Sequence[bytes]
    seconds: list[float] = field(default_factory=list)
    rates: list[float] = field(default_factory=list)
    plain: list[float] = field(default_factory=list)

    async def measure_yakujo(self, blocks: BenchOutbox, count: int) -> None:
        """Time the publishing and archiving of `count` blocks."""
        entries = cycle(self.pool)
        made = [tuple(islice(entries, self.entries)) for _ in range(count)]
        took = await blocks.time_blocks(made)
        self.seconds += took
        self.rates.append(self.entries * count / sum(took))

    async def measure_plain_nats(self, stream: BaselineStream, count: int) -> None:
        """Time the publishing of the entries of `count` blocks as plain NATS messages."""
        bodies = list(islice(cycle(self.pool), self.entries * count))
        self.plain.append(await stream.publish(bodies, self.entries))

    def figures(self) -> Figures:
        """Summarize all rounds as the fields of BlockFigures."""
        return {
            "entries_per_block": self.entries,
            "bytes_per_entry": round(mean(map(len, self.pool))),
            "blocks": len(self.seconds),
            "ledger_entries_per_second": median(self.rates),
            "block_p50_milliseconds": 1e3 * median(self.seconds),
            "block_p99_milliseconds": 1e3 * percentile_99(self.seconds),
            "plain_nats_entries_per_second": median(self.plain),
            **summarize(divide(self.rates, self.plain), "ledger_to_plain_nats_ratio"),
        }


async def measure_ledger(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Run the ledger benchmark."""
    members = options.members or 3
    scene, cluster = make_scene(folder, members), "one nats-server" if members == 1 else "three nats-servers"
    sample = pure.build_sealing_sample(scene, list(chain(*Messages().pairs(pure.BATCH // 2))))
    sizes = _sizes(sample)
    progress.step(f"starting {cluster}")
    async with (
        servers(folder, members) as server,
        ledger_and_store(folder, server, members) as (ledger, store),
        run_publisher(scene, folder, store, ledger) as blocks,
        open_baseline_stream(server, members) as stream,
    ):
        for measure in _measurements(_sizes(sample), blocks, stream, quick=True):  # to warm up; not counted
            await measure()
        measurements = _measurements(sizes, blocks, stream, quick=options.quick)
        for measure in take_turns(measurements, options.rounds, progress):
            await measure()
    rounds = [pure.time_parts(sample) for _ in range(options.rounds)]
    return {
        "measured": f"ledger blocks with {cluster} on this machine, syncing every write. One at a time, each"
        " block is filled, signed, stored, published, acknowledged, read back, verified, added to the Merkle"
        f" tree and archived with an fsync. Entries are encrypted {FUNDS}-fund messages, or shorter random"
        " ones in the largest blocks. Plain NATS only publishes the same entries on the same servers, one"
        " message each, with as many in flight as the block has entries",
        "not_measured": "encryption and decryption are not in the rates;"
        " see the processor time for a ledger entry",
        "members": members,
        "batch": pure.BATCH,
        "sizes": [size.figures() for size in sizes],
        "parts": {
            name: summarize_part(sum(one[part] for part in pure.SUMS.get(name, (name,))) for one in rounds)
            for name in _NAMES
        },
    }


def _sizes(of: pure.SealingSample) -> list[BlockSizeSamples]:
    entries = of.entries()
    id_, box = secrets.token_bytes(ENTRY_ID_BYTES), secrets.token_bytes(SHORT_BOX_BYTES)
    short = [encode_entry(SealedEntry(SUITE, of.secret.key_id, id_, box))]
    return [BlockSizeSamples(count, short if count >= SHORT_FROM else entries) for count in BLOCKS]


def _measurements(
    sizes: list[BlockSizeSamples], blocks: BenchOutbox, stream: BaselineStream, *, quick: bool
) -> Iterator[Callable[[], Awaitable[None]]]:
    for size in sizes:
        count = 1 if quick else BLOCKS[size.entries]
        yield partial(size.measure_yakujo, blocks, count)
        yield partial(size.measure_plain_nats, stream, count)
