"""Tell an asset manager, before it affirms, that the broker's net amount is not that of its allocation.

The matching compares amounts only if they add up. An MT514 or a table may state a net amount alone, which its
sender's node keeps (node.pipeline.clients.control_values). The trade still waits for the affirmation.
"""

import sqlite3
from collections.abc import Callable
from decimal import Decimal
from functools import cache, partial

from adapters.messages import render_both
from canonical.amounts import plain, total
from canonical.answer import Answer, AnswerStatus, FundAnswer
from canonical.message import Confirmation, Kind
from canonical.release.signed_rules import is_tolerated
from canonical.result import AnyOutcome, Difference, FundState, Result, Status
from canonical.rules.tolerance import Tolerance
from node.consortium.network_state.market_rules import read_for_currency
from node.consortium.network_state.state import NetworkState
from node.core.store import decrypted_table
from node.pipeline.clients.control_values import ControlValues, load_control_values
from node.pipeline.history.message_state import list_echoes


def compare_lone_amounts(
    connection: sqlite3.Connection, state: NetworkState, outcome: AnyOutcome, answer: Answer
) -> Answer:
    """Report the funds as mismatched that wait for an affirmation of another net amount."""
    if not isinstance(outcome, Result) or answer.status is not AnswerStatus.PENDING:
        return answer
    if answer.to[0].kind is not Kind.ALLOCATION_INSTRUCTION:
        return answer
    load_values, found = cache(partial(_load_values, connection)), dict[str, Difference]()
    for fund in (one for one in outcome.funds if not one.status.is_matched):
        if (pair := _pair_nets(connection, load_values, outcome, fund)) is None:
            continue
        confirmed, stated, currency = pair
        if confirmed != stated and not is_tolerated(
            _load_tolerance(state, outcome, currency), confirmed, stated
        ):
            found[fund.account.code] = Difference(
                field="net", broker=plain(confirmed), investor=plain(stated)
            )
    marked = [_mark(one, found[one.account.code]) for one in answer.funds if one.account.code in found]
    if not marked:
        return answer
    funds = {one.account: one for one in (*answer.funds, *marked)}
    text, text_ja = marked[0].text, marked[0].text_ja
    texts = {"text": text, "summary": text, "text_ja": text_ja, "summary_ja": text_ja}
    status = {"status": AnswerStatus.FUNDS_MISMATCHED, "reason": "net", "funds": tuple(funds.values())}
    return answer.model_copy(update={**status, **texts})


def _load_values(connection: sqlite3.Connection, source: str) -> ControlValues:
    return load_control_values(next(iter(list_echoes(connection, source)), {}))


def _pair_nets(
    connection: sqlite3.Connection,
    load_values: Callable[[str], ControlValues],
    result: Result,
    fund: FundState,
) -> tuple[Decimal, Decimal, str] | None:
    """Return a fund's confirmed net amount and its lone one, with the currency if both have the same."""
    raws = dict.fromkeys(one.raw for one in fund.sources if one.kind is Kind.CONFIRMATION)
    allocations = dict.fromkeys(one.raw for one in fund.sources if one.kind is Kind.ALLOCATION_INSTRUCTION)
    stated = [load_values(raw).nets.get(fund.account.code) for raw in allocations] if raws else []
    if not stated or None in stated:
        return None
    sent = (decrypted_table.submissions_by(connection, raw, result.broker, accepted=True) for raw in raws)
    messages = (one for each in sent for _, submission in each[:1] for one in submission.messages)
    confirmations = (one for one in messages if isinstance(one, Confirmation))
    parts = [part for one in confirmations for part in one.funds if part.account == fund.account]
    nets = [one.net for one in parts]
    # A table's net amount may be that of only some of the fund's rows.
    quantities = [load_values(raw).quantities.get(fund.account.code, Decimal(0)) for raw in allocations]
    if total(quantities) not in (0, total(one.quantity for one in parts)):
        return None
    if {one.currency for one in nets} != {one[1] for one in stated if one}:
        return None
    return total(one.amount for one in nets), total(one[0] for one in stated if one), nets[0].currency


def _load_tolerance(state: NetworkState, result: Result, currency: str) -> Tolerance:
    day = result.terms.trade_date
    rules = state.rules_for(result.broker, result.investor, day, result.position)
    return read_for_currency(rules, state.now, day, currency).compare.fund.net


def _mark(fund: FundAnswer, difference: Difference) -> FundAnswer:
    text, text_ja = render_both(
        "advice_other_net", fund=fund.account.code, confirmed=difference.broker, stated=difference.investor
    )
    update = {"status": Status.MISMATCHED, "reason": "net", "differences": (difference,)}
    return fund.model_copy(update={**update, "text": text, "text_ja": text_ja})
