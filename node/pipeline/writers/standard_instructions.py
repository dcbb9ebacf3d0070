"""Read a standard instruction, cancellation or release by the standards' own field names.

No mapping is involved, so that node.pipeline.writers.read_back catches a wrong mapping.
"""

from collections.abc import Callable, Mapping
from decimal import Decimal
from functools import cache
from typing import Any, Final

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Getter, compile_all_getter, compile_getter, parse_path

Reading = dict[str, Any]
"""A message's field values, by the names that an alarm uses; None for an omitted field."""

_MT_QUANTITIES: Final = {"UNIT": "units", "FAMT": "face_amount"}
_MT_MOVEMENTS: Final = {"541": "receive", "543": "deliver"}
_ISO_MOVEMENTS: Final = {("RECE", "APMT"): "receive", ("DELI", "APMT"): "deliver"}
_MT_AMOUNTS: Final = {"19DEAL": "gross", "19ACRU": "accrued", "19EXEC": "commission"}
_MT_SETTLED: Final = ("19SETT", "19OCMT", "19RESU")
_ISO_CHAINS: Final = ("DlvrgSttlmPties", "RcvgSttlmPties")
_ISO_RECEIVER: Final = "AppHdr/To/FIId/FinInstnId/BICFI"
_ISO_AMOUNTS: Final = {"TradAmt": "gross", "AcrdIntrstAmt": "accrued", "ExctgBrkrAmt": "commission"}
_get_mt_amounts: Final = compile_all_getter(parse_path("SETDET/AMT"))
_get_mt_parties: Final = compile_all_getter(parse_path("SETDET/SETPRTY"))


def find_reader(message: str) -> Callable[[NativeMessage], Reading] | None:
    """Return the reader for a native message type; None for a firm's own layout."""
    return _READERS.get(message.partition(".00")[0])


def _read_mt(decoded: NativeMessage) -> Reading:
    at = _lookup(decoded)
    movement = _MT_MOVEMENTS.get(decoded.message[-3:])
    blocks = _get_mt_amounts(decoded.fields)
    amounts = [(name, part) for entry in blocks for name, part in entry.items() if name.startswith("19")]
    settled: dict[str, dict[str, str]] = next((entry for entry in blocks if "19SETT" in entry), {})
    net, original, result, rate = (settled.get(name, {}) for name in (*_MT_SETTLED, "92EXCH"))
    return {
        "function": {"NEWM": "new", "PREA": "hold", "CANC": "cancel"}.get(at("GENL/23/function")),
        "reference": at("GENL/20SEME/reference"),
        "cancelled reference": at("GENL/LINK/20PREV/reference"),
        "direction": movement,
        "own account": at("FIAC/97SAFE/account"),
        "own cash account": at("FIAC/97CASH/account"),
        "security": at("TRADDET/35/isin") or at("TRADDET/35/code"),
        "quantity": _number(at("FIAC/36SETT/quantity")),
        "quantity type": _MT_QUANTITIES.get(at("FIAC/36SETT/type")),
        "price": _price(at("TRADDET/90DEAL/type"), at("TRADDET/90DEAL/price"), at("TRADDET/90DEAL/currency")),
        "trade date": at("TRADDET/98TRAD/date"),
        "settlement date": at("TRADDET/98SETT/date"),
        "settlement amount": (net.get("currency"), _number(net.get("amount"))),
        "original amount": _money(original.get("currency"), original.get("amount")),
        "resulting amount": _money(result.get("currency"), result.get("amount")),
        "exchange rate": _rate(rate.get("currency"), rate.get("to_currency"), rate.get("rate")),
        "days accrued": _number(at("TRADDET/99DAAC/number")),
        "factor": _number(at("TRADDET/FIA/92CUFC/rate")),
        "place of settlement": at("SETDET/SETPRTY/95PSET/bic"),
        "receiver": at("header/receiver"),
        **_read_mt_parties(decoded, is_receipt=movement == "receive"),
        "amounts": [
            (_MT_AMOUNTS.get(name, name), part.get("currency"), _number(part.get("amount")))
            for name, part in amounts
            if name not in _MT_SETTLED
        ],
    }


def _read_mt_parties(decoded: NativeMessage, *, is_receipt: bool) -> Reading:
    entries = _get_mt_parties(decoded.fields)
    agent, firm = ("95DEAG", "95SELL") if is_receipt else ("95REAG", "95BUYR")
    parties = {name: entry[name] for entry in entries for name in (agent, firm) if name in entry}
    names = {name: one.get("bic") or one.get("party") or one.get("name") for name, one in parties.items()}
    accounts = {name: entry.get("97SAFE", {}).get("account") for entry in entries for name in entry}
    return {
        "counterparty's agent": names.get(agent),
        "counterparty": names.get(firm),
        "counterparty's account": accounts.get(firm) or accounts.get(agent),
    }


def _read_iso_instruction(decoded: NativeMessage) -> Reading:
    at = _lookup(decoded)
    kind = "SttlmTpAndAddtlParams"
    movement = _ISO_MOVEMENTS.get((at(f"{kind}/SctiesMvmntTp"), at(f"{kind}/Pmt")))
    units, face = (at(f"QtyAndAcctDtls/SttlmQty/Qty/{name}") for name in ("Unit", "FaceAmt"))
    value = "TradDtls/DealPric/Val"
    usual = "DBIT" if movement == "receive" else "CRDT"
    sign = 1 if at("SttlmAmt/CdtDbtInd") == usual else -1  # else cash and securities move the same way
    original, exchange = "SttlmAmt/OrgnlCcyAndOrdrdAmt", "SttlmAmt/FXDtls"
    chain, own_chain = _ISO_CHAINS if movement == "receive" else _ISO_CHAINS[::-1]
    firm = next(filter(at, (f"{chain}/Pty{number}" for number in (5, 4, 3))), f"{chain}/Pty2")
    return {
        "function": "new",
        "reference": at("TxId"),
        "direction": movement,
        "own account": at("QtyAndAcctDtls/SfkpgAcct/Id"),
        "own cash account": at("QtyAndAcctDtls/CshAcct/Prtry") or at("QtyAndAcctDtls/CshAcct/IBAN"),
        "security": at("FinInstrmId/ISIN") or at("FinInstrmId/OthrId/Id"),
        "quantity": _number(units or face),
        "quantity type": "units" if units else "face_amount",
        "price": _price("PRCT", at(f"{value}/Rate"), None)
        or _price("ACTU", at(f"{value}/Amt/#"), at(f"{value}/Amt/@Ccy")),
        "trade date": _day(at("TradDtls/TradDt/Dt/Dt")),
        "settlement date": _day(at("TradDtls/SttlmDt/Dt/Dt")),
        "settlement amount": _money(at("SttlmAmt/Amt/@Ccy"), at("SttlmAmt/Amt/#"), sign) or (None, None),
        "original amount": _money(at(f"{original}/@Ccy"), at(f"{original}/#"), sign),
        "resulting amount": _money(at(f"{exchange}/RsltgAmt/@Ccy"), at(f"{exchange}/RsltgAmt/#"), sign),
        "exchange rate": _rate(*(at(f"{exchange}/{name}") for name in ("UnitCcy", "QtdCcy", "XchgRate"))),
        "days accrued": _number(at("TradDtls/NbOfDaysAcrd")),
        "factor": _number(at("FinInstrmAttrbts/CurFctr")),
        "place of settlement": at(f"{chain}/Dpstry/Id/AnyBIC"),
        "own depository": at(f"{own_chain}/Dpstry/Id/AnyBIC"),
        "receiver": at(_ISO_RECEIVER),
        "counterparty's agent": at(f"{chain}/Pty1/Id/AnyBIC") or at(f"{chain}/Pty1/Id/PrtryId/Id"),
        "counterparty": at(f"{firm}/Id/AnyBIC")
        or at(f"{firm}/Id/PrtryId/Id")
        or at(f"{firm}/Id/NmAndAdr/Nm"),
        "counterparty's account": at(f"{firm}/SfkpgAcct/Id") or at(f"{chain}/Pty1/SfkpgAcct/Id"),
        "directions": {name: part.get("CdtDbtInd") for name, part in (at("OthrAmts") or {}).items()},
        "amounts": [
            (_ISO_AMOUNTS.get(name, name), part["Amt"].get("@Ccy"), _iso_amount(name, part, usual))
            for name, part in (at("OthrAmts") or {}).items()
        ],
    }


def _iso_amount(name: str, part: dict[str, Any], usual: str) -> Decimal | None:
    """Return a listed amount. Accrued interest is negative if it is paid against the usual direction."""
    amount = _number(part["Amt"].get("#"))
    return -amount if amount and name == "AcrdIntrstAmt" and part.get("CdtDbtInd", usual) != usual else amount


def _read_iso_cancellation(decoded: NativeMessage) -> Reading:
    at, about = _lookup(decoded), "AcctOwnrTxId/SctiesSttlmTxId"
    return {
        "function": "cancel",
        "cancelled reference": at(f"{about}/TxId"),
        "direction": _ISO_MOVEMENTS.get((at(f"{about}/SctiesMvmntTp"), at(f"{about}/Pmt"))),
        **({"own account": account} if (account := at("SfkpgAcct/Id")) else {}),
    }


def _read_mt_release(decoded: NativeMessage) -> Reading:
    at = _lookup(decoded)
    return {
        "function": "release" if at("REQD/22SETT/code") == "YPRE" else None,
        "reference": at("GENL/20SEME/reference"),
        "released reference": at("REQD/20PREV/reference"),
        "own account": at("GENL/97SAFE/account"),
    }


def _read_iso_release(decoded: NativeMessage) -> Reading:
    at = _lookup(decoded)
    return {
        "function": "release" if at("ReqDtls/HldInd/Ind") in ("false", "0") else None,
        "released reference": at("ReqDtls/Ref/AcctOwnrTxId"),
        "own account": at("SfkpgAcct/Id"),
    }


_READERS: Final[Mapping[str, Callable[[NativeMessage], Reading]]] = {
    "MT530": _read_mt_release,
    "sese.030": _read_iso_release,
    "MT541": _read_mt,
    "MT543": _read_mt,
    "sese.023": _read_iso_instruction,
    "sese.020": _read_iso_cancellation,
}


def _lookup(decoded: NativeMessage) -> Callable[[str], Any]:
    return lambda path: _compile_path(path)(decoded.fields)


@cache  # the paths are this module's constants
def _compile_path(path: str) -> Getter:
    return compile_getter(parse_path(path))


def _number(text: str | None) -> Decimal | None:
    return Decimal(text) if text else None


def _money(currency: str | None, text: str | None, sign: int = 1) -> tuple[str | None, Decimal] | None:
    return (currency, sign * Decimal(text)) if text else None


def _rate(
    unit: str | None, quoted: str | None, text: str | None
) -> tuple[str | None, str | None, Decimal] | None:
    return (unit, quoted, Decimal(text)) if text else None


def _price(kind: str, text: str | None, currency: str | None) -> tuple[str, Decimal, str | None] | None:
    return (kind, Decimal(text), currency) if text else None


def _day(text: str | None) -> str | None:
    return text.replace("-", "") if text else None
