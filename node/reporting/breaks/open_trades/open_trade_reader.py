"""Read the released state of open trades from the store, caching those that are unchanged."""

import json
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any, TypeVar

from pydantic_core import from_json

from canonical.amounts import plain
from canonical.answer import AnswerStatus
from canonical.message import Role
from canonical.result import ChangeState, FundState, Partner, Result, Status, TradeStatus
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.network_state.rules_history import RulesUnavailableError
from node.core.store import outcome_table, rejected_deliveries
from node.pipeline.clients.unapplied_messages import BacklogReader
from node.pipeline.history.trade_results import (
    ResultHeader,
    find_current_result,
    find_last,
    gives_trade_state,
    iter_results,
)
from node.pipeline.trade_view.drafts import find_reopener, is_withdrawing_affirmations, read_change_state
from node.pipeline.trade_view.pairing import find_crowded, find_near_match, find_near_matches
from node.pipeline.trade_view.shares import read_coverage, read_quantity
from node.reporting.breaks.base.open_trade import BreakViewer, MissingInput, OpenTrade, UnreleasedReason
from node.reporting.breaks.open_trades.causes import BreakFinder
from node.reporting.breaks.open_trades.correction_terms import find_correction_term
from node.reporting.breaks.open_trades.corrections import CorrectionFinder, find_own_corrected
from node.reporting.breaks.open_trades.counterparty_timing import TimingTracker
from node.reporting.breaks.open_trades.duplicates import DuplicateFinder
from node.reporting.breaks.open_trades.overruled_trades import OverruledFinder
from node.reporting.breaks.open_trades.rejected_funds import list_rejected_funds
from node.reporting.breaks.open_trades.signed_tariff import check_tariff
from node.reporting.breaks.rejections.rejections import RejectionFinder
from node.reporting.inspection.entry_times import read_entry_time
from node.reporting.inspection.security_names import SecurityNames, bond_terms_of
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.trades import IndexedTrade

Found = TypeVar("Found")

NODES_NEED = timedelta(seconds=30)  # for two running nodes to attest a result

_MATCHED = [one.value for one in Status if one.is_matched]


class ListMemo:
    """Cache of values computed from a list of trades, cleared when another list object is passed."""

    def __init__(self) -> None:
        self._listed: Sequence[IndexedTrade] = ()
        self._found: dict[Callable[..., Any], Any] = {}

    def __call__(
        self, listed: Sequence[IndexedTrade], find: Callable[[Sequence[IndexedTrade]], Found]
    ) -> Found:
        """Return `find(listed)`, computed once per list."""
        if self._listed is not listed:
            self._listed, self._found = listed, {}
        if find not in self._found:
            self._found[find] = find(listed)
        found: Found = self._found[find]
        return found


class OpenTradeReader:
    """Caching reader of open trades, which rereads only those that changed. Not thread-safe."""

    def __init__(self) -> None:
        self.causes = BreakFinder()
        self._known: dict[str, dict[str, tuple[IndexedTrade, OpenTrade]]] = {}
        self._listed: tuple[str, Sequence[IndexedTrade]] = "", ()  # arguments of the last call
        self._rules_known = 0  # newly signed rules change who departs from the tariff
        self.rejections = RejectionFinder()
        self._repeats = DuplicateFinder()
        self._overruled = OverruledFinder()
        self._corrections = CorrectionFinder()
        self.follows = ListMemo()
        self.silences = TimingTracker()

    def of(
        self, view: StoreReader, institution: str, listed: Sequence[IndexedTrade], at: datetime
    ) -> list[OpenTrade]:
        """Read the details of the listed open trades, as `institution` may see them."""
        securities = SecurityNames(view.network_state)
        if (rules_known := view.network_state.agreed.count_known()) != self._rules_known:
            self._rules_known, self._known, self._listed = rules_known, {}, ("", ())
        found = self._known.get(institution, {})
        if self._listed[0] != institution or self._listed[1] is not listed:
            known, found = found, {}
            for one in listed:
                before = known.get(one.id)
                if before is None or (before[0] is not one and before[0] != one):
                    before = one, _read(view, one, securities)
                found[one.id] = before
            self._known[institution], self._listed = found, (institution, listed)
        held = dict(_held(view, self.follows(listed, _names), at))
        partners = find_near_matches(
            view.connection, (one.id for one in self.follows(listed, _perhaps_meant))
        )
        refused = dict(self.rejections.of(view, institution, listed))
        corrected = self._corrections.of(view, institution, listed)
        repeats = self._repeats.of(view, institution, listed)
        equal = self.follows(listed, _group_equal_trades)
        crowded = {name for group in equal for name in find_crowded(view.connection, group)}
        in_process = dict(_list_in_process(view, listed))
        undelivered = _find_undelivered(view, institution, listed)
        overruled = {name: one.references for name, one in self._overruled.of(view, listed).items()}
        changing = crowded.union(
            undelivered, in_process, held, partners, refused, corrected, repeats, overruled
        )
        return [
            trade
            if (name := trade.id) not in changing
            else replace(
                _with_partner(view, trade, partners.get(name)),
                held=held.get(name),
                overruled_by=overruled.get(name, ()),
                refusal=refused.get(name),
                corrects=corrected.get(name, ()),
                repeats=repeats.get(name, ()),
                is_crowded=name in crowded,
                in_process=in_process.get(name, frozenset()),
                undelivered=tuple(undelivered.get(name, {}).items()),
            )
            for _, trade in found.values()
        ]


def read_open_trade(view: StoreReader, institution: str, listed: IndexedTrade, at: datetime) -> OpenTrade:
    """Read one trade's details, with its probable counterpart if it is unmatched."""
    (trade,) = OpenTradeReader().of(view, institution, [listed], at)
    if len(trade.senders) > 1:
        return trade
    trade = _with_partner(view, trade, find_near_match(view.connection, trade.id))
    return replace(trade, corrects=find_own_corrected(view, institution, listed))


def _with_partner(view: StoreReader, trade: OpenTrade, partner: Partner | None) -> OpenTrade:
    reopener = trade.reopened_by or (find_reopener(view.connection, partner.trade) if partner else None)
    return replace(trade, partner=partner, reopened_by=reopener)


def build_viewer(view: StoreReader, institution: str) -> BreakViewer:
    """Build an institution's viewer: its role, all institutions' names and its term for a correction."""
    known = view.network_state.now.by_lei
    names = {lei: view.name_of(lei) for lei in known}
    return BreakViewer(known[institution].role, names, find_correction_term(view, institution))


def _read(view: StoreReader, listed: IndexedTrade, securities: SecurityNames) -> OpenTrade:
    trade = OpenTrade(
        id=listed.id,
        broker=listed.broker,
        investor=listed.investor,
        side=listed.side,
        security=securities.label(listed.isin, listed.japan_code),
        english_security=securities.label(listed.isin, listed.japan_code, "en"),
        bond=bond_terms_of(view.network_state, listed.isin, listed.bond),
        trade_date=listed.trade_date,
        settlement_date=listed.settlement_date,
        since=read_entry_time(view.connection, listed.opened),
        status=listed.status,
        quantity=_plain(listed.quantity),
        price=_plain(listed.price),
        currency=listed.currency,
        senders=listed.senders,
        references={Role.BROKER: listed.broker_references, Role.INVESTOR: listed.investor_references},
    )
    if listed.senders == {Role.BROKER} and (stated := read_coverage(view.connection, listed.id)):
        is_confirmed = stated.has_confirmations and stated.is_confirmed and not stated.is_withheld
        trade = replace(trade, is_confirmed_alone=is_confirmed)
    return _with_results(view, trade, listed) if listed.changed is not None else trade


def _plain(value: Decimal | None) -> str | None:
    return plain(value) if value is not None else None


def _with_results(view: StoreReader, trade: OpenTrade, listed: IndexedTrade) -> OpenTrade:
    """Add the released results to a trade, reading backwards until every open fund is covered."""
    last = find_last(view.connection, trade.id)
    standing: Result | None = None
    funds: dict[str, list[FundState]] = {}
    for text in iter_results(view.connection, trade.id):
        if not gives_trade_state(ResultHeader.model_validate_json(text)):
            continue
        if standing is None:
            standing = Result.model_validate_json(text)
            for fund in standing.funds:
                open_ones = funds.setdefault(fund.account.code, [])
                if not fund.status.is_matched:
                    open_ones.append(fund)
        else:
            document = from_json(text)  # ten times faster than a model
            for code, several in _by_account(document["funds"]).items():
                if code not in funds:
                    funds[code] = [_fund(one) for one in several if one["status"] not in _MATCHED]
        if sum(map(len, funds.values())) >= standing.funds_total - standing.funds_matched:
            break
    assert last is not None, "the index has seen one"
    if standing is not None and (standing.diagnosis or standing.unaffirmed):
        trade = replace(trade, tariff=check_tariff(view, listed, standing))
    lacks, over = _lacking(view, trade)
    every = [fund for several in funds.values() for fund in several]
    return replace(
        trade,
        block=standing.block.differences if standing is not None else (),
        funds=tuple(sorted(every, key=lambda fund: fund.account.code)),
        diagnosis=standing.diagnosis if standing is not None else None,
        contract=standing.contract if standing is not None else None,
        unaffirmed=standing.unaffirmed if standing is not None else None,
        change=_find_change(view, trade.id) if trade.status is TradeStatus.CHANGE_REQUESTED else None,
        reopened_by=find_reopener(view.connection, trade.id),
        awaits=last.waiting.of if last.waiting is not None else None,
        lacks=lacks,
        over=over,
        candidates=len(last.candidates),
        rejected_quantity=read_quantity(view.connection, trade.id, list_rejected_funds(every)),
    )


def _find_change(view: StoreReader, trade: str) -> ChangeState | None:
    """Find a trade's latest change request. Other results can follow it while it is pending."""
    if (state := read_change_state(view.connection, trade)) is not None:
        return replace(state, cancels=state.cancels or is_withdrawing_affirmations(view.connection, trade))
    headers = map(ResultHeader.model_validate_json, iter_results(view.connection, trade))
    return next((one.change for one in headers if one.change is not None), None)


def _by_account(funds: Iterable[dict[str, Any]]) -> dict[str, list[dict[str, Any]]]:
    """Group a result's funds by account; one may appear several times, at different prices."""
    found: dict[str, list[dict[str, Any]]] = {}
    for fund in funds:
        found.setdefault(fund["account"]["code"], []).append(fund)
    return found


def _fund(document: dict[str, Any]) -> FundState:
    return FundState.model_validate_json(json.dumps(document))


def _lacking(view: StoreReader, trade: OpenTrade) -> tuple[frozenset[MissingInput], frozenset[Role]]:
    """Return a pending trade's missing inputs, and the sides that over-allocate their block."""
    is_pending = trade.status in (TradeStatus.PENDING, TradeStatus.DISQUALIFIED)
    stated = read_coverage(view.connection, trade.id) if is_pending else None
    if stated is None:
        return frozenset(), frozenset()
    if stated.lacks_block:
        return frozenset({MissingInput.SPLIT}), stated.over
    lacks = {MissingInput.SPLIT} if stated.lacks_allocation else set[MissingInput]()
    if not stated.has_confirmations and _is_confirmed_by_calculation(view, trade):
        return frozenset(lacks or {MissingInput.OWN}), stated.over
    if not stated.is_confirmed:
        lacks.add(MissingInput.FIGURES)
    return frozenset(lacks or {MissingInput.OWN if stated.is_withheld else MissingInput.WORD}), stated.over


def _is_confirmed_by_calculation(view: StoreReader, trade: OpenTrade) -> bool:
    try:
        rules = view.network_state.rules_for(trade.broker, trade.investor, trade.trade_date)
    except RulesUnavailableError:  # this node cannot calculate either
        return False
    result = find_current_result(view.connection, trade.id) if rules.agreeing.confirm_by_calculation else None
    return result is not None and not result.problems  # else the broker has to confirm


def _names(listed: Iterable[IndexedTrade]) -> frozenset[str]:
    return frozenset(one.id for one in listed)


def _held(view: StoreReader, names: AbstractSet[str], at: datetime) -> Iterator[tuple[str, UnreleasedReason]]:
    """Yield the trades whose last result is disputed, or unreleased for longer than usual."""
    for held in (UnreleasedReason.DISPUTED, UnreleasedReason.WAITS):
        for trade, decided in outcome_table.list_unreleased(
            view.connection, disputed=held is UnreleasedReason.DISPUTED
        ):
            if trade in names and (
                held is UnreleasedReason.DISPUTED or at - from_microseconds(decided) > NODES_NEED
            ):
                yield trade, held


def _find_undelivered(
    view: StoreReader, institution: str, listed: Sequence[IndexedTrade]
) -> dict[str, dict[Role | None, str]]:
    """Find by trade who has rejected a copy or an allegement. Only its own firm sees its reason."""
    found = defaultdict[str, dict[Role | None, str]](dict)
    rejects = rejected_deliveries.list_open(view.connection)
    brokers = {one.id: one.broker for one in listed} if rejects else {}
    clients = {one.name: one for one in view.settings.clients}
    for one in (one for one in rejects if one.kind == "copy" or one.status == AnswerStatus.ALLEGED):
        if one.trade in brokers and (client := clients.get(one.client)):
            role = Role.BROKER if client.institution == brokers[one.trade] else Role.INVESTOR
            reason = one.text if client.institution == institution else ""
            found[one.trade][None if client.drop_copy else role] = reason
    return found


def _list_in_process(
    view: StoreReader, listed: Sequence[IndexedTrade]
) -> Iterator[tuple[str, frozenset[Role]]]:
    """Yield the trades that may lack only what the node has received, each with the sides that sent it."""
    backlog = BacklogReader(view.connection, view.settings.clients)
    unreleased = {trade for trade, _ in outcome_table.list_unreleased(view.connection, disputed=False)}
    for one in listed:
        sides = {Role.BROKER: (one.broker, one.investor), Role.INVESTOR: (one.investor, one.broker)}
        if one.id in unreleased:
            yield one.id, frozenset(Role)
        elif roles := [role for role, firms in sides.items() if backlog.may_have_sent(*firms, one.isin)]:
            yield one.id, frozenset(roles)


def _perhaps_meant(listed: Iterable[IndexedTrade]) -> tuple[IndexedTrade, ...]:
    """Return the unpaired trades that nearly match one from the other side."""
    alone = defaultdict[Role, list[IndexedTrade]](list)
    for trade in listed:
        if len(trade.senders) == 1:
            alone[next(iter(trade.senders))].append(trade)
    few, many = sorted((alone[Role.BROKER], alone[Role.INVESTOR]), key=len)
    near_many = _like_any(many, few)
    return *near_many, *_like_any(few, near_many)


def _like_any(trades: Iterable[IndexedTrade], others: Sequence[IndexedTrade]) -> list[IndexedTrade]:
    """Return the trades that match one of `others` in all terms but one."""
    faces = {face for other in others for face in _faces(other)}
    return [trade for trade in trades if not faces.isdisjoint(_faces(trade))] if faces else []


def _faces(trade: IndexedTrade) -> Iterator[Hashable]:
    """Yield a trade's terms with each one left out in turn, as keys for near matches."""
    between, code = (trade.broker, trade.investor), trade.japan_code or trade.isin
    terms = (trade.side, code, trade.trade_date, trade.quantity)
    for place in range(len(terms)):
        yield between, place, terms[:place], terms[place + 1 :]


def _group_equal_trades(listed: Iterable[IndexedTrade]) -> list[list[str]]:
    """Group the unpaired trades that both parties have sent with equal economics and price."""
    groups = defaultdict[Hashable, list[IndexedTrade]](list)
    for one in listed:
        if one.status is TradeStatus.UNMATCHED and len(one.senders) == 1 and one.quantity is not None:
            deal = one.side, one.isin or one.japan_code, one.trade_date
            groups[one.broker, one.investor, deal, one.quantity, one.price].append(one)
    return [[one.id for one in group] for group in groups.values() if len({one.senders for one in group}) > 1]
