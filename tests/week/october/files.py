"""A manager's JSON exports and a broker's XML contract notes."""

import json
import re
from dataclasses import replace
from itertools import groupby
from xml.etree.ElementTree import Element

from october.charges import grouped
from october.firms import DUNMERE_ACCOUNTS
from october.markets import MARKETS
from october.tree import add, serialise

JSON_FEES = {"stamp": "StampDuty", "ptm": "PTMLevy", "sec": "SECFee"}
JSON_FEES |= {"sfc": "SFCLevy", "afrc": "AFRCLevy", "trading": "TradingFee"}
XML_FEES = {"stamp": "SDRT", "ptm": "PTM", "sec": "SEC"}


def json_allocation(booking, reference, share):
    basis = "CPS" if booking.block.security.country == "US" else "BPS"
    charges = [
        {"Type": "Brokerage", "Amount": share.commission, "Rate": booking.terms.rate, "RateType": basis}
    ]
    charges += [{"Type": code, "Amount": amount} for code, amount in grouped(share.fees, JSON_FEES).items()]
    return {
        "AllocationReference": reference,
        "Portfolio": share.fund,
        "Quantity": share.quantity,
        "TradeValue": share.gross,
        "Charges": charges,
        "NetAmount": share.net,
    }


def json_block(booking):
    block, security = booking.block, booking.block.security
    ticker = f"{security.ticker.replace('.', '/')} {MARKETS[security.country].bloomberg} Equity"
    return {
        "MasterReference": block.identifier(booking.firm),
        "Revision": booking.version,
        "Action": booking.action("New", "Amend", "Cancel"),
        "Broker": {"Code": booking.firm.counterparties[block.broker.code], "Name": block.broker.name},
        "Instrument": {"Ticker": ticker, "ISIN": security.isin, "Name": security.name.title()},
        "Side": "Buy" if block.buy else "Sell",
        "TradeDate": block.day.isoformat(),
        "SettlementDate": booking.terms.settles.isoformat(),
        "Quantity": booking.quantity,
        "AveragePrice": booking.price,
        "Currency": security.currency,
        "AllocationDetails": [json_allocation(booking, *row) for row in booking.rows],
    }


def export(at, batch):
    content = {"Source": "FENNIMORE", "ExportedAt": f"{at:%Y-%m-%dT%H:%M:%SZ}"}
    content["Blocks"] = [json_block(booking) for booking in batch]
    # Decimals become JSON numbers without passing through floats.
    text = json.dumps(content, indent=2, default=lambda value: f"#{value.normalize():f}")
    message = batch[0].message(
        re.sub(r'"#([\d.]+)"', r"\1", text).encode(), f"flc_blocks_{at:%Y%m%d_%H%M}.json"
    )
    return replace(message, trades=tuple(booking.block.reference for booking in batch))


def contract(parent, block, reference, share):
    node = add(parent, "Contract", number=reference)
    add(node, "Account", DUNMERE_ACCOUNTS[share.fund])
    add(node, "QuantityAllocated", share.quantity)
    add(node, "Consideration", share.gross)
    purchase = block.buy and block.security.country == "GB"
    add(node, "StampStatus", "L" if "stamp" in share.fees else "X" if purchase else "N")
    charges = add(node, "CommFeesTaxes")
    for code, amount in ({"COMM": share.commission} | grouped(share.fees, XML_FEES)).items():
        add(charges, "Charge", amount, type=code)
    add(node, "NetCashAmount", share.net, ccy=block.security.currency)


def contract_note(booking):
    block, firm, security = booking.block, booking.firm, booking.block.security
    scale, unit = (2, "GBX") if security.currency == "GBP" else (0, security.currency)
    reference, function = block.identifier(firm), booking.action("NEW", "AMD", "CXL")
    root = Element("ContractAdvice", xmlns="urn:dunmerepeel:contracts:3", sender=firm.bic)
    add(root, "Created", booking.at.isoformat())
    node = add(root, "Bargain", ref=reference, version=booking.version, function=function)
    add(node, "Client", block.manager.name, code=firm.counterparties[block.manager.code])
    add(node, "ClientOrderRef", block.identifier(block.manager))
    add(node, "BuySell", "B" if block.buy else "S")
    stock = add(node, "Security")
    add(stock, "SecurityCode", security.sedol, type="SEDOL")
    add(stock, "Description", security.name)
    add(node, "TradeDate", block.day.strftime(firm.date_format))
    add(node, "SettlementDate", booking.terms.settles.strftime(firm.date_format))
    add(node, "BlockQuantity", booking.quantity)
    add(node, "DealPrice", booking.price.scaleb(scale), ccy=unit)
    fills = add(node, "Fills")
    for quantity, price in booking.terms.fills:
        add(fills, "Fill", quantity=quantity, price=price.scaleb(scale), venue=security.mic)
    contracts = add(node, "Contracts", count=len(booking.rows))
    for row in booking.rows:
        contract(contracts, block, *row)
    return booking.message(serialise(root), f"DP_{reference}_{booking.version}.xml")


def write(firm, bookings):
    if firm.role == "broker":
        return [contract_note(booking) for booking in bookings]
    return [export(at, list(batch)) for at, batch in groupby(bookings, lambda booking: booking.at)]
