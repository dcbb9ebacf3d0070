"""Lists the values of a client's message as cells, and puts a user's corrections in their place.

A correction changes only these values. The client's own mapping then reads the message as usual, so all else
that it states goes on too. A cell's key is the JSON list of the steps that lead to it.

Each value has one cell. The cell of a field that all rows of a file share stands for the rows' copies too.
"""

import json
import re
from collections.abc import Iterator, Mapping
from copy import deepcopy
from dataclasses import replace
from typing import Any, Final, NamedTuple

from adapters.format import NativeMessage
from adapters.formats.canonical_json.format import SUBMISSION, TEXT
from adapters.formats.delimited.grid_cells import GridCell, GridRow
from adapters.formats.delimited.layout import ROWS
from adapters.formats.delimited.table import Table
from adapters.mapping.base.paths import Tree, get_first, parse_path, put
from adapters.mapping.reader.read import LINE
from canonical.problems import Problem, Rule

OF_ONE_VALUE: Final = frozenset(
    (Rule.REQUIRED, Rule.MALFORMED, Rule.UNKNOWN_CODE, Rule.CHECK_DIGIT, Rule.OUT_OF_RANGE, Rule.DECIMALS)
)
"""The faults that another value cures. A wrong frame, signature or repeated field stays a fault."""
_ADDED: Final = "+"  # begins the last step to a field that the message lacks; a mapping's path follows
_ENTRY: Final = re.compile(r"\[([0-9]+)\]")
_NUMBER: Final = re.compile(r"-?[0-9]+(\.[0-9]+)?")


class NativeCell(NamedTuple):
    """One value of a message. field, line: as a `Problem` names them."""

    key: str
    field: str
    line: int | None
    text: str

    def is_at(self, field: str, line: int | None) -> bool:
        """Return whether this is a field, or a component of it. Lines count only in a file's rows."""
        is_inside = f"{_normalize(self.field)}/".startswith(f"{_normalize(field)}/")
        return bool(field) and is_inside and (None in (self.line, line) or self.line == line)


def list_cells(message: NativeMessage) -> list[NativeCell]:
    """List a message's values in their order. Where rows differ in a shared field, its cell has all texts."""
    tree, shared = _open_tree(message), list[NativeCell]()
    for name in message.shared:
        texts = [str(one.pop(name)) for one in _list_holders(tree, name)]
        differs = any(one.field == name and one.rule is Rule.STRUCTURE for one in message.problems)
        text = " / ".join(dict.fromkeys(filter(None, texts if differs else texts[:1])))
        shared.append(NativeCell(json.dumps([name]), name, None, text))
    return [*shared, *_iter_cells(tree, [], "", None, is_json=message.message == SUBMISSION)]


def _list_holders(tree: Any, name: str) -> list[Any]:
    """List the message and those of its rows that state a shared field."""
    return [one for one in (tree, *tree.get(ROWS, ())) if name in one]


def is_curable(message: NativeMessage, problem: Problem) -> bool:
    """Return whether another value cures a fault. That includes rows that differ in a shared field."""
    return problem.rule in OF_ONE_VALUE or (
        problem.rule is Rule.STRUCTURE and problem.field in message.shared
    )


def _iter_cells(
    value: object, steps: list[str | int], field: str, line: int | None, *, is_json: bool
) -> Iterator[NativeCell]:
    if isinstance(value, dict):
        if LINE in value and not is_json:  # a row's problems name only its column
            field, line = "", int(value[LINE])
        for name in (name for name in value if name != LINE):
            inner = f"{field}/{name}" if field or is_json else name
            yield from _iter_cells(value[name], [*steps, name], inner, line, is_json=is_json)
    elif isinstance(value, list):
        for at, entry in enumerate(value):
            inner = f"{field}/{at}" if is_json else f"{field}[{at + 1}]"
            yield from _iter_cells(entry, [*steps, at], inner, line, is_json=is_json)
    elif value is not None:
        yield NativeCell(
            json.dumps(steps), field, line, value if isinstance(value, str) else json.dumps(value)
        )


def build_missing_cell(message: NativeMessage, problem: Problem) -> NativeCell | None:
    """Build an empty cell for a field that a message lacks; None if a problem names no place for one."""
    tree = _open_tree(message)
    if message.message == SUBMISSION:
        *outer, last = problem.field.split("/")[1:] or [""]
        steps: list[str | int] = [int(step) if step.isdecimal() else step for step in outer]
    else:
        steps, last = _find_row(tree, problem.line), problem.field
    cell = NativeCell(json.dumps([*steps, _ADDED + last]), problem.field, problem.line if steps else None, "")
    try:
        _set_value(tree, cell.key, "?")
    except (AssertionError, AttributeError, LookupError, TypeError, ValueError):  # a whole group is missing
        return None
    return cell


def _find_row(tree: Tree, line: int | None) -> list[str | int]:
    """Return the steps to a file's row; none if the message has no such row."""
    for name, rows in tree.items():
        for at, row in enumerate(rows if isinstance(rows, list) else ()):
            if isinstance(row, dict) and row.get(LINE) == str(line):
                return [name, at]
    return []


def correct_message(message: NativeMessage, texts: Mapping[str, str]) -> NativeMessage:
    """Return a message with other texts in some cells, by their keys, and without those cells' faults."""
    tree = _open_tree(message)
    changed = [cell for cell in list_cells(message) if cell.key in texts]
    for key, text in texts.items():
        name = json.loads(key)[0]
        for holder in _list_holders(tree, name) if name in message.shared else [tree]:
            _set_value(holder, key, text)
    if message.message == SUBMISSION:
        return replace(message, fields={TEXT: json.dumps(tree)})
    fixed = replace(message, fields=tree)
    known = {cell.key for cell in list_cells(message)}
    changed += (cell for cell in list_cells(fixed) if cell.key not in known)

    def keep(problems: tuple[Problem, ...]) -> tuple[Problem, ...]:
        return tuple(
            one
            for one in problems
            if not is_curable(message, one) or not any(cell.is_at(one.field, one.line) for cell in changed)
        )

    return replace(fixed, problems=keep(message.problems), doubts=keep(message.doubts), find_objections=tuple)


def _open_tree(message: NativeMessage) -> Tree:
    """Return a copy of a message's fields, or of a canonical submission's JSON."""
    if message.message == SUBMISSION:
        document = json.loads(str(message.fields.get(TEXT, "{}")), parse_float=str)
        return document if isinstance(document, dict) else {}
    return {name: deepcopy(value) for name, value in message.fields.items()}


def _set_value(tree: Any, key: str, text: str) -> None:
    *steps, last = json.loads(key)
    for step in steps:
        tree = tree[step]
    if isinstance(last, str) and last not in tree:
        field = last.removeprefix(_ADDED)
        path = parse_path(_ENTRY.sub(lambda entry: f"[{int(entry[1]) - 1}]", field))
        if get_first(tree, path):
            raise ValueError("the field has a value")
        put(tree, path, text)
    elif not text and isinstance(tree, dict):
        del tree[last]
    else:
        tree[last] = int(text) if type(tree[last]) is int and text.isascii() and text.isdecimal() else text


def _normalize(field: str) -> str:
    """Drop what is optional in a field's place: the number of a first entry, and the mark of XML text."""
    return field.replace("[1]", "").removesuffix("/#")


def name_table_cell(line: int, column: int) -> str:
    """Return the key of a table's cell."""
    return json.dumps([int(line), column])


def correct_table(table: Table, texts: Mapping[str, str]) -> Table:
    """Return a table with other texts in some cells, by their keys."""
    lines = {json.loads(key)[0] for key in texts}

    def correct(row: GridRow) -> GridRow:
        if row.line not in lines:
            return row
        found = ((cell, texts.get(name_table_cell(row.line, at))) for at, cell in enumerate(row.cells))
        return replace(
            row, cells=tuple(cell if text is None else _retype(cell, text) for cell, text in found)
        )

    grid = replace(table.grid, rows=tuple(map(correct, table.grid.rows)))
    return replace(table, grid=grid, body=tuple((kind, correct(row)) for kind, row in table.body))


def _retype(cell: GridCell, text: str) -> GridCell:
    """Keep what a cell's format says, such as percent or struck out, and drop what its old value did."""
    is_number = cell.is_number and bool(_NUMBER.fullmatch(text))
    return replace(cell, text=text, is_number=is_number, merged_from="", error="", repeated=())
