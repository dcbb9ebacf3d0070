"""Review one action for many trades: what it does to each, why it leaves some out, and the totals."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from decimal import Decimal
from enum import StrEnum
from typing import Final, NamedTuple

from canonical.amounts import total
from canonical.journal.conflicts import OBJECTIONS
from canonical.result import TradeStatus
from canonical.trade import Side
from node.consortium.setup.page_settings import Act
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.trade_view.own_terms import role_in, summarize_for
from node.pipeline.trade_view.trade_ids import find_parties
from node.pipeline.trade_view.trade_summary import TradeSummary, read_trade
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import find_trade_ids
from node.workflow.trade_actions.approval import list_proposals
from node.workflow.trade_actions.available_actions import (
    AvailableActions,
    find_available_actions,
    would_reopen,
)
from node.workflow.trade_actions.offers import ACCEPTING, PartyTradeState, TradeAction, list_touched
from node.workflow.trade_actions.preview import TradeAmount, list_changes
from node.workflow.trade_actions.restatement import figures_by_account
from node.workflow.trade_actions.tariff_correction import compare_own_amounts

TRADES_MAX: Final = 500


class BulkAction(StrEnum):
    """An action for many trades. accept also affirms and confirms; consent also agrees to a cancellation."""

    ACCEPT = "accept"
    PAIR = "pair"
    REINSTRUCT = "reinstruct"
    FURTHER_TRADE = "further_trade"  # releases the possible duplicates that the firm's blotter has too
    WITHDRAW = "withdraw"
    DISPUTE = "dispute"
    CONSENT = "consent"
    REFUSE = "refuse"
    RECALCULATE = "recalculate"  # also consents to that, and corrects an open trade to the tariff
    NOT_INSTRUCTED = "not_instructed"  # the two answers about late releases
    INSTRUCTED_BY_HAND = "instructed_by_hand"
    CONFIRM_FIGURES = "confirm_figures"  # only against objections, which have no figures to compare


_ACTS: Final[Mapping[BulkAction, tuple[Act, ...]]] = {  # the first that is available is taken
    BulkAction.ACCEPT: (*ACCEPTING, Act.PAIR),
    BulkAction.PAIR: (Act.PAIR,),
    BulkAction.REINSTRUCT: (Act.REINSTRUCT,),
    BulkAction.FURTHER_TRADE: (Act.FURTHER_TRADE,),
    BulkAction.WITHDRAW: (Act.WITHDRAW,),
    BulkAction.DISPUTE: (Act.DISPUTE,),
    BulkAction.CONSENT: (Act.CONSENT, Act.CANCEL),
    BulkAction.REFUSE: (Act.REFUSE,),
    BulkAction.RECALCULATE: (Act.RECALCULATE, Act.CONSENT, Act.CORRECT),
    BulkAction.NOT_INSTRUCTED: (Act.NOT_INSTRUCTED,),
    BulkAction.INSTRUCTED_BY_HAND: (Act.INSTRUCTED_BY_HAND,),
    BulkAction.CONFIRM_FIGURES: (Act.CONFIRM_FIGURES,),
}
LATE_ANSWERS: Final = (BulkAction.NOT_INSTRUCTED, BulkAction.INSTRUCTED_BY_HAND)


class Exclusion(StrEnum):
    """The reason why a bulk action leaves a trade out. Each has a text "excluded_VALUE" in the catalogue."""

    NOT_FOUND = "not_found"
    BOTH_SIDES = "both_sides"
    CANCELLED = "cancelled"
    NOT_FINAL = "not_final"
    UNDER_WAY = "under_way"
    PROPOSED = "proposed"
    SAME_TRADE = "same_trade"
    AGREED = "agreed"
    CHANGE_PENDING = "change_pending"
    NOT_ASKED = "not_asked"
    WITHHELD = "withheld"
    NO_FIGURES = "no_figures"
    STILL_DIFFERS = "still_differs"
    WRONG_AMOUNT = "wrong_amount"
    NO_PARTNER = "no_partner"
    SEVERAL_PARTNERS = "several_partners"
    NOT_SENT = "not_sent"
    ALREADY_SENT = "already_sent"
    ALREADY_DISPUTED = "already_disputed"
    NOT_POSSIBLE = "not_possible"
    UNCHANGED = "unchanged"
    SETTLED = "settled"
    NEEDS_AMENDMENT = "needs_amendment"
    NOT_PROVED = "not_proved"
    NOT_LATE = "not_late"
    NO_OBJECTION = "no_objection"
    NO_PROPOSAL = "no_proposal"
    OWN_PROPOSAL = "own_proposal"
    SEVERAL_PROPOSALS = "several_proposals"


class IncludedTrade(NamedTuple):
    """A trade that a bulk action applies to, with the action for it."""

    trade: TradeSummary
    standing: PartyTradeState
    offer: TradeAction


class ExcludedTrade(NamedTuple):
    """A trade that a bulk action leaves out. name: as it was asked for. trade: None if it is not found."""

    name: str
    trade: TradeSummary | None
    why: Exclusion


class CurrencyTotal(NamedTuple):
    """The number of trades in one currency, and the amounts bought and sold."""

    currency: str
    trades: int
    bought: Decimal
    sold: Decimal


def review_trades(
    view: StoreReader, rights: AccessRights, action: BulkAction, names: Iterable[str]
) -> Iterator[IncludedTrade | ExcludedTrade]:
    """Yield the result for each distinct name, which is a trade's id or one of its references."""
    taken = set[tuple[str | None, ...]]()
    for name in dict.fromkeys(names):
        trade = find_own_trade(view, rights, name)
        found = _review(view, rights, action, trade) if trade is not None else Exclusion.NOT_FOUND
        if isinstance(found, Exclusion):
            yield ExcludedTrade(name, trade, found)
        elif taken.isdisjoint(keys := {(found.trade.id,), *list_touched(found.offer)}):
            taken |= keys
            yield found
        else:
            yield ExcludedTrade(name, trade, Exclusion.SAME_TRADE)


def find_own_trade(view: StoreReader, rights: AccessRights, name: str) -> TradeSummary | None:
    """Return the latest trade with this id or reference to which the user's firm is a party."""
    for trade in find_trade_ids(view, name, rights.institution) if rights.copy_scope is None else ():
        is_own = rights.institution in (find_parties(view.connection, trade) or ())
        if is_own and (stored := read_trade(view.connection, trade)) is not None:
            return summarize_for(view.connection, stored, role_in(stored.summary, rights.institution))
    return None


def _review(
    view: StoreReader, rights: AccessRights, action: BulkAction, trade: TradeSummary
) -> IncludedTrade | Exclusion:
    acts, is_by_books = _ACTS[action], action is BulkAction.FURTHER_TRADE
    now = find_available_actions(
        view,
        rights,
        trade.id,
        lambda one: (
            one.act in acts
            and one.is_by_books is is_by_books
            and not one.successor
            and all(each.cause in OBJECTIONS for each in one.conflicts)
        ),
    )
    if now.standing is None:
        is_over = trade.status in (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)
        return Exclusion.CANCELLED if is_over else Exclusion.NOT_FINAL
    if now.is_under_way:
        return Exclusion.UNDER_WAY
    if any(one.offer.act in acts for one in list_proposals(view, rights.institution, trade=trade.id)):
        return Exclusion.PROPOSED
    offer = min(now.offers, key=lambda one: acts.index(one.act), default=None)
    if offer is None or (action is BulkAction.RECALCULATE and not _recalculates(now.standing, offer)):
        return _explain(action, now.standing, now)
    if offer.partner is not None and not offer.partner.apart:
        return Exclusion.SEVERAL_PARTNERS
    if would_reopen(view, rights.institution, offer):
        return Exclusion.STILL_DIFFERS
    return IncludedTrade(trade, now.standing, offer)


def _recalculates(standing: PartyTradeState, offer: TradeAction) -> bool:
    """Return whether an action asks for the recalculation, or consents to that and to nothing else."""
    if offer.act is Act.RECALCULATE or offer.is_by_tariff:
        return True
    if (due := standing.requested_revision) is None or due.is_settled:
        return False
    expected = list_changes(standing, replace(offer, revised=due.recalculation.new))
    return all(one in expected or one.field == "gross" for one in list_changes(standing, offer))


def _explain(action: BulkAction, standing: PartyTradeState, now: AvailableActions) -> Exclusion:
    """Return the first reason why an action is not available."""
    if action in LATE_ANSWERS:
        return Exclusion.NOT_LATE
    if action is BulkAction.CONFIRM_FIGURES:
        return Exclusion.NO_OBJECTION
    if now.wrong_amounts:
        return Exclusion.WRONG_AMOUNT
    if action in (BulkAction.CONSENT, BulkAction.REFUSE):
        return Exclusion.SETTLED if standing.requested_revision else Exclusion.NOT_ASKED
    due, recalculates = standing.revision, action is BulkAction.RECALCULATE
    accepts, disputes = action is BulkAction.ACCEPT, action is BulkAction.DISPUTE
    has_figures = bool(figures_by_account(standing.their_messages, standing.matched))
    reasons = {
        Exclusion.NOT_PROVED: action is BulkAction.FURTHER_TRADE,
        Exclusion.SETTLED: recalculates and due is not None and due.is_settled,
        Exclusion.CHANGE_PENDING: bool(standing.asked or standing.requested),
        Exclusion.NOT_POSSIBLE: action is BulkAction.REINSTRUCT,
        Exclusion.UNCHANGED: recalculates and due is None and not _departs(standing),
        Exclusion.NEEDS_AMENDMENT: recalculates,
        Exclusion.NOT_SENT: action is BulkAction.WITHDRAW and not standing.has_sent,
        Exclusion.AGREED: action is not BulkAction.WITHDRAW and standing.is_agreed,
        Exclusion.ALREADY_DISPUTED: action is not BulkAction.WITHDRAW and standing.is_disputed,
        Exclusion.ALREADY_SENT: disputes and standing.has_sent,
        Exclusion.NO_PARTNER: action is BulkAction.PAIR and not standing.partners,
        Exclusion.WITHHELD: accepts and standing.waits,
        Exclusion.STILL_DIFFERS: accepts and now.falls_short,
        Exclusion.NO_FIGURES: accepts and not standing.partners and not has_figures,
    }
    return next((why for why, holds in reasons.items() if holds), Exclusion.NOT_POSSIBLE)


def _departs(standing: PartyTradeState) -> bool:
    """Return whether the firm's own amounts in an open trade depart from the signed tariff."""
    return any(one.departs for one in compare_own_amounts(standing))


def total_by_currency(amounts: Iterable[TradeAmount]) -> tuple[CurrencyTotal, ...]:
    """Add up trades' amounts by currency. Purchases and sales are not netted."""
    found = defaultdict[str, list[TradeAmount]](list)
    for one in amounts:
        found[one.currency].append(one)
    return tuple(
        CurrencyTotal(
            currency,
            len(every),
            total(one.amount for one in every if one.side is Side.BUY),
            total(one.amount for one in every if one.side is not Side.BUY),
        )
        for currency, every in sorted(found.items())
    )
