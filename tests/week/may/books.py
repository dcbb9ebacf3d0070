"""A block as one firm books it, with that firm's references, rounding and charges."""

from dataclasses import dataclass
from datetime import date, datetime
from decimal import ROUND_DOWN, ROUND_HALF_EVEN, ROUND_HALF_UP, ROUND_UP, Decimal
from functools import cached_property
from typing import NamedTuple

from week_traffic import Security, Tariff

from may.firms import RATES

FOUR_PLACES = {"kis", "pen", "nag"}
ROUNDING = {"gle": ROUND_HALF_EVEN, "nag": ROUND_DOWN}
BLOCKS = {
    "ash": "AW77{}",
    "kis": "K2705{}",
    "vel": "VM-2027-{}",
    "cor": "CT0{}",
    "pen": "PA-{}",
    "gle": "GVB{}",
    "nag": "NB-2705-{}",
    "lim": "LH-B{}",
}
ORDERS = {"pen": "PQ27-{}", "gle": "GVO{}", "nag": "NO-{}", "lim": "LH-A{}"}
TAXES = {
    "JP": "Consumption tax of 10% of commission, rounded down, only between kis and nag (both resident).",
    "HK": "On both sides: stamp duty 0.1% rounded up to the dollar, SFC levy 0.0027%, AFRC levy 0.00015% and "
    "trading fee 0.00565%, each to the nearest cent.",
    "GB": "SDRT 0.5% on purchases, to the nearest penny, except AIM shares (AIMX). PTM levy GBP 1.50 on "
    "both sides if the fund's gross is over GBP 10,000.",
    "US": "SEC fee on sales, USD 20.60 a million, rounded up to the cent.",
}


def rounded(value, places=2, mode=ROUND_HALF_UP):
    """Round to a number of decimal places."""
    return value.quantize(Decimal(1).scaleb(-places), mode)


class Fill(NamedTuple):
    """One execution."""

    at: datetime
    quantity: int
    price: Decimal


def average(fills):
    """Weigh the prices of fills."""
    return sum(fill.quantity * fill.price for fill in fills) / sum(fill.quantity for fill in fills)


class Share(NamedTuple):
    """One fund's part of a booking."""

    number: int
    reference: str
    fund: str
    quantity: int
    gross: Decimal
    commission: Decimal
    fees: dict[str, Decimal]
    net: Decimal

    def fees_by(self, codes):
        """Add up the fees under a format's codes."""
        totals = {}
        for kind, amount in self.fees.items():
            totals[codes[kind]] = totals.get(codes[kind], 0) + amount
        return totals


@dataclass(frozen=True)
class Booking:
    """One version of a block in the books of `firm`, which holds it from `known` on."""

    number: int
    firm: str
    broker: str
    manager: str
    security: Security
    buy: bool
    day: date
    settles: date
    fills: tuple[Fill, ...]
    split: tuple[tuple[str, int], ...]
    rate: Decimal
    known: datetime
    version: int = 1
    cancelled: bool = False
    previous: "Booking | None" = None

    @property
    def trade(self):
        """The trade's reference in the week."""
        return f"MAY-{self.number:03}"

    @property
    def block(self):
        """The firm's block number."""
        return BLOCKS[self.firm].format(11000 + 9137 * list(BLOCKS).index(self.firm) + 7 * self.number)

    @property
    def order(self):
        """The manager's order number."""
        return ORDERS[self.manager].format(803000 + 13 * self.number)

    @property
    def reference(self):
        """The block number with its version."""
        return f"{self.block}-{self.version}"

    @property
    def quantity(self):
        """The quantity of all funds."""
        return sum(quantity for _, quantity in self.split)

    @property
    def price(self):
        """The average price, as the firm rounds it."""
        return rounded(average(self.fills), 4 if {self.firm, self.broker} & FOUR_PLACES else 6)

    @cached_property
    def shares(self):
        """Each fund's figures."""
        places = 0 if self.security.currency == "JPY" else 2
        mode = (
            ROUND_DOWN if not places and self.firm == self.broker else ROUNDING.get(self.firm, ROUND_HALF_UP)
        )
        found = []
        for number, (fund, quantity) in enumerate(self.split, 1):
            gross = rounded(self.price * quantity, places, mode)
            base = quantity if self.security.country == "US" else gross / 100
            commission = rounded(base * self.rate / 100, places, mode)
            fees = self.fees(gross, commission)
            net = gross + (commission + sum(fees.values())) * (1 if self.buy else -1)
            found.append(
                Share(number, f"{self.reference}{number:02}", fund, quantity, gross, commission, fees, net)
            )
        return found

    def fees(self, gross, commission):
        """Work out one fund's taxes and levies."""
        country, fees = self.security.country, {}
        if country == "JP" and (self.broker, self.manager) == ("kis", "nag"):
            fees["consumption_tax"] = rounded(commission / 10, 0, ROUND_DOWN)
        if country == "HK":
            fees["stamp_duty"] = rounded(rounded(gross / 1000, 0, ROUND_UP))
            for kind, percent in (
                ("sfc_levy", "0.0027"),
                ("afrc_levy", "0.00015"),
                ("trading_fee", "0.00565"),
            ):
                fees[kind] = rounded(gross * Decimal(percent) / 100)
        if country == "GB" and self.buy and self.security.mic != "AIMX":
            fees["sdrt"] = rounded(gross / 200)
        if country == "GB" and gross > 10000:
            fees["ptm_levy"] = Decimal("1.50")
        if country == "US" and not self.buy:
            fees["sec_fee"] = rounded(gross * Decimal("0.0000206"), 2, ROUND_UP)
        return fees


def tariffs():
    """Put each pair's charges into words."""
    for (broker, manager), rates in RATES.items():
        for country, rate in rates.items():
            unit = "cents a share" if country == "US" else "basis points of gross"
            rounding = "down to the yen" if country == "JP" else "half up to two places"
            terms = (
                f"For each fund: commission {rate} {unit}, no minimum, unless both agree otherwise for an "
                f"order. The broker rounds gross and commission {rounding}. {TAXES[country]}"
            )
            yield Tariff(broker, manager, country, terms)
