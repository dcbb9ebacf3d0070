"""Helpers for tests of contract versions: activation votes, and the results that nodes derived."""

from collections.abc import Mapping
from typing import Any

from node.consortium.network.act import ActivateContract
from node.core.ledger.entry import ActEntry
from node.pipeline.contracts.versions import MatchingVersion, installed_contracts
from scenes.ledger.forged_blocks import act, entries, publish_entries
from scenes.messages.messages import block, file, report
from scenes.nodes.scene import Node, Scene
from scenes.settlement.releases import with_contracts

BY_NAME: Mapping[str, MatchingVersion] = {one.name: one for one in installed_contracts().values()}
FIRST, SECOND = BY_NAME["matching/8"], BY_NAME["matching/9"]
ONLY_FIRST = with_contracts(FIRST)


def activate(contract: MatchingVersion = SECOND, **when: int) -> ActEntry:
    return act(ActivateContract(contract=contract.id, **when))


async def vote(scene: Scene, said: ActEntry, *sps: str) -> None:
    for sp in sps:
        await publish_entries(scene, scene.nodes[sp], said)


async def send_trade(scene: Scene, number: int) -> None:
    """Send both sides' messages for one trade, and wait until the nodes are idle."""
    await scene.sp1.arrives("broker", report(f"B-{number}"))
    await scene.settled()
    await scene.sp2.arrives("investor", file(block(f"A-{number}", order=f"B-{number}")))
    await scene.settled()


def contracts(node: Node) -> list[tuple[int, str]]:
    """List the matching version that decided each ledger position."""
    return node.rows("SELECT position, contract FROM decided ORDER BY position")


def names(node: Node) -> list[str]:
    return [contract.partition(":")[0] for _, contract in contracts(node)]


def read(node: Node) -> dict[str, list[tuple[Any, ...]]]:
    """All that a node has made of what it can read."""
    tables = {"decided": "position, digest, finality, contract", "outcome": "id, position, outcome"}
    tables |= {"said": "position, source, fault", "state": "key, value", "attested": "*", "spoke": "*"}
    return {name: sorted(node.rows(f"SELECT {what} FROM {name}")) for name, what in tables.items()}  # noqa: S608 - the names above


def waiting(node: Node) -> list[int]:
    return [position for (position,) in node.rows("SELECT position FROM deferred ORDER BY position")]


def faults(node: Node) -> list[str]:
    return [fault for (fault,) in node.rows("SELECT fault FROM act WHERE fault IS NOT NULL")]


def list_acts_of(node: Node, sp: str) -> list[ActEntry]:
    """The acts in blocks of an SP."""
    return [one.entry for one in entries(node) if isinstance(one.entry, ActEntry) and one.sp == sp]


async def restarted(node: Node, **changes: Any) -> None:
    await node.stop()
    for name, value in changes.items():
        setattr(node, name, value)
    await node.start()
