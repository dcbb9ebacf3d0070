"""Benchmark of the mismatch diagnosis: recall of planted conventions, false explanations, and time."""

import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from random import Random
from statistics import median, quantiles

from canonical.diagnosis import Diagnosis, diagnose
from node.core.base.output_model import OutputModel
from node.trials.bench.diagnosis_markets import MARKET_FAMILIES, draw_market_pair, score_market_diagnosis
from node.trials.bench.diagnosis_pairs import FAMILIES, MismatchedPair, draw_convention_pair, draw_error_pair
from node.trials.bench.diagnosis_verdict import DiagnosisScore, find_false_cause, score_diagnosis
from node.trials.bench.options import BenchOptions
from node.trials.bench.report import BenchTable, Figures, Report, Section
from node.trials.bench.rounds import percentile_99
from node.trials.progress import RunProgress

QUICK_PAIRS = 200
FUNDS_TIMED = (1, 10, 100)
TIMED_MAX, QUICK_TIMED = 1_000, 10  # pairs timed per fund count


class FamilyFigures(OutputModel):
    """The diagnosis's recall for one family of conventions, counting arithmetically equal ones.

    named_first: the planted convention itself was named first.
    """

    family: str
    pairs: int
    recall_percent: float
    named_first_percent: float


class ErrorFigures(OutputModel):
    """How often errors in a field were mistaken for a convention. beyond_one: over one minor unit."""

    field: str
    pairs: int
    believed_percent: float
    pairs_beyond_one: int
    believed_beyond_one_percent: float


class TimeFigures(OutputModel):
    """The CPU time to diagnose one mismatched trade. funds: its size; None for the random mix."""

    funds: int | None
    pairs: int
    median_milliseconds: float
    lower_quartile_milliseconds: float
    upper_quartile_milliseconds: float
    p99_milliseconds: float


class DiagnosisReport(Report):
    """The diagnosis benchmark's report."""

    measured: str
    seed: int
    load_average: tuple[float, float]
    planted: FamilyFigures
    families: tuple[FamilyFigures, ...]
    errors: ErrorFigures
    errors_by_field: tuple[ErrorFigures, ...]
    times: tuple[TimeFigures, ...]

    def sections(self) -> Iterator[Section]:
        """Yield the recall, the false explanations and the times."""
        table = BenchTable("Pairs that differ in a convention", "", "pairs", "explained, %", "named first, %")
        for one in (self.planted, *self.families):
            shares = f"{one.recall_percent:.2f}", f"{one.named_first_percent:.1f}"
            table.add(one.family.replace("_", " "), one.pairs, *shares)
        yield table
        headings = ("pairs", "mistaken, %", "pairs off by over\none minor unit", "mistaken, %")
        table = BenchTable("Errors that were mistaken for a convention", "field", *headings)
        for error in (self.errors, *self.errors_by_field):
            beyond = error.pairs_beyond_one, error.believed_beyond_one_percent
            table.add(error.field.replace("_", " "), error.pairs, error.believed_percent, *beyond)
        yield table
        table = BenchTable("Processor time for a trade, ms", "funds", "pairs", "median", "quartiles", "p99")
        for row in self.times:
            quartiles = row.lower_quartile_milliseconds, row.upper_quartile_milliseconds
            table.add(
                row.funds or "random", row.pairs, row.median_milliseconds, quartiles, row.p99_milliseconds
            )
        yield table


@dataclass(frozen=True, slots=True)
class DiagnosisCase:
    """One generated mismatch with its diagnosis. seconds: the CPU time that the diagnosis took."""

    pair: MismatchedPair
    diagnosis: Diagnosis | None
    seconds: float


def measure_diagnosis(_folder: Path, options: BenchOptions, progress: RunProgress) -> Figures:
    """Run the diagnosis benchmark."""
    random = Random(options.seed)  # noqa: S311 - reproducible test data
    count = QUICK_PAIRS if options.quick else options.pairs
    progress.step(f"diagnosing {count:,} pairs that differ in one convention")
    of_conventions = [_case(draw_convention_pair(random)) for _ in range(count)]
    progress.step(f"diagnosing {count:,} pairs that differ by an error")
    of_errors = [_case(draw_error_pair(random)) for _ in range(count)]
    times = [_times(None, [*of_conventions, *of_errors])]
    timed = QUICK_TIMED if options.quick else min(max(2, count), TIMED_MAX)  # quartiles need two
    for funds in FUNDS_TIMED:
        progress.step(f"timing {funds}-fund trades")
        times.append(_times(funds, [_case(draw_convention_pair(random, funds)) for _ in range(timed)]))
    verdicts = [(case.pair.family, score_diagnosis(case.pair, case.diagnosis)) for case in of_conventions]
    progress.step(f"diagnosing {count // 2:,} pairs with bonds, market charges or conversion")
    for _ in range(count // 2):
        pair = draw_market_pair(random, random.choice(MARKET_FAMILIES))
        verdicts.append((pair.family, score_market_diagnosis(pair, diagnose(pair.sides))))
    return {
        "measured": "the diagnosis of generated breaks. In each pair of messages, one firm follows another"
        " convention or has one wrong figure. Rules, funds, prices and sides are random",
        "seed": options.seed,
        "planted": _family("all", [each for _, each in verdicts]),
        "families": [
            _family(family, [each for name, each in verdicts if name == family])
            for family in (*FAMILIES, *MARKET_FAMILIES)
            if any(name == family for name, _ in verdicts)
        ],
        "errors": _errors("all", of_errors),
        "errors_by_field": [
            _errors(field, [case for case in of_errors if case.pair.field == field])
            for field in dict.fromkeys(case.pair.field for case in of_errors)
        ],
        "times": times,
    }


def _case(pair: MismatchedPair) -> DiagnosisCase:
    began = time.process_time()
    diagnosis = diagnose(pair.sides)
    return DiagnosisCase(pair, diagnosis, time.process_time() - began)


def _family(name: str, verdicts: Sequence[DiagnosisScore]) -> FamilyFigures:
    return FamilyFigures(
        family=name,
        pairs=len(verdicts),
        recall_percent=_percent([each.found for each in verdicts]),
        named_first_percent=_percent([each.named_first for each in verdicts]),
    )


def _errors(field: str, cases: Sequence[DiagnosisCase]) -> ErrorFigures:
    verdicts = [(case.pair.off, find_false_cause(case.pair, case.diagnosis) is not None) for case in cases]
    beyond = [taken for off, taken in verdicts if off > 1]
    return ErrorFigures(
        field=field,
        pairs=len(verdicts),
        believed_percent=_percent([taken for _, taken in verdicts]),
        pairs_beyond_one=len(beyond),
        believed_beyond_one_percent=_percent(beyond),
    )


def _percent(verdicts: Sequence[bool]) -> float:
    return 100 * sum(verdicts) / len(verdicts) if verdicts else 0.0


def _times(funds: int | None, cases: Sequence[DiagnosisCase]) -> TimeFigures:
    took = [1e3 * case.seconds for case in cases]
    lower, _, upper = quantiles(took, n=4, method="inclusive")
    return TimeFigures(
        funds=funds,
        pairs=len(took),
        median_milliseconds=median(took),
        lower_quartile_milliseconds=lower,
        upper_quartile_milliseconds=upper,
        p99_milliseconds=percentile_99(took),
    )
