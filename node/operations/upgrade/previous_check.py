"""Have the previous release's own `yakujo check` judge a node's settings, mappings and master data.

It cannot open the store before that is converted. So it checks a temporary stand-in for the node's folder:
links to the real files, and a store with only the standing data.
"""

import json
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TypeAlias

from adapters.toml_text import parse_toml
from node.consortium.setup.node_folder import write_toml_data
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.core.base.version import PREVIOUS_RELEASE
from node.core.store.connections import connect
from node.core.store.file import STORE_FILE, connect_for_reading
from node.core.store.reversal import PREVIOUS_VERSION, revert_tables
from node.operations.upgrade.recent_work import RecentWork
from node.operations.upgrade.store_extract import copy_extract

RunCheck: TypeAlias = Callable[[Path], str]
"""Runs one release's `yakujo check --json` on a folder, and returns its output."""


def list_settings_errors(settings: NodeSettings, previous: RunCheck, current: RunCheck) -> list[str]:
    """List the errors that only the previous release finds. Raises YakujoError."""
    assert settings.file is not None, "the settings were loaded from a file"
    with TemporaryDirectory() as name:
        root, data = Path(name) / "root", Path(name) / "data"
        _write_standing_data(settings.data_folder, data)
        file = _link_surroundings(settings.file.parent.resolve() / settings.file.name, root)
        write_toml_data(file, parse_toml(settings.file.read_bytes()) | {"data_folder": str(data)})
        errors = _read_errors(previous(file.parent))
        # A fault that both find, such as an unreachable server, is no reason to stay on this release.
        common = _read_errors(current(file.parent)) if errors else []
    own = (text.replace(str(root), "") for text in errors if text not in common)
    return [f"{PREVIOUS_RELEASE} finds an error in {text}" for text in own]


def _write_standing_data(source: Path, target: Path) -> None:
    target.mkdir(mode=0o700)
    with (
        closing(connect_for_reading(source / STORE_FILE, PREVIOUS_VERSION)) as store,
        closing(connect(target / STORE_FILE, "rwc")) as extract,
    ):
        extract.execute("BEGIN")
        copy_extract(store, RecentWork(), extract)
        revert_tables(extract)
        extract.execute("COMMIT")


def _link_surroundings(file: Path, root: Path) -> Path:
    """Return a file's place below `root`, from where every relative path leads to the real file."""
    place = root / file.relative_to(file.anchor)
    place.parent.mkdir(parents=True)
    for real, stand_in in zip(file.parents, place.parents, strict=False):
        with suppress(PermissionError):  # the check names a file that is missing for that reason
            for entry in real.iterdir():
                if not file.is_relative_to(entry):
                    (stand_in / entry.name).symlink_to(entry)
    return place


def _read_errors(output: str) -> list[str]:
    try:
        checks = json.loads(output)
    except ValueError as error:
        raise SettingsError("`yakujo check --json` gave no result: run it with both releases") from error
    return [f"{check['subject']}: {check['text']}" for check in checks if check["verdict"] == "error"]
