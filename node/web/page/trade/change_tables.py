"""Tables of the figures that an action changes, before and after, with the differing digits marked."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from itertools import groupby

from canonical.amounts import difference, total
from node.pipeline.preview.models import add_by_currency
from node.web.page.trade.fund_figures import FigureRow, build_figure_row, field_order, split_fees
from node.workflow.trade_actions.preview import FigureChange


@dataclass(frozen=True, slots=True)
class ChangeTable:
    """The changes to one fund; account is None for the block. A row's `yours` is before, `theirs` after."""

    account: str | None
    rows: tuple[FigureRow, ...]


def tabulate_changes(
    changes: Iterable[FigureChange], *, is_bond: bool, currency: str | None = None
) -> tuple[ChangeTable, ...]:
    """Group changes by fund, each fund's in the order of calculation."""
    return tuple(
        ChangeTable(
            account,
            tuple(
                build_figure_row(
                    one.field, one.before, one.after, {}, differs=True, is_bond=is_bond, currency=currency
                )
                for one in sorted(group, key=lambda one: field_order(one.field))
            ),
        )
        for account, group in groupby(_by_kind_of_fee(changes), key=lambda one: one.account)
    )


def sum_net_change(changes: Sequence[FigureChange]) -> Decimal | None:
    """Return by how much the funds' net amounts rise in all; None if before and after cannot be compared.

    That is so if side or currency changes, or if a fund that stays has no amount on one of the two.
    """
    partial = {(one.account, one.field) for one in changes if not (one.before and one.after)}
    if any(one.field in ("side", "currency") and one.before and one.after for one in changes) or any(
        field == "net" and (account, "quantity") not in partial for account, field in partial
    ):
        return None
    nets = (one for one in changes if one.account and one.field == "net")
    return total(difference(Decimal(one.after or 0), Decimal(one.before or 0)) for one in nets)


def sum_paid_change(changes: Sequence[FigureChange]) -> dict[str, Decimal]:
    """Return by how much the amounts in settlement currencies rise; nothing if a currency changes."""
    moved = {one.account for one in changes if one.field == "quantity" and not (one.before and one.after)}
    amounts = list[tuple[str, Decimal]]()
    for one in (one for one in changes if one.field == "settlement_amount"):
        (old, _, was), (new, _, now) = one.before.partition(" "), one.after.partition(" ")
        if was != now and one.account not in moved:
            return {}
        amounts += ((was, -Decimal(old or 0)), (now, Decimal(new or 0)))
    sums = add_by_currency(amounts) if sum_net_change(changes) is not None else {}
    return {currency: amount for currency, amount in sums.items() if amount}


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
