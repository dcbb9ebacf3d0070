"""Pair both sides' lines of a trade fund by fund, with their values as they were stated and agreed."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import zip_longest

from canonical.contracts.facade import account_key, figures_of
from canonical.message import Kind, Role
from canonical.trade import Terms
from node.pipeline.trade_view.statements import SaidOfTrade
from node.web.api.trade_models import FundDetails, FundShown, TradeShown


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
    agreed: Mapping[str, str] = field(default_factory=dict[str, str])


_NOTHING = FundSide({})


def pair_funds(shown: FundDetails, reader: Role) -> list[FundPair]:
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
    agreed, found = list_agreed_values(shown), list[FundPair]()
    for key, code in sorted(codes.items()):
        pairs = [
            FundPair(code, _state(states[key], number, one, reader), one, other)
            for number, (one, other) in enumerate(_align(own.get(key, []), others.get(key, [])))
        ]
        found += _add_agreed(pairs, agreed.get(key, []))
    return found


def list_agreed_values(shown: TradeShown | FundDetails) -> dict[str, list[dict[str, str]]]:
    """Return the agreed parts by `account_key`, as texts like those of a side's lines."""
    return {
        account_key(fund.account): [
            figures_of(part).values
            | bond_values(fund.terms)
            | ({} if fund.paid else {"settlement_currency": ""})
            for part in fund.parts
        ]
        for fund in (shown.agreed.funds if shown.agreed is not None else ())
    }


def list_stepped_out(shown: TradeShown | FundDetails | None) -> set[str]:
    """Return the `account_key` of each fund of an agreed trade that another broker settles as a whole."""
    if shown is None or shown.agreed is None:
        return set()
    settled = {account_key(one.account) for one in shown.agreed.funds}
    return {account_key(one.account) for one in shown.agreed.stepped_out} - settled


def _add_agreed(pairs: Sequence[FundPair], parts: Sequence[Mapping[str, str]]) -> list[FundPair]:
    """Give each agreed part of a fund to one pair: by either side's price, and the rest in order."""
    found, rest = list(pairs), list[Mapping[str, str]]()
    for part in parts:
        for number, pair in enumerate(found):
            if not pair.agreed and part["price"] in (
                pair.yours.values.get("price"),
                pair.theirs.values.get("price"),
            ):
                found[number] = replace(pair, agreed=part)
                break
        else:
            rest.append(part)
    found = [replace(pair, agreed=rest.pop(0)) if rest and not pair.agreed else pair for pair in found]
    return [*found, *(replace(pairs[0], yours=_NOTHING, theirs=_NOTHING, agreed=part) for part in rest)]


def _block(statements: Sequence[SaidOfTrade]) -> FundSide:
    return next(
        (FundSide({**one.block, **bond_values(one.terms)}) for one in reversed(statements) if one.block),
        _NOTHING,
    )


def bond_values(terms: Terms) -> dict[str, str]:
    """Return the factor and the days accrued, as far as terms have them."""
    stated = terms.bond.model_dump(mode="json", exclude_none=True) if terms.bond is not None else {}
    return {name: str(value) for name, value in stated.items()}


def _parts(statements: Sequence[SaidOfTrade]) -> dict[str, list[FundSide]]:
    """Merge one side's lines by fund: an allocation has quantities, and other messages add the amounts."""
    kinds = defaultdict[Kind, defaultdict[str, list[FundSide]]](lambda: defaultdict(list))
    for one in sorted(statements, key=lambda one: one.message.kind is not Kind.ALLOCATION_INSTRUCTION):
        for line in one.funds:
            values, names = {**line.values, **bond_values(one.terms)}, (one.message.reference,)
            part = FundSide(values, line.reference, names, bool(line.withheld))
            kinds[one.message.kind][account_key(line.account)].append(part)
    found = dict[str, list[FundSide]]()
    for of_kind in kinds.values():
        for key, parts in of_kind.items():
            found[key] = [_merge(old, new) for old, new in _align(found.get(key, []), parts)]
    price = {name: one for name, one in _block(statements).values.items() if name in ("price", "currency")}
    return {  # an allocation without a price of its own has the block's
        key: [replace(one, values={**price, **one.values}) for one in parts] for key, parts in found.items()
    }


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
