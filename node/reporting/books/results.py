"""The recorded comparison of a firm's books, and the check that nothing has overtaken it.

The tracker runs a moment behind the store. So a reader that says "agrees", or releases an instruction, first
looks at the blotters and trades that have come since.
"""

import sqlite3
from collections.abc import Callable
from contextlib import closing
from datetime import date, datetime
from functools import lru_cache
from typing import Final

from pydantic import BaseModel, ValidationError

from node.core.store.store import STORE_FILE, read_store
from node.pipeline.clients.blotter_folder import READ, UNREAD, BlotterFolder
from node.pipeline.trade_view.store_snapshot import StoreSnapshot, has_marks
from node.reporting.books.trade_lines import ComparedMarks, iter_changed_trades
from node.reporting.breaks.base.book_models import BookDifference, BooksState, BooksStatus
from node.reporting.inspection.store_reader import StoreReader

RESULT: Final = ("result", ".json")
MARKS: Final = ("marks", ".json")  # written after the result, and read before it
_OUTCOMES_MAX: Final = 5_000  # a result that is further behind is not current


class BooksResult(BaseModel):
    """A comparison. differences: the first ones. proved: trade date and ISIN, by a question's name."""

    status: BooksStatus = BooksStatus(state=BooksState.COMPARING)
    differences: tuple[BookDifference, ...] = ()
    proved: dict[str, tuple[date, str]] = {}


class _StatusOnly(BaseModel):
    status: BooksStatus


def load_result(view: StoreReader, lei: str) -> BooksResult | None:
    """Return a firm's result, in the state "comparing" if it is overtaken; None without any blotter."""
    folder = BlotterFolder(view.settings.data_folder, lei)
    if not (names := _list_blotters(folder)):
        return None
    marks, result = folder.read(*MARKS), parse_result(folder.read(*RESULT))
    status = result.status
    if names == {one.id for one in status.blotters} and (
        status.state is not BooksState.AGREES
        or _is_current(view, lei, marks, lambda day, _: day in status.blotters[0].days)
    ):
        return result
    status = status.model_copy(update={"state": BooksState.COMPARING, "releasable": ()})
    return result.model_copy(update={"status": status})


def is_proved_by_books(view: StoreReader, lei: str, question: str) -> bool:
    """Return whether the firm's books still prove that a possible duplicate is a further trade."""
    folder = BlotterFolder(view.settings.data_folder, lei)
    marks, result = folder.read(*MARKS), parse_result(folder.read(*RESULT))
    return (
        question in result.proved
        and _list_blotters(folder) == {one.id for one in result.status.blotters}
        and _is_current(view, lei, marks, lambda day, isin: (day, isin) == result.proved[question])
    )


@lru_cache(maxsize=32)
def parse_result(content: bytes) -> BooksResult:
    """Parse a result. One that is missing, damaged or of an earlier release is being worked out again."""
    try:
        return BooksResult.model_validate_json(content)
    except ValidationError:
        return BooksResult(
            status=BooksStatus(state=BooksState.COMPARING, last_agreed=_read_last_agreed(content))
        )


def _read_last_agreed(content: bytes) -> datetime | None:
    """Read the one fact of a result that a new comparison cannot work out again."""
    try:
        return _StatusOnly.model_validate_json(content).status.last_agreed
    except ValidationError:
        return None


def _list_blotters(folder: BlotterFolder) -> set[str]:
    return {*folder.list_names(UNREAD), *folder.list_names(READ)}


def _is_current(view: StoreReader, lei: str, content: bytes, matters: Callable[[date, str], bool]) -> bool:
    try:
        marks = ComparedMarks.model_validate_json(content)
    except ValidationError:
        return False

    def is_unchanged(store: sqlite3.Connection) -> bool:
        return StoreSnapshot(store).last - marks.known["last"][0] <= _OUTCOMES_MAX and not any(
            matters(day, isin) for _, day, isin in iter_changed_trades(store, lei, marks)
        )

    if has_marks(view.connection, marks.known):
        return is_unchanged(view.connection)
    # Either the result is newer than this snapshot, or the store was restored.
    with closing(read_store(view.settings.data_folder / STORE_FILE)) as latest:
        latest.execute("BEGIN")
        return has_marks(latest, marks.known) and is_unchanged(latest)
