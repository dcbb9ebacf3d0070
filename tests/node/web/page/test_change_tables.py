"""The tables of what an action changes."""

from node.web.page.change_tables import tabulate_changes
from node.web.trade_actions.preview import FigureChange


def test_each_fee_that_changes_has_its_own_row():
    change = FigureChange("F1", "fees", "exchange 1500, stamp 7", "levy 20, stamp 7")
    [table] = tabulate_changes([change], is_bond=False)
    assert [row.field for row in table.rows] == ["fee exchange", "fee levy"]
    assert not any(row.name.ja.isascii() for row in table.rows)
