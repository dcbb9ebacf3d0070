"""The busts and corrections that leave a trade uncovered, with a model-written row for each clause.

`journal_notation` explains the texts.
"""

from datetime import date
from decimal import Decimal

import pytest
from journal_notation import AFFIRMED, REDUCED, REPRICED, deals, describe_conflicts

from canonical.journal.entry import Line
from canonical.journal.working_orders import covers

ORDERED = "S order=O1; affirm S"
BUST = "report_changed E"


@deals(
    a_report_in_force=(f"E 100 order=O1; {ORDERED}", ""),
    a_bust=(f"E order=O1; {ORDERED}; cancel E", BUST),
    a_cancelled_notice=(f"N order=O1; {ORDERED}; cancel N", "notice_cancelled N"),
    a_corrected_notice=(f"N order=O1; {ORDERED}; N2 500 order=O1 replaces=N", "report_changed N"),
    a_new_fill_covers_it=(f"E order=O1; cancel E; E2 order=O1; {ORDERED}", ""),
    one_share_is_missing=(f"E order=O1; {ORDERED}; E2 599 order=O1 replaces=E", BUST),
    a_notice_covers_no_execution=(f"E order=O1; cancel E; N order=O1; {ORDERED}", BUST),
    an_execution_covers_a_notice=(f"N order=O1; cancel N; E order=O1; {ORDERED}", ""),
    a_notice_covers_a_notice=(f"N order=O1; cancel N; N2 order=O1; {ORDERED}", ""),
    another_order_does_not=(f"E order=O1; cancel E; E2 order=O2; {ORDERED}", BUST),
    another_order_is_bust=(f"E order=O2; cancel E; {ORDERED}", ""),
    a_sale_is_bust=(f"E sell order=O1; cancel E; {ORDERED}", ""),
    a_cent_more=("E USD order=O1; S USD order=O1; affirm S; E2 USD price=100.01 order=O1 replaces=E", BUST),
    a_rounded_price=(
        "E EUR order=O1; S EUR order=O1; affirm S; E2 EUR price=100.009 order=O1 replaces=E",
        "",
    ),
    another_settlement_date=(f"E order=O1; {ORDERED}; E2 later order=O1 replaces=E", BUST),
    one_report_keeps_the_date=(
        f"E 300 order=O1; E3 300 order=O1; {ORDERED}; E2 300 later order=O1 replaces=E",
        "",
    ),
    the_trade_never_had_its_date=(f"E later order=O1; {ORDERED}; E2 later order=O1 replaces=E", ""),
    the_order_goes_on=(f"E order=O1; {ORDERED}; E2 900 price=101 order=O1 replaces=E", ""),
    a_larger_order_is_repriced=(f"E 900 order=O1; {ORDERED}; E2 900 price=101 order=O1 replaces=E", BUST),
    it_shrinks_at_another_price=(f"E 900 order=O1; {ORDERED}; E2 800 price=101 order=O1 replaces=E", ""),
    it_is_restated=(f"E 900 order=O1; {ORDERED}; E2 900 order=O1 replaces=E", ""),
    it_never_had_the_price=(f"E 900 price=102 order=O1; {ORDERED}; E2 900 price=101 order=O1 replaces=E", ""),
    a_notice_gains_its_funds=("N order=O1; S order=O1 replaces=N; affirm S", ""),
    after_a_correction=("N order=O1; N2 order=O1 replaces=N; S order=O1 replaces=N2; affirm S", ""),
    two_trades_share_the_order=(
        f"E order=O1; E2 order=O1; {ORDERED}; S2 order=O1; affirm S2 T2; cancel E",
        f"{BUST}, {BUST} T2",
    ),
    one_of_them_is_cancelled=(
        f"E order=O1; E2 order=O1; {ORDERED}; S2 order=O1; affirm S2 T2; cancel E; end T2",
        "",
    ),
    one_of_them_is_a_sale=(
        f"E order=O1; E2 order=O1; {ORDERED}; S2 sell order=O1; affirm S2 T2; cancel E",
        "",
    ),
    the_other_has_its_own_order=(
        f"E order=O1; E2 order=O1; {ORDERED}; S2 order=O2; affirm S2 T2; cancel E",
        "",
    ),
    that_order_is_short=(
        f"E order=O1; E2 order=O1; E3 100 order=O2; {ORDERED}; S2 order=O2; affirm S2 T2; cancel E",
        "",
    ),
    the_others_second_order_covers_it=(
        f"E order=O1; E2 order=O1; E3 order=O2; {ORDERED}; S2 order=O1+O2; affirm S2 T2; cancel E",
        "",
    ),
    the_others_second_order_is_bust=(
        f"E order=O1; E2 order=O2; E3; cancel E3; {ORDERED}; S2 order=O1+O2; affirm S2 T2; cancel E2",
        "report_changed E2 T2",
    ),
    the_trade_follows_the_correction=(
        f"E order=O1; {ORDERED}; E2 500 order=O1 replaces=E; {REDUCED}; match S2",
        "",
    ),
    it_is_amended_after_its_cover=(
        f"E order=O1; E2 order=O1 replaces=E; {ORDERED}; {REPRICED}; match S2",
        "",
    ),
    it_was_amended_before=(f"E order=O1; {ORDERED}; {REPRICED}; match S2; E2 order=O1 replaces=E", BUST),
    the_rest_covers_only_a_former_revision=(
        "E 500 order=O1; E2 100 order=O1; S A:500 order=O1; affirm S; S2 replaces=S; match S2; cancel E2",
        "report_changed E2",
    ),
    without_orders=(f"E; {AFFIRMED}; cancel E", BUST),
    only_the_trade_has_an_order=(f"E; {ORDERED}; cancel E", BUST),
    an_equal_report_remains=(f"E; E2; {AFFIRMED}; cancel E", ""),
    it_remains_beside_a_smaller_one=(f"E 100; E2; {AFFIRMED}; S2 A:900; affirm S2 T2; cancel E", ""),
    it_covers_only_one_trade=(f"E; E2; {AFFIRMED}; S2; affirm S2 T2; cancel E", f"{BUST} T2"),
    it_is_another_orders=(f"E; E2 order=O2; {ORDERED}; cancel E", BUST),
    it_is_another_trades=(f"E; E2 order=O2; {AFFIRMED}; S2 order=O2; affirm S2 T2; cancel E", BUST),
    a_trade_with_its_own_report_needs_no_other=(
        f"E; E2 900; E3 order=O2; {AFFIRMED}; S2 order=O2; affirm S2 T2; cancel E",
        "",
    ),
    it_has_another_date=(f"E; E2 later; {AFFIRMED}; cancel E", BUST),
    it_has_another_price=(f"E; E2 price=101; {AFFIRMED}; cancel E", BUST),
    a_bust_at_another_price=(f"E price=90; cancel E; {AFFIRMED}", ""),
    beside_one_at_the_price=(f"E2 price=90; cancel E2; E; {AFFIRMED}; cancel E", BUST),
    a_smaller_bust=(f"E 599; cancel E; {AFFIRMED}", ""),
    a_larger_bust=(f"E 601; cancel E; {AFFIRMED}", BUST),
    one_fill_of_an_average=(f"E 200 price=98; E2 400 price=101; {AFFIRMED}; cancel E", BUST),
    an_earlier_bust_is_not_in_the_average=(
        f"E3 price=90; cancel E3; E 200 price=98; E2 400 price=101; {AFFIRMED}; cancel E",
        BUST,
    ),
    nor_is_the_correction=(f"E 200 price=98; E2 400 price=101; {AFFIRMED}; E3 100 price=98 replaces=E", BUST),
)
def test_the_reports_that_remain_after_a_change_must_cover_the_trade(text, expected):
    assert describe_conflicts(text) == expected


@pytest.mark.parametrize(
    ("price", "steps", "is_covered"),
    [
        ("100.009", ("0.01", "0.001"), True),
        ("99.991", ("0.001", "0.01"), True),
        ("100.01", ("0.01", "0.01"), False),
        ("99.99", ("0.01", "0.01"), False),
    ],
)
def test_a_working_orders_total_covers_a_booking_only_within_a_price_step(price, steps, is_covered):
    reported, booked = (
        Line("", Decimal(700), Decimal(one), Decimal(step), date(2026, 11, 25))
        for one, step in zip(("100", price), steps, strict=True)
    )
    assert covers(reported, booked) is is_covered
