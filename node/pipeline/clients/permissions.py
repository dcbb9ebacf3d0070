"""Decide who may read which data of an institution: `get_access_rights` serves the API, copies and the page.

An institution's own clients and staff read everything. A third party, such as a trust bank, and its staff
read what its settings allow. The provider's operators manage the node, which gives them no access to an
institution's data. Neither has its desk, except at the firms that have granted it roles.
"""

from collections.abc import Set as AbstractSet
from dataclasses import dataclass, replace
from enum import Enum, StrEnum, auto
from functools import lru_cache

from canonical.message import Kind, Role
from node.pipeline.clients.client import Client

AGREED = "agreed"  # as `drop_copy`: copies wait until both sides agree


class Permission(Enum):
    """A kind of access that a client or user may have.

    `AccessRights.copy_scope` limits what it sees of a trade.
    """

    OWN = auto()  # its own messages and deliveries
    TRADES = auto()  # the institution's trades
    INSTITUTION = auto()  # the institution's daily status, rules, statistics and scorecards
    ACT = auto()  # act for the institution on the web page
    APPROVE = auto()  # approve a colleague's action
    NODE = auto()  # status of the node, its clients and links, without trade figures
    CASH = auto()  # its funds' cash flows; for a third party, only those of agreed trades
    ADMINISTER = auto()  # propose and approve changes to the institution's users
    DESK = auto()  # act for the firms that have granted roles, and see their queues together


_READING = frozenset({Permission.OWN, Permission.TRADES, Permission.INSTITUTION, Permission.CASH})
_FIGURES = frozenset({Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION})


class PageRole(StrEnum):
    """A user's role on the web page. All but `operate` may also view."""

    LOOK = "look"
    ACT = "act"
    APPROVE = "approve"
    OPERATE = "operate"
    ADMINISTER = "administer"


@dataclass(frozen=True, slots=True)
class StaffMember:
    """A user of the web page, with at least one role. client: whose permissions the user shares, if any.

    institution: the employer's LEI; empty for the provider's operators. shown: LEIs of the institutions whose
    figures operators may see. is_desk: one of the provider's staff, to whom firms can grant roles.
    """

    roles: AbstractSet[PageRole]
    institution: str = ""
    client: Client | None = None
    shown: AbstractSet[str] = frozenset()
    is_desk: bool = False


@dataclass(frozen=True, slots=True)
class DropCopyScope:
    """The trade data that a third party receives. role: of the institution that it serves.

    copies: kinds of counterparty message. at_once: even before both parties agree. results: status updates of
    agreed trades. funds: the account codes that it holds; empty for all.
    """

    role: Role
    copies: AbstractSet[Kind]
    at_once: bool
    results: bool
    funds: AbstractSet[str]


@dataclass(frozen=True, slots=True)
class AccessRights:
    """The permissions of a client or user on one institution's data.

    client: empty for a user who may read what any of the institution's clients sent. institution: its LEI;
    empty for a provider's operator. copy_scope: a third party's limits; None for full access. shown: LEIs of
    the institutions whose figures Permission.NODE may show.
    """

    client: str
    institution: str
    allowed: AbstractSet[Permission]
    copy_scope: DropCopyScope | None = None
    shown: AbstractSet[str] = frozenset()


def get_access_rights(reader: Client | StaffMember) -> AccessRights:
    """Return the permissions of a client or a user of the page."""
    return _of_staff(reader) if isinstance(reader, StaffMember) else _of_client(reader)


def _of_staff(person: StaffMember) -> AccessRights:
    """Return the rights of a user's institution or client, limited by the user's roles."""
    whole = _of_client(person.client) if person.client else AccessRights("", person.institution, _READING)
    allowed = {Permission.DESK} if person.is_desk else set[Permission]()
    if whole.institution and person.roles - {PageRole.OPERATE}:
        allowed |= whole.allowed
        speaks = person.client is None or person.client.sends_trades
        if speaks:
            allowed |= {right for role, right in _SPEAKING.items() if role in person.roles}
    if PageRole.OPERATE in person.roles:
        return replace(whole, allowed=frozenset({*allowed, Permission.NODE}), shown=person.shown)
    return replace(whole, allowed=frozenset(allowed))


_SPEAKING = {
    PageRole.ACT: Permission.ACT,
    PageRole.APPROVE: Permission.APPROVE,
    PageRole.ADMINISTER: Permission.ADMINISTER,
}


@lru_cache(maxsize=1024)  # called for every answer; constant for a client
def _of_client(client: Client) -> AccessRights:
    settings, own = client.settings, client.institution
    if not settings.drop_copy:
        return AccessRights(client.name, own.lei, _READING)
    copy_scope = DropCopyScope(
        role=own.role,
        copies=frozenset(settings.copies),
        at_once=settings.drop_copy != AGREED,
        results=bool(settings.result),
        funds=frozenset(settings.funds),
    )
    # cash totals require copies that contain amounts
    cash = {Permission.CASH} if copy_scope.copies & _FIGURES else set[Permission]()
    return AccessRights(
        client.name, own.lei, frozenset({Permission.OWN, Permission.TRADES, *cash}), copy_scope
    )
