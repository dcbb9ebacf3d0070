"""The oldest SQLite library that can run the store's queries."""

import sqlite3
from typing import Final

from adapters.errors import YakujoError
from node.core.base.exit_codes import NOT_DONE

SQLITE_MIN: Final = (3, 38, 0)  # the first with the operator ->>


class SqliteTooOldError(YakujoError):
    """This Python's SQLite is too old. Not a StoreError: the store needs neither a retry nor a repair."""

    exit_code = NOT_DONE


def require_sqlite() -> None:
    """Raise SqliteTooOldError unless this Python's SQLite can run the store's queries."""
    if sqlite3.sqlite_version_info < SQLITE_MIN:
        found, needed = (".".join(map(str, one)) for one in (sqlite3.sqlite_version_info, SQLITE_MIN))
        raise SqliteTooOldError(
            f"this Python has SQLite {found}, and Yakujo needs {needed} or newer: use Debian 12, Ubuntu 24.04"
            " or later, or install Yakujo again with a Python that has its own SQLite, such as conda-forge's"
        )
