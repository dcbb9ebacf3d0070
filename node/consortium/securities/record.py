"""An imported security with its dated codes. Values are validated text, as lists have a million rows."""

import re
from datetime import date
from typing import Final, NamedTuple
from unicodedata import normalize

from node.consortium.securities.markets import JAPAN, get_code_area

NO_END: Final = date.max.isoformat()
LOCAL, TICKER, CUSIP, SEDOL, RIC, BLOOMBERG = "local", "ticker", "cusip", "sedol", "ric", "bloomberg"
BY_MARKET: Final = (LOCAL, TICKER)
"""The schemes whose codes are unique only within a market. Messages do not tell the two apart."""

_ORDINARY: Final = 4  # characters of the Japanese code of ordinary shares
_LEGAL_FORM: Final = re.compile(
    r"株式会社|有限会社|\(株\)|\b(?:co|ltd|inc|corp|corporation|company|limited|plc|kk|ag)\b|[\W_]"
)
_GROUP: Final = re.compile(r"(?<=[^\x00-\x7f])(?:G|HD)$|(?<=.)(?:グループ|ホールディングス)$")


class Listing(NamedTuple):
    """A security's code, or without one a market and currency. since, until: trade dates, inclusive."""

    scheme: str
    code: str
    market: str = ""
    currency: str = ""
    since: str = ""
    until: str = NO_END

    @property
    def key(self) -> tuple[str, str, str]:
        """The scheme, code and area that identify one security at a time."""
        if self.scheme in BY_MARKET:
            return LOCAL, fold_code(self.code), get_code_area(self.market)
        return self.scheme, fold_code(self.code), ""

    @property
    def is_japanese(self) -> bool:
        """Whether the code is a Japanese security code."""
        return self.scheme == LOCAL and self.market == JAPAN

    def describe(self) -> str:
        """Describe the listing in a few words, such as "ticker VOD XLON GBP from 2026-11-20"."""
        days = (self.since and f"from {self.since}", f"until {self.until}" if self.until != NO_END else "")
        return " ".join(filter(None, (*self[:4], *days)))

    def covers(self, day: date) -> bool:
        """Return whether the code is valid for trades of a day."""
        return self.since <= day.isoformat() <= self.until


class SecurityRecord(NamedTuple):
    """An imported security. An unknown value is empty.

    kind: a SecurityKind. quantity_type: a QuantityType, for a type such as "bond" or "warrant" that gives no
    kind. coupon: a Coupon, as JSON.
    """

    isin: str
    name: str = ""
    english_name: str = ""
    kind: str = ""
    quantity_type: str = ""
    coupon: str = ""
    listings: tuple[Listing, ...] = ()


def fold_code(code: str) -> str:
    """Return the form in which codes are compared: 0700 is 700, "BP." is BP, "VOD LN Equity" is "VOD LN"."""
    return code.lstrip("0") if code.isdecimal() else code.upper().removesuffix(" EQUITY").rstrip("./")


def shorten_japan_code(code: str) -> str:
    """Drop the fifth character, 0, with which some systems write the code of ordinary shares."""
    return code.removesuffix("0") if len(code) > _ORDINARY else code


def stem_name(name: str) -> str:
    """Return a security's name without the punctuation and endings that people abbreviate or leave out."""
    if not name.isascii():
        name = _GROUP.sub("", normalize("NFKC", name).strip())
    return _LEGAL_FORM.sub("", name.casefold())
