"""Infer a client's codes for new, amend and cancel, and for buy and sell, from a sample."""

import re
from dataclasses import dataclass

from adapters.formats.delimited.hints import is_ordinary_status
from adapters.layout import SampleColumn
from node.pipeline.tables.columns.column_guess import BUY, SELL, find_side_word, is_cancelled

_FAMILIES = (  # each row is one system's codes for new, corrected and cancelled
    ("新規", "訂正", "取消"),
    ("新規", "変更", "取消"),
    ("N", "R", "C"),
    ("N", "A", "C"),
    ("N", "M", "C"),
    ("NEW", "AMEND", "CANCEL"),
    ("NEW", "CORRECT", "CANCEL"),
    ("NEW", "REPLACE", "CANCEL"),
    ("NEW", "AMD", "CXL"),
    ("NEWT", "REPL", "CANC"),
    ("NEWM", "REPL", "CANC"),
    ("INSERT", "UPDATE", "DELETE"),
    ("NEU", "ÄNDERUNG", "STORNO"),
    ("", "R", "C"),
    ("A", "U", "D"),
    ("1", "2", "3"),
    ("0", "1", "2"),
)
_AMENDED = ("AMEND", "CORRECT", "REPLAC", "MODIF", "CHANGE", "UPDATE", "訂正", "変更", "修正")
_PLAIN_ACTIONS = {  # not REPLACED or REVERSED, which may mark the old row or the new one
    word: action
    for action, words in {
        "new": "N NEW NEWM NEWT INSERT 新規",
        "amend": "AMEND AMENDED AMENDMENT AMD AMND CORRECT CORRECTED CORRECTION CORR REPLACE REPL MODIFY "
        "MODIFIED UPDATE UPDATED 訂正 変更 修正",
        "cancel": "CANCEL CANCELED CANCELLED CANCELLATION CANC CNCL CXL CXLD DELETE DELETED BUST BUSTED "
        "取消 取消し 取り消し キャンセル 削除",
    }.items()
    for word in words.split()
}
_ABBREVIATIONS = {
    **dict.fromkeys(("COR", "AMN", "MOD", "UPD", "CHG", "REPC"), "amend"),
    **dict.fromkeys(("CAN", "CNL", "CNC", "XCL", "DEL"), "cancel"),
}
_SHORT_SIDES = {
    **dict.fromkeys(("SS", "SELLSHORT", "SHORTSELL", "SHORTSALE", "SOLDSHORT", "SELLSHORTEXEMPT"), "sell"),
    **dict.fromkeys(("BC", "BUYCOVER", "BUYTOCOVER", "COVERSHORT"), "buy"),
}
_ONLY_AS_SIDE = {"SHORT": "sell", "COVER": "buy"}  # in another column, they may name a position or strategy
_EXCHANGE = {"1": "sell", "3": "buy"}  # as Japan's exchanges number the sides
_FIX = {"1": "buy", "2": "sell"}


@dataclass(frozen=True, slots=True)
class ActionCodes:
    """A client's codes for new, amend and cancel; the usual codes fill in for those the sample lacks."""

    new: list[str]
    amend: list[str]
    cancel: list[str]


def infer_action_codes(column: SampleColumn) -> ActionCodes:
    """Classify a column's codes by the best-fitting known set of codes.

    Any other code counts as new, unless it begins like a word for amend or cancel: "Cancelled".
    """
    seen = list(dict.fromkeys(column.values))
    plain = {value.upper(): value for value in seen}
    initials = tuple(word[0].upper() for word in re.findall(r"\w+", column.name))
    family = max(_FAMILIES, key=lambda codes: (sum(code in plain for code in codes), codes == initials))
    others = seen
    new, amend, cancel = list[str](), list[str](), list[str]()
    like = next((plain[code] for code in family if code in plain), None)
    if like is not None:
        new, amend, cancel = ([plain.get(code, match_case(code, like))] for code in family)
        others = [value for value in seen if value.upper() not in family]
    cancel += filter(is_cancelled, others)
    amend += filter(_is_amended, others)
    return ActionCodes([*new, *(value for value in others if value not in (*amend, *cancel))], amend, cancel)


def read_action_word(text: str) -> str:
    """Return "new", "amend" or "cancel" for a word that has this meaning in every system; else empty."""
    return _PLAIN_ACTIONS.get(text.upper(), "")


def guess_action_word(text: str) -> str:
    """Return the action that a word or its usual abbreviation suggests; else empty."""
    suggested = "cancel" if is_cancelled(text) else "amend" if _is_amended(text) else ""
    return read_action_word(text) or read_action_abbreviation(text) or suggested


def read_action_abbreviation(text: str) -> str:
    """Return the action of an abbreviation such as COR or CAN, which may also stand for another word."""
    return _ABBREVIATIONS.get(text.upper(), "")


def read_short_side(text: str, *, is_side_column: bool = False) -> str:
    """Return "sell" for a short sale and "buy" for its cover; else empty."""
    words = _SHORT_SIDES | _ONLY_AS_SIDE if is_side_column else _SHORT_SIDES
    return words.get(re.sub(r"[ _-]", "", text.upper()), "")


def is_action_word(text: str) -> bool:
    """Return whether a code can only mean new, amend or cancel. Digits and most letters may be sides."""
    is_word = len(text) > 1 and any(text.upper() in family for family in _FAMILIES)
    return is_word or text.upper() == "N" or is_cancelled(text) or _is_amended(text)


def is_plain_action(text: str) -> bool:
    """Return whether a link reads a code unasked. R amends in one system, and cancels in another."""
    return is_action_word(text) or (len(text) > 1 and is_ordinary_status(text))


def _is_amended(text: str) -> bool:
    return text.upper().startswith(_AMENDED)


def match_case(code: str, like: str) -> str:
    """Return an upper-case code in the letter case of `like`: "Cancel" beside "New"."""
    return code.lower() if like.islower() else code.capitalize() if like.istitle() and len(like) > 1 else code


def infer_side_codes(column: SampleColumn) -> dict[str, str]:
    """Map a column's codes to "buy" and "sell", adding the opposite code if the sample has only one."""
    seen = dict.fromkeys(value for value in column.values if value)
    if set(seen) & {"1", "2", "3"} and not any(value.upper() in (*BUY, *SELL) for value in seen):
        return _EXCHANGE if "3" in seen else _FIX
    found: dict[str, str] = {}
    for value in seen or ("B",):
        for own, others, side, other in ((BUY, SELL, "buy", "sell"), (SELL, BUY, "sell", "buy")):
            if (word := find_side_word(value)) in own:
                place = own.index(word)
                partner = match_case(others[place], value)
                found |= {value: side}
                found.setdefault(partner, other)
                break
    return found
