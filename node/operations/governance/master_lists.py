"""Read tabular lists of securities and funds into the structure of a network file."""

import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from stdnum import lei

from adapters.charsets import UTF_8
from adapters.formats.delimited.column_names import FUND_NAMES, NAMES, rank_heading
from adapters.formats.delimited.recogniser import ColumnField, measure_share
from adapters.layout import SampleColumn
from canonical.identifiers import AccountScheme
from node.consortium.setup.cards import SetupError
from node.core.base.list_files import FAULTS_MAX, ListRow, describe_column_option, read_list_rows
from node.operations.governance.security_rows import COUPON_COLUMNS, SECURITY_COLUMNS, convert_security_row

_SCHEMES: Final = [one.value for one in AccountScheme if one is not AccountScheme.PROPRIETARY]
_CODE_OR_NAME: Final = "fund portfolio ファンド"


def _may_be_codes(column: SampleColumn) -> bool:
    share = measure_share(column, re.compile(r"[A-Z0-9_./-]+|(?=.*[0-9])[!-~]+").fullmatch)
    return rank_heading(column.name, _CODE_OR_NAME) is None or share > 0 or not any(column.values)


def _may_be_names(column: SampleColumn) -> bool:
    return rank_heading(column.name, _CODE_OR_NAME) is None or not _may_be_codes(column)


def _has_leis(column: SampleColumn) -> bool:
    return measure_share(column, lei.is_valid) > 0


FUND: Final = {
    "account": ColumnField(
        f"account fundcode fundid portfoliocode {NAMES['fund/account/code']}", _may_be_codes
    ),
    "alias": ColumnField("alias aliases"),
    **{name: ColumnField(name) for name in _SCHEMES},
}
PRIVATE_FUND: Final = {
    **FUND,
    "name": ColumnField(f"name 名称 {FUND_NAMES} {_CODE_OR_NAME}", _may_be_names, meaning=lambda _: ""),
    "lei": ColumnField("lei fundlei portfoliolei legalentityidentifier", _has_leis),
}
"""The columns of a firm's private list. All members read the public one, so that has no names."""
BETWEEN: Final = ";"
"""The separator of codes in one cell. With a comma, a spreadsheet would merge two into a number."""


class MasterList(NamedTuple):
    """The securities or funds read from a list file. lines: the line number of each."""

    tables: list[dict[str, Any]]
    lines: list[int]

    def with_line_numbers(self, text: str) -> str:
        """Replace item indexes in an error text, such as funds[3], with the file's line numbers."""
        text = re.sub(r"(?<=\]\.)coupon\.(\w+)", lambda found: COUPON_COLUMNS[found[1]], text)
        return re.sub(r"\b(?:securities|funds)\[(\d+)\](\.?)", self._line, text)

    def _line(self, found: re.Match[str]) -> str:
        return f"line {self.lines[int(found[1]) - 1]}{', ' if found[2] else ''}"


def read_securities(path: Path, choices: Sequence[tuple[str, str]] = (), charset: str = UTF_8) -> MasterList:
    """Read a list file of securities. Raises SetupError."""
    try:
        rows = read_list_rows(
            path,
            SECURITY_COLUMNS,
            ("isin",),
            SetupError,
            percentages=("coupon",),
            charset=charset,
            choices=choices,
            remedy=describe_column_option(),
        )
    except SetupError as error:
        if ", ".join(SECURITY_COLUMNS) not in str(error):  # only a wrong header lists the columns
            raise
        raise SetupError(
            f"{error}\nFor a vendor's list of securities, use `yakujo data securities import`."
        ) from error
    converted = [convert_security_row(row.cells) for row in rows]
    faults = [
        f"{path}: line {row.line}, {column}: {text}"
        for row, (_, errors) in zip(rows, converted, strict=True)
        for column, text in errors.items()
    ]
    if faults:
        raise SetupError("\n".join(faults[:FAULTS_MAX]))
    return MasterList([table for table, _ in converted], [row.line for row in rows])


def read_fund_list(
    path: Path,
    notify: Callable[[str], None],
    fields: Mapping[str, ColumnField] = FUND,
    choices: Sequence[tuple[str, str]] = (),
    prefix: str = "",
    *,
    charset: str = UTF_8,
) -> MasterList:
    """Read a list file of funds, joining the rows of one fund.

    notify: gets remarks. choices: the command's --column, whose fields have `prefix`. Raises SetupError.
    """

    def name_skipped(columns: list[str]) -> None:
        notify(f"{path}: columns not used: {', '.join(columns)}. The list may have {', '.join(fields)}.")

    funds: dict[str, dict[str, Any]] = {}
    lines: dict[str, int] = {}
    remedy = describe_column_option(prefix)
    rows = read_list_rows(
        path,
        fields,
        ("account",),
        SetupError,
        skipped=name_skipped,
        notify=notify,
        charset=charset,
        choices=choices,
        remedy=remedy,
    )
    _drop_shared_leis(rows)
    for row in rows:
        stated, code = _fund(row), row.cells["account"]
        lines.setdefault(code, row.line)
        aliases = funds.setdefault(code, stated)["aliases"]
        aliases.extend([one for one in stated["aliases"] if one not in aliases])
    return MasterList(list(funds.values()), list(lines.values()))


def _drop_shared_leis(rows: Sequence[ListRow]) -> None:
    """Keep only the LEIs that identify one fund. The sleeves of a fund share one, as do a firm's mandates."""
    holders = Counter(code for code, _ in {(row.cells.get("lei"), row.cells["account"]) for row in rows})
    for _, cells in rows:
        if holders[cells.get("lei")] > 1 or not lei.is_valid(cells.get("lei", "")):
            cells["lei"] = ""


def _fund(row: ListRow) -> dict[str, Any]:
    """Convert a row to a fund. `alias` holds brokers' codes for it; other columns are schemes."""
    schemes = dict.fromkeys(("alias", "lei"), AccountScheme.PROPRIETARY.value) | {
        one: one for one in _SCHEMES
    }
    aliases = [
        {"code": code.strip(), "scheme": scheme}
        for name, scheme in schemes.items()
        for code in row.cells.get(name, "").split(BETWEEN)
        if code.strip() and (name != "lei" or code != row.cells["account"])
    ]
    named = {"name": re.sub(r"[ \t\r\n\xa0]+", " ", row.cells["name"])} if row.cells.get("name") else {}
    return {"account": {"code": row.cells["account"]}, "aliases": aliases, **named}
