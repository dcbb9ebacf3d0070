"""A message whose amounts are in another unit than quantity x price is rejected with the likely cause."""

import json
import re
from decimal import Decimal

import pytest
from scenes.messages.client_reading import read
from scenes.messages.iso_trade import text_of
from scenes.messages.messages import block, file, fix
from scenes.messages.mt_messages import confirmation
from scenes.messages.one_fund_trade import allocation
from scenes.nodes.network_setup import INVESTOR, client, network

from canonical.problems import Problem
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.staff import build_staff_client, encode_staff_messages
from node.pipeline.terms.scale import find_scale_problems
from node.pipeline.terms.security_kind import KIND
from node.reporting.breaks.rejections.japanese_problems import translate_problem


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
        ("1", "6=125|423=2", "742=9000|154=34000", "78[1]/154", "as percent"),
        ("1", "6=125|381=25000", "", "381", "in pence"),
        ("1", "6=125|118=25000", "", "118", "in pence"),
        ("1", "6=1.25|118=2500000", "", "118", "amount in pence"),  # no commission of 2,475,000 is made up
        ("1", "6=1.25", "154=2500000", "78[1]/154", "amount in pence"),
        ("2", "6=125", "154=2500", "78[1]/154", "amount in thousands"),
        ("1", "6=125", "154=28125", "78[1]/154", "in pence"),  # with charges of 12.5 % not itemised
        ("2", "6=125", "154=22000", "78[1]/154", "in pence"),
        ("1", "6=12345", "154=24690", "78[1]/154", "10,000 units"),
        ("1", "6=500|381=10", "", "381", "amount in millions"),
        ("1", "6=1.25|381=25000000", "", "381", "quantity or the price in thousands"),
    ],
)
def test_a_change_of_unit_is_rejected_at_the_amount(
    side: str, of_block: str, of_fund: str, field: str, cause: str
):
    [problem] = problems("fix", allocation(of_block, of_fund, quantity="20000", side=side, currency="GBP"))
    assert problem.field == field
    assert cause in problem.text
    assert "数量×単価" in translate_problem(problem)


@pytest.mark.parametrize(
    ("quantity", "side", "of_block", "of_fund"),
    [
        ("1000", "1", "6=500|381=500001", "154=500001"),
        ("1000", "1", "6=500|381=1000000", "154=1000000"),
        ("1000", "1", "6=500|381=250000", "154=250000"),
        ("1", "1", "6=20", "12=1980|13=3|154=2000"),  # a minimum commission
        ("1", "2", "6=2000", "12=1980|13=3|154=20"),
        ("1", "2", "6=2000", "12=1800|13=3|154=20"),  # and its tax, which is not itemised
        ("1000", "1", "6=500", "153=50|154=50000"),
        ("1", "1", "6=0.01|381=1", "154=1"),  # rounded up
        ("1000000", "1", "6=98.5|423=1|381=985000", "742=2000|154=987000"),
    ],
)
def test_other_differences_are_left_to_the_matching(quantity: str, side: str, of_block: str, of_fund: str):
    assert problems("fix", allocation(of_block, of_fund, quantity=quantity, side=side)) == ()


@pytest.mark.parametrize("net", ["5000000", "50000", "2500", "-500000"])
def test_a_net_amount_with_a_wrong_sign_or_number_of_digits_is_rejected(net: str):
    [problem] = problems("fix", allocation("6=500", f"154={net}", quantity="1000"))
    assert (problem.field, problem.value) == ("78[1]/154", net)
    assert "give 500000 JPY" in problem.text


def test_files_and_iso_and_mt_messages_are_checked_alike():
    [in_row, _] = problems("investor", file(block("B-1").replace(",2845.5,", ",284550,")))
    assert (in_row.field, in_row.line) == ("約定代金", 2)
    in_iso = problems("iso", text_of(price="<Val><Amt Ccy='JPY'>50000</Amt></Val>").encode())
    assert {one.field for one in in_iso} == {"TradDtls/GrssTradAmt/Amt"}
    [in_mt] = problems("mt-broker", confirmation("C1", "F1").replace(b"JPY2845,5", b"JPY284550,"))
    assert all("about 100 times" in one.text for one in (in_row, in_iso[0], in_mt))


def test_canonical_json_is_checked_at_its_pointer():
    sent = encode_staff_messages(
        read("fix", allocation("6=500", "154=500000", quantity="1000")).submission.messages
    )
    staff = build_staff_client(INVESTOR, network())
    assert problems(staff, sent) == ()
    [problem] = problems(staff, sent.replace(b'"value":"500"', b'"value":"50000"'))
    assert (problem.field, problem.value) == ("/messages/1/funds/0/net/amount", "500000")
    in_pence = problems(staff, json.dumps(json.loads(sent)).replace("JPY", "GBX").encode())
    assert in_pence
    assert all("send GBP, with the price divided by 100" in one.text for one in in_pence)


@pytest.mark.parametrize(("multiplier", "net"), [("4", "2000000"), ("0.8", "400000")])
def test_an_amount_with_the_stated_multiplier_is_named(multiplier: str, net: str):
    """This is for mappings that ignore the multiplier's field."""
    messages = read("fix", allocation("6=500", f"154={net}", quantity="1000")).submission.messages
    [problem] = find_scale_problems(messages, {"231": Decimal(multiplier)})
    assert f"times {multiplier} (231)" in problem.text
    plain = read("fix", allocation("6=500", "154=500000", quantity="1000")).submission.messages
    assert list(find_scale_problems(plain, {"231": Decimal(multiplier)})) == []


@pytest.mark.parametrize(
    ("code", "currency"), [("GBX", "GBP"), ("GBp", "GBP"), ("ZAc", "ZAR"), ("ILA", "ILS")]
)
def test_a_minor_unit_is_for_prices_alone(code: str, currency: str):
    item = read("fix", allocation("6=125.5", "154=25100", quantity="20000", currency=code))
    fund = item.submission.messages[-1].funds[0]
    assert (fund.price.value, fund.price.currency) == (Decimal("1.255"), currency)
    assert (fund.net.amount, fund.net.currency) == (25100, currency)
    [problem] = problems("fix", allocation("6=125.5", "154=2510000", quantity="20000", currency=code))
    assert "amount in pence" in problem.text
    assert "not both" in problems("fix", allocation("6=99|423=1", currency=code))[0].text
    assert problems("iso", text_of().replace("JPY", code).encode())
    assert problems("mt-broker", confirmation("C1", "F1").replace(b"JPY", code.encode()))


def test_pence_are_never_capitalised_into_pounds():
    in_iso = text_of().replace("JPY", "GBP").replace("<Val><Amt Ccy='GBP'>", "<Val><Amt Ccy='GBp'>")
    in_mt = confirmation("C1", "F1").replace(b"JPY", b"GBP").replace(b"ACTU/GBP", b"ACTU/GBp")
    for sender, raw in (("iso", in_iso.encode()), ("mt-broker", in_mt)):
        first = problems(sender, raw)[0]
        assert "send GBP, with the price divided by 100" in first.text, sender
        assert "単価を100で割って" in translate_problem(first)


@pytest.mark.parametrize(
    ("of_block", "of_fund"),
    [
        ("167=TNOTE", "742=0"),
        ("460=6|381=985000", "154=985000"),
        ("461=DBFTFR", "154=985000"),
        ("223=2.5|118=985000", ""),
        ("541=20300101|381=985000", "742=0"),
        ("", "742=2000|154=987000"),
    ],
)
def test_a_price_without_a_type_is_a_percentage_on_evidence(of_block: str, of_fund: str):
    first = read("fix", allocation(f"6=98.5|{of_block}", of_fund)).submission.messages[0]
    assert first.block.price.value == Decimal("0.985")
    assert first.terms.bond is not None


def test_a_factor_needs_a_bond():
    [problem] = problems("fix", allocation("6=500|228=0.5"))
    assert (problem.field, "Derivatives" in problem.text) == ("228", True)


def test_derived_amounts_include_the_factor():
    item = read("fix", allocation("6=102|423=1|228=0.5|74=3", "12=0.001|13=2|742=1000", currency="USD"))
    fund = item.submission.messages[-1].funds[0]
    assert (fund.commission.amount, fund.net.amount - fund.consumption_tax.amount) == (510, 511510)
    assert item.submission.messages[0].block.price.decimals == 5


@pytest.mark.parametrize(
    ("mark", "of_fund"),
    [
        *((mark, "") for mark in ("167=CORP", "460=6", "461=DBFTFR", "223=2.5")),
        *((mark, "154=98500000") for mark in ("167=TNOTE", "460=6", "461=DBFTFR", "223=2.5")),
    ],
)
def test_a_bond_without_a_price_type_is_rejected(mark: str, of_fund: str):
    [problem] = problems("fix", allocation(f"{mark}|6=98.5", of_fund))
    assert problem.field == "423"
    assert "423=1" in problem.text
    assert "423=1" in translate_problem(problem)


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
        ("6=985|167=CORP|423=2", "bond_per_unit"),
        ("6=0.985|541=20300101|381=985000", "unclear"),
        ("6=500|541=20300101|381=500000000", "none"),
        ("6=99.9|167=CS|423=1", "unclear"),
    ],
)
def test_the_kind_of_security_stated_in_fix_is_recorded(fields: str, kind: str):
    assert read("fix", allocation(fields, "742=0")).echo[KIND] == kind


@pytest.mark.parametrize(
    ("is_face", "is_percent", "kind"),
    [(False, False, "units"), (True, True, "percent_of_face"), (False, True, "unclear")],
)
def test_the_kind_of_security_stated_in_mt_and_iso_is_recorded(*, is_face: bool, is_percent: bool, kind: str):
    mt, iso = confirmation("C1", "F1").decode(), text_of()
    if is_face:
        mt, iso = mt.replace("//UNIT/", "//FAMT/"), iso.replace("Unit>", "FaceAmt>")
    if is_percent:
        mt = re.sub(r":90B::DEAL//\S+", ":90A::DEAL//PRCT/284550,", mt)
        iso = iso.replace("<Val><Amt Ccy='JPY'>500</Amt>", "<Val><Rate>50000</Rate>")
    assert [read("mt-broker", mt.encode()).echo[KIND], read("iso", iso.encode()).echo[KIND]] == [kind, kind]


@pytest.mark.parametrize(
    ("of_block", "of_fund"),
    [
        ("167=TBILL|6=1.5", "154=996250"),  # discount rates
        ("167=TBILL|6=1", "154=997500"),
        ("167=TBILL|6=0.25|118=999375", ""),  # no commission is made up to fit
        ("167=TBILL|6=0.25|381=999375", ""),
        ("167=BOND|6=99", "12=0|13=3"),
        ("167=Govt Bond|6=99", ""),
        ("541=20300101|225=20200101|6=99.5", "12=0|13=3"),
        ("235=MATURITY|236=-0.1|6=99.5", ""),
        ("157=30|158=0.02|6=99.5", "12=0|13=3"),
        ("224=20270320|6=99.5", ""),
        ("423=3|6=99.5", "12=0|13=3"),
        ("423=3|6=995000", "154=995000"),
    ],
)
def test_a_price_of_unknown_unit_is_rejected_unless_an_amount_confirms_it(of_block: str, of_fund: str):
    [problem] = problems("fix", allocation(of_block, of_fund))
    assert problem.field == "423"
    assert "423=2" in problem.text
    assert "423=2" in translate_problem(problem)


@pytest.mark.parametrize(
    ("of_block", "of_fund"),
    [
        ("167=TBILL|6=0.99625", "12=100|13=3|742=50|154=996400"),
        ("167=TBILL|6=0.99625|118=996250", ""),
        ("167=PS|223=5.25|541=20300101|6=25", ""),
        ("167=Equity|236=0.02|6=500", ""),
        ("157=0|158=0.0|236=0|541=99991231|6=500", ""),
        ("541=20300101|6=500", "154=500550000"),
        ("423=3|6=500", "154=500550000"),
    ],
)
def test_a_price_passes_where_its_unit_is_beyond_doubt(of_block: str, of_fund: str):
    assert problems("fix", allocation(of_block, of_fund)) == ()


@pytest.mark.parametrize(
    ("attributes", "kind"),
    [
        ("<MtrtyDt>2030-01-01</MtrtyDt>", "bond_per_unit"),
        ("<ClssfctnTp><ClssfctnFinInstrm>DBFTFR</ClssfctnFinInstrm></ClssfctnTp>", "bond_per_unit"),
        (
            "<ClssfctnTp><ClssfctnFinInstrm>EPNUFR</ClssfctnFinInstrm></ClssfctnTp><IntrstRate>5</IntrstRate>",
            "units",
        ),
    ],
)
def test_an_iso_bond_in_units_needs_an_amount(attributes: str, kind: str):
    whole = text_of(rest=f"<FinInstrmAttrbts>{attributes}</FinInstrmAttrbts>")
    bare = re.sub(r"<(GrssTradAmt|SttlmAmt|OthrAmts)>.*?</\1>", "", whole)
    calculate = "<TradTxCond><Prtry><Id>ADPT</Id><Issr>YAKUJO</Issr></Prtry></TradTxCond>"
    bare = bare.replace("</DealPric>", f"</DealPric>{calculate}")
    assert [read("iso", text.encode()).echo[KIND] for text in (whole, bare)] == ["units", kind]


def test_an_mt_bond_in_units_needs_an_amount():
    whole = confirmation("C1", "F1").decode()
    whole = whole.replace(":16S:CONFDET", ":16R:FIA\r\n:98A::MATU//20300101\r\n:16S:FIA\r\n:16S:CONFDET")
    bare = re.sub(r":16R:AMT.*:16S:AMT\s+", "", whole, flags=re.DOTALL)
    assert [read("mt-broker", text.encode()).echo[KIND] for text in (whole, bare)] == [
        "units",
        "bond_per_unit",
    ]


@pytest.mark.parametrize(("price", "net"), [("5", "5000"), ("50100", "50100000")])
def test_an_accounts_price_in_another_unit_than_the_blocks_is_rejected(price: str, net: str):
    [problem] = problems("fix", allocation("6=500", f"153={price}|154={net}", quantity="1000"))
    assert problem.field == "78[1]/153"
    assert "same unit" in problem.text
    assert "同じ単位" in translate_problem(problem)


def test_a_net_amount_in_another_unit_than_the_gross_amount_names_the_unit():
    [problem] = problems("iso", text_of(net="<Amt Ccy='JPY'>3003</Amt>").encode())
    assert "about 100 times the net amount: is one of the two in pence" in problem.text


def reporting_broker() -> Client:
    return build_client(client("broker", reads={"8": "8"}), network(), "YKJOJPJT")


def execution_report(figures: str) -> bytes:
    text = (
        "35=8|49=CLIENT|56=YAKUJO|34=1|52=20261120-07:00:00|37=O|17=E|150=F|39=2|453=1|448=ASMGJPJT|447=B|452=9"
        f"|48=JP3633400001|22=4|54=1|151=0|14=10000|6=500|15=JPY|75=20261120|64=20261125|{figures}"
    )
    return fix(*(tuple(part.split("=")) for part in text.split("|")))


@pytest.mark.parametrize(
    ("figures", "gross"),
    [
        ("32=100|31=501|381=50100", None),
        ("32=4000|31=501|381=2004000", None),
        ("425=100|426=500|381=5000000", None),
        ("32=100|31=501|381=5000000", 5000000),
        ("32=9999|31=500|381=5000001", 5000001),
        ("32=10000|31=500.0001|381=5000001", 5000001),
    ],
)
def test_an_execution_reports_381_counts_only_where_it_is_the_blocks(figures: str, gross: int | None):
    [notice] = read(reporting_broker(), execution_report(figures)).submission.messages
    assert (notice.block.gross and notice.block.gross.amount) == gross


def test_an_execution_report_in_pence_is_still_rejected():
    [problem] = problems(reporting_broker(), execution_report("32=300|31=500|381=50000"))
    assert "about 100 times" in problem.text
