"""Fingerprint a client's message as it was sent, so that its resend is recognised without reference data."""

import hashlib
import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from adapters.format import Fields, FormatSettings, NativeMessage
from canonical.derived_references import CONTENT_CHARACTERS

CONTENT: Final = "@content"
"""The echo key of a message's fingerprints: one for each of its parts, separated by spaces."""
STAMP: Final = "@stamp"
"""The echo key of the `ResponseStamp` of a message that has no reference."""
_LINE: Final = re.compile(r'"@line": "[0-9]+"')  # a trade may be resent in another file


@dataclass(frozen=True, slots=True)
class RenamedMessage(NativeMessage):
    """A native message whose references have been replaced by their names on the ledger."""

    as_sent: NativeMessage | None = None


def fingerprint(settings: FormatSettings, parts: Iterable[NativeMessage]) -> str:
    """Return the fingerprints of a message's parts. Only those under one reference are ever compared."""
    texts = (
        json.dumps(
            [_without(one.fields, settings.get_transport_fields(one)), len(one.problems), len(one.doubts)]
        )
        for one in map(_get_as_sent, parts)
    )
    return " ".join(hashlib.sha256(_LINE.sub("", text).encode()).hexdigest()[:16] for text in texts)


CHANGED_AT: Final = "@changed_at"
"""The echo key of the sender's time in a message that cites one of its own."""


class ResponseStamp(NamedTuple):
    """Identifies a response without a reference. content: a digest. The rest: see `SendingDetails`."""

    content: str
    time: str
    is_marked: bool

    @classmethod
    def read(cls, settings: FormatSettings, message: NativeMessage) -> "ResponseStamp":
        """Take the stamp of a message. Its content is the same in each of the firm's sessions."""
        sending = settings.read_sending(message := _get_as_sent(message))
        text = _LINE.sub("", json.dumps(_without(message.fields, sending.fields), sort_keys=True))
        content = hashlib.sha256(text.encode()).hexdigest()[:CONTENT_CHARACTERS]
        return cls(content, sending.time, sending.is_marked)

    @classmethod
    def parse(cls, text: str) -> "ResponseStamp":
        """Read what `format` has written."""
        content, time, flags = text.split(" ")
        return cls(content, time, "M" in flags)

    def format(self) -> str:
        """Write the stamp for the echo."""
        return f"{self.content} {self.time} {'M' * self.is_marked}"


def digest_item(file: str, number: int) -> str:
    """Return the source digest of one of several messages in a file. file: its digest."""
    return hashlib.sha256(f"{file}/{number}".encode()).hexdigest()


def _get_as_sent(message: NativeMessage) -> NativeMessage:
    return (message.as_sent if isinstance(message, RenamedMessage) else None) or message


def _without(fields: Fields, names: Mapping[str, Any]) -> Fields:
    kept = dict(fields)
    for name, inner in names.items():
        if inner is None:
            kept.pop(name, None)
        elif isinstance(value := kept.get(name), dict):
            kept[name] = _without(value, inner)
    return kept
