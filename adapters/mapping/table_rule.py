"""The [table] of a mapping, which has a client's files read like uploads, without field rules."""

from typing import Literal, Self

from pydantic import BaseModel, ConfigDict, model_validator


class TableRule(BaseModel):
    """The confirmed reading of a table.

    key: the field by which a later row names what it changes; mappings of release 0.6.0 have none.
    files: whether a file holds changes, or the current state of its rows.
    columns: the field of each heading, as for `--column`.
    answers: the answer to each question about the files, by the question's name or key.
    constants: the value of each unread column that was constant or empty in the sample. Mappings up to
    release 0.7.0 have none, and ask about all short codes and unfamiliar names.

    Only for JSON, XML and fixed width: paths: the sample's headings. funds: the path of a record's funds.
    envelope: the parts around the records that describe them. lists: the code's name, by a list's path.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    key: Literal["allocation_id", "reference", "none"] | None = None
    files: Literal["changes", "state"] = "changes"
    columns: dict[str, str] = {}
    answers: dict[str, str] = {}
    constants: dict[str, str] | None = None
    paths: tuple[str, ...] = ()
    funds: str = ""
    envelope: tuple[str, ...] = ()
    lists: dict[str, str] = {}

    @model_validator(mode="after")
    def _check_key(self) -> Self:
        if self.key not in (None, "none", *self.columns.values()):
            raise ValueError(f"the key is {self.key}, but no column has that field: assign one")
        if self.files == "state" and self.key in (None, "none"):
            raise ValueError('files = "state" needs a key: set key to "allocation_id" or "reference"')
        return self
