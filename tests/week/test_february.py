"""The week of February. test_week.py explains the method."""

import pytest
from week_cases import FEBRUARY, check_cures, check_fix_traffic, check_known_causes

pytestmark = pytest.mark.starts_at("2027-02-08T07:00")


@pytest.mark.timeout(900)
async def test_only_known_causes_keep_a_sound_trade_from_going_straight_through(tmp_path, monkeypatch):
    monkeypatch.setattr("week_provider.Provider.validates_output", False)
    monkeypatch.chdir(tmp_path)
    await check_known_causes(FEBRUARY)


@pytest.mark.timeout(1800)
async def test_without_terms_no_curable_cause_returns(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    await check_cures(FEBRUARY)


@pytest.mark.heavy
def test_a_stock_fix_engine_accepts_the_traffic():
    check_fix_traffic(FEBRUARY)
