"""Finds the root page of each table in a damaged store.

The schema table names the roots, but has no checksum: one flipped bit can hide an entry, or point it to a
wrong page. So each entry is checked against the file, in which a root is a table page without a parent.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from node.core.store.sqlite_pages import PageReader
from node.core.store.sqlite_rows import (
    LeafPage,
    RawRow,
    find_parentless_pages,
    is_table_leaf,
    iter_leaves,
    read_page_rows,
)

_SCHEMA_ROOT = 1


@dataclass(frozen=True, slots=True)
class TableRoot:
    """A table's root. page: None if not found. is_certain: no rows can lie outside its tree."""

    page: int | None
    is_certain: bool


class TableRoots:
    """The root pages of a damaged store. fresh: those of a new store, which are often the same."""

    def __init__(self, pages: PageReader, fresh: Mapping[str, int]) -> None:
        self._pages, self._fresh = pages, fresh
        self._parentless = find_parentless_pages(pages) - {_SCHEMA_ROOT}
        self._listed: dict[str, int] = {}
        attached = [at.number for at in iter_leaves(pages, _SCHEMA_ROOT) if isinstance(at, LeafPage)]
        for number in (*attached, *sorted(self._parentless)):  # a damaged pointer detaches a schema page
            for name, root in _read_schema_entries(pages, number):
                self._listed.setdefault(name, root)
        self._claims = Counter(self._listed.values())
        self._unclaimed = self._parentless - self._claims.keys()

    def find_table(self, name: str, fits: Callable[[RawRow], bool]) -> TableRoot:
        """Find the root of a table. fits: whether a row has the table's columns."""
        listed, fresh = self._listed.get(name), self._fresh[name]
        if listed in self._parentless and self._claims[listed or 0] == 1:
            return TableRoot(listed, is_certain=True)
        if listed is None and self._listed and not self._unclaimed:
            return TableRoot(None, is_certain=True)  # an earlier release made the store, without this table
        if fresh in self._unclaimed and self._holds_rows(fresh, fits):
            return TableRoot(fresh, is_certain=True)
        if listed is None or not self._holds_rows(listed, fits):
            return TableRoot(None, is_certain=False)
        if listed != fresh and listed in self._pages.free_pages():  # deleted rows must not come back
            return TableRoot(None, is_certain=False)
        return TableRoot(listed, is_certain=listed in self._parentless or listed == fresh)

    def find_index(self, name: str) -> int:
        """Return the likely root of an index. Its entries only name lost rows, so a wrong one loses none."""
        return self._listed.get(name, self._fresh[name])

    def _holds_rows(self, root: int, fits: Callable[[RawRow], bool]) -> bool:
        """Check whether most rows on the first readable page under a root fit a table."""
        for at in iter_leaves(self._pages, root):
            if isinstance(at, LeafPage) and (
                rows := [row for row in read_page_rows(self._pages, at.number) if row]
            ):
                return 2 * sum(map(fits, rows)) > len(rows)
        return False


def _read_schema_entries(pages: PageReader, number: int) -> Iterator[tuple[str, int]]:
    """Yield the name and root of each table and index that a page lists. A table's entry names it twice."""
    for row in read_page_rows(pages, number) if is_table_leaf(pages, number) else ():
        match row.values if row else ():
            case ("table", str(name), str(again), int(root), str()) if name == again:
                yield name, root
            case ("index", str(name), str(), int(root), str() | None):
                yield name, root
