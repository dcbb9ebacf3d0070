"""Infer a draft layout from a sample of a client's own JSON."""

from adapters.document_sketch import sketched
from adapters.formats.json.format import Json
from adapters.formats.json.layout import JsonLayout
from adapters.layout import Described, Sketch


def sketch(raw: bytes, _: Described) -> Sketch | None:
    """Infer a draft layout and its fields from a sample file; None if it is not JSON."""
    if raw.lstrip(b"\xef\xbb\xbf \t\r\n")[:1] not in (b"{", b"["):
        return None
    return sketched(lambda place: Json(JsonLayout(name="sample", messages=place)).decode(raw))
