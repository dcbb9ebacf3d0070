"""A client's MT509 with IPRC//REJT is a failed delivery, and never a consent."""

import asyncio
import re

import pytest
from scenes.messages.mapping_scene import fix_bytes, read_with_mapping
from scenes.messages.native_messages import list_delivered_texts
from scenes.messages.outside_standards import list_violations
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import OPEN_FIGURES, client
from scenes.nodes.scene import running, two_nodes

from adapters.file_links.names import answer_name
from adapters.file_links.settings import FileTransferSettings
from adapters.formats.swift_mt.format import SwiftMtFormat
from adapters.formats.swift_mt.rejects import read_reject
from node.daemon.operator_commands import DELIVER_AGAIN, OperatorCommand, queue_request

REJECTED = "IPRC//REJT\n:16R:REAS\n:24B::REJT//SAFE\n:70D::REAS//NO FUND\nF1\n:16S:REAS"


def status(cited, *codes):
    links = "".join(f":16R:LINK\n:20C::RELA//{name}\n:16S:LINK\n" for name in cited.split())
    statuses = "".join(f":16R:STAT\n:25D::{code}\n:16S:STAT\n" for code in codes)
    general = f":16R:GENL\n:20C::SEME//S{cited[:2]}\n:23G:INST\n{links}{statuses}:16S:GENL\n"
    return ("{1:F01ASMGJPJTAXXX0000000000}{2:I509BRKAJPJTXXXXN}{4:\n" + general + "-}").encode()


def confirmation(number, link):
    return fix_bytes(
        f"35=AK|49=CLIENT|56=YAKUJO|34={number}|52=20261120-06:31:02|664=C{number}|{link}|773=2|665=4|70=J1|"
        "453=1|448=ASMGJPJT|447=B|452=9|54=1|55=7203|48=JP3633400001|22=4|15=JPY|75=20261120|64=20261125|"
        f"6=1000|79=F1|80=100|381=100000|12={number}|13=3|118={100000 + number}|"
    )


@pytest.mark.parametrize(("cited", "reference"), [("C1", "C1"), ("C1 C1", "C1"), ("C1 C2", ""), ("", "")])
def test_a_reject_names_one_message_and_keeps_its_text_apart(cited, reference):
    reject = read_reject(*SwiftMtFormat().decode(status(cited, REJECTED)))
    assert (reject.reference, reject.reason, reject.text) == (reference, "IPRC//REJT, SAFE", "NO FUND F1")


@pytest.mark.parametrize(
    ("role", "accepts", "rejects"),
    [
        ("manager", "AFFM//AFFI", "AFFM//NAFI"),
        ("manager", "CPRC//CAND", "CPRC//DEND"),
        ("broker", "MTCH//MACH", "MTCH//NMAT"),
        ("broker", "CPRC//CAND", "CPRC//DEND"),
    ],
)
def test_a_reject_voids_only_an_acceptance(role, accepts, rejects):
    def count(*codes):
        return len(read_with_mapping(f"mt/MT509.{role}", status("C1", *codes))[0].messages)

    assert [count("IPRC//PACK", accepts), count(REJECTED, accepts), count(REJECTED, rejects)] == [1, 0, 1]


@pytest.mark.parametrize(
    ("last", "rejected", "resent"),
    [
        ("666=1", "C1 C2 C3", ["SEME//C3", "NEWM"]),
        ("666=1", "C2 C3", ["SEME//C3", "NEWM", "PREV//C1"]),
        ("666=2", "C2 C3", ["SEME//C3", "CANC", "PREV//C1"]),
        ("666=2", "C1 C2 C3", []),
        ("666=1", "C9", []),
    ],
)
async def test_a_reject_raises_the_alarm_and_a_resend_gives_the_current_state(
    tmp_path, last, rejected, resent
):
    scene = two_nodes(tmp_path, MemoryLedger(), {}, agreeing=OPEN_FIGURES)
    scene.sp1.clients = (client("broker", reads={"AK": "AK"}),)
    scene.sp2.clients = (client("mt", copies={"confirmation": "MT515"}),)
    async with running(scene):
        for number, link in enumerate(["666=0", "666=1|772=C1", f"{last}|772=C2"], 1):
            await scene.sp1.arrives("broker", confirmation(number, link))
            await scene.settled()
        for name in rejected.split():
            await scene.sp2.arrives("mt", status(name, REJECTED))
        await asyncio.sleep(31)
        assert len(list_delivered_texts(scene.sp2, "mt")) == 3, "a reject is not answered"
        [alarm] = [text for key, text in scene.sp2.alarms().items() if key.startswith("client reject")]
        assert "(IPRC//REJT, SAFE)" in alarm

        resend = OperatorCommand(word=DELIVER_AGAIN, client="mt")
        if rejected != "C9":
            queue_request(scene.sp2.folder, resend.model_dump_json().encode())
        await asyncio.sleep(1)
        await scene.settled()
        texts = list_delivered_texts(scene.sp2, "mt")[3:]
        assert re.findall(r"(?:SEME|PREV)//\w+|NEWM|CANC", "".join(texts)) == resent
        assert list_violations(text.encode() for text in texts) == []
        names = {
            answer_name(sent, FileTransferSettings.model_construct(extension="fin"))
            for sent in scene.sp2.link.to("mt")
        }
        assert len(names) == 3 + len(texts), "a folder link can write each"

        await scene.sp2.arrives("mt", status("C1", REJECTED, "AFFM//NAFI").replace(b"//SC1", b"//S2"))
        await scene.settled()
        assert "RELA//S2" in list_delivered_texts(scene.sp2, "mt")[-1], "a response is still answered"
