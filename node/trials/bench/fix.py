"""Benchmark of FIX parsing from bytes to canonical messages, compared with plain quickfix.

The two alternate on the same work: quickfix parses the text with its data dictionary and returns the fields
that the mapping reads.
"""

from collections.abc import Callable
from statistics import median
from typing import Annotated

from pydantic import Field
from rich.console import Console

from adapters.format import Fields, NativeMessage
from adapters.formats.fix.dictionary import get_installed_path, load
from adapters.formats.fix.format import FixFormat
from adapters.mapping.file import load_mapping
from adapters.mapping.mapping import BROKER, INVESTOR, RAW, SENDER, read_native
from node.consortium.setup.package_data import shared_folder
from node.trials.bench.plain_quickfix import quickfix_reader
from node.trials.bench.report import BenchFigures, build_table, format_figure
from node.trials.bench.scene import Messages
from node.trials.bench.turns import time_alternately

FUNDS = 20
RATIO_MAX = 2.0
PER_SLICE = 25
ALL = "all three"

_LEIS = {BROKER: "5493001KJTIIGC8Y1R12", INVESTOR: "529900T8BM49AURSDO55"}


class FixBenchOptions(BenchFigures):
    """Options of the FIX parsing benchmark. quick: a smoke test of one short round."""

    rounds: Annotated[int, Field(ge=1, le=100)] = 5
    quick: bool = False


class FixMessageFigures(BenchFigures):
    """The parsing time of one FIX message type against quickfix: medians, and the ratio's range."""

    message: str
    bytes: int
    fix_to_canonical_microseconds: float
    plain_quickfix_microseconds: float
    to_plain_quickfix_ratio: float
    lowest_ratio: float
    highest_ratio: float


class FixBenchReport(BenchFigures):
    """The FIX parsing benchmark's report: one entry per message type, and `ALL` for their sum."""

    measured: str
    rounds: int
    messages: tuple[FixMessageFigures, ...]
    seconds: float


def measure_fix(options: FixBenchOptions, progress: Callable[[str], None]) -> dict[str, object]:
    """Run the FIX parsing benchmark, and return its report's fields except the total duration."""
    messages = _messages()
    work = {kind: (_our_reader(kind, raw), quickfix_reader(raw)) for kind, raw in messages.items()}
    times = time_alternately(work, options.rounds, PER_SLICE, progress, quick=options.quick)
    times[ALL] = [
        (sum(our for our, _ in each), sum(its for _, its in each))
        for each in zip(*times.values(), strict=True)
    ]
    sizes = {kind: len(raw) for kind, raw in messages.items()}
    sizes[ALL] = sum(sizes.values())
    told = f"AK, and J and AS of {FUNDS} accounts, decoded and mapped; quickfix parses and reads the fields"
    return {
        "measured": told,
        "rounds": len(times[ALL]),
        "messages": tuple(_figures(kind, sizes[kind], found) for kind, found in times.items()),
    }


def print_fix_report(report: FixBenchReport, console: Console) -> None:
    """Print the FIX parsing benchmark's report, one row for each message type."""
    console.print(f"Measured: {report.measured}.\n", soft_wrap=True)
    title = f"Processor time of a message, µs; at most {RATIO_MAX:.0f} times that of quickfix"
    found = build_table(title, "", "bytes", "Yakujo", "quickfix", "times", "range")
    for each in report.messages:
        figures = each.fix_to_canonical_microseconds, each.plain_quickfix_microseconds
        spread = f"{each.lowest_ratio:.2f} to {each.highest_ratio:.2f}"
        ratio = f"{each.to_plain_quickfix_ratio:.2f}"
        found.add_row(each.message, f"{each.bytes:,}", *map(format_figure, figures), ratio, spread)
    console.print(found)
    console.print(f"{report.rounds} rounds, {report.seconds:.0f} seconds in all", soft_wrap=True)


def _figures(kind: str, size: int, found: list[tuple[float, float]]) -> FixMessageFigures:
    ratios = [ours / plain for ours, plain in found]
    return FixMessageFigures(
        message=kind,
        bytes=size,
        fix_to_canonical_microseconds=1e6 * median(ours for ours, _ in found),
        plain_quickfix_microseconds=1e6 * median(plain for _, plain in found),
        to_plain_quickfix_ratio=median(ratios),
        lowest_ratio=min(ratios),
        highest_ratio=max(ratios),
    )


def _our_reader(kind: str, raw: bytes) -> Callable[[], object]:
    codec = FixFormat(load(get_installed_path()))
    mapping = load_mapping(shared_folder("mappings") / "fix44" / f"{kind}.toml")
    sender = _LEIS[INVESTOR if kind == "J" else BROKER]
    given = {SENDER: sender, RAW: "0" * 64, **_LEIS}

    def work() -> None:
        said = read_native(mapping, codec.decode(raw), given)
        assert said.messages, said.problems

    return work


def _messages() -> dict[str, bytes]:
    """Build the node benchmark's AS and J with more accounts, and a confirmation of one account."""
    codec = FixFormat(load(get_installed_path()))
    [(report, instruction)] = Messages().pairs(1)
    trades = [codec.decode(arrival.raw)[0] for arrival in (report, instruction)]
    fund: Fields = {}
    for trade in trades:
        funds = trade.fields["78"]
        assert isinstance(funds, list)
        fund = funds[0]
        trade.fields["78"] = [{**fund, "79": f"FUND{number:02}"} for number in range(FUNDS)]
        trade.fields["53"] = str(FUNDS * int(str(fund["80"])))
    of_trade = {tag: value for tag, value in trades[0].fields.items() if tag not in _OF_A_REPORT}
    gross = int(str(fund["80"])) * int(str(fund["153"]))
    own: Fields = {"664": "C1", "666": "0", "773": "2", "665": "4", "381": str(gross), "118": fund["154"]}
    shares: Fields = {"862": [{"528": "A", "863": fund["80"]}], "79": "FUND00"}
    charges = {tag: fund[tag] for tag in ("80", "12", "13", "136")}
    confirmation = NativeMessage("AK", codec.sort_fields("AK", {**of_trade, **own, **shares, **charges}))
    return {message.message: codec.encode([message]) for message in (confirmation, trades[1], trades[0])}


_OF_A_REPORT = frozenset(("755", "71", "794", "87", "857", "53", "78"))
