"""Random trade figures from a seed, each trade distinct from all others of its asset manager."""

from dataclasses import dataclass, field
from decimal import Decimal
from random import Random
from typing import Final

from node.trials.demo.dates import FIXED_DATES, TradeDates
from node.trials.demo.figures import DemoFigures, compute_allocation
from node.trials.demo.market import SECURITIES, DemoFirm

FUNDS_MAX: Final = 20
LOT: Final = 100
LOTS_MAX: Final = 60


@dataclass(slots=True)
class DemoTradeGenerator:
    """A source of random trades. No two of one manager share security, side and quantity."""

    random: Random
    dates: TradeDates = FIXED_DATES
    funds_max: int = FUNDS_MAX
    _drawn: set[tuple[str, str, bool, int]] = field(default_factory=set)

    def figures(self, manager: DemoFirm, *, order: str = "") -> DemoFigures:
        """Draw the correct figures of a new trade. order: the order number that both sides know, if any."""
        while True:
            figures = self._figures(manager, order)
            key = (manager.letter, figures.security.isin, figures.buys, figures.quantity)
            if key not in self._drawn:
                # Also reserve the quantity one lot larger, for a side that sends it in error.
                self._drawn |= {key, (*key[:3], figures.quantity + LOT)}
                return figures

    def _figures(self, manager: DemoFirm, order: str) -> DemoFigures:
        security = self.random.choice(SECURITIES)
        buys = self.random.choice((True, False))
        price = security.price + Decimal(self.random.randrange(10_000)).scaleb(-self.random.randint(1, 4))
        funds = self.random.sample(manager.funds, self.random.randint(1, self.funds_max))
        quantities = [LOT * self.random.randint(1, LOTS_MAX) for _ in funds]
        shares = tuple(
            compute_allocation(f, q, price, buys=buys) for f, q in zip(funds, quantities, strict=True)
        )
        return DemoFigures(buys, security, sum(quantities), price, shares, order, self.dates)
