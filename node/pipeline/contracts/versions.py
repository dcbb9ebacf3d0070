"""The matching versions that this node has, and which one applies at a ledger position.

The position decides, because a change by clock time, or an overlap, could let two versions answer one trade.
A stop of matching voids any version that was scheduled for later.

A version's id covers its rejection texts. Explanations of differences are rendered later, so rewording them
needs no new version.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache

from canonical.base import Canonical
from canonical.contracts import CONTRACTS, FORGET, HALVES_OF, REMINDING, Reminding
from canonical.contracts.state import Decision, Entry, View
from canonical.rules.versions import RulesOn
from canonical.submission import Submission
from node.consortium.network_state.contract_history import ContractHistory
from node.pipeline.contracts.identity import contract_id


@dataclass(frozen=True, slots=True)
class MatchingVersion:
    """The id and entry points of one matching version: see canonical.contracts."""

    id: str
    apply: Callable[[View, Entry, RulesOn, str], Decision]
    forget: Callable[[View, tuple[str, ...]], dict[str, Canonical | None]]
    halves_of: Callable[[View, Submission], tuple[str, ...]]
    reminding: Reminding

    @property
    def name(self) -> str:
        """The version's name without its digest, such as "matching/1"."""
        return self.id.partition(":")[0]


class VersionSelector:
    """Selects the matching version for a ledger position. contracts: those installed, by id."""

    def __init__(self, history: ContractHistory, contracts: Mapping[str, MatchingVersion]) -> None:
        self._history = history
        self._contracts = contracts
        self._by_name = {one.name: one for one in contracts.values()}

    @property
    def ids(self) -> tuple[str, ...]:
        """The sorted ids of the installed versions."""
        return tuple(sorted(self._contracts))

    def at(self, position: int) -> MatchingVersion | None:
        """Return the matching version for a position; None if matching is stopped or it is missing.

        A network's first version is chosen by name; only votes give an id.
        """
        chosen = self._history.at(position).contract
        if chosen is None:
            return None
        return self._contracts.get(chosen) if ":" in chosen else self._by_name.get(chosen)


@cache
def installed_contracts() -> Mapping[str, MatchingVersion]:
    """Return the matching versions of this release, by id."""
    found = (
        MatchingVersion(contract_id(name), apply, FORGET[name], HALVES_OF[name], REMINDING[name])
        for name, apply in CONTRACTS.items()
    )
    return {one.id: one for one in found}
