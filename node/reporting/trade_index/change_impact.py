"""Find the open trades and live instructions that a change of reference data touches.

The functions scan the store's live rows and need no index. They serve previews, not polled views.
"""

from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from datetime import date
from functools import cached_property
from typing import NamedTuple

from canonical.contracts.facade import account_key
from canonical.identifiers import FundAccount
from canonical.message import Role
from canonical.settlement.next_step import Standing
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.trade_view.listing import list_trade_ids
from node.pipeline.trade_view.own_terms import with_own_terms
from node.pipeline.trade_view.stated_funds import read_funds
from node.pipeline.trade_view.trade_summary import OPEN, TradeSummary, read_trade
from node.reporting.inspection.store_reader import StoreReader

_LIVE = f"""
    SELECT reference, institution, expand(instruction) ->> '$.counterparty.lei', account,
        expand(instruction) ->> '$.terms.instrument.isin',
        expand(instruction) ->> '$.terms.trade_date', expand(instruction) ->> '$.terms.settlement_date'
    FROM instruction WHERE ?1 IN ('', institution) AND standing IN (
        '{Standing.INCOMPLETE}', '{Standing.INSTRUCTED}', '{Standing.CANCELLING}', '{Standing.KEPT}')
    ORDER BY position DESC
"""  # noqa: S608 - constants


@dataclass(frozen=True)
class ChangeScope:
    """The trades that a change concerns. A trade must fit every field that is not empty.

    parties: LEIs, all of which are sides of the trade. accounts: any of its funds. isins: whole ones, or
    prefixes. days: any day from its trade date to its settlement date. since: the first trade date.
    """

    parties: AbstractSet[str] = frozenset()
    accounts: AbstractSet[FundAccount] = frozenset()
    isins: AbstractSet[str] = frozenset()
    days: AbstractSet[date] = frozenset()
    since: date = date.min

    @cached_property
    def account_keys(self) -> frozenset[str]:
        """The accounts in their stored form."""
        return frozenset(map(account_key, self.accounts))

    def covers(self, sides: set[str], isin: str, traded: date, settles: date) -> bool:
        """Return whether a trade fits all fields but `accounts`."""
        return (
            sides.issuperset(self.parties)
            and traded >= self.since
            and (not self.isins or any(isin[: end + 1] in self.isins for end in range(len(isin))))
            and (not self.days or any(traded <= day <= settles for day in self.days))
        )


class ChangeImpact(NamedTuple):
    """The open trades, and the held or live instructions, within a change's scope; the latest first."""

    trades: tuple[TradeSummary, ...] = ()
    instructions: tuple[InstructionRecord, ...] = ()


def find_impact(view: StoreReader, scope: ChangeScope, viewer: str | None = None) -> ChangeImpact:
    """Find what a change touches. viewer: an LEI, for only that firm's trades and own instructions."""
    return ChangeImpact(tuple(_trades(view, scope, viewer)), tuple(_instructions(view, scope, viewer)))


def _trades(view: StoreReader, scope: ChangeScope, viewer: str | None) -> Iterator[TradeSummary]:
    for name in list_trade_ids(view.connection, OPEN):
        trade = read_trade(view.connection, name)
        if trade is None:
            continue
        roles = {trade.summary.broker: Role.BROKER, trade.summary.investor: Role.INVESTOR}
        stated = (with_own_terms(trade, role) for lei, role in roles.items() if viewer in (None, lei))
        fitting = [
            one
            for one in stated
            if scope.covers(set(roles), one.isin or "", one.trade_date, one.settlement_date)
        ]
        if not fitting:
            continue
        if not scope.accounts or any(
            not scope.account_keys.isdisjoint(half.nets)
            for half in read_funds(view.connection, trade.halves).values()
        ):
            yield fitting[0]


def _instructions(view: StoreReader, scope: ChangeScope, viewer: str | None) -> Iterator[InstructionRecord]:
    rows = fetch_all(view.connection, declare(_LIVE, "instruction"), viewer or "")
    for reference, owner, other, account, isin, traded, settles in rows:
        fits = (not scope.accounts or account in scope.account_keys) and scope.covers(
            {owner, other}, isin or "", date.fromisoformat(traded), date.fromisoformat(settles)
        )
        if fits and (record := find_instruction(view.connection, reference)) is not None:
            yield record
