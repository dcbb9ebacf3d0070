"""Only matching/6 and 7: of two amendments that cross, the later is the consent, unless it contradicts."""

from decimal import Decimal

from canonical.contracts.matching.engine.admission import StatementMessage
from canonical.contracts.matching.engine.comparison import compare_trade
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.single_funds import sends_singly
from canonical.contracts.matching.engine.statement import collect_accounts
from canonical.contracts.matching.engine.storage import Change, account_key
from canonical.contracts.matching.engine.trade import Trade
from canonical.message import Confirmation, ExecutionNotice
from canonical.result import TradeStatus


def list_contradictions(trade: Trade, pending: Change, change: Change) -> list[str]:
    """List the fields in which a crossing request breaks the trade, among those that it states.

    A notice with a new block outdates the broker's confirmations, which therefore contradict nothing.
    Nor does the running total of a broker that corrects its funds one by one.
    """
    named, has_block, broker = collect_accounts(change.messages), states_block(change), trade.sides[0]
    breaks = compare_trade(trade).breaks
    if has_block and states_block(pending) and not collect_accounts(pending.messages):
        before = next((one.block for one in reversed(broker.stored.statements) if one.block), None)
        days = {one.terms.settlement_date for one in broker.headers}
        if before != broker.block or len(days) > 1 or not is_same_deal(broker.stored.terms, broker.terms):
            named = set[str]()
            if trade.book.has(Feature.CROSSING_PRICE):  # nor does their average, which is `expected`
                breaks = {(fund, one) for fund, one in breaks if one.expected is None}
    has_block = has_block and not _is_running_total(trade, change)
    fields = {one.field for fund, one in breaks if (account_key(fund) in named if fund else has_block)}
    return sorted(fields if named or trade.investor.is_overallocated else fields - {"funds_quantity"})


def answers_all(trade: Trade, pending: Change, change: Change) -> bool:
    """Return whether a crossing request answers each of several. A block answers all corrected reports."""
    only_reports = all(isinstance(one, ExecutionNotice) for one in pending.messages)
    if only_reports and states_block(change) and trade.book.has(Feature.CROSSING_PRICE):
        return True
    return compare_trade(trade).status is TradeStatus.MATCH_AGREED


def states_block(change: Change) -> bool:
    """Return whether a request has figures of the block."""
    return any(isinstance(one, StatementMessage) and one.block for one in change.messages)


def _is_running_total(trade: Trade, change: Change) -> bool:
    """Return whether a request's block only totals single confirmations, so that its fund alone decides.

    An allocation without amounts may have its price only in its block, which the fund must then equal.
    """
    last, investor = change.messages[-1], trade.investor
    if not isinstance(last, Confirmation) or last.block or not sends_singly(trade.book, trade.sides[0]):
        return False
    price = Decimal(investor.block["price"]) if investor.block else None
    return investor.has_amounts or all(one.price.value == price for one in last.funds)
