"""A trust bank that must affirm gets what both sides agree on, and answers in its own format."""

import json
import re
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console
from scenes.messages.messages import fix, report
from scenes.messages.mt_messages import affirmation
from scenes.messages.native_messages import list_delivered_texts, response, split, statuses
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, SERVED, client, founded
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.stores.store_reader import open_reader

from canonical.contracts import NEWEST
from node.cli.market_clock import MarketClock
from node.cli.status import print_status
from node.cli.trace_summary import print_timeline, print_trace_summary
from node.cli.trades import add_settlement, build_trade_table
from node.consortium.setup.settings import SettingsError
from node.pipeline.clients.canonical_client import build_client
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.trace_models import Trace
from node.reporting.inspection.trade_trace import trace
from node.reporting.inspection.trades import list_trades

RULES = {"agreeing": {"trust_bank_affirms": True}}
BANK = {"drop_copy": "agreed", "copies": {"confirmation": "setr.027"}, "result": "setr.044"}


def scene_of(folder: Path, contract: str = NEWEST) -> Scene:
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    bank = client("iso", reads={"setr.030.001.03": "setr.030"}, **BANK)
    scene.sp2.clients = (*scene.sp2.clients, bank.model_copy(update={"name": "bank"}))
    for node in scene.nodes.values():
        node.network = founded(SERVED, contract=contract, **RULES)
    return scene


class DeliveryTracker:
    """Tracks the messages that each client has received since the last call."""

    def __init__(self, scene: Scene) -> None:
        self._scene = scene
        self._clients: dict[str, Node] = {"broker": scene.sp1, "iso": scene.sp2, "bank": scene.sp2}
        self._heard = dict.fromkeys(self._clients, 0)

    async def wait_for_change(self) -> dict[str, str]:
        """By client, once the nodes have nothing more to do."""
        await self._scene.settled()
        every = {name: list_delivered_texts(node, name) for name, node in self._clients.items()}
        news = {name: "\n".join(told[self._heard[name] :]) for name, told in every.items()}
        self._heard = {name: len(told) for name, told in every.items()}
        return news


CLOCK = MarketClock("Asia/Tokyo")


def answered(console: Console, found: Trace) -> None:
    """As `yakujo trade history` does."""
    print_trace_summary(console, found, {})
    print_timeline(console, found, CLOCK)


def shown(node: Node, reference: str) -> dict[str, str]:
    """Return the output of commands while a trade waits."""
    told = {}
    with open_reader(node) as view:
        for name, to in (
            (
                "trades",
                lambda console: console.print(build_trade_table(add_settlement(view, list_trades(view)))),
            ),
            ("status", lambda console: print_status(read_node_status(view), CLOCK, console)),
            ("trace", lambda console: answered(console, trace(view, reference))),
        ):
            to(console := Console(file=StringIO(), width=400))
            told[name] = console.file.getvalue()
    return told


async def test_a_trade_is_whole_once_it_affirms(tmp_path: Path):
    """Both sides are notified that the trust bank is awaited, and of its refusal with the reason."""
    async with running(scene_of(tmp_path)) as scene:
        ears = DeliveryTracker(scene)
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        agreed = await ears.wait_for_change()
        assert {name: "awaiting the trust bank" in told for name, told in agreed.items()} == dict.fromkeys(
            agreed, True
        )
        assert all(word in agreed["bank"] for word in (">56972601<", ">28486300<", "<Cd>WAFF</Cd>"))
        assert "<Cd>WAFF</Cd>" in agreed["iso"]
        told = shown(scene.sp1, "B-1")
        assert "awaiting the trust bank's affirmation" in told["trades"]
        assert "something is missing: 1; 1 wait for a trust bank's affirmation" in told["status"]
        assert "both sides agree; awaiting the trust bank's affirmation" in told["trace"]

        refusal = response("T-1", "NAFI", ExctgPtyTxId="B-1/2")
        reason = b"</AffirmSts><AddtlRsnInf>no mandate</AddtlRsnInf>"
        await scene.sp2.arrives("bank", refusal.replace(b"</AffirmSts>", reason))
        refused = await ears.wait_for_change()
        assert {name: "trust bank no mandate" in told for name, told in refused.items()} == dict.fromkeys(
            refused, True
        )
        assert "|573=1|" in refused["broker"]

        await scene.sp2.arrives("bank", response("T-2", "AFFI", ExctgPtyTxId="B-1"))
        whole = await ears.wait_for_change()
        assert "|573=0|" in whole["broker"]
        assert "trust bank affirmation T-2" in shown(scene.sp2, "T-2")["trace"]
        assert whole["iso"].count("<Mtchd") == 3
        assert (
            whole["bank"].count("<Mtchd") == 3
        )  # an answer to its word, and no copy of the result beside it
        assert statuses(scene.sp1)[-3:] == ["PEND", "MISM", "MAGR"]
        assert scene.sp2.rows("SELECT * FROM set_aside") == []


BANKS = {
    "fix": {"reads": {"AU": "AU"}, "copies": {"confirmation": "AK"}, "result": "AU.agreed"},
    "mt": {"reads": {"MT517": "MT517"}, "copies": {"confirmation": "MT518"}, "result": "MT509"},
    "iso": {
        "format": "canonical",
        "mappings": "canonical",
        "reads": {"submission": "canonical"},
        "copies": {"confirmation": "canonical"},
        "result": "canonical",
    },
}


async def test_each_affirms_in_its_own_format(tmp_path: Path):
    """A trade may concern several trust banks: it is whole once every fund is affirmed."""
    scene = scene_of(tmp_path)
    banks = [client(name, drop_copy="agreed", **said) for name, said in BANKS.items()]
    named = [bank.model_copy(update={"name": f"bank-{bank.format.kind}"}) for bank in banks]
    scene.sp2.clients = (*scene.sp2.clients[:1], *named)
    refusal = {"kind": "affirmation", "reference": "T-1", "answers": "B-1", "affirmed": False}
    words = {"account": {"code": "F2", "scheme": "proprietary"}, "remarks": "no mandate"}
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        affirmed = fix(("35", "AU"), ("664", "B-1/1"), ("75", "20261120"), ("940", "3"))
        await scene.sp2.arrives("bank-fix", affirmed)
        broker = {"broker": {"lei": BROKER}}
        await scene.sp2.arrives(
            "bank-canonical", json.dumps({"messages": [{**refusal, **words, **broker}]}).encode()
        )
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MISM"
        await scene.sp2.arrives("bank-swift_mt", affirmation("T-1", "B-1"))
        await scene.settled()
        assert statuses(scene.sp1)[-1] == "MAGR"
        told = {bank.name: list_delivered_texts(scene.sp2, bank.name) for bank in named}
    assert ["|940=1|" in one for one in told["bank-fix"] if "|35=AU|" in one][:2] == [True, True]
    assert "|940=3|" in told["bank-fix"][-1]
    assert all(word in told["bank-swift_mt"][-1] for word in (":20C::RELA//T-1", ":25D::AFFM//AFFI"))
    answered = [json.loads(one) for one in told["bank-canonical"] if '"reference":"T-1"' in one]
    assert [answer["status"] for answer in answered] == ["received", "funds_mismatched"]


async def test_a_trust_bank_affirms_and_receives_only_its_own_funds(tmp_path: Path):
    """Its affirmation covers no fund of another trust bank, whichever reference it cites."""
    scene = scene_of(tmp_path)
    bank = client("iso", drop_copy="agreed", funds=("F1",), **BANKS["iso"])
    scene.sp2.clients = (scene.sp2.clients[0], bank.model_copy(update={"name": "bank"}))
    said = {"kind": "affirmation", "affirmed": True, "broker": {"lei": BROKER}}
    of_other = {"account": {"code": "F2", "scheme": "proprietary"}}
    wrong = [{"answers": name} for name in ("B-1", "B-1/2", "unknown")] + [{"answers": "B-1", **of_other}]
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1", remark="for F2"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        await scene.settled()
        for number, word in enumerate([*wrong, {"answers": "B-1/1"}]):
            message = {**said, **word, "reference": f"T-{number}"}
            await scene.sp2.arrives("bank", json.dumps({"messages": [message]}).encode())
            await scene.settled()
        told = list_delivered_texts(scene.sp2, "bank")
        assert statuses(scene.sp1)[-1] == "PEND", "it waits for the trust bank of F2"
    answers = [json.loads(one) for one in told if '"reference":"T-' in one]
    assert [answer["status"] for answer in answers] == [*["refused"] * len(wrong), "received", "matched"]
    assert all("covers only your funds" in answer["text"] for answer in answers[: len(wrong)])
    assert [fund["account"]["code"] for fund in answers[-1]["funds"]] == ["F1"]
    assert not re.search(r"\bF2\b", "".join(told))  # a UTI may have these two letters


async def test_a_trust_bank_can_only_affirm_or_refuse(tmp_path: Path):
    async with running(scene_of(tmp_path)) as scene:
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
        await scene.sp2.arrives("bank", response("T-1", "CALC", ExctgPtyTxId="B-1"))
        await scene.settled()
        assert "can only affirm or reject" in list_delivered_texts(scene.sp2, "bank")[-1]


def test_an_affirming_trust_bank_must_belong_to_an_asset_manager():
    """`yakujo check` reports the mistake in the client file, before any message is rejected."""
    said = {**BANKS["fix"], "drop_copy": "agreed", "institution": BROKER}
    with pytest.raises(SettingsError, match="affirms for an asset manager"):
        build_client(client("fix", **said), founded(SERVED), None)
