"""A named block stays one trade if each fund is affirmed before the next is confirmed. Breaks still show."""

from decimal import Decimal
from random import Random

import pytest
from scenes.trading.order_desks import BOTH, Desks, nets
from scenes.trading.trades import BROKER, INVESTOR

THREE = {"F1": 600, "F2": 400, "F3": 100}


def confirm(desks, fund, quantity, block="T", price="10", extra=0, **words):
    """Send what a node makes of an MT515 with MAST. The matching adds up the quantities itself."""
    line = f"{fund} {quantity} commission={Decimal(quantity) / 100 + extra} tax=0"
    words |= {"quantity": str(quantity), "price": price, "funds": [line], "block": False}
    return desks.send(BROKER, "notice confirmation", block + fund, [("broker_block", block)], **words)


def list_steps(desks, funds, block="T", **words):
    """List each fund's confirmation and affirmation. block: None if each fund has its own."""
    steps = []
    for fund, quantity in funds.items():
        name = block or fund
        steps.append(lambda one=(fund, quantity, name): confirm(desks, *one, **words))
        steps.append(lambda one=name + fund: desks.affirm(one))
    return steps


def play(desks, steps):
    for step in steps:
        before = desks.agreed
        step()
        assert set(before) <= set(desks.agreed)


def check_through(desks, *blocks):
    assert desks.agreed == sorted(one for funds in blocks for one in nets(funds, "10"))
    assert (desks.still_open, desks.rejections, len(desks.records)) == ([], [], len(blocks))


@pytest.mark.parametrize("is_reported", [False, True])
@pytest.mark.parametrize("amounts", [False, True])
@pytest.mark.parametrize("place", range(7))
def test_the_allocation_may_come_at_any_time(place, amounts, is_reported):
    desks = Desks()
    steps = list_steps(desks, THREE)
    steps.insert(place, lambda: desks.allocate(THREE, amounts=amounts))
    play(desks, [lambda: desks.fill(quantity=1100)] * is_reported + steps)
    check_through(desks, THREE)
    assert not {"MISM", "DISQ"} & {one.status for one in desks.results}
    assert (desks.bust() if is_reported else desks.withdraw()) == "CREQ"


def test_a_block_grows_without_an_allocation():
    desks = Desks()
    play(desks, list_steps(desks, THREE))
    check_through(desks, THREE)


@pytest.mark.parametrize("place", range(7))
def test_no_fund_is_held_if_each_has_its_own_block_name(place):
    desks = Desks()
    steps = list_steps(desks, THREE, None)
    steps.insert(place, lambda: desks.allocate(THREE))
    play(desks, steps)
    assert desks.agreed == nets(THREE, "10")
    assert desks.still_open == ([] if place < 4 else ["J"])  # two agreed trades never merge


@pytest.mark.parametrize("second", [THREE, {"F1": 600, "F4": 50}, {"F1": 600}], ids=str)
@pytest.mark.parametrize("seed", range(6))
def test_two_blocks_with_a_common_fund_find_their_allocations(seed, second):
    desks, random = Desks(), Random(seed)
    for name, funds in random.sample([("a", THREE), ("b", second)], 2):
        desks.allocate(funds, orders=name, name=f"J{name}")
    queues = [list_steps(desks, THREE), list_steps(desks, second, "U")]
    while any(queues):
        random.choice([one for one in queues if one]).pop(0)()
    assert desks.agreed == sorted(nets(THREE, "10") + nets(second, "10"))
    assert (desks.still_open, desks.rejections) == ([], [])


def test_affirmed_amounts_prevail_over_the_allocation():
    desks = Desks()
    play(desks, [desks.allocate, *list_steps(desks, BOTH, extra=1)])
    assert (desks.agreed, desks.still_open) == ([("F1", 6007), ("F2", 4005)], [])


@pytest.mark.parametrize("has_allocation", [False, True])
@pytest.mark.parametrize(
    "words", [{"quantity": 300}, {"extra": 1}, {"price": "11"}, {"settlement_date": "2026-11-26"}], ids=str
)
def test_an_affirmation_does_not_cover_the_next_fund(words, has_allocation):
    desks = Desks()
    play(desks, [desks.allocate] * has_allocation + list_steps(desks, {"F1": 600}))
    assert confirm(desks, "F2", **{"quantity": 400} | words) == ("MISM" if has_allocation else None)
    assert desks.agreed == ([] if has_allocation else nets({"F1": 600}, "10"))


@pytest.mark.parametrize(
    "words", [{"block": "U"}, {"price": "11"}, {"settlement_date": "2026-11-26"}], ids=str
)
def test_another_block_price_or_date_is_another_trade(words):
    desks = Desks()
    play(desks, list_steps(desks, {"F1": 600}) + list_steps(desks, {"F2": 400}, **words))
    assert len(desks.records) == 2


def test_affirmed_funds_do_not_exceed_their_report():
    desks = Desks()
    play(desks, [lambda: desks.fill(quantity=900), desks.allocate, *list_steps(desks, BOTH)])
    assert desks.agreed == []


def test_the_first_fund_is_agreed_once_the_allocation_is_reduced_to_it():
    desks = Desks()
    play(desks, [desks.allocate, *list_steps(desks, {"F1": 600})])
    assert (desks.results[-1].status, desks.agreed) == ("PEND", [])
    desks.send(INVESTOR, "cancellation", "X", cancels="J", account="F2")
    check_through(desks, {"F1": 600})


def test_no_report_takes_a_fund_that_two_different_allocations_have():
    desks, other = Desks(), {"F1": 600, "F4": 50}
    for order, funds in (("b", other), ("a", BOTH)):
        desks.fill(order, sum(funds.values()))
        desks.allocate(funds, orders=order, name=f"J{order}")
    play(desks, list_steps(desks, BOTH) + list_steps(desks, other, "U"))
    assert desks.agreed == sorted(nets(BOTH, "10") + nets(other, "10"))


@pytest.mark.parametrize("place", [2, 4])
@pytest.mark.parametrize("is_tolerated", [False, True])
def test_an_allocation_with_other_amounts_holds_up_no_affirmed_fund(place, is_tolerated):
    limit = {"code": "MNMX", "below": "1", "above": "1", "holds": "broker"}
    desks = Desks(
        currency="USD", compare={"fund": {"commission": limit, "net": limit} if is_tolerated else {}}
    )
    steps = list_steps(desks, THREE, extra=1)
    steps.insert(place, lambda: desks.allocate(THREE))
    play(desks, steps[:-1])
    assert is_tolerated or ("F3", 1002) not in desks.agreed
    steps[-1]()
    assert desks.agreed == [("F1", 6007), ("F2", 4005), ("F3", 1002)]
    assert desks.still_open == ([] if is_tolerated else ["J"])
    assert (desks.withdraw(), len(desks.agreed)) == ("CREQ" if is_tolerated else "CANC", 3)


@pytest.mark.parametrize(("last", "still_open"), [(100, []), (90, ["JF1"])])
def test_a_named_allocation_that_comes_fund_by_fund_joins_the_affirmed_block(last, still_open):
    desks = Desks()
    play(desks, list_steps(desks, THREE))
    for fund, quantity in (THREE | {"F3": last}).items():
        words = {"quantity": str(quantity), "price": "10", "funds": [f"{fund} {quantity}"]}
        desks.send(INVESTOR, "instruction", f"J{fund}", [("investor_block", "M")], **words)
    assert (desks.agreed, desks.still_open) == (nets(THREE, "10"), still_open)


def test_affirming_another_split_agrees_it_and_leaves_the_allocation_open():
    desks, split = Desks(), {"F1": 500, "F2": 500}
    play(desks, [desks.allocate, *list_steps(desks, split)])
    assert (desks.agreed, desks.still_open) == (nets(split, "10"), ["J"])
