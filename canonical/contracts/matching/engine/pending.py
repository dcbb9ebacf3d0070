"""A party's pending change requests. Each is answered by itself, and they take effect together."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from canonical.base import Canonical
from canonical.contracts.matching.engine.admission import AdmittedMessage, StatementMessage, build_source
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.links import contradict, is_other_order
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import list_funds, list_given_links
from canonical.contracts.matching.engine.storage import (
    NEAR_MAX,
    Change,
    Standing,
    change_key,
    discard,
    group_links,
    requests_key,
)
from canonical.message import Cancellation, Message, Role
from canonical.result import DraftDifference
from canonical.source import Source

REQUESTS_MAX: Final = 200


class SuspendedCancellation(Canonical):
    """A request to cancel funds that applies only if another request is rejected or withdrawn.

    answer: the counterparty's, which then applies too. is_accepted: whether that is a consent.
    """

    change: Change
    answer: Source | None = None
    is_accepted: bool = True


class Request(Canonical):
    """One entry's request. consent: the counterparty's, while other requests await their answers.

    account: the fund whose single confirmation it cancels, if a new one may take its place.
    suspended: the cancellation whose place it has taken, or the counterparty's that agree with it in part.
    is_implied: it was sent as new, and the matching has chosen the message that it replaces.
    """

    change: Change
    consent: Source | None = None
    account: str | None = None
    suspended: tuple[SuspendedCancellation, ...] = ()
    is_implied: bool | None = None


class Requests(Canonical):
    """A trade's requests, oldest first. The one to answer next is also stored as the trade's `Change`.

    differences: those between the two firms' drafts; None unless both have one.
    """

    requests: tuple[Request, ...]
    differences: tuple[DraftDifference, ...] | None = None


def list_requests(book: Book, side: TradeSide) -> list[Request]:
    """List a trade's pending requests. An earlier version has stored only a `Change`."""
    trade = book.get_trade_id(side)
    if (change := book.state.get(change_key(trade), Change)) is None:
        return []
    stored = book.state.get(requests_key(trade), Requests)
    if stored is not None and any(one.change == change for one in stored.requests):
        return list(stored.requests)
    return [Request(change=change)]


def is_being_cancelled(book: Book, side: TradeSide) -> bool:
    """Return whether a side's author has a pending request that alone cancels the trade."""
    return any(one.change.cancels and one.change.by is side.role for one in list_requests(book, side))


def find_rival_cancellation(book: Book, new: TradeSide) -> str | None:
    """Find a party's pending cancellation of a trade that its new side may stand for: same deal and fund."""
    near = book.list_neighbours(new)
    cards = (one for one in near if one.role == new.role and not is_other_order(new.names, one.names))
    for old in (book.get(one.half) for one in cards if one.standing == Standing.AGREED):
        for change in (one.change for one in list_requests(book, old) if one.change.cancels):
            if change.by is new.role and is_same_deal(old.terms, new.terms) and old.accounts & new.accounts:
                return change.messages[0].reference
    return None


def store_requests(book: Book, side: TradeSide, requests: Sequence[Request]) -> Change | None:
    """Store a trade's requests, and return the one to answer next. If all are answered, none is stored."""
    trade, waiting = book.get_trade_id(side), [one.change for one in requests if one.consent is None]
    if not waiting:
        discard(book.state, change_key(trade), requests_key(trade))
        return None
    first = next((one for one in waiting if one.cancels), waiting[0])
    book.state.put(change_key(trade), first)
    book.state.put(requests_key(trade), Requests(requests=tuple(requests)))
    book.touch(side)
    return first


def merge_changes(changes: Sequence[Change]) -> Change:
    """Return one party's changes as one, to read what they state together."""
    return replace(changes[-1], messages=tuple(message for one in changes for message in one.messages))


def list_sources(change: Change) -> tuple[Source, ...]:
    """List the messages of a change request."""
    return tuple(build_source(message, change.by, change.raw) for message in change.messages)


def list_withdrawn(messages: Iterable[Message]) -> list[str]:
    """List the references that some messages cancel, followed by those that they replace."""
    ordered = sorted(messages, key=lambda one: not isinstance(one, Cancellation))
    named = (one.cancels if isinstance(one, Cancellation) else one.replaces for one in ordered)
    return [one for one in named if one is not None]


def list_agreed_sides(book: Book, role: Role, messages: Sequence[Message]) -> list[TradeSide]:
    """List a party's agreed sides that share a link and the deal with its new message about one fund."""
    new = messages[-1]
    if not isinstance(new, StatementMessage) or len(list_funds(new)) != 1 or list_withdrawn(messages):
        return []
    if role is Role.BROKER and new.block is not None:
        return []
    links = list_given_links(new)
    given, cards = group_links(links), book.look_up(book.build_keys(links, new.terms, None), NEAR_MAX)
    agreed = (one for one in cards if one.standing == Standing.AGREED and not contradict(given, one.names))
    sides = dict.fromkeys(book.find_by_role(book.get(one.half), role) for one in agreed)
    return [
        one
        for one in sides
        if one and is_same_deal(one.terms, new.terms) and not contradict(given, one.names)
    ]


def read_as_replacement(messages: Iterable[AdmittedMessage], reference: str) -> list[AdmittedMessage]:
    """Let new statements replace the message that a request has asked to withdraw."""
    update = {"replaces": reference}
    return [
        one._replace(message=one.message.model_copy(update=update))
        if isinstance(one.message, StatementMessage)
        else one
        for one in messages
    ]
