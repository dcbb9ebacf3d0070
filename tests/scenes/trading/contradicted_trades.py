"""Trades that an asset manager affirms although its own allocation says otherwise, between two providers.

Each trade has a number, which gives it its own order and quantities. All belong to one deal.
"""

import asyncio
import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from canonical.contracts import NEWEST
from node.consortium.setup.settings import ClientSettings
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from scenes.nodes.api_routes import call_operation
from scenes.nodes.api_scene import BLOCK, fund, terms
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, client
from scenes.nodes.scene import PACE, Node, Scene, in_folder
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_settings

CANCELLED_FIRST = "allocate confirm cancel affirm"
"""The steps that hold both sides."""
ALLOCATED_LATE = "confirm affirm allocate_otherwise"
"""The steps that contradict a trade after its instructions have left."""
MISCORRECTED = "allocate confirm miscorrect affirm"
"""The steps that hold both sides by a message which only the asset manager's provider has."""
SOUND = "allocate confirm affirm"


@dataclass(frozen=True)
class TradeMessages:
    """A writer of both firms' canonical messages. changed: the terms that differ from the samples'."""

    broker: str = BROKER
    investor: str = INVESTOR
    changed: Mapping[str, Any] = field(default_factory=dict)

    def write(self, number: int, step: str) -> tuple[str, dict[str, Any]]:
        """Return the sender and the message of a step."""
        quantities = list_quantities(number)[:: -1 if step == "allocate_otherwise" else 1]
        funds = [fund(code, one, 1000, 100) for code, one in zip(("F1", "F2"), quantities, strict=True)]
        trade = {
            "links": []
            if step == "allocate_loose"
            else [{"kind": "client_order", "value": f"ORDER-{number}"}],
            "terms": terms(**self.changed, side="sell" if step == "allocate_sale" else "buy"),
            "block": BLOCK | {"quantity": str(sum(quantities))},
        }
        lines = [{name: one[name] for name in ("account", "quantity")} for one in funds]
        verb = step.partition("_")[0]
        content = {
            "allocate": {"kind": "allocation_instruction", **trade, "allocations": lines},
            "confirm": {"kind": "confirmation", **trade, "funds": funds},
            "cancel": {"kind": "cancellation", "cancels": f"ALLOCATE-{number}"},
            # Intake rejects it, because its remarks are no text.
            "miscancel": {"kind": "cancellation", "cancels": f"ALLOCATE-{number}", "remarks": [0]},
            "affirm": {"kind": "affirmation", "answers": f"CONFIRM-{number}", "affirmed": True},
            "reject": {"kind": "affirmation", "answers": f"CONFIRM-{number}", "affirmed": False},
            # Intake rejects it, because it has no funds.
            "miscorrect": {"kind": "allocation_instruction", **trade, "replaces": f"ALLOCATE-{number}"},
        }[verb]
        parties = {"broker": {"lei": self.broker}, "investor": {"lei": self.investor}}
        sender = self.broker if verb == "confirm" else self.investor
        name = "AGAIN" if step == "allocate_again" else verb.upper()
        return sender, {"reference": f"{name}-{number}", **parties, **content}


def list_quantities(*numbers: int) -> list[int]:
    """List the confirmed quantities of some trades' funds, in ascending order."""
    return sorted(1000 * number + more for number in numbers for more in (200, 600))


def read_instructed(texts: Iterable[str]) -> list[int]:
    """List the quantities that a custodian settles. It drops a repetition only if that is marked as one."""
    found = list[tuple[str, int]]()
    for message in (one for text in texts for one in text.split("{1:")[1:]):
        assert ":23G:NEWM" in message, message
        one = re.search(r"SEME//(\S+)", message)[1], int(re.search(r"SETT//UNIT/(\d+)", message)[1])
        if one not in found or "{PDE:" not in message:
            found.append(one)
    return sorted(quantity for _, quantity in found)


def read_conflicts(queue: Mapping[str, Any]) -> dict[int, dict[str, Any]]:
    """Return the conflicts in a work queue of the API, by their trades' numbers."""
    items = [one for one in queue["items"] if "conflict" in one]
    found = {_read_number(one["conflict"]): one for one in items}
    assert len(found) == len(items)
    return found


def _read_number(conflict: Mapping[str, Any]) -> int:
    if conflict["lines"]:
        return int(conflict["lines"][0]["agreed"]["quantity"]) // 1000
    return int(conflict["reference"].partition("-")[2])  # an objection has no figures


def read_states(queue: Mapping[str, Any]) -> dict[int, str]:
    """Return what each conflict's title says of the firm's instructions."""
    texts = {"are held": "held", "custodian was instructed.": "sent", "your own system": "elsewhere"}
    texts |= {"may have arrived": "in doubt"}
    return {
        number: next(state for text, state in texts.items() if text in item["title"]["en"])
        for number, item in read_conflicts(queue).items()
    }


def find_answer(acts: Mapping[str, Any], act: str = "confirm_figures") -> dict[str, str]:
    """Return the request that answers a conflict, from a trade's actions."""
    [name] = (one["name"] for one in acts["further_acts"] if one["act"] == act)
    return {"act": name}


class TwoProviders:
    """A scene in which sp1 serves the firm `first`, and sp2 the other. nodes: by firm, the serving one."""

    def __init__(
        self, root: Path, first: str = INVESTOR, *, instructs: bool = True, contract: str = NEWEST
    ) -> None:
        [second] = {BROKER, INVESTOR} - {first}
        served = {"sp1": (first,), "sp2": (second, RIVAL), "sp3": ()}
        self.scene: Scene = in_folder(
            root, MemoryLedger(), {}, served, contract=contract, agreeing=OPEN_FIGURES
        )
        self.nodes = {first: self.scene.sp1, second: self.scene.sp2}
        self._links = {lei: [node.link] for lei, node in self.nodes.items()}
        for lei, node in self.nodes.items():
            desk = {"name": "desk", "institution": lei, "format": "canonical", "link": client("fix").link}
            desk |= {"affirmations": "automatic"} if lei == INVESTOR else {}
            custodian = custodian_settings("mt", {}, institution=lei)
            node.clients = (ClientSettings.model_validate(desk), *[custodian] * instructs)
            node.desk = ActionDispatcher(node.settings, node.network)

    def serve_at(self, lei: str, node: Node) -> None:
        """Connect a firm and its custodian to another host."""
        self.nodes[lei] = node
        self._links[lei].append(node.link)

    async def send(self, number: int, step: str, **changed: Any) -> None:
        """Send one message, without waiting for its result."""
        sender, message = TradeMessages(changed=changed).write(number, step)
        await self.nodes[sender].arrives("desk", json.dumps({"messages": [message]}).encode())

    async def play(self, number: int, steps: str, **changed: Any) -> None:
        """Send a trade's messages, each after the result of the last."""
        for step in steps.split():
            await self.send(number, step, **changed)
            await self.scene.settled()

    async def rest(self) -> None:
        """Wait until the nodes have also checked their holds again."""
        await self.scene.settled()
        await asyncio.sleep(3 * PACE.look)
        await self.scene.settled()

    async def call(self, lei: str, operation: str, *arguments: Any) -> Any:
        """Call the API as a firm's system."""
        return await call_operation(self.nodes[lei], operation, person("system", lei).rights, *arguments)

    async def answer(self, number: int, lei: str = INVESTOR) -> None:
        """Confirm a trade's agreed figures."""
        name = f"CONFIRM-{number}"
        await self.call(lei, "act", name, find_answer(await self.call(lei, "get_acts", name)))
        await self.rest()

    async def expect(self, states: Mapping[int, str], *instructed: int, only: str | None = None) -> None:
        """Check both firms' conflicts, and the trades that their custodians have ever received."""
        await self.rest()
        for lei in [only] if only else self.nodes:
            sent = (one for link in self._links[lei] for one in link.sent if one.client == "custodian")
            quantities = read_instructed(one.raw.decode() for one in sent)
            found = read_states(await self.call(lei, "get_queue")), quantities
            assert found == (states, list_quantities(*instructed)), (lei, found)
