"""Lists in layouts that nobody has described: understood within two questions, or told what they lack."""

import re
import sqlite3
from collections.abc import Callable, Iterator
from datetime import UTC, date, datetime
from decimal import Decimal
from io import BytesIO
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from zipfile import ZIP_DEFLATED, ZipFile

import pytest
import saved_sheets as saved
from founding import BROKER, INVESTOR, SERVED, founded

from canonical.message import (
    AllocationInstruction,
    Cancellation,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
)
from canonical.problems import Problem, Rule
from node.clients.code_lookup import Directory
from node.clients.parsing import Parser, Ready
from node.clients.staff import staff_client
from node.inspection.view import View
from node.page.sheets_view import look_shown
from node.sheets.days import in_full
from node.sheets.japanese import mistake
from node.sheets.look import List, Look, looked_at
from node.store import store

NETWORK = founded(SERVED, "matching/3")
DAYS = {"terms/trade_date": "2026-11-20", "terms/settlement_date": "2026-11-25"}
HEAD = ["銘柄コード", "売買", "約定日", "受渡日", "単価", "ファンド", "数量"]
COMMON = ["7203", "買", "2026/11/20", "2026/11/25"]
Saved = Callable[[], bytes]


def packed(part: bytes) -> bytes:
    """A small file that is large once it is unpacked."""
    written = BytesIO()
    with ZipFile(written, "w", ZIP_DEFLATED) as zipped:
        zipped.writestr("xl/worksheets/sheet1.xml", part)
    return written.getvalue()


@pytest.fixture(scope="module")
def view() -> Iterator[View]:
    """Of a node that has heard nothing yet."""
    connection = sqlite3.connect(":memory:")
    connection.executescript((Path(store.__file__).parent / "schema.sql").read_text())
    contracts = SimpleNamespace(at=lambda _: SimpleNamespace(contract="matching/3"))
    register: Any = SimpleNamespace(now=NETWORK, contracts=contracts)
    found: Any = SimpleNamespace(register=register, connection=connection)
    yield found
    connection.close()


def said(look: Look, institution: str) -> list[Any]:
    """What a list says once it is sent."""
    assert (look.problems, look.questions, look.lacks) == ((), (), ())
    assert look.can_be_sent, [line for trade in look.trades for line in trade.lines]
    client, parser = staff_client(institution, NETWORK), Parser(Directory(NETWORK))
    [item] = parser.items(client, "", look.raw)
    assert isinstance(item, Ready)
    return list(item.submission.messages)


def is_the_trade(message: Any) -> bool:
    terms, block = message.terms, message.block
    figures = block.quantity, block.price.value, terms.side, terms.instrument.japan_code
    days = str(terms.trade_date), str(terms.settlement_date)
    whole = (Decimal(30000), Decimal("2845.5"), "buy", "7203"), ("2026-11-20", "2026-11-25")
    return (figures, days) == whole and (message.broker.lei, message.investor.lei) == (BROKER, INVESTOR)


def is_japanese(text: str) -> bool:
    """Whether nothing in a sentence is English but the names of what people save."""
    return set(re.findall("[A-Za-z]{2,}", text)) <= {"Excel", "CSV", "MB", "xlsx"} and text.endswith("。")


def money(message: Any) -> list[tuple[str, *tuple[int, ...]]]:
    return [
        (fund.account.code, int(fund.quantity), *(int(each.amount) for each in charges))
        for fund in message.funds
        for charges in [(fund.commission, fund.consumption_tax, fund.net)]
    ]


@pytest.mark.parametrize(
    "file",
    [
        *(saved.japanese_text, saved.titled_in_shift_jis, saved.merged_workbook, saved.merged_as_text),
        *(saved.english_workbook, saved.unicode_text, saved.two_lines_of_names, saved.without_names),
        *(saved.below_many_titles, saved.spelt_in_two_ways),
    ],
)
def test_the_split_of_a_trade_with_its_money(view: View, file: Saved):
    split, figures = said(looked_at(view, INVESTOR, List("trades", file()), {}), INVESTOR)
    assert isinstance(split, AllocationInstruction)
    assert isinstance(figures, InvestorCalculation)
    assert is_the_trade(split)
    assert money(figures) == list(saved.FUNDS)


@pytest.mark.parametrize(
    "file", [saved.full_width, saved.by_era, saved.by_name, saved.funds_side_by_side, saved.funds_by_number]
)
def test_the_split_alone(view: View, file: Saved):
    [split] = said(looked_at(view, INVESTOR, List("trades", file()), {}), INVESTOR)
    assert is_the_trade(split)
    assert [(one.account.code, int(one.quantity)) for one in split.allocations] == [
        ("F1", 20000),
        ("F2", 10000),
    ]


def test_what_is_sold_may_have_a_minus(view: View):
    """Where each sale has one. Else it may be a slip, or a trade that is taken back."""
    file = saved.sales_below_zero()
    [split] = said(looked_at(view, INVESTOR, List("trades", file), {}), INVESTOR)
    assert (split.terms.side, [int(one.quantity) for one in split.allocations]) == ("sell", [20000, 10000])
    slip = file.replace(b"-10000", b"10000")
    assert not looked_at(view, INVESTOR, List("trades", slip), {}).can_be_sent


@pytest.mark.parametrize("file", [saved.sales_by_their_minus, saved.sales_by_their_minus_side_by_side])
def test_a_minus_says_the_side_where_no_column_does(view: View, file: Saved):
    look = looked_at(view, INVESTOR, List("trades", file()), {})
    assert (look.questions, look.can_be_sent) == ((), True)
    sold, bought = [trade.messages[0] for trade in look.trades]
    assert (sold.terms.side, [int(one.quantity) for one in sold.allocations]) == ("sell", [20000, 10000])
    assert (bought.terms.side, [int(one.quantity) for one in bought.allocations]) == ("buy", [300])
    side = look.columns["terms/side"].place  # people see how it was understood
    assert [trade.lines[0].cells[side].value for trade in look.trades] == ["sell", "buy"]
    store: Any = SimpleNamespace(network=NETWORK, register=view.register)
    page = look_shown(store, look, datetime.now(UTC))
    shown = [{page.said(cell) for cell in trade.lines[0].cells.values()} for trade in look.trades]
    assert ["-20,000" in shown[0], "300" in shown[1]] == [True, True], "as in the list"


def test_a_list_that_is_too_long_is_told_so_before_anything_is_asked(view: View):
    head, *rows = saved.sales_by_their_minus().replace(b"Trade Date", b"Note").splitlines(keepends=True)
    assert looked_at(view, INVESTOR, List("trades", head + b"".join(rows)), {}).questions
    long = head + b"".join(rows * 400)
    look = looked_at(view, INVESTOR, List("trades", long), {})
    [problem] = look.problems
    assert "more than 1,000 rows" in problem.text
    assert (look.questions, look.lacks, look.every) == ((), (), ())


def test_rows_of_one_trade_with_both_signs_need_a_column_for_the_side(view: View):
    file = saved.sales_by_their_minus().replace(b"-10000", b"10000")
    mixed, sound = looked_at(view, INVESTOR, List("trades", file), {}).trades
    [problem] = mixed.lines[0].problems
    assert "add a column" in problem.text
    assert "売買区分の列を追加" in mistake(problem)
    assert not sound.is_wrong


def test_what_a_fund_pays_may_have_a_minus_where_the_side_is_told(view: View):
    head = ["銘柄コード", "約定日", "受渡日", "単価", *saved.MONEY]
    common = [7203, saved.TRADED, saved.SETTLES, 2845.5]
    paid = [[*common, *fund[:-1], -fund[-1]] for fund in saved.FUNDS]
    given = List("trades", saved.text(head, *paid))
    assert [one.key for one in looked_at(view, INVESTOR, given, {}).questions] == ["terms/side"]
    _, figures = said(looked_at(view, INVESTOR, given, {"terms/side": "buy"}), INVESTOR)
    assert money(figures) == list(saved.FUNDS)


def test_the_price_of_a_bond_is_in_percent(view: View):
    """It is that of one unit of the face amount, as in other formats, where the amounts say so."""
    head = [
        "ISIN",
        "売買",
        "約定日",
        "受渡日",
        "単価",
        "ファンド",
        "額面金額",
        "約定代金",
        "手数料",
        "消費税",
        "受渡金額",
    ]
    row = ["JP3633400001", *COMMON[1:], 98.5, "F1", 1_000_000, 985_000, 100, 10, 985_110]
    split, figures = said(looked_at(view, INVESTOR, List("trades", saved.text(head, row)), {}), INVESTOR)
    assert [split.block.price.value, figures.funds[0].price.value] == [Decimal("0.985")] * 2


def test_a_price_in_pence_is_not_taken_for_a_percentage(view: View):
    """The amounts are a hundredth of quantity x price here, too, but no column speaks of a bond."""
    head = [*HEAD, "約定代金", "手数料", "消費税", "受渡金額"]
    row = [*COMMON, 125, "F1", 20_000, 25_000, 100, 10, 25_110]
    [trade] = looked_at(view, INVESTOR, List("trades", saved.text(head, row)), {}).trades
    [problem] = [one for cell in trade.lines[0].cells.values() for one in cell.problems]
    assert (trade.is_wrong, problem.field) == (True, "約定代金")
    assert "数量×単価が金額の100倍" in mistake(problem)


@pytest.mark.parametrize("name", ["相手先", "相手", "取引先", "Counterparty", "Cpty", "証券会社名"])
def test_a_trade_with_a_stranger_is_not_sent_to_the_only_partner(view: View, name: str):
    """Whatever the column with the other side is called."""
    head, row = [name, *HEAD], ["日本橋", *COMMON, 100, "F1", 5]
    given = List("trades", saved.text(head, row))
    assert [one.key for one in looked_at(view, INVESTOR, given, {}).questions] == ["party 日本橋"]
    [split] = said(
        looked_at(view, INVESTOR, List("trades", saved.text(head, ["Broker", *row[1:]])), {}), INVESTOR
    )
    assert split.broker.lei == BROKER


def test_a_trade_marked_as_cancelled_is_not_sent_anew(view: View):
    [message] = said(looked_at(view, INVESTOR, List("trades", saved.taken_back()), {}), INVESTOR)
    assert isinstance(message, Cancellation)


@pytest.mark.parametrize("file", [saved.confirmation, saved.english_confirmation])
def test_a_brokers_confirmation(view: View, file: Saved):
    notice, figures = said(looked_at(view, BROKER, List("trades", file()), {}), BROKER)
    assert isinstance(notice, ExecutionNotice)
    assert isinstance(figures, Confirmation)
    assert is_the_trade(notice)
    assert money(figures) == list(saved.FUNDS)


def test_a_brokers_report_of_whole_trades(view: View):
    [notice] = said(looked_at(view, BROKER, List("trades", saved.report_of_blocks()), {}), BROKER)
    assert is_the_trade(notice)
    assert notice.reference == "X-9"


@pytest.mark.parametrize(
    ("file", "told"),
    [
        (saved.without_days, DAYS),
        (saved.of_a_stranger, {"party 日本橋": BROKER}),
        (saved.with_two_prices, {"block/price": "=単価2"}),
        (saved.of_one_side, {"terms/side": "buy"}),
    ],
)
def test_what_is_open_is_asked_and_then_known(view: View, file: Saved, told: dict[str, str]):
    given = List("trades", file())
    asked = looked_at(view, INVESTOR, given, {}).questions
    assert [one.key for one in asked] == list(told)
    assert all(told[one.key] in {option.told for option in one.options} for one in asked if one.options)
    assert is_the_trade(said(looked_at(view, INVESTOR, given, told), INVESTOR)[0])


def test_days_without_a_year_are_near_that_of_sending(view: View):
    """Of 11/20 and 20/11 only one is a day. An older list has to say its year."""
    file = saved.without_years()
    for sent in (date(2026, 11, 20), date(2026, 12, 1)):
        split, _ = said(looked_at(view, INVESTOR, List("trades", file, sent), {}), INVESTOR)
        assert is_the_trade(split)
    for late in (date(2027, 1, 20), None):
        assert not looked_at(view, INVESTOR, List("trades", file, late), {}).can_be_sent
    assert [
        str(in_full(text, date(2027, 1, 4))) for text in ("12/30", "1月7日", "6/1", "2027/1/4", "3/7")
    ] == [
        *("2026-12-30", "2027-01-07", "2027-01-06", "None", "None"),
    ]


def test_a_list_that_says_too_little_says_what_it_lacks(view: View):
    look = looked_at(view, INVESTOR, List("trades", saved.without_figures()), {})
    assert look.lacks == ("fund/quantity", "block/price")
    assert not look.can_be_sent


@pytest.mark.parametrize(
    ("file", "why"),
    [
        (saved.in_thousands(), "in thousands"),
        (saved.text([*HEAD[:-1], "数量（千株）"], [*COMMON, 100, "F1", 5]), "in thousands"),
        (b"%PDF-1.7 and more", "a PDF document"),
        (b"\xd0\xcf\x11\xe0 a workbook of 2003", "has a password, or is of Excel 2003"),
        (b"PK\x03\x04 no workbook", "is damaged"),
        (packed(b" " * 20_000_000), "the page takes 10,000,000: delete empty rows"),
        (b"Dear all,\r\nplease find the trades of today below.\r\n", "no list of trades was found"),
        (b"a,b\r\n" * 1_000_001, "the page takes 5,000,000"),
        (saved.text(HEAD, *[[*COMMON, 100, "F1", 5]] * 1_001), "more than 1,000 rows"),
        (saved.text(HEAD, [*COMMON, 100, "F1", 5], ["件数", 3]), "counts 3 rows, and above it are 1"),
    ],
    ids=[
        *("thousands", "thousands in a name", "pdf", "old", "damaged", "unpacked", "letter", "bytes", "rows"),
        "rows that are lost",
    ],
)
def test_what_cannot_be_used_says_why(view: View, file: bytes, why: str):
    [problem] = looked_at(view, INVESTOR, List("trades", file), {}).problems
    assert why in problem.text
    assert is_japanese(mistake(problem))


def test_a_trade_is_cancelled_by_its_number_alone(view: View):
    rows = saved.text(["状態", *HEAD], ["取消", *COMMON, 100, "F1", 5])
    assert looked_at(view, INVESTOR, List("trades", rows), {}).lacks == ("reference",)


def test_a_mistake_stands_in_its_cell(view: View):
    common = ["7203", "買", "2026/11/20", "2026/11/25"]
    head = ["銘柄コード", "売買", "約定日", "受渡日", "単価", "ファンド", "数量"]
    wrong = saved.text(
        head, [*common, 100, "F1", 5], [*common, "12x", "F2", 5], ["9999", *common[1:], 7, "F9", ""]
    )
    look = looked_at(view, INVESTOR, List("trades", wrong), {})
    assert [trade.news for trade in look.trades] == ["new", "wrong", "wrong"]
    cells = [
        (place, cell) for trade in look.trades for line in trade.lines for place, cell in line.cells.items()
    ]
    assert [(place, cell.text) for place, cell in cells if cell.problems] == [
        *(("単価", "12x"), ("銘柄コード", "9999"), ("ファンド", "F9"), ("数量", "")),
    ]
    told = [mistake(problem) for _, cell in cells for problem in cell.problems]
    assert [text.partition("。")[0] for text in told] == [
        *("数値として読み取れません", "登録のない銘柄です", "登録のないファンドです", "値がありません"),
    ]
    assert not any(line.problems for trade in look.trades for line in trade.lines)
    assert not look.can_be_sent


@pytest.mark.parametrize("rule", Rule)
@pytest.mark.parametrize(
    ("field", "path"), [("file", ""), ("row", ""), ("列", "funds.0.net"), ("列", "reference")]
)
def test_every_mistake_is_told_in_japanese(rule: Rule, field: str, path: str):
    assert is_japanese(mistake(Problem(field=field, path=path, rule=rule, text="English")))
