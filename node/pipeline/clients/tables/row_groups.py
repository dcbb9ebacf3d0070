"""Groups a table's rows by trade, and a trade's rows by version."""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from itertools import pairwise
from typing import Final

from node.pipeline.clients.tables.column_guess import ACTION
from node.pipeline.clients.tables.layout import Layout
from node.pipeline.clients.tables.meanings import ACCOUNT, BLOCK_QUANTITY, OF_TRADE, QUANTITY, REFERENCE
from node.pipeline.clients.tables.rows import NEW, Row
from node.pipeline.clients.tables.unread import AMEND, CANCEL

_IDENTIFYING: Final = tuple(one for one in OF_TRADE if one not in (BLOCK_QUANTITY, ACTION))
_OUT_OF_ORDER: Final = frozenset(((AMEND, NEW), (CANCEL, AMEND)))


def iter_versions(layout: Layout, rows: Sequence[Row]) -> Iterator[list[Row]]:
    """Rows are one trade if they have one number or, with a row for each fund, agree in all terms."""
    groups, ended = defaultdict[Hashable, list[Row]](list), Counter[Hashable]()
    booked, amended = dict[Hashable, int](), Counter[Hashable]()
    for row in rows:
        terms, action = tuple(map(row.values.get, _IDENTIFYING)), row.values[ACTION]
        share = (terms, row.values.get(ACCOUNT), row.values.get(QUANTITY))
        if REFERENCE in row.values or ACCOUNT not in layout.columns:
            groups[row.values.get(REFERENCE, row.line)].append(row)
        elif action == CANCEL:  # later rows do not join the trade that it ends
            groups[terms, action, booked.get(share)].append(row)
            ended[terms] += booked.get(share) == ended[terms]
        else:
            booked[share] = ended[terms]
            amended[share[:2]] += action == AMEND
            groups[terms, action, ended[terms], action == AMEND and amended[share[:2]]].append(row)
    for group in groups.values():
        versions = _split_versions(_order_by_version(group))
        is_ordered = _OUT_OF_ORDER.isdisjoint(pairwise(one[0].values[ACTION] for one in versions))
        yield from versions if is_ordered else [group]  # as one trade, its rows contradict each other


def _order_by_version(rows: list[Row]) -> list[Row]:
    """Reorder a trade's rows if they give the same history for one fund after another."""
    by_fund = defaultdict[str | None, list[Row]](list)
    for row in rows:
        by_fund[row.values.get(ACCOUNT)].append(row)
    histories = {tuple(row.values[ACTION] for row in own) for own in by_fund.values()}
    if len(histories) > 1 or len({*histories.pop()}) == 1:
        return rows
    return [row for version in zip(*by_fund.values(), strict=True) for row in version]


def _split_versions(rows: list[Row]) -> list[list[Row]]:
    """Split where the action changes, or where a history that began with the trade amends a fund again."""
    runs, funds = list[list[Row]](), set[str | None]()
    for row in rows:
        action, fund = row.values[ACTION], row.values.get(ACCOUNT)
        is_again = action == AMEND and fund in funds and len(runs) > 1
        if not runs or action != runs[-1][0].values[ACTION] or is_again:
            runs.append([])
            funds.clear()
        runs[-1].append(row)
        funds.add(fund)
    return runs
