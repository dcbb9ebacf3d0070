"""Execution reports stop no sound trade, whereas busts, other prices and over-allocations do."""

from decimal import Decimal
from itertools import permutations
from random import Random

import pytest
from scenes.trading.order_desks import BOTH, Desks, nets
from scenes.trading.trades import BROKER, INVESTOR

from canonical.contracts import FORGET, HALVES_OF

EXACT, BOOKED = "10.123456", "10.1235"
F1, F2, F3 = {"F1": 600}, {"F2": 400}, {"F3": 500}
CALCULATED = {
    "currency": "USD",
    "commission": {"tariffs": [{"bands": [{"per_share": "0.01"}]}]},
    "agreeing": {"auto_affirm": True, "confirm_by_calculation": True},
}


def check_through(desks: Desks, *blocks: tuple[dict[str, int], str]):
    assert desks.agreed == sorted(one for block in blocks for one in nets(*block))
    assert (desks.still_open, desks.rejections) == ([], [])


def combine(desks: Desks, **words):
    """700 at 10 and 300 at 11 average 10.3."""
    desks.fill("a", 700)
    desks.fill("b", 300, "11")
    return desks.allocate(BOTH, "10.3", "ab", **words)


@pytest.mark.parametrize(
    ("executed", "booked", "decimals", "agrees"),
    [
        (EXACT, "10.1235", None, True),
        (EXACT, "10.1234", None, True),
        (EXACT, "10.12346", None, True),
        (EXACT, "10.12", 2, True),
        ("10.099996", "10.1", None, True),
        ("10.1235", EXACT, None, True),
        (EXACT, "10.1236", None, False),
        (EXACT, "10.12341", None, False),
        (EXACT, "10.12", None, False),
        (EXACT, "10.1235", 6, False),
        ("10.1234", "10.1235", None, False),
        ("10", "10.00005", None, False),
    ],
)
def test_the_booked_price_must_be_the_average_rounded(executed, booked, decimals, agrees):
    desks = Desks()
    desks.fill(price=executed)
    desks.allocate(price=booked, decimals=decimals)
    assert desks.confirm(price=booked) == ("MAGR" if agrees else "MISM")
    assert [one.block.price.value for one in desks.records.values()] == [Decimal(booked)] * agrees


def test_signed_rules_set_the_decimals():
    desks = Desks(average_price={"decimals": 2})
    desks.fill(price=EXACT)
    desks.allocate(price="10.12")
    assert desks.confirm(price="10.12") == "MAGR"


@pytest.mark.parametrize(("booked", "status"), [("0.991235", "MAGR"), ("0.99124", "MISM")])
def test_a_bond_has_the_decimals_of_its_percentage(booked, status):
    desks = Desks()
    desks.fill(price="0.99123456", bond=True)
    desks.allocate(price=booked, bond=True)
    assert desks.confirm(price=booked, bond=True) == status


def test_confirmations_are_still_compared_exactly():
    desks = Desks()
    desks.fill(price=EXACT, venue="BATS")
    desks.allocate(price=BOOKED, venue="XNYS")
    assert desks.confirm(F1, "10.1234") == "MISM"
    desks = Desks()
    desks.fill(venue="BATS")
    desks.allocate(venue="XNYS")
    assert desks.confirm(venue="BATS") == "MISM"


@pytest.mark.parametrize(("gross", "status"), [("10123.46", "MAGR"), ("10124.5", "MISM")])
def test_a_gross_amount_may_be_that_of_the_fills(gross, status):
    desks = Desks()
    desks.fill(price=BOOKED, gross=gross)
    desks.allocate(price=BOOKED, gross="10123.5")
    assert desks.confirm(price=BOOKED) == status


@pytest.mark.parametrize("order", list(permutations("8JB")))
@pytest.mark.parametrize("style", ["AK", "AS"])
def test_a_rounded_order_agrees_in_any_sequence(order, style):
    desks = Desks()
    confirm = desks.confirm if style == "AK" else desks.report
    steps = {
        "8": lambda: desks.fill(price=EXACT, venue="BATS"),
        "J": lambda: desks.allocate(price=BOOKED, venue="XNYS"),
        "B": lambda: confirm(price=BOOKED, orders="a"),
    }
    for one in order:
        steps[one]()
    check_through(desks, (BOTH, BOOKED))


@pytest.mark.parametrize("executed", [1000, 900])
def test_confirmations_that_overtake_their_allocation_still_meet_the_report(executed):
    desks = Desks()
    desks.fill(quantity=executed, price=EXACT)
    desks.confirm(price=BOOKED)
    assert desks.allocate(price=BOOKED) == ("MAGR" if executed == 1000 else "MISM")
    assert desks.bust() == ("CREQ" if executed == 1000 else "CANC")


def test_an_allocation_report_may_cite_only_the_allocation():
    desks = Desks()
    desks.fill(price=EXACT)
    desks.allocate(price=BOOKED)
    desks.report(price=BOOKED, orders="", cites="J")
    check_through(desks, (BOTH, BOOKED))


def test_affirmations_and_consents_keep_the_booked_price_and_venue():
    desks = Desks()
    desks.fill(price=EXACT, venue="BATS")
    desks.allocate(price=BOOKED, amounts=False, venue="XNYS")
    desks.confirm(price=BOOKED, venue="XNYS")
    assert desks.affirm("KF1", "KF2") == "MAGR"
    lines = ["F1 600 commission=0 tax=0"]
    words = {"replaces": "KF1", "block": False, "price": BOOKED, "venue": "XNYS", "funds": lines}
    assert desks.send(BROKER, "confirmation", "K2", [("investor_block", "J")], **words) == "CREQ"
    assert desks.affirm("K2") == "MAGR"
    [record] = desks.records.values()
    assert (record.block.price.value, record.terms.venue) == (Decimal(BOOKED), "XNYS")
    assert desks.agreed == [("F1", Decimal("6074.1")), *nets(F2, BOOKED)]


@pytest.mark.parametrize("words", [{"price": BOOKED}, {"price": EXACT, "venue": "XNYS"}])
def test_a_report_binds_the_broker_while_the_calculation_confirms(words):
    desks = Desks(**CALCULATED)
    desks.fill(price=EXACT, venue="BATS")
    assert desks.allocate(amounts=False, **words) == "MISM"


def test_the_calculation_confirms_combined_orders():
    desks = Desks(**CALCULATED)
    assert combine(desks, amounts=False) == "MAGR"
    check_through(desks, (BOTH, "10.3"))


@pytest.mark.parametrize(
    ("first", "booked", "decimals", "agrees"),
    [
        ("10.1234", "10.38638", None, True),
        ("10.1234", "10.3864", None, True),
        ("10.1234", "10.3863", None, True),
        ("10.1234", "10.3865", None, False),
        ("10.1234", "10.38639", None, False),
        ("10.1234", "10.39", 2, False),
        ("10", "10.3001", None, False),
        (EXACT, "10.3864", None, False),
    ],
)
def test_the_calculation_takes_the_rounded_average_of_combined_orders(first, booked, decimals, agrees):
    desks = Desks(**CALCULATED)
    desks.fill("a", 700, first)
    desks.fill("b", 300, "11")
    status = desks.allocate(BOTH, booked, "ab", amounts=False, decimals=decimals)
    assert status == ("MAGR" if agrees else "MISM")
    assert [one.block.price.value for one in desks.records.values()] == [Decimal(booked)] * agrees


def test_matching7_calculates_only_with_the_exact_average_of_combined_orders():
    desks = Desks("matching/7", **CALCULATED)
    desks.fill("a", 700, "10.1234")
    desks.fill("b", 300, "11")
    assert desks.allocate(BOTH, "10.3864", "ab", amounts=False) == "MISM"


def test_the_release_check_holds_combined_orders_at_another_price(monkeypatch):
    monkeypatch.setattr(
        "canonical.contracts.matching.engine.trade.read_combined_block", lambda *given: given[-1]
    )
    desks = Desks(**CALCULATED)
    desks.held = {}
    desks.fill("a", 700, "10.1234")
    desks.fill("b", 300, "11")
    assert desks.allocate(BOTH, "10.3865", "ab", amounts=False) == "MAGR"
    assert len(desks.held) == len(BOTH)


def test_an_adoption_has_the_booked_price():
    desks = Desks(**CALCULATED | {"agreeing": {}})
    desks.fill(price=EXACT)
    desks.allocate(price=BOOKED)
    assert desks.send(BROKER, "calculation_request", "C", about="Ea", adopts=True) == "MAGR"
    check_through(desks, (BOTH, BOOKED))


@pytest.mark.parametrize("order", [one for one in permutations("abJK") if one.index("J") < one.index("K")])
@pytest.mark.parametrize("orders", ["", "ab"])
def test_combined_orders_agree_in_any_sequence_and_a_bust_reaches_them(order, orders):
    desks = Desks()
    steps = {
        "a": lambda: desks.fill("a", 700),
        "b": lambda: desks.fill("b", 300, "11"),
        "J": lambda: desks.allocate(BOTH, "10.3", "ab"),
        "K": lambda: desks.confirm(price="10.3", orders=orders),
    }
    for one in order:
        steps[one]()
    check_through(desks, (BOTH, "10.3"))
    assert desks.bust("b") == "CREQ"
    assert desks.withdraw() == "CANA"
    check_through(desks)


@pytest.mark.parametrize("style", ["AK", "AS"])
def test_the_brokers_own_message_combines_its_orders(style):
    """The asset manager's file names no order, or it only affirms."""
    desks = Desks()
    desks.fill("a", 600)
    desks.fill("b", 600, "11")
    funds = {"F1": 500, "F2": 700}
    if style == "AK":
        desks.confirm(funds, "10.5", "ab", cites="")
        desks.allocate(funds, "10.5", "")
    else:
        desks.report(funds, "10.5", "ab")
        desks.affirm("S")
    check_through(desks, (funds, "10.5"))


@pytest.mark.parametrize(("second", "average"), [("11", "10.3"), ("10", "10")])
def test_several_orders_in_several_allocations(second, average):
    desks = Desks()
    desks.fill("a", 700)
    desks.fill("b", 300, second)
    desks.allocate(F1, average, "ab")
    desks.allocate(F2, average, "ab", "L")
    desks.confirm(F1, average)
    desks.confirm(F2, average, cites="L")
    check_through(desks, (BOTH, average))


def test_fills_that_are_reported_singly_make_one_block():
    desks = Desks()
    for name, quantity, price in (("1", 500, "10"), ("2", 200, "10"), ("3", 300, "11")):
        desks.fill("a", quantity, price, name)
    desks.allocate(price="10.3")
    desks.confirm(price="10.3")
    check_through(desks, (BOTH, "10.3"))


@pytest.mark.parametrize(
    "change",
    [
        lambda desks: desks.correct("a", 700, "10.5"),
        lambda desks: desks.correct("b", 200, "11"),
        lambda desks: desks.bust("a"),
        lambda desks: desks.bust("b"),
        lambda desks: desks.allocate(BOTH, "10.5", "ab", "J2", replaces="J"),
    ],
)
def test_a_change_of_a_combined_order_stops_the_old_figures(change):
    desks = Desks()
    combine(desks)
    change(desks)
    desks.confirm(price="10.3")
    assert desks.agreed == []


@pytest.mark.parametrize("cites_request", [False, True])
@pytest.mark.parametrize("left", [0, 100])
@pytest.mark.parametrize(("version", "late"), [("matching/7", None), ("matching/8", "CREQ")])
def test_a_later_report_takes_the_place_of_the_pending_one(left, cites_request, version, late):
    """The fills of an agreed order are busted one by one. The node cites the last report that it knows of."""
    desks = Desks(version)
    desks.fill()
    desks.allocate()
    desks.confirm()
    assert desks.correct("a", 400, "10") == "CREQ"
    earlier, links = "Ga" if cites_request else "Ea", [("broker_order", "Ba"), ("execution", "H")]
    if left:
        status = desks.send(BROKER, "notice", "H", links, replaces=earlier, quantity="100", price="10")
    else:
        status = desks.send(BROKER, "cancellation", "H", links, cancels=earlier)
    assert (status, desks.results[-1].change.cancels) == ("CREQ", not left)
    assert desks.send(INVESTOR, "change_response", "Y1", answers="Ga", agreed=True) == late
    assert desks.agreed == nets(BOTH, "10")
    desks.send(INVESTOR, "change_response", "Y2", answers="H", agreed=True)
    assert (desks.agreed, desks.rejections) == ([], [])


@pytest.mark.parametrize("second", [F2, {"F2": 300}])
def test_allocations_fund_by_fund_join_the_block_that_was_affirmed(second):
    desks = Desks()
    desks.report()
    assert desks.affirm("S") == "MAGR"
    desks.allocate(F1)
    desks.allocate(second, name="L")
    assert (desks.agreed, desks.still_open) == (nets(BOTH, "10"), [] if second == F2 else ["J", "L"])
    if second == F2:
        assert desks.withdraw("L") == "CREQ"


@pytest.mark.parametrize("place", range(5))
@pytest.mark.parametrize(
    ("second", "price", "average"), [(F2, "10.3", "10.18"), ({"F1": 400}, "10.1", "10.1")]
)
def test_an_order_may_be_booked_in_blocks_that_add_up_to_its_report(second, price, average, place):
    desks = Desks()
    steps = [
        lambda: desks.allocate(F1, "10.1"),
        lambda: desks.confirm(F1, "10.1", "a"),
        lambda: desks.allocate(second, price, name="L"),
        lambda: desks.confirm(second, price, "a", "L", "M"),
    ]
    steps.insert(place, lambda: desks.fill(price=average))
    for step in steps:
        step()
    check_through(desks, (F1, "10.1"), (second, price))


@pytest.mark.parametrize(("second", "price"), [(F2, "10.31"), ({"F2": 500}, "10.3")])
def test_blocks_that_do_not_add_up_leave_a_break(second, price):
    desks = Desks()
    desks.fill(price="10.18")
    desks.allocate(F1, "10.1")
    desks.allocate(second, price, name="L")
    assert desks.confirm(F1, "10.1") == "MISM"


def test_a_corrected_order_agrees_at_the_new_average():
    desks = Desks()
    combine(desks)
    desks.correct("a", 700, "11")
    desks.allocate(BOTH, "11", "ab", "J2", replaces="J")
    desks.confirm(price="11", cites="J2")
    check_through(desks, (BOTH, "11"))


@pytest.mark.parametrize("is_replaced", [False, True])
def test_reports_separate_when_the_allocation_no_longer_names_them(is_replaced):
    desks = Desks()
    combine(desks)
    if not is_replaced:
        desks.withdraw()
    desks.allocate({"F1": 700}, name="L", **({"replaces": "J"} if is_replaced else {}))
    desks.allocate({"F2": 300}, "11", "b", "M")
    desks.confirm({"F1": 700}, cites="L")
    desks.confirm({"F2": 300}, "11", cites="M")
    check_through(desks, ({"F1": 700}, "10"), ({"F2": 300}, "11"))
    desks.bust("b")
    desks.withdraw("M")
    check_through(desks, ({"F1": 700}, "10"))


@pytest.mark.parametrize(("orders", "cites"), [("", "J"), ("ab", "J"), ("ab", "")])
@pytest.mark.parametrize(("second", "average"), [("10", "10"), ("11", "10.3")])
@pytest.mark.parametrize("place", [1, 2])
def test_an_order_that_is_booked_in_part_does_not_stop_a_combined_block(
    orders, cites, second, average, place
):
    desks = Desks()
    steps = [lambda: desks.fill("a", 700), lambda: desks.fill("b", 500, second)]
    steps.insert(place, lambda: desks.allocate(price=average, orders="ab"))
    for step in steps:
        step()
    desks.confirm(price=average, orders=orders, cites=cites)
    assert (desks.agreed, desks.still_open) == (nets(BOTH, average), ["Ea", "Eb"])


@pytest.mark.parametrize(("contract", "equal"), [("matching/7", 0), ("matching/8", 2)])
def test_two_equal_slices_do_not_stop_one_at_another_price(contract, equal):
    desks, prices = Desks(contract), {"1": "10.2", "2": "10.2", "3": "10.3"}
    for name, price in prices.items():
        desks.allocate(price=price, name=f"J{name}")
    for name, price in prices.items():
        desks.confirm(price=price, orders="a", cites="", name=f"K{name}")
    assert (desks.agreed, desks.rejections) == (sorted(nets(BOTH, "10.3") + equal * nets(BOTH, "10.2")), [])


@pytest.mark.parametrize("in_turn", [False, True])
@pytest.mark.parametrize("executed", [1500, 1400])
def test_one_order_in_several_allocations_agrees_unless_they_exceed_it(executed, in_turn):
    desks, parts = Desks(), {"J": F1, "L": F2, "M": F3}
    desks.fill(quantity=executed, price=EXACT)
    for name, funds in parts.items():
        desks.allocate(funds, BOOKED, name=name)
        if in_turn:
            desks.confirm(funds, BOOKED, cites=name)
    for name, funds in () if in_turn else parts.items():
        desks.confirm(funds, BOOKED, cites=name)
    assert desks.agreed == (nets(BOTH | F3, BOOKED) if executed == 1500 else [])


@pytest.mark.heavy
@pytest.mark.parametrize(
    ("count", "style"),
    [
        *((40, style) for style in ("AS", "8 AK", "8 AK 70", "AK")),
        *(pytest.param(100, style, marks=pytest.mark.heavy) for style in ("AS", "8 AK")),
    ],
)
def test_equal_slices_of_an_order_pair_by_price(count, style):
    """The lists by order and by quantity keep only 32 sides."""
    desks, draw = Desks(), Random(count)
    prices = [f"10.{number:02}35" for number in range(count)]
    for price in prices:
        if "8" in style:
            desks.fill(price=f"{price[:-1]}456", name=price)
        elif style == "AS":
            desks.report(price=price, name=f"S{price}")
    for price in draw.sample(prices, count):
        desks.allocate(price=price, name=f"J{price}")
    for price in draw.sample(prices, count) if "AK" in style else ():
        desks.confirm(price=price, orders="a", cites=f"J{price}" * ("70" in style), name=f"K{price}")
    check_through(desks, *((BOTH, price) for price in prices))


def test_slices_that_arrive_out_of_turn_find_their_partners():
    desks = Desks()
    desks.report(name="S1")
    desks.allocate(price="11", name="J2")
    desks.report(price="11", name="S2")
    desks.allocate(name="J1")
    check_through(desks, (BOTH, "10"), (BOTH, "11"))


def test_a_price_does_not_separate_an_affirmed_pair():
    """Otherwise the affirmation alone would agree the first report, beside the second."""
    desks = Desks()
    desks.report(name="S1")
    desks.send(INVESTOR, "affirmation", "U", answers="S1", affirmed=True, account="F1")
    desks.allocate(price="11")
    desks.report(price="11", name="S2")
    desks.send(INVESTOR, "affirmation", "U2", answers="S1", affirmed=True, account="F2")
    assert len(desks.records) <= 1


@pytest.mark.parametrize(("contract", "status"), [("matching/7", "rejected"), ("matching/8", "PEND")])
def test_a_confirmation_that_fits_two_slices_goes_to_the_older_since_version_8(contract, status):
    desks = Desks(contract)
    for name in "12":
        desks.fill(name=name)
        desks.allocate(name=f"J{name}")
    assert desks.confirm(F1, orders="a", cites="") == status


@pytest.mark.parametrize("first", ["F1", "F2"])
@pytest.mark.parametrize("has_report", [False, True])
def test_confirmations_may_cross_a_reallocation(first, has_report):
    desks, old, new = Desks(), {"F1": 1400, "F2": 600}, {"F1": 1100, "F2": 900}
    if has_report:
        desks.fill(quantity=2000)
    desks.allocate(old, amounts=False)
    desks.confirm(old)
    assert desks.affirm("KF1", "KF2") == "MAGR"
    assert desks.allocate(new, name="J2", amounts=False, replaces="J") == "CREQ"
    for fund in sorted(new, key=lambda one: one != first):
        desks.confirm({fund: new[fund]}, cites="J2", name="L", replaces=f"K{fund}")
    desks.affirm("LF1", "LF2")
    check_through(desks, (new, "10"))


@pytest.mark.parametrize("allocated", ["11", "12"])
def test_a_preliminary_allocation_may_follow_a_corrected_report(allocated):
    desks = Desks("matching/7")
    desks.fill()
    desks.allocate(amounts=False)
    desks.confirm()
    desks.affirm("KF1", "KF2")
    desks.correct("a", 1000, "11")
    status = desks.allocate(price=allocated, name="J2", amounts=False, replaces="J")
    if allocated == "12":
        assert (status, desks.agreed) == ("rejected", nets(BOTH, "10"))
        return
    assert (status, desks.agreed) == ("MISM", [])
    for fund in BOTH:
        desks.send(BROKER, "cancellation", f"X{fund}", cancels=f"K{fund}")
    desks.confirm(price="11", cites="J2", name="L")
    desks.affirm("LF1", "LF2")
    check_through(desks, (BOTH, "11"))


def plan_block(desks: Desks, draw: Random, name: str):
    """Return a sound block's funds and price, and its messages as steps in their order."""
    orders = [f"{name}{one}" for one in "abc"[: draw.choice((1, 1, 2, 3))]]
    fills = [
        (one, 300 * draw.randint(1, 3), Decimal(draw.randint(10**7, 2 * 10**7)) / 10**6) for one in orders
    ]
    quantity = sum(one[1] for one in fills)
    price = f"{(sum(one[1] * one[2] for one in fills) / quantity).quantize(Decimal('0.0001')).normalize():f}"
    funds = {f"F{number}": quantity // count for count in [draw.randint(1, 3)] for number in range(count)}
    parts = [{fund: funds[fund]} for fund in funds] if draw.random() < 0.3 else [funds]
    amounts, cites, names_orders = (draw.random() < 0.7 for _ in range(3))
    named = orders if names_orders or not cites else ()
    reports = [
        lambda o=o, q=q, p=p: desks.fill(o, q, f"{p.normalize():f}", venue="BATS") for o, q, p in fills
    ]
    allocations, confirmations = [], []
    for number, part in enumerate(parts):
        own = f"J{name}{number}"
        allocations.append(lambda p=part, own=own: desks.allocate(p, price, orders, own, amounts=amounts))
        confirmations.append(lambda p=part, own=own: desks.confirm(p, price, named, own * cites, f"K{name}"))
    affirmations = [lambda: desks.affirm(*(f"K{name}{fund}" for fund in funds))] * (not amounts)
    first = reports + allocations
    if draw.random() < 0.3:
        draw.shuffle(first)
    return (funds, price), [*first, *confirmations, *affirmations]


@pytest.mark.heavy
@pytest.mark.parametrize("seed", range(40))
def test_a_day_of_sound_orders_in_one_share_goes_through(seed):
    desks, draw = Desks(), Random(seed)
    plans = [plan_block(desks, draw, str(number)) for number in range(4)]
    waiting = [steps for _, steps in plans]
    while waiting := [one for one in waiting if one]:
        draw.choice(waiting).pop(0)()
    check_through(desks, *(block for block, _ in plans))


@pytest.mark.parametrize("version", ["matching/7", "matching/6", "matching/5"])
def test_a_destroyed_day_leaves_nothing_also_after_a_vote_back(version):
    desks = Desks("matching/7")
    combine(desks)
    desks.withdraw()
    desks.fill("c", price=EXACT)
    desks.allocate(price=BOOKED, orders="c", name="L")
    desks.confirm(price=BOOKED, cites="L")
    view = desks.replica.view
    sides = tuple(side for one in desks.accepted for side in HALVES_OF[version](view, one))
    changes = FORGET[version](view, sides)
    assert [key for key in desks.replica.state if changes.get(key, "kept") is not None] == []
    assert {one.sender for one in desks.accepted} == {BROKER, INVESTOR}
