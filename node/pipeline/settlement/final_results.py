"""Find the result that a trade's instructions follow, and whether it agrees the trade."""

import sqlite3

from canonical.contracts import WITH_AGREED_TRADE
from canonical.contracts.facade import account_key
from canonical.result import OUTCOME, Result, TradeStatus
from node.core.store import outcome_table
from node.pipeline.history.trade_results import gives_trade_state
from node.pipeline.settlement.instructing_range import InstructingRange

_STANDS = (TradeStatus.CHANGE_REQUESTED,)
"""Statuses that leave the agreed trade in force."""


def last_final_result(connection: sqlite3.Connection, trade: str) -> Result | None:
    """Return the last result that gives a trade's state; None while a later one is not final."""
    for outcome, finality in outcome_table.results_with_finality(connection, trade):
        if finality != "final":
            return None
        result = OUTCOME.validate_json(outcome)
        assert isinstance(result, Result), "as asked for"
        is_reminder = result.deadline is not None and awaits_trust_bank(result)  # it omits affirmed funds
        if result.status not in _STANDS and not is_reminder and gives_trade_state(result):
            return result
    return None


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
