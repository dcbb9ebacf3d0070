"""Compare a fund's confirmed figures with the amounts that its allocation has stated alone."""

from collections.abc import Iterator
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import plain
from canonical.as_stated import CommissionBasis
from canonical.calculation.revision import add_to_gross
from canonical.currencies import MINOR_UNITS
from canonical.journal.assignment import ROUNDING_UNITS
from canonical.release.signed_rules import is_tolerated
from canonical.rules import Rules
from canonical.rules.tolerance import Tolerance
from canonical.trade import FundFigures, Side
from node.core.rules.lint import COMMISSION_RATE_MAX

_RATE_SCALES: Final = (0, -2, -4)  # systems write a rate as a fraction, in per cent or in basis points


class LoneCommission(NamedTuple):
    """The commission that an allocation states for a quantity. basis: None if it does not say."""

    quantity: Decimal
    value: Decimal
    basis: CommissionBasis | None

    def list_readings(self, gross: Decimal) -> list[Decimal]:
        """List the amounts that it can mean, with the standard's meaning first."""
        rates = [self.value.scaleb(one) for one in _RATE_SCALES]
        readings = {
            CommissionBasis.AMOUNT: [self.value],
            CommissionBasis.PER_UNIT: [self.value * self.quantity],
            CommissionBasis.RATE: [
                one * gross for one in [r for r in rates if r <= COMMISSION_RATE_MAX] or rates[-1:]
            ],
        }
        return [one for basis, each in readings.items() if self.basis in (basis, None) for one in each]


class LoneAmounts(NamedTuple):
    """What an allocation without full amounts states of a fund. net: quantity, amount and currency."""

    fund: str
    net: tuple[Decimal, Decimal, str] | None = None
    commission: LoneCommission | None = None

    def drop_filler(self, confirmed: FundFigures, *, has_tariff: bool) -> "LoneAmounts":
        """Leave it to a signed tariff to judge a charge, if the firm's system has put zero for it."""
        is_zero = self.commission is not None and not self.commission.value
        return (
            self._replace(commission=None) if is_zero and has_tariff and confirmed.commission.amount else self
        )


class LoneDifference(NamedTuple):
    """A figure, `net` or `commission`, with the confirmed and the stated amount as text."""

    figure: str
    confirmed: str
    stated: str


def iter_differences(
    rules: Rules, side: Side, fund: FundFigures, lone: LoneAmounts
) -> Iterator[LoneDifference]:
    """Yield the lone amounts that a confirmed fund contradicts."""
    currency = fund.net.currency
    # Another quantity is a conflict by itself, or only one of the fund's parts.
    if lone.net is not None:
        quantity, net, unit = lone.net
        is_same = (quantity, unit) == (fund.quantity, currency)
        if is_same and differs(rules.compare.fund.net, fund.net.amount, net, currency):
            yield LoneDifference("net", plain(fund.net.amount), plain(net))
    if lone.commission is not None and lone.commission.quantity == fund.quantity:
        gross = fund.net.amount - add_to_gross(Decimal(0), fund, side)  # some formats state none
        stated, charged = lone.commission.list_readings(gross), fund.commission.amount
        # A firm may state its commission with the tax on it.
        pairs = ((one, own) for one in (charged, charged + fund.consumption_tax.amount) for own in stated)
        if all(differs(rules.compare.fund.commission, *one, currency) for one in pairs):
            yield LoneDifference("commission", plain(charged), plain(stated[0]))


def differs(tolerance: Tolerance, broker: Decimal, investor: Decimal, currency: str) -> bool:
    """Return whether two amounts differ by more than rounding and the signed tolerance."""
    rounding = Decimal(ROUNDING_UNITS).scaleb(-MINOR_UNITS.get(currency, 0))
    nearest = max(investor - rounding, min(broker, investor + rounding))
    return tolerance.compares and not is_tolerated(tolerance, broker, nearest)
