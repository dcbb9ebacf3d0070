"""Find the part of a break's net difference that its cause does not explain.

A trade is listed under its first cause alone, so a small difference could otherwise hide a large one.
"""

from collections.abc import Iterable, Mapping
from decimal import Decimal
from typing import NamedTuple

from canonical.amounts import FeeKind, difference, total
from canonical.diagnosis.cause import Cause
from canonical.diagnosis.cause import Kind as CauseKind
from canonical.fund_amounts import FEES, FUND_AMOUNTS, add_up_net
from canonical.result import Difference, FundState
from node.reporting.breaks.base.open_trade import OpenTrade
from node.reporting.breaks.open_trades.reasons import MISMATCHES, BreakReason, extract_fee

_GROSS_INPUTS = frozenset({"quantity", "price", "factor"})


class NetRemainder(NamedTuple):
    """An unexplained difference in net amounts. is_exact: False if the cause may explain some of it."""

    amount: Decimal = Decimal(0)
    is_exact: bool = True


def find_net_remainder(trade: OpenTrade, reason: BreakReason) -> NetRemainder:
    """Return how far a trade's net amounts differ beyond the effect of its first cause."""
    if reason.kind not in MISMATCHES or not reason.parted:
        return NetRemainder()
    return add_remainders(_of_fund(trade, fund, reason) for fund in trade.funds)


def add_remainders(remainders: Iterable[NetRemainder]) -> NetRemainder:
    """Add up remainders. Each fund settles by itself, so 5 too much and 5 too little make 10."""
    every = tuple(remainders)
    return NetRemainder(total(one.amount for one in every), all(one.is_exact for one in every))


def _of_fund(trade: OpenTrade, fund: FundState, reason: BreakReason) -> NetRemainder:
    differing = {one.field: one for one in fund.differences}
    net, first = differing.get("net"), reason.parted[0].field
    if net is None or net.within or not differing.keys().isdisjoint(("side", "currency")):
        return NetRemainder()
    if not all(value and " " not in value for value in (net.broker, net.investor)):  # not in one currency
        return NetRemainder()
    every = trade.diagnosis.causes if trade.diagnosis is not None else ()
    causes = [one for one in every if one.more_accounts or fund.account.code in one.accounts]
    explained = _list_explained(reason, causes) | {name for name, one in differing.items() if one.within}
    gaps = _list_gaps(differing)
    if first == "net" and first in explained:
        return NetRemainder()
    if "gross" in gaps or _GROSS_INPUTS.isdisjoint(explained):
        effect = _net_effect(trade, {name: gap for name, gap in gaps.items() if name in explained})
        return NetRemainder(abs(difference(gaps["net"], effect)))
    if "net" in explained and _GROSS_INPUTS & differing.keys() <= explained:
        others = {name: gap for name, gap in gaps.items() if name not in explained}
        return NetRemainder(abs(_net_effect(trade, others)))
    return NetRemainder(abs(gaps["net"]), is_exact=False)  # a result has no gross amounts to start from


def _list_explained(reason: BreakReason, causes: list[Cause]) -> set[str]:
    """Return the first cause's field and those that follow from it. causes: of one fund."""
    first = reason.cause
    if first is not None and causes and not first.block and first not in causes:
        return set()
    found = {_name(first) if first is not None else reason.parted[0].field}
    for one in causes:
        if one.kind is CauseKind.FOLLOWS and any(name.partition(" ")[0] in one.follows for name in found):
            found.add(_name(one))
    return found


def _name(cause: Cause) -> str:
    return cause.field if cause.fee is None else f"{FEES} {cause.fee}"


def _list_gaps(differing: Mapping[str, Difference]) -> dict[str, Decimal]:
    """Return the broker's amounts less the investor's, with each kind of fee by itself."""
    pairs = {name: (one.broker, one.investor) for name, one in differing.items() if name in FUND_AMOUNTS}
    broker, investor = pairs.pop(FEES, ("", ""))
    pairs |= {f"{FEES} {kind}": (extract_fee(broker, kind), extract_fee(investor, kind)) for kind in FeeKind}
    return {
        name: difference(Decimal(ours or 0), Decimal(theirs or 0)) for name, (ours, theirs) in pairs.items()
    }


def _net_effect(trade: OpenTrade, gaps: Mapping[str, Decimal]) -> Decimal:
    return total(add_up_net(trade.side, {name.partition(" ")[0]: gap}) for name, gap in gaps.items())
