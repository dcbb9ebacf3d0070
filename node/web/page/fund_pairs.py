"""Pair both sides' lines of a trade fund by fund, with their values as they were stated."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import zip_longest

from canonical.contracts.facade import account_key
from canonical.message import Kind, Role
from node.web.api.trade_models import FundShown, SaidOfTrade, TradeShown


@dataclass(frozen=True, slots=True)
class FundSide:
    """One side's values for a fund, or for its part at one price. messages: those that state them."""

    values: Mapping[str, str]
    reference: str | None = None
    messages: tuple[str, ...] = ()
    is_withheld: bool = False


@dataclass(frozen=True, slots=True)
class FundPair:
    """Both sides of one fund's part. account: empty for a block without funds. state: if it has a result."""

    account: str
    state: FundShown | None
    yours: FundSide
    theirs: FundSide


_NOTHING = FundSide({})


def pair_funds(shown: TradeShown, reader: Role) -> list[FundPair]:
    """List every line of either side exactly once; a trade without funds gives its two blocks."""
    both = (shown.broker_said, shown.investor_said)
    yours, theirs = both if reader is Role.BROKER else both[::-1]
    codes = {account_key(line.account): line.account.code for one in (*theirs, *yours) for line in one.funds}
    if not codes:
        return [FundPair("", None, _block(yours), _block(theirs))]
    states = defaultdict[str, list[FundShown]](list)
    for state in shown.funds:
        states[account_key(state.account)].append(state)
    own, others = _parts(yours), _parts(theirs)
    return [
        FundPair(code, _state(states[key], number, one, reader), one, other)
        for key, code in sorted(codes.items())
        for number, (one, other) in enumerate(_align(own.get(key, []), others.get(key, [])))
    ]


def _block(said: Sequence[SaidOfTrade]) -> FundSide:
    return next((FundSide({**one.block, **_bond(one)}) for one in reversed(said) if one.block), _NOTHING)


def _bond(said: SaidOfTrade) -> dict[str, str]:
    stated = said.terms.bond.model_dump(mode="json", exclude_none=True) if said.terms.bond is not None else {}
    return {name: str(value) for name, value in stated.items()}


def _parts(said: Sequence[SaidOfTrade]) -> dict[str, list[FundSide]]:
    """Merge one side's lines by fund: an allocation has quantities, and other messages add the amounts."""
    kinds = defaultdict[Kind, defaultdict[str, list[FundSide]]](lambda: defaultdict(list))
    for one in sorted(said, key=lambda one: one.message.kind is not Kind.ALLOCATION_INSTRUCTION):
        for line in one.funds:
            values, names = {**line.values, **_bond(one)}, (one.message.reference,)
            part = FundSide(values, line.reference, names, bool(line.withheld))
            kinds[one.message.kind][account_key(line.account)].append(part)
    found = dict[str, list[FundSide]]()
    for of_kind in kinds.values():
        for key, parts in of_kind.items():
            found[key] = [_merge(old, new) for old, new in _align(found.get(key, []), parts)]
    return found


def _merge(old: FundSide, new: FundSide) -> FundSide:
    names = tuple(dict.fromkeys((*old.messages, *new.messages)))
    return FundSide({**old.values, **new.values}, new.reference or old.reference, names, new.is_withheld)


def _align(left: Sequence[FundSide], right: Sequence[FundSide]) -> list[tuple[FundSide, FundSide]]:
    """Pair a fund's parts by price, and the rest in order."""
    rest, lone, pairs = list(right), list[FundSide](), list[tuple[FundSide, FundSide]]()
    for one in left:
        same = next((other for other in rest if other.values.get("price") == one.values.get("price")), None)
        if same is None:
            lone.append(one)
        else:
            rest.remove(same)
            pairs.append((one, same))
    return [*pairs, *zip_longest(lone, rest, fillvalue=_NOTHING)]


def _state(states: Sequence[FundShown], number: int, own: FundSide, reader: Role) -> FundShown | None:
    """Find a part's state by the reader's reference for it, or else by its place."""
    for state in states:
        reference = state.broker_reference if reader is Role.BROKER else state.investor_reference
        if reference is not None and reference == own.reference:
            return state
    return states[min(number, len(states) - 1)] if states else None
