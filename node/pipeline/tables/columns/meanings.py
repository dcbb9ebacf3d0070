"""The meanings that a column of an upload can have.

Most are the names of adapters.formats.delimited.column_names.
"""

import re
from typing import Final

from adapters.formats.delimited import recogniser
from canonical import fund_amounts
from node.pipeline.tables.columns import column_guess
from node.pipeline.tables.columns.column_guess import (
    ACTION,
    BUY,
    COUNTERPARTY,
    COUNTRY,
    CURRENCY,
    EARLIER,
    FUND,
    MARKET,
    PRODUCT,
    SECURITY,
    SELL,
)

IGNORED: Final = recogniser.IGNORED
REFERENCE: Final = "reference"
ORDER: Final = "links[kind=client_order]/value"
UNOWNED_ORDER: Final = "unowned_order"
"""An order number that may be either firm's. A row has it under ORDER."""
SIDE: Final = "terms/side"
SECURITY_NAME: Final = column_guess.SECURITY_NAME
TRADE_DATE: Final = "terms/trade_date"
SETTLEMENT_DATE: Final = "terms/settlement_date"
VENUE: Final = column_guess.VENUE
PRICE: Final = "block/price"
BLOCK_QUANTITY: Final = "block/quantity"
REMARKS: Final = "remarks"
VERSION: Final = "version"
"""A number that rises with each change of a row's trade. Only a link's contract can declare it."""
ACCOUNT: Final = f"{FUND}account/code"
ALLOCATION_ID: Final = f"{FUND}reference"
ORDER_FORMAT: Final = f"{FUND}order_format"
QUANTITY: Final = f"{FUND}quantity"
GROSS: Final = f"{FUND}gross"
COMMISSION: Final = f"{FUND}commission"
TAX: Final = f"{FUND}consumption_tax"
OTHER_TAX: Final = f"{FUND}other_tax"
"""A column such as "Tax". It is sent as a charge of unknown kind, and no tax is derived beside it."""
ACCRUED: Final = f"{FUND}accrued"
NET: Final = f"{FUND}net"
FEES: Final = {OTHER_TAX: "other"} | {
    f"{FUND}fees[kind={kind}]": kind for kind in ("exchange", "stamp", "levy", "transaction_tax", "other")
}
FACTOR: Final = "terms/bond/factor"
DAYS_ACCRUED: Final = "terms/bond/days_accrued"
SETTLEMENT_CURRENCY: Final = column_guess.SETTLEMENT_CURRENCY
SETTLEMENT_AMOUNT: Final = f"{FUND}settlement_amount"
EXCHANGE_RATE: Final = f"{FUND}exchange_rate"
QUANTITY_OF: Final = "quantity of "
"""Followed by a fund's code, it means a column with that fund's quantities."""

AMOUNTS: Final = {
    meaning: amount
    for name, amount in fund_amounts.FUND_AMOUNTS.items()
    for meaning in (FEES if name == fund_amounts.FEES else (FUND + name,))
}
"""The meanings that are amounts in the trade's currency, each with its row in FUND_AMOUNTS."""
CHARGES: Final = tuple(one for one, amount in AMOUNTS.items() if amount.sign is fund_amounts.NetSign.CHARGED)
RATIOS: Final = (FACTOR, DAYS_ACCRUED, EXCHANGE_RATE)
"""The numbers that have no unit, and are never added up."""
OF_TRADE: Final = (
    *(REFERENCE, ACTION, EARLIER, ORDER, UNOWNED_ORDER),
    *(COUNTERPARTY, TRADE_DATE, SETTLEMENT_DATE, SIDE, SECURITY),
    *(SECURITY_NAME, MARKET, COUNTRY, PRODUCT, VENUE, BLOCK_QUANTITY, PRICE, CURRENCY, FACTOR, DAYS_ACCRUED),
)
"""The meanings in which all rows of one trade agree."""
MEANINGS: Final = (
    *(IGNORED, *OF_TRADE, ACCOUNT, ALLOCATION_ID, QUANTITY, *AMOUNTS),
    *(SETTLEMENT_CURRENCY, SETTLEMENT_AMOUNT, EXCHANGE_RATE, ORDER_FORMAT, REMARKS, VERSION),
)
REPEATABLE: Final = frozenset((IGNORED, SECURITY, SECURITY_NAME, REMARKS, *FEES))
"""The meanings that several columns can have."""
SIDES: Final = {**dict.fromkeys(BUY, "buy"), **dict.fromkeys(SELL, "sell")}
"""The words for the sides, in capitals."""
OPPOSITE: Final = {"buy": "sell", "sell": "buy"}
_SHORT_NAMES: Final = {
    "links[kind=client_order]/value": "order",
    SECURITY: "security",
    "block/quantity": "block_quantity",
    FUND + "account/code": "account",
    FUND + "reference": "allocation_id",
    FUND + "fees[kind=transaction_tax]": "transaction_tax",
    **{to: to.removeprefix("security_") for to in (MARKET, COUNTRY, PRODUCT, SECURITY_NAME)},
}


def is_quantity(meaning: str) -> bool:
    """Tell whether a column holds quantities, of funds or of the block."""
    return meaning in (QUANTITY, BLOCK_QUANTITY) or meaning.startswith(QUANTITY_OF)


def is_numeric(meaning: str) -> bool:
    """Tell whether a column holds quantities, prices, amounts or ratios."""
    return is_quantity(meaning) or meaning in AMOUNTS or meaning in (PRICE, SETTLEMENT_AMOUNT, *RATIOS)


def label_of(meaning: str) -> str:
    """Return the key of a meaning's label in the page's words."""
    return "means_" + re.sub(r"\W+", "_", meaning).strip("_")


def name_field(meaning: str) -> str:
    """Return the name that `--column` has for a meaning."""
    if meaning.startswith(QUANTITY_OF):
        return meaning
    return _SHORT_NAMES.get(meaning) or re.sub(r"fees\[kind=(\w+)]", r"\1_fee", meaning.rpartition("/")[2])


FIELDS: Final = {name_field(one): one for one in MEANINGS}
