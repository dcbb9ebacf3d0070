"""The [link] settings that all links which carry files have."""

import re
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Annotated, Final

from pydantic import AfterValidator, Field
from typing_extensions import override

from adapters.link import FileLinkSettings, SizeLimits
from adapters.settings_text import pattern_validator

SECTIONED_BYTES_MAX: Final = SizeLimits().in_sections
_ENDING: Final = re.compile(r"[A-Za-z]{2,4}")
_SEVERAL: Final = re.compile(r"\{.*,.*\}|[,;| ]\s*\*\.")
"""Matches other programs' syntax for multiple patterns: "*.{csv,txt}", "*.csv;*.txt"."""
_Prefix = Annotated[
    str,
    pattern_validator(
        r"([A-Za-z0-9][A-Za-z0-9._-]{0,23})?", 'write up to 24 letters, digits, dots, _ and -, such as "ACK_"'
    ),
]


def _extension(text: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9]{1,16}", text):
        raise ValueError("Input should be 1 to 16 letters and digits, without a dot")
    return text


class FileTransferSettings(FileLinkSettings):
    """Base class for the settings of a link that picks up files by name and writes answers as files.

    pattern: which incoming names are taken, as in a shell, "*.csv", in capitals or not; also a list.
    extension: of the files going out, without its dot. answer_prefix: the start of their names.
    answers_together: the answers to a file go out in one file, named after it.
    answers_within_seconds: how long they wait for one another at most.
    bytes_max: a larger file is refused unread. The client's format may read less. Without the setting a file
        may be as large as SECTIONED_BYTES_MAX if its format reads it a section at a time.
    """

    delivers_once = False  # a repeated delivery writes the file again

    pattern: str | Annotated[tuple[str, ...], Field(min_length=1)]
    extension: Annotated[str, AfterValidator(_extension)]
    answer_prefix: _Prefix = ""
    answers_together: bool = False
    answers_within_seconds: Annotated[float, Field(gt=0, le=3600)] = 10.0
    bytes_max: Annotated[int, Field(ge=1, le=100_000_000)] = SizeLimits().whole

    @property
    def patterns(self) -> tuple[str, ...]:
        """The file name patterns to pick up, always as a tuple."""
        return (self.pattern,) if isinstance(self.pattern, str) else self.pattern

    @override
    def takes(self, name: str) -> bool:
        """Return whether a file name matches one of the patterns, ignoring case."""
        names = {name.lower(), self.plain_name(name).lower()}
        return any(fnmatchcase(one, pattern.lower()) for one in names for pattern in self.patterns)

    @property
    @override
    def pattern_warning(self) -> str:
        """A warning if a pattern can match no file, such as one with a folder in it; else empty."""
        for pattern in self.patterns:
            if "/" in pattern or pattern in {"", "."}:
                return f'pattern "{pattern}" matches no file: write the name alone, such as "*.csv"'
            if pattern.startswith(".") or _ENDING.fullmatch(pattern):
                return f'pattern "{pattern}" matches no file with this ending: write it as "*.csv"'
            if _SEVERAL.search(pattern):
                return f'pattern "{pattern}" matches no file: write several as ["*.csv", "*.txt"]'
        return ""

    @property
    @override
    def joins_answers(self) -> bool:
        """Whether the answers to one file are written as one file (`answers_together`)."""
        return self.answers_together

    @property
    def sectioned_bytes_max(self) -> int:
        """The size limit in bytes for a file that is read in sections."""
        return self.bytes_max if "bytes_max" in self.model_fields_set else SECTIONED_BYTES_MAX

    @property
    @override
    def size_limits(self) -> SizeLimits:
        """The limits on a file's size, before and after decryption."""
        return SizeLimits(self.bytes_max, self.sectioned_bytes_max)

    @property
    def files_description(self) -> str:
        """The patterns and any explicit size limit, for the link's description."""
        names = " or ".join(self.patterns)
        size = f" of up to {self.bytes_max:,} bytes" if "bytes_max" in self.model_fields_set else ""
        return f"files {names}{size}"

    @property
    def pickup_folder(self) -> Path | None:
        """The folder on this machine from which the client collects its answers, if any."""
        return None

    def list_own_folders(self, home: Path) -> tuple[Path, ...]:  # noqa: ARG002 - most belong to the node
        """List the folders in which the node, not the firm, keeps the client's files. home: the node's."""
        return self.folders
