"""Try proposed rules on a relationship's recent trades, for the review. Nothing is changed."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date, timedelta
from decimal import Decimal
from typing import ClassVar, Final

from canonical.amounts import total
from canonical.release.recalculation import Recalculation
from canonical.result import TradeStatus
from node.core.rules.document import RulesDocument
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.breaks.recalculations import recalculate_trade
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchLimitError, SearchQuery

FUNDS_MAX: Final = 2_000  # allocations that one page recalculates
_AGREED: Final = frozenset({TradeStatus.MATCH_AGREED, TradeStatus.CHANGE_REQUESTED})
_INDEX_SECONDS: Final = 2.0


@dataclass(slots=True)
class RuleTrial:
    """The effect of rules on recent trades. differing: the latest first, each with the viewer's reference.

    charges: what the funds would pay more, by currency. is_complete: all trades of these days were tried.
    """

    DAYS: ClassVar[int] = 20

    is_complete: bool
    checked: int = 0
    differing: list[tuple[TradeSummary, str, Recalculation]] = field(default_factory=list)
    charges: dict[str, Decimal] = field(default_factory=dict)


def try_rules(
    store: StoreReader,
    index: TradeIndex,
    document: RulesDocument,
    firm: str,
    today: date,
    *,
    funds_max: int = FUNDS_MAX,
) -> RuleTrial:
    """Recalculate the latest agreed trades as if the rules had applied, whatever their first trade date."""
    days = DateRange(
        today - timedelta(days=RuleTrial.DAYS), today + timedelta(days=1)
    )  # a market may be ahead
    indexed_from = index.catch_up(store, _INDEX_SECONDS).complete_from
    trial = RuleTrial(is_complete=indexed_from is None or indexed_from <= days.first)
    try:
        for trade in _list_agreed(index, document, firm, days):
            if funds_max <= 0:
                trial.is_complete = False
                break
            funds_max -= max(trade.funds_total, 1)
            if (found := recalculate_trade(store, trade, document.rules)) is not None:
                trial.checked += 1
                if found.differs or (document.rules.commission and not found.is_calculable):
                    _add_difference(trial, trade, found, firm)
    except SearchLimitError:
        trial.is_complete = False
    return trial


def _list_agreed(
    index: TradeIndex, document: RulesDocument, firm: str, days: DateRange
) -> Iterator[TradeSummary]:
    sides = document.broker, document.investor
    counterparty = document.investor if firm == document.broker else document.broker
    query = SearchQuery(counterparty=counterparty, traded=days, statuses=_AGREED)
    return (one for one in index.search_all(firm, query) if (one.broker, one.investor) == sides)


def _add_difference(trial: RuleTrial, trade: TradeSummary, found: Recalculation, firm: str) -> None:
    references = trade.broker_references if firm == trade.broker else trade.investor_references
    reference = next(iter((*references, *trade.broker_references)), trade.id)
    trial.differing.append((trade, reference, found))
    for fund in found.funds:
        currency = fund.old.net.currency
        trial.charges[currency] = total((trial.charges.get(currency, Decimal(0)), fund.owed))
