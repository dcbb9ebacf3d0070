"""Identifiers made of digits are shown as they were stated; only amounts get thousands separators."""

import pytest

from canonical.message import Role
from canonical.rules import SETTLEMENT_FIELDS
from node.overview.grouping import values_of
from node.overview.reasons import Parted
from node.page.digits import Piece
from node.page.fund_figures import row_of


@pytest.mark.parametrize("field", [*SETTLEMENT_FIELDS, "account", "instrument", "client_order"])
def test_an_identifier_keeps_its_digits(field: str):
    row = row_of(field, "0012345", "12345", {}, differs=True)
    assert (row.yours, row.theirs) == ((Piece("0012345", differs=True),), (Piece("12345", differs=True),))
    assert values_of(Parted("F1", field, "0012345", "12345"), Role.BROKER) == ("0012345", "12345")


@pytest.mark.parametrize("field", ["quantity", "price", "net", "total_net", "funds_quantity"])
def test_an_amount_is_grouped(field: str):
    assert row_of(field, "12345", "12345", {}, differs=False).yours == (Piece("12,345"),)
    assert values_of(Parted("F1", field, "12345", "9001"), Role.BROKER) == ("12,345", "9,001")
