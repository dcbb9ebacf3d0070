"""The weeks without any terms or tariffs, with clerks who follow only Today each evening."""

import re

import july
import pytest
import september
import test_july
import test_september
from july.firms import RATES
from scenes.market_practice.instruction_rules import PLACES_BY_BIC
from test_week import CASES
from week_player import Practice, play_week
from week_setup import name_custodian

pytestmark = pytest.mark.timeout(1800)


@pytest.mark.parametrize("case", CASES)
async def test_no_curable_cause_returns_in_an_ordinary_week(case, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    await check_week(case.build(), case.options, Practice(tariffs=case.rules))


@pytest.mark.starts_at("2027-07-12T07:00")
async def test_no_curable_cause_returns_in_july(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(PLACES_BY_BIC, "JJSDJPJ1XXX", PLACES_BY_BIC["JJSDJPJTXXX"])  # the week's JASDEC
    tariffs = {
        f"{broker} {manager}": re.sub(r"(?m)^compare\..*", "", test_july.write_rules(broker, manager))
        for broker, manager, _ in RATES
    }
    await check_week(july.build(), test_july.OPTIONS, Practice(aliases=test_july.ALIASES, tariffs=tariffs))


@pytest.mark.starts_at("2027-09-13T07:00")
async def test_no_curable_cause_returns_in_september(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    week = september.build()
    vouched = {name_custodian(firm.code): ("--answer=place_of_trade=XOFF",) for firm in week.firms}
    await check_week(week, test_september.OPTIONS | vouched, Practice(tariffs=test_september.RULES))


async def check_week(week, options, practice):
    outcome = await play_week(week, options, {}, practice=practice._replace(accepts_terms=False))
    print(f"\n{outcome.format({})}")
    # An instruction for a real break is among the wrong ones.
    assert (outcome.wrong, outcome.list_unnoticed_breaks()) == ([], [])
    assert {cause: days for cause, days in outcome.curable.items() if len(days) > 1} == {}
