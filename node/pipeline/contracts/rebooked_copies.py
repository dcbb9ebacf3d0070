"""Copy a rebooking's new statement as the correction that it is.

A pending cancellation reaches the counterparty only as a status of its own messages. If the new statement
were then copied as new, the counterparty's system would hold both versions, and might book the trade twice.
"""

from canonical.contracts.facade import (
    Book,
    Change,
    Half,
    Stating,
    account_key,
    half_key,
    message_of,
    read_drafts,
    relationship,
)
from canonical.contracts.state import Decision, View, Working
from canonical.message import Cancellation, Message, Role
from canonical.result import Result
from canonical.settlement.annotations import list_parts
from canonical.submission import Submission


def with_rebooked_references(view: View, decision: Decision, submission: Submission) -> Submission:
    """Let new statements name the message that their draft cancels. view: the state before the entry."""
    first = submission.messages[0]
    if not all(isinstance(one, Stating) and one.replaces is None for one in submission.messages):
        return submission
    role = Role.BROKER if submission.sender == first.broker.lei else Role.INVESTOR
    trades = dict.fromkeys(one.trade for one in decision.outcomes if isinstance(one, Result))
    for draft in (one for name in trades for one in read_drafts(view, name) if one.by is role):
        cancelled = _list_cancelled(view, draft.requests, role)
        if name := _find_predecessor(_select_unreplaced(cancelled, draft.requests), submission.messages):
            messages = tuple(one.model_copy(update={"replaces": name}) for one in submission.messages)
            return submission.model_copy(update={"messages": messages})
    return submission


_Cancelled = dict[str, tuple[set[str], set[str]]]  # the kinds and the funds of each cancelled reference


def _list_cancelled(view: View, requests: tuple[Change, ...], role: Role) -> _Cancelled:
    """Describe the messages that a draft cancels completely, at once or fund by fund."""
    requested = [message for request in requests for message in request.messages]
    by_target: dict[str, list[Cancellation]] = {}
    for message in requested:
        if isinstance(message, Cancellation):
            by_target.setdefault(message.cancels, []).append(message)
    found: _Cancelled = {}
    for name, cancellations in by_target.items():
        kinds, funds = _describe_target(view, cancellations[0], role, requested)
        is_whole = any(message.account is None for message in cancellations)
        accounts = {account_key(message.account) for message in cancellations if message.account}
        # Replacing a message that keeps a fund would make the counterparty unbook that fund.
        if kinds and (is_whole or funds <= accounts):
            found[name] = kinds, funds
    return found


def _describe_target(
    view: View, cancellation: Cancellation, role: Role, requested: list[Message]
) -> tuple[set[str], set[str]]:
    """Return the kinds and the funds of the agreed or requested message that a cancellation names."""
    kinds, funds = set[str](), set[str]()
    between = relationship(cancellation.broker.lei or "", cancellation.investor.lei or "")
    record = message_of(view, between, role, cancellation.kind, cancellation.reference)
    side = view(half_key(record.half)) if record else None
    if not isinstance(side, Half) or side.other is None:
        return kinds, funds  # a counterparty that has only affirmed got a copy of the cancellation
    own = side if side.role is role else view(half_key(side.other))
    for stated in Book(Working(view)).stated(own) if isinstance(own, Half) else ():
        if (source := stated.statement.source).reference == cancellation.cancels:
            kinds.add(source.kind)
            funds.update(line.account for line in stated.lines)
    for message in requested:
        if isinstance(message, Stating) and message.reference == cancellation.cancels:
            kinds.add(message.kind)
            funds.update(account_key(part.account) for part in list_parts(message))
    return kinds, funds


def _select_unreplaced(cancelled: _Cancelled, requests: tuple[Change, ...]) -> _Cancelled:
    """Select the messages without a successor. Each gets one, and only after its last cancellation."""
    ended_at = {
        message.cancels: number
        for number, request in enumerate(requests)
        for message in request.messages
        if isinstance(message, Cancellation)
    }
    unreplaced: _Cancelled = {}
    for number, request in enumerate(requests):
        unreplaced.pop(_find_predecessor(unreplaced, request.messages), None)
        unreplaced |= {name: target for name, target in cancelled.items() if ended_at[name] == number}
    return unreplaced


def _find_predecessor(cancelled: _Cancelled, messages: tuple[Message, ...]) -> str:
    """Find the cancelled message of the same kinds as some new ones, and with one of their funds."""
    if any(one.replaces for one in messages):
        return ""
    kinds = {one.kind for one in messages}
    funds = {account_key(part.account) for one in messages for part in list_parts(one)}
    alike = (name for name, (old, had) in cancelled.items() if old == kinds and (had & funds or had == funds))
    return next(alike, "")
