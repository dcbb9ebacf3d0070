"""A firm's latest response stays in force, whatever it resends, and through whichever provider.

A step is "yes" or "no", then its TransactTime (60) in seconds, or its own reference in other formats. After
that come marks: `97` and `43` for these tags, `gap` for a session's replay with OrigSendingTime (122),
`other` for the firm's second provider, and `old` for a message that 0.9.0 has submitted.
"""

import json
import re
import shutil
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from itertools import count
from pathlib import Path
from unittest.mock import patch

import pytest
from desk_messages import REPLACE, write_acceptance
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.native_messages import response, statuses
from scenes.nodes.api_routes import call_operation
from scenes.nodes.desk_scene import BLOCK, HOLIDAYS, Desks, open_desks, write
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client, founded
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.page.page_users import person
from scenes.trading.contradicted_trades import find_answer
from simulated_desks import DESK_CLIENTS

from node.consortium.setup.settings import ClientSettings
from node.operations.recovery.restore import restore_store
from node.pipeline.inbound.steps import rewrites
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SERVED = {"sp1": (BROKER, INVESTOR, RIVAL), "sp2": (BROKER, INVESTOR)}
ACCEPTED, REJECTED, TOLD = "accepted", "rejected", "rejected, and told why"

WITHOUT_REFERENCE = {
    "yes 1, no 2, yes 1": REJECTED,
    "yes 1, no 2, yes 1.000": REJECTED,
    "yes 1, no 2, yes 1 97": REJECTED,
    "yes 1, no 2, yes 3 97": REJECTED,
    "yes 1, no 2, yes 3 43": REJECTED,
    "yes 1, no 2, yes 3 gap": REJECTED,
    "yes 1, no 2, yes 1 other": REJECTED,
    "yes 1, no 2, yes 3 97 other": REJECTED,
    "yes 1, no 2, yes 3": ACCEPTED,
    "yes 1, no 2, yes 3 other": ACCEPTED,
    "yes 1, no 2, yes 3, no 2": ACCEPTED,
    "no 1, yes 2, no 1": ACCEPTED,
    "no 1, yes 2, no 1 other": ACCEPTED,
    "no 1, yes 2, no 1 gap": ACCEPTED,
    "no 1, yes 2, no 3 97": REJECTED,
    "no 1, yes 2, no 3 43": REJECTED,
    "no 1, yes 2, no 3 97 gap": REJECTED,
    "no 1, yes 2, no 3": REJECTED,
    "no 1, yes 2, no 3 other": REJECTED,
    # The original of the last message has never arrived.
    "yes 1 97": ACCEPTED,
    "no 1, yes 2 97": ACCEPTED,
    "yes 1, no 2 97": REJECTED,
    "no 1, yes 2, no 3 gap": REJECTED,
    "no 2, yes 1 97": TOLD,
    "no 2, yes 1": TOLD,
    "yes 1 old, no 2 old, yes 1": REJECTED,
    "yes 1 old, no 2 old, yes 3 97": REJECTED,
    "yes 1 old, no 2 old, yes 3 97 other": REJECTED,
    "yes 1 old, no 2 old, yes 1 other": TOLD,
    "yes 1 old, no 2 old, yes 3": ACCEPTED,
    "no 1 old, yes 2 old, no 1": ACCEPTED,
    "no 1 old, yes 2 old, no 1 gap other": ACCEPTED,
    "no 1 old, yes 2 old, no 3": REJECTED,
    "no 1 old, yes 2 old, no 3 other": REJECTED,
}
WITHOUT_TIME = {
    "no -, yes -": ACCEPTED,
    "yes -, yes -": ACCEPTED,
    "yes -, no -, yes -": TOLD,
    "yes -, no -, yes - 97": REJECTED,
    "no -, yes -, no -": REJECTED,
    "no -, yes -, no - 97": ACCEPTED,
}
WITH_REFERENCE = {
    "yes 1, no 2, yes 1": REJECTED,
    "yes 1, no 2, yes 1 other": REJECTED,
    "yes 1, no 2, yes 3": ACCEPTED,
    "no 1, yes 2, no 1": ACCEPTED,
    "no 1, yes 2, no 1 other": ACCEPTED,
    "no 1, yes 2, no 3": REJECTED,
}
_FIX = {
    "AU": ("664=C{}/1", "940=3", "940=2|774=1"),
    "AT": ("755=C{0}|70=C{0}", "87=0", "87=1|88=4"),
    "P": ("70=J{}", "87=0", "87=1|88=4"),
}
_CLIENTS = {"P": "broker-desk-fix", "MT509": "manager-desk-mt", "setr": "manager-desk-iso", "API": "api"}


class Responder:
    """Plays steps about trades of two funds. The second is never affirmed, so no trade is agreed."""

    def __init__(self, scene: Scene, kind: str) -> None:
        self.scene, self.kind, self._serials = scene, kind, count(2)
        self.client = _CLIENTS.get(kind, "manager-desk-fix")

    async def open_trades(self, number: int) -> None:
        """Send each trade's allocation and the broker's figures."""
        for trade in range(number):
            own = {"order": f"ORDER{trade}", "block": replace(BLOCK, price=BLOCK.price + trade)}
            await self.scene.sp1.arrives("manager-desk-fix", write(INVESTOR, "J-split", f"J{trade}", **own))
            await self.scene.sp1.arrives("broker-desk-fix", write(BROKER, "AS", f"C{trade}", **own))
        await self.scene.settled()

    async def play(self, *scripts: str, is_hurried: bool = False) -> None:
        """Play one script for each trade, side by side. is_hurried: nothing waits for the ledger."""
        steps = [script.split(", ") for script in scripts]
        for turn in range(max(map(len, steps))):
            due = [(trade, own[turn].split()) for trade, own in enumerate(steps) if turn < len(own)]
            if old := [one for one in due if "old" in one[1]]:
                # That release had no such step, and so kept the digest of the bytes as the reference.
                with patch.object(rewrites, "identify_response", lambda *values: values[-1]):
                    await self._send(old)
            await self._send([one for one in due if one not in old], is_hurried=is_hurried)
        await self.scene.settled()

    async def _send(self, due: list[tuple[int, list[str]]], *, is_hurried: bool = False) -> None:
        for trade, words in due:
            node = self.scene.sp2 if "other" in words else self.scene.sp1
            await node.arrives(self.client, self._write(trade, node, *words))
        if not is_hurried:
            await self.scene.settled()

    def _write(self, trade: int, node: Node, word: str, name: str, *marks: str) -> bytes:
        serial, is_yes, reference = next(self._serials), word == "yes", f"R{trade}N{name}"
        if self.kind == "MT509":
            raw = write_acceptance("MT509", INVESTOR, reference, f"C{trade}/1", "")
            status = b"AFFM//AFFI" if is_yes else b"AFFM//NAFI"
            return raw.replace(b"CAST", b"INST").replace(b"CPRC//CAND", status) + b"{5:{MRF:%d}}" % serial
        if self.kind == "setr":
            status = "AFFI" if is_yes else "NAFI"
            return response(reference, status, ExctgPtyTxId=f"C{trade}/1") + b" " * serial
        if self.kind == "API":
            message = {"kind": "affirmation", "reference": reference, "answers": f"C{trade}/1"}
            message |= {"affirmed": is_yes, "broker": {"lei": BROKER}, "investor": {"lei": INVESTOR}}
            return json.dumps({"messages": [message]}).encode() + b" " * serial
        about, yes, no = _FIX[self.kind]
        flags = {"97": "97=Y|", "43": "43=Y|", "gap": "43=Y|122=20261120-07:00:09|"}
        head = f"35={self.kind}|49=FIRM|56={node.sp}|34={serial}|52=20261120-08:00:00|"
        head += "".join(flags.get(mark, "") for mark in marks)
        time = "" if name == "-" else f"60=20261120-07:00:0{name}|"
        return fix_bytes(f"{head}{about.format(trade)}|75=20261120|{time}{yes if is_yes else no}|")

    def read(self, trade: int) -> str:
        """Say whether a trade stands rejected, and whether the sender has got a rejection about it."""
        query = """SELECT status FROM outcome WHERE trade = (SELECT trade FROM outcome
            JOIN reference USING (position) WHERE reference = ? AND trade IS NOT NULL) ORDER BY position"""
        status = self.scene.sp1.rows(query, f"C{trade}")[-1][0]
        sent = (one for node in self.scene.nodes.values() for one in node.link.to(self.client))
        named = re.compile(rf"\b[CJ]{trade}\b|\bR{trade}N")
        refusals = [text for one in sent if one.kind == "refusal" and named.search(text := one.raw.decode())]
        if self.kind == "API":  # it rejects a duplicate by design
            refusals = [one for one in refusals if '"duplicate"' not in one]
        state = {"MISM": REJECTED, "PEND": ACCEPTED}.get(status, status)
        if not refusals:
            return state
        return TOLD if state == REJECTED and "this may repeat an" in refusals[-1] else refusals[-1]

    def list_faults(self, expected: Mapping[str, str]) -> list[str]:
        """List the scripts whose trade is not in the expected state."""
        found = ((script, self.read(trade)) for trade, script in enumerate(expected))
        return [f"{script}: {state}" for script, state in found if state != expected[script]]


@asynccontextmanager
async def open_responder(
    folder: Path, kind: str, trades: int, *, own_figures_first: bool = False
) -> AsyncIterator[Responder]:
    scene = in_folder(folder, MemoryLedger(), {}, SERVED)
    api = {"name": "api", "institution": INVESTOR, "format": "canonical", "link": client("fix").link}
    for node in scene.nodes.values():
        plan = {"replicas": 1, "calendars": [HOLIDAYS]}
        agreeing = {"own_figures_first": own_figures_first}
        node.network = founded(SERVED, also=tuple(BLOCK.funds), plan=plan, agreeing=agreeing)
        node.clients = (*DESK_CLIENTS.values(), ClientSettings.model_validate(api))
        node.desk = ActionDispatcher(node.settings, node.network)
    async with running(scene):
        await (responder := Responder(scene, kind)).open_trades(trades)
        yield responder


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        pytest.param("AU", WITHOUT_REFERENCE | WITHOUT_TIME, id="AU"),
        *(pytest.param(kind, WITH_REFERENCE, id=kind) for kind in ("AT", "P", "MT509", "setr", "API")),
    ],
)
async def test_the_latest_response_stays_in_force(tmp_path: Path, kind: str, expected: Mapping[str, str]):
    async with open_responder(tmp_path, kind, len(expected)) as responder:
        await responder.play(*expected)
        assert responder.list_faults(expected) == []


async def test_responses_that_wait_for_the_ledger_are_compared_too(tmp_path: Path):
    expected = {"yes 1, no 2, yes 3 97": REJECTED, "no 1, yes 2, no 3 97": REJECTED, "no 2, yes 1 97": TOLD}
    async with open_responder(tmp_path, "AU", len(expected)) as responder:
        await responder.play(*expected, is_hurried=True)
        assert responder.list_faults(expected) == []


async def test_a_restored_node_knows_the_responses(tmp_path: Path):
    async with open_responder(tmp_path, "AU", 3) as responder:
        await responder.play(*["yes 1, no 2"] * 3)
        node = responder.scene.sp1
        await node.stop()
        shutil.rmtree(node.folder)
        restore_store(node.folder)
        await node.start()
        await responder.scene.settled()
        await responder.play("yes 1", "yes 3 97", "yes 3")
        assert [responder.read(trade) for trade in range(3)] == [REJECTED, REJECTED, ACCEPTED]


@pytest.mark.parametrize("kind", ["AU", "MT509"])
async def test_a_second_rejection_of_an_agreed_trade_gets_no_receipt(tmp_path: Path, kind: str):
    async with open_responder(tmp_path, kind, 1) as responder:
        scene = responder.scene
        await scene.sp1.arrives("manager-desk-fix", write_acceptance("AU", INVESTOR, "", "C0/2", "20261120"))
        await responder.play("no 1, yes 2, no 1")
        assert responder.read(0) == "MAGR"
        await responder.play("no 3")
        assert "refusal" in [one.kind for one in scene.sp1.link.to(responder.client)]


@pytest.mark.parametrize("kind", ["AU", "MT509"])
async def test_a_refused_affirmation_may_be_resent_unless_the_firm_has_objected(tmp_path: Path, kind: str):
    async with open_responder(tmp_path, kind, 3, own_figures_first=True) as responder:
        scene = responder.scene
        await responder.play(*["yes 1"] * 3)  # refused, since the broker's figures are withheld
        for trade in range(3):
            own = {"order": f"ORDER{trade}", "block": replace(BLOCK, price=BLOCK.price + trade, rate=8)}
            raw = write(INVESTOR, "J", f"K{trade}", action=REPLACE, earlier=f"J{trade}", **own)
            await scene.sp1.arrives("manager-desk-fix", raw)
        await scene.settled()
        scene.sp1.link.sent.clear()
        await responder.play("yes 1", "no 2, yes 1", "no 2, yes 3")
        affirm = (write_acceptance("AU", INVESTOR, "", f"C{trade}/2", "20261120") for trade in range(3))
        for raw in affirm:
            await scene.sp1.arrives("manager-desk-fix", raw)
        await scene.settled()
        assert [responder.read(trade) for trade in range(3)] == ["MAGR", TOLD, "MAGR"]


@pytest.mark.parametrize(("again", "expected"), [("A1", "pending"), ("A4", "amended")])
async def test_a_withdrawn_consent_for_one_fund_stays_withdrawn(tmp_path: Path, again: str, expected: str):
    def affirm(reference: str, about: str) -> bytes:
        return write_acceptance("MT517", INVESTOR, reference, about, "")

    link = b":16R:LINK\r\n:20C::PREV//A1\r\n:16S:LINK\r\n:16S:GENL"
    withdrawal = affirm("A2", "C2/1").replace(b"NEWM", b"CANC").replace(b":16S:GENL", link)
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "M1")
        await desks.state(BROKER, "AS", "C1")
        await desks.state(BROKER, "AS", "C2", block=replace(BLOCK, rate=8), action=REPLACE, earlier="C1")
        await desks.send(INVESTOR, "MT517", affirm("A1", "C2/1"))
        await desks.send(INVESTOR, "MT517", withdrawal)
        answers = await desks.send(INVESTOR, "MT517", affirm(again, "C2/1") + b"{5:{PDE:}}")
        assert ("CPRC//CAND" in answers["manager-desk-mt"]) is (expected == "pending")
        answers = await desks.send(INVESTOR, "MT517", affirm("A3", "C2/2"))
        assert ("manager-custodian" in answers) is (expected == "amended")


async def test_each_trust_bank_has_its_own_responses(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger(), {}, {"sp1": SERVED["sp1"]})
    plan, agreeing = {"replicas": 1, "calendars": [HOLIDAYS]}, {"trust_bank_affirms": True}
    node = scene.sp1
    node.network = founded({"sp1": SERVED["sp1"]}, also=tuple(BLOCK.funds), plan=plan, agreeing=agreeing)
    bank = client("fix", drop_copy="agreed", reads={"AU": "AU"}, copies={"confirmation": "AK"})
    banks = (bank.model_copy(update={"name": fund, "funds": (fund,)}) for fund in BLOCK.funds)
    node.clients = (*DESK_CLIENTS.values(), *banks)
    (first, second), serials = BLOCK.funds, count(2)

    async def answer(name: str, fields: str) -> str:
        head = f"35=AU|49=BANK|56=YAKUJO|34={next(serials)}|52=20261120-08:00:00|"
        await node.arrives(name, fix_bytes(f"{head}664=C1/{1 if name == first else 2}|75=20261120|{fields}|"))
        await scene.settled()
        return statuses(node)[-1]

    async with running(scene):
        await node.arrives("manager-desk-fix", write(INVESTOR, "J", "M1"))
        await node.arrives("broker-desk-fix", write(BROKER, "AS", "C1"))
        await scene.settled()
        await answer("manager-desk-fix", "60=20261120-07:00:01|940=3")  # the same as the second bank's
        await answer(first, "60=20261120-07:00:01|940=3")
        await answer(first, "60=20261120-07:00:02|940=2")
        await answer(second, "60=20261120-07:00:01|940=3")
        assert await answer(first, "60=20261120-07:00:01|940=3") != "MAGR"
        assert await answer(first, "60=20261120-07:00:03|940=3") == "MAGR"
        assert not any(one.conflict for one in Desks(scene).queue(BROKER))
        await answer(first, "60=20261120-07:00:04|940=2")
        assert [one.conflict.cause for one in Desks(scene).queue(BROKER)] == ["objected"]


_STATUS = (
    "35=AK|664={}|666=0|773=1|665=2|55=[N/A]|48=JP3633400001|22=4|54=1|80=100|6=1500|381=150000|118=150000"
)
_OBJECTIONS = {  # the sender, its message, and whether that has a reference of its own
    "rejected by the matching": (INVESTOR, "35=AU|664=C1/1|940=2", False),
    "rejected by the node": (INVESTOR, "35=AU|664=C1/1|940=2|774=77", False),
    "status": (BROKER, _STATUS.format("C1"), False),
    "status with a reference": (BROKER, _STATUS.format("S1|772=C1"), True),
}


@pytest.mark.parametrize("name", _OBJECTIONS)
async def test_only_a_second_rejection_revives_an_objection(tmp_path: Path, name: str):
    (firm, fields, has_reference), serials = _OBJECTIONS[name], count(2)
    kind, body = fields.split("|", 1)

    async def send(second: int, mark: str = "") -> bool:
        head = f"{kind}|49=FIRM|56=SP{(serial := next(serials))}|34={serial}|52=20261120-08:00:00|{mark}"
        await desks.send(firm, "FIX", fix_bytes(f"{head}{body}|75=20261120|60=20261120-07:00:0{second}|"))
        return any(one.conflict for one in desks.queue(firm))

    async with open_responder(tmp_path, "AU", 0) as responder:
        desks = Desks(responder.scene)
        await desks.state(INVESTOR, "J", "M1")
        await desks.state(BROKER, "AS", "C1")
        assert await send(1)
        is_ordered = bool(desks.node.rows("SELECT 1 FROM outcome WHERE kind = 'rejection'"))
        assert is_ordered is (name == "rejected by the matching")
        rights = person("system", firm).rights
        acts = await call_operation(desks.node, "get_acts", rights, "C1")
        await call_operation(desks.node, "act", rights, "C1", find_answer(acts))
        await desks.scene.settled()
        assert [await send(1), await send(1, "97=Y|"), await send(3, "97=Y|")] == [
            False,
            False,
            not has_reference,
        ]
