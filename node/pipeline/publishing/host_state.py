"""Record in the store which host of each member is active, and whether this store is a standby's."""

import sqlite3
from enum import StrEnum
from typing import NamedTuple

from adapters.errors import YakujoError
from node.core.base.exit_codes import STOPPED
from node.core.ledger.host_epoch import epoch_of
from node.core.store.store import drop_setting, read_setting, save_setting
from node.pipeline.publishing.recovery_state import end_recovery

RESTORING = "restoring"  # the setting that `yakujo node replace-store` leaves
_FOLLOWING = "following"


class StandbyOrigin(StrEnum):
    """How a store became a standby's."""

    COPY = "copy"  # made from a backup or from nothing
    DEMOTED = "demoted"  # its host found that another is active


class ActiveHost(NamedTuple):
    """The host that may publish a member's blocks. name: None in epoch 0, before any host is named."""

    name: str | None
    epoch: int


class HostSupersededError(YakujoError):
    """Another host of this member is active. A host with [standby] becomes its standby; any other stops."""

    exit_code = STOPPED

    def __init__(self, sp: str, active: str) -> None:
        super().__init__(
            f"the active host of {sp} is {active}, and this node.toml does not name it under [standby]. If "
            f'this is that host, add [standby] with host = "{active}". With another name it runs as a standby'
        )
        self.active = active


class OnStandbyError(YakujoError):
    """A command that writes was run on a standby, where its effect would be lost."""


def check_active(connection: sqlite3.Connection, sp: str) -> None:
    """Raise OnStandbyError if this store is a standby's."""
    if is_following(connection):
        raise OnStandbyError(describe_standby(connection, sp))


def describe_standby(connection: sqlite3.Connection, sp: str) -> str:
    """Return the text with which a standby refuses a command."""
    active = read_active_host(connection, sp).name or "the one with primary = true"
    return f"this host is a standby: run the command on the active host, {active}"


def read_active_host(connection: sqlite3.Connection, sp: str) -> ActiveHost:
    """Return a member's active host, as far as this store has read the ledger."""
    return ActiveHost(read_setting(connection, f"host/{sp}"), epoch_of(read_last_number(connection, sp)))


def read_last_number(connection: sqlite3.Connection, sp: str) -> int:
    """Return the number of a member's last valid block; 0 if it has none."""
    return int(read_setting(connection, f"seq/{sp}") or 0)


def record_active_host(connection: sqlite3.Connection, sp: str, host: str) -> None:
    """Record the host that a valid takeover names."""
    save_setting(connection, f"host/{sp}", host)


def has_standby(connection: sqlite3.Connection, sp: str) -> bool:
    """Return whether a member's active host works under a lease, so that a standby can take over."""
    return read_active_host(connection, sp).epoch > 0


def is_following(connection: sqlite3.Connection) -> bool:
    """Return whether this store is a standby's."""
    return read_standby_origin(connection) is not None


def read_standby_origin(connection: sqlite3.Connection) -> StandbyOrigin | None:
    """Return how this store became a standby's; None if it is not one."""
    found = read_setting(connection, _FOLLOWING)
    return StandbyOrigin(found) if found is not None else None


def begin_following(connection: sqlite3.Connection, origin: StandbyOrigin) -> None:
    """Make this store a standby's. Like a restored store, it adopts the blocks of the active host."""
    end_recovery(connection)
    save_setting(connection, _FOLLOWING, origin.value)
    save_setting(connection, RESTORING, read_setting(connection, RESTORING) or "1")


def end_following(connection: sqlite3.Connection) -> None:
    """Make this store the active host's. It finishes as a restore does, once it has read the ledger."""
    drop_setting(connection, _FOLLOWING)
