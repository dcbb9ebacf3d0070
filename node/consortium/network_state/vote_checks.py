"""Checks that reject governance votes which could never take effect, or would do harm."""

from collections.abc import Mapping

from canonical.contracts import WITH_MARKETS
from node.consortium.network.act_descriptions import short_contract
from node.consortium.network.act_votes import ActivateContract, Quorum, SetQuorum
from node.consortium.network.network_file import Network
from node.consortium.network_state.contract_history import ContractHistory
from node.consortium.network_state.proposals import ActRejectedError


def check_activation(
    act: ActivateContract,
    contracts: ContractHistory,
    installed: Mapping[str, tuple[str, ...]],
    network: Network,
    needed: int,
) -> None:
    """Raise ActRejectedError if too few members have installed the contract, or its start is invalid.

    needed: how many members must have announced it, which equals the vote's quorum.
    """
    stopped = contracts.stopped_since
    if stopped is not None and (act.since is not None or act.notice):
        text = f"contracts are stopped since position {stopped}: what is activated judges from there on"
        raise ActRejectedError(f"{text}, so name no position and no notice")
    members = [member.sp for member in network.members]
    without = [sp for sp in members if act.contract not in installed.get(sp, ())]
    if len(members) - len(without) < needed:
        have = len(members) - len(without)
        raise ActRejectedError(
            f"{needed} members must have installed {short_contract(act.contract)}, and {have} have announced"
            f" it: not yet {', '.join(without)}"
        )


def check_markets(
    contracts: ContractHistory, installed: Mapping[str, tuple[str, ...]], network: Network
) -> None:
    """Raise ActRejectedError unless the chosen contract and every member's node support markets.

    A node without that support would derive a different network state.
    """
    chosen = contracts.all[-1].contract or ""
    if chosen.partition(":")[0] not in WITH_MARKETS:
        needed = min(WITH_MARKETS)
        raise ActRejectedError(f"markets need {needed}: vote on it first (yakujo propose contract {needed})")
    for member in network.members:
        names = {each.partition(":")[0] for each in installed.get(member.sp, ())}
        if not names & WITH_MARKETS:
            raise ActRejectedError(f"{member.sp} has no release yet that knows markets: wait until it has")


def check_stop(contracts: ContractHistory) -> None:
    """Raise ActRejectedError if matching is already stopped."""
    if (stopped := contracts.stopped_since) is not None:
        raise ActRejectedError(f"contracts are stopped since position {stopped} already")


def check_quorum(act: SetQuorum, quorums: Mapping[str, Quorum]) -> None:
    """Raise ActRejectedError if a proposed quorum is unreachable, unchanged, or for an unknown vote."""
    quorum = Quorum(act.over, act.part, act.of)
    if act.about not in quorums:
        raise ActRejectedError(f"members do not vote on {act.about}, but on {', '.join(sorted(quorums))}")
    if quorum.fault or quorums[act.about] == quorum:
        raise ActRejectedError(quorum.fault or f"{act.about} needs {quorum} of the members already")
