"""Draft an active file client again. Only the mapping that reads its files changes.

The draft gets a copy of the client's mappings in a new folder, so that activation replaces a single file. The
old inbound mapping stays in it: the store names it for the answers to each trade that it has read.
"""

import re
from collections.abc import Iterator, Mapping
from itertools import count
from pathlib import Path
from typing import Any, Final

import tomli_w

from adapters.catalog import LAYOUTS
from adapters.mapping.file import MappingFile, load_mapping
from adapters.toml_text import parse_toml
from node.consortium.setup.cards import SetupError
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import ClientSettings, load_client_settings
from node.consortium.setup.toml_folder import toml_files
from node.pipeline.clients.settings_files import mappings_folder

_REDRAFTED: Final = ("mappings", "reads", "counterparties", "charset")
_EXTENDS: Final = "extends = "
_REPLACED_LINE: Final = re.compile(r"(?m)^(?:message|answer|refusal) = .*\n")


def can_redraft(client: ClientSettings) -> bool:
    """Tell whether a client sends its firm's trades in a layout of its own."""
    return client.format.kind in LAYOUTS and bool(client.reads) and not client.drop_copy


class Redraft:
    """An active client, and its next draft.

    folder: for the draft's mappings. inbound: the name of its new mapping.
    """

    def __init__(self, active: Path, draft: Path) -> None:
        self._active, self._draft, self.settings = active, draft, load_client_settings(active)
        self._old_folder = mappings_folder(self.settings)
        self.folder = self._choose_folder()
        names = (f"trades-{number}" for number in count(2))
        self.inbound = next(one for one in names if not (self._old_folder / f"{one}.toml").exists())

    def load_old_mapping(self) -> MappingFile:
        """Load the mapping that reads the client's files now. Raises MappingError."""
        name = next(iter(self.settings.reads.values()))
        return load_mapping(self._old_folder / f"{name}.toml", shared_folder("mappings"))

    def build_settings(self, drafted: Mapping[str, Any], text: str) -> dict[str, Any]:
        """Return the active settings with a new client's codes, and its inbound mapping `text`."""
        old, codes = self.settings, drafted.get("counterparties", {})
        if drafted["institution"] != old.institution:
            raise SetupError(f"{self._active} is a client of {old.institution}: give that as --institution")
        if drafted["format"] != old.format.kind:
            raise SetupError(f"{self._active} reads {old.format.kind}: give such a sample, or another name")
        if ("blotter" in drafted) != (old.blotter is not None):
            raise SetupError(f"give --blotter only if {self._active} has [blotter], and then always")
        if self.load_old_mapping().echo:
            raise SetupError(f"the answers of {old.name} echo fields, which a draft cannot: edit its mapping")
        [native] = drafted["reads"] if text.startswith(_EXTENDS) else [self.inbound]
        own = {"mappings": f"../mappings/{self.folder.name}", "reads": {native: self.inbound}}
        own |= {"charset": drafted["charset"]} if "charset" in drafted else {}
        return parse_toml(self._active.read_bytes()) | own | {"counterparties": codes | old.counterparties}

    def iter_mappings(self, text: str) -> Iterator[tuple[str, str]]:
        """Yield the name and text of each file in the draft's folder. text: the new inbound mapping."""
        is_shipped = not Path(self.settings.mappings).is_absolute()
        for path in toml_files(self._old_folder, "*.toml"):
            extension = f'extends = "{self.settings.mappings}/{path.stem}"\n'
            yield path.name, extension if is_shipped else path.read_text(encoding="utf-8-sig")
        old, (top, bracket, tables) = self.load_old_mapping(), text.partition("\n[")
        # A client has one codec for each message type, and the old mapping may still write copies.
        own = {} if text.startswith(_EXTENDS) else {"message": self.inbound}
        kept = tomli_w.dumps({**own, "answer": old.answer, "refusal": old.refusal})
        top = _REPLACED_LINE.sub("", f"{top}\n").rstrip()
        yield f"{self.inbound}.toml", f"{top}\n{kept}{bracket}{tables}"

    def check_current(self) -> None:
        """Raise SetupError if activation would undo a change that was made after drafting."""
        active, draft = (parse_toml(one.read_bytes()) for one in (self._active, self._draft))
        keys = sorted((active.keys() | draft.keys()).difference(_REDRAFTED))
        changed = [key for key in keys if active.get(key) != draft.get(key)]
        if not active.get("counterparties", {}).items() <= draft.get("counterparties", {}).items():
            changed.append("counterparties")
        *copied, _ = self.iter_mappings("")
        found = {one.name: one.read_text(encoding="utf-8-sig") for one in toml_files(self.folder, "*.toml")}
        changed += (name for name, text in copied if found.get(name) != text)
        if changed:
            raise SetupError(
                f"{self._draft} differs from the active client in {', '.join(changed)}:"
                " make such changes there, and repeat `yakujo client add --replace`"
            )

    def _choose_folder(self) -> Path:
        """Return the existing draft's folder, or else a free one. No client's name has an @."""
        parent, name = self._active.parent.parent / "mappings", self._active.stem
        drafted = self._draft.read_text(encoding="utf-8-sig") if self._draft.exists() else ""
        return next(
            one
            for one in (parent / f"{name}@{number}" for number in count(2))
            if one.resolve() != self._old_folder.resolve()
            and (f'/{one.name}"' in drafted or not one.exists())
        )
