"""Only matching/6 and 7: requests that take the place of others, and the order in which they apply."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from canonical.contracts.matching.engine.admission import AdmittedMessage, StatementMessage
from canonical.contracts.matching.engine.attribution import Claim, Priority, has_part
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.earlier.attribution import iter_open_claims, select_best
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.pending import (
    Request,
    list_requests,
    list_sources,
    list_withdrawn,
)
from canonical.contracts.matching.engine.repetition import (
    is_repetition,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import find_cancelled_fund
from canonical.contracts.matching.engine.statement import (
    Statement,
    collect_accounts,
    read_statement,
)
from canonical.contracts.matching.engine.storage import (
    Change,
)
from canonical.identifiers import LinkKind
from canonical.message import Cancellation, ExecutionNotice, Message, Role
from canonical.source import Source


def note_answer(request: Request, cancellation: Source, answer: Source, *, is_accepted: bool) -> Request:
    """Return a request with the answer to a cancellation, if it has suspended that one."""
    suspended = (
        replace(one, answer=answer, is_accepted=is_accepted)
        if cancellation in list_sources(one.change)
        else one
        for one in request.suspended
    )
    return replace(request, suspended=tuple(suspended))


def select_changes(requests: Iterable[Request]) -> list[Change]:
    """Select the changes to apply, additions first. One that cancels the trade makes the others needless."""
    changes = [one.change for one in requests]
    return [one for one in changes if one.cancels][:1] or sorted(
        changes, key=lambda one: bool(list_withdrawn(one.messages))
    )


def select_cancellations(requests: Sequence[Request]) -> list[Change]:
    """Select the changes that state no fund, with the suspended ones that nobody has rejected."""
    suspended = [each.change for one in requests for each in one.suspended if each.is_accepted]
    return suspended + [one.change for one in requests if not collect_accounts(one.change.messages)]


def find_outdated_request(
    book: Book, messages: Sequence[AdmittedMessage]
) -> tuple[TradeSide, Request] | None:
    """Find the pending request of an execution report that a later report of its order overtakes.

    Reports are cumulative, so only the last one counts. It names either the request or the agreed report.
    """
    new = messages[0].message
    if not book.has(Feature.LATER_REPORT) or len(messages) > 1 or not _changes_report(new):
        return None
    if book.register.list_records(Role.BROKER, new.reference):
        return None  # it is a duplicate
    target = list_withdrawn([new])[0]
    for side in filter(
        None, (book.find(one.half) for one in book.register.list_records(Role.BROKER, target))
    ):
        for request in list_requests(book, side) if messages[0].source.author is Role.BROKER else ():
            old, *others = request.change.messages
            is_report = isinstance(old, ExecutionNotice) and not others and _changes_report(old)
            if is_report and target in (old.reference, old.replaces):
                return side, request
    return None


def _changes_report(message: Message) -> bool:
    return (
        isinstance(message, ExecutionNotice | Cancellation)
        and bool(list_withdrawn([message]))
        and any(one.kind is LinkKind.EXECUTION for one in message.links)
    )


def read_as_successor(new: AdmittedMessage, outdated: Request) -> AdmittedMessage:
    """Let a message withdraw what an outdated request has asked to replace."""
    field = "cancels" if isinstance(new.message, Cancellation) else "replaces"
    return new._replace(message=new.message.model_copy(update={field: outdated.change.messages[0].replaces}))


def limit_cancellations(book: Book, side: TradeSide, requests: list[Request]) -> list[Request]:
    """Limit the cancellation of a last confirmation to its fund, if another request adds a fund."""
    if all(
        list_withdrawn(one.change.messages) or not collect_accounts(one.change.messages) for one in requests
    ):
        return requests
    return [
        replace(one, change=replace(one.change, cancels=False), account=account)
        if one.change.cancels
        and not one.suspended
        and (account := find_cancelled_fund(book, side, one.change))
        else one
        for one in requests
    ]


def is_misattributed(book: Book, side: TradeSide, request: Request) -> bool:
    """Return whether a later block has the better claim to a confirmation that suspended a cancellation."""
    last = request.change.messages[-1]
    if not request.suspended or request.change.cancels or not isinstance(last, StatementMessage):
        return False
    new = read_statement(last, list_sources(request.change)[-1])
    claims = [Claim(side, Priority.REQUESTED, last.replaces), *iter_open_claims(book, side, new)]
    return select_best(book, claims, new)[0].side is not side


def anticipates_consent(book: Book, side: TradeSide, new: Statement) -> bool:
    """Return whether a confirmation states a fund as the investor's pending amendment would change it."""
    asked = [
        read_statement(message, source)
        for one in list_requests(book, side)
        for message, source in zip(one.change.messages, list_sources(one.change), strict=True)
        if one.change.by is Role.INVESTOR and isinstance(message, StatementMessage)
    ]
    if side.role is not Role.BROKER or not has_part(asked, new) or any(iter_open_claims(book, side, new)):
        return False
    line = new.stated_lines[0]
    own = [one for one in side.lines if one.account == line.account]
    return bool(own) and not any(is_repetition(one, line) for one in own)
