"""Add up a period's trades into the figures of the page's reports. docs/clerks/reports.md defines them.

`name_figures` alone decides in which figures a trade counts. Both a figure and the list of its trades come
from it, so the two cannot differ.
"""

from array import array
from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import dataclass, field
from decimal import Decimal
from typing import TypeVar

from canonical.amounts import total
from canonical.diagnosis.cause import Kind
from node.reporting.stats.outcomes import Cause
from node.reporting.stats.period_trades import PeriodTrade, TradeOutcome
from node.reporting.stats.report import Span
from node.reporting.stats.tally import on_time_ratio, summarize_durations

Key = TypeVar("Key", bound=Hashable)

TRADES, DUE, BREAKS, TIMED, FAILS = "trades", "due", "breaks", "timed", "fails"
CAUSE_PREFIX = "cause."  # no page links to these figures, but addresses that users have saved do
NO_CAUSE = Cause("")  # of a break in which no field differs, such as funds that do not add up
_MINUTE = 60_000_000  # microseconds
_LIMITS = (_MINUTE, 15 * _MINUTE, 60 * _MINUTE, 4 * 60 * _MINUTE, 24 * 60 * _MINUTE)
DURATIONS = ("under_1m", "under_15m", "under_1h", "under_4h", "under_1d", "over_1d")
"""The figures of the time to match; each begins at the limit of the one before."""


def name_figures(trade: PeriodTrade) -> Iterator[str]:
    """Yield the name of each figure in which a trade counts."""
    yield TRADES
    yield trade.standing
    if trade.standing is not TradeOutcome.CANCELLED:
        yield DUE
    if trade.statistics.to_match is not None:
        yield TIMED
        yield DURATIONS[bisect_right(_LIMITS, trade.statistics.to_match)]
    if trade.statistics.causes is not None:
        yield BREAKS
        roots = [one for one in trade.statistics.causes if one.kind != Kind.FOLLOWS]
        yield from map(name_cause, roots or trade.statistics.causes or [NO_CAUSE])
    if trade.fail is not None:
        yield FAILS
        yield trade.fail


def name_cause(cause: Cause) -> str:
    """Return the name of a cause's figure, such as "cause.commission.explained.rounding"."""
    return CAUSE_PREFIX + ".".join(cause)


def parse_cause(name: str) -> Cause | None:
    """Return the cause that a figure counts; None for any other name."""
    parts = name.removeprefix(CAUSE_PREFIX).rsplit(".", 2)
    return Cause(*parts) if name.startswith(CAUSE_PREFIX) and len(parts) == len(Cause._fields) else None


def select_trades(trades: Iterable[PeriodTrade], figure: str, currency: str = "") -> list[PeriodTrade]:
    """Return the trades that a figure counts. currency: only those with an amount in it."""
    found = (trade for trade in trades if figure in name_figures(trade))
    return [trade for trade in found if not currency or currency == _currency_of(trade)]


@dataclass(slots=True)
class PeriodFigures:
    """The figures of some trades. counts: trades by figure. amounts: of fails, by currency."""

    counts: Counter[str] = field(default_factory=Counter)
    amounts: dict[str, dict[str, Decimal]] = field(default_factory=dict)
    _times: "array[int]" = field(default_factory=lambda: array("q"))

    def add(self, trade: PeriodTrade) -> None:
        """Count a trade."""
        for name in name_figures(trade):
            self.counts[name] += 1
            if name == trade.fail:
                add_amount(self.amounts.setdefault(name, {}), trade)
        if trade.statistics.to_match is not None:
            self._times.append(trade.statistics.to_match)

    @property
    def due(self) -> int:
        """The number of trades that were not cancelled."""
        return self.counts[DUE]

    @property
    def on_time_share(self) -> Decimal | None:
        """The same-day match rate as a fraction; None if all trades were cancelled."""
        return on_time_ratio(self.counts)

    @property
    def to_match(self) -> Span:
        """The median and 95th percentile of the time to match."""
        return summarize_durations(self._times)


def sum_figures(trades: Iterable[PeriodTrade]) -> PeriodFigures:
    """Add up some trades."""
    return group_figures(trades, lambda _: None).get(None) or PeriodFigures()


def group_figures(
    trades: Iterable[PeriodTrade], key: Callable[[PeriodTrade], Key]
) -> dict[Key, PeriodFigures]:
    """Add up trades by a key, such as their counterparty."""
    found: dict[Key, PeriodFigures] = {}
    for trade in trades:
        if (group := key(trade)) not in found:
            found[group] = PeriodFigures()
        found[group].add(trade)
    return found


def add_amount(amounts: dict[str, Decimal], trade: PeriodTrade) -> None:
    """Add a trade's amount to the sum of its currency, if it has one."""
    if (currency := _currency_of(trade)) and trade.row.amount is not None:
        amounts[currency] = total([amounts.get(currency, Decimal(0)), Decimal(trade.row.amount)])


def _currency_of(trade: PeriodTrade) -> str | None:
    return trade.row.currency if trade.row.amount is not None else None
