"""The firms that are moving, or have moved, between a provider's nodes; part of the network state."""

from collections.abc import Mapping
from typing import Final

from node.consortium.network.act_moves import MoveFirm, MoveStep
from node.consortium.network.act_statements import Revoke
from node.consortium.network.network_file import Network
from node.consortium.network_state.member_changes import apply_statement
from node.consortium.network_state.proposals import ActRejectedError

_NEXT_STEPS: Final[Mapping[MoveStep | None, tuple[MoveStep, ...]]] = {
    None: (MoveStep.PREPARE,),
    MoveStep.PREPARE: (MoveStep.PAUSE, MoveStep.CANCEL),
    MoveStep.PAUSE: (MoveStep.SWITCH, MoveStep.PREPARE, MoveStep.CANCEL),
    MoveStep.SWITCH: (MoveStep.FINISH,),
}


class FirmMoves:
    """The state of all moves. Its collections are replaced and never changed, so any thread may read them.

    last: each firm's latest step.
    """

    def __init__(self) -> None:
        self.last: Mapping[str, MoveFirm] = {}
        self._absent = frozenset[tuple[str, str]]()

    def apply(self, sp: str, act: MoveFirm, network: Network) -> Network:
        """Apply a step that node `sp` has published, and return the network. Raises ActRejectedError."""
        lei, current = act.institution, self.find_open(act.institution)
        if not _is_delegated(act, network):
            raise ActRejectedError(f"the firm must have delegated to both {act.source} and {act.target}")
        providers = {one.sp: one.provider for one in network.nodes}
        if act.source == act.target or providers[act.source] != providers[act.target]:
            raise ActRejectedError(f"{act.source} and {act.target} are not two nodes of one provider")
        if sp != act.target and (sp, act.step) != (act.source, MoveStep.CANCEL):
            raise ActRejectedError(f"only {act.target} can take this step")
        if current is not None and (current.source, current.target) != (act.source, act.target):
            raise ActRejectedError(f"the firm is already moving from {current.source} to {current.target}")
        if act.step not in _NEXT_STEPS[current.step if current else None]:
            raise ActRejectedError(f"the step {act.step.value} is out of order")
        self._record(act)
        if act.step is not MoveStep.FINISH:
            return network
        ending = Revoke(institution=lei, number=1, sp=act.source)
        return apply_statement(network, network.by_lei[lei], ending, providers.__contains__)

    def review(self, network: Network) -> None:
        """End the moves of which a node has lost its delegation, so that the other one serves the firm."""
        for act in self.list_open():
            if not _is_delegated(act, network):
                remains = act.institution in network.served_by(act.target)
                self._record(act.model_copy(update={"step": MoveStep.FINISH if remains else MoveStep.CANCEL}))

    def find_open(self, lei: str) -> MoveFirm | None:
        """Return the latest step of a firm's unfinished move."""
        act = self.last.get(lei)
        return act if act is not None and act.step in _NEXT_STEPS else None

    def list_open(self) -> list[MoveFirm]:
        """List the latest step of each unfinished move."""
        return [act for act in self.last.values() if act.step in _NEXT_STEPS]

    def find_successor(self, lei: str, sp: str) -> str | None:
        """Return the node that already acts in place of `sp`, whose delegation is about to end."""
        act = self.last.get(lei)
        return act.target if act is not None and (act.source, act.step) == (sp, MoveStep.SWITCH) else None

    def has_left(self, lei: str, sp: str) -> bool:
        """Return whether a firm has moved away from a node, or its move there was cancelled."""
        return (lei, sp) in self._absent

    def is_closed(self, lei: str, sp: str) -> bool:
        """Return whether a node must neither take nor deliver a firm's messages."""
        act = self.find_open(lei)
        if act is not None and (sp == act.target or (sp == act.source and act.step is not MoveStep.PREPARE)):
            return True
        return self.has_left(lei, sp)

    def _record(self, act: MoveFirm) -> None:
        lei = act.institution
        if act.step in (MoveStep.FINISH, MoveStep.CANCEL):
            self._absent |= {(lei, act.source if act.step is MoveStep.FINISH else act.target)}
        self.last = {**self.last, lei: act}
        if act.step is MoveStep.PREPARE:
            self._absent -= {(lei, act.target)}


def _is_delegated(act: MoveFirm, network: Network) -> bool:
    return act.institution in network.served_by(act.source) & network.served_by(act.target)
