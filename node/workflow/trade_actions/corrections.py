"""Validate a user's edits to their own side's figures, and build the replacement messages.

Pure. Gross and net amounts follow, and typed ones must pass the release check's arithmetic.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from enum import StrEnum
from typing import Final

from pydantic import TypeAdapter, ValidationError

from adapters.mapping.converters.human_input import is_dash, normalize_number
from canonical.amounts import Charge, Fee, FeeKind, Money, Price, Quantity, Rate, difference, plain, total
from canonical.contracts.facade import account_key, figures_of
from canonical.fund_amounts import FEES, FUND_AMOUNTS, NetSign
from canonical.message import AllocationInstruction, Confirmation, InvestorCalculation, Message
from canonical.problems import Rule
from canonical.release.arithmetic import find_amount_error
from canonical.rules import Rules
from canonical.trade import Allocation, BlockFigures, FundFigures, Terms
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.amounts import derive_block_price, recalculate, scale_interest
from node.workflow.trade_actions.offers import (
    PartyTradeState,
    TradeAction,
    assign_references,
    is_valid_message,
)
from node.workflow.trade_actions.restatement import (
    UNNAMED,
    Calculated,
    Group,
    Stating,
    figures_by_account,
    last_block,
)

CHARACTERS_MAX = 40
FEE = "fee "  # prefix of a fee's field name on the page
_DIGITS: Final = re.compile(r"-?(?:[0-9]+\.?[0-9]*|\.[0-9]+)")
_QUANTITY: Final = TypeAdapter[Decimal](Quantity)
_RATE: Final = TypeAdapter[Decimal](Rate)
_OPTIONAL: Final = (FEE, *(name for name, one in FUND_AMOUNTS.items() if one.is_optional))
_MAY_BE_NOTHING: Final = (
    *_OPTIONAL,
    *(name for name, one in FUND_AMOUNTS.items() if one.sign is NetSign.CHARGED),
)
_PAID, _EXCHANGE_RATE = "settlement_amount", "exchange_rate"


class FigureFault(StrEnum):
    """The reason why an edited figure is invalid."""

    NUMBER = "number"  # not a number
    DECIMALS = "decimals"  # more than the currency has
    RANGE = "range"  # negative, or too long
    DATE = "date"  # not a date, or before the trade date
    SUM = "sum"  # the quantities do not add up to the block's
    CONVERSION = "conversion"  # the settlement amount is not the net amount at the rate
    ARITHMETIC = "arithmetic"  # the gross or net amount does not follow from the other figures


@dataclass(frozen=True, slots=True)
class EditedFigure:
    """One figure in the correction form. name: such as "commission" or "fee exchange".

    own, theirs: each side's current value. typed: the user's input. now: the parsed input; empty if invalid.
    follows: the figure is calculated and cannot be edited. unit: where it is not the trade's currency.
    calculated: the value that the other figures give, where it is not the typed one.
    """

    name: str
    own: str
    theirs: str
    typed: str
    now: str
    fault: FigureFault | None = None
    follows: bool = False
    unit: str = ""
    calculated: str = ""

    @property
    def differs(self) -> bool:
        """Whether the two sides' current values differ."""
        return self.own != self.theirs


@dataclass(frozen=True, slots=True)
class EditedFund:
    """The form's figures for a fund, or for its part at one price. place: prefix of the field names.

    is_bond: the quantity is a face amount, and prices are shown and typed in percent.
    """

    place: str
    account: str
    currency: str
    figures: tuple[EditedFigure, ...]
    is_bond: bool = False


@dataclass(frozen=True, slots=True)
class CorrectionForm:
    """A correction form's state. offer: the action to send; None if invalid or unchanged.

    is_too_long: the amendment would replace more messages than one request can hold.
    """

    funds: tuple[EditedFund, ...] = ()
    offer: TradeAction | None = None
    is_amendment: bool = False
    is_too_long: bool = False

    @property
    def is_wrong(self) -> bool:
        """Whether any figure is invalid."""
        return any(figure.fault for fund in self.funds for figure in fund.figures)


def build_correction(
    standing: PartyTradeState, typed: Mapping[str, str], *, has_new_terms: bool = False
) -> CorrectionForm:
    """Apply a user's edits, keyed like "JP:F1/0/commission", to their side's figures of a trade."""
    if not standing.is_open or standing.asked:
        return CorrectionForm()
    theirs = figures_by_account(standing.their_messages, frozenset())
    funds, changed = list[EditedFund](), dict[str, FundFigures]()
    is_bond = standing.is_bond
    for place, fund, terms in _own(standing):
        number = int(place.rpartition("/")[2])
        other = theirs.get(account_key(fund.account), ())
        editor = _FundEditor(
            place,
            fund,
            terms,
            other[number] if number < len(other) else None,
            typed,
            rules=standing.rules,
            is_bond=is_bond,
        )
        funds.append(editor.shown)
        if editor.fund is not None and editor.fund != fund:
            changed[place] = editor.fund
    own = _own_block(standing) if standing.block_differs else None
    block = _following(standing, own, changed) if own is not None else None
    if own is not None and funds:
        funds.insert(0, _block_shown(standing, own, block or own, is_bond=is_bond))
    found = CorrectionForm(tuple(funds))
    if found.is_wrong or not (changed or has_new_terms):
        return found
    groups = tuple(_restated(standing, changed, block, is_whole=has_new_terms or bool(standing.superseded)))
    if not all(is_valid_message(message) for together in groups for message in together):
        return replace(found, funds=tuple(map(_not_adding_up, funds)))
    return replace(
        found,
        offer=TradeAction(
            Act.CORRECT, assign_references(standing, Act.CORRECT, groups), (*changed.values(),)
        ),
    )


def _own(standing: PartyTradeState) -> Iterator[tuple[str, FundFigures, Terms]]:
    """Yield the party's figures that are not yet agreed, with their form field prefixes."""
    for message, places in _calculated(standing):
        for place, fund in zip(places, message.funds, strict=True):
            if account_key(fund.account) not in standing.matched:
                yield place, fund, message.terms


def _calculated(
    standing: PartyTradeState,
) -> Iterator[tuple[Confirmation | InvestorCalculation, tuple[str, ...]]]:
    """Yield own messages with figures, and each fund's field prefix. A fund may have several parts."""
    counts = Counter[str]()
    for message in (one for together in standing.own_groups for one in together):
        if isinstance(message, Confirmation | InvestorCalculation):
            places = list[str]()
            for key in (account_key(fund.account) for fund in message.funds):
                places.append(f"{key}/{counts[key]}")
                counts[key] += 1
            yield message, tuple(places)


class _FundEditor:
    """Applies edits to one fund. fund: the result; None if an edit is invalid."""

    def __init__(
        self,
        place: str,
        own: FundFigures,
        terms: Terms,
        theirs: FundFigures | None,
        typed: Mapping[str, str],
        *,
        rules: Rules,
        is_bond: bool,
    ) -> None:
        self._own, self._terms, self._theirs = own, terms, theirs
        self._rules, self._is_bond = rules, is_bond
        values, others = (_values(one, is_bond=self._is_bond) if one else {} for one in (own, theirs))
        units, their_units = _units(own), _units(theirs)
        names = [name for name in {**values, **others} if name in values or name.startswith(_OPTIONAL)]
        figures, changes = dict[str, EditedFigure](), dict[str, Decimal]()
        for name in names:
            before, other = values.get(name, "0"), others.get(name, "0" if name.startswith(_OPTIONAL) else "")
            unit, follows = units.get(name, ""), name == "net" and own.gross is not None
            if their_units.get(name, unit) != unit:
                other = f"{other} {their_units[name]}"
            text = before if follows else typed.get(f"{place}/{name}", before)
            now = self._read(name, text)
            if isinstance(now, FigureFault):
                figures[name] = EditedFigure(name, before, other, text, "", now, unit=unit)
                continue
            figures[name] = EditedFigure(name, before, other, text, plain(now), follows=follows, unit=unit)
            if plain(now) != before:
                changes[name] = self._per_unit(name, now)
        is_whole = not any(figure.fault for figure in figures.values())
        self.fund = self._apply(changes, figures) if is_whole else None
        if self.fund is None and figures["net"].follows:
            figures["net"] = replace(figures["net"], now="")
        last = sorted(figures.values(), key=lambda one: one.name in ("net", *units))
        self.shown = EditedFund(place, own.account.code, own.net.currency, tuple(last), self._is_bond)

    def _apply(self, changes: Mapping[str, Decimal], figures: dict[str, EditedFigure]) -> FundFigures | None:
        """Return the edited fund, and note in `figures` which amounts follow and which do not fit."""
        if not changes:
            return self._own
        fund = _changed(self._own, changes)
        try:
            if self._theirs is None or self._theirs.quantity != fund.quantity:  # else matching checks it
                fund = scale_interest(self._own, fund)
            if not self._agrees_as_typed(fund):
                fund = recalculate(self._own, fund, changes, self._terms, self._rules)
        except ValidationError:
            figures |= {name: replace(figures[name], now="", fault=FigureFault.RANGE) for name in changes}
            return None
        for name, amount in (("gross", fund.gross), ("accrued", fund.accrued), ("net", fund.net)):
            if amount is not None and (now := plain(amount.amount)) != figures[name].now:
                figures[name] = replace(figures[name], now=now, calculated=now)
        if error := find_amount_error(fund, self._terms, self._rules.average_price.decimals):
            fault = FigureFault.CONVERSION if error.field == _PAID else FigureFault.ARITHMETIC
            figures[error.field] = replace(
                figures[error.field], now="", fault=fault, calculated=plain(error.expected)
            )
        return fund

    def _agrees_as_typed(self, fund: FundFigures) -> bool:
        """Return whether the figures add up and are the counterparty's, so that no amount has to follow."""
        if self._theirs is None or find_amount_error(fund, self._terms, self._rules.average_price.decimals):
            return False
        own, theirs = figures_of(fund).values, figures_of(self._theirs).values
        return all(theirs.get(name, value) == value for name, value in own.items())

    def _per_unit(self, name: str, value: Decimal) -> Decimal:
        return Decimal(plain(value.scaleb(-2))) if name == "price" and self._is_bond else value

    def _read(self, name: str, text: str) -> Decimal | FigureFault:
        """Parse and validate a typed figure."""
        paid = self._own.settlement_amount
        currency = (paid.net if paid is not None and name == _PAID else self._own.net).currency
        if name.startswith(_MAY_BE_NOTHING) and (not text.strip() or is_dash(text, currency)):
            return Decimal(0)
        if len(text) > CHARACTERS_MAX:
            return FigureFault.RANGE
        if name == "price" and self._is_bond:
            text = text.rstrip("%％ ")
        digits = normalize_number(text, None if name in ("quantity", _EXCHANGE_RATE) else currency)
        if not _DIGITS.fullmatch(digits):
            return FigureFault.NUMBER
        value = Decimal(digits)
        try:
            is_credit = any(name == f"{FEE}{fee.kind}" and fee.charge.amount < 0 for fee in self._own.fees)
            _checked(name, abs(value) if is_credit else self._per_unit(name, value), currency)
        except ValidationError as error:
            rules = {fault["type"] for fault in error.errors(include_url=False, include_input=False)}
            return FigureFault.DECIMALS if Rule.DECIMALS in rules else FigureFault.RANGE
        return value


def _checked(name: str, value: Decimal, currency: str) -> None:
    """Raise ValidationError for a value that the canonical layout does not allow."""
    if name == "quantity":
        _QUANTITY.validate_python(value)
    elif name == "price":
        Price(value=value, currency=currency)
    elif name == _EXCHANGE_RATE:
        _RATE.validate_python(value)
    else:
        _money(name, value, currency)


def _money(name: str, value: Decimal, currency: str) -> Money:
    """Build an amount as its field holds it: a Charge, unless it is a net amount or validly negative."""
    may_be_negative = name in FUND_AMOUNTS and FUND_AMOUNTS[name].is_signed
    kind = Money if name in ("net", _PAID) or (may_be_negative and value < 0) else Charge
    return kind(amount=value, currency=currency)


def _units(fund: FundFigures | None) -> dict[str, str]:
    """Return the settlement currency and the rate's pair of currencies, by the names of their figures."""
    paid = fund.settlement_amount if fund is not None else None
    if paid is None:
        return {}
    rate = {_EXCHANGE_RATE: f"{paid.rate.unit_currency}/{paid.rate.quoted_currency}"} if paid.rate else {}
    return {_PAID: paid.net.currency, **rate}


def _values(fund: FundFigures, *, is_bond: bool) -> dict[str, str]:
    """Return a fund's figures by name, in calculation order."""
    found = {"quantity": plain(fund.quantity), "price": plain(fund.price.value.scaleb(2 * is_bond))}
    for name, amount in FUND_AMOUNTS.items():
        if name == FEES:
            for kind in dict.fromkeys(fee.kind for fee in fund.fees):
                found[f"{FEE}{kind}"] = plain(
                    total(fee.charge.amount for fee in fund.fees if fee.kind == kind)
                )
        elif (value := amount.read(fund)) is not None:
            found[name] = plain(value)
    if (paid := fund.settlement_amount) is not None:
        found[_PAID] = plain(paid.net.amount)
        found |= {_EXCHANGE_RATE: plain(paid.rate.value)} if paid.rate is not None else {}
    return found


def _changed(fund: FundFigures, changes: Mapping[str, Decimal]) -> FundFigures:
    """Return a fund with the typed figures."""
    currency, update, fees = fund.net.currency, dict[str, object](), list(fund.fees)
    for name, value in changes.items():
        if name.startswith(FEE):
            kind = FeeKind(name.removeprefix(FEE))
            fees = [fee for fee in fees if fee.kind != kind]
            fees += [Fee(kind=kind, charge=Money(amount=value, currency=currency))] if value else []
        elif name == "quantity":
            update[name] = value
        elif name == "price":
            update[name] = fund.price.model_copy(update={"value": value})
        elif name in FUND_AMOUNTS:
            update[name] = _money(name, value, currency)
    if (paid := fund.settlement_amount) is not None:
        rate = paid.rate and replace(paid.rate, value=changes.get(_EXCHANGE_RATE, paid.rate.value))
        update[_PAID] = replace(
            paid, net=replace(paid.net, amount=changes.get(_PAID, paid.net.amount)), rate=rate
        )
    update["derived"] = tuple(one for one in fund.derived or () if one not in changes) or None
    update[FEES] = tuple(fees)
    return fund.model_copy(update=update)


def _own_block(standing: PartyTradeState) -> BlockFigures | None:
    return last_block(one for together in standing.own_groups for one in together)


def _following(
    standing: PartyTradeState, own: BlockFigures, changed: Mapping[str, FundFigures]
) -> BlockFigures | None:
    """Derive the block's figures from the edited funds; None if they stay the same."""
    before = {
        place: fund
        for message, places in _calculated(standing)
        for place, fund in zip(places, message.funds, strict=True)
    }
    after = {**before, **changed}
    apart = difference(
        total(one.quantity for one in after.values()), total(one.quantity for one in before.values())
    )
    price = derive_block_price(standing, own.price, [*before.values()], [*after.values()])
    quantity = difference(own.quantity, -apart)
    if (quantity, price.value) == (own.quantity, own.price.value) or quantity <= 0:
        return None
    theirs = last_block(standing.their_messages)
    is_theirs = theirs is not None and (quantity, price.value) == (theirs.quantity, theirs.price.value)
    gross = theirs.gross if own.gross is not None and theirs is not None and is_theirs else None
    return BlockFigures(quantity=quantity, price=price, gross=gross)


def _block_shown(
    standing: PartyTradeState, own: BlockFigures, now: BlockFigures, *, is_bond: bool
) -> EditedFund:
    """Build the form's read-only row for the block."""
    theirs = last_block(standing.their_messages)
    figures = []
    for name in ("quantity", "price"):
        values = [
            _of_block(one, name, is_bond=is_bond) if one is not None else "" for one in (own, theirs, now)
        ]
        figures.append(EditedFigure(name, values[0], values[1], values[2], values[2], follows=True))
    return EditedFund("block", "", own.price.currency, tuple(figures), is_bond)


def _of_block(block: BlockFigures, name: str, *, is_bond: bool) -> str:
    return plain(block.quantity if name == "quantity" else block.price.value.scaleb(2 * is_bond))


def _restated(
    standing: PartyTradeState,
    changed: Mapping[str, FundFigures],
    block: BlockFigures | None,
    *,
    is_whole: bool,
) -> Iterator[Group]:
    """Yield replacements for the groups that hold a changed fund or the changed block, or for all."""
    places = {message.reference: found for message, found in _calculated(standing)}
    before = {place: fund for place, fund, _ in _own(standing)}
    for together in standing.own_groups:
        is_changed = any(place in changed for one in together for place in places.get(one.reference, ()))
        if is_whole or is_changed or (block is not None and last_block(together) is not None):
            yield tuple(
                _with_their_days(
                    one,
                    _with(one, places.get(one.reference, ()), before, changed, block),
                    standing.their_messages,
                )
                for one in together
            )


def _with_their_days(before: Message, after: Message, their_messages: Sequence[Message]) -> Message:
    """Take over the counterparty's days accrued, where the interest was corrected to that side's."""
    if not isinstance(before, Calculated) or not isinstance(after, Calculated) or after.terms.bond is None:
        return after
    corrected = {
        new.accrued for old, new in zip(before.funds, after.funds, strict=True) if old.accrued != new.accrued
    }
    for one in their_messages:
        if (
            isinstance(one, Calculated)
            and one.terms.bond
            and corrected & {fund.accrued for fund in one.funds}
        ):
            bond = replace(after.terms.bond, days_accrued=one.terms.bond.days_accrued)
            return after.model_copy(update={"terms": replace(after.terms, bond=bond)})
    return after


def _with(
    message: Message,
    places: Sequence[str],
    before: Mapping[str, FundFigures],
    changed: Mapping[str, FundFigures],
    block: BlockFigures | None,
) -> Message:
    changes: dict[str, object] = {"reference": UNNAMED, "replaces": message.reference}
    if isinstance(message, Confirmation | InvestorCalculation):
        funds = zip(places, message.funds, strict=True)
        changes["funds"] = tuple(changed.get(place, fund) for place, fund in funds)
    elif isinstance(message, AllocationInstruction):
        changes["allocations"] = tuple(_allocated(part, before, changed) for part in message.allocations)
    if block is not None and isinstance(message, Stating) and message.block is not None:
        changes["block"] = block
    return message.model_copy(update=changes)


def _allocated(
    part: Allocation, before: Mapping[str, FundFigures], changed: Mapping[str, FundFigures]
) -> Allocation:
    """Return an allocation with its edited quantity, and with the edited price if it states one."""
    key = account_key(part.account)
    if part.price is None:
        own = changed.get(f"{key}/0")
        return part.model_copy(update={"quantity": own.quantity}) if own is not None else part
    for place, new in changed.items():
        old = before[place]
        if (account_key(old.account), old.quantity, old.price.value) == (
            key,
            part.quantity,
            part.price.value,
        ):
            return part.model_copy(update={"quantity": new.quantity, "price": new.price})
    return part


def _not_adding_up(fund: EditedFund) -> EditedFund:
    """Mark the quantities as invalid: only their sum can be wrong when each figure is valid."""
    figures = (replace(one, fault=FigureFault.SUM) if one.name == "quantity" else one for one in fund.figures)
    return replace(fund, figures=tuple(figures))
