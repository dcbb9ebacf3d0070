"""No stated settlement party or condition is left unread, and instructions go to the firm's custodian."""

from dataclasses import replace
from decimal import Decimal
from functools import wraps
from pathlib import Path

import pytest
import stated_messages
from annotated_messages import with_annotations
from instruction_samples import assert_valid, instruction
from scenes.messages.client_reading import read
from scenes.messages.iso_trade import text_of
from scenes.messages.one_fund_trade import allocation
from scenes.nodes.network_setup import client, network
from scenes.settlement.custodians import custodian_of, custodian_settings
from stated_messages import MT515, with_own_mapping

from canonical.amounts import Price
from canonical.identifiers import FundAccount
from canonical.message import MESSAGE, Message, Role
from canonical.release.parties import Recipient, check_annotations, check_receiver
from canonical.settlement.annotations import (
    Annotation,
    AnnotationKind,
    annotate,
    find_annotations,
    list_parts,
    with_custodians,
)
from canonical.settlement.disputes import find_disputes
from canonical.settlement.instruction import CounterpartyClaim, Movement, QuantityType
from canonical.trade import Settlement, SettlementSide
from node.pipeline.clients.client import Client
from node.pipeline.writers.read_back import ReadBackError

F1 = FundAccount(code="F1")


def as_before_matching6(write):
    """Chains and conditions hold an instruction only as annotations. See also test_carried_chains.py."""
    return wraps(write)(lambda *parties, **more: with_annotations(write(*parties, **more)))


fix, iso, mt = map(as_before_matching6, (stated_messages.fix, stated_messages.iso, stated_messages.mt))


def details(message: Message) -> Settlement:
    return with_custodians(list_parts(message)[0].settlement or Settlement(), message, F1)


def holds(message: Message) -> tuple[str, ...]:
    """Return why the author's instruction is held, and why its counterparty's."""
    assert MESSAGE.validate_json(message.model_dump_json()) == message
    side, sample = getattr(details(message), message.author.value), instruction(Movement.RECEIVE)
    other = next(one for one in Role if one is not message.author)
    both = replace(sample, role=message.author, own=side), replace(sample, role=other, other=side)
    stated = find_annotations((), (message,), F1)
    return tuple(" ".join(sorted({each.code for each in check_annotations(one, stated)})) for one in both)


@pytest.mark.parametrize(
    ("write", "parties", "of_counterparty"),
    [
        (fix, ("28 CUSTJPJT A1",), ""),
        (fix, ("30 CUSTJPJT", "28 CUSTJPJTXXX A1"), ""),
        (fix, ("30 CUSTJPJT", "27 ASMGJPJT A1"), ""),
        (fix, ("30 SUBCDEFF OMNI", "28 CUSTJPJT A1"), "chain"),
        (fix, ("30 SUBCDEFF", "29 INTMGB2L", "28 CUSTJPJT OMNI", "27 ASMGJPJT A1"), "chain"),
        (mt, ("SELL BRKAJPJTXXX A1", "DEAG CUSTJPJT"), ""),
        (mt, ("SELL BRKAJPJT A1", "DEAG CUSTJPJT CSD7"), "chain"),
        (mt, ("SELL BRKAJPJT A1", "DECU CUSTJPJT OMNI", "DEAG SUBCDEFF CSD7"), "chain"),
        (iso, ("CUSTJPJT", "ASMGJPJT A1"), ""),
        (iso, ("SUBCDEFF", "CUSTJPJT OMNI", "ASMGJPJT A1"), "chain"),
    ],
)
def test_a_chain_gives_the_custodian_and_the_owners_account(write, parties, of_counterparty):
    message = write(*parties)
    assert getattr(details(message), message.author.value) == SettlementSide(agent="CUSTJPJT", account="A1")
    assert holds(message) == ("", of_counterparty)


def test_details_from_the_investor_are_read_like_those_from_the_institution():
    parties = "10 JJSDJPJT", "28 CUSTJPJT A1"
    assert fix(*parties, source=3) == fix(*parties)


@pytest.mark.parametrize("is_debtor", [True, False])
def test_the_firms_own_cash_account_is_read(*, is_debtor: bool):
    cash = "<CshAcct><IBAN>DE89370400440532013000</IBAN></CshAcct>"
    chain = "<RcvgSttlmPties><Pty1><Id><AnyBIC>CUSTJPJT</AnyBIC></Id></Pty1></RcvgSttlmPties>"
    debtor = f"<CshPties><Dbtr><Id><AnyBIC>ASMGJPJT</AnyBIC></Id>{cash}</Dbtr></CshPties>"
    beside_fund = text_of(settlement=chain).replace("</Invstr>", f"{cash}</Invstr>")
    text = text_of(settlement=chain + debtor) if is_debtor else beside_fund
    message = read("iso", text.encode()).submission.messages[-1]
    assert details(message).investor.cash_account == "DE89370400440532013000"
    assert holds(message) == ("", "")


@pytest.mark.parametrize(("claimed", "disputes"), [("00000901", 0), ("DTCYID/901", 0), ("9010", 1)])
def test_leading_zeros_of_a_dtc_number_are_no_dispute(claimed: str, disputes: int):
    claim, own = (
        CounterpartyClaim(side=SettlementSide(participant=claimed)),
        SettlementSide(participant="0901"),
    )
    due = replace(instruction(Movement.RECEIVE), place="DTCYUS33", own=own, claim=claim)
    assert len(find_disputes(due)) == disputes


@pytest.mark.parametrize(
    ("account", "kind", "hold"),
    [("A1", 10, ""), ("A2", 10, "unread_party"), ("C2", 15, "unread_party"), ("Ann Lee", 9, "")],
)
def test_another_account_under_a_nested_custodian_holds(account: str, kind: int, hold: str):
    nested = f"539=1|524=CUSTJPJT|525=B|538=28|804=1|545={account}|805={kind}"
    assert holds(fix("28 CUSTJPJT A1", more=nested)) == (hold, hold)


@pytest.mark.parametrize(("party", "account"), [("SELL//BRKAJPJT", "C7"), ("BUYR//ASMGJPJT", None)])
def test_a_cash_account_under_the_senders_confirmation_party_is_read(party: str, account: str | None):
    text = MT515.replace("FUND-0071", "F1").replace(party, f"{party}\r\n:97A::CASH//C7", 1)
    assert details(read("mt-broker", text.encode()).submission.messages[-1]).broker.cash_account == account


def test_an_omnibus_account_is_never_the_owners():
    assert holds(mt("SELL BRKAJPJT", "DECU CUSTJPJT OMNI", "DEAG SUBCDEFF CSD7")) == ("no_ssi", "chain")


def test_a_party_of_unknown_position_holds_both_instructions():
    for message in (
        mt("SELL AFFLGB2L A1", "DEAG AGNTDEFF"),
        iso("SUBCDEFF", "CUSTJPJT OMNI"),
        fix("28 CUSTJPJT A1", "28 OTHRJPJT"),
        fix("28 CUSTJPJT A1", "32 OTHRJPJT"),
        fix("28 CUSTJPJT A1", more="539=1|524=OTHRJPJT|525=B|538=28"),
        fix("28 CUSTJPJT A1", more="539=1|524=DTC|525=C|538=10"),
    ):
        assert holds(message) == ("unread_party", "unread_party")
    assert holds(fix("28 CUSTJPJT A1", more="539=1|524=DAKVDEFFXXX|525=B|538=10")) == ("", "")


@pytest.mark.parametrize(
    ("write", "field", "text", "default", "is_own"),
    [
        (mt, "trade", "SETG//NOGE", "SETG//GENS", True),
        (mt, "trade", "TTCO//SPEX", "TTCO//CDIV", False),
        (mt, "settlement", "SETR//PLAC", "SETR//TRAD", False),
        (mt, "settlement", "SETR//TRAD STCO//PART STCO//PHYS", "SETR//TRAD STCO//PART", False),
        (mt, "settlement", "SETR//TRAD STAM/CRST/GBSX", "SETR//TRAD BENE//YBEN", False),
        (iso, "parameters", "<HldInd>1</HldInd>", "<HldInd>false</HldInd>", True),
        (iso, "parameters", "<PrtlSttlmInd>false</PrtlSttlmInd>", "<PrtlSttlmInd>true</PrtlSttlmInd>", False),
        (fix, "more", "780=4", "780=0", False),
    ],
)
def test_a_condition_holds_and_its_default_passes(write, field, text, default, is_own):
    assert holds(write(**{field: text})) == (("own_condition", "") if is_own else ("condition", "condition"))
    assert holds(write(**{field: default})) == ("", "")


def test_a_condition_outlasts_an_affirmation_and_ends_with_a_correction():
    first = fix("30 SUBCDEFF", "28 CUSTJPJT A1", more="780=4")
    head = "70=J2|71=1|72=J1|796=1|626=1"

    def in_force(*current: Message) -> set[str]:
        return {one.annotation.value for one in find_annotations((first,), current, F1)}

    assert in_force(mt()) == {"4", "CUSTJPJT"}
    assert in_force(fix(head=head)) == {"CUSTJPJT"}  # the parties that it leaves out are kept
    assert in_force(fix("28 CUSTJPJT A1", head=head)) == set()


def test_annotations_without_room_hold_everything():
    many = (Annotation(AnnotationKind.DETAIL, "785", f"A{number}") for number in range(200))
    assert holds(annotate(replace(fix(), remarks="x" * 2000), many)) == ("unread_details",) * 2


@pytest.mark.heavy
def test_a_mapping_can_ignore_a_condition_and_a_party(tmp_path: Path):
    sender = with_own_mapping(client("fix"), tmp_path, "J", 'ignores = ["780", "784=32"]')
    assert holds(fix("28 CUSTJPJT A1", "32 OTHRJPJT", more="780=4", sender=sender)) == ("", "")


def test_a_copy_keeps_a_short_sale_and_has_no_annotation():
    broker = Client(client("broker", copies={"investor_calculation": "J"}), network(), None)
    [raw] = broker.copy(fix(side="5", more="780=4"))
    assert b"\x0154=5\x01" in raw
    assert b"YKJO/" not in raw


@pytest.mark.parametrize(
    ("own", "bic", "expected"),
    [
        (SettlementSide(agent="CUSTDEFF"), None, []),
        (SettlementSide(agent="CUSTDEFFXXX", account="A1"), "CUSTDEFF", []),
        (SettlementSide(agent="SUBCDEFF"), "CUSTDEFF", ["other_custodian"]),
        (SettlementSide(participant="123"), None, ["no_receiver"]),
        (SettlementSide(participant="123", account="A1"), "CUSTDEFF", []),
        (SettlementSide(agent="ASMGJPJTXXX"), None, ["no_receiver"]),
        (None, None, ["no_ssi"]),
        (None, "CUSTDEFF", ["no_ssi"]),
    ],
)
def test_the_receiver_is_the_custodian(own, bic, expected):
    due = replace(instruction(Movement.RECEIVE), own=own)
    assert [one.code for one in check_receiver(due, Recipient("bank", bic), has_ssis=False)] == expected
    for standard, receiver in () if expected else (("mt", "{2:I541CUSTDEFF"), ("iso", "<BICFI>CUSTDEFF")):
        [raw] = Client(custodian_settings(standard, {}, bic=bic), network(), "YKJOJPJT").instruct(due)
        assert receiver in raw.decode()


@pytest.mark.parametrize(
    ("name", "at", "to", "field"),
    [
        ("MT541", "header/receiver", "owner/bic", "receiver"),
        ("MT541", "SETDET/SETPRTY[95DEAG.option=P]/95DEAG/bic", "own/agent", "counterparty's agent"),
        ("MT541", "SETDET/SETPRTY[95SELL.option=P]/95SELL/bic", "owner/bic", "counterparty"),
        ("sese.023", "AppHdr/To/FIId/FinInstnId/BICFI", "other/agent", "receiver"),
        ("sese.023", "DlvrgSttlmPties/Pty2/SfkpgAcct/Id", "own/account", "counterparty's account"),
    ],
)
def test_a_mapping_that_writes_another_party_is_caught(tmp_path: Path, name, at, to, field):
    settings = custodian_settings("mt" if name == "MT541" else "iso", {})
    custodian = with_own_mapping(settings, tmp_path, name, f'[[field]]\nat = "{at}"\nto = "{to}"')
    with pytest.raises(ReadBackError, match=f"in {field}:"):
        custodian.instruct(instruction(Movement.RECEIVE))


@pytest.mark.parametrize("standard", ["mt", "iso"])
@pytest.mark.parametrize("kind", QuantityType)
def test_a_long_price_and_a_trade_off_exchange_are_instructed(standard: str, kind: QuantityType):
    due, price = instruction(Movement.RECEIVE), Price(value=Decimal("45123.3333333333"), currency="EUR")
    due = replace(due, price=price, quantity_type=kind, terms=replace(due.terms, venue="XOFF"))
    [raw] = custodian_of(standard, {}).instruct(due)
    assert [word for word in (b"OTCO", b"EXCH", b"33333", b"115517") if word in raw] == [b"OTCO", b"115517"]
    assert_valid(raw, standard)


def test_a_long_price_is_rounded_in_a_copy():
    [message, *_] = read("fix", allocation("6=45123.6666666667", quantity="3")).submission.messages
    [raw] = Client(client("mt-broker"), network(), "YKJOJPJT").copy(message)
    assert b"ACTU/JPY45123,666666667\r" in raw
