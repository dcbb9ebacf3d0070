"""The settings of the SFTP client link in a client's file."""

import posixpath
from pathlib import Path
from typing import Annotated, Final, Literal, Self
from urllib.parse import quote

from pydantic import Field, model_validator
from typing_extensions import override

from adapters.file_links.settings import FileTransferSettings
from adapters.file_links.triggers import TriggerTemplate, is_trigger
from adapters.link import ReplicatedFiles
from adapters.settings_text import HOST, pattern_validator
from adapters.ssh_keys import PinnedKey

SETTLE_SECONDS: Final = 30.0
TRIGGERED_SETTLE_SECONDS: Final = 2.0
"""Longer than the one second to which SFTP rounds times, so that a file that is replaced has another time."""

RemoteFolder = Annotated[str, pattern_validator(r"[^\x00-\x1f]{1,1024}", 'write a folder, such as "outbox"')]
_Suffix = Annotated[
    str, pattern_validator(r"([._][A-Za-z0-9]{1,15})?", 'write an ending like ".part", or ""')
]


class SftpLinkSettings(FileTransferSettings):
    """The [link] settings of a client whose SFTP server the node polls.

    host_keys: the server's public keys or their fingerprints; several while one replaces another.
    key_file, password_file: how the node logs in; both if the server asks for both.
    in_folder, out_folder, error_folder, archive_folder: on the server. Rejections go to out_folder unless
        error_folder is given.
    ignore: patterns of files in in_folder that are meant for others, and raise no alarm.
    after_receipt: what happens to a file once it is stored. "move" needs archive_folder.
    settle_seconds: how long a file must keep its size and time before it is taken.
    check_size: false for a server that lists another size than it sends.
    trigger, out_trigger: the template of the trigger files that the client, and the node, write.
    temporary_suffix: the ending under which an answer is uploaded; empty to write its final name at once.
    timeout_seconds: for the login and for each request.
    block_bytes, parallel_requests: of reads and writes.
    """

    state_files = ("*.json",)

    kind: Literal["sftp"] = "sftp"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    host: Annotated[str, Field(min_length=1), HOST]
    port: Annotated[int, Field(ge=1, le=65535)] = 22
    host_keys: Annotated[tuple[PinnedKey, ...], Field(min_length=1, max_length=8)]
    user: Annotated[str, pattern_validator(r"[ -~]{1,128}", "write the login name, in ASCII")]
    key_file: Path | None = None
    password_file: Path | None = None
    in_folder: RemoteFolder
    out_folder: RemoteFolder
    error_folder: RemoteFolder | None = None
    archive_folder: RemoteFolder | None = None
    ignore: tuple[str, ...] = ()
    after_receipt: Literal["delete", "move", "leave"]
    poll_seconds: Annotated[float, Field(gt=0, le=3600)] = 10.0
    settle_seconds: Annotated[float, Field(ge=0, le=3600)] | None = None
    check_size: bool = True
    trigger: TriggerTemplate | None = None
    out_trigger: TriggerTemplate | None = None
    temporary_suffix: _Suffix = ".part"
    timeout_seconds: Annotated[float, Field(gt=0, le=600)] = 25.0
    block_bytes: Annotated[int, Field(ge=1024, le=131_072)] = 32_768
    parallel_requests: Annotated[int, Field(ge=1, le=64)] = 16
    legacy_algorithms: bool = False

    @model_validator(mode="after")
    def _is_consistent(self) -> Self:
        if self.key_file is None and self.password_file is None:
            raise ValueError("give key_file or password_file, with which the node logs in")
        if (self.after_receipt == "move") != (self.archive_folder is not None):
            raise ValueError('archive_folder and after_receipt = "move" must be given together or not at all')
        if self._is_in_folder(self.archive_folder):
            raise ValueError("archive_folder must be a folder of its own, or the node would read files again")
        if self._shares_in_folder and not all(map(self._differs_from_answers, self.patterns)):
            raise ValueError(
                "in_folder must be a folder of its own, or the node would read its own files; "
                'or set an answer_prefix, such as "ACK_", with which no file of the client begins'
            )
        return self

    def _is_in_folder(self, folder: str | None) -> bool:
        return folder is not None and posixpath.normpath(folder) == posixpath.normpath(self.in_folder)

    @property
    def _shares_in_folder(self) -> bool:
        return self._is_in_folder(self.out_folder) or self._is_in_folder(self.error_folder)

    def _differs_from_answers(self, pattern: str) -> bool:
        """Return whether the prefix, or else the extension, tells answers from the files of a pattern."""
        ending = self.plain_name(pattern).rpartition(".")[2]
        return not self.is_own_file(pattern) and (bool(self.answer_prefix) or ending.isalnum())

    def is_own_file(self, name: str) -> bool:
        """Return whether a name in in_folder is that of an answer, or of an answer's trigger."""
        if not self._shares_in_folder:
            return False
        if self.answer_prefix:
            return name.lower().startswith(self.answer_prefix.lower())
        plain = self.plain_name(name.removesuffix(self.temporary_suffix))
        return plain.lower().endswith(f".{self.extension.lower()}") or is_trigger(self.out_trigger, name)

    @property
    def remote_folders(self) -> dict[str, str]:
        """The folders on the server, by the name of their setting."""
        names = ("in_folder", "out_folder", "error_folder", "archive_folder")
        return {name: folder for name in names if (folder := getattr(self, name)) is not None}

    @property
    def quiet_seconds(self) -> float:
        """The time for which a file must be unchanged: `settle_seconds`, or its default."""
        if self.settle_seconds is not None:
            return self.settle_seconds
        return SETTLE_SECONDS if self.trigger is None else TRIGGERED_SETTLE_SECONDS

    @property
    def address(self) -> str:
        """The server's host and port, for display."""
        return f"{self.host}:{self.port}"

    @override
    def replicated_files(self, client: str, state: Path) -> ReplicatedFiles:
        """Return the record of the files that the node has taken."""
        return ReplicatedFiles(state, (f"{quote(client, safe='')}.json",))

    @property
    @override
    def description(self) -> str:
        """A short description of the link: patterns, folder and server."""
        return f"{self.files_description} in {self.in_folder} on the SFTP server {self.address}"

    @property
    @override
    def startup_files(self) -> tuple[Path, ...]:
        """The key and password files: a reload after their change logs in again at once."""
        return tuple(file for file in (self.key_file, self.password_file) if file is not None)
