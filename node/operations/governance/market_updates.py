"""Turn a folder of markets and calendars into the votes that bring the network up to date."""

from collections.abc import Callable, Iterator
from datetime import date, timedelta
from pathlib import Path
from typing import NamedTuple

from adapters.clock import current_time
from canonical.calendar import calendar_named
from node.consortium.network.act import SetCalendar, SetMarket, proposal_id
from node.consortium.network_state.proposals import ActRejectedError
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.market_clocks import with_clock
from node.consortium.setup.market_drift import (
    CycleUpdate,
    HolidayUpdate,
    MarketUpdate,
    NewMarket,
    list_market_updates,
)
from node.consortium.setup.shipped_markets import read_market_folder
from node.operations.governance.differences import continues
from node.operations.governance.master_files import DAYS_TO_VOTE
from node.operations.governance.statements import validate_act
from node.pipeline.replica.ledger_head import read_ledger_head
from node.reporting.inspection.store_reader import StoreReader

UpdateVote = SetCalendar | SetMarket


class UpdateVotes(NamedTuple):
    """The votes that a member can cast now. is_complete: no update had to be left out."""

    acts: tuple[UpdateVote, ...]
    is_complete: bool


def build_update_votes(
    view: StoreReader, folder: Path, since: date | None, notify: Callable[[str], None]
) -> UpdateVotes:
    """Build the votes for a folder's updates, and tell `notify` which must wait. Raises SetupError."""
    today, sp = current_time(view.zone).date(), view.settings.sp
    updates = list_market_updates(
        view.network_state, read_market_folder(folder), today, view.settings.ignore_shipped
    )
    wanted = dict.fromkeys(act for one in updates for act in _build_acts(one, since, today))
    # Votes are tried in order, because this member's own may decide a calendar that a market needs.
    trial, acts = load_network_state(view.connection, view.network), list[UpdateVote]()
    for position, built in enumerate(wanted, start=read_ledger_head(view.connection).size):
        act = built if since is not None else _join_proposal(trial, built, today)
        name = f"market {act.market.name}" if isinstance(act, SetMarket) else f"calendar {act.calendar.name}"
        try:
            _check_turn(trial, sp, act)
            trial.apply(sp, act, position, today)
        except ActRejectedError as error:
            notify(f"Not proposed now: {name}: {error}.")
        else:
            acts.append(act)
    return UpdateVotes(tuple(acts), len(acts) == len(wanted))


def _build_acts(update: MarketUpdate, since: date | None, today: date) -> Iterator[UpdateVote]:
    usual = today + timedelta(days=DAYS_TO_VOTE)
    match update:
        case HolidayUpdate(calendar=own):
            closed = tuple(sorted({*own.closed, *update.closed} - {*update.opened}))
            yield SetCalendar(calendar=own.model_copy(update={"closed": closed}))
        case NewMarket(market=file, calendar=calendar):
            if calendar is not None:
                yield SetCalendar(calendar=calendar)
            table = with_clock({**file.model_dump(), "from_trade_date": since or usual}, usual)
            yield validate_act(SetMarket, {"market": table}, f"{file.name}: ")
        case CycleUpdate(market=own):
            # A change that is near or past cannot wait for the usual week.
            start = max(min(usual, update.first.since), today + timedelta(days=1), own.from_trade_date)
            changes = {"cycles": update.cycles, "from_trade_date": since or start}
            yield validate_act(SetMarket, {"market": own.model_dump() | changes}, f"{own.name}: ")


def _join_proposal(state: NetworkState, act: UpdateVote, today: date) -> UpdateVote:
    """Return the open proposal of the same market, which a member has made on another day; else the act."""
    for one in (proposal.act for proposal in state.proposals.open):
        if isinstance(one, SetMarket) and isinstance(act, SetMarket) and one.market.from_trade_date > today:
            earlier, later = sorted((one.market, act.market), key=lambda market: market.from_trade_date)
            if continues(earlier, later):
                return one
    return act


def _check_turn(state: NetworkState, sp: str, act: UpdateVote) -> None:
    """Raise ActRejectedError if a vote must wait for other members."""
    proposal = state.proposals.get_open(proposal_id(act) or "")
    if proposal is not None and proposal.is_backed_by(sp):
        raise ActRejectedError("it waits for the other members' votes")
    if isinstance(act, SetMarket) and calendar_named(state.now.calendars, act.market.calendar) is None:
        raise ActRejectedError(f"repeat this once calendar {act.market.calendar} has its votes")
