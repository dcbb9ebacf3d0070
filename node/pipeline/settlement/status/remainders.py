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
from node.pipeline.settlement.records.records import InstructionRecord
from node.pipeline.settlement.status.fund_status import is_live_or_settled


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
    """Yield each remainder that is certain: one instruction has settled, and nothing more can.

    funds: each fund's instructions, the latest last. agreed: None if the trade is not agreed any more.
    """
    due = {account_key(one.account): one for one in agreed.funds} if agreed else {}
    for *earlier, last in funds:
        # Any other instruction fits the trade, or the node can still cancel and replace it.
        if last.standing is not Standing.KEPT:
            continue
        # Nothing has settled, more still can, or a confirmation differs: any figure would be a guess.
        settled = last.settled
        if settled is None:
            continue
        # An earlier instruction has moved something too, or still can, so the last is not the whole.
        if any(map(is_live_or_settled, earlier)):
            continue

        # The fund is no longer agreed, so all that has settled is an excess.
        fund = due.get(last.fund_key)
        if fund is None:
            yield Remainder(settled, -settled.quantity, -settled.net.amount, settled.terms.settlement_date)
            continue
        # Figures of another side, security or currency cannot be subtracted.
        if not _is_comparable(fund, settled):
            continue
        quantity = difference(fund.quantity, settled.quantity)
        amount = difference(fund.paid.amount, settled.net.amount)
        # A change of other terms, such as the date, leaves nothing to deliver or pay.
        if quantity or amount:
            yield Remainder(settled, quantity, amount, fund.terms.settlement_date)


def find_settled_net(
    records: Sequence[InstructionRecord], fund: AgreedFund, *, is_past: bool
) -> Decimal | None:
    """Return the net amount, in the trade's currency, of the one instruction that settles a whole fund.

    None if no such amount is certain. records: one side's instructions for the fund. is_past: the settlement
    date has passed.
    """
    settling = [one for one in records if one.progress.has_moved]
    # Without any confirmation, one that the custodian has refused to cancel counts as settled after its date.
    if not settling and is_past:
        settling = [one for one in records if one.standing is Standing.KEPT]
    # Nothing has settled, or several instructions have, and only the parties can say what is owed.
    if len(settling) != 1:
        return None
    [record] = settling
    # A confirmation that does not fit its instruction leaves open what was paid.
    if record.progress.discrepancies:
        return None

    # An instruction that can still settle counts with its full figures.
    settled = record.settled or record.instruction
    # The amount of a part, or of another side, security or currency, says nothing about the fund's.
    if settled.quantity != fund.quantity or not _is_comparable(fund, settled):
        return None
    # An instruction that pays in a second currency also has the amount in the trade's.
    net = settled.original_net or settled.net
    if net.currency != fund.net.currency:
        return None
    return net.amount


def _is_comparable(fund: AgreedFund, settled: SettlementInstruction) -> bool:
    return (
        fund.terms.side is settled.terms.side
        and fund.terms.instrument.isin == settled.terms.instrument.isin
        and fund.paid.currency == settled.net.currency
    )
