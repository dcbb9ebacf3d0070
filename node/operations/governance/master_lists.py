"""Read tabular lists of securities and funds into the structure of a network file."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from adapters.mapping.human_input import restore_code
from canonical.identifiers import AccountScheme
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import ListRow, read_list_rows

SECURITY: Final = ("isin", "japan_code", "name")
_SCHEMES: Final = [one.value for one in AccountScheme if one is not AccountScheme.PROPRIETARY]
FUND: Final = ("account", "alias", *_SCHEMES)
BETWEEN: Final = ";"
"""The separator of codes in one cell. With a comma, a spreadsheet would merge two into a number."""


class MasterList(NamedTuple):
    """The securities or funds read from a list file. lines: the line number of each."""

    tables: list[dict[str, Any]]
    lines: list[int]

    def told(self, text: str) -> str:
        """Replace item indexes in an error text, such as funds[3], with the file's line numbers."""
        return re.sub(r"\b(?:securities|funds)\[(\d+)\](\.?)", self._line, text)

    def _line(self, found: re.Match[str]) -> str:
        return f"line {self.lines[int(found[1]) - 1]}{', ' if found[2] else ''}"


def read_securities(path: Path) -> MasterList:
    """Read a list file of securities. Raises SetupError."""
    rows = read_list_rows(path, SECURITY, ("isin",), SetupError)
    return MasterList([_security(row.cells) for row in rows], [row.line for row in rows])


def read_fund_list(path: Path) -> MasterList:
    """Read a list file of funds. Raises SetupError."""
    rows = read_list_rows(path, FUND, ("account",), SetupError)
    return MasterList([_fund(row) for row in rows], [row.line for row in rows])


def _security(cells: Mapping[str, str]) -> dict[str, Any]:
    code = restore_code(cells["japan_code"])
    return {"isin": cells["isin"], "name": cells["name"], **({"japan_code": code} if code else {})}


def _fund(row: ListRow) -> dict[str, Any]:
    """Convert a row to a fund. `alias` holds brokers' codes for it; other columns are schemes."""
    schemes = {"alias": AccountScheme.PROPRIETARY.value, **{name: name for name in _SCHEMES}}
    aliases = [
        {"code": code.strip(), "scheme": scheme}
        for name, scheme in schemes.items()
        for code in row.cells[name].split(BETWEEN)
        if code.strip()
    ]
    return {"account": {"code": row.cells["account"]}, "aliases": aliases}
