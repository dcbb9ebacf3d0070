"""Two firms at two providers, whose trades share the position of one fund."""

import itertools
import re
from contextlib import suppress
from html import unescape

import pytest_asyncio

from canonical.contracts import NEWEST
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.replica.assembly import business_date
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.nodes.scene import in_folder, running, until
from scenes.settlement.custodians import custodian_settings
from scenes.trading.amended_trades import Step, figures, report
from scenes.trading.trades import message

FUNDS = tuple(f"P{number}" for number in range(30))  # one position for each test
NUMBERS = itertools.count(1)
FURTHER, REPLACES = "It is a further trade", "It replaces the earlier trade"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory):
    found = in_folder(tmp_path_factory.mktemp("positions"), MemoryLedger(), {})
    for node in found.nodes.values():
        node.network = founded(SERVED, NEWEST, FUNDS, agreeing={"own_figures_first": False})
    for node, lei in ((found.sp1, BROKER), (found.sp2, INVESTOR)):
        node.clients = (custodian_settings("mt", {"MT548": "MT548", "MT545": "MT545"}, institution=lei),)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    found.sp2.clients += (client("fix"),)
    async with running(found):
        yield found


class Position:
    """Trades of 600 shares for one fund, and what each custodian holds of them."""

    def __init__(self, scene, fund):
        self.scene, self.fund = scene, fund
        self.before = {node.sp: len(self.read(node)) for node in (scene.sp1, scene.sp2)}

    def terms(self, price):
        """Return the terms of a trade at a price."""
        order = {"client_order": f"O{self.fund}"}
        return {"funds": [f"{self.fund} 600"], "quantity": "600", "price": price, "links": order}

    async def play(self, *steps):
        """Send steps of `amended_trades` as the firms' staff."""
        for party, messages, *_ in steps:
            node, lei = (self.scene.sp1, BROKER) if party == "broker" else (self.scene.sp2, INVESTOR)
            parsed = tuple(message({"broker": BROKER, "investor": INVESTOR, **one}) for one in messages)
            await node.arrives(
                staff_name(lei), encode_staff_messages(parsed).replace(b'"jasdec"', b'"proprietary"')
            )
            await self.scene.settled()

    async def affirm(self, price):
        """Agree a trade by affirmation alone; return the broker's reference."""
        name = f"S{next(NUMBERS)}"
        affirmation = {"affirmation": f"U{name}", "answers": name, "affirmed": True}
        await self.play(report(name, **self.terms(price)), Step("manager", [affirmation]))
        return name

    async def allocate(self, price):
        """Agree a trade that both sides state; return the broker's reference."""
        name = f"S{next(NUMBERS)}"
        await self.play(figures(f"J{name}", **self.terms(price)), report(name, **self.terms(price)))
        return name

    @staticmethod
    def read(node):
        """Return all messages that a node's custodian has got."""
        query = "SELECT bytes FROM delivery WHERE client = 'custodian' ORDER BY number"
        return [raw.decode() for (raw,) in node.rows(query)]

    def sent(self, node, function="NEWM"):
        """Return the reference and gross price of each message that a custodian has got."""
        texts = (one for one in self.read(node)[self.before[node.sp] :] if f":23G:{function}" in one)
        return [
            (re.search(r"SEME//(\w+)", one)[1], int(re.search(r"ACTU/JPY(\d+)", one)[1])) for one in texts
        ]

    def prices(self):
        """Return the instructed prices at each custodian."""
        return [[price for _, price in self.sent(node)] for node in (self.scene.sp1, self.scene.sp2)]

    async def expect(self, broker, manager):
        """Wait until the custodians have instructions at these prices."""
        with suppress(TimeoutError):
            await until(lambda: self.prices() == [broker, manager])
        await self.scene.settled()
        assert self.prices() == [broker, manager], self.scene.sp2.rows("SELECT * FROM hold")


async def approve(firm, name, browser):
    text = (await firm.approver.get(f"/trades/{name}")).text
    form = r'action="(/trades/\w+/\w+)"(?:(?!</form>).)*name="proposal" value="([^"]+)'
    path, proposal = re.findall(form, text, re.DOTALL)[0]
    return (await browser.post(path, proposal=unescape(proposal), approves="Y")).to
