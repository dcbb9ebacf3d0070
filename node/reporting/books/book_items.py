"""Put the recorded comparison of a firm's books into its work queue. Nothing is compared here.

"Instructed, but not in your books" comes first. The difference of a held or outdated instruction is added to
that trade's settlement item, which then needs the firm even if it waited for the custodian.
"""

from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from typing import Final

from canonical.release.finding import DUPLICATE
from node.consortium.network_state.market_rules import clock_for_security
from node.reporting.books.results import BooksResult, load_result
from node.reporting.breaks.base.bilingual_text import join_words, words
from node.reporting.breaks.base.book_models import (
    BookDifference,
    BooksState,
    BooksStatus,
    TradeLineState,
)
from node.reporting.breaks.base.dismissals import build_item_key, drop_dismissed
from node.reporting.breaks.base.models import WaitsFor, Words
from node.reporting.breaks.base.queue_models import QueueCause, QueuedTrade, QueueItem
from node.reporting.breaks.book_texts import describe_difference
from node.reporting.breaks.queue.queue_item_builder import NO_NAME, QueueItemBuilder
from node.reporting.inspection.security_names import SecurityNames, bond_terms_of
from node.reporting.trade_index.index import TradeIndex

PATH: Final = "/compare"
DUPLICATE_GROUP: Final = f"settlement-{DUPLICATE}"
_QUEUED: Final = (TradeLineState.HELD, TradeLineState.UNCANCELLED)


def add_book_items(
    builder: QueueItemBuilder, index: TradeIndex, items: dict[str, QueueItem]
) -> BooksStatus | None:
    """Add each difference to the queue. Return None for a firm without blotters."""
    found = load_result(builder.view, builder.institution)
    result = found or BooksResult(status=BooksStatus(state=BooksState.MISSING))
    status = result.status
    if status.state is not BooksState.COMPARING and (missing := _find_missing(builder, index, status)):
        state = next(one for one in BooksState if one in (status.state, BooksState.MISSING))
        status = status.model_copy(update={"state": state, "missing": missing})
    elif found is None:
        return None
    files = drop_dismissed(builder.view.connection, builder.institution, _list_file_items(builder, status))
    items |= {item.key: item for item in files}
    _add_differences(builder, items, status, result.differences)
    return status


def add_trade_differences(builder: QueueItemBuilder, trade: str, items: dict[str, QueueItem]) -> None:
    """Add one trade's differences to its items."""
    if (result := load_result(builder.view, builder.institution)) is not None:
        own = [one for one in result.differences if any(line.trade == trade for line in one.trades)]
        _add_differences(builder, items, result.status, own)


def _add_differences(
    builder: QueueItemBuilder,
    items: dict[str, QueueItem],
    status: BooksStatus,
    differences: Sequence[BookDifference],
) -> None:
    added, names = list[QueueItem](), SecurityNames(builder.view.network_state)
    queued: dict[tuple[WaitsFor, str | None], QueueItem] = {
        (item.waits_for, item.trade.id): item
        for item in reversed(items.values())
        if item.trade and item.cause is QueueCause.SETTLEMENT
    }
    for one in differences:
        # A held or outdated instruction is resolved in its trade's own item. Any other difference gets one.
        trades = (
            [line.trade for line in one.trades] if all(line.state in _QUEUED for line in one.trades) else []
        )
        places = ((party, trade) for party in (WaitsFor.US, WaitsFor.CUSTODIAN) for trade in trades)
        if item := next((queued.pop(place) for place in places if place in queued), None):
            update = {"books": one, "waits_for": WaitsFor.US}  # a difference always needs the firm
            items[item.key] = _with_note(item, describe_difference(one)).model_copy(update=update)
        else:
            added.append(_build_item(builder, names, status, one))
    releasable = set(status.releasable)
    for key, item in items.items():
        if item.group == DUPLICATE_GROUP and item.trade and item.trade.id in releasable:
            items[key] = _with_note(item, words("books_proved"))
    items |= {item.key: item for item in drop_dismissed(builder.view.connection, builder.institution, added)}


def _find_missing(builder: QueueItemBuilder, index: TradeIndex, status: BooksStatus) -> date | None:
    """Return the firm's latest trade date whose blotter is due, unless its link or a user has sent it."""
    view, now = builder.view, builder.at.astimezone(builder.view.zone)
    links = {one.name: one.blotter for one in view.settings.clients if one.institution == builder.institution}
    for name, link in links.items():
        if link is None or link.due is None:
            continue
        last = now.date() - timedelta(days=link.days_after + (now.time() < link.due))
        with index.with_pending(view, 0):
            day = index.latest_day(builder.institution, last)
        own = (
            one for one in status.blotters if not link.some_funds or one.source not in links.keys() - {name}
        )
        if day is not None and day <= last and not any(day in one.days for one in own):
            return day
    return None


def _list_file_items(builder: QueueItemBuilder, status: BooksStatus) -> Iterator[QueueItem]:
    """Yield an item for each blotter that was not read completely, and for a missing one."""
    found = [
        ("unread", one.id, one.received, one.file, words("books_unread", cause=one.unread[0].text))
        for one in status.blotters
        if one.unread
    ]
    if day := status.missing:
        found.append(("missing", str(day), builder.at, "", words("books_missing", day=str(day))))
    for kind, name, arose, file, title in found:
        key = build_item_key("books", name)
        yield builder.without_trade(
            arose,
            QueueCause.BOOKS,
            key=key,
            dismissible=key,
            group=f"books-{kind}",
            reference=file or NO_NAME,
            title=title,
            step=words(f"books_{kind}_step"),
            link=PATH,
        )


def _with_note(item: QueueItem, text: Words) -> QueueItem:
    return item.model_copy(update={"note": join_words("join_sentences", filter(None, (text, item.note)))})


def _build_item(
    builder: QueueItemBuilder, names: SecurityNames, status: BooksStatus, one: BookDifference
) -> QueueItem:
    view, first = builder.view, (*one.trades, *one.rows)[0]
    blotter = next(each for each in status.blotters if each.id == one.blotter)
    security = Words(en=names.label(one.isin, None, "en"), ja=names.label(one.isin, None, "ja"))
    title, trade, other = describe_difference(one), None, view.name_of(one.counterparty_lei)
    if first.trade and first.settlement_date:
        trade = QueuedTrade(
            id=first.trade,
            security=security,
            side=one.side,
            quantity=first.quantity,
            is_bond=bond_terms_of(view.network_state, one.isin, None) is not None,
            counterparty=other,
            counterparty_lei=one.counterparty_lei,
            market=clock_for_security(view.network_state.now, one.isin, one.trade_date, None).name,
            settlement_date=first.settlement_date,
        )
    else:
        title = words(
            "books_block", side=words(f"side_{one.side}"), security=security, firm=other, text=title
        )
    return builder.without_trade(
        blotter.received,
        QueueCause.BOOKS,
        key=one.key,
        dismissible=one.key,
        group=f"books-{one.kind}",
        reference=first.reference or f"{first.file or blotter.file}:{first.line}",
        day=one.trade_date,
        title=title,
        step=words("books_step" if trade else "books_step_unsent"),
        trade=trade,
        amount=one.amount if trade else None,
        currency=one.currency if trade else None,
        books=one,
        link=f"{PATH}?difference={one.key}",
    )
