"""The roles that firms have granted to users of the provider's desk.

A desk user has one sign-in, and no firm. For each firm that has granted roles, the roster derives a further
user, whose login names that firm. So every view and handler checks one firm's rights, as for its own staff.
"""

from collections.abc import Iterable
from typing import NamedTuple

from node.core.base.identity import build_desk_login, is_same_person
from node.pipeline.clients.people_changes import DESK_ROLES, ChangeState, PeopleChange
from node.pipeline.clients.people_records import PeopleAction
from node.pipeline.clients.permissions import PageRole, Permission, StaffMember, get_access_rights
from node.workflow.users.user import User


class DeskGrant(NamedTuple):
    """A firm's grant to the desk user with the login `name`."""

    institution: str
    name: str
    full_name: str
    roles: tuple[PageRole, ...]


def list_grants(changes: Iterable[PeopleChange]) -> list[DeskGrant]:
    """List the grants that are in force after the firms' changes."""
    grants = dict[tuple[str, str], DeskGrant]()
    for change in (one for one in changes if one.state is ChangeState.DONE):
        proposal, key = change.proposal, (change.institution, change.proposal.name)
        if proposal.action is PeopleAction.GRANT:
            roles = tuple(role for role in DESK_ROLES if role in proposal.roles)
            grants[key] = DeskGrant(*key, proposal.full_name, roles)
        elif proposal.action is PeopleAction.REVOKE:
            grants.pop(key, None)
    return [grants[key] for key in sorted(grants)]


def act_for_firm(person: User, grant: DeskGrant) -> User | None:
    """Return a desk user with a grant's roles; None if the provider has given the login to somebody else."""
    if not person.may(Permission.DESK) or not is_same_person((person.full_name,), (grant.full_name,)):
        return None
    roles, name = frozenset(grant.roles), build_desk_login(person.name, grant.institution)
    rights = get_access_rights(StaffMember(roles, grant.institution))
    return person.model_copy(update={"name": name, "rights": rights, "roles": roles})
