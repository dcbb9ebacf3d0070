"""For any trade, the custodian gets a valid message, or the instruction is held with a cause."""

import re
from collections import Counter
from dataclasses import replace
from decimal import Decimal
from functools import cache
from random import Random

import pytest
import stated_messages
from instruction_samples import SCHEMAS, instruction
from lxml import etree
from scenes.messages.client_reading import read
from scenes.messages.mt_network_rules import find_violations
from scenes.nodes.instructing_node import FIRMS, build_scene, send
from scenes.nodes.network_setup import client, network
from scenes.nodes.scene import running
from scenes.settlement.custodians import custodian_settings

from adapters.messages import render_both
from adapters.package_data import shared_folder
from canonical.amounts import Charge, Fee, FeeKind, Money
from canonical.conditions import Conditions
from canonical.settlement.annotations import read_annotations, with_settlements
from canonical.settlement.conditions import list_conditions
from canonical.settlement.instruction import Movement, QuantityType, SettlementInstruction
from canonical.settlement.next_step import build_cancellation, build_release
from canonical.settlement.participants import build_side
from canonical.trade import Settlement
from node.consortium.setup.profiles import SettlementProfile
from node.consortium.setup.settings import ClientSettings, SettingsError
from node.onboarding.mapping_tools.check import check_mapping_file
from node.pipeline.clients.client import Client
from node.pipeline.ssis.ssi_input import parse_ssi
from node.pipeline.writers.read_back import UnfitError

CODES = {  # those that an instruction may have, and those that it may not
    "trade": ("SPEX XDIV XCPN GTDL CRST/AB12", "CAST SPCC ZZZZ"),
    "delivery": ("NOMC PHYS DIRT SPST DTCY/PTAY", "SPCS CSDP ZZZZ"),
    "partial_settlement": ("PART NPAR PARC PARQ", ""),
    "transaction": ("PLAC SUBS ISSU", "ZZZZ"),
    "stamp_duty": ("CRST/GBSX", "GBSX"),
    "ownership_change": ("NBEN YBEN CRST/NCBO", "YREG"),
    "registration": ("NREG YREG", "YBEN"),
    "restriction": ("144A RSTR", "A144"),
    "gross_settlement": ("NRTG YRTG", "ZZZZ"),
    "cash_system": ("GROS NETS", "ZZZZ"),
    "settlement_system": ("NSET YSET", "ZZZZ"),
    "netting": ("NNET YNET", "ZZZZ"),
    "central_counterparty": ("NCCP YCCP", "ZZZZ"),
    "guarantee_letter": ("NLEG YLEG", "ZZZZ"),
    "borrowing": ("LAMI NBOR YBOR", "ZZZZ"),
    "standing_fx": ("SINO", "FXNO FXYE"),
    "safekeeping_place": ("NCSD/DAKVDEFF CUST/CUSTDEFFXXX", ""),
    "hold": ("true", ""),
    "short_sale": ("short", ""),
}
MARKETS = (
    ("JJSDJPJT", "JPY", "12345"),
    ("DTCYUS33", "USD", "901"),
    ("CRSTGB22XXX", "GBP", "BA01F"),
    ("DAKVDEFF", "EUR", "7201"),
    ("XHKCHKH1", "HKD", ""),
)
CHAINS = (
    {},
    {"custodian": "GLOBGB2L", "custodian_account": "OMNI"},
    {"custodian": "GLOBGB2L", "intermediary": "INTALULL", "agent_account": "CSD7", "owner": "Pension Fund"},
    {"custodian": "GLOBGB2L", "intermediary": "INTALULL", "intermediary2": "INTBSGSG", "owner": "AFFLGB2L"},
)
FEES = [one for one in FeeKind if one is not FeeKind.MARKUP]


@cache
def custodian(standard: str, *versions: str) -> Client:
    return build_custodian(standard, format={"kind": "iso20022", "versions": versions} if versions else None)


def build_custodian(standard: str, **changes) -> Client:
    stated = custodian_settings(standard, {}).model_dump(exclude_unset=True)
    settings = ClientSettings.model_validate(stated | {name: one for name, one in changes.items() if one})
    return Client(settings, network(), "YKJOJPJT")


def draw_conditions(random: Random) -> tuple[Conditions | None, set[str]]:
    """Return conditions, and the names of those that no instruction can have."""
    stated, wrong = {}, set()
    for name in random.sample(sorted(CODES), random.choice((0, 1, 2, 4, 9))):
        is_wrong = bool(CODES[name][1]) and random.random() < 0.08
        stated[name] = random.choice(CODES[name][is_wrong].split())
        wrong |= {name} if is_wrong and stated[name] != "A144" else set()
        stated[name] = stated[name].replace("A144", "144A")
    return Conditions(**stated) if stated else None, wrong


def draw(random: Random) -> tuple[SettlementInstruction, set[str]]:
    """Return an instruction, and the causes for which every standard must hold it."""
    base, (place, currency, number) = instruction(random.choice(list(Movement))), random.choice(MARKETS)
    conditions, causes = draw_conditions(random)
    kind, account = random.choice(list(QuantityType)), random.choices(("A1", "", "A" * 40), (12, 4, 1))[0]
    agent = random.choice(
        ({"agent": "AGNTDEFF"}, {"participant": number, "agent": "" if number else "AGNTHKHH"})
    )
    other = parse_ssi({"since": "2026-01-01", "safekeeping": account} | agent | random.choice(CHAINS)).own

    def charge(*amounts: int) -> Charge:
        return Charge(amount=Decimal(random.choice(amounts)), currency=currency)

    kinds = sorted(random.sample(FEES, random.choice((0, 1, 3))), key=FEES.index)
    fees = tuple(Fee(kind=one, charge=charge(1, 35)) for one in kinds)
    gross, commission, tax = charge(115_500), charge(0, 58), charge(0, 5)
    charges = commission.amount + tax.amount + sum(one.charge.amount for one in fees)
    net = gross.amount + (charges if base.movement is Movement.RECEIVE else -charges)
    causes |= {"format"} if len(account) > 35 else set()
    is_taxed = place.startswith("CRST") and base.movement is Movement.RECEIVE and kind is QuantityType.UNITS
    causes |= {"no_stamp_duty"} if is_taxed and not (conditions and conditions.stamp_duty) else set()
    price = replace(base.price, value=Decimal(231), currency=currency)
    figures = {"price": price, "gross": gross, "commission": commission, "consumption_tax": tax, "fees": fees}
    details = {"place": place, "other": other, "conditions": conditions, "quantity_type": kind}
    own = replace(base.own, account_name=None)
    return replace(base, net=Money(amount=net, currency=currency), own=own, **figures, **details), causes


@cache
def schema(name: str) -> etree.XMLSchema | None:
    path = SCHEMAS / f"{name}.xsd"
    return etree.XMLSchema(etree.parse(path)) if path.is_file() else None


def assert_valid(raw: bytes) -> None:
    if raw.startswith(b"{1:"):
        assert [one for text in raw.decode().split("$") for one in find_violations(text)] == []
        return
    for document in etree.fromstring(raw).iter("{*}Document"):
        if official := schema(document.nsmap[None].rpartition(":")[2]):
            official.assertValid(document)


def list_causes(error: UnfitError) -> set[str]:
    for one in error.findings:
        assert all(render_both(code, **dict(one.values)) for code in (one.text_code, f"release_{one.code}"))
    return {
        dict(one.values)["field"] if one.code == "condition" else one.text_code.removeprefix("release_")
        for one in error.findings
    }


@pytest.mark.heavy
@pytest.mark.parametrize("receiver", [("mt",), ("iso",), ("iso", "sese.023.001.13")], ids=" ".join)
def test_an_instruction_is_valid_or_held_for_its_real_cause(receiver):
    random, outcomes, bank = Random(77), Counter(), custodian(*receiver)
    for _ in range(120):
        due, causes = draw(random)
        if receiver == ("mt",) and due.is_on_hold and due.conditions.standing_fx:
            causes.add("standing_fx")
        outcomes[bool(causes)] += 1
        if causes:
            with pytest.raises(UnfitError) as held:
                bank.instruct(due, ())
            assert set() < list_causes(held.value) <= causes
        else:
            assert_valid(*bank.instruct(due, ()))
        if "format" not in causes:  # an earlier release may have sent it, whatever its conditions
            assert_valid(*bank.instruct(build_cancellation(due)))
        if due.is_on_hold:
            assert_valid(*bank.instruct(build_release(due)))
    assert outcomes[False] > 60
    assert outcomes[True] > 15


@pytest.mark.parametrize(("name", "mapping"), [("mt-broker", "MT515"), ("iso", "setr.027")])
def test_a_copy_is_valid_whatever_its_conditions(name: str, mapping: str):
    random, message = Random(78), stated_messages.mt()
    receiver = Client(client(name, copies={"confirmation": mapping}), network(), "YKJOJPJT")
    for _ in range(40):
        conditions, _ = draw_conditions(random)
        copies = receiver.copy(with_settlements(message, [Settlement(conditions=conditions)]))
        for raw in copies:
            assert_valid(raw)
        text = re.sub(r"\s", "", b"".join(copies).decode())
        for condition, code in list_conditions(conditions):
            assert condition not in ("trade", "delivery", "stamp_duty") or code[-4:] in text


def written(bank: Client, indicators=(), movement=Movement.RECEIVE, **changes) -> str:
    [raw] = bank.instruct(replace(instruction(movement), **changes), indicators)
    assert_valid(raw)
    return re.sub(r"\s", "", raw.decode())


def test_borrowing_stands_in_the_trade_details():
    assert ":22F::BORR//YBOR:16S:TRADDET" in written(custodian("mt"), conditions=Conditions(borrowing="YBOR"))


def test_a_hold_names_the_two_conditions_that_exclude_each_other():
    with pytest.raises(UnfitError) as held:
        written(custodian("mt"), conditions=Conditions(hold=True, standing_fx="SINO"))
    [finding] = held.value.findings
    assert render_both(finding.text_code, **dict(finding.values))[0].endswith("SINO together with hold")


@pytest.mark.parametrize(
    ("standard", "field"), [("mt", "95DEI1"), ("iso", "DlvrgSttlmPties/Pty2/Id/NmAndAdr/Nm")]
)
def test_a_party_whose_name_cannot_be_written_holds_the_instruction(standard: str, field: str):
    chain = CHAINS[1] | {"agent": "AGNTDEFF", "account": "A1"}
    other = build_side(chain | {"intermediary": "(株)日本カストディ銀行"})
    with pytest.raises(UnfitError) as held:
        written(custodian(standard), other=other)
    assert [dict(one.values)["field"] for one in held.value.findings] == [field]
    assert custodian(standard).instruct(
        build_cancellation(replace(instruction(Movement.RECEIVE), other=other))
    )
    assert "Muller" in written(custodian("mt"), other=build_side(chain | {"intermediary": "Müller"}))
    assert "日本カストディ銀行" in written(custodian("iso", "sese.023.001.13"), other=other)


@pytest.mark.parametrize("standard", ["mt", "iso"])
@pytest.mark.parametrize(
    ("changes", "cause"),
    [
        ({"conditions": Conditions(transaction="REPU")}, "REPU"),
        ({"conditions": Conditions(transaction="SECL")}, "SECL"),
        ({"conditions": Conditions(delivery=("NPAR",))}, "NPAR"),
        ({"conditions": Conditions(delivery=("SHOR",)), "movement": Movement.DELIVER}, "SHOR"),
        ({"place": "CH"}, "PSET|place"),
        ({"place": "DTCYUS33", "other": build_side({"participant": "123456789"})}, "participant"),
    ],
)
def test_a_value_that_only_the_canonical_layout_can_express_is_held_with_its_cause(standard, changes, cause):
    with pytest.raises(UnfitError) as held:
        written(custodian(standard), **changes)
    assert re.search(cause, str([one.values for one in held.value.findings]))


def test_an_mt_without_the_counterpartys_agent_refers_to_the_custodians_ssis():
    assert ":22F::DBNM//INTE" in written(custodian("mt"), other=None)
    unnamed = replace(instruction(Movement.RECEIVE).counterparty, bic=None)
    assert f"SELL//{unnamed.lei}" in written(custodian("mt"), other=None, counterparty=unnamed)
    assert "DBNM" not in written(custodian("mt"))


def test_the_owners_indicators_are_added_unless_the_trade_states_them():
    own = [("settlement_capacity", "SAGE"), ("tax_capacity", "AGEN"), ("stamp_duty", "CRST/GBSX")]
    mt, iso = custodian("mt"), custodian("iso")
    assert ":22F::TRCA//SAGE:22F::TCPI//AGEN:22F::STAM/CRST/GBSX" in written(mt, own, place="CRSTGB22")
    assert "<SttlgCpcty><Cd>SAGE</Cd></SttlgCpcty><TaxCpcty><Cd>AGEN" in written(iso, own)
    assert "GBSX" not in written(mt, own, conditions=Conditions(stamp_duty="CRST/GB0X"))
    assert "GBSX" not in written(mt, own, Movement.DELIVER, place="CRSTGB22")


def test_a_profile_sets_the_form_of_numbers_the_needs_and_the_version():
    profiles = [
        {"places": ["JJSDJPJT"], "participant_scheme": "JSDC"},
        {"places": ["CRSTGB22"], "needs": []},
    ]
    mt, other = (
        build_custodian("mt", profiles=profiles),
        replace(instruction(Movement.RECEIVE).other, agent=None),
    )
    assert "DEAG/JSDC/12345" in written(mt, place="JJSDJPJT", other=replace(other, participant="12345"))
    assert "DEAG/DTCYID/00000901" in written(mt, place="DTCYUS33", other=replace(other, participant="0901"))
    assert "STAM" not in written(mt, place="CRSTGB22")
    by_version = [{"places": ["DAKVDEFF"], "versions": ["sese.023.001.11"]}]
    iso = build_custodian("iso", profiles=by_version)
    assert "xsd:sese.023.001.11" in written(iso)
    assert "xsd:sese.023.002.11" in written(iso, place="JJSDJPJT")
    with pytest.raises(SettingsError, match="profiles: versions"):
        build_custodian("mt", profiles=by_version)


@pytest.mark.parametrize(
    ("versions", "identifier"),
    [
        (("sese.023.001.11", "sese.020.001.07", "sese.030.001.09"), "TradId"),
        (("sese.023.001.13", "sese.020.001.09", "sese.030.001.10"), "UnqTxIdr"),
    ],
)
def test_cancellation_and_release_follow_the_instructions_version(versions, identifier):
    bank, due = custodian("iso", versions[0]), instruction(Movement.RECEIVE)
    texts = [bank.instruct(one)[0].decode() for one in (due, build_cancellation(due), build_release(due))]
    for version, text in zip(versions, texts, strict=True):
        assert f"<MsgDefIdr>{version}<" in text
        assert f'xsd:{version}"' in text
    assert f"<{identifier}>{due.uti}<" in texts[0]


@pytest.mark.parametrize(
    ("name", "old", "new", "error"),
    [
        ("iso20022/sese.023", "002.11", "001.11", ""),
        ("iso20022/sese.023", "002.11", "001.03", "not among"),
        ("iso20022/sese.020", "SfkpgAcct/Id", "SfkpgAcct/Number", "no such element"),
        ("mt/MT541", 'value = "TRAD"', 'value = "SALE"', "K22"),
        (
            "mt/MT541",
            'value = "TRAD"',
            'value = "TRAD"\n[[constant]]\nat = "SETDET/22FXCX/code"\nvalue = "FXYE"',
            "E14",
        ),
        ("mt/MT541", "19EXEC", "19COMM", "19COMM: not allowed here"),
        (
            "mt/MT541",
            '"MT541"\nwhere = { movement = ["receive"]',
            '"MT541"\nwhere = { movement = ["buy"]',
            "where",
        ),
        ("mt/MT530", "YPRE", "NPRE", "differs from the agreed trade in function"),
    ],
)
def test_map_check_fails_a_mapping_that_can_write_no_instruction(tmp_path, name, old, new, error):
    text = (shared_folder("mappings") / f"{name}.toml").read_text()
    (tmp_path / "own.toml").write_text(text.replace(old, new))
    assert old in text
    assert check_mapping_file(name) == []
    found = [one.text for one in check_mapping_file(str(tmp_path / "own.toml"))]
    assert [error in one for one in found] == ([True] if error else [])


def test_capacities_are_read_as_conditions_of_their_sender():
    parameters = "<SttlgCpcty><Cd>SAGE</Cd></SttlgCpcty><TaxCpcty><Cd>AGEN</Cd></TaxCpcty>"
    message = stated_messages.iso(parameters=parameters)
    assert {(one.field, one.value, one.side) for one in read_annotations(message)} == {
        ("settlement_capacity", "SAGE", message.author),
        ("tax_capacity", "AGEN", message.author),
    }


def test_a_stamp_status_without_its_scheme_is_rejected_on_arrival():
    text = stated_messages.MT515.replace(":22F::SETR//TRAD", ":22F::SETR//TRAD\r\n:22F::STAM//GBSX")
    [problem] = read("mt-broker", text.replace("FUND-0071", "F1").encode()).answer.problems
    assert (problem.field, problem.value) == ("SETDET/22STAM/issuer", "GBSX")


async def test_a_cancellation_follows_the_version_that_was_sent_before_a_change_of_profile(tmp_path):
    scene, trade = build_scene(tmp_path, "A"), {"links": {"common": "T"}, "quantity": "600", "price": "1000"}
    node, bank = scene.sp1, custodian_settings("iso", {}, name="manager", institution=FIRMS["manager"])
    others = [one for one in node.clients if one.name != "manager"]
    profile = SettlementProfile(versions=("sese.023.001.13",))
    node.clients = (*others, bank.model_copy(update={"profiles": (profile,)}))
    async with running(scene):
        for party, kind in (
            ("manager", "instruction"),
            ("manager", "calculation"),
            ("broker", "confirmation"),
        ):
            await send(scene, party, {**trade, kind: kind, "funds": ["A 600"]})
        await send(scene, "broker", {**trade, "notice": "N"})
        await scene.settled()
        await node.stop()
        node.clients = (*others, bank)
        await node.start()
        await send(scene, "broker", {"cancellation": "X", "cancels": "confirmation"})
        await scene.settled()
        await send(scene, "manager", {"change_response": "Y", "answers": "X", "agreed": True})
        await scene.settled()
        rows = node.rows("SELECT bytes FROM delivery WHERE client = 'manager' ORDER BY number")
    assert [re.findall(rb"xsd:(sese[.0-9]+)", raw) for (raw,) in rows] == [
        [b"sese.023.001.13"],
        [b"sese.020.001.09"],
    ]
