"""Parse multipart/form-data requests (RFC 7578) into form fields and an uploaded file."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

import multipart  # type: ignore[import-untyped]  # one module, which cannot be marked as typed

from adapters.links.http.call import HttpRequest

MULTIPART = "multipart/form-data"
FIELDS_MAX = 20


class MultipartField(NamedTuple):
    """One part of a multipart form. file: the file name; None for a plain field."""

    name: str
    file: str | None
    content: bytes


def parse_text_fields(call: HttpRequest) -> Mapping[str, str]:
    """Return a multipart form's plain fields. Raises ValueError if they or the form are malformed."""
    return {part.name: part.content.decode() for part in _parts(call) if part.file is None}


def find_uploaded_file(call: HttpRequest) -> MultipartField | None:
    """Return the first non-empty file of a multipart form, if any."""
    return next(iter([part for part in _parts(call) if part.file and part.content]), None)


def _parts(call: HttpRequest) -> Iterator[MultipartField]:
    kind, options = multipart.parse_options_header(call.headers.get("Content-Type", ""))
    if kind != MULTIPART:
        return
    name, file, pieces = "", None, list[bytes]()
    with multipart.PushMultipartParser(options.get("boundary", ""), max_segment_count=FIELDS_MAX) as parser:
        for event in parser.parse(call.body):
            if isinstance(event, multipart.MultipartSegment):
                name, file, pieces = event.name or "", event.filename, []
            elif event is None:
                yield MultipartField(name, file, b"".join(pieces))
            else:
                pieces.append(bytes(event))
