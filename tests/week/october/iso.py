"""ISO 20022: confirmations and allocations, their cancellations, and the answers to them."""

from xml.etree.ElementTree import Element, fromstring

from october.blocks import answer_id, in_books
from october.charges import grouped
from october.tree import add, serialise

VERSIONS = {"": "027.001.05", "Cxl": "029.001.02", "Rspn": "030.001.03", "StsAdvc": "044.001.04"}
FEES = dict.fromkeys(("sfc", "afrc", "trading"), "ChrgsFees")
FEES |= {"sec": "RgltryAmt", "stamp": "StmpDty", "consumption": "CsmptnTax"}


def document(kind, reference):
    root = Element("Document", xmlns=f"urn:iso:std:iso:20022:tech:xsd:setr.{VERSIONS[kind]}")
    body = add(root, f"SctiesTradConf{kind}")
    add(body, "Id/TxId", reference)
    return root, body


def trade_details(details, booking, share):
    block, currency = booking.block, booking.block.security.currency
    add(details, "ClntOrdrId", block.identifier(block.manager))
    add(details, "Sd", "BUYI" if block.buy else "SELL")
    if booking.firm is block.broker:
        add(details, "PlcOfTrad/Id/MktIdrCd", block.security.mic)
    add(details, "TradDt/Dt/Dt", block.day)
    add(details, "SttlmDt/Dt/Dt", share.settles)
    add(details, "ConfQty/Qty/Unit", share.quantity)
    add(details, "GrssTradAmt/Amt", share.gross, Ccy=currency)
    add(details, "DealPric/Val/Amt", share.price, Ccy=currency)
    commission = add(details, "Comssn")
    add(commission, "Tp/Cd", "BRKR")
    add(commission, "Comssn/Amt", share.commission, Ccy=currency)


def confirmation(booking, row):
    block, share, security = booking.block, row.figures, booking.block.security
    root, body = document("", row.reference)
    if booking.firm is block.manager:
        count = add(body, "NbCnt/TtlNb")
        add(count, "CurInstrNb", f"{booking.rows.index(row) + 1:03}")
        add(count, "TtlOfLkdInstrs", f"{len(booking.rows):03}")
    add(body, "Refs/Ref/BlckId", block.identifier(booking.firm))
    trade_details(add(body, "TradDtls"), booking, share)
    instrument = add(body, "FinInstrmId")
    add(instrument, "ISIN", security.isin)
    add(instrument, "Desc", security.name)
    parties = add(body, "ConfPties")
    add(parties, "Buyr/Id/AnyBIC", (block.manager if block.buy else block.broker).bic)
    add(parties, "Sellr/Id/AnyBIC", (block.broker if block.buy else block.manager).bic)
    add(parties, "ExctgBrkr/Id/AnyBIC", block.broker.bic)
    fund = add(parties, "TradBnfcryPty")
    add(fund, "Id/AnyBIC", block.manager.bic)
    add(fund, "SfkpgAcct/Id", share.fund)
    add(body, "SttlmAmt/Amt", share.net, Ccy=security.currency)
    if share.fees:
        amounts = add(body, "OthrAmts")
        for name, amount in grouped(share.fees, FEES).items():
            add(amounts, f"{name}/Amt", amount, Ccy=security.currency)
    return serialise(root)


def write(firm, bookings):
    own = "ExctgPtyTxId" if firm.role == "broker" else "InstgPtyTxId"
    for booking in bookings:
        for n, row in enumerate(booking.withdrawn, 1):
            root, body = document("Cxl", booking.block.identifier(firm, f"-C{n}"))
            add(body, f"Refs/Ref/{own}", row.reference)
            add(body, "Refs/Ref/BlckId", booking.block.identifier(firm))
            yield booking.message(serialise(root))
        for row in booking.added:
            yield booking.message(confirmation(booking, row))


def reply(blocks, firm, raw, now):
    received = fromstring(raw)  # noqa: S314 - from the test's node

    def text(path):
        return received.findtext(".//{*}SctiesTradConf/{*}" + path.replace("/", "/{*}"), "").strip()

    if not text("Id/TxId"):
        return []
    if firm.role == "broker":
        root, body = document("StsAdvc", answer_id(firm, raw))
        add(body, "Refs/Ref/InstgPtyTxId", text("Id/TxId"))
        add(body, "PrcgSts/AckdAccptd/AddtlRsnInf", "RECEIVED")
    else:
        quantity, settles = text("TradDtls/ConfQty/Qty/Unit"), text("TradDtls/SttlmDt/Dt/Dt")
        agreed = in_books(blocks, firm, now, quantity, text("SttlmAmt/Amt"), settles)
        root, body = document("Rspn", answer_id(firm, raw))
        add(body, "Refs/Ref/ExctgPtyTxId", text("Id/TxId"))
        add(body, "Sts/AffirmSts/Cd", "AFFI" if agreed else "NAFI")
    return [serialise(root)]
