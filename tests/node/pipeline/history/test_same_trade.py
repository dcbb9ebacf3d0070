"""Each clause of the comparison between a stopped message and a later one."""

from dataclasses import replace
from datetime import date
from decimal import Decimal

import pytest

from node.pipeline.history.same_trade import compare_trades, may_be_among, may_repeat
from node.pipeline.history.trade_outline import (
    OutlinedFund,
    TradeOutline,
    echo_outlines,
    load_outlines,
    read_outline,
)

DAY, NEXT_DAY, GENERATED = date(2026, 11, 19), date(2026, 11, 20), "SAAAAAAAAAAAAAAA"


def funds(*shares, amount=3000):
    """Build funds from pairs of code and quantity."""
    return tuple(
        OutlinedFund(code, Decimal(quantity), gross=Decimal(amount), net=Decimal(amount))
        for code, quantity in shares
    )


STOPPED = TradeOutline(
    names=("A1",),
    kinds=("confirmation",),
    counterparty="MANAGER",
    isin="TOYOTA",
    side="buy",
    trade_date=DAY,
    settlement_date=date(2026, 11, 25),
    quantity=Decimal(300),
    price=Decimal(20),
    funds=funds(("F1", 100), ("F2", 200)),
    orders=("client_order=O1",),
)
LATER = replace(STOPPED, names=("B1",))
LARGER = {"quantity": 900, "funds": funds(("F1", 400), ("F2", 500))}
ONE_FUND = {"quantity": 100, "funds": funds(("F1", 100)), "is_part": True}
NO_FUND = ONE_FUND | {"funds": funds(("", 100)), "rejected_values": ("F9",)}
TYPO = {"isin": "", "rejected_values": ("US9001851017",)}
NAMED, NET, DATE = {"names": ("A1",)}, {"disputed": ("net",)}, {"disputed": ("settlement_date",)}


@pytest.mark.parametrize(
    ("stopped", "later", "expected"),
    [
        ({}, {}, "SAME"),
        ({}, {"counterparty": "RIVAL"}, "OTHER"),
        ({}, {"isin": "SONY"}, "OTHER"),
        ({}, {"side": "sell"}, "OTHER"),
        ({}, {"trade_date": NEXT_DAY}, "OTHER"),
        ({}, LARGER, "OTHER"),
        ({"funds": ()}, LARGER, "OTHER"),
        ({"funds": ()}, {}, "SAME"),
        ({}, {"price": 21}, "POSSIBLY"),
        ({}, {"settlement_date": NEXT_DAY}, "POSSIBLY"),
        ({}, {"kinds": ("execution_notice",)}, "POSSIBLY"),
        ({}, {"orders": ("client_order=O2",)}, "POSSIBLY"),
        ({}, {"orders": ()}, "SAME"),
        ({}, {"funds": funds(("F1", 200), ("F2", 100))}, "POSSIBLY"),
        ({}, {"funds": funds(("F1", 100), ("F3", 200))}, "POSSIBLY"),
        ({}, ONE_FUND, "POSSIBLY"),
        # The reference
        ({}, NAMED | LARGER, "SAME"),
        ({}, NAMED | {"isin": "SONY"}, "OTHER"),
        ({}, NAMED | {"kinds": ("affirmation",)}, "POSSIBLY"),
        ({"names": (GENERATED,)}, {"names": (GENERATED,)} | LARGER, "OTHER"),
        (ONE_FUND, NAMED | ONE_FUND | {"funds": funds(("F2", 100))}, "POSSIBLY"),
        ({}, NAMED | {"quantity": 100, "funds": funds(("F1", 100))}, "POSSIBLY"),
        ({}, NAMED | {"funds": funds(("F1", 300))}, "SAME"),
        ({}, NAMED | {"quantity": 100, "funds": ()}, "SAME"),
        # Unreadable values
        ({"isin": "", "side": ""}, {}, "SAME"),
        ({"isin": "", "side": "", "trade_date": None}, {}, "POSSIBLY"),
        ({"quantity": None, "price": None, "funds": ()}, {}, "OTHER"),
        ({"quantity": None, "funds": (OutlinedFund("F1"),)}, {}, "OTHER"),
        ({"funds": funds(("", 150), ("F1", 150))}, {"funds": funds(("F1", 150), ("F2", 150))}, "SAME"),
        ({"isin": "", "price": Decimal(2000)}, {}, "SAME"),
        ({"price": Decimal(2000)}, {}, "POSSIBLY"),
        # Equal lots
        ({"funds": funds(("", 100), ("F2", 200), amount=3001)}, {}, "POSSIBLY"),
        (NO_FUND, ONE_FUND, "POSSIBLY"),
        (NO_FUND | {"rejected_values": ("F1",)}, ONE_FUND, "SAME"),
        (NO_FUND, NAMED | ONE_FUND, "SAME"),
        ({"price": None}, {"orders": ()}, "SAME"),
        ({"price": None}, {"funds": funds(("F1", 100), ("F2", 200), amount=3150)}, "POSSIBLY"),
        ({"price": None, "funds": ()}, {}, "SAME"),
        ({"price": None, "funds": ()}, {"orders": ()}, "POSSIBLY"),
        (TYPO, {"isin": "US9001851016", "orders": ()}, "SAME"),
        (TYPO, {"isin": "US9001581017", "orders": ()}, "SAME"),
        (TYPO, {"isin": "US9001951014", "orders": ()}, "POSSIBLY"),
        (TYPO, {"isin": "US9001951014"}, "SAME"),
        (TYPO | {"rejected_values": ("AAPL.X",)}, {"orders": ()}, "SAME"),
        # Values that contradict each other: one of them may change
        (DATE, {"settlement_date": NEXT_DAY}, "SAME"),
        (DATE, {"trade_date": NEXT_DAY}, "SAME"),
        (DATE, {"trade_date": NEXT_DAY, "settlement_date": NEXT_DAY}, "OTHER"),
        ({"quantity": 900}, {}, "SAME"),
        ({"quantity": 900}, LARGER, "SAME"),
        ({"quantity": 800}, LARGER, "OTHER"),
        (NET, {"price": 21}, "SAME"),
        (NET, LARGER, "SAME"),
        (NET, {"side": "sell"}, "SAME"),
        (NET, LARGER | {"price": 21}, "OTHER"),
        (NET, {"price": 21, "funds": funds(("F1", 100), ("F2", 200), amount=3150)}, "POSSIBLY"),
        ({"disputed": ("gross",)}, {"price": 21}, "SAME"),
        ({"disputed": ("gross",)}, {"side": "sell"}, "OTHER"),
        ({"funds": funds(("F1", 100))}, {}, "SAME"),
        ({"funds": funds(("F3", 100))}, {}, "POSSIBLY"),
        # Responses
        ({"answers": "C1"}, {"answers": "C1"}, "SAME"),
        ({"answers": "C1"}, {"answers": "C2"}, "POSSIBLY"),
        ({"answers": "C1"}, {"answers": "C1", "counterparty": "RIVAL"}, "OTHER"),
        ({"answers": "C1"}, {"answers": "C1"} | ONE_FUND, "POSSIBLY"),
    ],
)
def test_a_later_message_is_compared_apart_from_the_rejected_values(stopped, later, expected):
    assert compare_trades(replace(STOPPED, **stopped), replace(LATER, **later)).name == expected


@pytest.mark.parametrize(
    ("quantities", "side", "expected"),
    [((), "buy", False), ((120, 180), "buy", True), ((120, 170), "buy", False), ((120, 180), "sell", False)],
)
def test_a_trade_may_have_come_again_in_pieces(quantities, side, expected):
    pieces = (replace(LATER, quantity=Decimal(quantity), side=side, funds=()) for quantity in quantities)
    assert may_be_among(STOPPED, pieces) is expected


@pytest.mark.parametrize(
    "value", [None, True, [], [1], {}, "NaN", "sNaN", "1e999999", "-1", "\udc81", "9" * 21 + "." + "9" * 20]
)
def test_any_malformed_value_can_be_outlined_and_stored(value):
    fund = {"account": value, "quantity": value, "price": {"value": value}}
    document = {
        "reference": "A1",
        "terms": {"side": value, "trade_date": value, "instrument": value},
        "block": value,
        "links": [value, {"kind": value, "value": value}],
        "funds": [fund, fund, value],
    }
    outline = read_outline("BROKER", [document])
    assert (outline.names, load_outlines(echo_outlines([outline]))) == (("A1",), (outline,))


UNNAMED, DEARER = {"orders": ()}, {"price": 21}
SHARES_F2 = {"quantity": 900, "funds": funds(("F1", 700), ("F2", 200))}


@pytest.mark.parametrize(
    ("booked", "later", "expected"),
    [
        ({}, UNNAMED | DEARER, True),
        ({}, {"orders": ("client_order=O2",)}, False),
        ({}, {"kinds": ("execution_notice",)}, False),
        ({}, {"trade_date": NEXT_DAY}, False),
        ({}, {"quantity": 150, "funds": funds(("F1", 50), ("F2", 100))}, True),
        ({}, LARGER | DEARER, False),
        ({}, LARGER | UNNAMED, False),
        ({"price": None}, LARGER, False),
        ({}, UNNAMED | ONE_FUND, True),
        ({}, SHARES_F2 | DEARER, True),
        ({}, SHARES_F2 | DEARER | UNNAMED, False),
        (ONE_FUND, ONE_FUND | {"funds": funds(("F2", 100))}, False),
        ({"trade_date": None}, UNNAMED | {"settlement_date": NEXT_DAY}, True),
        ({"trade_date": None}, UNNAMED | DEARER, False),
        ({"quantity": None}, LARGER | UNNAMED, True),
        ({"trade_date": None, "side": "", "price": None}, {}, False),
    ],
)
def test_a_new_trade_may_repeat_a_corrected_one(booked, later, expected):
    assert may_repeat(replace(STOPPED, **booked), replace(LATER, **later)) == expected
