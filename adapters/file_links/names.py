"""The names of incoming and outgoing files."""

import hashlib
import os
import re
from pathlib import Path
from typing import Final

from adapters.file_links.settings import FileTransferSettings
from adapters.link import Delivery

REFUSAL: Final = "refusal"
COPY: Final = "copy"
NAME_BYTES_MAX: Final = 255
ANSWER_MARK_LENGTH: Final = 8
DIGEST_MARK_LENGTH: Final = 16

_ENDINGS_BYTES: Final = 40
"""Room in an answer's name for the endings of encryption, of an unfinished upload and of a trigger file."""
_UNFINISHED: Final = (".tmp", ".part", ".partial", ".filepart", ".writing")
_NAME_IN_ORIGIN: Final = re.compile(r"(?:unread:)?(.+?):[0-9.]+:[0-9a-f]+(?: rows [0-9-]+)?$", re.DOTALL)
_SAFE_ID: Final = re.compile(r"[A-Za-z0-9_-][A-Za-z0-9._~-]{0,199}")


def answer_name(delivery: Delivery, settings: FileTransferSettings) -> str:
    """Name an outgoing file: by delivery id, or after the file that it answers plus a unique tag.

    Raises ValueError if the id is not safe as a file name.
    """
    if not _SAFE_ID.fullmatch(delivery.id):
        raise ValueError(f"the delivery id {delivery.id!r} cannot be a file name")
    own = _NAME_IN_ORIGIN.match(delivery.answers) if settings.answers_together else None
    if own is None or delivery.kind == COPY:
        return settings.outgoing_name(f"{settings.answer_prefix}{delivery.id}.{settings.extension}")
    mark = hashlib.sha256(delivery.id.encode()).hexdigest()[:ANSWER_MARK_LENGTH]
    name = f"{settings.answer_prefix}{Path(settings.plain_name(own[1])).stem}.{settings.extension}"
    return settings.outgoing_name(tag_file_name(name, mark, NAME_BYTES_MAX - _ENDINGS_BYTES))


def tag_file_name(name: str, mark: str, bytes_max: int = NAME_BYTES_MAX) -> str:
    """Insert `mark` before a file name's suffix, shortening the stem to fit `bytes_max`."""
    stem, suffix = Path(name).stem, Path(name).suffix
    end = os.fsencode(f".{mark}{suffix}")
    return os.fsdecode(os.fsencode(stem)[: bytes_max - len(end)] + end)


def is_unfinished(name: str) -> bool:
    """Return whether the name marks a hidden or unfinished file."""
    return name.startswith(".") or name.lower().endswith(_UNFINISHED)


def legible_name(name: str) -> str:
    """Escape the non-UTF-8 bytes of a file name so that it can be stored."""
    return os.fsencode(name).decode("utf-8", "backslashreplace")
