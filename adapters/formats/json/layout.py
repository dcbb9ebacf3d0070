"""The layout of a client's own JSON documents, as its mapping states it under [layout]."""

import re

from adapters.document_layout import DocumentLayout

_WRITTEN = re.compile(r"%(2F|5B|5D|40|2E|23)")
_SPECIAL = re.compile(r"%(?=2F|5B|5D|40|2E|23)|[/\[\]]|^@|^\.\.?$|^#$")


class JsonLayout(DocumentLayout):
    """The layout of one kind of client-defined JSON document."""

    numbers: frozenset[str] = frozenset()
    """The places that are written as JSON numbers, such as `["split/net"]`. An empty text becomes `null`."""
    booleans: frozenset[str] = frozenset()
    """The places that are written as JSON booleans. An empty text becomes `null`."""
    lines: bool = False
    """Each message is written on a line of its own. The node always reads JSON Lines."""


def escape_name(name: str) -> str:
    """Escape a JSON key for use in a mapping's field paths: "/" becomes %2F, and so on."""
    name = drop_surrogates(name)
    return _SPECIAL.sub(lambda found: f"%{ord(found[0][0]):02X}", name) if name else "%"


def drop_surrogates(text: str) -> str:
    """Remove lone surrogates from a text. JSON can express them, but no other format can."""
    return text if text.isascii() or text.isprintable() else text.encode("utf-8", "ignore").decode()


def unescape_name(name: str) -> str:
    """Convert an escaped name in a mapping's field path back to its JSON key."""
    return _WRITTEN.sub(lambda found: chr(int(found[1], 16)), name) if name != "%" else ""
