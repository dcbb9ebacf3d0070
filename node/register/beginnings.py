"""Which SPs have been able to read all of a relationship, from its first message on: part of the register."""

from collections.abc import Callable, Collection

from node.network.network_file import Delegation, Network

DelegationAt = Callable[[str, str, int], Delegation | None]
"""What an SP acted with for an institution at a position: LEI, SP, position."""


class Beginnings:
    """Who acted for institutions when they came into the network, and where relationships began since."""

    def __init__(self, genesis: Network, delegation: DelegationAt) -> None:
        self._genesis = genesis
        self._delegation = delegation
        self._first: dict[str, Delegation] = {}
        self._begun: dict[tuple[str, str], int] = {}

    def delegated(self, lei: str, delegation: Delegation) -> None:
        """Note that an institution has let an SP act for it: of one that came later, the first counts."""
        if lei not in self._genesis.by_lei:
            self._first.setdefault(lei, delegation)

    def related(self, broker: str, investor: str, position: int) -> None:
        """Note that two institutions have begun their relationship at a position."""
        self._begun[broker, investor] = position

    def knows_all(self, sp: str, broker: str, investor: str, held: Collection[str] | None = None) -> bool:
        """Whether the SP has acted for one of the two since they confirm trades with one another.

        held: the public encryption keys of which it has the private ones, if they are to be those of then.
        """
        begun = self._begun.get((broker, investor))
        known = (
            self._founding(lei, sp) if begun is None else self._delegation(lei, sp, begun)
            for lei in (broker, investor)
        )
        return any(one is not None and (held is None or one.encryption_key in held) for one in known)

    def _founding(self, lei: str, sp: str) -> Delegation | None:
        """What the SP acted with for the institution when that came into the network."""
        founded = self._genesis.by_lei.get(lei)
        known = founded.delegations if founded is not None else ()
        first = self._first.get(lei)
        return next((d for d in (*known, *([first] if first is not None else [])) if d.sp == sp), None)
