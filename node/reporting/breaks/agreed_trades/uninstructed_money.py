"""Agreed money that a firm's custodians have no instruction to settle.

The total, `uninstructed` in the API, has the net amounts of the funds whose instruction is held, undelivered
or refused, or waits for an earlier one's cancellation. Purchases and sales are added, not netted. Dismissed
items and trades that are instructed by hand do not count. An instruction that the provider has left to the
firm is an item until it is dismissed, or until the day after settlement.
"""

import sqlite3
from collections.abc import Iterable, Iterator, Mapping
from decimal import Decimal

from canonical.contracts.facade import account_key
from canonical.settlement.next_step import Standing
from node.pipeline.history.agreed_trades import find_agreed
from node.pipeline.settlement.records.records import load_instructions
from node.pipeline.settlement.status.fund_status import FundSettlementStatus
from node.pipeline.settlement.status.remainders import list_remainders
from node.reporting.breaks.base.bilingual_text import join_words, untranslated, words
from node.reporting.breaks.base.models import UninstructedMoney, Words
from node.reporting.breaks.base.queue_models import QueueItem, total_by_currency
from node.reporting.breaks.base.values import format_value


def list_uninstructed(
    connection: sqlite3.Connection, lei: str, trade: str, funds: Mapping[str, FundSettlementStatus]
) -> Iterator[tuple[str, Decimal]]:
    """Yield currency and amount of an agreed trade's uninstructed funds. funds: by `account_key`."""
    lacking = {key: fund for key, fund in funds.items() if _lacks_instruction(fund)}
    agreed = find_agreed(connection, trade) if lacking else None
    if agreed is None:
        return
    # The amounts are the agreed record's: an outdated instruction has others, and its fund may be gone.
    for fund in agreed.funds:
        status = lacking.get(account_key(fund.account))
        if status is not None and not status.settled:
            yield fund.paid.currency, fund.paid.amount

    # Where a part has settled, only the rest is missing.
    if partly_settled := [key for key, fund in lacking.items() if fund.settled]:
        records = load_instructions(connection, lei, trade)
        for rest in list_remainders([records[key] for key in partly_settled], agreed):
            if not rest.is_excess:
                yield rest.settled.net.currency, rest.amount


def _lacks_instruction(fund: FundSettlementStatus) -> bool:
    # It is instructed by hand. To call it uninstructed would invite a second instruction.
    if fund.is_dismissed:
        return False
    # Otherwise it is held, undelivered or refused, or its replacement waits for a cancellation.
    return fund.standing not in (Standing.INSTRUCTED, Standing.SETTLED)


def total_uninstructed(items: Iterable[QueueItem], *, is_complete: bool) -> UninstructedMoney | None:
    """Total the uninstructed money of some items, each trade's once; None if there is none."""
    trades = {item.trade.id: item.uninstructed for item in items if item.uninstructed and item.trade}
    if not trades:
        return None
    amounts = ((currency, abs(amount)) for funds in trades.values() for currency, amount in funds)
    totals = total_by_currency(amounts)
    return UninstructedMoney(trades=len(trades), totals=totals, complete=is_complete, ids=frozenset(trades))


def describe_uninstructed(money: UninstructedMoney) -> Words:
    """Return the headline's sentence about uninstructed money."""
    amounts = (
        untranslated(format_value("net", f"{amount} {currency}")) for currency, amount in money.totals.items()
    )
    code = "headline_uninstructed" if money.complete else "headline_uninstructed_more"
    return words(code, count=money.trades, amounts=join_words("join_comma", amounts))
