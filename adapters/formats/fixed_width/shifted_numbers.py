"""Detect numbers shifted by one character in an editor, which lose a digit or gain the next field's.

Such a number has leading zeros and a space at one end. So has every number from a program that writes a space
for plus, as COBOL's `-9(7)` and `9(7)-` do. The file's other records tell the two cases apart.
"""

from collections.abc import Sequence
from typing import Final

from adapters.formats.fixed_width.ebcdic import encode_field
from adapters.formats.fixed_width.layout import FieldOfRecord

SHIFTED: Final = (
    "zeros and spaces in one number: an earlier field is probably a character too short or too long"
)


def find_shifted(cells: Sequence[bytes], kind: FieldOfRecord, encoding: str) -> list[int]:
    """Return the indexes of the records whose number is shifted. cells: one field's bytes per record."""
    space, zero, no_digits = (encode_field(each, encoding) for each in (" ", "0", " +-"))
    spaced = [
        at
        for at, cell in enumerate(cells)
        if kind.decimals + 1 < len(bare := cell.strip(space)) < len(cell) and bare.startswith(zero)
    ]
    is_filled = (cell.startswith(zero) and cell[-1] not in no_digits for cell in cells)
    return spaced if spaced and any(is_filled) else []
