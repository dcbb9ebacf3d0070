"""The [table] of a mapping, which has a client's files read like uploads, without field rules."""

from typing import Literal, Self

from pydantic import BaseModel, ConfigDict, model_validator


class TableRule(BaseModel):
    """The contract of a client's table, which says how all its files are read.

    Of `[layout]`, a CSV file then needs only `columns`, the sample's headings. JSON and XML need `messages`,
    and fixed width needs its records.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    key: Literal["allocation_id", "reference", "none"] | None = None
    """The field by which a later row identifies what it changes. If it is missing, the node
    adds it, and asks again about action codes such as R."""
    files: Literal["changes", "state"] = "changes"
    """Whether a file holds marked changes, or the current state of its rows."""
    columns: dict[str, str] = {}
    """The field of each heading, as for `--column`."""
    answers: dict[str, str] = {}
    """The answer to each question about the files, by the question's name or key, including declarations."""
    constants: dict[str, str] | None = None
    """The value of each unread column that was constant or empty in the sample. With `…`, every value
    counts as new. With `?`, the column's field is asked for. If the table is missing, the node adds it."""
    paths: tuple[str, ...] = ()
    """For JSON, XML and fixed width, the paths that the sample has."""
    funds: str = ""
    """The path of a record's funds."""
    envelope: tuple[str, ...] = ()
    """The parts of a document that surround the records and describe them. Any other part counts as a record
    of another kind."""
    lists: dict[str, str] = {}
    """For each list whose entries become columns, the name of the field that has an entry's code."""

    @model_validator(mode="after")
    def _check_key(self) -> Self:
        if self.key not in (None, "none", *self.columns.values()):
            raise ValueError(f"the key is {self.key}, but no column has that field: assign one")
        if self.files == "state" and self.key in (None, "none"):
            raise ValueError('files = "state" needs a key: set key to "allocation_id" or "reference"')
        return self
