"""Keeps the execution reports of a cancelled trade, since only the broker ends them (`ORDER_TOTALS`).

They are no open trade, and confirm nothing: the firms have agreed that the trade is off. They return once the
broker states or accepts something about their order. So a rebooked order needs no new report, and no late
message of the investor revives it.

A "done for day" does not bring them back. Likewise, a cancelled block of a shared report is not replaced
until the broker acts.

The broker's consent to an amendment does not replace its reports either. Another quantity or price is a break
until the reports have it too, and so is a block that amended confirmations raise above them.
"""

from collections.abc import Iterable, Iterator, Sequence

from canonical.base import Canonical
from canonical.contracts.matching.engine.admission import AdmittedMessage, Register, StatementMessage
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.links import contradict, filter_orders
from canonical.contracts.matching.engine.order_totals import changes_report, find_share
from canonical.contracts.matching.engine.pending import list_requests, list_withdrawn
from canonical.contracts.matching.engine.side import Original, TradeSide
from canonical.contracts.matching.engine.statement import Statement, list_given_links, read_statement
from canonical.contracts.matching.engine.storage import (
    NEAR_MAX,
    discard,
    economics_keys,
    group_links,
    link_key,
)
from canonical.contracts.matching.engine.unnamed_blocks import enter_name, read_names, strike_name
from canonical.contracts.state import View, Working
from canonical.identifiers import LinkKind
from canonical.message import AllocationResponse, ExecutionNotice, Kind, Message, Role
from canonical.source import Source
from canonical.trade import Terms


class ReleasedReports(Canonical):
    """The reports of a side that is gone. orders: all that it named. keys: of the lists that it is in."""

    reports: tuple[Original, ...]
    orders: tuple[str, ...]
    keys: tuple[str, ...]


def release_reports(book: Book, context: Context) -> None:
    """Keep the reports that the entry has cancelled with their trade, unless the broker has ended them."""
    for side in list(book.touched.values()) if book.has(Feature.ORDER_TOTALS) else ():
        if side.phase not in (Phase.CANCELLED, Phase.CANCEL_AGREED) or book.find(side.id):
            continue
        if side.role is Role.BROKER and list_reports(side.stored.statements):
            before = context.open_book(book.state.view)
            reports = _list_latest(book, context, before, before.get(side.id))
            _store(book, side, [one for one in reports if not _is_in_trade(book, one.source)])


def _list_latest(book: Book, context: Context, before: Book, side: TradeSide) -> list[Statement]:
    """List a side's reports as the broker's requests and this entry leave them."""
    shared, submission = find_share(side), context.entry.submission
    if shared is None:
        sources = {header.source for header in list_reports(side.headers)}
        reports = [statement for statement in side.statements if statement.source in sources]
    elif any(find_share(book.find(name)) for name in shared.sides):
        # The order's other blocks still have the report.
        return []
    else:
        # The order's last block leaves the whole report, and not its own share.
        reports = [Statement(shared.latest, (), (), shared.settlement)]

    changes = [request.change for request in list_requests(before, side)]
    entries = [(change.raw, change.messages) for change in changes if change.by is Role.BROKER]
    if submission.sender == book.broker:
        entries.append((submission.source, submission.messages))
    for raw, messages in entries:
        reports = _follow_entry(book, reports, raw, messages, is_shared=shared is not None)
    return reports


def _follow_entry(
    book: Book, reports: Sequence[Statement], raw: str, messages: Sequence[Message], *, is_shared: bool
) -> list[Statement]:
    """Return the reports that are in force after one entry of the broker."""
    withdrawn = list_withdrawn(messages)
    kept = [report for report in reports if report.source.reference not in withdrawn]
    if not changes_report(book, messages):
        return kept
    # A correction counts once, although a share may know it already as the latest report.
    if isinstance(new := messages[0], ExecutionNotice):
        source = Source(author=Role.BROKER, kind=new.kind, reference=new.reference, raw=raw)
        return [*(report for report in kept if report.source != source), read_statement(new, source)]
    # A bust ends a shared report, whichever of its versions it names.
    return [] if is_shared else kept


def _is_in_trade(book: Book, report: Source) -> bool:
    record = book.register.find(report.author, report.reference, report.kind)
    side = book.find(record.half) if record else None
    return side is not None and report in side.sources


def _store(book: Book, side: TradeSide, reports: Sequence[Statement]) -> None:
    if not reports:
        return
    orders = filter_orders(link for one in side.stored.statements for link in one.links)
    numbers = (link for one in reports for link in one.stated.links if link.startswith(LinkKind.BROKER_ORDER))
    keys = (
        _deal_key(book.relationship, side.stored.terms),
        *dict.fromkeys(_order_key(book.relationship, one) for one in numbers),
    )
    for source in (one.source for one in reports):
        if record := book.register.find(source.author, source.reference, source.kind):
            book.register.store(record.model_copy(update={"half": side.id, "live": True, "asks": False}))
    for key in keys:
        enter_name(book.state, key, side.id)
    originals = tuple(Original(header=one.stated, settlement=one.settlement) for one in reports)
    released = ReleasedReports(reports=originals, orders=tuple(dict.fromkeys(orders)), keys=keys)
    book.state.put(_released_key(side.id), released)


def restore_reports(book: Book, messages: Sequence[AdmittedMessage]) -> None:
    """Open the kept reports of an order again, before the broker's new message about it is applied."""
    first = messages[0]
    if not (
        book.has(Feature.ORDER_TOTALS) and first.source.author is Role.BROKER and is_broker_act(first.message)
    ):
        return
    if (terms := _find_terms(book, first.message)) is None:
        return
    for name in read_names(book.state, _deal_key(book.relationship, terms)):
        released = book.state.must(_released_key(name), ReleasedReports)
        if _is_about_order(book, released, messages):
            erase_released(book.state, name)
            for one in _iter_in_force(book, released, messages):
                side = book.open_extra_side(Role.BROKER, one.header.terms)
                book.restate(side, (Statement(one.header, (), (), one.settlement),))
                _register(book, one.header.source, side)


def is_broker_act(message: Message) -> bool:
    """Return whether a broker's message states a trade, or accepts an allocation."""
    return (
        message.agreed if isinstance(message, AllocationResponse) else isinstance(message, StatementMessage)
    )


def _find_terms(book: Book, message: Message) -> Terms | None:
    if isinstance(message, StatementMessage):
        return message.terms
    return next((one.terms for one in _list_answered(book, message)), None)


def _list_answered(book: Book, message: Message) -> list[TradeSide]:
    """List the open allocations that a message accepts or cites."""
    if isinstance(message, AllocationResponse):
        records = book.register.list_in_force(Role.INVESTOR, message.answers, (Kind.ALLOCATION_INSTRUCTION,))
        sides = [book.find(one.half) for one in records]
    else:
        cited = (one for one in message.links if one.kind is LinkKind.INVESTOR_BLOCK)
        keys = (link_key(book.relationship, f"{one.kind}/{one.value}") for one in cited)
        sides = [book.find(one.half) for one in book.look_up(keys, NEAR_MAX)]
    return [one for one in sides if one is not None and not one.is_locked]


def _is_about_order(book: Book, released: ReleasedReports, messages: Sequence[AdmittedMessage]) -> bool:
    """Return whether an entry is about the order of some reports. An unpaired block may name no order."""
    message, answered = messages[0].message, _list_answered(book, messages[0].message)
    given = list_given_links(message) if isinstance(message, StatementMessage) else []
    if orders := filter_orders(given) or filter_orders(link for one in answered for link in one.links):
        is_other_slice = contradict(group_links(orders), group_links(released.orders))
        return not set(orders).isdisjoint(released.orders) and not is_other_slice
    return isinstance(message, AllocationResponse) and any(one.counterpart is None for one in answered)


def _iter_in_force(
    book: Book, released: ReleasedReports, messages: Sequence[AdmittedMessage]
) -> Iterator[Original]:
    """Yield the reports that the broker has not busted since. An order's new report ends its old one."""
    new = messages[0].message
    is_report = len(messages) == 1 and isinstance(new, ExecutionNotice) and new.replaces is None
    restated = filter_orders(list_given_links(new)) if isinstance(new, ExecutionNotice) and is_report else []
    for one in released.reports:
        source = one.header.source
        if _is_same_order(restated, one.header.links):
            book.register.retire(source)
        elif book.register.list_in_force(source.author, source.reference, (source.kind,)):
            yield one


def _is_same_order(orders: Sequence[str], links: Iterable[str]) -> bool:
    own = filter_orders(links)
    return not set(orders).isdisjoint(own) and not contradict(group_links(orders), group_links(own))


def _register(book: Book, report: Source, side: TradeSide) -> None:
    side.mentions = (f"{report.author}/{report.reference}",)
    if record := book.register.find(report.author, report.reference, report.kind):
        book.register.store(record.model_copy(update={"half": side.id}))


def list_released(view: View, relationship: str, order: str) -> list[Source]:
    """List the kept reports with a broker's order number, for a node that reads a later report."""
    state, link = Working(view), f"{LinkKind.BROKER_ORDER}/{order}"
    listed = read_names(state, _order_key(relationship, link))
    records = (state.must(_released_key(name), ReleasedReports) for name in listed)
    kept = (one.header.source for record in records for one in record.reports if link in one.header.links)
    register = Register(state, relationship)
    return [one for one in kept if register.list_in_force(one.author, one.reference, (one.kind,))]


def erase_released(state: Working, name: str) -> None:
    """Delete the kept reports of a side that is gone, if it has any."""
    if (released := state.get(_released_key(name), ReleasedReports)) is not None:
        for key in released.keys:
            strike_name(state, key, name)
        discard(state, _released_key(name))


def _released_key(side: str) -> str:
    return f"half/{side}/released"


def _deal_key(relationship: str, terms: Terms) -> str:
    return economics_keys(relationship, terms, "released")[0]


def _order_key(relationship: str, link: str) -> str:
    return link_key(relationship, f"released {link}")
