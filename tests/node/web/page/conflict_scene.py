"""Two nodes with custodians, and trades that the asset manager affirms against its own allocation."""

import itertools
import json
import re

import pytest_asyncio
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.nodes.scene import in_folder, running
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.stores.store_reader import open_reader
from scenes.trading.trades import message
from stdnum import isin

from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.staff import encode_staff_messages
from node.pipeline.replica.assembly import business_date
from node.web.api.work_queue import WorkQueueQuery, load_work_queue
from node.workflow.action_handlers.dispatcher import ActionDispatcher

FUNDS = tuple(f"P{number}" for number in range(80))
RIGHT, ASK = "The agreed figures are right", "Ask to cancel this trade"
ANOTHER, MINE = "This is another trade", "Ask for my figures"
LINKS = {"automatic": "automatic", "deliberate": "deliberate", "released": "undeclared"}  # as by 0.10.0
SONY = "JP3435000009"
OWN_SECURITIES = tuple(isin.from_natid("JP", f"39{number:05}00") for number in range(80))


def describe_client(name, lei, affirmations):
    settings = {"name": name, "institution": lei, "format": "canonical", "link": client("broker").link}
    return ClientSettings.model_validate(settings).model_copy(update={"affirmations": affirmations})


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory):
    found = in_folder(tmp_path_factory.mktemp("conflicts"), MemoryLedger(), {})
    plan = {"securities": [{"isin": one, "kind": "share"} for one in ("JP3633400001", SONY, *OWN_SECURITIES)]}
    for node in found.nodes.values():
        node.network = founded(SERVED, also=FUNDS, plan=plan, agreeing={"own_figures_first": False})
    for node, lei, links in ((found.sp1, BROKER, {"broker": "automatic"}), (found.sp2, INVESTOR, LINKS)):
        own = (describe_client(name, lei, how) for name, how in links.items())
        node.clients = (custodian_settings("mt", {"MT548": "MT548"}, institution=lei), *own)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    found.numbers = itertools.count()
    async with running(found):
        yield found


class Trade:
    """A trade at 1,000 yen, with a fund, an order and a quantity of its own. link: the manager's."""

    def __init__(self, scene, link="automatic"):
        self.scene, self.link, self.number = scene, link, next(scene.numbers)
        self.name, self.quantity = f"S{self.number}", 1000 + self.number * 100
        self.terms = {}

    async def send(self, client, *messages):
        """Send canonical messages, and wait for both nodes."""
        parsed = tuple(message({"broker": BROKER, "investor": INVESTOR, **one}) for one in messages)
        node = self.scene.sp1 if client == "broker" else self.scene.sp2
        await node.arrives(client, encode_staff_messages(parsed).replace(b'"jasdec"', b'"proprietary"'))
        await self.scene.settled()

    async def state(self, client, kinds, name, less=0, words="", **more):
        """State the trade. less: than its quantity. words: further figures of its fund."""
        size = str(self.quantity - less)
        terms = {"funds": [f"P{self.number} {size} {words}"], "quantity": size, "price": "1000"}
        terms |= {"links": {"client_order": f"O{self.number}"}, **self.terms, **more}
        await self.send(client, *({kind: f"{name}{self.number}", **terms} for kind in kinds.split()))

    async def allocate(self, name="J", **more):
        """Allocate it with amounts."""
        await self.state(self.link, "instruction calculation", name, **more)

    async def confirm(self, name="S", **more):
        """Confirm it."""
        await self.state("broker", "notice confirmation", name, **more)

    async def affirm(self, name="S", **more):
        """Affirm a confirmation."""
        answers = f"{name}{self.number}"
        await self.send(
            self.link, {"affirmation": f"U{answers}", "answers": answers, "affirmed": True, **more}
        )

    @property
    def linked(self):
        """Links with which a confirmation is about the allocation, whatever its figures."""
        return {"client_order": f"O{self.number}", "common": f"C{self.number}"}

    async def cancel(self):
        """Cancel the allocation."""
        await self.send(self.link, {"cancellation": f"X{self.number}", "cancels": f"J{self.number}"})

    async def overrule(self, *, is_linked=False, **own):
        """Allocate other figures, and affirm the broker's."""
        links = {"links": self.linked} if is_linked else {}
        await self.allocate(**links, **own)
        await self.confirm(**links)
        await self.affirm()

    def instructed(self):
        """List the functions of the messages that both custodians have got."""
        query = "SELECT bytes FROM delivery WHERE client = 'custodian'"
        texts = (raw.decode() for node in (self.scene.sp1, self.scene.sp2) for (raw,) in node.rows(query))
        return [re.search(r"23G:(\w+)", one)[1] for one in texts if f"SETT//UNIT/{self.quantity}," in one]

    def answer(self, name="J"):
        """Return the last answer to one of the manager's messages."""
        rows = self.scene.sp2.rows("SELECT bytes FROM delivery WHERE client = ? ORDER BY number", self.link)
        answers = (json.loads(raw) for (raw,) in reversed(rows))
        return next(one for one in answers if one["to"][0]["reference"] == f"{name}{self.number}")

    def items(self, firm):
        """List a firm's queue items about the trade, which must come before all without a conflict."""
        trade = firm.trade(self.name).trade
        with open_reader(firm.node) as view:
            items = load_work_queue(view, person("system", firm.lei).rights, WorkQueueQuery()).items
        assert list(items) == sorted(items, key=lambda one: one.conflict is None)
        return [one for one in items if one.trade and one.trade.id == trade]
