"""An instruction is valid in the standard that the custodian reads, and says all of the trade."""

import os
from dataclasses import replace
from datetime import date
from decimal import Decimal
from itertools import product
from pathlib import Path

import pytest
from custodians import custodian_of, custodian_settings
from lxml import etree
from network_setup import BROKER, INVESTOR, network

from canonical.amounts import Charge, Money, Price
from canonical.identifiers import FundAccount, Instrument, Party
from canonical.message import Role
from canonical.settlement.identifiers import instruction_reference, unique_trade_identifier
from canonical.settlement.instruction import Function, Movement, QuantityType, SettlementInstruction
from canonical.settlement.next_step import Instructed, Standing, next_instruction, taking_back
from canonical.trade import SettlementSide, Side, Terms
from node.pipeline.clients.client import Client

SCHEMAS = Path(os.environ.get("YAKUJO_SHARED", "/nowhere")) / "xsd"


def instruction(movement: Movement) -> SettlementInstruction:
    """An asset manager's purchase or sale of 500 shares on T2S."""
    account = FundAccount(code="F1")
    uti = unique_trade_identifier("00", BROKER, "e6146e666bb7cdf3", account)

    def euro(amount: str) -> Charge:
        return Charge(amount=Decimal(amount), currency="EUR")

    return SettlementInstruction(
        function=Function.NEW,
        reference=instruction_reference(uti, INVESTOR, 1),
        uti=uti,
        common="C2026121800099",
        role=Role.INVESTOR,
        movement=movement,
        owner=Party(lei=INVESTOR, bic="ASMGJPJT"),
        counterparty=Party(lei=BROKER, bic="BRKAJPJT"),
        terms=Terms(
            side=Side.BUY if movement is Movement.RECEIVE else Side.SELL,
            instrument=Instrument(isin="DE0007236101"),
            trade_date=date(2026, 12, 18),
            settlement_date=date(2026, 12, 22),
            venue="XETR",
        ),
        account=account,
        quantity=Decimal(500),
        price=Price(value=Decimal("231.15"), currency="EUR"),
        gross=euro("115575"),
        commission=euro("57.79"),
        consumption_tax=euro("0"),
        net=Money(amount=Decimal("115517.21"), currency="EUR"),
        place="DAKVDEFF",
        own=SettlementSide(
            agent="CUSTDEFF",
            account="DE7788990",
            account_name="ファンド One",
            cash_agent="BANKDEFF",
            cash_account="DE-1",
        ),
        other=SettlementSide(agent="AGNTDEFF", account="DE1"),
    )


def test_a_firm_with_another_bic_is_not_instructed_anew():
    told = instruction(Movement.RECEIVE)
    due = replace(told, owner=Party(lei=INVESTOR, bic="NEWNJPJT"), reference="0" * 16)
    assert next_instruction(due, [Instructed(told, Standing.INSTRUCTED)]) is None


@pytest.mark.parametrize("standard", ["mt", "iso"])
@pytest.mark.parametrize("movement", Movement)
def test_it_is_valid_and_so_is_what_takes_it_back(standard: str, movement: Movement):
    custodian = custodian_of(standard, {})
    for told in (instruction(movement), taking_back(instruction(movement))):
        [raw] = custodian.instruct(told)
        [read] = custodian.decode(raw)
        assert read.problems == ()
        assert read.objections == ()
        text = raw.decode()
        assert told.reference in text
        assert "CUSTDEFF" in text
        if told.function is Function.CANCEL:
            assert told.cancels is not None
            assert told.cancels in text
        assert_valid(raw, standard)


@pytest.mark.parametrize(
    ("standard", "share", "bond"),
    [
        ("mt", ("//ACTU/EUR0,985", "SETT//UNIT/500,"), ("90A::DEAL//PRCT/98,5", "SETT//FAMT/500,")),
        ("iso", (">0.985</Amt>", "<Unit>500</Unit>"), ("<Rate>98.5</Rate>", "<FaceAmt>500</FaceAmt>")),
    ],
)
def test_a_bond_is_instructed_by_its_face_amount(
    standard: str, share: tuple[str, ...], bond: tuple[str, ...]
):
    """A custodian rejects a number of units of it. Accrued interest says nothing of the kind."""
    custodian = custodian_of(standard, {})
    price = Price(value=Decimal("0.985"), currency="EUR")
    kinds = ((QuantityType.UNITS, share), (QuantityType.FACE_AMOUNT, bond))
    for (kind, expected), accrued in product(kinds, (None, Decimal(0), Decimal("1.2"))):
        charge = Charge(amount=accrued, currency="EUR") if accrued is not None else None
        told = replace(instruction(Movement.RECEIVE), price=price, accrued=charge, quantity_type=kind)
        [raw] = custodian.instruct(told)
        [read] = custodian.decode(raw)
        assert read.problems == read.objections == ()
        assert all(part in raw.decode() for part in expected), raw.decode()
        assert_valid(raw, standard)


@pytest.mark.parametrize(("movement", "flow"), [(Movement.RECEIVE, "CRDT"), (Movement.DELIVER, "DBIT")])
def test_a_negative_net_amount_is_paid_the_other_way(movement: Movement, flow: str):
    """The charges of a small sale exceed its proceeds: the seller pays."""
    told = instruction(movement)
    told = replace(told, gross=None, net=replace(told.net, amount=Decimal(-5)))
    [raw] = custodian_of("iso", {}).instruct(told)
    amount = next(etree.fromstring(raw).iter("{*}SttlmAmt"))
    assert (Decimal(amount.findtext("{*}Amt")), amount.findtext("{*}CdtDbtInd")) == (5, flow)


def assert_valid(raw: bytes, standard: str) -> None:
    """By the standard's schema, where that is there."""
    if SCHEMAS.is_dir() and standard == "iso":
        document = next(etree.fromstring(raw).iter("{*}Document"))
        name = document.nsmap[None].rpartition(":")[2]
        etree.XMLSchema(etree.parse(SCHEMAS / f"{name}.xsd")).assertValid(document)


def test_an_instruction_that_no_mapping_writes_is_not_lost_in_silence():
    """The node keeps what cannot be written, and its operator hears of it."""
    settings = custodian_settings("mt", {}).model_copy(update={"instructions": ("MT541",)})
    custodian = Client(settings, network(), "YKJOJPJT")
    assert len(custodian.instruct(instruction(Movement.RECEIVE))) == 1
    with pytest.raises(ValueError, match="no mapping instructs to deliver: `instructions` has MT541"):
        custodian.instruct(instruction(Movement.DELIVER))
