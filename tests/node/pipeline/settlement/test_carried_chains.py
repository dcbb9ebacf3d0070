"""Chains and conditions reach copies and instructions."""

import re
from dataclasses import replace
from functools import cache

import pytest
from instruction_samples import assert_valid, instruction
from scenes.messages.client_reading import read
from scenes.messages.mapping_scene import TESTS
from scenes.nodes.network_setup import client, network
from scenes.settlement.custodians import custodian_of
from stated_messages import fix, iso, mt

from adapters.mapping.rules.rules import MappingFile
from canonical.amounts import Fee, FeeKind
from canonical.chain_comparison import compare_chains, flatten_side
from canonical.conditions import Conditions, compare_conditions, merge_conditions, overlay_conditions
from canonical.encoding import canonical_bytes, from_canonical_bytes
from canonical.message import MESSAGE, Message
from canonical.release.parties import Recipient, check_receiver
from canonical.settlement.annotations import list_settlements, with_settlements
from canonical.settlement.approved_details import list_own_statements, list_unapproved
from canonical.settlement.instruction import Movement
from canonical.settlement.next_step import build_cancellation, build_release, list_changes
from canonical.settlement.participants import build_side, compare_sides
from canonical.trade import Settlement, SettlementSide
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.contracts.unsupported_fields import has_unsupported_fields
from node.pipeline.settlement.details.ssi_enrichment import with_accounts
from node.pipeline.ssis.ssi_input import SsiFieldsError, parse_ssi
from node.pipeline.terms.agent_numbers import number_agents
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.writers.settlement_read_back import list_unwritten

GLOBAL = {"agent": "SUBCHKHH", "custodian": "GLOBGB2L", "custodian_account": "OMNI", "account": "A1"}
LONGEST = GLOBAL | {"agent_account": "CSD7", "intermediary2": "INTBSGSG", "intermediary": "INTALULL"}
EVERY = Conditions(
    hold=True,
    safekeeping_place="NCSD/DAKVDEFF",
    borrowing="YBOR",
    standing_fx="SINO",
    partial_settlement="NPAR",
    short_sale="short",
    trade=("SPEX", "XDIV"),
    delivery=("NOMC",),
    transaction="SUBS",
    stamp_duty="CRST/GBSX",
    ownership_change="NBEN",
    registration="YREG",
    restriction="144A",
    gross_settlement="YRTG",
    cash_system="GROS",
    settlement_system="YSET",
    netting="YNET",
    central_counterparty="YCCP",
    guarantee_letter="YLEG",
)


def side(named: dict[str, str]) -> SettlementSide:
    return parse_ssi(named | {"since": "2026-01-01", "safekeeping": named.get("account")}).own


def stated(message: Message) -> Settlement:
    assert from_canonical_bytes(MESSAGE, canonical_bytes(message)) == message
    assert "YKJO/" not in (message.remarks or "")
    return list_settlements(message)[0]


def compact(raw: bytes) -> str:
    return re.sub(r":16[RS]:\w+|\s|</\w+>", "", raw.decode()).replace("\x01", "|")


@cache
def custodian(standard: str) -> Client:
    return custodian_of(standard, {})


def instructed(standard: str, movement: Movement = Movement.RECEIVE, **changes) -> str:
    [raw] = custodian(standard).instruct(replace(instruction(movement), **changes))
    assert_valid(raw, standard)
    return compact(raw)


@pytest.mark.parametrize(
    ("write", "parties", "expected"),
    [
        (fix, "30 SUBCHKHH,28 GLOBGB2L OMNI,27 ASMGJPJT A1", GLOBAL),
        (fix, "27 ASMGJPJT A1,28 GLOBGB2L OMNI,31 SUBCHKHH", GLOBAL),
        (fix, "30 SUBCHKHH,28 GLOBGB2L A1", {"agent": "SUBCHKHH", "custodian": "GLOBGB2L", "account": "A1"}),
        (fix, "30 SUBCHKHH CSD7,29 INTBSGSG,29 INTALULL,28 GLOBGB2L OMNI,27 ASMGJPJT A1", LONGEST),
        (mt, "SELL BRKAJPJT A1,DECU GLOBGB2L OMNI,DEI1 INTALULL,DEI2 INTBSGSG,DEAG SUBCHKHH CSD7", LONGEST),
        (mt, "SELL AFFLGB2L A1,DEAG SUBCHKHH", {"agent": "SUBCHKHH", "owner": "AFFLGB2L", "account": "A1"}),
        (iso, "SUBCHKHH CSD7,INTBSGSG,INTALULL,GLOBGB2L OMNI,ASMGJPJT A1", LONGEST),
    ],
)
def test_each_party_is_read_with_its_own_account(write, parties, expected):
    message = write(*parties.split(","))
    read = getattr(stated(message), message.author.value)
    assert (flatten_side(read), read) == (expected, side(expected))
    assert has_unsupported_fields(message, "matching/5")


def test_an_instruction_has_the_counterpartys_chain():
    expected = (
        ":95P::SELL//AFFLGB2L:97A::SAFE//A1:95P::DECU//GLOBGB2L:97A::SAFE//OMNI:95P::DEI1//INTALULL"
        ":95P::DEI2//INTBSGSG:95P::DEAG//SUBCHKHH:97A::SAFE//CSD7:95P::PSET"
    )
    other = side(LONGEST | {"owner": "AFFLGB2L"})
    assert expected in instructed("mt", other=other)
    assert expected.replace("SELL", "BUYR").replace("::DE", "::RE") in instructed(
        "mt", Movement.DELIVER, other=other
    )
    assert (
        "<Pty1><Id><AnyBIC>SUBCHKHH<Pty2><Id><AnyBIC>GLOBGB2L<SfkpgAcct><Id>OMNI"
        "<Pty3><Id><NmAndAdr><Nm>Pension<SfkpgAcct><Id>A1"
    ) in instructed("iso", other=side(GLOBAL | {"owner": "Pension"}))


@pytest.mark.parametrize("standard", ["mt", "iso"])
def test_an_instruction_goes_to_the_global_custodian_on_the_funds_account(standard: str):
    text = instructed(standard, own=side(GLOBAL))
    assert re.search(r"(I541|<BICFI>)GLOBGB2L.*(SAFE//|<SfkpgAcct><Id>)A1", text)
    assert not re.search("SUBCHKHH|OMNI", text)


@pytest.mark.parametrize(
    ("own", "bic", "expected"),
    [
        (GLOBAL, "GLOBGB2L", []),
        (GLOBAL, "SUBCHKHH", ["other_custodian"]),
        (GLOBAL | {"account": ""}, None, ["no_ssi"]),
        ({"agent": "SUBCHKHH", "owner": "GLOBGB2L", "account": "OMNI"}, None, ["no_receiver"]),
        ({"participant": "901", "owner": "GLOBGB2L", "account": "OMNI"}, "GLOBGB2L", ["no_ssi"]),
        ({"agent": "GLOBGB2L", "owner": "FUNDLULL", "account": "A1"}, "GLOBGB2L", []),
    ],
)
def test_an_omnibus_account_is_never_instructed(own, bic, expected):
    due = replace(instruction(Movement.RECEIVE), own=side(own))
    assert [one.code for one in check_receiver(due, Recipient("bank", bic), has_ssis=True)] == expected


@pytest.mark.parametrize(("agent", "differences"), [("GLOBGB2LXXX", 0), ("SUBCHKHH", 0), ("OTHRJPJT", 1)])
def test_one_bank_of_a_chain_stands_for_it(agent: str, differences: int):
    short = SettlementSide(agent=agent)
    assert len(list(compare_chains(short, side(GLOBAL)))) == differences
    assert with_accounts(short, side(GLOBAL)) == (short if differences else side(GLOBAL))
    other_account = replace(short, account="B2")
    assert with_accounts(other_account, side(GLOBAL)).account == "B2"


@pytest.mark.parametrize("number", ["901", "00000901", "DTCYID/0901", "9010", "ECLR/901"])
@pytest.mark.parametrize("ssi", [GLOBAL, {"agent": "SUBCHKHH", "account": "A1"}])
def test_any_spelling_of_its_number_gets_the_rest_of_an_ssi(number: str, ssi):
    short, known = SettlementSide(participant=number), side(ssi | {"participant": "901"})
    found = with_accounts(short, known, "DTCYUS33")
    if number in ("9010", "ECLR/901"):
        assert found == short
    else:
        assert (found.agent, found.chain, found.account) == ("SUBCHKHH", known.chain, "A1")


@pytest.mark.parametrize(("number", "accounts"), [("0902", ("A1", "C1")), ("901", (None, None))])
def test_an_ssi_without_a_bic_gives_its_accounts_only_to_its_own_number(number: str, accounts):
    known = SettlementSide(participant="902", account="A1", cash_account="C1")
    found = with_accounts(SettlementSide(participant=number), known, "DTCYUS33")
    assert (found.participant, found.account, found.cash_account) == (number, *accounts)


def test_leading_zeros_mean_nothing_in_a_partys_number_but_do_in_an_account():
    one, other = (
        build_side(GLOBAL | {"custodian": f"DTCYID/{n}", "account": f"A/{n}"}) for n in ("902", "0902")
    )
    assert list(compare_sides(one, other)) == [("account", "A/902", "A/0902")]


@pytest.mark.parametrize("missing", ["agent", "custodian", "intermediary"])
def test_an_ssi_with_a_gap_is_rejected(missing: str):
    with pytest.raises(SsiFieldsError, match=f"^{missing}: "):
        side(LONGEST | {missing: ""})


def test_conditions_are_read_alike_in_mt_and_iso_20022():
    expected = Conditions(do_not_instruct=True, partial_settlement="NPAR", stamp_duty="CRST/GBSX")
    assert (
        stated(mt(trade="SETG//NOGE", settlement="SETR//TRAD STCO//NPAR STAM/CRST/GBSX")).conditions
        == expected
    )
    parameters = (
        "<SttlmInstrGnrtn><Cd>NOGE</Cd></SttlmInstrGnrtn><PrtlSttlmInd>0</PrtlSttlmInd>"
        "<StmpDtyTaxBsis><Id>GBSX</Id><Issr>CRST</Issr></StmpDtyTaxBsis>"
    )
    assert stated(iso(parameters=parameters)).conditions == expected
    assert "YKJO/" in mt(settlement="SETR//TRAD STCO//NPAR STCO//PART").remarks


def test_other_nodes_read_every_condition_from_the_ledger():
    details = Settlement(investor=side(LONGEST), conditions=EVERY)
    assert stated(with_settlements(mt(), [details])) == details


def test_an_instruction_has_every_condition():
    text = instructed("mt", Movement.DELIVER, conditions=replace(EVERY, standing_fx=None))
    for one in (
        "23G:PREA",
        "TTCO//SPEX",
        "94F::SAFE//NCSD/DAKVDEFF",
        "SETR//SUBS",
        "STCO//NPAR",
        "STCO//SHOR",
        "STAM/CRST/GBSX",
    ):
        assert one in text
    text = instructed("iso", Movement.DELIVER, conditions=EVERY)
    assert (
        "<HldInd><Ind>true<SctiesTxTp><Cd>SUBS<SttlmTxCond><Cd>NOMC<SttlmTxCond><Cd>SHOR<PrtlSttlmInd>NPAR"
        in text
    )


def test_a_hold_is_released_or_cancelled_by_the_standards_message():
    free = replace(instruction(Movement.RECEIVE), own=side(GLOBAL))
    held = replace(free, conditions=Conditions(hold=True))
    [command], [request] = (custodian(one).instruct(build_release(held)) for one in ("mt", "iso"))
    assert re.search(f"I530GLOBGB2L.*SAFE//A1:20C::PREV//{held.reference}:22F::SETT//YPRE", compact(command))
    assert f"<Id>A1<ReqDtls><Ref><AcctOwnrTxId>{held.reference}<HldInd><Ind>false" in compact(request)
    assert b":23G:CANC" in custodian("mt").instruct(build_cancellation(held))[0]
    assert (list_changes(held, free), list_changes(free, held)) == (("hold",), ())


@pytest.mark.parametrize(
    ("name", "mapping", "expected"),
    [
        ("fix", "AK", r"782=GLOBGB2L\|783=B\|784=28\|801=1\|785=OMNI.*784=27\|801=1\|785=A1"),
        ("fix", "J", r"^(?=.*58=Settlement:holdfortheinvestor'ssideonly,.*stampdutyCRST/GBSX).*785=OMNI"),
        (
            "mt-broker",
            "MT515",
            "TTCO//SPEX.*TPRO//Settlement:hold.*STCO//NPAR.*DECU//GLOBGB2L:97A::SAFE//OMNI",
        ),
        (
            "iso",
            "setr.027",
            "^(?=.*holdforthebroker)(?!.*HldInd).*<Cd>SPEX.*<Pty2><Id><AnyBIC>GLOBGB2L<SfkpgAcct>OMNI",
        ),
    ],
)
def test_a_copy_has_chain_and_conditions(name: str, mapping: str, expected: str):
    message = with_settlements(
        fix() if mapping == "J" else mt(), [Settlement(broker=side(GLOBAL), conditions=EVERY)]
    )
    receiver = Client(client(name, copies={message.kind.value: mapping}), network(), "YKJOJPJT")
    assert re.search(expected, compact(b"".join(receiver.copy(message))))


@pytest.mark.parametrize(
    ("broker", "investor", "breaks", "agreed"),
    [
        ({"trade": "SPEX"}, {"trade": "SPCU"}, [True], {"trade": "SPEX"}),
        ({"trade": "SPEX"}, {}, [True], {"trade": "SPEX"}),
        ({}, {"trade": "SPCU"}, [True], None),
        ({"trade": "XDIV"}, {"trade": "CDIV GTDL"}, [True], {"trade": "GTDL XDIV"}),
        ({"stamp_duty": "CRST/GBSX"}, {"stamp_duty": "CRST/GB0X"}, [True], {"stamp_duty": "CRST/GBSX"}),
        ({"hold": True}, {"transaction": "PLAC"}, [], {"transaction": "PLAC"}),
        ({"partial_settlement": "PART"}, {"partial_settlement": "NPAR"}, [False], None),
    ],
)
def test_only_conditions_that_bind_both_sides_break_and_are_agreed(broker, investor, breaks, agreed):
    both = Conditions(**broker), Conditions(**investor)
    assert [one.is_break for one in compare_conditions(*both)] == breaks
    assert merge_conditions(*both) == (agreed and Conditions(**agreed))


@pytest.mark.parametrize(("name", "mapping"), [("fix", "AK"), ("mt-broker", "MT515"), ("iso", "setr.027")])
def test_a_copy_names_disclosed_charges_and_who_does_not_instruct(name: str, mapping: str):
    message = mt(trade="SETG//NOGE")
    [fund] = message.funds
    fund = replace(fund, disclosed=(Fee(kind=FeeKind.MARKUP, charge=fund.consumption_tax),))
    receiver = Client(client(name, copies={"confirmation": mapping}), network(), "YKJOJPJT")
    text = compact(b"".join(receiver.copy(replace(message, funds=(fund,)))))
    assert "donotinstructforthebroker'ssideonly.Includedcharges:markupJPY2845(F1)." in text
    assert "NOGE" not in text


def test_a_funds_codes_add_to_its_blocks():
    block, fund = Conditions(trade=("CDIV", "SPEX")), Conditions(trade=("XDIV",))
    assert overlay_conditions(block, fund).trade == ("SPEX", "XDIV")


def test_a_csv_file_states_a_custodian_and_conditions():
    path = TESTS / "golden/mapping/read/delimited/allocations/settlement-details/message.csv"
    head, first, *rows = path.read_bytes().decode("cp932").replace(",12410,,", ",,BRKAJPJT,").splitlines()
    lines = (
        f"{head},カストディアン,決済保留,権利条件",
        f"{first},GLOBGB2L,Y,XDIV SPEX",
        *(f"{one},,," for one in rows),
        "",
    )
    sender = Client(client("investor", reads={"allocations": "allocations.settlement"}), network(), None)
    details = stated(read(sender, "\r\n".join(lines).encode("cp932")).submission.messages[-1])
    assert [one.party for one in details.investor.chain] == ["MHCBJPJT", "GLOBGB2L", None]
    assert details.conditions == Conditions(hold=True, trade=("SPEX", "XDIV"))


@pytest.mark.parametrize(
    ("status", "reasons"),
    [("<Cmpltd/>", []), ("<Rjctd><Rsn><Cd><Cd>SAFE</Cd></Cd></Rsn></Rjctd>", ["PREA", "SAFE"])],
)
def test_a_rejected_release_leaves_its_instruction_on_hold(status: str, reasons: list[str]):
    raw = (
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.031.002.09"><SctiesSttlmCondModStsAdvc>'
        f"<ReqRef>R000000000000001</ReqRef><PrcgSts>{status}</PrcgSts></SctiesSttlmCondModStsAdvc></Document>"
    )
    sender = custodian_of("iso", {"sese.031.002.09": "sese.031"})
    [item] = MessageParser(MasterDataIndex(network())).items(sender, "a" * 64, raw.encode())
    assert [one.code for each in item.answer.statuses for one in each.reasons] == reasons


def test_an_own_layout_must_write_each_condition_and_party():
    due = replace(
        instruction(Movement.RECEIVE),
        other=side(GLOBAL),
        conditions=Conditions(hold=True, partial_settlement="PART"),
    )

    def unwritten(*places: str) -> list[str]:
        rules = [{"at": f"column{number}", "to": to} for number, to in enumerate(places)]
        mapping = MappingFile.model_validate({"format": "delimited", "message": "own", "field": rules})
        return list(list_unwritten(due, mapping, due.model_dump(exclude_none=True)))

    assert unwritten("other/agent") == ["conditions/hold", "other/chain"]
    assert not unwritten(
        "conditions/hold", *(f"other/chain[role=custodian]/{one}" for one in ("party", "account"))
    )


@pytest.mark.parametrize(
    ("roles", "cause"), [("intermediary", "gap"), ("custodian custodian", "at most"), ("agent", "differ")]
)
def test_a_faulty_chain_is_rejected_with_its_cause(roles: str, cause: str):
    chain = [{"role": one, "party": "GLOBGB2L"} for one in roles.split()]
    with pytest.raises(ValueError, match=cause):
        SettlementSide.model_validate({"agent": "SUBCHKHH", "chain": chain})


@pytest.mark.parametrize("is_firm", [True, False])
def test_naming_the_firm_as_owner_replaces_no_instruction(is_firm):
    sent = replace(instruction(Movement.RECEIVE), other=side(GLOBAL))
    due = replace(sent, other=side(GLOBAL | {"owner": sent.counterparty.bic if is_firm else "OTHRGB2L"}))
    assert due.other != sent.other
    assert list_changes(due, sent) == (() if is_firm else ("parties",))


@pytest.mark.parametrize(
    ("agent", "place"), [("ECLR/12345", "MGTCBEBE"), ("SCOM/CH100164", "INSECHZZ"), ("CRST/MK9", "DAKVDEFF")]
)
def test_a_chain_may_name_its_agent_by_scheme_and_number(agent: str, place: str):
    details = Settlement(place=place, broker=build_side(GLOBAL | {"agent": agent}))
    message = number_agents(with_settlements(mt(), [details]))
    other = stated(message).broker
    assert f":95P::DECU//GLOBGB2L:97A::SAFE//OMNI:95R::DEAG/{agent}:" in instructed(
        "mt", place=place, other=other
    )
    [copy] = Client(client("mt"), network(), "YKJOJPJT").copy(message)
    assert f":95P::DECU//GLOBGB2L:97A::SAFE//OMNI:95R::DEAG/{agent}:" in compact(copy)
    for number, fields in ((agent, []), (f"{agent}1", ["broker_participant"])):
        ssi = parse_ssi(
            GLOBAL
            | {
                "since": "2020-01-01",
                "account": "",
                "safekeeping": "A1",
                "place": place,
                "participant": number,
            }
        )
        [(traded, own)] = list_own_statements(message)
        assert [one.field for one in list_unapproved([ssi], traded, own, message.author, None)] == fields
