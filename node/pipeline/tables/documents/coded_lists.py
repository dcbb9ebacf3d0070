"""Finds the code that says what a list's entry is, as TAX does in {"code": "TAX", "value": 5691}.

Without it, the first entry would be read as the tax even on a day when it is the commission.
"""

from collections.abc import Iterable
from typing import Final

from adapters.formats.delimited.column_names import FEE_WORDS, expand_words, find_meaning

CHARGE_WORDS: Final = frozenset(
    f"{FEE_WORDS} tax taxes commission commissions cost costs 手数料 費用 諸経費".split()
)
_CODED_THINGS: Final = CHARGE_WORDS | {"amount", "party", "pty", "field", "property"}
_CODE_WORDS: Final = (
    "role",
    "r",
    "type",
    "kind",
    "category",
    "qualifier",
    "key",
    "scheme",
    "source",
    "種別",
    "区分",
)
_WEAK_CODE_WORDS: Final = ("code", "name", "description", "コード")  # elsewhere, they name a fund or security
_OF_OTHER_THINGS: Final = frozenset(("currency", "country", "basis", "rate", "calc", "calculation"))


def find_code_name(name: str, children: Iterable[str], *, is_list: bool) -> str:
    """Return the child that has the code of an element; empty if it has none. children: with a value."""
    words, by_child = set(expand_words(name)), {one: expand_words(one) or [""] for one in children}
    # An entry with a quantity is a fill or a fund, and its type only describes it.
    if any("quantity" in own or find_meaning(one).endswith("quantity") for one, own in by_child.items()):
        return ""
    # XML does not show that a single charge is a list's entry, so its name must.
    if not is_list and words.isdisjoint(_CODED_THINGS):
        return ""
    has_value = any(own[-1] in ("value", "amount") for own in by_child.values())
    weak = _WEAK_CODE_WORDS if has_value or words & {*CHARGE_WORDS, "field", "property"} else ()
    free = {one: own[-1] for one, own in by_child.items() if _OF_OTHER_THINGS.isdisjoint(own)}
    return next(
        (
            one
            for word in (*_CODE_WORDS, *weak)
            for one, last in free.items()
            if last.endswith(word) and (last == word or not word.isascii())
        ),
        "",
    )
