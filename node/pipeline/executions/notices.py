"""Find the execution notice that an order's day has, and the trades that are booked of it.

The first report that ends an order becomes the block's notice, and each later one replaces it. Queued
messages count like applied ones, so a burst finds what the same messages find one by one.
"""

import sqlite3
from collections.abc import Iterator, Sequence
from datetime import date
from typing import NamedTuple

from canonical.contracts.facade import (
    Half,
    Values,
    contradict,
    format_block,
    link_text,
    links_of,
    list_references,
    list_released,
    named,
    relationship,
)
from canonical.identifiers import Link, LinkKind
from canonical.journal.entry import Line, name_security, read_statements
from canonical.message import Cancellation, Confirmation, ExecutionNotice, Kind, Message, Role
from canonical.source import Source
from canonical.submission import Submission
from canonical.trade import Terms
from node.core.store import decrypted_table
from node.pipeline.executions.records import Order, OrderDay, read_order
from node.pipeline.history.drafts import find_draft
from node.pipeline.history.pending_submissions import find_pending, name_notices
from node.pipeline.history.sides import (
    find_linked_sides,
    find_shared_report,
    list_linked_ids,
    list_messages_in_force,
    list_superseded,
    load_head,
    load_side,
    open_state,
)


class BlockNotice(NamedTuple):
    """The latest execution notice of an order's day. source: of the client's message.

    sent: as it came. has_funds: it came with its funds, in an allocation report. booked: the terms and
    figures of its block, if an allocation report or an agreed amendment states them. is_released: its
    trade was cancelled, and the matching keeps it until the broker acts again. is_requested: it corrects
    an agreed trade, and awaits consent.
    """

    sent: ExecutionNotice
    source: str
    has_funds: bool
    booked: tuple[Terms, Values] | None = None
    is_agreed: bool = False
    is_released: bool = False
    is_requested: bool = False

    @property
    def reference(self) -> str:
        """The reference by which it is replaced or cancelled."""
        return self.sent.reference


class ConfirmedTrade(NamedTuple):
    """A broker's confirmations of one trade. lines: empty if its funds are unknown. orders: its ClOrdIDs."""

    references: tuple[str, ...]
    lines: list[Line]
    orders: frozenset[str]
    is_agreed: bool = False


def find_notice(connection: sqlite3.Connection, order: Order, day: date | None) -> BlockNotice | None:
    """Find the notice in force of an order's day, or else of its last day."""
    for link in reversed(order.links):
        if (found := _find_linked(connection, order, link, day)) is None:
            continue
        theirs = read_order(found.sent)
        # One order's report never replaces a block of several orders.
        is_block = found.has_funds and max(len(theirs.numbers), len(theirs.client_numbers)) > 1
        # A client order may be split among several OrderIDs, and be booked in blocks that name only it.
        is_named = link.kind is LinkKind.BROKER_ORDER or not (
            found.has_funds or (order.numbers and theirs.numbers)
        )
        if is_named and not is_block:
            return found
    return None


def find_day_notice(connection: sqlite3.Connection, own: OrderDay) -> BlockNotice | None:
    """Find the notice in force of a day in the book."""
    return next(filter(None, (find_notice(connection, own.order, day) for day in own.days)), None)


def list_named(connection: sqlite3.Connection, broker: str, reference: str) -> list[BlockNotice]:
    """List a broker's notices with a reference, in force or not, to any counterparty."""
    sent = (
        *find_pending(connection, broker, reference),
        *decrypted_table.submissions_with(connection, reference, broker),
    )
    return [one for each in sent if (one := _select_notice(each, reference))]


def list_linked_terms(connection: sqlite3.Connection, order: Order, link: Link) -> list[Terms]:
    """List the terms of all reports and bookings with an order's number, the latest last."""
    sides = find_linked_sides(connection, relationship(order.broker, order.investor), link.kind, link.value)
    queued = [
        one
        for one, _ in _iter_queued(connection, order, link)
        if isinstance(one, ExecutionNotice | Confirmation)
    ]
    return [one.terms for one in (*sides, *reversed(queued))]


def list_bookings(connection: sqlite3.Connection, order: Order, day: date | None) -> list[ConfirmedTrade]:
    """List the trades that a broker has confirmed of an order's day, unless they rest on its report."""
    given = named(link_text(one.kind, one.value) for one in order.links if one.kind is LinkKind.BROKER_ORDER)
    found, ended = dict[str, ConfirmedTrade](), set[str | None]()
    for link in order.links:
        for one, _ in _iter_queued(connection, order, link):
            if isinstance(one, Confirmation) and _is_of(one.terms, order, day) and one.reference not in ended:
                orders = frozenset(read_order(one).client_numbers)
                found[one.reference] = ConfirmedTrade((one.reference,), read_lines((one,)), orders)
            ended.add(one.cancels if isinstance(one, Cancellation) else one.replaces)
        for side in find_linked_sides(
            connection, relationship(order.broker, order.investor), link.kind, link.value
        ):
            broker = side if side.role is Role.BROKER else load_side(connection, side.other)
            if broker is None or not _is_of(side.terms, order, day):
                continue
            names, references = named(links_of(broker)), tuple(list_references(broker))
            if (
                LinkKind.EXECUTION not in names
                and not contradict(given, names)
                and ended.isdisjoint(references)
            ):
                texts = (one.partition("/") for each in (side, broker) for one in links_of(each))
                orders = frozenset(value for kind, _, value in texts if kind == LinkKind.CLIENT_ORDER)
                found[broker.id] = ConfirmedTrade(
                    references, _list_booked(connection, broker), orders, broker.agreed
                )
    return [*found.values()]


def read_lines(messages: Sequence[Message]) -> list[Line]:
    """Read the figures of a broker's messages."""
    return [line for one in read_statements(messages, Role.BROKER) for line in one.lines]


def _is_of(terms: Terms, order: Order, day: date | None) -> bool:
    return day in (None, terms.trade_date) and order.security in ("", name_security(terms))


def _find_linked(
    connection: sqlite3.Connection, order: Order, link: Link, day: date | None
) -> BlockNotice | None:
    """Find the notice with one number: a queued report first, else one on the ledger."""
    cancelled, with_funds, is_cancelled = set[str](), None, False
    for message, submission in _iter_queued(connection, order, link, name_notices(link.value)):
        if isinstance(message, Cancellation):
            cancelled.add(message.cancels)
        elif isinstance(message, ExecutionNotice) and _is_of(message.terms, order, day):
            queued = BlockNotice(message, submission.source, _has_funds(submission.messages))
            if is_cancelled := message.reference in cancelled:
                break
            if not queued.has_funds:
                return queued
            with_funds = with_funds or queued._replace(booked=(message.terms, format_block(message.block)))
    between = relationship(order.broker, order.investor)
    heads = (
        load_head(connection, name) for name in list_linked_ids(connection, between, link.kind, link.value)
    )
    sides = (one for one in heads if one and one.role is Role.BROKER)
    own = filter(
        None,
        (
            _find_requested(connection, one, link) or _find_on_side(connection, one, link)
            for one in sides
            if _is_of(one.terms, order, day)
        ),
    )
    # An agreed trade keeps its notice until the counterparty consents to the cancellation.
    found = [one for one in own if one.is_agreed or not (is_cancelled or one.reference in cancelled)]
    if reports := [one for one in found if not one.has_funds]:
        return reports[-1]
    if with_funds or found or is_cancelled or link.kind is not LinkKind.BROKER_ORDER:
        return with_funds or next(reversed(found), None)
    # A report outlives its cancelled trade, so that a bust still ends it.
    sources = reversed(list_released(open_state(connection), between, link.value))
    kept = filter(None, (_load_notice(connection, order.broker, one) for one in sources))
    live = (one for one in kept if _is_of(one.sent.terms, order, day) and one.reference not in cancelled)
    return next((one._replace(is_released=True) for one in live), None)


def _iter_queued(
    connection: sqlite3.Connection, order: Order, link: Link, name: str = ""
) -> Iterator[tuple[Message, Submission]]:
    """Yield the queued messages with an order's number, latest first. name: a narrower key than that."""
    for one in find_pending(connection, order.broker, name or link.value):
        if one.messages[0].investor.lei == order.investor:
            yield from ((message, one) for message in reversed(one.messages) if link in message.links)


def _find_requested(connection: sqlite3.Connection, side: Half, order: Link) -> BlockNotice | None:
    """Find an order's report that awaits consent. Its reference stays valid if the consent comes first."""
    draft = find_draft(connection, side, Role.BROKER) if side.agreed else None
    asked = [one for one in (draft.messages if draft else ()) if order in one.links]
    last = next((one for one in reversed(asked) if isinstance(one, ExecutionNotice | Cancellation)), None)
    named = list_named(connection, side.broker, last.reference) if isinstance(last, ExecutionNotice) else ()
    own = (one for one in named if one.sent.investor.lei == side.investor and not one.has_funds)
    return next((one._replace(is_agreed=True, is_requested=True) for one in own), None)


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
    sent = decrypted_table.submissions_by(connection, source.raw, broker, accepted=True)
    return next(filter(None, (_select_notice(one, source.reference) for _, one in sent)), None)


def _select_notice(submission: Submission, reference: str) -> BlockNotice | None:
    for one in submission.messages:
        if isinstance(one, ExecutionNotice) and one.reference == reference:
            return BlockNotice(one, submission.source, _has_funds(submission.messages))
    return None


def _has_funds(messages: Sequence[Message]) -> bool:
    return any(isinstance(one, Confirmation) for one in messages)


def _list_booked(connection: sqlite3.Connection, broker: Half) -> list[Line]:
    """List the funds of a broker's side, or the asset manager's if the broker has only accepted them."""
    for side in filter(None, (broker, load_side(connection, broker.other))):
        sent = list_messages_in_force(connection, side)
        if lines := [line for _, own in sent for line in read_lines(own) if line.fund]:
            return lines
    return []
