"""A period's trades, counted one by one from extracts, add up to the statistics of the whole store."""

from collections import Counter
from contextlib import closing
from datetime import date, time
from decimal import Decimal
from pathlib import Path

import pytest
from listed import LONG, viewed
from random_talk import Talk
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.stores.trade_days import FUNDS, TradeDays, calculated, noticed

from canonical.diagnosis.cause import Aspect
from node.core.store.connections import connect
from node.core.store.store import STORE_FILE
from node.reporting.breaks.open_trades.reasons import CauseFinding
from node.reporting.stats import period_trades
from node.reporting.stats.period_figures import PeriodFigures, select_trades, sum_figures
from node.reporting.stats.period_trades import Fail, Period, PeriodCounter, PeriodTrade
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.web.page.reports.report_tables import ReportWording
from node.web.page.shell.renderer import get_translator

DAY, BY = date(2026, 11, 20), time(9, 20)


def counted(days: TradeDays, counter: PeriodCounter) -> list[PeriodTrade]:
    days.write_state()
    with closing(connect(days.path)) as connection:
        connection.execute(
            "INSERT OR IGNORE INTO decided SELECT position, x'00', '', 'final', 0, 'matching/3:' FROM said"
        )
    with TradeIndex(days.path.parent) as index, viewed(days.path.parent) as store:
        index.catch_up(store, LONG)
        found = counter.count(store, Period(INVESTOR, DateRange(DAY, DAY), by=BY), DAY, LONG)
    assert isinstance(found, list)
    return found


def assert_same(figures: PeriodFigures, days: TradeDays) -> None:
    total, counts = days.report(by=BY).total, figures.counts
    assert (counts["trades"], counts["on_time"], counts["late"]) == (total.trades, total.on_time, total.late)
    assert counts["cancelled"] == total.cancelled + total.cancelled_after_match
    assert (figures.on_time_share, figures.to_match) == (total.on_time_share, total.to_match)


@pytest.mark.heavy
@pytest.mark.parametrize("contract", ["matching/1", "matching/5"])
@pytest.mark.parametrize("seed", range(6))
def test_random_corrections_and_cancellations(tmp_path: Path, monkeypatch, contract: str, seed: int):
    monkeypatch.setattr(period_trades, "BATCH", 2)
    talk, counter = Talk(tmp_path, contract, seed), PeriodCounter()
    for _ in range(6):
        for _ in range(8):
            talk.speak()
        trades = counted(talk.days, counter)
        assert_same(sum_figures(trades), talk.days)
        causes = Counter(cause for one in trades for cause in one.statistics.causes or ())
        assert causes == {
            (one.field, one.kind, one.parts_at): one.trades for one in talk.days.report().causes
        }


def test_the_time_to_match_begins_with_an_answer_to_the_block(tmp_path: Path):
    days, links = TradeDays(tmp_path / STORE_FILE), {"links": {"client_order": "T"}}
    days.submit(BROKER, {"notice": "N", **links}, at="09:00:00")
    days.submit(INVESTOR, {"block_response": "R", "answers": "N", "agreed": True}, at="09:01:00")
    days.submit(INVESTOR, {"instruction": "I", "funds": FUNDS, **links}, at="09:03:00")
    days.submit(BROKER, {"confirmation": "C", "funds": FUNDS, **links}, at="09:07:00")
    days.submit(INVESTOR, {"affirmation": "F", "answers": "C", "affirmed": True}, at="09:15:00")
    figures = sum_figures(counted(days, PeriodCounter()))
    assert figures.to_match.median_seconds == 14 * 60
    assert_same(figures, days)


def test_currencies_are_never_added(tmp_path: Path):
    days = TradeDays(tmp_path / STORE_FILE)
    for name, currency, price in (("1", "JPY", "1000"), ("2", "USD", "10.5"), ("3", "USD", "20")):
        terms = {"currency": currency, "price": price, "quantity": "100"}
        days.submit(BROKER, *noticed(name, funds=("F1 100 commission=5 tax=0",), **terms), at="09:00:00")
        days.submit(INVESTOR, *calculated(name, funds=("F1 100 commission=7 tax=0",), **terms), at="09:00:00")
    trades = [trade._replace(fail=Fail.AT_RISK) for trade in counted(days, PeriodCounter())]
    figures = sum_figures(trades)
    [cause] = [name for name in figures.counts if ".commission." in name]
    assert figures.amounts["at_risk"] == {"JPY": Decimal(100_007), "USD": Decimal(1_057 + 2_007)}, "its own"
    assert (
        ReportWording(get_translator("en")).money(figures.amounts["at_risk"]["USD"], "USD") == "3,064.00 USD"
    )
    assert [len(select_trades(trades, cause, one)) for one in ("", "JPY", "USD", "EUR")] == [3, 1, 2, 0]


def test_a_trade_that_becomes_disputed_is_no_longer_agreed(tmp_path: Path):
    days, counter = TradeDays(tmp_path / STORE_FILE), PeriodCounter()
    days.submit(BROKER, *noticed("1"), at="09:00:00")
    last = days.submit(INVESTOR, *calculated("1"), at="09:01:00")
    assert [one.standing for one in counted(days, counter)] == ["on_time"]
    with closing(connect(days.path)) as connection:
        connection.execute(
            "INSERT INTO attested VALUES (?, 'sp2', 'other', '', ?, ?)", (last, INVESTOR, last)
        )
        connection.execute("UPDATE decided SET finality = 'disputed' WHERE position = ?", (last,))
    assert [one.standing for one in counted(days, counter)] == ["open"]


def test_every_kind_and_step_of_a_cause_has_a_text():
    codes = {*(f"reports_kind_{one}" for one in CauseFinding), *(f"reports_step_{one}" for one in Aspect)}
    assert codes <= get_translator("en").texts.keys()
