"""One node that serves both sides, with a custodian for each and the manager's trust banks."""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any, NamedTuple

from canonical.contracts import NEWEST
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client, founded
from scenes.nodes.scene import Scene, in_folder
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import status
from scenes.trading.trades import message

FIRMS = {"broker": BROKER, "manager": INVESTOR}
"""The parties. Each one's custodian is the client of the same name."""
BANKS = {"fix": "AK", "mt": "MT515"}
SERVED = {"sp1": (BROKER, INVESTOR, RIVAL)}


class Sent(NamedTuple):
    """An MT541 or MT543 as its custodian reads it. cancels: the reference of the cancelled instruction."""

    custodian: str
    fund: str
    reference: str
    cancels: str | None
    quantity: int
    amount: int
    day: str


def within(yen: int, holds: str = "investor") -> dict[str, Any]:
    """Return the `compare` rules by which charges and net amounts may differ."""
    near = {"code": "MNMX", "below": yen, "above": yen, "holds": holds}
    return {"fund": dict.fromkeys(("commission", "consumption_tax", "net"), near)} if yen else {}


def build_scene(folder: Path, funds: Iterable[str], contract: str = NEWEST, **rules: Any) -> Scene:
    """Build the scene, in which both sides send canonical messages."""
    scene = in_folder(folder, MemoryLedger(), {}, SERVED)
    node = scene.sp1
    rules["agreeing"] = {"own_figures_first": False, **rules.get("agreeing", {})}
    node.network = founded(SERVED, contract, tuple(funds), {"replicas": 1}, **rules)
    node.clients = (
        *(
            custodian_settings("mt", {"MT548": "MT548"}, name=name, institution=lei)
            for name, lei in FIRMS.items()
        ),
        *(
            client(name, drop_copy="agreed", reads={}, copies={"confirmation": kind})
            for name, kind in BANKS.items()
        ),
    )
    node.desk = ActionDispatcher(node.settings, node.network)
    return scene


async def send(scene: Scene, party: str, *messages: dict[str, Any]) -> None:
    """Send one raw message, in the shorthand of `trades.message`."""
    raw = encode_staff_messages(
        tuple(message({"broker": BROKER, "investor": INVESTOR, **one}) for one in messages)
    )
    await scene.sp1.arrives(staff_name(FIRMS[party]), raw.replace(b'"jasdec"', b'"proprietary"'))


class CustodianBooks:
    """The instructions that are live at both custodians, which confirm every cancellation."""

    def __init__(self, scene: Scene) -> None:
        self._scene = scene
        self._seen: set[Sent] = set()
        self.live: dict[str, Sent] = {}

    async def receive(self) -> list[Sent]:
        """Return the new messages, once the node has nothing more to send. Repetitions are left out."""
        await self._scene.settled()
        query = "SELECT client, bytes FROM delivery WHERE client IN ('broker', 'manager') ORDER BY number"
        named = self._scene.sp1.rows(
            "SELECT reference, expand(instruction) ->> '$.account.code' FROM instruction"
        )
        every = (_parse(name, raw.decode(), dict(named)) for name, raw in self._scene.sp1.rows(query))
        new = [one for one in every if one not in self._seen]
        self._seen.update(new)
        for one in new:
            if one.cancels is None:
                assert self.live.setdefault(one.reference, one) == one, "one reference, two contents"
            else:
                del self.live[one.cancels]
                await self._scene.sp1.arrives(one.custodian, status(one.reference, "CPRC//CAND"))
        return new + (await self.receive() if any(one.cancels for one in new) else [])

    def list_live(self, fund: str) -> list[tuple[int, int]]:
        """List quantity and amount of a fund's live instructions."""
        return [(one.quantity, one.amount) for one in self.live.values() if one.fund == fund]


def _parse(custodian: str, text: str, funds: dict[str, str]) -> Sent:
    fields = dict(re.findall(r"^:(\w+::\w+)//(\S+)", text, re.MULTILINE))
    assert {"broker": "{2:I543", "manager": "{2:I541"}[custodian] in text
    assert ":35B:ISIN JP3633400001" in text
    reference, cancels = fields["20C::SEME"], fields["20C::PREV"] if ":23G:CANC" in text else None
    quantity, amount = fields["36B::SETT"].removeprefix("UNIT/"), fields["19A::SETT"].removeprefix("JPY")
    figures = int(quantity.rstrip(",")), int(amount.rstrip(",")), fields["98A::SETT"]
    return Sent(custodian, funds[cancels or reference], reference, cancels, *figures)
