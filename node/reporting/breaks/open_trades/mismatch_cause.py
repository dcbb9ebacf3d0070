"""The one cause of a mismatch, by which Today groups breaks and Reports counts them."""

from collections.abc import Iterable
from typing import Final

from canonical.fund_amounts import FUND_AMOUNTS
from canonical.result import Result, parting
from node.reporting.breaks.base.open_trade import OpenTrade
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.open_trades.reasons import REFUSING
from node.reporting.breaks.open_trades.rounding import find_rounding

_FIELDS: Final = {
    TouchCause.REFUSED: REFUSING,
    TouchCause.OTHER_TERMS: ("side", "instrument", "currency"),
    TouchCause.QUANTITY: ("quantity",),
    TouchCause.PRICE: ("price",),
    TouchCause.FUNDS: ("account", "funds_quantity"),
    TouchCause.DATES: ("trade_date", "settlement_date"),
    TouchCause.CHARGES: (*FUND_AMOUNTS, "gross", "fees", "net", "settlement_amount"),
}
"""The first cause with a differing field counts, as later fields follow from earlier ones."""


def classify_mismatch(trade: Result | OpenTrade) -> TouchCause | None:
    """Return the cause of a trade's differences; None if it has none."""
    if find_rounding(trade):
        return TouchCause.ROUNDING
    block = trade.block.differences if isinstance(trade, Result) else trade.block
    differences = parting((*block, *(each for fund in trade.funds for each in fund.differences)))
    return classify_fields(each.field for each in differences) if differences else None


def classify_fields(fields: Iterable[str]) -> TouchCause:
    """Return the cause that some differing fields have, if it is not rounding."""
    names = {field.removeprefix("total_") for field in fields}
    return next((cause for cause, own in _FIELDS.items() if names & set(own)), TouchCause.OTHER_TERMS)
