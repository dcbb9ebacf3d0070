"""Derive the block of a broker that confirms each fund separately and sends or cites no execution notice.

Without a block, confirmations pair only by a shared reference, which parties on different formats rarely
have. So each message states the running total of the block's confirmations. From matching/8 on, one that
names no block needs no total, since it is paired by its line.
"""

import sqlite3

from canonical.contracts.facade import Feature, Half, block_of, has_feature, link_in, links_of
from canonical.identifiers import LINKS_MAX, Link, LinkKind
from canonical.message import Confirmation, ExecutionNotice, Kind, Role
from canonical.submission import Submission
from canonical.trade import BlockFigures
from node.pipeline.history.by_reference import pair_key
from node.pipeline.history.pending_submissions import find_similar_notices, is_unnamed_advice
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import find_linked_sides, find_similar_sides
from node.pipeline.inbound.steps.block_names import find_sides_by_block
from node.pipeline.inbound.steps.block_totals import with_summed_block
from node.pipeline.inbound.steps.unnamed_advice import find_advice, find_confirmed_block, has_pending_advice


def with_implied_block(
    connection: sqlite3.Connection, submission: Submission, contract: str | None
) -> Submission:
    """Add the implied block to a one-fund confirmation for which the broker sent no execution notice."""
    confirmation = submission.messages[0]
    if isinstance(confirmation, ExecutionNotice) and is_unnamed_advice(submission.messages):
        names = () if confirmation.replaces else find_confirmed_block(connection, confirmation)
        return _add_links(submission, names) if has_feature(contract, Feature.LINES) else submission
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
    if not confirmation.links and (names := _names_in_notice(connection, notice)):
        return _add_links(submission, names)
    if block and not confirmation.replaces:
        advices = find_advice(connection, confirmation, notice, block)
        if len(advices) == 1:
            return _add_links(submission, advices)
        # Its name would keep it from all of them. Without one, the allocation with its line decides.
        if advices and has_feature(contract, Feature.LINES):
            links = tuple(one for one in confirmation.links if one != block)
            return submission.model_copy(
                update={"messages": (confirmation.model_copy(update={"links": links}),)}
            )
    if block is None and has_feature(contract, Feature.LINES) and not _had_notice(connection, confirmation):
        return submission
    return with_summed_block(
        connection, submission.model_copy(update={"messages": (notice, confirmation)}), contract
    )


def _add_links(submission: Submission, links: tuple[Link, ...]) -> Submission:
    [message] = submission.messages
    named = message.model_copy(update={"links": tuple(dict.fromkeys((*message.links, *links)))[:LINKS_MAX]})
    return submission.model_copy(update={"messages": (named,)})


def _names_in_notice(connection: sqlite3.Connection, block: ExecutionNotice) -> tuple[Link, ...]:
    """Return the links of the broker's notice for a block, if it is unique and still unconfirmed."""
    found = [
        tuple(map(link_in, links_of(half)))
        for half in find_similar_sides(connection, block)
        if half.role is Role.BROKER
        and not half.agreed
        and all(statement.source.kind is Kind.EXECUTION_NOTICE for statement in half.statements)
    ]
    found += [one.links for one in find_similar_notices(connection, block)]
    return found[0] if len(found) == 1 else ()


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
