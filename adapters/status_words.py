"""The words by which a client's own layout says that a record is cancelled, or no ordinary trade."""

import re
import unicodedata
from typing import Final

TEXT_MAX: Final = 1_000  # characters that are searched


def whole(pattern: str) -> str:
    """Return a pattern that matches only as words of their own, in any letter case."""
    return rf"(?<![A-Za-zÀ-ÿ])(?i:{pattern})(?![A-Za-zÀ-ÿ])"


_CANCEL: Final = re.compile(
    "取り?消し?|キャンセル|ｷｬﾝｾﾙ|無効|削除|抹消|赤伝|"
    + whole(
        "void(?:ed)?|cxl(?:e?d)?|cncl|canc|cancel(?:l?ed|l?ation)?|bust(?:ed)?|deleted?|reversed|reversal"
        "|storno|storniert|stornierung|annul[ée]e?|annulation|makuler(?:ad|ing(?:sdatum)?)"
    )
)
_STATUS: Final = re.compile(
    "訂正|修正|失効|不成立|未約定|未確定|却下|保留|仮約定|"
    + whole(
        "reject(?:ed)?|expired|pending|amend(?:ed|ment)?|correct(?:ed|ion)|replaced|draft|unfilled|failed"
    )
    + "|^(?i:working|part(?:ial(?:ly)?)?[ _-]?(?:fill(?:ed)?)?|unexecuted|not (?:filled|executed|done)"
    "|on hold|indicative|proposed|correct|replace|modify|modified"
    "|dividend|transfer(?: in| out)?|(?:reverse )?repo|(?:stock )?(?:loan|borrow))$"
)
_STATUS_NAME: Final = re.compile(
    "区分|状態|状況|種別|ステータス|フラグ|"
    + whole("status|stage|state|stat|type|flag|action|event|active|valid|art")
)
OWN_STATUS: Final = re.compile(
    r"(?i:(?:(?:trade|trans(?:action)?|txn|record|row|alloc(?:ation)?|booking)[ _]?)?(?:status|state|action))"
    r"|(?:約定|取引)?(?:状態|状況|ステータス)|(?:処理|訂正|取消|訂正取消)区分"
)
"""The headings of a trade's own status. A cancelled order or instruction leaves its trade standing."""
_SCHEME_NAME: Final = re.compile(whole("(?:id|identifier|symbol) type"))
_ORDINARY_STATUS: Final = re.compile(
    "(?i:filled|done|executed|allocated|booked|confirmed|new|ok|live|active|cash|regular|normal|equity|limit"
    "|market|dvp|rvp|agency|lmt|mkt|trades?|exchtrade|newm|newt|matched|affirmed|completed?|equities|eq|stk|cs"
    "|(?:common )?stock|shares?|etf|isin|cusip|sedol|ticker|ric|fully (?:filled|executed)"
    "|trad|actu|ausgeführt|exécutée?|eseguito|ejecutada|uitgevoerd)"
    "|全?約定済?|全出来|出来|確定|済|完了|新規|通常|普通|現物|委託|指値|成行|株式"
)


def find_cancel_word(text: str) -> str:
    """Return the word in a cell that may cancel a trade, such as 取消 or VOID; empty if there is none."""
    found = _CANCEL.search(unicodedata.normalize("NFKC", text))
    return found[0] if found else ""


def find_status_word(text: str) -> str:
    """Return the word in a cell that says a row is no ordinary trade, such as 失効 or Rejected; else ""."""
    found = _STATUS.search(normalize(text))
    return found[0] if found else ""


def is_status_name(name: str) -> bool:
    """Tell whether a column's name suggests a status or a flag, such as 取消区分 or Trans Type."""
    words = re.sub(r"(?<=[a-z])(?=[A-Z])|_", " ", normalize(name))
    words = _SCHEME_NAME.sub("", words)
    return bool(_STATUS_NAME.search(words) or find_cancel_word(words) or find_status_word(words))


def is_ordinary_status(text: str) -> bool:
    """Tell whether a status says that a row is an ordinary, executed trade."""
    return _ORDINARY_STATUS.fullmatch(normalize(text)) is not None


def normalize(text: str) -> str:
    """Return the start of a text, with plain characters and single spaces."""
    return " ".join(unicodedata.normalize("NFKC", text[:TEXT_MAX]).split())
