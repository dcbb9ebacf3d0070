"""Validators for text settings, whose error messages show a correct example.

Topic = Annotated[str, pattern_validator(r"[^+#]+", "write a topic without + and #, such as yakujo/in")]
"""

import re
from ipaddress import ip_address

from pydantic import AfterValidator


def pattern_validator(pattern: str, remedy: str) -> AfterValidator:
    """Build a pydantic validator that requires a full match of `pattern`, or fails with `remedy`."""

    def checked(text: str) -> str:
        if not re.fullmatch(pattern, text):
            raise ValueError(remedy)
        return text

    return AfterValidator(checked)


HOST = pattern_validator(
    r"[^\s/:@]*|\[?[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*:[^\s/@]*",
    "write only a host name or address, such as broker.example: the port is a separate setting",
)
"""Validator of a host name, or an IPv4 or IPv6 address, without a port."""


def is_loopback(host: str) -> bool:
    """Return whether `host` is localhost or a loopback address."""
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
