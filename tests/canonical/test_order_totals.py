"""An order's execution report is the control total of its blocks, and only the broker ends it."""

from itertools import permutations

import pytest
from scenes.trading.order_blocks import FIRST, HALF, MOVED, RULES, SECOND, Order, cancelled, check, split
from scenes.trading.order_desks import BOTH, Desks, nets
from scenes.trading.trades import BROKER

from canonical.contracts import FORGET, HALVES_OF


@pytest.mark.heavy
@pytest.mark.parametrize(
    "sequence",
    [
        one
        for one in permutations("8JLjl")
        if one.index("J") < one.index("j") and one.index("L") < one.index("l")
    ],
)
@pytest.mark.parametrize(
    ("style", "orders"), [*((one, "a") for one in RULES), ("acceptance", ""), ("calculation", "")]
)
def test_blocks_that_add_up_to_the_report_agree_in_any_sequence(style, orders, sequence):
    desks = Order(style)
    steps = {
        "8": lambda: desks.fill(quantity=1500, price="10.35"),
        "J": lambda: desks.allocate(BOTH, "10.25", orders, "J"),
        "L": lambda: desks.allocate(HALF, "10.55", orders, "L"),
        "j": lambda: desks.answer("J", BOTH, "10.25"),
        "l": lambda: desks.answer("L", HALF, "10.55"),
    }
    for one in sequence:
        steps[one]()
    check(desks, FIRST + SECOND)


@pytest.mark.parametrize("style", ["acceptance", "calculation"])
@pytest.mark.parametrize(
    ("funds", "price"), [(HALF, "10.5503"), ({"F1": 300}, "10.55"), ({"F1": 600}, "10.55")]
)
def test_the_rules_confirm_no_block_unless_all_add_up(style, funds, price):
    desks = Order(style)
    desks.fill(quantity=1500, price="10.35")
    desks.book("J", BOTH, "10.25")
    desks.book("L", funds, price)
    assert desks.agreed == []


@pytest.mark.parametrize("style", ["acceptance", "calculation"])
def test_the_rules_confirm_no_date_that_the_report_lacks(style):
    desks = Order(style)
    desks.fill(quantity=1500, price="10.35")
    desks.book("J", BOTH, "10.25")
    desks.book("L", HALF, "10.55", settlement_date="2026-11-27")
    assert desks.agreed == FIRST


def test_each_block_needs_its_own_acceptance():
    desks = Order("acceptance")
    desks.fill(quantity=1500, price="10.35")
    desks.allocate(BOTH, "10.25")
    desks.book("L", HALF, "10.55")
    assert desks.agreed == SECOND


@pytest.mark.parametrize("style", RULES)
@pytest.mark.parametrize("has_blocks", [False, True])
def test_a_further_block_beyond_the_report_is_not_agreed(style, has_blocks):
    desks = split(style) if has_blocks else Order(style)
    if not has_blocks:
        desks.fill(quantity=1500, price="10.35")
        desks.book("J", {"F1": 1500}, "10.35")
    before = desks.agreed
    desks.book("M", {"F3": 500}, "10.75")
    assert desks.agreed == before != []
    desks.correct("a", 2000, "10.45")
    check(desks, before + nets({"F3": 500}, "10.75"))


@pytest.mark.parametrize("style", RULES)
def test_an_order_that_continues_may_be_reported_before_its_next_block(style):
    desks = Order(style)
    desks.fill(price="10.25")
    desks.book("J", BOTH, "10.25")
    assert desks.correct("a", 1500, "10.35") == "CREQ"
    desks.book("L", HALF, "10.55")
    check(desks, FIRST + SECOND)


@pytest.mark.parametrize(("funds", "price"), [({"F1": 1100}, "10"), (BOTH, "10.5")])
def test_an_allocation_report_beyond_the_execution_report_is_a_break(funds, price):
    desks = Order("confirmations")
    desks.fill()
    desks.report(funds, price)
    desks.allocate(funds, price)
    assert desks.agreed == []
    desks.correct("a", sum(funds.values()), price)
    check(desks, nets(funds, price))
    assert desks.send(BROKER, "cancellation", "H", cancels="Ga") == "CREQ"


@pytest.mark.parametrize("style", ["acceptance", "calculation"])
@pytest.mark.parametrize("sequence", ["GJP", "JGP", "JPG", "GYJP"])
def test_a_corrected_fill_changes_the_block_that_the_firms_amend(style, sequence):
    """The second block, so that the oldest trade cannot pass for the right one."""
    desks = split(style)
    steps = {
        "G": lambda: desks.correct("a", 1500, "10.45"),
        "Y": lambda: desks.consent("Ga"),
        "J": lambda: desks.allocate(HALF, "10.85", "a", "L2", replaces="L"),
        "P": lambda: desks.accept("L2"),
    }
    for one in sequence:
        steps[one]()
        assert set(desks.agreed) <= {*FIRST, *SECOND, *nets(HALF, "10.85")}
    check(desks, FIRST + nets(HALF, "10.85"))


@pytest.mark.parametrize("style", RULES)
def test_a_report_that_no_longer_fits_is_a_request_in_each_trade(style):
    desks = split(style)
    desks.correct("a", 1500, "10.45")
    assert (desks.requested, desks.agreed) == (2, sorted(FIRST + SECOND))
    desks.consent("Ga")
    assert (desks.requested, desks.agreed, desks.rejections) == (0, [], [])


@pytest.mark.parametrize("style", RULES)
def test_a_refusal_or_a_report_that_fits_again_ends_the_requests(style):
    desks = split(style)
    desks.correct("a", 1500, "10.45")
    desks.consent("Ga", agreed=False)
    check(desks, FIRST + SECOND)
    for name, earlier, price, requested in (("G2", "Ga", "10.5", 2), ("G3", "G2", "10.35", 0)):
        links = [("client_order", "a"), ("broker_order", "Ba"), ("execution", name)]
        desks.send(BROKER, "notice", name, links, quantity="1500", price=price, replaces=earlier)
        assert desks.requested == requested
    check(desks, FIRST + SECOND)


@pytest.mark.parametrize("style", RULES)
@pytest.mark.parametrize(
    ("left", "name", "agreed"), [((1000, "10.25"), "L", FIRST), ((500, "10.55"), "J", SECOND)]
)
@pytest.mark.parametrize("sequence", ["GY", "GX", "XG"])
def test_the_bust_of_one_blocks_fills_cancels_that_block(style, left, name, agreed, sequence):
    desks = split(style)
    steps = {
        "G": lambda: desks.correct("a", *left),
        "Y": lambda: desks.consent("Ga"),
        "X": lambda: desks.withdraw(name),
    }
    steps[sequence[0]]()
    assert desks.requested == 1
    steps[sequence[1]]()
    check(desks, agreed)
    assert desks.send(BROKER, "cancellation", "H", [("execution", "H")], cancels="Ga") == "CREQ"


@pytest.mark.parametrize("style", RULES)
@pytest.mark.parametrize("by", ["consent", "cancellation"])
def test_the_bust_of_the_order_reaches_each_block(style, by):
    desks = split(style)
    desks.bust()
    assert desks.requested == 2
    if by == "consent":
        desks.consent("Ha")
    else:
        desks.withdraw("J")
        desks.withdraw("L")
    check(desks, [])
    if style != "confirmations":
        desks.book("M", {"F1": 1500}, "10.35")
        assert desks.agreed == []


@pytest.mark.parametrize("orders", ["ab", ""])
@pytest.mark.parametrize("sequence", ["HFJP", "HJPF", "JPHF", "JHFP", "HYFJP"])
def test_one_of_a_blocks_orders_may_be_busted_and_filled_again(orders, sequence):
    desks = Order("acceptance")
    desks.fill("a", 700)
    desks.fill("b", 300, "11")
    desks.book("J", BOTH, "10.3", orders)
    links = [("client_order", "a"), ("broker_order", "Ba"), ("execution", "N")]
    steps = {
        "H": desks.bust,
        "Y": lambda: desks.consent("Ha"),
        "F": lambda: desks.send(BROKER, "notice", "N", links, quantity="700", price="11"),
        "J": lambda: desks.allocate(BOTH, "11", orders, "L", replaces="J"),
        "P": lambda: desks.accept("L"),
    }
    for one in sequence:
        steps[one]()
    check(desks, nets(BOTH, "11"))
    assert desks.bust("b") == "CREQ"


def test_a_bust_cancels_the_trade_also_after_a_corrected_confirmation():
    desks = Order("confirmations")
    desks.fill()
    desks.book("J", BOTH, "10")
    line = {"block": False, "price": "10", "funds": ["F1 600 commission=9 tax=0"]}
    desks.send(BROKER, "confirmation", "N", replaces="KJF1", **line)
    desks.bust()
    desks.consent("N")
    desks.consent("Ha")
    check(desks, [])


def test_an_affirmation_does_not_make_the_first_block_the_whole_order():
    desks = Desks()
    desks.fill(quantity=1500, price="10.35")
    for name, funds, price in (("J", BOTH, "10.25"), ("L", HALF, "10.55")):
        desks.allocate(funds, price, name=name, amounts=False)
        desks.confirm(funds, price, cites=name, name=f"K{name}")
        desks.affirm(f"K{name}F1", f"K{name}F2")
    assert (desks.agreed, desks.still_open) == (sorted(FIRST + SECOND), [])


@pytest.mark.parametrize(("second", "agreed"), [("10.55", FIRST + SECOND), ("10.65", FIRST)])
def test_allocations_without_order_numbers_take_their_confirmations_from_the_report(second, agreed):
    desks = Desks()
    desks.fill(quantity=1500, price="10.35")
    for name, funds, price in (("K", BOTH, "10.25"), ("M", HALF, second)):
        desks.confirm(funds, price, "a", "", name)
    desks.allocate(BOTH, "10.25", "")
    desks.allocate(HALF, second, "", "L")
    assert desks.agreed == sorted(agreed)


@pytest.mark.parametrize("is_split", [False, True])
@pytest.mark.parametrize(("quantity", "status"), [(500, "MAGR"), (700, "MISM")])
def test_an_amended_confirmation_may_lower_a_block_but_not_raise_it_above_the_report(
    is_split, quantity, status
):
    desks = split("confirmations") if is_split else Order("confirmations")
    if not is_split:
        desks.fill(price="10.25")
        desks.book("J", BOTH, "10.25")
    desks.confirm({"F1": quantity}, "10.25", name="N", replaces="KJF1")
    assert desks.consent("NF1") == status
    assert set(SECOND * is_split) <= set(desks.agreed)


def affirmed(fund_prices: list[tuple[dict[str, int], str]], quantity: int, average: str) -> Order:
    """An asset manager that sends only affirmations, and so answers no report."""
    desks = Order("confirmations")
    desks.fill(quantity=quantity, price=average)
    for name, (funds, price) in zip("KM", fund_prices, strict=False):
        desks.confirm(funds, price, "a", "", name)
        desks.affirm(*(f"{name}{one}" for one in funds))
    return desks


@pytest.mark.parametrize(("left", "agreed"), [(None, []), ((500, "10.55"), SECOND)])
def test_consent_to_cancel_the_confirmations_covers_the_bust_of_their_fills(left, agreed):
    blocks = [(BOTH, "10.25"), (HALF, "10.55")]
    desks = affirmed(blocks, 1500, "10.35") if left else affirmed(blocks[:1], 1000, "10.25")
    before = desks.agreed
    _ = desks.correct("a", *left) if left else desks.bust()
    for fund in BOTH:
        assert desks.agreed == before != []
        desks.send(BROKER, "cancellation", f"X{fund}", cancels=f"K{fund}")
        desks.affirm(f"X{fund}")
    check(desks, agreed)


def test_consent_to_one_confirmation_does_not_cover_a_report_that_moves_the_others():
    desks, later = affirmed([(BOTH, "10")], 1000, "10"), {"settlement_date": "2026-11-27"}
    desks.correct("a", 1000, "10", **later)
    desks.confirm({"F1": 600}, "10", "a", "", "N", replaces="KF1", **later)
    assert desks.affirm("NF1") == "CREQ"


def test_confirmations_that_cite_a_cancelled_allocation_meet_the_next_one():
    desks = Order("confirmations")
    desks.fill()
    desks.allocate({"F1": 500, "F2": 500})
    desks.confirm()
    desks.withdraw()
    desks.allocate(name="L")
    check(desks, nets(BOTH, "10"))


@pytest.mark.parametrize("style", ["AK", "AS"])
@pytest.mark.parametrize("price", ["10", "11"])
def test_a_rebooking_keeps_the_reports_of_the_trade(style, price):
    desks = Order("confirmations")
    confirm = desks.confirm if style == "AK" else desks.report
    desks.fill()
    desks.allocate()
    confirm(orders="a", cites="", name="K")
    if price != "10":
        desks.correct("a", 1000, price)
    for one in ("KF1", "KF2") if style == "AK" else ("K",):
        desks.send(BROKER, "cancellation", f"X{one}", cancels=one)
    confirm(MOVED, price, "a", "", "N")
    desks.allocate(MOVED, price, name="L", replaces="J")
    check(desks, nets(MOVED, price))
    assert desks.send(BROKER, "cancellation", "H", cancels="Ea" if price == "10" else "Ga") == "CREQ"


def test_a_bust_reaches_allocation_reports_for_single_funds():
    desks = Order("confirmations")
    desks.fill()
    for fund, quantity in BOTH.items():
        desks.report({fund: quantity}, name=f"S{fund}")
        desks.affirm(f"S{fund}")
    check(desks, nets(BOTH, "10"))
    desks.bust()
    desks.consent("Ha")
    check(desks, [])


@pytest.mark.parametrize("style", RULES)
def test_a_block_that_version_7_left_as_a_break_gets_its_share(style):
    desks = Order(style, "matching/7")
    desks.fill(quantity=1500, price="10.35")
    assert desks.book("J", BOTH, "10.25") == "MISM"
    desks.replica.contract = "matching/8"
    desks.book("L", HALF, "10.55")
    check(desks, FIRST + SECOND)


def test_after_a_vote_back_a_bust_of_a_shared_report_is_rejected():
    desks = split("confirmations")
    desks.replica.contract = "matching/7"
    assert (desks.bust(), desks.agreed) == ("rejected", sorted(FIRST + SECOND))


@pytest.mark.parametrize(("count", "is_agreed"), [(14, True), (15, False)])
def test_the_number_of_blocks_that_share_a_report_is_limited(count, is_agreed):
    desks = Order("acceptance")
    desks.fill(quantity=1000 * count)
    for number in range(count):
        desks.book(f"J{number}", BOTH, "10")
    assert desks.agreed == sorted(nets(BOTH, "10") * count * is_agreed)


def test_a_shared_report_is_not_replaced_by_one_blocks_message():
    desks = split("acceptance")
    assert desks.report(HALF, "10.6", replaces="Ea") == "rejected"
    assert "covers several blocks" in desks.rejections[0]


@pytest.mark.parametrize("version", ["matching/8", "matching/7", "matching/5"])
@pytest.mark.parametrize("story", ["split", "unnamed", "cancelled", "waiting"])
def test_a_destroyed_day_leaves_nothing(story, version):
    desks = (
        cancelled("acceptance")
        if story in ("cancelled", "waiting")
        else split("acceptance", "a" * (story == "split"))
    )
    if story == "waiting":
        desks.allocate(HALF, orders="", name="L")
    view = desks.replica.view
    changes = FORGET[version](
        view, tuple(side for one in desks.accepted for side in HALVES_OF[version](view, one))
    )
    assert [key for key in desks.replica.state if changes.get(key, "kept") is not None] == []
