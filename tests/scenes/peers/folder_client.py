"""A test client for the folder link."""

from pathlib import Path
from typing import Any

from adapters.links.folder.settings import FolderClient
from scenes.peers.folder_scene import drop


class Client:
    """A client that drops a file for each message, and polls its folder for answers."""

    def __init__(self, folder: Path) -> None:
        folders = {f"{part}_folder": folder / part for part in ("in", "out", "error", "archive")}
        self.settings: dict[str, Any] = {
            "kind": "folder",
            "pattern": "*.txt",
            "extension": "txt",
            "poll_seconds": 0.01,
            **folders,
        }
        self._files = FolderClient(client="client", **self.settings)

    async def __aenter__(self) -> "Client":
        for one in self._files.folders:
            one.mkdir(mode=0o700, parents=True, exist_ok=True)
        return self

    async def __aexit__(self, *_: object) -> None:
        """Do nothing: a folder has no connection to close."""

    def message(self, reference: str) -> bytes:
        """Any bytes."""
        return reference.encode()

    def reference(self, raw: bytes) -> str:
        """Return the reference from which `message` built these bytes."""
        return raw.decode()

    async def send_message(self, reference: str) -> None:
        """Put one into the folder."""
        drop(self._files, f"{reference}.txt", self.message(reference))

    def list_answers(self) -> list[str]:
        """List the references of the files in the outgoing folder, by file name."""
        return [self.reference(file.read_bytes()) for file in sorted(self._files.out_folder.iterdir())]
