"""A broker and a manager with custodians, whose clerks correct rejected messages on the page."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from hashlib import sha256
from itertools import count

from lxml import html
from scenes.messages.messages import fix, report
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.nodes.scene import in_folder, running
from scenes.page.acting_firms import Desk
from scenes.page.data_cures import two_users
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians
from scenes.trading.corrected_tariffs import nets

from adapters.clock import epoch_microseconds
from canonical.contracts import NEWEST
from node.consortium.setup.page_settings import ApprovalSettings, PageSettings
from node.workflow.action_handlers.dispatcher import ActionDispatcher

COLUMNS = "Price,Broker,Fund,Side,Quantity,ISIN,Currency,Trade Date,Settle Date,"
COLUMNS += "Commission,Consumption Tax,Net Amount"
_FUNDS = (("F1", 20000, "56910,5691,56972601"), ("F2", 10000, "28455,2845,28486300"))
_ROW = "2845.5,19999,{},Buy,{},JP3633400001,JPY,2026-11-20,2026-11-25,{}\n"
_KEYS = {
    "reference": ("Trade Ref,Action,Order,", '"Trade Ref" = "reference", Action = "action", Order = "order"'),
    "row": ("Alloc ID,Action,Order,", '"Alloc ID" = "allocation_id", Action = "action", Order = "order"'),
    "none": ("Order,", 'Order = "order"'),
}


class Firm(Desk):
    """A firm with one system. Its clerk goes from the work queue through the page's own forms."""

    _files = count()

    async def arrives(self, *messages):
        """Have its system send these, one after the other."""
        for raw in messages:
            origin = f"a.csv:{next(self._files)}.1:{sha256(raw).hexdigest()}"
            await self.node.arrives(self.node.clients[0].name, raw, origin)
            await self.scene.settled()

    async def queue(self, cause=None):
        """List its work queue's items, or those of one cause."""
        found = await call_operation(self.node, "get_queue", person("system", self.lei).rights)
        return [one for one in found["items"] if cause in (None, one["cause"])]

    async def screen(self, path, browser=None):
        """Return a page's main element."""
        return html.fromstring((await (browser or self.clerk).get(path)).text).find(".//main")

    async def preview(self, changes, item=None):
        """Type new texts over the cells with some old ones, or names, and return the preview's path."""
        [item] = [item] if item else await self.queue("rejected")
        page = await self.screen(item["link"])
        [key] = page.xpath(".//button[@name='rejected']/@value") or [None]
        assert key, text_of(page)
        [form] = (await self.screen(f"/send?rejected={key}")).xpath(".//form")
        for old, new in changes.items():
            inputs = form.xpath(".//label/input[@value=$old or ../span/small=$old]", old=old)
            assert inputs, text_of(form)
            for one in inputs:
                one.value = new
        return (await self.clerk.post("/send", **dict(form.form_values()))).to

    async def fill(self, path):
        """Return the fields of a preview's button."""
        page = await self.screen(path)
        forms = page.xpath(".//form[contains(@action, '/now')]")
        assert forms, text_of(page)
        return dict(forms[0].form_values())

    async def correct(self, changes, item=None, **more):
        """Correct and send, and return the status."""
        path = await self.preview(changes, item)
        sent = await self.clerk.post(f"{path}/now", **await self.fill(path), **more)
        await self.scene.settled()
        return sent.to.rpartition("=")[2]

    @contextmanager
    def requiring_all(self, above):
        """Require a colleague's approval for everything from an amount on."""
        page = PageSettings(port=1, approvals=(ApprovalSettings(institution=self.lei, above={"JPY": above}),))
        self.node.desk.apply_settings(self.node.settings.model_copy(update={"page": page}))
        yield
        self.node.desk.apply_settings(self.node.settings)

    def answers(self):
        """List the answers to its system."""
        rows = self.node.rows(
            "SELECT bytes FROM delivery WHERE client = ? AND kind <> 'copy' ORDER BY number",
            self.node.clients[0].name,
        )
        return [raw.decode(errors="replace").replace("\x01", "|") for (raw,) in rows]


class Firms:
    """Both firms, and what their custodians get."""

    def __init__(self, scene, broker, manager):
        self.scene, self.broker, self.manager, self._custodians = scene, broker, manager, Custodians(scene)

    async def sent(self):
        """Return the new messages to the broker's custodian, and to the manager's."""
        await asyncio.sleep(3)  # of virtual time, in which the nodes look at incomplete sets and holds
        return [await self._custodians.take_new(sp) for sp in ("sp1", "sp2")]

    async def instructed(self):
        """Return their settlement amounts."""
        return [nets(one) for one in await self.sent()]


@asynccontextmanager
async def open_firms(folder, broker=None, manager=None, clock=epoch_microseconds):
    """Run both firms with these clients: by default FIX, and the shipped CSV layout."""
    scene, network = in_folder(folder, MemoryLedger(), {}), founded(SERVED, NEWEST)
    sides = (
        (scene.sp1, BROKER, broker or client("broker")),
        (scene.sp2, INVESTOR, manager or client("investor")),
    )
    for node in scene.nodes.values():
        node.network, node.clock = network, clock
    for node, lei, own in sides:
        rejecting = own.model_copy(update={"unknown_code_wait_seconds": 0})
        node.clients = (rejecting, custodian_settings("mt", {}, institution=lei))
        node.desk = ActionDispatcher(node.settings, network)
    scene.has_ssis = True
    async with running(scene), AsyncExitStack() as stack:
        desks = []
        for node, lei, _ in sides:
            users = await stack.enter_async_context(two_users(scene, node, lei))
            desks.append(Firm(lei, scene, node, users.page, users.clerk, users.approver))
        yield Firms(scene, *desks)


def table_client(folder, key="reference"):
    """The manager's link for its own table, whose trades have numbers, keyed rows or neither."""
    head, columns = _KEYS[key]
    (folder / "trades.toml").write_text(f"""
        format = "delimited"
        message = "trades"
        answer = ["result"]
        refusal = ["refusal"]
        layout.columns = {(head + COLUMNS).split(",")}
        table.key = "{key.replace("row", "allocation_id")}"
        table.columns = {{ {columns} }}
    """)
    for name in ("result", "refusal"):
        (folder / f"{name}.toml").write_text(f'extends = "delimited/{name}"\n')
    return client("investor", mappings=str(folder), reads={"trades": "trades"}, copies={})


def table(*orders, key="reference", action="New"):
    """A file with the trade of `report` for each order."""
    starts = {"reference": "{0},{2},{0},", "row": "{0}-{1},{2},{0},", "none": "{0},"}
    rows = (
        starts[key].format(one, fund[0], action) + _ROW.format(*fund) for one in orders for fund in _FUNDS
    )
    return f"{_KEYS[key][0]}{COLUMNS}\n{''.join(rows)}".encode()


def confirm(name, *changes, **stated):
    """The broker's FIX report. changes: pairs of old and new text, with | between fields."""
    text = report(name, **stated).decode().replace("\x01", "|").replace("22=4", "22=4|167=CS")
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    return fix(*(tuple(one.split("=", 1)) for one in text.split("|")[2:-2]))


def text_of(element):
    return " ".join(element.text_content().split())
