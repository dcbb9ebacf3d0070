"""The fields of MT578, sese.028, sese.029 and semt.020 that are read, and the faults that reject them."""

from dataclasses import replace
from datetime import date
from decimal import Decimal
from functools import cache
from zoneinfo import ZoneInfo

import pytest
from scenes.settlement.allegements import Alleged

from adapters.formats.iso20022.settings import Iso20022Settings
from adapters.formats.swift_mt.settings import SwiftMtSettings
from canonical.amounts import Money
from canonical.settlement.allegement import AllegementFunction, SettlementAllegement
from canonical.settlement.instruction import Movement, QuantityType

UTI = "YAKUJOTRIALBROKER023" + "A" * 32
STATED = Alleged(uti=UTI, prepared="20261120181500")
EXPECTED = SettlementAllegement(
    function=AllegementFunction.NEW,
    reference="A1",
    prepared="2026-11-20T18:15:00",
    account="F1",
    security="JP3633400001",
    movement=Movement.DELIVER,
    is_free=False,
    quantity=Decimal(20_000),
    quantity_type=QuantityType.UNITS,
    trade_date=date(2026, 11, 20),
    settlement_date=date(2026, 11, 25),
    amount=Money(amount=Decimal(56_972_601), currency="JPY"),
    transaction_type="TRAD",
    uti=UTI,
    place="JJSDJPJT",
    chain=("BAGTJPJT", "BRKAJPJT"),
)
both = pytest.mark.parametrize("standard", ["mt", "iso"])


@cache
def get_settings(standard: str):
    return SwiftMtSettings() if standard == "mt" else Iso20022Settings()


def read(standard: str, raw: bytes, old: str = "", new: str = ""):
    assert old.encode() in raw
    settings = get_settings(standard)
    [message] = settings.codec("", {}).decode(raw.replace(old.encode(), new.encode()))
    return settings.read_allegement(message, ZoneInfo("Asia/Tokyo"))


@both
def test_both_standards_say_the_same(standard: str):
    assert read(standard, STATED.write(standard)).allegement == EXPECTED
    receipt = read(standard, STATED.write(standard, movement="RECE", amount=None)).allegement
    assert receipt == replace(EXPECTED, movement=Movement.RECEIVE, is_free=True, amount=None)
    assert read(standard, STATED.write(standard, "NEWM/DUPL")).allegement == EXPECTED.content


@both
@pytest.mark.parametrize(("code", "function"), [("CANC", "cancel"), ("REMO", "remove")])
def test_an_end_names_its_allegement(standard: str, code: str, function: str):
    end = read(standard, STATED.write(standard, code)).allegement
    assert (end.function, end.reference, end.account, end.prepared) == (
        function,
        "A1",
        "F1",
        EXPECTED.prepared,
    )
    repeated = (
        (None,) * 3 if (standard, code) == ("iso", "CANC") else ("JP3633400001", 20_000, date(2026, 11, 25))
    )
    assert (end.security, end.quantity, end.settlement_date) == repeated


NUMBERED = {"chain": ("", "BRKAJPJT"), "participant": "12345", "issuer": "JSDC"}
FACE = {"quantity_type": QuantityType.FACE_AMOUNT}
RATE = "<DealPric><Tp><Yldd>{}</Yldd></Tp><Val><Rate>99.5</Rate></Val></DealPric></TradDtls>"
REPO = '<SctiesFincgDtls><TermntnTxAmt><Amt Ccy="JPY">1</Amt></TermntnTxAmt></SctiesFincgDtls><SttlmParams>'
VARIANTS = [
    ("mt", ":95P::DEAG//BAGTJPJT", ":95R::DEAG/JSDC/12345", NUMBERED),
    ("mt", ":95P::SELL//BRKAJPJT", ":95Q::SELL//A BROKER", {"chain": ("BAGTJPJT", "")}),
    ("mt", "ISIN JP3633400001", "/JP/7203", {"security": "7203"}),
    ("mt", "UNIT/20000,", "AMOR/15000,\r\n:36B::SETT//FAMT/20000,", FACE),
    ("mt", ":98A::SETT//20261125", ":98B::SETT//SEOP", {"settlement_date": None}),
    ("mt", ":35B:", ":90B::DEAL//ACTU/JPY2845,5\r\n:35B:", {"price": Decimal("2845.5")}),
    ("mt", ":35B:", ":90B::DEAL//ACTU/JPY0,\r\n:35B:", {}),
    ("mt", ":35B:", ":90A::DEAL//PRCT/99,5\r\n:35B:", {"percent": Decimal("99.5")}),
    ("mt", ":35B:", ":90A::DEAL//YIEL/1,5\r\n:35B:", {}),
    ("mt", "SETR//TRAD", "SETR/CUST/ABCD", {"transaction_type": None}),
    ("mt", f":20U::TRRF//{UTI}", ":20C::COMM//K1", {"uti": None, "common": "K1"}),
    ("mt", f":20U::TRRF//{UTI}", ":20C::TRRF//DEAL1", {"uti": None}),
    ("mt", ":16S:AMT", ":16S:AMT\r\n:16R:AMT\r\n:19A::EXEC//JPYX\r\n:16S:AMT", {}),
    ("iso", "<AnyBIC>BAGTJPJT</AnyBIC>", "<PrtryId><Id>12345</Id><Issr>JSDC</Issr></PrtryId>", NUMBERED),
    ("iso", "<Unit>20000</Unit>", "<FaceAmt>20000</FaceAmt>", FACE),
    ("iso", "<Dt>2026-11-25</Dt>", "<DtTm>2026-11-25T09:00:00+09:00</DtTm>", {}),
    ("iso", "</TradDtls>", RATE.format("false"), {"percent": Decimal("99.5")}),
    ("iso", "</TradDtls>", RATE.format("true"), {}),
    ("iso", "TradId>", "UnqTxIdr>", {}),
    ("iso", "</Pmt>", "</Pmt><CmonId>K1</CmonId>", {"common": "K1"}),
    ("iso", "<TxId>A1</TxId>", "<TxId>NONREF</TxId><MktInfrstrctrTxId>A1</MktInfrstrctrTxId>", {}),
    ("iso", "<SttlmParams>", REPO, {}),
    ("iso", "T18:15:00+09:00", "T09:15:00Z", {}),
    ("iso", "sese.028.001.10", "sese.028.002.10", {}),
]


@pytest.mark.parametrize(("standard", "old", "new", "changes"), VARIANTS)
def test_other_forms_of_a_field(standard: str, old: str, new: str, changes: dict):
    assert read(standard, STATED.write(standard), old, new).allegement == replace(EXPECTED, **changes)


FAULTS = [
    ("mt", "NEWM", "NEWM", "PREA", "GENL/23/function", "unknown_code"),
    ("mt", "NEWM", ":23G:NEWM", ":23G:NEWM\r\n:23G:CANC", "GENL/23", "structure"),
    ("mt", "CANC", "PREV", "RELA", "GENL/LINK/20PREV/reference", "required"),
    ("mt", "NEWM", ":97A::SAFE//F1\r\n", "", "FIAC/97SAFE/account", "required"),
    ("mt", "NEWM", "19A::SETT", "19A::DEAL", "SETDET/AMT/19SETT/amount", "required"),
    ("mt", "NEWM", "REDE//DELI", "REDE//BOTH", "TRADDET/22REDE/code", "malformed"),
    ("mt", "NEWM", "SETT//20261125", "SETT//20261131", "TRADDET/98SETT/date", "malformed"),
    ("mt", "NEWM", "UNIT/20000,", "UNIT/0,", "FIAC/36SETT/quantity", "malformed"),
    ("mt", "NEWM", "UNIT/20000,", "UNIT/20000,\r\n:36B::SETT//UNIT/1,", "FIAC/36SETT", "structure"),
    ("mt", "NEWM", "SELL//BRKAJPJT", "PSET//DTCYUS33", "SETDET/SETPRTY/95PSET/bic", "structure"),
    ("mt", "NEWM", "\r\n:16S:SETDET\r\n-}", "", "text", "structure"),
    ("iso", "NEWM", "<TxId>A1<", "<TxId>NONREF<", "TxId", "required"),
    ("iso", "NEWM", "JP3633400001", "7203", "FinInstrmId/ISIN", "malformed"),
    ("iso", "NEWM", ">20000<", ">-5<", "QtyAndAcctDtls/SttlmQty/Unit", "malformed"),
    ("iso", "NEWM", 'Ccy="JPY"', 'Ccy="ABC"', "SttlmAmt/Amt", "malformed"),
    ("iso", "REMO", "<TxId>A1</TxId>", "", "AcctSvcrTxId/TxId", "required"),
]


@pytest.mark.parametrize(("standard", "function", "old", "new", "field", "rule"), FAULTS)
def test_a_fault_rejects_it(standard: str, function: str, old: str, new: str, field: str, rule: str):
    reading = read(standard, STATED.write(standard, function), old, new)
    assert (reading.allegement, [(one.field, one.rule) for one in reading.problems]) == (
        None,
        [(field, rule)],
    )


def test_the_cancellation_of_another_message_is_no_allegement():
    assert read("iso", STATED.write("iso", "CANC"), "AllgmtNtfctnTxId", "ConfId") is None


@pytest.mark.heavy
def test_no_damage_of_a_field_raises():
    lines = STATED.write("mt").split(b"\r\n")
    for index, line in list(enumerate(lines))[1:-1]:
        for new in (
            [],
            [line, line],
            [line[:12]],
            [line[:12] + b"?/x"],
            [line + b"\xff"],
            [line + b"9" * 200],
        ):
            reading = read("mt", b"\r\n".join([*lines[:index], *new, *lines[index + 1 :]]))
            assert bool(reading.problems) is (reading.allegement is None), new
