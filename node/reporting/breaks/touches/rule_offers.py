"""Find the changes of the rules that would end a firm's recurring causes, and draft their documents.

An automatic step is offered once a trade has been touched for it, or at once if the firms have agreed no
trade in seven days. It is never offered under `own_figures_first`. An offer stays for seven days after its
trades were mended by hand. The new rules start with the oldest open trade of the cause, but never before the
current tariff.

The rounding term covers each currency that the firms have traded in the last 30 days, or for which the firm
has an SSI. It is widened if a fund has received the other funds' remainders. A wider signed tolerance stays,
and so does one of another kind, such as a percentage. If a mandate covers the differences seen but not the
whole term, the offer is cut down to the mandate. A later, larger difference then gets the whole term.
"""

import sqlite3
from calendar import SATURDAY
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date, timedelta
from typing import Final, NamedTuple

from canonical.guest_ids import is_guest_id
from canonical.message import Kind, Role
from canonical.result import Result, TradeStatus
from canonical.rules import Rules
from canonical.rules.tolerance import Holder
from node.consortium.network_state.market_rules import (
    has_tokyo_time,
)
from node.core.rules.document import RulesDocument
from node.core.rules.rounding_term import build_rounding_term, fit_to_mandate
from node.core.rules.rule_cures import TARIFF_RULES, RoundingTolerance, RuleCure, apply_cure, merge_tolerances
from node.core.store import outcome_table
from node.core.store.archive_table import count_entries
from node.pipeline.settlement.details.ssi_gaps import list_ssi_currencies
from node.pipeline.ssis.ssi import list_ssis
from node.pipeline.trade_view.sides import read_side
from node.reporting.breaks.base.open_trade import MissingInput, OpenTrade
from node.reporting.breaks.base.touch_causes import Touch, TouchCause
from node.reporting.breaks.open_trades.rounding import choose_holder, find_rounding
from node.reporting.breaks.touches.cures import RULE_CAUSES, choose_step
from node.reporting.inspection.rule_proposals import continue_terms
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchQuery

RECENT: Final = timedelta(days=7)  # a cause whose trades were mended by hand keeps its offer for so long
_EXAMINED_MAX: Final = 200  # trades of one cause that are read from the store
_TRADED: Final = timedelta(days=30)  # the rounding term names the currencies of this period

Sides = tuple[str, str]
_Group = tuple[TouchCause, str]  # a cause and a counterparty


class RuleOffer(NamedTuple):
    """A cure of one cause in one relationship. trades: the ids of the open ones, or else of recent ones.

    since: the first trade date to cure. document: None if the firms must first enter their tariff.
    """

    cause: TouchCause
    counterparty: str
    cure: RuleCure
    open_trades: Sequence[OpenTrade]
    trades: frozenset[str]
    since: date
    document: RulesDocument | None

    @property
    def key(self) -> str:
        """The offer's name in the queue and in the page's addresses."""
        return f"{self.cause}-{self.counterparty}"


def list_rule_offers(
    view: StoreReader,
    index: TradeIndex,
    institution: str,
    today: date,
    *,
    open_trades: Iterable[OpenTrade],
    touches: Iterable[Touch],
) -> Iterator[RuleOffer]:
    """Yield an offer for each cause and counterparty that other rules would cure."""
    waiting, touched = _group_open_trades(institution, open_trades), _group_touches(touches)
    for cause, other in sorted({*waiting, *touched}):
        trades, sides = waiting[cause, other], find_sides(view, institution, other)
        if sides is None:
            continue
        # A step that usually comes is only late until the deadline, and no reason to give up its check.
        if cause is not TouchCause.ROUNDING and not touched[cause, other] and _agrees(index, sides, today):
            continue
        days = {one.id: one.trade_date for one in trades} | touched[cause, other]
        first = min(today, *(one.trade_date for one in trades), max(days.values()))
        rules = view.network_state.rules_for(*sides, today)
        counted = frozenset(one.id for one in trades) or frozenset(days)
        cure = find_cure(view, cause, rules, trades, days)
        if cure is None:
            continue
        if rules.commission is None and set(cure.agreeing) & set(TARIFF_RULES):
            # A tariff that is signed for a later date need not be entered again.
            if view.network_state.rules_for(*sides, date.max).commission is None:
                yield RuleOffer(cause, other, cure, trades, counted, first, None)
            continue
        # Differences that are tolerated already are no reason to sign anything further.
        if cure.tolerances and add_cure(view, rules, cure, today) not in (None, rules):
            cure = _add_rounding_term(view, index, institution, sides, cure, today=today)
        if document := draft_cure(view, sides, cure, first, today):
            yield RuleOffer(cause, other, cure, trades, counted, first, document)


def get_recent_days(today: date) -> tuple[date, date]:
    """Return the first and last trade date whose touches count. A market may be a day ahead."""
    return today - RECENT, today + timedelta(days=1)


def _group_open_trades(institution: str, trades: Iterable[OpenTrade]) -> defaultdict[_Group, list[OpenTrade]]:
    groups = defaultdict[_Group, list[OpenTrade]](list)
    for trade in trades:
        if (cause := _classify(trade)) is not None:
            groups[cause, trade.investor if trade.broker == institution else trade.broker].append(trade)
    return groups


def _group_touches(touches: Iterable[Touch]) -> defaultdict[_Group, dict[str, date]]:
    groups = defaultdict[_Group, dict[str, date]](dict)
    for touch in touches:
        if touch.cause in RULE_CAUSES and touch.trade:
            groups[touch.cause, touch.counterparty][touch.trade] = touch.day
    return groups


def _classify(trade: OpenTrade) -> TouchCause | None:
    if trade.status is TradeStatus.MISMATCHED:
        return TouchCause.ROUNDING if find_rounding(trade) else None
    if trade.status is not TradeStatus.PENDING or MissingInput.SPLIT in trade.lacks:
        return None
    if MissingInput.FIGURES in trade.lacks:
        return TouchCause.UNCONFIRMED
    return TouchCause.UNAFFIRMED if trade.lacks & {MissingInput.WORD, MissingInput.OWN} else None


def find_sides(view: StoreReader, institution: str, other: str) -> Sides | None:
    """Return the broker and the investor, if they can sign rules and this process can read theirs."""
    state = view.network_state
    sides = (institution, other) if (institution, other) in state.now.first_rules else (other, institution)
    if sides not in state.now.first_rules or any(map(is_guest_id, sides)) or state.agreed.missing(*sides):
        return None
    return sides


def _agrees(index: TradeIndex, sides: Sides, today: date) -> bool:
    """Return whether two firms have recently agreed any trade."""
    days, agreed = DateRange(*get_recent_days(today)), frozenset({TradeStatus.MATCH_AGREED})
    query = SearchQuery(counterparty=sides[1], traded=days, statuses=agreed)
    return next(index.search_all(sides[0], query), None) is not None


def find_cure(
    view: StoreReader, cause: TouchCause, rules: Rules, trades: Sequence[OpenTrade], days: Mapping[str, date]
) -> RuleCure | None:
    """Choose the cure that the trades' own messages support. days: of all of them, open or closed, by id."""
    if cause is TouchCause.ROUNDING:
        closed = sorted(days.keys() - {one.id for one in trades}, key=lambda name: (days[name], name))
        results = outcome_table.released_mismatches(view.connection, closed[-_EXAMINED_MAX:])
        return find_rounding_cure(rules, [*trades, *results])
    return find_step_cure(view.connection, cause, rules, [*days])


def find_rounding_cure(rules: Rules, mismatches: Iterable[OpenTrade | Result]) -> RuleCure | None:
    """Choose the tolerances for those of a relationship's mismatches that are only rounding."""
    breaks = [one for one in mismatches if find_rounding(one)]
    if not breaks:
        return None
    tolerances = merge_tolerances(one for each in breaks for one in find_rounding(each))
    # One odd trade must not choose whose amounts settle for all. Nor may the default rounding, which
    # firms without a tariff have never chosen.
    is_investor = rules.commission is not None and all(
        choose_holder(one) is Holder.INVESTOR for one in breaks
    )
    return RuleCure(tolerances, holds=Holder.INVESTOR if is_investor else Holder.BROKER)


def find_step_cure(
    connection: sqlite3.Connection,
    cause: TouchCause,
    rules: Rules,
    trades: Sequence[str],
    *,
    assumes_acceptance: bool = False,
) -> RuleCure | None:
    """Choose the rule that takes the step which a relationship's trades lack. trades: their ids.

    assumes_acceptance: for a rehearsal whose samples cannot show how the broker answers an allocation.
    """
    examined = trades[:_EXAMINED_MAX] if cause is TouchCause.UNCONFIRMED else ()
    # A broker that never accepts needs the tariff, even if the firms have signed confirm_by_acceptance.
    can_accept = assumes_acceptance or any(_has_accepted_amounts(connection, one) for one in examined)
    step = choose_step(cause, rules, can_accept=can_accept)
    return RuleCure(agreeing=(step,)) if step else None


def _has_accepted_amounts(connection: sqlite3.Connection, trade: str) -> bool:
    side = read_side(connection, trade)
    if side is not None and side.role is Role.BROKER:
        side = read_side(connection, side.other)
    if side is None or not any(one.agreed for one in side.responses):
        return False
    return any(one.kind is Kind.INVESTOR_CALCULATION for one in side.sources)


def _add_rounding_term(
    view: StoreReader, index: TradeIndex, institution: str, sides: Sides, seen: RuleCure, *, today: date
) -> RuleCure:
    """Widen a cure's tolerances to the rounding term, so that the next rounding needs no further cure."""
    term = draft_rounding_term(view, index, institution, sides, today, seen=seen.tolerances)
    for lei in sides:
        term = fit_to_mandate(term, seen.tolerances, view.network_state.mandates.get_bounds(lei))
    # A fund that gets the remainders of all others differs by more than the term allows.
    return seen._replace(tolerances=merge_tolerances((*term, *seen.tolerances)))


def draft_rounding_term(
    view: StoreReader,
    index: TradeIndex,
    institution: str,
    sides: Sides,
    today: date,
    *,
    seen: Sequence[RoundingTolerance] = (),
) -> tuple[RoundingTolerance, ...]:
    """Return the term in the currencies of two firms' trades, of one's SSIs, and of the roundings seen."""
    state = view.network_state
    currencies = {*(one.currency for one in seen), *index.list_currencies(*sides, today - _TRADED)}
    # The counterparty's SSIs are private, even where this node has them.
    currencies |= list_ssi_currencies(list_ssis(view.connection, institution), today)
    rules = state.rules_for(*sides, today)
    return build_rounding_term(rules, currencies, with_fees=True, seen=seen)


def add_cure(view: StoreReader, rules: Rules, cure: RuleCure, day: date) -> Rules | None:
    """Add a cure to some rules, as the network reads them on a day; None if it conflicts with them."""
    state = view.network_state
    return apply_cure(rules, cure, is_in_tokyo=has_tokyo_time(state.now, day))


def draft_cure(
    view: StoreReader, sides: Sides, cure: RuleCure, first: date, today: date
) -> RulesDocument | None:
    """Draft the rules with a cure, from the trade date `first` if possible; None if nothing would change."""
    state, draft = view.network_state, draft_unchanged(view, sides, max(first, today), today)
    since = draft.from_trade_date
    cured = add_cure(view, draft.rules, cure, since)
    if cured is None or cured == draft.rules:
        return None
    # A document replaces all rules from its date on. So it goes back only over versions that differ in
    # other cures, and never carries today's tariff to the trades of an earlier one.
    versions = state.agreed.on(state.now, *sides, count_entries(view.connection))
    ignored = {"compare", "agreeing"} if cure.agreeing else {"compare"}
    starts = sorted({first, *(day for day, _ in versions.later if first < day < since)}, reverse=True)
    for day in starts if since == today else ():
        if versions.on(day).model_dump(exclude=ignored) != cured.model_dump(exclude=ignored):
            break
        since = day
    return continue_terms(view, draft.model_copy(update={"rules": cured, "from_trade_date": since}), today)


def draft_unchanged(view: StoreReader, sides: Sides, day: date, today: date) -> RulesDocument:
    """Draft the next version as a copy of a day's rules. A network without backdating starts it later."""
    state, position = view.network_state, count_entries(view.connection)
    since = next_weekday(today) if state.find_start_problem(day, today, position) else day
    return RulesDocument(
        broker=sides[0],
        investor=sides[1],
        version=state.agreed.next_version(*sides),
        from_trade_date=since,
        rules=state.agreed.select(state.now, sides, since, position),
    )


def next_weekday(day: date) -> date:
    """Return the next Monday to Friday after a day, ignoring holidays."""
    found = day + timedelta(days=1)
    while found.weekday() >= SATURDAY:
        found += timedelta(days=1)
    return found
