"""Read both firms' blocks of an order, as they will stand once the outbox has reached the ledger.

The matching is run on the order's queued submissions, and nothing is stored. So `voided_allocations` decides
the same in a burst as when each message waits for the answer to the one before.
"""

import sqlite3
from collections.abc import Iterator, Sequence
from datetime import date
from decimal import Decimal
from functools import cached_property
from itertools import islice
from typing import Final, NamedTuple

from canonical.amounts import total
from canonical.answer_status import AnswerStatus, status_of
from canonical.base import Canonical
from canonical.contracts import CONTRACTS
from canonical.contracts.facade import (
    Half,
    Index,
    Lines,
    Statement,
    account_key,
    half_key,
    half_of,
    lines_key,
    lines_of,
    link_in,
    link_key,
    link_text,
    messages_key,
)
from canonical.contracts.state import Entry
from canonical.identifiers import Link, LinkKind
from canonical.journal import entry as journal
from canonical.journal.citations import is_live
from canonical.journal.deal import replay_deal
from canonical.message import Role
from canonical.result import Rejection, Result, Source, Status
from canonical.settlement.annotations import list_parts
from canonical.submission import Submission
from canonical.trade import Side, Terms
from node.consortium.network_state.ledger_time import read_ledger_time, to_local_time
from node.consortium.network_state.state import NetworkState
from node.core.store import journal_table, outbox_table
from node.core.store.archive_table import count_entries
from node.pipeline.history.by_reference import has_same_parties, pair_key
from node.pipeline.history.pending_submissions import find_pending
from node.pipeline.history.sides import find_trade_id, open_state
from node.pipeline.history.trade_results import find_current_result, gives_trade_state, iter_results

_ORDER_LINKS: Final = (LinkKind.CLIENT_ORDER, LinkKind.INVESTOR_BLOCK)
"""The links that name an order. A broker may cite the allocation instead."""
_SIDES_MAX: Final = 32
"""How many of an order's latest trade sides are read."""
_QUEUED_MAX: Final = 16
"""With more queued submissions about one order, the firms are sending its slices."""


class DealKey(NamedTuple):
    """The terms that all blocks of one order share."""

    side: Side
    security: str
    trade_date: date


class OrderBlock(NamedTuple):
    """One client message about a block. funds: their account keys; empty if it has none.

    common: its numbers that both firms know. half: its trade side; None if it is not submitted yet.
    """

    source: Source
    deal: DealKey
    quantity: Decimal
    price: Decimal
    funds: frozenset[str]
    common: frozenset[str]
    is_execution: bool
    half: Half | None = None


def read_block(submission: Submission) -> OrderBlock | None:
    """Read the block that a submission states; None if it states none."""
    first = submission.messages[0]
    terms, block = getattr(first, "terms", None), getattr(first, "block", None)
    if terms is None or block is None:
        return None
    role = _get_role(submission)
    source = Source(author=role, kind=first.kind, reference=first.reference, raw=submission.source)
    funds = frozenset(account_key(part.account) for one in submission.messages for part in list_parts(one))
    return _build_block(source, terms, (block.quantity, block.price.value), funds, first.links)


def read_order_blocks(
    connection: sqlite3.Connection, network: NetworkState, submission: Submission, new: OrderBlock
) -> "OrderBlocks | None":
    """Read the order of a new submission. None: no earlier block of its sender counts as mismatched."""
    order = OrderBlocks(connection, submission, new)
    return order if order.apply_outbox(network) else None


class OrderBlocks:
    """The blocks of the orders that a submission names. new: the block that it states."""

    def __init__(self, connection: sqlite3.Connection, submission: Submission, new: OrderBlock) -> None:
        self._connection, self._submission, self._new = connection, submission, new
        self._first, self._role = submission.messages[0], _get_role(submission)
        self._links = [one for one in self._first.links if one.kind in _ORDER_LINKS]
        self._stored, self._changed = open_state(connection), dict[str, Canonical | None]()
        self._results, self._entries = list[Result](), list[journal.Entry]()

    def apply_outbox(self, network: NetworkState) -> bool:
        """Match the order's queued submissions. False: the sender has no block yet, or too many wait."""
        names = {one.value for one in self._links}
        own = self._find_queued(self._submission.sender, names) if names else []
        if len(own) > _QUEUED_MAX:
            return False
        sides = [one for one in self._iter_sides() if one.role is self._role]
        if not (own or sides):
            return False

        # Changes and responses cite an allocation, and need not repeat its order.
        names.update(one.messages[0].reference for one in own)
        names.update(one.source.reference for side in sides for one in side.statements)
        parties = (self._first.broker.lei or "", self._first.investor.lei or "")
        queued = [one for lei in parties for one in self._find_queued(lei, names)]
        if len(queued) > _QUEUED_MAX:
            return False
        if len({one.sender for one in queued}) > 1:
            rows = outbox_table.find_rows_of_sources(self._connection, [one.source for one in queued])
            queued.sort(key=lambda one: rows.get(one.source, 0))
        self._match(network, parties, queued)
        return True

    def _find_queued(self, sender: str, names: set[str]) -> list[Submission]:
        """List a firm's queued submissions with some names, oldest first; at most one over the limit."""
        found = find_pending(self._connection, sender, *names)
        between = (one for one in found if has_same_parties(self._first, one.messages[0]))
        return [*islice(between, _QUEUED_MAX + 1)][::-1]

    def _match(self, network: NetworkState, parties: tuple[str, str], queued: Sequence[Submission]) -> None:
        version, now = network.contracts.latest_name, network.now
        if not queued or version not in CONTRACTS or network.agreed.missing(*parties):
            return
        start = count_entries(self._connection)
        rules = network.rules_versions(*parties, start)
        time = to_local_time(read_ledger_time(self._connection), network.genesis.time_zone)
        for position, submission in enumerate(queued, start):
            entry = Entry(position, submission, time, now.calendars, (), now.markets, now.security_terms)
            decision = CONTRACTS[version](self._read, entry, rules, version)
            if not any(isinstance(one, Rejection) for one in decision.outcomes):
                self._changed |= decision.changes
                self._results += (one for one in decision.outcomes if isinstance(one, Result))
                self._entries.append(journal.read_entry(position, submission))

    def _read(self, key: str) -> Canonical | None:
        return self._changed[key] if key in self._changed else self._stored(key)

    def _iter_sides(self) -> Iterator[Half]:
        keys = (link_key(pair_key(self._first), link_text(one.kind, one.value)) for one in self._links)
        indexes = (one for one in map(self._read, keys) if isinstance(one, Index))
        names = dict.fromkeys(half_of(card) for one in indexes for card in one.cards[-_SIDES_MAX:])
        return (one for name in names if isinstance(one := self._read(half_key(name)), Half))

    def _iter_blocks(self, half: Half) -> Iterator[OrderBlock]:
        """Yield a block for each client message of a side. One may have made several statements."""
        by_message = dict[str, list[Statement]]()
        for statement in half.statements:
            by_message.setdefault(statement.source.raw, []).append(statement)
        for first, *others in by_message.values():
            if first.block is not None:
                records = (self._read(lines_key(half.id, one.source)) for one in (first, *others))
                lines = (line for one in records if isinstance(one, Lines) for line in lines_of(one))
                figures = (Decimal(first.block["quantity"]), Decimal(first.block["price"]))
                funds, links = frozenset(one.account for one in lines), [*map(link_in, first.links)]
                yield _build_block(first.source, first.terms, figures, funds, links)._replace(half=half)

    @cached_property
    def _blocks(self) -> list[OrderBlock]:
        return [one for half in self._iter_sides() for one in self._iter_blocks(half)]

    @cached_property
    def own(self) -> list[OrderBlock]:
        """The sender's blocks in force."""
        return [one for one in self._blocks if one.source.author is self._role]

    def has_reference(self, reference: str) -> bool:
        """Return whether the sender has used a reference with this counterparty."""
        return self._read(messages_key(pair_key(self._first), self._role, reference)) is not None

    def is_mismatched(self, block: OrderBlock) -> bool:
        """Return whether an own block is open, and its answer is `mismatched`."""
        assert block.half is not None, "an own block is submitted"
        if block.half.agreed:
            return False
        trade = find_trade_id(self._read, block.half.id)
        new = (one for one in reversed(self._results) if one.trade == trade and gives_trade_state(one))
        result = next(new, None) or find_current_result(self._connection, trade, unreleased=True)
        if result is None:
            return False
        return status_of(result, self._role, list(result.funds), whole=True) is AnswerStatus.MISMATCHED

    def was_mismatched_with(self, block: OrderBlock, theirs: OrderBlock) -> bool:
        """Return whether a result has ever reported a mismatch between two blocks."""
        trades = [one.half.id for one in (block, theirs) if one.half]  # a trade has its earlier side's id
        texts = (text for one in trades for text in iter_results(self._connection, one, unreleased=True))
        both = {block.source.raw, theirs.source.raw}
        return any(
            one.block.status is Status.MISMATCHED and both <= {source.raw for source in one.block.sources}
            for one in (*self._results, *map(Result.model_validate_json, texts))
        )

    def find_counterpart(self, block: OrderBlock) -> OrderBlock | None:
        """Return the counterparty's latest block in an own block's trade."""
        other = self._read(half_key(block.half.other)) if block.half and block.half.other else None
        return [None, *self._iter_blocks(other)][-1] if isinstance(other, Half) else None

    def find_unpaired(self) -> OrderBlock | None:
        """Find a block of the counterparty that equals the new one, and is in no trade with the sender's."""
        new = self._new
        for one in self._blocks:
            is_free = one.source.author is not self._role and one.half is not None and one.half.other is None
            if is_free and (one.deal, one.quantity, one.price) == (new.deal, new.quantity, new.price):
                return one
        return None

    def has_room(self) -> bool:
        """Return whether enough is booked or executed for the sender's blocks and the new one.

        It adds up the journal's lines. The matching's records have only each block's share of a report.
        """
        parties = (self._first.broker.lei or "", self._first.investor.lei or "")
        name = journal_table.name_deal_of(*parties, self._new.deal.security, self._new.deal.trade_date)
        stored = journal_table.list_entries(self._connection, name)
        deal = replay_deal([*stored, *self._entries], with_pending=True)
        names = {one.value for one in self._links} | {one.source.reference for one in self._blocks}
        funds, blocks, executed = dict.fromkeys(Role, Decimal()), dict.fromkeys(Role, Decimal()), Decimal()
        for one in filter(is_live, (*deal.lines[Role.BROKER], *deal.lines[Role.INVESTOR], *deal.reports)):
            stated, subject, author = one.statement, one.statement.subject, one.entry.author
            is_of_deal = DealKey(subject.side, subject.security, subject.trade_date) == self._new.deal
            if not is_of_deal or names.isdisjoint((*stated.orders, *stated.cites, *stated.references)):
                continue
            if stated.is_execution:
                executed = total((executed, one.line.quantity))
            else:
                sums = funds if one.line.fund else blocks
                sums[author] = total((sums[author], one.line.quantity))
        # A broker may state the same shares as a block and by fund.
        by_role = {role: max(funds[role], blocks[role]) for role in Role}
        own = by_role.pop(self._role)
        return total((own, self._new.quantity)) <= max(*by_role.values(), executed)


def _build_block(
    source: Source,
    terms: Terms,
    figures: tuple[Decimal, Decimal],
    funds: frozenset[str],
    links: Sequence[Link],
) -> OrderBlock:
    common = frozenset(one.value for one in links if one.kind is LinkKind.COMMON)
    is_execution = not funds and any(one.kind is LinkKind.EXECUTION for one in links)
    return OrderBlock(source, _read_deal(terms), *figures, funds, common, is_execution)


def _read_deal(terms: Terms) -> DealKey:
    return DealKey(terms.side, journal.name_security(terms), terms.trade_date)


def _get_role(submission: Submission) -> Role:
    return Role.BROKER if submission.sender == submission.messages[0].broker.lei else Role.INVESTOR
