"""The converters that only check a field, and read nothing from it."""

import re
from typing import Any, Final
from unicodedata import normalize

from adapters.mapping.converters.converter import ConversionError, RuleOptions
from canonical.problems import Rule

_DENIAL: Final = re.compile(
    r"\W*(?:(?:trade |order )?(?:cancel(?:l?ed)?|canc|cxl(?:e?d)?|void(?:ed)?|bust(?:ed)?|deleted|reversed"
    r"|rejected|storno|storniert)(?: by .*)?|(?:取り?消し?|キャンセル)(?:済み?)?"
    r"|(?:equity |total return )?(?:swap|cfd|future|option)s?|スワップ|先物|オプション)\W*"
)


def denies_trade(text: str) -> bool:
    """Tell whether a whole cell says that its row is cancelled or a derivative."""
    return _DENIAL.fullmatch(normalize("NFKC", text).casefold()) is not None


def check_ordinary(found: str | list[list[Any]], _: RuleOptions) -> None:
    """Raise ConversionError if a text at any of a rule's places denies the trade."""
    texts = [found] if isinstance(found, str) else [str(one) for place in found for one in place]
    if any(map(denies_trade, texts)):
        text = "says that the trade is cancelled or a derivative: remove the row, or correct this cell"
        raise ConversionError(Rule.UNSUPPORTED, text)


def reject_unsupported(_: Any, __: RuleOptions) -> None:
    """Raise ConversionError for any value."""
    raise ConversionError(Rule.UNSUPPORTED, "not handled: leave it out")
