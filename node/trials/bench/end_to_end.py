"""The whole-node benchmark: measures the node, then the baselines, then the node with its steps timed.

The baselines run in the middle, so that a varying machine load affects both.
"""

import time
from collections.abc import Iterator, Sequence
from itertools import chain
from pathlib import Path
from statistics import mean, median
from typing import Final

from adapters.link import Arrival
from node.consortium.nats.server import EmbeddedServer
from node.core.base.output_model import OutputModel
from node.core.ledger.block import parse_archived_block
from node.core.ledger.entry import EntryKind, SealedEntry, decode_entry
from node.core.store.connections import connect, make_durable
from node.core.store.store import Store, fetch_all
from node.trials.bench import plain_quickfix, pure
from node.trials.bench.comparison import ProcessFigures, process_figures, process_table
from node.trials.bench.one_node import NODE, BatchTiming, time_batch
from node.trials.bench.options import BenchOptions
from node.trials.bench.pipeline import BenchLink, pass_through, running
from node.trials.bench.plain_nats import open_baseline_stream
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.scene import SP, BenchNetwork, Messages, build_clients, make_scene
from node.trials.bench.servers import ledger_and_store, servers
from node.trials.bench.steps import STEPS, StepProfiler, profile_steps
from node.trials.progress import RunProgress

SAMPLE_MESSAGES = 300
RUNS_SECONDS_MAX = 20.0  # on a slow machine fewer runs are made
BASELINES: Final = {
    "plain_nats_one_by_one": "NATS publishes them one by one",
    "plain_nats_in_blocks": "NATS publishes them in ledger blocks",
    "plain_sqlite_one_by_one": "SQLite commits them one by one",
    "plain_sqlite_in_groups": "SQLite commits them in groups",
    "plain_quickfix_parse": "QuickFIX parses them",
}


class EndToEndFigures(OutputModel):
    """A node's throughput from raw FIX to native result. spread: fastest less slowest run, of the median."""

    end_to_end_messages_per_second: float
    end_to_end_slowest_messages_per_second: float
    end_to_end_fastest_messages_per_second: float
    end_to_end_spread_percent: float
    end_to_end_processor_microseconds: float
    end_to_end_messages_per_block: float
    end_to_end_entries_per_block: float


class StepShares(OutputModel):
    """Each processing step's share of a message's CPU time, and that time."""

    share_of_raw_store_percent: float
    share_of_decode_percent: float
    share_of_mapping_percent: float
    share_of_canonical_bytes_percent: float
    share_of_outbox_percent: float
    share_of_seal_percent: float
    share_of_block_sign_percent: float
    share_of_block_verify_percent: float
    share_of_archive_percent: float
    share_of_tree_percent: float
    share_of_state_digest_percent: float
    share_of_open_percent: float
    share_of_validate_percent: float
    share_of_contract_percent: float
    share_of_state_store_percent: float
    share_of_attest_percent: float
    share_of_compare_percent: float
    share_of_release_percent: float
    share_of_rendering_percent: float
    share_of_delivery_percent: float
    share_of_checkpoint_percent: float
    share_of_commit_percent: float
    share_of_other_percent: float
    timed_processor_microseconds: float
    publish_and_read_back_milliseconds: float
    publish_and_read_back_of_time_percent: float


class BaselineFigures(OutputModel):
    """The speeds of plain quickfix, NATS and SQLite, and of isolated steps, measured in the same run."""

    plain_quickfix_parse_messages_per_second: float
    plain_quickfix_parse_microseconds: float
    fix_to_canonical_microseconds: float
    seal_sign_verify_open_microseconds: float
    plain_nats_one_by_one_messages_per_second: float
    plain_nats_in_blocks_messages_per_second: float
    plain_sqlite_one_by_one_messages_per_second: float
    plain_sqlite_in_groups_messages_per_second: float


class BaselineRatios(OutputModel):
    """Yakujo's figures as ratios to the plain quickfix, NATS and SQLite baselines."""

    fix_to_canonical_to_plain_quickfix_ratio: float
    end_to_end_to_plain_quickfix_ratio: float
    end_to_end_to_plain_nats_one_by_one_ratio: float
    end_to_end_to_plain_nats_in_blocks_ratio: float
    end_to_end_to_plain_sqlite_one_by_one_ratio: float
    end_to_end_to_plain_sqlite_in_groups_ratio: float


class BenchReport(BaselineRatios, BaselineFigures, StepShares, EndToEndFigures, Report):
    """The whole-node benchmark's report."""

    measured: str
    not_measured: str
    processes: tuple[ProcessFigures, ...]
    members: int
    runs: int
    messages_per_run: int
    funds_per_message: int
    bytes_per_message: int
    bytes_per_entry: int

    def sections(self) -> Iterator[Section]:
        """Yield the throughput, the CPU time by process and by step, and the baselines."""
        table = BenchTable(
            f"Rounds of {self.messages_per_run:,} messages; funds in each: {self.funds_per_message}"
        )
        rates = self.end_to_end_slowest_messages_per_second, self.end_to_end_fastest_messages_per_second
        table.add("messages a second", self.end_to_end_messages_per_second)
        table.add("slowest to fastest round", rates)
        table.add("spread, %", self.end_to_end_spread_percent)
        table.add("messages in a ledger block, mean", self.end_to_end_messages_per_block)
        table.add("entries in a ledger block, mean", self.end_to_end_entries_per_block)
        table.add(
            "publishing a ledger block and reading it back, ms", self.publish_and_read_back_milliseconds
        )
        table.add("time with a ledger block in flight, %", self.publish_and_read_back_of_time_percent)
        yield table
        yield process_table("Processor time for a message", self.processes)
        table = BenchTable("Processor time by step, measured in an extra round", "step", "%", "µs")
        for step, label in STEPS.items():
            share = getattr(self, f"share_of_{step}_percent")
            table.add(label, f"{share:.1f}", share / 100 * self.timed_processor_microseconds)
        yield table
        table = BenchTable("Baselines: the same messages without Yakujo", "", "messages/s", "node / baseline")
        for name, label in BASELINES.items():
            table.add(label, getattr(self, f"{name}_messages_per_second"), getattr(self, _ratio_field(name)))
        yield table
        table = BenchTable("Processor time for a message in isolated steps")
        table.add("QuickFIX parses it, µs", self.plain_quickfix_parse_microseconds)
        table.add("Yakujo parses and maps it, µs", self.fix_to_canonical_microseconds)
        table.add("Yakujo / QuickFIX", self.fix_to_canonical_to_plain_quickfix_ratio)
        table.add(
            "Yakujo encrypts, signs, verifies, decrypts it, µs", self.seal_sign_verify_open_microseconds
        )
        yield table


async def measure_node(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Run the whole-node benchmark."""
    members, steps, rounds = options.members or 1, StepProfiler(), list[BatchTiming]()
    scene, messages = make_scene(folder, members, options.funds), Messages(options.funds)
    progress.step("starting a node")
    async with (
        servers(folder, members) as server,
        ledger_and_store(folder, server, members) as (ledger, store),
    ):

        async def run(link: BenchLink, count: int) -> BatchTiming:
            pairs = list(messages.pairs(count // 2))
            return await time_batch(pass_through(link, store, pairs), 2 * len(pairs))

        async with running(scene, folder, store, ledger) as link:
            await run(link, options.warm_up_messages)
            for _ in progress.count("round", options.rounds):
                rounds.append(await run(link, options.round_messages))
                if sum(one.seconds for one in rounds) >= RUNS_SECONDS_MAX:
                    break
        progress.step("measuring the baselines")
        sample = messages.pairs((options.round_messages if options.quick else SAMPLE_MESSAGES) // 2)
        baselines = await _measure_baselines(folder, members, scene, server, store, list(chain(*sample)))
        progress.step("timing each step of a message")
        async with running(scene, folder, store, ledger) as link:
            with profile_steps(steps):
                profiled = await run(link, options.round_messages)
    network = "one member" if members == 1 else f"{members} members on this machine"
    return {
        "measured": f"a node that acts for both firms in a network of {network}, from raw FIX to native"
        " result. Each message is stored with an fsync, parsed, encrypted, ordered by a nats-server that"
        " syncs every write, read back, verified, decrypted and matched."
        " The result is attested in another ledger"
        " block, read back and released, and all answers are marked as delivered",
        "not_measured": "the clients' connections, since messages and answers stay in this process",
        "members": members,
        "runs": len(rounds),
        **baselines,
        **_throughput(rounds, baselines),
        **_shares(profiled, steps),
    }


async def _measure_baselines(
    folder: Path,
    members: int,
    scene: BenchNetwork,
    server: EmbeddedServer,
    store: Store,
    sample: list[Arrival],
) -> Figures:
    blocks = await store.write(lambda c: [row[0] for row in fetch_all(c, "SELECT block FROM archive")])
    entries = [parse_archived_block(raw).entries for raw in blocks]
    sealed = [entry for entry in chain.from_iterable(entries) if _is_submission(entry)]
    per_block = len(sealed) / len(blocks)
    single, rows = sealed[: len(sample)], [arrival.raw for arrival in sample]
    clients, path = build_clients(scene), folder / SP / "plain.db"
    plain, ours = plain_quickfix.quickfix_seconds(sample), pure.time_parsing(clients, sample)
    parts = pure.time_parts(pure.build_sealing_sample(scene, sample[: pure.BATCH]), pure.SEAL_TO_OPEN)
    async with open_baseline_stream(server, members) as stream:
        in_blocks = await stream.publish(blocks, 1)
        one_by_one = await stream.publish(single, 1)
    in_groups = _sqlite_rows_per_second(path, rows, max(1, round(per_block)))
    return {
        "end_to_end_messages_per_block": per_block,
        "end_to_end_entries_per_block": mean(map(len, entries)),
        "bytes_per_message": round(mean(map(len, rows))),
        "bytes_per_entry": round(mean(map(len, single))),
        "plain_quickfix_parse_messages_per_second": 1 / plain,
        "plain_quickfix_parse_microseconds": 1e6 * plain,
        "fix_to_canonical_microseconds": 1e6 * ours,
        "fix_to_canonical_to_plain_quickfix_ratio": ours / plain,
        "seal_sign_verify_open_microseconds": 1e6 * sum(parts.values()),
        "plain_nats_one_by_one_messages_per_second": one_by_one,
        "plain_nats_in_blocks_messages_per_second": in_blocks * per_block,
        "plain_sqlite_one_by_one_messages_per_second": _sqlite_rows_per_second(path, rows, 1),
        "plain_sqlite_in_groups_messages_per_second": in_groups,
    }


def _is_submission(raw: bytes) -> bool:
    entry = decode_entry(raw)
    return isinstance(entry, SealedEntry) and entry.kind is EntryKind.SEALED


def _sqlite_rows_per_second(path: Path, rows: Sequence[bytes], per_commit: int) -> float:
    """Measure plain SQLite inserts per second with the store's settings, `per_commit` rows per commit."""
    connection = connect(path, "rwc")
    connection.execute("PRAGMA journal_mode = WAL")
    make_durable(connection)
    connection.execute("CREATE TABLE IF NOT EXISTS plain (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL)")
    began = time.perf_counter()
    for first in range(0, len(rows), per_commit):
        connection.execute("BEGIN IMMEDIATE")
        for row in rows[first : first + per_commit]:
            connection.execute("INSERT INTO plain (bytes) VALUES (?)", (row,))
        connection.execute("COMMIT")
    took = time.perf_counter() - began
    connection.close()
    return len(rows) / took


def _throughput(rounds: list[BatchTiming], baselines: Figures) -> Figures:
    rates = [one.rate for one in rounds]
    rate = median(rates)
    processes = process_figures(rounds, baselines["plain_quickfix_parse_microseconds"] / 1e6)
    return {
        "end_to_end_messages_per_second": rate,
        "end_to_end_slowest_messages_per_second": min(rates),
        "end_to_end_fastest_messages_per_second": max(rates),
        "end_to_end_spread_percent": 100 * (max(rates) - min(rates)) / rate,
        "end_to_end_processor_microseconds": 1e6 * median(one.processor[NODE] for one in rounds),
        "processes": [one for one in processes if one.processor_microseconds > 0],
        **{_ratio_field(name): rate / baselines[f"{name}_messages_per_second"] for name in BASELINES},
    }


def _ratio_field(baseline: str) -> str:
    return f"end_to_end_to_{baseline.removesuffix('_parse')}_ratio"


def _shares(run: BatchTiming, steps: StepProfiler) -> Figures:
    totals = steps.totals()
    totals["other"] = max(0.0, run.processor[NODE] * run.messages - sum(totals.values()))
    whole = sum(totals.values())
    shares = {f"share_of_{step}_percent": 100 * totals.get(step, 0.0) / whole for step in STEPS}
    waits = steps.waits
    return {
        **shares,
        "timed_processor_microseconds": 1e6 * run.processor[NODE],
        "publish_and_read_back_milliseconds": 1e3 * mean(waits),
        "publish_and_read_back_of_time_percent": 100 * sum(waits) / run.seconds,
    }
