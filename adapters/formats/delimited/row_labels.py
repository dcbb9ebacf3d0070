"""The words that mark a row as a total, for mapped files, samples and uploads alike."""

import re
import unicodedata
from typing import Final

from adapters.formats.delimited.dialect import plain_name

_AVERAGES: Final = frozenset(
    ("平均", "平均値", "総平均", "加重平均", "average", "grandaverage", "avg", "avg.")
)
_SUMS: Final = frozenset(
    (
        *("合計", "総計", "小計", "中計", "計", "総合計", "total", "totals", "grandtotal", "subtotal"),
        *("sub-total", "sum", "summe", "gesamt", "zwischensumme"),
    )
)
_PHRASE: Final = re.compile(
    r".{0,20}(?:合 *計|小 *計|総 *計|中計)(?:額|数量|株数|金額)?:?|.{1,20}[ 付買売)]計"
    r"|(?:grand |sub-? ?)?(?:totals?|sum|summe|gesamt|zwischensumme)(?:[: ].{0,20})?|.{1,20} (?:sub)?total:?",
    re.IGNORECASE,
)


def is_total(cell: str) -> bool:
    """Tell whether a cell is a word for a total or an average, and nothing else."""
    name = plain_name(cell)
    return name in _SUMS or name in _AVERAGES


def is_average(cell: str) -> bool:
    """Tell whether a cell labels its row as an average, which cannot be checked as a sum."""
    return plain_name(cell) in _AVERAGES


def may_be_total(cell: str) -> bool:
    """Tell whether a cell reads like a total's label. "Total Return" does, so the sums must be checked."""
    return is_total(cell) or _PHRASE.fullmatch(unicodedata.normalize("NFKC", cell)) is not None
