"""One wrong trade in a true blotter, among equal and open ones, is the first item of the work queue."""

import itertools
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import NamedTuple

import pytest
import pytest_asyncio
from hypothesis import given
from hypothesis import strategies as st
from scenes.messages.blotter_files import compare_file
from scenes.nodes.instructing_node import build_scene, send
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import running
from scenes.stores.store_reader import open_reader
from scenes.trading.amended_trades import figures, report, state

from node.pipeline.clients.blotter_folder import BlotterFolder
from node.pipeline.tables.blotters.book_rows import BookBlock, BookRow
from node.reporting.books.comparison import compare_block
from node.reporting.books.figures import TradedShare
from node.reporting.books.results import RESULT, parse_result
from node.reporting.breaks.base.book_models import TradeLineState
from node.reporting.trade_index.index import TradeIndex
from node.web.api.trade_explanation import explain_with_approvals
from node.web.api.work_queue import WorkQueueReader

LATE = datetime(2026, 11, 24, 3, tzinfo=UTC)  # the open trades are overdue, and so in the queue too
HEAD = "Trade Date,Counterparty,Side,Currency,ISIN,Fund,Quantity,Price,Net Amount"


class Row(NamedTuple):
    """A fund of a trade, as the books have it. surplus: the error of its net amount."""

    trade: str
    fund: str
    quantity: int
    price: int
    surplus: int = 0

    @property
    def net(self):
        """Commission is 0.1 %, and tax a tenth of that."""
        return self.quantity * self.price * 10_011 // 10_000 + self.surplus


INSTRUCTED = [
    *(Row("T1", "A", 600, 1000), Row("T1", "B", 400, 1000)),
    *(Row("T2", "A", 600, 1000), Row("T2", "B", 400, 1000)),  # equal to T1, under another order
    *(Row("T3", "B", 1000, 1100), Row("T4", "A", 200, 1000)),
]
OPEN = [
    Row("U1", "A", 700, 1200),
    Row("U2", "B", 300, 1300),
    Row("U3", "A", 100, 1400),
    Row("U3", "B", 400, 1400),
]
ROWS = [*INSTRUCTED, *OPEN]


def terms(name):
    rows = [one for one in ROWS if one.trade == name]
    return {
        "funds": [f"{one.fund} {one.quantity}" for one in rows],
        "quantity": str(sum(one.quantity for one in rows)),
        "price": str(rows[0].price),
        "links": {"client_order": f"O{name}"},
    }


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def node(tmp_path_factory):
    """U1 has only the manager's figures, U2 only the broker's, and U3 only the broker's block."""
    steps = [one(name, **terms(name)) for name in ("T1", "T2", "T3", "T4") for one in (figures, report)]
    steps += [figures("U1", **terms("U1")), report("U2", **terms("U2"))]
    steps += [state("broker", "notice", "U3", **terms("U3"))]
    async with running(scene := build_scene(tmp_path_factory.mktemp("named"), "AB")):
        for step in steps:
            await send(scene, step.party, *step.messages)
            await scene.settled()
    return scene.sp1


def compare(node, firm, rows, *, has_numbers):
    """Compare a blotter, and return the firm's queue."""
    other = BROKER if firm == INVESTOR else INVESTOR
    lines = [HEAD + ",Trade Ref" * has_numbers]
    for one in rows:
        figures = f"{one.fund},{one.quantity},{one.price},{one.net}" + f",{one.trade}" * has_numbers
        lines.append(f"2026-11-20,{other},Buy,JPY,JP3633400001,{figures}")
    BlotterFolder(node.settings.data_folder, firm).clear()
    with open_reader(node) as view, TradeIndex(node.folder) as index:
        result = compare_file(view, firm, "\n".join([*lines, ""]).encode(), received=LATE)
        assert not result.status.blotters[0].unread
        return WorkQueueReader(firm).read(view, index, LATE, 60)


def explain(node, firm, trade):
    with open_reader(node) as view:
        return explain_with_approvals(view, firm, trade, LATE)


BOTH_FIRMS = pytest.mark.parametrize("firm", [INVESTOR, BROKER], ids=["manager", "broker"])
NUMBERS = pytest.mark.parametrize("has_numbers", [False, True], ids=["unnumbered", "numbered"])


@BOTH_FIRMS
@NUMBERS
def test_open_trades_that_equal_their_rows_are_no_difference(node, firm, has_numbers):
    queue = compare(node, firm, ROWS, has_numbers=has_numbers)
    assert (queue.books.state, [one for one in queue.items if one.books]) == ("pending", [])
    assert explain(node, firm, "T3").outcome.book_differences is None


@BOTH_FIRMS
@NUMBERS
def test_any_removed_doubled_or_altered_row_comes_first_and_alone(node, firm, has_numbers):
    own = {"U1"} if firm == INVESTOR else {"U2", "U3"}
    for at, row in enumerate(ROWS):
        more = row._replace(quantity=row.quantity + 200)
        cases = [([row, row], f"{row.net:,}"), ([more], f"{more.quantity:,}")]
        if row in INSTRUCTED or row.trade in own - {"U3"}:  # the firm knows its net amount
            cases += [([], f"{row.net:,}"), ([row._replace(surplus=1000)], f"{row.net + 1000:,}")]
        for instead, figure in cases:
            queue = compare(node, firm, [*ROWS[:at], *instead, *ROWS[at + 1 :]], has_numbers=has_numbers)
            first, *others = queue.items
            assert f"{row.fund}: " in first.title.en, (row, instead)
            assert figure in first.title.en, (row, instead)
            assert others
            assert not any(one.books for one in others), (row, instead)
            if row.trade != "U3":
                assert len(first.books.rows) <= 2
                assert len(first.books.trades) <= 1


@NUMBERS
def test_an_unbooked_instruction_is_an_item_of_its_own_and_on_its_trade(node, has_numbers):
    rows = [one._replace(surplus=1000 * (one.trade == "T4")) for one in ROWS if one.trade != "T3"]
    first, second, *_ = compare(node, INVESTOR, rows, has_numbers=has_numbers).items
    assert first.title.en == "Instructed, but not in your books. B: 1,000 for 1,101,210 JPY."
    assert (first.cause, first.reference, first.amount) == ("books", "T3", "1101210")
    assert second.title.en == "A: Your books have 201,220 as net amount, but 200,220 is agreed."
    why = explain(node, INVESTOR, "T3")
    assert (why.reason, why.outcome.waits_for) == (first.title, "us")
    assert why.outcome.book_differences == (first.key,)
    assert [explain(node, *one).outcome.book_differences for one in ((INVESTOR, "T1"), (BROKER, "T3"))] == [
        None
    ] * 2


def test_a_trade_of_several_funds_is_one_item_with_its_own_reference(node):
    queue = compare(node, INVESTOR, [one for one in ROWS if one.trade != "T1"], has_numbers=True)
    [item] = (one for one in queue.items if one.books)
    assert item.reference == "T1"
    assert item.title.en.endswith("A: 600 for 600,660 JPY. B: 400 for 400,440 JPY.")


def test_an_open_trade_must_be_booked_only_if_the_firm_has_sent_it(node):
    queue = compare(node, INVESTOR, INSTRUCTED, has_numbers=False)
    assert [one.title.en for one in queue.items if one.books] == [
        "Sent, but not in your books. A: 700 for 840,924 JPY."
    ]


def test_a_result_of_an_earlier_release_keeps_the_time_of_the_last_agreement(node):
    compare(node, INVESTOR, INSTRUCTED, has_numbers=False)
    content = BlotterFolder(node.settings.data_folder, INVESTOR).read(*RESULT)
    older = content.replace(b'"more_funds":0,', b"").replace(
        b'"last_agreed":null', b'"last_agreed":"2026-11-24T03:00:00Z"'
    )
    assert (parse_result(older).status.state, parse_result(older).status.last_agreed) == ("comparing", LATE)


BLOCK = BookBlock(date(2026, 11, 20), BROKER, "buy", "JP3633400001")
_TRADES = st.lists(
    st.tuples(
        st.sampled_from("AB"),
        st.sampled_from([100, 200, 300, 600]),
        st.sampled_from([1000, 1100, 1200]),
        st.sampled_from([TradeLineState.INSTRUCTED, TradeLineState.INSTRUCTED, TradeLineState.OPEN]),
    ),
    min_size=2,
    max_size=12,
)


def book(row, reference=""):
    figures = (Decimal(row.quantity), Decimal(row.price), "JPY", None, {"net": Decimal(row.net)})
    return BookRow(BLOCK, row.fund, *figures, reference)


@given(_TRADES, st.data(), st.booleans(), st.sampled_from(["remove", "double", "net", "quantity"]))
def test_in_any_day_the_wrong_trade_is_the_only_difference(trades, data, has_numbers, fault):
    rows = [Row(f"T{number}", *one[:3]) for number, one in enumerate(trades)]
    lines = [
        TradedShare(book(row, row.trade), row.trade, one[3]) for row, one in zip(rows, trades, strict=True)
    ]
    wrong = rows.pop(data.draw(st.integers(0, len(rows) - 1)))
    instead = {
        "remove": [],
        "double": [wrong, wrong],
        "net": [wrong._replace(surplus=1000)],
        "quantity": [wrong._replace(quantity=wrong.quantity + 50)],
    }[fault]
    booked = data.draw(st.permutations([book(one, one.trade * has_numbers) for one in (*rows, *instead)]))
    [found] = compare_block(booked, lines, is_complete=True)
    assert found.fund == wrong.fund
    net_in_books, net_in_trades = (
        sum(one.amounts["net"] for one in side) for side in (found.rows, [one.row for one in found.lines])
    )
    assert net_in_books - net_in_trades == sum(one.net for one in instead) - wrong.net
    assert len(found.lines) == 1 or fault == "double"
    if has_numbers:
        assert {one.trade for one in found.lines} <= {wrong.trade}


@pytest.mark.parametrize("missing", range(4))
def test_books_by_fill_still_name_the_unbooked_trade(missing):
    rows = [Row(f"T{number}", "A", 600, 1000 + 100 * number) for number in range(4)]
    lines = [TradedShare(book(one), one.trade, TradeLineState.INSTRUCTED) for one in rows]
    fills = [
        book(row._replace(quantity=quantity, price=row.price + step))
        for row, (quantity, step) in itertools.product(rows, ((200, -100), (400, 50)))
        if row.trade != f"T{missing}"
    ]
    [found] = compare_block(fills, lines, is_complete=True)
    assert (found.figure.kind, [one.trade for one in found.lines]) == ("not_booked", [f"T{missing}"])


@pytest.mark.parametrize("wrong", range(4))
@pytest.mark.parametrize("fault", ["price", "lost fill"])
def test_consecutive_fills_name_the_altered_trade(wrong, fault):
    rows = [Row(f"T{number}", "A", 600, 1000 + 200 * number) for number in range(4)]
    states = (TradeLineState.INSTRUCTED, TradeLineState.OPEN) * 2
    lines = [TradedShare(book(one), one.trade, state) for one, state in zip(rows, states, strict=True)]
    fills = [
        row._replace(quantity=quantity, price=row.price + step)
        for row, (quantity, step) in itertools.product(rows, ((200, -100), (400, 50)))
    ]
    fills[2 * wrong : 2 * wrong + 1] = [fills[2 * wrong]._replace(price=50)] if fault == "price" else []
    [found] = compare_block(list(map(book, fills)), lines, is_complete=True)
    assert [one.trade for one in found.lines] == [f"T{wrong}"]


def test_an_unrelated_trade_of_the_counterparty_is_not_blamed_for_a_surplus():
    agreed = Row("T1", "B", 400, 2800)
    lines = [
        TradedShare(book(agreed), "T1", TradeLineState.INSTRUCTED),
        TradedShare(book(Row("U1", "B", 700, 2700)), "U1", TradeLineState.OPEN, is_expected=False),
    ]
    [found] = compare_block([book(agreed)] * 2, lines, is_complete=True)
    assert (found.figure.kind, found.figure.in_books, list(found.lines)) == ("not_agreed", "400", [])


def test_an_open_trade_without_amounts_hides_no_wrong_amount():
    agreed, allocated = Row("T1", "A", 600, 1000), Row("U1", "A", 700, 1000)
    lines = [
        TradedShare(book(agreed), "T1", TradeLineState.INSTRUCTED),
        TradedShare(book(allocated)._replace(amounts={}), "U1", TradeLineState.OPEN),
    ]
    [found] = compare_block([book(agreed._replace(surplus=1000)), book(allocated)], lines, is_complete=True)
    assert found.figure[1:] == ("net", "601660", "600660")


@pytest.mark.parametrize("names_funds", [True, False])
@pytest.mark.parametrize(
    ("first", "second", "field"),
    [
        ({"quantity": 2000}, {"quantity": 2000}, "quantity"),
        ({"surplus": 50_000}, {"surplus": -50_000}, "net"),
        ({"quantity": 3000}, {"quantity": 1000}, "quantity"),
    ],
)
def test_errors_that_cancel_out_are_found_under_the_trades_numbers(first, second, field, names_funds):
    trades = [Row("T1", "A", 1000, 2000), Row("T2", "A", 3000, 2000)]
    lines = [TradedShare(book(one, one.trade), one.trade, TradeLineState.INSTRUCTED) for one in trades]
    rows = [
        one._replace(fund="A" * names_funds, **error)
        for one, error in zip(trades, (first, second), strict=True)
    ]
    found = compare_block([book(one, one.trade) for one in rows], lines, is_complete=True)
    assert [(one.figure.field, one.lines[0].trade) for one in found] == [(field, "T1"), (field, "T2")]
    assert compare_block([book(one, f"own {one.trade}") for one in rows], lines, is_complete=True) == []
