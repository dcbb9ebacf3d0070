"""Describe the drift of markets, calendars and signed cycles for `yakujo check` and `yakujo status`.

Commands cannot decrypt signed rules. So the running node records what it finds in them.
"""

import shlex
import sqlite3
from collections.abc import Iterator, Sequence
from datetime import date
from typing import Final

from pydantic import TypeAdapter

from node.consortium.network_state.state import NetworkState
from node.consortium.setup.market_drift import (
    CycleDeparture,
    CycleUpdate,
    HolidayUpdate,
    MarketUpdate,
    NewMarket,
    list_cycle_departures,
    list_market_updates,
)
from node.consortium.setup.settings import NodeSettings
from node.consortium.setup.shipped_markets import get_shipped_folder, load_shipped
from node.core.store.store import read_setting, save_setting

_RECORD: Final = "cycle departures"
_DAYS_NAMED: Final = 3
Departures = list[tuple[tuple[str, str], CycleDeparture]]
_DEPARTURES: Final = TypeAdapter(Departures)


def list_market_notices(
    settings: NodeSettings, state: NetworkState, today: date, recorded: Departures
) -> Iterator[str]:
    """Yield a text for the shipped updates, and one for each departure from a client's rules."""
    updates = list_market_updates(state, load_shipped(), today, settings.ignore_shipped)
    # A network without any market has asked for none.
    updates = [one for one in updates if state.now.markets or not isinstance(one, NewMarket)]
    if updates:
        yield (
            f"this release has {'; '.join(_describe_updates(updates))}. To keep the network's own, name them "
            f"in ignore_shipped in node.toml. To vote for the update: `{format_command(settings, updates)}`"
        )
    for sides, one in _list_departures(state, settings.sp, today, recorded):
        broker, investor = (state.now.by_lei[lei].name for lei in sides)
        yield (
            f"{broker} and {investor} have signed T+{one.signed_days}, but {describe_departure(one)}. Both "
            "have a queue item. To follow the market, they sign rules without [rules.settlement]: one by "
            "`yakujo propose rules`, the other by approving that"
        )


def describe_departure(departure: CycleDeparture) -> str:
    """Say which markets settle how, and from when."""
    return f"the cycle of {' and '.join(departure.markets)} is T+{departure.days} from {departure.since} on"


def format_command(settings: NodeSettings, updates: Sequence[MarketUpdate] = ()) -> str:
    """Return the command that votes for the shipped updates."""
    node = settings.file.parent if settings.file is not None else "."
    removes = any(isinstance(one, HolidayUpdate) and one.opened for one in updates)
    words = ["yakujo", "propose", "master-data", str(get_shipped_folder()), str(node)]
    return shlex.join([*words, "--replace"] if removes else words)


def _describe_updates(updates: Sequence[MarketUpdate]) -> Iterator[str]:
    if names := [one.market.name for one in updates if isinstance(one, NewMarket)]:
        yield f"the new market{'s' if names[1:] else ''} {', '.join(names)}"
    for one in updates:
        if isinstance(one, CycleUpdate):
            kind = f" for a {one.first.kind.replace('_', ' ')}" if one.first.kind else ""
            yield f"T+{one.first.days}{kind} in market {one.market.name} from {one.first.since} on"
        elif isinstance(one, HolidayUpdate):
            for word, days in (("closed", one.closed), ("open", one.opened)):
                more = f" and {len(days) - _DAYS_NAMED} more days" if days[_DAYS_NAMED:] else ""
                if named := ", ".join(map(str, days[:_DAYS_NAMED])):
                    yield f"calendar {one.calendar.name} {word} on {named}{more}"


def _list_departures(state: NetworkState, sp: str, today: date, recorded: Departures) -> Departures:
    """List the departures from the rules of a provider's firms; the recorded ones for unreadable rules."""
    found = Departures()
    for sides, own in list_cycle_departures(state, state.served_by(sp), today).items():
        known = [one for of, one in recorded if of == sides and one.is_due(today)] if own is None else own
        found += [(sides, one) for one in known]
    return found


def record_departures(connection: sqlite3.Connection, state: NetworkState, sp: str, today: date) -> None:
    """Store the departures that the running node finds, if they have changed."""
    recorded = read_departures(connection)
    if (found := _list_departures(state, sp, today, recorded)) != recorded:
        save_setting(connection, _RECORD, _DEPARTURES.dump_json(found).decode())


def read_departures(connection: sqlite3.Connection) -> Departures:
    """Return the departures that the node has last recorded."""
    return _DEPARTURES.validate_json(read_setting(connection, _RECORD) or "[]")
