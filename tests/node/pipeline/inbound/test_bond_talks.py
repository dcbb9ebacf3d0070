"""Conversations on FIX about bonds, pence and second currencies: tests/golden/bond_talks.

They are written like those in tests/golden/fix_talks.
"""

from pathlib import Path

from scenes.messages.native_messages import list_delivered_texts, response
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import SERVED, client, founded
from scenes.nodes.scene import running, two_nodes
from scenes.trading.scripted_conversations import ScriptedConversation, failures_of

FOLDER = Path(__file__).parents[3] / "golden" / "bond_talks"
PATHS = sorted(FOLDER.glob("*.talk"))
FREE = {"kinds": ("government_bond", "corporate_bond"), "bands": ({"rate": "0"},)}
COMMISSION = {"tariffs": (FREE, {"bands": ({"rate": "0.0010"},)})}


async def test_conversations(tmp_path: Path):
    scene = two_nodes(tmp_path, MemoryLedger())
    scene.sp1.clients = (client("broker", copies={"investor_calculation": "J"}),)
    scene.sp2.clients = (client("fix"),)
    for node in scene.nodes.values():
        node.network = founded(SERVED, commission=COMMISSION)
    talks = [ScriptedConversation(path, number) for number, path in enumerate(PATHS)]
    assert talks
    assert all(talk.expects for talk in talks)
    async with running(scene):
        failures = await failures_of(scene, talks, {"broker": ("sp1", "broker"), "manager": ("sp2", "fix")})
    assert failures == {}


async def test_iso20022_gets_the_calculation_of_a_bond_by_face_amount(tmp_path: Path):
    scene = two_nodes(tmp_path, MemoryLedger())
    scene.sp1.clients, scene.sp2.clients = (client("broker"),), (client("fix"), client("iso"))
    for node in scene.nodes.values():
        node.network = founded(SERVED, commission=COMMISSION)
    talk = ScriptedConversation(FOLDER / "calculation-of-a-bond.talk", 0)
    async with running(scene):
        await failures_of(scene, [talk], {"broker": ("sp1", "broker"), "manager": ("sp2", "fix")})
        await scene.sp2.arrives("iso", response("X-1", "CALC", InstgPtyTxId="Jx0"))
        await scene.settled()
        answer = "".join(list_delivered_texts(scene.sp2, "iso")[-1].split())
    for element in ("<FaceAmt>2000000<", "<Rate>101<", "<Tp>PRCT<", ">200</Amt><CdtDbtInd>CRDT<"):
        assert element in answer
