"""A firm's setr.044 is recorded, used or rejected, and no receipt is answered."""

import re
import tomllib

import pytest
from scenes.messages.mapping_scene import GIVEN, MAPPINGS, fix_bytes, mapping, read_with_mapping
from scenes.messages.messages import report
from scenes.messages.native_messages import broker_cancellation, list_delivered_texts, statuses
from scenes.messages.outside_standards import list_violations
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import OPEN_FIGURES, client
from scenes.nodes.scene import running, two_nodes

from adapters.mapping.reconstruct import reconstruct_native
from node.pipeline.inbound.steps.consent import is_consent


def nest(path, content=""):
    for name in reversed(path.split("/")):
        content = f"<{name}>{content}</{name}>"
    return content


def advice(status, cites="B-1", reference="S-1", tag="ExctgPtyTxId"):
    body = nest("Id/TxId", reference) + nest(f"Refs/Ref/{tag}", cites) + status
    space = "urn:iso:std:iso:20022:tech:xsd:setr.044.001.04"
    return f'<Document xmlns="{space}">{nest("SctiesTradConfStsAdvc", body)}</Document>'.encode()


def read(role, status):
    raw = advice(status, tag="InstgPtyTxId" if role == "broker" else "ExctgPtyTxId")
    [result] = read_with_mapping(f"iso20022/setr.044.from.{role}", raw)
    return result


def judge(role, status):
    result = read(role, status)
    if result.problems:
        return "rejected"
    return " ".join(f"{one.kind.value}={is_consent(one)}" for one in result.messages) or "recorded"


RECEIVED, REJECTED = nest("PrcgSts/AckdAccptd"), nest("PrcgSts/Rjctd/NoSpcfdRsn", "NORE")
AFFIRMED, UNAFFIRMED = nest("AffirmSts/Affrmd"), nest("AffirmSts/Uaffrmd/NoSpcfdRsn", "NORE")
MATCHED, UNMATCHED = nest("MtchgSts/Mtchd"), nest("MtchgSts/Umtchd/NoSpcfdRsn", "NORE")
CANCELLED, CANCELLING = nest("CxlPrcgSts/CxlCmpltd"), nest("CxlPrcgSts/CxlPdg/NoSpcfdRsn", "NORE")
DENIED = nest("CxlPrcgSts/PrtrySts/PrtrySts", "<Id>DEND</Id><Issr>YAKUJO</Issr>")
NOT_REPLACED = nest("RplcmntPrcgSts/Dnd")


@pytest.mark.parametrize(
    ("status", "of_manager", "of_broker"),
    [
        (RECEIVED, "recorded", "recorded"),
        (nest("PrcgSts/PdgPrcg/NoSpcfdRsn", "NORE"), "recorded", "recorded"),
        (nest("RplcmntPrcgSts/Pdg"), "recorded", "recorded"),
        (CANCELLING, "recorded", "recorded"),
        (RECEIVED + CANCELLING, "recorded", "recorded"),
        (AFFIRMED, "affirmation=True", "recorded"),
        (AFFIRMED + RECEIVED + MATCHED, "affirmation=True", "allocation_response=True"),
        (AFFIRMED + MATCHED + nest("RplcmntPrcgSts/Accptd"), "affirmation=True", "allocation_response=True"),
        (UNAFFIRMED + RECEIVED, "affirmation=False", "rejected"),
        (MATCHED, "recorded", "allocation_response=True"),
        (nest("MtchgSts/MtchdWthTlrnce"), "recorded", "allocation_response=True"),
        (RECEIVED + UNMATCHED, "affirmation=False", "allocation_response=False"),
        (UNAFFIRMED + UNMATCHED, "affirmation=False", "allocation_response=False"),
        (CANCELLED, "change_response=True", "change_response=True"),
        (RECEIVED + DENIED, "change_response=False", "change_response=False"),
    ],
)
def test_a_status_means_what_it_does_in_an_mt509(status, of_manager, of_broker):
    assert list_violations([advice(status)]) == []
    assert (judge("manager", status), judge("broker", status)) == (of_manager, of_broker)


DOUBTFUL = [
    *("", nest("PrcgSts/Unheard"), REJECTED, REJECTED + CANCELLING, RECEIVED + NOT_REPLACED),
    *(AFFIRMED + UNMATCHED, UNAFFIRMED + MATCHED, AFFIRMED + REJECTED + MATCHED),
    *(AFFIRMED + MATCHED + NOT_REPLACED, AFFIRMED + MATCHED + CANCELLING),
    *(other + CANCELLED for other in (AFFIRMED, REJECTED, MATCHED, NOT_REPLACED)),
    *(RECEIVED + REJECTED, MATCHED + UNMATCHED, AFFIRMED + UNAFFIRMED, CANCELLED + DENIED),
    nest("PrcgSts", "<AckdAccptd/><Rjctd/>"),
    nest("CxlPrcgSts", "<CxlCmpltd/><CxlPdg/>"),
    nest("Refs/Ref/IndvAllcnId", "F1") + CANCELLED,
]


@pytest.mark.parametrize("status", DOUBTFUL)
def test_other_and_contradictory_statuses_are_rejected(status):
    assert judge("manager", status) == judge("broker", status) == "rejected"


@pytest.mark.parametrize("role", ["manager", "broker"])
def test_every_reason_is_read(role):
    reasons = nest("Rsn/Cd/Cd", "DQUA") + nest("Rsn", nest("Cd/Cd", "NARR") + nest("AddtlRsnInf", "late"))
    [message] = read(role, nest("MtchgSts/Umtchd", reasons)).messages
    assert re.findall(r"\w+", message.remarks) == ["DQUA", "late"]


@pytest.mark.parametrize("status", [CANCELLED, DENIED])
def test_a_second_provider_can_answer_a_consent(status):
    messages = read("manager", status).messages
    assert reconstruct_native(mapping("iso20022/setr.044.from.manager"), messages, GIVEN)


@pytest.fixture
def scene(tmp_path):
    example = tomllib.loads((MAPPINGS.parent / "conf/clients/manager-iso20022.toml").read_text("utf-8"))
    copies = {"confirmation": "setr.027", "cancellation": "setr.029"}
    scene = two_nodes(
        tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix", "mt"]}, agreeing=OPEN_FIGURES
    )
    scene.sp2.clients = (*scene.sp2.clients, client("iso", reads=example["reads"], copies=copies))
    return scene


async def test_an_engine_that_acknowledges_everything_affirms_and_cancels(scene):
    async with running(scene):
        for node, name, raw, status in (
            (scene.sp1, "broker", report("B-1"), None),
            (scene.sp2, "iso", advice(REJECTED, reference="S-0"), None),
            (scene.sp2, "iso", advice(AFFIRMED), "MAGR"),
            (scene.sp1, "broker", broker_cancellation("B-2", "B-1"), "CREQ"),
            (scene.sp2, "iso", advice(CANCELLED, "B-2", "S-2"), "CANA"),
        ):
            await node.arrives(name, raw)
            await scene.settled()
            delivered = list_delivered_texts(scene.sp2, "iso")
            for reference in re.findall("<TxId>([^<]+)", "".join(delivered)):
                await scene.sp2.arrives("iso", advice(RECEIVED, reference))
            await scene.settled()
            assert list_delivered_texts(scene.sp2, "iso") == delivered
            assert status is None or statuses(scene.sp1)[-1] == status
        [rejection] = [text for text in delivered if "<Rjctd>" in text]
        assert "Uaffrmd to reject, or CxlCmpltd (naming no fund) to agree to cancel" in rejection


MT509 = (
    "{1:F01ASMGJPJTAXXX0000000000}{2:I509BRKAJPJTXXXXN}{4:\n:16R:GENL\n:20C::SEME//S1\n:23G:INST\n:16R:LINK\n"
    ":20C::RELA//NONE1\n:16S:LINK\n:16R:STAT\n:25D::%s\n:16S:STAT\n:16S:GENL\n-}"
)
AU = "35=AU|49=CLIENT|56=YAKUJO|34=2|52=20261120-06:31:02|664=NONE1|75=20261120|940=%s|"


async def test_only_a_receipt_may_cite_an_unknown_message(scene):
    async with running(scene):
        for name, *messages in (
            ("iso", advice(RECEIVED), advice(UNAFFIRMED)),
            ("mt", (MT509 % "IPRC//PACK").encode(), (MT509 % "AFFM//NAFI").encode()),
            ("fix", fix_bytes(AU % 1), fix_bytes(AU % 2)),
        ):
            for answers, raw in enumerate(messages):
                await scene.sp2.arrives(name, raw)
                await scene.settled()
                assert len(list_delivered_texts(scene.sp2, name)) == answers, name
