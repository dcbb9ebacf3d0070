"""Benchmark a table in a firm's own layout, from the client's folder to the ledger queue.

Each run is a separate process (`one_file`), which may have another release's code.
"""

import json
import random
import subprocess
import sys
from collections.abc import Iterator, Sequence
from decimal import Decimal
from pathlib import Path
from statistics import median
from typing import Any, Final

from node.core.base.output_model import OutputModel
from node.trials.bench import one_file
from node.trials.bench.comparison import RatioFigures, find_python
from node.trials.bench.one_file import FileRun
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.rounds import divide, summarize, take_turns
from node.trials.bench.scene import DAY, FUNDS, SECURITIES, SETTLEMENT_DAY
from node.trials.demo import DemoError
from node.trials.progress import RunProgress

COUNTED_TRADES_MAX: Final = 1_000  # counting slows a run several times

_COLUMNS: Final = {
    **{"Trade Ref": "reference", "Order ID": "unowned_order", "Broker BIC": "counterparty"},
    **{"ISIN": "security", "Side": "side", "Trade Date": "trade_date", "Settlement Date": "settlement_date"},
    **{"Market": "venue", "Currency": "currency", "Price": "price", "Fund": "account"},
    **{"Quantity": "quantity", "Commission": "commission", "Consumption Tax": "consumption_tax"},
    "Net Amount": "net",
}
_MAPPING: Final = f"""
format = "delimited"
message = "trades"
answer = ["result"]
refusal = ["refusal"]
layout.columns = {json.dumps([*_COLUMNS])}
table.key = "reference"
table.files = "changes"
table.columns = {{ {", ".join(f'"{heading}" = "{field}"' for heading, field in _COLUMNS.items())} }}
table.constants = {{ Market = "XTKS" }}
table.answers = {{ decimal_mark = "point", tax = "added" }}
"""
"""The mapping as `yakujo client add` drafts it for such a table."""


class TableCost(OutputModel):
    """One release's costs for the table: medians of the runs, and the highest peak of memory."""

    release: str
    seconds: float
    processor_seconds: float
    peak_memory_megabytes: float
    calls_per_row: float


class LargeTableReport(Report):
    """The report on a large table. costs: this release's first. processor: relative to the other release."""

    measured: str
    not_measured: str
    rows: int
    bytes: int
    runs: int
    processors: int
    load_average: tuple[float, float]
    costs: tuple[TableCost, ...]
    processor: RatioFigures | None

    def sections(self) -> Iterator[Section]:
        """Yield the table of costs, and the ratio between two releases."""
        headings = ("this release", "the other")[: len(self.costs)]
        table = BenchTable(f"A table of {self.rows:,} rows, {self.bytes / 1e6:.3g} MB", "", *headings)
        table.add("elapsed time, s", *(one.seconds for one in self.costs))
        table.add("processor time, s", *(one.processor_seconds for one in self.costs))
        table.add("peak memory, MB", *(one.peak_memory_megabytes for one in self.costs))
        table.add("function calls for a row", *(one.calls_per_row for one in self.costs))
        yield table
        if self.processor is not None:
            table = BenchTable("This release relative to the other", "", "ratio", "range")
            table.add("processor time", *self.processor.cells())
            yield table


def measure_large_table(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Measure a table of `--messages` trades, in turns with the release of `--beside`. Raises DemoError."""
    pythons = {"this release": Path(sys.executable)}
    if options.beside is not None:
        pythons[str(options.beside)] = find_python(options.beside)
    trades, runs = options.round_messages, {name: list[FileRun]() for name in pythons}
    for name in take_turns(pythons, options.rounds, progress):
        runs[name].append(FileRun(*_run(pythons[name], folder / "node", trades)))

    counted, costs = min(trades, COUNTED_TRADES_MAX), list[TableCost]()
    for name, python in pythons.items():
        progress.step(f"counting calls: {name}")
        calls = _run(python, folder / "node", counted, "calls")
        costs.append(_summarize_runs(name, runs[name], calls / (counted * FUNDS)))

    own, *others = ([run.processor for run in of_release] for of_release in runs.values())
    return {
        "measured": f"a CSV table in an asset manager's own layout, with {len(_COLUMNS)} columns and {FUNDS}"
        " rows per trade, from the client's folder until every trade is parsed, validated and queued for the"
        " ledger. Each table is read by a new process. The calls of the threads that parse and store are"
        f" counted in a further run, with {counted * FUNDS:,} rows",
        "not_measured": "the ledger, the matching, and the client's answers",
        "rows": trades * FUNDS,
        "bytes": runs["this release"][0].bytes,
        "costs": costs,
        "processor": summarize(divide(own, others[0]), "median_ratio", "ratio") if others else None,
    }


def _run(python: Path, folder: Path, trades: int, *arguments: str) -> Any:
    """Pass a new table through a release's node, and return what `one_file` prints."""
    folder.mkdir()
    (folder / "trades.toml").write_text(_MAPPING)
    for name in ("result", "refusal"):
        (folder / f"{name}.toml").write_text(f'extends = "delimited/{name}"\n')
    file = folder / "table.csv"
    file.write_text("".join(f"{row}\n" for row in (",".join(_COLUMNS), *_make_rows(trades))))
    command = [
        str(python),
        "-P",
        one_file.__file__,
        str(file),
        str(folder),
        "trades",
        str(trades),
        *arguments,
    ]
    done = subprocess.run(command, cwd=folder.parent, capture_output=True, text=True, check=False)
    if done.returncode:
        lines = done.stderr.splitlines() or [f"exit code {done.returncode}"]
        raise DemoError(f"the benchmark's node ({python}) has failed: {lines[-1]}")
    return json.loads(done.stdout)


def _make_rows(trades: int) -> Iterator[str]:
    """Yield the same rows in each run. Prices, quantities and amounts vary, as they do in a real table."""
    chance, isins = random.Random(1), [*SECURITIES.values()]  # noqa: S311 - no secret
    for trade in range(trades):
        price, is_buy = Decimal(chance.randrange(5_000, 90_000)) / 10, chance.getrandbits(1)
        block = f"T{trade:07},O{trade:07},NOMUJPJT,{chance.choice(isins)},{'Buy' if is_buy else 'Sell'}"
        for fund in range(FUNDS):
            quantity = 100 * chance.randrange(1, 500)
            gross = int(quantity * price)
            commission, tax = gross // 1_000, gross // 10_000
            net = gross + commission + tax if is_buy else gross - commission - tax
            figures = f"{price},FUND{fund:02},{quantity},{commission},{tax},{net}"
            yield f"{block},{DAY},{SETTLEMENT_DAY},XTKS,JPY,{figures}"


def _summarize_runs(release: str, runs: Sequence[FileRun], calls_per_row: float) -> TableCost:
    return TableCost(
        release=release,
        seconds=median(run.seconds for run in runs),
        processor_seconds=median(run.processor for run in runs),
        peak_memory_megabytes=max(run.memory for run in runs) / 1e6,
        calls_per_row=calls_per_row,
    )
