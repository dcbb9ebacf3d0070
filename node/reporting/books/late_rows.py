"""Add a file's rows of earlier trade dates to the blotters of those dates. Pure.

A link declares this with `earlier_dates = "add"`. A known row replaces itself, so a file can be sent twice.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Sequence

from node.pipeline.tables.book_rows import BookRow, EndedRow
from node.reporting.books.blotters import Blotter


def add_late_rows(late: Blotter, earlier: Sequence[Blotter]) -> list[Blotter]:
    """Move a new blotter's late rows into the earlier ones, the latest first. Return those that changed.

    The new blotter keeps the rows of a date that has no blotter, but does not speak for that whole date.
    """
    days = {one.block.trade_date for one in late.late_rows}
    for one in earlier:  # an earlier file may hold such rows too
        late.rows += [row for row in one.rows if row.block.trade_date in days & {*one.summary.partial_days}]
        days -= {*one.summary.partial_days}
    before = {one.summary.id: one.rows for one in earlier}
    rows = defaultdict[str, list[BookRow]](list)
    for row in late.late_rows:
        rows[next((one for one in earlier if one.covers(row)), late).summary.id].append(row)
    ended = late.ended_rows
    held = [one for one in late.rows if one.file]  # those that were just taken over
    late.rows = [*(one for one in late.rows if not one.file), *_remove_ended(held, ended)[0]]
    for one in earlier:
        one.rows, ended = _remove_ended(one.rows, ended)
    changed = list[Blotter]()
    for one in (*earlier, late):
        one.rows = _merge(one.rows, rows[one.summary.id])
        if one is not late and _record_changes(one, before[one.summary.id], late):
            changed.append(one)
    partial = {one.block.trade_date for one in late.rows} - {*late.summary.days}
    late.summary = late.summary.model_copy(update={"partial_days": tuple(sorted(partial))})
    late.late_rows, late.ended_rows = [], []
    return changed


def _remove_ended(
    known: Sequence[BookRow], ended: Sequence[EndedRow]
) -> tuple[list[BookRow], list[EndedRow]]:
    """Remove the rows that were cancelled or renumbered. Return the others, and what was not found."""
    left, unknown = dict(enumerate(known)), list[EndedRow]()
    by_number, by_figures = _index(left, lambda row: row.reference), _index(left, _get_figures)
    for one in ended:
        numbered = (
            [at for at in by_number[one.number] if at in left and one.names(left[at])] if one.number else []
        )
        equal = [at for at in by_figures[_get_figures(one.row)] if at in left] if one.row else []
        if both := [at for at in numbered if at in equal]:
            found = both[:1]  # one fill of those with that number
        elif numbered:
            last = max(left[at].block.trade_date for at in numbered)  # numbers may restart each day
            found = [at for at in numbered if left[at].block.trade_date == last]
        else:
            found = [at for at in equal if not (one.number and left[at].reference)][:1]
        for at in found:
            del left[at]
        unknown += () if found else [one]
    return list(left.values()), unknown


def _merge(known: Sequence[BookRow], added: Sequence[BookRow]) -> list[BookRow]:
    """Return the known and the added rows, without the known ones that these repeat or amend."""
    left, repeated, new = dict(enumerate(known)), list[BookRow](), list[BookRow]()
    same = _index(left, lambda row: (row.reference, _get_figures(row)))
    equal = _index(left, _get_figures)
    for row in sorted(added, key=lambda one: not one.reference):
        # An equal row is a repetition, unless the two have different numbers.
        figures = _get_figures(row)
        places = (same[row.reference, figures] or same["", figures]) if row.reference else equal[figures]
        while places and places[-1] not in left:
            places.pop()
        if places:
            repeated.append(left.pop(places.pop()))
        else:
            new.append(row)
    # Any other row amends what is left under its date, number and fund.
    amended = {_get_number(one) for one in new if one.reference}
    return [*(one for one in left.values() if _get_number(one) not in amended), *repeated, *new]


def _record_changes(blotter: Blotter, before: Sequence[BookRow], late: Blotter) -> bool:
    """Note the blocks that a late file has changed in a blotter. Return whether there are any."""
    old, new = (Counter((row.block, _get_figures(row)) for row in rows) for rows in (before, blotter.rows))
    blocks = {block for block, _ in (old - new) + (new - old)}
    blotter.restated = list((dict(blotter.restated) | dict.fromkeys(blocks, late.summary.received)).items())
    lines = {(one.file, one.line) for one in blotter.rows}
    blotter.summary = blotter.summary.model_copy(update={"rows": len(lines)})
    return bool(blocks)


def _index(rows: dict[int, BookRow], key: Callable[[BookRow], Hashable]) -> defaultdict[Hashable, list[int]]:
    found = defaultdict[Hashable, list[int]](list)
    for at, row in rows.items():
        found[key(row)].append(at)
    return found


def _get_figures(row: BookRow) -> Hashable:
    terms = (row.block, row.fund, row.quantity, row.price, row.currency, row.settlement_date)
    return (*terms, row.amounts.get("net"))


def _get_number(row: BookRow) -> Hashable:
    return row.block.trade_date, row.reference, row.fund
