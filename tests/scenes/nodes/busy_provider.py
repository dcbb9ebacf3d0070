"""One provider at the close: a broker, two asset managers, and custodians that answer."""

import re
from pathlib import Path

from node.workflow.action_handlers.dispatcher import ActionDispatcher
from scenes.manual.conversations import framed
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client, founded
from scenes.nodes.scene import Node, Scene, in_folder
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import status

SERVED = {"sp1": (BROKER, INVESTOR, RIVAL)}
CUSTODIANS = {"agent": BROKER, "custodian": INVESTOR}
TOYOTA, SONY = "JP3633400001", "JP3435000009"
_READS = {"MT548": "MT548", "MT545": "MT545", "MT547": "MT545"}


def build_provider(folder: Path, **rules: object) -> Scene:
    scene = in_folder(folder, MemoryLedger(), {}, SERVED)
    node = scene.sp1
    node.network = founded(SERVED, plan={"replicas": 1}, **rules)
    node.clients = (
        *map(client, ("broker", "fix", "investor", "rival")),
        *(custodian_settings("mt", _READS, name=name, institution=lei) for name, lei in CUSTODIANS.items()),
    )
    node.desk = ActionDispatcher(node.settings, node.network)
    return scene


def side(name: str, number: int, *, tax: int = 20, isin: str = TOYOTA, day: int = 20) -> bytes:
    """Write the report B<number> of "broker", or the allocation A<number> of "fix", for one fund."""
    head, party = {
        "broker": (f"35=AS|755=B{number}|71=0|794=3|87=3", "448=ASMGJPJT|447=B|452=9"),
        "fix": (f"35=J|70=A{number}|71=0|626=1", "448=BRKAJPJT|447=B|452=1"),
    }[name]
    quantity = 100 * number
    text = (
        f"{head}|857=1|73=1|11=O{number}|54=1|55=[N/A]|48={isin}|22=4|167=CS|53={quantity}|30=XTKS|6=2000|15=JPY|"
        f"453=1|{party}|75=202611{day}|64=20261125|78=1|79=F1|661=99|80={quantity}|12=200|13=3|153=2000|"
        f"154={2000 * quantity + 200 + tax}|136=1|137={tax}|138=JPY|139=9|"
    )
    return framed(text, (49, name), (56, "YAKUJO"), (34, "1"), (52, "20261120-06:31:00"))


def list_instructions(node: Node) -> list[tuple[str, str]]:
    """List the custodian and text of each delivered instruction."""
    return [(one.client, one.raw.decode()) for one in node.link.sent if one.client in CUSTODIANS]


def answer(instruction: str, code: str | None) -> bytes:
    """Write an MT548 with a status code or, without one, the confirmation of the settlement."""
    advice = status(re.findall(r"SEME//(\w+)", instruction)[0], code or "")
    if code:
        return advice
    kind = int(re.findall(r"\{2:I(\d{3})", instruction)[0]) + 4
    head = advice.decode().partition(":16R:STAT")[0].replace("O548", f"O{kind}").replace("INST", "NEWM")
    rest = instruction[instruction.index(":16S:GENL") :]
    return (head + rest.replace("98A::SETT", "98A::ESET").replace("::SETT//", "::ESTT//")).encode()
