"""The demo works on any day: weekends, holidays, and beyond the shipped calendars."""

import subprocess
from datetime import date, timedelta
from decimal import Decimal
from pathlib import Path

import pytest

from canonical.calculation.accrued import Accrual, accrual_on
from canonical.calendar import Calendar
from node.consortium.network.network_file import Security
from node.trials.demo.dates import list_trade_dates
from node.trials.demo.earlier_days import script_earlier_days
from node.trials.demo.instruments import add_to_plan, list_instrument_trades
from node.trials.replay_clock import ReplayClock


@pytest.mark.parametrize(
    ("today", "traded", "settles"),
    [
        ("2026-11-20", "2026-11-20", "2026-11-25"),  # Monday 23 is a holiday
        ("2026-11-23", "2026-11-20", "2026-11-25"),
        ("2026-12-26", "2026-12-25", "2026-12-29"),  # a Saturday
        ("2027-01-03", "2026-12-30", "2027-01-05"),  # closed from 31 December to 3 January
        ("2029-01-03", "2028-12-29", "2029-01-05"),
        ("2038-01-03", "2037-12-30", "2038-01-05"),  # the shipped calendar ends in between
        ("2042-01-02", "2041-12-30", "2042-01-07"),
    ],
)
def test_trades_are_dated_on_the_latest_business_day(today: str, traded: str, settles: str):
    assert [tuple(map(str, one)) for one in list_trade_dates(date.fromisoformat(today))] == [
        (traded, settles)
    ]


def test_the_bonds_accrue_what_the_nodes_calculate_on_every_day():
    plan = add_to_plan({"relationships": [], "securities": []}, date(2040, 1, 4))  # beyond the shipped years
    [london] = (Calendar.model_validate(one) for one in plan["calendars"] if one["name"] == "LONDON")
    for number in range(4 * 365):
        [(traded, _)] = list_trade_dates(date(2026, 1, 5) + timedelta(days=number))
        for trade in list_instrument_trades(traded)[:3]:
            coupon = Security.model_validate(trade.security).coupon
            accrual = accrual_on(coupon, trade.settles, [london])
            assert isinstance(accrual, Accrual), (traded, accrual)
            amount = accrual.amount(Decimal(trade.terms["53"]), 0 if trade.terms["15"] == "JPY" else 2)
            assert (accrual.days, amount) == (int(trade.terms["157"]), Decimal(trade.amounts["742"])), traded


@pytest.mark.parametrize("earlier", [0, 1, 2, 10])
def test_earlier_days_are_played_in_order_and_end_on_the_latest(earlier: int):
    days = list_trade_dates(date(2027, 1, 6), earlier)
    steps = script_earlier_days(days, seed=1, pages=True).steps
    assert [step.at for step in steps] == sorted(step.at for step in steps)
    assert [step.opens for step in steps if step.opens] == [one.traded for one in days]


@pytest.mark.parametrize("leis", [[], ["9999DEMOBROKER000000", "353800EXAMPLE0000000"]])
def test_the_replay_clock_starts_no_other_node_than_the_demos(leis: list[str], tmp_path: Path):
    institutions = "".join(f'[[institutions]]\nlei = "{lei}"\n' for lei in leis)
    (tmp_path / "network.toml").write_text(f'name = "demo"\n{institutions}')
    command = [*ReplayClock(tmp_path / "clock").command, "run", str(tmp_path)]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert ended.returncode == 1
    assert "only runs the nodes of `yakujo demo`" in ended.stderr
