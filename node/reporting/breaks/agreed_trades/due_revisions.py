"""Decide what corrected rules or calendars ask of an agreed trade: an amendment, a payment, or nothing.

If an old instruction settles after the consent, the debt counts from its amount. For example, 30,157,262 yen
settle after a consent to 30,155,605, so the broker owes 1,657. After a further correction to 30,150,630 it
owes 6,632 in all. If the custodian confirms other figures than instructed, or cancels the rest of a partial
settlement, the debt counts from the agreed amount, and the settlement exception's difference comes on top.

A counterparty at another provider may ask to recalculate a trade that has settled here. The firm can then
only refuse, and the refusal gives that reason. A debt is shown as due at the end of the current month.
"""

from collections.abc import Iterator
from datetime import datetime
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.agreed.record import AgreedTrade
from canonical.contracts.facade import account_key
from canonical.identifiers import FundAccount
from canonical.release.recalculation import FundChange, Recalculation
from canonical.result import Result
from canonical.settlement.next_step import Standing
from node.consortium.network_state.market_rules import clock_for_security
from node.core.store import decrypted_table
from node.pipeline.history.trade_results import iter_results
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions
from node.pipeline.settlement.status.remainders import find_settled_net
from node.pipeline.trade_view.trade_summary import TradeSummary
from node.reporting.breaks.agreed_trades.recalculations import has_revised_rules, recalculate_trade
from node.reporting.inspection.store_reader import StoreReader

SETTLED_REMARK: Final = "Already settled"
"""The remark of a refusal that is no objection. Only a firm's own providers read its custodian's reports."""
_Sides = list[dict[str, list[InstructionRecord]]]  # the manager's instructions by fund, then the broker's


class DueRevision(NamedTuple):
    """An agreed trade that the present rules or calendars would change, or have changed too late.

    has_moved: a custodian has reported that some of it has settled. is_settled: that, or the counterparty
    says so, or its settlement date has passed. is_refused: a firm has refused this very change.
    funds: those that would change, and those that have settled at an earlier amount.
    """

    recalculation: Recalculation
    has_moved: bool
    is_settled: bool
    is_refused: bool
    funds: tuple[FundChange, ...]


def find_due_revision(view: StoreReader, trade: TradeSummary, at: datetime) -> DueRevision | None:
    """Return how a trade would change at a moment; None if it would not, and nothing is owed.

    Many custodians report no settlement, so a trade past its date counts as settled. If it has failed
    instead, its instructions still have the old amounts, and the same difference will be owed.
    """
    found = recalculate_trade(view, trade)
    if found is None or not (found.differs or has_revised_rules(view.network_state, trade)):
        return None
    clock = clock_for_security(view.network_state.now, trade.isin, trade.trade_date, trade.market_country)
    is_past = clock.at(at).date() > max(one.terms.settlement_date for one in (found.old, found.new))
    sides = [load_instructions(view.connection, lei, trade.id) for lei in (trade.investor, trade.broker)]
    has_moved, remarks = _has_moved(sides), set(_iter_refusals(view, trade, found))
    is_settled = has_moved or is_past or SETTLED_REMARK in remarks
    if is_settled and found.new_date is not None:  # what has settled keeps its date, and so its interest
        found = recalculate_trade(view, trade, keeps_date=True)
    if found is None:
        return None
    is_refused = bool(remarks - {SETTLED_REMARK})
    if settled := dict(_iter_other_amounts(sides, found.old, is_past=is_past)):
        # A refusal keeps the agreed amounts, and their difference from the settled ones is still owed.
        revised = {} if is_refused else {one.old.account: one.new for one in found.funds}
        funds = tuple(
            FundChange(one, revised.get(one.account, one), settled.get(one.account))
            for one in found.old.funds
            if one.account in revised or one.account in settled
        )
        return DueRevision(found, has_moved, is_settled, is_refused=False, funds=funds)
    return DueRevision(found, has_moved, is_settled, is_refused, found.funds) if found.differs else None


def _has_moved(sides: _Sides) -> bool:
    return any(
        one.standing is Standing.SETTLED or one.progress.has_moved
        for side in sides
        for records in side.values()
        for one in records
    )


def _iter_other_amounts(
    sides: _Sides, agreed: AgreedTrade, *, is_past: bool
) -> Iterator[tuple[FundAccount, Decimal]]:
    """Yield each fund that has settled at another net amount than the agreed one.

    A confirmation counts before a passed date, and the fund's own custodian before the broker's.
    """
    for fund in agreed.funds:
        records = [side.get(account_key(fund.account), ()) for side in sides]
        nets = (find_settled_net(one, fund, is_past=past) for past in (False, is_past) for one in records)
        if (net := next((one for one in nets if one is not None), fund.net.amount)) != fund.net.amount:
            yield fund.account, net


def _iter_refusals(view: StoreReader, trade: TradeSummary, found: Recalculation) -> Iterator[str]:
    """Yield the remark of each refusal of a request for this recalculation."""
    connection = view.connection
    for result in map(Result.model_validate_json, list(iter_results(connection, trade.id))):
        if result.change is None or not result.change.refused:
            continue
        request = result.block.sources[0]
        sent = (one.messages for one in decrypted_table.submissions_of(connection, request.raw))
        asked = (each for each in sent if any(one.reference == request.reference for one in each))
        if any(map(found.matches_request, asked)):
            answers = decrypted_table.submissions_at(connection, result.position)
            yield next((one.remarks for each in answers for one in each.messages if one.remarks), "")
