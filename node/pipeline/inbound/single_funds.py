"""Decide whether the message of one fund belongs to a set that is held, or to a submitted trade."""

import sqlite3
from collections.abc import Iterator, Sequence

from adapters.mapping.mapping import MappingResult
from canonical.message import Confirmation, Message
from canonical.release.comparison import compare_terms
from node.core.store.part_table import PartGroup, PartPosition, drop, list_held
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import Item, ParsedSubmission, UnresolvedMessage
from node.pipeline.clients.native_fields import text_at
from node.pipeline.history.pending_submissions import list_fund_lines
from node.pipeline.history.references import resolve, resolve_sent
from node.pipeline.inbound.part_records import PartOutcome
from node.pipeline.inbound.steps.block_names import adds_missing_funds
from node.pipeline.inbound.steps.block_totals import with_summed_block
from node.pipeline.inbound.steps.implied_block import without_needless_total
from node.pipeline.inbound.unknown_codes.supersession import retarget_assembled


def locate_replacement(
    connection: sqlite3.Connection, client: Client, item: UnresolvedMessage, mapped: MappingResult
) -> PartPosition | None:
    """Give an unnumbered part the place of the one that it replaces, if their set is not submitted yet."""
    rule, target = client.mapping(item.name).parts, mapped.document.get("replaces")
    if rule is None or not isinstance(target, str):
        return None
    group = (client.name, item.name, text_at(item.decoded, rule.key))
    replaced = resolve(connection, client.sender, target).list_replaced(mapped.reference)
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


def changes_some_funds(
    connection: sqlite3.Connection, client: Client, parts: Sequence[ParsedSubmission]
) -> bool:
    """Return whether a complete set replaces messages about single funds, and not simply one earlier set.

    In SWIFT, field 99B counts the messages of a correction, not the funds of the block. So a fund that the
    set leaves out stays.
    """
    if not client.sends_funds_alone(parts[0].name):
        return False
    parts = [retarget_assembled(connection, client, one) for one in parts]
    replaced = {old.reference: old for one in parts if (old := _find_replaced(connection, one))}
    if len(replaced) != 1:
        return bool(replaced)
    [old], stated = replaced.values(), [one.submission.messages[0] for one in parts]
    references = {one.replaces for one in stated}
    accounts = {fund.account for one in stated for fund in list_fund_lines(one)}
    return stated[0].replaces != old.reference or any(
        (fund.reference or old.reference) not in references and fund.account not in accounts
        for fund in list_fund_lines(old)
    )


def are_separate(connection: sqlite3.Connection, parts: Sequence[ParsedSubmission]) -> bool:
    """Return whether the parts of a complete set replace different submissions."""
    replaced = (_find_replaced(connection, one) for one in parts)
    return len({one.reference if one else "" for one in replaced}) > 1


def release_parts(
    connection: sqlite3.Connection, client: Client, group: PartGroup, found: Sequence[ParsedSubmission]
) -> Iterator[PartOutcome]:
    """Submit all held parts in the order of their arrival. found: each of them, parsed alone."""
    held = list_held(connection, group)
    drop(connection, group, [part.number for part in held])
    for part, one in sorted(zip(held, found, strict=True), key=lambda pair: pair[0].raw):
        yield PartOutcome(part.raw, part.item, with_total(connection, client, one))


def without_own_block(client: Client, part: UnresolvedMessage, item: Item) -> Item:
    """Let a broker's setr.027 that names no block confirm only its fund, as a FIX AK does.

    Its quantity is that of the fund. As a block, it would differ from the allocation until the last fund.
    """
    if not (isinstance(item, ParsedSubmission) and _lacks_name(client, part)):
        return item
    last = item.submission.messages[-1]
    if not isinstance(last, Confirmation) or len(last.funds) != 1:
        return item
    single = last.model_copy(update={"block": None})
    return item.saying(item.submission.model_copy(update={"messages": (single,)}))


def _lacks_name(client: Client, item: UnresolvedMessage) -> bool:
    mapping = client.mapping(item.name)
    is_setr = mapping.message.startswith("setr.027")
    return is_setr and mapping.parts is not None and not text_at(item.decoded, mapping.parts.key)


def with_total(connection: sqlite3.Connection, client: Client, item: Item) -> Item:
    """Give an uncounted part the block total of the funds received so far, if it needs one."""
    if isinstance(item, ParsedSubmission) and (rule := client.mapping(item.name).parts) and rule.head_lacks:
        summed = with_summed_block(connection, item.submission)
        return item.saying(without_needless_total(connection, summed))
    return item


def _find_replaced(connection: sqlite3.Connection, part: ParsedSubmission) -> Message | None:
    """Find the submitted message with the fund that a part replaces."""
    first, sender = part.submission.messages[0], part.submission.sender
    for messages in resolve_sent(connection, sender, first.replaces).iter_submissions(first):
        for one in messages:
            if any(first.replaces == (fund.reference or one.reference) for fund in list_fund_lines(one)):
                return one
    return None
