"""Test users of the web page, who need no files on disk."""

from collections.abc import Mapping
from pathlib import Path

from founding import BROKER, INVESTOR

from node.clients.client import Client
from node.clients.reading_rights import PageRole, Staff, rights_of
from node.people.person import Person
from node.people.roster import Entry
from node.people.sign_ins import SignIns, Way


def person(
    name: str = "tanaka", institution: str = INVESTOR, *roles: str, client: Client | None = None
) -> Person:
    """A person of an institution, who looks if no roles are given."""
    held = frozenset(map(PageRole, roles or ("look",)))
    rights = rights_of(Staff(held, "" if client else institution, client))
    return Person(name=name, full_name=name.title(), rights=rights, roles=held)


PEOPLE = (
    person(),
    person("sato", BROKER),
    person("operator", "", "operate"),
)
"""One of the asset manager, one of the broker, and an operator of the SP."""


def let_in(
    data_folder: Path, *people: Person, passwords: Mapping[str, str] | None = None, with_codes: str = ""
) -> SignIns:
    """The sign-ins of a node to whose page these people may sign in. passwords: hashes, by name.

    with_codes: who needs a code from an app with it.
    """
    sign_ins, hashes = SignIns(data_folder), passwords or {}
    sign_ins.take_over(
        {
            one.name: Entry(
                person=one, password=hashes.get(one.name), second_factor=one.name in with_codes.split()
            )
            for one in people or PEOPLE
        }
    )
    return sign_ins


def cookie_of(sign_ins: SignIns, name: str) -> str:
    """The cookie of somebody who has just signed in."""
    cookie = sign_ins.begin(name, Way.ADDRESS)
    assert cookie is not None
    return cookie
