"""`yakujo map new` reads what a sample states, or leaves it undecided so that the draft cannot be used."""

from pathlib import Path

import pytest
from scenes.messages.drafted_mappings import MONEY, TRADE, draft, table, workbook
from scenes.messages.drafted_mappings import read as read_with
from typer.testing import CliRunner

from node.cli.map import map as map_command
from node.onboarding.new_client.new_mapping import draft_new_mapping


def read(folder: Path, sample: bytes, file: bytes = b"", **columns: str) -> list[dict]:
    """Read a file with the mapping of a sample that leaves nothing undecided."""
    return read_with(draft(folder, sample, **columns), file or sample)


CELLS = [list(TRADE), [*list(TRADE.values())[:-2], 1000, 2.854]]
UNDECIDED = {
    "a rate": (table({"Comm (bps)": "10"}), "Comm (bps)"),
    "a footer": (table(below="Report date: 2026-12-26"), "Report date"),
    "currency in a footer": (table(below="※金額はすべて米ドル建て"), "title_text"),
    "currency in a remark": (table({"Note": "price in USD"}), "unread:Note"),
    "currency in an unknown column": (table({"建値": "ユーロ"}), "unread:建値"),
    "currency left empty": (
        table({"Code": "IBM", "Ccy": "USD"}, {"Code": "IBM", "Ccy": ""}),
        "trial_currency",
    ),
    "no market": (table({"Code": "2330"}), "trial_currency"),
    "any dollar": (table(renamed={"Price": "Price ($)"}), "In which currency"),
    "pence": (table({"Ccy": "GBP"}), "price_unit:GBP"),
    "unit in a name": (table(renamed={"Price": "単価（百円）"}), "price_unit:単価"),
    "lots": (table(renamed={"Qty": "Qty (lots)"}), "quantity_unit"),
    "unread commission": (table({"Commission": "2850"}), "include consumption tax"),
    "net that disagrees": (table({"Net": "2853135000"}), "unsent_amounts"),
    "day or month": (table({"Trade Date": "12/01/2026", "Settle Date": "12/03/2026"}), "date_order"),
    "point": (table({"Qty": "1.000", "Price": "2.854"}, between=";"), "decimal_mark"),
    "comma": (table({"Price": "2,854"}, between=";"), "decimal_mark"),
    "one decimal comma": (table({"Qty": "1,000"}, {"Qty": "2,00"}, between="\t"), "decimal_mark"),
    "cancelled in a remark": (table({"備考": ""}, {"備考": "取消"}), "status:備考"),
    "void in a long text": (table({"Desk": "A"}, {"Desk": "now VOID, said Kim"}, between="|"), "status:Desk"),
    "cancel flag": (table({"取消区分": "0"}, {"取消区分": "1"}), "取消区分"),
    "rejected": (table({"Status": "Filled"}, {"Status": "Rejected"}), "status:Status"),
    "cancelled in a title": (table(above="Cancelled trades"), "title_status"),
    "numbered sides": (table({"Side": "1"}), "side_code:1"),
    "unnamed column": (table({"": "CXL"}), "CXL"),
    "name twice": (table({"X": "19"}, renamed={"X": "Price"}), "column 10"),
    "place of settlement": (table({"PSET": "MGTCBEBE"}), "PSET"),
    "another account": (table({"Deliver to A/C": "AB-778"}), "Deliver to A/C"),
    "running total": (table(renamed={"Ref": "ExecID", "Qty": "CumQty"}), "CumQty"),
    "long sample": (table(*[{"Desk": ""}] * 1001, {"Desk": "VOID"}), "VOID"),
}
APPLIED = {
    "currency in a title": (table({"Code": "IBM"}, above="Currency: USD"), "block/price", "2850 USD"),
    "currency in a format": (workbook(CELLS, {"I2": "0.00 [$€-407]"}), "block/price", "2.854 EUR"),
    "currency in a sheet's name": (
        workbook([CELLS[0], [*(TRADE | {"Code": "1299"}).values()]], title="HKD trades"),
        "block/price",
        "2850 HKD",
    ),
    "currency in a second header": (table(second=",,,,,,,(shares),(EUR)"), "block/price", "2850 EUR"),
    "unit in a title": (table(above="約定一覧,（単位：千株、円）"), "block/quantity", "1000000"),
    "unit of a quantity": (table(renamed={"Qty": "数量（百株）"}), "block/quantity", "100000"),
    "unit in a second header": (table(second=",,,,,,,'000,"), "block/quantity", "1000000"),
    "unit in a format": (workbook(CELLS, {"H2": '0"千株"'}), "block/quantity", "1000000"),
    "tax in a heading": (table({"手数料（税込）": "3135"}), "funds/0/commission", "2850 JPY"),
    "date in a title alone": (
        table(above="For value date 29 Dec 2026", renamed={"Settle Date": "Created"}),
        "terms/settlement_date",
        "2026-12-29",
    ),
    "status": (table({"Status": "Filled"}, {"Status": "Cancelled"}), "kinds", ["cancellation"]),
}
REJECTED = {
    "currency against its column": table({"Ccy": "JPY"}, renamed={"Price": "Price (USD)"}),
    "two currencies": table(MONEY, renamed={"Price": "Price (USD)", "Net": "Net (JPY)"}),
    "percent": workbook(CELLS, {"H2": "0%"}),
    "tax in a read column": table(MONEY, renamed={"Commission": "Comm incl. VAT"}),
    "tax in a title": table(MONEY, above="手数料は税込です"),
    "gross that disagrees": table({"Gross": "2850000000"}),
    "another date in a title": table(above="約定日：令和8年12月24日"),
    "row counter": table({"Ref": "1"}, {"Ref": "2"}, renamed={"Ref": "No."}),
}


@pytest.mark.parametrize("case", APPLIED)
def test_a_draft_applies_a_clear_statement(tmp_path: Path, case: str):
    sample, place, value = APPLIED[case]
    assert value in [one.get(place) for one in read(tmp_path, sample)]


@pytest.mark.parametrize("case", REJECTED)
def test_a_sample_that_contradicts_itself_is_reported(tmp_path: Path, case: str):
    (sample := tmp_path / "sample").write_bytes(REJECTED[case])
    new = CliRunner().invoke(map_command, ["new", str(sample), "--output", str(tmp_path / "own.toml")])
    assert "the draft mapping rejects 1 of the sample's messages" in new.output


@pytest.mark.heavy
@pytest.mark.parametrize("case", UNDECIDED)
def test_a_doubtful_guess_of_a_draft_is_undecided(case: str):
    sample, expected = UNDECIDED[case]
    assert expected in "\n".join(draft_new_mapping(sample, "trades", None).undecided)


DECIDED = {
    "plain": table(MONEY),
    "yen and shares": table(above="約定一覧（単位：株、円）", renamed={"Price": "単価（円）"}),
    "the same date in a title": table(above="Trade date: 25 Dec 2026"),
    "tax apart": table(MONEY, renamed={"Commission": "手数料（税抜）", "Net": "受渡金額（税込）"}),
    "gross that agrees": table({"Gross": "2850000"}),
    "a proven point": table({"Price": "2.854"}, {"Price": "2850.5"}),
    "a stored number": workbook(CELLS),
    "an agreed cancellation": table({"Action": "NEW"}, {"Action": "CANCEL"}),
    "decoys": table({"Trader": "Kim", "Order Qty": "5000", "Limit Price (USD)": "19"}),
}


@pytest.mark.parametrize("case", DECIDED)
def test_a_clear_sample_leaves_nothing_undecided(tmp_path: Path, case: str):
    assert draft_new_mapping(DECIDED[case], "trades", None).undecided == ()
    assert all(message["ok"] for message in read(tmp_path, DECIDED[case]))


def test_an_undecided_draft_passes_neither_check_nor_try(tmp_path: Path):
    sample, mapping = tmp_path / "sample.csv", str(tmp_path / "own.toml")
    sample.write_bytes(table({"Trader": "Kim", "Ccy": "GBP"}))
    new = CliRunner().invoke(map_command, ["new", str(sample), "--output", mapping])
    assert (new.exit_code, "price_unit:GBP" in new.output, "  Trader" in new.output) == (0, True, True)
    assert CliRunner().invoke(map_command, ["check", mapping]).exit_code == 1
    refused = CliRunner().invoke(map_command, ["try", str(sample), "--mapping", mapping])
    assert "price_unit:GBP" in str(refused.exception)
    decided = draft(tmp_path / "decided", sample.read_bytes(), "minor")
    assert read_with(decided, sample.read_bytes())[0]["block/price"] == "28.5 GBP"


def test_an_answered_currency_does_not_overrule_a_later_title(tmp_path: Path):
    trade = {"Code": "US4592001014"}
    mapping = draft(tmp_path, sample := table(trade, above="Currency: $"), "USD")
    assert read_with(mapping, sample)[0]["block/price"] == "2850 USD"
    assert read_with(mapping, table(trade, above="Currency: EUR"))[0].get("block/price") != "2850 USD"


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
    assert read(tmp_path / "split", workbook(rows, merged=merged), ignored="Desk")[0]["ok"]


@pytest.mark.parametrize("name", ["Qty", "Price", "Side", "Trade Date"])
def test_an_odd_cell_rejects_its_row_alone(tmp_path: Path, name: str):
    usual = {"Trade Date": "25.12.2026", "Settle Date": "05.01.2027", "Qty": "1.000", "Price": "2.850,5"}
    odd = usual | {name: "1" if name == "Side" else "tbc"}
    first, second, third = read(tmp_path, table(usual, between=";"), table(usual, usual, odd, between=";"))
    assert (first["ok"], second["ok"], third["ok"]) == (True, True, False)
    places = ("block/quantity", "block/price", "terms/side", "terms/settlement_date")
    assert [first[place] for place in places] == ["1000", "2850.5 JPY", "buy", "2027-01-05"]


def test_a_later_file_in_thousands_is_read_in_thousands(tmp_path: Path):
    [message] = read(tmp_path, table(), table(above="約定一覧（単位：円、千株）"))
    assert message["block/quantity"] == "1000000"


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
    assert read(tmp_path, sample, **columns)[0][place] == value


def test_a_status_that_the_sample_lacks_is_no_new_trade(tmp_path: Path):
    later = table({"Status": "Filled"}, {"Status": "Cancelled"})
    assert [
        one["cancels"]
        for one in read(tmp_path, table({"Status": "Filled"}), later)
        if one["reference"] == "T2"
    ] == ["T2"]


@pytest.mark.parametrize(
    ("column", "sampled", "sound", "unproved"),
    [
        ("Ccy", "USD", "GBp", "GBP"),
        ("Booking", "Cash", "Margin", "Equity Swap"),
        ("Comment", "", "as agreed by phone", "CANCELLED"),
        ("Custody Account", "", "", "AB-778"),
        ("Orig Trade ID", "", "", "T1"),
    ],
)
def test_a_later_row_needs_the_samples_proof(tmp_path: Path, column, sampled, sound, unproved):
    first, *later = (
        {"Action": "NEW", "Code": "GB00BH4HKS39", "Ccy": "USD", column: one}
        for one in (sampled, sound, unproved)
    )
    mapping = draft(tmp_path, table(first))
    assert [read_with(mapping, table(one | {"Ref": "T2"}))[0]["ok"] for one in later] == [True, False]


def test_the_net_amount_proves_a_negative_commission_a_cost(tmp_path: Path):
    paid, refunded = (table({"Commission": "-100", "Net": net}) for net in ("-2850100", "-2849900"))
    mapping = draft(tmp_path, paid, "none")
    assert read_with(mapping, paid)[0]["funds/0/commission"] == "100 JPY"
    assert not read_with(mapping, refunded)[0]["ok"]


def test_a_heading_spells_out_its_action_codes(tmp_path: Path):
    later = table({"New/Amend/Cancel": "N"}, {"New/Amend/Cancel": "A"})
    trades = read(tmp_path, table({"New/Amend/Cancel": "N"}), later)
    assert [one["reference"] for one in trades if one["ok"] and "replaces" not in one] == ["T1"]


@pytest.mark.parametrize(("column", "text"), [("Custody Account", "AB-778"), ("Booking", "CFD")])
def test_each_row_of_a_later_trade_is_checked(tmp_path: Path, column: str, text: str):
    later = table({column: ""}, {"Ref": "T1", "Fund": "F2", column: text})
    assert [one["ok"] for one in read(tmp_path, table({column: ""}), later)] == [False]
