"""Orders a table's changes by a declared version column: a row never replaces one with a higher version.

No link guarantees the order in which files arrive. Equal versions pass, because some systems do not count a
cancellation. This module checks one file; node.pipeline.inbound.steps.seen_versions remembers earlier ones.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence

from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY, EARLIER
from node.pipeline.tables.columns.layout import Layout
from node.pipeline.tables.columns.meanings import ACCOUNT, ALLOCATION_ID, VERSION, label_of
from node.pipeline.tables.columns.unread import AMEND, CANCEL
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.rows.rows import Row


def check_versions(layout: Layout, drafts: Sequence[Draft]) -> None:
    """Add an error to each correction without a version, and to each row below a higher one with its key."""
    if (index := layout.column(VERSION)) is None:
        return
    for row, draft, version, highest in _iter_versions(drafts):
        if version is None:
            is_reported = any(one.column == index for one in draft.errors)
            if _may_correct(row) and read_version(draft.rows) is None and not is_reported:
                draft.errors.append(Finding("missing", row.line, index, {"meaning": label_of(VERSION)}))
        elif version < highest:
            draft.errors.append(describe_lower(row.line, version, highest, index))


def list_overtaken_lines(layout: Layout, drafts: Sequence[Draft]) -> set[int]:
    """List the lines of a link's corrections that stand below a higher version, and can be left out.

    A whole trade's version is left out with all its rows or not at all. Its other rows would otherwise add a
    fund to the higher version. A lower booking or cancellation may mean that the count has started again.
    """
    if layout.form.is_attended or VERSION not in layout.columns:
        return set()
    versions = defaultdict[Hashable, dict[int, bool]](dict)
    for row, draft, version, highest in _iter_versions(drafts):
        is_plain = _may_correct(row) and row.values[ACTION] != CANCEL and not (row.errors or row.block)
        name = row.line if draft.group else (row.values.get(COUNTERPARTY), draft.reference, version)
        versions[name][row.line] = is_plain and version is not None and version < highest
    return {line for own in versions.values() if all(own.values()) for line in own}


def _iter_versions(drafts: Sequence[Draft]) -> Iterator[tuple[Row, Draft, int | None, int]]:
    """Yield each row from the top, with its draft, its version, and the highest so far with its key."""
    highest = dict[Hashable, int]()
    rows = ((row, draft) for draft in drafts for row in (*draft.rows, *draft.removed))
    for row, draft in sorted(rows, key=lambda one: one[0].line):
        # Each fund of a whole trade may count its own versions.
        own = row.values[ALLOCATION_ID] if draft.group else row.values.get(ACCOUNT)
        key = (row.values.get(COUNTERPARTY), row.values.get(EARLIER, _get_block(draft)), own)
        version = read_version([row])
        highest[key] = max(version or 0, highest.get(key, 0))
        yield row, draft, version, highest[key]


def _may_correct(row: Row) -> bool:
    return row.values[ACTION] == AMEND or row.is_restated


def read_version(rows: Iterable[Row]) -> int | None:
    """Return the highest version that some rows or their block rows state; None if they state none."""
    stated = (one.values.get(VERSION) for row in rows for one in (row, row.block or row))
    return max((int(one) for one in stated if one is not None), default=None)


def describe_lower(line: int | None, version: int, highest: int, column: int | None = None) -> Finding:
    """Return the error of a row that a higher version has overtaken."""
    return Finding("lower_version", line, column, {"stated": version, "highest": highest})


def _get_block(draft: Draft) -> str:
    return "" if draft.row_keys else draft.reference
