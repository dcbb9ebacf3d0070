"""Look up what became of messages that waited. Matching never saw them, so it cannot detect a late repeat."""

import sqlite3
from collections.abc import Sequence
from dataclasses import replace

from canonical.contracts.facade import relationship
from canonical.message import Cancellation, ExecutionNotice, Kind, Role
from node.core.store.part_table import PartGroup, find_groups, list_held
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.history.by_reference import (
    find_pending_submissions,
    find_submissions,
)
from node.pipeline.history.message_state import list_superseded
from node.pipeline.history.pending_submissions import list_fund_lines
from node.pipeline.history.received_messages import MessageIdentity
from node.pipeline.history.sides import find_sides_by_reference
from node.pipeline.history.waiting_messages import (
    MessageOutline,
    SupersededMessage,
    WaitingMessage,
    list_named,
)
from node.pipeline.inbound.steps.correction import is_reference_known
from node.pipeline.inbound.steps.cumulative_reports import link_earlier_report
from node.pipeline.inbound.unknown_codes.relations import (
    is_later_report,
    is_resend,
    is_withdrawn_by,
    list_references,
    may_share_counterparty,
)


def find_ended(
    connection: sqlite3.Connection, client: str, sent: MessageIdentity
) -> SupersededMessage | None:
    """Find the record of a message that was cancelled or superseded before it reached the ledger.

    One that was only overwritten counts again once its successor is rejected.
    """
    for old in _load(connection, client, sent.reference):
        if old.by and (old.source == sent.source or sent.content in old.outline.content):
            if not old.is_overwritten or _has_effect(connection, client, sent.sender, old.by):
                return old
    return None


def _load(connection: sqlite3.Connection, client: str, reference: str) -> list[SupersededMessage]:
    details = list_superseded(connection, client, reference) if reference else []
    return [SupersededMessage.model_validate_json(one) for one in details]


def _has_effect(connection: sqlite3.Connection, client: str, sender: str, reference: str) -> bool:
    """Return whether a message waits, was submitted, or was ended by a later one."""
    return bool(
        list_named(connection, sender, [reference])
        or find_groups(connection, client, reference)
        or _is_in_use(connection, sender, reference)
        or any(one.by not in ("", reference) for one in _load(connection, client, reference))
    )


def _is_in_use(connection: sqlite3.Connection, sender: str, reference: str) -> bool:
    """Return whether a message or fund with a reference is accepted or in the outbox."""
    queued = (one for messages in find_pending_submissions(connection, reference, sender) for one in messages)
    return is_reference_known(connection, reference, sender, accepted=True) or any(
        fund.reference == reference for one in queued for fund in list_fund_lines(one)
    )


def list_replaced(
    connection: sqlite3.Connection, client: Client, reference: str, target: str
) -> list[MessageOutline]:
    """List the chain of messages that a correction has replaced before they were submitted, latest first."""
    chain = list[MessageOutline]()
    while old := next((one for one in _load(connection, client.name, target) if one.by == reference), None):
        if old.outline in chain or _is_in_use(connection, client.institution.lei, target):
            break
        chain.append(old.outline)
        reference, target = target, old.outline.target
    return chain


def retarget_assembled(
    connection: sqlite3.Connection, client: Client, item: ParsedSubmission
) -> ParsedSubmission:
    """Point a correction in parts at the original, if the message that it names was never submitted."""
    first = item.submission.messages[0]
    chain = list_replaced(connection, client, first.reference, first.replaces or "")
    return retarget(item, chain[0].reference, chain[-1].target) if chain and not item.is_resend else item


def retarget(item: ParsedSubmission, target: str, original: str) -> ParsedSubmission:
    """Have a submission replace or cancel `original`. Without one, a correction becomes a new message."""
    messages = list(item.submission.messages)
    for number, message in enumerate(messages):
        field = "cancels" if isinstance(message, Cancellation) else "replaces"
        if getattr(message, field) == target and (original or field == "replaces"):
            messages[number] = message.model_copy(update={field: original or None})
    return item.saying(replace(item.submission, messages=tuple(messages)))


def is_agreed(
    connection: sqlite3.Connection, role: Role, one: WaitingMessage, *, or_queued: bool = False
) -> bool:
    """Return whether the trade that a message corrects is agreed. or_queued: or is not matched yet."""
    for first, *_ in find_submissions(connection, one.original, one.institution) if one.original else ():
        if one.outline.counterparty in ("", first.broker.lei, first.investor.lei):
            between = relationship(first.broker.lei or "", first.investor.lei or "")
            sides = list(find_sides_by_reference(connection, between, role, first.reference))
            return any(side.agreed for side in sides) if sides else or_queued
    return False


def list_former(
    connection: sqlite3.Connection, client: str, outline: MessageOutline, reference: str
) -> list[SupersededMessage]:
    """List the superseded and expired messages with a reference, for the counterparty of an outline."""
    found = (old for old in _load(connection, client, reference) if not old.is_overwritten)
    return [old for old in found if may_share_counterparty(outline, old.outline)]


def find_repeated(
    connection: sqlite3.Connection, client: str, outline: MessageOutline
) -> SupersededMessage | None:
    """Return the superseded message whose reference a new one repeats with other content."""
    found = (
        old
        for old in list_former(connection, client, outline, outline.reference)
        if old.by
        and not old.outline.is_cancellation
        and is_resend(outline, old.outline)
        and (old.outline.group, old.outline.target) == (outline.group, outline.target)
    )
    return next(found, None)


def find_successor(connection: sqlite3.Connection, new: WaitingMessage) -> SupersededMessage | None:
    """Follow a correction's superseded target to its cancellation, or to another correction in force."""
    names = [new.outline.target]
    for name in names:  # grows
        for old in list_former(connection, new.client, new.outline, name):
            if old.is_cancelled:
                return old
            if old.by not in ("", new.outline.reference, *names):
                if is_submitted(connection, new, old.by) or _is_waiting(connection, new, old.by):
                    return old
                names.append(old.by)
    return None


def list_early_corrections(
    connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
) -> list[WaitingMessage]:
    """List the waiting corrections of a message that arrives only now."""
    name = new.outline.reference
    if new.outline.group or any(one.outline.reference == name for one in related):
        return []
    early = [
        one
        for one in related
        if (one.client, one.original, one.outline.kinds) == (new.client, name, new.outline.kinds)
        and may_share_counterparty(new.outline, one.outline)
    ]
    return early if early and not is_submitted(connection, new, name) else []


def _is_waiting(connection: sqlite3.Connection, new: WaitingMessage, reference: str) -> bool:
    """Return whether a message with this reference waits for a code or for other parts."""
    named = list_named(connection, new.institution, [reference])
    return any(one.outline.reference == reference for one in named) or bool(
        find_groups(connection, new.client, reference)
    )


def is_submitted(connection: sqlite3.Connection, new: WaitingMessage, reference: str) -> bool:
    """Return whether a reference is in use with a message's counterparty, on the ledger or on its way."""
    return _is_in_use(connection, new.institution, reference) and any(
        new.outline.counterparty in ("", messages[0].broker.lei, messages[0].investor.lei)
        for messages in find_submissions(connection, reference, new.institution)
    )


def may_overtake(connection: sqlite3.Connection, new: WaitingMessage, waiting: WaitingMessage) -> bool:
    """Return whether a message changes a submitted one that a waiting message is not about.

    If it waited, the figures that it withdraws could be agreed and instructed.
    """
    outline, old = new.outline, waiting.outline
    if outline.reference == old.reference:
        return False
    if outline.order:  # it changes its order's notice, whatever it names
        return not old.order and Kind.EXECUTION_NOTICE not in old.kinds
    targets = [new.original] if new.original else outline.cited if outline.is_cancellation else ()
    return list_references(waiting).isdisjoint(targets) and any(
        is_submitted(connection, new, name) for name in targets
    )


def find_cancelled_notice(connection: sqlite3.Connection, item: object, ended: WaitingMessage) -> str:
    """Return the submitted notice that a cancellation withdraws with a waiting cumulative report."""
    if not ended.outline.order or not isinstance(item, ParsedSubmission):
        return ""
    linked = link_earlier_report(connection, item.submission)
    if linked is None or not isinstance(first := linked.messages[0], Cancellation):
        return ""
    for notice, *_ in find_submissions(connection, first.cancels, ended.institution, first):
        if isinstance(notice, ExecutionNotice) and notice.terms.trade_date == ended.outline.trade_date:
            return first.cancels
    return ""


def list_ended(
    connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
) -> list[WaitingMessage]:
    """List the waiting messages that a new one ends. Two trades of one file are no resends of each other."""
    if same := [
        one for one in related if one.raw < new.raw and one.outline.content == new.outline.content != ""
    ]:
        return same  # a resend ends nothing that has come since
    whole = list_withdrawn_groups(connection, new, related)
    reports = [one for one in related if is_later_report(new.outline, one.outline)]
    if any(one.outline.reference == new.outline.target for one in reports):
        reports.clear()  # the others are of other days
    return [
        one
        for one in related
        if one.raw <= new.raw  # a retried message is older
        and (
            is_withdrawn_by(new.outline, one)
            or one in reports[-1:]
            or (one.group in whole and one.outline.target != new.outline.target)
            or (one.raw != new.raw and is_resend(new.outline, one.outline))
        )
    ]


def list_withdrawn_groups(
    connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
) -> set[PartGroup]:
    """Return the multi-part messages whose key, head or original a new message cancels or replaces."""
    found, target = set[PartGroup](), new.outline.target
    for one in related if target else ():
        is_sibling = one.group == new.group and one.outline.target == target
        if one.outline.group and not is_sibling and may_share_counterparty(new.outline, one.outline):
            heads = [part.reference for part in list_held(connection, one.group, 0)]
            heads += [one.outline.reference] if one.outline.number == 0 else []
            if target in (one.outline.group, one.original, *(heads if one.outline.has_head else ())):
                found.add(one.group)
    return found


def find_original(
    connection: sqlite3.Connection, role: Role, new: WaitingMessage, ended: Sequence[WaitingMessage]
) -> str:
    """Return the submitted message that a new one acts on, in place of the waiting ones that it ends."""
    outline = new.outline
    named = [
        one
        for one in ended
        if outline.target in (one.outline.target, one.outline.reference)
        or not is_resend(outline, one.outline)
    ]
    if not named or not outline.target or is_submitted(connection, new, outline.target):
        return new.original
    original = named[0].original
    if outline.is_cancellation and named[0].is_request and is_agreed(connection, role, named[0]):
        return ""  # it withdraws only the request to amend
    if list_former(connection, new.client, outline, original) and not is_submitted(connection, new, original):
        return ""  # its correction overtook it, so matching never saw it
    return original
