"""The times by which a custodian needs instructions. They are earlier than the depository's, and its own."""

from collections.abc import Mapping
from datetime import time
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field, field_validator

from adapters.settings_text import pattern_validator


class CutOff(BaseModel):
    """A cut-off. at: on the clock of the trade's market. days_before: business days before settlement."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    at: time
    days_before: Annotated[int, Field(ge=0, le=10)] = 0

    @field_validator("at")
    @classmethod
    def _without_offset(cls, at: time) -> time:
        if at.tzinfo is not None:
            raise ValueError("write the market's local time without an offset, such as 12:20:00")
        return at


_ISIN_PREFIX = pattern_validator(r"[A-Z]{2}[A-Z0-9]{0,10}", "write the beginning of an ISIN, such as JP")
CutOffs = dict[Annotated[str, _ISIN_PREFIX], CutOff]
"""The table [cut_offs] of a custodian's file."""


def select_cut_off(cut_offs: Mapping[str, CutOff], isin: str, country: str | None) -> CutOff | None:
    """Return the cut-off with the longest prefix of an ISIN, if any. country: stands in for the ISIN's."""
    prefixes = (one for one in cut_offs if one == country or isin.startswith(one))
    return cut_offs.get(max(prefixes, key=lambda one: (len(one), one == country), default=""))
