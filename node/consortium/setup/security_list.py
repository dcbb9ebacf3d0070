"""A custodian's list of which securities it settles by face amount, and which in units."""

from functools import cached_property
from typing import Annotated

from pydantic import BaseModel, ConfigDict, model_validator

from adapters.settings_text import pattern_validator
from canonical.identifiers import Instrument
from canonical.settlement.instruction import QuantityType

_Entry = Annotated[
    str,
    pattern_validator(
        r"[A-Z]{2}[A-Z0-9]{0,10}|[0-9][A-Z0-9]{3,8}",
        "write an ISIN, an ISIN prefix, or a Japanese security code, such as JP1103551K72, JP1 or 7203",
    ),
]


class SecurityList(BaseModel):
    """The table [securities] of a custodian's file. The longest entry that fits a security decides."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    face_amount: tuple[_Entry, ...] = ()
    units: tuple[_Entry, ...] = ()

    @model_validator(mode="after")
    def _each_once(self) -> "SecurityList":
        if twice := sorted({*self.face_amount} & {*self.units}):
            raise ValueError(f"{twice[0]} is listed under both face_amount and units: remove one of the two")
        return self

    @cached_property
    def _types(self) -> dict[str, QuantityType]:
        units = dict.fromkeys(self.units, QuantityType.UNITS)
        return {**units, **dict.fromkeys(self.face_amount, QuantityType.FACE_AMOUNT)}

    def quantity_type(self, instrument: Instrument) -> QuantityType | None:
        """Return whether a security settles by face amount or in units; None if it is not listed."""
        isin = instrument.isin or ""
        names = (isin, instrument.japan_code, *(isin[:length] for length in range(len(isin) - 1, 1, -1)))
        return next((self._types[name] for name in names if name in self._types), None)
