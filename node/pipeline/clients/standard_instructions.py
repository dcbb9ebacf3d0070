"""Read an MT541, MT543, sese.023 or sese.020 by the standards' own field names.

No mapping is involved, so that node.pipeline.clients.read_back catches a wrong mapping.
"""

from collections.abc import Callable, Mapping
from decimal import Decimal
from typing import Any, Final

from adapters.format import NativeMessage
from adapters.mapping.paths import compile_all_getter, get_first, parse_path

Reading = dict[str, Any]
"""A message's field values, by the names that an alarm uses; None for an omitted field."""

_MT_QUANTITIES: Final = {"UNIT": "units", "FAMT": "face_amount"}
_MT_MOVEMENTS: Final = {"541": "receive", "543": "deliver"}
_ISO_MOVEMENTS: Final = {("RECE", "APMT"): "receive", ("DELI", "APMT"): "deliver"}
_MT_AMOUNTS: Final = {"19DEAL": "gross", "19ACRU": "accrued", "19EXEC": "commission"}
_ISO_AMOUNTS: Final = {"TradAmt": "gross", "AcrdIntrstAmt": "accrued", "ExctgBrkrAmt": "commission"}


def find_reader(message: str) -> Callable[[NativeMessage], Reading] | None:
    """Return the reader for a native message type; None for a firm's own layout."""
    return _READERS.get(message.partition(".00")[0])


def _read_mt(decoded: NativeMessage) -> Reading:
    at = _lookup(decoded)
    movement = _MT_MOVEMENTS.get(decoded.message[-3:])
    amounts = [
        (name, part)
        for entry in compile_all_getter(parse_path("SETDET/AMT"))(decoded.fields)
        for name, part in entry.items()
        if name.startswith("19")
    ]
    net: dict[str, str] = next((part for name, part in amounts if name == "19SETT"), {})
    return {
        "function": {"NEWM": "new", "CANC": "cancel"}.get(at("GENL/23/function")),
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
        "place of settlement": at("SETDET/SETPRTY/95PSET/bic"),
        "amounts": [
            (_MT_AMOUNTS.get(name, name), part.get("currency"), _number(part.get("amount")))
            for name, part in amounts
            if name != "19SETT"
        ],
    }


def _read_iso_instruction(decoded: NativeMessage) -> Reading:
    at = _lookup(decoded)
    kind = "SttlmTpAndAddtlParams"
    movement = _ISO_MOVEMENTS.get((at(f"{kind}/SctiesMvmntTp"), at(f"{kind}/Pmt")))
    units, face = (at(f"QtyAndAcctDtls/SttlmQty/Qty/{name}") for name in ("Unit", "FaceAmt"))
    value = "TradDtls/DealPric/Val"
    net = _number(at("SttlmAmt/Amt/#"))
    if net and (at("SttlmAmt/CdtDbtInd") == "DBIT") is not (movement == "receive"):
        net = -net  # the cash moves in the same direction as the securities
    chain = "DlvrgSttlmPties" if movement == "receive" else "RcvgSttlmPties"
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
        "settlement amount": (at("SttlmAmt/Amt/@Ccy"), net),
        "place of settlement": at(f"{chain}/Dpstry/Id/AnyBIC"),
        "amounts": [
            (_ISO_AMOUNTS.get(name, name), part["Amt"].get("@Ccy"), _number(part["Amt"].get("#")))
            for name, part in (at("OthrAmts") or {}).items()
        ],
    }


def _read_iso_cancellation(decoded: NativeMessage) -> Reading:
    at, about = _lookup(decoded), "AcctOwnrTxId/SctiesSttlmTxId"
    return {
        "function": "cancel",
        "cancelled reference": at(f"{about}/TxId"),
        "direction": _ISO_MOVEMENTS.get((at(f"{about}/SctiesMvmntTp"), at(f"{about}/Pmt"))),
        **({"own account": account} if (account := at("SfkpgAcct/Id")) else {}),
    }


_READERS: Final[Mapping[str, Callable[[NativeMessage], Reading]]] = {
    "MT541": _read_mt,
    "MT543": _read_mt,
    "sese.023": _read_iso_instruction,
    "sese.020": _read_iso_cancellation,
}


def _lookup(decoded: NativeMessage) -> Callable[[str], Any]:
    return lambda path: get_first(decoded.fields, parse_path(path))


def _number(text: str | None) -> Decimal | None:
    return Decimal(text) if text else None


def _price(kind: str, text: str | None, currency: str | None) -> tuple[str, Decimal, str | None] | None:
    return (kind, Decimal(text), currency) if text else None


def _day(text: str | None) -> str | None:
    return text.replace("-", "") if text else None
