"""A trade goes to the custodian on hold, and a person or a program releases it."""

import itertools
import re
from collections.abc import AsyncIterator
from html import unescape

import pytest
import pytest_asyncio
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.messages import report
from scenes.messages.native_messages import split
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded
from scenes.nodes.scene import Scene, running
from scenes.page.acting_firms import Desk, firms
from scenes.page.break_views import day_of
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import status
from scenes.settlement.settlement_views import with_custodian

from canonical.contracts import NEWEST
from node.pipeline.replica.assembly import business_date
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["firms"]
NUMBERS = itertools.count(1)
BUTTON = "Release for settlement"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Scene]:
    found = with_custodian(tmp_path_factory.mktemp("holds"))
    found.sp1.clients = (*found.sp1.clients, custodian_settings("mt", {}, institution=BROKER))
    for node in found.nodes.values():
        node.network = founded(SERVED, NEWEST)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    async with running(found):
        yield found


async def agree(scene: Scene, parameters: str = "<HldInd>true</HldInd>") -> str:
    """Agree a trade in two funds, for which the asset manager states settlement parameters."""
    name = f"B-{next(NUMBERS)}"
    stated = f"<SttlmParams><SttlmTxTp><Cd>TRAD</Cd></SttlmTxTp>{parameters}</SttlmParams>"
    text = split("block-and-two-funds", name).decode().replace("<SttlmAmt>", f"{stated}<SttlmAmt>")
    await scene.sp1.arrives("broker", report(name))
    await scene.sp2.arrives(
        "iso", re.sub(r"</(TxId|BlckId|BizMsgIdr|CmonId)>", rf"{name}\g<0>", text).encode()
    )
    await scene.settled()
    return name


def sent(firm: Desk, pattern: str) -> list[str]:
    rows = firm.node.rows("SELECT bytes FROM delivery WHERE client = 'custodian' ORDER BY number")
    return [one for (raw,) in rows for one in re.findall(pattern, raw.decode(), re.DOTALL)]


def on_hold(firm: Desk) -> set[str]:
    released = sent(firm, r"I530.*PREV//(\w+)")
    assert len(set(released)) == len(released)
    return set(sent(firm, r"SEME//(\w+)\s+:23G:PREA")) - set(released)


async def test_a_release_waits_for_approval_and_is_sent_once(scene: Scene, firms: dict[str, Desk]):
    firm, name = firms[INVESTOR], await agree(scene)
    assert (len(on_hold(firm)), on_hold(firms[BROKER])) == (2, set())
    assert BUTTON not in (await firms[BROKER].open(name))[1]
    assert "on hold at your custodian" in str(day_of(firm.node, INVESTOR).settlement)
    with firm.requiring("release", above=85_000_000):
        assert await firm.press(name, BUTTON) == "proposed"
    assert len(on_hold(firm)) == 2
    text = (await firm.approver.get(f"/trades/{name}")).text
    assert "56,972,601" in text
    path, proposal = re.findall(
        r'action="(/trades/\w+/\w+)"(?:(?!</form>).)*name="proposal" value="([^"]+)', text, re.DOTALL
    )[0]
    assert (await firm.approver.post(path, proposal=unescape(proposal), approves="Y")).to.endswith("=done")
    await scene.settled()
    assert not on_hold(firm)
    assert BUTTON not in (await firm.open(name))[1]
    assert "on hold at your custodian" not in str(day_of(firm.node, INVESTOR).settlement)
    audit = (await firm.clerk.get(f"/audit?trade={name}")).text.partition('<li class="is-done">')[2]
    assert "Release of a hold" in audit


@pytest.mark.parametrize("rejection", ["TPRC//REJT", "IPRC//REJT"])
async def test_a_program_releases_and_a_rejection_is_shown(
    scene: Scene, firms: dict[str, Desk], rejection: str
):
    firm, name = firms[INVESTOR], await agree(scene)
    [release] = (one for one in (await firm.api("GET", name))["further_acts"] if one["act"] == "release")
    for _ in range(2):
        with firm.requiring("release", above=86_000_000):
            assert not (await firm.api("POST", name, {"act": release["name"]}))["waits"]
        await scene.settled()
    await firm.node.arrives("custodian", status(sent(firm, r"I530.*SEME//(\w+)")[-1], rejection))
    await scene.settled()
    assert not on_hold(firm)
    assert "the release was rejected" in (await firm.open(name))[0]
    assert firm.node.rows("SELECT DISTINCT standing FROM instruction") == [("instructed",)]


async def test_only_the_side_that_asks_for_no_instruction_has_none(scene: Scene, firms: dict[str, Desk]):
    before = sent(firms[INVESTOR], "I541")
    await agree(scene, "<SttlmInstrGnrtn><Cd>NOGE</Cd></SttlmInstrGnrtn><PrtlSttlmInd>false</PrtlSttlmInd>")
    assert (sent(firms[INVESTOR], "I541"), len(sent(firms[BROKER], "STCO//NPAR"))) == (before, 2)
    assert not scene.sp2.alarms()


async def test_an_ssis_chain_reaches_the_counterpartys_instruction(scene: Scene, firms: dict[str, Desk]):
    firm = firms[BROKER]
    chain = {"agent": "SUBCJPJT", "custodian": "GLOBGB2L", "custodian_account": "omni7", "safekeeping": "B-7"}
    await firm.clerk.post(
        "/settlement", since="2026-01-01", currency="JPY", market="JP", place="JJSDJPJT", **chain
    )
    text = (await firm.approver.get("/settlement")).text
    assert "omni7" in text
    await firm.approver.post(
        "/settlement/answer", change=re.findall(r'name="change" value="(\w+)', text)[0], approves="Y"
    )
    await agree(scene, "")
    assert sent(firm, r"I543(\w{8}).*?SAFE//(\S+)")[-1] == ("GLOBGB2L", "B-7")
    assert sent(firms[INVESTOR], r"SAFE//B-7.*DECU//GLOBGB2L\s+:97A::SAFE//omni7.*DEAG//SUBCJPJT")
    assert "Global custodian" in (await firm.clerk.get("/audit")).text


async def test_a_stepped_out_fund_is_marked_and_not_instructed(scene: Scene, firms: dict[str, Desk]):
    firm, name = firms[BROKER], f"B-{next(NUMBERS)}"
    before = len(sent(firm, "I543"))
    head, _, rest = split("block-and-two-funds", name).decode().rpartition("</ConfPties>")
    text = f"{head}<StepInFirm><Id><AnyBIC>STEPJPJT</AnyBIC></Id></StepInFirm></ConfPties>{rest}"
    body = "".join(f"{one}|" for one in report(name).decode().split("\x01")[2:-2])
    await scene.sp1.arrives("broker", fix_bytes(body.replace("|80=10000|", "|80=10000|81=3|")))
    await scene.sp2.arrives(
        "iso", re.sub(r"</(TxId|BlckId|BizMsgIdr|CmonId)>", rf"{name}\g<0>", text).encode()
    )
    await scene.settled()
    assert len(sent(firm, "I543")) == before + 1
    assert "10,000: stepped out to another broker" in (await firm.clerk.get(f"/trades/{name}")).text
    rows = (await firm.clerk.get(f"/funds.csv?reference={name}")).text.splitlines()[1:]
    assert ["Stepped out" in row for row in rows] == [False, True]
