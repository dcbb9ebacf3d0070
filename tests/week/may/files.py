"""Nagisahara's JSON allocations and Corbet Thrale's XML contract notes."""

import json

from may.books import rounded
from may.firms import FIRMS, FUNDS, OWN_CODES
from may.markup import node, serialise

CHARGES = {
    "sdrt": "SDRT",
    "stamp_duty": "HKSD",
    "ptm_levy": "PTML",
    "sfc_levy": "SFCL",
    "afrc_levy": "AFRC",
    "trading_fee": "HKTF",
    "sec_fee": "SECF",
}


def listed(booking):
    """List a booking's rows: a cancellation repeats those that it cancels."""
    return booking.previous.shares if booking.cancelled else booking.shares


def json_allocation(share):
    """Describe one fund's share."""
    other = [{"type": kind, "amount": str(amount)} for kind, amount in share.fees.items()]
    return {
        "client_trade_id": share.reference,
        "account_id": share.fund,
        "quantity": share.quantity,
        "gross_amount": str(share.gross),
        "fees": {"commission": str(share.commission), "other": other},
        "net_amount": str(share.net),
    }


def json_block(booking):
    """Describe a block."""
    security = booking.security
    home = security.country == "JP"
    return {
        "block_id": booking.block,
        "revision": booking.version,
        "action": "cancel" if booking.cancelled else "amend" if booking.previous else "new",
        "order_id": booking.order,
        "timestamp": int(booking.fills[-1].at.timestamp()) * 1000,
        "date": f"{booking.day:%Y%m%d}",
        "instrument": {
            "identifier": security.ticker if home else security.isin,
            "identifier_type": "ticker" if home else "isin",
            "country": "JPN" if home else "HKG",
            "currency": security.currency,
        },
        "mic": security.mic,
        "side": {"direction": "buy" if booking.buy else "sell"},
        "quantity": booking.quantity,
        "price": str(booking.price),
        "contra": {"code": OWN_CODES["nag"][booking.broker], "name": FIRMS[booking.broker].name},
        "settlement": {"currency": security.currency, "date": f"{booking.settles:%Y%m%d}"},
        "allocations": [json_allocation(share) for share in listed(booking)],
    }


def json_file(bookings, at):
    """Write an export: its name and its text."""
    content = {
        "source": "NAGISAHARA",
        "created_at": at.isoformat(),
        "blocks": list(map(json_block, bookings)),
    }
    return f"nagisahara_blocks_{at:%Y%m%d_%H%M}.json", json.dumps(content, indent=2)


def xml_detail(booking, share):
    """Describe one fund's contract."""
    charges = {"COMM": share.commission, **share.fees_by(CHARGES)}
    ledger = f"{OWN_CODES['cor'][booking.manager]}.{FUNDS[booking.manager].index(share.fund) + 1:02}"
    return node(
        "TradeDetail",
        node("AccountID", share.fund),
        node("LedgerAccount", ledger),
        node("QuantityAllocated", share.quantity),
        node("TradeAmount", share.gross),
        node("CommFeesTaxes", *(node("Charge", amount, type=kind) for kind, amount in charges.items())),
        node("NetCashAmount", share.net),
        reference=share.reference,
    )


def xml_block(booking):
    """Describe a block."""
    security = booking.security
    price, unit = booking.price, security.currency
    if unit == "GBP":
        price, unit = rounded(price * 100, 4), "GBX"
    code = node("SecurityCode", security.cusip or security.sedol, agency="CUSI" if security.cusip else "SEDO")
    return node(
        "TradeLevel",
        node("MasterReference", booking.block),
        node("ClientOrderReference", booking.order),
        node("InstructingParty", OWN_CODES["cor"][booking.manager], name=FIRMS[booking.manager].name),
        node("BuySellIndicator", "B" if booking.buy else "S"),
        node("Security", code, node("Description", security.name), node("PlaceOfTrade", security.mic)),
        node("TradeDate", f"{booking.day:%d/%m/%Y}"),
        node("SettlementDate", f"{booking.settles:%d/%m/%Y}"),
        node("QuantityOfTheBlockTrade", booking.quantity),
        node("DealPrice", price, currency=unit),
        node("CurrencyCode", security.currency),
        node("TradeDetails", *(xml_detail(booking, share) for share in listed(booking))),
        function="CANC" if booking.cancelled else "REPC" if booking.previous else "NEWM",
        version=booking.version,
    )


def xml_file(bookings, at):
    """Write a batch of contract notes: its name and its text."""
    header = node("Header", node("ExecutingBroker", FIRMS["cor"].name), node("Created", at.isoformat()))
    root = node("ContractNotes", header, node("Trades", *map(xml_block, bookings), count=len(bookings)))
    return f"CTCN{at:%y%m%d%H%M}.xml", serialise(root)
