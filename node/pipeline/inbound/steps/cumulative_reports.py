"""Handle cumulative execution reports, each of which replaces the previous one for its order.

A broker sends a report for every fill, correction and end of an order. The first that ends the order is the
block's execution notice. A later one that differs, because a fill was cancelled or the order continued,
replaces that notice; one that adds nothing, such as "done for day" after the last fill, is dropped.
"""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date
from decimal import localcontext
from typing import NamedTuple

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.contracts.facade import (
    Half,
    Values,
    contradict,
    format_block,
    is_rounding,
    link_text,
    links_of,
    list_references,
    list_released,
    named,
    relationship,
)
from canonical.identifiers import Link, LinkKind
from canonical.journal.entry import Line, add_lines, read_statements
from canonical.journal.working_orders import covers
from canonical.message import Cancellation, Confirmation, ExecutionNotice, Kind, Message, Role
from canonical.problems import Problem, Rule
from canonical.release.arithmetic import CONTEXT
from canonical.rules import Rules
from canonical.source import Source
from canonical.submission import Submission
from canonical.trade import Terms
from node.consortium.network_state.rules_history import RulesUnavailableError
from node.core.store import decrypted_table
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.history.by_reference import find_pending_submissions, pair_key
from node.pipeline.history.executions import ORDER_LINKS, is_other_order, list_cited, list_orders
from node.pipeline.history.sides import (
    find_linked_sides,
    find_shared_report,
    list_messages_in_force,
    list_superseded,
    load_side,
    open_state,
)

_CORRECTED_EXECUTION = "19"  # the echo of a report that busts or corrects a fill
_EXECUTION_TYPE, _TRADE_DATE = "150", "75"
_ORDER_ENDS = ("3", "4", "B", "C")  # done for day, cancelled, calculated, expired
_NAMED_MAX = 12


class BlockNotice(NamedTuple):
    """The latest execution notice for an order.

    sent: as it came. has_funds: it came with its funds, in an allocation report. booked: the terms and
    figures of its block, if an allocation report or an agreed amendment states them. is_released: its
    trade was cancelled, and the matching keeps it until the broker acts again.
    """

    sent: ExecutionNotice
    has_funds: bool
    booked: tuple[Terms, Values] | None = None
    is_agreed: bool = False
    is_released: bool = False

    @property
    def reference(self) -> str:
        """The reference by which it is replaced or cancelled."""
        return self.sent.reference


def link_earlier_report(
    connection: sqlite3.Connection, parser: MessageParser, submission: Submission, echo: Mapping[str, str]
) -> Submission | Problem | None:
    """Point a report at the execution notice that it replaces or cancels; None if it adds nothing.

    A report that cites an earlier one can only change a submitted notice: the order is still open.
    """
    message = submission.messages[0]
    before = find_changed_notice(connection, message, echo)
    is_change = isinstance(message, Cancellation) or (before is None and is_correction(message, echo))
    if is_change and not (before and before.is_agreed):
        # A change that reaches no notice is dropped, so not even an open confirmation would learn of it.
        is_dropped = before is None and (isinstance(message, Cancellation) or message.replaces is not None)
        if problem := _check_booked(connection, message, with_open=is_dropped):
            return problem
    if isinstance(message, ExecutionNotice):
        if before is None or before.reference == message.reference:
            return submission if before is not None or message.replaces is None else None
        # An equal fill states a cancelled trade anew, whereas a late "done for day" must not revive it.
        is_restated = before.is_released and echo.get(_EXECUTION_TYPE) not in _ORDER_ENDS
        if not is_restated and _adds_nothing(parser, message, before):
            return None
        update = {"replaces": before.reference}
    elif isinstance(message, Cancellation):
        if before is None:
            return None
        update = {"cancels": before.reference}
    else:
        return submission
    messages = (message.model_copy(update=update), *submission.messages[1:])
    return submission.model_copy(update={"messages": messages})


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
    if _check_booked(connection, bust, with_open=True):  # the broker must cancel its confirmations now
        return None
    path, text = "terms.instrument", CodedText("bust_of_unknown_security")
    return build_problem(field=path, value=code, rule=Rule.UNKNOWN_INSTRUMENT, text=text, path=path)


def is_correction(report: Message, echo: Mapping[str, str]) -> bool:
    """Return whether a report busts or corrects a fill."""
    return report.replaces is not None or bool(echo.get(_CORRECTED_EXECUTION))


def _check_booked(connection: sqlite3.Connection, message: Message, *, with_open: bool) -> Problem | None:
    """Reject a bust or correction that leaves agreed trades without an execution report uncovered.

    They are parts of the order, or were booked while it worked. The report does not say which funds it
    affects, so the broker must change the confirmations; the rejection puts that into its queue.
    with_open: also if they are only confirmed so far.
    """
    orders = [link for link in message.links if link.kind in ORDER_LINKS]
    given = named(link_text(one.kind, one.value) for one in orders if one.kind is LinkKind.BROKER_ORDER)
    day = message.terms.trade_date if isinstance(message, ExecutionNotice) else None
    references, parties = dict[str, None](), (message.broker.lei or "", message.investor.lei or "")
    booked = dict[object, list[Line]]()
    for link in orders:
        for side in find_linked_sides(connection, pair_key(message), link.kind, link.value):
            broker = side if side.role is Role.BROKER else load_side(connection, side.other)
            if broker is not None and (broker.agreed or with_open) and day in (None, side.terms.trade_date):
                names = named(links_of(broker))
                if LinkKind.EXECUTION not in names and not contradict(given, names):
                    references |= dict.fromkeys(list_references(broker))
                    booked[broker.id] = _list_booked(connection, broker)
        for one, _ in _on_the_way(connection, parties, link) if with_open else ():
            if isinstance(one, Confirmation) and day in (None, one.terms.trade_date):
                references[one.reference] = None
                booked[one.reference] = _read_lines((one,))
    if not references or _is_covered(message, [*booked.values()]):
        return None
    listed = ", ".join([*references][:_NAMED_MAX]) + (", ..." if len(references) > _NAMED_MAX else "")
    text = CodedText("report_of_booked_order", references=listed)
    return build_problem(
        field="reference", value=message.reference, rule=Rule.NOT_ALLOWED, text=text, path="reference"
    )


def _list_booked(connection: sqlite3.Connection, broker: Half) -> list[Line]:
    """List the funds of a broker's side, or the asset manager's if the broker has only accepted them."""
    for side in filter(None, (broker, load_side(connection, broker.other))):
        sent = list_messages_in_force(connection, side)
        if lines := [line for _, own in sent for line in _read_lines(own) if line.fund]:
            return lines
    return []


def _read_lines(messages: Sequence[Message]) -> list[Line]:
    return [line for one in read_statements(messages, Role.BROKER) for line in one.lines]


def _is_covered(report: Message, booked: Sequence[Sequence[Line]]) -> bool:
    """Return whether a report's totals cover some trades. One whose funds are unknown is not covered."""
    if not isinstance(report, ExecutionNotice) or not all(booked):
        return False
    [reported] = _read_lines((report,))
    with localcontext(CONTEXT):
        return covers(reported, add_lines([line for own in booked for line in own]))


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


def _find_rules(parser: MessageParser, notice: ExecutionNotice) -> Rules | None:
    try:
        parties = (notice.broker.lei or "", notice.investor.lei or "")
        return parser.directory.state.rules_for(*parties, notice.terms.trade_date)
    except RulesUnavailableError:
        return None


def find_changed_notice(
    connection: sqlite3.Connection, message: Message, echo: Mapping[str, str]
) -> BlockNotice | None:
    """Find the notice that a message changes. One order's report never replaces a block of several orders."""
    order = next((link.value for link in message.links if link.kind is LinkKind.BROKER_ORDER), None)
    if order is None:
        return None
    if isinstance(message, Cancellation):
        return _find_busted(connection, message, order, echo)
    parties = (message.broker.lei or "", message.investor.lei or "")
    day = message.terms.trade_date if isinstance(message, ExecutionNotice) else None
    found = find_order_notice(connection, parties, order, day)
    if found is not None and found.has_funds and day is not None and _names_several_orders(found.sent):
        return None
    return found


def _find_busted(
    connection: sqlite3.Connection, bust: Cancellation, order: str, echo: Mapping[str, str]
) -> BlockNotice | None:
    """Find the notice that a bust ends. An OrderID may recur, so the latest may be of another order."""
    parties, day = (bust.broker.lei or "", bust.investor.lei or ""), read_stated_day(echo)
    if day is not None and (of_day := find_order_notice(connection, parties, order, day)) is not None:
        return of_day
    cited = list_cited(connection, bust, order, echo.get(_CORRECTED_EXECUTION) or bust.cancels)
    cited = [one for one in cited if not is_other_order(bust, one)]
    # The notice that it cites counts even against its date, since some engines state the day of the bust.
    if cited and (named := find_order_notice(connection, parties, order, cited[0].terms.trade_date)):
        return named
    last = find_order_notice(connection, parties, order, None)
    if last is None or (
        is_other_order(bust, last.sent) and names_other_security(bust, echo, last.sent.terms)
    ):
        return None
    if day is None:
        return last
    # It is dated otherwise and cites another fill, so only the client's order number can still tie them.
    is_tied = not list_orders(bust, LinkKind.CLIENT_ORDER).isdisjoint(
        list_orders(last.sent, LinkKind.CLIENT_ORDER)
    )
    return last if is_tied else None


def names_other_security(change: Message, echo: Mapping[str, str], terms: Terms) -> bool:
    """Return whether a bust or correction has another ISIN than some terms, if both have one."""
    own = change.terms.instrument if isinstance(change, ExecutionNotice) else load_control_values(echo)
    isin = own.isin
    return None not in (isin, terms.instrument.isin) and isin != terms.instrument.isin


def read_stated_day(echo: Mapping[str, str]) -> date | None:
    """Read the TradeDate (75) of a report, which may lack it or be invalid."""
    with suppress(ValueError):
        return date.fromisoformat(echo.get(_TRADE_DATE, ""))
    return None


def _names_several_orders(notice: ExecutionNotice) -> bool:
    kinds = [link.kind for link in notice.links]
    return max(kinds.count(LinkKind.CLIENT_ORDER), kinds.count(LinkKind.BROKER_ORDER)) > 1


def find_order_notice(
    connection: sqlite3.Connection, parties: tuple[str, str], order: str, day: date | None
) -> BlockNotice | None:
    """Find an order's notice in force: a pending one first, else on the ledger. parties: broker, investor."""
    link, pending = Link(kind=LinkKind.BROKER_ORDER, value=order), None
    for pending_notice, messages in _on_the_way(connection, parties, link):
        if isinstance(pending_notice, Cancellation):
            return pending
        if isinstance(pending_notice, ExecutionNotice) and day in (None, pending_notice.terms.trade_date):
            if not _has_funds(messages):
                return BlockNotice(pending_notice, has_funds=False)
            pending = pending or BlockNotice(
                pending_notice,
                has_funds=True,
                booked=(pending_notice.terms, format_block(pending_notice.block)),
            )
    sides = find_linked_sides(connection, relationship(*parties), link.kind, order)
    found = [
        notice
        for side in sides
        if side.role is Role.BROKER and (notice := _find_on_side(connection, side, link))
        if day in (None, (notice.booked[0] if notice.booked else notice.sent.terms).trade_date)
    ]
    reports = [one for one in found if not one.has_funds]
    if reports or pending or found:
        return reports[-1] if reports else pending or found[-1]
    return _find_released(connection, parties, order, day)


def _find_released(
    connection: sqlite3.Connection, parties: tuple[str, str], order: str, day: date | None
) -> BlockNotice | None:
    """Find an order's report that has outlived its cancelled trade, so that a bust still ends it."""
    sources = list_released(open_state(connection), relationship(*parties), order)
    notices = filter(None, (_load_notice(connection, parties[0], one) for one in reversed(sources)))
    found = next((one for one in notices if day in (None, one.sent.terms.trade_date)), None)
    return found._replace(is_released=True) if found else None


def _on_the_way(
    connection: sqlite3.Connection, parties: tuple[str, str], order: Link
) -> Iterator[tuple[Message, Sequence[Message]]]:
    """Yield the pending messages about an order, latest first, each with those of its submission."""
    for messages in find_pending_submissions(connection, order.value, parties[0]):
        if messages[0].investor.lei == parties[1]:
            yield from ((message, messages) for message in reversed(messages) if order in message.links)


def _find_on_side(connection: sqlite3.Connection, side: Half, order: Link) -> BlockNotice | None:
    """Find an order's own report on a side, else its last other notice. Some may stand for a consent.

    If an allocation report repeats a report, its figures may be the later ones, but it is never replaced.
    """
    if (shared := find_shared_report(connection, side)) is not None:  # the side has only a part of it
        notice = _load_notice(connection, side.broker, shared)
        return notice._replace(is_agreed=True) if notice else None
    sources = (*list_superseded(connection, side), *(one.source for one in side.statements))
    loaded = (
        _load_notice(connection, side.broker, one) for one in sources if one.kind is Kind.EXECUTION_NOTICE
    )
    notices = [one for one in loaded if one is not None]
    bare = [one for one in notices if not one.has_funds]
    unnumbered = [one for one in bare if all(link.kind is not order.kind for link in one.sent.links)]
    own = (
        [one for one in bare if order in one.sent.links]
        or unnumbered
        or [one for one in notices if one.has_funds]
    )
    if not own:
        return None
    own[-1] = own[-1]._replace(is_agreed=side.agreed)
    last = next((one for one in reversed(side.statements) if one.block), None)
    if last is None or last.block is None or len(bare) > 1:  # the block of several orders is not this one's
        return own[-1]
    is_as_sent = not own[-1].has_funds and (last.terms, last.block) == (
        own[-1].sent.terms,
        format_block(own[-1].sent.block),
    )
    return own[-1] if is_as_sent else own[-1]._replace(booked=(last.terms, last.block))


def _load_notice(connection: sqlite3.Connection, broker: str, source: Source) -> BlockNotice | None:
    for _, submission in decrypted_table.submissions_by(connection, source.raw, broker, accepted=True):
        for one in submission.messages:
            if isinstance(one, ExecutionNotice) and one.reference == source.reference:
                return BlockNotice(one, _has_funds(submission.messages))
    return None


def _has_funds(messages: Sequence[Message]) -> bool:
    return any(isinstance(one, Confirmation) for one in messages)
