"""Compares the open trades again once new rules are signed, without a message from either firm.

A node submits a reminder with `rematch`. Each covers a limited number of one trade date's sides, and the next
goes on where it ended. A trade is matched as by its own next message, so only what is new is reported.

The reminder names the position of the signature, and covers up to 250 sides that were opened before it, or
about 2,000 lines. A second reminder for the same sides, or one for superseded rules, changes nothing. A trade
is left as it is if it was ever agreed, if matching it would change such a trade or exceed a limit, or if only
the limits of its differences change.

A result has `agreed_late` if the sides then agree after the last deadline, either of the present rules or of
those at the trade's opening. Without deadlines, that is the end of the trade date or the start of the
settlement date. Only here does the sender's clock count too, if it is ahead of the ledger's: it can only
cause the question whether a firm has instructed by hand.
"""

from collections.abc import Callable, Container, Iterator
from dataclasses import replace
from datetime import UTC, date, datetime, time, timedelta
from functools import partial
from itertools import islice, takewhile
from typing import Final, NamedTuple

from pydantic import ValidationError

from canonical.base import Canonical
from canonical.contracts.matching.engine.admission import RejectedError, check_author, reject
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.comparison import Comparison, compare_trade
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.effects import Effects
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.reminders import FUNDS_COMPARED_MAX, SIDES_MAX
from canonical.contracts.matching.engine.storage import LastReport, iter_open, report_key
from canonical.contracts.matching.engine.trade import read_trade
from canonical.contracts.matching.engine.trust_bank import include_trust_bank
from canonical.contracts.state import Decision, View, Working
from canonical.identifiers import Party
from canonical.market import market_of
from canonical.message import Rematch, Reminder
from canonical.problems import Rule
from canonical.result import BlockState, FundState, Result, TradeStatus
from canonical.rules.versions import RulesOn, RulesVersions, rules_before

_POSITION_DIGITS: Final = 16  # a name in the list of open sides: the opening position in octal, then the id

MatchTouched = Callable[[Book, Context, Effects], list[Result]]
"""Pairs and compares a book's touched sides, closes the book, and returns the results."""
_Place = tuple[str, date]  # a relationship and a trade date


class RematchProgress(Canonical):
    """The last open side of a trade date that was compared under the rules signed at a position."""

    rules_position: int
    upto: str


class _Run(NamedTuple):
    """The matching of one trade. sides: the ids of its own. regroups: it has changed other sides too."""

    sides: tuple[str, ...]
    lines: int = 0
    decision: Decision = Decision({}, ())
    regroups: bool = False


def is_rematch(context: Context) -> bool:
    """Return whether an entry asks to compare the open trades under new rules."""
    first = context.entry.submission.messages[0]
    return isinstance(first, Reminder) and first.rematch is not None


def rematch(book: Book, context: Context, match_touched: MatchTouched, limits: Container[str]) -> Decision:
    """Compare the next portion of a trade date's open trades. Raises RejectedError.

    limits: the types of validation error which say that a trade is too large.
    """
    match_one = partial(_try_matching, match_touched, limits)
    reminder, request = _admit(book, context)
    state, place, signed = book.state, (book.relationship, reminder.trade_date), request.rules_position
    if signed != _find_signature(context.rules, reminder.trade_date):
        return Decision({}, ())  # later rules have been signed, and get a pass of their own
    if reminder.after != _find_start(state, place, signed):
        return Decision({}, ())  # the counterparty's node was first
    results, done, lines, last = list[Result](), set[str](), 0, reminder.after
    for name in list(islice(_iter_outdated(state, place, signed, last), SIDES_MAX)):
        side = name[_POSITION_DIGITS:]
        run = _Run(()) if side in done else _match_trade(state, context, request, side, match_one)
        # The ids of results and of new sides are unique only within one run of the matching. So a run that
        # reaches other trades shares its entry with no other results.
        if run.regroups and results:
            break
        _keep_changes(state, run.decision)
        results += (one for one in run.decision.outcomes if isinstance(one, Result))
        done, lines, last = done.union(run.sides), lines + run.lines, name
        if run.regroups or lines >= FUNDS_COMPARED_MAX:
            break
    state.put(_progress_key(place), RematchProgress(rules_position=signed, upto=last))
    return Decision(state.changes, tuple(results))


def find_due_rematch(view: View, place: tuple[date, str, str], rules: RulesOn) -> Reminder | None:
    """Find the reminder that applies new rules to the open trades of a trade date, broker and investor."""
    day, broker, investor = place
    state, where, signed = Working(view), (f"{broker}/{investor}", day), _find_signature(rules, day)
    after = _find_start(state, where, signed) if signed else ""
    if not signed or next(_iter_outdated(state, where, signed, after), None) is None:
        return None
    return Reminder(
        reference=f"rematch {day} {signed}",
        broker=Party(lei=broker),
        investor=Party(lei=investor),
        trade_date=day,
        deadline=time.min,
        after=after,
        rematch=Rematch(rules_position=signed),
    )


def _admit(book: Book, context: Context) -> tuple[Reminder, Rematch]:
    reminder, *others = context.entry.submission.messages
    if not isinstance(reminder, Reminder) or reminder.rematch is None or others:
        raise reject("kind", "reminder", Rule.NOT_ALLOWED, "a reminder must be the only message of its entry")
    if not book.has(Feature.RULES_AT_ONCE):
        text = "under this matching version, new rules reach a trade with its next message"
        raise reject("rematch", reminder.reference, Rule.UNSUPPORTED, text)
    check_author(reminder, context.entry.submission.sender)
    return reminder, reminder.rematch


def _find_signature(rules: RulesOn, day: date) -> int:
    """Return the position at which a trade date's rules were signed; 0 if no trade can be older than they."""
    if not isinstance(rules, RulesVersions) or not rules.signed_at:
        return 0
    versions = zip(reversed(rules.later), reversed(rules.signed_at), strict=True)
    return next((position for (since, _), position in versions if since <= day), 0)


def _progress_key(place: _Place) -> str:
    return f"rematched/{place[0]}/{place[1]}"


def _find_start(state: Working, place: _Place, signed: int) -> str:
    progress = state.get(_progress_key(place), RematchProgress)
    return progress.upto if progress is not None and progress.rules_position == signed else ""


def _iter_outdated(state: Working, place: _Place, signed: int, after: str) -> Iterator[str]:
    """Yield the names of the open sides beyond `after` that were opened before a signature."""
    names = (one.name for one in iter_open(state, place, after))
    return takewhile(lambda name: int(name[:_POSITION_DIGITS], 8) < signed, names)


def _match_trade(
    state: Working,
    context: Context,
    request: Rematch,
    name: str,
    match_one: Callable[[Book, Context], list[Result] | None],
) -> _Run:
    """Match one side's trade by its market's clock and the present rules, without changing `state`."""
    book = context.open_book(lambda key: state.get(key, Canonical))
    pair = book.list_pair(book.get(name))
    unchanged = _Run(tuple(one.id for one in pair), sum(len(one.lines) for one in pair))
    if _was_agreed(book, name):  # it keeps its rules, also with a pending request or while it is reopened
        return unchanged
    context = replace(context, market=market_of(context.entry.markets, pair[0].terms))
    for side in pair:
        book.touch(side)
    if (results := match_one(book, context)) is None:
        return unchanged
    before, others = context.open_book(book.state.view), book.touched.keys() - unchanged.sides
    if any(_was_agreed(before, one) for one in others):
        return unchanged
    if not others and (not results or _is_as_reported(before, context, request, name)):
        return unchanged
    opened = min(one.stored.opened for one in pair)
    marked = tuple(
        replace(one, agreed_late=True) if _agrees(one) and _is_late(context, request, one, opened) else one
        for one in results
    )
    return unchanged._replace(decision=Decision(book.state.changes, marked), regroups=bool(others))


def _try_matching(
    match_touched: MatchTouched, limits: Container[str], book: Book, context: Context
) -> list[Result] | None:
    """Return a trade's results; None if it would exceed a limit, or change an agreed trade.

    It then stays open and queued, and its next message is rejected with the reason. Rejecting the entry
    would keep the rules from all later trades.
    """
    try:
        return match_touched(book, context, Effects())
    except RejectedError:
        return None
    except ValidationError as error:
        if error.errors()[0]["type"] not in limits:
            raise
        return None


def _was_agreed(book: Book, name: str) -> bool:
    side = book.find(name)
    return side is not None and (side.is_locked or side.was_agreed)


def _is_as_reported(book: Book, context: Context, request: Rematch, name: str) -> bool:
    """Return whether the new rules leave a trade as it was. Missing the new limit too is no news."""
    side = book.get(name)
    earlier = replace(context, rules=rules_before(context.rules, request.rules_position))
    trades = (read_trade(book, one, side) for one in (earlier, context))
    old, new = (include_trust_bank(one, compare_trade(one)) for one in trades)
    last = book.state.get(report_key(book.get_trade_id(side)), LastReport)
    matched = sum(one.status.is_matched for one in new.funds)
    # The last report may be older than the earlier rules, if those were replaced before their own pass.
    is_current = last is not None and (last.status, last.matched) == (new.status, matched)
    return is_current and _outline(old) == _outline(new)


def _outline(found: Comparison) -> list[object]:
    """Reduce a finding to its statuses, figures and record, without the limits that were applied."""
    states: list[BlockState | FundState] = [found.block, *found.funds]
    outlines = (
        replace(state, differences=tuple(replace(one, tolerance=None) for one in state.differences))
        for state in states
    )
    return [found.status, found.record, *outlines]


def _agrees(result: Result) -> bool:
    """Return whether both firms now agree. A trust bank's affirmation would then release the trade."""
    return result.status is TradeStatus.MATCH_AGREED or result.waiting is not None


def _is_late(context: Context, request: Rematch, result: Result, opened: int) -> bool:
    """Return whether a trade's last deadline has passed, so that a firm may have instructed it by hand.

    The deadlines of the rules at its opening count too: the firms have worked to those. Without any
    deadline, the time is up when the trade date ends or the settlement date begins.
    """
    terms, ledger = result.terms, context.entry.time
    # The ledger's clock stands still while most members are silent, and must not hide a passed deadline.
    sent = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=request.sent_at)
    now = max(ledger, sent.astimezone(ledger.tzinfo))
    context = replace(context, market=market_of(context.entry.markets, terms))
    local = (context.market.on_its_clock(now) if context.market else now).replace(tzinfo=None)
    for position in (None, opened):
        if deadlines := context.get_rules(terms.trade_date, position=position).deadlines.remind_at:
            if local >= datetime.combine(terms.trade_date, deadlines[-1]):
                return True
        elif local.date() > terms.trade_date or local.date() >= terms.settlement_date:
            return True
    return False


def _keep_changes(state: Working, decision: Decision) -> None:
    for key, record in decision.changes.items():
        if record is None:
            state.delete(key)
        else:
            state.put(key, record)
