"""Decide whether a trade is in a bond, and convert prices in percent to prices per unit of face amount.

A price without a stated unit is taken as a percentage only on evidence: the message or master data names a
bond, and the stated amounts, or else the kind of bond, leave no other reading.

If the message states amounts, each must be face amount x factor x price / 100: within 1 % for a gross amount,
and 10 % for a net amount. Master data, a bond's FIX tags, accrued interest, days accrued or a factor then
suffice as evidence. Without amounts, the price must be from 20 to 200, and the evidence must be master data
or a government bond's SecurityType (167).
"""

from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any, Final

from adapters.bounded_problem import build_problem
from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.machine_values import (
    PRICE_DECIMALS_MAX,
    hundredth_of_price,
    is_binary_fraction,
)
from adapters.mapping.reader.price_units import PER_UNIT, PERCENT, PRICE_BY
from adapters.messages import CodedText
from canonical.amounts import plain
from canonical.calculation.arithmetic import EXACT
from canonical.problems import Problem, Rule
from canonical.security import SecurityKind
from canonical.settlement.instruction import QuantityType
from canonical.settlement.quantity_type import FACE_PRICE_MAX
from canonical.trade import BondTerms
from node.pipeline.terms.code_lookup import try_validate
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS
from node.pipeline.terms.scale import GROSS_TOLERANCE, NET_TOLERANCE

WAS_PERCENT: Final = "@was_percent"
"""Set in a document whose prices were read in percent."""
BLOCK_NET: Final = "@block_net"  # the net amount of all funds together; see block_net.py
CURRENT_FACE: Final = "@current_face"  # beside a quantity: the face amount after amortisation

_ONE: Final = Decimal(1)
_USUAL_PERCENT: Final = (Decimal(20), Decimal(200))  # above any yield or discount rate of such a bond


@dataclass(frozen=True, slots=True)
class PriceEvidence:
    """The evidence in a native message about the kind of its security and the unit of its prices.

    in_percent, per_unit: it states that unit. is_face: whether the quantity is a face amount; None if it does
    not say. has_bond_sign: it has a field that shares lack, such as a maturity. always_percent: it names a
    kind of bond that is never traded by the piece. may_be_pence: its mapping may divide by 100 to turn pence
    into pounds. minor_unit: the code of the minor unit of its prices, such as GBX. in_pieces: it counts and
    prices by the piece. is_decided: a table's reader has decided whether it is a bond, or asked its user.
    """

    in_percent: bool = False
    per_unit: bool = False
    is_face: bool | None = None
    has_bond_sign: bool = False
    always_percent: bool = False
    may_be_pence: bool = False
    minor_unit: str = ""
    in_pieces: bool = False
    is_decided: bool = False


NO_EVIDENCE: Final = PriceEvidence()


def complete_bond(document: Tree, evidence: PriceEvidence, kind: SecurityKind | None) -> list[Problem]:
    """Convert a document's prices in percent, and mark it if it is a bond. kind: from master data."""
    mapped_unit, terms = document.pop(PRICE_BY, ""), document.get("terms", {})
    is_listed_bond = kind is not None and kind.is_bond
    if not (mapped_unit or is_listed_bond or _suggests_bond(document, evidence)):
        return []
    bond = terms.pop("bond", {})  # put back below if the security is a bond
    in_percent = _apply_price_unit(document, bond, evidence, kind, mapped_unit)
    if in_percent:
        document[WAS_PERCENT] = True
    fit_face = all(price["value"] <= FACE_PRICE_MAX for _, price in _prices(document))

    # A price cannot be both a percentage and in pence.
    if _states_percent(mapped_unit, evidence) and evidence.minor_unit:
        return [_at_price(document, CodedText("bond_percent_in_minor", unit=evidence.minor_unit))]
    # Master data says that the security is no bond, so it has no face amount to take a percentage of.
    if kind is not None and not is_listed_bond and in_percent:
        return [_at_price(document, CodedText("bond_listed_as_share"))]
    # The price is too high for a unit of face amount, and nothing proves that it is a percentage.
    if is_listed_bond and not in_percent and not fit_face:
        return [_at_price(document, CodedText("bond_listed_price"))]
    # Master data decides. Only where it has no kind does the message.
    if is_listed_bond or (
        kind is None and _is_bond(bond, evidence, in_percent=in_percent, fit_face=fit_face)
    ):
        terms["bond"] = bond
        return list(_check_current_face(document))
    # A factor changes the amounts, so it cannot be dropped with the other bond terms.
    if "factor" in bond:
        return [_problem("terms/bond/factor", CodedText("bond_factor_without_face"))]
    return []


def _suggests_bond(document: Tree, evidence: PriceEvidence) -> bool:
    """Return whether a message has any field that a trade in shares lacks."""
    if evidence.in_percent or evidence.is_face or evidence.has_bond_sign:
        return True
    return "bond" in document.get("terms", {}) or _has_accrued(document)


def _states_percent(mapped_unit: str, evidence: PriceEvidence) -> bool:
    return mapped_unit == PERCENT or evidence.in_percent


def _apply_price_unit(
    document: Tree, bond: Tree, evidence: PriceEvidence, kind: SecurityKind | None, mapped_unit: str
) -> bool:
    """Divide by 100 the prices that are still percentages; return whether the sender priced in percent."""
    if _states_percent(mapped_unit, evidence):
        # A mapping either names the unit, or has divided the prices itself.
        if mapped_unit == PERCENT:
            _convert_prices(document)
        return not _may_be_pence(document, bond, evidence, kind)
    # Another stated unit is never overruled.
    if mapped_unit == PER_UNIT or evidence.per_unit or evidence.minor_unit:
        return False
    # No unit is stated. A wrong guess would be out by a factor of 100, so no doubt may remain.
    if _can_only_be_percent(document, bond, evidence, is_listed=kind is not None and kind.is_bond):
        _convert_prices(document)
        return True
    return False


def mark_listed_face(document: Tree, evidence: PriceEvidence, listed: QuantityType | None) -> None:
    """Mark a bond that the provider's list gives no kind, so that the counterparty's node learns of it."""
    if listed is QuantityType.FACE_AMOUNT and evidence.is_face is not False and not evidence.is_decided:
        if all(price["value"] <= FACE_PRICE_MAX for _, price in _prices(document)):
            document["terms"].setdefault("bond", {})


def is_per_piece(document: Tree, evidence: PriceEvidence) -> bool:
    """Return whether a bond is stated by the piece, at prices that cannot be percentages."""
    is_stated = evidence.in_pieces or document.get(PRICE_BY) == PER_UNIT
    if not is_stated or evidence.in_percent or evidence.always_percent or read_factor(document) != 1:
        return False
    lowest = min((price["value"] for _, price in _prices(document)), default=0)
    fitting = list(_amounts_fit_percent(document, Decimal(100)))  # that is, they fit the price itself
    return all(fitting) and lowest > (FACE_PRICE_MAX if fitting else _USUAL_PERCENT[1])


def read_factor(document: Tree) -> Decimal:
    """Return the factor by which a completed document's quantity x price gives its gross amount.

    It is 1 for an invalid factor, which is reported by itself.
    """
    factor = document.get("terms", {}).get("bond", {}).get("factor")
    valid = try_validate(BondTerms, {"factor": factor}) if factor is not None else None
    return valid.factor if valid is not None and valid.factor is not None else _ONE


def _is_bond(bond: Tree, evidence: PriceEvidence, *, in_percent: bool, fit_face: bool) -> bool:
    """Return whether a message itself shows that its quantity is a face amount."""
    if evidence.is_face is False:
        return False
    return in_percent or (fit_face and bool(evidence.is_face or bond.get("days_accrued")))


def _may_be_pence(document: Tree, bond: Tree, evidence: PriceEvidence, kind: SecurityKind | None) -> bool:
    if not evidence.may_be_pence or any(bond.values()) or (kind is not None and kind.is_bond):
        return False
    return any(price.get("currency") in QUOTED_IN_MINOR_UNITS for _, price in _prices(document))


def _can_only_be_percent(document: Tree, bond: Tree, evidence: PriceEvidence, *, is_listed: bool) -> bool:
    """Return whether a price without a stated unit is a percentage beyond doubt."""
    has_sign = evidence.is_face or evidence.has_bond_sign or any(bond.values()) or _has_accrued(document)
    if not is_listed and (not has_sign or evidence.is_face is False):
        return False
    if fitting := list(_amounts_fit_percent(document, bond.get("factor", _ONE))):
        return all(fitting)
    low, high = _USUAL_PERCENT
    prices = [price["value"] for _, price in _prices(document)]
    return (is_listed or evidence.always_percent) and bool(prices) and all(low <= p <= high for p in prices)


def _amounts_fit_percent(document: Tree, factor: Decimal) -> Iterator[bool]:
    """Yield for each stated amount whether it is face amount x factor x price in percent."""
    funds, block = document.get("funds", ()), document.get("block", {})
    stated = [(fund, fund.get("gross"), fund.get("net"), _amount(fund.get("accrued"))) for fund in funds]
    accrued = sum((one[3] for one in stated), Decimal(0))
    for part, gross, net, interest in (
        *stated,
        (block, block.get("gross"), document.get(BLOCK_NET), accrued),
    ):
        quantity, price = part.get("quantity"), _value(part)
        if isinstance(quantity, Decimal) and price is not None and (gross or net):
            value = quantity * factor * price / 100
            bare = _amount(gross) if gross else _amount(net) - interest
            yield abs(bare - value) <= value * (GROSS_TOLERANCE if gross else NET_TOLERANCE)


def _amount(money: Any) -> Decimal:
    amount = money.get("amount") if isinstance(money, dict) else None
    return amount if isinstance(amount, Decimal) else Decimal(0)


def _value(part: Tree) -> Decimal | None:
    price = part.get("price")
    value = price.get("value") if isinstance(price, dict) else None
    return value if isinstance(value, Decimal) else None


def _has_accrued(document: Tree) -> bool:
    return any("accrued" in fund and _amount(fund["accrued"]) for fund in document.get("funds", ()))


def _parts(document: Tree) -> Iterator[tuple[str, Tree]]:
    """Yield the block and each fund, after their canonical paths."""
    yield "block", document.get("block", {})
    for name in ("allocations", "funds"):
        yield from ((f"{name}/{number}", part) for number, part in enumerate(document.get(name, ())))


def _prices(document: Tree) -> Iterator[tuple[str, Tree]]:
    return ((f"{place}/price", part["price"]) for place, part in _parts(document) if _value(part) is not None)


def _convert_prices(document: Tree) -> None:
    for _, part in _parts(document):
        if (value := _value(part)) is not None:
            price = part["price"] = {**part["price"], "value": hundredth_of_price(value)}
            if price["value"].as_tuple().exponent < -PRICE_DECIMALS_MAX and is_binary_fraction(
                price["value"]
            ):
                price.pop("decimals", None)  # it is exact
            if isinstance(decimals := price.get("decimals"), int) and decimals <= PRICE_DECIMALS_MAX:
                price["decimals"] = min(decimals + 2, PRICE_DECIMALS_MAX)


def _check_current_face(document: Tree) -> Iterator[Problem]:
    """Yield a problem for each amortised face amount that is not the original one times the factor."""
    for place, part in _parts(document):
        stated, face = part.get(CURRENT_FACE), part.get("quantity")
        if isinstance(stated, Decimal) and isinstance(face, Decimal):
            expected = EXACT.multiply(face, read_factor(document))
            if abs(stated - expected) >= 1:
                text = CodedText("bond_current_face", expected=plain(expected))
                yield _problem(f"{place}/{CURRENT_FACE}", text)


def _at_price(document: Tree, text: str) -> Problem:
    return _problem(next((place for place, _ in _prices(document)), "block/price"), text)


def _problem(place: str, text: str) -> Problem:
    return build_problem(field=place, path=place.replace("/", "."), rule=Rule.NOT_ALLOWED, text=text)
