"""Reading an asset manager's setr.027: each element is used, or rejected by its name."""

from typing import Any

import pytest
from scenes.messages.iso_trade import COMMISSION, NAME, PLAIN, TAX, text_of, trade
from scenes.messages.mapping_scene import codec, given_for, mapping, read_with_mapping, sample

from adapters.clock import current_time
from adapters.mapping.mapping import read_native
from adapters.mapping.reader.objections import list_ignored_problems
from adapters.mapping.writer.write import write_native

BOOK = "<BookVal><Amt Ccy='JPY'>7</Amt></BookVal>"


def fund_of(**parts: str) -> Any:
    """The fund's figures, of a message that is taken."""
    read = trade(**parts)
    assert read.problems == ()
    return read.messages[-1].model_dump(mode="json")["funds"][0]


def jpy(amount: int) -> dict[str, str]:
    return {"amount": str(amount), "currency": "JPY"}


REFUSED = {
    "a second investor": (
        {"investors": PLAIN["investors"] + "<Invstr><SfkpgAcct>F2</SfkpgAcct></Invstr>"},
        {"OthrBizPties/Invstr"},
    ),
    "a second leg": (
        {"rest": "<TwoLegTxDtls><ClsgDt><Dt><Dt>2026-12-14</Dt></Dt></ClsgDt></TwoLegTxDtls>"},
        {"TwoLegTxDtls"},
    ),
    "money for a purchase": ({"net": PLAIN["net"] + "<CdtDbtInd>CRDT</CdtDbtInd>"}, {"SttlmAmt/CdtDbtInd"}),
    "commission given back": (
        {
            "net": "<Amt Ccy='JPY'>299730</Amt>",
            "amounts": (COMMISSION + TAX).replace("</Amt></Ex", "</Amt><CdtDbtInd>CRDT</CdtDbtInd></Ex"),
        },
        {"OthrAmts[1]/ExctgBrkrAmt"},
    ),
    "commission given twice, unlike": (
        {"details": "<Comssn><Tp><Cd>FLAT</Cd></Tp><Comssn><Rate>0.1</Rate></Comssn>"
         "<TtlComssn><Amt Ccy='JPY'>400</Amt></TtlComssn></Comssn>"},
        {"OthrAmts[1]/ExctgBrkrAmt"},
    ),
    "free of payment": ({"after_side": "<Pmt>FREE</Pmt>"}, {"TradDtls/Pmt"}),
    "a reversal": ({"before": "<BizPrcTp><Cd>RSAL</Cd></BizPrcTp>"}, {"TradDtls/BizPrcTp/Cd"}),
    "a loan": ({"settlement": "<SttlmParams><SttlmTxTp><Cd>SECL</Cd></SttlmTxTp></SttlmParams>"},
               {"SttlmParams/SttlmTxTp/Cd"}),
    "a hold in the shape of a sese.023": (
        {"settlement": "<SttlmParams><SttlmTxTp><Cd>TRAD</Cd></SttlmTxTp>"
         "<HldInd><Ind>true</Ind></HldInd></SttlmParams>"},
        {"SttlmParams/HldInd"},
    ),
    "an account in the shape of a sese.023": (
        {"settlement": "<RcvgSttlmPties><Pty1><Id><AnyBIC>CUSTJPJT</AnyBIC></Id>"
         "<SfkpgAcct><Id>A7</Id></SfkpgAcct></Pty1></RcvgSttlmPties>"},
        {"RcvgSttlmPties/Pty1/SfkpgAcct"},
    ),
    "a margin trade": ({"details": "<CshMrgn>MRGO</CshMrgn>"}, {"TradDtls/CshMrgn"}),
    "a yield": ({"price": "<Val><Rate>1.5</Rate></Val><Tp>YIEL</Tp>"}, {"TradDtls/DealPric/Tp"}),
    "a face amount with a price of unknown unit": (
        {"quantity": "<Qty><FaceAmt>600</FaceAmt></Qty>"}, {"TradDtls/DealPric/Val/Amt"}),
    "money on another day": (
        {"net": PLAIN["net"] + "<ValDt><Dt>2026-11-26</Dt></ValDt>"}, {"SttlmAmt/ValDt/Dt"}),
    "money in another currency": (
        {"net": PLAIN["net"] + "<OrgnlCcyAndOrdrdAmt Ccy='USD'>2000</OrgnlCcyAndOrdrdAmt>"},
        {"SttlmAmt/OrgnlCcyAndOrdrdAmt"}),
    "a gross amount that comes": (
        {"gross": PLAIN["gross"] + "<CdtDbtInd>CRDT</CdtDbtInd>"}, {"TradDtls/GrssTradAmt/CdtDbtInd"}),
    "a trade that is passed on": (
        {"parties": "<StepOutFirm><Id><AnyBIC>BRKBJPJT</AnyBIC></Id></StepOutFirm>"},
        {"ConfPties[1]/StepOutFirm"}),
    "two executing brokers": (
        {"parties": "".join(f"<ExctgBrkr><Id><AnyBIC>{bic}</AnyBIC></Id></ExctgBrkr></ConfPties><ConfPties>"
                            for bic in ("BRKAJPJT", "BRKBJPJT")) + f"<Buyr>{PLAIN['buyer']}</Buyr>"},
        {"ConfPties[1]/ExctgBrkr/Id/AnyBIC"}),
    "a price in another currency": (
        {"price": PLAIN["price"].replace("JPY", "USD")}, {"TradDtls/GrssTradAmt/Amt/@Ccy"}),
    "a broker by name alone": (
        {"seller": "<Id><NmAndAdr><Nm>Broker A</Nm></NmAndAdr></Id>"}, {"ConfPties/ExctgBrkr/Id/AnyBIC"}),
    "a settlement date that nobody knows": (
        {"settles": "<Cd><Cd>WISS</Cd></Cd>"}, {"TradDtls/SttlmDt/Cd/Cd"}),
}  # fmt: skip


@pytest.mark.parametrize(("parts", "fields"), REFUSED.values(), ids=REFUSED)
def test_an_element_that_the_network_cannot_carry_is_rejected_by_its_name(
    parts: dict[str, str], fields: set[str]
):
    """The rejection names the element, and no consequential problem."""
    assert {problem.field for problem in trade(**parts).problems} == fields


def test_commission_in_another_currency_is_refused():
    amounts = (COMMISSION + TAX).replace("'JPY'>300", "'USD'>300")
    [problem] = trade(amounts=amounts).problems
    assert (problem.field, problem.value) == ("OthrAmts[1]/ExctgBrkrAmt", "USD 300")


def test_a_total_commission_is_the_commission():
    details = (
        "<Comssn><Tp><Cd>BRKR</Cd></Tp><Comssn><Rate>0.1</Rate></Comssn>"
        "<TtlComssn><Amt Ccy='JPY'>300</Amt></TtlComssn></Comssn>"
    )
    for amounts in (TAX, COMMISSION + TAX):  # also where it repeats what stands elsewhere
        assert fund_of(details=details, amounts=amounts)["commission"] == jpy(300)


def test_amounts_of_one_kind_add_up():
    """Several OthrAmts may hold commission each, and some of it may be given back."""
    amounts = (
        "<ExctgBrkrAmt><Amt Ccy='JPY'>400</Amt></ExctgBrkrAmt></OthrAmts><OthrAmts>"
        "<ExctgBrkrAmt><Amt Ccy='JPY'>100</Amt><CdtDbtInd>CRDT</CdtDbtInd></ExctgBrkrAmt>"
        "<CsmptnTax><Amt Ccy='JPY'>30</Amt></CsmptnTax>"
    )
    assert fund_of(amounts=amounts)["commission"] == jpy(300)


def test_a_bond_has_the_price_of_one_unit_of_its_face_amount():
    found = fund_of(
        quantity="<Qty><FaceAmt>1000000</FaceAmt></Qty>",
        price="<Val><Rate>99.5</Rate></Val>",
        gross="<Amt Ccy='JPY'>995000</Amt>",
        details="<AcrdIntrstAmt><Amt Ccy='JPY'>1000</Amt></AcrdIntrstAmt>",
        net="<Amt Ccy='JPY'>996330</Amt>",
    )
    assert (found["quantity"], found["price"]["value"], found["accrued"]) == ("1000000", "0.995", jpy(1000))


def test_a_bond_in_dollars_needs_no_commission():
    """The price in percent names no currency: that of the net amount counts for all."""
    found = fund_of(
        quantity="<Qty><FaceAmt>1000000</FaceAmt></Qty>",
        price="<Val><Rate>99.5</Rate></Val>",
        gross="<Amt Ccy='USD'>995000</Amt>",
        net="<Amt Ccy='USD'>995000</Amt>",
        amounts="",
    )
    assert found["commission"] == {"amount": "0", "currency": "USD"}


def test_a_fund_has_its_own_account_also_beside_a_common_code():
    code = "<Id><PrtryId><Id>00000002</Id><Issr>JASDEC</Issr></PrtryId></Id>"
    alone = fund_of(investors=f"<Invstr>{code}</Invstr>")["account"]
    beside = fund_of(investors=f"<Invstr>{code}<SfkpgAcct>F2</SfkpgAcct></Invstr>")["account"]
    assert alone == {"code": "00000002", "scheme": "jasdec"}
    assert beside == {"code": "F2", "scheme": "proprietary"}


@pytest.mark.parametrize(
    ("traded", "day"),
    [
        ("2026-11-19T23:30:00Z", "2026-11-20"),
        ("2026-11-20T23:30:00+09:00", "2026-11-20"),
        ("2026-11-19T15:00:00.123-05:00", "2026-11-20"),
        ("2026-11-20T23:30:00", "2026-11-20"),
    ],
)
def test_a_time_counts_on_the_market_s_own_day(traded: str, day: str):
    assert str(trade(traded=f"<DtTm>{traded}</DtTm>").trade_date) == day


def test_empty_elements_say_nothing():
    """Programs write an element for each field that they know, also where it has no value."""
    place, loan = "<PlcOfTrad><Id><MktIdrCd/></Id></PlcOfTrad>", "<SttlmTxTp><Cd> </Cd></SttlmTxTp>"
    found = trade(after_side=place, settlement=f"<SttlmParams>{loan}</SttlmParams>")
    assert (found.problems, found.messages) == ((), trade().messages)


def test_an_empty_amount_is_asked_for():
    """The empty element may be a commission that got lost."""
    [problem] = trade(amounts="<ExctgBrkrAmt><Amt Ccy='JPY'/></ExctgBrkrAmt>" + TAX).problems
    assert problem.field == "OthrAmts[1]/ExctgBrkrAmt"


def test_a_sale_of_shares_not_held_is_a_sale():
    net = "<Amt Ccy='JPY'>299670</Amt><CdtDbtInd>CRDT</CdtDbtInd>"
    parties = {"buyer": PLAIN["seller"], "seller": PLAIN["buyer"]}
    [instruction, _] = trade(side="SESH", net=net, **parties).messages
    said = instruction.model_dump(mode="json")
    assert (said["terms"]["side"], said["broker"]["bic"]) == ("sell", "BRKAJPJT")


def test_a_security_by_its_code_alone_is_known():
    code = "<OthrId><Id>7203.T</Id><Tp><Cd>RICC</Cd></Tp></OthrId>"
    said = trade(security=code).messages[0].model_dump(mode="json")
    assert said["terms"]["instrument"]["japan_code"] == "7203"


def test_an_irrelevant_element_is_accepted_and_reported():
    """The trace lists each text that no rule looks at, and none that counts."""
    details = "<MtchSts><Cd>MACH</Cd></MtchSts>"
    assert trade(details=details).problems == ()
    [decoded] = codec(NAME).decode(text_of(details=details, amounts=COMMISSION + TAX + BOOK).encode())
    told = {problem.field: problem.value for problem in list_ignored_problems(mapping(NAME), decoded)}
    assert told == {"TradDtls/MtchSts/Cd": "MACH", "OthrAmts/BookVal/Amt": "7"}


MODELS = {
    "ISUP": "tripartite",
    "IDEL": "bilateral",
    "PROP": "own_account",
    "THRU": "through",
    "NISP": "local",
    "DPLX": "duplex",
    "PRAC": "pre_accepted",
}


@pytest.mark.parametrize("model", MODELS)
def test_a_matching_model_is_carried_both_ways(model: str):
    """The model decides whether a trust bank must affirm, and the other side reads it in its copy."""
    [instruction, calculation] = trade(before=f"<BizPrcTp><Cd>{model}</Cd></BizPrcTp>").messages
    assert {each.terms.matching_model for each in (instruction, calculation)} == {MODELS[model]}
    beside = {"@now": current_time(), "@client": {"role": "broker"}, "@copy": "1", "@echo": {}}
    [copy] = write_native(mapping("iso20022/setr.027.block"), instruction, beside)
    assert copy.fields["TradDtls"]["BizPrcTp"] == {"Cd": model}


def test_one_of_several_messages_names_the_model_for_all():
    """A client may name it in the message about the block alone; two models contradict each other."""
    name, raw = sample("iso20022/setr.027/block-and-two-funds")
    block, *funds = raw.decode().split("<TradDtls>")

    def models(*codes: str) -> list[Any]:
        told = [f"<BizPrcTp><Cd>{code}</Cd></BizPrcTp>" if code else "" for code in codes]
        parts = (f"<TradDtls>{model}{rest}" for model, rest in zip(told, funds, strict=True))
        [read] = read_with_mapping(name, "".join((block, *parts)).encode())
        return [*(each.terms.matching_model for each in read.messages), *(p.value for p in read.problems)]

    assert models("PROP", "", "") == models("", "", "PROP") == ["own_account"] * 2
    assert models("PROP", "ISUP", "PROP") == ["ISUP"]


def test_a_rejected_block_is_not_asked_for_its_funds():
    """The funds are in messages of their own, which are sound, and stay."""
    name, raw = sample("iso20022/setr.027/block-and-two-funds")
    head, *_ = codec(name).decode(raw.replace(b"2026-11-20", b"2026-11-31"))
    found = read_native(mapping(name), (head,), given_for(name))
    assert [problem.field for problem in found.problems] == ["TradDtls/TradDt/Dt/Dt"]


def test_a_message_for_no_fund_is_asked_for_one():
    """The message refers to no other messages that would name the funds."""
    name, raw = sample("iso20022/setr.027/block-and-two-funds")
    head, *_ = codec(name).decode(raw)
    del head.fields["NbCnt"]
    found = read_native(mapping(name), (head,), given_for(name))
    assert [problem.field for problem in found.problems] == ["OthrBizPties/Invstr"]


def test_a_wrong_code_for_the_side_is_reported_alone():
    """The broker's role follows from the side in each message of a trade, but is not reported as wrong."""
    name, raw = sample("iso20022/setr.027/block-and-two-funds")
    [read] = read_with_mapping(name, raw.replace(b"BUYI", b"BUYX", 1))
    assert [(problem.field, problem.value) for problem in read.problems] == [("TradDtls/Sd", "BUYX")]
