"""`yakujo bench whole` with a real daemon, FIX engines and folders."""

import io

import pytest
from rich.console import Console

from node.trials.bench.options import BenchOptions
from node.trials.bench.report import print_report
from node.trials.bench.runner import run_benchmark

pytestmark = pytest.mark.process


@pytest.mark.timeout(400)
def test_ten_funds_take_more_disk_than_one():
    """The benchmark itself fails unless each client gets each net amount exactly once."""
    report = run_benchmark("whole", BenchOptions(quick=True))
    one, ten = report.costs
    assert (one.funds, ten.funds) == (1, 10)
    assert 2.048 < one.ledger_kilobytes < ten.ledger_kilobytes  # two submissions, padded to 1 KiB or more
    assert 0 < one.fix_kilobytes < ten.fix_kilobytes
    assert one.store_kilobytes < ten.store_kilobytes
    assert min(ten.processor_milliseconds, ten.latency_milliseconds, ten.messages_per_second) > 0
    print_report(report, Console(file=(printed := io.StringIO())))
    assert "Funds: 10. Members: 1" in printed.getvalue()


@pytest.mark.timeout(400)
def test_a_close_is_instructed_and_settled():
    """The benchmark itself fails unless every answer is stored, and every instruction has settled."""
    report = run_benchmark("close", BenchOptions(quick=True))
    assert 0 < report.costs[0].writer_percent < 100
    print_report(report, Console(file=(printed := io.StringIO())))
    assert "Trades: 10. Instructions: 46. Older trades: 10" in printed.getvalue()


@pytest.mark.timeout(400)
def test_a_block_is_confirmed_fund_by_fund():
    """The benchmark itself fails unless each fund's net amount is copied and instructed exactly once."""
    report = run_benchmark("funds", BenchOptions(quick=True))
    [cost] = report.costs
    assert (report.small_funds, report.large_funds) == (1, 10)
    assert cost.ratio == pytest.approx(cost.large_seconds / cost.small_seconds)
    print_report(report, Console(file=(printed := io.StringIO())))
    assert "funds: 10, s" in printed.getvalue()
