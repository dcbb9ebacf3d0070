"""Recover what precedes a syntax error in a file that has been rejected, to learn which trades it may change.

The result is never booked. For example, a file is cut off in its third record. Its first one cancels a trade,
which must not be instructed meanwhile. Each format chooses its way in `FormatSettings.mend_syntax`.
"""

from contextlib import suppress

from pydantic_core import from_json, to_json


def recover_json(raw: bytes) -> bytes | None:
    """Return the complete values of a JSON document that is cut off; None if it is no document."""
    with suppress(ValueError):
        return to_json(from_json(raw.decode("utf-8-sig"), allow_partial=True))
    return None


def recover_rows(raw: bytes) -> bytes:
    """Remove the quotes of each line in which one is not closed."""
    lines = raw.splitlines(keepends=True)
    return b"".join(one.replace(b'"', b"") if one.count(b'"') % 2 else one for one in lines)
