"""An asset manager's ISO 20022 messages: headers, whole trades and trades in parts."""

import re
from datetime import date, timedelta
from pathlib import Path

GOLDEN = Path(__file__).parents[2] / "golden" / "iso20022"
SPACE = "urn:iso:std:iso:20022:tech:xsd:"


def header(version: str = "02", more: str = "", message: str = "setr.027.001.05") -> str:
    return (
        f'<AppHdr xmlns="{SPACE}head.001.001.{version}">'
        "<Fr><FIId><FinInstnId><BICFI>ASMGJPJT</BICFI></FinInstnId></FIId></Fr>"
        "<To><FIId><FinInstnId><BICFI>YKJOJPJT</BICFI></FinInstnId></FIId></To>"
        f"<BizMsgIdr>H@</BizMsgIdr><MsgDefIdr>{message}</MsgDefIdr>"
        f"<CreDt>2026-11-20T06:30:00Z</CreDt>{more}</AppHdr>"
    )


def trade(version: str = "05", remark: str = "約定") -> str:
    """One fund's whole trade."""
    return (
        f'<Document xmlns="{SPACE}setr.027.001.{version}"><SctiesTradConf><Id><TxId>@</TxId></Id>'
        "<Refs><Ref><BlckId>@</BlckId></Ref></Refs><TradDtls><Sd>BUYI</Sd>"
        "<TradDt><Dt><Dt>DAY</Dt></Dt></TradDt><SttlmDt><Dt><Dt>LATER</Dt></Dt></SttlmDt>"
        "<ConfQty><Qty><Unit>600</Unit></Qty></ConfQty>"
        '<DealPric><Val><Amt Ccy="JPY">500</Amt></Val></DealPric>'
        f"<AddtlTradInstrPrcgInf>{remark}</AddtlTradInstrPrcgInf></TradDtls>"
        "<FinInstrmId><ISIN>JP3633400001</ISIN></FinInstrmId>"
        "<ConfPties><Sellr><Id><AnyBIC>BRKAJPJT</AnyBIC></Id></Sellr></ConfPties>"
        '<SttlmAmt><Amt Ccy="JPY">300000</Amt></SttlmAmt>'
        "<OthrBizPties><Invstr><SfkpgAcct>F1</SfkpgAcct></Invstr></OthrBizPties>"
        "</SctiesTradConf></Document>"
    )


NOTED = {
    "copy": header(more="<CpyDplct>COPY</CpyDplct>") + trade(),
    "copy-and-duplicate": header("04", more="<CpyDplct>CODU</CpyDplct>") + trade(),
}


def own(text: str, name: str, number: int) -> str:
    """The same with a reference and days of its own."""
    day = date(2027, 1, 4) + timedelta(days=7 * number)
    return text.replace("@", name).replace("DAY", f"{day}").replace("LATER", f"{day + timedelta(days=2)}")


def head(name: str = "K1") -> bytes:
    """The message about the block."""
    return _about(name, GOLDEN / "block" / "message.xml", {})


def fund(number: int, name: str = "K1", **changes: str) -> bytes:
    """The message about one of two funds. changes: by element, of amounts that above."""
    figures = [("F1", "20000", "56910000", "56910", "5691", "56972601")]
    figures.append(("F2", "10000", "28455000", "28455", "2845", "28486300"))
    account, quantity, gross, commission, tax, net = figures[number - 1]
    said = {
        "CurInstrNb": f"{number:03}", "SfkpgAcct": account, "Unit": quantity, "GrssTradAmt": gross,
        "ExctgBrkrAmt": commission, "CsmptnTax": tax, "SttlmAmt": net, "TxId": f"{name}-{number}",
    }  # fmt: skip
    raw = _about(name, GOLDEN / "fund-1-of-2" / "message.xml", {**said, **changes})
    return raw.replace(b"<Id>F1</Id>", f"<Id>{changes.get('SfkpgAcct', account)}</Id>".encode())


def _about(name: str, path: Path, said: dict[str, str]) -> bytes:
    text = path.read_text()
    for tag, value in {"TxId": f"{name}-0", "BlckId": name, **said}.items():
        text = re.sub(rf"(<{tag}>(?:\s*<Amt Ccy=\"JPY\">)?)[^<]+", rf"\g<1>{value}", text)
    return text.replace("<BICFI>BRKAJPJT", "<BICFI>ASMGJPJT").encode()  # from the manager itself
