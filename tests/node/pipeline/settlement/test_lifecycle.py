"""Custodians' messages, read by the shipped mappings, move an instruction through its states."""

import re
from dataclasses import replace
from decimal import Decimal
from itertools import permutations
from pathlib import Path

import pytest
from custodian_receipts import CANCEL, OWN, SENT, receipt
from scenes.nodes.network_setup import network
from scenes.settlement.custodians import custodian_of

from adapters.formats.swift_mt.format import SwiftMtFormat
from adapters.mapping.custodian import read_receipt
from canonical.settlement.instruction import Movement, QuantityType, SettlementInstruction
from canonical.settlement.lifecycle import TRANSITIONS, State, progress_of
from canonical.settlement.reconciliation import with_discrepancies, with_tolerance
from canonical.trade import SettlementSide
from node.pipeline.clients.message_parser import MessageParser, ParsedCustodianResponse
from node.pipeline.clients.network_reports import ParsedNetworkReport
from node.pipeline.terms.code_lookup import MasterDataIndex

CUSTODIANS = {
    "mt": custodian_of("mt", {"MT548": "MT548", **{f"MT{n}": "MT545" for n in range(544, 548)}}),
    "iso": custodian_of("iso", {f"sese.02{n}.001.09": f"sese.02{n}" for n in (4, 5, 7)}),
}
HEAD = "{1:F01SPAAJPJTAXXX0000000000}{2:O5451815261222CUSTDEFFAXXX00010000012612221815N}{4:"
MT = f"""{HEAD}
:16R:GENL|:20C::SEME//C1|:23G:NEWM|:16R:LINK|:20C::RELA//{OWN}|:16S:LINK|:16S:GENL
:16R:TRADDET|:98A::ESET//20261222|:98A::SETT//20261222|:98A::TRAD//20261218|:90B::DEAL//ACTU/EUR231,15
:35B:ISIN DE0007236101|:16S:TRADDET|:16R:FIAC|:36B::ESTT//UNIT/500,|:97A::SAFE//7001|:97A::CASH//C1|:16S:FIAC
:16R:SETDET|:22F::SETR//TRAD|:16R:SETPRTY|:95P::PSET//DAKVDEFF|:16S:SETPRTY
:16R:AMT|:19A::ESTT//EUR115517,21|:16S:AMT|:16S:SETDET
-}}""".replace("|", "\n")
ISO = f"""<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.025.001.13"><SctiesSttlmTxConf>
<TxIdDtls><AcctOwnrTxId>{OWN}</AcctOwnrTxId><SctiesMvmntTp>RECE</SctiesMvmntTp><Pmt>APMT</Pmt></TxIdDtls>
<TradDtls><TradDt><Dt><Dt>2026-12-18</Dt></Dt></TradDt>
<FctvSttlmDt><Dt><Dt>2026-12-22</Dt></Dt></FctvSttlmDt>
<DealPric><Tp><Yldd>false</Yldd></Tp><Val><Amt Ccy="EUR">231.15</Amt></Val></DealPric></TradDtls>
<FinInstrmId><ISIN>DE0007236101</ISIN></FinInstrmId><QtyAndAcctDtls><SttldQty><Qty><Unit>500</Unit></Qty>
</SttldQty><SfkpgAcct><Id>7001</Id></SfkpgAcct></QtyAndAcctDtls>
<SttlmParams><SctiesTxTp><Cd>TRAD</Cd></SctiesTxTp></SttlmParams>
<SttldAmt><Amt Ccy="EUR">115517.21</Amt><CdtDbtInd>DBIT</CdtDbtInd></SttldAmt>
</SctiesSttlmTxConf></Document>"""


def edited(text: str, *changes: str):
    for old, new in zip(changes[::2], changes[1::2], strict=True):
        assert old in text
        text = text.replace(old, new)
    return text


def status(code: str, about: str = OWN, reason: str = "", function: str = "INST"):
    why = f":16R:REAS|:24B::{code[-4:]}//{reason}|:16S:REAS|" if reason else ""
    text = f"|:16R:GENL|:20C::SEME//S1|:23G:{function}|:16R:LINK|:20C::RELA//{about}|:16S:LINK|:16R:STAT|"
    return f"{HEAD.replace('O545', 'O548')}{text}:25D::{code}|{why}:16S:STAT|:16S:GENL|-}}".replace("|", "\n")


def advice(body: str):
    return (
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.024.001.14"><SctiesSttlmTxStsAdvc>'
        f"<TxId><AcctOwnrTxId>{OWN}</AcctOwnrTxId></TxId>{body}</SctiesSttlmTxStsAdvc></Document>"
    )


def with_header(document: str, name: str, more: str = ""):
    party = "<FIId><FinInstnId><BICFI>CUSTDEFF</BICFI></FinInstnId></FIId>"
    return (
        f'<Both><AppHdr xmlns="urn:iso:std:iso:20022:tech:xsd:head.001.001.02"><Fr>{party}</Fr><To>{party}'
        f"</To><BizMsgIdr>{name}</BizMsgIdr><MsgDefIdr>sese.025.001.13</MsgDefIdr>"
        f"<CreDt>2026-12-22T05:00:00Z</CreDt>{more}</AppHdr>{document}</Both>"
    )


def with_party(field: str):
    return ":22F::SETR//TRAD", f":22F::SETR//TRAD\n:16R:SETPRTY\n:{field}\n:16S:SETPRTY"


def with_chain(side: str, place: str, agent: str):
    named = agent if agent.startswith("<") else f"<AnyBIC>{agent}</AnyBIC>"
    chain = f"<Dpstry><Id><AnyBIC>{place}</AnyBIC></Id></Dpstry><Pty1><Id>{named}</Id></Pty1>"
    return "<SttldAmt>", f"<{side}SttlmPties>{chain}</{side}SttlmPties><SttldAmt>"


def after(
    *texts: str, sent: SettlementInstruction = SENT, is_cancel_requested: bool = False, tolerance: int = 0
):
    """The instruction's progress after these messages."""
    parser, answers = MessageParser(MasterDataIndex(network())), []
    for number, text in enumerate(texts):
        client = CUSTODIANS["mt" if text.startswith("{") else "iso"]
        [item] = parser.items(client, f"{number:x}" * 64, text.encode())
        if isinstance(item, ParsedNetworkReport):
            answers.append(read_receipt(item.receipt, item.source))
            continue
        assert isinstance(item, ParsedCustodianResponse), item
        answer = with_tolerance(item.answer, sent, Decimal(tolerance))
        answers.append(with_discrepancies(answer, item.confirms, sent) if item.confirms else answer)
    return progress_of(sent, answers, is_cancel_requested=is_cancel_requested)


ACK, NAK = receipt("{451:0}"), receipt("{451:1}{405:T27}")
OWN_CODE = "<Id>XY12</Id><Issr>CUST</Issr>"
REJECTED, CANCELLED, MATCHED = status("IPRC//REJT"), status("IPRC//CAND"), status("MTCH//MACH")
NO_REASON = "<NoSpcfdRsn>NORE</NoSpcfdRsn>"
HALF = edited(MT, "UNIT/500,", "UNIT/250,", "115517,21", "57758,61")
HALF_ISO = edited(
    ISO, "<Unit>500", "<Unit>250", "115517.21", "57758.60",
    "</TxIdDtls>", "</TxIdDtls><AddtlParams><PrtlSttlm>PAIN</PrtlSttlm></AddtlParams>",
)  # fmt: skip
REVERSAL_ISO = edited(
    ISO, "sese.025.001.13", "sese.026.001.11", "SctiesSttlmTxConf", "SctiesSttlmTxRvslAdvc",
    "</TxIdDtls>", "</TxIdDtls><ConfRef>B1</ConfRef>",
)  # fmt: skip


@pytest.mark.parametrize(
    ("messages", "state"),
    [
        ([ACK], "delivered"),
        ([NAK], "refused_by_network"),
        ([receipt("{451:1}", kind="543")], "refused_by_network"),
        ([NAK, ACK], "delivered"),
        ([ACK, NAK], "delivered"),
        ([status("MTCH//MACH"), NAK], "matched"),
        ([status("IPRC//CGEN")], "accepted"),
        ([REJECTED, status("IPRC//PACK")], "accepted"),
        ([REJECTED, status("IPRC//REPR")], "accepted"),
        ([REJECTED, status("SETT//PEND")], "pending"),
        ([REJECTED, status("IPRC//PACK"), status("IPRC//REJT", function="INST/DUPL")], "accepted"),
        ([status("MTCH//MACH"), status("IPRC//PACK")], "matched"),
        ([MATCHED, status("IPRC//REJT", reason="REFE")], "matched"),
        ([MATCHED, status("IPRC//REJT", reason="SAFE")], "rejected"),
        ([MATCHED, status("SETT//PEND", reason="REFE")], "pending"),
        ([ACK, status("IPRC//REJT", reason="REFE")], "rejected"),
        ([CANCELLED, MATCHED], "matched"),
        ([CANCELLED, status("IPRC//PACK")], "accepted"),
        ([CANCELLED, MATCHED, CANCELLED], "cancelled"),
        ([HALF, CANCELLED, MATCHED], "partly_settled"),
        ([MATCHED, CANCELLED, status("MTCH//MACH", function="INST/DUPL")], "cancelled"),
        ([advice(f"<PrcgSts><Canc>{NO_REASON}</Canc></PrcgSts><MtchgSts><Mtchd/></MtchgSts>")], "cancelled"),
        ([edited(MT, "DAKVDEFF", "DAKVDEFFXXX", *with_party("95P::DEAG//AGNTDEFFXXX"))], "settled"),
        ([edited(MT, *with_party("95P::REAG//SUBCDEFF"))], "settled"),  # the custodian's own sub-custodian
        ([edited(ISO, *with_chain("Dlvrg", "DAKVDEFFXXX", "AGNTDEFF"))], "settled"),
        ([edited(ISO, *with_chain("Rcvg", "CEDELULL", "SUBCDEFF"))], "settled"),
        ([MT, status("SETT//PENF"), REJECTED], "settled"),
        ([edited(MT, "ESET//20261222", "ESET//20261223")], "settled"),
        ([edited(MT, ":23G:NEWM", ":23G:NEWM\n:22H::PREC//PRCA")], "pending"),
        (
            [edited(MT, ":23G:NEWM", ":23G:NEWM\n:22H::PREC//PRSE"), edited(MT, "C1\n:23", "C2\n:23")],
            "settled",
        ),
        (
            [edited(ISO, "</TxIdDtls>", "</TxIdDtls><AddtlParams><PreConf>PRCA</PreConf></AddtlParams>")],
            "pending",
        ),
        ([MT, edited(MT, "NEWM", "RVSL")], "reversed"),
        ([MT, edited(MT, "NEWM", "CANC")], "reversed"),
        ([ISO, REVERSAL_ISO], "reversed"),
        ([ISO, edited(REVERSAL_ISO, "B1<", "<Id>B1</Id><")], "reversed"),
        ([ISO, REVERSAL_ISO, REVERSAL_ISO, ISO], "settled"),
        ([HALF, edited(HALF, "SEME//C1", "SEME//C2", "57758,61", "57758,60")], "settled"),
        ([HALF_ISO, edited(HALF_ISO, "PAIN", "PARC")], "settled"),
    ],
)
def test_the_state_after_some_messages(messages: list[str], state: str):
    found = after(*messages)
    assert (found.state, found.discrepancies) == (state, ())


@pytest.mark.parametrize(
    ("messages", "state"),
    [
        ([status("CPRC//PACK", CANCEL, function="CAST")], "cancellation_requested"),
        ([status("CPRC//REPR", CANCEL)], "cancellation_requested"),
        ([REJECTED], "cancellation_requested"),
        ([REJECTED, status("CPRC//REJT", CANCEL, "NRGN")], "cancelled"),
        ([REJECTED, status("CPRC//REJT", CANCEL, "NRGN"), status("MTCH//MACH")], "matched"),
        ([REJECTED, status("CPRC//DEND", CANCEL)], "rejected"),
        ([status("IPRC//PACK"), status("CPRC//REJT", CANCEL, "NRGN")], "accepted"),
        ([status("IPRC//PACK"), receipt("{451:1}", CANCEL)], "accepted"),
        ([receipt("{451:1}", CANCEL), receipt("{451:0}", CANCEL)], "cancellation_requested"),
        ([receipt("{451:0}", CANCEL), receipt("{451:1}", CANCEL)], "cancellation_requested"),
        ([NAK], "cancelled"),
        ([CANCELLED, MATCHED], "cancellation_requested"),
        ([CANCELLED, MATCHED, status("CPRC//DEND", CANCEL, "DCAN")], "cancelled"),
        ([status("CPRC//CAND", CANCEL), CANCELLED, MATCHED], "cancelled"),
        ([status("CPRC//PACK", CANCEL), CANCELLED, MATCHED], "cancelled"),
        ([status("CPRC//DEND", CANCEL), CANCELLED, MATCHED], "matched"),
        ([MT, status("CPRC//CAND", CANCEL), edited(MT, "NEWM", "RVSL")], "cancelled"),
    ],
)
def test_only_a_dead_instruction_counts_as_cancelled(messages: list[str], state: str):
    found = after(*messages, is_cancel_requested=True)
    assert (found.state, found.unknown_codes) == (state, ())


@pytest.mark.parametrize(
    ("reason", "is_live"),
    [
        *((one, True) for one in ("CANZ", "CANT", "CORP", "BYIY")),
        *((one, False) for one in ("CANI", "CANS", "CSUB", "CTHP", "CXLR", "SCEX", "OTHR")),
    ],
)
def test_the_reason_decides_whether_a_cancelled_instruction_can_settle(reason: str, *, is_live: bool):
    iso = advice(f"<PrcgSts><Canc><Rsn><Cd><Cd>{reason}</Cd></Cd></Rsn></Canc></PrcgSts>")
    of_request = edited(
        iso, "sese.024.001.14", "sese.027.001.09", "SctiesSttlmTxStsAdvc", "SctiesTxCxlReqStsAdvc",
        f"<TxId><AcctOwnrTxId>{OWN}</AcctOwnrTxId></TxId>", f"<CxlReqRef>{CANCEL}</CxlReqRef>",
    )  # fmt: skip
    for text in (status("IPRC//CAND", reason=reason), iso, of_request):
        found = after(text)
        assert (found.state, found.is_replaced) == ("accepted" if is_live else "cancelled", is_live)


SPLIT = status("IPRC//CAND", reason="CANZ")


@pytest.mark.parametrize(
    "others",
    [
        [status("CPRC//DEND", CANCEL, "DCAN"), MATCHED],
        [status("CPRC//CAND", CANCEL), CANCELLED],
        [REJECTED, status("CPRC//REJT", CANCEL, "NRGN")],
    ],
    ids=["already cancelled", "confirmed", "not found"],
)
def test_no_answer_in_any_order_ends_a_replaced_instruction(others: list[str]):
    for messages in permutations([SPLIT, *others]):
        found = after(*messages, is_cancel_requested=True)
        assert (found.is_dead, found.is_replaced, found.is_cancellation_refused) == (False, True, True)


@pytest.mark.parametrize(
    ("reasons", "is_dead"),
    [
        ("CAND DSET", False),
        ("CAND DSET CAND", True),
        ("DSET CAND", True),
        ("CAND DPRG", True),
        ("CAND part DSET", True),
    ],
)
def test_a_denial_as_settled_takes_back_a_confirmed_cancellation(reasons, is_dead):
    part = edited(MT, "UNIT/500,", "UNIT/100,", "EUR115517,21", "EUR23103,44")
    known = {"CAND": status("CPRC//CAND", CANCEL), "part": part}
    messages = (known.get(one) or status("CPRC//DEND", CANCEL, one) for one in reasons.split())
    assert after(*messages, is_cancel_requested=True).is_dead is is_dead


def test_a_replaced_instruction_awaits_its_answer_or_settles():
    assert after(SPLIT, is_cancel_requested=True).state == "cancellation_requested"
    assert after(SPLIT, status("CPRC//DEND", OWN, "DCAN"), is_cancel_requested=True).is_cancellation_refused
    found = after(SPLIT, MT)
    assert (found.state, found.is_replaced) == ("settled", False)


@pytest.mark.parametrize("kind", ["CLAI", "TRAD"])
def test_a_status_advice_tells_a_claim_from_a_trade(kind: str):
    text = advice(
        f"<PrcgSts><Canc>{NO_REASON}</Canc></PrcgSts><TxDtls><SfkpgAcct><Id>7001</Id></SfkpgAcct>"
        "<FinInstrmId><ISIN>DE0007236101</ISIN></FinInstrmId><SttlmQty><Qty><Unit>0</Unit></Qty></SttlmQty>"
        "<SttlmDt><Dt><Dt>2026-12-22</Dt></Dt></SttlmDt><SctiesMvmntTp>RECE</SctiesMvmntTp><Pmt>APMT</Pmt>"
        f"<SttlmParams><SctiesTxTp><Cd>{kind}</Cd></SctiesTxTp></SttlmParams></TxDtls>"
    )
    [item] = MessageParser(MasterDataIndex(network())).items(CUSTODIANS["iso"], "0" * 64, text.encode())
    assert item.is_claim is (kind == "CLAI")


@pytest.mark.parametrize(
    ("text", "changes", "fields"),
    [
        (MT, ("115517,21", "115517,22"), {"amount"}),
        (MT, ("ESTT//EUR", "ESTT//USD"), {"amount"}),
        (MT, ("ESTT//EUR", "ESTT//NEUR"), {"amount"}),
        (MT, ("DE0007236101", "JP3633400001"), {"security"}),
        (MT, ("UNIT/500,", "UNIT/5000,"), {"quantity"}),
        (MT, ("UNIT/500,", "UNIT/50,"), {"amount"}),
        (MT, ("UNIT/", "FAMT/"), {"quantity_type"}),
        (MT, ("O545", "O547"), {"direction"}),
        (MT, ("O545", "O544"), {"payment"}),
        (MT, ("EUR231,15", "EUR231,"), {"price"}),
        (MT, ("TRAD//20261218", "TRAD//20261217"), {"trade_date"}),
        (MT, ("SETT//20261222", "SETT//20261223"), {"settlement_date"}),
        (MT, ("ESET//20261222", "ESET//20261221"), {"settlement_date"}),
        (MT, ("SAFE//7001", "SAFE//7002"), {"account"}),
        (MT, ("CASH//C1", "CASH//C2"), {"cash_account"}),
        (MT, ("DAKVDEFF", "MGTCBEBE"), {"place"}),
        (MT, with_party("95P::DEAG//OTHRDEFF"), {"agent"}),
        (MT, with_party("95P::DEAG//AGNTDEFF500"), {"agent"}),
        (ISO, with_chain("Dlvrg", "MGTCBEBE", "OTHRDEFF"), {"place", "agent"}),
        (ISO, ("115517.21", "125517.21"), {"amount"}),
        (ISO, ("DE0007236101", "JP3633400001"), {"security"}),
        (ISO, ("RECE", "DELI"), {"direction"}),
        (ISO, ("APMT", "FREE"), {"payment"}),
        (ISO, ("DBIT", "CRDT"), {"cash_direction"}),
        (ISO, ("Unit>", "FaceAmt>"), {"quantity_type"}),
        (ISO, ("231.15", "232.15", "7001", "7002"), {"price", "account"}),
        (ISO, ("2026-12-18", "2026-12-17"), {"trade_date"}),
    ],
    ids=lambda value: "" if isinstance(value, str) else " ".join(sorted(value)),
)
def test_a_confirmation_that_differs_does_not_count_until_it_is_corrected(
    text: str, changes: tuple[str, ...], fields: set[str]
):
    wrong = edited(text, *changes)
    found = after(wrong)
    assert ({one.field for one in found.discrepancies}, found.settled, found.has_moved) == (fields, 0, True)
    if text is MT:
        for messages in permutations(
            (wrong, edited(wrong, "NEWM", "RVSL"), edited(MT, "SEME//C1", "SEME//C3"))
        ):
            found = after(*messages)
            assert (found.state, found.discrepancies) == ("settled", ())


@pytest.mark.parametrize(
    "pair",
    [
        (HALF, edited(HALF, "SEME//C1", "SEME//C2", "NEWM", "NEWM/DUPL")),
        (with_header(HALF_ISO, "B1"), with_header(HALF_ISO, "B2", "<CpyDplct>DUPL</CpyDplct>")),
        (with_header(HALF_ISO, "B1"), with_header(HALF_ISO, "B2", "<PssblDplct>true</PssblDplct>")),
    ],
    ids=["MT", "duplicate", "possible duplicate"],
)
def test_a_duplicate_counts_once(pair: tuple[str, str]):
    for messages in (pair, pair[::-1], pair[1:]):
        found = after(*messages)
        assert (found.state, found.settled, found.discrepancies) == ("partly_settled", 250, ())


@pytest.mark.parametrize(("number", "fields"), [("7001", []), ("7002", ["agent"])])
def test_the_buyers_agent_is_compared_by_its_number(number: str, fields: list[str]):
    sale = replace(SENT, movement=Movement.DELIVER, other=SettlementSide(participant="7001"))
    named = f"<PrtryId><Id>{number}</Id><Issr>DAKV</Issr></PrtryId>"
    for text in (
        edited(MT, "O545", "O547", *with_party(f"95R::REAG/DAKV/{number}")),
        edited(ISO, "RECE", "DELI", "DBIT", "CRDT", *with_chain("Rcvg", "DAKVDEFF", named)),
    ):
        assert [one.field for one in after(text, sent=sale).discrepancies] == fields


@pytest.mark.parametrize(
    ("text", "quantity"),
    [
        (MT, 500),
        (edited(MT, "UNIT/500,", "UNIT/300,", "115517,21", "69310,33"), 300),
        (edited(MT, "UNIT/500,", "UNIT/300,\n:36B::RSTT//UNIT/200,", "115517,21", "69310,33"), 300),
    ],
    ids=["whole", "part", "part with the rest"],
)
def test_the_same_confirmation_under_a_new_reference_may_be_a_second_settlement(text: str, quantity: int):
    second = edited(text, "SEME//C1", "SEME//C2")
    copy = edited(text, "SEME//C1", "SEME//C3", "NEWM", "NEWM/COPY")
    too_much = (("quantity", str(2 * quantity), "500"),)
    for messages, discrepancies in (
        ((text, second), too_much),
        ((copy, text, second), too_much),
        ((text, text, copy), ()),
        ((copy, text, text), ()),
        ((text, second, edited(second, "NEWM", "RVSL")), ()),
    ):
        found = after(*messages)
        assert (found.settled, found.discrepancies) == (quantity, discrepancies)


def test_the_face_amount_counts_and_not_the_amortised_value():
    bond = replace(SENT, quantity_type=QuantityType.FACE_AMOUNT)
    pair = "<OrgnlAndCurFace><FaceAmt>500</FaceAmt><AmtsdVal>450.5</AmtsdVal></OrgnlAndCurFace>"
    for text in (
        edited(MT, "UNIT/500,", "AMOR/450,5\n:36B::ESTT//FAMT/500,"),
        edited(ISO, "<Qty><Unit>500</Unit></Qty>", pair),
    ):
        assert after(text, sent=bond).settled == Decimal(500)


@pytest.mark.parametrize(("amortised", "kept"), [("500,", None), ("450,5", "450.5")])
def test_an_mt515_may_state_both_quantities(amortised: str, kept: str | None):
    lines = f"\n:16R:CONFDET\n:36B::CONF//AMOR/{amortised}\n:36B::CONF//FAMT/500,\n:16S:CONFDET\n-}}"
    [decoded] = SwiftMtFormat().decode((HEAD.replace("O545", "O515") + lines).encode())
    quantity = decoded.fields["CONFDET"]["36CONF"]
    assert (quantity["type"], quantity.get("amortised"), decoded.doubts) == ("FAMT", kept, ())


@pytest.mark.parametrize(
    ("text", "code"),
    [
        (status("IPRC//WXYZ"), "IPRC//WXYZ"),
        (status("SETT/DTCY/XPRS"), "SETT/DTCY/XPRS"),
        (status("SPRC//PACK"), "SPRC//PACK"),
        (advice(f"<PrcgSts><Prtry><PrtrySts>{OWN_CODE}</PrtrySts></Prtry></PrcgSts>"), "CUST/XY12"),
    ],
    ids=lambda value: value[-12:],
)
def test_an_unknown_status_is_shown_as_it_came_and_changes_nothing(text: str, code: str):
    found = after(status("MTCH//NMAT"), text)
    assert (found.state, found.status.stage, found.unknown_codes) == ("accepted", "unmatched", (code,))


def test_an_unknown_reason_refuses_nothing():
    found = after(advice("<SttlmSts><Pdg><Rsn><Cd><Cd>WXYZ</Cd></Cd></Rsn></Pdg></SttlmSts>"))
    assert (found.state, found.status.reasons[0].code) == ("pending", "WXYZ")


def test_the_manual_has_the_table_of_the_code():
    manual = (Path(__file__).parents[4] / "docs/integrators/custodians.md").read_text()
    rows = re.findall(r"^\| `(\w+)` \|[^|]*\|([^|]*)\| `(\w+)` \|$", manual, re.MULTILINE)
    listed = {event: (set(re.findall(r"\w+", sources)), target) for event, sources, target in rows}
    assert listed == {event: (set(sources), target) for event, (sources, target) in TRANSITIONS.items()}
    assert all(f"| `{state}` |" in manual for state in State)


def paying(amount: str, quantity: int = 500, reference: str = "C1"):
    return edited(MT, "115517,21", amount, "UNIT/500", f"UNIT/{quantity}", "SEME//C1", f"SEME//{reference}")


@pytest.mark.parametrize(
    ("messages", "state", "paid", "difference"),
    [
        ([paying("115542,21")], "settled", "115542.21", "25"),
        ([paying("115492,21")], "settled", "115492.21", "-25"),
        ([edited(ISO, "115517.21", "115518.71")], "settled", "115518.71", "1.5"),
        ([paying("115542,22")], "delivered", "0", "0"),
        ([edited(paying("115518,"), "ESTT//EUR", "ESTT//USD")], "delivered", "0", "0"),
        ([paying("115518,")] * 2, "settled", "115518", "0.79"),
        ([paying("115518,"), edited(paying("115518,"), "NEWM", "RVSL")], "reversed", "0", "0"),
        ([paying("23113,44", 100)], "partly_settled", "23113.44", "10"),
        ([paying("23113,44", 100), paying("92428,77", 400, "C2")], "settled", "115542.21", "25"),
        ([paying("23123,44", 100), paying("92393,77", 400, "C2")], "settled", "115517.21", "0"),
        ([paying("23203,44", 100), paying("92313,77", 400, "C2")], "settled", "115517.21", "0"),
        ([paying("23078,44", 100), paying("92463,77", 400, "C2")], "settled", "115542.21", "25"),
    ],
)
def test_an_amount_within_tolerance_settles(messages: list[str], state: str, paid: str, difference: str):
    for order in permutations(messages):
        found = after(*order, tolerance=25)
        assert (found.settled_amount, found.difference) == (Decimal(paid), Decimal(difference))
    assert after(*messages, tolerance=25).state == state


def test_parts_share_one_tolerance():
    for order in permutations([paying("23123,44", 100), paying("92433,77", 400, "C2")]):  # each 20 more
        found = after(*order, tolerance=25)
        assert (found.state, [one.field for one in found.discrepancies]) == ("partly_settled", ["amount"])


@pytest.mark.parametrize(
    ("number", "state"), [("00000901", "settled"), ("901", "settled"), ("9010", "delivered")]
)
def test_participant_numbers_are_compared_as_numbers(number: str, state: str):
    sent = replace(SENT, place="DTCYUS33", other=SettlementSide(participant="0901"))
    text = edited(MT, "DAKVDEFF", "DTCYUS33", *with_party(f"95R::DEAG/DTCYID/{number}"))
    assert after(text, sent=sent).state == state


def test_a_pending_release_is_a_known_status():
    found = after(status("TPRC//MOPN"))
    assert (found.state, found.unknown_codes) == ("accepted", ())
