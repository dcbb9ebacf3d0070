"""An order number of unknown owner may pair two firms' trades, and never separates them."""

from itertools import permutations

import pytest
from scenes.trading.order_desks import BOTH, Desks, nets
from scenes.trading.trades import BROKER, INVESTOR, message

from node.pipeline.contracts.unsupported_fields import has_unsupported_fields


def send_table(desks, sender, order, funds=BOTH, **words):
    """Send a table's block, under its order number."""
    role, kinds = (
        ("broker", "notice confirmation") if sender == BROKER else ("investor", "instruction calculation")
    )
    lines = [f"{fund} {quantity} commission={quantity // 100} tax=0" for fund, quantity in funds.items()]
    words = {"quantity": str(sum(funds.values())), "price": "10", "funds": lines} | words
    links = [("client_order", order), (f"unowned_from_{role}", order)]
    return desks.send(sender, kinds, f"T{order}", links, **words)


STEPS = {
    "broker": lambda desks: send_table(desks, BROKER, "Ba"),  # its own number, as in its report
    "manager": lambda desks: send_table(desks, INVESTOR, "M1"),
    "J": lambda desks: desks.allocate(),
    "8": lambda desks: desks.fill(),
    "AK": lambda desks: desks.confirm(orders="a", cites=""),
}
TRADES = ("broker J", "broker manager", "manager AK", "manager 8 AK", "broker 8 J")


@pytest.mark.parametrize(
    "steps", [one for each in TRADES for one in permutations(each.split())], ids="-".join
)
def test_different_numbers_do_not_keep_a_sound_trade_apart(steps):
    desks = Desks()
    for step in steps:
        STEPS[step](desks)
    assert (desks.agreed, desks.still_open) == (nets(BOTH, "10"), [])


@pytest.mark.parametrize("number", ["b", "Bb"], ids=["the client's", "the broker's"])
def test_an_equal_number_chooses_among_equal_trades(number):
    desks = Desks()
    for order in "abc":
        desks.fill(order)
    send_table(desks, INVESTOR, number)
    desks.confirm(orders="b", cites="")
    assert (desks.agreed, desks.still_open) == (nets(BOTH, "10"), ["Ea", "Ec"])


def test_a_number_that_is_equal_by_chance_takes_no_trade_from_its_partner():
    desks = Desks()
    send_table(desks, INVESTOR, "7", side="sell")
    assert send_table(desks, BROKER, "7") == "MISM"
    send_table(desks, INVESTOR, "8")
    assert (desks.agreed, desks.still_open) == (nets(BOTH, "10"), ["T7"])


@pytest.mark.parametrize("wrong", [{"price": "11"}, {"side": "sell"}, {"funds": {"F1": 400, "F2": 600}}])
def test_a_wrong_trade_still_stops(wrong):
    desks = Desks()
    desks.allocate()
    send_table(desks, BROKER, "N1", **wrong)
    assert desks.agreed == []


def test_one_firms_two_numbers_are_two_trades():
    desks = Desks()
    send_table(desks, BROKER, "N1")
    send_table(desks, BROKER, "N2")
    desks.allocate()
    assert (desks.agreed, desks.still_open) == (nets(BOTH, "10"), ["TN2"])


@pytest.mark.parametrize("number", ["a", "M1"])
def test_a_bust_reaches_the_trade(number):
    desks = Desks()
    desks.fill()
    send_table(desks, INVESTOR, number)
    assert [desks.confirm(orders="a", cites=""), desks.bust()] == ["MAGR", "CREQ"]


def test_an_earlier_version_cannot_hold_the_mark():
    stated = message({"notice": "N", "links": {"client_order": "7", "unowned_from_broker": "7"}})
    assert [has_unsupported_fields(stated, f"matching/{one}") for one in (7, 8)] == [True, False]
