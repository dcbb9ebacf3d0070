"""Adds the settlement details that differ, or that the market needs and nobody states. None is a break."""

from collections.abc import Iterator

from canonical.chain_comparison import flatten_side
from canonical.contracts.matching.engine.fields import build_note, iter_chain_differences, read_chain
from canonical.contracts.matching.engine.figures import CHAINS
from canonical.contracts.matching.engine.storage import Details, Values, account_key, details_key
from canonical.contracts.matching.engine.trade import Position, Trade
from canonical.message import Role
from canonical.result import Difference, Result
from canonical.rules.compared import SETTLEMENT_FIELDS


def add_details(trade: Trade, result: Result) -> Result:
    """Add the notes on settlement details to the block and the funds of a result."""
    needs = trade.context.market.needs if trade.context.market else ()
    if len(trade.sides) == 1 or not (needs or trade.states(CHAINS)):
        return result
    terms = [one.terms for side in trade.sides for one in side.headers]
    stated = {
        "venue": any(one.market for one in terms),
        "transaction_type": any(one.transaction_type for one in terms),
    }
    missing = tuple(build_note(name, "", "") for name in needs if not stated.get(name, True))
    of_funds = [name for name in needs if name not in stated]
    funds = tuple(
        one.model_copy(
            update={
                "differences": (*one.differences, *_iter_notes(trade, account_key(one.account), of_funds))
            }
        )
        for one in result.funds
    )
    block = result.block.model_copy(update={"differences": result.block.differences + missing})
    return result.model_copy(update={"block": block, "funds": funds})


def _iter_notes(trade: Trade, account: str, needs: list[str]) -> Iterator[Difference]:
    broker, investor = (_read_details(trade, one, account) for one in (trade.broker, trade.investor))
    for name, ours, theirs in iter_chain_differences(broker, investor):
        if name not in SETTLEMENT_FIELDS:  # those are compared by the rules
            yield build_note(name, ours, theirs)
    chains = ((role, read_chain(one, role)) for one in (broker, investor) for role in Role if CHAINS in one)
    stated = {
        *broker,
        *investor,
        *(f"{role}_{name}" for role, one in chains if one for name in flatten_side(one)),
    }
    yield from (build_note(name, "", "") for name in needs if name not in stated)


def _read_details(trade: Trade, position: Position, account: str) -> Values:
    """Return a party's values for a fund, with the details that versions 4 and 5 kept beside its lines."""
    assert position.side is not None, "the trade has two sides"
    earlier = trade.book.state.get(details_key(position.side.id), Details)
    values = earlier.funds.get(account, {}) if earlier is not None else {}
    if account in position.parts:
        return values | trade.read_part(position.parts[account][-1])
    return values | trade.notice_details if position is trade.broker else values
