"""Groups a file's rows that each have a key. A group is applied as a whole, or rejected as a whole.

Without block numbers, all changes to one security of one day with one counterparty are one group, whatever
their prices, because their terms may have been equal before. A fund's second fill is then a block of its own,
because its key could not be found inside a sum.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Final

from node.pipeline.tables.base.contract import RowKey
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, EARLIER, SECURITY
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import (
    ACCOUNT,
    ALLOCATION_ID,
    BLOCK_QUANTITY,
    QUANTITY,
    REFERENCE,
    REMARKS,
    VERSION,
)
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW
from node.pipeline.tables.rows.row_groups import Version, get_terms, iter_versions
from node.pipeline.tables.rows.rows import Row

OWN_KEY: Final = "own_key"
"""In a row's values: its own allocation ID, once it has taken that of the row which it cites."""
_OF_REMOVAL: Final = (OWN_KEY, REFERENCE, ALLOCATION_ID, COUNTERPARTY, SECURITY, ACCOUNT, REMARKS, VERSION)


def group_rows(layout: Layout, rows: Sequence[Row]) -> list[Version]:
    """Return the rows from which each set of messages is built. Rows without a key state whole trades."""
    if not layout.contract.key is layout.finest_key is RowKey.ALLOCATION_ID:
        return list(iter_versions(layout, rows))
    cancelled = {_get_cited(row) for row in rows if row.values[ACTION] == CANCEL}
    parts, whole = list[Version](), list[Row]()
    for group in _list_groups(rows):
        keyed = [_normalize(row, cancelled) for row in _resolve_cited_rows(layout, group)]
        if _have_own_keys(keyed):
            parts += _split_into_parts(_drop_corrected_errors(keyed))
        else:
            whole += group
    whole.sort(key=lambda row: row.line)
    return sorted((*parts, *iter_versions(layout, whole)), key=lambda one: one.line)


def _get_cited(row: Row) -> Hashable:
    return row.values.get(EARLIER) or row.values.get(REFERENCE) or row.values.get(ALLOCATION_ID)


def _list_groups(rows: Sequence[Row]) -> list[list[Row]]:
    """Join the rows that share any name, directly or through other rows."""
    names, named = [list(_iter_names(row)) for row in rows], defaultdict[Hashable, list[int]](list)
    for at, own in enumerate(names):
        for name in own:
            named[name].append(at)
    groups, taken = list[list[Row]](), set[int]()
    for first in (at for at in range(len(rows)) if at not in taken):
        members = [first]
        taken.add(first)
        for at in members:  # grows
            linked = {one for name in names[at] for one in named.pop(name, ())} - taken
            taken |= linked
            members += linked
        groups.append([rows[at] for at in sorted(members)])
    return groups


def _iter_names(row: Row) -> Iterator[Hashable]:
    """Yield what a row may share with the other rows of its block."""
    values, party = row.values, row.values.get(COUNTERPARTY)
    own = values.get(REFERENCE) or values.get(ALLOCATION_ID)
    yield from ((party, one, row.day) for one in (own, values.get(EARLIER)) if one)
    if REFERENCE not in values:
        yield get_terms(row)
        if values[ACTION] != NEW or row.is_restated:  # their terms may have been equal before the change
            yield party, values.get(SECURITY), AMEND, row.day


def _resolve_cited_rows(layout: Layout, group: Sequence[Row]) -> Iterator[Row]:
    """Yield a group's rows, without the citations that the file shows to mean rows of their own block."""
    blocks = defaultdict[str | None, list[Row]](list)
    for row in group:
        blocks[row.values.get(REFERENCE)].append(row)
    cancelled = {
        number: {
            one.values.get(EARLIER, one.values[ALLOCATION_ID]) for one in rows if one.values[ACTION] == CANCEL
        }
        for number, rows in blocks.items()
        if number and _cite_rows(rows, blocks.keys())
    }
    for row in group:
        number, cited = row.values.get(REFERENCE), row.values.get(EARLIER)
        if number not in cancelled or cited in (None, number, row.values[ALLOCATION_ID]):
            yield row
        elif row.values[ACTION] == NEW and cited in cancelled[number]:  # a rebooking has a key of its own
            yield replace(row, values={name: one for name, one in row.values.items() if name != EARLIER})
        else:
            yield take_cited_key(layout, row) or row


def _cite_rows(rows: Sequence[Row], numbers: Collection[str | None]) -> bool:
    """Tell whether one block's rows cite rows, and not another block. numbers: of the group's blocks."""
    citing = [one for one in rows if one.values.get(EARLIER, one.values[REFERENCE]) not in numbers]
    if not citing or any(ALLOCATION_ID not in one.values for one in rows):
        return False
    cited = {one.values[EARLIER] for one in citing}
    keys = {key for one in rows if (key := one.values[ALLOCATION_ID]) != one.values.get(EARLIER)}
    # A block replaces only one other, and a key in the file names its row.
    if len(cited) > 1 or not cited.isdisjoint(keys):
        return True
    # One change and its rebooking are applied together. `keyed_changes` notices if it cancels a block.
    changes = [one for one in citing if one.values[ACTION] != NEW]
    return len(changes) == 1 and any(one.values[ACTION] == NEW for one in rows)


def take_cited_key(layout: Layout, row: Row) -> Row | None:
    """Return a numbered block's row as a change of the row that it cites; None if it cannot be one."""
    values = dict(row.values)
    is_keyed = layout.contract.key is layout.finest_key is RowKey.ALLOCATION_ID
    if not (is_keyed and values.keys() >= {REFERENCE, ALLOCATION_ID, EARLIER}):
        return None
    if values[ACTION] == NEW:
        if ACTION in layout.columns:  # it may be a further fill, which only refers to the other
            return None
        values[ACTION] = AMEND
    values[OWN_KEY], values[ALLOCATION_ID] = values[ALLOCATION_ID], values.pop(EARLIER)
    return replace(row, values=values)


def _normalize(row: Row, cancelled: set[Hashable]) -> Row:
    """Give a change the key of the row that it cites, and read the quantity 0 as a cancellation."""
    values = dict(row.values)
    if cited := values.get(EARLIER):
        is_rebooking = values[ACTION] == NEW and cited in cancelled
        if is_rebooking or cited in (values.get(REFERENCE), values.get(ALLOCATION_ID)):
            del values[EARLIER]
        elif REFERENCE not in values and values[ACTION] != NEW:
            values[ALLOCATION_ID] = values.pop(EARLIER)
    if values.get(QUANTITY) == 0 and (values[ACTION] == AMEND or row.is_restated) and EARLIER not in values:
        values = {name: values[name] for name in _OF_REMOVAL if name in values} | {ACTION: CANCEL}
    return row if values == row.values else replace(row, values=values)


def _have_own_keys(rows: Sequence[Row]) -> bool:
    """Tell whether rows can change alone. Some systems give all funds of a block one allocation ID."""
    if any(ALLOCATION_ID not in row.values or EARLIER in row.values for row in rows):
        return False
    is_shared = any(
        one.values[ALLOCATION_ID] == other.values[ALLOCATION_ID]
        and one.values[ACTION] == other.values[ACTION] == NEW
        and one.values.get(ACCOUNT) != other.values.get(ACCOUNT)
        for one, other in pairwise(rows)
    )
    return not is_shared


def _drop_corrected_errors(rows: Sequence[Row]) -> list[Row]:
    """Leave out a faulty row that the file changes further down: a growing file keeps it all day."""
    kept, last = dict[int, Row](), dict[str, Row]()
    for row in rows:
        key, action = row.values[ALLOCATION_ID], row.values[ACTION]
        kept[row.line] = row
        if (above := last.get(key)) and above.errors and action != NEW:
            del kept[above.line]
            if (above.values[ACTION], action) == (NEW, AMEND):
                kept[row.line] = replace(row, values=row.values | {ACTION: NEW})
            elif action == CANCEL:  # the file has shown that the cited row is in this block
                kept[row.line] = replace(
                    row, values={name: one for name, one in row.values.items() if name != OWN_KEY}
                )
        last[key] = kept[row.line]
    return list(kept.values())


def _split_into_parts(rows: Sequence[Row]) -> Iterator[Version]:
    """Yield the rows that fit into one message: equal in action and terms, with each fund once."""
    parts, counts = defaultdict[Hashable, list[Row]](list), Counter[Hashable]()
    groups = dict[str | None, int]()  # a rebooking that cites a block is a block of its own
    for row in rows:
        action, fund = row.values[ACTION], row.values.get(ACCOUNT)
        shared = row.line if action == CANCEL else (action, get_terms(row), row.values.get(BLOCK_QUANTITY))
        counts[shared, fund] += 1
        parts[shared, counts[shared, fund]].append(row)
    for part in parts.values():
        yield Version(
            part, part[0].line, group=groups.setdefault(part[0].values.get(REFERENCE), part[0].line)
        )
