"""A break names the part of the net difference that its first cause does not explain."""

import pytest
from scenes.trading.trades import BROKER, INVESTOR, MORNING, Replica, message, submission

from canonical.message import Role
from canonical.result import Result
from node.reporting.breaks.base.models import OpenCause
from node.reporting.breaks.base.open_trade import BreakViewer, OpenTrade
from node.reporting.breaks.open_trades.causes import list_breaks


def find_break(first: str, second: str, side: str) -> OpenCause:
    """Match the broker's figures against two funds of 1,400 shares at 1,000, with a commission of 100."""
    replica = Replica(contract="matching/5")
    deal = {"quantity": "2800", "price": "1000", "side": side, "links": {"client_order": "O1"}}
    for sender, kind, changes in (
        (INVESTOR, "calculation", ("", "")),
        (BROKER, "confirmation", (first, second)),
    ):
        funds = [f"F{number} 1400 commission=100 {one}" for number, one in enumerate(changes, start=1)]
        outcomes = replica.apply(submission(sender, message({kind: "R1", "funds": funds, **deal})))
    [result] = [one for one in outcomes if isinstance(one, Result)]
    terms = result.terms
    head = ("T", BROKER, INVESTOR, terms.side, "7203", terms.trade_date, terms.settlement_date, MORNING)
    trade = OpenTrade(*head, result.status, currency="JPY", funds=result.funds, diagnosis=result.diagnosis)
    return list_breaks([trade], BreakViewer(Role.INVESTOR, {}))[0]


@pytest.mark.parametrize(
    ("first", "second", "side", "expected"),
    [
        ("commission=130", "", "buy", None),
        ("commission=130", "commission=150", "sell", None),
        ("stamp=200", "", "sell", None),
        ("net=14001100", "", "buy", None),  # the net amount is the cause
        ("price=1001", "", "buy", None),
        ("price=1001 gross=none", "", "buy", None),
        ("commission=130 net=14001430", "", "buy", "12,601,287 yen of"),
        ("commission=130 tax=9010", "", "sell", "9,000 yen of"),
        ("commission=130 stamp=70000", "", "buy", "70,000 yen of"),
        ("commission=130", "accrued=5000", "buy", "5,000 yen of"),
        ("price=1001 gross=none stamp=700", "", "buy", "700 yen of"),
        ("price=1001 net=2400110", "", "buy", "The net difference of 1,000,000 yen"),
    ],
)
def test_a_small_cause_hides_no_large_difference(first: str, second: str, side: str, expected: str | None):
    found = find_break(first, second, side)
    note = found.rows[0].note
    if expected is None:
        assert note is None
    else:
        assert note.en.startswith(expected)
        assert note.ja in found.text.ja
