"""Find the firms that a recovered node cannot serve, because its backup is older than their move."""

from collections.abc import Iterator

from node.consortium.network.act_moves import MoveStep
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.keys.files import list_institutions
from node.operations.firm_move.firm_settings import list_firm_files


def list_missing_firms(settings: NodeSettings, state: NetworkState) -> Iterator[str]:
    """Yield a sentence for each firm that has moved here, and whose keys or files the node lacks."""
    for lei, move in sorted(state.moves.last.items()):
        has_arrived = move.target == settings.sp and move.step in (MoveStep.SWITCH, MoveStep.FINISH)
        if not has_arrived or lei not in state.served_by(settings.sp):
            continue
        present = {
            "keys": lei in list_institutions(settings.keys_folder),
            "client files": any(list_firm_files(settings, lei)),
        }
        if lacking := " and ".join(what for what, is_here in present.items() if not is_here):
            firm = f"{state.now.by_lei[lei].name} ({lei})"
            yield f"{firm} has moved here from {move.source}, but this node lacks its {lacking}."
