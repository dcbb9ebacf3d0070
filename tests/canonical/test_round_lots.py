"""Trades of round lots stay apart, prices within the tolerance pair, and a wrong price is still a break."""

from itertools import permutations

import pytest
from round_days import TOLERANT, draw_day, find_fault, play_day
from scenes.trading.order_desks import BOTH, Desks, nets
from scenes.trading.trades import BROKER, INVESTOR

THREE = {"F1": 1000, "F2": 1000, "F3": 1000}


@pytest.mark.parametrize("first", range(0, 120, 20))
def test_a_day_of_round_lots_is_agreed_trade_by_trade(first):
    for seed in range(first, first + 20):
        trades = draw_day(seed)
        assert find_fault(play_day(trades, seed), trades) is None, seed


def agree_one_fund(desks):
    desks.allocate({"F1": 1000}, orders="", name="J1")
    assert desks.confirm({"F1": 1000}, cites="") == "MAGR"


@pytest.mark.parametrize(
    ("funds", "price", "order"),
    [
        pytest.param(BOTH, "10", "", id="other funds"),
        pytest.param({"F1": 1000}, "11", "", id="another price"),
        pytest.param({"F1": 1000}, "10", "b", id="an unrelated order"),
    ],
)
def test_a_new_block_of_an_agreed_quantity_is_a_trade_of_its_own(funds, price, order):
    agree_one_fund(desks := Desks())
    assert desks.report(funds, price, order) is None
    assert desks.allocate(funds, price, order, "J2") == "MAGR"
    assert desks.agreed == sorted(nets({"F1": 1000}, "10") + nets(funds, price))


def test_a_report_that_repeats_an_agreed_confirmation_is_no_second_trade():
    agree_one_fund(desks := Desks())
    assert desks.report({"F1": 1000}, orders="") == "MAGR"
    assert (desks.agreed, desks.still_open) == (nets({"F1": 1000}, "10"), [])


def test_a_block_that_cites_an_agreed_allocation_at_another_price_is_rejected():
    agree_one_fund(desks := Desks())
    assert desks.report({"F1": 1000}, "11", "", cites="J1") == "rejected"


def test_an_allocation_with_another_split_does_not_join_an_affirmed_block():
    desks = Desks(agreeing={"own_figures_first": False})
    desks.report({"F1": 500, "F2": 500}, orders="", name="S1")
    assert desks.affirm("S1") == "MAGR"
    desks.allocate({"F1": 500, "F3": 500}, orders="")
    assert desks.report({"F1": 500, "F3": 500}, orders="", name="S2") == "MAGR"


def send_in_order(desks, order, price):
    for one in order:
        if one == "J":
            desks.allocate(THREE, "2.9", "")
        else:
            desks.confirm({one: 1000}, price, cites="")


@pytest.mark.parametrize("order", list(permutations(("J", *THREE)))[::3])
def test_single_confirmations_within_the_tolerance_are_agreed(order):
    send_in_order(desks := Desks(**TOLERANT), order, "2.90004")
    assert (desks.agreed, desks.still_open) == (nets(THREE, "2.90004"), [])


@pytest.mark.parametrize("rules", [{}, TOLERANT])
@pytest.mark.parametrize("order", list(permutations(("J", *THREE)))[::5])
def test_single_confirmations_at_a_wrong_price_are_one_break(order, rules):
    send_in_order(desks := Desks(**rules), order, "2.91")
    last = desks.results[-1]
    assert (last.status, last.funds_total, desks.agreed) == ("MISM", 3, [])
    assert [(one.field, one.broker, one.investor) for one in last.block.differences] == [
        ("price", "2.91", "2.9")
    ]
    assert desks.allocate(THREE, "2.91", "", "J2") is not None
    assert (desks.agreed, desks.still_open) == (nets(THREE, "2.91"), ["J"])


def test_two_allocations_that_differ_only_in_price_get_no_guessed_break():
    desks = Desks()
    desks.allocate(THREE, "3.1", "", "J2")
    send_in_order(desks, ("J", *THREE), "3")
    assert (desks.results, len(desks.still_open)) == ([], 5)


def test_an_equal_price_goes_before_one_within_the_tolerance():
    desks = Desks(**TOLERANT)
    desks.allocate(THREE, "2.9", "", "J1")
    desks.allocate(THREE, "2.90004", "", "J2")
    desks.confirm(THREE, "2.90004", cites="")
    assert desks.still_open == ["J1"]


def test_confirmations_that_leave_their_report_are_still_compared_with_it():
    desks = Desks()
    desks.fill(quantity=900)
    desks.confirm(BOTH, orders="a", cites="")
    desks.allocate(BOTH, orders="")
    assert (desks.agreed, len(desks.still_open)) == ([], 2)


@pytest.mark.parametrize("sent_before", range(1, 4))
@pytest.mark.parametrize("order", [("J", *THREE), (*THREE, "J")])
@pytest.mark.parametrize(
    ("versions", "price"), [((9, 10), "2.9"), ((9, 10), "2.90004"), ((10, 9), "2.9")], ids=str
)
def test_a_trade_that_is_open_during_the_vote_is_agreed(versions, price, order, sent_before):
    desks = Desks(f"matching/{versions[0]}", **TOLERANT)
    send_in_order(desks, order[:sent_before], price)
    desks.replica.contract = f"matching/{versions[1]}"
    send_in_order(desks, order[sent_before:], price)
    assert (desks.agreed, desks.still_open) == (nets(THREE, price), [])


def test_a_block_within_the_tolerance_of_the_brokers_own_agreed_price_is_another_trade():
    desks = Desks(**TOLERANT)
    desks.allocate(BOTH, "2.5", "", "J1")
    desks.confirm(BOTH, "2.5", cites="")
    assert desks.report(BOTH, "2.5001", "") is None
    assert desks.allocate(BOTH, "2.5001", "", "J2") == "MAGR"


@pytest.mark.parametrize("order", list(permutations(("J", "F1", "F2"))))
def test_one_uncited_confirmation_at_a_wrong_price_is_a_break_until_the_right_one_comes(order):
    desks = Desks()
    for one in order:
        if one == "J":
            desks.allocate(BOTH, "2.9", "")
        else:
            desks.confirm({one: BOTH[one]}, "2.9" if one == "F1" else "2.95", cites="")
    assert (desks.results[-1].status, len(desks.still_open), desks.agreed) == ("MISM", 2, [])
    desks.confirm({"F2": 400}, "2.9", cites="", name="N")
    assert (desks.agreed, desks.still_open) == (nets(BOTH, "2.9"), ["KF2"])


@pytest.mark.parametrize("order", list(permutations(("J", "report", "singles"))))
def test_a_report_and_its_uncited_confirmations_count_once(order):
    desks = Desks()
    steps = {
        "J": lambda: desks.allocate(orders=""),
        "report": lambda: desks.report(orders=""),
        "singles": lambda: desks.confirm(cites=""),
    }
    for one in order:
        steps[one]()
    desks.allocate(orders="", name="J2")
    assert (desks.agreed, desks.rejections) == (nets(BOTH, "10"), [])


def test_confirmations_that_an_allocation_awaits_repeat_no_report():
    desks = Desks()
    desks.allocate(orders="")
    desks.report(orders="")
    desks.allocate(orders="", name="J2")
    desks.confirm(cites="")
    assert desks.agreed == sorted(2 * nets(BOTH, "10"))


def test_the_nearest_price_within_the_tolerance_pairs():
    desks = Desks(**TOLERANT)
    for name, price in (("J1", "2.502"), ("J2", "2.507")):
        desks.allocate(BOTH, price, "", name)
    for name, price in (("S2", "2.505"), ("S1", "2.5")):
        desks.report(BOTH, price, "", name=name)
    assert (len(desks.agreed), desks.still_open) == (4, [])


@pytest.mark.parametrize(("price", "expected"), [("2.604", "2.6"), ("2.61", "2.5")])
def test_a_rebooking_within_the_tolerance_completes_an_amendment(price, expected):
    desks = Desks(**TOLERANT)
    desks.allocate(BOTH, "2.504", "")
    desks.report(BOTH, "2.5", "")
    desks.send(BROKER, "cancellation", "X", cancels="S")
    desks.report(BOTH, "2.6", "", name="S2")
    desks.allocate(BOTH, price, "", "J2", replaces="J")
    assert desks.agreed == nets(BOTH, expected)


def test_a_corrected_uncited_confirmation_repeats_its_report():
    desks = Desks()
    desks.allocate(orders="")
    desks.report(orders="")
    desks.confirm({"F2": 400}, "10.5", cites="", name="W")
    desks.confirm({"F2": 400}, cites="", replaces="WF2")
    desks.allocate({"F2": 400}, orders="", name="J2")
    assert (desks.agreed, desks.still_open, desks.rejections) == (nets(BOTH, "10"), ["J2"], [])


def test_an_agreed_confirmation_is_amended_although_a_report_has_its_new_line():
    desks = Desks(agreeing={"own_figures_first": False})
    desks.confirm({"F2": 300}, cites="")
    desks.affirm("KF2")
    desks.report(orders="")
    desks.confirm({"F2": 400}, cites="", name="N", replaces="KF2")
    desks.send(INVESTOR, "change_response", "R", answers="NF2", agreed=True)
    assert {"CANC", "CANA"}.isdisjoint(one.status for one in desks.results)


def test_confirmations_stay_with_their_reports_while_further_allocations_may_add_up():
    desks = Desks()
    desks.fill("a", 700)
    desks.fill("b", 300)
    desks.confirm(orders="ab", cites="")
    assert desks.allocate({"F1": 600}, orders="", name="J1") is None
    assert desks.allocate({"F2": 400}, orders="", name="J2") == "MAGR"
    assert (desks.agreed, len(desks.records), desks.still_open) == (nets(BOTH, "10"), 1, [])


def send_fund_blocks(order, executed=1000, price="10", funds=BOTH, cited="a"):
    """Send an order's report, one AS for each fund, and one J."""
    desks = Desks()
    for one in order:
        if one == "8":
            desks.fill(quantity=executed, price=price)
        elif one == "J":
            desks.allocate(funds, orders=cited)
        else:
            desks.report({one: BOTH[one]}, name=f"S{one}")
    return desks


@pytest.mark.parametrize("cited", ["a", ""])
def test_blocks_of_one_fund_are_agreed_with_their_orders_report(cited):
    for order in permutations(("8", "J", *BOTH)):
        desks = send_fund_blocks(order, cited=cited)
        assert (desks.agreed, desks.rejections) == (nets(BOTH, "10"), []), order


@pytest.mark.parametrize(
    "wrong", [{"executed": 900}, {"price": "10.5"}, {"funds": {"F1": 400, "F2": 600}}], ids=str
)
@pytest.mark.parametrize("order", [("8", "J", *BOTH), ("8", *BOTH, "J")])
def test_blocks_of_one_fund_that_differ_from_report_or_allocation_are_not_agreed(order, wrong):
    assert send_fund_blocks(order, **wrong).agreed == []


def test_a_block_of_one_fund_that_cites_another_allocation_is_not_joined():
    desks = send_fund_blocks(("8", "J"))
    desks.report({"F2": 400}, cites="J2", name="SF2")
    desks.report({"F1": 600}, cites="J", name="SF1")
    assert desks.agreed == []


def test_joined_blocks_of_one_fund_are_corrected_one_by_one():
    desks = send_fund_blocks(("8", "J", *BOTH))
    desks.correct("a", 1000, "11")
    for fund, quantity in BOTH.items():
        desks.report({fund: quantity}, "11", name=f"N{fund}", replaces=f"S{fund}")
    desks.allocate(BOTH, "11", name="J2", replaces="J")
    assert (desks.agreed, desks.rejections, desks.still_open) == (nets(BOTH, "11"), [], [])
