"""The stored form of an upload: a header with the previewed messages and the user's answers, then the file.

Older releases stored a mapping in place of the messages; such an upload is still read with it. Its
constants are the defaults of rules at "@nowhere", a place that no file has.
"""

import hashlib
from collections.abc import Mapping
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, ValidationError

from adapters.catalog import FORMATS
from adapters.format import Format
from adapters.mapping.rules.rules import MappingFile
from node.pipeline.tables.answered_file import split_answers

_MARK: Final = b"\0yakujo sheet\n"


class StoredUploadTrade(BaseModel):
    """One trade of an upload. messages: canonical JSON. in_percent: its price was in percent of face."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    messages: str
    in_percent: bool = False


class UploadHeader(BaseModel):
    """Header of a stored upload: file name, the user's answers (`told`), trades, or a legacy mapping."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str
    mapping: dict[str, Any] = {}
    told: dict[str, str] = {}
    trades: list[StoredUploadTrade] = []

    @property
    def mapping_name(self) -> str:
        """A name for the upload's mapping, derived from a digest of this header."""
        return f"sheet {hashlib.sha256(self.model_dump_json(exclude={'trades'}).encode()).hexdigest()}"


def pack_upload(head: UploadHeader, file: bytes) -> bytes:
    """Join an upload's header and file into the bytes that are submitted."""
    return _MARK + head.model_dump_json().encode() + b"\n" + file


def unpack_upload(raw: bytes) -> tuple[UploadHeader | None, bytes]:
    """Split a stored upload into header and file; return (None, raw) if `raw` is not an upload."""
    if not raw.startswith(_MARK):
        return None, raw
    head, _, file = raw.removeprefix(_MARK).partition(b"\n")
    try:
        return UploadHeader.model_validate_json(head), file
    except ValidationError:
        return None, raw


def extract_sent_file(raw: bytes) -> bytes:
    """Return an arrival as it was sent, without an upload's header or the answers about a link's file."""
    return split_answers(unpack_upload(raw)[1])[1]


def digest_upload_file(raw: bytes) -> str:
    """Return the SHA-256 of a file that is stored with a header; empty where `raw` is something else."""
    file = extract_sent_file(raw)
    return hashlib.sha256(file).hexdigest() if len(file) < len(raw) else ""


def digest_upload_source(raw: bytes) -> str:
    """Return the digest from which an upload's sources follow; empty where `raw` is something else.

    It covers the messages, because one file can be sent again with other answers.
    """
    head, file = unpack_upload(raw)
    return hashlib.sha256(file if head.mapping else raw).hexdigest() if head is not None else ""


class UploadMapping:
    """A legacy upload's mapping with its codec. Raises ValueError or YakujoError if it is unusable."""

    def __init__(self, mapping: Mapping[str, Any]) -> None:
        self.mapping = MappingFile.model_validate(mapping)
        settings = FORMATS[self.mapping.format].model_validate({"kind": self.mapping.format})
        self.codec: Format = settings.codec(self.mapping.message, self.mapping.layout)
