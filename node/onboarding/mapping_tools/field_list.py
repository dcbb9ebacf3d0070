"""Parse a client's field specification: a table with one row per field, or a COBOL copybook."""

import re

from adapters.catalog import LAYOUTS
from adapters.errors import YakujoError
from adapters.layout import FieldSpecification

_ENTRY = re.compile(
    r"^(?:\d{6})?[ \t]*(?P<level>\d\d?)[ \t]+(?P<name>[\w-]+)"
    r"(?:[ \t]+PIC(?:TURE)?(?:[ \t]+IS)?[ \t]+(?P<picture>[^\n]+?))?[ \t]*\.[ \t]*\r?$",
    re.MULTILINE | re.IGNORECASE,
)
_RECORD_LEVEL = 1
_KINDS = {"header": r"HEAD", "trailer": r"TRAIL|TOTAL|FOOT|END"}


class FieldListError(YakujoError):
    """A client's field specification cannot be used; the text says how to supply it."""


def parse_field_list(raw: bytes) -> FieldSpecification:
    """Parse a field specification into rows keyed by column name. Raises FieldListError."""
    text = raw.decode("utf-8", "ignore")
    if rows := _of_copybook(text):
        return rows
    for row in LAYOUTS.values():
        table = row.sketch(raw, ())
        if table is not None and any(column.name for column in table.columns):
            names = [column.name for column in table.columns]
            values = zip(*(column.values for column in table.columns), strict=True)
            return [dict(zip(names, each, strict=True)) for each in values]
    raise FieldListError(
        "the list of fields is neither a table nor a copybook: save it as CSV or .xlsx, with a header"
    )


def _of_copybook(text: str) -> FieldSpecification:
    """Parse a COBOL copybook's elementary items and their record kinds; empty for any other text."""
    rows, kind = [], "detail"
    for entry in _ENTRY.finditer(text):
        if int(entry["level"]) == _RECORD_LEVEL:
            own = (name for name, pattern in _KINDS.items() if re.search(pattern, entry["name"].upper()))
            kind = next(own, "detail")
        if entry["picture"]:
            rows.append({"record": kind, "name": entry["name"], "picture": entry["picture"]})
    if rows and re.search(r"\b(OCCURS|REDEFINES)\b", text, re.IGNORECASE):
        raise FieldListError("the copybook has OCCURS or REDEFINES: write out the fields that the file has")
    return rows
