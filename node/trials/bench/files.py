"""Benchmark of the time and memory that a large file needs from a client's folder to the ledger queue.

Each run is a separate process with a node's link, parser and store. The queue is drained at once; `yakujo
bench` measures the ledger's part.
"""

from collections.abc import Iterator
from pathlib import Path
from statistics import median

from node.core.base.output_model import OutputModel
from node.trials.bench.one_file import FileRun, time_file
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.rounds import own_process, take_turns
from node.trials.bench.scene import FUNDS
from node.trials.progress import RunProgress

ROWS = (10_000, 100_000, 1_000_000)

_COLUMNS = (
    *("取引参照番号", "処理区分", "証券会社BIC", "銘柄コード", "売買区分", "約定日", "受渡日", "合計数量"),
    *("平均単価", "ファンドコード", "数量", "手数料", "消費税", "受渡金額"),
)


class FileFigures(OutputModel):
    """The results for files of one size: medians of the runs, range of speed, and peak memory.

    processor_microseconds: CPU time per row, which other programs affect less than elapsed time.
    """

    rows: int
    bytes: int
    seconds: float
    rows_per_second: float
    slowest_rows_per_second: float
    fastest_rows_per_second: float
    processor_microseconds: float
    peak_memory_megabytes: float


class FilesReport(Report):
    """The large-file benchmark's report, with one entry for each file size."""

    measured: str
    runs: int
    files: tuple[FileFigures, ...]

    def sections(self) -> Iterator[Section]:
        """Yield one row for each file size."""
        headings = ("MB", "s", "rows/s", "range", "processor\nµs/row", "peak\nmemory\nMB")
        table = BenchTable("Reading a file", "rows", *headings)
        for one in self.files:
            rates = one.rows_per_second, (one.slowest_rows_per_second, one.fastest_rows_per_second)
            costs = one.processor_microseconds, one.peak_memory_megabytes
            table.add(one.rows, one.bytes / 1e6, one.seconds, *rates, *costs)
        yield table


def measure_files(folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Run the large-file benchmark."""
    runs: dict[int, list[FileRun]] = {rows: [] for rows in (ROWS[:1] if options.quick else ROWS)}
    for rows in take_turns(runs, options.rounds, progress):
        with own_process() as process:
            runs[rows].append(process.submit(_run, folder / str(rows), rows).result())
    return {
        "measured": f"CSV files with {FUNDS} rows per trade, from the client's folder until every trade is"
        " parsed, validated and queued for the ledger. Each file is read by a new process",
        "files": [_figures(rows, of_size) for rows, of_size in runs.items()],
    }


def _figures(rows: int, runs: list[FileRun]) -> FileFigures:
    speeds = [rows / run.seconds for run in runs]
    return FileFigures(
        rows=rows,
        bytes=runs[0].bytes,
        seconds=median(run.seconds for run in runs),
        rows_per_second=median(speeds),
        slowest_rows_per_second=min(speeds),
        fastest_rows_per_second=max(speeds),
        processor_microseconds=1e6 * median(run.processor for run in runs) / rows,
        peak_memory_megabytes=max(run.memory for run in runs) / 1e6,
    )


def _run(folder: Path, rows: int) -> FileRun:
    folder.mkdir()
    _write(file := folder / "file.csv", rows)
    return time_file(file, "delimited", "allocations", rows // FUNDS)


def _write(file: Path, rows: int) -> None:
    """Write trades of `FUNDS` rows each."""
    with file.open("w", encoding="cp932", newline="") as opened:
        opened.write(",".join(_COLUMNS) + "\r\n")
        for trade in range(rows // FUNDS):
            block = f"T{trade:07},新規,NOMUJPJT,7203,買,2026/11/20,2026/11/25,{1_000 * FUNDS},2845.5"
            opened.writelines(f"{block},FUND{fund:02},1000,2845,284,2848629\r\n" for fund in range(FUNDS))
