"""An instruction leaves exactly if its depository would accept it, as the independent market rules judge."""

import re
from dataclasses import replace
from decimal import Decimal

import pytest
from instruction_samples import instruction
from scenes.market_practice.instruction_rules import check_instruction
from scenes.nodes.network_setup import network
from scenes.settlement.custodians import custodian_settings

from canonical.amounts import Charge, Money
from canonical.release.finding import Supplier
from canonical.settlement.instruction import Movement
from canonical.settlement.next_step import build_cancellation
from canonical.settlement.participants import build_side
from canonical.settlement.would_fail import lacking
from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.client import Client
from node.pipeline.settlement.checks.profile_needs import check_needs
from node.pipeline.settlement.records.holds import get_need
from node.pipeline.settlement.status.fund_status import describe_finding

BANK = {"agent": "AGNTGB2L", "account": "B-778"}
CHAIN = BANK | {"custodian": "GLOBGB2L", "custodian_account": "OMNI"}
NUMBERED = ("CRSTGB22", "DTCYUS33", "FRNYUS33", "MGTCBEBE", "CEDELULL", "CDSLCATT", "VPSNNOKK")
CURRENCIES = {"US": "USD", "GB": "GBP", "HK": "HKD"}


def build_custodian(standard="mt", *profiles) -> Client:
    stated = custodian_settings(standard, {}).model_dump(exclude_unset=True)
    return Client(ClientSettings.model_validate(stated | {"profiles": profiles}), network(), "YKJOJPJT")


def build_sale(place, side, venue="XLON"):
    sale, currency = instruction(Movement.DELIVER), CURRENCIES.get(place[4:6], "EUR")
    side = {name: sale.counterparty.bic if value == "FIRM" else value for name, value in side.items()}
    nothing = Charge(amount=Decimal(0), currency=currency)
    return replace(
        sale,
        place=place,
        other=build_side(side),
        terms=replace(sale.terms, venue=venue),
        net=Money(amount=Decimal(1000), currency=currency),
        price=None,
        gross=None,
        commission=nothing,
        consumption_tax=nothing,
        fees=(),
    )


def list_needs(sale, custodian) -> list[str]:
    return [get_need(one) for one in check_needs(sale, [custodian])]


def write(sale, custodian) -> str:
    return ";".join(custodian.instruct(sale, ())[0].decode().split())


@pytest.mark.parametrize("standard", ["mt", "iso"])
@pytest.mark.parametrize(
    ("place", "side", "needs"),
    [
        ("CRSTGB22", BANK | {"participant": "686"}, []),
        ("CRSTGB22XXX", {"participant": "CRST/BA01F"}, []),
        ("CRSTGB22", BANK, ["participant"]),
        ("CRSTGB22", BANK | {"agent_account": "686"}, ["participant"]),
        ("CRSTGB22", BANK | {"participant": "AGNTGB2L"}, ["participant"]),
        ("CRSTGB22", {"participant": "CEDE/13463"}, ["participant"]),
        ("DTCYUS33", CHAIN | {"participant": "901"}, []),
        ("DTCYUS33", BANK, ["participant"]),
        ("FRNYUS33", BANK | {"participant": "21000021"}, []),
        ("FRNYUS33", BANK, ["participant"]),
        ("MGTCBEBEECL", BANK | {"participant": "92835"}, []),
        ("MGTCBEBE", CHAIN | {"participant": "ECLR/92835"}, []),
        ("MGTCBEBE", BANK | {"agent_account": "92835"}, []),
        ("MGTCBEBE", {"participant": "92835"}, []),
        ("MGTCBEBE", {"agent": "FIRM", "account": "92835"}, []),
        ("MGTCBEBE", {"agent": "FIRM", "account": "B-778", "participant": "92835"}, []),
        ("MGTCBEBE", {"agent": "FIRM", "account": "B-778"}, ["participant"]),
        ("MGTCBEBE", BANK, ["participant"]),
        ("MGTCBEBE", BANK | {"participant": "CEDE/13463"}, ["participant"]),
        ("CEDELULL", BANK | {"participant": "13463"}, []),
        ("CEDELULL", BANK, ["participant"]),
        ("CDSLCATT", {"participant": "AGNA"}, []),
        ("CDSLCATT", BANK, []),
        ("VPSNNOKK", {"participant": "05005"}, []),
        ("XHKCHKH1", BANK | {"participant": "B01451"}, []),
        ("XHKCHKH1", {"agent": "AGNTGB2L"}, ["account"]),
        ("CAETAU21", {"agent": "AGNTGB2L"}, []),
        ("DAKVDEFF", BANK | {"participant": "4003"}, []),
        ("SICVFRPP", {"agent": "AGNTGB2L"}, []),
        ("JJSDJPJT", BANK, []),
    ],
)
def test_an_instruction_is_held_exactly_if_the_depository_rejects_it(standard, place, side, needs):
    sale, custodian = build_sale(place, side), build_custodian(standard)
    assert lacking(sale) == ()
    assert list_needs(sale, custodian) == needs
    [raw] = custodian.instruct(sale, ())
    if standard == "mt":
        assert bool(rejections := check_instruction(raw)) == bool(needs), rejections
    elif not needs and place[:8] in NUMBERED and "participant" in side:
        assert side["participant"].rpartition("/")[2].encode() + b"</Id>" in raw
    assert custodian.instruct(build_cancellation(sale))


@pytest.mark.parametrize(
    ("place", "venue", "written"),
    [
        ("CRSTGB22", "XLON", [":94B::TRAD//EXCH/XLON"]),
        ("CRSTGB22", "XOFF", [":94B::TRAD//EXCH/XOFF"]),
        ("DTCYUS33", "XOFF", [":94B::TRAD//OTCO"]),
        ("DTCYUS33", None, []),
    ],
)
def test_only_crest_needs_a_mic_as_the_place_of_trade(place, venue, written):
    sale, custodian = build_sale(place, {"participant": "686"}, venue), build_custodian()
    assert list_needs(sale, custodian) == []
    assert re.findall(r":94B:[^;]+", write(sale, custodian)) == written


def test_each_need_names_its_supplier_and_is_waived_alone():
    sale = build_sale("CRSTGB22", BANK, None)
    number, venue = check_needs(sale, [build_custodian()])
    assert (number.supplier, venue.supplier) == (Supplier.BROKER, Supplier.BOTH)
    (reason, _), (remedy, _) = describe_finding(number)
    assert "participant number of the broker's agent" in reason
    assert remedy.startswith("Have the broker add it")
    for kept in (["venue"], ["participant"], []):
        assert list_needs(sale, build_custodian("mt", {"places": ["CRSTGB22"], "needs": kept})) == kept
    assert "94B" not in write(sale, build_custodian("mt", {"needs": []}))


@pytest.mark.parametrize("side", [BANK, CHAIN])
@pytest.mark.parametrize(
    ("place", "settings", "written"),
    [
        ("MGTCBEBE", {}, ":95P::REAG//AGNTGB2L;:97A::SAFE//92835;"),
        ("MGTCBEBE", {"participant_form": "number"}, ":95R::REAG/ECLR/92835;:16S"),
        ("DTCYUS33", {"participant_form": "bic", "needs": []}, ":95P::REAG//AGNTGB2L;:16S"),
        ("CAETAU21", {"participant_form": "number", "participant_scheme": "XASX"}, ":95R::REAG/XASX/92835;"),
    ],
)
def test_a_custodian_chooses_the_form_of_the_agent(side, place, settings, written):
    custodian = build_custodian("mt", {"places": [place], **settings})
    text = write(build_sale(place, side | {"participant": "92835"}), custodian)
    assert written in text
    assert re.search(r"BUYR//\w+;:97A::SAFE//B-778", text)
