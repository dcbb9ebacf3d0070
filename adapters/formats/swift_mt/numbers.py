"""Numbers of SWIFT MT: digits with one decimal comma, "2845,5" and "20000,"."""

import re

_WRITTEN = re.compile(r"[0-9]+,[0-9]*")
_WHOLE = re.compile(r"[0-9]+")
_POINT = re.compile(r"([0-9]*)\.([0-9]+)")
_GROUPS = re.compile(r"[1-9][0-9]{0,2}\.[0-9]{3}")
_NO_DIGIT_BEFORE = re.compile(r",[0-9]+")
_SPACED = re.compile(r"[0-9]{1,3}(?:[ '][0-9]{3})+(?:,[0-9]*)?")
_PLAIN = re.compile(r"([0-9]*)\.?([0-9]*)")


def read_number(text: str) -> tuple[str, str]:
    """Parse an MT number into the form "2845.5"; also return any objection, with its error code.

    Clear deviations are accepted: a whole number without a comma, a point for the comma, a plus sign. Raises
    ValueError for a non-number or an ambiguous one: "1.234" may be over a thousand, and "106,886,68" has a
    wrong comma somewhere.
    """
    if _WRITTEN.fullmatch(text):
        return text.replace(",", ".").removesuffix("."), ""
    bare = text.strip().removeprefix("+")
    if _SPACED.fullmatch(bare):
        bare = bare.replace(" ", "").replace("'", "")
    if _WRITTEN.fullmatch(bare):
        return read_number(bare)[0], "T40: a number must have no sign and no spaces"
    if _WHOLE.fullmatch(bare):
        return bare, "T43: a number needs a decimal comma, even if it is whole"
    if _NO_DIGIT_BEFORE.fullmatch(bare):
        return f"0{bare.replace(',', '.')}", "T43: a number needs a digit before its comma"
    point = _POINT.fullmatch(bare)
    if point and not _GROUPS.fullmatch(bare):
        return f"{point[1] or '0'}.{point[2]}", "T43: a number needs a decimal comma, not a point"
    if point or bare.count(",") > 1:
        raise ValueError("T43: this can mean two numbers: write no separators but one decimal comma, 1234,5")
    raise ValueError("T40: not a number: write digits and one decimal comma, 1234,5")


def write_number(text: str, characters_max: int, decimals_max: int | None = None) -> str:
    """Format a decimal number for SWIFT MT, with a comma. decimals_max: the currency's decimals.

    Only trailing zeros are dropped to make it fit. Raises ValueError for a non-number or too many digits: a
    number is never cut.
    """
    found = _PLAIN.fullmatch(text)
    if found is None or not text.strip("."):
        raise ValueError(f"{text!r} is not a number")
    whole, fraction = found[1] or "0", found[2]
    if decimals_max is not None and len(fraction) > decimals_max:
        fraction = fraction.rstrip("0")
        if len(fraction) > decimals_max:
            raise ValueError(f"{text} has more than {decimals_max} decimals")
    if len(whole) + 1 + len(fraction) > characters_max:
        fraction = fraction.rstrip("0")
        if len(whole) + 1 + len(fraction) > characters_max:
            raise ValueError(f"{text} has more than {characters_max - 1} digits")
    return f"{whole},{fraction}"
