"""Add a file's rows of earlier trade dates to the blotters of those dates. Pure.

A link declares this with `earlier_dates = "add"`. A known row replaces itself, so a file can be sent twice.

- A row that equals a known one changes nothing, unless their numbers differ.
- A row with the date, number and fund of known rows replaces them.
- A cancelled row removes the known row with its number, or else with its figures.
- An amendment of an unknown number repeats an equal row, or else is added, as any other row is.
- A row of a date without a blotter is compared, but no trade of that date is reported as unbooked.

A late row under a new number counts as a further trade, but a rebooking can look the same. So in these cases
a blotter clears no possible duplicate until its whole date is sent again:
- A row was added, and some row of that date, counterparty, side and security has no number.
- A later file has cancelled, amended or replaced any row in that security, of whatever date.
- A later file had an unread row.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Sequence

from node.pipeline.tables.blotters.book_rows import BookRow, EndedRow
from node.reporting.books.blotters import Blotter


def add_late_rows(late: Blotter, earlier: Sequence[Blotter]) -> list[Blotter]:
    """Move a new blotter's late rows into the earlier ones, the latest first. Return those that changed.

    The new blotter keeps the rows of a date that has no blotter, but does not speak for that whole date.
    """
    own, late.rows = late.rows, _take_partial_days(late, earlier)
    before = {one.summary.id: one.rows for one in earlier}
    added = defaultdict[str, list[BookRow]](list)
    for row in late.late_rows:
        added[next((one for one in earlier if one.covers(row)), late).summary.id].append(row)
    ended = late.ended_rows
    for one in (late, *earlier):
        new = _list_new_rows(one, added[one.summary.id], late.ended_rows)
        kept, removed, unknown = _remove_ended(one, ended)
        one.rows, one.removed = _merge(kept, new), [*one.removed, *(row for row in removed if row.reference)]
        ended = ended if one is late else unknown  # the rows that `late` took are still in their earlier file
    partial = {one.block.trade_date for one in late.rows} - {*late.summary.days}
    late.summary = late.summary.model_copy(update={"partial_days": tuple(sorted(partial))})
    changed = [one for one in earlier if _record_changes(one, before[one.summary.id], late)]
    late.rows, late.late_rows, late.ended_rows, late.corrects = [*own, *late.rows], [], [], frozenset()
    return changed


def _take_partial_days(late: Blotter, earlier: Sequence[Blotter]) -> list[BookRow]:
    """Return the rows that earlier files hold for dates without a blotter, if the new one adds to these."""
    days, found = {one.block.trade_date for one in late.late_rows}, list[BookRow]()
    for one in earlier:
        taken = days & {*one.summary.partial_days}
        found += (row for row in one.rows if row.block.trade_date in taken)
        days -= taken
    return found


def _list_new_rows(blotter: Blotter, added: Sequence[BookRow], ended: Sequence[EndedRow]) -> list[BookRow]:
    """Return the rows to add. An amendment keeps its mark only if the blotter lacks the amended number.

    A cancelled row does not return when its older file is sent again. Only the file that cancels a number
    can book it anew with the same figures.
    """
    rebooked = {one.number.casefold() for one in ended}
    removed = {(_get_number(one), _get_figures(one)) for one in blotter.removed}
    numbers = {
        (one.block.trade_date, one.reference.casefold())
        for one in blotter.rows
        if not one.amends or not one.file
    }
    return [
        one._replace(amends="") if (one.block.trade_date, one.amends.casefold()) in numbers else one
        for one in added
        if (_get_number(one), _get_figures(one)) not in removed or one.reference.casefold() in rebooked
    ]


def _remove_ended(
    blotter: Blotter, ended: Sequence[EndedRow]
) -> tuple[list[BookRow], list[BookRow], list[EndedRow]]:
    """Return the rows that stay, those that were cancelled or renumbered, and what was not found."""
    left, removed, unknown = dict(enumerate(blotter.rows)), list[BookRow](), list[EndedRow]()
    cancelled = {_get_number(one) for one in blotter.removed}
    by_number, by_figures = _index(left, lambda row: row.reference.casefold()), _index(left, _get_figures)
    for one in ended:
        named = by_number[one.number.casefold()] if one.number else []
        numbered = [at for at in named if at in left and one.names(left[at])]
        equal = [at for at in by_figures[_get_figures(one.row)] if at in left] if one.row else []
        if both := [at for at in numbered if at in equal]:
            found = both[:1]  # one fill of those with that number
        elif numbered:
            last = max(left[at].block.trade_date for at in numbered)  # numbers may restart each day
            found = [at for at in numbered if left[at].block.trade_date == last]
        elif one.row and one.number and _get_number(one.row) in cancelled:
            found = []  # the cancellation is sent again
        else:  # some systems give a cancellation a number of its own
            found = [at for at in equal if not (one.is_booked_in_file and left[at].reference)][:1]
            removed += [one.row] if found and one.row else []
        removed += map(left.pop, found)
        unknown += () if found else [one]
    return list(left.values()), removed, unknown


def _merge(known: Sequence[BookRow], added: Sequence[BookRow]) -> list[BookRow]:
    """Return the known and the added rows, without the known ones that these repeat or amend."""
    left, repeated, new = dict(enumerate(known)), list[BookRow](), list[BookRow]()
    same = _index(left, lambda row: (row.reference.casefold(), _get_figures(row)))
    equal = _index(left, _get_figures)
    for row in sorted(added, key=lambda one: not one.reference or bool(one.amends)):
        figures = _get_figures(row)
        if row.reference and not row.amends:  # an equal row under another number is a further trade
            places = same[row.reference.casefold(), figures] or same["", figures]
        else:  # without a number, or as the amendment of an unknown one, it repeats any equal row
            places = equal[figures]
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
    corrected = late.corrects | {block.security for block, _ in old - new}
    is_changed = blotter.rows != before or not corrected <= blotter.corrected
    blotter.corrected |= corrected
    return is_changed


def _index(rows: dict[int, BookRow], key: Callable[[BookRow], Hashable]) -> defaultdict[Hashable, list[int]]:
    found = defaultdict[Hashable, list[int]](list)
    for at, row in rows.items():
        found[key(row)].append(at)
    return found


def _get_figures(row: BookRow) -> Hashable:
    terms = (row.block, row.fund, row.quantity, row.price, row.currency, row.settlement_date)
    return (*terms, row.amounts.get("net"))


def _get_number(row: BookRow) -> Hashable:
    return row.block.trade_date, row.reference.casefold(), row.fund
