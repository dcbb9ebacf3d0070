"""Validation problems in external input, worded so that the sender can fix them.

A `Problem` is a value, never an exception: all problems of a message are collected and reported to the client
at once, in its own format. Conditions that only a bug can cause are assertions instead.
"""

from enum import StrEnum
from typing import Any, LiteralString

from pydantic import Field
from pydantic_core import PydanticCustomError

from canonical.base import Canonical

VALUE_CHARACTERS_MAX = 64
PROBLEMS_PER_MESSAGE_MAX = 100


class Rule(StrEnum):
    """The rule that was broken. A closed list: every format maps it to its own reason codes."""

    UNDECODABLE = "undecodable"
    """The bytes are not of the format or character set."""
    TOO_LARGE = "too_large"
    """There are more bytes, rows, fields, levels or funds than allowed."""
    EMPTY = "empty"
    """The file or message is empty."""
    STRUCTURE = "structure"
    """Framing, order or counts are wrong."""
    REQUIRED = "required"
    """A value is missing."""
    UNKNOWN_FIELD = "unknown_field"
    """The layout does not define this field."""
    UNKNOWN_CODE = "unknown_code"
    """The code is not in the mapping's table, or is not an ISO 4217 currency."""
    MALFORMED = "malformed"
    """The text is not a valid number, date or identifier, or has control characters."""
    CHECK_DIGIT = "check_digit"
    """An LEI or ISIN has wrong check digits."""
    OUT_OF_RANGE = "out_of_range"
    """The number is zero or negative, or has too many digits."""
    DECIMALS = "decimals"
    """The number has more decimals than allowed. Yen have none."""
    DATE_ORDER = "date_order"
    """The settlement date is before the trade date."""
    SUM = "sum"
    """Parts do not add up."""
    UNKNOWN_SENDER = "unknown_sender"
    """The network does not know the sender."""
    UNKNOWN_PARTY = "unknown_party"
    """The network does not know the firm."""
    UNKNOWN_INSTRUMENT = "unknown_instrument"
    """The network does not know the security."""
    UNKNOWN_ACCOUNT = "unknown_account"
    """The network does not know the fund."""
    UNKNOWN_REFERENCE = "unknown_reference"
    """No earlier message has the cited reference."""
    DUPLICATE = "duplicate"
    """The same message was received before, or an account is given twice."""
    REUSED_REFERENCE = "reused_reference"
    """The reference was used with other content."""
    NOT_ALLOWED = "not_allowed"
    """The sender's role, its relationships or the trade's state do not allow the message."""
    UNSUPPORTED = "unsupported"
    """The node does not handle this message, version or feature."""
    UNAVAILABLE = "unavailable"
    """Nothing is wrong with the message, but the service provider cannot accept it now. Send it again later,
    or through another provider."""


class Problem(Canonical):
    """One thing wrong with one field."""

    field: str = Field(max_length=256)
    """The field as the sender knows it, such as `78[2]/80`, `数量` or `TradDtls/DealPric/Val/Amt`."""
    value: str = Field(default="", max_length=VALUE_CHARACTERS_MAX)
    """The field's content, shortened. Empty if it had none."""
    rule: Rule
    """The rule that the field breaks."""
    text: str = Field(max_length=512)
    """What is wrong and what to do."""
    path: str = Field(default="", max_length=256)
    """The field in the canonical layout, such as `funds.1.net`. Empty if there is none."""
    line: int | None = Field(default=None, ge=1)
    """The line of the file, counted from 1."""


def shortened(value: str) -> str:
    r"""Shorten a value for a `Problem` to at most 64 characters, with an ellipsis if it was cut.

    Undecodable bytes, which formats keep as lone surrogates, are escaped: "\udc81".
    """
    value = value.encode("utf-8", "backslashreplace").decode("utf-8")
    return value if len(value) <= VALUE_CHARACTERS_MAX else value[: VALUE_CHARACTERS_MAX - 1] + "…"


def violation(rule: Rule, text: LiteralString, **values: str | int) -> PydanticCustomError:
    """Build the validation error for a broken `rule`. text: what to do; {name} stands for a value."""
    code: Any = rule.value  # one of a closed list, which is what pydantic wants a literal for
    return PydanticCustomError(code, text, values or None)
