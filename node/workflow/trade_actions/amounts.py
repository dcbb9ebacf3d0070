"""Apply the release check's arithmetic to the amounts that a user corrects or accepts. Pure."""

from collections.abc import Collection, Iterator, Sequence
from decimal import Decimal
from itertools import chain
from typing import NamedTuple

from canonical.amounts import Charge, Money, Price, difference
from canonical.calculation.arithmetic import EXACT, average_price, gross_of, rounded
from canonical.currencies import MINOR_UNITS
from canonical.fund_amounts import FUND_AMOUNTS, add_up_net
from canonical.release.arithmetic import AmountError, find_amount_error
from canonical.rules import Rules
from canonical.rules.rounding import Mode
from canonical.trade import FundFigures, Terms
from node.workflow.trade_actions.offers import PartyTradeState, TradeAction
from node.workflow.trade_actions.restatement import Calculated, figures_by_account

_BOND_AVERAGE_DECIMALS = 8


class WrongAmount(NamedTuple):
    """A counterparty's amount that does not follow from its other figures. account: the fund's code."""

    account: str
    error: AmountError


def list_wrong_amounts(standing: PartyTradeState, offer: TradeAction) -> Iterator[WrongAmount]:
    """Yield the counterparty's amounts that an action would agree to, although they do not add up."""
    restated = chain.from_iterable(figures_by_account(chain.from_iterable(offer.groups)).values())
    taken = {(fund.account.code, fund.net.amount) for fund in offer.funds or restated}
    for message in standing.asked or standing.their_messages:
        if isinstance(message, Calculated):
            for fund in (one for one in message.funds if (one.account.code, one.net.amount) in taken):
                if error := find_amount_error(fund, message.terms, standing.rules.average_price.decimals):
                    yield WrongAmount(fund.account.code, error)


def recalculate(
    before: FundFigures, edited: FundFigures, typed: Collection[str], terms: Terms, rules: Rules
) -> FundFigures:
    """Return an edited fund with the gross and net amounts that follow. typed: the names of changed figures.

    Raises ValidationError if an amount is too large.
    """
    if "net" in typed:
        return edited
    currency = edited.net.currency
    gross = (
        edited.gross.amount
        if edited.gross
        else difference(before.net.amount, _net(before, terms, Decimal(0)))
    )
    error = find_amount_error(before, terms, rules.average_price.decimals)
    # Otherwise the gross amount stays: it may come from executions, of which the price is a rounded average.
    is_stale = "quantity" in typed or "price" in typed or (error and error.field != "settlement_amount")
    if is_stale and "gross" not in typed and edited.price.currency == currency:
        units = EXACT.multiply(edited.quantity, (terms.bond and terms.bond.factor) or 1)
        gross = gross_of(units, edited.price.value, MINOR_UNITS[currency], rules.gross)
    return edited.model_copy(
        update={
            "gross": edited.gross and Charge(amount=gross, currency=currency),
            "net": Money(amount=_net(edited, terms, gross), currency=currency),
        }
    )


def scale_interest(before: FundFigures, edited: FundFigures) -> FundFigures:
    """Return an edited fund with accrued interest in proportion to its face amount, unless that was typed."""
    interest = before.accrued
    if interest is None or edited.accrued != interest or edited.quantity == before.quantity:
        return edited
    exact = EXACT.divide(EXACT.multiply(interest.amount, edited.quantity), before.quantity)
    amount = rounded(exact, MINOR_UNITS[interest.currency], Mode.HALF_UP)
    return edited.model_copy(update={"accrued": type(interest)(amount=amount, currency=interest.currency)})


def derive_block_price(
    standing: PartyTradeState, price: Price, before: Sequence[FundFigures], after: Sequence[FundFigures]
) -> Price:
    """Return the block's price once its funds are edited. In an amendment it is their average."""
    old, new = ([(one.quantity, one.price.value) for one in funds] for funds in (before, after))
    old_prices, new_prices = ({value for _, value in parts} for parts in (old, new))
    is_amended = standing.agreed is not None and old != new
    if len(new_prices) == 1:
        follows = old_prices == {price.value} or (is_amended and old_prices != new_prices)
        return after[0].price if follows else price
    if not is_amended:
        return price
    rounding = standing.rules.average_price
    if standing.is_bond:  # its price is stored per unit, and quoted in percent
        rounding = rounding.model_copy(update={"decimals": _BOND_AVERAGE_DECIMALS})
    return Price(value=average_price(new, rounding), currency=price.currency)


def _net(fund: FundFigures, terms: Terms, gross: Decimal) -> Decimal:
    amounts = {name: one.read(fund) or Decimal(0) for name, one in FUND_AMOUNTS.items()}
    return add_up_net(terms.side, amounts | {"gross": gross})
