"""A side's line for one part of a fund, and the conversion of the matching's texts into typed figures."""

from decimal import Decimal
from typing import Any, NamedTuple

from canonical.contracts.matching.v1.records import Values
from canonical.contracts.matching.v5.figures import AMOUNT, RATE, parse_amount, parse_rate
from canonical.fee_text import parse_fees
from canonical.identifiers import FundAccount
from canonical.result import Source
from canonical.trade import BlockFigures, FundFigures, Terms

_AMOUNTS = ("net", "gross", "commission", "consumption_tax", "accrued")


class PartLine(NamedTuple):
    """One side's figures for a part. origin: the message that holds them; None for the calculation."""

    values: Values
    terms: Terms
    origin: Source | None
    is_affirmed: bool = False


class LinePair(NamedTuple):
    """Both sides' lines for a part. The investor has none if it only affirms."""

    broker: PartLine
    investor: PartLine | None


def parse_figures(account: FundAccount, values: Values, *, is_bond: bool) -> FundFigures:
    """Convert a line's texts. A line has zero for absent interest, which is kept for bonds only."""
    amounts = {name: values[name].partition(" ") for name in _AMOUNTS if name in values}
    currency = next((named for _, _, named in amounts.values() if named), values["currency"])
    if values["accrued"] == "0" and not is_bond:
        del amounts["accrued"]
    fields: dict[str, Any] = {name: _money(text[0], currency) for name, text in amounts.items()}
    if values["fees"]:
        fees = ((kind, text.partition(" ")[0]) for kind, text in parse_fees(values["fees"]).items())
        fields["fees"] = [{"kind": kind, "charge": _money(amount, currency)} for kind, amount in fees]
    if AMOUNT in values:
        rate = parse_rate(values[RATE]) if RATE in values else None
        fields["settlement_amount"] = {"net": parse_amount(values[AMOUNT]), "rate": rate}
    return FundFigures(account=account, **_quantity_and_price(values), **fields)


def parse_block(values: Values) -> BlockFigures:
    """Convert a block's texts."""
    fields = _quantity_and_price(values)
    if "gross" in values:
        amount, _, currency = values["gross"].partition(" ")
        fields["gross"] = _money(amount, currency or values["currency"])
    return BlockFigures(**fields)


def _quantity_and_price(values: Values) -> dict[str, Any]:
    price = {"value": Decimal(values["price"]), "currency": values["currency"]}
    return {"quantity": Decimal(values["quantity"]), "price": price}


def _money(amount: str, currency: str) -> dict[str, object]:
    return {"amount": Decimal(amount), "currency": currency}
