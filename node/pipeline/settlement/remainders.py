"""Find what is left of funds that have settled on other terms than are agreed now. No instruction follows.

Only the parties can say how a difference is made up. For example, 8,000 of 20,000 shares settle, and the
price is then amended. A replacement for 20,000 would deliver 8,000 twice.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from decimal import Decimal
from typing import NamedTuple

from canonical.agreed.record import AgreedFund, AgreedTrade
from canonical.amounts import difference
from canonical.contracts.facade import account_key
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing
from node.pipeline.settlement.fund_status import is_live_or_settled
from node.pipeline.settlement.records import InstructionRecord


class Remainder(NamedTuple):
    """A fund's agreed quantity and amount, less what has settled. settlement_date: the agreed one."""

    settled: SettlementInstruction
    quantity: Decimal
    amount: Decimal
    settlement_date: date

    @property
    def is_excess(self) -> bool:
        """Whether more has settled than is agreed."""
        return (self.quantity or self.amount) < 0


def list_remainders(
    funds: Iterable[Sequence[InstructionRecord]], agreed: AgreedTrade | None
) -> Iterator[Remainder]:
    """Yield each remainder that is certain: one instruction has settled, and nothing more can."""
    due = {account_key(one.account): one for one in agreed.funds} if agreed else {}
    for *earlier, last in funds:
        settled, fund = last.settled, due.get(last.fund_key)
        if last.standing is not Standing.KEPT or settled is None or any(map(is_live_or_settled, earlier)):
            continue
        if fund is None:
            yield Remainder(settled, -settled.quantity, -settled.net.amount, settled.terms.settlement_date)
        elif _is_comparable(fund, settled):
            rest = (
                difference(fund.quantity, settled.quantity),
                difference(fund.paid.amount, settled.net.amount),
            )
            if any(rest):
                yield Remainder(settled, *rest, fund.terms.settlement_date)


def find_settled_net(
    records: Sequence[InstructionRecord], fund: AgreedFund, *, is_past: bool
) -> Decimal | None:
    """Return the net amount, in the trade's currency, of the one instruction that settles a whole fund.

    is_past: the settlement date has passed, so one that the custodian has refused to cancel counts too.
    """
    moved = [one for one in records if one.progress.has_moved]
    match moved or [one for one in records if is_past and one.standing is Standing.KEPT]:
        case [only] if not only.progress.discrepancies:
            settled = only.settled or only.instruction
            net = settled.original_net or settled.net
            is_whole = settled.quantity == fund.quantity and _is_comparable(fund, settled)
            return net.amount if is_whole and net.currency == fund.net.currency else None
    return None


def _is_comparable(fund: AgreedFund, settled: SettlementInstruction) -> bool:
    return (
        fund.terms.side is settled.terms.side
        and fund.terms.instrument.isin == settled.terms.instrument.isin
        and fund.paid.currency == settled.net.currency
    )
