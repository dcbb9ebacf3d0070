"""The users who may sign in: those of `people/` at the last start or reload, with their firms' changes.

Guests have a user for each mail address, and desk users one for each firm that has granted them roles.
The node writes each list to a file in the data folder, and the page's process reads them.
"""

import hmac
from collections.abc import Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple, TypeVar

from pydantic import TypeAdapter, ValidationError

from adapters.errors import YakujoError
from node.consortium.network.guest import Guest
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings, NodeSettings, SettingsError
from node.core.base.identity import SERVING
from node.core.base.private_file import write_private
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.people_changes import ChangeState, PeopleChange, list_people_changes
from node.pipeline.clients.people_records import PeopleRecord
from node.pipeline.clients.permissions import PageRole, StaffMember, get_access_rights
from node.pipeline.settlement.records.quarantine import read_quarantine
from node.workflow.users.desk_grants import DeskGrant, act_for_firm, list_grants
from node.workflow.users.files import PersonSettings, load_user_settings
from node.workflow.users.guest_users import act_for_guest, is_entered, list_guest_users, split_login
from node.workflow.users.roster_entry import Entries, RosterEntry, apply_changes
from node.workflow.users.user import User

SIGN_INS = "sign-ins"
RECEIPTS_FILE = "guest-receipts.json"
ROSTER_FILE = "people.json"
RECORDS_FILE = "changes.json"
GUESTS_FILE = "guests.json"

_Content = TypeVar("_Content")
_RECORDS = TypeAdapter(list[PeopleRecord])
_GUESTS = TypeAdapter(dict[str, Guest])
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
                tokens=one.token_sha256 or None,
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
            raise SettingsError(
                f"client: there is no {one.client} in clients/: correct the name, or add that client"
            )
        client = build_client(clients[one.client], network, settings.provider_bic)
    elif one.institution is not None and one.institution not in network.by_lei:
        raise SettingsError(
            f"institution: {one.institution} is not in this network: check the LEI, or add the firm"
        )
    shown = frozenset(settings.page.operators_see if settings.page else ())
    return User(
        name=name,
        full_name=one.full_name,
        rights=get_access_rights(StaffMember(one.roles, one.institution or "", client, shown, one.desk)),
        roles=one.roles,
        language=one.language,
    )


class Roster:
    """The users who may sign in to the node's page, read from files in its data folder."""

    def __init__(self, data_folder: Path) -> None:
        self._file, self._records = (data_folder / SIGN_INS / name for name in (ROSTER_FILE, RECORDS_FILE))
        self._guests = data_folder / SIGN_INS / GUESTS_FILE
        self._data_folder, self._snapshot = data_folder, _Snapshot((), {}, None, (), {}, {})

    @property
    def entries(self) -> Entries:
        """The current entries by user name; empty until the node has written the roster."""
        return self._load().entries

    @property
    def file_entries(self) -> Entries:
        """The entries as `people/` states them."""
        return self._load().files

    @property
    def is_complete(self) -> bool:
        """Whether the firms' changes are known. Until then, nobody of a firm with administrators signs in."""
        return self._load().records is not None

    @property
    def guests(self) -> Mapping[str, Guest]:
        """The admitted guests by id."""
        return self._load().guests

    def find_user(self, login: str) -> User | None:
        """Return the user with a login, which may name a desk user's firm, a sponsor's guest, or both."""
        known, (own, guest) = self._load(), split_login(login)
        if login in known.entries:
            return known.entries[login].person
        if is_entered(login):
            sponsor = self.find_user(own) if guest in known.guests else None
            return sponsor and act_for_guest(sponsor, known.guests[guest])
        name, _, lei = login.partition(SERVING)
        return self.list_desk_firms(name).get(lei)

    def list_desk_firms(self, login: str) -> dict[str, User]:
        """Return a desk user as each firm has granted it, by the firm's LEI."""
        firms = self._load().desk.get(login, {})
        # After a restore, a firm's revocation may be missing, as may the removal of one of its own users.
        state = read_quarantine(self._data_folder) if firms else None
        return {lei: one for lei, one in firms.items() if state is None or not state.blocks_sign_in(lei)}

    def list_grants(self, lei: str) -> list[DeskGrant]:
        """List a firm's grants to desk users, also to those who cannot sign in now."""
        return list_grants(self.list_changes(lei))

    def list_colleagues(self, lei: str) -> dict[str, User]:
        """Return all who work for a firm, its staff and desk users, by the name with which they sign in."""
        staff = (one.person for one in self.list_staff(lei))
        desk = {name: self.list_desk_firms(name).get(lei) for name in self._load().desk}
        return {one.name: one for one in staff} | {name: one for name, one in desk.items() if one}

    def find_token_user(self, digest: str) -> str | None:
        """Return the login of the desk user who has the API token with this digest."""
        tokens = ((name, one) for name, entry in self.entries.items() for one in entry.tokens or ())
        return next((name for name, one in tokens if hmac.compare_digest(one, digest)), None)

    def list_staff(self, lei: str) -> list[RosterEntry]:
        """List the users who see a firm's data, by name."""
        return [one for _, one in sorted(self.entries.items()) if one.person.rights.institution == lei]

    def list_changes(self, lei: str) -> list[PeopleChange]:
        """List all changes that a firm has proposed."""
        return [one for one in self._load().changes if one.institution == lei]

    def is_changed_by_firm(self, name: str) -> bool:
        """Return whether a firm has ever added, changed or removed a login."""
        return any(
            one.proposal.name == name and one.state is ChangeState.DONE for one in self._load().changes
        )

    def has_record(self, name: str) -> bool:
        """Return whether the ledger's record with this id is in effect."""
        return name in (self._load().records or ())

    def replace_entries(self, entries: Entries) -> None:
        """Replace the users of `people/`."""
        self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        write_private(self._file, _WRITTEN.dump_json(dict(entries), exclude_none=True))

    def replace_records(self, records: list[PeopleRecord]) -> None:
        """Replace the firms' changes."""
        if {one.id for one in records} != self._load().records:
            self._records.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_private(self._records, _RECORDS.dump_json(records))

    def replace_guests(self, guests: dict[str, Guest]) -> None:
        """Replace the guests."""
        if guests != self.guests:
            self._guests.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            write_private(self._guests, _GUESTS.dump_json(guests))

    def forget_records(self) -> None:
        """Forget the firms' changes and guests, on a host that no longer keeps them current."""
        self._records.unlink(missing_ok=True)
        self._guests.unlink(missing_ok=True)

    def _load(self) -> "_Snapshot":
        version = tuple(map(_find_version, (self._file, self._records, self._guests)))
        if self._snapshot.version != version:
            files, records = _parse(self._file, _WRITTEN) or {}, _parse(self._records, _RECORDS)
            if records is None:
                self._snapshot = _Snapshot(version, files, None, (), _without_administered(files), {})
            else:
                names, changes = {one.id for one in records}, list_people_changes(records)
                guests = _parse(self._guests, _GUESTS) or {}
                entries = {one.person.name: one for one in list_guest_users(guests.values())}
                entries.update(apply_changes(files, changes))
                desk = _build_desk(entries, list_grants(changes))
                self._snapshot = _Snapshot(version, files, names, changes, entries, guests, desk)
        return self._snapshot


@lru_cache(maxsize=8)
def get_roster(data_folder: Path) -> Roster:
    """Return a process's shared roster, which parses its files only after a change. Thread-safe."""
    return Roster(data_folder)


class _Snapshot(NamedTuple):
    """The roster's files as last read. records: their ids; None if they are not known yet."""

    version: tuple[object, ...]
    files: Entries
    records: set[str] | None
    changes: Sequence[PeopleChange]
    entries: Entries
    guests: Mapping[str, Guest]
    desk: Mapping[str, Mapping[str, User]] = MappingProxyType({})


def _build_desk(entries: Entries, grants: Sequence[DeskGrant]) -> dict[str, dict[str, User]]:
    desk = dict[str, dict[str, User]]()
    for grant in grants:
        if grant.name in entries and (person := act_for_firm(entries[grant.name].person, grant)):
            desk.setdefault(grant.name, {})[grant.institution] = person
    return desk


def _find_version(file: Path) -> tuple[int, int, int] | None:
    try:
        status = file.stat()
    except FileNotFoundError:
        return None
    return status.st_ino, status.st_mtime_ns, status.st_size


def _parse(file: Path, adapter: TypeAdapter[_Content]) -> _Content | None:
    try:
        return adapter.validate_json(file.read_bytes())
    except (FileNotFoundError, ValidationError):  # ValidationError: written by another release
        return None


def _without_administered(files: Entries) -> Entries:
    """Leave out the users whom their firm may have removed."""
    firms = {
        one.person.rights.institution for one in files.values() if PageRole.ADMINISTER in one.person.roles
    }
    return {name: one for name, one in files.items() if not any(map(one.is_managed_by, firms))}
