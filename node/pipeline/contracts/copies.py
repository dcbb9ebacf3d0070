"""Decide which counterparty messages each party may see after an accepted entry, and when."""

import sqlite3
from collections.abc import Sequence
from functools import partial

from canonical.base import Canonical
from canonical.contracts import SPEAKING_FIRST
from canonical.contracts.facade import (
    COUNTERPARTY,
    Draft,
    Feature,
    Stating,
    half_key,
    has_feature,
    message_of,
    read_after,
    read_drafts,
)
from canonical.contracts.state import Decision, View
from canonical.message import Affirmation, Cancellation, ChangeResponse, Message, Role
from canonical.result import Result, TradeStatus
from canonical.submission import Submission
from canonical.withheld_amounts import Copied, copies, find_withheld
from node.core.store import decrypted_table
from node.pipeline.contracts.ended_messages import STATEMENTS, EndedMessages, cite_latest
from node.pipeline.history.by_reference import pair_key
from node.pipeline.outbound.copy_plan import CopiedChange
from node.pipeline.outbound.earlier_messages import WithheldCheck, nothing_withheld


def find_released_copies(
    connection: sqlite3.Connection, view: View, decision: Decision, submission: Submission, contract: str
) -> tuple[list[Copied], WithheldCheck]:
    """Return the copies that an accepted entry releases, and a check for what was withheld before.

    view: the state before the entry. contract: the matching version's name. A request to change an agreed
    trade is copied at once, as both parties have already submitted.
    """
    submission = _without_own_block(submission)
    if has_feature(contract, Feature.NEEDLESS) and _is_needless_cancellation(view, decision, submission):
        return [], nothing_withheld
    if contract not in SPEAKING_FIRST or is_change_request(decision):
        first = submission.messages[0]
        other = Role.INVESTOR if submission.sender == first.broker.lei else Role.BROKER
        return [Copied(other, submission.messages, submission.source)], nothing_withheld
    kept = {key: view(key) for key in decision.changes if key.endswith("/heard")}

    def before(key: str) -> Canonical | None:
        return kept[key] if key in kept else view(key)

    source_messages = partial(_source_messages, connection, submission.messages[0])
    return list(copies(view, decision, submission, source_messages)), partial(find_withheld, before)


def pair_with_changes(
    connection: sqlite3.Connection,
    view: View,
    decision: Decision,
    submission: Submission,
    released: list[Copied],
    contract: str,
) -> list[tuple[Copied, CopiedChange | None]]:
    """Say how each of an entry's copies continues a change; None for amounts that were withheld.

    A firm that gets no copy of the entry gets an item without messages, which ends its outdated copies.
    """
    like, references = submission.messages[0], {message.reference for message in submission.messages}
    sender = Role.BROKER if submission.sender == like.broker.lei else Role.INVESTOR
    results = {outcome.trade: outcome for outcome in decision.outcomes if isinstance(outcome, Result)}
    requested = next((one.trade for one in decision.outcomes if isinstance(one, Result) and one.change), "")
    trades = results if has_feature(contract, Feature.DRAFTS) else {}
    changing = [(one, drafts) for name, one in trades.items() if (drafts := read_drafts(view, name))]
    is_cancelled = any(one.status is TradeStatus.CANCEL_AGREED for one in trades.values())

    paired: list[tuple[Copied, CopiedChange | None]] = [(copied, None) for copied in released]
    for author in Role:
        is_sender = author is sender
        places = [
            place
            for place, (_, messages, source) in enumerate(released)
            if is_sender and source == submission.source and messages[0].reference in references
        ]
        change, pending = CopiedChange(requested if is_sender else ""), list[Message]()
        if changing or is_cancelled:
            history = EndedMessages(connection, view, decision, like, author)
            entry = submission.messages if is_sender else ()
            drafted = (one for _, drafts in changing for one in _list_requested(drafts, author))
            pending = history.load_sent(one.reference for one in drafted)
            change = _follow_drafts(view, decision, changing, author, entry, change)
            change = _add_ended(history, list(trades.values()), [*pending, *entry], change)
        for place in places:
            messages = cite_latest((*pending, *released[place].messages))[len(pending) :]
            paired[place] = released[place]._replace(messages=tuple(messages)), change
            change = change._replace(ended=())
        if not (places or change.is_undecided) and (change.earlier or change.ended):
            paired.append((Copied(COUNTERPARTY[author], (), submission.source), change._replace(trade="")))
    return paired


def _list_requested(drafts: Sequence[Draft], author: Role) -> tuple[Message, ...]:
    own = (request for draft in drafts if draft.by is author for request in draft.requests)
    return tuple(message for request in own for message in request.messages)


def _follow_drafts(
    view: View,
    decision: Decision,
    changing: Sequence[tuple[Result, Sequence[Draft]]],
    author: Role,
    entry: Sequence[Message],
    change: CopiedChange,
) -> CopiedChange:
    """Add a firm's requests that an entry continues or applies. entry: empty if it is the other firm's."""
    has_figures = any(isinstance(message, Stating) for message in entry)
    is_change = has_figures or any(isinstance(message, Cancellation) for message in entry)
    for result, drafts in changing:
        requested = _list_requested(drafts, author)
        is_decided = result.change is None and result.status is not TradeStatus.CHANGE_REQUESTED
        # Figures that only repeat the agreed ones neither join the draft nor end it.
        continues = has_figures and (change.trade or result.status is not TradeStatus.CHANGE_REQUESTED)
        if not continues and result.change is not None:
            continue
        # The end of a trade grants every cancellation in it.
        if not continues and result.status is not TradeStatus.CANCEL_AGREED:
            # A request may have moved to an equal trade, and have cancelled that one.
            moved = _collect_cancelled(decision, author)
            requested = tuple(
                one for one in requested if one.reference in moved or _is_applied(view, decision, author, one)
            )
        change = change._replace(earlier=change.earlier + requested)
        if (requested and result.change is None) or (is_change and is_decided):
            change = change._replace(is_undecided=False)
    return change


def _add_ended(
    history: EndedMessages, results: Sequence[Result], sent: Sequence[Message], change: CopiedChange
) -> CopiedChange:
    """Add a firm's statements that have ended with a change. sent: its requests, and the entry if its own."""
    cancelled = [one.trade for one in results if one.status is TradeStatus.CANCEL_AGREED]
    if change.is_undecided and not cancelled:
        return change
    past = [name for trade in cancelled for name in history.iter_of_trade(trade)]
    known = {one.reference for one in sent}
    sent = [*history.load_sent(name for name in past if name not in known), *sent]
    ended = history.list_ended((*past, *history.iter_retired()), sent)
    return change._replace(ended=tuple(map(history.build_cancellation, ended)), is_undecided=False)


def _collect_cancelled(decision: Decision, author: Role) -> set[str]:
    """Return the references of a firm's messages in the trades that an entry cancels by agreement."""
    results = (one for one in decision.outcomes if isinstance(one, Result))
    cancelled = (one for one in results if one.status is TradeStatus.CANCEL_AGREED)
    sources = (source for one in cancelled for source in one.block.sources)
    return {one.reference for one in sources if one.author is author}


def _is_applied(before: View, decision: Decision, author: Role, request: Message) -> bool:
    """Return whether an entry has put a request into effect, rather than left it pending or ended it."""
    after = read_after(before, decision.changes)
    record = message_of(after, pair_key(request), author, request.kind, request.reference)
    return record is not None and record.live and not record.asks


def _is_needless_cancellation(view: View, decision: Decision, submission: Submission) -> bool:
    """Return whether an entry only cancels what has ended. The counterparty has been told of that end."""
    cancellations = [one for one in submission.messages if isinstance(one, Cancellation)]
    has_result = any(isinstance(one, Result) for one in decision.outcomes)
    if has_result or len(cancellations) < len(submission.messages):
        return False
    # A statement that its author has given up by a consent is still held, as long as its trade stands.
    first = cancellations[0]
    author = Role.BROKER if submission.sender == first.broker.lei else Role.INVESTOR
    records = (message_of(view, pair_key(first), author, kind, first.cancels) for kind in STATEMENTS)
    return not any(one and view(half_key(one.half)) for one in records)


def _without_own_block(submission: Submission) -> Submission:
    """Consent without the split beside it: that was said before."""
    words = [one for one in submission.messages if isinstance(one, Affirmation | ChangeResponse)]
    consents = {one.reference for one in words}
    new = [one for one in submission.messages if one in words or one.reference not in consents]
    return submission.model_copy(update={"messages": tuple(new)}) if consents else submission


def is_change_request(decision: Decision) -> bool:
    """Return whether a matched entry only requests a change of an agreed trade."""
    return any(isinstance(each, Result) and each.change is not None for each in decision.outcomes)


def _source_messages(connection: sqlite3.Connection, like: Message, raw: str) -> tuple[Message, ...]:
    """Return the messages from a raw message that have the same parties as `like`."""
    sides = like.broker.lei, like.investor.lei
    found = (message for one in decrypted_table.submissions_of(connection, raw) for message in one.messages)
    return tuple(message for message in found if (message.broker.lei, message.investor.lei) == sides)
