"""Everything that an upload states is sent, checked, asked about, or marked as an error."""

from collections.abc import Sequence
from datetime import date
from decimal import Decimal
from io import BytesIO
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import saved_sheets as saved
from openpyxl import load_workbook
from openpyxl.comments import Comment
from openpyxl.styles import Font
from scenes.nodes.network_setup import BROKER, INVESTOR
from uploading import NETWORK, answered, confirmed, empty_view, errors, open_topics, sent

from adapters.clock import current_time
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.base.questions import Question
from node.web.page.shell.renderer import get_translator
from node.workflow.uploads.plausibility import find_warnings
from node.workflow.uploads.preview import Preview, Upload, preview_upload
from node.workflow.uploads.saved_layouts import LayoutFolder, SavedLayout, answers_to_save
from node.workflow.uploads.template import write_template

TRADED, SETTLES = saved.TRADED, saved.SETTLES
HEAD = ["Trade Date", "Settle Date", "Broker", "Side", "Code", "Fund", "Quantity", "Price"]
JAPANESE = ["約定日", "受渡日", "証券会社", "売買", "銘柄コード", "ファンド", "数量", "単価"]
TERMS = [TRADED, SETTLES, "Broker", "Buy", 7203]
ROW = [*TERMS, "F1", 1000, 2859]
BY_ISIN = [*TERMS[:-1], "JP3633400001", "F1", 1000]


def blocks(preview: Preview):
    return [(m.block.quantity, m.block.price.value, m.block.price.currency) for m, *_ in sent(preview)]


def shares(preview: Preview):
    return [{one.account.code: one.quantity for one in m.allocations} for m, *_ in sent(preview)]


def amounts(preview: Preview):
    funds = (fund for _, figures in sent(preview) for fund in figures.funds)
    return [(fund.commission.amount, fund.consumption_tax.amount, fund.net.amount) for fund in funds]


def formatted(cell: str, code: str):
    return lambda sheet: setattr(sheet[cell], "number_format", code)


@pytest.mark.parametrize(("name", "value"), [("Trader", "Kim"), ("担当者", "佐藤"), ("No.", 1)])
def test_neither_a_person_nor_a_row_counter_is_the_trade_number(name: str, value: object):
    files = [saved.text([name, *HEAD], [value, *TERMS, "F1", quantity, 2870]) for quantity in (1000, 4000)]
    assert len({sent(confirmed(file))[0][0].reference for file in files}) == 2


def test_funds_that_do_not_add_up_are_ratios_or_an_error():
    file = saved.workbook([*HEAD[:5], "Price", "Quantity", "F1", "F2"], [*TERMS, 2858, 10000, 0.6, 0.4])
    assert open_topics(confirmed(file)) == ["ratios"]
    assert shares(confirmed(file, ratios="ratios")) == [{"F1": 6000, "F2": 4000}]
    assert errors(confirmed(file, ratios="quantities")) == [("G2", "funds_differ")]


@pytest.mark.parametrize("odd", ["-", "－", "", 0])
def test_a_dash_in_a_funds_column_is_an_empty_cell(odd: object):
    file = saved.workbook([*HEAD[:5], "Price", "F1", "F2"], [*TERMS, 630, 100, 300], [*TERMS, 151, 700, odd])
    assert shares(confirmed(file)) == [{"F1": 100, "F2": 300}, {"F1": 700}]


def test_an_odd_cell_is_marked_and_its_column_keeps_its_meaning():
    file = saved.workbook(
        [*HEAD[:5], "Price", "F1", "F2"], [*TERMS, 630, 100, 300], [*TERMS, 151, 700, "tbd"]
    )
    assert errors(confirmed(file)) == [("H3", "bad_number")]


def test_an_unknown_column_of_figures_has_no_proposal():
    for head, row in (
        (["Price", "F1", "F9"], [630, 100, 300]),
        ([*HEAD[5:], "Handling charge"], [*ROW[5:], 500]),
    ):
        [question] = confirmed(saved.text([*HEAD[:5], *head], [*TERMS, *row])).form.open
        assert question.subject == head[-1]


@pytest.mark.parametrize(
    "file",
    [
        saved.workbook([*JAPANESE, "手数料（税込）"], [*ROW, 3144]),
        saved.text(["All commissions include tax (incl. VAT)"], [*HEAD, "Commission"], [*ROW, 3144]),
        saved.text([*JAPANESE, "手数料"], [*[""] * 8, "(税込)"], [*ROW, 3144]),
        saved.text([*JAPANESE, "手数料(税込)", "うち消費税"], [*ROW, 3144, 285]),
    ],
    ids=["header", "title", "second header row", "with its tax"],
)
def test_tax_that_is_included_is_not_added_again(file: bytes):
    assert amounts(confirmed(file)) == [(2859, 285, 2_859_000 + 3144)]


def test_a_commission_without_a_word_on_tax_is_asked_about():
    file = saved.text([*HEAD, "Commission"], [*ROW, 2859])
    assert open_topics(confirmed(file)) == ["tax"]
    assert amounts(confirmed(file, tax="added")) == [(2859, 285, 2_862_144)]
    assert amounts(confirmed(file, tax="none")) == [(2859, 0, 2_861_859)]


@pytest.mark.parametrize(
    ("file", "currency"),
    [
        (saved.workbook([*HEAD[:-1], "Price (USD)"], [*BY_ISIN, 18.4]), "USD"),
        (saved.text(["Currency: USD"], HEAD, [*BY_ISIN, 18.4]), "USD"),
        (saved.text(HEAD, [*BY_ISIN, 18.4], [], ["※金額は米ドル建て"]), "USD"),
        (saved.text(HEAD, [*[""] * 7, "EUR"], [*BY_ISIN, 18.4]), "EUR"),
        (saved.workbook(HEAD, [*BY_ISIN, 18.4], change=formatted("H2", '"€"#,##0.00')), "EUR"),
        (saved.text(HEAD, [*BY_ISIN, "£18.40"]), "GBP"),
        (saved.text([*HEAD, "Currency"], [*BY_ISIN, 18.4, "EUR"]), "EUR"),
        (saved.workbook(HEAD, [*BY_ISIN, 18.4], change=lambda sheet: setattr(sheet, "title", "HKD")), "HKD"),
    ],
    ids=["header", "title", "footer", "second header row", "format", "cell", "column", "sheet"],
)
def test_a_currency_counts_wherever_it_stands(file: bytes, currency: str):
    assert blocks(confirmed(file)) == [(1000, Decimal("18.4"), currency)]


def test_a_japanese_code_alone_names_no_security_in_hong_kong_dollars():
    assert errors(confirmed(saved.text([*HEAD, "Ccy"], [*ROW, "HKD"]))) == [("E2", "code_abroad")]


def test_currencies_that_are_unclear_or_differ():
    assert open_topics(confirmed(saved.text(HEAD, [*ROW[:-1], "$18.40"]))) == ["currency"]
    differing = saved.text([*HEAD[:-1], "Price (USD)", "Ccy"], [*BY_ISIN, 18.4, "EUR"])
    assert errors(confirmed(differing)) == [("H2", "two_currencies")]
    assert blocks(confirmed(saved.text([*HEAD, "Ccy"], [*BY_ISIN, 2859, "GBp"]))) == [
        (1000, Decimal("28.59"), "GBP")
    ]


@pytest.mark.parametrize(
    "file",
    [
        saved.workbook(["約定一覧", *[None] * 5, "（単位：千株、円）"], JAPANESE, [*TERMS, "F1", 12, 2853]),
        saved.text([*JAPANESE[:6], "数量（千株）", "単価"], [*TERMS, "F1", 12, 2853]),
        saved.text(JAPANESE, [*[""] * 6, "(千株)"], [*TERMS, "F1", 12, 2853]),
        saved.workbook(JAPANESE, [*TERMS, "F1", 12, 2853], change=formatted("G2", '0"千株"')),
    ],
    ids=["title", "header", "second header row", "format"],
)
def test_a_unit_counts_wherever_it_stands(file: bytes):
    assert blocks(confirmed(file)) == [(12_000, 2853, "JPY")]


def test_an_ambiguous_decimal_mark_has_no_proposal():
    file = saved.text(HEAD, ["20.11.2026", "25.11.2026", *TERMS[2:], "F1", "1.000", "2.854"], delimiter=";")
    assert open_topics(confirmed(file)) == ["decimal_mark"]
    assert blocks(confirmed(file, decimal_mark="comma")) == [(1000, 2854, "JPY")]


@pytest.mark.parametrize(
    ("figures", "asked"),
    [
        (["2,000", 2800, 5600, 5606160], []),
        (["2.000", 2800, 5600, 5606160], []),
        (["2,000", 2800, 5600, 5605600], ["tax"]),  # included, or none
        (["2,000", 280, 0, "560,000"], ["decimal_mark", "tax"]),  # both marks add up
        ([100, "2,800", 0, "280,005"], ["decimal_mark", "tax"]),  # 280.005 is only nearly right
    ],
)
def test_only_what_the_sums_prove_is_proposed(figures: list[object], asked: list[str]):
    gross = [] if asked else [5600000]  # a net with unstated tax does not prove the mark
    head = [*HEAD, "Commission", "Net", *["Gross Amount"] * len(gross)]
    preview = confirmed(saved.text(head, [*ROW[:6], *figures, *gross]))
    assert open_topics(preview) == asked
    assert asked or (blocks(preview), amounts(preview)) == ([(2000, 2800, "JPY")], [(5600, 560, 5606160)])


def test_an_ambiguous_date_order_has_no_proposal():
    file = saved.text(HEAD, ["12/01/2026", "12/03/2026", *ROW[2:]])
    assert open_topics(confirmed(file)) == ["date_order"]
    [(split,)] = sent(confirmed(file, date_order="month"))
    assert (split.terms.trade_date, split.terms.settlement_date) == (date(2026, 12, 1), date(2026, 12, 3))


@pytest.mark.parametrize(
    ("name", "value"), [("銘柄名", "Sony Group"), ("Name", "SONY"), ("ISIN", "JP3435000009")]
)
def test_a_name_or_isin_has_to_agree_with_the_code(name: str, value: object):
    assert errors(confirmed(saved.text([*HEAD, name], [*ROW, value]))) == [("I2", "other_security")]


def test_an_unregistered_name_beside_a_code_is_asked_about():
    assert open_topics(confirmed(saved.text([*HEAD, "Name"], [*ROW, "Nissan"]))) == ["security_name"]
    assert confirmed(saved.text([*HEAD, "Name"], [*ROW, "TOYOTA MOTOR CORP"])).can_be_sent


@pytest.mark.parametrize(
    ("change", "remark", "topic"),
    [
        (None, "取消", "row_void"),
        (None, "VOID - see mail", "row_void"),
        (lambda sheet: setattr(sheet["G3"], "font", Font(strike=True)), "", "row_struck"),
        (lambda sheet: setattr(sheet.row_dimensions[3], "hidden", True), "", "row_hidden"),
    ],
)
def test_a_row_that_may_be_void_is_asked_about(change: Any, remark: str, topic: str):
    file = saved.workbook([*HEAD, "Desk"], [*ROW, "A"], [*ROW[:-1], 3103, remark], change=change)
    assert open_topics(confirmed(file)) == [topic]
    assert blocks(confirmed(file, **{topic: "skip"})) == [(1000, 2859, "JPY")]
    assert len(blocks(confirmed(file, **{topic: "send"}))) == 2


def test_stated_amounts_and_totals_have_to_agree():
    head = [*HEAD, "Gross", "Commission", "Tax", "Net"]
    row, total = [*ROW, 2_859_000, 2859, 285, 2_862_144], ["Total", *[""] * 5, 1000, "", 2_859_000]
    assert confirmed(saved.text(head, row, total)).can_be_sent
    assert errors(confirmed(saved.text(head, row, [*total[:6], 3000]))) == [("G3", "total_differs")]
    near, far = (saved.text(head, [*row[:-1], net]) for net in (2_862_145, 2_862_146))
    assert open_topics(confirmed(near)) == ["unrounded_parts"]
    assert errors(confirmed(near, unrounded_parts="no")) == [("L2", "net_differs")]
    assert confirmed(near, unrounded_parts="yes").can_be_sent
    assert errors(confirmed(far, unrounded_parts="yes")) == [("L2", "net_differs")]
    of_broker = confirmed(near, BROKER, unrounded_parts="yes", whose_side="fund", counterparty=INVESTOR)
    assert errors(of_broker) == [("L2", "net_differs")]
    wrong = [*ROW, 2_895_000, 2859, 285, 2_898_144]
    assert errors(confirmed(saved.text(head, wrong))) == [("I2", "gross_differs")]


@pytest.mark.parametrize(("stated", "is_right"), [(2, True), (2000, True), (3, False), (1000, False)])
def test_a_row_of_totals_may_count_the_rows(stated, is_right):
    file = saved.text(HEAD, ROW, [*ROW[:-1], 3103], ["Total", *[""] * 5, stated])
    assert confirmed(file).can_be_sent == is_right
    assert errors(confirmed(file)) == ([] if is_right else [("G4", "total_differs")])


TOTALS = {  # the rows below two trades of 1,000 shares, and whether the file is rejected
    "the count": ([["Total", 2]], False),
    "the quantity": ([["Total", 2000]], False),
    "a lost row": ([["Total", 3]], True),
    "a lost quantity": ([["Total", 3000]], True),
    "a security's total": ([["Total", "", "", "", 7203, "", 2000]], False),
    "an average price": ([["Total", *[""] * 6, 2981]], False),
    "a subtotal": ([["Total", 2], [*ROW[:-1], 3200]], False),
    "two subtotals": ([["Total", 2], [*ROW[:-1], 3200], ["Total", 1]], False),
}


@pytest.mark.parametrize("name", TOTALS)
def test_a_total_beside_its_label_is_checked(name):
    rows, is_wrong = TOTALS[name]
    file = saved.text(HEAD, ROW, [*ROW[:-1], 3103], *rows)
    assert [code for _, code in errors(confirmed(file))] == ["stated_total_differs"] * is_wrong


@pytest.mark.parametrize(
    "rows",
    [
        [[*ROW[:3], "Dividend", *ROW[4:]], ["Total", 3]],
        [["Total", *[""] * 7, 3]],
    ],
    ids=["with a skipped row", "in an ignored column"],
)
def test_a_total_of_more_than_the_trades_is_not_checked(rows):
    file = saved.text([*HEAD, "Trader"], ROW, [*ROW[:-1], 3103], *rows)
    assert errors(confirmed(file)) == []


def test_amounts_that_cannot_be_sent_are_dismissed_by_the_person():
    file = saved.text([*HEAD[:5], "Price", "F1", "F2", "Commission", "Tax"], [*TERMS, 630, 100, 300, 250, 25])
    assert open_topics(confirmed(file)) == ["unsent_amounts"]
    assert shares(confirmed(file, unsent_amounts="confirm")) == [{"F1": 100, "F2": 300}]


def test_a_date_in_the_title_has_to_agree_with_the_column():
    assert errors(confirmed(saved.text(["約定日：2026/11/19"], HEAD, ROW))) == [("A3", "contradicts_title")]


def test_terms_between_the_rows_are_not_ignored():
    file = saved.text(HEAD, ROW, ["Currency: USD"], [*BY_ISIN, 18.4])
    assert errors(confirmed(file)) == [("3", "terms_between_rows")]


def test_a_japanese_form_with_dates_in_its_title_subtotals_and_ditto_marks():
    blank = [None] * 4
    file = saved.workbook(
        ["株式約定連絡票（国内株式）"],
        ["Broker 御中", *blank, None, "約定日：令和8年11月20日"],
        [*blank, None, None, "受渡日：令和8年11月25日"],
        ["No.", "銘柄", None, "売買", "ファンド", "約定単価", "株数", "諸経費", None, None, "受渡金額"],
        [None, "コード", "銘柄名", *blank, "約定代金", "手数料", "消費税"],
        [1, 7203, "Toyota", "買付", "F1", 2000, 100, 200_000, 200, 20, 200_220],
        [*blank, "F2", None, 300, 600_000, 600, 60, 600_660],
        [None, None, "小計", None, None, None, 400, 800_000, 800, 80, 800_880],
        [2, 6758, "Sony G", "売付", "F1", 3000, 500, 1_500_000, 1500, 150, 1_498_350],
        ["〃", "〃", "〃", "〃", "F3", "〃", 100, 300_000, 300, 30, 299_670],
        [None, None, "合計", None, None, None, 1000],
        merged="A1:K1 A4:A5 B4:C4 D4:D5 E4:E5 F4:F5 G4:G5 H4:J4 K4:K5 A6:A7 B6:B7 C6:C7 D6:D7 F6:F7",
    )
    preview = confirmed(file)
    assert shares(preview) == [{"F1": 100, "F2": 300}, {"F1": 500, "F3": 100}]
    assert amounts(preview) == [
        (200, 20, 200_220),
        (600, 60, 600_660),
        (1500, 150, 1_498_350),
        (300, 30, 299_670),
    ]
    assert {(m.terms.trade_date, m.terms.settlement_date) for m, _ in sent(preview)} == {(TRADED, SETTLES)}


def test_a_header_of_two_rows():
    merged = " ".join(f"{letter}1:{letter}2" for letter in "ABCDEFGH") + " I1:J1"
    file = saved.workbook(
        [*JAPANESE, "諸経費"], [*[None] * 8, "手数料", "消費税"], [*ROW, 2859, 285], merged=merged
    )
    assert amounts(confirmed(file)) == [(2859, 285, 2_862_144)]


def test_saved_answers_hold_unless_a_file_states_something_else(tmp_path: Path):
    layouts = LayoutFolder(tmp_path, INVESTOR)
    first = confirmed(saved.text(HEAD, ["12/01/2026", "12/03/2026", *ROW[2:]]), date_order="month")
    about = {"file": "first.csv", "person": "Tanaka", "at": current_time()}
    layouts.save(SavedLayout(id=first.layout_id, answers=answers_to_save(first.form), **about))

    def asked(*rows: list[Any]) -> list[str]:
        return open_topics(
            preview_upload(empty_view(), INVESTOR, Upload("next", saved.text(*rows)), {}, layouts)
        )

    assert asked(HEAD, ["12/02/2026", "12/04/2026", *ROW[2:]]) == []
    assert asked(["Trades of the day"], HEAD, ["11/20/2026", "11/25/2026", *ROW[2:-1], 2859.5]) == []
    assert asked(HEAD, ["20/11/2026", "25/11/2026", *ROW[2:]]) == ["date_order"]
    assert asked(["Currency: USD"], HEAD, ROW) == ["currency"]
    assert asked(["単位：千株"], HEAD, ROW) == ["quantity_unit"]
    assert asked(HEAD, [*ROW[:6], "1.000", "2.854"]) == ["decimal_mark"]
    assert "column" in asked([*HEAD[:6], "Price", "Quantity"], ROW)
    layouts.reset(first.layout_id)
    assert "column" in asked(HEAD, ROW)


def test_the_column_with_buy_and_sell_is_the_side_and_an_unsent_one_may_not_contradict_it():
    head = ["取引区分", *JAPANESE[:3], "売買区分", *JAPANESE[4:]]
    file = saved.text(head, ["現物", *TERMS[:3], "売付", *ROW[4:]])
    assert sent(confirmed(file))[0][0].terms.side == "sell"
    wrong = {"取引区分": "terms/side", "売買区分": "ignored"}
    assert open_topics(confirmed(file, columns=wrong, side_code="buy")) == ["unread"]


@pytest.mark.parametrize("heading", ["【売付】", "Sells", "ファンド：F2"])
def test_a_heading_between_the_rows_is_not_ignored(heading: str):
    file = saved.text([*HEAD[:3], *HEAD[4:]], [*ROW[:3], *ROW[4:]], [heading], [*ROW[:3], *ROW[4:-1], 3100])
    assert errors(confirmed(file, side="buy")) == [("3", "terms_between_rows")]


@pytest.mark.parametrize(
    ("name", "usual", "odd"),
    [
        ("取消区分", "", 1),
        ("Cancelled", "", "Y"),
        ("Status", "Filled", "Rejected"),
        ("TransType", "", "X"),
        ("Desk", "A", "失効"),
    ],
)
def test_a_status_in_a_column_that_is_not_sent_is_asked_about(name: str, usual: str, odd: object):
    file = saved.text([*HEAD, name], [*ROW, usual], [*ROW[:-1], 3103, odd])
    [question] = confirmed(file, columns={name: "ignored"}).form.open
    assert question.subject == f"{name}: {odd}"

    def answer(one: Question) -> str:
        return {question.subject: "skip", name: "ignored"}.get(one.subject, one.proposed)

    assert blocks(answered(file, answer)) == [(1000, 2859, "JPY")]


@pytest.mark.parametrize("remark", ["単位は千株", "USD建て", "手数料は税込", "BPS"])
def test_a_unit_in_a_remark_is_asked_about(remark: str):
    file = saved.text([*HEAD, "備考"], [*ROW, remark])
    assert open_topics(confirmed(file)) == ["unread"]
    assert errors(confirmed(file, unread="matters")) == [("I2", "unread")]


def test_a_cell_comment_is_shown():
    file = saved.workbook(
        HEAD, ROW, change=lambda sheet: setattr(sheet["G2"], "comment", Comment("VOID", "PM"))
    )
    [question] = confirmed(file).form.open
    assert (question.subject, question.example) == ("G2", "VOID")


@pytest.mark.parametrize(
    "rows",
    [
        ([*HEAD, "手数料", "内消費税"], [*ROW, 3144, 285]),
        ([*HEAD, "手数料"], [*ROW, 3144], [], ["※手数料には消費税が含まれております"]),
        ([*HEAD, "Brokerage"], [*ROW, 3144], [], ["Brokerage is inclusive of 10% JCT"]),
    ],
)
def test_other_ways_to_say_that_tax_is_included(rows: tuple):
    assert amounts(confirmed(saved.text(*rows))) == [(2859, 285, 2_862_144)]


@pytest.mark.parametrize(
    ("agreeing", "differing", "error"),
    [
        ("Total quantity: 1,000", "Total quantity: 5000", ("1", "stated_total_differs")),
        ("約定代金合計：2,859,000円", "約定代金合計：9999999円", ("1", "stated_total_differs")),
        ("Fund: F1", "Fund: F2", ("F3", "contradicts_title")),
        ("買付明細", "売付明細", ("D3", "contradicts_title")),
        ("Settlement: T+2", "Settlement: T+4", ("B3", "contradicts_title")),
    ],
)
def test_a_title_has_to_agree_with_the_rows(agreeing: str, differing: str, error: tuple[str, str]):
    assert confirmed(saved.text([agreeing], HEAD, ROW)).can_be_sent
    assert errors(confirmed(saved.text([differing], HEAD, ROW), title_side="sell")) == [error]


def test_a_title_gives_the_side_and_the_fund():
    file = saved.text(
        ["売付明細"], ["ファンド：F2"], [*HEAD[:3], "Code", *HEAD[6:]], [*ROW[:3], 7203, *ROW[6:]]
    )
    [(split,)] = sent(confirmed(file))
    assert (split.terms.side, split.allocations[0].account.code) == ("sell", "F2")


def test_a_correction_of_nothing_is_not_sent_as_a_new_trade():
    file = saved.text(["訂正連絡票"], HEAD, ROW)
    assert open_topics(confirmed(file)) == ["title_status"]
    assert open_topics(confirmed(file, title_status="amend")) == ["nothing_to_correct"]


def test_a_brokers_own_side_funds_and_running_totals_are_not_taken_for_granted():
    head, row = [*HEAD[:2], "Client", "Our Side", *HEAD[4:]], [*ROW[:2], "Investor", "Sell", *ROW[4:]]
    file = saved.text(head, row)
    assert open_topics(confirmed(file, BROKER)) == ["whose_side", "unsent_amounts"]
    [(notice,)] = sent(confirmed(file, BROKER, whose_side="broker", unsent_amounts="confirm"), BROKER)
    assert notice.terms.side == "buy"
    fills = saved.text([*head[:5], "Cum Qty", "Avg Px"], [*row[:5], 100, 2850], [*row[:5], 400, 2853])
    assert errors(confirmed(fills, BROKER)) == [("", "column_missing")]


def test_a_name_in_another_script_is_confirmed_unless_two_codes_agree():
    assert open_topics(confirmed(saved.text([*HEAD, "銘柄名"], [*ROW, "ソニー"]))) == ["security_name"]
    assert confirmed(saved.text([*HEAD, "ISIN", "銘柄名"], [*ROW, "JP3633400001", "トヨタ"])).can_be_sent


def test_warnings_of_the_implausible():
    def warnings(row: list[Any], prices: Sequence[tuple[int, str]] = ()) -> list[str]:
        [trade] = confirmed(saved.text(HEAD, row)).trades
        recent = {
            "JP3633400001": [SimpleNamespace(price=Decimal(one), currency=code) for one, code in prices]
        }
        return [
            one.code
            for one in find_warnings(trade.after, MasterDataLookup(NETWORK, INVESTOR), recent, TRADED)
        ]

    assert warnings(ROW, [(2800, "JPY")]) == []
    assert warnings([*ROW[:6], 0.5, 2859]) == ["fraction"]
    assert warnings([TRADED, date(2026, 11, 21), *ROW[2:]]) == ["settlement_date_closed"]
    assert warnings([date(2026, 11, 24), *ROW[1:]]) == ["future"]
    assert warnings([*ROW[:-1], 28590], [(2800, "JPY")]) == ["unusual_price"]
    assert warnings(ROW, [(18, "USD")]) == ["unusual_currency"]


@pytest.mark.parametrize("language", ["en", "ja"])
@pytest.mark.parametrize(("firm", "partners"), [(INVESTOR, ["Broker"]), (BROKER, ["Investor", "Rival"])])
def test_the_template_lists_the_firms_names_and_is_read_as_it_is_filled_in(
    language: str, firm: str, partners: list[str]
):
    say = get_translator(language)
    book = load_workbook(BytesIO(write_template(NETWORK, firm, say)))
    assert [cell.value for cell in book["Lists"]["B"] if cell.value] == partners
    assert [cell.value for cell in book["Lists"]["I"] if cell.value] == ["F1", "F2", "F3"]
    row = ["T-1", partners[0], TRADED, SETTLES, say("value_sell"), "7203", 2859, "JPY", "F2", 1000]
    book.active.append([*row, 2859, 285, 2_855_856])
    filled = BytesIO()
    book.save(filled)
    [(first, figures)] = sent(confirmed(filled.getvalue(), firm), firm)
    assert (first.reference, first.terms.side, figures.funds[0].net.amount) == ("T-1", "sell", 2_855_856)


@pytest.mark.parametrize(
    ("net", "expected"),
    [(2_862_150, []), (2_862_414, [("K2", "net_differs")]), (28_621_440, [("K2", "net_differs")])],
)
def test_a_net_amount_that_would_be_held_is_not_sent(net: int, expected: list[tuple[str, str]]):
    file = saved.text([*HEAD, "Commission", "Tax", "Net"], [*ROW, 2859, 285, net])  # exactly: 2,862,144
    assert errors(confirmed(file)) == expected
