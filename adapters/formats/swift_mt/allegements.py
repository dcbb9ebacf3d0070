"""Reads an MT578: a settlement allegement, its cancellation or its removal.

:22H::REDE is the direction of the counterparty's instruction. The network's rule C5 shows that: it demands
the delivering agent with DELI, whereas an account owner's own delivery names the receiving one.
"""

from typing import Any, Final
from zoneinfo import ZoneInfo

from adapters.allegement import ChainPaths, format_preparation, list_texts, read_allegement
from adapters.bounded_problem import build_problem
from adapters.format import AllegementReading, NativeMessage
from adapters.formats.swift_mt.statement_pages import read_time
from adapters.messages import CodedText
from canonical.problems import Rule
from canonical.settlement.allegement import AllegementFunction
from canonical.settlement.instruction import Movement, QuantityType

_FUNCTIONS: Final = {
    "NEWM": AllegementFunction.NEW,
    "CANC": AllegementFunction.CANCEL,
    "REMO": AllegementFunction.REMOVE,
}
_QUANTITY_TYPES: Final = {"UNIT": QuantityType.UNITS, "FAMT": QuantityType.FACE_AMOUNT}
_PRICES: Final = {"ACTU": "price", "PRCT": "percent"}
_REPEATED: Final = {
    "account": ["FIAC/97SAFE/account"],
    "security": ["TRADDET/35/isin", "TRADDET/35/code", "TRADDET/35/description"],
    "quantity": ["FIAC/36SETT/quantity"],
    "settlement_date": ["TRADDET/98SETT/date"],
}
_OF_END: Final = {"reference": ["GENL/LINK/20PREV/reference"], **_REPEATED}
_OF_NEW: Final = {
    "reference": ["GENL/20SEME/reference"],
    **_REPEATED,
    "movement": ["TRADDET/22REDE/code"],
    "is_free": ["TRADDET/22PAYM/code"],
    "trade_date": ["TRADDET/98TRAD/date"],
    "amount": ["SETDET/AMT/19SETT/amount"],
    "currency": ["SETDET/AMT/19SETT/currency"],
    "uti": ["GENL/LINK/20TRRF/reference"],
    "common": ["GENL/LINK/20COMM/reference"],
    "place": ["SETDET/SETPRTY/95PSET/bic"],
}
_CHAINS: Final = {
    movement: ChainPaths([f"SETDET/SETPRTY/95{one}" for one in parties.split()], "bic", "party", "issuer")
    for movement, parties in (
        (Movement.DELIVER, "DEAG DEI2 DEI1 DECU SELL"),
        (Movement.RECEIVE, "REAG REI2 REI1 RECU BUYR"),
    )
}


def read_mt578(decoded: NativeMessage, zone: ZoneInfo) -> AllegementReading:
    """Read the message. zone: for a time in UTC."""

    def get(path: str) -> str:
        return next(iter(list_texts(decoded.fields, path)), "")

    function = _FUNCTIONS.get(get("GENL/23/function"))
    doubts = [one for one in decoded.doubts if one.field.startswith("GENL/23")]
    if function is None or doubts:
        text, value = CodedText("allegement_function"), get("GENL/23/function")
        unknown = build_problem(field="GENL/23/function", value=value, rule=Rule.UNKNOWN_CODE, text=text)
        return AllegementReading(
            None, (*decoded.problems, *(doubts or [unknown])), get("GENL/20SEME/reference")
        )
    general: Any = decoded.fields["GENL"]
    is_duplicate = get("GENL/23/subfunction") in ("DUPL", "CODU")
    prepared = format_preparation(read_time(general.get("98PREP"), zone), is_duplicate=is_duplicate)
    if function is not AllegementFunction.NEW:
        return read_allegement(decoded, function, _OF_END, _CHAINS, prepared=prepared)

    paths = dict(_OF_NEW)
    if price := _PRICES.get(get("TRADDET/90DEAL/type")):
        paths[price] = ["TRADDET/90DEAL/price"]
    if not get("SETDET/22SETR/issuer"):  # a proprietary code may well mean a trade
        paths["transaction_type"] = ["SETDET/22SETR/code"]
    quantity_type = _QUANTITY_TYPES.get(get("FIAC/36SETT/type"))
    return read_allegement(decoded, function, paths, _CHAINS, prepared=prepared, quantity_type=quantity_type)
