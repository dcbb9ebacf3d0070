"""The list of benchmarks, and the function that runs any of them."""

import asyncio
import os
import time
from collections.abc import Callable, Coroutine
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from node.core.base.garbage_collection import rare_collections
from node.trials.bench.close import CloseReport, measure_close
from node.trials.bench.comparison import (
    PROCESSES,
    BesideReport,
    ProcessesReport,
    measure_beside,
    measure_processes,
)
from node.trials.bench.diagnosis import DiagnosisReport, measure_diagnosis
from node.trials.bench.end_to_end import BenchReport, measure_node
from node.trials.bench.fund_by_fund import FundByFundReport, measure_fund_by_fund
from node.trials.bench.history import HistoryReport, measure_history
from node.trials.bench.ledger import LedgerReport, measure_ledger
from node.trials.bench.matching import MatchingReport, measure_matching
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import Figures
from node.trials.bench.soak import SoakReport, measure_soak
from node.trials.bench.whole_path import WholePathReport, measure_whole_path
from node.trials.bench.width import WidthReport, measure_width
from node.trials.progress import RunProgress

AnyReport = (
    BenchReport
    | BesideReport
    | LedgerReport
    | MatchingReport
    | DiagnosisReport
    | ProcessesReport
    | HistoryReport
    | SoakReport
    | WholePathReport
    | CloseReport
    | FundByFundReport
    | WidthReport
)


def run_benchmark(name: str, options: BenchOptions) -> AnyReport:
    """Run a benchmark in a temporary folder, with progress on standard error. Raises DemoError on failure."""
    benchmark, began, load = BENCHMARKS[name], time.perf_counter(), os.getloadavg()[0]
    with (
        RunProgress(None if options.quick else benchmark.expected_seconds(options)) as progress,
        rare_collections(),  # as in a daemon
        TemporaryDirectory(prefix="yakujo-bench-", dir=options.directory) as folder,
    ):
        measured = benchmark.measure(Path(folder).resolve(), options, progress)
        figures = measured if isinstance(measured, dict) else asyncio.run(measured)
    conditions: Figures = {
        "runs": options.rounds,
        "rounds": options.rounds,
        "messages_per_run": options.round_messages,
        "funds_per_message": options.funds,
        "processors": os.cpu_count() or 1,
        "load_average": (round(load, 2), round(os.getloadavg()[0], 2)),
        "seconds": round(time.perf_counter() - began, 1),
    }
    wanted = {key: value for key, value in conditions.items() if key in benchmark.report.model_fields}
    return benchmark.report.model_validate(wanted | figures)


class Benchmark(NamedTuple):
    """A benchmark. expected_seconds: a rough estimate of its duration on two idle cores.

    measure: works in a folder, and returns the report's fields; `run_benchmark` adds the run's conditions.
    """

    measure: Callable[[Path, BenchOptions, RunProgress], Figures | Coroutine[None, None, Figures]]
    report: type[AnyReport]
    expected_seconds: Callable[[BenchOptions], float]


def _node_seconds(options: BenchOptions) -> float:
    return 10 + options.runs * options.messages * (10 + options.funds) / 4_000


BENCHMARKS: Final = {
    "node": Benchmark(measure_node, BenchReport, _node_seconds),
    "beside": Benchmark(
        measure_beside, BesideReport, lambda o: 2 * _node_seconds(o) + (o.older or 0) / 3_000
    ),
    "whole": Benchmark(
        measure_whole_path,
        WholePathReport,
        lambda o: (15 + o.runs * (5 + o.messages / 20)) * (2 if o.beside else 1),
    ),
    "close": Benchmark(
        measure_close, CloseReport, lambda o: (120 + o.messages / 20) * (3 if o.beside else 1)
    ),
    "funds": Benchmark(
        measure_fund_by_fund,
        FundByFundReport,
        lambda o: (30 + o.runs * o.funds * (400 + o.funds) / 10_000) * (3 if o.beside else 1),
    ),
    "ledger": Benchmark(measure_ledger, LedgerReport, lambda o: 10 + 5 * o.runs),
    "matching": Benchmark(measure_matching, MatchingReport, lambda _: 240),
    "diagnosis": Benchmark(measure_diagnosis, DiagnosisReport, lambda o: o.pairs / 50),
    "width": Benchmark(measure_width, WidthReport, lambda o: 120 + 40 * o.messages),
    "processes": Benchmark(
        measure_processes,
        ProcessesReport,
        lambda o: (o.processes or PROCESSES) * (_node_seconds(o) + 2 * o.runs),
    ),
    "history": Benchmark(
        measure_history, HistoryReport, lambda o: o.days * (1 + o.messages / 100) + 50 * o.runs
    ),
    "soak": Benchmark(measure_soak, SoakReport, lambda o: 60 * (7 + o.minutes)),
}
