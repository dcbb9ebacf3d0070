"""The users who act for a guest: its own, one for each mail address, and its sponsor's staff.

Their logins name the guest, and every audit record has the login. So the record says which of the two acted.
"""

from collections.abc import Iterable, Iterator
from typing import Final, Literal

from canonical.guest_ids import is_guest_id
from node.consortium.network.guest import Guest
from node.core.base.identity import FOR_GUEST
from node.pipeline.clients.permissions import PageRole, StaffMember, get_access_rights
from node.workflow.users.roster_entry import RosterEntry
from node.workflow.users.user import User

GuestOrigin = Literal["entered", "link", "file", "unknown"]
"""How a guest's side arrived: from its sponsor's staff, its own user on the page, or its own system."""

_AT: Final = " at "


def list_guest_users(guests: Iterable[Guest]) -> Iterator[RosterEntry]:
    """Yield a user without a password for each mail address of the guests."""
    roles = frozenset({PageRole.ACT})
    for guest in guests:
        rights = get_access_rights(StaffMember(roles, guest.id))
        for address in guest.open_addresses:
            name = build_guest_login(address, guest.id)
            yield RosterEntry(person=User(name=name, full_name=address, rights=rights, roles=roles))


def act_for_guest(person: User, guest: Guest) -> User | None:
    """Return a user of the guest's sponsor with the same roles at the guest; None for anybody else."""
    roles = person.roles - {PageRole.OPERATE, PageRole.ADMINISTER}
    if person.rights.institution != guest.sponsor or person.rights.copy_scope is not None:
        return None
    rights = get_access_rights(StaffMember(roles, guest.id))
    name = build_sponsor_login(person.name, guest.id)
    return person.model_copy(update={"name": name, "rights": rights, "roles": roles})


def build_guest_login(address: str, guest: str) -> str:
    """Return the login of a guest's own user. One address may serve several guests."""
    return f"{address}{_AT}{guest}"


def build_sponsor_login(login: str, guest: str) -> str:
    """Return the login under which a sponsor's user acts for a guest."""
    return f"{login}{FOR_GUEST}{guest}"


def split_login(login: str) -> tuple[str, str]:
    """Return the user's own login or mail address, and the guest's id, which is empty for other users."""
    own, _, guest = login.partition(FOR_GUEST if FOR_GUEST in login else _AT)
    return (own, guest) if is_guest_id(guest) else (login, "")


def is_entered(login: str) -> bool:
    """Return whether a login is that of a sponsor's user who acts for a guest."""
    return FOR_GUEST in login


def is_at_guest(person: User) -> bool:
    """Return whether a user acts for a guest, and so may only work on its trades."""
    return is_guest_id(person.rights.institution)
