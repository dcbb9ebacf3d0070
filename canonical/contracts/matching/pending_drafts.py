"""Reads the firms' pending changes to an agreed trade, as a person answers them.

It reads the state of any matching version, and belongs to none.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.draft import (
    collect_cancelled,
    is_statement,
    only_cancels,
    select_current,
    select_draft,
)
from canonical.contracts.matching.engine.pending import Request, Requests, list_requests, list_withdrawn
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import sends_singly
from canonical.contracts.matching.engine.statement import collect_accounts
from canonical.contracts.matching.engine.storage import Change, change_key, requests_key
from canonical.contracts.matching.v1.records import Half
from canonical.contracts.state import View, Working
from canonical.message import Cancellation, Message, Role
from canonical.result import DraftDifference


class Draft(NamedTuple):
    """One firm's pending change to an agreed trade. requests: all of them, in ledger order.

    messages: what they state together, each naming the agreed message that it replaces.
    cancels: they end the whole trade. cancelled: the account keys of the funds that they remove.
    to_accept, to_end: the references that a consent, and a rejection or retraction, must name, in order.
    differences: those from the counterparty's draft; None if it has none.
    """

    by: Role
    requests: tuple[Change, ...]
    messages: tuple[Message, ...]
    cancels: bool
    cancelled: frozenset[str]
    to_accept: tuple[str, ...]
    to_end: tuple[str, ...]
    differences: tuple[DraftDifference, ...] | None = None


def read_next_request(change: Change) -> Draft:
    """Read a request of a version without drafts, where each one is answered by itself."""
    names = (change.messages[0].reference,)
    return Draft(change.by, (change,), change.messages, change.cancels, frozenset(), names, names)


def read_drafts(view: View, trade: str) -> list[Draft]:
    """Read a trade's drafts, starting with that of the request to answer next."""
    if not isinstance(change := view(change_key(trade)), Change):
        return []
    first = change.messages[0]
    book = Book(Working(view), first.broker.lei or "", first.investor.lei or "")
    if (side := book.find(trade)) is None:
        return [read_next_request(change)]
    requests, stored = list_requests(book, side), book.state.get(requests_key(trade), Requests)
    roles = dict.fromkeys((change.by, *(one.change.by for one in requests)))
    differences = (stored and stored.differences) or () if len(roles) > 1 else None
    return [_read_draft(book, side, select_draft(requests, role), differences) for role in roles]


def is_sent_singly(view: View, half: Half) -> bool:
    """Return whether a side's firm has named one fund in each message, and stated no block by itself."""
    book = Book(Working(view), half.broker, half.investor)
    return sends_singly(book, book.get(half.id))


def _read_draft(
    book: Book, side: TradeSide, draft: Sequence[Request], differences: tuple[DraftDifference, ...] | None
) -> Draft:
    requests, current = [one.change for one in draft], [one.change for one in select_current(draft)]
    messages = tuple(_iter_net_messages(requests, current))
    cancelled = {fund for one in requests for fund in collect_cancelled(book, side, one)}
    # An answer may need several entries. Cancellations are accepted last, or they would end the trade.
    to_accept = [one for one in current if not only_cancels(one)]
    to_accept += (one for one in reversed(current) if only_cancels(one))
    return Draft(
        by=requests[0].by,
        requests=tuple(requests),
        messages=messages,
        cancels=any(one.cancels for one in requests),
        cancelled=frozenset(cancelled - collect_accounts(messages)),
        to_accept=_list_references(to_accept),
        to_end=_list_references(_select_independent(book, side, current)),
        differences=differences,
    )


def _iter_net_messages(requests: Sequence[Change], current: Sequence[Change]) -> Iterator[Message]:
    """Yield a draft's messages without those that it has replaced itself."""
    origins, positions = dict[str, str | None](), {one.position for one in current}
    for change in requests:
        for message in change.messages:
            if isinstance(message, Cancellation):
                yield message.model_copy(update={"cancels": origins.get(message.cancels) or message.cancels})
                continue
            replaces = origins.get(message.replaces or "", message.replaces)
            if change.position in positions:
                yield message.model_copy(update={"replaces": replaces})
            else:
                origins[message.reference] = replaces


def _select_independent(book: Book, side: TradeSide, current: Sequence[Change]) -> list[Change]:
    """Select the requests that do not end with an earlier one, as a rebooking does with its cancellation.

    New statements come first: once the draft's cancellations have ended, they would be a trade of their own.
    """
    found, cancelled, pending = list[Change](), set[str](), set[str]()
    for one in current:
        rebooks = is_statement(one) and not cancelled.isdisjoint(collect_accounts(one.messages) or cancelled)
        if not rebooks and pending.isdisjoint(list_withdrawn(one.messages)):
            found.append(one)
        cancelled |= collect_cancelled(book, side, one)
        pending.update(each.reference for each in one.messages)
    return sorted(found, key=lambda one: bool(list_withdrawn(one.messages)))


def _list_references(requests: Iterable[Change]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(one.messages[0].reference for one in requests))
