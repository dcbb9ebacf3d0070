"""Identifiers made of digits are shown as they were stated; only amounts get thousands separators."""

import pytest

from canonical.message import Role
from canonical.rules import SETTLEMENT_FIELDS
from node.reporting.breaks.open_trades.break_groups import format_both_values
from node.reporting.breaks.open_trades.reasons import FieldMismatch
from node.web.page.shell.digits import FigureSegment
from node.web.page.trade.fund_figures import build_figure_row


@pytest.mark.parametrize("field", [*SETTLEMENT_FIELDS, "account", "instrument", "client_order"])
def test_an_identifier_keeps_its_digits(field: str):
    row = build_figure_row(field, "0012345", "12345", {}, differs=True)
    assert (row.yours, row.theirs) == (
        (FigureSegment("0012345", differs=True),),
        (FigureSegment("12345", differs=True),),
    )
    assert format_both_values(FieldMismatch("F1", field, "0012345", "12345"), Role.BROKER) == (
        "0012345",
        "12345",
    )


@pytest.mark.parametrize("field", ["quantity", "price", "net", "total_net", "funds_quantity"])
def test_an_amount_is_grouped(field: str):
    assert build_figure_row(field, "12345", "12345", {}, differs=False).yours == (FigureSegment("12,345"),)
    assert format_both_values(FieldMismatch("F1", field, "12345", "9001"), Role.BROKER) == ("12,345", "9,001")


@pytest.mark.parametrize(
    ("field", "currency", "values", "expected"),
    [
        ("commission", "USD", ("10", "10.01"), ["10.0[0]", "10.0[1]"]),
        ("net", "USD", ("72594.1", "72594.11"), ["72,594.1[0]", "72,594.1[1]"]),
        ("fee other", "KWD", ("1.5", ""), ["[1.500]", ""]),
        ("net", "JPY", ("999", "1000"), ["[999]", "[1,000]"]),
        ("settlement_amount", "JPY", ("5.1 USD", "5.1 USD"), ["5.10 USD", "5.10 USD"]),
        ("price", "USD", ("10", "10.01"), ["10", "10.0[1]"]),
        ("quantity", "USD", ("100", "200"), ["[1]00", "[2]00"]),
    ],
)
def test_an_amount_has_its_currencys_decimals_and_its_differing_digits_marked(
    field, currency, values, expected
):
    row = build_figure_row(field, *values, {}, differs=True, currency=currency)
    marked = (
        "".join(f"[{piece.text}]" if piece.differs else piece.text for piece in side)
        for side in (row.yours, row.theirs)
    )
    assert list(marked) == expected
