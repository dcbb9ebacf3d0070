"""One node with both firms' desks in every format and their custodians. Tests script each message."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import date
from pathlib import Path

from desk_messages import NEW, WRITERS, Draft, write_acceptance
from desk_truth import Habits
from simulated_desks import DESK_CLIENTS, ROLES

from adapters.clock import current_time
from canonical.contracts import NEWEST
from node.reporting.breaks.base.queue_models import QueueItem
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.stores.store_reader import open_reader

SERVED = {"sp1": (BROKER, INVESTOR, RIVAL)}
BLOCK = replace(Habits(0, (), funds=2).open_block(date(2026, 11, 20)), isin="JP3633400001", order="ORDER1")
HOLIDAYS = {
    "name": "JPX",
    "first": date(2026, 1, 1),
    "last": date(2027, 12, 31),
    "closed": [date(2026, 11, 23)],
}
_FORMATS = {"MT": "mt", "se": "iso", "CS": "csv"}


class Desks:
    """Sends the desks' messages. Each method returns what the desks receive in turn, by client."""

    def __init__(self, scene: Scene) -> None:
        self.scene, self.node = scene, scene.sp1

    async def state(self, firm: str, kind: str, reference: str, **changes) -> dict[str, str]:
        """Send a statement. changes: fields of `Draft`."""
        return await self.send(firm, kind, write(firm, kind, reference, **changes))

    async def accept(self, firm: str, kind: str, reference: str, about: str) -> dict[str, str]:
        """Send an affirmation or a consent."""
        return await self.send(firm, kind, write_acceptance(kind, firm, reference, about, "20261120"))

    async def send(self, firm: str, kind: str, *raws: bytes) -> dict[str, str]:
        """Send messages of one format."""
        before, received = len(self.node.link.sent), dict[str, str]()
        for raw in raws:
            await self.node.arrives(f"{ROLES[firm]}-desk-{_FORMATS.get(kind[:2], 'fix')}", raw)
        await self.scene.settled()
        for one in self.node.link.sent[before:]:
            text = one.raw.decode("cp932" if one.client.endswith("csv") else "utf-8").replace("\x01", "|")
            received[one.client] = received.get(one.client, "") + text
        return received

    def queue(self, firm: str) -> tuple[QueueItem, ...]:
        """Read a firm's work queue."""
        with open_reader(self.node) as view, TradeIndex(self.node.folder) as index:
            return WorkQueueReader(firm).read(view, index, current_time(), 60).items

    def statuses(self) -> list[str]:
        """List each trade's last status."""
        query = "SELECT status, MAX(rowid) FROM outcome WHERE trade IS NOT NULL GROUP BY trade"
        return [status for status, _ in self.node.rows(query)]


def write(firm: str, kind: str, reference: str, **changes) -> bytes:
    """Write a statement of BLOCK."""
    usual = {
        "action": NEW,
        "earlier": "",
        "block": BLOCK,
        "fund": None,
        "order": BLOCK.order,
        "allocation": "",
    }
    usual |= {"group": f"GROUP{ROLES[firm][0]}", "names_custodians": False}
    return WRITERS[kind](Draft(firm, reference, **usual | changes))


@asynccontextmanager
async def open_desks(
    folder: Path,
    *,
    has_ssis: bool = True,
    contract: str = NEWEST,
    own_figures_first: bool = False,
    confirm_by_acceptance: bool = False,
    plan: dict | None = None,
    terms: dict | None = None,
    **custodian,
) -> AsyncIterator[Desks]:
    """Run the node. plan, terms: what differs in network and rules. custodian: the manager's settings."""
    scene = in_folder(folder, MemoryLedger(), {}, SERVED, has_ssis=has_ssis)
    agreeing = {"own_figures_first": own_figures_first, "confirm_by_acceptance": confirm_by_acceptance}
    node, rules = scene.sp1, {"agreeing": agreeing, **(terms or {})}
    plan = {"replicas": 1, "calendars": [HOLIDAYS], **(plan or {})}
    node.network = founded(SERVED, contract, also=tuple(BLOCK.funds), plan=plan, **rules)
    reads = {"MT548": "MT548"}
    node.clients = (
        *DESK_CLIENTS.values(),
        custodian_settings("mt", reads, name="broker-custodian", institution=BROKER),
        custodian_settings("mt", reads, name="manager-custodian", institution=INVESTOR, **custodian),
    )
    async with running(scene):
        yield Desks(scene)
