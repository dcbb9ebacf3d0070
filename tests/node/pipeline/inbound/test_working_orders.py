"""A working order's totals hold the trade that a bust or correction leaves uncovered."""

from pathlib import Path

import pytest
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.trading.working_orders import BOOKED, FUND, bust, count_instructions, list_causes, report

FILL, VOID = report("E1", 700, 700), bust("E1", 700, 0)
DAYS = {  # the order's reports, the order number of the booking of 700, and whether that is held
    "no fills": ([], BLOCK.order, False),
    "too few fills, but no bust": ([report("E1", 100, 100)], BLOCK.order, False),
    "its only fill is busted": ([FILL, VOID], BLOCK.order, True),
    "a part is busted": ([bust("E2", 200, 500)], BLOCK.order, True),
    "a further fill is busted": ([bust("E2", 200, 700)], BLOCK.order, False),
    "more is left, at another average": ([bust("E2", 200, 900, price=1010)], BLOCK.order, False),
    "its price is corrected": ([report("G1", 700, 700, "150=G|19=E1", price=1010)], BLOCK.order, True),
    "it is busted while a cancel request is pending": ([bust("E2", 200, 500, "39=6")], BLOCK.order, True),
    "it is filled again": ([VOID, report("E2", 700, 700, minute=3)], BLOCK.order, False),
    "it is filled again after a gap": ([VOID, report("E2", 700, 700, "97=Y", minute=3)], BLOCK.order, False),
    "it is filled again at another price": ([VOID, report("E2", 700, 700, price=1010)], BLOCK.order, True),
    "the busted fill comes again": ([VOID, FILL], BLOCK.order, True),
    "an earlier fill is resent": ([bust("E1", 300, 400), report("E2", 400, 700, "97=Y")], BLOCK.order, True),
    "the bust is resent": ([VOID, report("E2", 700, 700, minute=3), VOID], BLOCK.order, False),
    "the order ends with enough": ([VOID, report("E2", 700, 700, "39=2|151=0")], BLOCK.order, False),
    "the bust overtakes the last fill": ([VOID, report("E1", 700, 700, "39=2|151=0")], BLOCK.order, True),
    "the bust is of another order": ([VOID], "ORDER2", False),
    "the bust is of a sale": ([bust("E1", 700, 0, "54=2")], BLOCK.order, False),
    "no order number, but the busted quantity": ([VOID], "", True),
    "no order number, and another quantity": ([bust("E1", 600, 0)], "", False),
}
DEARER = report("G1", 700, 700, "150=G|19=E1", price=1010)
ONE_MORE, TWICE = report("E2", 1, 701, price=1010), report("E2", 700, 1400, price=1020)
AFTER_A_CORRECTION = {  # the reports after one that gives the 700 another price, and whether they stay held
    "one more share": ([ONE_MORE], True),
    "the bust of a further fill": (
        [ONE_MORE, report("E3", 1, 702, price=1010), bust("E3", 1, 701, price=1010)],
        True,
    ),
    "the correction of a further fill": ([TWICE, report("G2", 700, 1400, "150=G|19=E2", price=1015)], True),
    "a correction to a third price": ([TWICE, report("G2", 700, 1400, "150=G|19=E1", price=1025)], True),
    "a correction to the booked price": (
        [TWICE, report("G2", 700, 1400, "150=G|19=E1|31=1000", price=1015)],
        False,
    ),
    "the bust of the corrected fill": (
        [report("E2", 800, 1500, price=1020), bust("E1", 700, 800, price=1029)],
        False,
    ),
    "the booked average": ([report("E2", 700, 1400), report("E3", 100, 1500, price=1002)], False),
}
DAYS |= {
    f"a correction, then {name}": ([DEARER, *reports], BLOCK.order, is_held)
    for name, (reports, is_held) in AFTER_A_CORRECTION.items()
}
DAYS["it is filled again, and further"] = ([VOID, report("E3", 700, 700), TWICE], BLOCK.order, False)


async def book(desks: Desks, order: str = BLOCK.order) -> None:
    await desks.state(INVESTOR, "J", "J", block=BOOKED, order=order)
    await desks.state(BROKER, "AK", "C", block=BOOKED, fund=FUND, order=order, allocation="J")


@pytest.mark.parametrize("name", DAYS)
async def test_a_booking_is_held_unless_the_changed_order_covers_it(tmp_path: Path, name: str):
    reports, order, is_held = DAYS[name]
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", *reports)
        await book(desks, order)
        assert (list_causes(desks), count_instructions(desks)) == (
            (["report_changed"] * 2, 0) if is_held else ([], 2)
        )


async def test_a_later_fill_releases_the_trade_and_no_fill_reaches_the_matching(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", FILL)
        assert desks.node.rows("SELECT COUNT(*) FROM clearance") == [(0,)]
        await desks.send(BROKER, "8", VOID)
        await book(desks)
        await desks.send(BROKER, "8", report("E2", 900, 900, price=1005, minute=3))
        assert (list_causes(desks), count_instructions(desks)) == ([], 2)
        assert desks.node.rows("SELECT COUNT(*) FROM said") == [(2,)]


async def test_a_further_fill_does_not_release_a_trade_whose_price_was_corrected(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", FILL, DEARER)
        await book(desks)
        await desks.send(BROKER, "8", ONE_MORE)
        assert (list_causes(desks), count_instructions(desks)) == (["report_changed"] * 2, 0)
        await desks.send(BROKER, "8", report("G2", 700, 701, "150=G|19=G1"))
        assert (list_causes(desks), count_instructions(desks)) == ([], 2)


@pytest.mark.parametrize(("price", "is_held"), [(1010, True), (1000, False)])
async def test_the_final_report_releases_such_a_trade_only_at_its_price(
    tmp_path: Path, price: int, *, is_held: bool
):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", FILL, DEARER)
        await book(desks)
        await desks.send(BROKER, "8", report("E2", 4300, 5000, "39=2", price=price))
        assert count_instructions(desks) == (0 if is_held else 2)


@pytest.mark.parametrize(
    ("done", "price", "is_covered"),
    [(900, 1010, True), (700, 1000, True), (700, 1010, False), (500, 1000, False)],
)
async def test_only_a_bust_that_leaves_a_booking_uncovered_gives_both_firms_an_item(
    tmp_path: Path, done: int, price: int, *, is_covered: bool
):
    async with open_desks(tmp_path) as desks:
        await book(desks)
        answers = await desks.send(BROKER, "8", bust("E2", 200, done, price=price))
        assert "broker-desk-fix" not in answers
        assert list_causes(desks) == ["report_changed"] * 2 * (not is_covered)
        assert desks.node.rows("SELECT COUNT(*) FROM clearance") == [(1,)]
