"""Lists why an agreed trade may expect a new message that replaces none by reference.

A firm states a fund again after a consent has removed it, or after its change was refused. After the broker's
consent, a new report that cites the allocation replaces the earlier one. Such a message is only a change
request, on which the counterparty decides.
"""

from collections.abc import Iterable, Sequence
from enum import IntEnum
from typing import NamedTuple

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.pending import (
    Request,
    is_being_cancelled,
    list_requests,
    list_withdrawn,
)
from canonical.contracts.matching.engine.references import find_confirmed_side
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import find_cancelled_fund, find_fund
from canonical.contracts.matching.engine.statement import OWN_BLOCK, Statement, collect_accounts
from canonical.contracts.matching.engine.storage import Line, group_links
from canonical.message import Confirmation, Kind, Message, Role


class Priority(IntEnum):
    """The reason why a trade expects a message about a fund, from the weakest to the strongest."""

    VACANT = 1  # the fund was removed or its change rejected, or it may take a cancelled fund's place
    AWAITED = 2  # an ordinary message is missing, which needs no consent
    REQUESTED = 3  # a pending request cancels or adds the fund


class Claim(NamedTuple):
    """A trade's claim to a message. replaces: the earlier confirmation. request: its pending cancellation."""

    side: TradeSide
    priority: Priority
    replaces: str | None = None
    request: Request | None = None


def find_outdated_report(book: Book, messages: Sequence[Message]) -> Claim | None:
    """Find the report that a new one replaces: it cites an allocation to which the broker has consented."""
    is_report = isinstance(last := messages[-1], Confirmation) and last.block is not None
    side = find_confirmed_side(book, messages) if is_report else None
    if side is None or side.superseded is None:
        return None
    old = next((one.reference for one in side.superseded.messages if one.kind is Kind.CONFIRMATION), None)
    own = (one for one in list_requests(book, side) if one.change.cancels and one.change.by is side.role)
    request = next(
        (one for one in own if old in list_withdrawn(one.change.messages) and not one.suspended), None
    )
    return Claim(side, Priority.REQUESTED, old, request) if old else None


def list_claims(book: Book, side: TradeSide, new: Statement) -> list[Claim]:
    """List an agreed side's claims. It has several only if it cancels several parts of the fund."""
    account, requests = new.stated_lines[0].account, list_requests(book, side)
    # The broker corrects a fund by cancelling its confirmation and sending a new one.
    if cancellations := [request for request in requests if _may_replace(book, side, request, new)]:
        return [
            Claim(side, Priority.REQUESTED, list_withdrawn(request.change.messages)[0], request)
            for request in cancellations
        ]
    # The investor has declined to change this fund, and the broker may be trying again.
    if (contested := _find_contested(book, side, new)) is not None:
        return [Claim(side, Priority.VACANT, contested)]

    counterpart = book.find(side.counterpart)
    if counterpart is None or account in side.accounts:
        return []
    return _claim_missing_fund(side, counterpart, account, requests)


def _claim_missing_fund(
    side: TradeSide, counterpart: TradeSide, account: str, requests: Sequence[Request]
) -> list[Claim]:
    """Return an agreed side's claim to a fund that it does not have, if it has a reason to expect it."""
    asked = (request.change.messages for request in requests if request.change.by is counterpart.role)
    is_added = any(
        collect_accounts(messages) == {account} and not list_withdrawn(messages) for messages in asked
    )
    # The counterparty asks to add this very fund, to a trade that a consent has amended before.
    if is_added and (counterpart.superseded or side.superseded):
        return [Claim(side, Priority.REQUESTED)]
    # The counterparty has consented to the fund's removal, so the message may bring it back.
    superseded = counterpart.superseded
    if superseded and account in set(superseded.named) - counterpart.accounts:
        return [Claim(side, Priority.VACANT)]
    # A request cancels a single fund, whose quantity the broker may be moving to this one.
    cancels_fund = any(request.account and not request.change.cancels for request in requests)
    if side.role is Role.BROKER and cancels_fund:
        return [Claim(side, Priority.VACANT)]
    return []


def _may_replace(book: Book, side: TradeSide, request: Request, new: Statement) -> bool:
    """Return whether a confirmation may take a request's place. For a whole trade it must name the block."""
    if side.role is not Role.BROKER or request.suspended:
        return False
    is_named = request.change.cancels and names_block(new, side)
    account = find_cancelled_fund(book, side, request.change) if is_named else request.account
    return account == new.stated_lines[0].account


def _find_contested(book: Book, side: TradeSide, new: Statement) -> str | None:
    """Find the contested confirmation with a new one's fund and quantity, and its price or block."""
    line = new.stated_lines[0]
    found = [one for one in side.content.contested or () if find_fund(book, side, one) == line.account]
    if len(found) != 1 or is_being_cancelled(book, side):
        return None
    fits = has_part(side.statements, new) or any(names_block(new, one) for one in book.list_pair(side))
    quantities = [one.figures.quantity for one in side.lines if one.account == line.account]
    return found[0] if fits and quantities == [line.figures.quantity] else None


def names_block(new: Statement, side: TradeSide) -> bool:
    """Return whether a statement has the reference of a side's own block."""
    kind = OWN_BLOCK[side.role]
    return any(one in side.names.get(kind, ()) for one in group_links(new.header.links).get(kind, ()))


def has_part(statements: Iterable[Statement], new: Statement) -> bool:
    """Return whether a statement has the new one's fund with its quantity and price."""
    part = new.stated_lines[0]
    return any(
        (line.account, line.figures.quantity) == (part.account, part.figures.quantity)
        and get_price(one, line) == get_price(new, part)
        for one in statements
        for line in one.lines.values()
    )


def get_price(statement: Statement, line: Line) -> str | None:
    """Return a line's price, or else that of its statement's block."""
    return ((statement.header.block or {}) | line.figures.values).get("price")
