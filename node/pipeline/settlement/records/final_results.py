"""Find the result that a trade's instructions follow, and whether it agrees the trade."""

import sqlite3
from functools import lru_cache
from typing import TYPE_CHECKING

from canonical.contracts import WITH_AGREED_TRADE
from canonical.contracts.facade import Half, account_key, half_key
from canonical.message import Role
from canonical.result import OUTCOME, Result, TradeStatus
from node.core.store import outcome_table
from node.pipeline.history.trade_results import gives_trade_state
from node.pipeline.settlement.records.instructing_range import InstructingRange

if TYPE_CHECKING:  # `yakujo trade list` starts without the pipeline
    from node.pipeline.outbound.deliveries import DeliveryRouter

_STANDS = (TradeStatus.CHANGE_REQUESTED,)
"""Statuses that leave the agreed trade in force."""


def last_final_result(connection: sqlite3.Connection, trade: str) -> Result | None:
    """Return the last result that gives a trade's state; None while a later one is not final."""
    for outcome, finality in outcome_table.results_with_finality(connection, trade):
        if finality != "final":
            return None
        result = _parse_result(outcome)
        is_reminder = result.deadline is not None and awaits_trust_bank(result)  # it omits affirmed funds
        if result.status not in _STANDS and not is_reminder and gives_trade_state(result):
            return result
    return None


def find_result(connection: sqlite3.Connection, result_id: str) -> Result | None:
    """Return the result with an id; None if its day is destroyed."""
    found = outcome_table.find_text(connection, result_id)
    return _parse_result(found[1]) if found else None


@lru_cache(maxsize=4)  # custodians answer fund by fund, and each answer needs the whole trade's result
def _parse_result(text: str) -> Result:
    return Result.model_validate_json(text)


def find_other_id(connection: sqlite3.Connection, deliveries: "DeliveryRouter", trade: str) -> str | None:
    """Return the id of the side that is paired with the one that gave a trade its id."""
    side = deliveries.find_record(connection, half_key(trade))
    return side.other if isinstance(side, Half) else None


def find_merged_result(connection: sqlite3.Connection, result: Result, other: str | None) -> Result | None:
    """Return the later result of both sides, if the trade has continued under its other id.

    A trade has the id of its earlier side. One that was agreed by affirmation alone has a single side, and
    its amendment may pair it with an older allocation. Before matching/6, the former id gets no more results.
    """
    later = last_final_result(connection, other) if other else None
    if later is None or later.position <= result.position:
        return None
    sources = (*later.block.sources, *(one for fund in later.funds for one in fund.sources))
    return later if {one.author for one in sources} >= {Role.BROKER, Role.INVESTOR} else None


def is_fund_agreed(connection: sqlite3.Connection, trade: str, key: str) -> bool:
    """Return whether a fund is in the agreed trade; True while its result is not final. key: account_key."""
    result = last_final_result(connection, trade)
    if result is None:
        return True
    return is_agreed(result) and any(
        account_key(fund.account) == key and fund.status.is_matched for fund in result.funds
    )


def was_agreed_within(connection: sqlite3.Connection, trade: str, span: InstructingRange) -> bool:
    """Return whether a trade was first agreed within an institution's instructing range."""
    if span.until is not None and not was_agreed_before(connection, trade, span.until):
        return False
    return not was_agreed_before(connection, trade, span.since)


def was_agreed_before(connection: sqlite3.Connection, trade: str, position: int) -> bool:
    """Return whether a trade was agreed at any time before a ledger position."""
    found = outcome_table.agreed_texts_before(connection, trade, position)
    results = [OUTCOME.validate_json(text) for text in found]
    return any(isinstance(one, Result) and is_agreed(one) for one in results)


def is_agreed(result: Result) -> bool:
    """Return whether a result agrees its trade, with all affirmations."""
    return result.status is TradeStatus.MATCH_AGREED and result.waiting is None


def awaits_trust_bank(result: Result) -> bool:
    """Return whether both sides have attested a revision that the trust bank has yet to affirm."""
    return result.waiting is not None and result.contract.partition(":")[0] in WITH_AGREED_TRADE
