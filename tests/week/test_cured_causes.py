"""Firms that sign no terms beforehand cure each cause once: in the week of June, and in that of November."""

import june
import pytest
from week_cases import NOVEMBER, check_cures
from week_player import Practice, play_week


@pytest.mark.timeout(900)
@pytest.mark.starts_at("2027-06-14T07:00")
async def test_a_cause_that_is_cured_in_the_evening_touches_no_later_trade(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    practice = Practice(
        accepts_terms=False,
        meanings={"ZQ7": "F1", "STO": "cancel"},
        late_ssis=[("birch", "FR")],
    )
    outcome = await play_week(june.build(), {}, {}, practice=practice)
    print(f"\n{outcome.format({})}")
    touched = {one.trade.description for one in outcome.touches if one.trade and one.trade.sound}
    assert touched == {f"{one.name}, Tuesday" for one in june.LATER if one.sound and one.country != "CA"}
    assert (outcome.wrong, outcome.list_unnoticed_breaks(), outcome.unsettled) == ([], [], {})


@pytest.mark.timeout(1800)
@pytest.mark.starts_at("2026-11-02T07:00")
async def test_without_terms_no_curable_cause_returns(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    await check_cures(NOVEMBER)
