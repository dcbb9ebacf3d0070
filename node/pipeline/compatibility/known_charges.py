"""Keep the charges, origins, step-outs and terms of matching/6 from networks on an earlier version."""

from collections.abc import Iterator
from typing import Any, Final

from adapters.mapping.machine_values import PRICE_DECIMALS_MAX, is_binary_fraction
from canonical.amounts import LATER_FEE_KINDS, Fee, FeeKind, Price
from canonical.message import Message
from canonical.trade import FundFigures, Terms

_SPLITS: Final = ("allocations", "funds")


def has_later_figures(message: Message) -> bool:
    """Return whether a message has a field or value that earlier releases cannot read."""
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


def find_later_figures(message: Any) -> Iterator[tuple[str, object, str]]:
    """Yield path, value and text code of each such field that changes what is delivered or paid."""
    if message.terms.per_piece:
        yield "terms/per_piece", "true", "version_per_piece"
    parts = {f"{name}/{n}": one for name in _SPLITS for n, one in enumerate(getattr(message, name, ()))}
    if message.block is not None:
        parts["block"] = message.block
        if message.block.settlement_currency:
            yield "block/settlement_currency", message.block.settlement_currency, "version_second_currency"
    for place, part in parts.items():
        if getattr(part, "step_out", None):
            yield f"{place}/step_out", part.account.code, "version_step_out"
        if _is_fine(part.price) and not is_binary_fraction(part.price.value):
            yield f"{place}/price/value", part.price.value, "version_fine_price"
        for number, fee in enumerate(getattr(part, "fees", ())):
            if fee.charge.amount < 0:
                yield f"{place}/fees/{number}/charge/amount", fee.charge.amount, "version_credit"


def without_later_figures(message: Message) -> Message:
    """Return a message without the fields that only describe: its amounts stay as they are."""
    terms: Terms = getattr(message, "terms")  # noqa: B009 - it has figures
    update: dict[str, Any] = {
        "terms": terms.model_copy(
            update={"venue": terms.market, "listing_market": None, "security_terms": None}
        )
    }
    if (block := getattr(message, "block", None)) is not None:
        update["block"] = _as_before(block)
    for name in _SPLITS:
        if parts := getattr(message, name, ()):
            update[name] = tuple(map(_as_before, parts))
    return message.model_copy(update=update)


def _as_before(part: Any) -> Any:
    update: dict[str, Any] = {}
    if _is_fine(price := part.price):
        value = round(price.value, PRICE_DECIMALS_MAX)
        update["price"] = Price(value=value, currency=price.currency, decimals=price.decimals)
    if isinstance(part, FundFigures):
        fees = (
            Fee(kind=FeeKind.OTHER, charge=fee.charge) if fee.kind in LATER_FEE_KINDS else fee
            for fee in part.fees
        )
        update |= {"fees": tuple(fees), "disclosed": None, "derived": None}
    return part.model_copy(update=update)


def _is_fine(price: Price | None) -> bool:
    return price is not None and len(str(price.value).partition(".")[2]) > PRICE_DECIMALS_MAX
