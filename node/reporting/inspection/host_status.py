"""The state of a member's two hosts, which a running node with [standby] writes for `yakujo status`."""

from pathlib import Path
from typing import Literal

from pydantic import ValidationError

from node.core.base.output_model import OutputModel

_FILE = "host.json"


class HostStatus(OutputModel):
    """This host's role, and the state of the standby.

    active_host, epoch: by the ledger; None and 0 before takeover is possible. has_lease: this host may serve
    clients. other_silent_seconds: since the other host last responded. behind_blocks: those that the standby
    has yet to apply; None if unknown. behind_seconds: since it last had them all. settings_differ: the parts
    of the settings that differ between the hosts; only keys are compared across releases. other_release: as
    last reported. skipped_from: the first of its firms' entries that the standby has skipped, because a later
    release wrote it. The standby then does not take over.
    """

    host: str
    role: Literal["active", "standby"]
    active_host: str | None
    epoch: int
    has_lease: bool
    other_host: str | None
    other_silent_seconds: float
    behind_blocks: int | None
    behind_seconds: float | None
    settings_differ: tuple[str, ...]
    release: str | None = None
    other_release: str | None = None
    skipped_from: int | None = None

    @property
    def lines(self) -> tuple[tuple[str, str], ...]:
        """The rows of `yakujo status`, each with its label."""
        is_active = self.role == "active"
        lease = "holds the lease" if self.has_lease else "waits for its lease"
        is_named = self.active_host == self.host  # it has just taken over, or is still catching up
        standby = "standby, waiting" if is_named else f"standby of {self.active_host or 'the primary'}"
        role = f"active, {lease}" if is_active else standby
        lag = f"{self.behind_blocks} blocks behind" if self.behind_blocks is not None else "lag unknown"
        if self.skipped_from is not None:
            lag = f"cannot take over: it has skipped entries of a later release; {lag}"
        elif self.release != self.other_release and self.other_release is not None:
            lag += f", on release {self.other_release if is_active else self.release}"
        same = "equal" if self.other_release == self.release else "not compared"
        differ = f"differ in {', '.join(self.settings_differ)}" if self.settings_differ else same
        release = f"release {self.other_release or 'unknown'}"
        seen = f"{self.other_host}, {release}, seen {self.other_silent_seconds:.0f} s ago, settings {differ}"
        silent = f"no response for {self.other_silent_seconds:.0f} s"
        count = self.epoch - 1  # the first host starts epoch 1 itself
        takeovers = f"takeovers so far: {count}" if self.epoch else "takeover is not enabled"
        return (
            ("host", f"{self.host}, {role}, {takeovers}"),
            ("other host", seen if self.other_host is not None else silent),
            ("standby", lag),
        )


def write_host_status(folder: Path, status: HostStatus) -> None:
    """Replace the file in a data folder atomically, without fsync: it need not survive a power cut."""
    part = folder / f".{_FILE}.part"
    part.touch(mode=0o600)
    part.write_text(status.model_dump_json())
    part.replace(folder / _FILE)


def read_host_status(folder: Path) -> HostStatus | None:
    """Read the last host status in a data folder; None if it is missing or invalid."""
    try:
        return HostStatus.model_validate_json((folder / _FILE).read_bytes())
    except (OSError, ValidationError):
        return None
