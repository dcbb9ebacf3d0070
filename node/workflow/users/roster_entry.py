"""A user who may sign in, and the effect of a firm's changes on the users that the provider's files list."""

import hashlib
import json
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Any

from node.core.base.identity import is_same_person
from node.core.base.output_model import OutputModel
from node.pipeline.clients.people_changes import APPROVALS, FIRM_ROLES, ChangeState, PeopleChange
from node.pipeline.clients.people_records import PeopleAction
from node.pipeline.clients.permissions import PageRole, Permission, StaffMember, get_access_rights
from node.workflow.users.invitations import INVITATION_MICROSECONDS, Invitation
from node.workflow.users.user import User


class RosterEntry(OutputModel):
    """A user who may sign in. password: its hash. second_factor: whether a TOTP code is needed.

    change: the id of the firm's last change to the user. tokens: the digests of a desk user's API tokens.
    """

    person: User
    password: str | None = None
    second_factor: bool = False
    change: str | None = None
    invitation: Invitation | None = None
    tokens: tuple[str, ...] | None = None

    @cached_property
    def mark(self) -> str:
        """A digest of the user's rights and credentials. A session ends when this changes."""
        names = {"name", "full_name", "language"}
        counts = self.model_dump(mode="json", exclude={"person": names, "tokens": True})
        if self.change is None:  # sessions outlast an upgrade
            del counts["change"], counts["invitation"]
        return hashlib.sha256(json.dumps(_sort_lists(counts), sort_keys=True).encode()).hexdigest()[:16]

    def is_managed_by(self, lei: str) -> bool:
        """Return whether a firm may change this user: none of the provider's or a third party's staff."""
        rights = self.person.rights
        return (
            rights.institution == lei
            and rights.copy_scope is None
            and PageRole.OPERATE not in self.person.roles
            and not self.person.may(Permission.DESK)
        )


Entries = Mapping[str, RosterEntry]


def apply_changes(files: Entries, changes: Iterable[PeopleChange]) -> Entries:
    """Return the users after their firms' approved changes. files: the users in `people/`."""
    entries = dict(files)
    for change in (one for one in changes if one.state is ChangeState.DONE):
        name, action = change.proposal.name, change.proposal.action
        entry = entries.get(name)
        if entry is None and action is PeopleAction.ADD:
            entries[name] = _invite(_add(change), change)
        elif entry is None or not entry.is_managed_by(change.institution):
            continue
        elif action is PeopleAction.REMOVE:
            del entries[name]
        elif action is PeopleAction.ROLES:
            entries[name] = _change_roles(entry, change)
        elif action is PeopleAction.RESET and _is_same_holder(entry, change):
            has_newer_password = digest_password(files.get(name)) not in ("", change.proposal.file_password)
            entries[name] = entry if has_newer_password else _invite(entry, change)
    return entries


def digest_password(entry: RosterEntry | None) -> str:
    """Identify a user's password hash; empty without one."""
    return hashlib.sha256(entry.password.encode()).hexdigest() if entry and entry.password else ""


def _add(change: PeopleChange) -> RosterEntry:
    proposal = change.proposal
    roles = frozenset(proposal.roles).intersection(FIRM_ROLES)
    rights = get_access_rights(StaffMember(roles, change.institution))
    person = User(name=proposal.name, full_name=proposal.full_name, rights=rights, roles=roles)
    return RosterEntry(person=person, second_factor=proposal.second_factor)


def _change_roles(entry: RosterEntry, change: PeopleChange) -> RosterEntry:
    """Apply only the granted and revoked roles, so that the operator's edits of the others still count."""
    before, after = set(change.proposal.roles_before), set(change.proposal.roles).intersection(FIRM_ROLES)
    granted = after - before if _is_same_holder(entry, change) else set[PageRole]()
    roles = (entry.person.roles | granted) - (before - after) or frozenset({PageRole.LOOK})
    allowed = get_access_rights(StaffMember(roles, change.institution)).allowed
    rights = replace(entry.person.rights, allowed=allowed)
    return _update(entry, change, person=entry.person.model_copy(update={"roles": roles, "rights": rights}))


def _is_same_holder(entry: RosterEntry, change: PeopleChange) -> bool:
    """Return whether the login still belongs to the same person: the operator may have reused it."""
    return is_same_person((entry.person.full_name,), (change.proposal.full_name,))


def _invite(entry: RosterEntry, change: PeopleChange) -> RosterEntry:
    digests, invitation = tuple(one.code for one in change.approvals if one.code), None
    if change.password is None and len(digests) == APPROVALS:
        expires = change.approvals[-1].at + INVITATION_MICROSECONDS
        invitation = Invitation(change=change.id, digests=digests, expires=expires)
    return _update(entry, change, password=change.password, invitation=invitation)


def _update(entry: RosterEntry, change: PeopleChange, **values: Any) -> RosterEntry:
    """Build a changed entry anew: a copy would keep the cached `mark`."""
    fields = {name: getattr(entry, name) for name in RosterEntry.model_fields}
    return RosterEntry.model_validate(fields | values | {"change": change.id})


def _sort_lists(tree: Any) -> Any:
    """Sort all lists in a JSON tree, because they came from sets."""
    if isinstance(tree, dict):
        return {name: _sort_lists(value) for name, value in tree.items()}
    return sorted(map(str, tree)) if isinstance(tree, list) else tree
