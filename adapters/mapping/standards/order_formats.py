"""The words and standard codes by which clients state an order format."""

import re
import unicodedata
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any, Final

from adapters.mapping.base.paths import Tree, get_first, parse_path
from adapters.mapping.standards.capacities import is_principal
from canonical.trade import OrderFormat

WORD: Final = "@order_format"
"""In a mapped document's terms or in a fund: the client's word, which is read only if a tariff needs it."""

_WORDS: Final = {
    OrderFormat.BASIC: "basic normal regular limit market lmt mkt dma 通常 普通 指値 成行 成り行き",
    OrderFormat.DISCRETIONARY: "discretionary discretion care cd worked hightouch 裁量 計らい はからい 一任",
    OrderFormat.ALGORITHMIC: "algorithmic algorithm algo dsa アルゴ アルゴリズム",
    OrderFormat.PRINCIPAL: "principal risk guaranteedvwap 自己 自己勘定 プリンシパル vwapギャランティ",
    OrderFormat.PROGRAM: "program programme portfolio basket プログラム バスケット",
}
_BY_WORD: Final = {word: one for one, words in _WORDS.items() for word in words.split()}
_ENDING: Final = re.compile(r"(?:order|trade|trading|注文|取引|売買)$")
_HEADINGS: Final = re.compile(r"orderformat|(?:明細)?執行区分|(?:注文|発注|執行)形態")
_LOOSE_HEADINGS: Final = re.compile(
    r"(?:ord|order|exec|execution|trading)(?:type|method|style|channel|strategy)|(?:order)?handling|format"
    r"|(?:注文|発注|執行)(?:区分|方法|種別|種類|手法)"
)
_PRICE_CONDITIONS: Final = ("limit", "market", "lmt", "mkt", "指値", "成行", "成り行き")

_FIX_TAGS: Final = {
    "528": {"P": OrderFormat.PRINCIPAL},  # OrderCapacity
    "47": {"P": OrderFormat.PRINCIPAL},  # Rule80A, its predecessor in FIX 4.2
    "529": {"1": OrderFormat.PROGRAM},  # OrderRestrictions
    "828": {"50": OrderFormat.PROGRAM},  # TrdType: portfolio trade
    "21": {"1": OrderFormat.BASIC, "3": OrderFormat.DISCRETIONARY},  # HandlInst; 2 allows both
}
_TARGET_STRATEGY, _ACCOUNTS, _CAPACITIES = "847", "78", "862"
_ISO_FIELDS: Final = {
    "swift_mt": {
        "GENL/22TRTR": {"PROG": OrderFormat.PROGRAM, "BASK": OrderFormat.PROGRAM},
        "ORDRDET/22TOOR": {"DISC": OrderFormat.DISCRETIONARY, "CARE": OrderFormat.DISCRETIONARY},
    },
    "iso20022": {"TradDtls/TradTxTp": {"PROG": OrderFormat.PROGRAM, "BSKT": OrderFormat.PROGRAM}},
}
STANDARDS: Final = ("fix", *_ISO_FIELDS)
Stated = list[OrderFormat]


def parse_order_format(text: str) -> OrderFormat | None:
    """Return the format that an English or Japanese word means; None if it is unknown."""
    return _BY_WORD.get(_ENDING.sub("", _normalize(text)))


def is_order_format_column(heading: str, values: Iterable[str]) -> bool:
    """Return whether a column has order formats. "Order Type" may only tell limit from market orders."""
    if _HEADINGS.fullmatch(name := _normalize(heading)):
        return True
    words = (one for one in values if not _normalize(one).startswith(_PRICE_CONDITIONS))
    return bool(_LOOSE_HEADINGS.fullmatch(name)) and any(map(parse_order_format, words))


def _normalize(text: str) -> str:
    return re.sub(r"[\W_]", "", unicodedata.normalize("NFKC", text)).casefold()


def read_standard_codes(
    kind: str, parts: Sequence[Tree], side: str, funds: int, ignores: Collection[str]
) -> tuple[Stated, list[Stated]]:
    """Return the formats that a message's codes state for the block, and for each fund if it has its own."""
    if kind not in _ISO_FIELDS:
        block = list_fix_formats({**parts[0], _ACCOUNTS: []}, ignores)
        accounts = [[list_fix_formats(one, ignores) for one in part.get(_ACCOUNTS, ())] for part in parts]
        own = [one for each in accounts for one in each]
        is_by_account = len(parts) == funds or any(any(each[:-1]) for each in accounts)
        if is_by_account and len(own) == funds and any(one != own[0] for one in own):
            return block, own
        # The tags are not members of the group, so those after its last entry belong to the message.
        return block + (own[-1] if own else []), []
    stated = [list(_iter_iso_formats(kind, one, side, ignores)) for one in parts]
    if not funds or len(parts) < funds:
        return stated[0], []
    return stated[0] if len(parts) > funds else [], stated[-funds:]  # the block's message comes first


def list_fix_formats(fields: Tree, ignores: Collection[str]) -> Stated:
    """List the formats in FIX fields. The decoder puts a non-standard tag into the group that precedes it."""
    found: Stated = []
    for tag, value in fields.items():
        if not isinstance(value, str):
            found += list_fix_formats(value[0 if tag == _CAPACITIES else -1], ignores) if value else ()
        elif tag == _TARGET_STRATEGY and tag not in ignores and value.strip("0"):
            found.append(OrderFormat.ALGORITHMIC)
        elif tag in _FIX_TAGS and tag not in ignores:
            found += filter(None, map(_FIX_TAGS[tag].get, value.split()))
    return found


def _iter_iso_formats(kind: str, fields: Tree, side: str, ignores: Collection[str]) -> Iterator[OrderFormat]:
    if is_principal(kind, fields, side):
        yield OrderFormat.PRINCIPAL
    for place, codes in _ISO_FIELDS[kind].items():
        value: Any = get_first(fields, parse_path(place))
        for one in value if isinstance(value, list) else [value]:
            is_standard = isinstance(one, dict) and not one.get("issuer") and place not in ignores
            if is_standard and (code := one.get("code", one.get("Cd"))) in codes:
                yield codes[code]
