"""Find the current bundles that have the keys of a statement, at a cost that no number of days changes."""

import sqlite3
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from node.core.store.bundle_files import BundleGroup, find_group, find_newest_file
from node.core.store.bundle_names import (
    NUMBER_MAX,
    Key,
    Series,
    list_asking_parties,
    list_lookup_keys,
    name_text,
)
from node.core.store.locator import LOCATOR_FILE, Locator, delete_locator, unusable_locator

CACHED_MAX: Final = 20_000  # answers of the locator


class FoundBundle(NamedTuple):
    """A current bundle's number and group."""

    number: int
    group: BundleGroup


class BundleFinder:
    """Looks up bundles for one connection to a store.

    is_writer: it repairs the locator's file. A reader that finds none builds a private one.
    """

    def __init__(self, connection: sqlite3.Connection, store: Path, *, is_writer: bool = False) -> None:
        self._connection = connection
        self._path = store.with_name(LOCATOR_FILE)
        self._is_writer = is_writer
        self._locator: Locator | None = None
        self._digest: bytes | None = None  # of the newest file; None while nothing is archived
        self._is_fresh = False
        self._cached: dict[str | int, tuple[int, ...]] = {}
        self._highest: dict[int, int] = {}

    def close(self) -> None:
        """Close the locator."""
        if self._locator is not None:
            self._locator.close()
        self._locator, self._digest, self._is_fresh = None, None, False

    def expire(self) -> None:
        """Note that another transaction begins, or that this one has archived rows."""
        self._is_fresh = False

    def has_archive(self) -> bool:
        """Return whether any rows have left the live store. Raises StoreError."""
        if not (self._is_fresh and self._connection.in_transaction):
            newest = find_newest_file(self._connection)
            if (newest.digest if newest else None) != self._digest:
                self.close()
                self._cached.clear()
                if newest is not None:
                    self._open()
                    self._digest = newest.digest
            self._is_fresh = self._connection.in_transaction
        return self._digest is not None

    def list_candidates(self, keys: Sequence[Key], values: Any) -> set[int]:
        """Return the bundles, current or not, that have a key of a statement. Raises StoreError."""
        return self.list_named(list_lookup_keys(keys, values)) if self.has_archive() else set()

    def list_for_rows(self, keys: Sequence[Key], rows: Iterable[Any]) -> set[int]:
        """Return the candidates of a statement that runs for each of some rows. Call `has_archive` first."""
        return self.list_named([one for values in rows for one in list_lookup_keys(keys, values)])

    def list_named(self, asked: Iterable[str | int]) -> set[int]:
        """Return the bundles, current or not, with any of some texts or names. Call `has_archive` first."""
        if len(self._cached) > CACHED_MAX:
            self._cached.clear()
        found, unknown = set[int](), dict[int, list[str | int]]()
        for one in asked:
            if (known := self._cached.get(one)) is not None:
                found.update(known)
            elif isinstance(one, str):
                unknown.setdefault(name_text(one), []).append(one)
            elif one <= self._highest[-(one >> 56)]:
                unknown[one] = [one]
        if unknown:
            assert self._locator is not None
            listed: dict[int, list[int]] = {}
            for name, number in self._locator.find(unknown):
                listed.setdefault(name, []).append(number)
                found.add(number)
            for name, spellings in unknown.items():
                self._cached.update(dict.fromkeys(spellings, tuple(listed.get(name, ()))))
        return found

    def list_between(self, series: Series, low: int, high: int) -> list[int]:
        """Return the bundles, current or not, that have a number in a range."""
        if not self.has_archive() or low > high:
            return []
        assert self._locator is not None
        return self._locator.find_between(series.name_of(low), series.name_of(high))

    def highest(self, series: Series) -> int:
        """Return the highest number of a series in any bundle; -1 if there is none."""
        return self._highest[series] - series.name_of(0) if self.has_archive() else -1

    def find(self, keys: Sequence[Key], values: Any) -> list[FoundBundle]:
        """Return the current bundles that a statement may read or change. Raises StoreError."""
        if not (numbers := self.list_candidates(keys, values)):
            return []
        found, parties = self.keep_current(numbers), list_asking_parties(keys, values)
        return [one for one in found if not parties or any(lei in one.group.parties for lei in parties)]

    def keep_current(self, numbers: Iterable[int]) -> list[FoundBundle]:
        """Return those of some bundles that are current, in order."""
        groups = ((number, find_group(self._connection, number)) for number in sorted(numbers))
        return [FoundBundle(number, group) for number, group in groups if group and number <= group.moved]

    def _open(self) -> None:
        """Open a locator that lists all of the store's files."""
        newest = find_newest_file(self._connection)
        assert newest is not None
        try:
            self._locator = Locator(self._path, is_writable=False)
            if self._locator.covers(newest):
                self._read_highest(self._locator)
                return
        except sqlite3.Error as error:
            if self._is_writer and error.sqlite_errorcode in (sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_CORRUPT):
                delete_locator(self._path)
        self.close()
        try:
            self._locator = Locator(self._path if self._is_writer else None, is_writable=True)
            self._locator.update(self._connection)
        except (sqlite3.Error, OSError) as error:
            raise unusable_locator(self._path, error) from error
        self._read_highest(self._locator)

    def _read_highest(self, locator: Locator) -> None:
        self._highest = {one: locator.find_highest(one.name_of(0), one.name_of(NUMBER_MAX)) for one in Series}
