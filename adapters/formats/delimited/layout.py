"""The layout of a client's delimited files, as its mapping states it under [layout]."""

from collections.abc import Sequence
from typing import Annotated, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, StringConstraints, model_validator

from adapters.charsets import Charset

ROWS: Final = "rows"
"""The key that holds a group's rows. No column may have this name."""
LINE: Final = "@line"
"""The key that holds a row's first physical line number, from 1. No column name starts with "@"."""

# The csv reader rejects longer fields. Its limit is process-wide, so we do not change it.
FIELD_CHARACTERS_CEILING: Final = 131_072

ColumnName = Annotated[str, StringConstraints(min_length=1, max_length=128)]


class DelimitedLimits(BaseModel):
    """The size limits of one delimited file. A file over any of them is rejected whole."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    bytes_max: int = Field(default=20_000_000, ge=1)
    """The most bytes in a file."""
    rows_max: int = Field(default=100_000, ge=1)
    """The most rows, without the header and empty rows."""
    columns_max: int = Field(default=200, ge=1, le=1_000)
    """The most cells in a row."""
    characters_max: int = Field(default=4_096, ge=1, le=FIELD_CHARACTERS_CEILING)
    """The most characters in a cell."""


class DelimitedLayout(BaseModel):
    """The layout of one kind of delimited file."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str = Field(min_length=1)
    """The native message type. The default is the mapping's `message`."""
    columns: tuple[ColumnName, ...] = Field(min_length=1)
    """Every known column, in the order of outgoing files. Incoming files with a header may have any order."""
    delimiter: str = Field(default=",", min_length=1, max_length=1)
    """The character between cells."""
    quote: str = Field(default='"', max_length=1)
    """The quotation mark. Empty for files without quoting."""
    encoding: Charset | Literal["utf-8-sig"] = "utf-8"
    """The encoding of files that the node writes. `utf-8-sig` has a byte order mark. A character that the
    encoding lacks is written as 〓, or else as a question mark. The node also reads this one, unless the
    client has a `charset`."""
    newline: Literal["\r\n", "\n"] = "\r\n"
    """The line end in files that the node writes. It reads CR LF, LF and CR."""
    spreadsheet: bool | Literal["formulas"] = True
    """Whether texts that a spreadsheet would change or run are written as `="0001"`. `"formulas"` guards only
    those that it would run."""
    header: bool = True
    """Whether a line names the columns."""
    required: tuple[str, ...] = ()
    """Columns that the header must have. The field rules decide whether a row must fill them."""
    required_together: tuple[str, ...] = ()
    """Columns that the header must all name if it names one of them."""
    unknown_columns: Literal["refuse", "ignore"] = "refuse"
    """What to do with a column that `columns` lacks. Empty and informational columns are always ignored."""
    group_by: tuple[str, ...] = ()
    """Rows that are equal in these columns form one message, wherever they are in the file. Every row must
    fill them. Without this setting, each row is a message."""
    shared: tuple[str, ...] = ()
    """Columns that must be equal in all rows of a group."""
    told_by_meaning: bool = False
    """Set it if `group_by` has the trade's terms instead of its reference. Different spellings of a value
    then count as equal, and an empty cell affects only its own message."""
    told_by_sign: str = ""
    """A column such as the quantity, where a minus means a sale. Rows with and without a minus are never one
    message."""
    alike: dict[str, dict[str, str]] = {}
    """Synonyms for each column, such as `{ "売買" = { "買付" = "買" } }`."""
    continued_by: str = ""
    """A column such as the fund. A row that fills it and leaves `group_by` empty belongs to the row above."""
    decimal_comma: tuple[str, ...] = ()
    """Columns whose numbers have a comma before the decimals, and points or nothing between thousands:
    `2.845,50`. In an Excel workbook only texts are read so."""
    occasional: tuple[str, ...] = ()
    """Columns that an outgoing file has, all together, only if one of them is filled."""
    counted: bool = False
    """Whether a line below the rows must say how many there are, such as `TRL,2` or 件数. Without that line
    the node rejects the file, as it may be cut off."""
    counted_besides: int = Field(default=0, ge=0, le=9)
    """How many other lines the row count includes: 2 if it counts the header and itself."""
    limits: DelimitedLimits = DelimitedLimits()
    """How much a file may hold."""

    @model_validator(mode="after")
    def _is_coherent(self) -> Self:
        self._check_columns()
        self._check_punctuation()
        for setting, names in (
            ("required", self.required),
            ("required_together", self.required_together),
            ("group_by", self.group_by),
            ("shared", self.shared),
            ("continued_by", (self.continued_by,) if self.continued_by else ()),
            ("told_by_sign", (self.told_by_sign,) if self.told_by_sign else ()),
            ("decimal_comma", self.decimal_comma),
            ("occasional", self.occasional),
            ("alike", tuple(self.alike)),
        ):
            if absent := [name for name in names if name not in self.columns]:
                raise ValueError(
                    f"{setting} names columns that the layout lacks: {', '.join(absent)}."
                    " Correct them, or add them to columns"
                )
            if twice := _repeated(names):
                raise ValueError(f"{setting} names a column twice: {', '.join(twice)}")
        if self.occasional and not self.header:
            raise ValueError("`occasional` needs a header: nothing else shows which columns a file has")
        if self.shared and not self.group_by:
            raise ValueError("`shared` needs group_by: without groups there is nothing to share")
        if both := sorted(set(self.shared) & set(self.group_by)):
            raise ValueError(
                f"these columns are in both group_by and shared: {', '.join(both)}. Keep each in only one"
            )
        return self

    def _check_columns(self) -> None:
        if len(self.columns) > self.limits.columns_max:
            raise ValueError(
                f"{len(self.columns)} columns, but limits.columns_max is {self.limits.columns_max}"
            )
        if twice := _repeated(self.columns):
            raise ValueError(f"columns named twice: {', '.join(twice)}")
        for name in self.columns:
            if name == ROWS or name.startswith("@") or name != name.strip():
                raise ValueError(
                    f"{name!r} cannot name a column: {ROWS!r} and names with '@' or surrounding spaces are "
                    "reserved"
                )
            if any(letter in name for letter in "\r\n\0"):
                raise ValueError(f"{name!r} cannot name a column: it holds a line break or a NUL")
            _check_encodable(name, self.encoding)

    def _check_punctuation(self) -> None:
        marks = self.delimiter + self.quote
        if len(set(marks)) != len(marks) or any(mark in marks for mark in "\r\n\0 "):
            raise ValueError(
                "delimiter and quote must differ, and be neither a space nor a line break nor NUL"
            )
        if not self.quote and any(self.delimiter in name for name in self.columns):
            raise ValueError("without a quote no column's name can hold the delimiter")
        _check_encodable(marks, self.encoding)

    @property
    def must_have(self) -> tuple[str, ...]:
        """The columns that a file must have, required or grouping, in the layout's order."""
        return tuple(name for name in self.columns if name in self.required or name in self.group_by)

    def list_required(self, header: Sequence[str]) -> tuple[str, ...]:
        """List the columns that a header needs: all of `required_together` too, if it has one of them."""
        more = self.required_together if any(name in header for name in self.required_together) else ()
        return tuple(name for name in self.columns if name in self.must_have or name in more)


def _repeated(names: Sequence[str]) -> list[str]:
    return [name for place, name in enumerate(names) if name in names[:place]]


def _check_encodable(text: str, encoding: str) -> None:
    try:
        text.encode(encoding)
    except UnicodeEncodeError as error:
        raise ValueError(f"{text!r} cannot be written in {encoding}") from error
