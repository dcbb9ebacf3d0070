"""A FIX copy keeps its sender's symbol, security code and preliminary commission, across two providers."""

import re
from pathlib import Path
from typing import Any

import pytest
from scenes.messages.fix_standard import assert_valid
from scenes.messages.mapping_scene import FIX_VERSIONS, fix_bytes
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import OPEN_FIGURES, PLAN, SERVED, client, founded
from scenes.nodes.scene import Node, Scene, running, two_nodes

from canonical.contracts import NEWEST

APPLE, BP = "US0378331005", "GB0007980591"
CUSIP, SEDOL = "55=AAPL|48=037833100|22=1|15=USD|", "55=BP|48=0798059|22=2|15=GBP|"
DATES = "54=1|75=20261120|64=20261125|60=20261120-06:31:02|"
BROKER, MANAGER = "453=1|448=BRKAJPJT|447=B|452=1|", "453=1|448=ASMGJPJT|447=B|452=9|"
ACCOUNTS = "78=2|79=F1|80=100|12=0.0125|13=1|79=F2|80=200|12=7.5|13=3|479=USD|"


def scene_of(folder: Path, version: str = "fix44", contract: str = NEWEST, **agreeing: Any) -> Scene:
    """Both firms send FIX 4.4. A second client of each gets the copies, in `version`."""
    scene, is_old = two_nodes(folder, MemoryLedger()), version == "fix42"
    gets = {
        "format": {"kind": "fix", "begin_string": FIX_VERSIONS[version]},
        "mappings": version,
        "reads": {"P": "P"},
    }
    of_broker = {
        "execution_notice": "8" if is_old else "AS",
        "confirmation": "J.calculated" if is_old else "AK",
    }
    for node, name, reads, copies in (
        (scene.sp1, "broker", ("8", "AK"), {"allocation_instruction": "J", "investor_calculation": "J"}),
        (scene.sp2, "fix", ("J",), of_broker),
    ):
        sender = client(name, reads={one: one for one in reads}, copies={})
        node.clients = (sender, client(name, **gets, copies=copies).model_copy(update={"name": "copies"}))
        securities = [*PLAN["securities"], {"isin": APPLE, "name": "Apple"}, {"isin": BP, "name": "BP"}]
        rules = agreeing or OPEN_FIGURES
        node.network = founded(SERVED, contract, plan={"securities": securities}, agreeing=rules)
    return scene


def with_header(text: str, version: str = "FIX.4.4") -> bytes:
    kind, _, rest = text.partition("|")
    return fix_bytes(f"{kind}|49=CLIENT|56=YAKUJO|34=2|52=20261120-06:31:02|{rest}", version)


async def copy_of(scene: Scene, sender: Node, text: str) -> str:
    """Send a message, and return the counterparty's last copy."""
    receiver = scene.sp2 if sender is scene.sp1 else scene.sp1
    before = len(receiver.link.to("copies"))
    await sender.arrives(sender.clients[0].name, with_header(text))
    await scene.settled()
    assert receiver.link.to("copies")[before:], sender.link.to(sender.clients[0].name)[-1].raw
    copy = receiver.link.to("copies")[-1].raw.decode().replace("\x01", "|")
    version = receiver.clients[1].format.begin_string
    assert_valid(version, with_header(copy[copy.index("35=") : copy.rindex("10=")], version))
    return copy


def tags(copy: str, *wanted: int) -> str:
    found = re.findall(r"\|(\d+)=([^|]*)", copy)
    return " ".join(f"{tag}={text}" for tag, text in found if int(tag) in wanted)


def allocation(name: str, security: str, accounts: str = ACCOUNTS) -> str:
    return f"35=J|70={name}|71=0|626=2|857=0|{security}{DATES}53=300|6=10|{BROKER}{accounts}"


@pytest.mark.parametrize("version", ["fix42", "fix44", "fix50sp2"])
async def test_symbol_code_and_commission_are_kept(tmp_path: Path, version: str):
    def named(symbol: str, code: str, source: int, isin: str) -> str:
        return f"55={symbol} 48={code} 22={source}" + ("" if version == "fix42" else f" 455={isin} 456=4")

    names = (55, 65, 48, 22, 455, 456)
    async with running(scene_of(tmp_path, version)) as scene:
        copy = await copy_of(scene, scene.sp2, allocation("J1", CUSIP))
        assert tags(copy, *names) == named("AAPL", "037833100", 1, APPLE)
        currency = "" if version == "fix42" else " 479=USD"
        assert tags(copy, 79, 12, 13, 479, 154) == f"79=F1 12=0.0125 13=1 79=F2 12=7.5 13=3{currency}"

        fill = f"35=8|37=B1|17=E1|150=F|39=2|151=0|14=50|6=4|{SEDOL}{DATES}{MANAGER}"
        assert tags(await copy_of(scene, scene.sp1, fill), *names) == named("BP", "0798059", 2, BP)

        figures = "80=70|862=1|528=A|863=70|79=F1|6=11|381=770|118=770|"
        confirmation = f"35=AK|664=C1|666=0|773=2|665=4|{CUSIP}{DATES}{MANAGER}{figures}"
        copy = await copy_of(scene, scene.sp1, confirmation)
        assert tags(copy, *names) == named("AAPL", "037833100", 1, APPLE)


async def test_a_code_that_was_not_resolved_is_not_passed_on(tmp_path: Path):
    """The SEDOL is Microsoft's, which this network does not know. The trade is in Apple, by its ISIN."""
    security = f"55=AAPL|65=WI|48=2588173|22=2|454=1|455={APPLE}|456=4|15=USD|"
    async with running(scene_of(tmp_path)) as scene:
        copy = await copy_of(scene, scene.sp2, allocation("J1", security, ACCOUNTS.replace("7.5", "-7.5")))
        assert tags(copy, 55, 65, 48, 22, 455, 12) == f"55=AAPL 65=WI 48={APPLE} 22=4 12=0.0125"


async def test_no_commission_is_copied_before_the_broker_has_stated_its_figures(tmp_path: Path):
    async with running(scene_of(tmp_path, own_figures_first=True)) as scene:
        copy = await copy_of(scene, scene.sp2, allocation("J1", CUSIP))
        assert tags(copy, 55, 48, 12, 13) == "55=AAPL 48=037833100"

        figures = "78=1|79=F1|80=300|12=3|13=3|154=3003|"
        copy = await copy_of(scene, scene.sp2, allocation("J2", SEDOL, figures).replace("626=2", "626=1"))
        assert tags(copy, 55, 48, 12, 154) == "55=BP 48=0798059"
