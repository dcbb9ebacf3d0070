"""Fit outgoing messages to the stock dictionaries of QuickFIX, QuickFIX/J, QuickFIX/n and QuickFIX/Go.

The mappings write some tags and codes that only later versions or extension packs define. A client with
`extension_tags` gets only those that it lists.
"""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from adapters.format import Fields

PRICE_TYPE, FACTOR, DIFFERENCES = 423, 228, 2772
TRADE_IDENTIFIERS: Final = (1907, 1908)

REQUIRED_GROUPS: Final = {("FIX.4.4", "AK"): ("711", "555"), ("FIX.4.4", "AS"): ("78",)}
"""By version and MsgType, the groups whose count some engines require even if it is 0."""

LATER_TAGS: Final = {
    "FIX.4.2": (FACTOR, PRICE_TYPE, 793),
    "FIXT.1.1": (*TRADE_IDENTIFIERS, 2712, DIFFERENCES),
}
"""The tags that none of a plain version's trade messages has."""

_LATER_IN_MESSAGE: Final = {("FIX.4.2", "8"): (157,), ("FIXT.1.1", "AK"): (573,)}
_ALLOCATION_REASONS: Final = {
    **dict.fromkeys(("15", "17", "18", "24", "26", "27"), "11"),  # mismatched data
    **dict.fromkeys(("21", "22", "25"), "9"),  # calculation difference
    **dict.fromkeys(("16", "23"), "7"),  # other: see the text
}
_SP2_CODES: Final = {
    "88": _ALLOCATION_REASONS,
    "776": _ALLOCATION_REASONS,
    "774": {**dict.fromkeys(map(str, range(3, 20)), "99"), "10": "1"},  # other; mismatched account
    "573": {"3": "1"},  # mismatched: unmatched
    "939": {"11": "0"},  # disputed: accepted, with the differences in the text
    "139": {"33": "7"},  # a rebate keeps its sign as another fee
}


class Extensions(NamedTuple):
    """The tags that a message must not have, and by tag, the plain code for each code that it must not."""

    tags: frozenset[str]
    codes: Mapping[str, Mapping[str, str]]


def find_unwanted(begin_string: str, message: str, wanted: Collection[int] | None) -> Extensions:
    """Return the extensions of a message type that a client has not asked for. wanted: None for all."""
    if wanted is None:
        return Extensions(frozenset(), {})
    tags = (*LATER_TAGS.get(begin_string, ()), *_LATER_IN_MESSAGE.get((begin_string, message), ()))
    codes = _SP2_CODES if begin_string == "FIXT.1.1" else {}
    return Extensions(
        frozenset(str(tag) for tag in tags if tag not in wanted),
        {tag: plain for tag, plain in codes.items() if int(tag) not in wanted},
    )


def remove_extensions(fields: Fields, unwanted: Extensions) -> Fields:
    """Return a message or group entry without extensions. A factor changes money, so it moves to the text."""
    plain: Fields = {}
    for tag, value in fields.items():
        # Only a message that was mapped under earlier settings has a price in percent. It must keep its mark.
        if tag in unwanted.tags and (tag, value) != (str(PRICE_TYPE), "1"):
            continue
        if isinstance(value, str):
            plain[tag] = unwanted.codes.get(tag, {}).get(value, value)
        elif isinstance(value, list):
            # Without its qualifier, an included charge would count twice. The text names it already.
            kept = [one for one in value if "2712" not in unwanted.tags or one.get("2712") != "1"]
            if kept:
                plain[tag] = [remove_extensions(one, unwanted) for one in kept]
    if str(FACTOR) in unwanted.tags and (factor := fields.get(str(FACTOR))):
        for tag in ("58", "355") if "355" in plain else ("58",):
            plain[tag] = f"Factor {factor}. {plain.get(tag, '')}".rstrip()
    return plain
