"""Applies a later execution report to an order that is booked in several blocks (`ORDER_TOTALS`).

The report does not say which block it corrects. If the blocks no longer add up to it, it is therefore the
broker's request in each agreed trade, until the firms have changed the ones that it means.

- A report that the blocks fit is no request, and ends the earlier ones.
- A report that fits without exactly one block asks to cancel that trade.
- A bust of the whole order asks to cancel each agreed trade, and cancels the open ones.
- Any other report is a request in each agreed trade. Blocks that fit only together are revised together. One
  answer applies to all, and a consent reopens them until they fit.

No other message can replace a shared report. The broker's node rejects a bust or correction of an order that
was confirmed while it still worked, and so has no report; it names the confirmations to change.
"""

from collections.abc import Iterator

from canonical.contracts.matching.engine.admission import AdmittedMessage, ResponseMessage, reject
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.draft import load_drafts, store_drafts
from canonical.contracts.matching.engine.drafts import DraftHandler
from canonical.contracts.matching.engine.effects import Effects, empty_side
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.lifecycle import Event, Phase
from canonical.contracts.matching.engine.order_shares import share_report
from canonical.contracts.matching.engine.order_totals import (
    Order,
    changes_report,
    find_order,
    find_report,
    find_share,
    is_report,
    list_report_requests,
)
from canonical.contracts.matching.engine.orders import look_up_orders
from canonical.contracts.matching.engine.pending import (
    is_being_cancelled,
    list_sources,
    list_withdrawn,
)
from canonical.contracts.matching.engine.released_reports import is_broker_act
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import read_statement
from canonical.contracts.matching.engine.storage import MessageRecord, encode_link
from canonical.contracts.matching.engine.unnamed_blocks import update_unnamed
from canonical.identifiers import LinkKind
from canonical.message import Cancellation, ChangeResponse, ExecutionNotice, Message, Role
from canonical.problems import Rule


def change_order(handler: DraftHandler, messages: list[AdmittedMessage]) -> bool:
    """Apply an entry that changes a shared report, or answers such a change. Return False for any other."""
    book, incoming = handler.book, messages[0]
    message, is_broker = incoming.message, incoming.source.author is Role.BROKER
    if len(messages) > 1 or not book.has(Feature.ORDER_TOTALS):
        return False
    if is_broker and (side := _find_reported(book, message)):
        return _change_report(handler, incoming, side)
    if is_broker and isinstance(message, Cancellation):  # it may withdraw the request to bust the order
        return _answer_each(handler, incoming, message.cancels)
    if not is_broker and isinstance(message, ResponseMessage | ChangeResponse):
        return _answer_each(handler, incoming, message.answers)
    return False


def _find_reported(book: Book, message: Message) -> TradeSide | None:
    """Find the side whose report a message replaces or cancels. A shared one need only be of its order."""
    if changes_report(book, [message]):
        [record] = book.register.list_records(Role.BROKER, list_withdrawn([message])[0])
        return book.find(record.half)
    if not is_report(message) or message.replaces is not None:
        return None
    numbers = (one for one in message.links if one.kind is LinkKind.BROKER_ORDER)
    cards = look_up_orders(book, (encode_link(one.kind, one.value) for one in numbers))
    sides = (book.get(one.half) for one in cards if one.role == Role.BROKER)
    same = (one for one in sides if is_same_deal(one.terms, message.terms) and find_share(one))
    # It restates an order that is busted. Otherwise it is one more fill, which is reported by itself.
    return next((one for one in same if is_being_cancelled(book, one)), None)


def _change_report(handler: DraftHandler, incoming: AdmittedMessage, side: TradeSide) -> bool:
    book, message = handler.book, incoming.message
    new = read_statement(message, incoming.source) if isinstance(message, ExecutionNotice) else None
    if (order := find_order(book, side, new)) is None or (old := find_report(side)) is None:
        return False
    if not order.is_shared and not (new and side.is_locked and len(order.booked) > 1 and order.fits()):
        return False  # the report is that of one trade, and stays so
    book.register.check_unused(incoming)
    if isinstance(message, Cancellation):
        _bust_order(handler, order, incoming, message)
        return True
    for holder in order.holders:
        _end_requests(book, handler.effects, holder, is_answered=False)
    book.register.retire(shared.latest.source if (shared := find_share(side)) else old.source)
    book.record_message(incoming, side.id)
    share_report(order)
    for holder in _list_concerned(order):
        handler.request(holder, [incoming])
    return True


def _bust_order(handler: DraftHandler, order: Order, incoming: AdmittedMessage, bust: Cancellation) -> None:
    """Cancel an order's open blocks, and ask to cancel the agreed ones."""
    book = handler.book
    [record] = book.register.list_records(Role.BROKER, bust.cancels)
    if record.asks and all(one.kind is not LinkKind.EXECUTION for one in bust.links):
        text = "this report covers several blocks, and cannot be taken back: send a corrected one instead"
        raise reject("cancels", bust.cancels, Rule.NOT_ALLOWED, text)
    for holder in order.holders:
        _end_requests(book, handler.effects, holder, is_answered=False)
    book.register.store(record.model_copy(update={"live": True, "asks": False}))  # until each has consent
    book.record_message(incoming, record.half)
    for holder in order.holders:
        if holder.is_locked:
            handler.request(holder, [incoming])
        else:
            empty_side(book, handler.effects, holder, incoming.source)


def _list_concerned(order: Order) -> list[TradeSide]:
    """List the agreed trades that a later report may mean."""
    if order.fits():
        return []
    busted = order.find_busted()
    holders = [busted.broker] if busted and busted.broker and busted.report else order.holders
    return [one for one in holders if one.is_locked]


def _answer_each(handler: DraftHandler, incoming: AdmittedMessage, reference: str) -> bool:
    """Let one answer apply to each trade in which a shared report is a request."""
    book = handler.book
    records = [one for one in book.register.list_records(Role.BROKER, reference) if one.asks and one.live]
    side = book.find(records[0].half) if records else None
    if side is None or not find_share(side) or (order := find_order(book, side)) is None:
        return False
    if not (asked := [one for one in order.holders if _has_request(book, one, records[0])]):
        return False
    book.register.check_unused(incoming)
    for holder in asked:
        book.register.store(records[0].model_copy(update={"half": holder.id}))
        handler.respond(incoming)
    return True


def _has_request(book: Book, side: TradeSide, record: MessageRecord) -> bool:
    return any(record.source in list_sources(one.change) for one in list_report_requests(book, side))


def _end_requests(book: Book, effects: Effects, side: TradeSide, *, is_answered: bool) -> None:
    """End a trade's requests to change the report. is_answered: the order's blocks add up to it again."""
    requests = list_report_requests(book, side)
    ended = [
        one for one in requests if not is_answered or isinstance(one.change.messages[0], ExecutionNotice)
    ]
    if not ended:
        return
    book.register.retire(*(source for one in ended for source in list_sources(one.change)))
    changes = effects.changes.get(book.get_trade_id(side), [])
    changes[:] = [one for one in changes if all(one[0] != each.change for each in ended)]
    gone = [one.change for one in ended]
    others = [one for one in load_drafts(book, side) if one.change not in gone]
    if store_drafts(book, side, others) is None:
        book.advance(side, Event.DECLINE)


def apply_order_totals(book: Book, context: Context, effects: Effects) -> None:
    """Compare the order of each changed trade with its report, once all sides are paired."""
    done = set[str | None]()
    for side in list(book.touched.values()):
        if side.id in done:
            continue
        done.add(side.counterpart)
        if (order := find_order(book, side)) is None:
            continue
        acted = set(_iter_acted(book, context))
        members = [each for one in order.blocks for each in (one.broker, one.investor) if each]
        done.update(one.id for one in members)
        if order.is_shared and _has_cancelled_share(book, order):
            order.is_dormant = True
        elif any(one.id in acted for one in members):
            order.is_dormant = False
        for holder in order.holders if order.fits() else ():
            _end_requests(book, effects, holder, is_answered=True)
        share_report(order)
        _keep_answerable(book, order)
        for one in (*order.blocks, *order.surplus):  # what `check_total` finds may have changed
            if one.broker and book.find(one.broker.id) and one.broker.lines and not one.broker.is_locked:
                book.touch(one.broker)
    update_unnamed(book)


def _iter_acted(book: Book, context: Context) -> Iterator[str]:
    """Yield the ids of the sides about which the broker states or accepts something in this entry."""
    submission = context.entry.submission
    for one in submission.messages if submission.sender == book.broker else ():
        if is_broker_act(one) and (record := book.register.find(Role.BROKER, one.reference, one.kind)):
            yield record.half


def _has_cancelled_share(book: Book, order: Order) -> bool:
    sharing = {name for one in map(find_share, order.holders) if one for name in one.sides}
    return any(one.phase is Phase.CANCEL_AGREED and one.id in sharing for one in book.touched.values())


def _keep_answerable(book: Book, order: Order) -> None:
    """Register a request under a trade in which it is still pending, after another one has carried it out."""
    for side in (one for one in order.holders if book.find(one.id)):
        for source in (each for one in list_report_requests(book, side) for each in list_sources(one.change)):
            record = book.register.find(source.author, source.reference, source.kind)
            if record is not None and not (record.asks and record.live and book.find(record.half)):
                book.register.store(record.model_copy(update={"half": side.id, "live": True, "asks": True}))
