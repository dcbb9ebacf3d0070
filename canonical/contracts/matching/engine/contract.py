"""The engine's entry point: one ledger entry in, its outcomes and the changed records out."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import date
from typing import Final

from pydantic import ValidationError

from canonical.contracts.arithmetic import contract_arithmetic
from canonical.contracts.matching.engine.admission import (
    AdmittedMessage,
    RejectedError,
    StatementMessage,
    admit_entry,
    build_source,
    find_role,
    merge_problems,
)
from canonical.contracts.matching.engine.affirmed import join_affirmed
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.context import Context, find_market
from canonical.contracts.matching.engine.disclosure import update_disclosure
from canonical.contracts.matching.engine.drafts import DraftHandler
from canonical.contracts.matching.engine.earlier.drafts import LikenessHandler
from canonical.contracts.matching.engine.earlier.orders import retire_booked_reports
from canonical.contracts.matching.engine.earlier.requests import RequestHandler
from canonical.contracts.matching.engine.earlier.single_funds import merge_by_funds
from canonical.contracts.matching.engine.effects import Effects
from canonical.contracts.matching.engine.equal_books import EqualBooksHandler
from canonical.contracts.matching.engine.features import FIRST_VERSION, Feature
from canonical.contracts.matching.engine.fund_records import WholeView
from canonical.contracts.matching.engine.fund_steps import decide_one_fund
from canonical.contracts.matching.engine.lapses import lapse_after_pairing, restore_affirmations
from canonical.contracts.matching.engine.late_allocations import rejoin_allocations
from canonical.contracts.matching.engine.lines import pair_by_lines
from canonical.contracts.matching.engine.needless import drop_ended_citations, renew_replacements
from canonical.contracts.matching.engine.order_changes import apply_order_totals, change_order
from canonical.contracts.matching.engine.orders import merge_by_order
from canonical.contracts.matching.engine.pairing import pair_sides
from canonical.contracts.matching.engine.processing import ConsentNeededError, Processor
from canonical.contracts.matching.engine.references import link_known_references
from canonical.contracts.matching.engine.released_reports import release_reports, restore_reports
from canonical.contracts.matching.engine.rematch import is_rematch, rematch
from canonical.contracts.matching.engine.reminders import note_markets, remind
from canonical.contracts.matching.engine.results import Reporter
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import (
    merge_by_quantity,
    total_broker_blocks,
    update_waiting,
)
from canonical.contracts.matching.engine.statement import collect_accounts
from canonical.contracts.matching.engine.storage import account_key
from canonical.contracts.state import Decision, Entry, View
from canonical.message import Cancellation, Reminder, Role
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule
from canonical.result import Receipt, Rejection, Result
from canonical.rules.versions import RulesOn

_TOO_LARGE: Final = Problem(
    field="quantity",
    rule=Rule.OUT_OF_RANGE,
    text="the total of this trade's allocations is too large: correct their quantities",
    path="quantity",
)
_TOO_MANY: Final = Problem(
    field="funds",
    rule=Rule.TOO_LARGE,
    text="this trade has too many funds, or a fund's details are too long: split or shorten it",
)
_LIMITS: Final[Mapping[str, Problem]] = {
    Rule.OUT_OF_RANGE: _TOO_LARGE,
    "too_long": _TOO_MANY,
    "string_too_long": _TOO_MANY,
}


def apply_version(version: int, view: View, entry: Entry, rules: RulesOn, contract: str) -> Decision:
    """Apply one entry with the features of matching/6 or a later version."""
    context, whole = Context(entry, rules, contract, version=version), WholeView(view)
    by_fund = version >= FIRST_VERSION[Feature.FUND_RECORDS]
    with contract_arithmetic():
        if by_fund and (decision := decide_one_fund(view, context, _apply_entry)) is not None:
            return decision
        decision = _apply_entry(whole, context)
        return Decision(whole.store(decision.changes, by_fund=by_fund), decision.outcomes)


def _apply_entry(view: View, context: Context) -> Decision:
    book, entry = context.open_book(view), context.entry
    try:
        if is_rematch(context):
            return rematch(book, context, _match_touched, _LIMITS)
        if _is_reminder(entry):
            return remind(book, context)
        return _decide(book, replace(context, market=find_market(book, entry)))
    except RejectedError as error:
        return _build_rejection(context, error.problems)
    except ValidationError as error:
        # messages that are each within the layout's limits can exceed them together
        if (problem := _LIMITS.get(error.errors()[0]["type"])) is None:
            raise
        return _build_rejection(context, (problem,))


def _decide(book: Book, context: Context) -> Decision:
    messages, effects = link_known_references(book, admit_entry(context.entry)), Effects()
    amended = None
    if book.has(Feature.NEEDLESS):
        messages, amended = renew_replacements(book, drop_ended_citations(book, messages))
    handler = _open_handler(book, context, effects)
    if not _file_request(handler, messages, amended) and (agreed := _process(handler, messages)):
        book, effects = context.open_book(book.state.view), Effects()
        handler = _open_handler(book, context, effects)
        handler.request(book.get(agreed), messages)
    handler.finish()

    results = _match_touched(book, context, effects)
    sources = tuple([one.source for one in messages])
    receipt = Receipt(
        **context.identify("receipt"),
        to=sources[0].author,
        sources=sources,
        trade_date=_find_trade_date(context.entry),
    )
    return Decision(book.state.changes, (receipt, *results))


def _match_touched(book: Book, context: Context, effects: Effects) -> list[Result]:
    """Pair and compare the touched sides, close the book, and return the results."""
    reporter = Reporter(book, context, effects)
    results = list(reporter.report_cancelled())
    release_reports(book, context)
    total_broker_blocks(book, effects.continued)
    pair_sides(book)
    if book.has(Feature.LINES):
        pair_by_lines(book)
    else:
        merge_by_funds(book)
    merge_by_quantity(book)
    merge_by_order(book)
    restore_affirmations(book)
    rejoin_allocations(book, context)
    join_affirmed(book, context, effects)
    if book.has(Feature.ORDER_TOTALS):
        apply_order_totals(book, context, effects)
    else:
        retire_booked_reports(book)
    lapse_after_pairing(book)
    results += reporter.report_late_figures()
    results += reporter.report_changed()
    results += reporter.report_calculations()
    results += reporter.report_repetitions()
    results += reporter.report_restatements()

    update_waiting(book)
    update_disclosure(book, context)
    note_markets(book, context.entry.markets)
    book.close(context.local_time)
    return results


def _open_handler(book: Book, context: Context, effects: Effects) -> DraftHandler | RequestHandler:
    if book.has(Feature.EQUAL_BOOKS):
        return EqualBooksHandler(book, context, effects)
    return (LikenessHandler if book.has(Feature.DRAFTS) else RequestHandler)(book, context, effects)


def _file_request(
    handler: DraftHandler | RequestHandler, messages: list[AdmittedMessage], amended: TradeSide | None
) -> bool:
    """File an entry that changes an agreed trade without naming one of its messages. Else return False.

    amended: the side of the ended message that the entry replaces.
    """
    if amended is not None:
        for one in messages:
            handler.book.register.check_unused(one)
        handler.request(amended, messages)
        return True
    is_report = isinstance(handler, DraftHandler) and change_order(handler, messages)
    return is_report or handler.request_implicitly(messages)


def _process(handler: DraftHandler | RequestHandler, messages: list[AdmittedMessage]) -> str | None:
    """Apply the messages. Return the id of an agreed side that they would change. Raises RejectedError."""
    book, context = handler.book, handler.context
    restore_reports(book, messages)
    processor = Processor(book, context, handler.effects, context.entry.submission.messages)
    problems, blocked = list[Problem](), list[ConsentNeededError]()
    for incoming in messages:
        try:
            book.register.check_unused(incoming)
            if blocked and _is_fund_replacement(messages):
                continue  # the old line is still there: the request is tried out without it
            if not handler.respond(incoming):
                processor.process(incoming)
        except ConsentNeededError as error:
            blocked.append(error)
        except RejectedError as error:
            problems += error.problems
    if problems:
        raise merge_problems([*(blocked[0].problems if blocked else ()), *problems], len(messages))
    return blocked[0].side if blocked else None


def _is_fund_replacement(messages: list[AdmittedMessage]) -> bool:
    """Return whether an entry cancels one fund of a message, and then only states that fund anew."""
    first, *others = (one.message for one in messages)
    return (
        isinstance(first, Cancellation)
        and first.account is not None
        and all(isinstance(one, StatementMessage) for one in others)
        and collect_accounts(others) == {account_key(first.account)}
    )


def _is_reminder(entry: Entry) -> bool:
    return any(isinstance(one, Reminder) for one in entry.submission.messages)


def _find_trade_date(entry: Entry) -> date | None:
    return next(
        (one.terms.trade_date for one in entry.submission.messages if isinstance(one, StatementMessage)), None
    )


def _build_rejection(context: Context, problems: tuple[Problem, ...]) -> Decision:
    """Reject an entry. A node's reminder, or a stranger's entry, is answered to nobody."""
    submission = context.entry.submission
    messages = () if _is_reminder(context.entry) else submission.messages
    role = find_role(messages[0], submission.sender) if messages else None
    rejection = Rejection(
        **context.identify("rejection"),
        to=role,
        sources=tuple(
            build_source(one, role or one.author or Role.BROKER, submission.source) for one in messages
        ),
        trade_date=_find_trade_date(context.entry) if messages else None,
        problems=problems[:PROBLEMS_PER_MESSAGE_MAX],
    )
    return Decision({}, (rejection,))
