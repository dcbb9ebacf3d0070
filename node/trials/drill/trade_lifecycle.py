"""A simulated broker, asset manager and their custodians, which agree, amend and cancel trades.

Both firms write files in the canonical layout. Each custodian confirms a cancellation a little later.
"""

import asyncio
import json
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from decimal import Decimal
from enum import StrEnum
from pathlib import Path
from random import Random
from typing import Any, Final

from canonical.answer_status import AnswerStatus
from node.trials.demo import json_messages
from node.trials.demo.custodians import custodian_name
from node.trials.demo.figures import DemoFigures, compute_allocation, with_extra_charges
from node.trials.demo.ledger_view import is_idle
from node.trials.demo.market import BROKER, MANAGER_A, SECURITIES, DemoFirm
from node.trials.drill.custodian_files import CANCELLED_REFERENCE, REFERENCE, first_group
from node.trials.drill.network import DrillNetwork

SIDES: Final = (BROKER, MANAGER_A)
PRICE: Final = Decimal(1000)
LOOK_SECONDS: Final = 0.25
ANSWER_SECONDS_MAX: Final = 3.0


class DrillTradePlan(StrEnum):
    """The plan for a trade of the custodians drill after it is agreed: keep, amend, cancel, or both."""

    STANDS = "stands"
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


@dataclass(slots=True)
class ExchangeFolders:
    """The input and output folders through which a simulated firm exchanges files with its provider."""

    inbox: Path
    outbox: Path
    extension: str
    seen: set[str] = field(default_factory=set)

    def write(self, name: str, raw: bytes) -> None:
        """Write a file atomically into the provider's input folder."""
        temporary = self.inbox / f".{name}.tmp"
        temporary.write_bytes(raw)
        temporary.replace(self.inbox / f"{name}.{self.extension}")

    def read_new(self) -> Iterator[bytes]:
        """Yield the contents of the output files that have not been read yet."""
        for file in sorted(self.outbox.glob(f"*.{self.extension}")):
            if file.name not in self.seen:
                self.seen.add(file.name)
                yield file.read_bytes()

    def is_read(self) -> bool:
        """Return whether the firm and the provider have each read all of the other's files."""
        names = (file.name for file in self.outbox.glob(f"*.{self.extension}"))
        return self.seen.issuperset(names) and not any(self.inbox.glob(f"*.{self.extension}"))


def draw_trade(number: int, random: Random) -> DrillTrade:
    """Draw a random single-fund trade with a unique net amount, for the custodians drill."""
    fund, buys = random.choice(MANAGER_A.funds), random.choice((True, False))
    part = compute_allocation(fund, 1_000 + number, PRICE, buys=buys)
    figures = DemoFigures(buys, random.choice(SECURITIES), part.quantity, PRICE, (part,), f"N{number}")
    return DrillTrade(number, random.choice(tuple(DrillTradePlan)), figures, f"B{number}")


def system_client_name(firm: DemoFirm) -> str:
    """Return the client name under which the provider serves a firm's own system in this drill."""
    return f"{firm.client}-desk"


def find_folders(stage: DrillNetwork, client: str, extension: str) -> ExchangeFolders:
    """Return the exchange folders of a firm's own system or of its custodian."""
    sp = next(firm.sp for firm in SIDES if client.startswith(firm.client))
    provider = stage.providers[sp]
    return ExchangeFolders(
        provider.client_folder(client, "in"), provider.client_folder(client, "out"), extension
    )


class LifecycleSimulator:
    """The simulated broker, asset manager and custodians of the custodians drill."""

    def __init__(self, stage: DrillNetwork, deals: list[DrillTrade], random: Random) -> None:
        self._stage = stage
        self._deals = deals
        self._random = random
        self._waiting = {deal.waits: deal for deal in deals}
        self._broker, self._manager = (
            find_folders(stage, system_client_name(firm), "json") for firm in SIDES
        )
        self._custodians = {
            firm: find_folders(stage, custodian_name(firm), "fin" if firm is BROKER else "xml")
            for firm in SIDES
        }
        self._answering = 0

    @asynccontextmanager
    async def run_in_background(self) -> AsyncIterator[None]:
        """Have the firms and custodians react to incoming files within the context."""
        tasks = [
            asyncio.create_task(self._trade(), name="firms"),
            *(
                asyncio.create_task(self._settle(files), name=custodian_name(firm))
                for firm, files in self._custodians.items()
            ),
        ]
        try:
            yield
        finally:
            for task in tasks:
                task.cancel()
            for error in await asyncio.gather(*tasks, return_exceptions=True):
                if isinstance(error, Exception):
                    raise error

    def open(self, deals: Iterable[DrillTrade]) -> None:
        """Submit both sides of each trade."""
        for deal in deals:
            name = f"I{deal.number}"
            self._manager.write(name, json_messages.encode_block(name, deal.figures))
            self._broker.write(deal.waits, _confirmation(deal.waits, deal.figures))

    @property
    def heard(self) -> int:
        """The total number of files that the firms and custodians have read."""
        return sum(len(one.seen) for one in (self._broker, self._manager, *self._custodians.values()))

    def has_read_more_than(self, heard: int) -> bool:
        """Return whether the firms and custodians have read more than `heard` files in total."""
        return self.heard > heard

    def is_over(self) -> bool:
        """Return whether every trade has reached its planned final state."""
        return all(deal.is_over for deal in self._deals)

    def is_quiet(self) -> bool:
        """Return whether the custodians and all nodes have nothing left to process."""
        is_read = all(files.is_read() for files in self._custodians.values())
        return is_read and not self._answering and all(map(is_idle, self._stage.providers.values()))

    async def _trade(self) -> None:
        while True:
            for answer in map(json.loads, self._manager.read_new()):
                if answer.get("status") in (AnswerStatus.AMEND_ASKED, AnswerStatus.CANCEL_ASKED):
                    self._consent(answer["theirs"][0])
            for answer in map(json.loads, self._broker.read_new()):
                for name in {one["reference"] for one in answer.get("to", ())}:
                    self._advance(name, answer["status"])
            await asyncio.sleep(LOOK_SECONDS)

    def _consent(self, reference: str) -> None:
        said = {"kind": "change_response", "reference": f"C{reference}", "answers": reference, "agreed": True}
        name = f"C{reference}"
        self._manager.write(name, _message(said | {"broker": {"lei": BROKER.lei}}))

    def _advance(self, name: str, status: str) -> None:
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
            raw = _confirmation(deal.waits, deal.figures, replaces=name)
        else:
            deal.waits = f"{name}X"
            said = {"kind": "cancellation", "reference": deal.waits, "cancels": name}
            raw = _message(said | {"investor": {"lei": MANAGER_A.lei}})
        self._waiting[deal.waits] = deal
        self._broker.write(deal.waits, raw)

    async def _settle(self, files: ExchangeFolders) -> None:
        """Confirm each cancellation after a short delay."""
        async with asyncio.TaskGroup() as group:
            while True:
                for raw in files.read_new():
                    if CANCELLED_REFERENCE.search(raw):
                        self._answering += 1
                        group.create_task(self._confirm(files, first_group(REFERENCE, raw)))
                await asyncio.sleep(LOOK_SECONDS)

    async def _confirm(self, files: ExchangeFolders, reference: str) -> None:
        await asyncio.sleep(self._random.uniform(0, ANSWER_SECONDS_MAX))
        files.write(reference, _CANCELLED[files.extension](reference).encode())
        self._answering -= 1


def _message(said: dict[str, Any]) -> bytes:
    return json.dumps({"messages": [said]}).encode()


def _confirmation(reference: str, figures: DemoFigures, **more: str) -> bytes:
    """Build the broker's confirmation with the same figures as the asset manager's message."""
    [said] = json.loads(json_messages.encode_block(reference, figures))["messages"]
    del said["broker"]
    return _message({**said, "kind": "confirmation", "investor": {"lei": MANAGER_A.lei}, **more})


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


_CANCELLED: Final = {"fin": _cancelled_mt, "xml": _cancelled_iso}
"""Builders of a custodian's reply to a cancellation, by file extension."""
