"""A copy keeps its sender's content, and sound variants of standard messages are accepted."""

import re
from dataclasses import replace
from decimal import Decimal

import pytest
from instruction_samples import assert_valid, instruction
from scenes.messages.client_reading import read
from scenes.messages.mapping_scene import TESTS
from scenes.messages.messages import fix as build_fix
from scenes.messages.mt_network_rules import find_violations
from scenes.messages.one_fund_trade import allocation
from scenes.nodes.network_setup import BROKER, client, network
from scenes.settlement.detail_markets import market
from stated_messages import MT515, fix

from canonical.capacities import narrow_to_fund
from canonical.identifiers import FundAccount
from canonical.message import CapacityShare, Role
from canonical.release.parties import check_annotations
from canonical.settlement.annotations import StatedAnnotation, read_annotations
from canonical.settlement.instruction import Movement
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.terms.code_lookup import MasterDataIndex

CONFIRMATION = MT515.replace("FUND-0071", "F1")


def build(name, **changes):
    return Client(client(name, **changes), network(), "YKJOJPJT")


def confirm(*changes):
    text = CONFIRMATION
    for old, new in zip(changes[::2], changes[1::2], strict=True):
        assert old in text
        text = text.replace(old, new)
    return read("mt-broker", text.encode())


def copy(message, name, **changes):
    return [raw.decode().replace("\x01", "|") for raw in build(name, **changes).copy(message)]


def copy_in_iso(message):
    copies = copy(message, "iso", copies={"confirmation": "setr.027"})
    for one in copies:
        assert_valid(one.encode(), "iso")
    return [re.sub(r"\s", "", one) for one in copies]


@pytest.mark.parametrize(
    ("stated", "in_fix"), [("//PRIN", "P"), ("//CPRN", "P"), ("//AGEN", "A"), ("/OWNX/PRIN", "A")]
)
def test_the_capacity_of_an_mt515_reaches_each_standard(stated, in_fix):
    [message] = confirm("TRCA//AGEN", f"TRCA{stated}").submission.messages
    assert message.terms.order_format is None, "it must not select another tariff"
    assert f"|862=1|528={in_fix}|863=20000|" in copy(message, "fix")[0]
    [in_mt] = copy(message, "mt")
    assert find_violations(in_mt) == []
    assert (":95P::SELL//BRKAJPJT\r\n:22F::TRCA//PRIN" in in_mt) is (in_fix == "P")
    assert ("<TradgPtyCpcty><Cd>PRIN</Cd></TradgPtyCpcty></Sellr>" in copy_in_iso(message)[-1]) is (
        in_fix == "P"
    )


def test_a_mixed_capacity_is_copied_and_holds_no_instruction():
    [message] = confirm("TRCA//AGEN", "TRCA//PRAG").submission.messages
    [in_mt] = copy(message, "mt")
    assert ":95P::SELL//BRKAJPJT\r\n:22F::TRCA//PRAG" in in_mt
    assert "YKJO/" not in in_mt
    assert "<TradgPtyCpcty><Cd>PRAG</Cd></TradgPtyCpcty></Sellr>" in copy_in_iso(message)[-1]
    stated = [StatedAnnotation(Role.BROKER, one) for one in read_annotations(message)]
    for role in Role:
        assert list(check_annotations(replace(instruction(Movement.RECEIVE), role=role), stated)) == []


def test_the_clients_capacity_is_not_the_brokers():
    [message] = confirm("BUYR//ASMGJPJT", "BUYR//ASMGJPJT\r\n:22F::TRCA//PRIN").submission.messages
    assert message.capacities is None


@pytest.mark.parametrize("code", "GIPRW")
def test_the_capacity_of_an_ak_is_copied(code):
    [message] = confirm().submission.messages
    text = copy(message, "fix")[0].replace("528=A", f"528={code}")
    fields = [
        one.split("=", 1) for one in text.split("|") if one and one.split("=")[0] not in ("8", "9", "10")
    ]
    [again] = read("broker", build_fix(*map(tuple, fields))).submission.messages
    assert f"|862=1|528={code}|863=20000|" in copy(again, "fix")[0]


def test_each_fund_keeps_its_own_capacity_and_quantity():
    [message] = confirm().submission.messages
    [first] = message.funds
    second = first.model_copy(update={"account": FundAccount(code="F2"), "quantity": Decimal(100)})
    shares = (
        CapacityShare(capacity="agency", quantity=Decimal(20000)),
        CapacityShare(capacity="riskless_principal", quantity=Decimal(100)),
    )
    mixed = message.model_copy(update={"funds": (first, second), "capacities": shares})
    assert [re.search(r"862=.*863=\d+", one)[0] for one in copy(mixed, "fix")] == [
        "862=1|528=A|863=20000",
        "862=1|528=R|863=100",
    ]
    whole = mixed.model_copy(update={"capacities": (replace(shares[1], quantity=Decimal(20100)),)})
    assert (
        narrow_to_fund(whole, second, "C/2").capacities
        == narrow_to_fund(mixed, second, "C/2").capacities
        == shares[1:]
    )


def test_the_capacity_of_a_setr_027_is_read():
    [message] = confirm("TRCA//AGEN", "TRCA//PRIN").submission.messages
    text = copy(message, "iso", copies={"confirmation": "setr.027"})[-1].replace(">PRIN<", ">RISP<")
    text = re.sub(
        r"<NbCnt>.*</NbCnt>", "", text[text.index("<Document") : text.index("</Document>") + 11], flags=re.S
    )
    broker = build("iso", institution=BROKER, reads={"setr.027.001.05": "setr.027.broker.fund"})
    [again] = read(broker, text.encode()).submission.messages
    assert "|528=R|" in copy(again, "fix")[0]


def test_an_account_with_a_chain_says_that_it_has_full_details():
    with_chain = fix("30 SUBCHKHH", "28 GLOBGB2L A1")
    copies = {"investor_calculation": "J"}
    assert "|780=2|172=0|85=1|" in copy(with_chain, "broker", copies=copies)[0]
    assert "|780=" not in copy(fix(), "broker", copies=copies)[0]


@pytest.mark.parametrize("parties", [(), ("30 SUBCHKHH", "28 GLOBGB2L A1")])
def test_phone_for_instructions_is_copied_as_stated(parties):
    message = fix(*parties, more="780=4")
    [text] = copy(message, "broker", copies={"investor_calculation": "J"})
    assert re.findall(r"\|(?:780|172)=\d", text) == ["|780=4"]


@pytest.mark.parametrize(("qualifier", "element"), [("TRAX", "TxTax"), ("LOCL", "LclTax")])
def test_a_tax_stays_a_tax_without_a_consumption_tax_of_zero(qualifier, element):
    [message] = confirm("COAX", qualifier).submission.messages
    assert re.findall(r"\|139=(\d+)", copy(message, "fix")[0]) == ["2"]
    assert re.findall(r"19A::(COAX|TRAX|LOCL)", copy(message, "mt")[0]) == [qualifier]
    assert re.findall(r"<(\w+Tax)>", copy_in_iso(message)[-1]) == [element]


def without_party(text, qualifier):
    shorter = re.sub(rf":16R:CONFPRTY\s+:95P::{qualifier}//\w+\s+(:22F.*\s+)?:16S:CONFPRTY\s+", "", text)
    assert shorter != text
    return shorter


def test_the_header_names_the_client_if_only_the_broker_is_named():
    alone = without_party(CONFIRMATION, "BUYR")
    assert read("mt-broker", alone.encode()).submission.messages == confirm().submission.messages
    reversed_side = alone.replace("SELL//BRKAJPJT\r\n:22F", "SELL//ASMGJPJT\r\n:22F")
    assert not isinstance(read("mt-broker", reversed_side.encode()), ParsedSubmission)


@pytest.mark.parametrize(
    ("factor", "amortised", "fault"),
    [
        ("0,5", "10000", None),
        ("0,5", "12000", "is 10000"),
        (None, "10000", "the factor"),
        ("1,", "10000", "is 20000"),
    ],
)
def test_face_amount_and_amortised_value_must_fit_the_factor(factor, amortised, fault):
    attributes = f":16R:FIA\r\n:92A::CUFC//{factor}\r\n:16S:FIA\r\n" if factor else ""
    gross = 10_000 if factor == "0,5" else 20_000
    found = confirm(
        *("90B::DEAL//ACTU/JPY2845,5", "90A::DEAL//PRCT/100,", ":70E::TPRO", f"{attributes}:70E::TPRO"),
        *("UNIT/20000,", f"FAMT/20000,\r\n:36B::CONF//AMOR/{amortised},"),
        *("JPY56910000,", f"JPY{gross},", "JPY56941300,", f"JPY{gross + 31_300},"),
    )
    if fault:
        assert not isinstance(found, ParsedSubmission)
        assert fault in str(found)
    else:
        [message] = found.submission.messages
        assert (message.funds[0].quantity, message.terms.bond.factor) == (20_000, Decimal("0.5"))


@pytest.mark.parametrize(("needs", "expected"), [(("transaction_type",), "trade"), (("venue",), None)])
def test_a_fix_purchase_is_a_trade_where_the_market_asks(needs, expected):
    directory = MasterDataIndex(network().model_copy(update={"markets": (market(*needs),)}))
    [item] = MessageParser(directory).items(build("fix"), "a" * 64, allocation("6=2", "154=2000000"))
    assert {one.terms.transaction_type for one in item.submission.messages} == {expected}


def read_golden(sender, name, edit):
    """Read a golden MT514 or MT513 after an edit."""
    text = edit((TESTS / f"golden/mapping/read/mt/{name}/message.fin").read_text())
    parser = MessageParser(MasterDataIndex(network()))
    own = build(sender)
    parts = tuple(own.decode(text.encode()))
    return list(parser.read(own, own.mapping_name(parts[0].message), parts, "a" * 64, None))


GOLDEN = [("mt-broker", "MT513/notice", "SELL//BRKAJPJT"), ("mt", "MT514/two-funds", "BUYR//ASMGJPJT")]


@pytest.mark.parametrize(("sender", "name", "own"), GOLDEN)
def test_a_notice_or_an_allocation_may_name_only_its_sender(sender, name, own):
    party = f":16R:CONFPRTY\n:95P::{own}\n:16S:CONFPRTY\n:36B:"
    [found] = read_golden(sender, name, lambda text: text.replace(":36B:", party))
    [plain] = read_golden(sender, name, str)
    assert found.submission.messages == plain.submission.messages


@pytest.mark.parametrize(("sender", "name"), [one[:2] for one in GOLDEN])
@pytest.mark.parametrize(("share", "is_accepted"), [(2, True), (4, False)])
def test_a_notice_or_an_allocation_may_state_its_amortised_value(sender, name, share, is_accepted):
    def as_bond(text):
        text = text.replace("90B::DEAL//ACTU/JPY2845,5", "90A::DEAL//PRCT/99,5")
        text = text.replace("JP3633400001", "JP3633400001\n:16R:FIA\n:92A::CUFC//0,5\n:16S:FIA")
        pair = r"(:36B::\w+//)UNIT/(\d+),"
        return re.sub(pair, lambda x: f"{x[1]}FAMT/{x[2]},\n{x[1]}AMOR/{int(x[2]) // share},", text)

    found = read_golden(sender, name, as_bond)
    assert isinstance(found[0], ParsedSubmission) is is_accepted
    assert ("times the factor" in str(found)) is not is_accepted
