"""Decide by its content what each file is in the folder that a firm hands over.

A file that no reader takes, or several, becomes a question with their reasons.
The answer to that question also overrules the decision.
"""

import csv
import io
import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from pathlib import Path
from typing import Final, NamedTuple

from adapters.charsets import decode_text
from adapters.errors import YakujoError
from adapters.formats.delimited.column_names import SIDED_QUANTITIES, find_meaning, split_words
from adapters.formats.delimited.dialect import HEADER_ROWS_MAX
from adapters.formats.delimited.grid import Grid, GridCell, read_grids, read_sheet, to_unicode
from adapters.formats.delimited.layout import DelimitedLayout, DelimitedLimits
from adapters.formats.delimited.recogniser import build_columns
from adapters.formats.delimited.rows import FileRejectedError
from adapters.formats.delimited.workbook import is_workbook, open_workbook
from adapters.layout import SampleColumn
from canonical.base import Term
from canonical.message import Role
from node.consortium.setup.cards import SetupError
from node.core.base.private_file import write_private
from node.onboarding.mapping_tools.client_file import read_client_file
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile
from node.onboarding.new_client.sample_files import FILES_MAX, LEFT_BY_PROGRAMS
from node.operations.enrolment.list_kinds import ListTrial, is_mostly
from node.operations.enrolment.tolerance_list import is_tolerance_list
from node.pipeline.tables.columns.meanings import SIDES

_BYTES_MAX: Final = DelimitedLimits().bytes_max
_TOP_CHARACTERS: Final = 200_000
_TABLE_SUFFIXES: Final = (".csv", ".tsv")
_ROWS_MAX: Final = 1_000_000  # a list of securities may be long
_ROWS_JUDGED: Final = 500
_STANDARD: Final = re.compile(r"\{1:F|:16R:GENL|urn:iso:std:iso:20022|<SctiesTradConf")
_QUANTITY_WORDS: Final = {"quantity", "qty", "shares", "units", "nominal"}
_HOLDINGS: Final = re.compile(r"^\W*(?:holdings?|positions?)\b|market value|bestand|残高|保有", re.IGNORECASE)
_DATE: Final = re.compile(r"\d{1,4}[-/.年]\w{1,3}[-/.月]\d{1,4}|20\d{6}")


class FileKind(Term):
    """The use of a file."""

    SAMPLES = "samples"
    FUNDS = "funds"
    SSIS = "ssis"
    SECURITIES = "securities"
    ACCOUNTS = "accounts"
    COUNTERPARTIES = "counterparties"
    TOLERANCES = "tolerances"
    ANSWERS = "answers"
    UNUSED = "unused"


_MEANINGS: Final = {
    FileKind.SAMPLES: "trades as the firm's system sends them",
    FileKind.FUNDS: "an asset manager's funds",
    FileKind.SSIS: "standing settlement instructions",
    FileKind.SECURITIES: "",
    FileKind.ACCOUNTS: "a broker's account numbers for its clients' funds",
    FileKind.COUNTERPARTIES: "the firm's codes for its counterparties, with their BICs or LEIs",
    FileKind.TOLERANCES: "",
    FileKind.UNUSED: "not needed",
}


class Placement(NamedTuple):
    """A file's use; None if its content does not decide that. reason: why not.

    is_needed: it seems to be a list, so no draft is ready without an answer.
    """

    kind: FileKind | None = None
    reason: str = ""
    is_needed: bool = False


class HandoverFolder:
    """The files of a folder and its subfolders. Raises SetupError, OSError.

    files: by their use. unplaced: those that fit nothing. names: as the user knows each, within the folder.
    """

    def __init__(self, role: Role, questions: QuestionFile, scratch: Path) -> None:
        """scratch: a folder for the sheets of workbooks."""
        self._role, self._questions, self._scratch = role, questions, scratch
        self.files = defaultdict[FileKind, list[Path]](list)
        self.unplaced, self.names = list[Path](), dict[Path, str]()

    def sort(self, folder: Path, named: Collection[Path], *, has_field_list: bool) -> None:
        """Decide each file's use. named: the files and folders that options name, which are left to them."""
        taken = {one.resolve() for one in named} - {folder.resolve(), *folder.resolve().parents}
        placed = dict[Path, Placement]()
        for file in _list_files(folder):
            if taken.isdisjoint((file.resolve(), *file.resolve().parents)):
                name = file.relative_to(folder).as_posix()
                for path, shown in self._split_workbook(file, name):
                    self.names[path] = shown
                    placed[path] = classify_file(path, self._role, self._questions.charset)
        judged = {path: one.kind for path, one in placed.items()}
        judged |= dict.fromkeys(_list_same_feed(judged), FileKind.SAMPLES)
        # The firm's answers come first, since one of them may place another file.
        charset = self._questions.charset
        for path in (one for one, kind in judged.items() if kind is FileKind.ANSWERS):
            self._questions.read_answers(path.read_bytes(), str(path))
        if charset != self._questions.charset:
            self.names.clear()
            self.sort(folder, named, has_field_list=has_field_list)
            return
        for path, kind in judged.items():
            is_record = kind is None and has_field_list and FileKind.SAMPLES not in judged.values()
            if (
                decided := self._ask(
                    path, placed[path]._replace(kind=FileKind.SAMPLES if is_record else kind)
                )
            ) is None:
                self.unplaced.append(path)
            else:
                self.files[decided].append(path)

    def _ask(self, path: Path, placed: Placement) -> FileKind | None:
        key, kind = f"files.use:{self.names[path]}", placed.kind
        if kind is not None and not self._questions.get_answer(key):
            return kind
        other = FileKind.FUNDS if self._role is Role.BROKER else FileKind.ACCOUNTS
        choices = {one.value: text for one, text in _MEANINGS.items() if one is not other}
        text = f"What is the file {self.names[path]}?" + (f" {placed.reason}" if placed.is_needed else "")
        evidence = f"{placed.reason} Until this is answered, it is not used.".strip()
        question = FirmQuestion(key, text, evidence, "", choices, is_required=placed.is_needed)
        return FileKind(answer) if (answer := self._questions.ask(question)) else kind

    def _split_workbook(self, file: Path, name: str) -> Iterator[tuple[Path, str]]:
        """Yield a file with its name. Each of a workbook's sheets without trades becomes a file."""
        if file.stat().st_size > _BYTES_MAX:
            yield file, name
            return
        raw, grids = file.read_bytes(), list[Grid]()
        with suppress(FileRejectedError):  # `classify_file` names the cause
            grids = _read_grids(raw) if is_workbook(raw) else []
        others = grids[0].other_sheets if grids else ()
        has_trades = bool(others) and _has_trades(grids[0])
        if not others or has_trades:
            yield file, name
        if not others:
            return
        layout = DelimitedLayout(name="list", columns=("any",), limits=DelimitedLimits(rows_max=_ROWS_MAX))
        with open_workbook(raw, layout.limits.bytes_max) as book:
            for sheet in book.sheets:
                if sheet.name in others or (sheet.name == grids[0].sheet and not has_trades):
                    (folder := self._scratch / str(len(self.names))).mkdir(exist_ok=True)
                    path = folder / re.sub(r"[/\0]", "_", f"{file.name} [{sheet.name}]")
                    write_private(path, _write_sheet(Grid(read_sheet(book, sheet, layout), sheet.name), name))
                    yield path, f"{name} [{sheet.name}]"


def classify_file(path: Path, role: Role, charset: str) -> Placement:
    """Return the use that a file's content shows. role, charset: of the file's firm."""
    try:
        raw = read_client_file(path)
    except YakujoError as error:
        return Placement(None, f"It cannot be read: {error}.")
    text = "" if is_workbook(raw) else decode_text(raw, charset, is_strict=False).strip()[:_TOP_CHARACTERS]
    if raw.startswith(b"8=FIX") or _STANDARD.search(text):
        return Placement(FileKind.SAMPLES)
    if text.startswith(("{", "[", "<")):
        return (
            Placement(FileKind.SAMPLES) if _is_trade_document(text) else Placement(None, "It has no trades.")
        )
    try:
        grid = _read_grids(raw := to_unicode(raw, charset))[0]
    except FileRejectedError as error:
        return Placement(None, error.problems[0].text, is_needed=path.suffix.lower() in _TABLE_SUFFIXES)
    if not grid.rows:
        return Placement(None, "It is empty.")
    if any({"key", "answer"} <= {one.text.casefold() for one in row.cells} for row in grid.rows[:2]):
        return Placement(FileKind.ANSWERS)
    if is_tolerance_list(path, charset):
        return Placement(FileKind.TOLERANCES)
    return Placement(FileKind.SAMPLES) if _has_trades(grid) else _place_list(raw, grid, role)


def _place_list(raw: bytes, grid: Grid, role: Role) -> Placement:
    reasons = ListTrial(raw, _list_columns(grid), role).list_reasons()
    if len(fitting := [name for name, reason in reasons.items() if not reason]) == 1:
        return Placement(FileKind(fitting[0]))
    if fitting:
        return Placement(None, f"It can be read as {' and as '.join(fitting)}.", is_needed=True)
    return Placement(None, " ".join(f"Not {name}: {reason}." for name, reason in reasons.items()))


def _list_same_feed(judged: Mapping[Path, FileKind | None]) -> list[Path]:
    """List the unplaced JSON files in a sample's envelope. A contract must know its feed's heartbeats."""
    unplaced = {one: _read_envelope(one) for one, kind in judged.items() if kind is None}
    if not any(unplaced.values()):
        return []
    known = {_read_envelope(one) for one, kind in judged.items() if kind is FileKind.SAMPLES}
    # A single name, such as "data", may wrap any list.
    return [one for one, names in unplaced.items() if len(names) > 1 and names in known]


def _read_envelope(path: Path) -> frozenset[str]:
    """Return the names at the top of a JSON object; none for any other file."""
    with suppress(YakujoError, ValueError, RecursionError):
        if isinstance(document := json.loads(read_client_file(path)), dict):
            return frozenset(document)
    return frozenset()


def _is_trade_document(text: str) -> bool:
    """Return whether JSON or XML has a quantity, which no list of master data has."""
    if re.search(r"(?i)<html|<\w+:schema|\"\$schema\"", text):
        return False
    names = set(re.findall(r"[<\"\s]([^\W\d][\w-]*)(?:\"\s*:|\s*[>=]|\s+\w+=)", text))
    return any(_is_quantity(one) or _QUANTITY_WORDS & {*split_words(one)} for one in names)


def _has_trades(grid: Grid) -> bool:
    """Return whether a table has a quantity with another term of a trade, or sides with dates."""
    top = grid.rows[:HEADER_ROWS_MAX]
    is_holdings = any(_HOLDINGS.search(one.text) for row in top for one in row.cells)  # they have prices too
    terms = "trade_date|side" if is_holdings else "price|trade_date|side|net"
    for row in top:
        meanings = " ".join(find_meaning(one.text) for one in row.cells if one.text)
        if any(_is_quantity(one.text) for one in row.cells) and re.search(terms, meanings):
            return True
    columns = _list_columns(grid)
    has_sides = any(is_mostly(one, lambda text: text.upper() in SIDES) for one in columns)
    return has_sides and any(is_mostly(one, _DATE.match) for one in columns)


def _list_files(folder: Path) -> list[Path]:
    if not folder.is_dir():
        raise SetupError(f"{folder} is not a folder: give --handover the folder with the firm's files")
    found = sorted(
        one
        for one in folder.rglob("*")
        if one.is_file()
        and not any(part.startswith(LEFT_BY_PROGRAMS) for part in one.relative_to(folder).parts)
    )
    if not found or len(found) > FILES_MAX:
        raise SetupError(f"{folder} has {len(found):,} files: give a folder with 1 to {FILES_MAX:,}")
    return found


def _read_grids(raw: bytes) -> list[Grid]:
    return read_grids(raw, bytes_max=max(len(raw), _BYTES_MAX), rows_max=_ROWS_MAX)


def _write_sheet(grid: Grid, name: str) -> bytes:
    """Write a sheet as CSV, below its name, which may say for which trades its rows are meant."""
    if any(row.is_hidden or any(one.is_struck or one.error for one in row.cells) for row in grid.rows):
        raise SetupError(
            f"{name} [{grid.sheet}] has hidden, struck-out or uncalculated cells: delete or restore them"
        )
    text = io.StringIO()
    width = max((len(row.cells) for row in grid.rows), default=0)
    title = [[grid.sheet, *[""] * (width - 1)]] if width > 1 else []
    csv.writer(text).writerows([*title, *([*map(_format_cell, row.cells)] for row in grid.rows)])
    return text.getvalue().encode("utf-8-sig")


def _format_cell(cell: GridCell) -> str:
    return f"{Decimal(cell.text).scaleb(2):f}%" if cell.is_percentage else cell.text


def _list_columns(grid: Grid) -> list[SampleColumn]:
    """List a table's columns by their values alone. The first row is left out, as it may be a header."""
    rows = [[cell.text for cell in row.cells] for row in grid.rows[:_ROWS_JUDGED]]
    full = [row for row in rows if sum(map(bool, row)) > 1] or rows
    return build_columns(full[0], full[1:] or full)


def _is_quantity(name: str) -> bool:
    return (meaning := find_meaning(name)).endswith("quantity") or meaning in SIDED_QUANTITIES
