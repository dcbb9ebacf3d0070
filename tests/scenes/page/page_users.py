"""Test users of the web page, who need no files on disk."""

from collections.abc import Mapping
from pathlib import Path

from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import PageRole, StaffMember, get_access_rights
from node.workflow.users.roster_entry import RosterEntry
from node.workflow.users.sessions import PageSessions, Way
from node.workflow.users.user import User
from scenes.nodes.network_setup import BROKER, INVESTOR


def person(
    name: str = "tanaka", institution: str = INVESTOR, *roles: str, client: Client | None = None
) -> User:
    """A person of an institution, who looks if no roles are given."""
    held = frozenset(map(PageRole, roles or ("look",)))
    rights = get_access_rights(StaffMember(held, "" if client else institution, client))
    return User(name=name, full_name=name.title(), rights=rights, roles=held)


PEOPLE = (
    person(),
    person("sato", BROKER),
    person("operator", "", "operate"),
)
"""One of the asset manager, one of the broker, and an operator of the SP."""


def let_in(
    data_folder: Path, *people: User, passwords: Mapping[str, str] | None = None, with_codes: str = ""
) -> PageSessions:
    """The sign-ins of a node to whose page these people may sign in. passwords: hashes, by name.

    with_codes: who needs a code from an app with it.
    """
    sign_ins, hashes = PageSessions(data_folder), passwords or {}
    sign_ins.update_roster(
        {
            one.name: RosterEntry(
                person=one, password=hashes.get(one.name), second_factor=one.name in with_codes.split()
            )
            for one in people or PEOPLE
        }
    )
    return sign_ins


def cookie_of(sign_ins: PageSessions, name: str) -> str:
    """The cookie of somebody who has just signed in."""
    cookie = sign_ins.begin(name, Way.ADDRESS)
    assert cookie is not None
    return cookie
