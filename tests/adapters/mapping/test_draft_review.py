"""`yakujo map new` reads what a sample states, or leaves it undecided so that the draft cannot be used."""

import re
from io import BytesIO
from pathlib import Path

import pytest
from openpyxl import Workbook
from typer.testing import CliRunner

from node.cli.map import map as map_command
from node.onboarding.mapping_tools.draft_options import DraftOptions
from node.onboarding.mapping_tools.new_mapping import draft_new_mapping, save_new_mapping
from node.onboarding.mapping_tools.selection import select_mapping
from node.onboarding.mapping_tools.trial import try_mappings

TRADE = {"Ref": "T1", "Trade Date": "2026-12-25", "Settle Date": "2026-12-29", "Broker": "EXSCJPJT"}
TRADE |= {"Side": "Buy", "Code": "7203", "Fund": "F1", "Qty": "1000", "Price": "2850"}
MONEY = {"Commission": "2850", "Tax": "285", "Net": "2853135"}


def table(
    *changes: dict,
    renamed: dict | None = None,
    above: str = "",
    second: str = "",
    below: str = "",
    between: str = ",",
) -> bytes:
    rows = [TRADE | {"Ref": f"T{n}"} | change for n, change in enumerate(changes or [{}], start=1)]
    header = [(renamed or {}).get(name, name) for name in rows[0]]
    lines = [above, between.join(header), second, *(between.join(row.values()) for row in rows), below]
    return "\n".join(filter(None, lines)).encode()


def workbook(rows: list, formats: dict | None = None, merged: tuple = (), title: str = "Sheet") -> bytes:
    book = Workbook()
    sheet = book.active
    sheet.title = title
    for row in rows:
        sheet.append(row)
    for cell, code in (formats or {}).items():
        sheet[cell].number_format = code
    for cells in merged:
        sheet.merge_cells(cells)
    book.save(file := BytesIO())
    return file.getvalue()


def read(folder: Path, sample: bytes, file: bytes = b"", **columns: str) -> list[dict[str, str]]:
    """Draft a mapping, delete what is undecided, and return the values or problems of each message."""
    options = DraftOptions(list(columns.items()))
    save_new_mapping(draft_new_mapping(sample, "trades", None, None, options), path := folder / "trades.toml")
    path.write_text(re.sub(r"(?s)undecided = \[.*?\n\]\n", "", path.read_text("utf-8")), "utf-8")
    messages = try_mappings(file or sample, {"trades": select_mapping(str(path), file or sample)}).messages
    return [
        {f.canonical: f.problem or f.value for f in one.fields} | {"ok": not one.rejected} for one in messages
    ]


CELLS = [list(TRADE), [*list(TRADE.values())[:-2], 1000, 2.854]]
UNDECIDED = {
    "currency in a title": (table(above="Currency: USD"), "names USD"),
    "currency in a footer": (table(below="※金額はすべて米ドル建て"), "names USD"),
    "currency in a format": (workbook(CELLS, {"I2": "0.00 [$€-407]"}), "cell format of 'Price' names EUR"),
    "currency in a sheet's name": (workbook(CELLS, title="HKD trades"), "names HKD"),
    "currency in a second header": (table(second=",,,,,,,(shares),(EUR)"), "names EUR"),
    "currency in a remark": (table({"Note": "price in USD"}), "names USD"),
    "currency in an unknown column": (table({"建値": "ユーロ"}), "names EUR"),
    "currency against its column": (table({"Ccy": "JPY"}, renamed={"Price": "Price (USD)"}), "'Ccy' has JPY"),
    "currency left empty": (table({"Ccy": "USD"}, {"Ccy": ""}), "empty in some rows"),
    "two currencies": (table(MONEY, renamed={"Price": "Price (USD)", "Net": "Net (JPY)"}), "set `currency`"),
    "any dollar": (table(renamed={"Price": "Price ($)"}), "dollars without a country"),
    "pence": (table({"Ccy": "GBP"}), "minor_price=Price"),
    "unit in a title": (table(above="約定一覧,（単位：千株、円）"), "units of 1,000"),
    "unit of a quantity": (table(renamed={"Qty": "数量（百株）"}), "units of 100,"),
    "unit in a name": (table(renamed={"Price": "単価（百円）"}), "units of 100,"),
    "unit in a second header": (table(second=",,,,,,,'000,"), "units of 1,000"),
    "unit in a format": (workbook(CELLS, {"H2": '0"千株"'}), "units of 1,000"),
    "lots": (table(renamed={"Qty": "Qty (lots)"}), "lots"),
    "percent": (workbook(CELLS, {"H2": "0%"}), "percent"),
    "tax in a read column": (table(MONEY, renamed={"Commission": "Comm incl. VAT"}), "tax is included"),
    "tax in an unread column": (table({"手数料（税込）": "3135"}), "tax is included"),
    "tax in a title": (table(MONEY, above="手数料は税込です"), "tax is included"),
    "unread commission": (table({"Commission": "2850"}), "looks like fund/commission"),
    "gross that disagrees": (table({"Gross": "2850000000"}), "looks like fund/gross"),
    "net that disagrees": (table({"Net": "2853135000"}), "looks like fund/net"),
    "day or month": (table({"Trade Date": "12/01/2026", "Settle Date": "12/03/2026"}), "the month first"),
    "another date in a title": (table(above="約定日：令和8年12月24日"), "has other dates"),
    "date in a title alone": (
        table(above="For value date 29 Dec 2026", renamed={"Settle Date": "Created"}),
        "only col",
    ),
    "point": (table({"Qty": "1.000", "Price": "2.854"}, between=";"), "'Qty' has 1.000"),
    "comma": (table({"Price": "2,854"}, between=";"), "'Price' has 2,854"),
    "one decimal comma": (table({"Qty": "1,000"}, {"Qty": "2,00"}, between="\t"), "'Qty' has 1,000"),
    "cancelled in a remark": (table({"備考": ""}, {"備考": "取消"}), "rows with 取消"),
    "void in a long text": (
        table({"Desk": "A"}, {"Desk": "now VOID, said Kim"}, between="|"),
        "rows with now VOID",
    ),
    "status": (table({"Status": "Filled"}, {"Status": "Cancelled"}), "Cancelled cancels a trade"),
    "cancel flag": (table({"取消区分": "0"}, {"取消区分": "1"}), "not an ordinary trade"),
    "rejected": (table({"Status": "Filled"}, {"Status": "Rejected"}), "not an ordinary trade"),
    "cancelled in a title": (table(above="Cancelled trades"), "says Cancelled"),
    "numbered sides": (table({"Side": "1"}), "1 means buy in FIX"),
    "row counter": (table({"Ref": "1"}, {"Ref": "2"}, renamed={"Ref": "No."}), "counts from 1"),
    "unnamed column": (table({"": "CXL"}), "column 10 has values"),
    "name twice": (table({"X": "19"}, renamed={"X": "Price"}), "an earlier one, 'Price'"),
    "place of settlement": (table({"PSET": "MGTCBEBE"}), "settlement detail"),
    "another account": (table({"Deliver to A/C": "AB-778"}), "settlement detail"),
    "running total": (table(renamed={"Ref": "ExecID", "Qty": "CumQty"}), "running total"),
    "long sample": (table(*[{}] * 1001), "first 1,000 rows"),
}


@pytest.mark.parametrize("case", UNDECIDED)
def test_a_doubtful_guess_of_a_draft_is_undecided(case: str):
    sample, expected = UNDECIDED[case]
    assert expected in "\n".join(draft_new_mapping(sample, "trades", None).undecided)


DECIDED = {
    "plain": table(MONEY),
    "yen and shares": table(above="約定一覧（単位：株、円）", renamed={"Price": "単価（円）"}),
    "the same date in a title": table(above="Trade date: 25 Dec 2026", below="Report date: 2026-12-26"),
    "tax apart": table(MONEY, renamed={"Commission": "手数料（税抜）", "Net": "受渡金額（税込）"}),
    "gross that agrees": table({"Gross": "2850000"}),
    "a proven point": table({"Price": "2.854"}, {"Price": "2850.5"}),
    "a stored number": workbook(CELLS),
    "an agreed cancellation": table({"Action": "NEW"}, {"Action": "CANCEL"}),
    "decoys": table({"Trader": "Kim", "Order Qty": "5000", "Limit Price (USD)": "19", "Comm (bps)": "10"}),
}


@pytest.mark.parametrize("case", DECIDED)
def test_a_clear_sample_leaves_nothing_undecided(tmp_path: Path, case: str):
    assert draft_new_mapping(DECIDED[case], "trades", None).undecided == ()
    assert all(message["ok"] for message in read(tmp_path, DECIDED[case]))


def test_an_undecided_draft_passes_neither_check_nor_try(tmp_path: Path):
    sample, mapping = tmp_path / "sample.csv", str(tmp_path / "own.toml")
    sample.write_bytes(table({"Trader": "Kim"}, above="Currency: USD"))
    new = CliRunner().invoke(map_command, ["new", str(sample), "--output", mapping])
    assert (new.exit_code, "names USD" in new.output, "  Trader" in new.output) == (0, True, True)
    assert CliRunner().invoke(map_command, ["check", mapping]).exit_code == 1
    refused = CliRunner().invoke(map_command, ["try", str(sample), "--mapping", mapping])
    assert "names USD" in str(refused.exception)
    assert read(tmp_path / "decided", sample.read_bytes())[0]["block/price"] == "2850 USD"


def test_a_currency_in_the_name_of_the_price_is_read(tmp_path: Path):
    sample = table({"Price": "18.4"}, renamed={"Price": "Price (USD)"})
    assert draft_new_mapping(sample, "trades", None).undecided == ()
    assert read(tmp_path, sample)[0]["block/price"] == "18.4 USD"


@pytest.mark.heavy
def test_a_header_of_two_rows_is_read(tmp_path: Path):
    rows = [
        [*TRADE, "Net", "諸経費"],
        [*[None] * 10, "手数料", "消費税"],
        [*TRADE.values(), 2853135, 2850, 285],
    ]
    merged = (*(f"{letter}1:{letter}2" for letter in "ABCDEFGHIJ"), "K1:L1")
    [message] = read(tmp_path / "all", workbook(rows, merged=merged))
    assert (message["ok"], message["funds/0/consumption_tax"]) == (True, "285 JPY")
    rows[0][9] = "Desk"  # the upper row then has all required columns
    assert read(tmp_path / "split", workbook(rows, merged=merged))[0]["ok"]


@pytest.mark.parametrize("name", ["Qty", "Price", "Side", "Trade Date", "Broker"])
def test_an_odd_cell_rejects_its_row_alone(tmp_path: Path, name: str):
    usual = {"Trade Date": "25.12.2026", "Settle Date": "05.01.2027", "Qty": "1.000", "Price": "2.850,5"}
    odd = usual | {name: "1" if name == "Side" else "tbc"}
    first, second, third = read(tmp_path, table(usual, usual, odd, between=";"))
    assert (first["ok"], second["ok"], third["ok"]) == (True, True, False)
    places = ("block/quantity", "block/price", "terms/side", "terms/settlement_date", "broker/bic")
    assert [first[place] for place in places] == ["1000", "2850.5 JPY", "buy", "2027-01-05", "EXSCJPJT"]


def test_a_later_file_in_thousands_is_rejected(tmp_path: Path):
    [message] = read(tmp_path, table(), table(above="約定一覧（単位：円、千株）"))
    assert "in thousands" in message[""]


def test_a_london_trade_is_drafted_with_pence_and_stamp_duty_and_without_tax(tmp_path: Path):
    money = {"Price": "72.5", "Ccy": "GBp", "Commission": "1.00", "Stamp Duty": "3.63", "Net": "729.63"}
    money["Code"] = "GB00BH4HKS39"
    assert "undecided" not in draft_new_mapping(table(money), "trades", None).file
    [sound] = read(tmp_path, table(money))
    assert (sound["ok"], sound["funds/0/net"]) == (True, "729.63 GBP")
    assert (sound["block/price"], sound["funds/0/fees/0/charge"]) == ("0.725 GBP", "3.63 GBP")


def test_a_bonds_net_amount_is_read_without_a_commission(tmp_path: Path):
    trade = {"Code": "DE0001102580", "Price": "98.5", "Ccy": "EUR", "Accrued": "1.25", "Net": "986.25"}
    [bond] = read(tmp_path, table(trade))
    assert (bond["ok"], bond["funds/0/net"]) == (True, "986.25 EUR")


def test_an_empty_currency_is_not_yen_after_a_sample_in_dollars(tmp_path: Path):
    trade = {"Code": "US4592001014", "Ccy": "USD"}
    messages = read(tmp_path, table(trade), table(trade, trade | {"Ccy": ""}))
    assert [one["ok"] for one in messages] == [True, False]


@pytest.mark.parametrize(
    ("sample", "columns", "place", "value"),
    [
        (table({"Ccy": "GBP"}, renamed={"Price": "Price (p)"}), {}, "block/price", "28.5 GBP"),
        (table(renamed={"Price": "Price (GBp)"}), {}, "block/price", "28.5 GBP"),
        (table({"Ccy": "GBP"}), {"minor_price": "Price"}, "block/price", "28.5 GBP"),
        (table({"Ccy": "GBP"}), {"major_price": "Price"}, "block/price", "2850 GBP"),
        (table(renamed={"Side": "Contra Side"}), {"broker_side": "Contra Side"}, "terms/side", "sell"),
        (table({"Side": "Market sell"}), {}, "terms/side", "sell"),
        (table({"Settle Ccy": "USD"}), {}, "block/price", "2850 JPY"),
    ],
)
def test_a_stated_unit_or_viewpoint_is_applied(
    tmp_path: Path, sample: bytes, columns, place: str, value: str
):
    assert not draft_new_mapping(sample, "trades", None, None, DraftOptions(list(columns.items()))).undecided
    assert read(tmp_path, sample, **columns)[0][place] == value


def test_a_status_that_the_sample_lacks_is_rejected(tmp_path: Path):
    later = table({"Status": "Filled"}, {"Status": "Cancelled"})
    assert [one["ok"] for one in read(tmp_path, table({"Status": "Filled"}), later)] == [True, False]


@pytest.mark.parametrize(
    ("column", "sampled", "sound", "unproved"),
    [
        ("Ccy", "USD", "GBp", "GBP"),
        ("Booking", "Cash", "Margin", "Equity Swap"),
        ("Comment", "", "in place of the cancelled order", "CANCELLED"),
        ("Custody Account", "", "", "AB-778"),
        ("Orig Trade ID", "", "", "T1"),
    ],
)
def test_a_later_row_needs_the_samples_proof(tmp_path: Path, column, sampled, sound, unproved):
    first, *later = (
        {"Action": "NEW", "Code": "GB00BH4HKS39", "Ccy": "USD", column: one}
        for one in (sampled, sound, unproved)
    )
    assert [one["ok"] for one in read(tmp_path, table(first), table(*later))] == [True, False]


def test_the_net_amount_proves_a_negative_commission_a_cost(tmp_path: Path):
    [cost] = read(tmp_path / "cost", table({"Commission": "-100", "Net": "-2850100"}))
    [rebate] = read(tmp_path / "rebate", table({"Commission": "-100", "Net": "-2849900"}))
    assert (cost["funds/0/commission"], rebate["funds/0/commission"]) == ("100 JPY", "-100 JPY")


def test_a_heading_spells_out_its_action_codes():
    assert '["N", "A"]' in draft_new_mapping(table({"New/Amend/Cancel": "N"}), "trades", None).file


@pytest.mark.parametrize(("column", "text"), [("Custody Account", "AB-778"), ("Booking", "CFD")])
def test_each_row_of_a_later_trade_is_checked(tmp_path: Path, column: str, text: str):
    later = table({column: ""}, {"Ref": "T1", "Fund": "F2", column: text})
    assert [one["ok"] for one in read(tmp_path, table({column: ""}), later)] == [False]
