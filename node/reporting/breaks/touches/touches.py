"""List a firm's touches of some trade dates, for Today, Reports, the API, commands and the rehearsal.

They are derived from the store's history, so a touch stays counted once it is resolved. Only the trades with
an exception are read. docs/clerks/reports.md has the definition. The caller must check access: only those
who may read all of the firm's trades.

These are no touches:
- Messages: an exact resend, an order, and a wait behind another message.
- Breaks: differing quantities, prices or funds, a rounding difference, or several possible counterparts, if
  messages end the break within 15 minutes without any of the firm's users. The action that resolves a break,
  and the delay that the break causes, are no further touches.
- Missing steps: a wait of up to 15 minutes, a wait before the last deadline (or else the end of the trade
  date), and a step that a system still sends on the trade date. A requested change counts as a missing step
  if it is unanswered at the end of its day.
- Instructions: a wait for another instruction's cancellation, and an SSI that the counterparty's node
  supplies within a minute. Nor is it a touch if, within 15 minutes, a message brings the missing details or
  the custodian's unmatched or pending status ends.
- Questions that an advance answer, a message or the counterparty ends within 15 minutes.
- Actions that a guest's own user takes in time. The sponsor's action for a guest is a touch.

A trade also counts as touched for as long as Today lists it as not instructed, or its settlement needs the
firm. An instruction that is on its way does not count, and a missing confirmation of settlement is only a
fail.
"""

import json
import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import date, datetime, time
from typing import Final

from adapters.clock import monotonic
from canonical.release.finding import CLOSED_DAY, DUPLICATE, LATE_RELEASE, UNAPPROVED
from canonical.result import TradeStatus
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.setup.page_settings import Act
from node.core.base.identity import CLIENT_LOGIN
from node.core.store.store import fetch_all
from node.pipeline.history.trade_results import list_later_positions
from node.pipeline.trade_notes.clearance import CLEARANCE, find_trade
from node.reporting.breaks.base.touch_causes import Incident, Touch, TouchCause
from node.reporting.breaks.touches.message_touches import list_message_touches
from node.reporting.breaks.touches.settlement_touches import list_settlement_incidents
from node.reporting.breaks.touches.trade_touches import list_matching_incidents
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.eventful_trades import PASSING, find_day_end
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade

CACHED_MAX: Final = 250_000  # trades
_DAY: Final = 86_400 * 1_000_000
_LATE_DAYS: Final = 10  # after a period, in which a rejected message can still belong to one of its trades

BREAK_CAUSES: Final = frozenset(
    map(
        TouchCause,
        ("rounding", "charges", "quantity", "price", "funds", "dates", "other_terms", "pairing", "refused"),
    )
)
_STEPS: Final = frozenset((TouchCause.UNSENT, TouchCause.UNCONFIRMED, TouchCause.UNAFFIRMED))
CAUSES_BY_ACT: Final[dict[str, TouchCause]] = {
    Act.AFFIRM: TouchCause.UNAFFIRMED,
    Act.CONFIRM: TouchCause.UNCONFIRMED,
    Act.PAIR: TouchCause.PAIRING,
    **dict.fromkeys((Act.CUSTODIAN_CANCELLED, Act.TAKE_OVER), TouchCause.CUSTODIAN),
    **dict.fromkeys((Act.CONSENT, Act.CANCEL), TouchCause.CONSENT),
    **dict.fromkeys((Act.REFUSE, Act.DISPUTE), TouchCause.REFUSED),
    **dict.fromkeys(
        (Act.RELEASE, Act.APPROVE_DETAILS, Act.CONFIRM_DATE, Act.CONFIRM_FIGURES, Act.ANOTHER_TRADE),
        TouchCause.HELD,
    ),
    **dict.fromkeys((Act.FURTHER_TRADE, Act.REPLACE_EARLIER), TouchCause.POSSIBLE_DUPLICATE),
    **dict.fromkeys((Act.NOT_INSTRUCTED, Act.INSTRUCTED_BY_HAND), TouchCause.LATE_RELEASE),
    **dict.fromkeys(
        (Act.ACCEPT, Act.CORRECT, Act.WITHDRAW, Act.RETRACT, Act.REINSTRUCT, Act.RECALCULATE),
        TouchCause.MANUAL_CHANGE,
    ),
}
_BY_QUESTION: Final = {
    DUPLICATE: TouchCause.POSSIBLE_DUPLICATE,
    LATE_RELEASE: TouchCause.LATE_RELEASE,
    UNAPPROVED: TouchCause.HELD,
    CLOSED_DAY: TouchCause.HELD,
}
"""The questions that a person answers; the nodes answer all others."""

# The login of a sponsor's user who acts for a guest ends in " for GUEST". An API client is no person.
_ACTIONS: Final = f"""SELECT DISTINCT trade, deed ->> 'act' FROM deed WHERE institution = ?1 AND day >= ?2
    AND deed ->> 'did' IN ('acted', 'proposed') AND (?3 OR instr(deed ->> 'person', ' for ' || ?1))
    AND deed ->> 'person' NOT GLOB '{CLIENT_LOGIN}*'"""  # noqa: S608 - a constant
_QUESTIONS: Final = """SELECT position, note, (
        SELECT MIN(position) FROM clearance WHERE topic = asked.topic AND is_answer AND upto >= asked.upto)
    FROM clearance AS asked WHERE due >= ?1 AND NOT is_answer AND ?3 IN (addressee, note ->> 'institution')
    AND note ->> 'question' IN (SELECT value FROM json_each(?2))"""


class TouchesPendingError(Exception):
    """The time for a reading has run out. The same reader's next one continues the work."""


def list_touches(
    view: StoreReader, index: TradeIndex, institution: str, first_day: date, last_day: date, at: datetime
) -> list[Touch]:
    """Bring the index up to date, and list a firm's touches. at: decides which deadlines have passed."""
    index.catch_up(view, math.inf)
    return TouchReader().read(view, index, institution, (first_day, last_day), at)


class TouchReader:
    """Reader of the indexed trades' touches, which rereads most trades only after a change."""

    def __init__(self) -> None:
        self._cached: dict[tuple[str, int], list[Incident]] = {}  # by firm and version of the trade's mark

    def read(
        self,
        view: StoreReader,
        index: TradeIndex,
        lei: str,
        days: tuple[date, date],
        at: datetime,
        *,
        seconds_max: float = math.inf,
    ) -> list[Touch]:
        """List a firm's touches by day, one for each trade and cause. Raises TouchesPendingError."""
        first, last = days
        # A market's day can begin before the network's.
        eve = date.fromordinal(max(first.toordinal() - 1, 1))
        trades, incidents = dict[str, IndexedTrade](), defaultdict[str, list[Incident]](list)
        for trade, own in self._read_histories(
            view, index, lei, days, to_microseconds(at), until=monotonic() + seconds_max
        ):
            trades[trade.id], incidents[trade.id] = trade, list(own)

        acted = defaultdict[str, list[Incident]](list)
        for target, named in (
            (incidents, _list_questions(view, lei, eve)),
            (acted, _list_actions(view, lei, eve)),
        ):
            known = index.find_trades(lei, (name for name, _ in named))
            for name, incident in named:
                if name in known:
                    trades[known[name].id] = known[name]
                    target[known[name].id].append(incident)

        begin, end = (to_microseconds(datetime.combine(day, time(), view.zone)) for day in (eve, last))
        messages = list(list_message_touches(view, index, lei, (begin, end + _LATE_DAYS * _DAY)))
        stopped = {one.trade for one in messages}
        found = [*{(one.trade or place, one.cause): one for place, one in enumerate(messages)}.values()]
        for name, trade in trades.items():
            own = _select_incidents(incidents[name], acted[name], was_stopped=name in stopped)
            found += (one.for_trade(trade, lei) for one in own)
        return sorted(
            (one for one in found if first <= one.day <= last), key=lambda one: (one.day, one.reference)
        )

    def _read_histories(
        self,
        view: StoreReader,
        index: TradeIndex,
        lei: str,
        days: tuple[date, date],
        now: int,
        *,
        until: float,
    ) -> Iterator[tuple[IndexedTrade, list[Incident]]]:
        if len(self._cached) > CACHED_MAX:
            self._cached = {}
        for trade, version in index.list_eventful(lei, *days):
            if version is None and now <= find_day_end(view, trade):
                continue  # it only waits
            if version is None or (found := self._cached.get((lei, version))) is None:
                found = list_matching_incidents(view, trade, now)
                found += list_settlement_incidents(view, lei, trade) if version is not None else ()
                # Only a waiting trade can get a touch from the mere passing of time.
                if version is not None and (not trade.is_open or trade.status is TradeStatus.MISMATCHED):
                    self._cached[lei, version] = found
                    if monotonic() > until:
                        raise TouchesPendingError
            yield trade, found


def _select_incidents(
    found: Sequence[Incident], acted: Sequence[Incident], *, was_stopped: bool
) -> list[Incident]:
    """Keep one incident for each cause of a trade. acted: its users' actions."""
    steps = {one.cause: one for one in acted}
    ended_by_user = set[TouchCause]()
    # A break has not passed by itself if a user changed the trade.
    if TouchCause.MANUAL_CHANGE in steps:
        ended_by_user |= BREAK_CAUSES
    # Nor has a rounding, if a user affirmed or confirmed the other side's amounts.
    if _STEPS & steps.keys():
        ended_by_user.add(TouchCause.ROUNDING)
    kept = {one.cause: one for one in found if not one.is_passing or one.cause in ended_by_user}
    # A step that a user took, or whose message was rejected, is not counted again for being late.
    if was_stopped or _STEPS & steps.keys():
        kept = {cause: one for cause, one in kept.items() if cause not in _STEPS}
    # The action that resolves a break is that break's touch.
    if BREAK_CAUSES & kept.keys():
        resolving = {TouchCause.MANUAL_CHANGE, *_STEPS, *BREAK_CAUSES}
        steps = {cause: one for cause, one in steps.items() if cause not in resolving}
    return list((steps | kept).values())


def _list_actions(view: StoreReader, lei: str, since: date) -> list[tuple[str, Incident]]:
    """List the actions of a firm's users by trade, also those for its guests.

    A guest's own user is not among them: the page is its only link, and the sponsor has nothing to do.
    """
    return [
        (trade, Incident(CAUSES_BY_ACT[act]))
        for firm in (lei, *(one.id for one in view.network_state.guests.of_sponsor(lei)))
        for trade, act in fetch_all(view.connection, _ACTIONS, firm, since.isoformat(), firm == lei)
        if act in CAUSES_BY_ACT
    ]


def _list_questions(view: StoreReader, lei: str, since: date) -> list[tuple[str, Incident]]:
    """List by trade the questions that a firm had to answer, or for which its instructions were held."""
    store, times, found = view.connection, EntryTimes(view.connection), []
    for position, text, answered in fetch_all(
        store, _QUESTIONS, since.isoformat(), json.dumps([*_BY_QUESTION]), lei
    ):
        note, ends = CLEARANCE.validate_json(text), [] if answered is None else [answered]
        # A later result of either trade ends the question, as when a cancellation follows its rebooking.
        for name, last in ((note.trade, note.position), (note.earlier, note.earlier_position)):
            if name is not None and last is not None:
                ends += list_later_positions(store, find_trade(store, note, name), last)
        # A user's quick answer still counts, as an action.
        if not ends or times.at(min(ends)) - times.at(position) > PASSING:
            cause = _BY_QUESTION[note.question]
            found.append((find_trade(store, note, note.trade), Incident(cause)))
    return found
