"""Quarantine: the state of a node that may have lost the end of its ledger.

Custodians may then have instructions that the node does not know, and SSIs and users may be out of date. The
node accepts and matches, but instructs nobody and signs nobody in until people have confirmed each of these.

The state is a file in the data folder, so that it outlasts the store, and is in backups and the mirror. Only
commands write it. The node copies it into the store, where the check of instructions reads it.

For example, a node is rebuilt from last night's backup, and clients resend the morning's trades. Their
instructions wait, because the custodian may have got them from the lost host.
"""

import sqlite3
from collections.abc import Iterable
from datetime import datetime
from pathlib import Path
from typing import Final

from pydantic import Field, ValidationError

from adapters.messages import CodedText
from canonical.guest_ids import is_guest_of
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.instruction import SettlementInstruction
from node.consortium.setup.settings import SettingsError
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.core.store.alarms import sync_alarms
from node.core.store.store import drop_setting, read_setting, save_setting

QUARANTINE_FILE: Final = "quarantine.json"
QUARANTINE: Final = "quarantine"  # the setting, and the alarm
_PAIRS: Final = {"instructed", "known_as", "paired_with"}  # not in the setting, which each check parses


class Quarantine(OutputModel):
    """A node's latest quarantine. since: the ledger is complete up to then; None if that is unknown.

    ssis, users: the firms that have yet to confirm theirs; the provider's own users go by its name. compared:
    the custodians that are confirmed. instructed: held instructions that a custodian has from the lost
    ledger. known_as: the custodian's reference for each. paired_with: the custodian's name and BIC, for each
    that takes this reference; the others are only dismissed. confirmations: who confirmed what, and when.
    """

    since: datetime | None
    ssis: tuple[str, ...]
    users: tuple[str, ...]
    sp: str
    compared: tuple[str, ...] = ()
    instructed: tuple[str, ...] = ()
    known_as: dict[str, str] = Field(default_factory=dict)
    paired_with: dict[str, tuple[str, str | None]] = Field(default_factory=dict)
    confirmations: tuple[str, ...] = ()
    has_ended: bool = False

    def blocks_sign_in(self, lei: str) -> bool:
        """Return whether a firm's users must wait. lei: empty for the provider's own."""
        return (lei or self.sp) in self.users or any(is_guest_of(lei, one) for one in self.users)


def check_quarantine(
    connection: sqlite3.Connection, message: SettlementInstruction, custodians: Iterable[str]
) -> Finding | None:
    """Return the finding that holds a new instruction, if any. It depends only on the setting QUARANTINE.

    custodians: the names of the clients that would get it.
    """
    if (text := read_setting(connection, QUARANTINE)) is None:
        return None
    state = Quarantine.model_validate_json(text)
    has_open_ssis = message.owner.lei in state.ssis or message.counterparty.lei in state.ssis
    if has_open_ssis or not set(custodians) <= set(state.compared):
        return build_finding("quarantine", Supplier.OPERATOR)
    return None


def is_in_quarantine(connection: sqlite3.Connection) -> bool:
    """Return whether any step of a quarantine is open."""
    return read_setting(connection, QUARANTINE) is not None


def store_quarantine(connection: sqlite3.Connection, state: Quarantine | None) -> None:
    """Copy the file's state into the store, and keep the alarm current."""
    if state is None or state.has_ended:
        drop_setting(connection, QUARANTINE)
        sync_alarms(connection, QUARANTINE, {})
    else:
        save_setting(connection, QUARANTINE, state.model_dump_json(exclude=_PAIRS))
        sync_alarms(connection, QUARANTINE, {QUARANTINE: CodedText("alarm_quarantine")})


def read_quarantine(data_folder: Path) -> Quarantine | None:
    """Read the node's latest quarantine; None if it never had one. Raises SettingsError."""
    path = data_folder / QUARANTINE_FILE
    try:
        return Quarantine.model_validate_json(path.read_bytes())
    except FileNotFoundError:
        return None
    except ValidationError as error:
        raise SettingsError(f"{path} is damaged: put back its copy from a backup") from error


def is_quarantined(data_folder: Path) -> bool:
    """Return whether the file has an open step. Raises SettingsError."""
    state = read_quarantine(data_folder)
    return state is not None and not state.has_ended


def write_quarantine(data_folder: Path, state: Quarantine) -> None:
    """Replace the file durably."""
    write_private(data_folder / QUARANTINE_FILE, state.model_dump_json(indent=2).encode())
