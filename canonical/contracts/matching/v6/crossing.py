"""Compares two amendments that cross: the later one is the consent, unless it contradicts the earlier."""

from canonical.contracts.matching.v6.admission import StatementMessage
from canonical.contracts.matching.v6.comparison import compare_trade
from canonical.contracts.matching.v6.pairing import is_same_deal
from canonical.contracts.matching.v6.single_funds import sends_singly
from canonical.contracts.matching.v6.statement import collect_accounts
from canonical.contracts.matching.v6.storage import Change, account_key
from canonical.contracts.matching.v6.trade import Trade
from canonical.message import Confirmation


def list_contradictions(trade: Trade, pending: Change, change: Change) -> list[str]:
    """List the fields in which a crossing request breaks the trade, among those that it states.

    A notice with a new block outdates the broker's confirmations, which therefore contradict nothing.
    Nor does the running total of a broker that corrects its quantities fund by fund.
    """
    named, has_block, broker = collect_accounts(change.messages), states_block(change), trade.sides[0]
    before = next((one.block for one in reversed(broker.stored.statements) if one.block), None)
    if has_block and states_block(pending) and not collect_accounts(pending.messages):
        days = {one.terms.settlement_date for one in broker.headers}
        if before != broker.block or len(days) > 1 or not is_same_deal(broker.stored.terms, broker.terms):
            named = set[str]()
    breaks = compare_trade(trade).breaks
    fields = {one.field for fund, one in breaks if has_block and not fund}
    is_resized = before is not None and before["quantity"] != broker.get_figure("quantity")
    if is_resized and _confirms_one_fund(trade, change):
        fields -= {"quantity", "gross"}
    fields |= {one.field for fund, one in breaks if fund and account_key(fund) in named}
    return sorted(fields if named or trade.investor.is_overallocated else fields - {"funds_quantity"})


def states_block(change: Change) -> bool:
    """Return whether a request has figures of the block."""
    return any(isinstance(one, StatementMessage) and one.block for one in change.messages)


def _confirms_one_fund(trade: Trade, change: Change) -> bool:
    """Return whether a request is a single confirmation, with a block that only totals the broker's funds."""
    is_single = any(isinstance(one, Confirmation) and one.block is None for one in change.messages)
    return is_single and sends_singly(trade.book, trade.sides[0])
