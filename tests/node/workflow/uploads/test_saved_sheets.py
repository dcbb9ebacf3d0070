"""Uploads in layouts that nobody has described: read as their authors meant, or refused with the cause."""

import re
from collections.abc import Callable
from datetime import date
from decimal import Decimal
from io import BytesIO
from pathlib import Path
from typing import Any
from zipfile import ZIP_DEFLATED, ZipFile

import pytest
import saved_sheets as saved
from scenes.nodes.network_setup import BROKER, INVESTOR
from uploading import NETWORK, confirmed, errors, open_topics, read, sent

from adapters.formats.delimited.cell_values import read_date
from canonical.message import AllocationInstruction, Confirmation, ExecutionNotice, InvestorCalculation
from canonical.problems import Problem, Rule
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.staff import build_staff_client
from node.pipeline.clients.stored_upload import unpack_upload
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.reporting.breaks.rejections.japanese_problems import translate_problem
from node.web.page.send.upload_preview import describe
from node.web.page.shell.renderer import get_translator

HEAD = ["銘柄コード", "売買", "約定日", "受渡日", "単価", "ファンド", "数量"]
COMMON = ["7203", "買", "2026/11/20", "2026/11/25"]
DAYS = {"trade_date": "2026-11-20", "settlement_date": "2026-11-25"}
Saved = Callable[[], bytes]


def packed(part: bytes) -> bytes:
    """A small file that is large once it is unpacked."""
    written = BytesIO()
    with ZipFile(written, "w", ZIP_DEFLATED) as zipped:
        zipped.writestr("xl/worksheets/sheet1.xml", part)
    return written.getvalue()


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
def test_the_split_of_a_trade_with_its_money(file: Saved):
    letterhead = "irrelevant" if file is saved.below_many_titles else ""
    [(split, figures)] = sent(confirmed(file(), decimal_mark="point", title_text=letterhead))
    assert isinstance(split, AllocationInstruction)
    assert isinstance(figures, InvestorCalculation)
    assert is_the_trade(split)
    is_vague = file in (
        saved.english_workbook,
        saved.unicode_text,
        saved.without_names,
    )  # "Tax", or no heading
    assert money(figures) == [(*one, 0 if is_vague else tax, net) for *one, tax, net in saved.FUNDS]
    fees = [(fee.kind, fee.charge.amount) for fund in figures.funds for fee in fund.fees]
    assert fees == [("other", tax) for *_, tax, _ in saved.FUNDS if is_vague]


@pytest.mark.parametrize(
    "file", [saved.full_width, saved.by_era, saved.by_name, saved.funds_side_by_side, saved.funds_by_number]
)
def test_the_split_alone(file: Saved):
    own_names = {"日付": "terms/trade_date", "受渡": "terms/settlement_date", "取得単価": "block/price"}
    [(split,)] = sent(confirmed(file(), columns=own_names, price_unit="1" if file is saved.by_name else ""))
    assert is_the_trade(split)
    assert [(one.account.code, int(one.quantity)) for one in split.allocations] == [
        ("F1", 20000),
        ("F2", 10000),
    ]


def test_nothing_of_a_new_layout_is_sent_before_it_is_confirmed():
    preview = read(saved.japanese_text())
    assert not preview.can_be_sent
    assert open_topics(preview) == ["column"] * 12 + ["currency_of_country", "tax"]


def test_a_truncated_last_row_is_an_error_but_a_footer_is_not():
    file = "約定日,受渡日,売買,銘柄コード,単価,ファンド,数量\n2026/11/20,2026/11/25,買,7203,2845,F1,100\n"
    assert errors(confirmed(f"{file}2026/11/20,2026/11/25".encode())) == [("3", "row_truncated")]
    assert sent(confirmed(f"{file}以上\n2026/11/20".encode()))


def test_a_sale_may_have_a_minus():
    """Only where each sale has one. Otherwise it may be a slip, or a reversal."""
    file = saved.sales_below_zero()
    assert open_topics(confirmed(file)) == ["minus"]
    [(split,)] = sent(confirmed(file, minus="sell"))
    assert (split.terms.side, [int(one.quantity) for one in split.allocations]) == ("sell", [20000, 10000])
    assert errors(confirmed(file.replace(b"-10000", b"10000"), minus="sell")) == [("H3", "sign_of_side")]
    assert errors(confirmed(file, minus="skip")) == [("H2", "negative"), ("H3", "negative")]


@pytest.mark.parametrize("file", [saved.sales_by_their_minus, saved.sales_by_their_minus_side_by_side])
def test_a_minus_says_the_side_where_no_column_does(file: Saved):
    (sold,), (bought,) = sent(confirmed(file(), minus="sell"))
    assert (sold.terms.side, [int(one.quantity) for one in sold.allocations]) == ("sell", [20000, 10000])
    assert (bought.terms.side, [int(one.quantity) for one in bought.allocations]) == ("buy", [300])


def test_a_file_that_is_too_long_is_refused_before_anything_is_asked():
    head, *rows = saved.sales_by_their_minus().splitlines(keepends=True)
    for times in (334, 500):
        preview = read(head + b"".join(rows * times))
        assert (errors(preview), preview.questions) == ([("", "too_many_rows")], ())


def test_funds_of_one_row_cannot_buy_and_sell():
    file = saved.sales_by_their_minus_side_by_side().replace(b"-10000", b"10000")
    assert errors(confirmed(file, minus="sell")) == [("F2", "sign_of_side")]


def test_a_funds_payment_may_have_a_minus_where_the_side_is_given():
    head = ["銘柄コード", "約定日", "受渡日", "単価", *saved.MONEY]
    common = [7203, saved.TRADED, saved.SETTLES, 2845.5]
    file = saved.text(head, *([*common, *fund[:-1], -fund[-1]] for fund in saved.FUNDS))
    assert open_topics(confirmed(file)) == ["side"]
    [(_, figures)] = sent(confirmed(file, side="buy"))
    assert money(figures) == list(saved.FUNDS)


def test_the_price_of_a_bond_is_in_percent():
    """The price is sent per unit of the face amount, and the instruction is marked as a bond's."""
    head = ["ISIN", *HEAD[1:-1], "額面金額", "約定代金", "手数料", "消費税", "受渡金額"]
    row = ["JP3633400001", *COMMON[1:], 98.5, "F1", 1_000_000, 985_000, 100, 10, 985_110]
    preview = confirmed(saved.text(head, row))
    [(split, figures)] = sent(preview)
    assert [split.block.price.value, figures.funds[0].price.value] == [Decimal("0.985")] * 2
    [item] = MessageParser(MasterDataIndex(NETWORK)).items(
        build_staff_client(INVESTOR, NETWORK), "", preview.raw
    )
    assert item.echo == {"@kind": "percent_of_face"}


def test_a_price_in_pence_is_not_taken_for_a_percentage():
    """The amounts are a hundredth of quantity x price here, too, but no column indicates a bond."""
    head = [*HEAD, "約定代金", "手数料", "消費税", "受渡金額"]
    row = [*COMMON, 125, "F1", 20_000, 25_000, 100, 10, 25_110]
    assert errors(confirmed(saved.text(head, row))) == [("H2", "gross_differs")]


@pytest.mark.parametrize("name", ["相手先", "相手", "取引先", "Counterparty", "Cpty", "証券会社名"])
def test_a_trade_with_a_stranger_is_not_sent_to_the_only_partner(name: str):
    head, row = [name, *HEAD], ["日本橋", *COMMON, 100, "F1", 5]
    assert open_topics(confirmed(saved.text(head, row))) == ["party"]
    [(split,)] = sent(confirmed(saved.text(head, ["Broker", *row[1:]])))
    assert split.broker.lei == BROKER


def test_a_trade_marked_as_cancelled_is_not_sent_as_new():
    preview = confirmed(saved.taken_back())
    assert (open_topics(preview), preview.sending) == (["nothing_to_cancel"], ())


@pytest.mark.parametrize("file", [saved.confirmation, saved.english_confirmation])
def test_a_brokers_confirmation(file: Saved):
    [(notice, figures)] = sent(confirmed(file(), BROKER), BROKER)
    assert isinstance(notice, ExecutionNotice)
    assert isinstance(figures, Confirmation)
    assert is_the_trade(notice)
    assert money(figures) == list(saved.FUNDS)


def test_a_brokers_report_of_whole_trades():
    [(notice,)] = sent(confirmed(saved.report_of_blocks(), BROKER), BROKER)
    assert is_the_trade(notice)
    assert notice.reference == "X-9"


@pytest.mark.parametrize(
    ("file", "answers"),
    [
        (saved.without_days, DAYS),
        (saved.of_a_stranger, {"party": BROKER}),
        (saved.of_one_side, {"side": "buy"}),
    ],
)
def test_open_points_are_asked_about(file: Saved, answers: dict[str, str]):
    assert open_topics(confirmed(file())) == list(answers)
    assert is_the_trade(sent(confirmed(file(), **answers))[0][0])


def test_neither_of_two_prices_is_proposed():
    assert errors(confirmed(saved.with_two_prices())) == [("", "column_missing")]
    assert is_the_trade(
        sent(
            confirmed(
                saved.with_two_prices(), columns={"単価1": "ignored", "単価2": "block/price"}, price_unit="1"
            )
        )[0][0]
    )


def test_days_without_a_year_are_near_that_of_the_upload():
    """Of 11/20 and 20/11 only one is a day. An older file has to state its year."""
    file = saved.without_years()
    for day in (date(2026, 11, 20), date(2026, 12, 1)):
        assert is_the_trade(sent(confirmed(file, day=day))[0][0])
    for late in (date(2027, 1, 20), None):
        assert not confirmed(file, day=late).can_be_sent
    days = [str(read_date(text, "", date(2027, 1, 4))) for text in ("12/30", "1月7日", "6/1", "3/7")]
    assert days == ["2026-12-30", "2027-01-07", "2027-01-06", "None"]


def test_a_file_that_says_too_little_names_the_missing_columns():
    preview = confirmed(saved.without_figures())
    assert [describe(get_translator("en"), one).split("“")[1].split("”")[0] for one in preview.errors] == [
        "Price",
        "Quantity",
    ]


@pytest.mark.parametrize(
    ("file", "why"),
    [
        (b"%PDF-1.7 and more", "a PDF document"),
        (b"\xd0\xcf\x11\xe0 a workbook of 2003", "has a password, or is damaged"),
        (b"PK\x03\x04 no workbook", "is damaged"),
        (packed(b" " * 20_000_000), "the limit is 10,000,000. Delete empty rows"),
        (b"Dear all,\r\nplease find the trades of today below.\r\n", "No table of trades was found"),
        (b"a,b\r\n" * 1_000_001, "the limit is 5,000,000"),
        (saved.text(HEAD, *[[*COMMON, 100, "F1", 5]] * 1_001), "more than 1,000 rows"),
        (
            saved.text(HEAD, [*COMMON, 100, "F1", 5], ["件数", 3]),
            "counts 3, but the rows of trades come to 1",
        ),
    ],
    ids=["pdf", "old", "damaged", "unpacked", "letter", "bytes", "rows", "rows that are lost"],
)
def test_an_unusable_file_is_rejected_with_the_reason(file: bytes, why: str):
    [error] = confirmed(file).errors
    assert why in describe(get_translator("en"), error)
    assert is_japanese(describe(get_translator("ja"), error))


def test_an_error_marks_its_cell():
    file = saved.text(
        HEAD, [*COMMON, 100, "F1", 5], [*COMMON, "12x", "F2", 5], ["9999", *COMMON[1:], 7, "F9", ""]
    )
    assert [one.example for one in confirmed(file).form.open if one.topic == "strip"] == ["12x → 12"]
    preview = confirmed(file, strip="error")
    assert [trade.outcome for trade in preview.trades] == ["new", "error", "error"]
    assert sorted(errors(preview)) == [
        *(("A4", "unknown_security"), ("E3", "bad_number"), ("F4", "unknown_fund"), ("G4", "missing")),
    ]
    assert not preview.can_be_sent


@pytest.mark.parametrize("rule", Rule)
@pytest.mark.parametrize(
    ("field", "path"), [("file", ""), ("row", ""), ("列", "funds.0.net"), ("列", "reference")]
)
def test_every_mistake_has_a_japanese_text(rule: Rule, field: str, path: str):
    assert is_japanese(translate_problem(Problem(field=field, path=path, rule=rule, text="English")))


def test_an_upload_that_an_earlier_release_stored_is_read_by_its_mapping():
    """The same file gets the same reference today, so it is not sent twice across an upgrade."""
    raw = (Path(__file__).parent / "stored_with_mapping.bin").read_bytes()
    [item] = MessageParser(MasterDataIndex(NETWORK)).items(build_staff_client(INVESTOR, NETWORK), "", raw)
    [stored] = item.submission.messages
    assert (is_the_trade(stored), stored.reference) == (True, "SNVQNSS6G7ZAPSO3")
    assert sent(confirmed(unpack_upload(raw)[1])) == [[stored]]
