"""Tables as order systems and brokers' statements export them."""

from datetime import date

import pytest
from uploading import confirmed, errors, open_topics, sent

TOYOTA = "F1,JP3633400001,2026-11-25,JPY"


def table(header: str, *rows: str) -> bytes:
    return "\n".join(
        [f"{header},Fund,ISIN,Settle Date,Valuta", *(f"{row},{TOYOTA}" for row in rows)]
    ).encode()


@pytest.mark.parametrize(
    "text",
    ["2026-11-19T23:30:00Z", "20261120101500", "20261120;101500", "11202026", "11/20/2026 09:31:02 EST"],
)
def test_an_execution_time_gives_the_date_in_the_market(text: str):
    [[trade]] = sent(confirmed(table("Exec Time,Side,Qty,Price", f"{text},Buy,100,2800")))
    assert (trade.terms.trade_date, trade.block.price.currency) == (date(2026, 11, 20), "JPY")


def test_sums_prove_a_net_amount_and_an_empty_fee_beside_a_dividend():
    rows = (
        "2026-11-20,Buy,100,2800,50,280050",
        "2026-11-20,Sell,10,2800,,28000",
        "2026-11-20,Dividend,,,,900",
    )
    preview = confirmed(table("Date,Side,Qty,Price,Commission,Trade Amount", *rows), tax="none")
    assert [one.funds[0].net.amount for _, one in sent(preview)] == [280050, 28000]
    assert preview.skipped == (4,)


@pytest.mark.parametrize(
    ("heading", "first", "second"), [("Action", "P1,NEW", "P1,AMEND"), ("PrevTradeRef", "P1,", "P2,P1")]
)
def test_only_the_last_version_in_a_file_is_sent(heading: str, first: str, second: str):
    rows = (f"{first},2026-11-20,Buy,100,2800", f"{second},2026-11-20,Buy,200,2800")
    [[trade]] = sent(
        confirmed(table(f"Contract No.,{heading},Date,Side,Qty,Price", *rows), superseded="skip")
    )
    assert (trade.reference, trade.block.quantity, trade.replaces) == (second[:2], 200, None)


@pytest.mark.parametrize(
    ("heading", "topics"),
    [("UserTranId1", ["column"]), ("Desk Ticket No", ["column"]), ("Trade User ID", [])],
)
def test_the_last_subject_of_a_heading_says_what_it_numbers(heading: str, topics: list[str]):
    rows = ("V1043,2026-11-20,Buy,100,2800", "V1044,2026-11-20,Buy,200,2801")
    assert open_topics(confirmed(table(f"{heading},Date,Side,Qty,Price", *rows))) == topics


def test_a_column_that_may_number_or_cite_trades_is_asked_about():
    rows = ("V1043,,2026-11-20,Buy,100,2800", "V1044,V1043,2026-11-20,Buy,200,2801")
    file, columns = table("Voucher,Link,Date,Side,Qty,Price", *rows), {"Voucher": "reference"}
    assert open_topics(confirmed(file)) == ["column"]
    assert open_topics(confirmed(file, columns=columns)) == ["mentions"]
    assert errors(confirmed(file, columns=columns, mentions="matters")) == [("3", "mentions")]


def test_an_empty_commission_column_is_zero_if_the_net_amount_proves_it():
    header = "Date,Side,Qty,Price,Commission (¥),Net Amount"
    [[_, figures]] = sent(confirmed(table(header, "2026-11-20,SÅLT,10,2800,,28000")))
    assert (figures.terms.side, figures.funds[0].commission.amount) == ("sell", 0)
    assert open_topics(confirmed(table(header, "2026-11-20,KÖPT,10,2800,,28050"))) == ["unsent_amounts"]


@pytest.mark.parametrize(
    ("heading", "text", "topics"),
    [
        ("COMMMETHOD", "CENTS", ["unread"]),
        ("CommissionType", "Shares", ["unread"]),
        ("Comm Type", "1", ["column", "unread"]),
        ("COMMISSION_TYPE", "TOTAL", []),
        ("Purpose", "Correct", ["status"]),
        ("CNote", "2462073", ["column"]),
    ],
)
def test_an_unread_cell_that_may_change_the_trade_is_asked_about(heading: str, text: str, topics: list[str]):
    file = table(f"Date,Side,Qty,Price,Commission,{heading}", f"2026-11-20,Buy,100,2800,3,{text}")
    assert open_topics(confirmed(file, tax="none")) == topics


@pytest.mark.parametrize(
    ("header", "side"),
    [("TRDDT,TRANTYP,TRDQTY,TRADEPRC", "S"), ("成交日期,业务名称,成交数量,成交均价", "证券卖出")],
)
def test_headings_that_are_run_together_or_chinese(header: str, side: str):
    file = table(f"{header},成交编号", f"2026-11-20,{side},100,2800,A001").decode()
    [[trade]] = sent(confirmed(file.encode()))
    assert (trade.terms.side, trade.block.quantity, trade.block.price.value) == ("sell", 100, 2800)


def test_a_custodians_fx_flag_is_no_exchange_rate():
    header = (
        "Message Function,TDate,Side,Qty,Price,Commissions Amount,Settlement Currency,Settlement Amount,FX"
    )
    row = "NEWM,2026-11-20,Buy,10,2800,50,JPY,28050,"
    [[_, figures]] = sent(confirmed(table(header, row + "N"), tax="none"))
    assert figures.funds[0].net.amount == 28050
    assert open_topics(confirmed(table(header, row + "Y"), tax="none")) == ["status"]


def test_a_product_description_is_checked_against_the_code():
    header, row = "Date,Side,Qty,Price,Product Description", "2026-11-20,Buy,10,2800,"
    assert confirmed(table(header, row + "TOYOTA MOTOR")).can_be_sent
    assert errors(confirmed(table(header, row + "Acme"), security_name="other")) == [("E2", "other_security")]
