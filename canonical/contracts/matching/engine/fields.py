"""Compares two sides' values field by field, each by its tolerance.

docs/auditors/matching.md has the general rules. These are the special ones:

- A price that is derived from the amount of a trade at a yield or discount equals any price that changes that
  amount by less than one minor unit. A bond against a share is the break `quantity_type`.
- Under `NUFM` or `CPOP`, the net amount may differ by the tolerated differences, plus 2 % of them.
- Disclosed charges are not compared. Where fees are compared by kind, the kinds that both parties name are
  compared one by one, and the rest as one total.
- `CHARGE_KINDS`: if the totals are equal, a charge of unknown kind first takes the kinds that only the
  counterparty names. Fees then agree by their total, unless the rules have `fees_by_kind`. A tax that both
  name must be equal. It is a break if each names a tax that the other lacks (consumption, stamp, transaction,
  transfer, withholding), but this reopens no agreed trade. The record keeps each party's kinds.
- `FEE_TOLERANCE`: the limit bounds the fees' total, each tax that both name, and under `fees_by_kind` each
  kind. Differently named taxes and different currencies still break. Calculated figures apply only if their
  charges match both sides'.
- A venue is compared only with a venue, and a listing market only with a listing market.
- `LINKED_PLACES`: two connected depositories, or two BICs of one, are equal. A participant number then equals
  the same number with the scheme of its depository.
- Carried fields are never compared, and are not in the record. A fund's prevail over its block's, and a party
  keeps its own when it affirms or consents. Changing one is an amendment.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Final

from canonical.amounts import plain, total
from canonical.chain_comparison import compare_chains
from canonical.charge_kinds import pair_fees
from canonical.conditions import compare_conditions
from canonical.contracts.matching.engine.figures import (
    CHAINS,
    PAID_AMOUNT,
    PAID_CURRENCY,
    RATE,
    STEP_OUT,
    fits_derived_price,
    get_net_currency,
    parse_conditions,
    parse_fund,
)
from canonical.contracts.matching.engine.storage import Values
from canonical.depositories import can_settle_between, find_depository
from canonical.fee_text import NO_FEES
from canonical.message import Role
from canonical.result import Difference, Status
from canonical.rules import Rules
from canonical.rules.compared import BondCompared, SecondCurrencyCompared, SettlementCompared
from canonical.rules.reading import read_paid_tolerance
from canonical.rules.tolerance import TOLD, Code, Holder, Tolerance
from canonical.trade import FundFigures, Settlement, SettlementSide

_BOND, _SECOND_CURRENCY, _SETTLEMENT = BondCompared(), SecondCurrencyCompared(), SettlementCompared()
_WITH_CHARGES: Final = Decimal("1.02")  # charges that are not compared move with the price
_PLACE: Final = "settlement_place"
CHARGES: Final = ("commission", "consumption_tax", "fees")

FeePairs = Sequence[tuple[Decimal, Decimal]]
ChargeComparer = Callable[[FundFigures, FundFigures], set[str]]
"""Returns the fields in which the broker's and the investor's charges differ."""


def compare_block(broker: Values, investor: Values, rules: Rules, calculated: Values) -> Iterator[Difference]:
    """Yield the differences of two blocks. calculated: the shared calculation's figures, if any."""
    compare = rules.compare
    yield from compare_fields(compare.block.tolerances, broker, investor, calculated)
    bond = compare.bond or _BOND
    others = {"quantity_type": bond.quantity_type, "factor": bond.factor}
    if compare.block.venue.compares:
        others["listing_market"] = compare.block.venue
    yield from compare_fields(others, broker, investor, {})


def compare_part(
    account: str,
    broker: Values,
    investor: Values,
    rules: Rules,
    calculated: Values,
    *,
    charges: ChargeComparer,
) -> Iterator[Difference]:
    """Yield the differences of two parts."""
    compare = rules.compare
    tolerances = _drop_relabelled_charges(account, broker, investor, compare.fund.tolerances, charges)
    if "price" in broker and "price" in investor:
        if fits_derived_price(broker, investor["price"]) or fits_derived_price(investor, broker["price"]):
            investor = investor | {"price": broker["price"]}
    fees = _pair_tolerable_fees(account, broker, investor, rules)
    yield from (found := list(compare_fields(tolerances, broker, investor, calculated, fees=fees)))
    if not compare.fund.net.compares and all(one.within for one in found):
        yield from _compare_unlimited_net(broker, investor, found, fees)
    yield from compare_settlement(broker, investor, rules)
    if "quantity_type" in broker:
        yield from compare_fields((compare.bond or _BOND).tolerances, broker, investor, {})
    if PAID_CURRENCY in broker and PAID_CURRENCY in investor:
        yield from _compare_conversion(broker, investor, compare.second_currency or _SECOND_CURRENCY)
    if (STEP_OUT in broker) != (STEP_OUT in investor):
        ours, theirs = ((one[STEP_OUT] or "yes") if STEP_OUT in one else "" for one in (broker, investor))
        yield Difference(field="step_out", broker=ours, investor=theirs)
    for name, ours, theirs, is_break in compare_conditions(
        parse_conditions(broker), parse_conditions(investor)
    ):
        yield (
            Difference(field=name, broker=ours, investor=theirs)
            if is_break
            else build_note(name, ours, theirs)
        )


def list_breaks(
    account: str, sides: tuple[Values, Values], names: Iterable[str], rules: Rules, charges: ChargeComparer
) -> list[Difference]:
    """List the breaks in some fields of two lines, of which the first stands for the broker."""
    tolerances = {name: rules.compare.fund.tolerances[name] for name in names}
    tolerances = _drop_relabelled_charges(account, *sides, tolerances, charges)
    fees = _pair_tolerable_fees(account, *sides, rules)
    return [one for one in compare_fields(tolerances, *sides, {}, fees=fees) if not one.within]


def _pair_tolerable_fees(account: str, broker: Values, investor: Values, rules: Rules) -> FeePairs:
    """Pair the amounts that the tolerance of the fees must bound; none without such a tolerance."""
    if not (rules.compare.fund.fees.allows_deviation and "fees" in broker and "fees" in investor):
        return ()
    ours, theirs = parse_fund(account, broker), parse_fund(account, investor)
    return pair_fees(ours, theirs, by_kind=bool(rules.compare.fees_by_kind))


def _compare_unlimited_net(
    broker: Values, investor: Values, tolerated: list[Difference], fees: FeePairs
) -> Iterator[Difference]:
    """Yield a break if net amounts that the rules do not compare differ by more than tolerated figures do.

    A tolerated difference of 100 in the commission allows 102 in the net amount: see `_WITH_CHARGES`.
    """
    if "net" not in broker or "net" not in investor:
        return
    gaps: dict[str, Decimal] = {}
    for one in tolerated:
        figures = (Decimal(text.split()[0]) for text in (one.broker, one.investor))
        ours, theirs = fees[0] if one.field == "fees" else figures
        gaps[one.field] = abs(ours - theirs)
    of_price = gaps.pop("price", 0) * Decimal(broker["quantity"])
    gaps.pop("quantity", None)
    limit = total(({"gross": of_price} | gaps).values()) * _WITH_CHARGES
    gap = abs(Decimal(broker["net"].split()[0]) - Decimal(investor["net"].split()[0]))
    if gap > limit or get_net_currency(broker) != get_net_currency(investor):
        yield Difference(field="net", broker=broker["net"], investor=investor["net"])


def _drop_relabelled_charges(
    account: str, broker: Values, investor: Values, tolerances: dict[str, Tolerance], charges: ChargeComparer
) -> dict[str, Tolerance]:
    """Leave out the charges that are equal although two formats label them differently."""
    if "fees" not in broker or broker["fees"] == investor.get("fees", broker["fees"]):
        return tolerances
    ours, theirs = parse_fund(account, broker), parse_fund(account, investor)
    if ours.net.currency != theirs.net.currency:
        return tolerances
    unequal = charges(ours, theirs)
    return {name: one for name, one in tolerances.items() if name in unequal or name not in CHARGES}


def compare_settlement(broker: Values, investor: Values, rules: Rules) -> Iterator[Difference]:
    """Yield the differences in the settlement details that rules can name."""
    tolerances = (rules.compare.settlement or _SETTLEMENT).tolerances
    for one in compare_fields(tolerances, broker, investor, {}):
        # A party that names one bank may mean the custodian of the other's longer chain.
        has_two_agents = one.field.endswith("_agent") and one.broker and one.investor
        if not has_two_agents or any(
            name == one.field for name, _, _ in iter_chain_differences(broker, investor)
        ):
            yield one


def align_places(broker: Values, investor: Values) -> tuple[Values, Values]:
    """Return two parts with one place of settlement, if theirs can settle with each other."""
    ours, theirs = broker.get(_PLACE), investor.get(_PLACE)
    if ours is None or theirs is None or ours == theirs or not can_settle_between(ours, theirs):
        return broker, investor
    return (
        _without_scheme(broker, investor, Role.INVESTOR),
        _without_scheme(investor, broker, Role.BROKER) | {_PLACE: ours},
    )


def _without_scheme(claimed: Values, own: Values, role: Role) -> Values:
    """Write a side's number as it does itself: its counterparty has to add the scheme of its depository."""
    name, place = f"{role}_participant", find_depository(own[_PLACE])
    if place is not None and name in own and claimed.get(name) == f"{place.scheme}/{own[name]}":
        return claimed | {name: own[name]}
    return claimed


def iter_chain_differences(broker: Values, investor: Values) -> Iterator[tuple[str, str, str]]:
    """Yield the name and both values of each party or account that both sides state differently."""
    for role in Role:
        for name, ours, theirs in compare_chains(read_chain(broker, role), read_chain(investor, role)):
            yield f"{role}_{name}", ours, theirs


def read_chain(values: Values, role: Role) -> SettlementSide | None:
    """Read one party's settlement chain from a line's values."""
    if CHAINS in values:
        both = Settlement.model_validate_json(values[CHAINS])
        return both.broker if role is Role.BROKER else both.investor
    prefix = f"{role}_"
    return SettlementSide.model_validate(
        {name.removeprefix(prefix): one for name, one in values.items() if name.startswith(prefix)}
    )


def _compare_conversion(
    broker: Values, investor: Values, compared: SecondCurrencyCompared
) -> Iterator[Difference]:
    """Compare a second currency. The amount is what is paid, so one that only one side states is a break."""
    if broker[PAID_CURRENCY] != investor[PAID_CURRENCY]:
        yield Difference(field=PAID_CURRENCY, broker=broker[PAID_CURRENCY], investor=investor[PAID_CURRENCY])
    elif "net" in broker and "net" in investor:
        ours, theirs = broker.get(PAID_AMOUNT, ""), investor.get(PAID_AMOUNT, "")
        if bool(ours) != bool(theirs) and compared.settlement_amount.compares:
            yield Difference(field=PAID_AMOUNT, broker=ours, investor=theirs)
        tolerance = read_paid_tolerance(compared.settlement_amount, broker[PAID_CURRENCY])
        yield from compare_fields({PAID_AMOUNT: tolerance}, broker, investor, {})
        if (
            broker.get(RATE, "").partition(" ")[0] == investor.get(RATE, "").partition(" ")[0]
        ):  # never inverted
            yield from compare_fields({RATE: compared.exchange_rate}, broker, investor, {})


def compare_fields(
    tolerances: Mapping[str, Tolerance],
    broker: Values,
    investor: Values,
    calculated: Values,
    *,
    fees: FeePairs = (),
) -> Iterator[Difference]:
    """Yield the differences in some fields. A value that one side omits is compared only under CPOP.

    fees: the amounts that stand for the text of the fees, if those have a tolerance.
    """
    if calculated and not _is_between(tolerances, broker, investor, calculated):
        calculated = {}
    for name, tolerance in tolerances.items():
        ours, theirs = (
            _name_security(broker, investor)
            if name == "instrument"
            else (broker.get(name), investor.get(name))
        )
        if ours is None or theirs is None:
            if tolerance.code is Code.CPOP:
                yield Difference(field=name, broker=ours or "", investor=theirs or "")
        elif ours != theirs and tolerance.code not in (Code.NUFM, Code.CPOP):
            yield _build_difference(name, tolerance, (ours, theirs), calculated.get(name, theirs), fees)


def _name_security(broker: Values, investor: Values) -> tuple[str | None, str | None]:
    for code in ("isin", "japan_code"):
        if code in broker and code in investor:
            return broker[code], investor[code]
    return broker.get("isin") or broker.get("japan_code"), investor.get("isin") or investor.get("japan_code")


def _is_between(
    tolerances: Mapping[str, Tolerance], broker: Values, investor: Values, calculated: Values
) -> bool:
    """Return whether each calculated figure is within tolerance of both sides'. Only then may they apply.

    The commissions are 1,000 and 1,004, with a tolerance of 5. A calculated 1,002 may apply, but not 997.
    """
    return all(
        is_within(tolerance, broker.get(name, value), value)
        and is_within(tolerance, value, investor.get(name, value))
        for name, value in calculated.items()
        if (tolerance := tolerances.get(name)) is not None and tolerance.compares
        if not (name == "fees" and tolerance.allows_deviation)  # no number: judged before, with all charges
    )


def _build_difference(
    name: str, tolerance: Tolerance, stated: tuple[str, str], calculated: str, fees: FeePairs
) -> Difference:
    broker, investor = stated
    if tolerance.code is Code.TELL:
        return build_note(name, broker, investor)
    if tolerance.code is Code.EXCT:
        return Difference(field=name, broker=broker, investor=investor)
    if name == "fees":
        within = bool(fees) and all(is_within(tolerance, plain(ours), plain(theirs)) for ours, theirs in fees)
    else:
        within = is_within(tolerance, broker, investor)
    applying = {Holder.BROKER: broker, Holder.INVESTOR: investor, Holder.CALCULATION: calculated}
    holds = (applying[tolerance.holds] or NO_FEES) if within else ""
    return Difference(
        field=name, broker=broker, investor=investor, tolerance=tolerance, within=within, holds=holds
    )


def build_note(name: str, broker: str, investor: str) -> Difference:
    """Build a difference that is reported, and is no break."""
    return Difference(field=name, broker=broker, investor=investor, tolerance=TOLD, within=True)


def is_within(tolerance: Tolerance, broker: str, investor: str) -> bool:
    """Return whether two figures match. Limits are inclusive, and different currencies never match."""
    (ours, _, currency), (theirs, _, other) = broker.partition(" "), investor.partition(" ")
    if not tolerance.allows_deviation or currency != other:
        return broker == investor
    gap = Decimal(ours) - Decimal(theirs)
    if tolerance.percent is None:
        return -(tolerance.below or 0) <= gap <= (tolerance.above or 0)
    is_near = abs(gap) * 100 <= tolerance.percent * max(abs(Decimal(ours)), abs(Decimal(theirs)))
    return is_near and (tolerance.maximum is None or abs(gap) <= tolerance.maximum)


def derive_status(differences: tuple[Difference, ...], *, is_confirmed: bool = True) -> Status:
    """Return the status of a block or part. is_confirmed: both sides have stated or affirmed it."""
    if not all(one.within for one in differences):
        return Status.MISMATCHED
    if not is_confirmed:
        return Status.UNMATCHED
    return Status.WITHIN_TOLERANCE if differences else Status.MATCHED
