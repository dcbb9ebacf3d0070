"""`yakujo map new` with samples as portfolio and order systems write them."""

import csv
import json
from pathlib import Path

import pytest
from scenes.messages.drafted_mappings import draft, read
from scenes.messages.mapping_scene import TESTS

from node.onboarding.new_client.new_mapping import draft_new_mapping

SAMPLES = TESTS.parent / "conf" / "samples"


@pytest.mark.heavy
@pytest.mark.parametrize("count", [2, 3, 4])
def test_a_sample_that_ends_with_its_count_asks_for_one(tmp_path: Path, count: int):
    """A file that was cut off between two trades is then no shorter list. Header and trailer may count."""
    rows = (SAMPLES / "allocations.csv").read_bytes()
    mapping = draft(tmp_path, rows + b"TRL,%d\r\n" % count, "irrelevant", charset="cp932")
    for end, is_read in ((b"TRL,%d\r\n" % count, True), (b"TRL,%d\r\n" % (count + 1), False), (b"", False)):
        assert [one["ok"] for one in read(mapping, rows + end)] == [is_read]


BONDS = """Ref;Portfolio;ISIN;Direction;Trade Date;Settle Date;Face Amount;Price;Accrued;Net Amount;Ccy;Cpty
1;P1;US912828U816;Buy;2026-11-13;2026-11-17;1.000.000;98,5;1.234,56;986.234,56;USD;EXSCJPJT
2;P1;US912828U816;Sell;2026-11-13;2026-11-17;500.000;101,25;0,00;506.250,00;USD;EXSCJPJT
"""


@pytest.mark.heavy
def test_the_prices_of_bonds_are_in_percent(tmp_path: Path):
    """Prices are read per unit of the face amount, as in the standards' messages."""
    trades = read(draft(tmp_path, BONDS.encode()), BONDS.encode())
    assert [one["block/price"] for one in trades] == ["0.985 USD", "1.0125 USD"]


NAMES = {
    "of a portfolio system": "TransNum,Txn Type,Ticker,Security Name,Broker Code,Trade Dt,Stl Dt,"
    "Portfolio Code,Portfolio Name,Nominal,Unit Price,Comm,VAT,Net Proceeds",
    "in Japanese": "約定No.,売買,銘柄CD,銘柄名,相手先,約定日,受渡日,"
    "ファンドCD,ファンド名称,約定数量,約定単価,委託手数料,消費税等,受渡代金",
}


@pytest.mark.parametrize("header", NAMES.values(), ids=NAMES)
def test_columns_are_known_by_the_names_that_systems_give_them(tmp_path: Path, header: str):
    """Abbreviated as usual. Else each fund would be a trade of its own, or known by a name for people."""
    terms = "100234,Buy,7203,TOYOTA,EXSCJPJT,20-Nov-2026,25-Nov-2026"
    rows = [f"{terms},F1,Growth,20000,2845.5,56910,5691,56972601"]
    rows += [f"{terms},F2,Value,10000,2845.5,28455,2845,28486300"]
    sample = "\n".join([header, *rows]).encode()
    [found] = read(mapping := draft(tmp_path, sample, "JPY"), sample)
    assert found["reference"] == "100234"
    assert f'"{header.split(",")[4]}" = "counterparty"' in Path(mapping).read_text("utf-8")
    assert (found["funds/1/account/code"], found["funds/1/net"]) == ("F2", "28486300 JPY")


FUNDS = """Ref,Ticker,Side,Trade Date,Settle Date,Broker,Price,Fund,Qty
T1,7203,B,2026-11-20,2026-11-25,EXSCJPJT,2845.5,F1,20000
T1,7203,B,2026-11-20,2026-11-25,EXSCJPJT,2845.5,F2,10000
T2,6758,S,2026-11-20,2026-11-25,EXSCJPJT,3100,F1,500
"""
OF_NO_NUMBER = "\n".join(line.partition(",")[2] for line in FUNDS.splitlines())
IN_FIRST_ROW = FUNDS.replace("T1,7203,B,2026-11-20,2026-11-25,EXSCJPJT,2845.5,F2", ",,,,,,,F2")


@pytest.mark.parametrize(
    "sample", [FUNDS, OF_NO_NUMBER, IN_FIRST_ROW], ids=["each", "no number", "first row"]
)
def test_the_funds_of_a_trade_are_joined(tmp_path: Path, sample: str):
    """By its number or, without one, by what was traded."""
    values = read(draft(tmp_path, sample.encode(), "JPY"), sample.encode())
    assert [each["block/quantity"] for each in values] == ["30000", "500"]
    assert values[0]["allocations/1/account/code"] == "F2"


@pytest.mark.parametrize(("currency", "day"), [("JPY", "2026-11-20"), ("USD", "2026-11-19")])
def test_a_currency_in_a_part_of_its_own_is_used(tmp_path: Path, currency: str, day: str):
    """A report that no rule reads the currency would cast doubt on the amounts."""
    price = {"amount": 2845.5, "currency": currency}
    trade = {"id": "T1", "broker": {"id": "B1", "bic": "BRKAJPJT"}, "instrument": {"isin": "JP3633400001"}}
    trade |= {"side": {"code": "B"}, "dates": {"trade": "2026-11-19T15:30:00Z", "settlement": "2026-11-25"}}
    trade |= {"price": price, "quantity": 100, "funds": [{"account": {"id": "F1"}, "quantity": 100}]}
    sample = json.dumps({"trades": [trade]}).encode()
    [found] = read(draft(tmp_path, sample), sample)
    assert found["terms/trade_date"] == day
    assert (found["block/price"], found["allocations/0/account/code"]) == (f"2845.5 {currency}", "F1")
    assert len(draft_new_mapping(sample, "orders", None).unused) == 1


def test_one_fund_alone_is_a_list_where_another_trade_has_several(tmp_path: Path):
    """XML does not mark lists, so the first fund's quantity could pass for that of the trade."""
    terms = "<BuySell>BUY</BuySell><ISIN>JP3633400001</ISIN><TradeDate>2026-11-20</TradeDate>"
    terms += "<SettleDate>2026-11-25</SettleDate><Price>10</Price><Broker Code='19999'/>"
    split = "<Funds><Fund Account='{}'><Qty>{}</Qty></Fund>{}</Funds>"
    trades = [
        split.format("F1", 100, "<Fund Account='F2'><Qty>200</Qty></Fund>"),
        split.format("F1", 100, ""),
    ]
    text = "".join(f"<Trade TradeID='T{n}'>{terms}{funds}</Trade>" for n, funds in enumerate(trades))
    sample = f"<Trades>{text}</Trades>".encode()
    values = read(draft(tmp_path, sample), sample)
    assert [each["block/quantity"] for each in values] == ["300", "100"]
    assert values[0]["allocations/1/account/code"] == "F2"


@pytest.mark.heavy
@pytest.mark.parametrize("between", ["-", " - ", "～"])
def test_a_list_of_fields_may_give_places_from_and_to(between: str):
    """In one cell, with the lengths in words or without them. Else the fields stood anywhere."""
    sample = (SAMPLES / "orders" / "orders.txt").read_bytes()
    text = (SAMPLES / "orders" / "fields.csv").read_text("utf-8-sig")
    rows = [*csv.reader(text.splitlines())]
    at, size = rows[0].index("開始位置"), rows[0].index("バイト数")
    for row in rows[1:]:
        row[at] = f"{row[at]}{between}{int(row[at]) + int(row[size]) - 1}"
        row[size] = f"{row[size]}バイト"
    usual = draft_new_mapping(sample, "orders", None, text.encode())
    for listed in (rows, [row[:size] + row[size + 1 :] for row in rows]):
        table = "\n".join(",".join(f'"{cell}"' for cell in row) for row in listed)
        assert draft_new_mapping(sample, "orders", None, table.encode()).file == usual.file
