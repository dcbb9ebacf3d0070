"""The page and drafted mappings recognise the same columns, by values before headings."""

import tomllib

import pytest
from scenes.nodes.network_setup import BROKER
from uploading import confirmed, read, sent

from canonical.message import Role
from node.onboarding.new_client.new_mapping import draft_new_mapping

HEADER = "Trade Date,Settle Date,Account,{},ISIN,Quantity,Price,Currency"


def table(header: str, buy: str = "BUY", sell: str = "SELL") -> bytes:
    row = "2026-11-20,2026-11-25,F1,{},JP3633400001,{},2845.5,JPY"
    return "\n".join((header, row.format(buy, 100), row.format(sell, 200))).encode()


def proposed(file: bytes) -> dict[str, str]:
    return {one.subject: one.proposed for one in read(file).form.open if one.topic == "column"}


def drafted(file: bytes) -> dict[str, str]:
    return tomllib.loads(draft_new_mapping(file, "trades", Role.INVESTOR).file)["table"]["columns"]


@pytest.mark.parametrize(
    "file",
    [
        table(HEADER.format("Action")),
        table(HEADER.format("ActionCode"), "B", "S"),
        table(HEADER.format("Order"), "Bought", "Sold"),
        table(HEADER.format("処理区分"), "買", "売"),
        table("TRD_DT,STL_DT,ACCT_CD,TRANS_CD,ID,QTY,EXEC_PRC,CRNCY", "by", "sl"),
        table("約定日 Trade Date,受渡日 Settle Date,口座 Account,売買 Side,ISIN,数量 Qty,単価 Price,通貨"),
        table("現地約定日,現地受渡日,ファンド,取引,ISIN,数量,約定単価（外貨）,通貨", "買付", "売付"),
    ],
)
def test_the_preselected_answers_give_the_right_trades(file: bytes):
    preview = confirmed(file, counterparty=BROKER)
    trades = [(one.terms.side.value, one.block.quantity) for one, *_ in sent(preview)]
    assert trades == [("buy", 100), ("sell", 200)]
    assert [drafted(file)[one] for one in file.decode().split(",")[3:5]] == ["side", "security"]


@pytest.mark.parametrize(("name", "buy", "sell"), [("Action", "1", "2"), ("Asset Class", "B", "S")])
def test_codes_that_may_be_sides_are_not_preselected(name: str, buy: str, sell: str):
    file = table(HEADER.format(name), buy, sell)
    assert proposed(file)[name] == ""
    assert "side" not in [one.topic for one in read(file).form.open]


def test_a_sale_is_never_read_as_a_new_purchase():
    answers = {"side": "buy", "action_code": "new", "counterparty": BROKER}
    preview = confirmed(table(HEADER.format("Action")), columns={"Action": "action"}, **answers)
    assert not preview.can_be_sent


def test_a_cusip_is_read_beside_the_issuers_ticker():
    file = b"Security ID Type,Ticker,CUSIP,Side,Quantity,Price\n,AAPL,037833AK6,Buy,1000,99.5\n"
    assert proposed(file)["CUSIP"] == proposed(file)["Ticker"] == "terms/instrument"
    assert {at for at, field in drafted(file).items() if field == "security"} == {"Ticker", "CUSIP"}


def test_a_column_of_zeros_is_asked_about_once_it_has_figures():
    header = HEADER.format("Side,Misc Money")
    first = confirmed(table(header, "B,0", "S,0.00"), counterparty=BROKER)
    assert first.can_be_sent
    second = read(table(header, "B,0", "S,350"), first.form.answers)
    assert [(one.subject, one.proposed) for one in second.form.open] == [("Misc Money", "")]


def with_column(name: str, value: str, instead_of: str = "") -> bytes:
    cells = {"Trade Date": "2026-11-20", "Settle Date": "2026-11-25", "Account": "F1", "Side": "Buy"}
    cells |= {"Ticker": "7203", "Qty": "100", "Price": "2845.5", "Ccy": "JPY", name: value}
    cells.pop(instead_of, None)
    return f"{','.join(cells)}\n{','.join(cells.values())}".encode()


@pytest.mark.parametrize(
    ("name", "value", "instead_of"),
    [
        ("Base Currency", "USD", "Ccy"),
        ("基準通貨", "USD", "Ccy"),
        ("Analyst Rating", "Buy", "Side"),
        ("Fund ISIN", "DE0008474008", ""),
        ("Underlying", "GB00BH4HKS39", ""),
        ("Local Currency", "EUR", ""),
        ("Street", "Sell", ""),
        ("Where", "HK", ""),
        ("Booking", "Swap", ""),
        ("Put/Call", "C", ""),
        ("Category", "Preferred", ""),
    ],
)
def test_an_unproved_column_has_no_default(name: str, value: str, instead_of: str):
    file = with_column(name, value, instead_of)
    assert proposed(file)[name] == ""
    undecided = draft_new_mapping(file, "trades", Role.INVESTOR).undecided
    assert any(f"has: {value}." in one and "--column" in one for one in undecided)


@pytest.mark.parametrize(
    ("name", "fitting", "other", "place"),
    [("Exchange", "JT", "HK", "market"), ("Product", "Equity", "CFD", "product")],
)
def test_a_stated_market_or_product_is_checked(name: str, fitting: str, other: str, place: str):
    assert confirmed(with_column(name, fitting), counterparty=BROKER).can_be_sent
    assert not confirmed(with_column(name, other), counterparty=BROKER).can_be_sent
    assert drafted(with_column(name, fitting))[name] == place


def test_a_qualified_side_is_not_taken_for_the_funds():
    preview = confirmed(with_column("Contra Side", "Buy", "Side"), counterparty=BROKER)
    assert [one.topic for one in preview.form.open] == ["whose_side"]


def test_a_settlement_detail_is_not_dropped_by_default():
    found = proposed(table(HEADER.format("Side,Custodian BIC,Custody Account"), "B,OTHRUS33,AB-778", "S,,"))
    assert found["Custodian BIC"] == found["Custody Account"] == ""


def test_an_exchange_is_no_reference_and_an_amount_no_date():
    rules = drafted(b"Reference exchange,Side,Code,Quantity,Price,Amount ($)\nXET,Sell,7203,103,400,41195\n")
    assert {"reference", "trade_date"}.isdisjoint(rules.values())
