"""A firm's table of tolerances is read as a back office writes it, or rejected with the cause."""

from decimal import Decimal
from pathlib import Path

import pytest
from scenes.messages.drafted_mappings import workbook

from canonical.message import Role
from canonical.rules.tolerance import Holder
from node.consortium.setup.cards import SetupError
from node.operations.enrolment.tolerance_list import (
    is_tolerance_list,
    load_tolerances,
    locate_tolerances,
    read_tolerances,
    save_tolerances,
)

HEAD = "Field,Currency,Limit,Whose figure settles\n"
SAME_LIST = {
    "plain": b"Field,Currency,Amount\nnet,USD,0.05\nnet,JPY,1000\n",
    "title": "\ufeffOur limits\n\nItem;CCY;Tolerance\nNet amount;usd;0,05\n\nNet;JPY;1'000\n".encode(),
    "signs": "Field,Max difference\nSettlement amount,± USD 0.05\nSettlement amount,1000 yen\n".encode(),
    "japanese": "項目,通貨,許容誤差\n受渡金額,USD,0.05\n受渡金額,円,１０００\n".encode("cp932"),
    "symbols": "Field,Currency,Tolerance\nNet amount,USD,$0.05\nNet amount,JPY,¥1000\n".encode(),
    "by currency": b"Field,USD,JPY\nNet,0.05,1000\nQuantity,0,exact\n",
    "by field": b"Currency,Net tolerance\nUSD,.05\nJPY,1000\n",
    "scope": b"Field,Level,Currency,Limit\nNet,per fund,USD,0.05\nNet,per fund,JPY,1000\nNet,,JPY,1000\n",
    "workbook": workbook([["Field", "Currency", "Limit"], ["Net", "USD", 0.05], ["Net", "JPY", 1000]]),
}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(content, name="list.csv"):
    (path := Path(name)).write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def read(content, role=Role.INVESTOR, notify=pytest.fail):
    return read_tolerances(write(content), role, notify, "cp932")


@pytest.mark.parametrize("form", SAME_LIST)
def test_each_form_of_a_list_gives_the_same_limits(form):
    found = read(SAME_LIST[form])
    stated = [(one.fields, one.currency, one.limit) for one in found.limits]
    assert stated == [(("net",), "USD", Decimal("0.05")), (("net",), "JPY", 1000)]
    assert (found.holds, is_tolerance_list(Path("list.csv"), "cp932")) == (None, True)


@pytest.mark.parametrize("last", ['"Approved by Risk, 2026",,', "Total,1.55,", "* reviewed yearly,,"])
def test_a_remark_below_the_limits_is_left_out(last):
    told = []
    found = read(f"Field,EUR,USD\nNet amount,1.50,2\nCommission,0.05,0.05\n{last}\n", notify=told.append)
    assert (len(found.limits), len(told), "line 4 is no entry" in told[0]) == (4, 1, True)


def test_a_field_without_its_limit_is_no_remark():
    with pytest.raises(SetupError, match="line 3: the limit is missing"):
        read("Field,EUR,USD\nNet,1.50,2\nGross amount,,\n")


@pytest.mark.parametrize(
    ("role", "word", "holder"),
    [
        (Role.INVESTOR, "Broker's", Holder.BROKER),
        (Role.INVESTOR, "ours", Holder.INVESTOR),
        (Role.INVESTOR, "counterparty", Holder.BROKER),
        (Role.BROKER, "ours", Holder.BROKER),
        (Role.BROKER, "client", Holder.INVESTOR),
        (Role.BROKER, "Asset manager", Holder.INVESTOR),
    ],
)
def test_a_firm_names_whose_figure_settles_from_its_own_side(role, word, holder):
    assert read(f"{HEAD}net,USD,1,{word}\nprice,,0.0001,\n", role).holds is holder


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (f"{HEAD}haircut,USD,1,", 'line 2: "haircut" is not a known field'),
        (f"{HEAD}net,,1,", "line 2: the currency is missing"),
        (f"{HEAD}net,USD,,", "line 2: the limit is missing"),
        (f"{HEAD}net,GBp,5,", '"GBp" is not a currency'),
        (f"{HEAD}net,GBX,5,", '"GBX" is not a currency'),
        (f"{HEAD}net,ALL,5,", "Albanian"),
        (f"{HEAD}net,USD,EUR 5,", "names both USD and EUR"),
        (f"{HEAD}net,USD,€5,", "names both USD and EUR"),
        (f"{HEAD}net,EUR,$5,", "no currency with the sign"),
        (f"{HEAD}net,,$5,", "no currency with the sign"),
        (f"{HEAD}net,USD,0.1%,", "is not an amount"),
        (f"{HEAD}net,USD,2 bps,", "is not an amount"),
        (f"{HEAD}net,USD,-1,", "is not an amount"),
        (f"{HEAD}net,USD,none,", "is not an amount"),
        (f"{HEAD}net,USD,1.2.3,", "is not an amount"),
        (f"{HEAD}net,USD,1.000,", "thousands or decimals"),
        (f"{HEAD}quantity,,1,", "must always be equal"),
        (f"{HEAD}net,USD,1,\nNet amount,USD,2,", "line 3: line 2 has another limit"),
        (f"{HEAD}net,USD,1,client", "does not say whose figure settles"),
        (f"{HEAD}net,USD,1,broker\nnet,JPY,1,ours", "line 3: an earlier row lets the other firm's"),
        (HEAD, "has no limits"),
        ("Field,Currency,Limit,Asset class\nnet,USD,5,bonds", '"Asset class" is not understood'),
        ("Field,Currency,Limit,Tolerance %\nnet,USD,5,1", '"Tolerance %" is not understood'),
        ("Field,Currency,Limit,Maximum\nnet,USD,5,1", "Limit and Maximum say the same thing"),
        ("Currency,Tolerance\nUSD,5", "the limits name no field"),
        ("We accept five yen.", "is no table of tolerances"),
        (b"%PDF-1.7\n\x00\x01", "list.csv"),
    ],
)
def test_an_unclear_list_is_rejected_with_its_cause(content, message):
    with pytest.raises(SetupError, match=message):
        read(content)


def test_a_workbooks_numbers_are_exact_and_its_percentages_are_no_amounts():
    rows = [["Field", "Currency", "Limit"], ["Price", "any", 0.00001], ["Net", "KWD", 1.005]]
    assert [one.limit for one in read(workbook(rows)).limits] == [Decimal("0.00001"), Decimal("1.005")]
    with pytest.raises(SetupError, match="a percentage"):
        read(workbook(rows, {"C3": "0.00%"}))


def test_all_faulty_rows_are_named_at_once():
    with pytest.raises(SetupError, match=r"(?s)line 2: .*line 4: "):
        read(f"{HEAD}net,,1,\nnet,USD,1,\nfees,USD,x,")


def test_notes_and_kinds_of_fees_get_a_remark():
    remarks = []
    found = read("Field,Ccy,Limit,Note\nStamp duty,CHF,0.05,rounded\nLevy,CHF,0.02,", notify=remarks.append)
    assert found.find_stated("CHF", "fees") == Decimal("0.02")
    assert ['"Note" is not read' in remarks[0], "share one limit" in remarks[1]] == [True, True]


@pytest.mark.parametrize(
    ("name", "content", "is_list"),
    [
        ("tolerances.csv", "Charge,Currency,Amount\nCommission,USD,5", True),
        ("fees.csv", "Charge,Currency,Amount\nCommission,USD,5", False),
        ("list.csv", "Field,Currency,Tolerance\nhaircut,XXX,much", True),
        ("tolerances.csv", "Ref,Side,ISIN,Fund,Broker,Currency,Price,Net\n1,B,X,F,B,USD,1,1", False),
        ("list.csv", "Currency,Price,Quantity\nUSD,1,1", False),
        ("list.csv", "account,name\nF1,One", False),
        ("list.log", "8=FIX.4.2\x019=5\x0135=0\x01", False),
        ("list.json", '{"tolerance": 1}', False),
        ("list.bin", b"\x00\xff\x00", False),
        ("list.csv", "", False),
    ],
)
def test_a_list_is_recognised_by_its_content(name, content, is_list):
    assert is_tolerance_list(write(content, name)) is is_list


def test_a_kept_list_is_replaced_by_the_next_and_a_damaged_one_is_named():
    assert load_tolerances(Path(), "LEI") is None
    for limit in (5, 1):
        save_tolerances(Path(), "LEI", read(f"{HEAD}net,USD,{limit},"))
    assert load_tolerances(Path(), "LEI").find_stated("USD", "net") == 1
    locate_tolerances(Path(), "LEI").write_text("{")
    with pytest.raises(SetupError, match="is damaged"):
        load_tolerances(Path(), "LEI")
