"""Decide which counterparty messages each party may see after an accepted entry, and when."""

import sqlite3
from functools import partial

from canonical.base import Canonical
from canonical.contracts import SPEAKING_FIRST
from canonical.contracts.facade import (
    COUNTERPARTY,
    Feature,
    Half,
    Stating,
    half_key,
    has_feature,
    message_of,
    read_drafts,
)
from canonical.contracts.state import Decision, View
from canonical.hearing import Copied, copies, unheard_of
from canonical.message import Affirmation, Cancellation, ChangeResponse, Message, Role
from canonical.result import Result, TradeStatus
from canonical.submission import Submission
from node.core.store import decrypted_table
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
    if has_feature(contract, Feature.NEEDLESS) and _is_needless_cancellation(decision, submission):
        return [], nothing_withheld
    if contract not in SPEAKING_FIRST or is_change_request(decision):
        first = submission.messages[0]
        other = Role.INVESTOR if submission.sender == first.broker.lei else Role.BROKER
        return [Copied(other, submission.messages, submission.source)], nothing_withheld
    kept = {key: view(key) for key in decision.changes if key.endswith("/heard")}

    def before(key: str) -> Canonical | None:
        return kept[key] if key in kept else view(key)

    source_messages = partial(_source_messages, connection, submission.messages[0])
    return list(copies(view, decision, submission, source_messages)), partial(unheard_of, before)


def pair_with_changes(
    view: View, decision: Decision, submission: Submission, released: list[Copied], contract: str
) -> list[tuple[Copied, CopiedChange | None]]:
    """Say how each of an entry's copies continues a change; None for amounts that were withheld.

    A consent adds an item without messages, so that the copies which it outdates are ended.
    """
    author = Role.BROKER if submission.sender == submission.messages[0].broker.lei else Role.INVESTOR
    results = {outcome.trade: outcome for outcome in decision.outcomes if isinstance(outcome, Result)}
    requested = next(
        (outcome.trade for outcome in decision.outcomes if isinstance(outcome, Result) and outcome.change), ""
    )
    has_figures = any(isinstance(message, Stating) for message in submission.messages)
    own, consented = CopiedChange(requested), list[tuple[Copied, CopiedChange | None]]()
    for trade, result in results.items() if has_feature(contract, Feature.DRAFTS) else ():
        for draft in read_drafts(view, trade):
            earlier = tuple(message for request in draft.requests for message in request.messages)
            # Figures that only repeat the agreed ones neither join the draft nor end it.
            if (
                draft.by is author
                and has_figures
                and (requested or result.status is not TradeStatus.CHANGE_REQUESTED)
            ):
                side = view(half_key(trade))
                is_paired = isinstance(side, Half) and side.other is not None
                own = CopiedChange(requested, own.earlier + earlier, is_paired)
            # The end of a whole trade reaches a client as the answer `cancelled`.
            elif result.change is None and result.status is not TradeStatus.CANCEL_AGREED:
                if applied := tuple(filter(partial(_is_applied, view, decision, draft.by), earlier)):
                    copied = Copied(COUNTERPARTY[draft.by], (), draft.requests[-1].raw)
                    consented.append((copied, CopiedChange(earlier=applied)))
    references = {message.reference for message in submission.messages}
    return [
        (
            copied,
            own
            if copied.source == submission.source and copied.messages[0].reference in references
            else None,
        )
        for copied in released
    ] + consented


def _is_applied(before: View, decision: Decision, author: Role, request: Message) -> bool:
    """Return whether an entry has put a request into effect, rather than left it pending or ended it."""

    def after(key: str) -> Canonical | None:
        return decision.changes[key] if key in decision.changes else before(key)

    record = message_of(after, pair_key(request), author, request.kind, request.reference)
    return record is not None and record.live and not record.asks


def _is_needless_cancellation(decision: Decision, submission: Submission) -> bool:
    """Return whether an entry only cancels what has ended. The counterparty has been told of that end."""
    has_result = any(isinstance(one, Result) for one in decision.outcomes)
    return not has_result and all(isinstance(one, Cancellation) for one in submission.messages)


def _without_own_block(submission: Submission) -> Submission:
    """Consent without the split beside it: that was said before.

    See node.pipeline.inbound.steps.agreed_block.
    """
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
