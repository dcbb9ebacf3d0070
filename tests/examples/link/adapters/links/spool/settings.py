"""The settings of the link `spool` in a client's file."""

from pathlib import Path
from typing import Literal

from typing_extensions import override

from adapters.link import LinkSettings


class SpoolLinkSettings(LinkSettings):
    """Two folders, which the client creates. Each field is a setting under [link].

    incoming: the client renames each finished message to NAME.msg there, and never uses a name twice.
    outgoing: the client collects its answers there.
    """

    kind: Literal["spool"] = "spool"
    incoming: Path
    outgoing: Path

    @property
    @override
    def folders(self) -> tuple[Path, ...]:
        """The folders that `yakujo check` examines. `LinkSettings` lists what else a link can declare."""
        return (self.incoming, self.outgoing)
