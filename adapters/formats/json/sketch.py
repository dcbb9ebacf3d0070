"""Infer a draft layout from a sample of a client's own JSON."""

from adapters.document_sketch import sketch_document
from adapters.formats.json.format import JsonFormat
from adapters.formats.json.layout import JsonLayout
from adapters.layout import FieldSpecification, LayoutSketch


def sketch(raw: bytes, _: FieldSpecification) -> LayoutSketch | None:
    """Infer a draft layout and its fields from a sample file; None if it is not JSON."""
    if raw.lstrip(b"\xef\xbb\xbf \t\r\n")[:1] not in (b"{", b"["):
        return None
    return sketch_document(lambda place: JsonFormat(JsonLayout(name="sample", messages=place)).decode(raw))
