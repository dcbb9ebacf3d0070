"""A firm's existing FIX session: orders on it are rejected, and its acknowledgements are not repeated."""

import re
from pathlib import Path

import pytest
from scenes.messages.fix_standard import assert_valid
from scenes.messages.mapping_scene import FIX_VERSIONS, fix_bytes
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, OPEN_FIGURES, client
from scenes.nodes.scene import Node, Scene, running, two_nodes
from scenes.page.break_views import viewed

from node.reporting.breaks.rejections.rejections import RejectionFinder
from node.reporting.breaks.rejections.unresolved_rejections import track_rejections
from node.reporting.inspection.rejections import list_rejected_messages
from node.reporting.trade_index.index import TradeIndex

TERMS = "54=1|55=7203|48=JP3633400001|22=4|15=JPY|75=20261120|64=20261125|60=20261120-06:31:02|"
BROKER, MANAGER = "453=1|448=BRKAJPJT|447=B|452=1|", "453=1|448=ASMGJPJT|447=B|452=9|"
ALLOCATION = f"35=J|70=J-1|71=0|626=2|857=0|{TERMS}53=200|6=1000|{BROKER}78=2|79=F1|80=100|79=F2|80=100|"


def scene_of(folder: Path, version: str = "fix44") -> Scene:
    scene = two_nodes(folder, MemoryLedger(), {}, agreeing=OPEN_FIGURES)
    link = {"kind": "fix", "sender_comp_id": "YAKUJO", "target_comp_id": "CLIENT", "port": 1}
    link["begin_string"] = FIX_VERSIONS[version]
    reads = {"J": "J"} if version == "fix42" else {"J": "J", "AU": "AU"}
    scene.sp1.clients = (client("broker"),)
    scene.sp2.clients = (client("fix", link=link, mappings=version, reads=reads, copies={}),)
    return scene


def with_header(text: str, version: str, number: int = 2) -> bytes:
    kind, _, rest = text.partition("|")
    return fix_bytes(f"{kind}|49=CLIENT|56=YAKUJO|34={number}|52=20261120-06:31:02|{rest}", version)


async def send_fix(node: Node, text: str, number: int = 2) -> None:
    [one] = node.clients
    await node.arrives(one.name, with_header(text, one.whole_format.begin_string, number))


def list_fix_deliveries(node: Node) -> list[dict[str, str]]:
    [one] = node.clients
    texts = [delivery.raw.decode().replace("\x01", "|") for delivery in node.link.to(one.name)]
    version = one.whole_format.begin_string
    for text in texts:
        assert_valid(version, with_header(text[text.index("35=") : text.rindex("10=")], version))
    return [dict(re.findall(r"(\d+)=([^|]*)", text)) for text in texts]


def queued(node: Node) -> list[str]:
    """The rejections for which the work queue asks for a correction."""
    with TradeIndex(node.folder) as index, viewed(node) as view:
        return [
            one.reference for one in track_rejections(view, index, INVESTOR, RejectionFinder(), 5).messages
        ]


@pytest.mark.parametrize("version", ["fix42", "fix44", "fix50sp2"])
async def test_an_order_is_rejected_by_its_id_and_needs_no_correction(tmp_path: Path, version: str):
    """379 holds the ID that the standard lists for each type, also if the order has an AllocID."""
    orders = {
        ("D", "O-1"): f"115=FUNDCO|11=O-1|70=A-1|21=1|{TERMS}38=100|40=1|",
        ("G", "O-2"): f"41=O-1|11=O-2|21=1|{TERMS}38=50|40=1|",
        ("F", "O-3"): f"41=O-2|11=O-3|{TERMS}",
        ("H", "O-3"): "11=O-3|55=7203|54=1|",
        ("E", "L-1"): "66=L-1|394=3|68=1|73=1|11=O-4|67=1|55=7203|54=1|",
    }
    if version != "fix42":
        orders |= {("AB", "O-5"): "11=O-5|54=1|555=1|600=7203|40=1|", ("q", "O-6"): "11=O-6|530=7|"}
    async with running(scene_of(tmp_path, version)) as scene:
        for number, ((kind, _), body) in enumerate(orders.items(), 2):
            await send_fix(scene.sp2, f"35={kind}|{body}", number)
        await scene.settled()
        rejects = list_fix_deliveries(scene.sp2)
        assert [(one["35"], one["45"], one["372"], one["379"], one["380"]) for one in rejects] == [
            ("j", str(number), kind, name, "3") for number, (kind, name) in enumerate(orders, 2)
        ]
        assert all("post-trade session" in one["58"] for one in rejects)
        assert rejects[0]["128"] == "FUNDCO"
        with viewed(scene.sp2) as view:
            listed = list_rejected_messages(view, None, None, 20)
        assert sorted(one.reference for one in listed) == sorted(name for _, name in orders)
        assert queued(scene.sp2) == []

        await send_fix(scene.sp2, "35=J|70=J-9|71=0|", 20)
        await scene.settled()
        assert queued(scene.sp2) == ["J-9"]


@pytest.mark.parametrize("has_workers", [False, True])
async def test_an_allocation_is_acknowledged_once_for_each_state(tmp_path: Path, *, has_workers: bool):
    """Two confirmations and two affirmations change the trade four times, but its state only twice."""
    scene = scene_of(tmp_path)
    if has_workers:
        scene.sp2.make_workers = build_worker_factory(2, reads=True)

    def states() -> list[tuple[str, str | None]]:
        return [(one["87"], one.get("573")) for one in list_fix_deliveries(scene.sp2) if one["70"] == "J-1"]

    async with running(scene):
        await send_fix(scene.sp2, ALLOCATION)
        await scene.settled()
        for fund in ("F1", "F2"):
            figures = f"80=100|862=1|528=A|863=100|79={fund}|6=1000|381=100000|118=100000|"
            await send_fix(scene.sp1, f"35=AK|664=C{fund}|666=0|773=2|665=4|70=J-1|{TERMS}{MANAGER}{figures}")
            await scene.settled()
        await send_fix(scene.sp2, "35=AU|664=CF1|75=20261120|60=20261120-07:00:00|940=3|", 3)
        await scene.settled()
        assert states() == [("3", None), ("3", "1")]

        await send_fix(scene.sp2, f"35=J|97=Y|{ALLOCATION[5:]}", 4)  # a resend asks for the state
        await scene.settled()
        assert states()[2:] == [("3", "1")]

        await send_fix(scene.sp2, "35=AU|664=CF2|75=20261120|60=20261120-07:00:00|940=3|", 5)
        await scene.settled()
        assert states()[3:] == [("0", "0")]
