"""The small day of `make demo` shows every format, a guest and a break."""

import re
from datetime import date
from pathlib import Path

import pytest

from node.trials.demo import DemoOptions, script_latest_day
from node.trials.demo.dates import list_trade_dates
from node.trials.demo.guest import GUEST
from node.trials.demo.instruments import list_instrument_trades
from node.trials.demo.market import EXTRA_MANAGERS, MANAGERS
from node.trials.demo.scenario_builder import USUAL_PERCENT

MAKEFILE = Path(__file__).parents[3] / "Makefile"


@pytest.mark.parametrize("today", ["2026-11-20", "2026-12-26", "2027-01-01", "2028-02-29", "2042-07-04"])
def test_the_day_has_a_match_with_every_firm_and_every_kind_of_problem(today: str):
    [command] = re.findall(r"bin/yakujo demo .*", MAKEFILE.read_text(encoding="utf-8"))
    options = DemoOptions(**{name: int(value) for name, value in re.findall(r"--(\w+) (\d+)", command)})
    [dates] = list_trade_dates(date.fromisoformat(today))
    blocks = script_latest_day(options, dates).blocks
    assert len(blocks) < DemoOptions().blocks
    matched = {one.client for one in blocks if one.story == "matched"}
    assert matched == {firm.client for firm in (*MANAGERS, *EXTRA_MANAGERS, GUEST)}
    assert {one.story for one in blocks} == {"matched", "mismatched", *USUAL_PERCENT}
    assert {one.detail for one in blocks} >= {one.title for one in list_instrument_trades(dates.traded)}
