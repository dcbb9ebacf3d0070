"""Explains the cause of a break in English."""

from canonical.amounts import FeeKind
from canonical.diagnosis.cause import ESTIMATED, Aspect, Cause, Choice, Kind, View
from canonical.diagnosis.written import (
    Names,
    grouped,
    has_uncompared_inputs,
    hundredths,
    is_transposed,
    named,
    parting,
    shown,
)

FIELD_NAMES = {
    "side": "side",
    "instrument": "security",
    "venue": "market",
    "order_format": "order format",
    "currency": "currency",
    "trade_date": "trade date",
    "settlement_date": "settlement date",
    "account": "fund",
    "quantity": "quantity",
    "price": "price",
    "gross": "gross amount",
    "commission": "commission",
    "consumption_tax": "consumption tax",
    "fees": "fees",
    "accrued": "accrued interest",
    "net": "net amount",
    "quantity_type": "type of quantity",
    "factor": "factor",
    "days_accrued": "days accrued",
    "settlement_currency": "settlement currency",
    "settlement_amount": "settlement amount",
    "exchange_rate": "exchange rate",
    "funds_quantity": "sum of the funds",
    "client_order": "order number",
    "broker_order": "broker's order number",
    "investor_block": "asset manager's block number",
    "broker_block": "broker's block number",
    "execution": "execution number",
    "common": "common reference",
}
FEES = {
    FeeKind.REGULATORY: "regulatory fee",
    FeeKind.EXCHANGE: "exchange fee",
    FeeKind.STAMP: "stamp duty",
    FeeKind.LEVY: "levy",
    FeeKind.TRANSACTION_TAX: "transaction tax",
    FeeKind.TRANSFER: "transfer fee",
    FeeKind.LOCAL_COMMISSION: "local commission",
    FeeKind.LOCAL_TAX: "local tax",
    FeeKind.OTHER: "other fee",
    FeeKind.RESEARCH: "research fee",
    FeeKind.WITHHOLDING_TAX: "withholding tax",
    FeeKind.MARKUP: "mark-up",
    FeeKind.REBATE: "rebate",
    FeeKind.SHARED_COMMISSION: "shared commission",
}
_PHRASES: dict[Aspect, dict[str, str]] = {
    Aspect.TIMES: {"1": "books it once", "2": "books it twice"},
    Aspect.UNIT: {
        "1": "gives it in full",
        "0.01": "leaves the decimal point out",
        "percent": "takes the percentage for a price per unit",
    },
    Aspect.CALENDAR: {
        "business_days": "observes holidays",
        "all_days": "counts calendar days",
    },
    Aspect.PRICE: {"rounded": "takes the rounded price", "unrounded": "takes the unrounded average price"},
    Aspect.CHARGED: {
        "yes": "charges it",
        "no": "charges none",
        "in_commission": "has it in the commission",
        "other_side": "charges it as for the other side",
    },
    Aspect.BASE: {
        "gross": "starts from the gross amount",
        "sum_of_funds": "starts from the sum of the funds",
        "unrounded": "starts from the unrounded gross amount",
        "commission": "taxes commission alone",
        "commission_and_fees": "taxes commission and fees",
        "unrounded_commission": "taxes the unrounded commission",
        "trade": "taxes the whole purchase",
        "net_purchases": "taxes fewer shares, as on the day's net purchases",
        "less": "charges less, which may be due to the day's net purchases",
    },
    Aspect.FACTOR: {"applied": "applies the factor", "none": "leaves out the factor"},
    Aspect.EX_DIVIDEND: {"ex": "settles ex-dividend", "cum": "settles cum-dividend"},
    Aspect.DAY_COUNT: {"nl/365": "leaves out 29 February"},
    Aspect.HALF_YEAR: {
        "half_coupon": "takes half the annual coupon for 183 days",
        "by_days": "takes 183/365 of the annual coupon",
    },
    Aspect.PER_FACE: {"total": "rounds only the total"},
    Aspect.EXEMPTION: {"applied": "applies the fund's exemption", "none": "charges the exempt fund"},
    Aspect.THRESHOLD: {"none": "applies no threshold"},
    Aspect.DATED_BY: {
        "trade_date": "takes the rate of the trade date",
        "settlement_date": "takes the rate of the settlement date",
    },
    Aspect.CONVERTED: {
        "net": "converts the net amount",
        "parts": "converts each part",
        "inverted": "applies the rate the wrong way round",
    },
    Aspect.BANDS: {
        "whole": "applies the band of the amount to all of it",
        "marginal": "applies each band to its part of the amount",
    },
    Aspect.BAND: {
        "own": "uses the band of the amount",
        "lower": "uses the next lower band",
        "higher": "uses the next higher band",
        "of_block": "uses the band of the block's amount",
        "on_border": "counts an amount on the border to the higher band",
    },
    Aspect.MINIMUM: {
        "applied": "applies the minimum",
        "none": "applies no minimum",
        "of_block": "applies the minimum to the block",
    },
    Aspect.MAXIMUM: {"applied": "applies the maximum", "none": "applies no maximum"},
    Aspect.DISCOUNT: {"applied": "takes off the discount", "none": "takes off no discount"},
    Aspect.DISCOUNTED: {
        "first": "takes off the discount before the minimum and maximum",
        "last": "takes off the discount after the minimum and maximum",
    },
    Aspect.TAX: {
        "added": "adds consumption tax to commission",
        "included": "includes consumption tax",
        "taken_out": "takes consumption tax out of commission",
    },
    Aspect.LEVEL: {"fund": "computes it fund by fund", "block": "computes it on the block and spreads it"},
    Aspect.ROUNDING: {
        "down": "truncates",
        "up": "rounds up",
        "half_up": "rounds half up",
        "half_even": "rounds half to even",
        "floor": "rounds down",
        "ceiling": "rounds up",
    },
    Aspect.SPREAD_BY: {"quantity": "spreads it by quantity", "gross": "spreads it by gross amount"},
    Aspect.REMAINDER: {
        "largest_fund": "gives the remainder to the largest fund",
        "larger_fraction": "gives the remainder to the larger fractions",
        "larger_order": "gives the remainder to the larger orders",
        "receipt": "gives the remainder in the order of the funds",
    },
    Aspect.PARTS: {
        "all": "counts all charges",
        "without_tax": "leaves out consumption tax",
        "without_fees": "leaves out fees",
        "without_commission": "leaves out commission and its tax",
        "without_accrued": "leaves out accrued interest",
        "gross_alone": "leaves out everything but the gross amount",
    },
    Aspect.SIGN: {
        "own": "counts charges as for this side",
        "reversed": "counts charges as for the other side",
    },
}
_OF_ACCRUED = {
    (Aspect.CHARGED, "yes"): "includes it",
    (Aspect.CHARGED, "no"): "includes none",
    (Aspect.SIGN, "own"): "gives it as negative",
    (Aspect.SIGN, "reversed"): "leaves out the minus sign",
}
_MINOR_UNITS = {"GBP": {"1": "pounds", "100": "pence"}, "ZAR": {"1": "rand", "100": "cents"}}
_TEMPLATES = {
    Aspect.DAY_COUNT: "counts {}",
    Aspect.FEE_RULE: "applies {}, which does not cover this trade",
    Aspect.OMITTED: "leaves out {}",
    Aspect.EXCHANGE_RATE: "converts at {}",
    Aspect.ROUNDING_UNIT: "rounds to a multiple of {}",
}
_THRESHOLDS = {
    "above": "charges it only above {}",
    "from": "charges it at exactly {} too",
    "block": "applies the threshold of {} to the block",
}
_DATED_RATES = {"since": "current", "until": "old", "from": "later"}


NAMES: Names = ("broker", "investor")


def in_english(cause: Cause, names: Names = NAMES, *, beside_figures: bool = False) -> str:
    """One cause as one line: "consumption tax of F2: broker truncates (2,845), investor ...".

    names: what the two are called whose figures these are. beside_figures: both stand there already, so what
    says nothing of each alone is said without them.
    """
    broker, investor = shown(cause)
    if cause.field == "account":
        return _of_fund(cause, names)
    head, both = _head(cause), f"{names[0]} {broker}, {names[1]} {investor}"
    if cause.kind is Kind.EXCHANGED:
        return f"{head}: exchanged between the funds ({both})"
    if cause.follows or has_uncompared_inputs(cause):
        fields = _listed(tuple(FIELD_NAMES[name] for name in cause.follows))
        why = f"follows from {fields}" if fields else inputs_to_check(cause)
        return f"{head}: {why}" if beside_figures else f"{head}: {both}: {why}"
    if cause.kind is Kind.STATED:
        return f"{head}: {both}"
    if cause.kind is Kind.NOT_COMPUTED:
        if cause.field == "settlement_date":
            return f"{head}: {both}: no calendar is known to count business days by"
        return f"{head}: {both}: what is agreed and given is not enough to compute it"
    if cause.kind is Kind.UNEXPLAINED:
        if not (cause.broker.conventions or cause.investor.conventions):
            return f"{head}: no convention explains it{'' if beside_figures else f' ({both})'}"
        return f"{head}: {_unexplained(cause, (broker, investor), names)}"
    if is_transposed(cause):
        return f"{head}: two digits are transposed ({both})"
    ours, theirs = ways(cause, cause.broker), ways(cause, cause.investor)
    return f"{head}: {names[0]} {ours} ({broker}), {names[1]} {theirs} ({investor})"


def _head(cause: Cause) -> str:
    field = field_of(cause)
    accounts, more = named(cause)
    whose = (*(("the block",) if cause.block and (accounts or cause.field in _OF_BLOCK) else ()), *accounts)
    if more:
        return f"{field} of {', '.join(whose)} and {more} more"
    return f"{field} of {_listed(whose)}" if whose else field


_OF_BLOCK = ("quantity", "gross")


def _listed(names: tuple[str, ...]) -> str:
    return " and ".join(filter(None, (", ".join(names[:-1]), *names[-1:])))


def _of_fund(cause: Cause, sides: Names) -> str:
    accounts, more = named(cause)
    names = f"{', '.join(accounts)} and {more} more" if more else _listed(accounts)
    naming, other = sides if cause.broker.figure else (sides[1], sides[0])
    one = len(accounts) + more == 1
    return f"{'fund' if one else 'funds'} {names}: {naming} names {'it' if one else 'them'}, {other} does not"


def _unexplained(cause: Cause, figures: tuple[str, str], names: Names) -> str:
    """Where the figure of one side is explained, and that of the other is not."""
    views = (cause.broker, cause.investor)
    place = 0 if cause.broker.conventions else 1
    name, view, figure = names[place], views[place], figures[place]
    other, unexplained = names[1 - place], figures[1 - place]
    return f"{name} {ways(cause, view)} ({figure}), no convention explains {other}'s {unexplained}"


def inputs_to_check(cause: Cause) -> str:
    """Say what to check where both sides compute alike from inputs that were not compared."""
    if cause.field == "net":
        return "computed alike, but from different gross amounts: check that each is quantity x price"
    inputs = _INPUTS.get(cause.field, "the terms")
    return f"computed alike, but from different inputs: compare {inputs} that each side states"


_INPUTS = {
    "gross": "the currency and the block",
    "commission": "the gross amounts, market, order format and funds",
    "consumption_tax": "the gross amounts and funds",
    "fees": "the gross amounts and funds",
    "accrued": "the settlement date, face amounts and factor",
    "settlement_amount": "the net amounts and exchange rates",
}


def field_of(cause: Cause) -> str:
    """Return the English name of the differing field: "consumption tax", "stamp duty"."""
    return FEES[cause.fee] if cause.fee is not None else FIELD_NAMES[cause.field]


def ways(cause: Cause, view: View) -> str:
    """Describe how one side calculates differently: "truncates", "charges 12 bp and rounds up"."""
    choices = parting(cause, view)
    return " and ".join(_phrase(cause, choice) for choice in choices) or "computes it as agreed"


def _phrase(cause: Cause, choice: Choice) -> str:
    phrases = _PHRASES.get(choice.aspect, {})
    if phrase := _of_field(cause, choice) or (choice.value not in phrases and _with_value(choice)):
        return phrase
    if choice.aspect is Aspect.TARIFF:
        return f"uses the {_tariff(choice.value)}"
    if choice.aspect is Aspect.RATE:
        return _rate(cause, choice)
    if choice.aspect is Aspect.DAYS:
        return f"settles on T+{choice.value}"
    if choice.aspect is Aspect.CALENDAR and choice.value == "weekdays":
        return _holidays(cause)
    if choice.aspect is Aspect.DECIMALS:
        return f"keeps {_NUMBERS.get(choice.value, f'{choice.value} decimals')}"
    if choice.aspect is Aspect.UNIT and (cause.field == "quantity" or choice.value not in phrases):
        return f"gives {_units(cause, choice.value)}"
    return phrases[choice.value]


def _of_field(cause: Cause, choice: Choice) -> str:
    """Return the phrase that a choice has in this field alone; empty if it has none."""
    if cause.field == "accrued":
        return _OF_ACCRUED.get((choice.aspect, choice.value), "")
    units = _MINOR_UNITS.get(cause.currency or "", {})
    is_unit_of_price = cause.field == "price" and choice.aspect is Aspect.UNIT and not cause.in_percent
    return f"gives {units[choice.value]}" if is_unit_of_price and choice.value in units else ""


def _with_value(choice: Choice) -> str:
    """Return the phrase that quotes a bond's or a fee's value; empty for other aspects."""
    if choice.aspect is Aspect.EXCHANGE_RATE and choice.value.endswith(ESTIMATED):
        return f"converts at about {choice.value.removesuffix(ESTIMATED)}"
    if choice.aspect in _TEMPLATES:
        return _TEMPLATES[choice.aspect].format(choice.value)
    first, _, rest = choice.value.partition(" ")
    second, _, last = rest.partition(" ")
    if choice.aspect is Aspect.DAYS_ACCRUED:
        return f"counts {first} {'day' if first in ('1', '-1') else 'days'}"
    if choice.aspect is Aspect.PER_FACE:
        verb = "truncates" if last == "down" else "rounds"
        return f"{verb} per {grouped(first)} of face value to {second} decimals"
    if choice.aspect is Aspect.THRESHOLD:
        return _THRESHOLDS[first].format(grouped(second))
    if choice.aspect is Aspect.DATED_RATE:
        return f"uses the {_DATED_RATES[first]} rate, {last} {first} {second}"
    return ""


def _holidays(cause: Cause) -> str:
    days = _listed(tuple(f"{_WEEKDAYS[day.weekday()]} {day.isoformat()}" for day in cause.closed))
    if len(cause.closed) == 1:
        return f"counts the holiday {days} as a business day"
    return f"counts the holidays {days} as business days"


_WEEKDAYS = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday")
_NUMBERS = {"0": "no decimals", "1": "1 decimal"}


def _units(cause: Cause, unit: str) -> str:
    if cause.field == "quantity":
        return "units" if unit == "1" else f"lots of {int(unit):,}"
    return "hundredths of the currency" if cause.field == "price" else "thousands"


def _tariff(value: str) -> str:
    order_format, venue, *conditions = value.split(" ")
    orders = "" if order_format == "any" else f" for {order_format} orders"
    market = "" if venue == "any" else f" {'on' if orders else 'of'} {venue}"
    trades = f" for {', '.join(conditions).replace('_', ' ')}" if conditions else ""
    return f"tariff{orders}{market}{trades}" if orders or market or trades else "tariff for all other orders"


def _rate(cause: Cause, choice: Choice) -> str:
    if choice.value == "table":
        return "uses the agreed table"
    if cause.field == "commission":
        return f"charges {hundredths(choice, 10_000)} bp"
    return f"takes {hundredths(choice, 100)} %"
