"""The history of which contract (matching version) decides each ledger position."""

from bisect import bisect_right
from typing import NamedTuple


class ContractChoice(NamedTuple):
    """The contract (matching version) that applies from position `since`; None if matching is stopped.

    contract: an id, or only the name for the network's first one. by: the position of the deciding vote, or
    -1 for the network file.
    """

    since: int
    contract: str | None
    by: int


class ContractHistory:
    """The matching versions chosen, by ledger position. The past never changes, except after a stop."""

    def __init__(self, first: str) -> None:
        self._chosen: tuple[ContractChoice, ...] = (ContractChoice(0, first, -1),)

    @property
    def all(self) -> tuple[ContractChoice, ...]:
        """All choices in order of their first position, including future ones."""
        return self._chosen

    @property
    def stopped_since(self) -> int | None:
        """The position from which matching is stopped; None if it is running."""
        last = self._chosen[-1]
        return last.since if last.contract is None else None

    @property
    def latest_name(self) -> str:
        """The name of the version that was chosen last, even if matching has been stopped since."""
        return next(one.contract for one in reversed(self._chosen) if one.contract).partition(":")[0]

    def at(self, position: int) -> ContractChoice:
        """Return the choice of contract that applies to the entry at a position."""
        return self._chosen[bisect_right(self._chosen, position, key=lambda one: one.since) - 1]

    def activate(self, contract: str, since: int, by: int) -> int:
        """Apply a contract from `since`, but not before `by` + 1, and return its actual first position.

        If matching is stopped, the contract resumes from the stop and decides the entries that waited.
        """
        stopped = self.stopped_since
        since = max(since, by + 1) if stopped is None else stopped
        kept = [one for one in self._chosen if one.since != since]
        self._chosen = tuple(sorted([*kept, ContractChoice(since, contract, by)], key=lambda one: one.since))
        return since

    def stop(self, by: int) -> int:
        """Stop matching after position `by`, cancel later activations, and return `by` + 1."""
        kept = [one for one in self._chosen if one.since <= by]
        self._chosen = (*kept, ContractChoice(by + 1, None, by))
        return by + 1
