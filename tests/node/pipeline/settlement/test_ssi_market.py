"""A listing abroad takes the SSI of its market, and a firm is alerted if it has none."""

from pathlib import Path

from scenes.messages.messages import fix
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.stores.store_reader import open_reader
from ssi_proposals import SUZUKI, TANAKA, WITH_BACKUP, asked, proposed

from adapters.clock import current_time
from canonical.contracts import NEWEST
from node.pipeline.history.references import resolve_sent
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

TENCENT = "48=KYG875721634|15=HKD|207=XHKG"


async def approve(scene: Scene, account: str, **keys: str) -> None:
    change = await proposed(scene.sp2, TANAKA, own={"agent": "CUSTJPJT", "account": account}, **keys)
    await asked(scene.sp2, SUZUKI, "answer details", change=change, approves="Y")
    await scene.settled()


async def allocate(scene: Scene, name: str, security: str) -> str:
    """Return the place and account with which an allocation reaches the ledger."""
    text = f"35=J|70={name}|71=0|626=2|54=1|53=100|22=4|{security}|6=50|75=20261120|64=20261125|"
    text += "453=1|448=BRKAJPJT|447=B|452=1|78=1|79=F1|80=100"
    await scene.sp2.arrives("fix", fix(*(tuple(one.split("=")) for one in text.split("|"))))
    await scene.settled()
    with open_reader(scene.sp2) as view:
        [(message,)] = resolve_sent(view.connection, INVESTOR, name).iter_submissions()
    assert message.remarks is None, "it is not marked as contradicting an SSI"
    details = message.allocations[0].settlement
    return f"{details.place} {details.investor.account}"


def list_warnings(scene: Scene) -> list[str]:
    with open_reader(scene.sp2) as view, TradeIndex(scene.sp2.folder) as index:
        items = WorkQueueReader(INVESTOR).read(view, index, current_time(), 60).items
    return [str(one.title) for one in items if one.group == "settlement-market"]


async def test_the_market_chooses_the_ssi(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"], "sp3": []}, WITH_BACKUP)
    scene.has_ssis = False
    for node in scene.nodes.values():
        node.network = founded(WITH_BACKUP, NEWEST)
        node.desk = ActionDispatcher(node.settings, node.network)
    async with running(scene):
        await scene.settled()
        await approve(scene, "ANY")
        assert await allocate(scene, "J1", "48=KYG875721634|15=JPY") == "JJSDJPJT ANY"
        assert list_warnings(scene) == []
        assert await allocate(scene, "J2", TENCENT) == "JJSDJPJT ANY"
        [warning] = list_warnings(scene)
        assert "market HK, in HKD, took an SSI that settles at JJSDJPJT" in warning
        await approve(scene, "HK", market="HK", place="XHKCHKH1")
        assert await allocate(scene, "J3", TENCENT) == "XHKCHKH1 HK"
        assert list_warnings(scene) == []
        await approve(scene, "KY", security="KY", place="MGTCBEBE")
        assert await allocate(scene, "J4", TENCENT) == "MGTCBEBE KY"
        await approve(scene, "ANY", place="MGTCBEBE", since="2021-01-01")
        assert await allocate(scene, "J5", "48=US0378331005|15=USD") == "MGTCBEBE ANY"
        assert list_warnings(scene) == []
