"""What each member's release supports, as the members announce it on the ledger.

A feature that other members must understand gets its own record and a Capability. Write that record only
once `list_lacking` names none of its readers. Governance acts cannot depend on capabilities: all members must
judge an act alike, even one that has yet to read the announcements.

A member announces a release's new capabilities only once its upgrade is final (`upgrade_state`). Ask about
this node too, so that the record waits for that. Nothing asks for what the previous release has: beside a
member without that, a node is suspended (`suspension`).
"""

import sqlite3
from collections.abc import Iterable
from functools import lru_cache
from typing import Final, NamedTuple

from pydantic import TypeAdapter

from node.core.ledger.entry import CapabilitiesEntry
from node.core.store.store import drop_setting, read_setting, save_setting

_ANNOUNCED: Final = "capabilities/"


class Capability(NamedTuple):
    """A feature that the previous release lacks. name: never reused. protection: for `yakujo status`."""

    name: str
    protection: str


DOUBTS: Final = Capability(
    "doubts", "a message that is not applied also holds what its firm sends through another provider"
)
GUEST_HANDOVER: Final = Capability("guest-handover", "a firm keeps its guests when it changes providers")
CONTINUING_TERMS: Final = Capability("continuing-terms", "new terms reach the rules signed for later dates")
DESK_GRANTS: Final = Capability("desk-grants", "a firm can grant access to its provider's desk")
ALLEGEMENTS: Final = Capability("allegements", "custodians' allegements outlast a restore or takeover")
CAPABILITIES: Final[tuple[Capability, ...]] = (
    DOUBTS,
    GUEST_HANDOVER,
    CONTINUING_TERMS,
    DESK_GRANTS,
    ALLEGEMENTS,
)
"""The capabilities of this release. The next release deletes them, since all its members have them."""

PREVIOUS_NAMES: Final = (
    "answer-packs", "clearances", "closed-days", "conflicts", "currency-calendars", "disclosed-ssis",
    "discrepancy-fields", "generation-salt", "objections", "order-totals", "pairings", "table-answers",
    "withdrawals",
)  # fmt: skip
"""The previous release's capabilities. It looks for these names, so every announcement has them."""


class Announcement(NamedTuple):
    """A member's last announcement. upgraded: where it last left an outdated release; 0 if it never has."""

    names: tuple[str, ...]
    position: int
    upgraded: int


_ANNOUNCEMENT: Final = TypeAdapter(Announcement)


def list_lacking(connection: sqlite3.Connection, capability: Capability, members: Iterable[str]) -> list[str]:
    """List the members that have not announced a capability."""
    return [sp for sp in members if capability.name not in (read_names(connection, sp) or ())]


def list_upgraded_since(connection: sqlite3.Connection, position: int, members: Iterable[str]) -> list[str]:
    """List the members that may have applied the entry at a position with an outdated release."""
    return [sp for sp in members if (one := _read(connection, sp)) is not None and one.upgraded > position]


def record_capabilities(
    connection: sqlite3.Connection, sp: str, position: int, entry: CapabilitiesEntry, *, was_outdated: bool
) -> None:
    """Apply a member's announcement. was_outdated: it may have skipped records until now."""
    last = _read(connection, sp) or Announcement((), 0, 0)
    upgraded = position if was_outdated and last.names != entry.names else last.upgraded
    text = _ANNOUNCEMENT.dump_json(Announcement(entry.names, position, upgraded))
    save_setting(connection, f"{_ANNOUNCED}{sp}", text.decode())


def forget_capabilities(connection: sqlite3.Connection, sp: str) -> None:
    """Void the announcement of a member that has changed its release, perhaps to an earlier one."""
    drop_setting(connection, f"{_ANNOUNCED}{sp}")


def read_names(connection: sqlite3.Connection, sp: str) -> tuple[str, ...] | None:
    """Return the names in a member's announcement; None if it has none."""
    return one.names if (one := _read(connection, sp)) is not None else None


def may_be_skipped(connection: sqlite3.Connection, sp: str, members: Iterable[str]) -> bool:
    """Return whether a member's announcement is missing, or older than an upgrade of one of `members`."""
    return (own := _read(connection, sp)) is None or bool(
        list_upgraded_since(connection, own.position, members)
    )


def _read(connection: sqlite3.Connection, sp: str) -> Announcement | None:
    text = read_setting(connection, f"{_ANNOUNCED}{sp}")
    return _parse(text) if text is not None else None


@lru_cache(maxsize=64)  # each instruction and each confirmation asks
def _parse(text: str) -> Announcement:
    return _ANNOUNCEMENT.validate_json(text)
