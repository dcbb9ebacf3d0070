"""Reports the trades that are still open at a deadline, market by market.

A node submits the reminder. Each covers a limited number of trades, and the next goes on where it ended.

That limit is the oldest 250 unmatched sides, or 2,000 funds. Pending requests are reported too. An early
reminder is rejected, and a second one is ignored. Auditors see it in its firm's name, without a raw message.

A deadline needs its own ledger entry. By their own clocks, two nodes would report two states of a trade.
Attached to the next message, the report would delay that message, or never come on an idle network.

New times apply only to future trade dates, or yesterday's trades would be reported again. Two firms' own
times replace the network's, to spare them unwanted reminders. They cannot opt out, but can choose a late
hour.
"""

from dataclasses import replace
from datetime import date, datetime, time
from typing import Final

from canonical.calendar import Calendar
from canonical.contracts.matching.engine.admission import check_author, reject
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.context import Context, list_deadlines, select_deadline_calendars
from canonical.contracts.matching.engine.results import report_at_deadline
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.storage import (
    Reminded,
    TradedIn,
    iter_open,
    open_day_key,
    traded_key,
)
from canonical.contracts.matching.engine.trade import read_trade
from canonical.contracts.state import Decision, View, Working
from canonical.identifiers import Party
from canonical.market import Market, market_of
from canonical.message import Reminder
from canonical.problems import Rule
from canonical.result import Deadline, Result
from canonical.rules.versions import RulesOn

SIDES_MAX: Final = 250
FUNDS_COMPARED_MAX: Final = 2_000
_NO_MARKET: Final = ""


def find_due_reminder(
    view: View,
    place: tuple[date, str, str],
    rules: RulesOn,
    now: datetime,
    markets: tuple[Market, ...] = (),
    calendars: tuple[Calendar, ...] = (),
    *,
    version: int = 6,
) -> Reminder | None:
    """Find the reminder that is due for a trade date, broker and investor, in a matching version."""
    day, broker, investor = place
    calendars = select_deadline_calendars(version, calendars)
    state, relationship = Working(view), f"{broker}/{investor}"
    if view(open_day_key((relationship, day))) is None:
        return None
    traded = state.get(traded_key((relationship, day)), TradedIn)
    for name in traded.markets if traded is not None else (_NO_MARKET,):
        market = _find_named(markets, name, day)
        local = (market.on_its_clock(now) if market else now).replace(tzinfo=None)
        passed = [
            at for at in list_deadlines(rules, market, day, calendars) if datetime.combine(day, at) <= local
        ]
        after = _find_start(state, _progress_key(relationship, day, name), passed[-1]) if passed else None
        if after is not None:
            return Reminder(
                reference=" ".join(filter(None, ("reminder", name, str(day), str(passed[-1]), after))),
                broker=Party(lei=broker),
                investor=Party(lei=investor),
                trade_date=day,
                deadline=passed[-1],
                after=after,
                market=name or None,
            )
    return None


def _find_named(markets: tuple[Market, ...], name: str, day: date) -> Market | None:
    return next((one for one in reversed(markets) if one.name == name and one.from_trade_date <= day), None)


def _progress_key(relationship: str, day: date, market: str) -> str:
    return f"reminded/{relationship}/{day}" + (f"/{market}" if market else "")


def _find_start(state: Working, key: str, deadline: time) -> str | None:
    """Return where a deadline's next reminder starts; None if it, or a later one, is done."""
    last = state.get(key, Reminded)
    if last is None or last.deadline < deadline:
        return ""
    return last.upto if last.deadline == deadline and not last.is_whole else None


def remind(book: Book, context: Context) -> Decision:
    """Report the trades that were open before a reminder's deadline. Raises RejectedError."""
    reminder, *others = context.entry.submission.messages
    if not isinstance(reminder, Reminder) or others:
        raise reject("kind", "reminder", Rule.NOT_ALLOWED, "a reminder must be the only message of its entry")
    day, name, markets = reminder.trade_date, reminder.market or _NO_MARKET, context.entry.markets
    context = replace(context, market=_find_named(markets, name, day))
    deadline, key = _check_deadline(context, reminder), _progress_key(book.relationship, day, name)
    if _find_start(book.state, key, deadline.at) != reminder.after:
        return Decision({}, ())  # the counterparty's node was first
    results, funds, last = list[Result](), 0, reminder.after
    for count, listed in enumerate(iter_open(book.state, (book.relationship, day), reminder.after)):
        if count == SIDES_MAX or funds >= FUNDS_COMPARED_MAX:
            return Decision({key: Reminded(deadline=deadline.at, upto=last)}, tuple(results))
        side, last = book.get(listed.half), listed.name
        is_late = listed.since < datetime.combine(day, deadline.at)
        if is_late and _name_market(markets, side) == name and book.get_trade_id(side) == side.id:
            results.append(report_at_deadline(read_trade(book, context, side), deadline))
            funds += results[-1].funds_total
    return Decision({key: Reminded(deadline=deadline.at, is_whole=True)}, tuple(results))


def _check_deadline(context: Context, reminder: Reminder) -> Deadline:
    if reminder.market and context.market is None:
        raise reject(
            "market", reminder.market, Rule.UNKNOWN_CODE, "this network has no such market on that day"
        )
    check_author(reminder, context.entry.submission.sender)
    times = context.get_rules(reminder.trade_date).deadlines.remind_at
    if reminder.deadline not in times:
        raise reject("deadline", str(reminder.deadline), Rule.NOT_ALLOWED, "the rules have no such deadline")
    if context.local_time < (due := datetime.combine(reminder.trade_date, reminder.deadline)):
        raise reject(
            "deadline",
            due.isoformat(),
            Rule.NOT_ALLOWED,
            "this deadline has not passed yet on the ledger's clock",
        )
    return Deadline(
        at=reminder.deadline, number=times.index(reminder.deadline) + 1, of=len(times), market=reminder.market
    )


def _name_market(markets: tuple[Market, ...], side: TradeSide) -> str:
    market = market_of(markets, side.terms)
    return market.name if market is not None else _NO_MARKET


def note_markets(book: Book, markets: tuple[Market, ...]) -> None:
    """Record the markets of the changed sides, so that their deadlines are watched."""
    for side in book.list_touched() if markets else ():
        key, name = traded_key((book.relationship, side.terms.trade_date)), _name_market(markets, side)
        known = book.state.get(key, TradedIn) or TradedIn(markets=())
        if name not in known.markets:
            book.state.put(key, TradedIn(markets=tuple(sorted((*known.markets, name)))))
