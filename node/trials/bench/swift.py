"""Benchmark of parsing one trade's ISO 20022 and SWIFT MT messages from bytes to canonical messages.

The baseline, run in alternation, is plain lxml: it parses the ISO 20022 messages, validates them against
their schemas and returns each element's text and attributes.
"""

from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from statistics import median
from typing import Annotated, Any

from pydantic import Field
from rich.console import Console

from adapters.catalog import FORMATS
from adapters.formats.fix.dictionary import get_installed_path, load
from adapters.formats.fix.format import FixFormat
from adapters.mapping.file import load_mapping
from adapters.mapping.mapping import BROKER, INVESTOR, RAW, SENDER, read_native, write_native
from adapters.mapping.rules import MappingFile
from canonical.message import Message
from node.consortium.setup.package_data import shared_folder
from node.trials.bench.plain_lxml import lxml_reader
from node.trials.bench.report import BenchFigures, build_table, format_figure
from node.trials.bench.scene import FUNDS, Messages
from node.trials.bench.turns import time_alternately

RATIO_MAX = 4.0
PER_SLICE = 5

# For each measured message type: the mapping that reads it, and those that write it.
_MAPPINGS = {
    "setr.027": ("iso20022/setr.027", ("iso20022/setr.027.block", "iso20022/setr.027.fund")),
    "MT515": ("mt/MT515", ("mt/MT515",)),
}
_LEIS = {BROKER: "5493001KJTIIGC8Y1R12", INVESTOR: "529900T8BM49AURSDO55"}
_BESIDE = {
    "@now": datetime(2026, 11, 20, 6, 31, 2, tzinfo=UTC),
    "@message": "AS",
    "@echo": {},
    "@copy": "0" * 32,
    "@client": {"bic": "SMFGJPJT", "provider_bic": "NOMUJPJT", "role": "investor"},
}


class SwiftOptions(BenchFigures):
    """Options of the ISO 20022 and MT benchmark. quick: one short round. schemas: official XSD folder."""

    rounds: Annotated[int, Field(ge=1, le=100)] = 5
    quick: bool = False
    schemas: Path | None = None


class SwiftMessageFigures(BenchFigures):
    """The parsing time of one trade in one message type against lxml: medians, and the ratio's range."""

    message: str
    messages: int
    bytes: int
    swift_to_canonical_microseconds: float
    plain_lxml_microseconds: float
    to_plain_lxml_ratio: float
    lowest_ratio: float
    highest_ratio: float


class SwiftReport(BenchFigures):
    """The report of the ISO 20022 and SWIFT MT parsing benchmark, with one entry per message type."""

    measured: str
    rounds: int
    messages: tuple[SwiftMessageFigures, ...]
    seconds: float


def measure_swift(options: SwiftOptions, progress: Callable[[str], None]) -> dict[str, object]:
    """Run the ISO 20022 and MT benchmark, and return its report's fields except the total duration."""
    trade = _trade()
    files = {kind: _file(writers, trade) for kind, (_, writers) in _MAPPINGS.items()}
    plain = lxml_reader(files["setr.027"][0], options.schemas)
    work = {kind: (_our_reader(_MAPPINGS[kind][0], raw), plain) for kind, (raw, _) in files.items()}
    times = time_alternately(work, options.rounds, PER_SLICE, progress, quick=options.quick)
    told = (
        f"one trade of {FUNDS} funds, decoded, checked and mapped; "
        "lxml parses its setr.027, validates them by schema and hands out texts and attributes"
    )
    return {
        "measured": told,
        "rounds": len(times["setr.027"]),
        "messages": tuple(_figures(kind, *files[kind], found) for kind, found in times.items()),
    }


def print_swift_report(report: SwiftReport, console: Console) -> None:
    """Print the ISO 20022 and MT benchmark's report, one row for each message type."""
    console.print(f"Measured: {report.measured}.\n", soft_wrap=True)
    title = f"Processor time of a trade, µs; at most {RATIO_MAX:.0f} times that of lxml"
    found = build_table(title, "", "messages", "bytes", "Yakujo", "lxml", "times", "range")
    for each in report.messages:
        figures = each.swift_to_canonical_microseconds, each.plain_lxml_microseconds
        spread = f"{each.lowest_ratio:.2f} to {each.highest_ratio:.2f}"
        counts = str(each.messages), f"{each.bytes:,}"
        found.add_row(
            each.message, *counts, *map(format_figure, figures), f"{each.to_plain_lxml_ratio:.2f}", spread
        )
    console.print(found)
    console.print(f"{report.rounds} rounds, {report.seconds:.0f} seconds in all", soft_wrap=True)


def _figures(kind: str, raw: bytes, count: int, found: list[tuple[float, float]]) -> SwiftMessageFigures:
    ratios = [ours / plain for ours, plain in found]
    return SwiftMessageFigures(
        message=kind,
        messages=count,
        bytes=len(raw),
        swift_to_canonical_microseconds=1e6 * median(ours for ours, _ in found),
        plain_lxml_microseconds=1e6 * median(plain for _, plain in found),
        to_plain_lxml_ratio=median(ratios),
        lowest_ratio=min(ratios),
        highest_ratio=max(ratios),
    )


def _mapping(name: str) -> MappingFile:
    return load_mapping(shared_folder("mappings") / f"{name}.toml")


def _codec(mapping: MappingFile) -> Any:
    settings = FORMATS[mapping.format].model_validate({"kind": mapping.format})
    return settings.codec(mapping.message, mapping.layout)


def _our_reader(name: str, raw: bytes) -> Callable[[], object]:
    mapping = _mapping(name)
    codec = _codec(mapping)
    sender = _LEIS[BROKER if name.startswith("mt/") else INVESTOR]
    given = {SENDER: sender, RAW: "0" * 64, **_LEIS}

    def work() -> None:
        decoded = codec.decode(raw)
        for one in (decoded,) if mapping.parts else ((each,) for each in decoded):
            said = read_native(mapping, one, given)
            assert said.messages, said.problems

    return work


def _trade() -> Message:
    """Build the broker's message for a sample trade."""
    [(report, _)] = Messages().pairs(1)
    decoded = FixFormat(load(get_installed_path())).decode(report.raw)
    return read_native(
        _mapping("fix44/AS"), decoded, {SENDER: _LEIS[BROKER], RAW: "0" * 64, **_LEIS}
    ).messages[-1]


def _file(writers: tuple[str, ...], trade: Message) -> tuple[bytes, int]:
    """Encode a trade with these mappings; return the bytes and the message count."""
    mappings = [_mapping(name) for name in writers]
    written = [one for mapping in mappings for one in write_native(mapping, trade, _BESIDE)]
    return _codec(mappings[0]).encode(written), len(written)
