"""Count each trade's final state, and the ledger time that it took to match."""

import datetime
import sqlite3
from array import array
from bisect import bisect_right
from contextlib import closing
from typing import NamedTuple

from canonical.message import Role
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.network_state.market_rules import clock_for_security
from node.reporting.stats.finality import DecisionFinality
from node.reporting.stats.tally import Tally, TallySet, mismatch_level
from node.reporting.stats.temp_tables import HalfTables, TradeEndState
from node.reporting.stats.trade import OPEN


class LedgerTimeline(NamedTuple):
    """The ledger time of all entries. firsts: each block's first position. times: in microseconds."""

    firsts: "array[int]"
    times: "array[int]"

    def at(self, position: int) -> int:
        """Return the ledger time of the entry at a position, in microseconds."""
        return self.times[bisect_right(self.firsts, position) - 1]


def load_timeline(connection: sqlite3.Connection) -> LedgerTimeline:
    """Load the first position and ledger time of every block."""
    found = LedgerTimeline(array("q"), array("q"))
    query = "SELECT first, time FROM archive WHERE fault IS NULL AND entries > 0 ORDER BY first"
    with closing(connection.execute(query)) as rows:
        for first, time in rows:
            found.firsts.append(first)
            found.times.append(time)
    return found


class MatchCutoffs:
    """Cache of on-time cut-offs: a time of day on the trade date, in each market's time zone."""

    def __init__(self, network: Network, by: datetime.time) -> None:
        self._network = network
        self._by = by
        self._known: dict[tuple[datetime.date, str | None, str | None], int] = {}

    def wait_for_progress(self, day: datetime.date, isin: str | None, country: str | None) -> int:
        """Return the cut-off for a security traded on a day, in microseconds since 1970."""
        key = (day, isin if self._network.markets else None, country)
        if key not in self._known:
            moment = clock_for_security(self._network, isin, day, country).moment(day, self._by)
            self._known[key] = to_microseconds(moment)
        return self._known[key]


class FinalStateCounter:
    """The last step of counting, which adds the temporary tables' contents to the tallies."""

    def __init__(self, halves: HalfTables, counted: TallySet, times: LedgerTimeline) -> None:
        self._halves = halves
        self._counted = counted
        self._times = times

    def count_all(self) -> None:
        """Tally the final trade states, remaining mismatches, unmatched funds and amendments."""
        for _, standing in self._halves.end_states():
            self._stands(standing, self._counted.tally(standing.group))
        for number, fund, name, is_open in self._halves.mismatches():
            tally, place = self._counted.tally(number), mismatch_level(fund)
            if is_open:
                tally.open[place, name] += 1
            else:
                tally.ends[place, name].dissolved += 1
        for number, fund, trades in self._halves.unmatched():
            self._counted.tally(number).funds[fund, OPEN] += trades
        for number, after, amended in self._halves.amendments():
            name = "amended_after_match" if after else "amended_before_match"
            self._counted.tally(number).counts[name] += amended

    def _stands(self, standing: TradeEndState, tally: Tally) -> None:
        tally.add_trade(standing)
        timing = measure_trade(standing, self._times)
        if timing.agreed is not None:
            tally.counts["on_time" if timing.agreed <= standing.until else "late"] += 1
        if timing.response is not None:
            role, took = timing.response
            tally.response[role].append(took)
        if timing.to_match is not None:
            tally.to_match.append(timing.to_match)


class TradeTiming(NamedTuple):
    """A trade's times, in microseconds. agreed: the ledger time since which it is agreed.

    to_match: from the second side's first message until then. response: that side, and how long it took.
    """

    agreed: int | None
    to_match: int | None = None
    response: tuple[Role, int] | None = None


def measure_trade(standing: TradeEndState, times: LedgerTimeline) -> TradeTiming:
    """Return when a trade was agreed and how long that took. A disputed trade is not agreed."""
    holds = standing.agreed_at is not None and standing.finality is not DecisionFinality.DISPUTED
    agreed = times.at(standing.agreed_at) if holds and standing.agreed_at is not None else None
    if standing.broker is None or standing.investor is None:
        return TradeTiming(agreed)
    first, second = (times.at(at) for at in sorted((standing.broker, standing.investor)))
    answers = Role.BROKER if standing.broker > standing.investor else Role.INVESTOR
    return TradeTiming(agreed, agreed - second if agreed is not None else None, (answers, second - first))
