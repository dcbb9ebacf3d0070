"""Copy the active host's settings into its standby's folder, keeping the values that are the standby's own.

Addresses and paths may differ between the hosts. Such a value follows the active host's if the two were equal
at the last copy. Otherwise it is kept, and reported.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from copy import deepcopy
from os.path import normpath
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias

import cbor2
import tomli_w
from pydantic import BaseModel

from adapters.secret_files import is_credential
from adapters.toml_text import parse_toml
from node.consortium.setup.settings import NodeSettings, load_client_settings, load_settings
from node.consortium.setup.toml_folder import toml_files
from node.core.base.private_file import make_private_folder, write_private
from node.pipeline.clients.settings_digests import list_host_fields
from node.pipeline.clients.settings_files import is_folder_setting

FETCHED_FILE: Final = "fetched-settings.cbor"
"""In the data folder: the export that the running standby has fetched for a command."""
_BASELINE_FILE: Final = (
    "active-settings.cbor"  # in the data folder: the active host's values at the last copy
)
_NODE: Final = "node.toml"
_SHARED: Final = ("provider_bic", "api", "page", "guests")
_MAPPINGS: Final = "mappings"
OWN_CONTENT: Final = ("certificate_file", "key_file")

_Tree: TypeAlias = dict[str, Any]


class SettingsFile(NamedTuple):
    """node.toml or a client's file. name: its path in the node's folder.

    host_values: those that may differ between hosts. named: the content of the files that it names. Both are
    by dotted key. mappings: the files in its own folder of mappings.
    """

    name: str
    text: bytes
    host_values: dict[str, Any]
    named: dict[str, bytes]
    mappings: dict[str, bytes]


class SettingsCopy:
    """The changes that bring a standby's files up to date. Raises SettingsError, OSError.

    exported: by the active host. notes: a line for each changed file, and for each difference that is kept.
    """

    def __init__(self, node_file: Path, exported: bytes) -> None:
        settings = load_settings(node_file)
        self.notes: list[str] = []
        self._folder, self._data = node_file.parent.resolve(), settings.data_folder
        self._theirs = {part: SettingsFile(*row) for part, row in cbor2.loads(exported).items()}
        stored = self._data / _BASELINE_FILE
        self._baseline = cbor2.loads(stored.read_bytes()) if stored.exists() else {}
        own = read_settings_files(settings)
        self._wanted: dict[Path, bytes | None] = {self._folder / one.name: None for one in own.values()}
        for part, theirs in self._theirs.items():
            self._plan_file(part, theirs, own.get(part))

    @contextmanager
    def apply(self) -> Iterator[None]:
        """Write the files, and undo that if the block raises. A replaced TOML file stays as NAME.previous."""
        before: dict[Path, bytes | None] = {}
        try:
            for path, content in self._wanted.items():
                if (old := _read(path)) != content:
                    _write(path, content)
                    before[path] = old
            yield
        except BaseException:
            for path, old in before.items():
                _write(path, old)
            raise
        _save_baseline(self._data, self._theirs)
        for path, old in before.items():
            if old is not None and path.suffix == ".toml":
                _write(path.with_suffix(".previous"), old)
            self.notes.append(f"{self._shown(path)}: {'removed' if self._wanted[path] is None else 'copied'}")

    def _plan_file(self, part: str, theirs: SettingsFile, own: SettingsFile | None) -> None:
        given, present = parse_toml(theirs.text), parse_toml(own.text) if own else {}
        tree, path = deepcopy(given), self._folder / theirs.name
        if part == _NODE:
            tree = {name: value for name, value in present.items() if name not in _SHARED}
            tree |= {name: deepcopy(given[name]) for name in _SHARED if name in given}
        if own is not None and get_dotted(present, "link.kind") == get_dotted(given, "link.kind"):
            self._keep_own_values(part, tree, theirs, own)
        if tree == given:
            self._wanted[path] = theirs.text
        else:
            self._wanted[path] = own.text if own and tree == present else tomli_w.dumps(tree).encode()
        for key, content in theirs.named.items():
            if (named := get_dotted(tree, key)) is not None and not is_credential(Path(named)):
                self._plan_named(key, (path.parent / named).resolve(), content)
        if theirs.mappings:
            folder = Path(normpath(path.parent / tree[_MAPPINGS]))
            self._wanted |= dict.fromkeys(set(toml_files(folder, "**/*.toml")) - self._wanted.keys())
            self._wanted |= {folder / name: content for name, content in theirs.mappings.items()}

    def _keep_own_values(self, part: str, tree: _Tree, theirs: SettingsFile, own: SettingsFile) -> None:
        baseline = self._baseline.get(part, {})
        for key, active in theirs.host_values.items():
            value = own.host_values.get(key, active)
            if value in (active, baseline.get(key, active)):
                continue
            set_dotted(tree, key, value)
            kept, other = value or "the default", active or "the default"
            self.notes.append(f"{theirs.name}: {key} stays {kept}; the active host has {other}")

    def _plan_named(self, key: str, path: Path, content: bytes) -> None:
        """Copy a named file, but replace no certificate or key, and nothing outside the node's folder."""
        is_shared = path.is_relative_to(self._folder) and key.rpartition(".")[2] not in OWN_CONTENT
        if is_shared or _read(path) in (None, content):
            self._wanted[path] = content
        else:
            self.notes.append(f"{self._shown(path)}: kept, although the active host's differs")

    def _shown(self, path: Path) -> Path:
        return path.relative_to(self._folder) if path.is_relative_to(self._folder) else path


def export_settings(node_file: Path) -> bytes:
    """Encode the files that a standby needs. Raises SettingsError, OSError."""
    return cbor2.dumps(read_settings_files(load_settings(node_file)))


def record_baseline(settings: NodeSettings) -> None:
    """Record that a new standby's files, just restored from a backup, have the active host's values."""
    _save_baseline(settings.data_folder, read_settings_files(settings))


def _save_baseline(data_folder: Path, files: Mapping[str, SettingsFile]) -> None:
    _write(data_folder / _BASELINE_FILE, cbor2.dumps({part: one.host_values for part, one in files.items()}))


def read_settings_files(settings: NodeSettings) -> dict[str, SettingsFile]:
    """Read node.toml, and each client's file under "client NAME"."""
    assert settings.file is not None, "the settings were loaded from files"
    shared = {key: value for key, value in _find_host_values(settings) if key.partition(".")[0] in _SHARED}
    found = {_NODE: _read_file(settings.file, _NODE, shared)}
    for file in settings.client_files:
        client = load_client_settings(file)
        values = dict(_find_host_values(client))
        if Path(client.mappings).is_absolute():
            values[_MAPPINGS] = Path(client.mappings)
        found[f"client {client.name}"] = _read_file(file, f"clients/{file.name}", values)
    return found


def _read_file(file: Path, name: str, values: Mapping[str, object]) -> SettingsFile:
    tree = parse_toml(text := file.read_bytes())
    named = {key: one for key, one in values.items() if not is_folder_setting(key)}
    paths = {key: one for key, one in named.items() if isinstance(one, Path) and not is_credential(one)}
    mappings = toml_files(paths[_MAPPINGS], "**/*.toml") if _MAPPINGS in paths else ()
    return SettingsFile(
        name,
        text,
        {key: get_dotted(tree, key) for key in values},
        {key: path.read_bytes() for key, path in paths.items() if path.is_file()},
        {str(path.relative_to(paths[_MAPPINGS])): path.read_bytes() for path in mappings},
    )


def _find_host_values(model: BaseModel, prefix: str = "") -> Iterator[tuple[str, object]]:
    """Yield the dotted key and value of each path and address that may differ between the hosts."""
    for name, value in model:
        if isinstance(value, BaseModel):
            yield from _find_host_values(value, f"{prefix}{name}.")
        elif isinstance(value, Path) or (value is not None and name in list_host_fields(model)):
            yield prefix + name, value


def get_dotted(tree: Any, key: str) -> Any:
    """Return the value under a key such as "link.port" in a TOML tree; None if it has none."""
    for name in key.split("."):
        tree = tree.get(name) if isinstance(tree, dict) else None
    return tree


def set_dotted(tree: Any, key: str, value: object) -> None:
    """Set a value in a TOML tree; None removes it."""
    place, _, name = key.rpartition(".")
    table = get_dotted(tree, place) if place else tree
    if value is None:
        del table[name]
    else:
        table[name] = value


def _read(path: Path) -> bytes | None:
    return path.read_bytes() if path.exists() else None


def _write(path: Path, content: bytes | None) -> None:
    if content is None:
        path.unlink()
        return
    for folder in reversed(path.parents):
        make_private_folder(folder)
    write_private(path, content)
