"""Decide whether a ledger entry has fields that its matching version did not know.

The releases that ran such a version skipped the entry as unreadable, so every replay must skip it too.
"""

from adapters.mapping.converters.machine_values import PRICE_DECIMALS_MAX
from canonical.amounts import LATER_FEE_KINDS, Price
from canonical.conditions import get_carried
from canonical.contracts import WITH_AGREED_TRADE, WITH_BONDS, WITH_MARKETS, WITHOUT_SETTLEMENT_DETAILS
from canonical.contracts.facade import Feature, Stating, has_feature, says_more
from canonical.identifiers import UNOWNED_ORDERS
from canonical.message import Cancellation, Message, Reminder, TrustBankAffirmation
from canonical.settlement.annotations import list_parts, list_settlements
from canonical.trade import OrderFormat, Terms
from node.pipeline.writers.native_settlement import has_chains_or_conditions


def has_unsupported_fields(message: Message, contract: str) -> bool:
    """Return whether a matching version, by its name or id, cannot hold a message."""
    name = contract.partition(":")[0]
    if name in WITHOUT_SETTLEMENT_DETAILS and is_kind_of_matching3(message):
        return True
    if not has_feature(name, Feature.UNOWNED_ORDERS) and _has_unowned_order(message):
        return True
    if isinstance(message, Reminder) and message.rematch is not None:
        return not has_feature(name, Feature.RULES_AT_ONCE)
    if isinstance(message, TrustBankAffirmation) and message.parts is not None:
        return name not in WITH_AGREED_TRADE
    if isinstance(message, Stating) and message.terms.instrument.codes is not None:
        return True  # the sender's node resolves them
    is_as_stated = isinstance(message, Stating) and message.as_stated is not None
    return (
        (not has_feature(name, Feature.CARRIED_FIELDS) and _has_carried_fields(message))
        or (not has_feature(name, Feature.PART_TARIFFS) and _has_later_formats(message))
        or (not has_feature(name, Feature.MARKET_COUNTRY) and _has_market_country(message))
        or (not has_feature(name, Feature.AS_STATED) and is_as_stated)
        or (name not in WITH_AGREED_TRADE and has_chains_or_conditions(message))
        or (name not in WITH_AGREED_TRADE and _has_itemised_figures(message))
        or (name not in WITH_BONDS and _has_bond_fields(message))
        or (name not in WITH_MARKETS and says_more(message))
    )


def is_kind_of_matching3(message: Message) -> bool:
    """Return whether a message is a trust bank's affirmation, or cancels one fund."""
    cancels_one_fund = isinstance(message, Cancellation) and message.account is not None
    return cancels_one_fund or isinstance(message, TrustBankAffirmation)


def _has_unowned_order(message: Message) -> bool:
    return any(one.kind in UNOWNED_ORDERS for one in message.links)


def _has_carried_fields(message: Message) -> bool:
    return any(get_carried(one.conditions) for one in list_settlements(message) if one)


def _has_later_formats(message: Message) -> bool:
    """Return whether a message has a fund's own order format, or the value `program`."""
    return isinstance(message, Stating) and (
        message.terms.order_format is OrderFormat.PROGRAM
        or any(one.order_format for one in list_parts(message))
    )


def _has_market_country(message: Message) -> bool:
    terms: Terms | None = getattr(message, "terms", None)
    return terms is not None and terms.market_country is not None


def _has_itemised_figures(message: Message) -> bool:
    """Return whether a message has the charges, origins, step-outs or terms of matching/6."""
    terms: Terms | None = getattr(message, "terms", None)
    if terms is None:
        return False
    block = getattr(message, "block", None)
    if (
        terms.listing_market
        or terms.per_piece
        or terms.security_terms
        or (block and (block.settlement_currency or _is_fine(block.price)))
    ):
        return True
    for fund in getattr(message, "funds", ()):
        if fund.disclosed or fund.derived or fund.step_out or _is_fine(fund.price):
            return True
        if fund.fees and any(fee.kind in LATER_FEE_KINDS or fee.charge.amount < 0 for fee in fund.fees):
            return True
    return any(one.step_out or _is_fine(one.price) for one in getattr(message, "allocations", ()))


def _is_fine(price: Price | None) -> bool:
    return price is not None and len(str(price.value).partition(".")[2]) > PRICE_DECIMALS_MAX


def _has_bond_fields(message: Message) -> bool:
    """Return whether a message has a field or value that matching/5 introduced."""
    terms = getattr(message, "terms", None)
    if terms is None:
        return False
    return (
        terms.bond is not None
        or any(part.settlement_currency is not None for part in getattr(message, "allocations", ()))
        or any(
            fund.settlement_amount is not None or (fund.accrued is not None and fund.accrued.amount < 0)
            for fund in getattr(message, "funds", ())
        )
    )
