"""Judges by its name and value whether a field that no rule reads cancels or cites a trade.

A mapping with field rules cannot ask its client. So only plain statements count here, and no codes such as C.
"""

import re
from functools import lru_cache
from typing import Final

from adapters.mapping.reader.spelling_variants import NO_VALUE
from adapters.status_words import find_cancel_word, is_ordinary_status, is_status_name, normalize, whole

_BOUNDARY: Final = re.compile(r"(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})|[\W_]+")
_PLURAL: Final = re.compile(r"(?<=[a-z][^aisu ])s\b")
_TRADE: Final = "trade|trd|deal|block|alloc(?:ation)?|trans(?:action)?|txn|ticket|booking|約定|取引"
_ID: Final = "id|identifier|ref|reference|no|num|number|参照|番号"
_FLAG: Final = "is|flag|flg|ind|indicator|区分|フラグ"
_CORRECTION: Final = "amend(?:ed|ment)?|correct(?:ed|ion)?|replace(?:d|ment)?|訂正|修正"
_EARLIER: Final = "orig|original|earlier|元"
_FILLER: Final = re.compile(
    whole(
        f"{_TRADE}|{_ID}|{_FLAG}|{_CORRECTION}|{_EARLIER}|order|record|message|this|the|please|was|has|been|of"
        "|by|at|on|date|dt|time|timestamp|reason|status|type|code|value|info|detail|request(?:ed)?|pending"
        "|済み?|日[時付]?|理由|対象|依頼"
    )
)
"""The words that leave a cancellation one. "Cancel deadline" and "Void Interactive" have others."""
_CAUSE: Final = re.compile(r" (?:by|per|due to) .*")
_NOT_CANCELLED: Final = re.compile(
    r"\b(?:not?|non|un|till?|until|or) (?:can|cx|void|del|rev|bust)|未取消|取消 ?(?:なし|無|不可)"
)
"""A denial, or an order's time in force: good till cancelled, immediate or cancel."""
_UNSET: Final = re.compile(
    r"n|f|no|not applicable|nein|false|off|original|無|[0 ]*|(?:0001|1900|1970|9999) ?(?:01 ?01|12 ?31).*"
)
_DESCRIPTIVE: Final = re.compile(
    whole("name|symbol|ticker|security|instrument|issuer|strategy|algo|trader|previous|prev") + "|銘柄|名"
)
_GENERIC: Final = re.compile(whole("name|code|value|text|description|id") + "|")
_SUMMARY: Final = re.compile(whole("summary|total|trailer|footer|count|statistic|stat|filter") + "|合計|件数")
_HEADER: Final = re.compile(whole("header|hdr|head|meta|metadata") + "|ヘッダ")
_TRADE_ID: Final = re.compile(rf"(?!first|last|next|min|max)(?:.* )?(?:{_TRADE}|{_EARLIER})(?: ?(?:{_ID}))+")
_HAS_ID: Final = re.compile(whole(f"{_ID}|{_EARLIER}|isin"))
_HAS_TRADE: Final = re.compile(whole(_TRADE))
_HAS_FLAG: Final = re.compile(whole(f"{_FLAG}|{_ID}"))
_HAS_CORRECTION: Final = re.compile(whole(_CORRECTION))
_SEVERAL_KINDS: Final = re.compile(whole("new|and") + "|新規")
_KEPT: Final = 4096  # names and values repeat in each message of a file


@lru_cache(maxsize=_KEPT)
def says_cancelled(holder: str, name: str, text: str, *, is_envelope: bool = False) -> bool:
    """Tell whether a field says that its trade is cancelled. holder: the name of the part that has it."""
    label, value = _split(name), _split(text)
    if _GENERIC.fullmatch(label) or _is_cancel_phrase(_split(holder)):
        label = f"{_split(holder)} {label}"
    if text in NO_VALUE or _NOT_CANCELLED.search(value):
        return False
    # A header may count the file's cancellations, or list its kinds of record.
    if is_envelope and ((value.isdecimal() and not _HAS_FLAG.search(label)) or _SEVERAL_KINDS.search(value)):
        return False
    # A flag, date or reference of a cancellation counts once it is set.
    if _is_cancel_phrase(label):
        return text == "*" or not (_UNSET.fullmatch(value) or is_ordinary_status(text))
    if not find_cancel_word(value):
        return False
    # CXL is a ticker too, and Reversal a strategy.
    if _DESCRIPTIVE.search(label.removesuffix(" name") if is_status_name(label) else label):
        return False
    # A status counts in any wording, but free text only if it says nothing else.
    return is_status_name(label) or _is_cancel_phrase(_CAUSE.sub("", value))


def names_cancellation(name: str) -> bool:
    """Tell whether a record's name, such as TradeCancel or cancels, has a word that cancels."""
    return bool(find_cancel_word(_split(name)))


def names_correction(text: str) -> bool:
    """Tell whether a name or value, such as CancelReplace, has a word that corrects."""
    return _HAS_CORRECTION.search(_split(text)) is not None


def names_trade(name: str) -> bool:
    """Tell whether a record's name, such as LateTrade, has a word for a trade."""
    return _HAS_TRADE.search(_split(name)) is not None


def names_id(name: str) -> bool:
    """Tell whether a field's name is that of any identifier."""
    return _HAS_ID.search(_split(name)) is not None


def names_trade_id(name: str) -> bool:
    """Tell whether a field's name, such as OrigTradeRef, is that of a trade's identifier."""
    return _TRADE_ID.fullmatch(_split(name)) is not None


def names_summary(name: str) -> bool:
    """Tell whether a name is that of a file's counts or totals."""
    return _SUMMARY.search(_split(name)) is not None


def names_header(name: str) -> bool:
    """Tell whether a name is that of a file's header."""
    return _HEADER.search(_split(name)) is not None


@lru_cache(maxsize=_KEPT)
def _is_cancel_phrase(words: str) -> bool:
    word = find_cancel_word(words)
    return bool(word) and not _FILLER.sub("", words.replace(word, " ")).strip()


@lru_cache(maxsize=_KEPT)
def _split(text: str) -> str:
    """Write a name or value as singular words in lower case: "trade cancel" for TradeCancels."""
    return _PLURAL.sub("", _BOUNDARY.sub(" ", normalize(text)).strip().lower())
