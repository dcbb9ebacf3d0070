"""Decide whether the message of one fund belongs to a set that is held, or to a submitted trade."""

import sqlite3
from collections.abc import Sequence

from adapters.mapping.mapping import MappingResult
from canonical.message import Message
from canonical.release.comparison import compare_terms
from node.core.store.part_table import PartPosition, list_held
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import Item, ParsedSubmission, UnresolvedMessage
from node.pipeline.clients.native_fields import text_at
from node.pipeline.history.pending_submissions import list_fund_lines
from node.pipeline.history.references import resolve, resolve_sent
from node.pipeline.inbound.steps.block_names import adds_missing_funds
from node.pipeline.inbound.steps.block_totals import with_summed_block
from node.pipeline.inbound.unknown_codes.supersession import retarget_assembled


def locate_replacement(
    connection: sqlite3.Connection, client: Client, item: UnresolvedMessage, said: MappingResult
) -> PartPosition | None:
    """Give an unnumbered part the place of the one that it replaces, if their set is not submitted yet."""
    rule, target = client.mapping(item.name).parts, said.document.get("replaces")
    if rule is None or not isinstance(target, str):
        return None
    group = (client.name, item.name, text_at(item.decoded, rule.key))
    replaced = resolve(connection, client.sender, target).list_replaced(said.reference)
    for part in list_held(connection, group):
        if part.reference in (target, *(one.target for one in replaced)):
            return PartPosition(*group, part.number, part.total)
    for old in replaced:
        if old.number is not None and old.group == group[2]:
            return PartPosition(*group, old.number, old.total)
    return None


def stands_alone(connection: sqlite3.Connection, client: Client, part: ParsedSubmission, count: int) -> bool:
    """Return whether a part replaces or adds one fund of a submitted trade. count: of the funds of its set.

    Other terms, or another count, need a whole new set.
    """
    part = retarget_assembled(connection, client, part)
    first = part.submission.messages[0]
    if not first.replaces:
        return adds_missing_funds(connection, part.submission)
    old = _find_replaced(connection, part) if client.sends_funds_alone(part.name) else None
    before, after = getattr(old, "terms", None), getattr(first, "terms", None)
    if old is None or before is None or after is None:
        return False
    return len(list_fund_lines(old)) in (1, count) and not any(compare_terms(before, after))


def are_separate(connection: sqlite3.Connection, parts: Sequence[ParsedSubmission]) -> bool:
    """Return whether the parts of a complete set replace different submissions."""
    replaced = (_find_replaced(connection, one) for one in parts)
    return len({one.reference if one else "" for one in replaced}) > 1


def with_total(connection: sqlite3.Connection, client: Client, item: Item, contract: str | None) -> Item:
    """Give an uncounted part the block total of the funds received so far."""
    if isinstance(item, ParsedSubmission) and (rule := client.mapping(item.name).parts) and rule.head_lacks:
        return item.saying(with_summed_block(connection, item.submission, contract))
    return item


def _find_replaced(connection: sqlite3.Connection, part: ParsedSubmission) -> Message | None:
    """Find the submitted message with the fund that a part replaces."""
    first, sender = part.submission.messages[0], part.submission.sender
    for messages in resolve_sent(connection, sender, first.replaces).iter_submissions(first):
        for one in messages:
            if any(first.replaces == (fund.reference or one.reference) for fund in list_fund_lines(one)):
                return one
    return None
