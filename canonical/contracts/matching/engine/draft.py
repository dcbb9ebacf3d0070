"""A firm's draft: its pending requests about one agreed trade, in its own order (`DRAFTS`).

Both drafts are stored as one list of `Request`s. An index lists the trades of a deal that have any.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product

from canonical.contracts.matching.engine.admission import StatementMessage
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.links import is_other_order, list_shared_kinds
from canonical.contracts.matching.engine.pending import (
    Request,
    Requests,
    list_requests,
    list_sources,
    list_withdrawn,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import find_fund
from canonical.contracts.matching.engine.statement import Statement, collect_accounts, read_statement
from canonical.contracts.matching.engine.storage import (
    LISTED_MAX,
    Change,
    Singles,
    account_key,
    change_key,
    discard,
    economics_keys,
    requests_key,
)
from canonical.message import Cancellation, Message, Role
from canonical.result import DraftDifference
from canonical.trade import Terms

Parts = set[tuple[str, str, str | None]]
"""Account, quantity and price of some lines."""


def load_drafts(book: Book, side: TradeSide) -> list[Request]:
    """List both firms' requests, oldest first, with the cancellations that version 7 has suspended."""
    requests = list[Request]()
    for request in list_requests(book, side):
        for one in (each for each in request.suspended if each.is_accepted):
            for source in list_sources(one.change):
                book.register.reinstate(source)
            requests.append(Request(change=one.change, consent=one.answer))
        requests.append(replace(request, account=None, suspended=()))
    return requests


def store_drafts(
    book: Book,
    side: TradeSide,
    requests: Sequence[Request],
    differences: tuple[DraftDifference, ...] | None = None,
) -> Change | None:
    """Store a trade's drafts, and return the request to answer next; None if there are none."""
    trade = book.get_trade_id(side)
    _update_index(book, side.stored.terms, trade, is_listed=bool(requests))
    if not requests:
        discard(book.state, change_key(trade), requests_key(trade))
        return None
    waiting = [one.change for one in requests if one.consent is None] or [requests[-1].change]
    first = next((one for one in waiting if one.cancels), waiting[0])
    book.state.put(change_key(trade), first)
    book.state.put(requests_key(trade), Requests(requests=tuple(requests), differences=differences))
    book.touch(side)
    return first


def select_draft(requests: Iterable[Request], author: Role) -> list[Request]:
    """Select one firm's requests."""
    return [one for one in requests if one.change.by is author]


def only_cancels(change: Change) -> bool:
    """Return whether a request cancels without stating any fund. It may state the block that is left."""
    has_cancellation = any(isinstance(one, Cancellation) for one in change.messages)
    return has_cancellation and not collect_accounts(change.messages)


def is_statement(change: Change) -> bool:
    """Return whether a request states figures, and so could stand as a trade of its own."""
    return not only_cancels(change) and any(isinstance(one, StatementMessage) for one in change.messages)


def select_current(draft: Sequence[Request]) -> list[Request]:
    """Select the requests of a draft that no later one replaces or cancels as a whole."""
    whole = (one for each in draft for one in each.change.messages if not getattr(one, "account", None))
    withdrawn = set(list_withdrawn(whole))
    return [one for one in draft if not all(each.reference in withdrawn for each in one.change.messages)]


def list_stated(draft: Sequence[Request]) -> Iterator[Statement]:
    """Yield the statements of a draft that are still current."""
    for change in (one.change for one in select_current(draft)):
        for message, source in zip(change.messages, list_sources(change), strict=True):
            if isinstance(message, StatementMessage):
                yield read_statement(message, source)


def collect_parts(statements: Iterable[Statement]) -> Parts:
    """Return the parts of some statements. A line without a price has that of its block."""
    return {
        (line.account, line.figures.quantity, ((one.header.block or {}) | line.figures.values).get("price"))
        for one in statements
        for line in one.lines.values()
    }


def follow_replacements(draft: Sequence[Request], change: Change) -> Change:
    """Point a request at the draft's latest version of the message that it cites.

    The draft replaces C1 by C2, and C2 by C3. A cancellation of C1 then cancels C3.
    """
    latest = dict[str, str]()
    # A firm that has sent its correction as new may still cancel the old message, and means only that.
    for old in (one for each in reversed(draft) if not each.is_implied for one in each.change.messages):
        if isinstance(old, StatementMessage) and old.replaces:
            latest.setdefault(old.replaces, latest.get(old.reference, old.reference))

    def follow(message: Message) -> Message:
        field = "cancels" if isinstance(message, Cancellation) else "replaces"
        name = latest.get(getattr(message, field))
        return message.model_copy(update={field: name}) if name else message

    return replace(change, messages=tuple(map(follow, change.messages)))


def collect_cancelled(book: Book, side: TradeSide, change: Change) -> set[str]:
    """Return the agreed funds that a request cancels: all of them, unless it names or stands for some."""
    own, accounts = book.find_by_role(side, change.by) or side, set[str]()
    for message in (one for one in change.messages if isinstance(one, Cancellation)):
        if message.account is not None:
            accounts.add(account_key(message.account))
        elif (fund := find_fund(book, own, message.cancels)) is not None:
            accounts.add(fund)
        else:
            named = (one for one in own.statements if one.source.reference == message.cancels)
            accounts |= {line.account for one in named for line in one.lines.values()} or own.accounts
    return accounts


def list_changing(book: Book, terms: Terms) -> list[TradeSide]:
    """List a side of each trade of a deal that has a draft, in the order of their first requests."""
    sides = map(book.find, _read_index(book, _build_key(book, terms)))
    return [one for one in sides if one is not None and one.phase is Phase.CHANGE_REQUESTED]


def names_changing_order(book: Book, side: TradeSide) -> bool:
    """Return whether a side shares a link with a trade of its deal that has a draft."""
    changing = (one for other in list_changing(book, side.terms) for one in book.list_pair(other))
    return any(list_shared_kinds(side.names, one.names) for one in changing)


def find_awaited_cancellation(book: Book, side: TradeSide) -> str | None:
    """Find another trade of the deal that a side may rebook, since a fund or price of it is being cancelled.

    This is only a warning, for a firm that instructs from its answers. So likeness is enough.
    """
    own = book.list_pair(side)
    for other in (one for one in list_changing(book, side.terms) if one not in own):
        pair = book.list_pair(other)
        if any(is_other_order(ours.names, theirs.names) for ours, theirs in product(own, pair)):
            continue
        old, new = (collect_parts(each for one in both for each in one.statements) for both in (pair, own))
        is_similar = any(not {one[n] for one in old}.isdisjoint(one[n] for one in new) for n in (0, 2))
        if is_similar and any(only_cancels(one.change) for one in list_requests(book, other)):
            return book.get_trade_id(other)
    return None


def unlist_changing(book: Book, side: TradeSide) -> None:
    """Take the trade of a side that is erased out of the index."""
    _update_index(book, side.stored.terms, book.get_trade_id(side), is_listed=False)


def _update_index(book: Book, terms: Terms, trade: str, *, is_listed: bool) -> None:
    key = _build_key(book, terms)
    names = _read_index(book, key)
    if (trade in names) is is_listed:
        return
    if kept := (*names, trade) if is_listed else tuple(one for one in names if one != trade):
        book.state.put(key, Singles(halves=kept[-LISTED_MAX:]))
    else:
        book.state.delete(key)


def _read_index(book: Book, key: str) -> tuple[str, ...]:
    record = book.state.get(key, Singles)
    return record.halves if record is not None else ()


def _build_key(book: Book, terms: Terms) -> str:
    return economics_keys(book.relationship, terms, "changing")[0]
