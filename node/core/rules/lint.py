"""Errors and warnings about well-formed rules, for review before both sides sign them."""

from collections.abc import Iterator, Sequence
from decimal import Decimal

from adapters.messages import CodedText
from canonical.amounts import plain
from canonical.calculation.arithmetic import charge_of
from canonical.currencies import MINOR_UNITS
from canonical.rules import Resolution, Rules, Tolerance
from canonical.rules.charges import Bands, Commission, ConsumptionTax, FeeRate, FeeRule, Level, Tariff
from canonical.rules.reading import list_amounts
from canonical.rules.scope import ISIN_CHARACTERS, ScopedClause
from canonical.rules.tolerance import Code, CurrencyLimits, Holder
from node.core.rules.description import format_number, format_rate
from node.core.rules.document import RulesDocument

RuleWarning = tuple[str, str]
"""A location in the rules document, and a warning about it."""

COMMISSION_RATE_MAX = Decimal("0.03")  # above any published commission table
TAX_RATE_MAX = Decimal("0.25")  # above any country's consumption tax
CAP_RATE_MAX = Decimal("0.25")  # a higher cap is probably a percentage
PERCENT_MAX = 1
ROUNDING_UNITS_MAX = 10  # minor units for each fund, which need no limit on their sum
_INSTRUCTED = ("trade_date", "settlement_date", "quantity", "currency", "net")


def list_rule_errors(rules: Rules) -> Iterator[RuleWarning]:
    """Yield the settings that nobody may sign. `Rules` accepts them, because ledgers may have them."""
    risks = {"side": "a purchase would match a sale", "instrument": "different securities would match"}
    for level, compared in (("block", rules.compare.block), ("fund", rules.compare.fund)):
        for field, risk in risks.items():
            if not (tolerance := compared.tolerances[field]).compares:
                text = f'with {tolerance.code}, {risk}: write "EXCT", or leave the key out'
                yield f"rules.compare.{level}.{field}", text


def describe_rule_errors(rules: Rules) -> str:
    """Return the settings that nobody may sign, one on each line; empty if there are none."""
    return "\n".join(f"{place}: {text}" for place, text in list_rule_errors(rules))


def lint_rules(document: RulesDocument) -> Iterator[RuleWarning]:
    """Yield warnings about valid but questionable rules, each with its location in the document."""
    rules = document.rules
    found = (_compared, _own_figures_first, _calculating, _commission, _charges, _unscoped)
    for place, text in (each for advise in found for each in advise(rules)):
        yield f"rules.{place}", text
    first = rules.consumption_tax.rates[0]
    if first.since > document.from_trade_date:
        text = (
            f"there is no tax rate from {document.from_trade_date} to {first.since}: add one for these days"
        )
        yield "rules.consumption_tax.rates", text
    for number, fee in enumerate(rules.fees, start=1):
        if fee.rates and fee.rates[0].since > document.from_trade_date:
            text = f"trades before {fee.rates[0].since} cannot be calculated: add an earlier rate, even of 0"
            yield f"rules.fees[{number}].rates", text


def _compared(rules: Rules) -> Iterator[RuleWarning]:
    compare = rules.compare
    levels = (("block", compare.block), ("fund", compare.fund), ("total", compare.total))
    for level, compared in levels:
        for field, tolerance in compared.tolerances.items():
            if tolerance.allows_deviation:
                texts = _deviation(field, tolerance, rules.currency)
                yield from ((f"compare.{level}.{field}", text) for text in texts)
            elif level != "total" and field in _INSTRUCTED and not tolerance.compares:
                text = (
                    "trades then match although this field differs, and their instructions are held:"
                    " compare it"
                )
                yield f"compare.{level}.{field}", text
    for field, total in compare.total.tolerances.items():
        fund = compare.fund.tolerances[field]
        if fund.allows_deviation and not total.compares and not _is_rounding(fund):
            text = f"each fund may differ, but nothing limits their sum: set compare.total.{field}"
            yield f"compare.fund.{field}", text
        if fund.allows_deviation and total.allows_deviation and fund.holds is not total.holds:
            text = (
                f"the {fund.holds}'s figure applies for each fund, but the {total.holds}'s for their total:"
                " set the same `holds` for both"
            )
            yield f"compare.total.{field}", text


def _is_rounding(tolerance: Tolerance) -> bool:
    """Tell whether a tolerance allows only a few minor units, in currencies that it names."""
    if tolerance.code is not Code.MNMX or tolerance.below or tolerance.above or not tolerance.by_currency:
        return False
    return all(
        Decimal(limit or 0).scaleb(MINOR_UNITS[one.currency]) <= ROUNDING_UNITS_MAX
        for one in tolerance.by_currency
        for limit in (one.below, one.above)
    )


def _deviation(field: str, tolerance: Tolerance, currency: str | None) -> Iterator[str]:
    if field == "quantity":
        yield "trades can then match although the quantities differ: the missing shares are never delivered"
    if field in ("quantity", "price") and tolerance.holds is Holder.CALCULATION:
        text = f"the shared calculation gives no {field}, so the asset manager's figure applies"
        yield f"{text}: set `holds` to broker or investor"
    limits: dict[str | None, Tolerance | CurrencyLimits] = {currency: tolerance}
    limits.update((one.currency, one) for one in tolerance.by_currency or ())
    if not tolerance.percent and not any(one.below or one.above for one in limits.values()):
        yield 'the tolerance is zero: write "EXCT" instead'
    if tolerance.percent is not None and tolerance.percent > PERCENT_MAX:
        yield f"{format_number(tolerance.percent)} % is unusually high: check it, as 1 means 1 %"
    if field not in ("quantity", "price"):
        for code, one in limits.items():
            for limit in dict.fromkeys((one.below, one.above, one.maximum)):
                yield from _minor(limit, code)


def _own_figures_first(rules: Rules) -> Iterator[RuleWarning]:
    """Warn where `own_figures_first` has no effect."""
    if rules.agreeing.own_figures_first and not rules.agreeing.speaks_first:
        yield "agreeing.own_figures_first", "this has no effect: only one side calculates by these rules"


def _calculating(rules: Rules) -> Iterator[RuleWarning]:
    """Warn where the rules need the shared calculation but have no commission table."""
    if rules.commission is not None:
        return
    text = CodedText("lint_no_commission")
    agreeing = rules.agreeing
    if agreeing.auto_affirm:
        yield "agreeing.auto_affirm", text
    if agreeing.confirm_by_calculation:
        yield "agreeing.confirm_by_calculation", text
    if agreeing.resolve is Resolution.PROPOSE:
        yield "agreeing.resolve", text
    for level in ("block", "fund", "total"):
        for field, tolerance in getattr(rules.compare, level).tolerances.items():
            if tolerance.allows_deviation and tolerance.holds is Holder.CALCULATION:
                yield f"compare.{level}.{field}", text


def _commission(rules: Rules) -> Iterator[RuleWarning]:
    if rules.commission is None:
        return
    tariffs = rules.commission.tariffs
    for place, tariff in enumerate(tariffs):
        here = f"commission.tariffs[{place + 1}]"
        yield from (
            (f"{here}{inner}", text) for inner, text in _tariff(tariff, tariff.currency or rules.currency)
        )
        if any(_covers(earlier, tariff) for earlier in tariffs[:place]):
            yield here, CodedText("lint_unreachable")
        elif currency := _find_covered_currency(tariffs[:place], tariff):
            yield here, CodedText("lint_unreachable_in", currency=currency)
    if rules.names_order_format and rules.compare.block.order_format.code is Code.NUFM:
        text = CodedText("lint_format_ignored")
        yield "compare.block.order_format", text
    general = [tariff for tariff in tariffs if tariff.order_format is None and tariff.venue is None]
    if general and all(tariff.funds or tariff.price_below for tariff in general):
        text = CodedText("lint_other_funds")
        yield "commission.tariffs", text
    if not general:
        text = CodedText("lint_other_orders")
        yield "commission.tariffs", text


def _find_covered_currency(earlier: Sequence[Tariff], later: Tariff) -> str | None:
    """Return a currency in which a wider tariff comes first. An equally wide one is a mere fallback."""
    for one in earlier if later.currency is None else ():
        limited = later.model_copy(update={"currency": one.currency})
        if _covers(one, limited) and not _covers(limited, one):
            return one.currency
    return None


def _covers(earlier: Tariff, later: Tariff) -> bool:
    if earlier.funds and not (later.funds and set(later.funds) <= set(earlier.funds)):
        return False
    if earlier.price_below and not (later.price_below and later.price_below <= earlier.price_below):
        return False
    formats = earlier.order_format in (None, later.order_format)
    conditions = [(getattr(earlier, name), getattr(later, name)) for name in ScopedClause.SINCE_MATCHING_5]
    is_wider = all(one in (None, other) for one, other in conditions)
    names_bonds = any(kind.is_bond for kind in later.kinds or ()) or any(
        len(code) == ISIN_CHARACTERS for code in later.securities or ()
    )
    leaves_bonds = names_bonds and earlier.kinds is None and not earlier.is_free
    return formats and earlier.venue in (None, later.venue) and is_wider and not leaves_bonds


def _unscoped(rules: Rules) -> Iterator[RuleWarning]:
    """In rules that tell markets apart, warn of charges that would fall on every market."""
    tariffs = rules.commission.tariffs if rules.commission is not None else ()
    if not any(rule.has_conditions for rule in (*tariffs, rules.consumption_tax, *rules.fees)):
        return
    tax = rules.consumption_tax
    if not tax.has_conditions and any(rate.rate for rate in tax.rates):
        text = 'this tax is charged in every market: if it is for Japan alone, add securities = ["JP"]'
        yield "consumption_tax", text
    for place, tariff in enumerate(tariffs, start=1):
        if (
            list_amounts(tariff)
            and tariff.currency is None
            and tariff.venue is None
            and tariff.venues is None
        ):
            text = "its amounts apply in every currency, whether pounds or yen: add `currency`"
            yield f"commission.tariffs[{place}]", text
    for place, fee in enumerate(rules.fees, start=1):
        if not fee.has_conditions:
            yield f"fees[{place}]", "this fee is charged in every market: add securities, venues or currency"


def _tariff(tariff: Tariff, currency: str | None) -> Iterator[RuleWarning]:
    for place, band in enumerate(tariff.bands):
        here = f".bands[{place + 1}]"
        if band.rate > COMMISSION_RATE_MAX:
            yield f"{here}.rate", CodedText("lint_high_rate", rate=format_rate(band.rate))
        yield from ((f"{here}.flat", text) for text in _minor(band.flat, currency))
        if place:
            yield from ((here, text) for text in _falling(tariff, band.above))
    if tariff.maximum_rate is not None and not 0 < tariff.maximum_rate <= CAP_RATE_MAX:
        yield (
            ".maximum_rate",
            CodedText("lint_cap", rate=format_rate(tariff.maximum_rate)),
        )
    last = tariff.bands[-1]
    if len(tariff.bands) > 1 and last.rate and tariff.maximum is None:
        text = CodedText("lint_no_maximum")
        yield f".bands[{len(tariff.bands)}]", text
    for name, limit in (("minimum", tariff.minimum), ("maximum", tariff.maximum)):
        yield from ((f".{name}", text) for text in _minor(limit, currency))


def _falling(tariff: Tariff, border: Decimal) -> Iterator[str]:
    """Warn where a larger trade pays less commission than a smaller one."""
    below, above = (charge_of(tariff, border + more, Decimal(0)) for more in (0, 1))
    if tariff.applied is Bands.WHOLE and above < below:
        yield CodedText(
            "lint_falling",
            border=format_number(border),
            below=format_number(below),
            above=format_number(above),
        )


def _charges(rules: Rules) -> Iterator[RuleWarning]:
    tax, commission = rules.consumption_tax, rules.commission
    for place, rate in enumerate(tax.rates, start=1):
        if rate.rate > TAX_RATE_MAX:
            text = f"the rate is {plain(rate.rate * 100)} %, which is unusually high: check it"
            yield f"consumption_tax.rates[{place}].rate", text
    charged: list[tuple[str, Commission | ConsumptionTax | FeeRule]] = [("consumption_tax", tax)]
    if commission is not None:
        charged.append(("commission", commission))
    for place, fee in enumerate(rules.fees, start=1):
        charged.append((f"fees[{place}]", fee))
        yield from _fee(f"fees[{place}]", fee, fee.currency or rules.currency)
    for here, charge in charged:
        if charge.level is Level.FUND and "spread" in charge.model_fields_set:
            text = 'this has no effect: only a charge with level = "block" is spread over the funds'
            yield f"{here}.spread", text


def _fee(place: str, fee: FeeRule, currency: str | None) -> Iterator[RuleWarning]:
    for name in ("flat", "minimum", "maximum"):
        yield from ((f"{place}.{name}", text) for text in _minor(getattr(fee, name), currency))
    rates: list[FeeRule | FeeRate] = [fee, *(fee.rates or ())]
    if any(each.rate > COMMISSION_RATE_MAX for each in rates):
        yield place, "the rate is unusually high: check it, as 0.5 % is written 0.005"
    if not (fee.minimum or any(each.rate or each.per_share or each.flat for each in rates)):
        yield place, "this fee charges nothing: add rate, per_share or flat, or leave the fee out"


def _minor(amount: Decimal | None, currency: str | None) -> Iterator[str]:
    """Warn of an amount with decimals, which yen do not have."""
    if amount is not None and amount % 1 and currency in (None, "JPY"):
        yield CodedText("lint_decimals", amount=format_number(amount))
