"""Two firms at two providers, each with a custodian, that sign one tariff after another.

Each trade buys 20,000 and 10,000 shares at 2,845.5 yen. The amounts at 10 and 8 basis points, with 10 % tax
and rounded down, are written out here.
"""

import itertools
import re
from datetime import date
from html import unescape

import pytest
import pytest_asyncio

from canonical.calendar import Calendar
from canonical.contracts import NEWEST
from canonical.rules import Rules
from node.consortium.network.act import SetCalendar
from node.core.keys.keyring import KeyRing
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.replica.assembly import business_date
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from scenes.ledger.adopted_markets import market
from scenes.ledger.forged_blocks import act, publish_entries
from scenes.ledger.rule_agreements import agreement, document, sealed
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded, keys_of
from scenes.nodes.scene import in_folder, running
from scenes.nodes.standby_hosts import Connection
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians, find_matches, status
from scenes.trading.amended_trades import figures, mt515, notice, report, single, state
from scenes.trading.trades import message

AT_10, AT_8 = ["56972601", "28486300"], ["56960080", "28480040"]
YESTERDAY = date(2026, 11, 19)
JPX = Calendar(name="JPX", first=date(2026, 11, 9), last=date(2026, 12, 30), closed=(date(2026, 11, 23),))
COUNTERS = {}  # of the running scene
AUTOMATIC = {"auto_affirm": True, "confirm_by_calculation": True}


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory, request):
    """Two running nodes that take actions. A test module's PLAN replaces the market and the calendar."""
    COUNTERS.update(trade=itertools.count(), version=itertools.count(2))
    made = in_folder(tmp_path_factory.mktemp("revisions"), MemoryLedger(), {})
    plan = {"markets": [market("Tokyo")], "calendars": [JPX]}  # Tokyo requires the fund's agent and account
    plan = getattr(request.module, "PLAN", plan)
    network = founded(SERVED, NEWEST, tuple(f"{fund}{n}" for fund in "PQ" for n in range(60)), plan)
    for node in made.nodes.values():
        node.network, node.ledger = network, Connection(node.ledger)
    for node, lei in ((made.sp1, BROKER), (made.sp2, INVESTOR)):
        node.clients = (custodian_settings("mt", {"MT548": "MT548", "MT545": "MT545"}, institution=lei),)
        ring = KeyRing(keys_of(node.sp))
        node.desk, node.today = ActionDispatcher(node.settings, network, ring), business_date(network)
    made.sp1.clients += (client("broker", reads={"AS": "AS", "8": "8"}, staff={"confirmation": "AK"}),)
    made.sp2.clients += (client("investor"),)
    with pytest.MonkeyPatch.context() as patch:
        for module in ("forged_blocks", "rule_agreements"):
            patch.setattr(f"scenes.ledger.{module}.network", lambda: network)
        async with running(made):
            yield made


async def vote(scene, calendar):
    for node in (scene.sp1, scene.sp2):
        await publish_entries(scene, node, act(SetCalendar(calendar=calendar)))


class Case:
    """One trade of two funds that no other test has. name: the broker's reference, and then its id."""

    def __init__(self, scene, firms):
        self.scene, self.firms, self.custodians, number = (
            scene,
            firms,
            Custodians(scene),
            next(COUNTERS["trade"]),
        )
        self.sent, self.allocated, self.funds = (
            f"S{number}",
            f"J{number}",
            [f"P{number} 20000", f"Q{number} 10000"],
        )
        self.terms = {"quantity": "30000", "price": "2845.5", "links": {"client_order": f"O{number}"}}

    async def sign(self, rate, *exceptions, since=YESTERDAY, **agreeing):
        """Let both firms sign a rate. exceptions: the tariffs that come before it."""
        tariffs, version = [*exceptions, {"bands": [{"rate": rate}]}], next(COUNTERS["version"])
        rules = Rules.model_validate(
            {"commission": {"tariffs": tariffs}, "agreeing": AUTOMATIC | agreeing}, strict=False
        )
        named = document(rules, since, version=version)
        signatures = (agreement(lei, named, since, version - 1, version) for lei in self.firms)
        await publish_entries(self.scene, self.scene.sp1, sealed(named), *signatures)

    async def play(self, *steps):
        """Send steps of `amended_trades` as the firms' staff."""
        for party, messages, *_ in steps:
            lei = BROKER if party == "broker" else INVESTOR
            parsed = tuple(message({"broker": BROKER, "investor": INVESTOR, **one}) for one in messages)
            raw = encode_staff_messages(parsed).replace(b'"jasdec"', b'"proprietary"')
            await self.firms[lei].node.arrives(staff_name(lei), raw)
            await self.scene.settled()

    async def agree(self, style="stated", corrected_to="0.0008"):
        """Agree the trade at 10 basis points, and then correct the tariff."""
        await self.sign("0.001")
        await self.read_custodians()
        terms, names = self.terms, (self.sent, f"{self.sent}b")
        stated, bare = (
            figures(self.allocated, self.funds, **terms),
            state("manager", "instruction", self.allocated, self.funds, **terms),
        )
        steps = {
            "stated": [stated, report(self.sent, self.funds, **terms)],
            "calculated": [bare, notice(self.sent, **terms)],
            "singly": [bare, *(single(*one, **terms) for one in zip(names, self.funds, strict=True))],
            "mt515": [
                stated,
                *(
                    mt515(*one, price="2845.5", links=terms["links"] | {"broker_block": "M"})
                    for one in zip(names, self.funds, strict=True)
                ),
            ],
        }
        await self.play(*steps[style])
        self.name, self.first = self.firms[BROKER].trade(self.sent).trade, await self.read_custodians()
        assert list(map(nets, self.first)) == [AT_10, AT_10]
        if corrected_to:
            await self.sign(corrected_to)
        assert await self.read_custodians() == [[], []]

    async def read_custodians(self):
        """Return the new messages of the broker's custodian, and of the manager's."""
        return [await self.custodians.take_new(sp) for sp in ("sp1", "sp2")]

    async def confirm_cancellations(self):
        """Answer both custodians' cancellations, and return the instructions that follow."""
        for firm, texts in zip(self.firms.values(), await self.read_custodians(), strict=True):
            assert find_matches(r":23G:(\w+)", texts) == ["CANC", "CANC"]
            for reference in find_matches(r"SEME//(\w+)", texts):
                await firm.node.arrives("custodian", status(reference, "CPRC//CAND"))
        return await self.read_custodians()

    async def items(self):
        """Return the broker's and the manager's item; None for a firm without one."""
        items = []
        for lei, firm in self.firms.items():
            queue = await call_operation(firm.node, "get_queue", person("system", lei).rights)
            own = (one for one in queue["items"] if one["cause"] in ("recalculation", "owed"))
            items.append(next((one for one in own if one["trade"]["id"] == self.name), None))
        return items

    async def review(self, lei, action):
        """Review a bulk action through the API."""
        return await self.firms[lei].bulk_api("review", {"action": action, "trades": [self.name]})

    async def bulk(self, lei, action):
        """Review and send a bulk action on the page, and return the review."""
        clerk = self.firms[lei].clerk
        text = (await clerk.post("/bulk", action=action, trade=self.name)).text
        ticked = re.findall(r'name="chosen" value="([^"]+)" checked', text)
        assert ticked, plain(text)
        seen = dict(re.findall(r'name="(previewed-\w+)" value="([^"]*)"', text))
        await clerk.post("/bulk/send", action=action, chosen=ticked[0], **seen)
        await self.scene.settled()
        return plain(text)


@pytest.fixture
def case(scene, firms):
    for node in (scene.sp1, scene.sp2):  # all tests have the same figures, which would count as rebookings
        node.change("UPDATE instruction SET price = 'of an earlier test'")
    return Case(scene, firms)


def nets(texts):
    return sorted(find_matches(r":19A::SETT//JPY(\d+),", texts), reverse=True)


def plain(html):
    return unescape(re.sub("<[^>]+>", "", html.partition("<main")[2]))


def shows_both_amounts(text):
    return all(f"{int(one):,}" in text for one in AT_10 + AT_8)


def owed(items):
    return [(one["cause"], [fund["owed"] for fund in one["revised_funds"]]) for one in items]
