"""Custodians of running nodes: their settings, the instructions they receive, and their answers."""

import re
from collections.abc import Iterable
from contextlib import closing

from node.consortium.setup.settings import ClientSettings
from node.pipeline.settlement.status.fund_status import FundSettlementStatus, list_settlement_statuses
from scenes.messages.messages import report
from scenes.messages.native_messages import split
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import Node, Scene
from scenes.settlement.custodians import custodian_settings


class Custodians:
    """Tracks the messages that each custodian has received since the last call."""

    def __init__(self, scene: Scene) -> None:
        self._scene = scene
        self._seen = {"sp1": 0, "sp2": 0}

    async def take_new(self, sp: str) -> list[str]:
        """The new messages, once the nodes have nothing more to do."""
        await self._scene.settled()
        query = "SELECT number, bytes FROM delivery WHERE client = 'custodian' AND number > ? ORDER BY number"
        rows = self._scene.nodes[sp].rows(query, self._seen[sp])
        self._seen[sp] = max((number for number, _ in rows), default=self._seen[sp])
        return [raw.decode() for _, raw in rows]


def status(about: str, told: str) -> bytes:
    """Build a custodian's status advice (MT548) for an instruction."""
    lines = (
        "{1:F01ASMGJPJTAXXX0000000000}{2:O5481815261218CUSTJPJTAXXX00010000012612181815N}{4:",
        *(":16R:GENL", f":20C::SEME//C{about[1:]}", ":23G:INST"),
        *(":16R:LINK", f":20C::RELA//{about}", ":16S:LINK"),
        *(":16R:STAT", f":25D::{told}", ":16S:STAT", ":16S:GENL", "-}"),
    )
    return "\r\n".join(lines).encode()


def find_matches(pattern: str, texts: list[str]) -> list[str]:
    return [match for text in texts for match in re.findall(pattern, text)]


def custodian(name: str, held: Iterable[str]) -> ClientSettings:
    """One of the asset manager's."""
    made = custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR, name=name)
    return made.model_copy(update={"funds": tuple(held)})


async def with_custodians(node: Node, **funds: Iterable[str]) -> None:
    """Give the asset manager these custodians, each with its funds."""
    await node.stop()
    node.clients = (node.clients[0], *(custodian(name, held) for name, held in funds.items()))
    await node.start()


def list_sent_to(node: Node, name: str, pattern: str = r":23G:(\S+)") -> list[str]:
    """List the matches of `pattern` in the messages to a custodian, in order: by default their functions."""
    rows = node.rows("SELECT bytes FROM delivery WHERE client = ? ORDER BY number", name)
    return find_matches(pattern, [raw.decode() for (raw,) in rows])


def settled(node: Node) -> tuple[FundSettlementStatus, ...]:
    """How the funds settle, as the asset manager reads it."""
    [(trade,)] = node.rows("SELECT DISTINCT trade FROM instruction")
    with closing(node.reading()) as connection:
        return list_settlement_statuses(connection, INVESTOR, trade)


async def agreed(scene: Scene, order: str) -> None:
    """Have both sides agree on a trade."""
    await scene.sp1.arrives("broker", report(order))
    await scene.sp2.arrives("iso", split("block-and-two-funds", order).replace(b">K1", f">K{order}".encode()))
    await scene.settled()


async def answered(scene: Scene, *messages: bytes, client: str = "custodian"):
    for raw in messages:
        await scene.sp2.arrives(client, raw)
        await scene.settled()
