"""Lay out a trade confirmation in one language: as a document, and as rows of a spreadsheet."""

from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import Price, plain, total
from canonical.chain_comparison import flatten_side
from canonical.conditions import BINDING
from canonical.guest_ids import is_guest_id
from canonical.journal.conflicts import Cause
from canonical.message import Role
from canonical.settlement.breakdown import break_down
from canonical.settlement.conditions import list_conditions
from canonical.trade import BondTerms, SettlementSide
from node.pipeline.preview.models import add_by_currency
from node.reporting.breaks.queue.conflict_items import describe_cause, list_open_conflicts, split_by_message
from node.reporting.inspection.confirmations import (
    FundConfirmation,
    TradeConfirmation,
    list_confirmed_funds,
    list_references,
)
from node.reporting.inspection.security_names import SecurityNames, bond_terms_of
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.shell.renderer import Translator, in_language
from node.web.page.shell.workbook import Cell
from node.web.page.trade.fund_figures import field_label

_MAIN_DETAILS: Final = ("agent", "account")  # each has a column


class ConfirmedParty(NamedTuple):
    """The broker or the client. codes: its LEI and BIC. references: its own for the trade."""

    name: str
    codes: str
    references: str


@dataclass(frozen=True, slots=True)
class ConfirmationLayout:
    """A confirmation with all that its document and its rows show. bond: None unless it is about one.

    conflicts: a sentence for each message that contradicts it.
    """

    say: Translator
    confirmation: TradeConfirmation
    broker: ConfirmedParty
    investor: ConfirmedParty
    security: str
    bond: BondTerms | None
    funds: tuple[FundConfirmation, ...]
    conflicts: tuple[str, ...]

    @property
    def issuer(self) -> ConfirmedParty:
        """The firm on the letterhead: the broker, unless it is a guest, which signs nothing."""
        return self.investor if is_guest_id(self.confirmation.record.broker) else self.broker

    @property
    def totals(self) -> dict[str, Decimal]:
        """The amounts that settle, by currency."""
        return add_by_currency((one.delivery.net.currency, one.delivery.net.amount) for one in self.funds)

    @property
    def quantity(self) -> Decimal:
        """The quantity of the confirmed funds, which excludes those that another broker settles."""
        return Decimal(plain(total(one.delivery.quantity for one in self.funds)))

    def list_figures(self, fund: FundConfirmation) -> Iterator[tuple[str, str]]:
        """Yield the label and text of each figure above a fund's settlement amount."""
        say, one = self.say, fund.delivery
        bond, currency = one.terms.bond or BondTerms(), one.trade_net.currency
        yield self._label("quantity"), f"{Decimal(plain(one.quantity)):,f}"
        for part in fund.agreed.parts[: 1 if one.price else None]:
            price, share = part.figures.price, "" if one.price else f"{part.figures.quantity:,f} @ "
            yield (
                self._label("price"),
                f"{share}{self._quote(price):,f} {'%' if self.bond else price.currency}",
            )
        for name, value in (("factor", bond.factor), ("days_accrued", bond.days_accrued)):
            if value is not None:
                yield self._label(name), plain(Decimal(value))
        for name, amount in (
            ("gross", _find_gross(fund)),
            ("accrued", one.accrued.amount if one.accrued else None),
            ("commission", one.commission.amount),
            ("consumption_tax", one.consumption_tax.amount or None),
            *((f"fee {fee.kind}", fee.charge.amount) for fee in one.fees),
            ("net", one.original_net.amount if one.original_net else None),
        ):
            if amount is not None:
                yield self._label(name), f"{say.amount(amount, currency)} {currency}"
        yield from self._list_notes(fund)

    def list_details(self, fund: FundConfirmation) -> Iterator[tuple[str, str, str]]:
        """Yield each settlement detail with the broker's and the client's value."""
        broker, investor = _list_sides(fund)
        for name in dict.fromkeys((*_MAIN_DETAILS, *broker, *investor)):
            yield self.say(f"ssi_{name}"), broker.get(name, ""), investor.get(name, "")

    def list_conditions(self, fund: FundConfirmation) -> list[tuple[str, str]]:
        """List the settlement conditions that bind both sides."""
        stated = list_conditions(fund.delivery.conditions)
        return [(self.say(f"ssi_condition_{name}"), code) for name, code in stated if name in BINDING]

    def describe_capacity(self, fund: FundConfirmation) -> str:
        """Name the broker's capacity. Messages keep none where it is agency, the default."""
        return ", ".join(self.say(f"confirmation_capacity_{one}") for one in fund.capacities or ("default",))

    def list_rows(self) -> Iterator[list[Cell]]:
        """Yield a row for each fund, in the order of the text `confirmation_columns`."""
        say, head = self.say, self.confirmation
        for fund in self.funds:
            one, terms = fund.delivery, fund.delivery.terms
            yield [
                *(
                    head.reference,
                    say(f"confirmation_is_{'replaced' if head.replaced_by else head.kind}"),
                    head.replaces,
                ),
                *(self.broker.name, self.broker.references, self.investor.name, self.investor.references),
                *(one.account.code, terms.trade_date, terms.settlement_date, say(f"side_{terms.side}")),
                *(
                    terms.instrument.isin or terms.instrument.japan_code,
                    self.security,
                    self.describe_capacity(fund),
                ),
                *(one.quantity, self._quote(one.price) if one.price else None, one.trade_net.currency),
                *(_find_gross(fund), one.accrued.amount if one.accrued else None, one.commission.amount),
                *(
                    one.consumption_tax.amount,
                    total(fee.charge.amount for fee in one.fees),
                    one.trade_net.amount,
                ),
                *(one.net.currency, one.net.amount, fund.place),
                *(side.get(name) for side in _list_sides(fund) for name in _MAIN_DETAILS),
                *(
                    fund.instruction,
                    one.uti,
                    "; ".join((*self.conflicts, *map(": ".join, self._list_rest(fund)))),
                ),
            ]

    def _list_rest(self, fund: FundConfirmation) -> Iterator[tuple[str, str]]:
        """Yield the document's values that have no column."""
        in_columns = ["quantity", "gross", "accrued", "commission", "consumption_tax", "net"]
        in_columns += ["price"] if fund.delivery.price and not self.bond else []
        labels = set(map(self._label, in_columns))
        yield from (one for one in self.list_figures(fund) if one[0] not in labels)
        for label, *values in list(self.list_details(fund))[len(_MAIN_DETAILS) :]:
            sides = zip(
                (self.say("confirmation_broker"), self.say("confirmation_investor")), values, strict=True
            )
            yield from ((f"{side} {label}", value) for side, value in sides if value)
        yield from self.list_conditions(fund)

    def _list_notes(self, fund: FundConfirmation) -> Iterator[tuple[str, str]]:
        say, one = self.say, fund.delivery
        for fee in (fee for part in fund.agreed.parts for fee in part.figures.disclosed or ()):
            label, charge = say("confirmation_included", name=self._label(f"fee {fee.kind}")), fee.charge
            yield label, f"({say.amount(charge.amount, charge.currency)} {charge.currency})"
        if rate := one.exchange_rate:
            yield (
                self._label("exchange_rate"),
                f"1 {rate.unit_currency} = {plain(rate.value)} {rate.quoted_currency}",
            )
        if one.settlement_currency not in (None, one.net.currency):
            yield (
                self._label("settlement_currency"),
                say("confirmation_unconverted", currency=one.settlement_currency),
            )

    def _label(self, field: str) -> str:
        return in_language(field_label(field, is_bond=self.bond is not None), self.say.language)

    def _quote(self, price: Price) -> Decimal:
        """Return a price as the market quotes it: a bond's in percent."""
        return Decimal(plain(price.value.scaleb(2) if self.bond else price.value))


def lay_out(
    view: StoreReader, lei: str, confirmation: TradeConfirmation, say: Translator
) -> ConfirmationLayout:
    """Load all that one of its two parties sees of a confirmation."""
    terms = confirmation.record.parts[0].terms
    isin = terms.instrument.isin
    return ConfirmationLayout(
        say,
        confirmation,
        _describe_party(view, confirmation, Role.BROKER),
        _describe_party(view, confirmation, Role.INVESTOR),
        SecurityNames(view.network_state).name(isin or terms.instrument.japan_code or "", say.language),
        None if terms.per_piece else bond_terms_of(view.network_state, isin, terms.bond),
        tuple(list_confirmed_funds(view, lei, confirmation)),
        tuple(_describe_conflicts(view, lei, confirmation, say)) if confirmation.until is None else (),
    )


def _describe_conflicts(
    view: StoreReader, lei: str, confirmation: TradeConfirmation, say: Translator
) -> Iterator[str]:
    result = confirmation.result
    opened = list_open_conflicts(view, lei, result.trade, with_pending=True)
    for first, *_ in split_by_message(one for found in opened for one in found.conflicts):
        if first.cause is not Cause.REFUSED:  # after a refusal the agreed terms stand
            name = view.name_of(result.broker if first.firm is Role.BROKER else result.investor)
            cause = in_language(describe_cause(first, name, is_own=False), say.language)
            yield say("confirmation_conflict", cause=cause)


def _describe_party(view: StoreReader, confirmation: TradeConfirmation, role: Role) -> ConfirmedParty:
    lei = confirmation.record.broker if role is Role.BROKER else confirmation.record.investor
    firm = view.network_state.guests.get(lei) or view.network_state.now.by_lei.get(lei)
    codes = {"LEI": firm.lei, "BIC": firm.bic} if firm else {"LEI": lei}
    return ConfirmedParty(
        view.name_of(lei),
        " · ".join(f"{name} {code}" for name, code in codes.items() if code),
        ", ".join(list_references(view, confirmation, role)),
    )


def _find_gross(fund: FundConfirmation) -> Decimal | None:
    """Return the agreed gross amount, or else the one that a custodian's instruction derives."""
    if fund.delivery.gross is not None:
        return fund.delivery.gross.amount
    parts = break_down(fund.delivery)
    return parts.gross if parts is not None else None


def _list_sides(fund: FundConfirmation) -> tuple[dict[str, str], dict[str, str]]:
    """Return the broker's and the client's details, by name."""
    one = fund.delivery
    own, other = (flatten_side(side or SettlementSide()) for side in (one.own, one.other))
    if fund.instruction:
        own["account"] = one.own_account
    if one.has_two_places:
        own["depository"], other["depository"] = one.own_place or "", one.place or ""
    return (own, other) if one.role is Role.BROKER else (other, own)
