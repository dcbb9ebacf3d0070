"""Check the locator against the files of archived days: a name that it lacks would hide an archived trade."""

import sqlite3
from collections.abc import Callable, Collection, Iterator
from contextlib import closing
from pathlib import Path

from node.core.store.bundle_files import BundleFile, BundleReader, find_group, list_files, list_groups
from node.core.store.bundle_names import list_bundle_names
from node.core.store.bundles import run_live
from node.core.store.errors import ArchivedDayError, StoreError
from node.core.store.locator import LOCATOR_FILE, Locator

_REMEDY = "stop the node and delete the file; the next start builds it again"


def find_locator_faults(
    store: sqlite3.Connection, days: Collection[str], pause: Callable[[], None], *, is_sample: bool
) -> Iterator[str]:
    """Describe what the locator lacks of some days' intact files. is_sample: one trade of each group."""
    path = Path(run_live(store, "PRAGMA database_list")[0][2]).with_name(LOCATOR_FILE)
    if not days or not path.exists():  # a missing one is built again
        return
    try:
        with closing(Locator(path, is_writable=False)) as locator:
            for file in list_files(store):
                if file.day in days and locator.covers(file):
                    if _lacks_names(store, locator, file, pause, is_sample=is_sample):
                        yield f"{path}, the index of archived days, lacks trades of {file.day}: {_REMEDY}"
    except ArchivedDayError as error:
        yield str(error)
    except (sqlite3.Error, StoreError) as error:
        yield f"{path}, the index of archived days, is damaged ({error.__cause__ or error}): {_REMEDY}"


def _lacks_names(
    store: sqlite3.Connection,
    locator: Locator,
    file: BundleFile,
    pause: Callable[[], None],
    *,
    is_sample: bool,
) -> bool:
    reader = BundleReader(store)
    for group in list_groups(store, file.first, file.last):
        for number in range(group.first, (group.first if is_sample else group.last) + 1):
            names = list_bundle_names(reader.read(group, number))
            listed = {name for name, bundle in locator.find(names) if bundle == number}
            if listed != names and find_group(store, number) is not None:  # else recalled or destroyed since
                return True
            pause()
    return False
