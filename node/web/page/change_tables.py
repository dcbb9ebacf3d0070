"""Tables of the figures that an action changes, before and after, with the differing digits marked."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import groupby

from node.web.page.fund_figures import FigureRow, build_figure_row, field_order, split_fees
from node.web.trade_actions.preview import FigureChange


@dataclass(frozen=True, slots=True)
class ChangeTable:
    """The changes to one fund; account is None for the block. A row's `yours` is before, `theirs` after."""

    account: str | None
    rows: tuple[FigureRow, ...]


def tabulate_changes(changes: Iterable[FigureChange], *, is_bond: bool) -> tuple[ChangeTable, ...]:
    """Group changes by fund, each fund's in the order of calculation."""
    return tuple(
        ChangeTable(
            account,
            tuple(
                build_figure_row(one.field, one.before, one.after, {}, differs=True, is_bond=is_bond)
                for one in sorted(group, key=lambda one: field_order(one.field))
            ),
        )
        for account, group in groupby(_by_kind_of_fee(changes), key=lambda one: one.account)
    )


def _by_kind_of_fee(changes: Iterable[FigureChange]) -> Iterator[FigureChange]:
    """Yield the changes, with one for each kind of fee that changes in place of one for all fees."""
    for one in changes:
        if one.field != "fees":
            yield one
            continue
        before, after = split_fees(one.before), split_fees(one.after)
        for name in before | after:
            if before.get(name) != after.get(name):
                yield FigureChange(one.account, name, before.get(name, ""), after.get(name, ""))
