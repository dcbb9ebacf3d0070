"""The interface of a converter between a client's field text and a canonical value."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Literal

from canonical.problems import Rule


class ConversionError(Exception):
    """A converter cannot parse a field. rule: the rule violated; text: the remedy."""

    def __init__(self, rule: Rule, text: str) -> None:
        super().__init__(text)
        self.rule = rule
        self.text = text


@dataclass(frozen=True, slots=True)
class RuleOptions:
    """Settings passed to a converter: default currency, issuer of local codes, longest output.

    minor_unit: the code, such as GBX, if prices are in hundredths of the currency. is_own: the field itself
    names the currency, not the message.
    """

    currency: str = ""
    issuer: str = ""
    characters_max: int = 0
    minor_unit: str = ""
    is_own: bool = False


@dataclass(frozen=True, slots=True)
class Converter:
    """A pair of functions that convert between a native field and a canonical value.

    decode: raises ConversionError. encode: returns a text, a part, or None to omit the field. gathers: encode
    takes all values at the canonical path, not the first. takes: decode's input is a text, also a subtree
    ("part"), or a list of all values for each native path that has any ("all").
    """

    decode: Callable[[Any, RuleOptions], Any]
    encode: Callable[[Any, RuleOptions], Any]
    gathers: bool = False
    takes: Literal["text", "part", "all"] = "text"
