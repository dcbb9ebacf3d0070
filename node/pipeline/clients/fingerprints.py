"""Fingerprint a client's message as it was sent, so that its resend is recognised without reference data."""

import hashlib
import json
import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

from adapters.format import Fields, FormatSettings, NativeMessage

CONTENT: Final = "@content"
"""The echo key of a message's fingerprints: one for each of its parts, separated by spaces."""
_LINE: Final = re.compile(r'"@line": "[0-9]+"')  # a trade may be resent in another file


def fingerprint(settings: FormatSettings, parts: Iterable[NativeMessage]) -> str:
    """Return the fingerprints of a message's parts. Only those under one reference are ever compared."""
    texts = (
        json.dumps(
            [_without(one.fields, settings.get_transport_fields(one)), len(one.problems), len(one.doubts)]
        )
        for one in parts
    )
    return " ".join(hashlib.sha256(_LINE.sub("", text).encode()).hexdigest()[:16] for text in texts)


def digest_item(file: str, number: int) -> str:
    """Return the source digest of one of several messages in a file. file: its digest."""
    return hashlib.sha256(f"{file}/{number}".encode()).hexdigest()


def _without(fields: Fields, names: Mapping[str, Any]) -> Fields:
    kept = dict(fields)
    for name, inner in names.items():
        if inner is None:
            kept.pop(name, None)
        elif isinstance(value := kept.get(name), dict):
            kept[name] = _without(value, inner)
    return kept
