"""Explains the cause of a break in English."""

from canonical.amounts import FeeKind
from canonical.diagnosis.cause import Aspect, Cause, View
from canonical.diagnosis.phrasebook import Phrasebook
from canonical.diagnosis.written import Names, shown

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
        "percent": "treats the percentage as a price per unit",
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
        "other_side": "charges it with buy and sell reversed",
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
        "on_border": "puts an amount on the boundary in the higher band",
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
    Aspect.LEVEL: {
        "fund": "computes it fund by fund",
        "block": "computes it on the block and spreads it",
        "account": "computes it on all of a fund's parts together",
    },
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
        "reversed": "counts charges with buy and sell reversed",
    },
}
_SPECIAL = {
    "accrued": {
        (Aspect.CHARGED, "yes"): "includes it",
        (Aspect.CHARGED, "no"): "includes none",
        (Aspect.SIGN, "own"): "gives it as negative",
        (Aspect.SIGN, "reversed"): "leaves out the minus sign",
    },
    "GBP": {(Aspect.UNIT, "1"): "gives pounds", (Aspect.UNIT, "100"): "gives pence"},
    "ZAR": {(Aspect.UNIT, "1"): "gives rand", (Aspect.UNIT, "100"): "gives cents"},
    "quantity": {(Aspect.UNIT, "1"): "gives units"},
}
_TEMPLATES = {
    "calendar": "counts the holidays {} as business days",
    "calendar 1": "counts the holiday {} as a business day",
    "dated_rate since": "uses the current rate, {1} since {0}",
    "dated_rate until": "uses the old rate, {1} until {0}",
    "dated_rate from": "uses the later rate, {1} from {0}",
    "day_count": "counts {}",
    "days": "settles on T+{}",
    "days_accrued": "counts {} days",
    "days_accrued 1": "counts {} day",
    "decimals": "keeps {} decimals",
    "decimals 0": "keeps no decimals",
    "decimals 1": "keeps 1 decimal",
    "exchange_rate": "converts at {}",
    "exchange_rate estimated": "converts at about {}",
    "fee_rule": "applies {}, which does not cover this trade",
    "omitted": "leaves out {}",
    "per_face": "rounds per {} of face value to {} decimals",
    "per_face down": "truncates per {} of face value to {} decimals",
    "rate": "takes {0} %",
    "rate commission": "charges {1} bp",
    "rate table": "uses the agreed table",
    "rounding_unit": "rounds to a multiple of {}",
    "tariff": "uses the {}",
    "threshold above": "charges it only above {}",
    "threshold from": "charges it at exactly {} too",
    "threshold block": "applies the threshold of {} to the block",
    "unit": "gives thousands",
    "unit price": "gives hundredths of the currency",
    "unit quantity": "gives lots of {}",
}
_TEXTS = {
    "both": "{} {}, {} {}",
    "method": "{} {} ({})",
    "explained": "{}, {}",
    "one explained": "{}, no convention explains {}'s {}",
    "unexplained": "no convention explains it ({both})",
    "unexplained brief": "no convention explains it",
    "exchanged": "exchanged between the funds ({both})",
    "transposed": "two digits are transposed ({both})",
    "stated": "{both}",
    "reason": "{both}: {}",
    "reason brief": "{}",
    "follows": "follows from {}",
    "no calendar": "{both}: no business day calendar covers these dates",
    "not computed": "{both}: the rules and messages lack the data to compute it",
    "fund": "fund {}: {} names it, {} does not",
    "funds": "funds {}: {} names them, {} does not",
    "as agreed": "computes it as agreed",
    "subject": "{0} of {1}",
    "block": "the block",
    "more": "{} and {} more",
    "day": "{1} {0}",
    "percent": " %",
    "comma": ", ",
    "and": " and ",
    "fund comma": ", ",
    "fund and": " and ",
}
_WEEKDAYS = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday")
NAMES: Names = ("broker", "investor")


def in_english(cause: Cause, names: Names = NAMES, *, beside_figures: bool = False) -> str:
    """Explain a cause in one line: "consumption tax of F2: broker truncates (2,845), investor ...".

    names: of the two sides. beside_figures: the figures are already shown, so omit them where possible.
    """
    return _BOOK.explain(cause, names, shown(cause), is_brief=beside_figures)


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
    return _BOOK.ways(cause, view)


def _tariff(value: str) -> str:
    order_format, venue, *conditions = value.split(" ")
    orders = "" if order_format == "any" else f" for {order_format} orders"
    market = "" if venue == "any" else f" {'on' if orders else 'of'} {venue}"
    trades = f" for {', '.join(conditions).replace('_', ' ')}" if conditions else ""
    return f"tariff{orders}{market}{trades}" if orders or market or trades else "tariff for all other orders"


_BOOK = Phrasebook(
    FIELD_NAMES, _TEXTS, _PHRASES, _SPECIAL, _TEMPLATES, _WEEKDAYS, field_of, inputs_to_check, _tariff
)
