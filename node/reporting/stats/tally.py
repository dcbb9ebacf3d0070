"""Running totals per relationship and trade date, and their conversion to report figures."""

import datetime
from array import array
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from decimal import ROUND_HALF_UP, Decimal
from typing import NamedTuple

from canonical.message import Role
from canonical.problems import Rule
from canonical.result import TradeStatus
from node.reporting.stats.finality import DecisionFinality
from node.reporting.stats.outcomes import Cause
from node.reporting.stats.report import Figures, Span
from node.reporting.stats.temp_tables import TradeEndState
from node.reporting.stats.trade import AGREED, BLOCK, FundName, MismatchCounts

_STATUS = {
    TradeStatus.UNMATCHED: "unmatched",
    TradeStatus.PENDING: "pending",
    TradeStatus.MISMATCHED: "mismatched",
    TradeStatus.DISQUALIFIED: "disqualified",
    TradeStatus.CANCELLED: "cancelled",
    TradeStatus.CANCEL_AGREED: "cancelled_after_match",
    TradeStatus.UNKNOWN: "unknown",
}
_MICROSECONDS = Decimal("0.000001")
_MILLISECONDS = Decimal("0.001")
IN_BLOCK, IN_FUND = "block", "fund"
_SHARE = Decimal("0.0001")


class TallyKey(NamedTuple):
    """A tally's trade date and relationship. The date is None for rejected messages that name none."""

    trade_date: datetime.date | None
    broker: str
    investor: str


def _times() -> "array[int]":
    return array("q")


@dataclass(slots=True)
class Tally:
    """Running totals for a set of trades. counts: keyed by the fields of node.reporting.stats.report.Figures.

    to_match, response: durations in microseconds, the latter by responding side. funds: counts by fund and
    how it was agreed, or open. unlike: mismatches by fund. ends, open: resolved and unresolved mismatches by
    level and field. contracts: the matching versions counted.
    """

    counts: Counter[str] = field(default_factory=Counter)
    to_match: "array[int]" = field(default_factory=_times)
    response: dict[Role, "array[int]"] = field(default_factory=lambda: {role: _times() for role in Role})
    funds: Counter[tuple[FundName, str]] = field(default_factory=Counter)
    unlike: Counter[FundName] = field(default_factory=Counter)
    ends: dict[tuple[str, str], MismatchCounts] = field(default_factory=dict)
    open: Counter[tuple[str, str]] = field(default_factory=Counter)
    causes: Counter[Cause] = field(default_factory=Counter)
    rules: Counter[tuple[Role | None, Rule]] = field(default_factory=Counter)
    contracts: set[str] = field(default_factory=set)

    def add_trade(self, standing: TradeEndState) -> None:
        """Count a trade by its final state. A disputed one counts only as disputed."""
        status = standing.status
        self.counts["trades"] += 1
        self.counts["funds"] += standing.funds
        if standing.finality is DecisionFinality.DISPUTED:
            self.counts["disputed"] += 1
            return
        self.counts["not_final"] += standing.finality is DecisionFinality.OPEN
        if status in AGREED:  # a request for a change can outlive the destroyed result that agreed the trade
            self.counts[f"agreed_{standing.how}" if standing.how else "unknown"] += 1
        else:
            self.counts[_STATUS[status]] += 1
        self.counts["change_waiting"] += status is TradeStatus.CHANGE_REQUESTED
        self.counts["funds_matched"] += standing.matched

    def add_mismatches(self, place: str, name: str, ends: MismatchCounts) -> None:
        """Add a field's mismatch counts to the tally."""
        known = self.ends.setdefault((place, name), MismatchCounts())
        known.mismatches += ends.mismatches
        known.by_broker += ends.by_broker
        known.by_investor += ends.by_investor
        known.dissolved += ends.dissolved

    def add(self, other: "Tally") -> None:
        """Add another tally's totals to this one."""
        self.counts.update(other.counts)
        self.to_match.extend(other.to_match)
        for role in Role:
            self.response[role].extend(other.response[role])
        self.funds.update(other.funds)
        self.unlike.update(other.unlike)
        for (place, name), ends in other.ends.items():
            self.add_mismatches(place, name, ends)
        self.open.update(other.open)
        self.causes.update(other.causes)
        self.rules.update(other.rules)
        self.contracts |= other.contracts

    def figures(self) -> Figures:
        """Convert the totals to report figures."""
        named = {name: count for name, count in self.counts.items() if count}
        return Figures(
            **named,
            on_time_share=on_time_ratio(self.counts),
            to_match=summarize_durations(self.to_match),
            mismatches=sum(ends.mismatches for ends in self.ends.values()),
        )


@dataclass(slots=True)
class TallySet:
    """All tallies of a statistics run, by relationship and trade date."""

    tallies: dict[TallyKey, Tally] = field(default_factory=dict)
    _groups: list[TallyKey] = field(default_factory=list)
    _numbers: dict[TallyKey, int] = field(default_factory=dict)

    def number(self, group: TallyKey) -> int:
        """Return a group's number in the temporary tables, creating its tally if it is new."""
        if group not in self._numbers:
            self._numbers[group] = len(self._groups)
            self._groups.append(group)
            self.tallies[group] = Tally()
        return self._numbers[group]

    def tally(self, number: int) -> Tally:
        """Return the tally of the group with this number."""
        return self.tallies[self._groups[number]]


def sum_tallies(tallies: Iterable[Tally]) -> Tally:
    """Return the sum of several tallies."""
    total = Tally()
    for tally in tallies:
        total.add(tally)
    return total


def mismatch_level(fund: FundName) -> str:
    """Return the level of a mismatch: "block" for BLOCK, else "fund"."""
    return IN_BLOCK if fund == BLOCK else IN_FUND


def count_agreed(counts: Counter[str]) -> int:
    """Return the number of agreed trades: those on time plus those late."""
    return counts["on_time"] + counts["late"]


def on_time_ratio(counts: Counter[str]) -> Decimal | None:
    """Return the fraction of uncancelled trades that were agreed on time, to four decimals."""
    base = counts["trades"] - counts["cancelled"] - counts["cancelled_after_match"]
    return (Decimal(counts["on_time"]) / base).quantize(_SHARE, ROUND_HALF_UP) if base else None


def summarize_durations(times: "array[int]") -> Span:
    """Return the count, median and 95th percentile of durations given in microseconds."""
    if not times:
        return Span()
    ordered = sorted(times)
    return Span(
        count=len(ordered),
        median_seconds=_seconds(_rank(ordered, 50)),
        p95_seconds=_seconds(_rank(ordered, 95)),
    )


def _rank(ordered: list[int], percent: int) -> int:
    """Return the nearest-rank percentile of a sorted list."""
    return ordered[-(-percent * len(ordered) // 100) - 1]


def _seconds(microseconds: int) -> Decimal:
    return (microseconds * _MICROSECONDS).quantize(_MILLISECONDS, ROUND_HALF_UP)
