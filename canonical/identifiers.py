"""Identifiers and their check digits: LEI, BIC, ISIN, MIC, local codes, references, remarks."""

import hashlib
import re
from functools import lru_cache
from typing import Annotated, Any, LiteralString

from pydantic import AfterValidator, Field, model_validator
from stdnum import bic as stdnum_bic
from stdnum import isin as stdnum_isin
from stdnum import lei as stdnum_lei
from stdnum.exceptions import InvalidChecksum
from stdnum.exceptions import ValidationError as StdnumError

from canonical.base import Canonical, Term
from canonical.problems import Rule, violation

LINKS_MAX = 20
ORDERS_MAX = 14  # of those links: a node keeps this many of the orders that a message names
SECURITY_CODES_MAX = 10
REMARK_CHARACTERS_MAX = 2000
SHORT_CHARACTERS = 32
CHECKED_MAX = 10_000  # identifiers of each kind whose check is remembered


def _checked(standard: Any, what: str, value: str) -> str:
    """`value` if the `standard` module accepts it in its compact form."""
    try:
        compact = str(standard.validate(value))
    except InvalidChecksum:
        text: LiteralString = "{what} has a wrong check digit: compare it with its source"
        raise violation(Rule.CHECK_DIGIT, text, what=what) from None
    except StdnumError:
        raise violation(Rule.MALFORMED, "not a valid {what}", what=what) from None
    if compact != value:
        raise violation(Rule.MALFORMED, "{what} must be in capitals without spaces or dashes", what=what)
    return value


_LEI = re.compile(r"[A-Z0-9]{18}[0-9]{2}")  # asked here: python-stdnum looks at the check digits alone


@lru_cache(CHECKED_MAX)
def _lei(value: str) -> str:
    """ISO 17442: 18 letters and digits, two check digits (ISO 7064 MOD 97-10)."""
    if not _LEI.fullmatch(value):
        raise violation(Rule.MALFORMED, "not a LEI: 20 characters, capitals and digits, without spaces")
    return _checked(stdnum_lei, "LEI", value)


@lru_cache(CHECKED_MAX)
def _bic(value: str) -> str:
    """ISO 9362: 8 or 11 characters."""
    return _checked(stdnum_bic, "BIC", value)


@lru_cache(CHECKED_MAX)
def _isin(value: str) -> str:
    """ISO 6166: country, nine characters, check digit."""
    return value if is_isin(value) else _checked(stdnum_isin, "ISIN", value)


_ISIN = re.compile(r"[A-Z]{2}[A-Z0-9]{9}[0-9]")
_SPELLED = {ord(one): str(int(one, 36)) for one in "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"}
_DOUBLED = bytes.maketrans(b"0123456789", b"0246813579")


def is_isin(value: str) -> bool:
    """Return whether a text is a valid ISIN. For long lists: python-stdnum takes ten times as long."""
    if not _ISIN.fullmatch(value) or not _is_isin_prefix(value[:2]):
        return False
    digits = value.translate(_SPELLED).encode()
    return (sum(digits[::-2]) + sum(digits[-2::-2].translate(_DOUBLED)) - ord("0") * len(digits)) % 10 == 0


@lru_cache(CHECKED_MAX)
def _is_isin_prefix(prefix: str) -> bool:
    return bool(stdnum_isin.is_valid(stdnum_isin.from_natid(prefix, "0")))


# Japan's four characters: letters stand only second and fourth, without B E I O Q V Z (Securities
# Identification Code Committee, codes from 2024: 130A). A fifth character marks other classes of shares.
_JAPAN = re.compile(r"[1-9][0-9ACDFGHJKLMNPRSTUWXY][0-9][0-9ACDFGHJKLMNPRSTUWXY][0-9]?")


def is_japan_code(value: str) -> bool:
    """Return whether a text is a Japanese security code."""
    return _JAPAN.fullmatch(value) is not None


def _japan(value: str) -> str:
    if not is_japan_code(value):
        raise violation(Rule.MALFORMED, "not a Japanese security code such as 7203 or 130A")
    return value


# Controls, line and paragraph separators, invisible and direction-changing characters. Written out, for the
# answer of str.isprintable() changes with Python's version of Unicode: all nodes must judge alike.
INVISIBLE = re.compile("[\x00-\x1f\x7f-\x9f\xad\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]")


def _visible(value: str) -> str:
    if INVISIBLE.search(value):
        raise violation(Rule.MALFORMED, "contains control characters: leave them out")
    return value


def _remark(value: str) -> str:
    _visible(value.replace("\n", ""))
    return value


VISIBLE = AfterValidator(_visible)
"""The validator of displayed text: one line, without control or invisible characters."""

Lei = Annotated[str, AfterValidator(_lei)]
Bic = Annotated[str, AfterValidator(_bic)]
Isin = Annotated[str, AfterValidator(_isin)]
Mic = Annotated[str, Field(pattern=r"^[A-Z0-9]{4}$")]  # ISO 10383
Reference = Annotated[str, Field(min_length=1, max_length=64), VISIBLE]
Code = Annotated[str, Field(min_length=1, max_length=34), VISIBLE]
Remarks = Annotated[str, Field(min_length=1, max_length=REMARK_CHARACTERS_MAX), AfterValidator(_remark)]


def short_form(identifier: str) -> str:
    """Hash an identifier to 32 hexadecimal digits of its SHA-256, for formats with short fields."""
    return hashlib.sha256(identifier.encode()).hexdigest()[:SHORT_CHARACTERS]


class LocalCode(Canonical):
    """A firm's code in the numbering of an institution or system."""

    code: Code
    issuer: Code
    """Who defines the code, such as TSE."""


class Party(Canonical):
    """A firm by one or more of its identifiers."""

    lei: Lei | None = None
    """The legal entity identifier (ISO 17442)."""
    bic: Bic | None = None
    """A BIC of 8 or 11 characters."""
    local: LocalCode | None = None

    @model_validator(mode="after")
    def _identified(self) -> "Party":
        if self.lei is None and self.bic is None and self.local is None:
            raise violation(Rule.REQUIRED, "name the party by LEI, BIC or a local code")
        return self


class SecurityScheme(Term):
    """The numbering system of a security's code."""

    CUSIP = "cusip"
    SEDOL = "sedol"
    LOCAL = "local"  # the number that an exchange or a national agency gives
    TICKER = "ticker"


class SecurityCode(Canonical):
    """A code other than the ISIN."""

    scheme: SecurityScheme
    code: Code
    market: Annotated[str, Field(pattern=r"^([A-Z]{2}|[A-Z0-9]{4})$")] | None = None
    """The MIC or country in which a local code or ticker is valid. The default is the trade's market."""


class Instrument(Canonical):
    """A security by ISIN or, where the client has no ISIN, by its Japanese local code or other codes.

    At least one of the fields is required.
    """

    isin: Isin | None = None
    japan_code: Annotated[str, AfterValidator(_japan)] | None = None
    """The Japanese securities code, such as 7203 or 130A."""
    codes: Annotated[tuple[SecurityCode, ...], Field(min_length=1, max_length=SECURITY_CODES_MAX)] | None = (
        None
    )
    """The sender's node resolves them to the ISIN. They never go on the ledger."""

    @model_validator(mode="after")
    def _identified(self) -> "Instrument":
        if self.isin is None and self.japan_code is None and self.codes is None:
            raise violation(Rule.REQUIRED, "name the security by ISIN or by its Japanese code")
        return self


class AccountScheme(Term):
    """The issuer of a fund account's code. FIX 661 and ISO 20022 proprietary issuers."""

    BIC = "bic"
    JASDEC = "jasdec"  # common fund code
    OMGEO = "omgeo"
    DTCC = "dtcc"
    PROPRIETARY = "proprietary"  # agreed between the two sides


class FundAccount(Canonical):
    """The account of a fund that takes part of a block."""

    code: Code
    scheme: AccountScheme = AccountScheme.PROPRIETARY
    """Who has issued the code. A `proprietary` code is agreed between the two sides."""


class LinkKind(Term):
    """The type of a linking reference: only references of the same type pair messages."""

    CLIENT_ORDER = "client_order"  # the investor's order: FIX 11, ISO ClntOrdrLkId
    BROKER_ORDER = "broker_order"  # the broker's order: FIX 37
    EXECUTION = "execution"  # FIX 17, ISO ExctgPtyTxId
    INVESTOR_BLOCK = "investor_block"  # FIX 70, ISO BlckId or InstgPtyTxId
    BROKER_BLOCK = "broker_block"  # FIX 755
    COMMON = "common"  # a number that both sides know: FIX 793, ISO CmonId
    # Beside a client order with the same value: that party has stated it without saying whose number it is.
    UNOWNED_FROM_BROKER = "unowned_from_broker"
    UNOWNED_FROM_INVESTOR = "unowned_from_investor"


UNOWNED_ORDERS = (LinkKind.UNOWNED_FROM_BROKER, LinkKind.UNOWNED_FROM_INVESTOR)


class Link(Canonical):
    """A typed reference, such as an order id, by which a message is paired with the counterparty's."""

    kind: LinkKind
    """`common` is a number that both sides know. From matching/8 on, `unowned_from_broker` or
    `unowned_from_investor` can accompany an equal `client_order`. It says which side has stated that order
    number, and that the number may be either firm's."""
    value: Reference


Links = Annotated[tuple[Link, ...], Field(max_length=LINKS_MAX)]
