"""Compare the words that a trade uses for its security, a name or a product type, with master data."""

import re
from functools import lru_cache
from typing import Final, Literal
from unicodedata import normalize

Product = Literal["", "derivative", "adr", "debt"]

SENIOR_NAME: Final = re.compile(r"(?i) (pfd|pre?f|preferred|series [d-z]|e?mtn|frn|notes)\b|\d(%|/\d+/\d)")
"""Marks the name of a bond or preferred share."""
_PRODUCTS: Final[dict[Product, str]] = {
    "derivative": r"\b(cfds?|contracts? for differences?|swaps?|trs|fut|futures?|opt|options?|fop|call|put"
    r"|(fut|opt)(stk|idx)|fwd|forwards?|spread ?bet)\b|先物|オプション|差金決済|スワップ",
    "adr": r"\b(adrs?|ads|american deposit[ao]ry)\b",
    "debt": r"\b(bonds?|debt|fixed ?income|corp|eucorp|govt|frn|mtn|cb|notes?|debentures?)\b|債",
}
_FILLER: Final = re.compile(
    r"\b(?:the|and|of|co|ltd|inc|corp|corporation|company|limited|plc|ag|sa|se|nv|spa|group|holdings?|class|cl"
    r"|com|common|ord|ordinary|stock|shares?|shs|equity|npv|reg|new|adr|etf|n/a|[0-9]+p)\b"
)
_PREFIX_MIN: Final = 3


@lru_cache(maxsize=1024)
def read_product(text: str) -> Product:
    """Classify a type such as "Equity Swap"; empty if it rules out no security."""
    words = normalize("NFKC", text).casefold().replace("_", " ")
    if re.search(r"\b(etfs?|funds?|warrants?)\b", words):  # the other words describe its holdings
        return ""
    for name, pattern in _PRODUCTS.items():
        if re.search(pattern, words):
            return name
    return ""


@lru_cache(maxsize=4096)
def compare_names(stated: str, known: str) -> bool | None:
    """Return whether two names may be of one issuer; None unless both have words in Latin letters."""
    one, other = _split_name(stated), _split_name(known)
    return (_abbreviates(one, other) or _abbreviates(other, one)) if one and other else None


def _split_name(name: str) -> list[str]:
    plain = re.sub("[\u0300-\u036f.'&]", "", normalize("NFKD", name).casefold())
    return re.findall("[a-z0-9]{2,}", _FILLER.sub(" ", plain)) if plain.isascii() else []


def _abbreviates(short: list[str], full: list[str]) -> bool:
    """Return whether a name begins with a word of another or with its initials, or shares two words."""
    first, initials = short[0], "".join(word[0] for word in full)
    is_prefix = len(first) >= _PREFIX_MIN and full[0].startswith(first)
    return is_prefix or first in full or initials.startswith(first) or len({*short} & {*full}) > 1
