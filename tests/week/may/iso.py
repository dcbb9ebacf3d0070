"""ISO 20022: Veldermeer's confirmations, and Limmathorn's allocations and responses."""

from xml.etree import ElementTree

from may.firms import FIRMS
from may.markup import node, serialise

VERSIONS = {
    "SctiesTradConf": "027.001.05",
    "SctiesTradConfCxl": "029.001.02",
    "SctiesTradConfRspn": "030.001.03",
    "SctiesTradConfStsAdvc": "044.001.04",
}
# In the schema's order.
FEES = {
    "ptm_levy": "PmtLevyTax",
    "sfc_levy": "PmtLevyTax",
    "afrc_levy": "PmtLevyTax",
    "sec_fee": "RgltryAmt",
    "stamp_duty": "StmpDty",
    "sdrt": "StmpDty",
    "trading_fee": "StockXchgTax",
    "consumption_tax": "CsmptnTax",
}


def document(name, reference, *content):
    """Write a whole message."""
    namespace = f"urn:iso:std:iso:20022:tech:xsd:setr.{VERSIONS[name]}"
    return serialise(node("Document", node(name, node("Id/TxId", reference), *content), xmlns=namespace))


def details(booking, share):
    """Write the trade details."""
    currency = booking.security.currency
    commission = node("Comssn", node("Tp/Cd", "FLAT"), node("Comssn/Amt", share.commission, Ccy=currency))
    return node(
        "TradDtls",
        node("ClntOrdrId", booking.order),
        node("Sd", "BUYI" if booking.buy else "SELL"),
        node("Pmt", "APMT"),
        node("PlcOfTrad", node("Id/MktIdrCd", booking.security.mic), node("Tp/Cd", "EXCH")),
        node("TradDt/Dt/Dt", booking.day),
        node("SttlmDt/Dt/Dt", booking.settles),
        node("ConfQty/Qty/Unit", share.quantity),
        node("GrssTradAmt/Amt", share.gross, Ccy=currency),
        node("DealPric/Val/Amt", booking.price, Ccy=currency),
        node("TpOfPric/Cd", "AVER") if len(booking.fills) > 1 else None,
        commission if booking.firm == booking.broker else None,
    )


def confirmation(booking, share):
    """Write either side's setr.027."""
    security, currency = booking.security, booking.security.currency
    manager, broker = FIRMS[booking.manager].bic, FIRMS[booking.broker].bic
    buyer, seller = (manager, broker) if booking.buy else (broker, manager)
    fees = share.fees_by(FEES)
    charges = {"ExctgBrkrAmt": share.commission} if booking.firm == booking.manager else {}
    charges.update({name: fees[name] for name in FEES.values() if name in fees})
    amounts = [node(f"{name}/Amt", amount, Ccy=currency) for name, amount in charges.items()]
    count = node("CurInstrNb", f"{share.number:03}"), node("TtlOfLkdInstrs", f"{len(booking.shares):03}")
    parties = {"Buyr": buyer, "Sellr": seller, "ExctgBrkr": broker, "AffrmgPty": manager}
    direction = node("CdtDbtInd", "DBIT" if booking.buy else "CRDT")
    return document(
        "SctiesTradConf",
        share.reference,
        node("NbCnt/TtlNb", *count),
        node("Refs/Ref/BlckId", booking.block),
        details(booking, share),
        node("FinInstrmId", node("ISIN", security.isin), node("Desc", security.name)),
        node("ConfPties", *(node(f"{role}/Id/AnyBIC", bic) for role, bic in parties.items())),
        node("SttlmAmt", node("Amt", share.net, Ccy=currency), direction),
        node("OthrAmts", *amounts) if amounts else None,
        node("OthrBizPties/Invstr", node("Id/AnyBIC", manager), node("SfkpgAcct", share.fund)),
    )


def messages(booking, at):
    """Cancel the previous version, if any, and send this one."""
    own = "ExctgPtyTxId" if booking.firm == booking.broker else "InstgPtyTxId"
    for share in booking.previous.shares if booking.previous else ():
        links = node(f"Refs/Ref/{own}", share.reference), node("Refs/Ref/BlckId", booking.block)
        yield at, document("SctiesTradConfCxl", share.reference + "X", *links)
    if not booking.cancelled:
        yield from ((at, confirmation(booking, share)) for share in booking.shares)


def reply(desk, text, at):
    """Answer a setr.027 or a setr.029, in an envelope or not."""
    try:
        root = ElementTree.fromstring(text)  # noqa: S314 - written by the test
    except ElementTree.ParseError:
        return []

    def find(path):
        return root.findtext(".//{*}" + path.replace("/", "/{*}"))

    new, cancel = find("SctiesTradConf/Id/TxId"), find("SctiesTradConfCxl/Id/TxId")
    if not new and not cancel:
        return []
    is_broker, net = desk.firm.role == "broker", find("SttlmAmt/Amt")
    link = node("Refs/Ref/InstgPtyTxId" if is_broker else "Refs/Ref/ExctgPtyTxId", new or cancel)
    name = "SctiesTradConfRspn"
    if cancel or is_broker or not net:
        name, status = "SctiesTradConfStsAdvc", node("PrcgSts/AckdAccptd")
    elif desk.agrees(at, text, find("TradDtls/ConfQty/Qty/Unit"), net, find("SttlmDt/Dt/Dt")):
        status = node("Sts/AffirmSts/Cd", "AFFI")
    else:
        status = node("Sts", node("AffirmSts/Cd", "NAFI"), node("AddtlRsnInf", "Differs from our booking"))
    return [document(name, desk.reference(text), link, status).encode()]
