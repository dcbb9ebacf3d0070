"""Sound trades agree whichever party sends its funds singly, and in any order. Breaks still show."""

from itertools import permutations, product
from random import Random

import pytest
from scenes.trading.order_desks import BOTH, Desks, nets
from scenes.trading.trades import BROKER, INVESTOR

from canonical.contracts import FORGET
from canonical.contracts.facade import Half

THREE = {"F1": 600, "F2": 400, "F3": 100}
CALCULATED = {
    "currency": "USD",
    "commission": {"tariffs": [{"bands": [{"per_share": "0.01"}]}]},
    "agreeing": {"auto_affirm": True, "confirm_by_calculation": True},
}
SHAPES = {
    "one": [(THREE, "10", "a")],
    "split": [(BOTH, "10", "a"), ({"F1": 300, "F2": 200}, "10.3", "a")],
    "slices": [(BOTH, price, "a") for price in ("10", "10.1", "10.2")],
    "twins": [(BOTH, "10", "a"), (BOTH, "10", "b")],
    "equal slices": [(BOTH, "10", "a"), (BOTH, "10", "a")],
    "a common fund": [(BOTH, "10", "a"), ({"F1": 600, "F3": 100}, "10", "b")],
}


def list_broker_steps(desks, style, name, funds, price, order):
    """block: an AS. singles: AKs. fund blocks: an AS for each fund."""
    if style == "block":
        return [lambda: desks.report(funds, price, order, name=f"S{name}")]
    if style == "singles":
        return [
            lambda one=one: desks.confirm(dict([one]), price, order, "", f"K{name}") for one in funds.items()
        ]
    return [
        lambda one=one: desks.report(dict([one]), price, order, name=f"S{name}{one[0]}")
        for one in funds.items()
    ]


def list_investor_steps(desks, style, name, funds, price, order):
    if style == "block":
        return [lambda: desks.allocate(funds, price, order, f"J{name}")]
    return [
        lambda one=one: desks.allocate(dict([one]), price, order, f"J{name}{one[0]}") for one in funds.items()
    ]


def check_through(desks, *blocks):
    assert desks.agreed == sorted(one for funds, price, *_ in blocks for one in nets(funds, price))
    assert (desks.still_open, desks.rejections) == ([], [])


def confirm(desks, funds=BOTH, price="10", orders="", **words):
    return desks.confirm(funds, price, orders, cites="", **words)


@pytest.mark.heavy
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("broker", ["block", "singles", "fund blocks"])
@pytest.mark.parametrize("investor", ["block", "fund blocks"])
def test_sound_trades_agree_in_any_order(shape, broker, investor):
    for seed, (broker_names, investor_names) in product(range(2), product((True, False), repeat=2)):
        desks, steps = Desks(), []
        for name, (funds, price, order) in enumerate(SHAPES[shape]):
            steps += list_broker_steps(desks, broker, name, funds, price, order * broker_names)
            steps += list_investor_steps(desks, investor, name, funds, price, order * investor_names)
        Random(f"{seed}{broker_names}{investor_names}").shuffle(steps)
        for step in steps:
            step()
        check_through(desks, *SHAPES[shape])


@pytest.mark.parametrize("first", [BROKER, INVESTOR])
@pytest.mark.parametrize(("broker", "investor"), [("singles", "block"), ("block", "fund blocks")])
def test_a_block_of_more_funds_than_an_index_holds_agrees(first, broker, investor):
    desks, funds = Desks(), {f"F{number}": 100 + number for number in range(40)}
    ours, theirs = (
        list_broker_steps(desks, broker, 1, funds, "10", ""),
        list_investor_steps(desks, investor, 1, funds, "10", ""),
    )
    for step in ours + theirs if first == BROKER else theirs + ours:
        step()
    check_through(desks, (funds, "10"))


def test_confirmations_of_another_order_are_not_taken():
    desks = Desks()
    confirm(desks, orders="b")
    desks.allocate(orders="a")
    assert (desks.agreed, desks.still_open) == ([], ["J", "KF1"])


def test_the_older_of_two_equal_blocks_is_taken_and_the_other_stays_open():
    desks = Desks()
    for name in ("S1", "S2"):
        desks.report(orders="", name=name)
    assert desks.allocate(orders="") == "MAGR"
    assert (desks.agreed, desks.still_open) == (nets(BOTH, "10"), ["S2"])


@pytest.mark.parametrize("order", list(permutations(range(4))))
def test_twins_that_differ_in_their_date_find_their_own_partners(order):
    desks = Desks()
    steps = [
        lambda: desks.report(orders="", name="S1"),
        lambda: desks.report(orders="", name="S2", settlement_date="2026-11-26"),
        lambda: desks.allocate(orders="", name="J1"),
        lambda: desks.allocate(orders="", name="J2", settlement_date="2026-11-26"),
    ]
    for number in order:
        steps[number]()
    check_through(desks, (BOTH, "10"), (BOTH, "10"))


@pytest.mark.parametrize(("venue", "agreed"), [("XNYS", 1), ("BATS", 0)])
def test_a_tie_of_notices_is_ended_only_if_they_are_equal(venue, agreed):
    desks = Desks(**CALCULATED)
    desks.fill("a", venue="XNYS")
    desks.fill("b", venue=venue)
    desks.allocate(orders="", amounts=False)
    assert desks.agreed == agreed * nets(BOTH, "10")


def test_different_allocations_do_not_share_one_notice_by_age():
    desks = Desks(**CALCULATED)
    desks.allocate({"F1": 1000}, orders="", name="J1", amounts=False)
    desks.allocate({"F2": 1000}, orders="", name="J2", amounts=False)
    assert (desks.fill(), desks.agreed) == ("NMAT", [])


@pytest.mark.parametrize("is_first", [False, True])
@pytest.mark.parametrize("orders", ["a", ""])
@pytest.mark.parametrize(
    ("allocated", "confirmed", "price"), [({"F1": 600}, {"F1": 600}, "11"), ({"F1": 600}, {"F2": 600}, "10")]
)
def test_a_wrong_confirmation_is_a_break(is_first, orders, allocated, confirmed, price):
    desks = Desks()
    steps = [lambda: confirm(desks, confirmed, price, orders), lambda: desks.allocate(allocated, orders="")]
    assert [step() for step in (steps if is_first else steps[::-1])][-1] == "MISM"


def test_a_wrong_fund_of_a_named_order_stays_with_its_allocation():
    desks = Desks()
    desks.allocate()
    assert confirm(desks, {"F1": 600, "F2": 300}, orders="a") == "MISM"
    assert desks.still_open == ["J", "KF1"]


@pytest.mark.parametrize("orders", ["a", ""])
def test_equal_lines_do_not_bypass_a_report_that_differs(orders):
    desks = Desks()
    desks.fill(quantity=900)
    desks.allocate()
    assert (confirm(desks, orders=orders), desks.agreed) == ("MISM", [])


@pytest.mark.parametrize("orders", ["a", ""])
def test_affirmed_confirmations_are_agreed_without_an_allocation(orders):
    desks = Desks()
    confirm(desks, orders=orders)
    assert desks.affirm("KF1", "KF2") == "MAGR"
    check_through(desks, (BOTH, "10"))
    assert sum(one.block.quantity for one in desks.records.values()) == 1000


def test_an_orders_confirmations_wait_until_all_are_affirmed():
    desks = Desks()
    confirm(desks, orders="a")
    assert (desks.affirm("KF1"), desks.agreed) == ("PEND", [])


def test_affirmed_confirmations_at_two_prices_are_two_trades():
    """So the position rule sees a correction that was sent as new."""
    desks = Desks()
    confirm(desks, orders="a")
    confirm(desks, price="10.3", orders="a", name="L")
    desks.affirm("KF1", "LF1", "KF2", "LF2")
    assert sorted(str(one.block.price.value) for one in desks.records.values()) == ["10", "10.3"]


@pytest.mark.parametrize("orders", ["a", ""])
@pytest.mark.parametrize("amounts", [False, True])
@pytest.mark.parametrize("place", range(7))
@pytest.mark.parametrize("in_turn", [False, True])
def test_a_later_allocation_joins_affirmed_confirmations(orders, amounts, place, in_turn):
    desks = Desks()
    sent = [lambda one=one: confirm(desks, dict([one]), orders=orders) for one in THREE.items()]
    affirmed = [lambda one=one: desks.affirm(f"K{one}") for one in THREE]
    steps = [one for pair in zip(sent, affirmed, strict=True) for one in pair] if in_turn else sent + affirmed
    steps.insert(place, lambda: desks.allocate(THREE, orders=orders, amounts=amounts))
    for step in steps:
        before = desks.agreed
        step()
        assert set(before) <= set(desks.agreed)
    check_through(desks, (THREE, "10"))


@pytest.mark.parametrize("orders", ["a", ""])
def test_later_allocations_of_single_funds_join_affirmed_confirmations(orders):
    desks = Desks()
    confirm(desks, THREE, orders=orders)
    desks.affirm("KF1", "KF2", "KF3")
    for step in list_investor_steps(desks, "fund blocks", 1, THREE, "10", ""):
        step()
    check_through(desks, (THREE, "10"))


@pytest.mark.parametrize("style", ["block", "singles"])
def test_a_later_allocation_joins_its_affirmed_trade_and_not_the_orders_open_block(style):
    desks, second = Desks(), {"F1": 300, "F2": 200}
    for step in list_broker_steps(desks, style, 1, BOTH, "10", "a"):
        step()
    desks.affirm(*(["S1"] if style == "block" else ["K1F1", "K1F2"]))
    for step in list_broker_steps(desks, style, 2, second, "10.3", "a"):
        step()
    desks.allocate()
    desks.allocate(second, "10.3", name="J2")
    check_through(desks, (BOTH, "10"), (second, "10.3"))


@pytest.mark.heavy
def test_more_equal_blocks_than_an_index_holds_agree():
    desks = Desks()
    for number in range(40):
        desks.report(orders="", name=f"S{number}")
    for number in range(40):
        desks.allocate(orders="", name=f"J{number}")
    check_through(desks, *40 * [(BOTH, "10")])


def test_later_allocations_join_equal_affirmed_blocks():
    desks = Desks()
    for name in "12":
        desks.report(orders="", name=f"S{name}")
    desks.affirm("S1", "S2")
    for name in "12":
        desks.allocate(orders="", name=f"J{name}")
    check_through(desks, (BOTH, "10"), (BOTH, "10"))


def test_a_further_fund_that_differs_leaves_the_affirmed_one_agreed():
    desks = Desks()
    confirm(desks, {"F1": 600}, orders="a")
    desks.affirm("KF1")
    desks.allocate()
    assert confirm(desks, {"F2": 300}, orders="a") == "MISM"
    assert desks.agreed == nets({"F1": 600}, "10")


def test_an_affirmed_trade_changes_only_by_consent():
    desks = Desks()
    confirm(desks, orders="a")
    desks.affirm("KF1", "KF2")
    assert confirm(desks, {"F1": 500}, orders="a", name="L", replaces="KF1") == "CREQ"
    assert desks.agreed == nets(BOTH, "10")
    desks.affirm("LF1")
    check_through(desks, ({"F1": 500, "F2": 400}, "10"))


def test_a_late_report_joins_affirmed_confirmations_and_its_bust_reaches_them():
    desks = Desks()
    confirm(desks, orders="a")
    desks.affirm("KF1", "KF2")
    desks.fill()
    check_through(desks, (BOTH, "10"))
    assert desks.bust() == "CREQ"


@pytest.mark.parametrize("orders", ["a", ""])
def test_confirmations_that_version_7_left_open_are_taken(orders):
    desks = Desks("matching/7")
    confirm(desks, orders="a")
    confirm(desks, {"F1": 300, "F2": 200}, "10.3", "a", name="L")
    desks.replica.contract = "matching/8"
    desks.allocate(orders="a")
    desks.allocate({"F1": 300, "F2": 200}, "10.3", orders, "J2")
    check_through(desks, (BOTH, "10"), ({"F1": 300, "F2": 200}, "10.3"))


@pytest.mark.parametrize("contract", ["matching/5", "matching/7", "matching/8"])
def test_a_destroyed_day_leaves_no_list_also_after_a_vote_back(contract):
    desks = Desks()
    confirm(desks)
    desks.affirm("KF1")
    desks.send(
        INVESTOR, "instruction", "J", quantity="20", price="7", funds=["F1 10 price=6", "F2 10 price=8"]
    )
    state = desks.replica.state
    names = tuple(desks.replica.view(key).id for key, (kind, _) in state.items() if kind == Half.__name__)
    erased = {key for key, one in FORGET[contract](desks.replica.view, names).items() if one is None}
    lists = {key for key in state if key.startswith("economics/")}
    assert len(lists) >= 5
    assert lists <= erased


@pytest.mark.parametrize(("broker", "investor"), [("", ""), ("a", ""), ("", "a"), ("ab", "")])
def test_corrected_single_funds_join_the_block_that_was_affirmed(broker, investor):
    desks = Desks()
    for fund, quantity in BOTH.items():
        desks.allocate({fund: quantity}, "10", investor, f"J{fund}")
    desks.report(BOTH, "10.3", broker)
    desks.affirm("S")
    [record] = desks.records.values()
    for fund, quantity in BOTH.items():
        desks.withdraw(f"J{fund}")
        desks.allocate({fund: quantity}, "10.3", investor, f"L{fund}")
    check_through(desks, (BOTH, "10.3"))
    assert list(desks.records.values()) == [record]


@pytest.mark.parametrize(
    ("funds", "price", "order"),
    [({"F1": 500, "F2": 500}, "10", ""), (BOTH, "10.3", ""), (BOTH, "10", "b"), ({"F1": 600}, "10", "")],
)
def test_single_funds_of_another_trade_stay_open_beside_an_affirmed_block(funds, price, order):
    desks = Desks()
    desks.report()
    desks.affirm("S")
    for fund, quantity in funds.items():
        desks.allocate({fund: quantity}, price, order, f"J{fund}")
    assert (desks.agreed, desks.still_open) == (nets(BOTH, "10"), [f"J{fund}" for fund in funds])
