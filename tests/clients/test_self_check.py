"""A message whose amounts are in another unit than quantity x price is rejected with the likely cause."""

import json
import re
from decimal import Decimal

import pytest
from founding import INVESTOR, client, network
from iso_trade import text_of
from messages import block, file
from mt_words import confirmation
from one_fund_trade import allocation

from canonical.problems import Problem
from node.clients.canonical_client import client_of
from node.clients.client import Client
from node.clients.code_lookup import Directory
from node.clients.parsing import Parser, Ready
from node.clients.refusals import DirectReply
from node.clients.scale import scale_problems
from node.clients.security_kind import KIND
from node.clients.staff import staff_client, written
from node.overview.mistakes import mistake


def read(sender: str | Client, raw: bytes) -> Ready | DirectReply:
    own = client_of(client(sender), network(), "YKJOJPJT") if isinstance(sender, str) else sender
    parser, digest = Parser(Directory(network())), "a" * 64
    [decoded] = own.decode(raw)
    [item] = parser.read(own, own.mapping_name(decoded.message), (decoded,), digest, None)
    return item


def problems(sender: str | Client, raw: bytes) -> tuple[Problem, ...]:
    item = read(sender, raw)
    return item.answer.problems if isinstance(item, DirectReply) else ()


@pytest.mark.parametrize(
    ("side", "of_block", "of_fund", "field", "cause"),
    [
        ("1", "6=125", "154=25000", "78[1]/154", "in pence"),
        ("1", "6=125", "12=25|13=3|154=25150", "78[1]/154", "in pence"),  # with a stamp duty not itemised
        ("2", "6=125", "12=25|13=3|154=24975", "78[1]/154", "in pence"),
        ("1", "6=125", "12=0.002|13=2|154=25050", "78[1]/154", "in pence"),  # the rate is of the wrong gross
        ("1", "6=125", "742=9000|154=34000", "78[1]/154", "as percent"),
        ("1", "6=125|381=25000", "", "381", "in pence"),
        ("1", "6=125|118=25000", "", "118", "in pence"),
        ("1", "6=1.25|118=2500000", "", "118", "amount in pence"),  # no commission of 2,475,000 is made up
        ("1", "6=1.25", "154=2500000", "78[1]/154", "amount in pence"),
        ("2", "6=125", "154=2500", "78[1]/154", "amount in thousands"),
        ("1", "6=1.25|381=25000000", "", "381", "quantity or the price in thousands"),
    ],
)
def test_a_change_of_unit_is_rejected_at_the_amount(
    side: str, of_block: str, of_fund: str, field: str, cause: str
):
    [problem] = problems("fix", allocation(of_block, of_fund, quantity="20000", side=side, currency="GBP"))
    assert problem.field == field
    assert cause in problem.text
    assert "数量×単価" in mistake(problem)


@pytest.mark.parametrize(
    ("quantity", "side", "of_block", "of_fund"),
    [
        ("1000", "1", "6=500|381=500001", "154=500001"),
        ("1000", "1", "6=500|381=5000000", "154=5000000"),
        ("1000", "1", "6=500|381=50000", "154=50000"),
        ("1000", "1", "6=500|381=2500", "154=2500"),
        ("1", "1", "6=20", "12=1980|13=3|154=2000"),  # a minimum commission
        ("1", "2", "6=2000", "12=1980|13=3|154=20"),
        ("1", "1", "6=0.01|381=1", "154=1"),  # rounded up
        ("1000000", "1", "6=98.5|423=1|381=985000", "742=2000|154=987000"),
    ],
)
def test_other_differences_are_left_to_the_matching(quantity: str, side: str, of_block: str, of_fund: str):
    assert problems("fix", allocation(of_block, of_fund, quantity=quantity, side=side)) == ()


def test_files_and_iso_and_mt_messages_are_checked_alike():
    [in_row, _] = problems("investor", file(block("B-1").replace(",2845.5,", ",284550,")))
    assert (in_row.field, in_row.line) == ("約定代金", 2)
    in_iso = problems("iso", text_of(price="<Val><Amt Ccy='JPY'>50000</Amt></Val>").encode())
    assert {one.field for one in in_iso} == {"TradDtls/GrssTradAmt/Amt"}
    [in_mt] = problems("mt-broker", confirmation("C1", "F1").replace(b"JPY2845,5", b"JPY284550,"))
    assert all("about 100 times" in one.text for one in (in_row, in_iso[0], in_mt))


def test_canonical_json_is_checked_at_its_pointer():
    sent = written(read("fix", allocation("6=500", "154=500000", quantity="1000")).submission.messages)
    staff = staff_client(INVESTOR, network())
    assert problems(staff, sent) == ()
    [problem] = problems(staff, sent.replace(b'"value":"500"', b'"value":"50000"'))
    assert (problem.field, problem.value) == ("/messages/1/funds/0/net/amount", "500000")
    in_pence = problems(staff, json.dumps(json.loads(sent)).replace("JPY", "GBX").encode())
    assert in_pence
    assert all("send GBP, with the price divided by 100" in one.text for one in in_pence)


@pytest.mark.parametrize(("multiplier", "net"), [("50", "25000000"), ("0.8", "400000")])
def test_an_amount_with_the_stated_multiplier_is_named(multiplier: str, net: str):
    """This is for mappings that ignore the multiplier's field."""
    messages = read("fix", allocation("6=500", f"154={net}", quantity="1000")).submission.messages
    [problem] = scale_problems(messages, {"231": Decimal(multiplier)})
    assert f"times {multiplier} (231)" in problem.text
    plain = read("fix", allocation("6=500", "154=500000", quantity="1000")).submission.messages
    assert list(scale_problems(plain, {"231": Decimal(multiplier)})) == []


@pytest.mark.parametrize(
    ("code", "currency"), [("GBX", "GBP"), ("GBp", "GBP"), ("ZAc", "ZAR"), ("ILA", "ILS")]
)
def test_a_minor_unit_is_rejected_with_advice_on_the_price(code: str, currency: str):
    sent = {
        "fix": allocation("6=125", currency=code),
        "iso": text_of().replace("JPY", code).encode(),
        "mt-broker": confirmation("C1", "F1").replace(b"JPY", code.encode()),
    }
    for sender, raw in sent.items():
        first = problems(sender, raw)[0]
        assert f"send {currency}, with the price divided by 100" in first.text, sender
        assert "単価を100で割って" in mistake(first)


@pytest.mark.parametrize("mark", ["167=TNOTE", "460=6", "461=DBFTFR", "223=2.5"])
@pytest.mark.parametrize(
    ("of_block", "of_fund"), [("", ""), ("381=985000", "154=985000"), ("", "154=98500000")]
)
def test_a_bond_without_a_price_type_is_rejected(mark: str, of_block: str, of_fund: str):
    [problem] = problems("fix", allocation(f"{mark}|6=98.5|{of_block}", of_fund))
    assert problem.field == "423"
    assert "423=1" in problem.text
    assert "423=1" in mistake(problem)


@pytest.mark.parametrize(
    ("fields", "kind"),
    [
        ("6=500", "none"),
        ("6=500|423=2", "none"),
        ("6=500|167=CS|460=3", "units"),
        ("6=500|461=ESVUFR", "units"),
        ("6=99.9|423=1", "percent_of_face"),
        ("6=0.985|167=CORP|423=2", "face_amount"),
        ("6=0.985|167=CORP|381=985000", "face_amount"),
        ("6=985|167=CORP|423=2", "unclear"),
        ("6=99.9|167=CS|423=1", "unclear"),
    ],
)
def test_what_fix_states_about_the_kind(fields: str, kind: str):
    assert read("fix", allocation(fields)).echo[KIND] == kind


@pytest.mark.parametrize(
    ("is_face", "is_percent", "kind"),
    [(False, False, "units"), (True, True, "percent_of_face"), (False, True, "unclear")],
)
def test_what_mt_and_iso_state_about_the_kind(*, is_face: bool, is_percent: bool, kind: str):
    mt, iso = confirmation("C1", "F1").decode(), text_of()
    if is_face:
        mt, iso = mt.replace("//UNIT/", "//FAMT/"), iso.replace("Unit>", "FaceAmt>")
    if is_percent:
        mt = re.sub(r":90B::DEAL//\S+", ":90A::DEAL//PRCT/284550,", mt)
        iso = iso.replace("<Val><Amt Ccy='JPY'>500</Amt>", "<Val><Rate>50000</Rate>")
    assert [read("mt-broker", mt.encode()).echo[KIND], read("iso", iso.encode()).echo[KIND]] == [kind, kind]
