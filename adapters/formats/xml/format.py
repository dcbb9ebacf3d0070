"""XML of a client's own: elements and attributes whose names its mapping knows.

<Trades sent="2026-11-20"><Trade id="A1"><Price currency="JPY">2845.5</Price></Trade></Trades>

{".@id": "A1", "Price": "2845.5", "Price@currency": "JPY", "..": {".@sent": "2026-11-20"}}
"""

from collections.abc import Sequence
from itertools import islice

from lxml import etree

from adapters.document_layout import DEPTH_MAX, MESSAGES_MAX, TOO_MANY, WHOLE_FILE, DecodedDocument
from adapters.format import NativeMessage
from adapters.formats.xml.layout import XmlLayout
from adapters.formats.xml.read import TooDeepError, XmlMessage, XmlReader
from adapters.formats.xml.write import build_document
from adapters.xml_file import parse_xml
from canonical.problems import Problem, Rule

_DECLARED = {"utf-8": "UTF-8", "cp932": "Shift_JIS", "euc_jp": "EUC-JP", "iso2022_jp": "ISO-2022-JP"}


class XmlFormat:
    """The codec of client-defined XML documents of one layout."""

    def __init__(self, layout: XmlLayout, charset: str = "") -> None:
        self._layout, self._charset = layout, charset or layout.encoding
        self.places = layout.places

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode a file's messages in order; an unusable file gives one message without fields."""
        return self.decode_document(raw).messages

    def decode_document(self, raw: bytes) -> DecodedDocument:
        """Decode a file's messages and their envelopes."""
        root = parse_xml(raw, charset=self._charset)
        if isinstance(root, Problem):
            return DecodedDocument((self._layout.refused(root.rule, root.text, root.line),))
        reader = XmlReader(self._layout)
        try:
            found = tuple(map(_decoded, islice(reader.messages(root), MESSAGES_MAX + 1)))
        except TooDeepError:
            text = f"Elements are nested deeper than {DEPTH_MAX} levels; reduce the nesting."
            return DecodedDocument((self._layout.refused(Rule.TOO_LARGE, text),))
        if len(found) > MESSAGES_MAX:
            return DecodedDocument((self._layout.refused(Rule.TOO_LARGE, TOO_MANY),))
        if not found:
            return DecodedDocument((self._layout.reject_empty(),))
        return DecodedDocument(found, tuple(reader.envelopes))

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Encode messages as one XML document in the character set of the layout."""
        root = build_document(messages, self._layout)
        etree.indent(root)
        declared = _DECLARED.get(self._layout.encoding, self._layout.encoding)
        text = f'<?xml version="1.0" encoding="{declared}"?>\n{etree.tostring(root, encoding="unicode")}\n'
        return text.encode(self._layout.encoding, "xmlcharrefreplace")


def _decoded(found: XmlMessage) -> NativeMessage:
    line = found.element.sourceline
    if found.fields:
        return NativeMessage(found.name, found.fields, (), line, found.doubts)
    text = "The message is empty; give its elements."
    return NativeMessage(
        found.name, {}, (Problem(field=WHOLE_FILE, rule=Rule.EMPTY, text=text, line=line),), line
    )
