"""Decides which entries revise an agreed trade: its amounts change only by consent.

The matching also rewrites the investor's lines on a routine affirmation, and all lines of a side that
consents to the amendment of one fund. Within a tolerance, either would change an amount that nobody amended.
"""

from collections.abc import Sequence
from dataclasses import replace

from canonical.agreed.record import AgreedFund, AgreedTrade
from canonical.contracts.matching.v1.lines import account_key
from canonical.contracts.matching.v1.records import Change, Half, change_key, half_key
from canonical.contracts.matching.v5.fund_by_fund import accounts_in
from canonical.contracts.state import View
from canonical.message import AllocationInstruction, CalculationRequest, ExecutionNotice, Message
from canonical.result import Source


def is_locked(view: View, trade: str) -> bool:
    """Return whether a trade is agreed in a state of the matching, so that a change needs consent."""
    half = view(half_key(trade))
    return isinstance(half, Half) and half.agreed


def find_amendment(before: View, after: View, trade: str) -> Change | None:
    """Return the requested change that an entry has carried out; None if it was rejected or withdrawn."""
    change = before(change_key(trade))
    if isinstance(change, Change) and _list_statements(before, trade) != _list_statements(after, trade):
        return change
    return None


def _list_statements(view: View, trade: str) -> list[tuple[Source, int]]:
    half = view(half_key(trade))
    other = view(half_key(half.other)) if isinstance(half, Half) and half.other is not None else None
    halves = (one for one in (half, other) if isinstance(one, Half))
    return [(statement.source, statement.funds) for one in halves for statement in one.statements]


def keep_unamended_funds(
    revised: AgreedTrade, previous: AgreedTrade, amendment: Sequence[Message]
) -> AgreedTrade:
    """Keep the previous amounts of the funds that an amendment's messages do not name."""
    is_about_block = any(isinstance(one, ExecutionNotice) for one in amendment)
    if any(isinstance(one, CalculationRequest) and one.adopts for one in amendment) or (
        is_about_block and (revised.block, revised.terms) != (previous.block, previous.terms)
    ):
        return revised
    # An allocation has no amounts, and a node may restate one along with a consent.
    named = accounts_in(tuple(one for one in amendment if not isinstance(one, AllocationInstruction)))
    unnamed = {one.account: one for one in previous.funds if account_key(one.account) not in named}

    def choose(fund: AgreedFund) -> AgreedFund:
        old = unnamed.get(fund.account, fund)
        is_same_deal = (old.quantity, old.terms.settlement_date) == (
            fund.quantity,
            fund.terms.settlement_date,
        )
        is_stated = all(
            part.origin is not None for part in fund.parts
        )  # a calculation spreads over all funds
        return old if is_same_deal and is_stated and old.paid != fund.paid else fund

    return replace(revised, funds=tuple(map(choose, revised.funds)))
