"""Checks that reject governance votes which could never take effect, or would do harm."""

from collections.abc import Iterator, Mapping

from canonical.contracts import CONTRACTS, WITH_AGREED_TRADE, WITH_BONDS, WITH_MARKETS
from canonical.contracts.facade import Feature, has_feature
from canonical.rules import Rules
from canonical.rules.versioned import (
    list_matching5_settings,
    list_matching6_settings,
    list_matching7_settings,
    list_matching8_settings,
)
from node.consortium.network.act_descriptions import short_contract
from node.consortium.network.act_statements import CorrectEntry
from node.consortium.network.act_votes import (
    ActivateContract,
    AdmitInstitution,
    ListSecurities,
    Quorum,
    SetMarket,
    SetQuorum,
    Vote,
)
from node.consortium.network.network_file import Network
from node.consortium.network_state.contract_history import ContractHistory
from node.consortium.network_state.proposals import ActRejectedError

TAKEOVER_MEMBERS_MIN = 3  # a majority of the nats-servers must outlive one host
_DEFAULT_RULES = Rules()


class ReleaseLackingError(ActRejectedError):
    """An act needs a release that a node has not announced."""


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
        text = f"matching has been stopped since position {stopped}: the next version applies from there"
        raise ActRejectedError(f"{text}, so name no position and no notice")
    members = [member.sp for member in network.members]
    without = [sp for sp in members if act.contract not in installed.get(sp, ())]
    if len(members) - len(without) < needed:
        have = len(members) - len(without)
        raise ActRejectedError(
            f"{needed} members must have installed {short_contract(act.contract)}, but only {have} have"
            f" announced it: waiting for {', '.join(without)}"
        )


def list_needed_features(act: Vote) -> Iterator[tuple[str, frozenset[str]]]:
    """Yield each feature of a vote that older releases lack, with the matching versions that have it."""
    match act:
        case SetMarket():
            yield "markets", WITH_MARKETS
            if act.market.has_cycles_by_kind:
                yield "settlement cycles by kind of security", WITH_BONDS
        case ListSecurities() if any(one.has_newer_fields for one in act.securities):
            yield "kinds, coupons and English names of securities", WITH_BONDS
        case AdmitInstitution() if any(one.rules != _DEFAULT_RULES for one in act.relationships):
            for find, versions in (
                (list_matching8_settings, list_versions_with(Feature.TAXED_FEES)),
                (list_matching7_settings, list_versions_with(Feature.PART_TARIFFS)),
                (list_matching6_settings, WITH_AGREED_TRADE),
                (list_matching5_settings, WITH_BONDS),
            ):
                if keys := [key for one in act.relationships for key in find(one.rules)]:
                    yield f"rules with {keys[0]}", versions


def list_versions_with(feature: Feature) -> frozenset[str]:
    """Return the names of the matching versions that have a feature."""
    return frozenset(name for name in CONTRACTS if has_feature(name, feature))


def check_feature(
    feature: str,
    versions: frozenset[str],
    contracts: ContractHistory,
    installed: Mapping[str, tuple[str, ...]],
    network: Network,
) -> None:
    """Raise ActRejectedError unless the chosen contract and every member's node support a feature.

    feature: its name, in the plural. versions: those that have it. A node without that support would derive
    a different network state.
    """
    chosen = contracts.all[-1].contract or ""
    if chosen.partition(":")[0] not in versions:
        needed = next(name for name in CONTRACTS if name in versions)
        remedy = f"vote on it first (yakujo propose contract {needed})"
        raise ActRejectedError(f"{feature} need {needed}: {remedy}")
    check_releases(feature, versions, installed, network)


def check_takeover(installed: Mapping[str, tuple[str, ...]], network: Network, *, is_enabled: bool) -> None:
    """Raise ActRejectedError unless takeover can be enabled now.

    An older release would go on counting an old host's blocks. Takeover came with the release of matching/5,
    which every member must therefore have announced; it need not be active.
    """
    if is_enabled:
        raise ActRejectedError("takeover is enabled already")
    if len(network.members) < TAKEOVER_MEMBERS_MIN:
        raise ActRejectedError(
            f"takeover needs at least {TAKEOVER_MEMBERS_MIN} members, so that the ledger outlives a host: "
            f"this network has {len(network.members)}"
        )
    check_releases("takeover", WITH_BONDS, installed, network)


def check_added_nodes(installed: Mapping[str, tuple[str, ...]], network: Network) -> None:
    """Raise ActRejectedError unless all members' releases know added nodes.

    They came with the release of matching/7, which need not be active. An earlier release rejects the
    admission as unreadable, so all others must reject it too.
    """
    check_releases("added nodes", list_versions_with(Feature.REVISED_RULES), installed, network)


def check_releases(
    feature: str, versions: frozenset[str], installed: Mapping[str, tuple[str, ...]], network: Network
) -> None:
    """Raise ActRejectedError unless every node has announced one of these matching versions."""
    for member in network.nodes:
        announced = installed.get(member.sp, installed.get(member.provider, ()))  # it may not have run yet
        names = {each.partition(":")[0] for each in announced}
        if not names & versions:
            raise ReleaseLackingError(
                f"{member.sp} runs a release that does not support {feature}: wait until it upgrades"
            )


def find_backdating_remedy(
    contract: str | None, installed: Mapping[str, tuple[str, ...]], network: Network
) -> str | None:
    """Return what must happen before rules can start today or earlier; None if nothing.

    A quorum can activate a version that some members lack. Those would reject rules that the others accept.
    """
    if not has_feature(contract, Feature.REVISED_RULES):
        return "have the members vote in matching/7, which allows today and past dates"
    for member in network.members:
        if not any(has_feature(one, Feature.REVISED_RULES) for one in installed.get(member.sp, ())):
            return f"wait until {member.sp} has announced a release with matching/7"
    return None


def check_stop(contracts: ContractHistory) -> None:
    """Raise ActRejectedError if matching is already stopped."""
    if (stopped := contracts.stopped_since) is not None:
        raise ActRejectedError(f"matching has already been stopped since position {stopped}")


def check_quorum(act: SetQuorum, quorums: Mapping[str, Quorum]) -> None:
    """Raise ActRejectedError if a proposed quorum is unreachable, unchanged, or for an unknown vote."""
    quorum = Quorum(act.over, act.part, act.of)
    if act.about not in quorums:
        raise ActRejectedError(f"members do not vote on {act.about}, but on {', '.join(sorted(quorums))}")
    if quorum.fault or quorums[act.about] == quorum:
        raise ActRejectedError(quorum.fault or f"{act.about} needs {quorum} of the members already")


def check_correction(act: CorrectEntry, network: Network, position: int) -> None:
    """Raise ActRejectedError unless a party to a relationship corrects an entry before `position`."""
    sides = (act.broker, act.investor)
    if act.institution not in sides or sides not in network.first_rules:
        raise ActRejectedError("only the two firms of a relationship can correct its ledger entries")
    if act.position >= position:
        raise ActRejectedError("only an entry that is already on the ledger can be corrected")
