"""Cleans up free-text remarks, so that a bad remark never causes a trade to be rejected.

The client's original bytes stay unchanged in the store.
"""

import re

from canonical.identifiers import INVISIBLE, REMARK_CHARACTERS_MAX

_LINE_END = re.compile("\r\n|[\r\x0b\x0c\x85\u2028\u2029]")
_CONTROL = re.compile("[\x00-\x09\x0e-\x1f\x7f-\x9f]")  # treated as word separators
_NO_TEXT = re.compile("[\ud800-\udfff]")  # bytes invalid in the declared character set
_CUT = "..."


def sanitize_remark(remark: str) -> str:
    """Strip control and invisible characters from a remark, and truncate it with "..." if too long."""
    text = _CONTROL.sub(" ", _LINE_END.sub("\n", replace_undecoded(remark)))
    text = "\n".join(INVISIBLE.sub("", line) for line in text.split("\n")).strip()
    if len(text) > REMARK_CHARACTERS_MAX:
        return text[: REMARK_CHARACTERS_MAX - len(_CUT)] + _CUT
    return text


def replace_undecoded(remark: str) -> str:
    """Replace each byte that is not in the message's character set."""
    return _NO_TEXT.sub("\N{REPLACEMENT CHARACTER}", remark)
