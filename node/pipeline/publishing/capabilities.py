"""What each member's release supports, as the members announce it on the ledger.

A feature that other members must understand gets its own record and a Capability. Write that record only
once `list_lacking` names none of its readers. Governance acts cannot depend on capabilities: releases before
0.6.0 skip the announcements, and all members must judge an act alike.

A member announces a release's new capabilities only once its upgrade is final (`upgrade_state`). Ask about
this node too, so that the record waits for that. Nodes repeat their announcements when a member's release
changes.
"""

import sqlite3
from collections.abc import Iterable
from enum import StrEnum
from functools import lru_cache
from typing import Final, NamedTuple

from pydantic import TypeAdapter

from node.core.ledger.entry import CapabilitiesEntry
from node.core.store.store import drop_setting, read_setting, save_setting

_ANNOUNCED: Final = "capabilities/"


class Capability(StrEnum):
    """A feature of a release. This release has them all. Names are never reused."""

    GENERATION_SALT = "generation-salt"  # node.pipeline.history.generations
    TABLE_ANSWERS = "table-answers"  # node.pipeline.clients.table_answers
    DISCREPANCY_FIELDS = "discrepancy-fields"  # CustodianAnswer.discrepancies
    CURRENCY_CALENDARS = "currency-calendars"  # node.pipeline.terms.trade_rules, for a market of XS bonds
    PAIRINGS = "pairings"  # node.pipeline.settlement.pairing
    CLEARANCES = "clearances"  # node.pipeline.trade_notes.clearance, and the findings that need one
    DISCLOSED_SSIS = "disclosed-ssis"  # node.pipeline.settlement.ssi_disclosure, and its late release
    CLOSED_DAYS = "closed-days"  # node.pipeline.settlement.closed_days: its hold, question and answer
    CONFLICTS = "conflicts"  # node.pipeline.settlement.conflicts: its hold and answer
    ANSWER_PACKS = "answer-packs"  # node.pipeline.publishing.answer_pack
    WITHDRAWALS = "withdrawals"  # node.pipeline.settlement.queued_instructions
    OBJECTIONS = "objections"  # canonical.journal.objections and raises: their hold and answer
    ORDER_TOTALS = "order-totals"  # node.pipeline.inbound.working_orders: Clearance.total


class Announcement(NamedTuple):
    """A member's last announcement. upgraded: where it last announced an upgrade; 0 if it never has."""

    names: tuple[str, ...]
    position: int
    upgraded: int


_ANNOUNCEMENT: Final = TypeAdapter(Announcement)


def list_lacking(connection: sqlite3.Connection, capability: Capability, members: Iterable[str]) -> list[str]:
    """List the members that have not announced a capability."""
    return [sp for sp in members if (one := _read(connection, sp)) is None or capability not in one.names]


def find_announced(connection: sqlite3.Connection, capability: Capability, sp: str) -> int | None:
    """Return the position of the last upgrade of a member that has a capability; None if it lacks that."""
    one = _read(connection, sp)
    return one.upgraded if one is not None and capability in one.names else None


def list_upgraded_since(connection: sqlite3.Connection, position: int, members: Iterable[str]) -> list[str]:
    """List the members that may have applied the entry at a position with an earlier release."""
    return [sp for sp in members if (one := _read(connection, sp)) is not None and one.upgraded > position]


def record_capabilities(
    connection: sqlite3.Connection, sp: str, position: int, entry: CapabilitiesEntry, *, has_run: bool
) -> None:
    """Apply a member's announcement. has_run: its node has run before, perhaps with another release."""
    last = _read(connection, sp) or Announcement((), 0, 0)
    upgraded = position if has_run and last.names != entry.names else last.upgraded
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
