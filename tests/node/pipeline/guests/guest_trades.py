"""A sponsor and its guest at one node, each with a FIX client, and their trades for one fund."""

from contextlib import asynccontextmanager, closing
from dataclasses import dataclass
from datetime import date
from pathlib import Path

from scenes.messages import one_fund_trade
from scenes.messages.messages import fix
from scenes.nodes.api_routes import call_operation
from scenes.nodes.guest_scene import BIC, add_guests, let_sponsor, new_guest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, OPEN_FIGURES, client
from scenes.nodes.scene import DAY, Node, Scene, running, two_nodes
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to
from scenes.trading.trades import MORNING

from adapters.clock import epoch_microseconds
from node.consortium.network.guest import Guest
from node.consortium.network_state.ledger_time import to_microseconds
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.permissions import get_access_rights
from node.pipeline.guests.updates import GuestUpdate
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.unknown_codes import list_awaited_codes
from node.reporting.stats.period_trades import Period, PeriodCounter
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.search_query import SearchQuery

PRICE, NET = "6=2", "154=2000000"


def rewrite(raw: bytes, *pairs: str) -> bytes:
    """Replace texts in a FIX message, whose fields are separated by "|"."""
    text = raw.decode().replace("\x01", "|")
    for old, new in zip(pairs[::2], pairs[1::2], strict=True):
        text = text.replace(old, new)
    return fix(*(tuple(part.split("=", 1)) for part in text.split("|")[2:-2]))


def report(details: str = "", **head: str) -> bytes:
    """Build the broker's report to the guest."""
    return rewrite(one_fund_trade.report(PRICE, f"{NET}|{details}", **head), "ASMGJPJT", BIC)


def allocation(details: str = "", **head: str) -> bytes:
    """Build an asset manager's allocation to the broker."""
    return one_fund_trade.allocation(PRICE, f"{NET}|{details}", **head)


def build_scene(folder: Path, sponsor: str = BROKER) -> tuple[Scene, Node]:
    """Build two members, and return them with the node of the sponsor, which has a custodian."""
    scene = two_nodes(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, agreeing=OPEN_FIGURES)
    node = scene.sp1 if sponsor == BROKER else scene.sp2
    node.clients += (custodian_settings("mt", {"MT548": "MT548"}, institution=sponsor),)
    let_sponsor(node, sponsor)
    return scene, node


@dataclass
class Hosting:
    """A running scene with an admitted guest."""

    scene: Scene
    node: Node
    guest: Guest

    async def send(self, **messages: bytes) -> None:
        """Hand over each client's message in turn."""
        for name, raw in messages.items():
            await self.node.arrives(name, raw)
            await self.scene.settled()

    async def call(self, operation: str, name: str = "", **query: str):
        """Call the API as the sponsor."""
        rights = get_access_rights(build_client(self.node.clients[0], self.node.network, None))
        return await call_operation(self.node, operation, rights, name, **query)

    def find(self, counterparty: str) -> tuple[int, set[str]]:
        """Return how many trades a search finds, and the counterparties in the sponsor's report."""
        with closing(self.node.reading()) as connection, TradeIndex(self.node.folder) as index:
            index.catch_up(view := StoreReader(self.node.settings, self.node.network, connection), 60)
            found = index.search(BROKER, SearchQuery(counterparty=counterparty)).trades
            counted = PeriodCounter().count(view, Period(BROKER, DateRange(DAY, DAY)), DAY, 60)
            return len(found), {view.name_of(one.row.counterparty) for one in counted}

    def instructed(self, pattern: str = r"(?::23G:|REAG//|SAFE//)(\S+)") -> list[str]:
        """Return fields of the messages to the sponsor's custodian."""
        return list_sent_to(self.node, "custodian", pattern)


@asynccontextmanager
async def hosting(folder: Path, update: GuestUpdate | None = None, today: date = DAY, network=None):
    """Run a scene in which the guest has the FIX client that its sponsor's node lacks."""
    update = update or new_guest()
    scene, node = build_scene(folder, update.guest.sponsor)
    scene.sp1.network = scene.sp2.network = network or node.network
    node.today, offset = today, to_microseconds(MORNING) - epoch_microseconds()
    scene.sp1.clock = scene.sp2.clock = lambda: epoch_microseconds() + offset  # the trades are yet to settle
    async with running(scene):
        await add_guests(scene, node, update)
        await node.stop()
        node.clients += (client("fix" if node is scene.sp1 else "broker", institution=update.guest.id),)
        await node.start()
        await scene.settled()
        yield Hosting(scene, node, update.guest)


def list_awaited(node: Node):
    """List the unknown codes, each with the messages that wait for it."""
    with closing(node.reading()) as connection:
        codes = list_awaited_codes(StoreReader(node.settings, node.network, connection))
    return [(one.scheme, one.code, one.references) for one in codes]


def state_details(agent: str, account: str) -> str:
    """Return the FIX fields with the asset manager's agent and account."""
    place = "85=1|165=2|787=S|781=2|782=JJSDJPJT|783=B|784=10"
    return f"{place}|782={agent}|783=B|784=28|801=1|785={account}|786=10"
