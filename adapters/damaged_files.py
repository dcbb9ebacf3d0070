"""Mend the syntax of a file that has been rejected for it, to learn which trades it may change.

The result is never booked. For example, a file is cut off in its third record. Its first one cancels a trade,
which must not be instructed meanwhile.
"""

from contextlib import suppress
from typing import Final

from lxml import etree
from pydantic_core import from_json, to_json

BYTES_MAX: Final = 1_000_000


def mend_syntax(format_kind: str, raw: bytes) -> bytes | None:
    """Return what can be parsed of a file that has a syntax error; None if there is no such part."""
    with suppress(ValueError, etree.XMLSyntaxError):
        match format_kind if len(raw) <= BYTES_MAX else "":
            case "json" | "canonical":
                return to_json(from_json(raw.decode("utf-8-sig"), allow_partial=True))
            case "xml" | "iso20022" if b"<!DOCTYPE" not in raw:
                parser = etree.XMLParser(recover=True, resolve_entities=False, no_network=True)
                root: etree._Element | None = etree.fromstring(raw, parser)
                return etree.tostring(root, encoding="utf-8") if root is not None else None
            case "delimited":
                lines = raw.splitlines(keepends=True)
                return b"".join(one.replace(b'"', b"") if one.count(b'"') % 2 else one for one in lines)
            case _:
                pass
    return None
