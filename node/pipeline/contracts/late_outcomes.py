"""Update an outcome that is sent late, so that no client is left with an obsolete status."""

import sqlite3

from canonical.contracts.facade import Half, half_key
from canonical.contracts.state import View
from canonical.result import AnyOutcome, Receipt, Result, TradeStatus
from node.core.store import delivery_table, outcome_table

_NAMING_ALL_FUNDS = (TradeStatus.MATCH_AGREED, TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)


def trim_superseded(connection: sqlite3.Connection, view: View, outcome: AnyOutcome) -> AnyOutcome | None:
    """Return the part of an outcome that later results have not covered, with the current status.

    None if they cover all of it. A result lists only the funds that have changed.
    """
    if isinstance(outcome, Receipt):
        return None if delivery_table.has_result_for(connection, outcome.sources[0].raw) else outcome
    if not isinstance(outcome, Result):
        return outcome
    later = _later_results(connection, view, outcome, provisional=True)
    standing = [one for one in later if _tells_status(one)]
    if not standing:
        return outcome
    named = {fund.account for one in standing for fund in one.funds}
    is_whole = any(one.status in _NAMING_ALL_FUNDS for one in standing)
    funds = tuple(fund for fund in outcome.funds if not is_whole and fund.account not in named)
    is_refusal = outcome.change is not None and outcome.change.refused
    if not (funds or outcome.cancellations or outcome.requests or is_refusal):
        return None
    if outcome.status in (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED) or is_refusal:
        return outcome  # no later result covers its messages
    names = ("status", "block", "funds_matched", "funds_total", "waiting")
    return outcome.model_copy(
        update={"funds": funds, **{name: getattr(standing[-1], name) for name in names}}
    )


def find_latest_final(connection: sqlite3.Connection, view: View, result: Result) -> Result:
    """Return the last final result that gives a trade's state, from `result` on."""
    later = [one for one in _later_results(connection, view, result, provisional=False) if _tells_status(one)]
    return later[-1] if later else result


def _later_results(
    connection: sqlite3.Connection, view: View, result: Result, *, provisional: bool
) -> list[Result]:
    """List a trade's later results, including those under the id it got when paired."""
    half = view(half_key(result.trade))
    other = half.other if isinstance(half, Half) else None
    return outcome_table.released_results(
        connection, result.trade, other, result.position, provisional=provisional
    )


def _tells_status(result: Result) -> bool:
    """Return whether a result reports block and fund status, not just a request."""
    return not result.requests and result.change is None
