"""The files of a new client. They wait in onboarding/, which the node does not read, until activation."""

import re
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from node.consortium.setup.cards import SetupError
from node.consortium.setup.node_folder import write_toml_data
from node.core.base.private_file import make_private_folder, write_private

DRAFTS_FOLDER = "onboarding"
REQUEST_SUFFIX = ".request.json"


@dataclass(frozen=True, slots=True)
class NewClient:
    """A drafted client. settings: its file's tables. mappings: texts by file name. remarks: to be checked."""

    settings: dict[str, Any]
    mappings: dict[str, str] = field(default_factory=dict[str, str])
    remarks: tuple[str, ...] = ()
    sample: bytes = b""


class ClientFiles:
    """The paths of one client in a node's folder. Raises SetupError for an invalid name."""

    def __init__(self, folder: Path, name: str) -> None:
        if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}", name):
            raise SetupError(f"{name!r} cannot be a client's name: use up to 64 letters, digits, ., _ and -")
        self.name = name
        self.active = folder / "clients" / f"{name}.toml"
        self.draft = folder / DRAFTS_FOLDER / f"{name}.toml"
        self.sample = folder / DRAFTS_FOLDER / f"{name}.sample"
        self.request = folder / DRAFTS_FOLDER / f"{name}{REQUEST_SUFFIX}"
        self.guests = folder / DRAFTS_FOLDER / f"{name}.guests.csv"
        self.mappings = folder / "mappings" / name

    def check_unused(self, *, replace: bool) -> None:
        """Raise SetupError if saving would overwrite anything but a draft that is to be replaced."""
        if self.draft.exists() and not replace:
            raise SetupError(f"{self.draft} exists: give --replace to draft the client again")
        for path in (self.active,) if self.draft.exists() else (self.active, self.mappings):
            if path.exists():
                raise SetupError(f"{path} exists and is not overwritten: edit it, or choose another name")

    def save(self, client: NewClient) -> None:
        """Write the draft with its mappings and sample."""
        make_private_folder(self.draft.parent)
        own = {"mappings": f"../mappings/{self.name}"} if client.mappings else {}
        write_toml_data(self.draft, client.settings | own)
        for name, text in client.mappings.items():
            make_private_folder(self.mappings.parent)
            make_private_folder(self.mappings)
            write_private(self.mappings / name, text.encode())
        if client.sample:
            write_private(self.sample, client.sample)
