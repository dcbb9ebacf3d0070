"""An instruction is valid in the standard that the custodian reads, and says all of the trade."""

from dataclasses import replace
from decimal import Decimal
from itertools import product

import pytest
from instruction_samples import assert_valid, instruction
from lxml import etree
from scenes.nodes.network_setup import INVESTOR, network
from scenes.settlement.custodians import custodian_of, custodian_settings

from canonical.amounts import Charge, Price
from canonical.identifiers import Party
from canonical.settlement.instruction import Function, Movement, QuantityType
from canonical.settlement.next_step import Instructed, Standing, build_cancellation, next_instruction
from node.pipeline.clients.client import Client


def test_a_firm_with_another_bic_is_not_instructed_anew():
    told = instruction(Movement.RECEIVE)
    due = replace(told, owner=Party(lei=INVESTOR, bic="NEWNJPJT"), reference="0" * 16)
    assert next_instruction(due, [Instructed(told, Standing.INSTRUCTED)]) is None


@pytest.mark.parametrize("standard", ["mt", "iso"])
@pytest.mark.parametrize("movement", Movement)
def test_an_instruction_and_its_cancellation_are_valid(standard: str, movement: Movement):
    custodian = custodian_of(standard, {})
    for told in (instruction(movement), build_cancellation(instruction(movement))):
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


def test_an_instruction_that_no_mapping_writes_is_not_lost_in_silence():
    """The node keeps an instruction that it cannot write, and alerts its operator."""
    settings = custodian_settings("mt", {}).model_copy(update={"instructions": ("MT541",)})
    custodian = Client(settings, network(), "YKJOJPJT")
    assert len(custodian.instruct(instruction(Movement.RECEIVE))) == 1
    with pytest.raises(ValueError, match="no mapping instructs to deliver: `instructions` has MT541"):
        custodian.instruct(instruction(Movement.DELIVER))
