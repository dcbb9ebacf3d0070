"""Writes a custodian's settlement allegements from the standards' layouts, without the product's code."""

from dataclasses import dataclass, replace

SPACE = "urn:iso:std:iso:20022:tech:xsd:"


@dataclass(frozen=True)
class Alleged:
    """The broker's instruction for the fund F1 of the scene's trade. prepared: as YYYYMMDDHHMMSS in Tokyo."""

    reference: str = "A1"
    movement: str = "DELI"
    isin: str = "JP3633400001"
    quantity: int = 20_000
    account: str = "F1"
    amount: int | None = 56_972_601
    traded: str = "20261120"
    due: str = "20261125"
    kind: str = "TRAD"
    agent: str = "BAGTJPJT"
    principal: str = "BRKAJPJT"
    place: str = "JJSDJPJT"
    uti: str = ""
    prepared: str = ""

    def write(self, standard: str, function: str = "NEWM", **changes) -> bytes:
        """Write it, or its end, in "mt" or "iso". function: NEWM, CANC or REMO."""
        one = replace(self, **changes)
        return (_write_mt if standard == "mt" else _write_iso)(one, function).encode()


def _enclose(name: str, *lines: str) -> list[str]:
    return [f":16R:{name}", *filter(None, lines), f":16S:{name}"]


def _write_mt(one: Alleged, function: str) -> str:
    agent, principal = ("DEAG", "SELL") if one.movement == "DELI" else ("REAG", "BUYR")
    parties = {agent: one.agent, principal: one.principal, "PSET": one.place}
    is_new = function.startswith("NEWM")
    lines = [
        "{1:F01ASMGJPJTAXXX0000000000}{2:O5781815261120CUSTJPJTAXXX00010000012611201815N}{4:",
        *_enclose(
            "GENL",
            f":20C::SEME//{one.reference if is_new else function[0] + one.reference}",
            f":23G:{function}",
            one.prepared and f":98C::PREP//{one.prepared}",
            *([] if is_new else _enclose("LINK", ":13A::LINK//578", f":20C::PREV//{one.reference}")),
            *(_enclose("LINK", f":20U::TRRF//{one.uti}") if one.uti else []),
        ),
        *_enclose(
            "TRADDET",
            f":98A::SETT//{one.due}",
            one.traded and f":98A::TRAD//{one.traded}",
            f":35B:ISIN {one.isin}",
            f":22H::REDE//{one.movement}",
            f":22H::PAYM//{'APMT' if one.amount else 'FREE'}",
        ),
        *_enclose("FIAC", f":36B::SETT//UNIT/{one.quantity},", f":97A::SAFE//{one.account}"),
        *_enclose(
            "SETDET",
            f":22F::SETR//{one.kind}",
            *(
                line
                for name, bic in parties.items()
                if bic
                for line in _enclose("SETPRTY", f":95P::{name}//{bic}")
            ),
            *(_enclose("AMT", f":19A::SETT//JPY{one.amount},") if one.amount else []),
        ),
        "-}",
    ]
    return "\r\n".join(lines)


def _nest(path: str, text: object) -> str:
    """Return the elements of a path around a text; nothing for an empty one."""
    names = path.split("/")
    opening, closing = "".join(f"<{one}>" for one in names), "".join(f"</{one}>" for one in names[::-1])
    return f"{opening}{text}{closing}" if text else ""


def _dash(day: str) -> str:
    return day and f"{day[:4]}-{day[4:6]}-{day[6:8]}"


def _write_iso(one: Alleged, function: str) -> str:
    function, _, mark = function.partition("/")
    movement = _nest("SctiesMvmntTp", one.movement) + _nest("Pmt", "APMT" if one.amount else "FREE")
    cited, account = _nest("TxId", one.reference) + movement, _nest("SfkpgAcct/Id", one.account)
    dates = _nest("TradDt/Dt/Dt", _dash(one.traded)) + _nest("SttlmDt/Dt/Dt", _dash(one.due))
    security = _nest("FinInstrmId/ISIN", one.isin)
    cash = _nest("SttlmAmt", one.amount and f'<Amt Ccy="JPY">{one.amount}</Amt><CdtDbtInd>CRDT</CdtDbtInd>')
    if function == "CANC":
        message = "semt.020.001.07"
        body = _nest("SctiesMsgCxlAdvc", _nest("Ref/SctiesSttlmTxAllgmtNtfctnTxId", cited) + account)
    elif function == "REMO":
        message = "sese.029.001.06"
        details = _nest("TxDtls", security + dates + _nest("SttlmQty/Qty/Unit", one.quantity) + cash)
        body = _nest("SctiesSttlmAllgmtRmvlAdvc", _nest("AcctSvcrTxId", cited) + account + details)
    else:
        message = "sese.028.001.10"
        parties = {"Dpstry": one.place, "Pty1": one.agent, "Pty2": one.principal}
        chain = "".join(_nest(f"{name}/Id/AnyBIC", bic) for name, bic in parties.items())
        parts = (
            _nest("TxId", one.reference),
            _nest("SttlmTpAndAddtlParams", movement),
            _nest("TradDtls", _nest("TradId", one.uti) + dates),
            security,
            _nest("QtyAndAcctDtls", _nest("SttlmQty/Unit", one.quantity) + account),
            _nest("SttlmParams/SctiesTxTp/Cd", one.kind),
            _nest("DlvrgSttlmPties" if one.movement == "DELI" else "RcvgSttlmPties", chain),
            cash,
        )
        body = _nest("SctiesSttlmTxAllgmtNtfctn", "".join(parts))
    document = f'<Document xmlns="{SPACE}{message}">{body}</Document>'
    if not (time := one.prepared):
        return document
    header = (
        _nest("Fr/FIId/FinInstnId/BICFI", "CUSTJPJT"),
        _nest("To/FIId/FinInstnId/BICFI", "ASMGJPJT"),
        _nest("BizMsgIdr", f"M{time}"),
        _nest("MsgDefIdr", message),
        _nest("CreDt", f"{_dash(time)}T{time[8:10]}:{time[10:12]}:{time[12:]}+09:00"),
        _nest("CpyDplct", mark),
    )
    return f'<Messages><AppHdr xmlns="{SPACE}head.001.001.02">{"".join(header)}</AppHdr>{document}</Messages>'
