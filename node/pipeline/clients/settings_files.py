"""Track the configuration files of clients, and whether a running node has loaded their current contents."""

import hashlib
import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from adapters.charsets import UTF_8, find_codec
from adapters.mapping.rules.rules import MappingFile
from adapters.secret_files import is_credential
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.consortium.setup.toml_folder import toml_files
from node.core.base.private_file import write_private

KNOWN_FILE = "settings.json"

_SHIPPED = {
    "swift_mt": "mt",
    "iso20022": "iso20022",
    "FIX.4.2": "fix42",
    "FIX.4.4": "fix44",
    "FIXT.1.1": "fix50sp2",
}


class LoadedSettings(BaseModel):
    """Record of the configuration files that a running node has loaded.

    pid: the process that loaded them. files: the digest of each, by path. needs_restart: sentences about
    changes that take effect only after a restart.
    """

    model_config = ConfigDict(frozen=True, extra="ignore")

    pid: int = Field(default_factory=os.getpid)
    files: dict[str, str] = {}
    needs_restart: tuple[str, ...] = ()

    def write(self, folder: Path) -> None:
        """Write this record to the node's data folder."""
        write_private(folder / KNOWN_FILE, self.model_dump_json().encode())


def read_loaded_settings(folder: Path) -> LoadedSettings | None:
    """Read a data folder's record of loaded configuration files; None if missing or invalid."""
    try:
        return LoadedSettings.model_validate_json((folder / KNOWN_FILE).read_bytes())
    except (OSError, ValidationError):
        return None


def digest_settings_files(settings: NodeSettings) -> dict[str, str]:
    """Return by path the digest of each client and user configuration file; empty without files."""
    if settings.file is None:
        return {}
    folders = {mappings_folder(client) for client in settings.clients}
    mappings = (path for folder in sorted(folders) for path in toml_files(folder, "**/*.toml"))
    people = settings.user_files if settings.page is not None else ()
    return digest_files((settings.file, *settings.client_files, *people, *mappings, *named_files(settings)))


def digest_files(files: Iterable[Path]) -> dict[str, str]:
    """Return each file's digest by path, with folder symlinks resolved; empty for an unreadable file."""
    return {str(file.parent.resolve() / file.name): _digest(file) for file in files}


def _digest(file: Path) -> str:
    try:
        return hashlib.sha256(file.read_bytes()).hexdigest()
    except OSError:
        return ""


def named_files(settings: NodeSettings) -> Iterator[Path]:
    """Yield the certificates, password files and dictionaries that client and server settings name."""
    for part in (*settings.clients, settings.api, settings.page, settings.metrics):
        yield from files_named_in(part)


def files_named_in(part: object) -> Iterator[Path]:
    """Yield the existing files that a settings model names at any depth, except credentials."""
    paths = (path for name, path in list_path_settings(part) if not is_folder_setting(name))
    return (path for path in paths if not is_credential(path) and path.is_file())


def is_folder_setting(name: str) -> bool:
    """Return whether a setting names a folder. The file system is not asked, because a share may hang."""
    return name.endswith("folder")


def paths_named_in(part: object) -> Iterator[Path]:
    """Yield every path that a settings model names at any depth, whether or not it exists."""
    return (path for _, path in list_path_settings(part))


def list_path_settings(part: object, name: str = "") -> Iterator[tuple[str, Path]]:
    """Yield every path that a settings model names at any depth, with the name of its setting."""
    if isinstance(part, BaseModel):
        for field in type(part).model_fields:
            yield from list_path_settings(getattr(part, field), field)
    elif isinstance(part, Path):
        yield name, part


def mappings_folder(settings: ClientSettings) -> Path:
    """Return the folder of a client's mappings: the operator's own, or a shipped one."""
    own = Path(settings.mappings)
    return own if own.is_absolute() else shared_folder("mappings") / settings.mappings


def find_fallback_folder(settings: ClientSettings) -> Path | None:
    """Return the shipped mappings that complete a client's own folder. Only a standard has such."""
    form = settings.whole_format
    name = _SHIPPED.get(getattr(form, "begin_string", form.kind))
    return shared_folder("mappings") / name if name and Path(settings.mappings).is_absolute() else None


def find_declared_charset(settings: ClientSettings, mappings: Iterable[MappingFile]) -> str:
    """Return the set of a client's files that are not Unicode; empty if nothing states one.

    Without `charset`, that is the first such set among its mappings.
    """
    written = (find_codec(settings.whole_format.written_charset(one.layout)) for one in mappings)
    return settings.charset or next((one for one in written if one and not one.startswith(UTF_8)), "")
