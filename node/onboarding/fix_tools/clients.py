"""Look up a node's FIX clients, with their sessions and data dictionaries."""

from dataclasses import dataclass
from pathlib import Path

from adapters.errors import YakujoError
from adapters.formats.fix.dictionary import FixDictionary, get_installed_path
from adapters.formats.fix.format import FixFormat
from adapters.formats.fix.settings import FixSettings
from adapters.links.copies.settings import CopiesLinkSettings
from adapters.links.fix.sent_record import read_sent_numbers
from adapters.links.fix.settings import FixLinkSettings
from node.consortium.setup.settings import ClientSettings, NodeSettings


class NoFixClientError(YakujoError):
    """The named client is unknown, does not use FIX, or reads no message of its version."""


@dataclass(frozen=True)
class FixClient:
    """A FIX client's settings together with the codec for its dialect."""

    settings: ClientSettings
    codec: FixFormat

    @property
    def session(self) -> FixLinkSettings | None:
        """The client's FIX session settings; None if it exchanges files."""
        link = self.settings.link
        return link if isinstance(link, FixLinkSettings) else None

    def numbers_sent(self, data_folder: Path) -> dict[str, int]:
        """Return outbound sequence numbers since the last reset, by delivery id."""
        if self.session is None:
            return {}
        notes = read_sent_numbers(data_folder / self.session.kind / f"{self.session.name}.sent")
        return {note.id: note.number for note in notes if note.epoch == notes[-1].epoch}

    @property
    def connects(self) -> bool:
        """Whether the client's engine initiates the connection."""
        return self.session is None or self.session.role == "acceptor"

    @property
    def heartbeat_seconds(self) -> int:
        """The session's heartbeat interval; 30 if there is no session."""
        return self.session.heartbeat_seconds if self.session else 30

    def header(self, number: int, time: str, *, by_client: bool) -> dict[str, str]:
        """Build the session header fields (49, 56, 34, 52) for a message."""
        ours = self.session.sender_comp_id if self.session else "SP"
        theirs = self.session.target_comp_id if self.session else "CLIENT"
        sender, target = (theirs, ours) if by_client else (ours, theirs)
        return {"49": sender, "56": target, "34": str(number), "52": time}

    def shown(self, raw: bytes) -> str:
        """Format a raw message as text, with "|" for the separator."""
        return raw.decode("utf-8", "replace").replace("\x01", "|")

    @property
    def dictionary_files(self) -> tuple[Path, ...]:
        """The paths of the client's data dictionaries; with FIXT.1.1, the transport one is first."""
        if self.session is not None:
            return self.session.dictionaries
        found = self.settings.whole_format
        assert isinstance(found, FixSettings)
        carries = found.begin_string == "FIXT.1.1"
        own = found.data_dictionary or get_installed_path("FIX.5.0SP2" if carries else found.begin_string)
        return (get_installed_path(found.begin_string), own) if carries else (own,)

    @property
    def dictionary(self) -> FixDictionary:
        """The data dictionary of the client's dialect."""
        return self.codec.dictionary


def uses_fix(client: ClientSettings) -> bool:
    """Return whether a client's messages are FIX, over a session or in files."""
    return isinstance(client.format, FixSettings)


def get_comp_id(client: ClientSettings) -> str:
    """Return a client's SenderCompID (49); empty if it has no session here."""
    link = client.link
    if isinstance(link, CopiesLinkSettings):
        return link.comp_id
    return link.target_comp_id if isinstance(link, FixLinkSettings) else ""


def load_fix_client(settings: NodeSettings, name: str) -> FixClient:
    """Load the node's FIX client called `name`.

    Raises NoFixClientError, or DictionaryError if its data dictionary is unusable.
    """
    speaking = {c.name: c for c in settings.clients if isinstance(c.format, FixSettings)}
    if name not in speaking:
        named = next((client for client in settings.clients if client.name == name), None)
        fault = f"uses {named.format.kind}, not FIX" if named else "is not a client of this node"
        others = f"clients with FIX are {', '.join(speaking)}" if speaking else "no client here uses FIX"
        raise NoFixClientError(f"{name} {fault}: {others}")
    found = speaking[name]
    try:
        codec = found.whole_format.codec(next(iter(found.reads)), {})
    except ValueError as error:
        raise NoFixClientError(f"client {name}: {error}") from error
    assert isinstance(codec, FixFormat)
    return FixClient(found, codec)
