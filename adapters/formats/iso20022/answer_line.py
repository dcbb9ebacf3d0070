"""Reads a custodian's sese.024, sese.025 or sese.026 as the one line of a statement."""

from contextlib import suppress
from datetime import date
from decimal import Decimal, InvalidOperation
from typing import Any, Final

from adapters.format import NativeMessage
from adapters.statement import MOVEMENTS, NO_REFERENCE, LineTerms, StatementLine

_QUANTITIES: Final = tuple(
    f"{holder}/{kind}"
    for holder in ("TxDtls/SttlmQty", "QtyAndAcctDtls/SttldQty")
    for kind in ("Qty/Unit", "Qty/FaceAmt", "OrgnlAndCurFace/FaceAmt")
)


def read_answer_line(message: NativeMessage) -> StatementLine:
    """Return the references and terms that an answer states."""
    names = ("AcctOwnrTxId", "AcctSvcrTxId", "MktInfrstrctrTxId")
    stated = {one: _find(message, f"TxId/{one}", f"TxIdDtls/{one}") for one in names}
    references = {name: one for name, one in stated.items() if one.upper() not in ("", NO_REFERENCE)}
    kind = _find(message, "TxDtls/SttlmParams/SctiesTxTp/Cd", "SttlmParams/SctiesTxTp/Cd")
    return StatementLine(
        "", references.pop(names[0], ""), references, _read_terms(message), kind != "CLAI", ()
    )


def _read_terms(message: NativeMessage) -> LineTerms | None:
    account = _find(message, "TxDtls/SfkpgAcct/Id", "QtyAndAcctDtls/SfkpgAcct/Id")
    security = _find(message, "TxDtls/FinInstrmId/ISIN", "FinInstrmId/ISIN")
    movement = MOVEMENTS.get(_find(message, "TxDtls/SctiesMvmntTp", "TxIdDtls/SctiesMvmntTp"))
    if account and security and movement:
        with suppress(InvalidOperation):  # it states no quantity
            quantity = Decimal(_find(message, *_QUANTITIES))
            return LineTerms(
                account,
                security,
                movement,
                quantity,
                _read_day(message, "TradDt"),
                _read_day(message, "SttlmDt"),
            )
    return None


def _read_day(message: NativeMessage, name: str) -> date | None:
    paths = (f"{holder}/{name}/Dt/{kind}" for holder in ("TxDtls", "TradDtls") for kind in ("Dt", "DtTm"))
    with suppress(ValueError):  # it states none
        return date.fromisoformat(_find(message, *paths)[:10])
    return None


def _find(message: NativeMessage, *paths: str) -> str:
    """Return the text at the first path that has one."""
    for path in paths:
        found: Any = message.fields
        for name in path.split("/"):
            found = found.get(name) if isinstance(found, dict) else None
        if isinstance(found, str):
            return found
    return ""
