"""Tracking which SPs could read a relationship from its first message on; part of the network state."""

from collections.abc import Callable, Collection, Iterator, Sequence

from node.consortium.network.network_file import Delegation, Network

DelegationAt = Callable[[str, str, int], Delegation | None]
"""A lookup of a delegation by LEI, SP and ledger position."""


class RelationshipStarts:
    """A record of each institution's first delegation, and of the position where each relationship began.

    history: the state's own list of each network, with the position that set it.
    """

    def __init__(
        self, genesis: Network, delegation: DelegationAt, history: Sequence[tuple[int, Network]]
    ) -> None:
        self._history = history
        self._genesis = genesis
        self._delegation = delegation
        self._first: dict[str, Delegation] = {}
        self._begun: dict[tuple[str, str], int] = {}

    def record_delegation(self, lei: str, delegation: Delegation) -> None:
        """Record a delegation if it is the first of an institution that joined after the founding."""
        if lei not in self._genesis.by_lei:
            self._first.setdefault(lei, delegation)

    def record_relationship(self, broker: str, investor: str, position: int) -> None:
        """Set, or replace, the ledger position at which two institutions began their relationship."""
        self._begun[broker, investor] = position

    def iter_providers(self, broker: str, investor: str) -> Iterator[frozenset[str]]:
        """Yield the SPs that acted for either party of a relationship, after each act since it began."""
        begun = self._begun.get((broker, investor), -1)
        for position, network in self._history:
            parties = [network.by_lei[lei] for lei in (broker, investor) if lei in network.by_lei]
            if position >= begun and len(parties) > 1:
                yield frozenset(one.sp for party in parties for one in party.delegations)

    def list_all_providers(self, lei: str) -> frozenset[str]:
        """Return every SP that has ever acted for an institution."""
        versions = (one.by_lei.get(lei) for one in (self._genesis, *(one for _, one in self._history)))
        return frozenset(one.sp for firm in versions if firm is not None for one in firm.delegations)

    def served_from_start(
        self, sp: str, broker: str, investor: str, held: Collection[str] | None = None
    ) -> bool:
        """Return whether the SP acted for the broker or the investor when their relationship began.

        held: if given, that delegation's public encryption key must also be among these.
        """
        begun = self._begun.get((broker, investor))
        known = (
            self._founding(lei, sp) if begun is None else self._delegation(lei, sp, begun)
            for lei in (broker, investor)
        )
        return any(one is not None and (held is None or one.encryption_key in held) for one in known)

    def _founding(self, lei: str, sp: str) -> Delegation | None:
        """Return the SP's delegation from when the institution joined the network, if any."""
        founded = self._genesis.by_lei.get(lei)
        known = founded.delegations if founded is not None else ()
        first = self._first.get(lei)
        return next((d for d in (*known, *([first] if first is not None else [])) if d.sp == sp), None)
