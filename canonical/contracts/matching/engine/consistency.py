"""Checks that a record is one consistent trade. Two sides can be equal, or one can affirm, and both be wrong.

The release check has arithmetic of its own for the same bounds, so that it is a second opinion.

A break of consistency names the field, the stated value, and the value that the rest of the trade gives
(`expected`). Each figure may be off by this much:

- gross or net amount: one price step for each unit, plus two minor units; never by a whole charge of 100
  minor units or more.
- average price: less than one price step, or the price's tolerance; 0.05 % if the broker states several
  prices.
- amount in a second currency: the rate's last digit (the sixth, as a rule), plus five minor units and one
  converted.

A price step is one unit of the price's last decimal. A price counts as having at least two decimals, three
below 10, and four below 1 or in percent, unless the message or the rules state fewer. Amounts in another
currency than their price cannot be checked, and the release check holds them. A party that sends each fund as
a block at its own price states no average. The average may include the stepped-out funds or leave them out.
"""

from collections.abc import Iterator, Sequence
from decimal import ROUND_HALF_UP, Decimal, getcontext
from typing import Final

from canonical.agreed.record import AgreedTrade
from canonical.amounts import Price, plain, total
from canonical.contracts.matching.engine.fields import is_within
from canonical.contracts.matching.engine.figures import PAID_AMOUNT, parse_price
from canonical.contracts.matching.engine.order_totals import check_total
from canonical.contracts.matching.engine.parts import get_either
from canonical.contracts.matching.engine.same_trade import name_securities
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import CONSENT_KINDS, Reason
from canonical.contracts.matching.engine.trade import Trade
from canonical.currencies import MINOR_UNITS
from canonical.result import Difference
from canonical.rules import Rules
from canonical.trade import FundFigures, Side, Terms

Breaks = tuple[Difference, ...]

_ROUNDING_UNITS: Final = 2  # minor units, for rounding the gross amount and the sum
_CONVERSION_UNITS: Final = 5  # minor units, where each charge is converted by itself
_DISTINCT_UNITS: Final = 100  # minor units: a smaller charge may equal a rounding difference by chance
_BOND_DECIMALS: Final = 6  # four of a price in percent
_COARSE_AVERAGE: Final = Decimal("0.0005")  # an average rounded to four digits
_AVERAGE_DECIMALS: Final = 8


def check_record(trade: Trade, record: AgreedTrade) -> tuple[Breaks, list[Breaks]]:
    """Return the breaks of the block, and those of each part."""
    statements = trade.sides[0].statements
    amended = {
        one.source
        for one in statements
        if one.source.kind in CONSENT_KINDS or any(each.reason is Reason.AMENDED for each in one.adjustments)
    }
    of_parts = []
    for fund, part in ((one, each) for one in record.funds for each in one.parts):
        found = _check_amount(part.figures, part.terms, trade.rules) or _check_conversion(part.figures)
        if part.terms is not record.terms:
            has_own_date = (
                part.sources[0] in amended and len({one.terms.settlement_date for one in fund.parts}) == 1
            )
            found = (*_check_terms(part.terms, record.terms, has_own_date=has_own_date), *found)
        if part.figures.price.currency != record.block.price.currency:
            found += _build_break("currency", part.figures.price.currency, record.block.price.currency)
        of_parts.append(found)
    return _check_block(trade, record) or check_total(trade), of_parts


def _build_break(name: str, stated: object, expected: object) -> Breaks:
    value, other = (plain(one) if isinstance(one, Decimal) else str(one) for one in (stated, expected))
    return (Difference(field=name, broker=value, investor=value, expected=other),)


def _check_terms(part: Terms, block: Terms, *, has_own_date: bool) -> Iterator[Difference]:
    """Check that a part has the block's side, security and dates. has_own_date: by an agreed amendment."""
    pairs = {
        "side": (part.side, block.side),
        "instrument": name_securities(part.instrument, block.instrument),
        "trade_date": (part.trade_date, block.trade_date),
        "settlement_date": (part.settlement_date, (part if has_own_date else block).settlement_date),
    }
    for name, (stated, expected) in pairs.items():
        if stated != expected:
            yield from _build_break(name, stated, expected)


def _check_amount(fund: FundFigures, terms: Terms, rules: Rules) -> Breaks:
    """Check that the net amount is quantity x factor x price, with charges and interest."""
    if fund.price.currency != fund.net.currency:
        return ()  # no rate between the two is known
    sign, unit = 1 if terms.side is Side.BUY else -1, _get_unit(MINOR_UNITS[fund.net.currency])
    charges = [fund.commission.amount, fund.consumption_tax.amount, *[fee.charge.amount for fee in fund.fees]]
    units = fund.quantity * ((terms.bond and terms.bond.factor) or 1)
    gross = (units * fund.price.value).quantize(unit, ROUND_HALF_UP)
    net = gross + sign * sum(charges) + (fund.accrued.amount if fund.accrued else 0)
    gap = sign * (net - fund.net.amount)
    if abs(gap) <= _ROUNDING_UNITS * unit:
        return ()
    bound = (units * _get_price_step(fund.price, terms, rules) + _ROUNDING_UNITS * unit).quantize(
        unit, ROUND_HALF_UP
    )
    if fund.gross is not None:
        return _build_break("gross", fund.gross.amount, gross) if abs(gap) > bound else ()
    # A charge that is doubled, omitted or reversed is no rounding of the price.
    is_charge = any(
        abs(gap - times * one) <= unit for one in (*charges, sum(charges)) for times in (-1, 1, 2)
    )
    is_wrong = abs(gap) > bound or (is_charge and abs(gap) >= _DISTINCT_UNITS * unit)
    return _build_break("net", fund.net.amount, net) if is_wrong else ()


def _get_price_step(price: Price, terms: Terms, rules: Rules) -> Decimal:
    """Return one unit of a price's last decimal, which is how far it may be from the exact average.

    Trailing zeros are not kept, so a price counts as having two decimals, three below 10 and four below 1,
    unless the message or the rules state fewer.
    """
    usual = min(4, max(2, 3 - price.value.adjusted()), rules.average_price.decimals)
    least = usual if price.decimals is None else min(usual, price.decimals)
    return _get_unit(max(_BOND_DECIMALS if terms.bond else least, _count_decimals(price.value)))


def _check_conversion(fund: FundFigures) -> Breaks:
    """Check an amount in a second currency against its rate, which may be rounded to six digits."""
    if fund.settlement_amount is None or (rate := fund.settlement_amount.rate) is None:
        return ()
    paid, divide = fund.settlement_amount.net, getcontext().divide
    unit = _get_unit(MINOR_UNITS[paid.currency])
    factor = rate.value if rate.unit_currency == fund.net.currency else divide(1, rate.value)
    expected = (fund.net.amount * factor).quantize(unit, ROUND_HALF_UP)
    magnitude = rate.value.adjusted()  # six decimals leave a small rate only four digits
    step = _get_unit(max(_count_decimals(rate.value), min(6, 5 - magnitude), 3 - magnitude))
    rounding = _CONVERSION_UNITS * unit + factor * _get_unit(MINOR_UNITS[fund.net.currency])
    bound = (divide(abs(expected) * step, rate.value) + rounding).quantize(unit, ROUND_HALF_UP)
    if abs(paid.amount - expected) <= bound:
        return ()
    return _build_break(PAID_AMOUNT, f"{paid.amount} {paid.currency}", f"{plain(expected)} {paid.currency}")


def _check_block(trade: Trade, record: AgreedTrade) -> Breaks:
    """Check that the parts add up to a side's block, and that their prices average to its price."""
    block = record.block
    parts = [(one.figures.quantity, one.figures.price) for one in record.parts]
    blocks = [one.block for one in (trade.broker, trade.investor) if one.block is not None]
    quantity = total([units for units, _ in parts] + [one.quantity for one in record.stepped_out or ()])
    if all(quantity != Decimal(one["quantity"]) for one in blocks):
        return _build_break("quantity", block.quantity, quantity)
    if all(price.value == block.price.value for _, price in parts):
        return ()
    if any(is_average(trade, parse_price(one), parts) for one in blocks) or any(
        map(_prices_singly, trade.sides)
    ):
        return ()
    return _build_break("price", block.price.value, average_prices(parts))


def _prices_singly(side: TradeSide) -> bool:
    """Return whether a party states each fund as a block at its own price, and so states no average."""
    return len({one.block["price"] for one in side.headers if one.block and one.funds == 1}) > 1


def is_average(trade: Trade, stated: Price, parts: Sequence[tuple[Decimal, Price]]) -> bool:
    """Return whether a block's price is the average of its parts, with or without the stepped-out ones."""
    lines = (get_either((theirs, ours)).figures.values for ours, theirs in trade.stepped_out)
    others = [(Decimal(one["quantity"]), parse_price(one) if "price" in one else stated) for one in lines]
    return _is_near_average(trade, stated, parts) or _is_near_average(trade, stated, [*parts, *others])


def _is_near_average(trade: Trade, stated: Price, parts: Sequence[tuple[Decimal, Price]]) -> bool:
    average, prices = _average_exactly(parts), dict.fromkeys(price for _, price in parts)
    bound = max(_get_price_step(one, trade.terms, trade.rules) for one in (stated, *prices))
    if len(prices) > 1 and trade.broker.parts:  # the broker has stated each price itself
        bound = max(bound, average * _COARSE_AVERAGE)
    return abs(average - stated.value) < bound or is_within(
        trade.rules.compare.fund.price, str(stated.value), plain(average)
    )


def average_prices(parts: Sequence[tuple[Decimal, Price]]) -> Decimal:
    """Return the average price of some quantities, to eight decimals or as many as a price has."""
    decimals = max(_AVERAGE_DECIMALS, *(_count_decimals(price.value) for _, price in parts))
    return _average_exactly(parts).quantize(_get_unit(decimals), ROUND_HALF_UP)


def _average_exactly(parts: Sequence[tuple[Decimal, Price]]) -> Decimal:
    return getcontext().divide(
        total(units * price.value for units, price in parts), total(units for units, _ in parts)
    )


def _count_decimals(value: Decimal) -> int:
    return len(plain(value).partition(".")[2])


def _get_unit(decimals: int) -> Decimal:
    return Decimal(1).scaleb(-decimals)
