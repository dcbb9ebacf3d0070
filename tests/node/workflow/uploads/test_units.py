"""The units of an upload's columns, saved answers, and ordinary kinds of files."""

from datetime import UTC, datetime
from decimal import Decimal
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
import saved_sheets as saved
import xlwt
from scenes.nodes.network_setup import INVESTOR
from uploading import UPLOADED, confirmed, empty_view, errors, open_topics, read, sent

from node.workflow.uploads.preview import Preview, Upload, preview_upload
from node.workflow.uploads.saved_layouts import LayoutFolder, SavedLayout, answers_to_save

TOYOTA, APPLE, BOND = "JP3633400001", "US0378331005", "US9128285M81"
HEAD = ["Trade Date", "Settle Date", "Broker", "ISIN", "Side"]
PLAIN = [*HEAD, "Fund", "Quantity", "Price"]


def row(*cells: Any, isin: str = TOYOTA) -> list[Any]:
    return ["2026-11-20", "2026-11-25", "Broker", isin, "Buy", *cells]


def allocations(preview: Preview) -> list[tuple[str, Decimal]]:
    return [(one.account.code, one.quantity) for trade in sent(preview) for one in trade[0].allocations]


def read_after(first: Preview, file: bytes, folder: Path) -> Preview:
    """Read a file with the saved answers of an earlier one."""
    assert first.can_be_sent, (open_topics(first), errors(first))
    layouts, answers = LayoutFolder(folder, INVESTOR), answers_to_save(first.form)
    at = datetime(2026, 11, 20, tzinfo=UTC)
    layouts.save(SavedLayout(id=first.layout_id, file="a", person="kim", at=at, answers=answers))
    return preview_upload(empty_view(), INVESTOR, Upload("b", file, UPLOADED), {}, layouts)


@pytest.mark.parametrize("name", ["Quantity (lakh)", "数量(単元)", "Qty (M)", "Quantity*", "Quantity (00)"])
def test_no_unit_is_preselected_for_a_header_with_text_left_over(name: str):
    file, columns = saved.text([*HEAD, "Fund", name, "Price"], row("F1", 3, 2845)), {name: "fund/quantity"}
    assert open_topics(confirmed(file, columns=columns)) == ["quantity_unit"]
    assert allocations(confirmed(file, columns=columns, quantity_unit="100")) == [("F1", 300)]


def test_no_meaning_is_preselected_for_an_unknown_numeric_column():
    preview = confirmed(saved.text([*PLAIN, "Multiplier"], row("F1", 300, 2845, 100)))
    assert [one.subject for one in preview.form.open] == ["Multiplier"]


def test_a_row_is_worked_through_to_its_amount():
    file = saved.text(
        [*HEAD, "Fund", "額面(千円)", "Price (%)"], row("F1", 500000, 99.5, isin="JP1103551K72")
    )
    [worked] = confirmed(file).worked
    assert (worked.quantity, worked.price, worked.value) == ("500,000 × 1,000", "99.5 %", 497_500_000)


@pytest.mark.parametrize(("unit", "cell"), [("per_share", 0.9), ("basis_points", 10), ("per_trade", 9000)])
def test_a_commission_becomes_each_funds_amount(unit: str, cell: float):
    file = saved.text([*PLAIN, "Commission"], row("F1", 7000, 900, cell), row("F2", 3000, 900, cell))
    [[_, figures]] = sent(confirmed(file, amount_unit=unit, tax="added"))
    assert [one.commission.amount for one in figures.funds] == [6300, 2700]


def test_the_answer_about_tax_holds_for_one_market(tmp_path: Path):
    head = [*PLAIN, "Ccy", "Commission"]
    tokyo = confirmed(saved.text(head, row("F1", 1000, 2500, "JPY", 2500)), tax="added")
    assert read_after(tokyo, saved.text(head, row("F2", 100, 2500, "JPY", 250)), tmp_path).can_be_sent
    new_york = saved.text(head, row("F1", 2000, 150, "USD", 300, isin=APPLE))
    [trade] = read_after(tokyo, new_york, tmp_path).sending
    assert trade.messages[-1].funds[0].net.amount == 300_300


def test_the_answer_about_a_currency_holds_for_one_security(tmp_path: Path):
    one, other = (
        saved.text(PLAIN, row("F1", 500, 98, isin=isin)) for isin in ("IE00B4L5Y983", "IE00B5BMR087")
    )
    first = confirmed(one, currency_of_country="EUR")
    assert read_after(first, one, tmp_path).can_be_sent
    [question] = read_after(first, other, tmp_path).form.open
    assert (question.subject, question.proposed) == ("IE00B5BMR087", "")


@pytest.mark.parametrize(("topic", "unit"), [("quantity_unit", "1000"), ("amount_unit", "per_share")])
def test_a_unit_that_the_file_does_not_state_holds_for_one_market(tmp_path: Path, topic: str, unit: str):
    new_york, frankfurt = (
        saved.text([*PLAIN, "Ccy", "Commission"], row("F1", 1000, 300, currency, 2, isin=isin))
        for currency, isin in (("USD", APPLE), ("EUR", "DE0007164600"))
    )
    form = confirmed(new_york).form
    first = read(new_york, form.answers | {key: unit for key in form.answers if key.startswith(topic)})
    assert read_after(first, new_york, tmp_path).can_be_sent
    [question] = read_after(first, frankfurt, tmp_path).form.open
    assert (question.topic, question.proposed) == (topic, "")


@pytest.mark.parametrize(("title", "price"), [("Prices in pounds", "8.12"), ("", "£8.12")])
def test_pence_chosen_by_hand_do_not_apply_to_a_file_in_pounds(tmp_path: Path, title: str, price: str):
    pence, pounds = (
        saved.text([above], [*PLAIN, "Ccy"], row("F1", 500, cell, "GBP", isin="GB0007980591"))
        for above, cell in (("", "812"), (title, price))
    )
    form = confirmed(pence).form
    first = read(pence, form.answers | {key: "minor" for key in form.answers if key.startswith("price_unit")})
    assert read_after(first, pence, tmp_path).can_be_sent
    [question] = read_after(first, pounds, tmp_path).form.open
    assert (question.topic, question.proposed) == ("price_unit", "")


def test_a_scale_chosen_by_hand_does_not_apply_to_figures_of_another_size(tmp_path: Path):
    millions, similar, in_full = (
        saved.text([*PLAIN, "Ccy"], row("F1", size, 99, "USD", isin=APPLE)) for size in (30, 45, 500000)
    )
    plain = confirmed(millions)
    assert read_after(plain, in_full, tmp_path / "plain").can_be_sent
    scale = {key: "1000000" for key in plain.form.answers if key.startswith("quantity_unit")}
    first = read(millions, plain.form.answers | scale)
    assert read_after(first, similar, tmp_path).can_be_sent
    [question] = read_after(first, in_full, tmp_path).form.open
    assert (question.topic, question.proposed) == ("quantity_unit", "")


def test_a_standing_title_does_not_put_a_us_share_in_yen(tmp_path: Path):
    tokyo, new_york = (
        saved.text(["Currency: JPY"], PLAIN, row("F1", 500, 250, isin=isin)) for isin in (TOYOTA, APPLE)
    )
    [question] = read_after(confirmed(tokyo), new_york, tmp_path).form.open
    assert (question.subject, question.proposed) == ("US", "")


def test_a_title_about_amounts_does_not_put_prices_in_pounds():
    file = saved.text(["Amounts in GBP"], PLAIN, row("F1", 500, 812, isin="GB0007980591"))
    assert open_topics(confirmed(file)) == ["price_unit"]


@pytest.mark.parametrize("note", ["Quantity in thousands", "数量は千株単位です"])
@pytest.mark.parametrize("is_beside_headers", [True, False])
def test_no_unit_is_preselected_if_a_side_note_names_one(note: str, *, is_beside_headers: bool):
    book, file = xlwt.Workbook(), BytesIO()
    sheet = book.add_sheet("Trades")
    for line, cells in enumerate((PLAIN, row("F1", 6, 2845))):
        for column, cell in enumerate(cells):
            sheet.write(line, column, cell)
    (sheet if is_beside_headers else book.add_sheet("Notes")).write(0, 9, note)
    book.save(file)
    assert open_topics(confirmed(file.getvalue(), sheets="skip", price_unit="1")) == ["quantity_unit"]
    preview = confirmed(file.getvalue(), sheets="skip", price_unit="1", quantity_unit="1000")
    assert allocations(preview) == [("F1", 6000)]


def test_a_commission_below_one_may_be_a_rate():
    file = saved.text([*PLAIN, "Ccy", "Commission"], row("F1", 1000, 30, "USD", 0.03, isin=APPLE))
    assert open_topics(confirmed(file)) == ["amount_unit"]
    [trade] = confirmed(file, amount_unit="per_share").sending
    assert trade.messages[-1].funds[0].net.amount == 30_030


@pytest.mark.parametrize(("price", "asked"), [("412.5", ["price_unit"]), ("412.5p", []), ("£4.1250", [])])
def test_a_price_beside_gbp_may_be_in_pence(price: str, asked: list[str]):
    file = saved.text([*PLAIN, "Ccy"], row("F1", 100, price, "GBP", isin="GB0007980591"))
    assert open_topics(confirmed(file)) == asked
    [trade] = confirmed(file, price_unit="minor").sending
    assert trade.messages[0].block.price.value == Decimal("4.125")


def test_a_layout_that_release_0_4_0_saved_reads_the_same_without_a_question(tmp_path: Path):
    layouts, file = LayoutFolder(tmp_path, INVESTOR), saved.japanese_text()
    layouts.save(SavedLayout.model_validate_json(Path(__file__).with_name("layout_0_4_0.json").read_bytes()))
    preview = preview_upload(empty_view(), INVESTOR, Upload("b", file, UPLOADED), {}, layouts)
    assert sent(preview) == sent(confirmed(file))


def test_an_xls_workbook_with_a_sheet_for_each_fund_is_read():
    book, file = xlwt.Workbook(), BytesIO()
    for fund, quantity in (("F1", 600), ("F2", 900)):
        sheet = book.add_sheet(fund)
        for line, cells in enumerate(([*HEAD, "Quantity", "Price"], row(quantity, 2845.5))):
            for column, cell in enumerate(cells):
                sheet.write(line, column, cell)
    book.save(file)
    assert allocations(confirmed(file.getvalue())) == [("F1", 600), ("F2", 900)]
    assert errors(read(file.getvalue()[:700]))


def test_an_unknown_fund_name_is_asked_about():
    file = saved.text([*HEAD, "Fund Name", "Quantity", "Price"], row("Pacific Income Fund", 800, 2845))
    assert open_topics(confirmed(file)) == ["fund_name"]
    assert allocations(confirmed(file, fund_name="F2")) == [("F2", 800)]


def test_a_price_in_32nds_is_read():
    file = saved.text([*PLAIN, "Ccy"], row("F1", 2000000, "99-16+", "USD", isin=BOND))
    [trade] = confirmed(file).sending
    assert trade.messages[0].block.price.value == Decimal("0.99515625")


def test_columns_for_bought_and_sold_give_the_side():
    rows = ([*row()[:-1], "F1", *cells] for cells in ((1200, None, 2845), (None, 500, 2850)))
    trades = sent(confirmed(saved.text([*HEAD[:-1], "Fund", "Bought", "Sold", "Price"], *rows)))
    assert [(one.terms.side, one.block.quantity) for (one,) in trades] == [("buy", 1200), ("sell", 500)]
