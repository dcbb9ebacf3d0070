"""Add up a firm's touches: its straight-through rate, and the ranking of causes.

Unlike the other statistics these are local: only this node knows its clients' rejected messages.

The default period is the 30 days up to the firm's last trade date. Reports ends it with the last rejected
message instead, if that came up to six days later. The trend compares the touches a day in the earlier and
the later half of the days that have trades. `yakujo trade stats` leaves the touches out with `--at`, with
`--verify`, and from its sheets.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from decimal import ROUND_DOWN, ROUND_UP, Decimal
from math import inf
from typing import Final

from canonical.guest_ids import is_guest_id
from canonical.identifiers import Lei
from node.core.base.output_model import OutputModel
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import CureKind, QueueItem
from node.reporting.breaks.base.touch_causes import Touch, TouchCause
from node.reporting.breaks.queue.settlement_queue import list_settlement_problems
from node.reporting.breaks.touches.cure_advice import choose_advice
from node.reporting.breaks.touches.cures import name_cause
from node.reporting.breaks.touches.open_touches import list_open_touches
from node.reporting.breaks.touches.touches import TouchReader
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex

DEFAULT_DAYS: Final = 30
SUBJECTS_MAX: Final = 3
_SHARE: Final = Decimal("0.0001")


class TouchTrend(OutputModel):
    """The average touches a day, in the earlier and in the later half of a period's days with trades."""

    earlier: Decimal
    later: Decimal


class RankedCause(OutputModel):
    """The touches of one cause with one counterparty, which is None if it is unknown.

    trades: those among the touches; the rest are messages without a trade. trend: None for a single day.
    subjects: the most frequent codes, fields, markets or currencies.
    cure_kind: None if no setting is left to cure it.
    subject_touches: the touches with one of these subjects. A wait that has ended no longer has its code.
    """

    cause: TouchCause
    name: Words
    counterparty: str | None
    counterparty_lei: Lei | None
    touches: int
    trades: int
    trend: TouchTrend | None
    subjects: tuple[str, ...]
    subject_touches: int
    cure: Words
    cure_kind: CureKind | None


class TouchReport(OutputModel):
    """A firm's touches of the trade dates from `first` to `last`, with the most frequent cause first.

    messages: rejected or waiting ones that belong to no trade. straight_through: the trades without a touch.
    straight_through_share: of trades and messages together, rounded down; None without any.
    """

    institution: str
    institution_lei: Lei
    first: date
    last: date
    trades: int
    messages: int
    straight_through: int
    straight_through_share: Decimal | None
    touches: int
    causes: tuple[RankedCause, ...]


class TouchCounter:
    """Counts the touches of a node's firms, with one cache. seconds_max: for each firm's uncached trades."""

    def __init__(self, seconds_max: float = inf) -> None:
        self._reader, self._seconds_max = TouchReader(), seconds_max

    def read(
        self,
        view: StoreReader,
        index: TradeIndex,
        lei: str,
        days: DateRange,
        at: datetime,
        *,
        problems: Iterable[QueueItem] | None = None,
    ) -> list[Touch]:
        """List a firm's touches; a former guest's count for its successor. Raises TouchesPendingError.

        problems: from `list_settlement_problems`, if the caller has them already.
        """
        found = self._reader.read(
            view, index, lei, (days.first, days.last), at, seconds_max=self._seconds_max
        )
        if problems is None:
            problems = list_settlement_problems(view, index, lei, days, at)
        found = [*found, *list_open_touches(problems, found)]
        present = view.network_state.guests.get_present_firm
        return [
            replace(one, counterparty=present(one.counterparty)) if is_guest_id(one.counterparty) else one
            for one in found
        ]

    def report(
        self,
        view: StoreReader,
        index: TradeIndex,
        lei: str,
        days: DateRange,
        at: datetime,
        *,
        is_shown: bool = True,
    ) -> TouchReport:
        """Count a firm's touches. is_shown: false leaves out counterparties and all values of messages."""
        touches = self.read(view, index, lei, days, at)
        if not is_shown:
            touches = [replace(one, counterparty="", subject="") for one in touches]
        trades = {day: index.counted(lei, day).total() for day in index.days(lei, days.first, days.last)}
        return build_touch_report(view, lei, days, touches, trades)


def choose_days(view: StoreReader, index: TradeIndex, lei: str, at: datetime) -> DateRange:
    """Return the default period, which ends on a firm's latest trade date."""
    today = at.astimezone(view.zone).date()
    last = index.latest_day(lei, today) or today
    return DateRange(last - timedelta(days=DEFAULT_DAYS - 1), last)


def list_served_firms(view: StoreReader) -> list[str]:
    """List by name the firms that this node serves. A guest's trades count for its sponsor."""
    served = view.network_state.served_by(view.settings.sp)
    return sorted((lei for lei in served if not is_guest_id(lei)), key=view.name_of)


def build_touch_report(
    view: StoreReader, lei: str, days: DateRange, touches: Sequence[Touch], trades: Mapping[date, int]
) -> TouchReport:
    """Rank some touches. trades: the number of all trades, by trade date."""
    groups = defaultdict[tuple[TouchCause, str], list[Touch]](list)
    for one in touches:
        groups[one.cause, one.counterparty].append(one)
    active = sorted({*trades, *(one.day for one in touches)})
    causes = [_rank(view, lei, group, active) for group in groups.values()]
    messages = len(list_stopped_messages(touches))
    touched = len({one.trade for one in touches if one.trade})
    count = max(sum(trades.values()), touched)  # another process may have indexed more meanwhile
    whole, straight = count + messages, count - touched
    return TouchReport(
        institution=view.name_of(lei),
        institution_lei=lei,
        first=days.first,
        last=days.last,
        trades=count,
        messages=messages,
        straight_through=straight,
        straight_through_share=(Decimal(straight) / whole).quantize(_SHARE, ROUND_DOWN) if whole else None,
        touches=len(touches),
        causes=tuple(sorted(causes, key=lambda one: (-one.touches, one.cause, one.counterparty or ""))),
    )


def list_stopped_messages(touches: Iterable[Touch]) -> list[Touch]:
    """Return one touch for each message that belongs to no trade."""
    # A rejected file has no reference, so each counts by itself.
    found = {(one.day, one.reference or place): one for place, one in enumerate(touches) if not one.trade}
    return list(found.values())


def select_frequent_subjects(group: Sequence[Touch]) -> dict[str, list[Touch]]:
    """Return the touches of one cause under its most frequent subjects."""
    subjects = Counter(one.subject for one in group if one.subject).most_common(SUBJECTS_MAX)
    return {name: [one for one in group if one.subject == name] for name, _ in subjects}


def _rank(view: StoreReader, lei: str, group: Sequence[Touch], days: Sequence[date]) -> RankedCause:
    cause, other, half = group[0].cause, group[0].counterparty, len(days) // 2
    earlier = sum(one.day < days[half] for one in group)
    later = _average(len(group) - earlier, len(days) - half)
    subjects = select_frequent_subjects(group)
    advice = choose_advice(view, lei, group)
    return RankedCause(
        cause=cause,
        name=name_cause(cause),
        counterparty=view.name_of(other) or None,
        counterparty_lei=other or None,
        touches=len(group),
        trades=sum(one.trade is not None for one in group),
        trend=TouchTrend(earlier=_average(earlier, half), later=later) if half else None,
        subjects=tuple(subjects),
        subject_touches=sum(map(len, subjects.values())),
        cure=advice.text,
        cure_kind=advice.kind,
    )


def _average(touches: int, days: int) -> Decimal:
    """Round up, so that zero means that the cause has not occurred."""
    return (Decimal(touches) / days).quantize(Decimal("0.1"), ROUND_UP)
