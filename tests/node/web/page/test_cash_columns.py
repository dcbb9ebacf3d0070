"""Cash leaves out columns without a figure, but never what a fund receives in all."""

from datetime import UTC, date, datetime
from decimal import Decimal

from node.reporting.trade_index.cash import CashTotals
from node.web.page.reports.cash_view import CashPage, DayCash, FundCash

DAY = date(2026, 11, 25)


def test_a_net_of_zero_is_a_figure():
    both = CashTotals(Decimal(5), Decimal(5), 2)
    fund = FundCash(
        "F1",
        "",
        agreed=both,
        open=CashTotals(),
        theirs=CashTotals(),
        instructed=CashTotals(),
        settled=CashTotals(),
    )
    at = datetime(2026, 11, 20, tzinfo=UTC)
    left_out = CashPage(
        day=DAY,
        shown=(DayCash(DAY, "JPY", (fund,)),),
        others=(),
        has_investors=False,
        at=at,
        complete_from=None,
        is_agreed_alone=False,
    ).columns_without_figures
    assert "cash_pays_open" in left_out
    assert left_out.isdisjoint({"cash_pays", "cash_receives", "cash_net"})
