"""The agreed charges, and each firm's arithmetic."""

from collections import namedtuple
from decimal import ROUND_DOWN, ROUND_HALF_UP, ROUND_UP, Decimal

from week_traffic import Tariff

from october.firms import PRICE_DECIMALS, RATES
from october.markets import MARKETS

Figures = namedtuple("Figures", "fund quantity price settles gross commission fees net")
HONG_KONG = {"sfc": "0.000027", "afrc": "0.0000015", "trading": "0.0000565"}
TAXES = {
    "JP": "Fractions of a yen are dropped from each amount.",
    "HK": "Both ways: stamp duty 0.1 %, rounded up to a dollar; SFC levy 0.0027 %, AFRC levy 0.00015 % and "
    "trading fee 0.00565 %, each to the nearest cent, as are gross and commission.",
    "GB": "Stamp tax 0.5 % on purchases of UK companies (not Jersey ones). PTM levy GBP 1.50 both ways where "
    "gross is over GBP 10,000. Amounts to the nearest penny.",
    "US": "SEC fee on sales, USD 20.60 a million, rounded up to a cent. Other amounts to the nearest cent.",
}


def rounded(value, decimals, mode=ROUND_HALF_UP):
    return value.quantize(Decimal(1).scaleb(-decimals), mode)


def fees_of(code, block, gross, commission):
    country, fees = block.security.country, {}
    nearest = code in ("qua", "fen")
    if country == "JP" and block.manager.code == "aok":
        fees["consumption"] = rounded(commission / 10, 0, ROUND_DOWN)
    if country == "HK":
        fees["stamp"] = rounded(gross / 1000 if nearest else rounded(gross / 1000, 0, ROUND_UP), 2)
        fees |= {name: rounded(gross * Decimal(rate), 2) for name, rate in HONG_KONG.items()}
    if block.buy and block.security.isin.startswith("GB"):
        fees["stamp"] = rounded(gross / 200, 2)
    if country == "GB" and gross > 10000:
        fees["ptm"] = Decimal("1.50")
    if country == "US" and not block.buy:
        fees["sec"] = rounded(gross * Decimal("0.0000206"), 2, ROUND_HALF_UP if nearest else ROUND_UP)
    return fees


def figures(code, block, terms, price, fund):
    """Work out a fund's share as one firm does."""
    country, quantity = block.security.country, Decimal(terms.shares[fund])
    decimals = MARKETS[country].decimals
    mode = ROUND_DOWN if country == "JP" and code in ("tsu", "kel", "aok") else ROUND_HALF_UP
    gross = rounded(quantity * price, decimals, mode)
    commission = rounded(terms.rate * (quantity / 100 if country == "US" else gross / 10000), decimals, mode)
    fees = fees_of(code, block, gross, commission)
    net = gross + (commission + sum(fees.values())) * (1 if block.buy else -1)
    return Figures(fund, quantity, price, terms.settles, gross, commission, fees, net)


def grouped(fees, codes):
    """Add up the fees that a firm reports under one code, in the order of its codes."""
    totals = {}
    for name, code in codes.items():
        if name in fees:
            totals[code] = totals.get(code, 0) + fees[name]
    return totals


def tariffs():
    agreed = []
    for (broker, manager, country), rate in RATES.items():
        unit = "cents a share" if country == "US" else "basis points of gross"
        terms = f"Commission {rate} {unit}, no minimum. All charges are worked out for each fund. "
        if country == "JP":
            terms += "Consumption tax 10 % of commission. " if manager == "aok" else "No consumption tax. "
        terms += f"{TAXES[country]} Average price in {MARKETS[country].currency} to "
        terms += f"{PRICE_DECIMALS[broker]} decimals. Settlement T+{MARKETS[country].cycle}."
        agreed.append(Tariff(broker, manager, country, terms))
    return tuple(agreed)
