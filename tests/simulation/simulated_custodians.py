"""The custodians of a simulation. They read MT541 and MT543 with their own parser, check them, and answer."""

import asyncio
import re
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import dataclass
from random import Random

from network_setup import BROKER, INVESTOR
from simulation_story import Story

CUSTODIANS = {"agent": BROKER, "bank-a": INVESTOR, "bank-b": INVESTOR}
COPIES_MAX = 7  # three from each of two hosts, and one from a person


@dataclass
class Instruction:
    """An instruction or cancellation at a custodian. sp: the member that has sent it.

    state: open, settled, reversed or cancelled. is_known_answered: the nodes have had time to read an answer.
    """

    custodian: str
    sp: str
    body: str
    state: str = "open"
    copies: int = 1
    is_answered: bool = False
    is_known_answered: bool = False

    def read(self, tag: str) -> str:
        """Return a field's value; empty if the message lacks it."""
        found = re.search(rf"^:{tag}//([^:]+)", self.body, re.MULTILINE)
        return "".join(found[1].split()) if found else ""

    @property
    def reference(self) -> str:
        """The sender's reference."""
        return self.read("20C::SEME")

    @property
    def uti(self) -> str:
        """The identifier of the fund's part of its trade."""
        return self.read("20U::TRRF")

    @property
    def is_cancellation(self) -> bool:
        """Whether it cancels an instruction."""
        return ":23G:CANC" in self.body

    @property
    def figures(self) -> tuple[str, str, str]:
        """Quantity, settlement amount and settlement date, as written."""
        return self.read("36B::SETT"), self.read("19A::SETT"), self.read("98A::SETT")


@dataclass
class SimulatedCustodians:
    """The books of all custodians, by reference. send: takes member, client and bytes. start: runs a task."""

    story: Story
    chance: Random
    send: Callable[[str, str, bytes], Awaitable[None]]
    start: Callable[[Coroutine], None]

    def __post_init__(self) -> None:
        self.books: dict[str, Instruction] = {}
        self._answers = 0

    def list_live(self, firm: str | None = None, uti: str | None = None) -> list[Instruction]:
        """List the instructions that have moved money or still can, across all custodians."""
        return [
            one
            for one in self.books.values()
            if not one.is_cancellation and one.state != "cancelled"
            if firm in (None, CUSTODIANS[one.custodian]) and uti in (None, one.uti)
        ]

    def receive(self, sp: str, host: str, custodian: str, raw: bytes) -> None:
        """Check and book a message from a link."""
        body, _, trailer = raw.decode().partition("{4:")[2].partition("\r\n-}")
        new, is_marked = Instruction(custodian, sp, body), "{PDE:" in trailer
        what = f"CANC of {new.read('20C::PREV')}" if new.is_cancellation else f"NEWM {new.reference}"
        self.story.add(f"{host} -> {custodian}: {what} {new.figures[1]}{' PDE' * is_marked}", new.uti)
        if check := self._find_violation(new, is_marked=is_marked):
            self.story.fail(check, f"{what} at {custodian}", new.uti)
        elif new.reference in self.books:
            self.books[new.reference].copies += 1
            self.story.traffic["marked repetitions"] += 1
        else:
            self.books[new.reference] = new
            self.story.traffic["cancellations" if new.is_cancellation else "instructions"] += 1
            self.start(self._process(new))

    def _find_violation(self, new: Instruction, *, is_marked: bool) -> str | None:
        if (first := self.books.get(new.reference)) is not None:
            checks = {
                "sent to two custodians": first.custodian != new.custodian,
                "one reference, two contents": first.body != new.body,
                "unmarked repetition": not is_marked,
                "repeated after its answer": first.is_known_answered,
                "repeated without end": first.copies >= COPIES_MAX,
            }
        elif new.is_cancellation:
            known = self.books.get(new.read("20C::PREV"))
            checks = {
                "cancels an unknown instruction": known is None,
                "cancels at another custodian": known is not None and known.custodian != new.custodian,
                "cancels other figures": known is not None and known.figures != new.figures,
            }
        else:
            checks = {"two live instructions": bool(self.list_live(CUSTODIANS[new.custodian], new.uti))}
        return next((check for check, is_violated in checks.items() if is_violated), None)

    async def _process(self, message: Instruction) -> None:
        """Answer every cancellation, and some instructions. Until then, a cancelled one is live."""
        await asyncio.sleep(self.chance.choice([0.0, 0.5, 3.0]))
        if message.is_cancellation:
            known = self.books[message.read("20C::PREV")]
            known.state = "settled" if known.state == "settled" else "cancelled"
            await self._send_status(
                message, "CAST", "CPRC//DEND" if known.state == "settled" else "CPRC//CAND"
            )
        elif message.state == "open" and self.chance.random() < 0.4:
            await self._send_status(message, "INST", "IPRC//PACK")

    async def _send_status(self, about: Instruction, function: str, code: str) -> None:
        self.story.add(f"{about.custodian} answers {about.reference}: {code}", about.uti)
        await self._answer(about, 548, function, f"16R:STAT;25D::{code};16S:STAT;16S:GENL")

    async def confirm(self, about: Instruction, *, is_reversal: bool = False) -> None:
        """Confirm that an instruction has settled, or reverse that."""
        about.state = "reversed" if is_reversal else "settled"
        self.story.add(f"{about.custodian} has {about.state} {about.reference}", about.uti)
        kind, agent = (547, "REAG") if CUSTODIANS[about.custodian] == BROKER else (545, "DEAG")
        quantity, amount, day = about.figures
        parties = (
            f"16R:SETPRTY;95P::{one}//{about.read(f'95P::{one}')};16S:SETPRTY" for one in (agent, "PSET")
        )
        fields = (
            f"16S:GENL;16R:TRADDET;98A::ESET//{day};35B:ISIN JP3633400001;16S:TRADDET;"
            f"16R:FIAC;36B::ESTT//{quantity};97A::SAFE//{about.read('97A::SAFE')};16S:FIAC;"
            f"16R:SETDET;22F::SETR//TRAD;{';'.join(parties)};16R:AMT;19A::ESTT//{amount};16S:AMT;16S:SETDET"
        )
        await self._answer(about, kind, "RVSL" if is_reversal else "NEWM", fields)

    async def _answer(self, about: Instruction, kind: int, function: str, rest: str) -> None:
        self._answers += 1
        sender = f"0900261120CUSTJPJTAXXX0001{self._answers:06}2611200900N"
        head = f"{{1:F01YKJOJPJTAXXX0000000000}}{{2:O{kind}{sender}}}{{4:"
        link = f"16R:LINK;20C::RELA//{about.reference};16S:LINK"
        fields = f"16R:GENL;20C::SEME//K{self._answers};23G:{function};{link};{rest}".split(";")
        await self.send(about.sp, about.custodian, ("\r\n:".join([head, *fields]) + "\r\n-}").encode())
        about.is_answered = True
