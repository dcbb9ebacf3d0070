"""The table [blotter] of a client's file: its files are the firm's books, and are only compared."""

from datetime import time
from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field, field_validator


class BlotterSettings(BaseModel):
    """The settings of a client that sends blotters.

    due: the time, in the network's zone, after which a trade date's blotter is reported as missing.
    days_after: the calendar days between the trade date and that time. some_funds: a file speaks only for the
    funds that it names. other_counterparties: the files' names for firms that are not on the network.
    earlier_dates: whether a file's rows before its latest trade date replace their dates' blotters, or add.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    due: time | None = None
    days_after: Annotated[int, Field(ge=0, le=5)] = 0
    some_funds: bool = False
    other_counterparties: tuple[str, ...] = ()
    earlier_dates: Literal["replace", "add"] = "replace"

    @field_validator("due")
    @classmethod
    def _without_offset(cls, due: time | None) -> time | None:
        if due is not None and due.tzinfo is not None:
            raise ValueError("write the network's local time without an offset, such as 18:30:00")
        return due
