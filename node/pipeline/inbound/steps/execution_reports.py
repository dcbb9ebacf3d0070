"""Turn the verdict on an execution report (node.pipeline.executions) into a submission or a rejection.

The first report that ends an order's day is the block's execution notice. A later one that differs replaces
or cancels that notice, and one that adds nothing, such as "done for day" after the last fill, is dropped.
"""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.mapping.standards.execution_reports import CITED_FIELD, TRADE_DATE_FIELD, ReportKind, Shares
from adapters.messages import CodedText
from canonical.contracts.facade import format_block, is_rounding
from canonical.identifiers import Link, LinkKind
from canonical.journal.entry import add_lines
from canonical.journal.stances import Stance, StanceKind
from canonical.journal.working_orders import covers
from canonical.message import Cancellation, Confirmation, ExecutionNotice, Message, Role
from canonical.problems import Problem, Rule
from canonical.rules import Rules
from canonical.submission import Submission
from canonical.trade import OrderFormat
from node.consortium.network_state.rules_history import RulesUnavailableError
from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission, reject_valid_message
from node.pipeline.clients.open_orders import OpenOrder
from node.pipeline.executions.book import list_order_days, place_in_book
from node.pipeline.executions.keeper import BookKeeper, list_concerned
from node.pipeline.executions.ledger_names import choose_reference, find_holder
from node.pipeline.executions.notices import (
    BlockNotice,
    find_day_notice,
    list_bookings,
)
from node.pipeline.executions.placement import (
    DoubtfulReport,
    PlacedReport,
    Reason,
    RecordedReport,
    RepeatedReport,
    is_same_order,
)
from node.pipeline.executions.reader import load_execution, read_notice
from node.pipeline.executions.records import NOTHING, Execution, OrderDay, read_order
from node.pipeline.inbound.steps.rewrite_types import (
    Doubt,
    LocalRecord,
    Repeat,
    RewriteContext,
    RewriteResult,
)
from node.pipeline.terms.order_formats import choose_format, find_priced_formats, overrides

_NAMED_MAX: Final = 12
_DOUBTS: Final = {
    Reason.SEVERAL_DAYS: (CITED_FIELD, Rule.STRUCTURE, "report_of_several_days"),
    Reason.OTHER_TRADE: (CITED_FIELD, Rule.STRUCTURE, "cites_other_report"),
    Reason.TOTALS_DIFFER: (CITED_FIELD, Rule.SUM, "totals_differ_from_fill"),
    Reason.NIGHT_SESSION: (TRADE_DATE_FIELD, Rule.REQUIRED, "derive_night_session"),
    Reason.OTHER_DAY: (TRADE_DATE_FIELD, Rule.REQUIRED, "report_of_other_day"),
}


def name_report(sent: RewriteContext, submission: Submission) -> RewriteResult:
    """Give a report a reference that no other execution has, and let it cite no other order's notice."""
    connection, echo, (report, *others) = sent.connection, sent.ready.echo, submission.messages
    named = replace(report, reference=name_execution(connection, report, echo), replaces=None)
    if isinstance(named, Cancellation) and (notice := find_changed_notice(connection, report, echo)):
        named = replace(named, cancels=notice.reference)
    return submission if named == report else replace(submission, messages=(named, *others))


def name_execution(connection: sqlite3.Connection, report: Message, echo: Mapping[str, str]) -> str:
    """Return a report's reference on the ledger."""
    return choose_reference(connection, report, _read(report, echo))


def is_correction(report: Message, echo: Mapping[str, str]) -> bool:
    """Return whether a message replaces another, or is a report that busts or corrects a fill."""
    return report.replaces is not None or bool((execution := load_execution(echo)) and execution.is_change)


def place_report(sent: RewriteContext, submission: Submission) -> RewriteResult:
    """Point a report at the notice that it replaces or cancels, with the totals of that notice's day."""
    connection, report = sent.connection, submission.messages[0]
    if not isinstance(report, ExecutionNotice | Cancellation):
        return submission
    execution = _read(sent.ready.submission.messages[0], sent.ready.echo)
    # The matching tells a resend from another report with a used reference.
    if not execution.is_change and (holder := find_holder(connection, report, report.reference)):
        return _with_report(submission, replace(report, replaces=holder[0].replaces))
    if (problem := find_unknown_security(connection, report, sent.ready.echo)) is not None:
        # It reaches no notice, so a report with the ExecID that it cites is another order's.
        return replace(reject_valid_message(sent.client, sent.ready, problem), objections=())
    match verdict := place_in_book(connection, execution, sent.client.name):
        case RecordedReport(reason):
            return LocalRecord(reason)
        case DoubtfulReport():
            return Doubt(_describe_doubt(execution, verdict), tuple(_list_held(connection, verdict.between)))
        case RepeatedReport(own) if own.last != execution.exec_id:
            return Repeat(execution.exec_id)
        case RepeatedReport(own):  # its first submission may have been lost or rejected
            verdict = PlacedReport(own, own)
        case PlacedReport():
            pass
    result = _submit_day(sent, report, execution, verdict)
    return _with_report(submission, result) if isinstance(result, ExecutionNotice | Cancellation) else result


def find_changed_notice(
    connection: sqlite3.Connection, message: Message, echo: Mapping[str, str]
) -> BlockNotice | None:
    """Find the notice that a report changes; None if its day has none, or is in doubt."""
    verdict = place_in_book(connection, _read(message, echo))
    own = (
        verdict.before
        if isinstance(verdict, PlacedReport)
        else verdict.of
        if isinstance(verdict, RepeatedReport)
        else None
    )
    return find_day_notice(connection, own) if own else None


def find_unknown_security(
    connection: sqlite3.Connection, bust: Message, echo: Mapping[str, str]
) -> Problem | None:
    """Return the problem of a bust that can take effect only once its security is known.

    A bust without a notice is kept as its order's total, which the journal files under the security. If it
    were dropped, both firms could still book the void trade after the code is added.
    """
    code = load_control_values(echo).unknown_security
    if not code or find_changed_notice(connection, bust, echo) is not None:
        return None
    if list_bookings(connection, read_order(bust), None):  # the broker must cancel its confirmations now
        return None
    path, text = "terms.instrument", CodedText("bust_of_unknown_security")
    return build_problem(field=path, value=code, rule=Rule.UNKNOWN_INSTRUMENT, text=text, path=path)


def _read(report: Message, echo: Mapping[str, str]) -> Execution:
    return load_execution(echo) or read_notice(report)


def _with_report(submission: Submission, report: Message) -> Submission:
    is_same = report == submission.messages[0]
    return submission if is_same else replace(submission, messages=(report, *submission.messages[1:]))


def _submit_day(
    sent: RewriteContext, report: ExecutionNotice | Cancellation, execution: Execution, placed: PlacedReport
) -> ExecutionNotice | Cancellation | Repeat | LocalRecord | Doubt:
    """Return the message that gives an order's day its new total on the ledger, if it needs one."""
    connection, own, total = sent.connection, placed.after, placed.after.total or NOTHING
    before = find_day_notice(connection, placed.before)
    if execution.is_change and not (before and before.is_agreed):
        if problem := _check_bookings(connection, report, own, before):
            return Doubt(problem, ())
    if isinstance(report, Cancellation) or not total.quantity:
        if before is None:
            return LocalRecord("its order has no notice")
        links = own.order.links if isinstance(report, ExecutionNotice) else _join_links(report, own)
        void = Cancellation(
            reference=report.reference,
            broker=report.broker,
            investor=report.investor,
            cancels=before.reference,
        )
        return replace(void, links=links, remarks=report.remarks)
    # A later report ends the day. An earlier day that has never ended is booked without a notice.
    if before is None and execution.is_change and not (execution.has_ended and own.days == execution.days):
        return LocalRecord("its order has no notice")
    notice = _with_format(sent, _restate(report, execution, own, before), execution, own, before)
    if before is None:
        return notice
    # An equal fill states a cancelled trade anew, whereas a late "done for day" must not revive it.
    is_restated = before.is_released and execution.kind is not ReportKind.END
    # An agreed trade keeps its notice while a bust awaits consent, so an equal fill is a change too.
    is_undone = before.booked is None and placed.before.total not in (None, total)
    if not (is_restated or is_undone) and _adds_nothing(sent.parser, notice, before):
        return Repeat(before.reference)
    return replace(notice, replaces=before.reference)


def _restate(
    report: ExecutionNotice, execution: Execution, own: OrderDay, before: BlockNotice | None
) -> ExecutionNotice:
    """Give a report the dates, numbers and total of its order's day."""
    terms, block, total = report.terms, report.block, own.total or NOTHING
    if terms.trade_date not in own.days:
        settles = (
            before.sent.terms.settlement_date if before else own.settlement_date or terms.settlement_date
        )
        kept = before.sent.terms if before else terms
        terms = replace(terms, trade_date=own.days[0], settlement_date=settles, bond=kept.bond)
    if total != (block.quantity, block.price.value):
        block = replace(
            block, quantity=total.quantity, price=replace(block.price, value=total.price), gross=None
        )
    links = (
        _join_links(report, own) if execution.is_change or len(own.order.client_numbers) > 1 else report.links
    )
    return replace(report, terms=terms, block=block, links=links, replaces=None)


def _join_links(report: Message, own: OrderDay) -> tuple[Link, ...]:
    """List a report's links with the numbers of its order, and without any that the order never had."""
    numbers = own.order.links
    kept = [
        one
        for one in report.links
        if one.kind not in (LinkKind.CLIENT_ORDER, LinkKind.BROKER_ORDER) or one in numbers
    ]
    return tuple(dict.fromkeys((*kept, *numbers)))


def _with_format(
    sent: RewriteContext,
    notice: ExecutionNotice,
    execution: Execution,
    own: OrderDay,
    before: BlockNotice | None,
) -> ExecutionNotice:
    """Choose a notice's order format among its own, that of the one it replaces, and those of its fills."""
    stated, priced = notice.terms.order_format, find_priced_formats(sent.parser.directory, notice)
    if not priced or (stated is not None and before is not None and execution.is_change):
        return notice  # this is how a broker corrects the format
    formats = [stated, before.sent.terms.order_format if before else None, *own.formats]
    for other in list_order_days(sent.connection, own.order):  # it may have been accepted the evening before
        is_recent = timedelta(0) < own.days[0] - other.days[0] <= timedelta(days=1) and not other.is_closed
        formats += other.formats if is_recent and is_same_order(own.order, other.order) else ()
    found = choose_format(list(filter(None, formats)), priced)
    if found in (None, stated) or (
        found and stated is OrderFormat.PRINCIPAL and not overrides(stated, found, priced)
    ):
        return notice
    return replace(notice, terms=replace(notice.terms, order_format=found))


def _adds_nothing(parser: MessageParser, new: ExecutionNotice, before: BlockNotice) -> bool:
    """Return whether a report repeats its order's block, as last reported or as it is now booked.

    A value that it omits is no change. Nor is another venue, which is only that of a fill, unless the
    calculation confirms from it.
    """
    rules = _find_rules(parser, new)
    stated, block = new.terms.model_dump(exclude_none=True), format_block(new.block)
    if rules and not rules.agreeing.confirm_by_calculation:
        stated.pop("venue", None)
    decimals = (rules or Rules()).average_price.decimals + (2 if new.terms.bond else 0)
    known, sent = [before.sent.terms], format_block(before.sent.block)
    is_same = all(sent.get(name, value) == value for name, value in block.items())
    if before.booked is not None:
        terms, booked = before.booked
        known.append(terms)
        is_same = block["quantity"] == booked["quantity"] and is_rounding(block, booked, decimals)
    return is_same and any(stated.items() <= one.model_dump(exclude_none=True).items() for one in known)


def _find_rules(parser: MessageParser, message: ExecutionNotice | Confirmation) -> Rules | None:
    try:
        parties = (message.broker.lei or "", message.investor.lei or "")
        return parser.directory.state.rules_for(*parties, message.terms.trade_date)
    except RulesUnavailableError:
        return None


def _check_bookings(
    connection: sqlite3.Connection, change: Message, own: OrderDay, before: BlockNotice | None
) -> Problem | None:
    """Reject a change that leaves trades uncovered which were confirmed without the order's notice.

    The change does not say which funds it affects, so the broker must change the confirmations. The rejection
    puts that into its queue, also for a trade whose ClOrdIDs do not tie it to this order alone.
    """
    total, order = own.total or NOTHING, own.order
    every = [one for day in own.days for one in list_bookings(connection, order, day)]
    bookings = [one for one in every if one.is_agreed or before is None]
    is_named = all(
        order.security and one.orders and one.orders <= {*order.client_numbers} for one in bookings
    )
    # The totals hold such trades. Further fills may yet cover them, and a notice must not stay outdated.
    if not bookings or (is_named and (before is not None or not own.has_ended)):
        return None
    if total.quantity and all(one.lines for one in bookings):
        booked = add_lines([line for one in bookings for line in one.lines])
        if covers(booked._replace(quantity=total.quantity, price=total.price, step=own.step), booked):
            return None
    references = [*dict.fromkeys(name for one in bookings for name in one.references)]
    listed = ", ".join(references[:_NAMED_MAX]) + (", ..." if len(references) > _NAMED_MAX else "")
    text = CodedText("report_of_booked_order", references=listed)
    return build_problem(
        field="reference", value=change.reference, rule=Rule.NOT_ALLOWED, text=text, path="reference"
    )


def _describe_doubt(execution: Execution, doubt: DoubtfulReport) -> Problem:
    field, rule, code = _DOUBTS[doubt.reason]
    days = ", ".join(sorted({one.days[0].isoformat() for one, _ in doubt.between}))
    text = CodedText(code) if doubt.reason is Reason.NIGHT_SESSION else CodedText(code, day=days)
    ours, theirs = execution.order, doubt.between[0][0].order
    if doubt.reason is Reason.OTHER_TRADE and execution.kind is ReportKind.BUST:
        if ours.security and theirs.security and ours.security != theirs.security:
            text = CodedText(
                "cancels_other_trade", reference=execution.cites, known=theirs.security, stated=ours.security
            )
        elif ours.side and theirs.side and ours.side is not theirs.side:
            text = CodedText("cancels_other_side", reference=execution.cites)
    return build_problem(
        field=field, value=execution.cites if field == CITED_FIELD else "", rule=rule, text=text
    )


def _list_held(
    connection: sqlite3.Connection, between: Sequence[tuple[OrderDay, Shares | None]]
) -> Iterator[Stance]:
    """Yield a stance against the notice of each day that a rejected report would change."""
    for own, total in between:
        if (notice := find_day_notice(connection, own)) is not None:
            is_void = total == NOTHING and not notice.is_requested
            yield Stance(StanceKind.CANCELS if is_void else StanceKind.CORRECTS, notice.reference)


class ExecutionIntake:
    """The processor's calls for one client's messages. Only these write the book and the orders' totals."""

    def __init__(self, connection: sqlite3.Connection, parser: MessageParser, client: Client) -> None:
        self._connection, self._parser, self._client = connection, parser, client

    def take_open_order(self, raw: StoredArrival, item: OpenOrder) -> None:
        """Enter a report of an order that still works."""
        if keeper := self._open_book(raw):
            keeper.enter(item.execution)

    def take_rewritten(self, raw: StoredArrival, ready: ParsedSubmission, result: RewriteResult) -> None:
        """Enter a valid report that the rewrites have placed, before it is queued or answered."""
        if (
            ready.is_resend
            or not (execution := load_execution(ready.echo))
            or not (keeper := self._open_book(raw))
        ):
            return
        if isinstance(result, Repeat | LocalRecord):
            keeper.enter(execution, is_notice=isinstance(result, Repeat))
        # Only its order's confirmations are wrong, so later reports and bookings are judged by its totals.
        elif isinstance(result, Doubt) and execution.is_change and not result.between:
            keeper.hold(execution)
            keeper.enter(execution)
        elif isinstance(result, Submission):
            report = result.messages[0]
            if execution.is_change or not find_holder(self._connection, report, report.reference):
                keeper.enter(execution, is_notice=True)

    def take_queued(self, raw: StoredArrival, ready: ParsedSubmission) -> None:
        """Check a broker's queued confirmations against the size and the fills of their order."""
        confirmed = [one for one in ready.submission.messages if isinstance(one, Confirmation)]
        if confirmed and not ready.is_resend and (keeper := self._open_book(raw)):
            decimals = (_find_rules(self._parser, confirmed[0]) or Rules()).average_price.decimals
            reports = any(map(self._client.is_cumulative, self._client.settings.reads.values()))
            keeper.check_confirmed(confirmed, decimals, sends_reports=reports)

    def take_reply(self, raw: StoredArrival, reply: DirectReply) -> DirectReply:
        """Enter a rejected report. Return the reply, with the objections that it must raise."""
        execution = load_execution(reply.echo) if reply.answer.problems else None
        if execution is None or not (keeper := self._open_book(raw)):
            return reply
        if execution.kind is ReportKind.FILL and reply.valid is None:
            keeper.enter(execution)  # it still shows which day its order's later reports are about
        keeper.hold(execution)
        return self.aim_objections(reply)

    def aim_objections(self, reply: DirectReply) -> DirectReply:
        """Let a rejected report object to the notices that it would change, whatever ExecID it cites."""
        if (execution := load_execution(reply.echo)) is None:
            return reply
        concerned = list_concerned(self._connection, execution)
        return replace(reply, objections=tuple(_list_held(self._connection, concerned)))

    def _open_book(self, raw: StoredArrival) -> BookKeeper | None:
        # A third party does not speak for the firm. A note without a delegation would never leave.
        own = self._client.institution
        if (
            own.role is not Role.BROKER
            or self._client.settings.drop_copy
            or not self._parser.speaks_for(own.lei)
        ):
            return None
        return BookKeeper(self._connection, self._client.name, raw.id)
