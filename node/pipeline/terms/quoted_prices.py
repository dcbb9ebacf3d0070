"""Find the price of a bill or bond that was dealt at a discount rate, a yield or a spread.

No price is calculated from such a rate. It is the stated percentage of par, or else what the amounts give.

The percentage beside the rate comes first, unless the amounts contradict it. Next is the price field itself,
if the amounts show that it is a percentage of par. Last is the price that the amounts give, if it is from 20
to 200 percent. Beside a yield or spread, that needs the gross amount or the accrued interest.
"""

from collections import defaultdict
from decimal import Decimal, localcontext
from typing import Final

from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.machine_values import PRICE_DECIMALS_MAX
from adapters.mapping.reader.bond_terms import QUOTE, build_quote_problem
from adapters.mapping.reader.price_units import PERCENT, PRICE_BY
from canonical.problems import Problem
from canonical.release.arithmetic import CONTEXT
from canonical.trade import Figure
from node.pipeline.terms.bonds import PriceEvidence, read_factor
from node.pipeline.terms.mapped_figures import BY, COMMISSION_BY, MappedFigures, mark_derived

PAR_PRICE: Final = "@par_price"  # the price in percent, beside such a rate

_PLAUSIBLE: Final = (Decimal(20), Decimal(200))  # percent; outside, an amount may be in another unit
_ROUNDED: Final = Decimal("0.0001")  # percent: the error of a rounded average price
_MISTYPED: Final = Decimal(10)  # percent: a number this near to the price is a wrong price, and no rate


def replace_quotes(document: Tree, evidence: PriceEvidence) -> list[Problem]:
    """Give the block and funds of a document their prices in percent; return a problem if one is unknown."""
    quote, par = document.pop(QUOTE), document.pop(PAR_PRICE, None)
    side, factor = document.get("terms", {}).get("side", ""), read_factor(document)
    by_number = defaultdict[Decimal, list[MappedFigures]](list)
    with localcontext(CONTEXT):
        for part in (document.get("block", {}), *document.get("allocations", ()), *document.get("funds", ())):
            if (figures := MappedFigures(part, side, factor)).is_usable and figures.units > 0:
                by_number[part["price"]["value"] * (100 if evidence.in_percent else 1)].append(figures)
        par = par if par and len(by_number) == 1 else None
        prices = {number: _find_price(number, par, quote, parts) for number, parts in by_number.items()}
    if None in prices.values() or evidence.is_face is False:
        return [build_quote_problem()]
    for number, price in prices.items():
        for figures in by_number[number]:
            figures.part["price"] = {"value": price, "currency": figures.part["price"]["currency"]}
            if price not in (number, par) and "commission" in figures.part:
                mark_derived(figures.part, Figure.PRICE)
    document[PRICE_BY] = PERCENT
    return []


def _find_price(
    number: Decimal, par: Decimal | None, quote: str, parts: list[MappedFigures]
) -> Decimal | None:
    """Return the price in percent of the parts whose price field has one number."""
    largest = max(filter(_states_amount, parts), key=lambda one: one.units, default=None)
    if largest is None:
        return par
    has_gross = "gross" in largest.part
    implied = (largest.gross if has_gross else largest.gross_from_net) * 100 / largest.units
    step = largest.unit * 100 / largest.units
    if abs((par or number) - implied) <= step + _ROUNDED:
        return par or (number if number >= _PLAUSIBLE[0] else None)
    may_hide_interest = not has_gross and quote != "discount" and "accrued" not in largest.part
    if par or may_hide_interest or abs(number - implied) < _MISTYPED:
        return None
    if not _PLAUSIBLE[0] <= implied <= _PLAUSIBLE[1]:
        return None
    rounded = [round(implied, places) for places in range(PRICE_DECIMALS_MAX - 1)]
    return next((one for one in rounded if abs(one - implied) * 2 <= step), rounded[-1])


def _states_amount(figures: MappedFigures) -> bool:
    part = figures.part
    has_rates = COMMISSION_BY in part or any(BY in fee for fee in part.get("fees", ()))
    return "gross" in part or ("net" in part and not has_rates)
