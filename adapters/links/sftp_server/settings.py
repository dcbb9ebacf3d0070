"""The settings of the SFTP server link in a client's file."""

from os.path import normpath
from pathlib import Path
from typing import Annotated, Final, Literal, Self

from pydantic import Field, model_validator
from typing_extensions import override

from adapters.address_rules import Network
from adapters.file_links.settings import FileTransferSettings
from adapters.file_links.triggers import TriggerTemplate
from adapters.link import ReplicatedFiles
from adapters.settings_text import HOST, pattern_validator
from adapters.ssh_keys import PinnedKey

IN: Final = "in"
OUT: Final = "out"
ERROR: Final = "error"
VISIBLE_FOLDERS: Final = (ERROR, IN, OUT)
UPLOADING: Final = "uploading"
RECEIVED: Final = "received"
ARCHIVE: Final = "archive"


class SftpServerSettings(FileTransferSettings):
    """The [link] settings of a client that logs in to the node's SFTP server.

    host, port: where the node listens. Clients may share a port; they then share host_key_file and
        legacy_algorithms.
    host_key_file: the node's private key; or several of different types, one after the other.
    client_keys, password_file: how the client logs in. Either is enough if both are given.
    allowed_addresses: the networks that the client connects from, such as "192.0.2.0/28"; empty for any.
    folder: holds the client's folders on this machine.
    trigger, out_trigger: the template of the trigger files that the client, and the node, write.
    """

    has_stable_origins = False  # a repeated upload is a new file
    waits_for_port = True

    kind: Literal["sftp_server"] = "sftp_server"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    host: Annotated[str, Field(min_length=1), HOST] = "127.0.0.1"
    port: Annotated[int, Field(ge=1, le=65535)]
    host_key_file: Path
    user: Annotated[str, pattern_validator(r"[!-~]{1,64}", "write the login name, in ASCII without spaces")]
    client_keys: Annotated[tuple[PinnedKey, ...], Field(max_length=16)] = ()
    password_file: Path | None = None
    allowed_addresses: tuple[Network, ...] = ()
    folder: Path
    trigger: TriggerTemplate | None = None
    out_trigger: TriggerTemplate | None = None
    legacy_algorithms: bool = False

    @model_validator(mode="after")
    def _has_a_login(self) -> Self:
        if not self.client_keys and self.password_file is None:
            raise ValueError("give client_keys or password_file, with which the client logs in")
        return self

    @property
    def address(self) -> str:
        """The host and port on which the node listens, for display."""
        return f"{self.host}:{self.port}"

    @property
    @override
    def listen_address(self) -> tuple[str, int]:
        """The host and port on which the node listens."""
        return self.host, self.port

    @override
    def replicated_files(self, client: str, state: Path) -> ReplicatedFiles:
        """Return the closed uploads that are not stored yet, and the answers that are not fetched yet."""
        return ReplicatedFiles(self.folder, tuple(f"{name}/*" for name in (IN, RECEIVED, OUT, ERROR)))

    @property
    @override
    def description(self) -> str:
        """A short description of the link: patterns, user, port and folder."""
        return (
            f"{self.files_description} by SFTP as {self.user} at {self.address}, in {normpath(self.folder)}"
        )

    @property
    @override
    def startup_files(self) -> tuple[Path, ...]:
        """The host key and the password: a reload after their change ends the client's sessions."""
        return tuple(file for file in (self.host_key_file, self.password_file) if file is not None)

    @property
    @override
    def folders(self) -> tuple[Path, ...]:
        """The three folders that the client sees, and three that only the node uses."""
        return tuple(self.folder / name for name in (*VISIBLE_FOLDERS, UPLOADING, RECEIVED, ARCHIVE))

    @property
    @override
    def named_folders(self) -> tuple[Path, ...]:
        """The folder in which the link makes its six."""
        return (self.folder,)

    @property
    @override
    def pickup_folder(self) -> Path:
        """The folder `out`."""
        return self.folder / OUT
