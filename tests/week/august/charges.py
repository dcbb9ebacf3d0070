"""Commissions, taxes and levies, and each firm's way of rounding them."""

from dataclasses import dataclass
from datetime import date
from decimal import ROUND_DOWN, ROUND_HALF_EVEN, ROUND_HALF_UP, ROUND_UP, Decimal

from week_traffic import Tariff

CENT = Decimal("0.01")

# By manager, broker and market: cents a share in the United States, and basis points elsewhere.
RATES = {
    ("FWR", "KRH", "JP"): Decimal(7),
    ("FWR", "KRH", "HK"): Decimal(10),
    ("FWR", "ALD", "GB"): Decimal(5),
    ("FWR", "ALD", "US"): Decimal("1.5"),
    ("FWR", "TSW", "AU"): Decimal(4),
    ("QLM", "ALD", "US"): Decimal(3),
    ("QLM", "ALD", "GB"): Decimal(10),
    ("QLM", "KRH", "JP"): Decimal(12),
    ("DWV", "ALD", "GB"): Decimal(6),
    ("DWV", "TSW", "HK"): Decimal(5),
    ("DWV", "TSW", "AU"): Decimal("4.5"),
    ("DWV", "KRH", "JP"): Decimal(8),
    ("SRG", "KRH", "JP"): Decimal(6),
    ("SRG", "TSW", "HK"): Decimal(8),
    ("SRG", "TSW", "AU"): Decimal(7),
    ("NRV", "ALD", "GB"): Decimal(7),
    ("NRV", "ALD", "US"): Decimal(2),
    ("NRV", "KRH", "JP"): Decimal(9),
}
JAPANESE_RESIDENTS = ("SRG",)
TOLERANCES = {"JPY": Decimal(5), "HKD": Decimal("1.10")} | dict.fromkeys(("GBP", "USD", "AUD"), 5 * CENT)
HONG_KONG_LEVIES = {
    "SFC_LEVY": Decimal("0.000027"),
    "AFRC_LEVY": Decimal("0.0000015"),
    "TRADING_FEE": Decimal("0.0000565"),
}
FEE_TERMS = {
    "JP": "No consumption tax, as the client is not resident.",
    "GB": "Stamp duty reserve tax of 0.5% on purchases, to the nearest penny. PTM levy of GBP 1.50 on a "
    "purchase or sale above GBP 10,000.",
    "US": "SEC fee on sales of USD 20.60 a million, rounded up to the cent.",
    "HK": "On purchases and sales: stamp duty of 0.1% rounded up to the dollar; SFC levy of 0.0027%, AFRC "
    "levy of 0.00015% and trading fee of 0.00565%, each to the nearest cent.",
    "AU": "No GST, duty or levy.",
}


@dataclass(frozen=True)
class Contract:
    """One fund's share of a block, as one firm works it out."""

    fund: str
    quantity: int
    block_quantity: int
    price: Decimal
    settlement_date: date
    gross: Decimal
    commission: Decimal
    fees: dict[str, Decimal]
    net: Decimal


def _round(amount, firm, currency):
    if firm == "SRG" or (firm, currency) == ("KRH", "JPY"):
        rounding = ROUND_DOWN
    else:
        rounding = ROUND_HALF_EVEN if firm == "DWV" else ROUND_HALF_UP
    return amount.quantize(Decimal(1) if currency == "JPY" else CENT, rounding)


def _london_fees(block, gross):
    stamp = {"STAMP_DUTY": (gross * Decimal("0.005")).quantize(CENT, ROUND_HALF_UP)} if block.buys else {}
    return stamp | ({"PTM_LEVY": Decimal("1.50")} if gross > 10_000 else {})


def _hong_kong_fees(gross):
    levies = {name: (gross * rate).quantize(CENT, ROUND_HALF_UP) for name, rate in HONG_KONG_LEVIES.items()}
    return {"STAMP_DUTY": (gross / 1000).quantize(Decimal(1), ROUND_UP).quantize(CENT)} | levies


def _fees(block, gross, commission):
    match block.security.country:
        case "GB":
            return _london_fees(block, gross)
        case "HK":
            return _hong_kong_fees(gross)
        case "US" if not block.buys:
            return {"SEC_FEE": (gross * Decimal("0.0000206")).quantize(CENT, ROUND_UP)}
        case "JP" if block.manager in JAPANESE_RESIDENTS:
            return {"CONSUMPTION_TAX": commission // 10}
    return {}


def _work_out_contract(firm, block, terms, fund):
    currency, quantity = block.security.currency, terms.split[fund]
    gross = _round(terms.price * quantity, firm, currency)
    basis = Decimal(quantity) / 100 if block.security.country == "US" else gross / 10_000
    commission = _round(basis * terms.rate, firm, currency)
    fees = _fees(block, gross, commission)
    charges = commission + sum(fees.values())
    net = gross + charges if block.buys else gross - charges
    return Contract(
        fund, quantity, terms.quantity, terms.price, terms.settlement_date, gross, commission, fees, net
    )


def work_out(firm, block, terms):
    """Return a firm's contract for each fund of a block, by fund: none if there are no terms."""
    return {fund: _work_out_contract(firm, block, terms, fund) for fund in terms.split} if terms else {}


def _word_tariff(manager, country, rate):
    basis = "US cents a share" if country == "US" else "basis points of the gross amount"
    rounding = "drop fractions of a yen" if country == "JP" else "are rounded half up to two decimals"
    taxed = country == "JP" and manager in JAPANESE_RESIDENTS
    fees = "Consumption tax of 10% on the commission, dropping fractions." if taxed else FEE_TERMS[country]
    return (
        f"Commission of {rate} {basis}, with no minimum, unless both agree another rate for a trade. "
        f"All is worked out fund by fund on the average price. Gross and commission {rounding}. {fees}"
    )


TARIFFS = tuple(
    Tariff(broker, manager, country, _word_tariff(manager, country, rate))
    for (manager, broker, country), rate in RATES.items()
)
