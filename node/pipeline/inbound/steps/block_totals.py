"""Derive the block total when a broker confirms funds one by one without stating a count.

The first confirmation could be a one-fund trade or the first of several, so it states its own figures as the
block. The next one for that block states the sum of both, and so on. A cancellation of one fund states the
remainder.
"""

import sqlite3
from collections.abc import Iterator
from datetime import date
from decimal import Decimal
from typing import NamedTuple

from canonical.amounts import Price, plain, total
from canonical.calculation.arithmetic import average_price
from canonical.contracts.facade import Half, account_key, is_sent_singly
from canonical.identifiers import Link, LinkKind
from canonical.message import Cancellation, Confirmation, ExecutionNotice, Message
from canonical.rules.rounding import PriceRounding
from canonical.submission import Submission
from canonical.trade import BlockFigures
from node.pipeline.history.by_reference import has_funds, has_same_parties, pair_key
from node.pipeline.history.pending_submissions import find_pending_by_name
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.sides import iter_fund_lines, open_state
from node.pipeline.inbound.steps.block_names import find_sides_by_block

_SMALL_PRICE = 2


class ConfirmedFund(NamedTuple):
    """The confirmed figures of a fund. gross: None if not given or in another currency."""

    reference: str
    account: str
    quantity: Decimal
    price: Decimal
    gross: Decimal | None
    trade_date: date


def with_summed_block(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Return a broker's one-fund confirmation with the block summed over the funds of its trade.

    If the other funds are already agreed, it begins a trade of its own. A fund of an agreed block that was
    stated whole gets no total. A resend keeps its first block.
    """
    notice, *others = submission.messages
    block = next((link for link in notice.links if link.kind is LinkKind.BROKER_BLOCK), None)
    if not isinstance(notice, ExecutionNotice) or block is None or not others:
        return submission
    for messages in resolve_sent(connection, submission.sender, notice.reference).iter_submissions(notice):
        if has_funds(messages, submission.messages):
            return submission.model_copy(update={"messages": messages})
    halves = _sides_of_trade(connection, notice, block, notice.replaces)
    # The broker has stated the agreed block itself. A total of the funds on the way would take its place.
    if _is_block_stated(connection, halves):
        funds = (message.model_copy(update={"block": None}) for message in others)
        return submission.model_copy(update={"messages": tuple(funds)})
    before = [fund for half in halves for fund in _on_ledger(connection, half)]
    known = [fund for fund in before if fund.reference != notice.replaces]
    own = list(_confirmed(submission.messages))
    if {fund.account for fund in own}.isdisjoint(fund.account for fund in known):
        is_new_trade = notice.replaces is None and any(half.agreed for half in halves)
        known = _with_those_on_the_way(connection, notice, block, [] if is_new_trade else known)
    else:  # the ledger reports it as a duplicate
        known = []
    whole = _sum(notice.block, [*known, *own])
    # A common price is amended fund by fund.
    if notice.replaces and len({fund.price for fund in before}) == 1:
        whole = whole.model_copy(update={"price": notice.block.price})
    rewritten: list[Message] = [notice.model_copy(update={"block": whole})]
    # Drop the block: affirming a confirmation that has one would affirm all of the block's funds.
    rewritten += [message.model_copy(update={"block": None}) for message in others]
    return submission.model_copy(update={"messages": tuple(rewritten)})


def with_remaining_block(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Add to the cancellation of one singly confirmed fund the block that the other funds sum to."""
    first = submission.messages[0]
    if not isinstance(first, Cancellation) or first.account is not None or len(submission.messages) > 1:
        return submission
    notice, *others = resolve_sent(connection, submission.sender, first.cancels).find_latest(first) or [first]
    block = next((link for link in notice.links if link.kind is LinkKind.BROKER_BLOCK), None)
    if not (isinstance(notice, ExecutionNotice) and others and others[0].reference == first.cancels):
        return submission  # it is not one of several
    if block is None or getattr(others[0], "block", None) is not None:
        return submission
    halves = _sides_of_trade(connection, notice, block, first.cancels)
    known = [fund for half in halves for fund in _on_ledger(connection, half)]
    known = _with_those_on_the_way(connection, notice, block, known)
    left = [fund for fund in known if fund.reference != first.cancels]
    if not left or any(half.agreed for half in halves):
        return submission
    whole = notice.model_copy(
        update={"reference": first.reference, "block": _sum(notice.block, left), "replaces": None}
    )
    return submission.model_copy(update={"messages": (first, whole)})


def list_confirmed_funds(
    connection: sqlite3.Connection, like: ExecutionNotice, block: Link
) -> list[ConfirmedFund]:
    """List the funds that the broker has confirmed under a block's name, on the ledger or on the way."""
    halves = find_sides_by_block(connection, pair_key(like), block)
    return list_funds_of_sides(connection, like, block, halves)


def list_funds_of_sides(
    connection: sqlite3.Connection, like: Message, block: Link, halves: list[Half]
) -> list[ConfirmedFund]:
    """List the funds of some sides of a block, as they will be after the messages on the way."""
    known = [fund for half in halves for fund in _on_ledger(connection, half)]
    return _with_those_on_the_way(connection, like, block, known)


def _sides_of_trade(
    connection: sqlite3.Connection, notice: ExecutionNotice, block: Link, earlier: str | None
) -> list[Half]:
    """Return the broker's sides of a block: the one with the `earlier` message, else those still open."""
    halves = find_sides_by_block(connection, pair_key(notice), block)
    own = [half for half in halves if any(each.source.reference == earlier for each in half.statements)]
    return own or [half for half in halves if not half.agreed] or halves


def _is_block_stated(connection: sqlite3.Connection, halves: list[Half]) -> bool:
    """Return whether a block is agreed, and its quantity is no running total of single confirmations."""
    view = open_state(connection)
    return bool(halves) and all(half.agreed and not is_sent_singly(view, half) for half in halves)


def _sum(block: BlockFigures, funds: list[ConfirmedFund]) -> BlockFigures:
    """Total the funds into block figures. block: one fund's block, used as the template."""
    gross, amounts = block.gross, [fund.gross for fund in funds if fund.gross is not None]
    if gross is not None:
        is_given = len(amounts) == len(funds)
        gross = gross.model_copy(update={"amount": _total(amounts)}) if is_given else None
    quantity = _total([fund.quantity for fund in funds])
    return block.model_copy(
        update={"quantity": quantity, "price": _average(block.price, funds), "gross": gross}
    )


def _average(template: Price, funds: list[ConfirmedFund]) -> Price:
    """Average the funds' prices, to four decimals (six below 2, as for bonds) or as many as they have."""
    usual = 4 if funds[0].price >= _SMALL_PRICE else 6
    decimals = max(usual, *(len(plain(fund.price).partition(".")[2]) for fund in funds))
    value = average_price([(fund.quantity, fund.price) for fund in funds], PriceRounding(decimals=decimals))
    return template if value == template.value else Price(value=value, currency=template.currency)


def _total(values: list[Decimal]) -> Decimal:
    return Decimal(plain(total(values)))


def _confirmed(messages: tuple[Message, ...]) -> Iterator[ConfirmedFund]:
    for message in messages:
        if not isinstance(message, Confirmation):
            continue
        for fund in message.funds:
            gross = fund.gross.amount if fund.gross is not None else None
            account, day = account_key(fund.account), message.terms.trade_date
            yield ConfirmedFund(message.reference, account, fund.quantity, fund.price.value, gross, day)


def _on_ledger(connection: sqlite3.Connection, half: Half) -> Iterator[ConfirmedFund]:
    """Yield the funds that a trade side has confirmed on the ledger."""
    for statement in half.statements:
        for line in iter_fund_lines(connection, half, statement.source):
            gross = line.figures.values.get("gross", "")
            amount = Decimal(gross) if gross and " " not in gross else None
            quantity, price = Decimal(line.figures.quantity), Decimal(line.figures.values["price"])
            reference, day = statement.source.reference, statement.terms.trade_date
            yield ConfirmedFund(reference, line.account, quantity, price, amount, day)


def _with_those_on_the_way(
    connection: sqlite3.Connection, notice: Message, block: Link, known: list[ConfirmedFund]
) -> list[ConfirmedFund]:
    """Apply pending confirmations and cancellations to a block's `known` funds."""
    broker = notice.broker.lei or ""
    of_block = (
        message for messages in find_pending_by_name(connection, broker, block.value) for message in messages
    )
    names = {*(fund.reference for fund in known), *(message.reference for message in of_block)}
    for messages in reversed([*find_pending_by_name(connection, broker, block.value, *names)]):
        for message in messages if has_same_parties(notice, messages[0]) else ():
            if isinstance(message, Cancellation):
                known = [fund for fund in known if fund.reference != message.cancels]
            elif block in message.links:
                known = [fund for fund in known if fund.reference != getattr(message, "replaces", None)]
                known += _confirmed((message,))
    return [fund for fund in known if fund.reference != notice.replaces]
