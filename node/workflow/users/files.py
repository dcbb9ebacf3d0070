"""User settings: one file `people/NAME.toml`, beside `clients/`, for each user of the page."""

import re
from pathlib import Path
from typing import Annotated, Literal

from pydantic import Field, model_validator

from adapters.links.http.settings import Digest
from canonical.identifiers import Lei
from node.consortium.setup.settings import NodeSettings, SettingsError, SettingsModel, load_settings_file
from node.consortium.setup.toml_folder import find_listing_error
from node.pipeline.clients.permissions import PageRole
from node.workflow.users.passwords import HASHED

FOLDER = "people"
NAME = r"[a-z0-9][a-z0-9._@+-]{0,127}"
_REMEDY = "write up to 128 lowercase letters, digits and . _ - + @, such as tanaka or tanaka@am.example"
Language = Literal["en", "ja"]


class PersonSettings(SettingsModel):
    """One person, who signs in by the name of the file, without .toml.

    institution: the LEI of the employer, whose trades the person sees. client: instead of it, the name of a
    client, as which the person reads: so a trust bank's staff sees what the trust bank hears. Operators need
    neither.
    desk: instead of either, the person is one of the provider's staff, and works for the firms that grant it.
    token_sha256: a desk user's tokens for the API, from `yakujo keys api`.
    roles: "look", "act", "approve", "administer", and "operate" for the SP's operators.
    language: of the page, until the person chooses another one; the browser's if not given.
    password: its hash, from `yakujo user password`; without one the person signs in by a one-time address or
    through a proxy. second_factor: with the password, the page asks for a code from an app.
    """

    full_name: Annotated[str, Field(min_length=1, max_length=100)]
    institution: Lei | None = None
    client: str | None = None
    desk: bool = False
    roles: Annotated[frozenset[PageRole], Field(min_length=1)] = frozenset({PageRole.LOOK})
    language: Language | None = None
    password: Annotated[str, HASHED] | None = None
    second_factor: bool = False
    token_sha256: Annotated[tuple[Digest, ...], Field(max_length=8)] = ()

    @model_validator(mode="after")
    def _reads_for_somebody(self) -> "PersonSettings":
        if self.institution and self.client:
            raise ValueError("give institution or client, not both: a client's file names its institution")
        if self.desk and (self.institution or self.client or self.roles - {PageRole.LOOK, PageRole.OPERATE}):
            raise ValueError("desk: leave out institution, client and roles, as each firm grants its own")
        if self.token_sha256 and not self.desk:
            raise ValueError(
                "token_sha256: only a desk user has tokens. Give a firm's system a client's file"
            )
        if not (self.institution or self.client or self.desk) and self.roles != {PageRole.OPERATE}:
            raise ValueError('give the LEI of the institution, or a client: only "operate" needs neither')
        return self


def load_user_settings(settings: NodeSettings) -> tuple[dict[str, PersonSettings], list[str]]:
    """Return the valid user settings by name, and the errors of the invalid files.

    The files are taken as they were when the node's settings were read.
    """
    people, faults = dict[str, PersonSettings](), list[str]()
    for file, content in settings.user_files.items():
        try:
            _check_name(file.stem)
            people[file.stem] = load_settings_file(file, PersonSettings, content)
        except SettingsError as error:
            faults += str(error).splitlines()
    if settings.file is not None and (fault := find_listing_error(settings.file.parent / FOLDER)):
        faults.append(fault)
    return people, faults


def fold_name(name: str) -> str:
    """Lowercase a sign-in name if it is ASCII. Unicode would fold the Kelvin sign into another user's k."""
    return name.lower() if name.isascii() else name


def user_file(folder: Path, name: str) -> Path:
    """Return the path of a user's settings file. Raises SettingsError for an invalid name."""
    _check_name(name)
    return folder / FOLDER / f"{name}.toml"


def _check_name(name: str) -> None:
    if not re.fullmatch(NAME, name):
        raise SettingsError(f"{name!r} is not a valid user name: {_REMEDY}")
