"""Read a client's past messages from files as received, or from FIX logs of any form."""

import gzip
import hashlib
import zlib
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from itertools import chain
from pathlib import Path

from adapters.errors import YakujoError
from adapters.file_links.intake import LARGE_BYTES
from adapters.sections import pack_section
from node.consortium.setup.settings import ClientSettings
from node.onboarding.fix_tools.client_draft import ADMINISTRATIVE
from node.onboarding.fix_tools.clients import get_comp_id, uses_fix
from node.onboarding.fix_tools.log_evidence import TYPES, RecordedHeader
from node.onboarding.fix_tools.recorded_log import BYTES_MAX, LogFileError, read_fix_log
from node.pipeline.clients.client import Client

_BEGIN, _PACKED = b"8=FIX", ".gz"


class PastMessagesError(YakujoError):
    """No past messages can be read; the text says what to supply instead."""


@dataclass(frozen=True, slots=True)
class PastMessage:
    """One message as the client sent it. file: its relative name. line: in a log; None for a whole file."""

    file: str
    line: int | None
    raw: bytes

    @property
    def place(self) -> str:
        """The message's location, as "file" or "file:line"."""
        return self.file if self.line is None else f"{self.file}:{self.line}"


def list_message_files(folder: Path, takes: Callable[[str], bool]) -> list[Path]:
    """List the files under a folder whose names `takes` accepts; a path to a file gives that file.

    Names that begin with a dot are skipped as unfinished. Raises PastMessagesError if there are none.
    """
    if folder.is_file():
        return [folder]
    every = [path for path in sorted(folder.rglob("*")) if path.is_file() and not _is_hidden(path, folder)]
    found = [path for path in every if takes(path.name)]
    if not found:
        fault = "has no files" if folder.is_dir() else "does not exist"
        fault = f"has {len(every)} files, but none matches the client's file name pattern" if every else fault
        raise PastMessagesError(f"{folder} {fault}: give the folder with the client's past messages")
    return found


def _is_hidden(path: Path, folder: Path) -> bool:
    return any(part.startswith(".") for part in path.relative_to(folder).parts)


def read_past_messages(folder: Path, speaking: Client, sender: str = "") -> Iterator[PastMessage]:
    """Yield a client's past messages file by file, or section by section for very large files.

    sender: the client's CompID in logs, if its settings lack it. Raises PastMessagesError, OSError.
    """
    client = speaking.settings
    root = folder if folder.is_dir() else folder.parent
    takes = client.link.takes
    for path in list_message_files(folder, (lambda _: True) if uses_fix(client) else _unpacked(takes)):
        name = str(path.relative_to(root))
        size = path.stat().st_size
        if size > BYTES_MAX:
            raise PastMessagesError(f"{path} is larger than 1 GB: cut it into several files")
        sections = _sections(path, speaking) if size > LARGE_BYTES else iter(())
        first = next(sections, None)
        if first is not None:
            yield from (PastMessage(name, None, section) for section in chain((first,), sections))
            continue
        raw = _contents(path)
        if uses_fix(client) and not is_one_message(raw):
            yield from _logged(path, name, raw, client, sender)
        else:
            yield PastMessage(name, None, raw)


def _sections(path: Path, client: Client) -> Iterator[bytes]:
    with path.open("rb") as file:
        survey = client.survey(file)
        if survey.sections:
            file.seek(0)
            digest = hashlib.file_digest(file, "sha256").hexdigest()
            yield from (pack_section(section, file, digest) for section in survey.sections)


def _unpacked(takes: Callable[[str], bool]) -> Callable[[str], bool]:
    """Extend a file name filter to compressed files, judged by their original name."""
    return lambda name: takes(name) or (name.endswith(_PACKED) and takes(name.removesuffix(_PACKED)))


def _contents(path: Path) -> bytes:
    """Read a file, decompressing it if it is gzipped."""
    if path.suffix != _PACKED:
        return path.read_bytes()
    try:
        with gzip.open(path) as packed:
            return packed.read(BYTES_MAX)
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise PastMessagesError(f"{path} cannot be unpacked: {error}") from error


def is_one_message(raw: bytes) -> bool:
    """Return whether the bytes are a single raw FIX message rather than a log."""
    return raw.startswith(_BEGIN) and raw.count(b"\x01" + _BEGIN) + raw.count(b"\n" + _BEGIN) == 0


def _logged(path: Path, name: str, raw: bytes, client: ClientSettings, sender: str) -> Iterator[PastMessage]:
    """Yield the client's business messages in a FIX log; any other file whole, if its name is accepted."""
    try:
        recording = read_fix_log(path)
    except LogFileError:
        if client.link.takes(path.name):
            yield PastMessage(name, None, raw)
        return
    headers = [RecordedHeader.of(message) for message in recording.messages]
    own = sender or get_comp_id(client) or infer_sender(headers, client.reads)
    for one in headers:
        if is_sent_by(one, own) and one.type not in ADMINISTRATIVE:
            yield PastMessage(name, one.recorded.line, one.recorded.raw)


def is_sent_by(one: RecordedHeader, comp_id: str) -> bool:
    """Return whether this CompID sent the message, directly or through a hub (tag 115)."""
    return comp_id != "" and comp_id in (one.sender, one.value("115"))


def infer_sender(headers: Collection[RecordedHeader], reads: Collection[str]) -> str:
    """Return the CompID that sends most of this client's message types; a provider sends other types.

    Raises PastMessagesError if nobody sends them.
    """
    own = {kind for types in TYPES.values() for kind in types if kind in reads}
    if "AK" in own:  # a broker may send an AU, but its provider sends far more
        own.discard("AU")
    counts = Counter(one.sender for one in headers if one.type in (own or reads))
    if not counts:
        senders = ", ".join(sorted({one.sender for one in headers}))
        wanted = ", ".join(own or reads)
        raise PastMessagesError(f"nobody in the log sends {wanted}: give --sender, one of {senders}")
    return counts.most_common(1)[0][0]
