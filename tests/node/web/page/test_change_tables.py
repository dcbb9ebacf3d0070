"""The tables of what an action changes."""

import pytest

from node.web.page.trade.change_tables import sum_net_change, sum_paid_change, tabulate_changes
from node.workflow.trade_actions.preview import FigureChange


def test_each_fee_that_changes_has_its_own_row():
    change = FigureChange("F1", "fees", "exchange 1500, stamp 7", "levy 20, stamp 7")
    [table] = tabulate_changes([change], is_bond=False)
    assert [row.field for row in table.rows] == ["fee exchange", "fee levy"]
    assert not any(row.name.ja.isascii() for row in table.rows)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ([("F1", "net", "100", "130"), ("F2", "net", "50", "45")], 25),
        ([("F1", "net", "100", ""), ("F1", "quantity", "10", "")], -100),
        ([("F1", "net", "", "100")], None),  # the firm had only allocated
        ([("F1", "net", "100", "130"), (None, "side", "buy", "sell")], None),
        ([("F1", "net", "100", "130"), ("F1", "currency", "JPY", "USD")], None),
    ],
)
def test_net_change_is_given_only_for_comparable_amounts(changes: list[tuple], expected: int | None):
    assert sum_net_change([FigureChange(*one) for one in changes]) == expected


@pytest.mark.parametrize(("after", "expected"), [("14900 JPY", {"JPY": -100}), ("90 EUR", {}), ("", {})])
def test_settlement_amounts_are_compared_in_one_currency(after: str, expected: dict[str, int]):
    assert sum_paid_change([FigureChange("F1", "settlement_amount", "15000 JPY", after)]) == expected
