"""A client's own JSON format, with names defined by its mapping.

    {"trades": [{"ref": "A1", "funds": [{"code": "F1", "net": 56972601}], "tags": ["x"], "final": true}]}
    {"ref": "A1", "funds": [{"code": "F1", "net": "56972601"}], "tags": [{"#": "x"}], "final": "true"}

A file holds one document, or one per line. An invalid line affects only its own messages.
"""

import json
from collections.abc import Iterator, Sequence
from itertools import islice

from adapters.charsets import UndecodableError, decode_text
from adapters.document_layout import DEPTH_MAX, MESSAGES_MAX, TOO_MANY, DecodedDocument, Envelope
from adapters.format import NativeMessage
from adapters.formats.json.layout import JsonLayout
from adapters.formats.json.read import AmbiguousJsonError, JsonReader
from adapters.formats.json.syntax_errors import explain_syntax_error
from adapters.formats.json.write import write_document
from adapters.json_depth import exceeds_depth
from canonical.problems import Rule

BYTES_MAX = 20_000_000
VALUES_MAX = 2_000_000  # a file of nothing but commas would fill the memory

_NAMES_MIN = 3  # keys in a standalone message; an object with fewer is a wrapper


class JsonFormat:
    """The codec of client-defined JSON documents of one layout. charset: as in DelimitedFormat."""

    def __init__(self, layout: JsonLayout, charset: str = "") -> None:
        self._layout, self._charset = layout, charset or layout.encoding
        self.places = layout.places

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode a file's messages in order; an unusable file gives one message without fields."""
        return self.decode_document(raw).messages

    def decode_document(self, raw: bytes) -> DecodedDocument:
        """Decode a file's messages and their envelopes."""
        if len(raw) > BYTES_MAX:
            text = f"The file has {len(raw):,} bytes, and the limit is {BYTES_MAX:,}: split it."
            return DecodedDocument((self._layout.refused(Rule.TOO_LARGE, text),))
        try:
            text = decode_text(raw, self._charset).rstrip("\0\x1a \t\r\n")
        except UndecodableError as error:
            return DecodedDocument((self._layout.refused(Rule.UNDECODABLE, error.text, error.line),))
        if text.count(",") + text.count("[") + text.count("{") > VALUES_MAX:
            reason = f"The file has more than {VALUES_MAX:,} values; split it."
            return DecodedDocument((self._layout.refused(Rule.TOO_LARGE, reason),))
        if exceeds_depth(text, DEPTH_MAX):
            reason = f"Objects and lists are nested deeper than {DEPTH_MAX} levels; reduce the nesting."
            return DecodedDocument((self._layout.refused(Rule.TOO_LARGE, reason),))
        reader, envelopes = JsonReader(self._layout.places), list[Envelope]()
        found = tuple(islice(self._messages(text, reader, envelopes), MESSAGES_MAX + 1))
        if not found and not reader.has_place:
            found, envelopes = self._bare(text), []
        if len(found) > MESSAGES_MAX:
            return DecodedDocument((self._layout.refused(Rule.TOO_LARGE, TOO_MANY),))
        if not found:
            return DecodedDocument((self._layout.reject_empty(),))
        return DecodedDocument(found, tuple(envelopes))

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Encode messages as JSON in the character set of the layout."""
        return write_document(messages, self._layout).encode(self._layout.encoding)

    def _bare(self, text: str) -> tuple[NativeMessage, ...]:
        """Read messages that lack the enclosing structure that the layout expects."""
        if len(self._layout.places) > 1:  # their message type would be ambiguous
            return ()
        [kind] = self._layout.places.values()
        found = tuple(islice(self._messages(text, JsonReader({(): kind}), []), MESSAGES_MAX + 1))
        is_message = len(found) > 1 or any(len(one.fields) >= _NAMES_MIN for one in found)
        return found if is_message or text.lstrip().startswith("[") else ()

    def _messages(self, text: str, reader: JsonReader, envelopes: list[Envelope]) -> Iterator[NativeMessage]:
        """Read a file's messages, line by line if each line is a document, and add to `envelopes`."""
        lines, count = text.split("\n"), 0
        is_lines = len(lines) > 1 and all(map(_is_whole, lines[:-1]))
        for number, document in enumerate(lines if is_lines else [text], start=1):
            found = self._read(reader, document, number)
            if not found or any(one.fields for one in found):  # else it is rejected as a whole
                envelopes += (
                    Envelope(place, fields, range(count + inside.start, count + inside.stop))
                    for place, fields, inside in reader.envelopes
                )
            count += len(found)
            yield from found

    def _read(self, reader: JsonReader, document: str, line: int) -> Sequence[NativeMessage]:
        try:
            return reader.read(document, line)
        except json.JSONDecodeError as error:
            text = f"This is not valid JSON: {explain_syntax_error(error)}."
            return (self._layout.refused(Rule.STRUCTURE, text, line + error.lineno - 1),)
        except AmbiguousJsonError as error:
            return (self._layout.refused(error.problem.rule, error.problem.text, line, error.problem.value),)


def _is_whole(line: str) -> bool:
    """Return whether a line is blank or looks like a complete document."""
    line = line.strip()
    return not line or (line[0] == "{" and line[-1] not in "{[:,")
