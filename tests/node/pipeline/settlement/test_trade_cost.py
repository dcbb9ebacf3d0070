"""The work for a trade on the whole path, in counts, which do not depend on the machine's load."""

import cProfile
from collections import Counter
from pathlib import Path

import pytest
from scenes.manual.conversations import framed
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, client, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings

from canonical import identifiers
from canonical.calculation.calculation import calculate
from canonical.contracts.matching.engine.fields import compare_part
from canonical.trade import Terms
from node.core.store.connections import StoreConnection

SERVED = {"sp1": (BROKER, INVESTOR, RIVAL)}
BUDGET = {"statements": 1_080, "parses": 7.5, "validations": 400}
"""For a trade of ten funds: 5 to 15 % more than it needs."""
CALLS_FOR_EACH_OTHER_FUND = 400
"""For a fund's confirmation and affirmation together: about a quarter more than they need."""
WAYS = {
    "affirmations": {"agreeing": OPEN_FIGURES},
    "own figures": {},
    "rules": {"agreeing": {"auto_affirm": True}, "commission": {"tariffs": [{"bands": [{"rate": "0"}]}]}},
}
"""The ways in which an asset manager agrees single confirmations, each with its rules."""
CUSTODIANS = {"agent": BROKER, "custodian": INVESTOR}


def build_scene(folder: Path, funds: int, **rules: object) -> Scene:
    """One node serves both firms over FIX with copies, their custodians and a trust bank."""
    scene = in_folder(folder, MemoryLedger(), {}, SERVED)
    accounts = tuple(f"G{n}" for n in range(funds))
    scene.sp1.network = founded(SERVED, also=accounts, plan={"replicas": 1}, **rules)
    scene.sp1.clients = (
        client("broker", copies={"allocation_instruction": "J", "investor_calculation": "J"}),
        client("fix", copies={"execution_notice": "AS", "confirmation": "AK"}),
        client("mt", drop_copy="agreed", reads={}, result="MT509", copies={"confirmation": "MT515"}),
        *(custodian_settings("mt", {}, name=name, institution=lei) for name, lei in CUSTODIANS.items()),
    )
    return scene


async def send(scene: Scene, name: str, text: str) -> None:
    header = (49, name), (56, "YAKUJO"), (34, "1"), (52, "20261120-06:31:00")
    await scene.sp1.arrives(name, framed(text, *header))


async def confirm(scene: Scene, numbers: range, funds: int) -> None:
    """Send both sides of some trades, and wait until all their instructions are delivered."""
    before = Counter(one.client for one in scene.sp1.link.sent)
    for number in numbers:
        price = 2000 + number
        parts = "".join(
            f"79=G{n}|661=99|80=100|12=200|13=3|153={price}|154={100 * price + 220}|"
            "136=1|137=20|138=JPY|139=9|"
            for n in range(funds)
        )
        for name, head, party in (
            ("broker", f"35=AS|755=B{number}|71=0|794=3|87=3", "448=ASMGJPJT|447=B|452=9"),
            ("fix", f"35=J|70=A{number}|71=0|626=1", "448=BRKAJPJT|447=B|452=1"),
        ):
            text = (
                f"{head}|857=1|73=1|11=O{number}|54=1|55=[N/A]|48=JP3633400001|22=4|167=CS|53={100 * funds}|"
                f"30=XTKS|6={price}|15=JPY|453=1|{party}|75=20261120|64=20261125|78={funds}|{parts}"
            )
            await send(scene, name, text)
    await scene.settled()
    sent = Counter(one.client for one in scene.sp1.link.sent) - before
    assert [sent[name] for name in CUSTODIANS] == [len(numbers) * funds] * 2


async def count_work(scene: Scene, numbers: range, funds: int) -> Counter[str]:
    """Confirm trades, and count the node's statements, JSON parses, validated objects and all calls."""
    with cProfile.Profile() as profile:
        await confirm(scene, numbers, funds)
    counts = Counter[str]()
    for one in profile.getstats():
        counts["calls"] += one.callcount
        counts["statements"] += one.callcount * (one.code is StoreConnection.execute.__code__)
        counts["parses"] += one.callcount * ("'validate_json'" in str(one.code))
        counts["validations"] += one.callcount * ("'validate_python'" in str(one.code))
    return counts


async def test_a_trade_stays_within_its_budget_and_a_large_block_costs_no_more_for_a_fund(tmp_path: Path):
    async with running(build_scene(tmp_path, 50)) as scene:
        await confirm(scene, range(1), 10)
        small, large = await count_work(scene, range(10, 15), 10), await count_work(scene, range(20, 21), 50)
    for name, limit in BUDGET.items():
        assert 0 < small[name] <= 5 * limit, name
    assert large <= small


async def confirm_singly(scene: Scene, funds: int, way: str) -> None:
    """Allocate a block, and confirm each fund in batches of ten. way: how the manager agrees, of WAYS."""
    before = Counter(one.client for one in scene.sp1.link.sent)
    price = 3000 + 100 * list(WAYS).index(way) + funds  # so that no earlier block's figures are cached
    when = "75=20261120|60=20261120-00:05:00"
    terms = f"73=1|11=O{funds}|54=1|55=[N/A]|48=JP3633400001|22=4|6={price}|15=JPY|{when}|64=20261125"
    kind, amount = (1, f"154={100 * price}|") if way == "own figures" else (2, "")
    split = "".join(f"79=G{n}|80=100|{amount}" for n in range(funds))
    head = f"35=J|70=A{funds}|71=0|626={kind}|857=1|53={100 * funds}"
    await send(scene, "fix", f"{head}|{terms}|453=1|448=BRKAJPJT|447=B|452=1|78={funds}|{split}")
    confirmation = (
        f"35=AK|664=K{funds}-{{0}}|666=0|773=2|665=4|70=A{funds}|{terms}|453=1|448=ASMGJPJT|447=B|452=9|"
        f"79=G{{0}}|80=100|381={100 * price}|118={100 * price}|862=1|528=A|863=100|"
    )
    affirmations = [("fix", f"35=AU|664=K{funds}-{{0}}|{when}|940=3|")] if way == "affirmations" else []
    for name, text in (("broker", confirmation), *affirmations):
        for number in range(funds):
            if number % 10 == 0:
                await scene.settled()
            await send(scene, name, text.format(number))
    await scene.settled()
    sent = Counter(one.client for one in scene.sp1.link.sent) - before
    assert [sent[name] for name in CUSTODIANS] == [funds] * 2


async def count_work_by_fund(scene: Scene, funds: int, way: str) -> dict[str, float]:
    """Count the costly steps for each fund of a block that is confirmed singly."""
    with cProfile.Profile() as profile:
        await confirm_singly(scene, funds, way)
    steps = {
        "compared": compare_part.__code__,
        "terms read": Terms._settles_after_trade.__code__,
        "codes read": identifiers._visible.__code__,
        "calculated": calculate.__code__,
        "statements": StoreConnection.execute.__code__,
    }
    counts = Counter[str]()
    for one in profile.getstats():
        counts["calls"] += one.callcount
        counts["encoded"] += one.callcount * ("'to_json'" in str(one.code))
        counts.update({name: one.callcount for name, code in steps.items() if one.code is code})
    return {name: count / funds for name, count in counts.items()}


@pytest.mark.parametrize("way", WAYS)
async def test_a_message_about_one_fund_does_not_compare_parse_or_encode_the_others(tmp_path: Path, way: str):
    async with running(build_scene(tmp_path, 60, **WAYS[way])) as scene:
        await confirm_singly(scene, 2, way)
        small, large = [await count_work_by_fund(scene, funds, way) for funds in (20, 60)]
    for name in ("compared", "terms read", "codes read", "encoded", "statements"):
        assert 0 < large[name] <= 1.2 * small[name], name
    assert large.get("calculated", 0) < 0.2
    # The matching still passes over the block's lines at each message, with a few calls for each.
    assert (large["calls"] - small["calls"]) / (60 - 20) <= CALLS_FOR_EACH_OTHER_FUND
