"""Options, report and printing of the whole-node benchmark. Field names end in their unit."""

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field
from rich.console import Console
from rich.table import Table

ALL = "all processes"
# A message's processing steps, in order, and what each includes.
STEPS = {
    "raw_store": "raw message stored; waiting ones read from the store",
    "decode": "FIX text to fields, checked",
    "mapping": "fields to canonical messages, validated",
    "canonical_bytes": "names looked up in master data; canonical bytes",
    "outbox": "message and origin written to the store",
    "seal": "sealed for both sides; entry encoded",
    "block_sign": "block filled from the outbox and signed",
    "block_verify": "block's signature and digest checked",
    "archive": "block archived",
    "tree": "entries put into the Merkle tree; its root",
    "state_digest": "digest of what is public beside the entries",
    "open": "entry decoded and opened; its message stored",
    "validate": "message validated again; byte form checked",
    "contract": "pairing, comparison, results",
    "state_store": "contracts' state, references and outcomes written",
    "attest": "decision digested, kept and attested",
    "compare": "attestations checked and compared",
    "release": "results read again and turned into answers",
    "rendering": "answers mapped and written as FIX",
    "delivery": "answers queued, taken and marked as delivered",
    "checkpoint": "checkpoints signed and compared",
    "commit": "transactions: begin, savepoints, commit",
    "other": "event loop, NATS client, threads",
}
FUNDS_MAX = 1_000  # of a message
ROUND_FROM = 100  # larger figures are shown without decimals


class BenchFigures(BaseModel):
    """Base class of the immutable option and report models of all benchmarks."""

    model_config = ConfigDict(frozen=True, extra="forbid")


class BenchOptions(BenchFigures):
    """Options of the whole-node benchmark.

    messages: per run, half of them the broker's. funds: per message. runs: their median is reported. members:
    all local; the first one's node is measured. folder: for temporary files, and so the disk measured; None
    for the system's temporary folder. quick: a smoke test.
    """

    messages: Annotated[int, Field(ge=2, le=100_000)] = 500
    funds: Annotated[int, Field(ge=1, le=FUNDS_MAX)] = 10
    runs: Annotated[int, Field(ge=1, le=100)] = 5
    members: Literal[1, 3] = 1
    folder: Path | None = None
    quick: bool = False


class ProcessFigures(BenchFigures):
    """One process's CPU time per message, also as a multiple of QuickFIX's time to parse it."""

    name: str
    processor_microseconds: float
    to_plain_quickfix_ratio: float


def process_figures(seconds: Mapping[str, float], plain: float) -> tuple[ProcessFigures, ...]:
    """Build the CPU figures of each process and of their total. plain: QuickFIX's seconds per message."""
    return tuple(
        ProcessFigures(name=name, processor_microseconds=1e6 * took, to_plain_quickfix_ratio=took / plain)
        for name, took in {**seconds, ALL: sum(seconds.values())}.items()
    )


class EndToEndFigures(BenchFigures):
    """A node's throughput from raw FIX to native result. spread: fastest less slowest run, of the median."""

    end_to_end_messages_per_second: float
    end_to_end_slowest_messages_per_second: float
    end_to_end_fastest_messages_per_second: float
    end_to_end_spread_percent: float
    end_to_end_processor_microseconds: float
    end_to_end_messages_per_block: float
    end_to_end_entries_per_block: float


class StepShares(BenchFigures):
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


class BaselineFigures(BenchFigures):
    """The speeds of plain quickfix, NATS and SQLite, and of isolated steps, measured in the same run."""

    plain_quickfix_parse_messages_per_second: float
    plain_quickfix_parse_microseconds: float
    fix_to_canonical_microseconds: float
    seal_sign_verify_open_microseconds: float
    plain_nats_one_by_one_messages_per_second: float
    plain_nats_in_blocks_messages_per_second: float
    plain_sqlite_one_by_one_messages_per_second: float
    plain_sqlite_in_groups_messages_per_second: float


class BaselineRatios(BenchFigures):
    """Yakujo's figures as ratios to the plain quickfix, NATS and SQLite baselines."""

    fix_to_canonical_to_plain_quickfix_ratio: float
    end_to_end_to_plain_quickfix_ratio: float
    end_to_end_to_plain_nats_one_by_one_ratio: float
    end_to_end_to_plain_nats_in_blocks_ratio: float
    end_to_end_to_plain_sqlite_one_by_one_ratio: float
    end_to_end_to_plain_sqlite_in_groups_ratio: float


class BenchReport(BaselineRatios, BaselineFigures, StepShares, EndToEndFigures):
    """The whole-node benchmark's report. measured, not_measured: what it covers and leaves out."""

    measured: str
    not_measured: str
    processes: tuple[ProcessFigures, ...]
    members: int
    runs: int
    messages_per_run: int
    funds_per_message: int
    bytes_per_message: int
    bytes_per_entry: int
    seconds: float


def print_report(report: BenchReport, console: Console) -> None:
    """Print the whole-node benchmark's throughput, steps, baselines and ratios."""
    console.print(f"Measured: {report.measured}.\nNot measured: {report.not_measured}.\n", soft_wrap=True)
    for part in (_end_to_end(report), _steps(report), _limits(report), _ratios(report)):
        console.print(part)
    console.print(f"{report.seconds:.0f} seconds in all", soft_wrap=True)


def _end_to_end(report: BenchReport) -> Table:
    runs = f"{report.runs} runs of {report.messages_per_run} messages with {report.funds_per_message} funds"
    found = build_table(f"End to end: {runs}", "", "figure")
    slowest, fastest = (
        report.end_to_end_slowest_messages_per_second,
        report.end_to_end_fastest_messages_per_second,
    )
    found.add_row("messages per second, median", format_figure(report.end_to_end_messages_per_second))
    found.add_row("slowest and fastest run", f"{format_figure(slowest)} to {format_figure(fastest)}")
    found.add_row("spread", f"{report.end_to_end_spread_percent:.0f} %")
    for one in report.processes:
        took = (
            f"{format_figure(one.processor_microseconds)} ({one.to_plain_quickfix_ratio:.1f} times QuickFIX)"
        )
        found.add_row(f"processor time of a message, µs: {one.name}", took)
    found.add_row("messages in a block, mean", format_figure(report.end_to_end_messages_per_block))
    found.add_row("entries in a block, mean", format_figure(report.end_to_end_entries_per_block))
    return found


def _steps(report: BenchReport) -> Table:
    found = build_table("Processor time by step, in a run of its own with timing", "step", "share", "µs")
    for step, text in STEPS.items():
        share = getattr(report, f"share_of_{step}_percent")
        took = share / 100 * report.timed_processor_microseconds
        found.add_row(text, f"{share:.1f} %", format_figure(took))
    took = report.publish_and_read_back_milliseconds
    waiting = f"a block is under way, {took:.0f} ms each; other work goes on meanwhile"
    found.add_row(waiting, f"{report.publish_and_read_back_of_time_percent:.0f} % of the time", "")
    return found


def _limits(report: BenchReport) -> Table:
    return _all(report, BaselineFigures, "Limits, measured in the same run")


def _ratios(report: BenchReport) -> Table:
    return _all(report, BaselineRatios, "Ratios")


def _all(report: BenchReport, part: type[BenchFigures], title: str) -> Table:
    found = build_table(title, "", "figure")
    for name in part.model_fields:
        found.add_row(name.replace("_", " "), format_figure(getattr(report, name)))
    return found


def build_table(title: str, first: str, *others: str) -> Table:
    """Build an empty console table whose columns after the first are right-aligned for numbers."""
    made = Table(title=title, title_justify="left")
    made.add_column(first)
    for name in others:
        made.add_column(name, justify="right")
    return made


def format_figure(value: float) -> str:
    """Format a number with three significant digits, or from 100 on as an integer with separators."""
    return f"{value:.3g}" if abs(value) < ROUND_FROM else f"{value:,.0f}"
