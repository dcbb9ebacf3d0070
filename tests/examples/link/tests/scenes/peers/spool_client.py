"""A test client for the spool link. tests/adapters/links/test_promises.py finds it by this file's name."""

from pathlib import Path
from typing import Any


class Client:
    """The other end of the link. A client whose peer is not installed calls `pytest.skip` here."""

    def __init__(self, folder: Path) -> None:
        self._incoming, self._outgoing = folder / "incoming", folder / "outgoing"
        self.settings: dict[str, Any] = {
            "kind": "spool",
            "incoming": self._incoming,
            "outgoing": self._outgoing,
        }

    async def __aenter__(self) -> "Client":
        """Become reachable."""
        self._incoming.mkdir(parents=True)
        self._outgoing.mkdir()
        return self

    async def __aexit__(self, *_: object) -> None:
        """Do nothing: a folder has no connection to close."""

    def message(self, reference: str) -> bytes:
        """Build a message that the link can carry."""
        return reference.encode()

    def reference(self, raw: bytes) -> str:
        """Return the reference from which `message` built these bytes."""
        return raw.decode()

    async def send_message(self, reference: str) -> None:
        """Send one message to the link."""
        unfinished = self._incoming / f"{reference}.tmp"
        unfinished.write_bytes(self.message(reference))
        unfinished.rename(unfinished.with_suffix(".msg"))

    def list_answers(self) -> list[str]:
        """List the references of the answers that have arrived, in order."""
        return [self.reference(file.read_bytes()) for file in sorted(self._outgoing.glob("*.msg"))]
