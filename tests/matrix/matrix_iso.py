"""The messages of the matrix's ISO 20022 firms.

The traffic is model-written from the schemas of setr.027.001.05, setr.029.001.02, setr.030.001.03 and
setr.044.001.04, with the headers head.001.001.02 and head.002.001.01.
"""

from datetime import date
from decimal import Decimal

from lxml import etree
from matrix_books import DAY
from matrix_desk import CANCEL, NEW, Heard
from matrix_firms import BICS

NAMESPACE = "urn:iso:std:iso:20022:tech:xsd:"
NOW = f"{DAY}T21:10:00Z"
REFERENCES = {"broker": "ExctgPtyTxId", "manager": "InstgPtyTxId"}  # how each role's messages are cited


def write(desk, said):
    """Return a file with a header and a document for each message."""
    payloads = []
    for one in said:
        definition, body = write_message(desk, one)
        payloads += [write_header(desk, one.ref, definition), write_root("Document", definition, body)]
    data = tag("PyldData", tag("PyldIdr", said[0].ref), tag("CreDtAndTm", NOW))
    description = tag("PyldDesc", data, tag("PyldTp", "ISO20022"))
    root = write_root("Xchg", "head.002.001.01", description, *(tag("Pyld", one) for one in payloads))
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{root}\n'.encode()


def read(text):
    """Read every document of a delivery."""
    documents = etree.fromstring(text.encode()).iter("{*}Document")
    return [heard for document in documents for heard in read_message(document[0])]


def read_message(message):
    def get(path):
        return message.findtext("/".join(f"{{*}}{name}" for name in path.split("/")))

    kind, ref = etree.QName(message).localname, get("Id/TxId")
    if kind == "SctiesTradConfCxl":
        return [Heard("request", ref, CANCEL)]
    if get("CxlPrcgSts/CxlReqd") is not None or get("RplcmntPrcgSts/ModReqd") is not None:
        # The status names a message of each firm, and the desk knows its own.
        return [Heard("request", one) for name in REFERENCES.values() if (one := get(f"Refs/Ref/{name}"))]
    if kind != "SctiesTradConf" or not (fund := get("OthrBizPties/Invstr/SfkpgAcct")):
        return []  # these systems affirm funds, and no block
    quantity = get("TradDtls/ConfQty/Qty/Unit") or get("TradDtls/ConfQty/Qty/FaceAmt")
    price = get("TradDtls/DealPric/Val/Amt") or get("TradDtls/DealPric/Val/Rate")
    net = get("SttlmAmt/Amt")
    line = (fund, int(Decimal(quantity)), Decimal(net) if net else None)
    settles = date.fromisoformat(get("TradDtls/SttlmDt/Dt/Dt"))
    return [Heard("confirmation", ref, NEW, (line,), Decimal(price), settles)]


def write_message(desk, said):
    """Return a message's definition and its element."""
    name = tag("Id/TxId", said.ref)
    if said.kind == "030":
        other = REFERENCES["manager" if desk.role == "broker" else "broker"]
        cited, status = tag(f"Refs/Ref/{other}", said.earlier), tag("Sts/AffirmSts/Cd", "AFFI")
        return "setr.030.001.03", tag("SctiesTradConfRspn", name, cited, status)
    if said.action == CANCEL:
        cited = tag(f"Refs/Ref/{REFERENCES[desk.role]}", said.earlier)
        return "setr.029.001.02", tag("SctiesTradConfCxl", name, cited)
    return "setr.027.001.05", tag("SctiesTradConf", name, *list_confirmation(desk, said))


def list_confirmation(desk, said):
    """Yield the parts of a setr.027. The block's own message has no account and no charges."""
    talk, block = desk.talk, said.block
    quantity = dict(block.funds).get(said.fund, block.quantity)
    if said.kind == "027":
        if said.count:
            number, total = (f"{one:03}" for one in said.count)
            yield tag("NbCnt/TtlNb", tag("CurInstrNb", number), tag("TtlOfLkdInstrs", total))
        yield tag("Refs/Ref/BlckId", said.group)
    yield tag("TradDtls", *list_details(talk, said, quantity))
    yield tag("FinInstrmId/ISIN", talk.isin)
    buyer, seller = (talk.broker, talk.manager) if block.is_sale else (talk.manager, talk.broker)
    yield tag("ConfPties", tag("Buyr/Id/AnyBIC", BICS[buyer.firm]), tag("Sellr/Id/AnyBIC", BICS[seller.firm]))
    if said.fund:
        _, fee, net = block.money(quantity)
        yield tag("SttlmAmt", amount(net), tag("CdtDbtInd", "CRDT" if block.is_sale else "DBIT"))
        if fee:
            yield tag("OthrAmts/ExctgBrkrAmt", amount(fee))
        yield tag("OthrBizPties/Invstr/SfkpgAcct", said.fund)


def list_details(talk, said, quantity):
    block = said.block
    if said.kind == "027":
        yield from (tag("ClntOrdrId", f"{talk.tag}{one}") for one in block.orders)
    yield tag("Sd", "SELL" if block.is_sale else "BUYI")
    yield tag("Pmt", "APMT")
    yield tag("PlcOfTrad/Id/MktIdrCd", "XNYS")
    yield tag("TradDt/Dt/Dt", DAY)
    yield tag("SttlmDt/Dt/Dt", block.settles)
    yield tag("ConfQty/Qty/FaceAmt" if block.is_bond else "ConfQty/Qty/Unit", quantity)
    yield tag("GrssTradAmt", amount(block.money(quantity)[0]))
    if block.is_bond:
        yield tag("DealPric", tag("Val/Rate", block.price), tag("Tp", "PRCT"))
        yield tag("NbOfDaysAcrd", block.days_accrued)
        yield tag("AcrdIntrstAmt", amount(block.accrued(quantity)))
    else:
        yield tag("DealPric", tag("Val", amount(block.price)), tag("Tp", "ACTU"))


def write_header(desk, ref, definition):
    other = desk.talk.manager if desk.role == "broker" else desk.talk.broker
    parties = (
        tag(f"{name}/FIId/FinInstnId/BICFI", BICS[one.firm]) for name, one in (("Fr", desk), ("To", other))
    )
    about = (tag("BizMsgIdr", ref), tag("MsgDefIdr", definition), tag("CreDt", NOW))
    return write_root("AppHdr", "head.001.001.02", *parties, *about)


def write_root(name, definition, *content):
    return f'<{name} xmlns="{NAMESPACE}{definition}">{"".join(content)}</{name}>'


def tag(path, *content):
    """Wrap the content in the elements of a path. No value here needs escaping."""
    text = "".join(map(str, content))
    for name in reversed(path.split("/")):
        text = f"<{name}>{text}</{name}>"
    return text


def amount(value):
    return f'<Amt Ccy="USD">{value}</Amt>'
