"""Find the waiting messages that a new one ends, and the message that it then acts on."""

import sqlite3
from collections.abc import Sequence
from dataclasses import replace

from canonical.identifiers import LinkKind
from canonical.message import Cancellation, Kind, Role
from canonical.submission import Submission
from node.core.store import raw_table
from node.core.store.part_table import PartGroup, list_held
from node.pipeline.clients.client import Client
from node.pipeline.clients.fingerprints import CONTENT
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.history.message_state import list_rejected
from node.pipeline.history.references import ResolvedReference, resolve
from node.pipeline.history.waiting_messages import MessageOutline, SupersededMessage, WaitingMessage
from node.pipeline.inbound.steps.execution_reports import find_changed_notice
from node.pipeline.inbound.unknown_codes.relations import (
    is_later_report,
    is_resend,
    is_withdrawn_by,
    list_references,
    may_share_counterparty,
)
from node.pipeline.tables.answered_file import read_answers
from node.pipeline.tables.changes.keyed_rows import CITING_ROW, covers_rows


def resolve_for(connection: sqlite3.Connection, one: WaitingMessage, reference: str) -> ResolvedReference:
    """Resolve a reference between a message's sender and its counterparty."""
    return resolve(connection, (one.client, one.institution), reference, one.outline.counterparty)


def retarget_assembled(
    connection: sqlite3.Connection, client: Client, item: ParsedSubmission
) -> ParsedSubmission:
    """Point a correction in parts at the original, if the message that it names was never submitted."""
    first = item.submission.messages[0]
    chain = resolve(connection, client.sender, first.replaces or "").list_replaced(first.reference)
    if not chain or item.is_resend:
        return item
    return item.saying(retarget(item.submission, chain[0].reference, chain[-1].target))


def retarget(submission: Submission, target: str, original: str) -> Submission:
    """Have a submission replace or cancel `original`. Without one, a correction becomes a new message."""
    messages = list(submission.messages)
    for number, message in enumerate(messages):
        field = "cancels" if isinstance(message, Cancellation) else "replaces"
        if getattr(message, field) == target and (original or field == "replaces"):
            messages[number] = message.model_copy(update={field: original or None})
    return replace(submission, messages=tuple(messages))


def list_corrected_rejections(
    connection: sqlite3.Connection, client: Client, item: ParsedSubmission, stored: bytes
) -> list[SupersededMessage]:
    """List the rejected messages whose place a correction takes. Revived, they would double or undo it.

    stored: its arrival. A file that goes on after an answer is older than those rejected since it first came.
    """
    first, kinds = item.submission.messages[0], tuple(one.kind for one in item.submission.messages)
    if not first.replaces or client.restates(item.name) or client.is_cumulative(item.name):
        return []
    cited, is_own = resolve(connection, client.sender, first.replaces), first.replaces == first.reference
    if cited.groups or (cited.submitted and not is_own):
        return []
    other = first.investor if client.institution.role is Role.BROKER else first.broker
    cited, own = replace(cited, counterparty=other.lei or ""), item.echo.get(CONTENT, item.source)
    ended = cited.end_rejected(first.reference, kinds, own, is_overwritten=is_own)
    if ended and (origin := read_answers(stored).original):
        return [
            one
            for one in ended
            if not raw_table.has_arrived_after(connection, client.name, one.source, origin)
        ]
    return ended


def find_repeated(own: ResolvedReference, outline: MessageOutline) -> SupersededMessage | None:
    """Return the superseded message whose reference a new one repeats with other content."""
    found = (
        old
        for old in own.ended
        if old.by
        and not old.outline.is_cancellation
        and is_resend(outline, old.outline)
        and (old.outline.group, old.outline.target) == (outline.group, outline.target)
    )
    return next(found, None)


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
    return early if early and not resolve_for(connection, new, name).submitted else []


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
        resolve_for(connection, new, name).submitted for name in targets
    )


def find_cancelled_notice(connection: sqlite3.Connection, item: object, ended: WaitingMessage) -> str:
    """Return the submitted notice that a cancellation withdraws with a waiting cumulative report."""
    if not ended.outline.order or not isinstance(item, ParsedSubmission):
        return ""
    first = item.submission.messages[0]
    notice = find_changed_notice(connection, first, item.echo) if isinstance(first, Cancellation) else None
    return notice.reference if notice and notice.sent.terms.trade_date == ended.outline.trade_date else ""


def list_addressed(
    connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
) -> list[MessageOutline]:
    """Return a correction's outline with each counterparty whose message it may mean.

    If its own counterparty has no message with that reference, it corrects the counterparty of a waiting one.
    """
    outline, cited = new.outline, resolve_for(connection, new, new.outline.target)
    named = [one for one in related if outline.target and outline.target in list_references(one)]
    if not named or cited.submitted:
        return [outline]
    earlier = [one.outline for one in named] + [one.outline for one in cited.ended]
    if any(may_share_counterparty(outline, one) for one in earlier):
        return [outline]
    meant = (one.outline for one in named if not (outline.is_cancellation and one.outline.counterparty))
    firms = {old.counterparty or old.party_code: old for old in meant}.values()
    parties = ({"counterparty": old.counterparty, "party": old.party} for old in firms)
    found = [outline.model_copy(update=one) for one in parties]
    rejected = dict(list_rejected(connection, new.client, outline.target))  # their counterparty is not stored
    is_reused = rejected.keys() - {one.source for one in related} - {one.source for one in cited.records}
    return [outline, *found] if is_reused or not found else found


def list_ended(
    connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
) -> list[WaitingMessage]:
    """List the waiting messages that a new one ends. Two trades of one file are no resends of each other."""
    if same := [
        one for one in related if one.raw < new.raw and one.outline.content == new.outline.content != ""
    ]:
        return same  # a resend ends nothing that has come since
    whole = list_withdrawn_groups(connection, new, related)
    addressed = list_addressed(connection, new, related)[0]
    reports = [one for one in related if is_later_report(new.outline, one.outline)]
    if any(one.outline.reference == new.outline.target for one in reports):
        reports.clear()  # the others are of other days
    ended = [
        one
        for one in related
        if one.raw <= new.raw  # a retried message is older
        and covers_rows(new.echo, one.echo)
        and not _are_other_rows(new, one)
        and (
            is_withdrawn_by(addressed, one)
            or one in reports[-1:]
            or (one.group in whole and one.outline.target != new.outline.target)
            or (one.raw != new.raw and is_resend(new.outline, one.outline))
        )
    ]
    return _keep_one_day(new.outline, ended) if new.outline.order and new.outline.is_cancellation else ended


def _keep_one_day(bust: MessageOutline, ended: list[WaitingMessage]) -> list[WaitingMessage]:
    """Keep the reports of the day that a bust means, since their numbers may recur; none if it is unclear."""
    orders = {link for link in bust.links if link.startswith(LinkKind.CLIENT_ORDER)}
    for some in (
        ended,
        [one for one in ended if one.outline.trade_date == bust.trade_date],
        [one for one in ended if not orders.isdisjoint(one.outline.links)],
    ):
        if len({one.outline.trade_date for one in some}) == 1:
            return some
    return []


def _are_other_rows(new: WaitingMessage, old: WaitingMessage) -> bool:
    """Tell whether one of a block's two messages cites a single row, and so leaves the other standing."""
    is_same_block = new.outline.reference == old.outline.reference
    return is_same_block and new.outline.target != old.outline.target and CITING_ROW in (*new.echo, *old.echo)


def list_withdrawn_groups(
    connection: sqlite3.Connection, new: WaitingMessage, related: Sequence[WaitingMessage]
) -> set[PartGroup]:
    """Return the multi-part messages whose key, head or original a new message cancels or replaces."""
    found, target = set[PartGroup](), new.outline.target
    addressed = list_addressed(connection, new, related)[0]
    for one in related if target else ():
        is_sibling = one.group == new.group and one.outline.target == target
        if one.outline.group and not is_sibling and may_share_counterparty(addressed, one.outline):
            heads = [part.reference for part in list_held(connection, one.group, 0)]
            heads += [one.outline.reference] if one.outline.number == 0 else []
            if target in (one.outline.group, one.original, *(heads if one.outline.has_head else ())):
                found.add(one.group)
    return found


def find_original(
    connection: sqlite3.Connection, new: WaitingMessage, ended: Sequence[WaitingMessage]
) -> str:
    """Return the submitted message that a new one acts on, in place of the waiting ones that it ends."""
    outline = new.outline
    named = [
        one
        for one in ended
        if outline.target in (one.outline.target, one.outline.reference)
        or not is_resend(outline, one.outline)
    ]
    if not named or not outline.target or resolve_for(connection, new, outline.target).submitted:
        return new.original
    first = named[0]
    if outline.is_cancellation and first.is_request:
        if resolve_for(connection, first, first.original).is_agreed():
            return ""  # it withdraws only the request to amend
    cited = resolve_for(connection, new, first.original)
    # Its correction may have overtaken it.
    return "" if cited.ended and not cited.submitted else first.original
