"""A block that its SSIs make too large for the ledger is rejected, and the node goes on."""

import re

import pytest
from scenes.messages.messages import fix
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, client
from scenes.nodes.scene import running, two_nodes
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians

from node.pipeline.clients import message_parser
from node.pipeline.publishing import outbox

FUNDS = tuple(f"G{number}" for number in range(1000))
ALLOCATION = "35=J|626=1|453=1|448=BRKAJPJT|447=B|452=1|70"
REPORT = "35=AS|794=3|87=0|453=1|448=ASMGJPJT|447=B|452=9|755"


def write_block(head, count):
    text = f"{head}=N{count}|71=0|857=0|54=1|55=7203|48=JP3633400001|22=4|15=JPY|75=20261120|64=20261125"
    text += f"|6=1000|53={100 * count}|78={count}"
    text += "".join(
        f"|79={fund}|80=100|12=150|13=3|154=100200|136=2|137=30|139=4|137=20|139=1" for fund in FUNDS[:count]
    )
    first, *fields = (tuple(one.split("=")) for one in text.split("|"))
    return fix(first, ("49", "CLIENT"), ("56", "YAKUJO"), ("34", "1"), ("52", "20261120-06:30:00"), *fields)


@pytest.mark.parametrize(("is_queued", "count"), [(False, 850), (True, 2)], ids=["new", "queued by 0.7.0"])
async def test_too_large_a_block_is_rejected_and_a_smaller_one_instructed(tmp_path, is_queued, count):
    scene = two_nodes(
        tmp_path, MemoryLedger(), {"sp1": [], "sp2": ["fix"]}, also=FUNDS, agreeing=OPEN_FIGURES
    )
    scene.sp1.clients += (
        client("broker", reads={"AS": "AS"}),
        custodian_settings("mt", {"MT548": "MT548"}, institution=BROKER),
    )
    scene.sp2.clients += (custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR),)
    async with running(scene):
        if is_queued:
            await queue_unchecked(scene.sp2, write_block(ALLOCATION, 1000))
            await scene.sp2.start()
        else:
            await scene.sp2.arrives("fix", write_block(ALLOCATION, 1000))
        await scene.settled()
        assert sum("split its block trade" in str(one) for one in scene.sp2.link.sent) == 1

        await scene.sp2.arrives("fix", write_block(ALLOCATION, count))
        await scene.sp1.arrives("broker", write_block(REPORT, count))
        for sp in ("sp1", "sp2"):
            sent = await Custodians(scene).take_new(sp)
            assert [re.search(r"SETT//JPY(\d+)", one)[1] for one in sent] == count * ["100200"]


async def queue_unchecked(node, raw):
    """Leave the store as 0.7.0 does, which stops at a submission that it cannot encrypt."""
    with pytest.MonkeyPatch.context() as patch:
        for module in (message_parser, outbox):
            patch.setattr(module, "PLAINTEXT_BYTES_MAX", 10**9)
        await node.arrives("fix", raw)
        assert [type(one).__name__ for one in await node.ended()] == ["EncryptionError"]
