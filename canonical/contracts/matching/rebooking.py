"""Finds the funds whose cancellation is unanswered.

It reads the state of any matching version, and belongs to none.
"""

from collections.abc import Iterator

from canonical.agreed.record import AgreedTrade
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.pending import Request, list_requests
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import find_fund
from canonical.contracts.matching.engine.statement import collect_accounts
from canonical.contracts.matching.engine.storage import Change, account_key, change_key
from canonical.contracts.state import View, Working
from canonical.message import Cancellation


def find_cancelled_funds(view: View, record: AgreedTrade) -> set[str]:
    """Return the account keys of the funds that a trade loses by consent to its next request."""
    book = Book(Working(view), record.broker, record.investor)
    side, change = book.find(record.trade), book.state.get(change_key(record.trade), Change)
    if side is None or change is None:
        return set()
    requests = list_requests(book, side)
    request = next(one for one in requests if one.change == change)
    later = (one.change for one in requests[requests.index(request) :] if one.change.by is change.by)
    stated = collect_accounts(message for one in later for message in one.messages)
    return set(_iter_cancelled(book, book.list_pair(side), request)) - stated


def _iter_cancelled(book: Book, sides: tuple[TradeSide, ...], request: Request) -> Iterator[str]:
    """Yield the funds that a request cancels, also if a new confirmation has suspended that."""
    change = request.change
    if change.cancels:
        yield from (account for side in sides for account in side.accounts)
    elif request.account is not None:
        yield request.account
    elif request.suspended:
        yield from collect_accounts(change.messages)
    else:
        for side in (one for one in sides if one.role is change.by):
            for message in (one for one in change.messages if isinstance(one, Cancellation)):
                yield from _list_accounts(book, side, message)


def _list_accounts(book: Book, side: TradeSide, message: Cancellation) -> list[str]:
    if message.account is not None:
        return [account_key(message.account)]
    if (fund := find_fund(book, side, message.cancels)) is not None:
        return [fund]
    stated = [(one.source, line.account) for one in side.statements for line in one.lines.values()]
    stated += [(one.source, one.account) for one in side.superseded.parts] if side.superseded else []
    return [account for source, account in stated if source.reference == message.cancels]
