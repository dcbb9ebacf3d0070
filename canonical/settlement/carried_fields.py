"""The carried fields that this release knows, and where the standards have them.

A carried field is a name and a code for its author's own instruction (`canonical.conditions.CarriedField`).
Matching passes on any name, so a new field needs a row in KNOWN_FIELDS, but no matching version.

A trade settles in the same way without a field that only informs. Such a field is left out if a fund has two
different codes for it, and stating it late replaces only a rejected instruction. Any other field then holds
or replaces the instruction. A code that is invalid in MT or sese.023 always holds it. The hold for an unknown
name ends with an amendment, or with a release that knows the name.

A fund's code takes precedence over its block's. An execution report is not read for carried fields, because
its parties are those of its last fill.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from canonical.conditions import CarriedField


@dataclass(frozen=True, slots=True, kw_only=True)
class KnownField:
    """The definition of one carried field. The keys of `read_at` and `written_at` are kinds of format.

    codes: the valid codes. Another value in a standard message only describes, and is not read.
    read_at: its paths in a trade message, or in a FIX account or side.
    written_at: the path of its code in an MT541, MT543 or sese.023. It replaces the part that holds it.
    is_informative: the trade settles in the same way without it. It is then left out where it has no place:
    before matching/8, in a custodian's own layout without a rule for it, and if a fund has several codes.
    Any other field is then rejected, or holds the instruction.
    """

    codes: re.Pattern[str]
    read_at: Mapping[str, tuple[str, ...]]
    written_at: Mapping[str, str]
    is_informative: bool


KNOWN_FIELDS: Final = {
    # The clearing house: FIX's party role 21, by its BIC. MT513 to MT518 have no field for it. Clients sent
    # it before it was read, so it must never stop one of their trades.
    "clearing_place": KnownField(
        codes=re.compile(r"[A-Z]{6}[A-Z0-9]{2}([A-Z0-9]{3})?"),
        read_at={
            "fix": ("453[452=21,447=B]/448", "539[538=21,525=B]/524"),
            "iso20022": ("ClrDtls/ClrSgmt/AnyBIC",),
        },
        written_at={"swift_mt": "TRADDET/94CLEA/bic", "iso20022": "TradDtls/PlcOfClr/Id"},
        is_informative=True,
    ),
}


def is_informative(field: CarriedField) -> bool:
    """Return whether a trade is known to settle in the same way without a field."""
    return field.name in KNOWN_FIELDS and KNOWN_FIELDS[field.name].is_informative


def without_added_information(
    due: Sequence[CarriedField], sent: Sequence[CarriedField]
) -> tuple[CarriedField, ...]:
    """Leave out the informative fields about which a sent instruction says nothing.

    That instruction is still right, so it is not cancelled just to add one. For example, a manager affirms a
    trade, and its allocation with the place of clearing arrives after the instruction has left.
    """
    stated = {one.name for one in sent}
    return tuple(one for one in due if one.name in stated or not is_informative(one))
