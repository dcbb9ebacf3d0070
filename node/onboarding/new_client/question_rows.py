"""Write the spreadsheet of a client's questions, and read it back however a clerk has saved it."""

import csv
import io
import re
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Final

from pydantic import BaseModel

from adapters.formats.delimited.cells import escape_text
from adapters.formats.delimited.grid import GridRow, decode_table, read_grid
from adapters.formats.delimited.rows import FileRejectedError
from adapters.formats.delimited.unknown_text import DECLARED_DELIMITER
from adapters.formats.delimited.workbook import is_workbook
from node.consortium.setup.cards import SetupError

AGREED: Final = "ok"
"""The answer that gives the proposal of its row."""
_HEADINGS: Final = ("Question", "Evidence", "Proposed", "Answer", "Choices", "Note", "Key", "Client")
_DELIMITER: Final = re.compile(r'([,;\t])"?Answer\b|\bAnswer"?([,;\t])', re.IGNORECASE)
_BYTES_MAX, _ROWS_MAX, _CELL_CHARACTERS_MAX = 10_000_000, 10_000, 4_096


class QuestionRow(BaseModel, frozen=True):
    """One row of the spreadsheet. problem: why its answer does not count."""

    key: str
    question: str = ""
    evidence: str = ""
    proposed: str = ""
    choices: dict[str, str] = {}
    answer: str = ""
    is_required: bool = False
    problem: str = ""


def write_rows(rows: Iterable[QuestionRow], client: str) -> bytes:
    """Return a CSV file that spreadsheets open unchanged."""
    written = io.StringIO(newline="")
    writer = csv.writer(written)
    writer.writerow(_HEADINGS)
    for one in rows:
        note = one.problem or ("" if one.answer else "required" if one.is_required else "optional")
        meanings = ({AGREED: "the proposed answer"} if one.proposed else {}) | one.choices
        choices = " | ".join(f"{value} = {text}" if text else value for value, text in meanings.items())
        question = one.question or "(a further declaration)"
        cells = (question, one.evidence, one.proposed, one.answer, choices, note, one.key, client)
        writer.writerow(escape_text(cell[: _CELL_CHARACTERS_MAX // 2]) for cell in cells)
    return written.getvalue().encode("utf-8-sig", "replace")


def read_rows(raw: bytes, name: str, client: str, charset: str) -> Iterator[QuestionRow]:
    """Yield the key, the proposal and the answer of each row. name: the file's. Raises SetupError."""
    try:
        rows = _read_grid_rows(raw, charset)
    except FileRejectedError as error:
        raise SetupError(f"{name} cannot be read: {error.problems[0].text}") from error
    top = next((at for at, row in enumerate(rows) if _has_headings(row)), None)
    if top is None:
        raise SetupError(f"{name} lacks the column Answer or Key: restore its headings, or delete the file")
    for row in rows[top + 1 :]:
        cells = dict(zip(_list_names(rows[top]), (one.text for one in row.cells), strict=True))
        if (named := cells.get("client") or client) != client:
            raise SetupError(f"{name} has the questions of {named}, not those of {client}: remove it")
        if cells["key"]:
            yield QuestionRow(key=cells["key"], proposed=cells.get("proposed", ""), answer=cells["answer"])
        elif cells["answer"]:
            raise SetupError(f"{name}, line {row.line}: the answer has no Key: move it to its question's row")


def _read_grid_rows(raw: bytes, charset: str) -> tuple[GridRow, ...]:
    read = partial(read_grid, bytes_max=_BYTES_MAX, rows_max=_ROWS_MAX, characters_max=_CELL_CHARACTERS_MAX)
    if is_workbook(raw):
        return read(raw).rows
    text = decode_table(raw, charset)
    # The texts are full of commas and bars, so only the headings show the delimiter.
    if (found := _DELIMITER.search(text)) and not DECLARED_DELIMITER.match(text):
        text = f"sep={found[1] or found[2]}\n{text}"
    return read(text.encode("utf-8-sig")).rows


def _list_names(row: GridRow) -> list[str]:
    return [one.text.casefold() for one in row.cells]


def _has_headings(row: GridRow) -> bool:
    return {"answer", "key"} <= set(_list_names(row))
