"""Reads a rejected message again, as the cells that a user sees and may correct.

Every format gives the same cells: a table its rows' columns, and any other the values of its message.
"""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import Final

from adapters.corrected_cells import (
    OF_ONE_VALUE,
    NativeCell,
    build_missing_cell,
    list_cells,
    name_table_cell,
)
from adapters.format import NativeMessage
from adapters.mapping.reader.multipart import read_parts
from canonical.message import CLASSES
from canonical.problems import Problem, Rule
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import find_mapping
from node.pipeline.tables.columns import meanings
from node.pipeline.tables.columns.column_guess import ACTION, EARLIER
from node.pipeline.tables.columns.sheets import locate_line
from node.pipeline.tables.link_file import LinkFile

_FIELDS: Final = frozenset(name for layout in CLASSES.values() for name in layout.model_fields)
_OF_TRADE: Final = ("terms", "block", "allocations", "funds", "account", "broker", "investor", "links")
_IDENTIFYING: Final = ("reference", "kind")
_CITING: Final = ("replaces", "cancels", "answers")


class CellRole(Enum):
    """The meaning of a cell, which decides whether a user may change it."""

    TRADE = auto()  # a term, figure, party or fund
    IDENTITY = auto()  # the message's own reference or kind, or the key of a row
    CITATION = auto()  # the message that it corrects, cancels or answers
    OTHER = auto()


@dataclass(frozen=True, slots=True)
class RejectedCell:
    """One value of a rejected message. field, line: as its sender knows them. path: its canonical place.

    meaning: of a table's column, which has no path.
    """

    key: str
    field: str
    line: int | None
    text: str
    role: CellRole
    problems: tuple[Problem, ...] = ()
    path: str = ""
    meaning: str = ""

    @property
    def is_editable(self) -> bool:
        """Whether a user may change it. The sender goes on knowing the message by its reference and kind."""
        return self.role is CellRole.TRADE or (self.role is not CellRole.IDENTITY and bool(self.problems))


def list_message_cells(
    client: Client, name: str, message: NativeMessage, source: str, problems: Sequence[Problem]
) -> list[RejectedCell]:
    """List a message's values, and empty cells for those that it lacks. name: of its mapping."""
    unread = client.format.get_transport_fields(message)
    cells = [one for one in list_cells(message) if unread.get(json.loads(one.key)[0], "") is not None]
    for problem in (one for one in problems if one.rule in OF_ONE_VALUE):
        if not any(cell.is_at(problem.field, problem.line) for cell in cells):
            cells += filter(None, [build_missing_cell(message, problem)])
    paths = _find_paths(client, name, message, source, cells)
    found = list[RejectedCell]()
    for cell in cells:
        own = tuple(one for one in problems if cell.is_at(one.field, one.line))
        path = paths.get(cell.key) or next((one.path for one in own), "")
        found.append(RejectedCell(cell.key, cell.field, cell.line, cell.text, _classify(path), own, path))
    return found


def _find_paths(
    client: Client, name: str, message: NativeMessage, source: str, cells: Sequence[NativeCell]
) -> Mapping[str, str]:
    """Return the canonical place of each cell that is read, by its key."""
    if (mapping := find_mapping(client, name)) is None:  # "/messages/0/terms/side"
        return {cell.key: ".".join(cell.field.split("/")[3:]) for cell in cells}
    places = read_parts(mapping, [message], client.given(None, source), _FIELDS, traced=True).places or {}
    by_start = dict[str, list[NativeCell]]()
    for cell in cells:
        by_start.setdefault(_name_group(cell.field, cell.line), []).append(cell)
    found = dict[str, str]()
    # One value may be read twice, as the message's reference and as a link. It is then the reference.
    for path, origin in sorted(places.items(), key=lambda place: _classify(place[0]) is not CellRole.TRADE):
        near = (*by_start.get(_name_group(origin.field, origin.line), ()),) or by_start.get(
            _name_group(origin.field, None), ()
        )
        for cell in (cell for cell in near if cell.is_at(origin.field, origin.line)):
            if cell.key not in found or _classify(path) in (CellRole.IDENTITY, CellRole.CITATION):
                found[cell.key] = path.replace("/", ".")
    return found


def _name_group(field: str, line: int | None) -> str:
    """Name a field's row or outermost entry, so that a large block's cells are not all compared."""
    return f"{line} {field.replace('[1]', '').partition('/')[0]}"


def _classify(path: str) -> CellRole:
    steps = re.split(r"[./]", path)
    if steps[0] in _IDENTIFYING or steps[2:] == ["reference"]:
        return CellRole.IDENTITY
    if steps[0] in _CITING:
        return CellRole.CITATION
    return CellRole.TRADE if steps[0] in _OF_TRADE else CellRole.OTHER


def iter_table_cells(
    file: LinkFile, lines: Sequence[int], problems: Sequence[Problem]
) -> Iterator[RejectedCell]:
    """Yield the cells of a table's rows, except empty ones that are not read."""
    layout = file.layout
    roles = dict[str, CellRole]()
    roles |= dict.fromkeys((meanings.REFERENCE, ACTION, meanings.ALLOCATION_ID), CellRole.IDENTITY)
    roles |= {meanings.VERSION: CellRole.IDENTITY, EARLIER: CellRole.CITATION}
    roles |= dict.fromkeys((meanings.IGNORED, ""), CellRole.OTHER)
    for line in lines:
        for at, cell in enumerate(layout.table.rows_by_line[line].cells[: len(file.headings)]):
            (field, shown), meaning = locate_line(file.headings[at], line), layout.meanings.get(at, "")
            role, text = roles.get(meaning, CellRole.TRADE), cell.written or cell.text
            own = tuple(one for one in problems if one.line == shown and _is_about(one, field, text))
            # A column that nobody has explained may reverse the row. The firm answers that for all files.
            if role is CellRole.OTHER and any(one.rule is Rule.UNSUPPORTED for one in own):
                role = CellRole.IDENTITY
            if text or own or role is CellRole.TRADE:
                yield RejectedCell(name_table_cell(line, at), field, shown, text, role, own, meaning=meaning)


def _is_about(problem: Problem, heading: str, text: str) -> bool:
    """Return whether a row's problem is about a cell. A question names no column, but quotes the cell."""
    is_quoted = bool(text) and problem.value.partition(" → ")[0] == text
    return problem.field == heading or (problem.field.rpartition("!")[2] == "row" and is_quoted)
