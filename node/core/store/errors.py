"""The base error of the store, and the errors of archived days' files."""

from pathlib import Path

from adapters.errors import YakujoError
from node.core.base.exit_codes import TRY_AGAIN


class StoreError(YakujoError):
    """The store cannot be opened or written; the message says what to do."""

    exit_code = TRY_AGAIN


class ArchivedDayError(StoreError):
    """An archived day's file is unreadable or has been altered. The message names the file."""

    def __init__(self, text: str, day: str = "") -> None:
        super().__init__(text)
        self.day = day


def missing_day_file(day: str, path: Path, error: Exception) -> ArchivedDayError:
    """Return the error for a day's file that cannot be opened."""
    reason = getattr(error, "strerror", None) or str(error)
    return ArchivedDayError(
        f"the archived day {day} is in {path}, which cannot be read ({reason}): mount its folder, or restore"
        " it with `yakujo backup restore-days`",
        day,
    )


def damaged_day_file(day: str, path: Path) -> ArchivedDayError:
    """Return the error for a day's file that differs from what the node wrote."""
    return ArchivedDayError(
        f"{path} has been changed or damaged since the node archived {day} in it: put another copy there, as"
        " `yakujo backup restore-days` does",
        day,
    )
