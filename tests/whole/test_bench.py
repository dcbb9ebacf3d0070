import csv
import io
import json
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from pydantic import BaseModel
from rich.console import Console
from scenes.nodes.running_node import as_data, yakujo

from canonical.contracts.matching.v1.cards import Index
from canonical.contracts.matching.v1.lists import LISTED_MAX
from canonical.contracts.matching.v1.records import Half
from canonical.contracts.state import Record
from node.core.ledger.block import BLOCK_BYTES_MAX
from node.core.store.store import Store, fetch_all, read_store
from node.pipeline.publishing.publisher import Publisher
from node.trials.bench.comparison import ALL, BesideReport, ProcessesReport
from node.trials.bench.diagnosis import FUNDS_TIMED, DiagnosisReport
from node.trials.bench.end_to_end import BenchReport
from node.trials.bench.ledger import LedgerReport
from node.trials.bench.market import TradeGenerator
from node.trials.bench.matching import MatchingReport
from node.trials.bench.open_state import PARTS as MATCHING_PARTS
from node.trials.bench.open_state import create_open_state
from node.trials.bench.options import BenchOptions
from node.trials.bench.pure import PARTS, SUMS
from node.trials.bench.report import Report, print_report
from node.trials.bench.runner import run_benchmark
from node.trials.bench.scene import ANSWERS_PER_MESSAGE, Messages
from node.trials.bench.soak import SoakReport, compare_windows
from node.trials.bench.soak_samples import LatencySummary, ProcessSample, SoakSample
from node.trials.bench.steps import STEPS, TIMED, StepProfiler, profile_steps

UNITS = ("_per_second", "_percent", "_microseconds", "_milliseconds", "_ratio", "_per_block", "seconds")

pytestmark = pytest.mark.process


@pytest.fixture(scope="module")
def report() -> BenchReport:
    return run_benchmark("node", BenchOptions(quick=True))


@pytest.fixture(scope="module")
def ledger_report() -> LedgerReport:
    return LedgerReport.model_validate(as_data("bench", "ledger", "--quick"))


@pytest.fixture(scope="module")
def matching_report() -> MatchingReport:
    return MatchingReport.model_validate(as_data("bench", "matching", "--quick"))


def shown(report: Report) -> str:
    """The printed report as one line. It fits 80 columns uncut, and states no development targets."""
    out = io.StringIO()
    print_report(report, Console(file=out, width=200))
    text = out.getvalue()
    assert max(map(len, text.splitlines())) <= 80
    assert [word for word in ("…", "at least", "at most", "target") if word in text] == []
    return " ".join(text.split())


def rows(path: Path, record: type[Record]) -> list[Record]:
    """The records of one class in a store's state."""
    with closing(read_store(path)) as connection:
        found = fetch_all(connection, "SELECT value FROM state WHERE class = ?", record.__name__)
    return [record.model_validate_json(row[0]) for row in found]


def floats(found: object, name: str = "") -> Iterator[tuple[str, float]]:
    """All figures that are not counts, with their names."""
    if isinstance(found, dict):
        for key, value in found.items():
            yield from floats(value, key)
    elif isinstance(found, list) and name != "load_average":
        for value in found:
            yield from floats(value, name)
    elif isinstance(found, float):
        yield name, found


def without_unit(report: BaseModel) -> set[str]:
    return {name for name, _ in floats(report.model_dump(mode="json")) if not name.endswith(UNITS)}


def test_every_step_has_its_share(report: BenchReport):
    """The measured steps account for all the time; one that is no longer measured would show as zero."""
    shares = {step: getattr(report, f"share_of_{step}_percent") for step in STEPS}
    assert sum(shares.values()) == pytest.approx(100)
    assert [step for step, share in shares.items() if share <= 0 and step != "other"] == []


def test_limits_and_ratios_are_there(report: BenchReport):
    found = report.model_dump(mode="json")
    assert [name for name, value in floats(found) if value <= 0 and "percent" not in name] == []


def test_the_report_as_data(report: BenchReport):
    """Programs read each figure by a name that ends with its unit."""
    assert BenchReport.model_validate(json.loads(report.model_dump_json())) == report
    assert without_unit(report) == set()


def test_the_report_as_tables(report: BenchReport):
    """A person sees what was measured and on what, each step and each limit."""
    text = shown(report)
    assert report.not_measured in text
    assert [text_ for text_ in STEPS.values() if text_ not in text] == []
    assert "QuickFIX parses them" in text


def test_pairs_differ_in_their_references_alone_where_they_should():
    """Each message is a new one to the node, and both sides of a pair say the same."""
    arrivals = [arrival for pair in Messages().pairs(3) for arrival in pair]
    assert len({arrival.raw for arrival in arrivals}) == len({(a.client, a.origin) for a in arrivals}) == 6
    assert ANSWERS_PER_MESSAGE == 2


def test_time_within_a_step_counts_once():
    steps = StepProfiler()
    inner = steps.wrap("inner", lambda: sum(range(200_000)))
    steps.wrap("outer", lambda: [inner() for _ in range(20)])()
    totals = steps.totals()
    assert 0 <= totals["outer"] < totals["inner"]


def test_the_node_is_as_before_when_its_steps_have_been_timed():
    """Code that runs after a measurement in the same process is not instrumented."""
    owned = [(Publisher, "_publish"), (Store, "write")]
    owned += [(owner, name) for owner, names in TIMED for name in names]
    before = [getattr(owner, name) for owner, name in owned]
    with profile_steps(StepProfiler()):
        assert [
            name for (owner, name), was in zip(owned, before, strict=True) if getattr(owner, name) is was
        ] == []
    assert [getattr(owner, name) for owner, name in owned] == before


def test_blocks_of_all_sizes_beside_plain_nats(ledger_report: LedgerReport):
    """Each size has its rate, its times and its ratio, and its entries fit into a block."""
    sizes = ledger_report.sizes
    assert [size.entries_per_block for size in sizes] == [1, 10, 100, 1_000]
    assert [size for size in sizes if size.entries_per_block * size.bytes_per_entry > BLOCK_BYTES_MAX] == []
    for size in sizes:
        assert 0 < size.block_p50_milliseconds <= size.block_p99_milliseconds
        assert (
            0
            < size.lowest_ledger_to_plain_nats_ratio
            <= size.ledger_to_plain_nats_ratio
            <= size.highest_ledger_to_plain_nats_ratio
        )


def test_the_cost_of_an_entry_by_parts(ledger_report: LedgerReport):
    """Every part has been done, and what several take together is their sum."""
    parts = {name: part.median_microseconds for name, part in ledger_report.parts.items()}
    assert parts.keys() == {*PARTS, *SUMS}
    assert [name for name, took in parts.items() if took <= 0] == []
    for name, summed in SUMS.items():  # of the one round that a quick measurement has
        assert parts[name] == pytest.approx(sum(parts[part] for part in summed))


def test_the_report_on_the_ledger_as_data(ledger_report: LedgerReport):
    """The same promise as for a node."""
    assert LedgerReport.model_validate(json.loads(ledger_report.model_dump_json())) == ledger_report
    assert without_unit(ledger_report) == set()
    assert [name for name, value in floats(ledger_report.model_dump(mode="json")) if value <= 0] == []


def test_the_report_on_the_ledger_as_tables(ledger_report: LedgerReport):
    """A person sees each part, and how busy the machine was."""
    text = shown(ledger_report)
    assert ledger_report.not_measured in text
    assert [part for part in PARTS.values() if part not in text] == []
    assert "plain NATS ratio range" in text
    assert f"Load average: {ledger_report.load_average[0]:.1f} to" in text


def test_a_soak_has_every_kind_of_client_and_keeps_what_it_has_found(tmp_path: Path):
    """All clients are answered as they must be, and each minute is a row of a file that outlives the soak."""
    table = tmp_path / "soak.csv"
    report = SoakReport.model_validate(as_data("bench", "soak", "--quick", "--table", str(table)))
    assert report.deviations == ()
    rows = list(csv.DictReader(table.read_text(encoding="utf-8").splitlines()))
    assert [float(row["minutes"]) for row in rows] == [sample.minutes for sample in report.samples]
    assert {"sp1 FIX engine", "sp3 MQTT broker"} <= {one.name for one in report.samples[-1].processes}
    assert "memory of sp2 daemon, MB" in shown(report)


def test_a_soak_distinguishes_growth_from_a_busy_machine():
    """Latency may rise as much as the time of the work that is always the same; memory may not rise."""

    def sample(memory: float, milliseconds: float, work: float) -> SoakSample:
        latency = LatencySummary(count=9, median_milliseconds=milliseconds, p99_milliseconds=2 * milliseconds)
        process = ProcessSample(
            name="sp1 daemon", memory_megabytes=memory, descriptors=50, processor_seconds=1
        )
        return SoakSample(
            minutes=1,
            trades=30,
            first_answer=latency,
            result=latency,
            work_milliseconds=work,
            work_processor_milliseconds=10,
            processor_milliseconds=1000,
            descriptors=50,
            disk_megabytes=1,
            processes=(process,),
        )

    def grown(*last: float) -> set[str]:
        samples = [sample(100, 200, 10)] * 10 + [sample(*last)] * 2
        return {one.name.partition(",")[0] for one in compare_windows(samples) if not one.is_alike}

    assert grown(100, 200, 10) == set()
    assert grown(105, 600, 30) == set()
    assert grown(130, 200, 10) == {"memory of sp1 daemon"}
    assert grown(100, 600, 10) == {"first answer", "result"}


def test_the_report_on_the_diagnosis():
    """The report shows what the diagnosis finds, what it believes, and its time, also as data."""
    report = DiagnosisReport.model_validate(as_data("bench", "diagnosis", "--quick", "--seed", "5"))
    assert without_unit(report) == set()
    assert report.planted.recall_percent >= 95
    assert report.errors.believed_percent <= 5
    assert [each.funds for each in report.times] == [None, *FUNDS_TIMED]
    text = shown(report)
    families = [each.family.replace("_", " ") for each in report.families]
    assert [family for family in families if family not in text] == []
    assert f"all {report.planted.pairs} {report.planted.recall_percent:.2f}" in text
    assert "Seed: 5." in text


def test_matching_in_each_state(matching_report: MatchingReport):
    """Each size of blocks has its rate in each state, and the first state is what the others are held to."""
    states = [state.open_funds for state in matching_report.states]
    sizes = matching_report.sizes
    assert [size.open_funds for size in sizes] == [funds for funds in states for _ in range(3)]
    assert [size.funds_per_block for size in sizes] == [1, 10, 100] * len(states)
    least = [size for size in sizes if size.open_funds == states[0]]
    assert [(size.matching.cost_ratio, size.whole_way.cost_ratio) for size in least] == [(1, 1)] * 3
    for size in sizes:
        for rates in (size.matching, size.whole_way):
            assert 0 < rates.lowest_fund_matches_per_second <= rates.fund_matches_per_second
            assert rates.fund_matches_per_second <= rates.highest_fund_matches_per_second
            assert 0 < rates.lowest_cost_ratio <= rates.cost_ratio <= rates.highest_cost_ratio
        assert [part for part, figures in size.parts.items() if figures.lowest_microseconds <= 0] == []


def test_the_parts_of_matching_are_all_of_it(matching_report: MatchingReport):
    """The rates are of the contract, and of what the parts take together: nothing is measured beside them."""
    for size in matching_report.sizes:  # of the one round that a quick measurement has
        assert list(size.parts) == list(MATCHING_PARTS)
        microseconds = sum(part.median_microseconds for part in size.parts.values())
        for rates, took in (
            (size.matching, size.parts["contract"].median_microseconds),
            (size.whole_way, microseconds),
        ):
            assert rates.fund_matches_per_second == pytest.approx(size.funds_per_block / 2 / took * 1e6)
        assert size.plain.median_microseconds * size.cost_to_plain_ratio == pytest.approx(microseconds)


def test_the_report_on_the_matching_as_data(matching_report: MatchingReport):
    """The same promise as for a node."""
    assert MatchingReport.model_validate(json.loads(matching_report.model_dump_json())) == matching_report
    assert without_unit(matching_report) == set()


def test_the_report_on_the_matching_as_tables(matching_report: MatchingReport):
    """A person sees each part, and how busy the machine was."""
    text = shown(matching_report)
    assert matching_report.not_measured in text
    assert [part for part in MATCHING_PARTS.values() if part not in text] == []
    assert text.count("matches/s") == 2  # matching, and the whole way
    assert f"Load average: {matching_report.load_average[0]:.1f} to" in text


def test_the_state_is_what_it_is_called(tmp_path: Path):
    """All funds are open, some relationships have most blocks, and many blocks are alike."""
    path = tmp_path / "state.db"
    with create_open_state(path, 20_000) as (_, described):
        halves = rows(path, Half)
    assert sum(half.statements[-1].funds for half in halves) == described.open_funds == 20_000
    assert [half for half in halves if half.other is not None] == []
    assert len(halves) == described.open_blocks
    pairs = Counter((half.broker, half.investor) for half in halves).most_common()
    assert len(pairs) == 40
    assert pairs[0][1] > 20 * pairs[-1][1]
    assert max(len(index.texts) for index in rows(path, Index)) > LISTED_MAX / 3


def test_the_same_market_says_the_same():
    """Measurements on different days and machines are of the same trades."""
    first, second = TradeGenerator(1), TradeGenerator(1)
    assert [first.trade(10) for _ in range(100)] == [second.trade(10) for _ in range(100)]
    assert TradeGenerator(2).trade(10) != TradeGenerator(1).trade(10)


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (("--pairs", "10"), "--pairs does not apply to node, only to: diagnosis"),
        (("diagnosis", "--members", "3"), "--members does not apply to diagnosis, only to: node, ledger"),
        (("width", "--minutes", "10"), "--minutes does not apply to width, only to: soak"),
        (("width", "--messages", "26"), "--messages must be at most 25"),
        (("ledger", "--processes", "2"), "--processes does not apply to ledger"),
        (("ledger", "--messages", "10"), "--messages does not apply to ledger"),
        (("matching", "--messages", "10"), "--messages does not apply to matching"),
        (("matching", "--members", "3"), "--members does not apply to matching"),
        (("whole", "--funds", "9"), "--funds must be at least 10"),
        (("whole", "--funds", "10", "--members", "3"), "--members cannot be combined with --funds"),
        (("--members", "2"), "--members must be 1 or 3"),
        (("processes", "--processes", "1"), "--processes must be at least 2"),
        (("--members", "3", "--beside", "."), "--members cannot be combined with --beside"),
        (("--beside", "tests"), "tests has no .venv/bin/python"),
    ],
)
def test_options_that_do_not_fit(arguments: tuple[str, ...], told: str):
    done = yakujo("bench", *arguments)
    assert (done.returncode, done.stderr.count("\n"), done.stdout) == (2, 1, "")
    assert told in done.stderr


@pytest.mark.timeout(400)  # two nodes start one after the other
def test_two_releases_in_turns(tmp_path: Path):
    """A developer sees a change's effect on processor time, with match workers and a store in use."""
    options = ("--funds", "1", "--older", "1000", "--beside", sys.prefix, "--directory", str(tmp_path))
    options = (*options, "--processes", "2")
    report = BesideReport.model_validate(as_data("bench", "--quick", *options))
    assert report.funds_per_message == 1
    assert [side.name for side in report.sides] == ["this release", sys.prefix]
    own, other = ([process.name for process in side.processes] for side in report.sides)
    assert (set(own), set(other)) == ({*other, "judge 1"}, {"writer", "nats-server", ALL})
    assert "busiest process" in shown(report)


@pytest.mark.timeout(400)  # two nodes start one after the other
def test_nodes_with_several_processes(tmp_path: Path):
    """The report shows the rate for each number of processes, and that no client waits longer."""
    options = ("--quick", "--processes", "2", "--funds", "1", "--directory", str(tmp_path))
    report = ProcessesReport.model_validate(as_data("bench", "processes", *options))
    assert [node.name for node in report.nodes] == ["1 process", "2 processes"]
    assert without_unit(report) == set()
    for node in report.nodes:
        assert 0 < node.slowest_messages_per_second <= node.fastest_messages_per_second
        assert 0 < node.result_alone.median_milliseconds <= node.result_alone.p99_milliseconds
    assert "match worker 1" in shown(report)
