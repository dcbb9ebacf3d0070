"""Try proposed rules on a relationship's open and recent trades, for the review. Nothing is changed."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from decimal import Decimal
from typing import ClassVar, Final, NamedTuple

from canonical.amounts import total
from canonical.identifiers import FundAccount
from canonical.message import Role
from canonical.release.recalculation import Recalculation
from canonical.release.tariff_departures import compare_with_tariff
from canonical.result import TradeStatus
from canonical.rules import Rules
from canonical.trade import FundFigures
from node.core.rules.document import RulesDocument
from node.pipeline.trade_view.dry_run import calculate_trade
from node.pipeline.trade_view.own_terms import role_in
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.breaks.agreed_trades.recalculations import recalculate_trade
from node.reporting.breaks.open_trades.signed_tariff import read_stated_funds
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchLimitError, SearchQuery
from node.web.page.rules.rule_effects import ReleasedTrade, RuleEffects, find_effects
from node.web.page.rules.rule_review import RuleReview

FUNDS_MAX: Final = 2_000  # allocations that one page recalculates, of agreed trades and again of open ones
_AGREED: Final = frozenset({TradeStatus.MATCH_AGREED, TradeStatus.CHANGE_REQUESTED})
_INDEX_SECONDS: Final = 2.0


class OpenFund(NamedTuple):
    """A fund of an open trade by the proposed rules, and as each side states it, if it does."""

    proposed: FundFigures
    broker: FundFigures | None
    investor: FundFigures | None


@dataclass(slots=True)
class AgreedTrial:
    """Agreed trades by the proposed rules. differing: the latest first, each with the viewer's reference.

    charges: what the funds would pay more, by currency.
    """

    checked: int = 0
    differing: list[tuple[TradeSummary, str, Recalculation]] = field(default_factory=list)
    charges: dict[str, Decimal] = field(default_factory=dict)


@dataclass(slots=True)
class RuleTrial:
    """The effect of rules on recent trades. is_complete: all trades of these days were tried.

    covered: the agreed trades to which the rules would apply. uncovered: the others, only for comparison.
    open_differing: the open trades with the funds that would change; without any if the rules cannot
    calculate the trade, as before it is allocated.
    """

    DAYS: ClassVar[int] = 20

    is_complete: bool
    covered: AgreedTrial = field(default_factory=AgreedTrial)
    uncovered: AgreedTrial = field(default_factory=AgreedTrial)
    effects: RuleEffects = field(default_factory=RuleEffects)
    open_checked: int = 0
    open_differing: list[tuple[TradeSummary, str, list[OpenFund]]] = field(default_factory=list)


def try_rules(
    store: StoreReader,
    index: TradeIndex,
    document: RulesDocument,
    firm: str,
    today: date,
    *,
    review: RuleReview | None,
    funds_max: int = FUNDS_MAX,
) -> RuleTrial:
    """Recalculate the open trades that the rules would cover, and all recent agreed trades."""
    later = [one.version.since for one in review.kept if one.version.since] if review else []

    def is_covered(trade: TradeSummary) -> bool:
        return document.from_trade_date <= trade.trade_date < min(later, default=date.max)

    days = DateRange(
        today - timedelta(days=RuleTrial.DAYS), today + timedelta(days=1)
    )  # a market may be ahead
    indexed_from = index.catch_up(store, _INDEX_SECONDS).complete_from
    trial = RuleTrial(is_complete=indexed_from is None or indexed_from <= days.first)
    open_trades = list(filter(is_covered, _list_open(index, document, firm)))
    if review is not None:
        named = {one.id: ReleasedTrade(one, _find_reference(one, firm)) for one in open_trades}
        replaced = [one.version.rules for one in review.replaced]
        trial.effects = find_effects(store, document, firm, replaced, named)
    _try_open_trades(trial, store, open_trades, document.rules, firm, funds_max=funds_max)
    try:
        for trade in _list_agreed(index, document, firm, days):
            if funds_max <= 0:
                trial.is_complete = False
                break
            funds_max -= max(trade.funds_total, 1)
            if (found := recalculate_trade(store, trade, document.rules)) is not None:
                part = trial.covered if is_covered(trade) else trial.uncovered
                part.checked += 1
                if found.differs or (document.rules.commission and not found.is_calculable):
                    _add_difference(part, trade, found, firm)
    except SearchLimitError:
        trial.is_complete = False
    return trial


def _list_open(index: TradeIndex, document: RulesDocument, firm: str) -> Iterator[TradeSummary]:
    sides = document.broker, document.investor
    every = index.list_open(firm)
    return (one for one in every if (one.broker, one.investor) == sides and one.status not in _AGREED)


def _try_open_trades(
    trial: RuleTrial,
    store: StoreReader,
    trades: Iterable[TradeSummary],
    rules: Rules,
    firm: str,
    *,
    funds_max: int,
) -> None:
    for trade in trades:
        if funds_max <= 0:
            trial.is_complete = False
            return
        funds = _list_open_funds(store, trade, rules, role_in(trade, firm))
        funds_max -= max(trade.funds_total, len(funds or ()), 1)
        trial.open_checked += 1
        if funds or (funds is None and rules.commission):
            trial.open_differing.append((trade, _find_reference(trade, firm), funds or []))


def _list_open_funds(
    store: StoreReader, trade: TradeSummary, rules: Rules, viewer: Role
) -> list[OpenFund] | None:
    """List the funds whose stated or calculated amounts are not the rules'; None if those give none."""
    proposed = calculate_trade(store.connection, store.network_state, trade.id, rules=rules)
    if proposed is None:
        return None
    visible = read_stated_funds(store.connection, trade.id, viewer)
    if proposed.totals.accrued and proposed.days_accrued is None and not any(visible.values()):
        return None  # the interest is taken from figures that are withheld from the viewer
    present = calculate_trade(store.connection, store.network_state, trade.id)
    unchanged = set(present.funds if present else ())
    stated = {
        (role, one.stated.account, one.stated.quantity, one.stated.price): one
        for role, funds in visible.items()
        for one in compare_with_tariff(funds, proposed)
    }
    parts = _group_by_account(proposed.funds)
    sides = [_group_by_account(visible.get(one, ())) for one in (Role.BROKER, Role.INVESTOR)]
    found = list[OpenFund]()
    for fund in proposed.funds:
        both = [
            stated.get((one, fund.account, fund.quantity, fund.price)) for one in (Role.BROKER, Role.INVESTOR)
        ]
        if any(one.departs for one in both if one) or not (all(both) or fund in unchanged):
            stating = (_find_part(fund, parts[fund.account], one[fund.account]) for one in sides)
            found.append(OpenFund(fund, *stating))
    return found


def _group_by_account(funds: Iterable[FundFigures]) -> defaultdict[FundAccount, list[FundFigures]]:
    groups = defaultdict[FundAccount, list[FundFigures]](list)
    for one in funds:
        groups[one.account].append(one)
    return groups


def _find_part(
    part: FundFigures, proposed: Sequence[FundFigures], stated: Sequence[FundFigures]
) -> FundFigures | None:
    """Find a side's figures for a part of a fund, even if their price or quantity is in dispute."""
    stated = [one for one in stated if one.net.currency == part.net.currency]
    if equal := [one for one in stated if (one.quantity, one.price) == (part.quantity, part.price)]:
        return equal[0]
    if len(proposed) > 1:  # executed prices are allocated
        proposed, stated = (
            [one for one in each if one.quantity == part.quantity] for each in (proposed, stated)
        )
    return stated[0] if len(proposed) == len(stated) == 1 else None


def _list_agreed(
    index: TradeIndex, document: RulesDocument, firm: str, days: DateRange
) -> Iterator[TradeSummary]:
    sides = document.broker, document.investor
    counterparty = document.investor if firm == document.broker else document.broker
    query = SearchQuery(counterparty=counterparty, traded=days, statuses=_AGREED)
    return (one for one in index.search_all(firm, query) if (one.broker, one.investor) == sides)


def _find_reference(trade: TradeSummary, firm: str) -> str:
    references = trade.broker_references if firm == trade.broker else trade.investor_references
    return next(iter((*references, *trade.broker_references, *trade.investor_references)), trade.id)


def _add_difference(trial: AgreedTrial, trade: TradeSummary, found: Recalculation, firm: str) -> None:
    trial.differing.append((trade, _find_reference(trade, firm), found))
    for fund in found.funds:
        currency = fund.old.net.currency
        trial.charges[currency] = total((trial.charges.get(currency, Decimal(0)), fund.owed))
