"""ISO 20022 messages of the demo's asset manager B: a setr.027 for the block and one for each fund."""

from typing import Any, Final

from adapters.format import Fields, NativeMessage
from adapters.formats.iso20022.format import Iso20022Format
from canonical.amounts import plain
from node.trials.demo.figures import DemoAllocation, DemoFigures
from node.trials.demo.market import BROKER, MANAGER_B, MARKET, PROVIDER_BICS

CONFIRMATION: Final = "setr.027.001.05"
CANCELLATION: Final = "setr.029.001.02"
_ISO: Final = Iso20022Format()


def build_messages(reference: str, figures: DemoFigures, *, remark: str = "") -> list[Fields]:
    """Build the setr.027 of a block and one for each fund, linked by the block's reference."""
    block = _message(reference, reference, figures, figures.quantity, figures.gross)
    if remark:
        block["TradDtls"]["AddtlTradInstrPrcgInf"] = remark
    total = len(figures.shares)
    funds = [
        _fund(reference, number, total, figures, share) for number, share in enumerate(figures.shares, 1)
    ]
    return [block, *funds]


def encode_file(given: list[Fields]) -> bytes:
    """Encode setr.027 messages as one file, each preceded by its header."""
    return _ISO.encode([NativeMessage(CONFIRMATION, fields) for fields in given])


def decode_file(raw: bytes) -> tuple[NativeMessage, ...]:
    """Decode the ISO 20022 messages in a received file."""
    return _ISO.decode(raw)


def _message(reference: str, block: str, figures: DemoFigures, quantity: int, gross: int) -> dict[str, Any]:
    order = [{"Ref": {"ClntOrdrLkId": figures.order}}] if figures.order else []
    return {
        "AppHdr": _header(reference, figures),
        "Id": {"TxId": reference},
        "Refs": [{"Ref": {"BlckId": block}}, *order],
        "TradDtls": {
            "BizPrcTp": {"Cd": "ISUP"},
            "Sd": "BUYI" if figures.buys else "SELL",
            "Pmt": "APMT",
            "TradTxTp": {"Cd": "TRAD"},
            "PlcOfTrad": {"Id": {"MktIdrCd": MARKET}, "Tp": {"Cd": "EXCH"}},
            "TradDt": {"Dt": {"Dt": figures.dates.traded.isoformat()}},
            "SttlmDt": {"Dt": {"Dt": figures.dates.settles.isoformat()}},
            "ConfQty": {"Qty": {"Unit": str(quantity)}},
            "GrssTradAmt": {"Amt": _yen(gross)},
            "DealPric": {"Val": {"Amt": {"@Ccy": "JPY", "#": plain(figures.price)}}, "Tp": "ACTU"},
            "TpOfPric": {"Cd": "AVER"},
        },
        "FinInstrmId": {"ISIN": figures.security.isin, "Desc": figures.security.code},
        "ConfPties": [_parties(figures)],
        "SttlmParams": {"SttlmTxTp": {"Cd": "TRAD"}},
    }


def _fund(block: str, number: int, total: int, figures: DemoFigures, share: DemoAllocation) -> dict[str, Any]:
    message = _message(f"{block}-{number}", block, figures, share.quantity, share.gross)
    amounts = {"ExctgBrkrAmt": _charge(share.commission), "CsmptnTax": _charge(share.tax)}
    if share.fee:
        amounts["StockXchgTax"] = _charge(share.fee)
    identity = {"PrtryId": {"Id": share.fund.code, "Issr": "DEMB"}}
    return message | {
        "NbCnt": {"TtlNb": {"CurInstrNb": f"{number:03}", "TtlOfLkdInstrs": f"{total:03}"}},
        "SttlmAmt": {"Amt": _yen(share.net), "CdtDbtInd": "DBIT" if share.buys else "CRDT"},
        "OthrAmts": [amounts],
        "OthrBizPties": {"Invstr": [{"Id": identity, "SfkpgAcct": share.fund.code}]},
    }


def _header(reference: str, figures: DemoFigures) -> dict[str, Any]:
    return {
        "Fr": _firm(MANAGER_B.bic),
        "To": _firm(PROVIDER_BICS[MANAGER_B.sp]),
        "BizMsgIdr": reference,
        "MsgDefIdr": CONFIRMATION,
        "CreDt": f"{figures.dates.traded.isoformat()}T15:31:05+09:00",
    }


def _firm(bic: str) -> dict[str, Any]:
    return {"FIId": {"FinInstnId": {"BICFI": bic}}}


def _parties(figures: DemoFigures) -> dict[str, Any]:
    buyer, seller = (MANAGER_B, BROKER) if figures.buys else (BROKER, MANAGER_B)
    firms = {"Buyr": buyer, "Sellr": seller, "ExctgBrkr": BROKER}
    return {role: {"Id": {"AnyBIC": firm.bic}} for role, firm in firms.items()}


def _yen(amount: int) -> dict[str, str]:
    return {"@Ccy": "JPY", "#": str(amount)}


def _charge(amount: int) -> dict[str, Any]:
    return {"Amt": _yen(amount), "CdtDbtInd": "DBIT"}
