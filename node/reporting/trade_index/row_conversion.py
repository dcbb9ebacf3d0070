"""Build an IndexedTrade from an index row, or directly from the store."""

import sqlite3
from collections.abc import Sequence
from dataclasses import fields
from datetime import date
from decimal import Decimal
from functools import lru_cache
from itertools import permutations
from typing import Any

from pydantic_core import from_json, to_json

from canonical.message import Role
from canonical.result import TradeStatus
from canonical.trade import BondTerms, Side
from node.consortium.network_state.ledger_time import from_microseconds
from node.pipeline.trade_view.own_terms import role_in
from node.pipeline.trade_view.trade_summary import TradeSummary, read_trade
from node.reporting.trade_index.index_entry import IndexEntry, read_entries
from node.reporting.trade_index.own_columns import own_column
from node.reporting.trade_index.rows import PLACES
from node.reporting.trade_index.trades import IndexedTrade

_SIDES = {side.value: side for side in Side}  # calls of an Enum would take a third of a long list's time
_STATUSES = {status.value: status for status in TradeStatus}
_SENDERS = {
    roles: frozenset(map(Role, roles))
    for roles in ((), *((role.value,) for role in Role), *permutations(role.value for role in Role))
}
_day = lru_cache(1_000)(date.fromordinal)


def read_indexed_trade(store: sqlite3.Connection, name: str, institution: str) -> IndexedTrade | None:
    """Read a trade by id from the store, as the index shows it to one of its sides; None if unknown."""
    found = read_trade(store, name)
    if found is None:
        return None
    return trade_from_entry(next(read_entries(store, [found])), role_in(found.summary, institution))


def trade_from_entry(entry: IndexEntry, reader: Role) -> IndexedTrade:
    """Convert an entry read from the store to one side's IndexedTrade."""
    view = entry.views[reader]
    summary = {field.name: getattr(view.summary, field.name) for field in fields(TradeSummary)}
    amount = Decimal(view.amount) if view.amount is not None else None
    return IndexedTrade(**summary, amount=amount, since=from_microseconds(entry.since))


def select_columns(reader: Role) -> str:
    """Return the SQL columns that `trade_from_row` takes, as one side sees them."""
    settles, isin, code, facts = (
        own_column(name, reader) for name in ("settlement_date", "isin", "japan_code", "facts")
    )
    terms = f"trade_date, {settles}, status, {isin}, {code}"
    return f"trade.number, id, broker, investor, {terms}, changed, {facts} AS facts"


def trade_from_row(row: Sequence[Any]) -> IndexedTrade:
    """Convert a row of the index to an IndexedTrade."""
    number, name, broker, investor, trade_date, settlement_date, status, isin, japan_code, changed, facts = (
        row
    )
    side, quantity, price, currency, amount, senders, since, matched, funds, ours, theirs, *rest = from_json(
        facts
    )
    rejected_by, country, *bond = rest
    return IndexedTrade(
        id=name,
        broker=broker,
        investor=investor,
        trade_date=_day(trade_date),
        settlement_date=_day(settlement_date),
        side=_SIDES[side],
        isin=isin,
        japan_code=japan_code,
        quantity=Decimal(quantity) if quantity is not None else None,
        price=Decimal(price) if price is not None else None,
        currency=currency,
        amount=Decimal(amount) if amount is not None else None,
        status=_STATUSES[status],
        senders=_SENDERS[tuple(senders)],
        opened=number // PLACES,
        changed=changed,
        since=from_microseconds(since),
        funds_matched=matched,
        funds_total=funds,
        broker_references=tuple(ours),
        investor_references=tuple(theirs),
        rejected_by=Role(rejected_by) if rejected_by else None,
        market_country=country,
        bond=BondTerms.model_validate_json(to_json(bond[0])) if bond else None,
    )
