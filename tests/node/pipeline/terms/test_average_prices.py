"""Intake of blocks whose average price is rounded, or whose funds have several prices."""

import pytest
from scenes.messages.client_reading import read
from scenes.messages.messages import fix
from scenes.messages.one_fund_trade import allocation

from node.reporting.breaks.rejections.japanese_problems import translate_problem


def two_accounts(block: str, first: str = "", second: str = "") -> bytes:
    text = (
        "35=J|49=CLIENT|56=YAKUJO|34=1|52=20261120-07:00:00|70=J1|71=0|626=1|857=0|54=1|55=[N/A]"
        f"|48=JP3633400001|22=4|53=3000000|{block}|75=20261120|64=20261125|453=1|448=BRKAJPJT|447=B|452=1"
        f"|78=2|79=F1|80=2000000|12=0|13=3|{first}|79=F2|80=1000000|12=0|13=3|{second}"
    )
    return fix(*(tuple(part.split("=")) for part in text.split("|") if part))


def nets(raw: bytes) -> list:
    return [fund.net.amount for fund in read("fix", raw).submission.messages[-1].funds]


def test_the_only_account_is_derived_from_the_gross_amount_of_the_block():
    raw = allocation("6=152.37|381=152366667", "12=0.001|13=2")
    [fund] = read("fix", raw).submission.messages[-1].funds
    amounts = [one.amount for one in (fund.commission, fund.consumption_tax, fund.net)]
    assert amounts == [152_366, 15_236, 152_534_269]


@pytest.mark.parametrize("net", ["", "118=457100000"])
def test_several_accounts_are_not_derived_against_the_gross_amount(net: str):
    first, *_ = read("fix", two_accounts(f"6=152.37|381=457100000|{net}")).answer.problems
    assert "154" in first.field
    assert "give 457110000" in first.text
    assert "457110000になります" in str(translate_problem(first))


def test_stated_amounts_or_a_price_rounded_as_agreed_pass():
    stated = two_accounts("6=152.37|381=457100000", "154=304733333", "154=152366667")
    assert nets(stated) == [304_733_333, 152_366_667]
    assert nets(two_accounts("6=152.3667|381=457100000")) == [304_733_400, 152_366_700]


def two_rows(second_price: int) -> bytes:
    head = "A1,新規,19999,7203,買,2026/11/20,2026/11/25,200,1001,F1,100"
    rows = (f"{head},{price},0,0,{price * 100}\r\n" for price in (1000, second_price))
    return (
        "取引参照番号,処理区分,証券会社コード,銘柄コード,売買区分,約定日,受渡日,合計数量,平均単価,"
        f"ファンドコード,数量,単価,手数料,消費税,受渡金額\r\n{''.join(rows)}"
    ).encode("cp932")


def test_a_file_repeats_a_fund_only_at_another_price():
    instruction, _ = read("investor", two_rows(1002)).submission.messages
    assert [one.price.value for one in instruction.allocations] == [1000, 1002]
    assert {one.rule for one in read("investor", two_rows(1000)).answer.problems} == {"duplicate"}
