"""Parse a client's field specification: a table with one row per field, or a COBOL copybook."""

from adapters.catalog import LAYOUTS
from adapters.charsets import UTF_8, decode_text
from adapters.errors import YakujoError
from adapters.layout import FieldSpecification
from node.onboarding.mapping_tools.copybook import parse_copybook
from node.pipeline.tables.columns.source import DELIMITED


class FieldListError(YakujoError):
    """A client's field specification cannot be used; the text says how to supply it."""


def parse_field_list(raw: bytes, charset: str = UTF_8) -> FieldSpecification:
    """Parse a field specification into rows keyed by column name. Raises FieldListError."""
    try:
        if rows := parse_copybook(decode_text(raw, charset, is_strict=False)):
            return rows
    except ValueError as error:
        raise FieldListError(f"the copybook: {error}: write out the fields that the file has") from error
    table = LAYOUTS[DELIMITED].sketch(raw, (), charset)
    if table is None or not any(column.name for column in table.columns):
        raise FieldListError(
            "the list of fields is neither a table nor a copybook: save it as CSV or .xlsx, with a header"
        )
    names = [column.name for column in table.columns]
    values = zip(*(column.values for column in table.columns), strict=True)
    return [dict(zip(names, each, strict=True)) for each in values]
