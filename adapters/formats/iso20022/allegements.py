"""Reads a settlement allegement (sese.028), its removal (sese.029) or its cancellation (semt.020).

SctiesMvmntTp is the direction of the counterparty's instruction, as in an MT578 and in the standard's
example. A market infrastructure's reference stands in for a TxId of NONREF.
"""

from contextlib import suppress
from datetime import datetime
from typing import Final
from zoneinfo import ZoneInfo

from adapters.allegement import ChainPaths, format_preparation, list_texts, read_allegement
from adapters.format import AllegementReading, NativeMessage
from adapters.formats.iso20022.tree import NAME_LENGTH
from canonical.settlement.allegement import AllegementFunction
from canonical.settlement.instruction import Movement, QuantityType
from canonical.settlement.statement import ReportTime

_CANCELLED: Final = "SctiesSttlmTxAllgmtNtfctnTxId"
_SECURITY: Final = ("FinInstrmId/ISIN", "FinInstrmId/OthrId/Id", "FinInstrmId/Desc")
_QUANTITIES: Final = ("Unit", "FaceAmt", "AmtsdVal")
_DAYS: Final = ("Dt/Dt", "Dt/DtTm")
_SIDES: Final = {Movement.DELIVER: "DlvrgSttlmPties", Movement.RECEIVE: "RcvgSttlmPties"}
_OF_NEW: Final = {
    "reference": ["TxId", "MktInfrstrctrTxId"],
    "account": ["QtyAndAcctDtls/SfkpgAcct/Id", "QtyAndAcctDtls/BlckChainAdrOrWllt/Id"],
    "security": _SECURITY,
    "movement": ["SttlmTpAndAddtlParams/SctiesMvmntTp"],
    "is_free": ["SttlmTpAndAddtlParams/Pmt"],
    "quantity": [f"QtyAndAcctDtls/SttlmQty/{one}" for one in _QUANTITIES],
    "trade_date": [f"TradDtls/TradDt/{one}" for one in _DAYS],
    "settlement_date": [f"TradDtls/SttlmDt/{one}" for one in _DAYS],
    "amount": ["SttlmAmt/Amt"],
    "currency": ["SttlmAmt/Amt/@Ccy"],
    "price": ["TradDtls/DealPric/Val/Amt"],
    "transaction_type": ["SttlmParams/SctiesTxTp/Cd"],
    "uti": ["TradDtls/UnqTxIdr", "TradDtls/TradId"],
    "common": ["SttlmTpAndAddtlParams/CmonId"],
    "place": [f"{one}/Dpstry/Id/AnyBIC" for one in _SIDES.values()],
}
_OF_REMOVAL: Final = {
    "reference": ["AcctSvcrTxId/TxId", "MktInfrstrctrTxId"],
    "account": ["SfkpgAcct/Id"],
    "security": [f"TxDtls/{one}" for one in _SECURITY],
    "quantity": [f"TxDtls/SttlmQty/Qty/{one}" for one in _QUANTITIES],
    "settlement_date": [f"TxDtls/SttlmDt/{one}" for one in _DAYS],
}
_OF_CANCELLATION: Final = {"reference": [f"Ref/{_CANCELLED}/TxId"], "account": ["SfkpgAcct/Id"]}
_CHAINS: Final = {
    movement: ChainPaths(
        [f"{side}/Pty{one}/Id" for one in range(1, 6)], "AnyBIC", "PrtryId/Id", "PrtryId/Issr"
    )
    for movement, side in _SIDES.items()
}


def read_iso_allegement(decoded: NativeMessage, zone: ZoneInfo) -> AllegementReading | None:
    """Read one of the three; None for any other message, and for the cancellation of any other."""

    def get(path: str) -> str:
        return next(iter(list_texts(decoded.fields, path)), "")

    kind, cited = decoded.message[:NAME_LENGTH], decoded.fields.get("Ref")
    is_cancellation = kind == "semt.020" and isinstance(cited, dict) and _CANCELLED in cited
    if kind not in ("sese.028", "sese.029") and not is_cancellation:
        return None
    is_duplicate = get("AppHdr/CpyDplct") in ("DUPL", "CODU") or get("AppHdr/PssblDplct") in ("true", "1")
    prepared = format_preparation(_read_time(get("AppHdr/CreDt"), zone), is_duplicate=is_duplicate)
    if is_cancellation:
        return read_allegement(decoded, AllegementFunction.CANCEL, _OF_CANCELLATION, {}, prepared=prepared)
    if kind == "sese.029":
        return read_allegement(decoded, AllegementFunction.REMOVE, _OF_REMOVAL, {}, prepared=prepared)

    paths = dict(_OF_NEW)
    if get("TradDtls/DealPric/Tp/Yldd") in ("false", "0") or get("TradDtls/DealPric/Tp/ValTp") == "PARV":
        paths["percent"] = ["TradDtls/DealPric/Val/Rate"]  # else it is a yield, a discount or a premium
    kind_of_quantity = QuantityType.UNITS if get("QtyAndAcctDtls/SttlmQty/Unit") else QuantityType.FACE_AMOUNT
    return read_allegement(
        decoded, AllegementFunction.NEW, paths, _CHAINS, prepared=prepared, quantity_type=kind_of_quantity
    )


def _read_time(text: str, zone: ZoneInfo) -> ReportTime | None:
    with suppress(ValueError, OverflowError):  # the message has no header
        moment = datetime.fromisoformat(text)
        moment = moment.astimezone(zone) if moment.tzinfo else moment
        return ReportTime(moment.date(), moment.time())
    return None
