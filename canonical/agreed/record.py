"""The record of an agreed trade: the only source of agreed figures for instructions, copies and reports."""

from collections.abc import Iterable, Iterator
from decimal import Decimal

from canonical.amounts import Charge, Fee, Fees, Money, Price, total
from canonical.base import Canonical, Term
from canonical.conditions import Conditions
from canonical.identifiers import FundAccount, Lei, Reference
from canonical.message import Role
from canonical.source import Source
from canonical.trade import Allocation, BlockFigures, FundFigures, SettlementAmount, Terms


class Basis(Term):
    """The origin of a part's figures."""

    EQUAL = "equal"  # both sides stated them or consented to them, and no compared figure differs
    BROKER = "broker"  # the sides differ within tolerance, and the broker's line applies
    INVESTOR = "investor"  # likewise, and the investor's line applies
    CALCULATION = "calculation"  # the shared calculation by the signed rules
    AFFIRMED = "affirmed"  # the broker's line, affirmed by the investor or, automatically, by the rules


class LabelledCharges(Canonical):
    """A part's taxes and fees under the kinds that one firm gives them. Their total is the agreed one."""

    role: Role
    """The side whose custodian gets these charges."""
    consumption_tax: Charge
    fees: Fees


class AgreedPart(Canonical):
    """One fund's allocation at one price, with all its figures from one source."""

    id: str
    """The account and the part's number, such as `proprietary:A/1`."""
    figures: FundFigures
    """The agreed figures, without reference and settlement details."""
    basis: Basis
    """Why these figures apply."""
    terms: Terms
    """The terms that came with these figures. They can differ from the block's."""
    origin: Source | None = None
    """The message with these figures. Absent if the rules calculated them without a request."""
    sources: tuple[Source, ...] = ()
    """Both sides' messages about the part when it was agreed, affirmations and consents included."""
    broker_reference: Reference | None = None
    """The broker's own reference for the part."""
    investor_reference: Reference | None = None
    """The asset manager's own reference for the part."""
    conditions: Conditions | None = None
    """The settlement conditions that bind both sides. From matching/6 on."""
    labelled: tuple[LabelledCharges, ...] | None = None
    """The charges of each side whose instruction has other kinds of charge than `figures`. From matching/8
    on."""

    def label_for(self, role: Role) -> "AgreedPart":
        """Return the part with the kinds of charge that one firm's custodian gets."""
        own = next((one for one in self.labelled or () if one.role is role), None)
        if own is None:
            return self
        figures = self.figures.model_copy(update={"consumption_tax": own.consumption_tax, "fees": own.fees})
        return self.model_copy(update={"figures": figures})


class AgreedFund(Canonical):
    """One fund's parts, which settle together."""

    account: FundAccount
    """The fund."""
    parts: tuple[AgreedPart, ...]
    """One part for each price."""
    settlement_currency: str | None = None
    """Set if a side states another settlement currency than the trade's."""

    @property
    def terms(self) -> Terms:
        """The terms of the first part."""
        return self.parts[0].terms

    @property
    def quantity(self) -> Decimal:
        """The quantity of all parts."""
        return total(part.figures.quantity for part in self.parts)

    @property
    def price(self) -> Price | None:
        """The price; None if the parts have several."""
        prices = {part.figures.price for part in self.parts}
        return prices.pop() if len(prices) == 1 else None

    @property
    def gross(self) -> Charge | None:
        """The gross amount; None unless each part has one."""
        amounts = [part.figures.gross for part in self.parts if part.figures.gross is not None]
        return self._add_charges(amounts) if len(amounts) == len(self.parts) else None

    @property
    def commission(self) -> Charge:
        """The commission of all parts."""
        return self._add_charges(part.figures.commission for part in self.parts)

    @property
    def consumption_tax(self) -> Charge:
        """The consumption tax of all parts."""
        return self._add_charges(part.figures.consumption_tax for part in self.parts)

    @property
    def fees(self) -> Fees:
        """The fees of all parts, one for each kind."""
        fees = [fee for part in self.parts for fee in part.figures.fees]
        return tuple(
            Fee(kind=kind, charge=self._add_signed(fee.charge for fee in fees if fee.kind is kind))
            for kind in dict.fromkeys(fee.kind for fee in fees)
        )

    @property
    def accrued(self) -> Money | None:
        """The accrued interest, which can be negative; None if no part has any."""
        amounts = [part.figures.accrued.amount for part in self.parts if part.figures.accrued is not None]
        if not amounts:
            return None
        amount = total(amounts)
        return (Money if amount < 0 else Charge)(amount=amount, currency=self._currency)

    @property
    def net(self) -> Money:
        """The net amount in the trade's currency."""
        return Money(amount=total(part.figures.net.amount for part in self.parts), currency=self._currency)

    @property
    def settlement_amount(self) -> SettlementAmount | None:
        """The stated amount in the settlement currency; None unless each part has one in it.

        It has a rate only if all parts have the same. An amount is never calculated from a rate.
        """
        stated = (part.figures.settlement_amount for part in self.parts)
        amounts = [one for one in stated if one is not None and one.net.currency == self.settlement_currency]
        if len(amounts) < len(self.parts):
            return None
        net = Money(amount=total(one.net.amount for one in amounts), currency=amounts[0].net.currency)
        rates = {one.rate for one in amounts}
        return SettlementAmount(net=net, rate=rates.pop() if len(rates) == 1 else None)

    @property
    def paid(self) -> Money:
        """The net amount in the currency in which it is paid."""
        converted = self.settlement_amount
        return converted.net if converted is not None else self.net

    def list_labelled(self) -> Iterator[LabelledCharges]:
        """Yield the totals of all parts for each firm that has kinds of its own."""
        for role in dict.fromkeys(one.role for part in self.parts for one in part.labelled or ()):
            own = self.model_copy(update={"parts": tuple(part.label_for(role) for part in self.parts)})
            yield LabelledCharges(role=role, consumption_tax=own.consumption_tax, fees=own.fees)

    @property
    def _currency(self) -> str:
        return self.parts[0].figures.net.currency

    def _add_signed(self, amounts: Iterable[Money]) -> Money:
        return Money(amount=total(one.amount for one in amounts), currency=self._currency)

    def _add_charges(self, charges: Iterable[Money]) -> Charge:
        return Charge(amount=total(one.amount for one in charges), currency=self._currency)


class AgreedTrade(Canonical):
    """One revision of an agreed trade. Only a change that both sides agree on starts another."""

    trade: str
    """The trade's id."""
    position: int
    """The number of the ledger entry that agreed this revision. A later revision has a higher one."""
    broker: Lei
    """The broker's LEI."""
    investor: Lei
    """The asset manager's LEI."""
    terms: Terms
    """The block's terms, as the broker states them."""
    block: BlockFigures
    """The block's figures, as the broker states them or as they apply within tolerance."""
    funds: tuple[AgreedFund, ...]
    """The funds that the two sides settle."""
    is_reconstructed: bool = False
    """True if a release before 0.5.0 matched the revision, and stored no record. False in a result."""
    stepped_out: tuple[Allocation, ...] | None = None
    """The allocations that another broker settles. They count towards the block."""
    rules_position: int | None = None
    """Set if an amended trade keeps the rules signed before this earlier ledger position."""
    order_sources: tuple[Source, ...] | None = None
    """Set if the trade is one of several blocks of an order. It lists the order's execution report, and then
    the messages with the other blocks' funds."""

    @property
    def rules_as_of(self) -> int:
        """The ledger position whose signed rules apply to this revision."""
        return self.position if self.rules_position is None else self.rules_position

    @property
    def parts(self) -> tuple[AgreedPart, ...]:
        """The parts of all funds, in the order of the result's funds."""
        return tuple(part for fund in self.funds for part in fund.parts)

    def find_fund(self, account: FundAccount) -> AgreedFund | None:
        """Return the fund with an account's scheme and code."""
        wanted = (account.scheme, account.code)
        return next((one for one in self.funds if (one.account.scheme, one.account.code) == wanted), None)
