"""An upload as the node stores it: the previewed messages and the person's answers, followed by the file.

    raw = packed(SheetHead(name="20 November.xlsx", trades=...), file)
    opened(raw) -> (head, file)      (None, raw) where it is something else

Earlier releases stored a mapping in place of the messages, and such an upload is still read by it. Its
constants are the defaults of rules at "@nowhere", a place that no file has.
"""

import hashlib
from collections.abc import Mapping
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, ValidationError

from adapters.catalog import FORMATS
from adapters.format import Format
from adapters.mapping.rules import MappingFile

_MARK: Final = b"\0yakujo sheet\n"


class SheetTrade(BaseModel):
    """messages: a canonical submission as JSON. in_percent: the file had its price in percent of the face."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    messages: str
    in_percent: bool = False


class SheetHead(BaseModel):
    """name: of the file. told: the answers to its questions. mapping: only from earlier releases."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str
    mapping: dict[str, Any] = {}
    told: dict[str, str] = {}
    trades: list[SheetTrade] = []

    @property
    def reading(self) -> str:
        """What the mapping is called: another one has another name."""
        return f"sheet {hashlib.sha256(self.model_dump_json(exclude={'trades'}).encode()).hexdigest()}"


def packed(head: SheetHead, file: bytes) -> bytes:
    """What is sent."""
    return _MARK + head.model_dump_json().encode() + b"\n" + file


def opened(raw: bytes) -> tuple[SheetHead | None, bytes]:
    """A list and how it is read; None where `raw` is something else."""
    if not raw.startswith(_MARK):
        return None, raw
    head, _, file = raw.removeprefix(_MARK).partition(b"\n")
    try:
        return SheetHead.model_validate_json(head), file
    except ValidationError:
        return None, raw


def digest_of_list(raw: bytes) -> str:
    """Return the SHA-256 of an upload's file; empty where `raw` is something else."""
    head, file = opened(raw)
    return hashlib.sha256(file).hexdigest() if head is not None else ""


def source_of_list(raw: bytes) -> str:
    """Return the digest from which an upload's sources follow; empty where `raw` is something else.

    It covers the messages, because one file can be sent again with other answers.
    """
    head, file = opened(raw)
    return hashlib.sha256(file if head.mapping else raw).hexdigest() if head is not None else ""


class SheetReading:
    """A mapping with the codec for its files. Raises ValueError or YakujoError where it cannot be used."""

    def __init__(self, mapping: Mapping[str, Any]) -> None:
        self.mapping = MappingFile.model_validate(mapping)
        settings = FORMATS[self.mapping.format].model_validate({"kind": self.mapping.format})
        self.codec: Format = settings.codec(self.mapping.message, self.mapping.layout)
