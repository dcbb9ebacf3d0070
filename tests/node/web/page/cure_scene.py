"""A broker and a manager at two providers, each with a clerk, an approver and a custodian."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager
from hashlib import sha256

from scenes.ledger.adopted_markets import calendars
from scenes.ledger.forged_blocks import act, publish_entries
from scenes.ledger.managed_funds import submit_grant
from scenes.messages.messages import fix, report
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.nodes.scene import in_folder, running
from scenes.page.acting_firms import Desk
from scenes.page.data_cures import (
    two_users,
)
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians
from scenes.trading.corrected_tariffs import nets

from adapters.clock import epoch_microseconds
from canonical.contracts import NEWEST
from node.consortium.network.act import SetCalendar
from node.workflow.action_handlers.dispatcher import ActionDispatcher

DAY_MICROSECONDS = 86_400_000_000
COLUMNS = (
    "Trade Ref,Action,Price,Broker,Fund,Side,Quantity,ISIN,Currency,Trade Date,Settle Date,"
    "Commission,Consumption Tax,Net Amount"
)
MAPPING = f"""
format = "delimited"
message = "trades"
answer = ["result"]
refusal = ["refusal"]
layout.columns = {COLUMNS.split(",")}
table.key = "reference"
table.columns = {{ "Trade Ref" = "reference", Action = "action" }}
"""


class Firms:
    """A broker and a manager at two providers. The nodes' clocks show yesterday until `next_day`."""

    def __init__(self, scene, broker, manager):
        self.scene, self.broker, self.manager, self._custodians = scene, broker, manager, Custodians(scene)

    async def send(self, confirmed=None, allocated=None):
        """Send the broker's message, and then the manager's file."""
        if confirmed:
            await self.scene.sp1.arrives("broker", confirmed)
        if allocated:
            await self.scene.sp2.arrives("investor", allocated, f"a.csv:1.1:{sha256(allocated).hexdigest()}")
        await self.scene.settled()

    async def next_day(self):
        """Move the nodes' clocks on, and the ledger's by a vote."""
        for node in self.scene.nodes.values():
            node.clock = epoch_microseconds
        for node in self.scene.nodes.values():
            await publish_entries(self.scene, node, act(SetCalendar(calendar=calendars()[0])))

    async def instructed(self):
        """Return the new settlement amounts at the broker's custodian, and at the manager's."""
        await asyncio.sleep(2)  # of virtual time, in which the nodes look at waiting messages and holds
        return [nets(await self._custodians.take_new(sp)) for sp in ("sp1", "sp2")]


@asynccontextmanager
async def open_firms(folder, *, wait=0, has_ssis=True, rules=None, **investor):
    scene, network = in_folder(folder, MemoryLedger(), {}), founded(SERVED, NEWEST, **rules or {})
    sides = ((scene.sp1, BROKER, "broker", {}), (scene.sp2, INVESTOR, "investor", investor))
    for node in scene.nodes.values():
        node.network, node.clock = network, lambda: epoch_microseconds() - DAY_MICROSECONDS
    for node, lei, name, changes in sides:
        own = client(name, unknown_code_wait_seconds=wait, **changes)
        node.clients = (own, custodian_settings("mt", {}, institution=lei))
        node.desk = ActionDispatcher(node.settings, network)
    scene.has_ssis = has_ssis
    async with running(scene), AsyncExitStack() as stack:
        await submit_grant(scene)
        desks = []
        for node, lei, *_ in sides:
            users = await stack.enter_async_context(two_users(scene, node, lei))
            desks.append(Desk(lei, scene, node, users.page, users.clerk, users.approver))
        yield Firms(scene, *desks)


async def offers(firm):
    queue = await call_operation(firm.node, "get_queue", person("system", firm.lei).rights)
    keys = {one["key"] for one in queue["items"]}
    assert all(one["items"] and keys.issuperset(one["items"]) for one in queue["cures"])
    return queue["cures"]


def confirm(name, *changes, **stated):
    """The broker's report on shares. changes: pairs of old and new text."""
    text = report(name, **stated).decode().replace("22=4", "22=4\x01167=CS")
    for old, new in changes:
        text = text.replace(old, new)
    return fix(*(tuple(one.split("=", 1)) for one in text.split("\x01")[2:-2]))


def table(reference, action):
    funds = (("F1", 20000, "56910,5691,56972601"), ("F2", 10000, "28455,2845,28486300"))
    row = "{},{},2845.5,19999,{},Buy,{},JP3633400001,JPY,2026-11-20,2026-11-25,{}\n"
    return (f"{COLUMNS}\n" + "".join(row.format(reference, action, *one) for one in funds)).encode()


def open_with_table(folder, mapping=MAPPING, **options):
    (folder / "trades.toml").write_text(mapping)
    for name in ("result", "refusal"):
        (folder / f"{name}.toml").write_text(f'extends = "delimited/{name}"\n')
    return open_firms(folder, mappings=str(folder), reads={"trades": "trades"}, copies={}, **options)
