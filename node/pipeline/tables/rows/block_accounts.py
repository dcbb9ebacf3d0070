"""Recognises the block rows that name an omnibus account. As a fund, it would double each block."""

from collections import defaultdict
from collections.abc import Hashable, Sequence
from dataclasses import replace
from decimal import Decimal

from adapters.formats.delimited.cell_values import is_blank
from adapters.formats.delimited.grid_cells import GridCell
from canonical.amounts import total
from canonical.problems import shortened
from node.pipeline.tables.base.questions import Question, options_of
from node.pipeline.tables.columns.column_guess import ACTION, SECURITY
from node.pipeline.tables.columns.layout import BLOCK_ACCOUNT, Layout
from node.pipeline.tables.columns.meanings import ACCOUNT, PRICE, QUANTITY, SIDE, TRADE_DATE
from node.pipeline.tables.rows.rows import Row


def clear_block_accounts(layout: Layout, rows: Sequence[Row], index: int, *, has_blocks: bool) -> set[int]:
    """Empty the account in the rows of blocks, and return their lines. index: its column.

    The answer holds for one account only: a new fund with half of a trade totals the others too.
    """
    by_account, by_terms = defaultdict[str, list[Row]](list), defaultdict[Hashable, list[Row]](list)
    for row in (one for one in rows if not is_blank(one.source.cells[index].text)):
        by_account[row.source.cells[index].text].append(row)
        by_terms[_get_terms(row)].append(row)
    sums, found = {terms: _add_up(own) for terms, own in by_terms.items()}, set[int]()
    # On a link whose sample had no blocks, an unknown account is a new fund, and its trade may wait for it.
    may_ask = has_blocks or layout.has_block_accounts or layout.form.is_reviewed
    for account, own in by_account.items():
        options = options_of(BLOCK_ACCOUNT, "yes", "no")
        question = Question(BLOCK_ACCOUNT, shortened(account), options, proposed="yes" if has_blocks else "")
        is_likely = may_ask and ACCOUNT not in own[0].values and _totals_others(own, by_terms, sums)
        if not is_likely and not layout.form.known_answer(question):
            continue
        if layout.form.ask_for_rows(question, (one.line for one in own)) == "yes":
            found.update(one.line for one in own)
            for row in own:
                _clear_account(row, index)
    return found


def _totals_others(
    own: Sequence[Row], by_terms: dict[Hashable, list[Row]], sums: dict[Hashable, Decimal]
) -> bool:
    """Tell whether an account's rows are the blocks, which total the other rows of their trades.

    Of the rows ALL 700, F1 300 and F2 400, the account ALL has half the sum. That must hold in each trade.
    """
    trades = defaultdict[Hashable, list[Row]](list)
    for row in own:
        trades[_get_terms(row)].append(row)
    if any(2 * _add_up(rows) != sums[terms] or not sums[terms] for terms, rows in trades.items()):
        return False
    # Two funds often have equal halves. A block is split further, or stands above a fund that is known.
    return any(
        len(by_terms[terms]) > 2 * len(rows)
        or (by_terms[terms][0] is rows[0] and ACCOUNT in by_terms[terms][1].values)
        for terms, rows in trades.items()
    )


def _get_terms(row: Row) -> Hashable:
    return tuple(map(row.values.get, (ACTION, SECURITY, SIDE, PRICE, TRADE_DATE)))


def _add_up(rows: Sequence[Row]) -> Decimal:
    return total(one.values.get(QUANTITY, Decimal(0)) for one in rows)


def _clear_account(row: Row, index: int) -> None:
    cells = list(row.source.cells)
    cells[index] = GridCell(written=cells[index].text)
    row.source, row.errors = (
        replace(row.source, cells=tuple(cells)),
        [one for one in row.errors if one.column != index],
    )
    row.values.pop(ACCOUNT, None)
