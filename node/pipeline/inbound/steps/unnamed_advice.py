"""Keep a broker's execution notice (advice) and its confirmations in one trade, if no link ties them.

The matching takes two names for two blocks, and never merges their sides. So whichever comes second gets the
other's name, if only one block fits. The figures are compared as always.
"""

import sqlite3
from collections.abc import Iterator
from decimal import Decimal

from canonical.contracts.facade import Half, account_key, block_of, link_in, links_of
from canonical.identifiers import Link, LinkKind
from canonical.message import Confirmation, ExecutionNotice, Kind, Role
from node.pipeline.history.by_reference import find_pending_submissions, pair_key
from node.pipeline.history.pending_submissions import find_notices_at_price, find_similar_notices
from node.pipeline.history.sides import find_sides_of_day, find_similar_sides, iter_fund_lines, load_side
from node.pipeline.inbound.steps.block_names import find_sides_by_block
from node.pipeline.inbound.steps.block_totals import list_confirmed_funds


def list_notices(
    connection: sqlite3.Connection, confirmation: Confirmation, implied: ExecutionNotice, block: Link | None
) -> list[tuple[Link, ...]]:
    """List the notices that a one-fund confirmation may belong to, each as the links that lead to it.

    implied: its figures as a block. block: the broker's name for its block.
    """
    # Nothing ties it to other funds, so only a notice of its whole quantity fits, at whatever price.
    if not confirmation.links:
        return _list_by_quantity(connection, implied)
    # It may be one of several funds, so a notice without a name fits if it has its price and room for it.
    if block and not confirmation.replaces:
        return [(name,) for name in _list_by_price(connection, confirmation, implied, block)]
    return []


def _list_by_quantity(connection: sqlite3.Connection, implied: ExecutionNotice) -> list[tuple[Link, ...]]:
    """List the links of the unconfirmed notices of a deal and quantity. A pending one may have none."""
    on_ledger = [
        tuple(map(link_in, links_of(side)))
        for side in find_similar_sides(connection, implied)
        if side.role is Role.BROKER
        and not side.agreed
        and all(statement.source.kind is Kind.EXECUTION_NOTICE for statement in side.statements)
    ]
    return [*on_ledger, *(one.links for one in find_similar_notices(connection, implied))]


def _list_by_price(
    connection: sqlite3.Connection, confirmation: Confirmation, implied: ExecutionNotice, block: Link
) -> tuple[Link, ...]:
    """List the references of the unnamed advices with a confirmation's deal and price, and room for it."""
    if find_sides_by_block(connection, pair_key(confirmation), block):
        return ()
    for first, *_ in find_pending_submissions(connection, block.value, implied.broker.lei or "", implied):
        if block in first.links:  # the block's first fund has decided
            links = first.links if isinstance(first, Confirmation) else ()
            return tuple(one for one in links if one.kind is LinkKind.BROKER_BLOCK and one != block)[:1]
    account, quantity = account_key(confirmation.funds[0].account), implied.block.quantity
    advised = {one.reference: one.block.quantity for one in find_notices_at_price(connection, implied)}
    for side, whole in _iter_sides_at_price(connection, implied):
        if not side.agreed and _may_be_allocated(connection, side, account, quantity):
            # A statement's only link is its own reference.
            unnamed = (one for one in side.statements if not one.funds and len(one.links) == 1)
            advised |= {one.source.reference: whole for one in unnamed}
    found = []
    for reference, whole in advised.items():
        name = Link(kind=LinkKind.BROKER_BLOCK, value=reference)
        funds = list_confirmed_funds(connection, implied, name)
        has_room = sum(one.quantity for one in funds) + quantity <= whole
        if (
            has_room
            and all(one.account != account for one in funds)
            and not _is_ending(connection, implied, name)
        ):
            found.append(name)
    return tuple(found)


def find_confirmed_block(connection: sqlite3.Connection, advice: ExecutionNotice) -> tuple[Link, ...]:
    """Return the name of the block whose confirmations have overtaken an advice."""
    pending = find_notices_at_price(connection, advice, is_implied=True)
    names = {link: False for one in pending for link in one.links if link.kind is LinkKind.BROKER_BLOCK}
    for side, _ in _iter_sides_at_price(connection, advice):
        confirmed = {one.source.reference for one in side.statements if one.source.kind is Kind.CONFIRMATION}
        if all(one.source.reference in confirmed for one in side.statements):
            links = (one for one in map(link_in, links_of(side)) if one.kind is LinkKind.BROKER_BLOCK)
            other = load_side(connection, side.other)
            is_whole = bool(side.agreed and other and other.statements)  # affirmed alone, it may still grow
            names |= {one: is_whole for one in links if one.value not in confirmed}
    complete, partial = [], []
    for name, is_whole in names.items():
        quantity = sum(one.quantity for one in list_confirmed_funds(connection, advice, name))
        if has_pending_advice(connection, advice, name):
            continue
        if quantity == advice.block.quantity:
            complete.append(name)
        elif 0 < quantity < advice.block.quantity and not is_whole:
            partial.append(name)
    found = complete or partial
    return tuple(found) if len(found) == 1 else ()


def has_pending_advice(
    connection: sqlite3.Connection, like: Confirmation | ExecutionNotice, block: Link
) -> bool:
    """Tell whether a notice of a block, without funds, waits for the ledger."""
    return any(
        isinstance(first, ExecutionNotice)
        and not others
        and (block in first.links or first.reference == block.value)
        for first, *others in find_pending_submissions(connection, block.value, like.broker.lei or "", like)
    )


def _iter_sides_at_price(
    connection: sqlite3.Connection, notice: ExecutionNotice
) -> Iterator[tuple[Half, Decimal]]:
    """Yield the broker's sides with a notice's deal, price and settlement date, each with its quantity."""
    parties, price = (notice.broker.lei or "", notice.investor.lei or ""), notice.block.price.value
    for side in find_sides_of_day(connection, parties, notice.terms, (price, price)):
        block = block_of(side)
        is_due_alike = side.terms.settlement_date == notice.terms.settlement_date
        if side.role is Role.BROKER and is_due_alike and block and Decimal(block["price"]) == price:
            yield side, Decimal(block["quantity"])


def _may_be_allocated(connection: sqlite3.Connection, side: Half, account: str, quantity: Decimal) -> bool:
    """Tell whether a side has no allocation yet, or one with this fund and quantity."""
    other = load_side(connection, side.other)
    return other is None or any(
        (line.account, Decimal(line.figures.quantity)) == (account, quantity)
        for one in other.statements
        for line in iter_fund_lines(connection, other, one.source)
    )


def _is_ending(connection: sqlite3.Connection, like: ExecutionNotice, advice: Link) -> bool:
    """Tell whether the cancellation or replacement of an advice waits for the ledger."""
    pending = find_pending_submissions(connection, advice.value, like.broker.lei or "", like)
    return any(advice.value in (first.replaces, getattr(first, "cancels", None)) for first, *_ in pending)
