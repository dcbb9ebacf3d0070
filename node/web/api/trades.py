"""Load trades for the API: in full for the two parties, and as reported for a third party."""

from contextlib import closing
from datetime import date
from itertools import groupby

from adapters.clock import current_time
from canonical.message import Role
from node.core.store.decrypted_table import positions_before
from node.pipeline.clients.permissions import AccessRights, DropCopyScope
from node.pipeline.history.agreed_trades import find_agreed
from node.pipeline.history.generations import find_uti_scope
from node.pipeline.trade_view.listing import NO_POSITION, iter_trades
from node.pipeline.trade_view.pairing import find_near_match
from node.pipeline.trade_view.sides import read_sides
from node.pipeline.trade_view.statements import (
    list_cancelled_statements,
    list_statements,
)
from node.pipeline.trade_view.trade_ids import find_parties
from node.pipeline.trade_view.trade_summary import TradeView, read_trade
from node.reporting.breaks.agreed_trades.trade_settlement import read_settlement_state
from node.reporting.breaks.base.models import SettlementState
from node.reporting.inspection.released_state import ReleasedState, read_released_state
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import build_trade_row, find_trade_ids
from node.web.api.third_party_trades import build_third_party_trade, find_candidate_trades, is_known_reference
from node.web.api.trade_explanation import explain_with_approvals
from node.web.api.trade_models import (
    FundDetails,
    ListedTrade,
    TradeListQuery,
    TradePage,
    TradeShown,
    build_agreement,
    list_fund_states,
)
from node.workflow.audit_trail.guests import list_guest_sources

LOOKED_AT_MAX = 2_000  # submissions scanned per page


def load_trade_list(view: StoreReader, rights: AccessRights, asked: TradeListQuery) -> TradePage:
    """Load one page of the trades that a client may see, newest first."""
    guests = view.network_state.guests.of_sponsor(rights.institution) if asked.counterparty else ()
    named = (one.id for one in guests if asked.counterparty in (one.lei, one.get_firm(date.max)))
    wanted = [{rights.institution, lei or rights.institution} for lei in (asked.counterparty, *named)]
    before = NO_POSITION if asked.before is None else asked.before
    scanned, shown = positions_before(view.connection, before, LOOKED_AT_MAX), list[ListedTrade]()
    end = scanned[-1] if len(scanned) == LOOKED_AT_MAX else None
    with closing(iter_trades(view.connection, end or 0, before)) as trades:
        for position, group in groupby(trades, key=lambda one: one.position):
            own = (one.id for one in group if any(sides <= {one.broker, one.investor} for sides in wanted))
            shown += filter(None, (_wanted(view, rights, name, asked) for name in own))
            if len(shown) >= asked.limit and scanned and position > scanned[-1]:
                return TradePage(trades=tuple(shown), next=position)
    return TradePage(trades=tuple(shown), next=end)


def _wanted(view: StoreReader, rights: AccessRights, name: str, asked: TradeListQuery) -> ListedTrade | None:
    """Return a trade if it matches the filters, by the status reported to this client."""
    if rights.copy_scope is None and asked.status is not None:  # the summary costs less than all results
        stored = read_trade(view.connection, name)
        if stored is None or stored.summary.status is not asked.status:
            return None
    trade = load_listed_trade(view, rights, name)
    if trade is None or asked.trade_date not in (None, trade.trade_date):
        return None
    return trade if asked.status in (None, trade.status) else None


def load_listed_trade(view: StoreReader, rights: AccessRights, name: str) -> ListedTrade | None:
    """Load a trade's list entry; None if it does not exist or the client may not see it."""
    if not _is_own(view, rights, name):
        return None
    if rights.copy_scope is not None:
        details = _third_party_trade(view, rights.copy_scope, name)
        return details.trade if details is not None else None
    stored = read_trade(view.connection, name)
    return _listed(view, rights, stored, read_released_state(view, name)) if stored is not None else None


def _third_party_trade(view: StoreReader, copy_scope: DropCopyScope, name: str) -> TradeShown | None:
    other = Role.BROKER if copy_scope.role is Role.INVESTOR else Role.INVESTOR
    standing = list_statements(view.connection, name, other, copy_scope.role) if copy_scope.at_once else ()
    return build_third_party_trade(view, copy_scope, name, standing)


def _listed(
    view: StoreReader, rights: AccessRights, trade: TradeView, released: ReleasedState
) -> ListedTrade:
    state = read_settlement_state(view.connection, rights.institution, trade.summary.id)
    return ListedTrade(
        **build_trade_row(view, trade, released.block, released.last, released.standing).model_dump(),
        broker_lei=trade.summary.broker,
        investor_lei=trade.summary.investor,
        finality=released.finality,
        awaited=released.awaited,
        settlement=state if state is not SettlementState.NONE else None,
    )


def load_trade_with_outcome(view: StoreReader, rights: AccessRights, reference: str) -> TradeShown | None:
    """Load a trade's details, and for one of its two parties its near match and outcome."""
    shown = load_trade_details(view, rights, reference, explains=True)
    if shown is None or rights.copy_scope is not None:
        return shown
    why = explain_with_approvals(view, rights.institution, shown.trade.trade, current_time())
    return add_near_match(view, shown).model_copy(
        update={"outcome": why and why.outcome, "guest_side": list_guest_sources(view, shown.trade.trade)}
    )


def add_near_match(view: StoreReader, shown: TradeShown) -> TradeShown:
    """Add the trade that was probably meant, for one of the two parties. This may decode hundreds."""
    return shown.model_copy(update={"partner": find_near_match(view.connection, shown.trade.trade)})


def load_trade_details(
    view: StoreReader, rights: AccessRights, reference: str, *, explains: bool = False
) -> TradeShown | None:
    """Load the latest trade with this reference or id; None if the client may see no such trade."""
    if rights.copy_scope is not None:
        return _third_party_trade_by_reference(view, rights, rights.copy_scope, reference)
    if not (found := _find_own_trades(view, rights, reference)):
        return None
    stored, *others = found
    state = read_released_state(view, stored.summary.id, explains=explains)
    trade, last, figures = (
        _listed(view, rights, stored, state),
        state.last,
        _read_figures(view, rights, stored, state),
    )
    return TradeShown(
        trade=trade,
        terms=last.terms if last is not None else read_sides(view.connection, trade.trade)[0].terms,
        broker_said=figures.broker_said,
        investor_said=figures.investor_said,
        block_differences=state.block_differences,
        funds=figures.funds,
        calculation=state.calculation,
        problems=last.problems if last is not None else (),
        change=state.change,
        candidates=last.candidates if last is not None else (),
        also=tuple(other.summary.id for other in others),
        agreed=figures.agreed,
    )


def load_fund_details(view: StoreReader, rights: AccessRights, reference: str) -> FundDetails | None:
    """Load the part of a trade's details that an export by fund needs."""
    if rights.copy_scope is None:
        for stored in _find_own_trades(view, rights, reference)[:1]:
            return _read_figures(view, rights, stored, read_released_state(view, stored.summary.id))
        return None
    if (shown := load_trade_details(view, rights, reference)) is None:
        return None
    said = shown.broker_said, shown.investor_said
    return FundDetails(shown.trade.status, shown.trade.broker_lei, *said, shown.funds, shown.agreed)


def _find_own_trades(view: StoreReader, rights: AccessRights, reference: str) -> list[TradeView]:
    own = (
        name for name in find_trade_ids(view, reference, rights.institution) if _is_own(view, rights, name)
    )
    return [stored for name in own if (stored := read_trade(view.connection, name)) is not None]


def _read_figures(
    view: StoreReader, rights: AccessRights, stored: TradeView, state: ReleasedState
) -> FundDetails:
    connection, trade = view.connection, stored.summary
    reader = Role.BROKER if rights.institution == trade.broker else Role.INVESTOR
    broker_said, investor_said = (
        list_statements(connection, trade.id, role, reader) or list_cancelled_statements(stored, role, reader)
        for role in (Role.BROKER, Role.INVESTOR)
    )
    funds = list_fund_states(state, find_uti_scope(connection, view.network.id.hex(), state.last))
    agreed = build_agreement(find_agreed(connection, trade.id))
    return FundDetails(trade.status, trade.broker, broker_said, investor_said, funds, agreed)


def _third_party_trade_by_reference(
    view: StoreReader, rights: AccessRights, copy_scope: DropCopyScope, reference: str
) -> TradeShown | None:
    own = (
        name
        for name in find_candidate_trades(view, reference, rights.institution)
        if _is_own(view, rights, name)
    )
    visible = (trade for name in own if (trade := _third_party_trade(view, copy_scope, name)) is not None)
    found = [trade for trade in visible if is_known_reference(view, trade, reference)]
    also = tuple(other.trade.trade for other in found[1:])
    return found[0].model_copy(update={"also": also}) if found else None


def _is_own(view: StoreReader, rights: AccessRights, name: str) -> bool:
    """Check that a trade belongs to the client's institution, without loading it."""
    return rights.institution in (find_parties(view.connection, name) or ())
