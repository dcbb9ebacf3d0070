"""Derive the block of a broker that confirms each fund separately and sends or cites no execution notice.

Without a block, confirmations pair only by a shared reference, which parties on different formats rarely
have. So each message states the running total of the block's confirmations. One that names no block
needs no total, since it is paired by its line.
"""

import sqlite3
from decimal import Decimal

from canonical.contracts.facade import Half, block_of
from canonical.identifiers import LINKS_MAX, Link, LinkKind
from canonical.message import Confirmation, ExecutionNotice, Role
from canonical.submission import Submission
from canonical.trade import BlockFigures
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.pending_submissions import find_pending_by_name, is_unnamed_advice
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import find_linked_sides
from node.pipeline.inbound.steps.block_names import find_sides_by_block
from node.pipeline.inbound.steps.block_totals import with_summed_block
from node.pipeline.inbound.steps.unnamed_advice import find_confirmed_block, has_pending_advice, list_notices


def with_implied_block(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Add the implied block to a one-fund confirmation for which the broker sent no execution notice."""
    confirmation = submission.messages[0]
    if isinstance(confirmation, ExecutionNotice) and is_unnamed_advice(submission.messages):
        names = () if confirmation.replaces else find_confirmed_block(connection, confirmation)
        return _add_links(submission, names)
    if (
        not isinstance(confirmation, Confirmation)
        or confirmation.block
        or len(confirmation.funds) != 1
        or submission.messages[1:]
    ):
        return submission
    block = next((link for link in confirmation.links if link.kind is LinkKind.BROKER_BLOCK), None)
    if confirmation.funds[0].price is None or not _needs_block(connection, confirmation, block):
        return submission
    [fund] = confirmation.funds
    notice = ExecutionNotice(
        reference=confirmation.reference,
        broker=confirmation.broker,
        investor=confirmation.investor,
        links=confirmation.links,
        replaces=confirmation.replaces if _had_notice(connection, confirmation) else None,
        terms=confirmation.terms,
        block=BlockFigures(quantity=fund.quantity, price=fund.price, gross=fund.gross),
        as_stated=confirmation.as_stated,
    )
    notices = list_notices(connection, confirmation, notice, block)
    if len(notices) == 1 and notices[0]:
        return _add_links(submission, notices[0])
    # Its block's name would keep it from all of them. Without one, the allocation with its line decides.
    if block and notices:
        links = tuple(one for one in confirmation.links if one != block)
        return submission.model_copy(update={"messages": (confirmation.model_copy(update={"links": links}),)})
    if block is None and not _had_notice(connection, confirmation):
        return submission
    return with_summed_block(connection, submission.model_copy(update={"messages": (notice, confirmation)}))


def without_needless_total(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Drop the running total of an uncounted setr.027 that a reference pairs with a larger block.

    The total would differ from that block until the last fund. Without it, the trade is pending, and each
    fund is still compared with its allocation.
    """
    notice, confirmation = submission.messages[0], submission.messages[-1]
    if not isinstance(notice, ExecutionNotice) or not isinstance(confirmation, Confirmation):
        return submission
    if _is_total_needless(connection, notice):
        return submission.model_copy(update={"messages": (confirmation,)})
    return submission


def _is_total_needless(connection: sqlite3.Connection, notice: ExecutionNotice) -> bool:
    block = next((link for link in notice.links if link.kind is LinkKind.BROKER_BLOCK), None)
    broker, between = notice.broker.lei or "", pair_key(notice)
    # A resend keeps the form in which it was first submitted.
    if block is None or resolve_sent(connection, broker, notice.reference).find_latest(notice):
        return False

    # A block's first fund decides for all, because a total that lacks the later funds would never match.
    halves = find_sides_by_block(connection, between, block)
    has_total = [block_of(half) is not None for half in halves if half.statements]
    for first, *_ in find_pending_by_name(connection, broker, block.value):
        if isinstance(first, ExecutionNotice | Confirmation) and block in first.links:
            has_total.append(first.block is not None)
    if has_total:
        return not any(has_total)

    linked = (find_linked_sides(connection, between, link.kind, link.value) for link in notice.links)
    theirs = [half for found in linked for half in found if half.role is Role.INVESTOR and not half.agreed]
    quantities = [Decimal(figures["quantity"]) for half in theirs if (figures := block_of(half))]
    return bool(quantities) and notice.block.quantity < min(quantities)


def _add_links(submission: Submission, links: tuple[Link, ...]) -> Submission:
    [message] = submission.messages
    named = message.model_copy(update={"links": tuple(dict.fromkeys((*message.links, *links)))[:LINKS_MAX]})
    return submission.model_copy(update={"messages": (named,)})


def _needs_block(connection: sqlite3.Connection, confirmation: Confirmation, block: Link | None) -> bool:
    """Return whether only a block quantity can pair a confirmation. If one fund adds it, all do."""
    if block is None:
        return not confirmation.links and (not confirmation.replaces or _had_notice(connection, confirmation))
    if has_pending_advice(connection, confirmation, block):
        return False
    between = pair_key(confirmation)
    halves = find_sides_by_block(connection, between, block)
    if any(block_of(half) is not None for half in halves):
        return all(_is_block_implied_by_funds(connection, half, confirmation) for half in halves)
    linked = (find_linked_sides(connection, between, link.kind, link.value) for link in confirmation.links)
    return all(half.role is Role.BROKER for found in linked for half in found)


def _is_block_implied_by_funds(
    connection: sqlite3.Connection, half: Half, confirmation: Confirmation
) -> bool:
    """Return whether the broker stated the block only along with funds, never by itself."""
    names = [each.source.reference for each in half.statements if each.block is not None]
    messages = (
        resolve_sent(connection, confirmation.broker.lei, name).find_ordered(confirmation) for name in names
    )
    return all(len(one) > 1 for one in messages)


def _had_notice(connection: sqlite3.Connection, confirmation: Confirmation) -> bool:
    """Return whether the replaced message included an execution notice."""
    before = resolve_sent(connection, confirmation.broker.lei or "", confirmation.replaces).find_latest(
        confirmation
    )
    return any(isinstance(one, ExecutionNotice) and one.reference == confirmation.replaces for one in before)
