"""Fault texts that the links which carry files have in common."""

from collections.abc import Collection
from os.path import normpath
from typing import Final

from adapters.file_links.names import legible_name
from adapters.file_links.settings import FileTransferSettings
from adapters.folder_threads import FolderThread
from adapters.messages import CodedText

MISSING_FOLDER: Final = "create that folder, or mount its share"
_NAMES_SHOWN: Final = 5


def describe_ignored(names: Collection[str], folder: str, settings: FileTransferSettings) -> str:
    """Describe the files in an inbound folder that match no pattern."""
    patterns = " or ".join(settings.patterns)
    return CodedText(
        "link_files_ignored", count=len(names), folder=folder, files=list_some(names), patterns=patterns
    )


def describe_hanging_client(client: str, *threads: FolderThread) -> str:
    """Name the folder in which one of a client's threads hangs; empty if none does."""
    if (folder := next(filter(None, map(FolderThread.find_hanging, threads)), None)) is None:
        return ""
    reason = CodedText("folder_hangs", folder=normpath(folder))
    return CodedText("link_folder_unusable", client=client, reason=reason)


def list_some(names: Collection[str]) -> str:
    """List the first few file names for display."""
    return ", ".join(legible_name(name) for name in sorted(names)[:_NAMES_SHOWN])


def join_faults(first: str = "", *others: str) -> str:
    """Join the faults of one client. The first keeps its code."""
    return CodedText("link_faults", first=first, others="; ".join(others)) if others else first
