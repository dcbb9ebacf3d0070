"""Let a scene's node run as an earlier release announces itself, and finalize its upgrade."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from unittest.mock import patch

from node.consortium.network.act import InstalledContracts
from node.consortium.network_state.replay import load_network_state
from node.core.base.requests import send_request
from node.core.ledger.entry import CapabilitiesEntry
from node.daemon.operator_commands import FINALIZE, HOLD_UPGRADE, OperatorCommand
from node.daemon.reload import OperatorResult
from node.pipeline.contracts.versions import installed_contracts
from node.pipeline.replica.announcements import AnnouncementHandler
from node.reporting.inspection.upgrade_status import PendingUpgrade, read_pending_upgrade
from scenes.ledger.forged_blocks import act, publish_entries
from scenes.nodes.scene import Node, Scene

# The names that each release announces.
OF_0_9_0 = (
    "answer-packs", "clearances", "closed-days", "conflicts", "disclosed-ssis", "discrepancy-fields",
    "generation-salt", "pairings", "table-answers",
)  # fmt: skip
PENDING_0_10_0 = (*OF_0_9_0, "pending-2026-11-27", "release-0-10-0")
FINAL_0_10_0 = (
    *OF_0_9_0,
    "currency-calendars",
    "objections",
    "order-totals",
    "release-0-10-0",
    "withdrawals",
)


@asynccontextmanager
async def as_earlier_release(
    scene: Scene, *nodes: Node, names: tuple[str, ...] | None
) -> AsyncIterator[None]:
    """Stop nodes after they have announced an earlier release, and start them again when the block ends.

    names: None for a release without announcements. That release lacks the newest matching version.
    """
    ids = tuple(one.id for one in installed_contracts().values())[:-1]
    entries = [act(InstalledContracts(contracts=ids)), *([CapabilitiesEntry(names)] if names else [])]
    await scene.settled()
    with (
        patch.object(AnnouncementHandler, "announce"),
        patch.object(AnnouncementHandler, "announce_versions"),
    ):
        for node in nodes:
            await publish_entries(scene, node, *entries)
            await node.stop()
    yield
    for node in nodes:
        await node.start()
    await scene.settled()


async def upgrade(scene: Scene, *nodes: Node, names: tuple[str, ...] | None = FINAL_0_10_0) -> None:
    """Upgrade running nodes from the release that announces these names."""
    async with as_earlier_release(scene, *nodes, names=names):
        pass


def read_pending(node: Node) -> PendingUpgrade | None:
    """Return what `yakujo status` says of a node's upgrade."""
    with closing(node.reading()) as connection:
        return read_pending_upgrade(connection, load_network_state(connection, node.network), node.sp)


async def finalize(node: Node, *gone: str, wait: bool = False) -> OperatorResult:
    """Send the running node what `yakujo node finalize` does."""
    order = OperatorCommand(word=HOLD_UPGRADE if wait else FINALIZE, reference=" ".join(gone))
    raw = await asyncio.to_thread(send_request, node.settings.data_folder, order.model_dump_json().encode())
    return OperatorResult.model_validate_json(raw)


async def finalize_all(scene: Scene) -> None:
    """Finalize the upgrade of each running node, and let the scene settle."""
    await scene.settled()
    for node in (one for one in scene.nodes.values() if one.task is not None):
        assert (await finalize(node)).refused == ()
    await scene.settled()
