"""Derives the figures to settle for each fund of an agreed trade.

    agreed_funds(result, submissions, earlier) -> each fund's figures and both sides' settlement details

The broker's figures apply; without them the investor's, else the shared calculation's. If the sides match
within tolerance, the result says which figure applies.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from typing import Any, TypedDict, TypeVar

from canonical.amounts import Charge, Fee, Fees, Money, Price, difference, plain, total
from canonical.contracts.matching.v1.lines import account_key
from canonical.identifiers import FundAccount, LinkKind
from canonical.message import AllocationInstruction, Confirmation, InvestorCalculation, Message, Role
from canonical.result import Difference, FundState, Result, Source
from canonical.settlement.instruction import CounterpartyClaim
from canonical.submission import Submission
from canonical.trade import (
    Accrued,
    Allocation,
    BondTerms,
    FundFigures,
    Settlement,
    SettlementAmount,
    SettlementSide,
    Terms,
    TransactionType,
)

_WITH_FUNDS = (Confirmation, InvestorCalculation, AllocationInstruction)


@dataclass(frozen=True, slots=True)
class AgreedFund:
    """One fund's agreed allocation. price: None if it has several. common: a reference both sides know.

    sides: each side's settlement details, from its own messages. place: the broker's, else the investor's.
    statements: the details that each side states, also about the other. last_known: each side's details as
    last stated by the other, even in a message corrected since. settlement_currency: where a side states
    another than the trade's. settlement_amount: None unless all of the fund's parts have one in it.
    terms: the trade's, completed from the fund's messages.
    """

    account: FundAccount
    quantity: Decimal
    price: Price | None
    gross: Charge | None
    commission: Charge
    consumption_tax: Charge
    fees: Fees
    accrued: Accrued | None
    net: Money
    place: str | None
    sides: dict[Role, SettlementSide]
    common: str | None
    statements: dict[Role, Settlement] = field(default_factory=dict)
    last_known: dict[Role, SettlementSide | None] = field(default_factory=dict)
    settlement_currency: str | None = None
    settlement_amount: SettlementAmount | None = None
    terms: Terms | None = None

    @property
    def paid(self) -> Money:
        """The net amount in the currency in which it is paid."""
        return self.settlement_amount.net if self.settlement_amount is not None else self.net

    def details_for(self, role: Role) -> "InstructedDetails":
        """Return the settlement details for one side's instruction, before its SSIs complete them."""
        other = next(one for one in Role if one is not role)
        ours, theirs = (self.statements.get(one, Settlement()) for one in (role, other))
        return InstructedDetails(
            place=ours.place,
            own=self.sides.get(role),
            other=self.sides.get(other) or self.last_known.get(other),
            claim=CounterpartyClaim(place=theirs.place, side=getattr(theirs, role.value)),
        )


class InstructedDetails(TypedDict):
    """The fields of a SettlementInstruction that say where it settles."""

    place: str | None
    own: SettlementSide | None
    other: SettlementSide | None
    claim: CounterpartyClaim


def agreed_funds(
    result: Result, submissions: Iterable[Submission], earlier: Iterable[Submission] = ()
) -> tuple[AgreedFund, ...]:
    """Return the figures of each fund of an agreed trade. submissions: those the result is based on.

    earlier: the trade's earlier submissions, in order: an affirmation does not repeat settlement details.
    """
    said = [(one.source, message) for one in submissions for message in one.messages]
    before = [message for one in earlier for message in one.messages]
    funds: dict[str, list[FundState]] = {}
    for fund in result.funds:
        if fund.status.is_matched:  # the result that agrees a trade also lists a fund just withdrawn
            funds.setdefault(account_key(fund.account), []).append(fund)
    return tuple(_agreed(result, states, said, before) for states in funds.values())


_Said = Sequence[tuple[str, Message]]


@dataclass(frozen=True, slots=True)
class _Tolerated:
    """A fund's differences within tolerance, each of one part. author: the side whose parts are added up."""

    author: Role
    parts: int
    differences: Sequence[Difference]

    def apply(self, name: str, stated: Decimal | None) -> Decimal | None:
        """Return a figure's sum over all parts with the values that hold; None if it is unchanged."""
        found = [one for one in self.differences if one.field == name]
        if found and self.parts == 1:
            return _amount(found[0].holds)
        if not found or stated is None:
            return None
        changes = (difference(_amount(one.holds), _amount(getattr(one, self.author.value))) for one in found)
        return total((stated, *changes))


def _agreed(
    result: Result, states: Sequence[FundState], said: _Said, before: Sequence[Message]
) -> AgreedFund:
    """Combine the confirmed parts of one fund."""
    account = states[0].account
    sources = tuple(source for state in states for source in state.sources)
    resting = [message for raw, message in said if _is_meant(raw, message, sources)]
    author, parts = _figures(result, account, resting)
    tolerated = _Tolerated(
        author, len(parts), [one for state in states for one in state.differences if one.within and one.holds]
    )
    figures = _held(_summed(parts), tolerated)
    stated = (*parts, *(part for message in resting for part in _parts(message, account)))
    currencies = tuple(dict.fromkeys(filter(None, map(other_currency, stated))))
    currency = _first(one for one in currencies if one != figures["net"].currency)
    statements = {role: _statement(before, resting, role, account, currency) for role in Role}
    return AgreedFund(
        account=account,
        terms=_terms(result.terms, resting),
        settlement_currency=currency,
        settlement_amount=_converted(parts, tolerated) if len(currencies) == 1 else None,
        place=_first(one.place for one in statements.values()),
        sides={role: own for role in Role if (own := getattr(statements[role], role.value)) is not None},
        statements=statements,
        last_known={
            side: _first(
                getattr(one, side.value) for one in _details([*before, *resting], author, account, currency)
            )
            for author, side in ((Role.BROKER, Role.INVESTOR), (Role.INVESTOR, Role.BROKER))
        },
        common=_first(
            link.value
            for message in (*resting, *reversed(before))
            for link in message.links
            if link.kind is LinkKind.COMMON
        ),
        **figures,
    )


def _is_meant(raw: str, message: Message, sources: Iterable[Source]) -> bool:
    return any((raw, message.kind, message.reference) == (s.raw, s.kind, s.reference) for s in sources)


def _terms(agreed: Terms, resting: Sequence[Message]) -> Terms:
    """Add to a trade's terms what one side alone states of a bond, or of another type of transaction."""
    stated = [one.terms for kind in _WITH_FUNDS for one in resting if isinstance(one, kind)]
    kinds = (one.transaction_type for one in stated if one.transaction_type is not TransactionType.TRADE)
    bonds = [one.bond for one in (*stated, agreed) if one.bond is not None]
    bond = BondTerms(
        factor=_first(one.factor for one in bonds), days_accrued=_first(one.days_accrued for one in bonds)
    )
    return replace(
        agreed, transaction_type=_first(kinds) or agreed.transaction_type, bond=bond if bonds else None
    )


def _figures(
    result: Result, account: FundAccount, resting: Sequence[Message]
) -> tuple[Role, tuple[FundFigures, ...]]:
    """Return a side and its parts of a fund. Without either's, the calculation stands for the broker."""
    key = account_key(account)

    def of(funds: Iterable[FundFigures]) -> tuple[FundFigures, ...]:
        return tuple(fund for fund in funds if account_key(fund.account) == key)

    for role, kind in ((Role.BROKER, Confirmation), (Role.INVESTOR, InvestorCalculation)):
        found = of(fund for message in resting if isinstance(message, kind) for fund in message.funds)
        if found:
            return role, found
    found = of(result.calculation.funds) if result.calculation is not None else ()
    assert found, "whoever agrees on a fund agrees on figures"
    return Role.BROKER, found


def _summed(parts: Sequence[FundFigures]) -> dict[str, Any]:
    """The figures of all parts of a fund together."""
    first, prices = parts[0], {part.price for part in parts}
    currency = first.net.currency

    def added(charges: Iterable[Money | None]) -> Money | None:
        amounts = [charge.amount for charge in charges if charge is not None]
        return _charge(total(amounts), currency) if len(amounts) == len(parts) else None

    kinds = dict.fromkeys(fee.kind for part in parts for fee in part.fees)
    by_kind = {
        kind: total(fee.charge.amount for part in parts for fee in part.fees if fee.kind is kind)
        for kind in kinds
    }
    return {
        "quantity": total(part.quantity for part in parts),
        "price": first.price if len(prices) == 1 else None,
        "gross": added(part.gross for part in parts),
        "commission": added(part.commission for part in parts),
        "consumption_tax": added(part.consumption_tax for part in parts),
        "fees": tuple(
            Fee(kind=kind, charge=Charge(amount=amount, currency=currency))
            for kind, amount in by_kind.items()
        ),
        "accrued": added(part.accrued for part in parts),
        "net": Money(amount=total(part.net.amount for part in parts), currency=currency),
    }


def _converted(parts: Sequence[FundFigures], tolerated: _Tolerated) -> SettlementAmount | None:
    """Return the stated settlement amount of all parts. It is never calculated from a rate.

    The rate is kept only if it is that of every part, and of the amount that applies.
    """
    amounts = [part.settlement_amount for part in parts if part.settlement_amount is not None]
    if len(amounts) < len(parts):
        return None
    stated, currency = total(one.net.amount for one in amounts), amounts[0].net.currency
    held = tolerated.apply(_CONVERTED, stated)
    has_rate = held in (None, stated) and len({one.rate for one in amounts}) == 1
    return SettlementAmount(
        net=Money(amount=stated if held is None else held, currency=currency),
        rate=amounts[0].rate if has_rate else None,
    )


_AMOUNTS = ("gross", "commission", "consumption_tax", "accrued")
_CONVERTED = "settlement_amount"


def _held(figures: dict[str, Any], tolerated: _Tolerated) -> dict[str, Any]:
    """Replace the figures that differ within tolerance by those that apply. Fees have no tolerance."""
    currency, found = figures["net"].currency, dict(figures)
    if (quantity := tolerated.apply("quantity", figures["quantity"])) is not None:
        found["quantity"] = quantity
    prices = [_amount(one.holds) for one in tolerated.differences if one.field == "price"]
    if prices and (price := figures["price"]) is not None:
        is_common = len(prices) == tolerated.parts and len(set(prices)) == 1
        found["price"] = Price(value=prices[0], currency=price.currency) if is_common else None
    for name in (*_AMOUNTS, "net"):
        stated = figures[name]
        if (amount := tolerated.apply(name, stated.amount if stated is not None else None)) is not None:
            found[name] = (
                Money(amount=amount, currency=currency) if name == "net" else _charge(amount, currency)
            )
    return found


def _charge(amount: Decimal, currency: str) -> Money:
    """Build a Charge; only accrued interest can be negative, and is then plain Money."""
    return (Money if amount < 0 else Charge)(amount=amount, currency=currency)


def _amount(text: str) -> Decimal:
    """Parse an amount from a result, which may be followed by its currency."""
    return Decimal(plain(Decimal(text.partition(" ")[0])))


def _parts(message: Message, account: FundAccount) -> Iterator[Allocation | FundFigures]:
    """Yield a message's allocations to one fund."""
    if isinstance(message, _WITH_FUNDS):
        key = account_key(account)
        parts = message.allocations if isinstance(message, AllocationInstruction) else message.funds
        yield from (part for part in parts if account_key(part.account) == key)


def other_currency(part: Allocation | FundFigures) -> str | None:
    """Return the currency in which a part settles, if that is not the trade's."""
    if isinstance(part, Allocation):
        return part.settlement_currency
    return part.settlement_amount.net.currency if part.settlement_amount is not None else None


def _details(
    messages: Sequence[Message], role: Role, account: FundAccount, currency: str | None
) -> Iterator[Settlement]:
    """Yield what one side states about how a fund settles, the latest first.

    currency: the agreed settlement currency. Cash accounts that were stated for another one are left out.
    """
    for message in reversed(messages):
        for part in _parts(message, account) if message.author is role else ():
            if part.settlement is not None:
                yield part.settlement if other_currency(part) == currency else without_cash(part.settlement)


def without_cash(details: Settlement) -> Settlement:
    """Return settlement details without the cash accounts, which hold for one currency only."""
    broker, investor = (
        side and replace(side, cash_agent=None, cash_account=None)
        for side in (details.broker, details.investor)
    )
    return replace(details, broker=broker, investor=investor)


def _statement(
    before: Sequence[Message],
    resting: Sequence[Message],
    role: Role,
    account: FundAccount,
    currency: str | None,
) -> Settlement:
    """Merge what one side states about how a fund settles.

    A correction that leaves out the firm's own details keeps them. One that leaves out the counterparty's
    no longer disputes them.
    """
    messages = [*before, *resting]
    replaced = {(one.kind, one.replaces) for one in messages if one.replaces not in (None, one.reference)}
    current = [*(one for one in before if (one.kind, one.reference) not in replaced), *resting]
    every = tuple(_details(messages, role, account, currency))
    return Settlement(
        place=_first(one.place for one in every),
        **{
            side.value: _first(
                getattr(one, side.value)
                for one in (every if side is role else _details(current, role, account, currency))
            )
            for side in Role
        },
    )


_Found = TypeVar("_Found")


def _first(values: Iterable[_Found | None]) -> _Found | None:
    return next((value for value in values if value is not None), None)
