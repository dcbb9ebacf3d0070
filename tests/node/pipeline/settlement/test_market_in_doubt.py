"""A message that leaves its market in doubt settles where its order was traded, in whatever order they come.

No listing is imported. Both firms have SSIs for DTC and CREST, and a custodian each, at two providers.
"""

import itertools
import re

import pytest
import pytest_asyncio
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, SERVED, client, founded
from scenes.nodes.scene import running, two_nodes
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.replanning import assert_plans_at_rest
from ssi_proposals import JONES, SMITH, SUZUKI, TANAKA, asked, proposed

from canonical.contracts import NEWEST
from node.consortium.setup.profiles import SettlementProfile
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")
BRITISH, RECEIPT, NUMBERS = "GB0007980591", "US7960508882", itertools.count(1)
FUNDS = tuple(f"P{number}" for number in range(20))  # a held trade would hold others in its position
TO_BROKER, TO_MANAGER = "BRKAJPJT|447=B|452=1", "ASMGJPJT|447=B|452=9"
# The place and the counterparty's participant number, in the broker's and in the manager's instruction.
DTC, CREST = ["DTCYUS33 00000456", "DTCYUS33 00000123"], ["CRSTGB22 CUS01", "CRSTGB22 BRK01"]
# These custodians supply the place of trade, so that a trade without one shows which SSI it has taken.
WITHOUT_VENUE = SettlementProfile(places=("CRSTGB22",), needs=("participant", "stamp_duty"))


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory):
    found = two_nodes(tmp_path_factory.mktemp("doubt"), MemoryLedger(), {}, has_ssis=False)
    firms = (
        (found.sp1, "broker", BROKER, {"8": "8", "AK": "AK", "P": "P"}, (SMITH, JONES), ("0123", "BRK01")),
        (found.sp2, "fix", INVESTOR, {"J": "J", "AU": "AU"}, (TANAKA, SUZUKI), ("0456", "CUS01")),
    )
    for node, name, lei, reads, *_ in firms:
        node.network = founded(
            SERVED, NEWEST, also=FUNDS, agreeing=OPEN_FIGURES, plan=with_shipped_markets({})
        )
        node.desk = ActionDispatcher(node.settings, node.network)
        own = client(name, format={"kind": "fix"}, mappings="fix44", reads=reads, copies={})
        custodian = custodian_settings("mt", {"MT548": "MT548"}, institution=lei)
        node.clients = (own, custodian.model_copy(update={"profiles": (WITHOUT_VENUE,)}))
    async with running(found):
        await found.settled()
        for node, *_, (maker, checker), numbers in firms:
            for place, number in zip(("DTCYUS33", "CRSTGB22"), numbers, strict=True):
                own = {"agent": "CUSTJPJT", "participant": number, "account": "SAFE1"}
                stamp = {"stamp_duty": "CRST/GBSX"} if place == "CRSTGB22" else {}
                change = await proposed(node, maker, market=place[4:6], place=place, own=own, **stamp)
                await asked(node, checker, "answer details", change=change, approves="Y")
                await found.settled()
        yield found
        await assert_plans_at_rest(found)


class Order:
    """A sale in dollars, with a fund, a price and a quantity of its own."""

    def __init__(self, scene, isin=BRITISH):
        self.scene, self.isin, self.number = scene, isin, next(NUMBERS)
        self.size = self.number * 100

    async def play(self, steps):
        """Send messages, each a type with optional fields after a colon. "J-" has no amounts."""
        n, size, net = self.number, self.size, self.size * self.number
        order, block = f"73=1|11=O{n}|37=B{n}", f"53={size}|6={n}|78=1|79=P{n}|80={size}"
        bodies = {
            "8": f"37=B{n}|11=O{n}|17=E{n}|150=F|39=2|151=0|14={size}|6={n}",
            "J": f"70=J{n}|71=0|626=1|857=1|{order}|{block}|154={net}",
            "J-": f"70=J{n}|71=0|626=2|857=1|{order}|{block}",
            "J+": f"70=R{n}|71=1|72=J{n}|796=1|626=1|857=1|{order}|{block}|154={net}",
            "AK": f"664=K{n}|666=0|773=2|665=4|70=J{n}|{order}|79=P{n}|80={size}|6={n}|381={net}|118={net}",
            "AU": f"664=K{n}|75=20261120|940=3",
            "P": f"70=R{n}|75=20261120|87=0",
        }
        for step in steps.split():
            kind, _, fields = step.partition(":")
            is_broker = kind in ("8", "AK", "P")
            node, party = (self.scene.sp1, TO_MANAGER) if is_broker else (self.scene.sp2, TO_BROKER)
            terms = f"453=1|448={party}|54=2|48={self.isin}|22=4|167=CS|15=USD|75=20261120|64=20261124"
            parts = (f"35={kind.strip('+-')}", "" if kind in ("AU", "P") else terms, bodies[kind], fields)
            await node.arrives(node.clients[0].name, fix_bytes("|".join(filter(None, parts)) + "|"))
            await self.scene.settled()
        return [self._read(one) for one in (self.scene.sp1, self.scene.sp2)]

    def _read(self, node):
        texts = (one.raw.decode() for one in node.link.to("custodian"))
        own = [one for one in texts if f"SETT//UNIT/{self.size}," in one]
        patterns = (r"PSET//(\w+)", r"95R::[DR]EAG/\w+/(\w+)")
        return " ".join(re.search(pattern, one)[1] for one in own for pattern in patterns)


@pytest.mark.parametrize(
    ("steps", "expected"),
    [
        ("8:30=XNYS J AK", DTC),
        ("8:30=ARCX J AK:30=XNYS", DTC),
        ("8:30=XNYS J- AK:30=XNYS AU", DTC),
        ("J:30=XNYS AK", DTC),
        ("J- 8:30=XNYS AK AU", DTC),  # the affirmation brings the right SSI
        ("J 8:30=XLON AK", CREST),
        ("J AK", CREST),  # nothing contradicts the ISIN
        ("J AK:30=XNYS J+ P", DTC),  # so does a replacement
    ],
)
async def test_both_sides_settle_in_the_market_of_the_order(scene, steps, expected):
    assert await Order(scene).play(steps) == expected


@pytest.mark.parametrize("steps", ["J 8:30=XNYS AK", "AK J:30=XNYS", "J- AK 8:30=XNYS AU"])
async def test_an_ssi_from_before_the_venue_was_known_is_never_instructed(scene, steps):
    """The counterparty's instruction gets the SSI of the named market instead, which its firm discloses."""
    assert await Order(scene).play(steps) == DTC


async def test_a_stated_place_stands_whatever_the_venue(scene):
    place = "85=1|165=2|787=S|781=1|782=CRSTGB22|783=B|784=10"
    assert await Order(scene).play(f"J:780=2|172=0|{place} 8:30=XNYS AK:172=0|{place}") == CREST


async def test_a_receipt_in_dollars_does_not_take_londons_ssi_for_pounds(scene):
    assert await Order(scene, RECEIPT).play("8:30=XLON J AK") == DTC
