"""Each question that a file answers by itself, beside a similar file that must still be asked about."""

from decimal import Decimal

import pytest
from uploading import confirmed, open_topics, sent


def table(header: str, row: str, security: str = "US0378331005") -> bytes:
    terms = "Fund,ISIN,Date de transaction,Date Settled,Ccy,Qty,Prezzo"
    return f"{terms},{header}\nF1,{security},2026-11-20,2026-11-25,USD,100,20.5,{row}".encode()


def test_sums_prove_several_fees_and_both_amounts():
    header = "Side,Comm,SEC,TAF,Fee 2,Value,Total"
    [[_, figures]] = sent(confirmed(table(header, "Sell,5,0.17,0.01,0.3,2050,2044.52")))
    [fund] = figures.funds
    assert (fund.gross.amount, fund.net.amount) == (2050, Decimal("2044.52"))
    assert [one.charge.amount for one in fund.fees] == [Decimal("0.48")]
    unproved = confirmed(table(header, "Sell,5,0.17,0.01,0.3,2050,2044.50"))
    assert [one.subject for one in unproved.form.open] == ["SEC", "TAF", "Fee 2", "Total"]


@pytest.mark.parametrize(
    ("text", "side"), [("SELL - LIMIT", "sell"), ("Long Buy", "buy"), ("現物売却", "sell")]
)
def test_a_phrase_proposes_its_side(text: str, side: str):
    [[trade]] = sent(confirmed(table("Type", text)))
    assert trade.terms.side == side


@pytest.mark.parametrize("text", ["Sell Short", "SELL_TO_OPEN", "信用新規買", "Stock B"])
def test_another_phrase_proposes_none(text: str):
    assert open_topics(confirmed(table("Side", text))) == ["side_code"]


@pytest.mark.parametrize(
    ("heading", "text", "asked"),
    [
        ("O/C", "C", []),
        ("Liq", "R", []),
        ("Office Status", "C", ["status"]),
        ("預り区分", "特定", []),
        ("Account Type", "Error", ["status"]),
        ("Trade is busted", "N", []),
        ("Trade is busted", "Y", ["status"]),
        ("Realized P/L", "12.5", []),
        ("Capital Gains Tax", "12.5", ["column"]),
        ("Local Value,Value", "2050,2050", ["column"]),
        ("Balance", "40", ["column"]),
        ("Commission", "0.70", ["amount_unit"]),
        ("Commission", "0.25", ["amount_unit"]),
        ("Net Amount", "2055", ["unsent_amounts"]),
    ],
)
def test_a_further_column(heading: str, text: str, asked: list[str]):
    assert open_topics(confirmed(table(f"Side,{heading}", f"Buy,{text}"))) == asked


@pytest.mark.parametrize(("name", "asked"), [("TOYOTA MTR", []), ("TOYOTA TSUSHO", ["security_name"])])
def test_a_shortened_name_before_an_isin(name: str, asked: list[str]):
    preview = confirmed(table("Side", "Buy", f"{name} / ISIN JP3633400001"))
    assert (open_topics(preview), preview.can_be_sent) == (asked, not asked)
