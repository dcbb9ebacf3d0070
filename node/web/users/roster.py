"""The users who may sign in, as of the node's start or the last `yakujo reload`.

The node writes the roster to a file in the data folder, and the page's process reads it.
"""

import hashlib
import json
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter, ValidationError

from adapters.errors import YakujoError
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings, NodeSettings, SettingsError
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.permissions import StaffMember, get_access_rights
from node.web.users.files import PersonSettings, load_user_settings
from node.web.users.user import User

SIGN_INS = "sign-ins"
ROSTER_FILE = "people.json"


class RosterEntry(OutputModel):
    """A user who may sign in. password: its hash. second_factor: whether a TOTP code is needed."""

    person: User
    password: str | None = None
    second_factor: bool = False

    @cached_property
    def mark(self) -> str:
        """A digest of the user's rights and credentials. A session ends when this changes."""
        counts = self.model_dump(mode="json", exclude={"person": {"name", "full_name", "language"}})
        return hashlib.sha256(json.dumps(_sort_lists(counts), sort_keys=True).encode()).hexdigest()[:16]


Entries = Mapping[str, RosterEntry]
_WRITTEN = TypeAdapter(dict[str, RosterEntry])


def build_roster(settings: NodeSettings, network: Network) -> tuple[dict[str, RosterEntry], list[str]]:
    """Build the roster entries by name from the user files; also return the invalid files' errors."""
    people, faults = load_user_settings(settings)
    entries, clients = dict[str, RosterEntry](), {client.name: client for client in settings.clients}
    for name, one in people.items():
        try:
            entries[name] = RosterEntry(
                person=_person(name, one, settings, clients, network),
                password=one.password,
                second_factor=one.second_factor,
            )
        except YakujoError as error:
            faults += [f"person {name}: {line}" for line in str(error).splitlines()]
    return entries, faults


def _person(
    name: str,
    one: PersonSettings,
    settings: NodeSettings,
    clients: Mapping[str, ClientSettings],
    network: Network,
) -> User:
    client = None
    if one.client is not None:
        if one.client not in clients:
            raise SettingsError(f"client: there is no {one.client} in clients/")
        client = build_client(clients[one.client], network, settings.provider_bic)
    elif one.institution is not None and one.institution not in network.by_lei:
        raise SettingsError(
            f"institution: {one.institution} is not in this network, as far as this node knows"
        )
    shown = frozenset(settings.page.operators_see if settings.page else ())
    return User(
        name=name,
        full_name=one.full_name,
        rights=get_access_rights(StaffMember(one.roles, one.institution or "", client, shown)),
        roles=one.roles,
        language=one.language,
    )


class Roster:
    """The users who may sign in to the node's page, read from a file in its data folder."""

    def __init__(self, data_folder: Path) -> None:
        self._file = data_folder / SIGN_INS / ROSTER_FILE
        self._read: tuple[tuple[int, int], Entries] = ((0, 0), {})

    @property
    def entries(self) -> Entries:
        """The current entries by user name; empty until the node has written the roster."""
        try:
            status = self._file.stat()
            version = status.st_ino, status.st_mtime_ns
            if self._read[0] != version:
                self._read = version, _WRITTEN.validate_json(self._file.read_bytes())
        except (FileNotFoundError, ValidationError):  # ValidationError: written by another release
            self._read = (0, 0), {}
        return self._read[1]

    def replace_entries(self, entries: Entries) -> None:
        """Replace the roster: only these users may sign in from now on."""
        self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        write_private(self._file, _WRITTEN.dump_json(dict(entries)))


def _sort_lists(tree: Any) -> Any:
    """Sort all lists in a JSON tree, because they came from sets."""
    if isinstance(tree, dict):
        return {name: _sort_lists(value) for name, value in tree.items()}
    return sorted(map(str, tree)) if isinstance(tree, list) else tree
