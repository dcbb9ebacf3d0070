"""A simulated broker, asset manager and their custodians, which agree, amend and cancel trades.

Both firms write files in the canonical layout. Each custodian confirms a cancellation a little later.
"""

import asyncio
import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from decimal import Decimal
from enum import StrEnum
from functools import partial
from random import Random
from typing import Any, Final

from canonical.answer_status import AnswerStatus
from node.trials.demo import json_messages
from node.trials.demo.clients import DemoFolderClient
from node.trials.demo.custodians import custodian_of
from node.trials.demo.figures import DemoFigures, compute_allocation, with_extra_charges
from node.trials.demo.ledger_view import count_rows
from node.trials.demo.market import BROKER, MANAGER_A, SECURITIES, DemoFirm
from node.trials.drill.custodian_files import CANCELLED_REFERENCE, REFERENCE, first_group
from node.trials.drill.network import DrillNetwork

SIDES: Final = (BROKER, MANAGER_A)
DESKS: Final = tuple(replace(firm, client=f"{firm.client}-desk", format="canonical") for firm in SIDES)
PRICE: Final = Decimal(1000)
ANSWER_SECONDS_MAX: Final = 3.0


class DrillTradePlan(StrEnum):
    """The plan for a trade of the custodians drill after it is agreed: keep, amend, cancel, or both."""

    STANDS = "unchanged"
    AMENDED = "amended"
    CANCELLED = "cancelled"
    BOTH = "amended, then cancelled"


@dataclass(slots=True)
class DrillTrade:
    """A trade in the custodians drill. figures: current. waits: broker reference awaiting its result."""

    number: int
    fate: DrillTradePlan
    figures: DemoFigures
    waits: str
    is_over: bool = False

    @property
    def nets(self) -> list[int]:
        """The net amounts for which custodians must finally hold instructions; none if cancelled."""
        is_gone = self.fate in (DrillTradePlan.CANCELLED, DrillTradePlan.BOTH)
        return [] if is_gone else [one.net for one in self.figures.shares]


def draw_trade(number: int, random: Random) -> DrillTrade:
    """Draw a random single-fund trade with a unique net amount, for the custodians drill."""
    fund, buys = random.choice(MANAGER_A.funds), random.choice((True, False))
    part = compute_allocation(fund, 1_000 + number, PRICE, buys=buys)
    figures = DemoFigures(buys, random.choice(SECURITIES), part.quantity, PRICE, (part,), f"N{number}")
    return DrillTrade(number, random.choice(tuple(DrillTradePlan)), figures, f"B{number}")


class LifecycleSimulator:
    """The simulated broker, asset manager and custodians of the custodians drill."""

    def __init__(self, stage: DrillNetwork, deals: list[DrillTrade], random: Random) -> None:
        self._stage = stage
        self._deals = deals
        self._random = random
        self._waiting = {deal.waits: deal for deal in deals}
        self._broker = DemoFolderClient(DESKS[0], stage.providers[BROKER.sp], self._reply_as_broker)
        self._manager = DemoFolderClient(DESKS[1], stage.providers[MANAGER_A.sp], _consent)
        self._custodians = {
            firm: DemoFolderClient(custodian_of(firm), stage.providers[firm.sp], partial(self._settle, firm))
            for firm in SIDES
        }
        self._clients = (self._broker, self._manager, *self._custodians.values())
        self._answering = 0

    async def start(self) -> None:
        """Have the firms and custodians react to incoming files until the network stops."""
        for client in self._clients:
            await self._stage.wait_for(client.is_ready, f"{client.firm.client} has its folders")
            self._stage.spawn(client.run(), client.firm.client)

    async def open(self, deals: Iterable[DrillTrade]) -> None:
        """Submit both sides of each trade."""
        for deal in deals:
            name = f"I{deal.number}"
            await self._manager.send_file(name, json_messages.encode_block(name, deal.figures))
            await self._broker.send_file(deal.waits, encode_confirmation(deal.waits, deal.figures))

    async def wait_for_progress(self, what: str) -> None:
        """Wait until a firm or custodian has read another file, or all is over. Raises DemoError."""
        before = self._count_read()
        await self._stage.wait_for(lambda: self._count_read() > before or self.is_over(), what)

    def _count_read(self) -> int:
        return sum(len(client.read) for client in self._clients)

    def is_over(self) -> bool:
        """Return whether every trade has its planned final state, and custodians and nodes are idle."""
        if self._answering or not all(deal.is_over for deal in self._deals):
            return False
        busy = (
            one.has_pending_input() or len(one.list_answers()) > len(one.read)
            for one in self._custodians.values()
        )
        if any(busy) or not self._stage.is_at_rest():
            return False
        # An idle node may still hold a trade behind another's cancellation: it looks again once a second.
        held = (count_rows(one, "hold WHERE awaits_release") for one in self._stage.providers.values())
        return not any(held) and self._stage.is_at_rest()  # a release since the first look is under way

    def _reply_as_broker(self, raw: bytes) -> Iterator[tuple[str, bytes]]:
        answer = json.loads(raw)
        for name in {one["reference"] for one in answer.get("to", ())}:
            yield from self._advance(name, answer["status"])

    def _advance(self, name: str, status: str) -> Iterator[tuple[str, bytes]]:
        """Take a trade's next step once the broker has the final status of its last message."""
        deal = self._waiting.get(name)
        if deal is None or status not in (AnswerStatus.MATCHED, AnswerStatus.CANCELLED):
            return
        del self._waiting[name]
        if (
            status == AnswerStatus.CANCELLED
            or deal.fate is DrillTradePlan.STANDS
            or (deal.fate is DrillTradePlan.AMENDED and name != f"B{deal.number}")
        ):
            deal.is_over = True
            return
        if deal.fate in (DrillTradePlan.AMENDED, DrillTradePlan.BOTH) and name == f"B{deal.number}":
            deal.waits, deal.figures = f"{name}A", with_extra_charges(deal.figures, commission=1)
            raw = encode_confirmation(deal.waits, deal.figures, replaces=name)
        else:
            deal.waits = f"{name}X"
            message = {"kind": "cancellation", "reference": deal.waits, "cancels": name}
            raw = encode_message(message | {"investor": {"lei": MANAGER_A.lei}})
        self._waiting[deal.waits] = deal
        yield deal.waits, raw

    def _settle(self, firm: DemoFirm, raw: bytes) -> tuple[()]:
        """Have a custodian confirm a cancellation after a short delay. It sends no immediate reply."""
        if CANCELLED_REFERENCE.search(raw):
            self._answering += 1
            self._stage.spawn(self._confirm(firm, first_group(REFERENCE, raw)), "custodian confirms")
        return ()

    async def _confirm(self, firm: DemoFirm, reference: str) -> None:
        await asyncio.sleep(self._random.uniform(0, ANSWER_SECONDS_MAX))
        reply = _cancelled_mt(reference) if firm is BROKER else _cancelled_iso(reference)
        await self._custodians[firm].send_file(reference, reply.encode())
        self._answering -= 1


def _consent(raw: bytes) -> Iterator[tuple[str, bytes]]:
    """Yield the asset manager's consent if an answer asks for an amendment or a cancellation."""
    answer = json.loads(raw)
    if answer.get("status") in (AnswerStatus.AMEND_ASKED, AnswerStatus.CANCEL_ASKED):
        request = answer["theirs"][0]
        consent = {"kind": "change_response", "reference": f"C{request}", "answers": request, "agreed": True}
        yield f"C{request}", encode_message(consent | {"broker": {"lei": BROKER.lei}})


def encode_message(message: dict[str, Any]) -> bytes:
    """Encode one canonical message as a file."""
    return json.dumps({"messages": [message]}).encode()


def encode_confirmation(reference: str, figures: DemoFigures, **more: str) -> bytes:
    """Build the broker's confirmation with the same figures as the asset manager's message."""
    [message] = json.loads(json_messages.encode_block(reference, figures))["messages"]
    del message["broker"]
    return encode_message({**message, "kind": "confirmation", "investor": {"lei": MANAGER_A.lei}, **more})


def _cancelled_mt(reference: str) -> str:
    lines = (
        "{1:F01YKJAJPJTAXXX0000000000}{2:O5481815261120DCMOJPJTAXXX00010000012611201815N}{4:",
        *(":16R:GENL", f":20C::SEME//C{reference[1:]}", ":23G:CAST"),
        *(":16R:LINK", f":20C::RELA//{reference}", ":16S:LINK"),
        *(":16R:STAT", ":25D::CPRC//CAND", ":16S:STAT", ":16S:GENL", "-}"),
    )
    return "\r\n".join(lines)


def _cancelled_iso(reference: str) -> str:
    return (
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.027.001.09"><SctiesTxCxlReqStsAdvc>'
        f"<CxlReqRef>{reference}</CxlReqRef><PrcgSts><Canc><NoSpcfdRsn>NORE</NoSpcfdRsn></Canc></PrcgSts>"
        "</SctiesTxCxlReqStsAdvc></Document>"
    )
