"""Blotters as firms export them, against two purchases for F1: 100 Toyota and 200 Sony at 2,000 yen."""

import asyncio
from contextlib import closing
from datetime import timedelta
from decimal import Decimal

import pytest
import pytest_asyncio
from scenes.messages.blotter_files import compare_file, read_blotter
from scenes.nodes.busy_provider import SONY, TOYOTA, build_provider, side
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import running

from adapters.clock import current_time
from node.pipeline.clients.blotter_folder import BlotterFolder
from node.reporting.books.comparison import compare_block
from node.reporting.books.figures import TradedShare
from node.reporting.books.results import load_result
from node.reporting.breaks.base.book_models import TradeLineState
from node.reporting.inspection.store_reader import StoreReader

pytestmark = pytest.mark.asyncio(loop_scope="module")
HEAD, TERMS = "Trade Date,Broker,Side,Currency,ISIN,Fund,Quantity,Price", "2026-11-20,BRKAJPJT,Buy,JPY"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def node(tmp_path_factory):
    async with running(scene := build_provider(tmp_path_factory.mktemp("layouts"))):
        for number, isin in ((1, TOYOTA), (2, SONY)):
            for name in ("broker", "fix"):
                await scene.sp1.arrives(name, side(name, number, isin=isin))
        await scene.settled()
    return scene.sp1


@pytest.fixture
def view(node):
    BlotterFolder(node.settings.data_folder, INVESTOR).clear()
    with closing(node.reading()) as connection:
        yield StoreReader(node.settings, node.network, connection)


def write(column, sony, *toyota):
    rows = (f"{SONY},F1,200,2000,{sony}", *(f"{TOYOTA},{one}" for one in toyota))
    return "\n".join([f"{HEAD},{column}", *(f"{TERMS},{one}" for one in rows), ""]).encode()


def outcome(view, file, **options):
    result = compare_file(view, INVESTOR, file, **options)
    return " ".join(one.kind for one in result.differences) or result.status.state


NET, ACTION = ("Net Amount", "400220"), ("Trade Ref,Action", "T9,NEW")
PARTS = ("Principal,Commission,Net Amount", "400000,200,400220")


@pytest.mark.parametrize(
    ("layout", "rows", "expected"),
    [
        (NET, ["F1,100,2000,-200222"], "agrees"),
        (NET, ["F1,100,2000,200223"], "amount"),
        (NET, ["F1,50,2000,100112", "F1,50,2000,100112"], "agrees"),
        (NET, ["F1,50,2000,900000", "F1,50,2000,"], "amount"),
        (NET, ["F1,101,2000,200220"], "quantity"),
        (NET, ["F2,100,2000,200220"], "not_booked not_agreed"),
        (NET, [], "not_booked"),
        (NET, ["F1,100,2020,200220"], "price"),
        (NET, ["F1,100,2001,200220"], "price"),
        (NET, ["F1,100,2000.4,200220"], "agrees"),
        (PARTS, ["F1,100,2000,200000,200,200220"], "agrees"),
        (PARTS, ["F1,100,2000,200000,220,200220"], "agrees"),
        (PARTS, ["F1,100,2000,200000,210,200220"], "agrees"),
        (PARTS, ["F1,100,2000,200000,260,200220"], "amount"),
        (PARTS, ["F1,100,2000,200000,20,200220"], "amount"),
        (("Commission", "200"), ["F1,100,2000,210"], "amount"),
        (("Commission", "200"), ["F1,100,2000,250"], "amount"),
        (("Commission", "200"), ["F1,100,2000.01,200"], "price"),
        (("Settlement Date", "2026-11-25"), ["F1,100,2000,2026-11-26"], "settlement_date"),
        (ACTION, ["F1,100,2000,T1,NEW", "F1,100,2000,T1,CANCEL"], "not_booked"),
        (ACTION, ["F1,100,2000,T1,NEW", "F1,100,2000,T1,CANCEL", "F1,100,2000,T1,NEW"], "agrees"),
        (ACTION, ["F1,300,1990,T1,NEW", "F1,100,2000,T1,AMEND"], "agrees"),
        (ACTION, ["F1,50,2000,T1,NEW", "F1,50,2000,T1,NEW", "F1,50,2001,T1,AMEND"], "incomplete"),
        (("Status", "Filled"), ["F1,700,1990,Cancelled", "F1,100,2000,Filled"], "agrees"),
    ],
)
async def test_rows_are_added_up_and_compared(view, layout, rows, expected):
    assert outcome(view, write(*layout, *rows), status="cancel") == expected


@pytest.mark.parametrize(("answer", "expected"), [("void", "agrees"), ("reverses", "not_booked")])
async def test_the_firm_says_what_an_unnumbered_cancellation_does(view, answer, expected):
    file = write("Action", "NEW", "F1,100,2000,NEW", "F1,100,2000,CANCEL")
    with pytest.raises(AssertionError, match="cancelled_rows"):
        read_blotter(view, INVESTOR, file)
    assert outcome(view, file, cancelled_rows=answer) == expected


@pytest.mark.parametrize(("stated", "expected"), [(305, "agrees"), (405, "incomplete")])
async def test_a_total_includes_other_counterparties_and_shows_a_lost_row(view, stated, expected):
    more = f"2026-11-20,Far East,Buy,JPY,{SONY},F1,5,2000,10000\nTotal,,,,,,{stated},,\n"
    file = write(*NET, "F1,100,2000,200220") + more.encode()
    with pytest.raises(AssertionError, match="party:Far East"):  # no answer is preselected
        read_blotter(view, INVESTOR, file)
    assert outcome(view, file, party="other") == expected


@pytest.mark.parametrize("cut", ["2026-11-2", "2026-11-20,BRKAJPJT", "2026-11-20,Far", f"{TERMS},JP36"])
@pytest.mark.parametrize("rows", [[], ["F1,100,2000,200220"]])
async def test_a_truncated_last_row_is_unread(view, rows, cut):
    status = compare_file(view, INVESTOR, write(*NET, *rows) + cut.encode()).status
    assert (status.state, [one.line for one in status.blotters[0].unread]) == ("incomplete", [3 + len(rows)])


@pytest.mark.parametrize(
    ("row", "expected"),
    [
        (f"{SONY},F99,5,2000,10000", "not_booked"),
        (f"{SONY},F1,5,x,10000", "not_booked"),
        (f"{SONY},F99,5,x,10000", "incomplete"),
        (f"{TOYOTA},F99,5,2000,10000", "incomplete"),
        ("JP36,F1,5,2000,10000", "incomplete"),
        (f"{SONY},F99,5,2000,10000\nPage 1 of 2", "incomplete"),
    ],
)
async def test_an_unread_row_hides_an_unbooked_trade_only_in_its_own_security(view, row, expected):
    assert outcome(view, write(*NET) + f"{TERMS},{row}\n".encode()) == expected


BOOKED, REVERSED = "F1,100,2000,200220", "F1,-100,2000,-200220"


@pytest.mark.parametrize(
    ("rows", "answer", "expected"),
    [
        ([BOOKED, BOOKED, REVERSED], "reverses", "agrees"),
        ([REVERSED, BOOKED], "reverses", "not_booked"),
        ([BOOKED, "F1,100,2000,200990", "F1,-100,2000,-200990"], "reverses", "agrees"),
        (["F1,200,2000,400440", REVERSED], "reverses", "incomplete"),
        ([BOOKED, BOOKED, REVERSED], "skip", "incomplete"),
        ([BOOKED, BOOKED, "F1,100,x,200220"], "", "not_agreed"),
    ],
)
async def test_a_negative_row_reverses_an_equal_row_or_proves_no_surplus(view, rows, answer, expected):
    assert outcome(view, write(*NET, *rows), minus=answer) == expected


@pytest.mark.parametrize(
    ("end", "expected"),
    [
        ("200220\nPage 1 of 2\n", "incomplete"),
        ("200220\n1/2ページ\n", "incomplete"),
        ("200220\nPage 1 of 1\n", "agrees"),
        ("200220\nTRAILER,3\n", "incomplete"),
        ("200220\nTRAILER,2\n", "agrees"),
        ("200220\nTRAILER,20261120\n", "agrees"),
        ("", "incomplete"),
        ("20022", "incomplete"),
        ("200220.", "incomplete"),
        ("20022\n", "amount"),
        ("200120", "amount"),
        ("200220", "agrees"),
    ],
)
async def test_the_end_of_a_file_shows_that_a_part_is_lost(view, end, expected):
    file = write(*NET, "F1,100,2000,").rstrip() + end.encode()
    assert outcome(view, file, title_text="irrelevant", note="skip") == expected


MIXED = f"""{HEAD},Principal,Commission,Accrued Interest,Net Amount
2026-11-20,BRKAJPJT,Buy,USD,US91282CJZ59,F1,1000000,98.515625,985156.25,0,15652.17,1000808.42
{TERMS},{TOYOTA},F1,3000,2845,8535000,8535,0,8543535
2026-11-20,BRKAJPJT,Buy,USD,US0378331005,F2,500,187.61,93805.00,10.25,0,"""
TOTALS = "93815.25\nTotal USD,,,USD,,,{},,,,,1094623.67\nTotal JPY,,,,,,{},,,,,8543535\n"


@pytest.mark.parametrize(
    ("end", "unread"),
    [
        ("93815.25", []),
        ("93815.2", [4]),
        (TOTALS.format(1000500, 3000), []),
        (TOTALS.format(1000500, 3100), [6]),
        (TOTALS.format(3000, 1000500), [5, 6]),
    ],
)
async def test_shares_beside_a_bond_need_no_answer_and_totals_may_be_by_currency(view, end, unread):
    blotter = read_blotter(view, INVESTOR, (MIXED + end).encode())
    assert sorted(one.line for one in blotter.summary.unread) == unread
    assert [one.price for one in blotter.rows[:2]] == [Decimal("0.98515625"), 2845]


async def test_a_bonds_price_difference_is_in_percent(view):
    bond = read_blotter(view, INVESTOR, f"{MIXED}93815.25".encode()).rows[0]._replace(amounts={})
    agreed = TradedShare(bond._replace(price=Decimal("0.98")), "T1", TradeLineState.AGREED)
    [found] = compare_block([bond], [agreed], is_complete=True)
    assert (found.figure.in_books, found.figure.in_trades) == ("98.515625", "98")


async def test_a_bonds_price_of_par_is_no_rounding_beside_an_equal_net_amount(view):
    bond = read_blotter(view, INVESTOR, f"{MIXED}93815.25".encode()).rows[0]
    agreed = TradedShare(bond, "T1", TradeLineState.AGREED)
    [found] = compare_block([bond._replace(price=Decimal(1))], [agreed], is_complete=True)
    assert (found.figure.in_books, found.figure.in_trades) == ("100", "98.515625")


@pytest.mark.parametrize("name", ["gross", "accrued"])
async def test_a_part_that_contradicts_an_equal_net_amount_differs(view, name):
    bond = read_blotter(view, INVESTOR, f"{MIXED}93815.25".encode()).rows[0]
    wrong = bond._replace(amounts=bond.amounts | {name: bond.amounts[name] + 90})
    [found] = compare_block([wrong], [TradedShare(bond, "T1", TradeLineState.AGREED)], is_complete=True)
    assert found.figure.field == name


def write_dated(*rows):
    """Write rows such as "20 sony T1": the day of November, the trade, and its number."""
    trades = {
        "sony": f"{SONY},F1,200,2000",
        "toyota": f"{TOYOTA},F1,100,2000",
        "more": f"{TOYOTA},F1,700,2000",
    }
    cells = (f"{one} ".split(" ")[:3] for one in rows)
    lines = (f"2026-11-{day},BRKAJPJT,Buy,JPY,{trades[name]},{number}" for day, name, number in cells)
    return "\n".join([f"{HEAD},Trade Ref", *lines, ""]).encode()


@pytest.mark.parametrize(
    ("first", "second", "days_left"),
    [
        (["20 sony", "19 toyota"], ["20 sony", "20 toyota"], []),
        (["20 sony X1", "19 more X2"], ["20 sony X1", "20 toyota X2"], []),
        (["20 sony", "19 more"], ["20 sony", "20 toyota"], [19]),  # another trade
        (["20 sony", "19 toyota", "19 more"], ["20 sony", "20 toyota"], [19]),  # only one has moved
        (["20 sony", "20 toyota", "19 toyota"], ["20 sony", "20 toyota"], [19]),  # it was there already
        (["19 sony", "19 toyota"], ["20 sony", "20 toyota"], [19, 19]),  # the same trades on the next day
        (["18 toyota", "19 more"], ["19 more", "20 sony", "20 toyota"], [19, 18]),  # a rolling export
    ],
)
async def test_a_blotter_with_a_corrected_date_replaces_the_earlier_one(view, first, second, days_left):
    received = current_time()
    assert compare_file(view, INVESTOR, write_dated(*first), received=received).differences
    result = compare_file(view, INVESTOR, write_dated(*second), received=received + timedelta(seconds=1))
    assert [one.trade_date.day for one in result.differences] == days_left
    assert len(result.status.blotters) == 1 + bool(days_left)


async def test_a_japanese_list_of_blocks_agrees_and_the_broker_at_the_same_provider_sees_nothing(view):
    rows = "約定日,証券会社,売買,銘柄コード,数量,単価,通貨\r\n" + "".join(
        f'2026/11/20,BRKAJPJT,買,{code},{quantity},"2,000",JPY\r\n'
        for code, quantity in ((7203, 100), (SONY, 200))
    )
    assert outcome(view, rows.encode("cp932"), fund="*", decimal_mark="point") == "agrees"
    assert load_result(view, BROKER) is None


async def test_a_blotter_of_some_funds_says_nothing_of_the_others(view):
    only_cancelled = f"{HEAD},Action\n{TERMS},{SONY},F2,5,2000,CANCEL\n".encode()
    assert outcome(view, only_cancelled, some_funds=True) == "partial"
    await asyncio.sleep(1)  # a blotter is named by the time of its receipt
    assert outcome(view, write(*NET, "F1,100,2000,200220"), some_funds=True) == "agrees"
    await asyncio.sleep(1)
    assert outcome(view, only_cancelled.replace(b"F2", b"F1"), some_funds=True) == "not_booked not_booked"
