"""Judges whether a field that no rule reads states a term, an amount or a status of its trade.

The names are those by which a table's columns are recognised. Any other field is taken to describe the trade.
"""

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import Final

from adapters.document_layout import TEXT
from adapters.formats.delimited.column_names import FEE_KINDS, FEE_WORDS, find_meaning, has_only_words
from adapters.mapping.base.paths import Tree
from adapters.mapping.guards.rule_coverage import RuleCoverage, UnreadPart
from adapters.mapping.reader.spelling_variants import NO_VALUE
from adapters.status_words import OWN_STATUS, find_status_word, is_ordinary_status, normalize

_FEE: Final = "fund/fees"
_TERMS: Final = {
    "terms/settlement_date": ("settlement_date",),
    "fund/settlement_currency": ("settlement_currency",),
    "currency": ("currency",),
    **dict.fromkeys(("broker", "counterparty"), ("broker", "investor")),
}
_AMOUNTS: Final = {
    "fund/commission": ("net", "commission"),
    "fund/consumption_tax": ("net", "consumption_tax"),
    "fund/other_tax": ("net", "consumption_tax"),
    "fund/accrued": ("net", "accrued"),
    "fund/net": ("net",),
    _FEE: ("net",),
}
"""By meaning, the canonical fields whose rule makes it harmless. A net amount shows any missing charge."""
_GENERIC: Final = re.compile(rf"(?i:amount|amt|value|code)|{TEXT}")
_ZERO: Final = re.compile(r"[-+0., ]*")
_CODE: Final = re.compile(r"(?!n$)[a-z]{1,3}|[1-9*]", re.IGNORECASE)


def list_material_names(
    coverage: RuleCoverage, part: UnreadPart, message: Tree, *, is_envelope: bool
) -> Iterator[str]:
    """Yield the unread fields of a part that may change a trade. An envelope's amounts are only totals."""
    currency = coverage.mapping.currency
    for name, text in part.texts.items():
        label = part.name if _GENERIC.fullmatch(name) else name.removeprefix(".@")
        meaning, value = _find_meaning(label), normalize(text)
        if value in NO_VALUE or _ZERO.fullmatch(value):
            continue
        if OWN_STATUS.fullmatch(label):
            # Elsewhere it may be the status of an order, or the state in an address.
            holder = part.place if label != part.name else part.place[:-1]
            is_material = (is_envelope or holder in coverage.trade_places) and _may_act(value)
        else:
            readers = _TERMS.get(meaning) or (None if is_envelope else _AMOUNTS.get(meaning))
            is_usual = meaning.endswith("currency") and value == (currency.get(message) or currency.default)
            is_material = readers is not None and coverage.targets.isdisjoint(readers) and not is_usual
        if is_material:
            yield name


@lru_cache(maxsize=4096)
def _find_meaning(label: str) -> str:
    is_fee = has_only_words(label, f"{FEE_WORDS} {FEE_KINDS}") and not has_only_words(label, FEE_KINDS)
    return _FEE if is_fee else find_meaning(label).partition("[")[0]


def _may_act(status: str) -> bool:
    """Tell whether a status is a code such as C, or a word such as Amended. N means new."""
    return not is_ordinary_status(status) and bool(_CODE.fullmatch(status) or find_status_word(status))
