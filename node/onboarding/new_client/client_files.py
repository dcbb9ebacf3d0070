"""The files of a new client. They wait in onboarding/, which the node does not read, until activation."""

import re
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

from node.consortium.setup.cards import SetupError
from node.consortium.setup.node_folder import write_toml_data
from node.consortium.setup.settings import load_client_settings
from node.core.base.private_file import make_private_folder, write_private
from node.onboarding.new_client.question_file import FirmQuestion
from node.onboarding.new_client.redraft import Redraft, can_redraft
from node.pipeline.tables.columns.source import TableSource

DRAFTS_FOLDER = "onboarding"
REQUEST_SUFFIX = ".request.json"


@dataclass(frozen=True, slots=True)
class NewClient:
    """A drafted client. settings: its file's tables. mappings: texts by file name. remarks: to be checked.

    further_samples: the files after the first, by name. source: how they become tables.
    questions: the standard ones, for which the draft has a default.
    """

    settings: dict[str, Any]
    mappings: dict[str, str] = field(default_factory=dict[str, str])
    remarks: tuple[str, ...] = ()
    sample: bytes = b""
    further_samples: dict[str, bytes] = field(default_factory=dict[str, bytes])
    source: TableSource | None = None
    questions: tuple[FirmQuestion, ...] = ()


class ClientFiles:
    """The paths of one client in a node's folder. Raises SetupError for an invalid name."""

    def __init__(self, folder: Path, name: str) -> None:
        if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}", name):
            raise SetupError(f"{name!r} cannot be a client's name: use up to 64 letters, digits, ., _ and -")
        self.name = name
        self.active = folder / "clients" / f"{name}.toml"
        self.draft = folder / DRAFTS_FOLDER / f"{name}.toml"
        self.sample = folder / DRAFTS_FOLDER / f"{name}.sample"
        self._further = folder / DRAFTS_FOLDER / f"{name}.samples"
        self.request = folder / DRAFTS_FOLDER / f"{name}{REQUEST_SUFFIX}"
        self.guests = folder / DRAFTS_FOLDER / f"{name}.guests.csv"
        self.questions = folder / DRAFTS_FOLDER / f"{name}.questions.csv"
        self.details = folder / DRAFTS_FOLDER / f"{name}.details.txt"
        self._mappings = folder / "mappings" / name

    @cached_property
    def redraft(self) -> Redraft | None:
        """The active client that the draft is to replace, if there is one and it allows that."""
        is_allowed = self.active.exists() and can_redraft(load_client_settings(self.active))
        return Redraft(self.active, self.draft) if is_allowed else None

    @property
    def mappings(self) -> Path:
        """The folder of the draft's mappings, which no active client reads."""
        return self.redraft.folder if self.redraft else self._mappings

    def check_unused(self, *, replace: bool) -> None:
        """Raise SetupError if saving would overwrite anything but a draft that is to be replaced."""
        if self.draft.exists() and not replace:
            raise SetupError(f"{self.draft} exists: give --replace to draft the client again")
        if self.redraft and not replace:
            raise SetupError(f"{self.active} exists: give --replace to draft the client again")
        for path in (self.active,) if self.draft.exists() else (self.active, self.mappings):
            if path.exists() and not self.redraft:
                raise SetupError(f"{path} exists and is not overwritten: edit it, or choose another name")

    def save(self, client: NewClient) -> None:
        """Write the draft with its mappings and sample."""
        own = {"mappings": f"../mappings/{self.name}"} if client.mappings else {}
        settings, mappings = client.settings | own, client.mappings
        if self.redraft:
            name = next(iter(client.settings.get("reads", {}).values()), "")
            inbound = mappings.get(f"{name}.toml", "")
            settings = self.redraft.build_settings(client.settings, inbound)
            mappings = dict(self.redraft.iter_mappings(inbound))
        make_private_folder(self.draft.parent)
        write_toml_data(self.draft, settings)
        for name, text in mappings.items():
            make_private_folder(self.mappings.parent)
            make_private_folder(self.mappings)
            write_private(self.mappings / name, text.encode())
        self.remove_samples()
        if client.sample:
            write_private(self.sample, client.sample)
        for number, (name, raw) in enumerate(client.further_samples.items(), start=2):
            make_private_folder(self._further)
            write_private(self._further / f"{number:04}-{Path(name).name}", raw)

    def list_samples(self) -> list[Path]:
        """List the draft's samples in their order."""
        return [self.sample, *sorted(self._further.glob("*"))]

    def remove_samples(self) -> None:
        """Delete the draft's copies of its samples."""
        for path in self.list_samples():
            path.unlink(missing_ok=True)
        if self._further.exists():
            self._further.rmdir()
