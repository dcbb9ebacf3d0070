"""The settings of the folder link in a client's file."""

from os.path import normpath
from pathlib import Path
from typing import Annotated, Literal

from pydantic import Field
from typing_extensions import override

from adapters.file_links.settings import FileTransferSettings
from adapters.folder_record import name_folder
from adapters.link import Sharing


class FolderLinkSettings(FileTransferSettings):
    """The [link] settings of a client that exchanges files through folders.

    in_folder, archive_folder, error_folder: on one file system. Outside the node's own, they must exist.
    poll_seconds: how long to wait after a look that found nothing new.
    """

    kind: Literal["folder"] = "folder"  # pyright: ignore[reportIncompatibleVariableOverride] - frozen
    in_folder: Path
    out_folder: Path
    error_folder: Path
    archive_folder: Path
    poll_seconds: Annotated[float, Field(gt=0, le=3600)] = 1.0

    @property
    @override
    def description(self) -> str:
        """A short description of the link: patterns, inbound folder, and any explicit size limit."""
        return f"{self.files_description} in {normpath(self.in_folder)}"

    @property
    @override
    def folders(self) -> tuple[Path, ...]:
        """The in, out, error and archive folders."""
        return (self.in_folder, self.out_folder, self.error_folder, self.archive_folder)

    @property
    @override
    def shared_folders(self) -> tuple[Path, ...]:
        """All four folders: the node copies none of them to a standby."""
        return self.folders

    @property
    @override
    def pickup_folder(self) -> Path:
        """The out folder."""
        return self.out_folder

    @override
    def list_own_folders(self, home: Path) -> tuple[Path, ...]:
        """List the folders that the node writes, if they are inside its own. Others are the firm's."""
        written, inside = (self.archive_folder, self.error_folder, self.out_folder), name_folder(home)
        return tuple(one for one in written if Path(name_folder(one)).is_relative_to(inside))

    @override
    def share(self, sharing: Sharing) -> "SharedFolderSettings | None":
        """Share the folders, unless files are encrypted: unrouted messages would lie there as plaintext."""
        if self.openpgp is not None:
            return None
        return SharedFolderSettings(**self.model_dump(exclude_unset=True), sharing=sharing)


class SharedFolderSettings(FolderLinkSettings):
    """The settings of folders that several clients may share. No file states `sharing`."""

    sharing: Annotated[Sharing, Field(exclude_if=lambda one: not one)] = ()

    @override
    def list_sharing(self) -> Sharing:
        return self.sharing

    @property
    def unrouted_folder(self) -> Path:
        """The folder for the input that no firm has got."""
        return self.error_folder / "unrouted"


class FolderClient(SharedFolderSettings):
    """The folder link's settings, together with the client's name in the configuration."""

    client: Annotated[str, Field(min_length=1)]
