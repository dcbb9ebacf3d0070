"""Pair a firm's accepted submissions with the rejected trades that they send again.

`same_trade` says whether two messages state the same trade. This module makes sure that an accepted trade
stands for only one rejected trade: of two equal rejections, one resend ends one.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import cached_property
from itertools import product
from typing import Any

from canonical.amounts import total
from node.core.store import decrypted_table, outcome_table, raw_table
from node.pipeline.clients.rejection_log import find_rejections
from node.pipeline.history.same_trade import (
    UNKNOWN_MAX,
    Likeness,
    compare_trades,
    count_unknown,
    has_same_name,
    has_same_values,
    is_unbalanced,
    list_own_names,
)
from node.pipeline.history.trade_outline import TradeOutline, outline_messages, read_outline
from node.reporting.breaks.rejections.rejected_changes import read_accepted_change
from node.reporting.breaks.rejections.rejections import ScannedRejection

_Key = tuple[str, Decimal | None, Decimal | None]  # ISIN or answered reference, quantity and price


@dataclass(eq=False)
class MissingTrade:
    """A rejected trade or row. number: among its rejection's outlines. since: the first position to try."""

    rejection: ScannedRejection
    number: int
    outline: TradeOutline
    since: int
    is_resent: bool = False

    @property
    def is_change(self) -> bool:
        """Whether it is a correction or cancellation in a rejected file, which no new trade makes up for."""
        return bool(self.outline.changes) and not self.rejection.reference

    @cached_property
    def rank(self) -> tuple[int, ...]:
        """Its place among trades that all fit a resend: the best known first, then the oldest."""
        return not self.outline.orders, count_unknown(self.outline), self.rejection.at, self.number


class ResendMatcher:
    """Marks missing trades as resent. clients: the firm's. replacing: see `_names_rejection`."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        missing: Iterable[MissingTrade],
        clients: Sequence[str],
        replacing: Container[str],
    ) -> None:
        self._connection, self._clients, self._replacing = connection, clients, replacing
        self._by_name = defaultdict[str, list[MissingTrade]](list)
        self._by_values = defaultdict[_Key, list[MissingTrade]](list)
        for trade in missing:
            if trade.outline.answers or count_unknown(trade.outline) <= UNKNOWN_MAX:
                self._by_values[_build_key(trade.outline)].append(trade)
            for name in list_own_names(trade.outline):
                self._by_name[name].append(trade)
        self._sought = {key[:2] for key in self._by_values}

    def take(self, position: int, submission: Mapping[str, Any]) -> None:
        """Mark the trades that a submission, given as its JSON, sends again."""
        sender, first = submission["sender"], submission["messages"][0]
        if first.get("cancels") or not any(map(self._may_concern, submission["messages"])):
            return
        whole = read_outline(sender, submission["messages"])
        names = (*whole.names, *whole.orders)
        if first.get("replaces"):
            change = read_accepted_change(self._connection, sender, position, first)
            names += tuple(change.targets) if change else ()
        keys = (*names, *(fund.key for fund in whole.funds))
        named = [trade for name in keys for trade in self._by_name.get(name, ())]
        alike = [trade for key in _list_keys(whole) for trade in self._by_values.get(key, ())]
        if not (named or alike) or outcome_table.is_rejected_at(self._connection, position):
            return
        whole = replace(whole, names=names)
        units = [whole, *(replace(part, names=(*names, part.funds[0].key)) for part in whole.split())]
        booked = self._list_booked(position, sender, first, units)
        free = _take_by_name(self._select(named, position, submission["source"]), units, booked)
        if free and alike and not self._names_rejection(whole, first["reference"]):
            _take_by_values(self._select(alike, position, submission["source"]), free)

    def _may_concern(self, message: Mapping[str, Any]) -> bool:
        """Return False, without outlining it, for a message with no sought reference or quantity."""
        if message.get("replaces") or (message.get("answers"), None) in self._sought:
            return True
        lines = (*message.get("allocations", ()), *message.get("funds", ()))
        names = [message["reference"], *(line.get("reference") for line in lines)]
        names += (f"{link['kind']}={link['value']}" for link in message.get("links", ()))
        if not self._by_name.keys().isdisjoint(names):
            return True
        if "terms" not in message:
            return False
        shares = [Decimal(line["quantity"]) for line in lines]
        block = Decimal(message["block"]["quantity"]) if message.get("block") else total(shares)
        securities = ("", message["terms"]["instrument"].get("isin"))
        return not self._sought.isdisjoint(product(securities, (None, block, *shares)))

    def _select(self, trades: Sequence[MissingTrade], position: int, source: str) -> list[MissingTrade]:
        """List the trades that were rejected before a submission arrived, by their rank."""
        arrivals = raw_table.list_arrivals_of(self._connection, source) if trades else []
        earlier = (
            trade
            for trade in dict.fromkeys(trades)
            if not trade.is_resent and position >= trade.since and trade.rejection.precedes(source, arrivals)
        )
        return sorted(earlier, key=lambda trade: trade.rank)

    def _list_booked(
        self, position: int, sender: str, message: Mapping[str, Any], units: Sequence[TradeOutline]
    ) -> list[TradeOutline]:
        """List the block and the funds that a submission only corrects or repeats."""
        reference = message.get("replaces") or message["reference"]
        opened = decrypted_table.find_first_position(self._connection, reference, sender)
        if opened is None or opened >= position or outcome_table.is_rejected_at(self._connection, opened):
            return []
        earlier = list(decrypted_table.submissions_with(self._connection, reference, sender))
        if not earlier:
            return list(units)
        before = outline_messages(sender, earlier[-1].messages)
        # A confirmation may follow its notice of execution under the same reference.
        if set(before.kinds).isdisjoint(units[0].kinds):
            return []
        codes = {fund.code for fund in before.funds}
        return [unit for unit in units if not unit.is_part or unit.funds[0].code in codes]

    def _names_rejection(self, outline: TradeOutline, reference: str) -> bool:
        """Return whether a message repeats or replaces a rejected one, even if that has left the queue."""
        if reference in self._replacing:
            return True
        is_own = reference in list_own_names(outline)
        return is_own and bool(find_rejections(self._connection, [reference], self._clients))


def _take_by_name(
    trades: Sequence[MissingTrade], units: Sequence[TradeOutline], booked: Sequence[TradeOutline]
) -> list[TradeOutline]:
    """Mark each rejected attempt under one of a submission's references. Return the units that are left."""
    free = [unit for unit in units if unit not in booked]
    taken = set[tuple[str, int]]()
    for trade, (number, unit) in product(trades, enumerate(units)):
        outline, pair = trade.outline, (trade.rejection.refusal.key, number)
        if trade.is_resent or outline.is_part != unit.is_part or pair in taken:
            continue
        # The reference belongs to a live trade, whose correction may have nothing to do with the rejection.
        if has_same_name(outline, unit) and (unit not in booked or has_same_values(outline, unit)):
            trade.is_resent = True
            taken.add(pair)
            free = _list_remaining(free, unit)
    return free


def _take_by_values(trades: Sequence[MissingTrade], units: Sequence[TradeOutline]) -> None:
    """Mark as resent a rejected trade with the values of a new block, or one for each of its new funds.

    Of two equal rejected rows of 100 in one file, a new block of 100 marks one. If they came in two files, it
    marks both.
    """
    for unit in units:
        fitting = _iter_fitting(trades, unit)
        if (first := next(fitting, None)) is None:
            continue
        first.is_resent = True
        # Equal rows without a reference are one trade if they came in two files, and two trades in one file.
        if first.outline.cells:
            copies = (trade for trade in fitting if trade.outline.cells == first.outline.cells)
            for arrival, copy in {trade.rejection.arrival: trade for trade in copies}.items():
                copy.is_resent = arrival != first.rejection.arrival
        if not unit.is_part:
            return


def _iter_fitting(trades: Iterable[MissingTrade], unit: TradeOutline) -> Iterator[MissingTrade]:
    for trade in trades:
        is_candidate = not trade.is_resent and trade.outline.is_part == unit.is_part
        if is_candidate and compare_trades(trade.outline, unit) is Likeness.SAME:
            yield trade


def _list_remaining(units: Sequence[TradeOutline], taken: TradeOutline) -> list[TradeOutline]:
    """Return the units that can stand for further trades: none after the block, else its other funds."""
    return [unit for unit in units if taken.is_part and unit.is_part and unit is not taken]


def _build_key(stopped: TradeOutline) -> _Key:
    """Return values that a resend must have, so that most submissions are compared with nothing."""
    if stopped.answers:
        return stopped.answers, None, None
    if is_unbalanced(stopped) or "gross" in stopped.disputed or "net" in stopped.disputed:
        return stopped.isin, None, None
    return stopped.isin, stopped.quantity or None, (stopped.isin and stopped.price) or None


def _list_keys(later: TradeOutline) -> Iterable[_Key]:
    quantities = {None, later.quantity, *(fund.quantity for fund in later.funds)}
    prices = {None, later.price, *(fund.price for fund in later.funds)}
    return product({"", later.isin, later.answers}, quantities, prices)
