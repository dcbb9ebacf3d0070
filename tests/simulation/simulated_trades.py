"""The traffic of a simulation: random conversations in canonical JSON, and trades in FIX and CSV."""

import asyncio
import json
from contextlib import suppress
from datetime import date, timedelta
from random import Random
from typing import NamedTuple

from scenes.messages.messages import block, file, report
from scenes.nodes.instructing_node import FIRMS
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import DAY
from scenes.trading import trades
from scenes.trading.random_conversations import SPLITS, USUAL_DAY, Conversation, Part, Step
from simulated_network import JSON_CLIENTS, NATIVE_CLIENTS, ClientMessage, SimulatedNetwork, wait_for

from node.core.store.archived_days import ArchivedDayError
from node.pipeline.clients.staff import encode_staff_messages
from node.reporting.inspection.trace_models import Trace
from node.reporting.inspection.trade_trace import TraceNotFoundError

STEPS_PER_ROUND = 4


class AgreedFund(NamedTuple):
    """A fund's figures by the parties' own arithmetic. day: None if they have stated several."""

    quantity: int
    net: int
    day: date | None


class SimulatedTrade:
    """A trade that its parties work on in each round of its week.

    reference: finds it in `yakujo trade history`. firms: those with custodians. is_sound: no statements
    conflict, and no request awaits consent.
    """

    is_sound, investor = True, INVESTOR

    def __init__(self, network: SimulatedNetwork, number: int) -> None:
        self.network, self.number, self.name = network, number, f"T{number}"
        self.chance = network.plan.chance(self.name)
        self.first_broker_account = network.broker_account
        self.utis: dict[str, str] = {}
        self.trade_date, self.reference, self.firms = network.trade_date, "", (BROKER, INVESTOR)

    async def play(self) -> None:
        """Send this round's messages."""
        raise NotImplementedError

    def list_agreed(self) -> dict[str, AgreedFund]:
        """Return the funds that must settle."""
        raise NotImplementedError

    def trace(self, sp: str, reference: str) -> Trace | None:
        """Return the trade as a member shows it; None if it cannot now."""
        with suppress(ArchivedDayError, TraceNotFoundError):
            if (host := self.network.find_active(sp)) is not None:
                found = host.trace(reference)
                for utis in found.utis.values():
                    self.utis |= utis
                    self.network.story.trades.update(dict.fromkeys(utis.values(), self.name))
                return found
        return None

    async def _send(self, firm: str, client: str, raw: bytes, label: str, **more: bool) -> ClientMessage:
        await asyncio.sleep(self.chance.choice([0.0, 0.001, 0.1, 2.0, 4.0]) * self.chance.random())
        providers = self.network.list_providers(firm)
        sp = providers[-1 if self.chance.random() < 0.2 else 0]
        message = ClientMessage(sp, client, raw, self.name, label, **more)
        for _ in range(1 + (self.chance.random() < 0.1)):  # the transport may repeat it
            await self.network.send(message)
        return message

    def _shift(self, day: str) -> date:
        """Move a date of the first week into this trade's week."""
        return date.fromisoformat(day) + (self.trade_date - DAY)


class ConversationTrade(SimulatedTrade):
    """A random conversation, in which each message waits for the answer to the one before.

    agrees_first: it begins with equal figures from both sides. steps: the random ones in each round.
    """

    def __init__(
        self, network: SimulatedNetwork, number: int, *, agrees_first: bool, steps: int = STEPS_PER_ROUND
    ) -> None:
        super().__init__(network, number)
        self.talk = Conversation(
            number * len(SPLITS) + self.chance.randrange(len(SPLITS)),
            self.chance,
            contract=network.plan.matching,
        )
        self._agrees_first, self._steps, self._status = agrees_first, steps, "NMAT"
        self.fund_number = self.talk.number

    @property
    def is_sound(self) -> bool:
        """See SimulatedTrade."""
        return not (self.talk.doubts or self.talk.has_objected) and self.talk.request is None

    async def play(self) -> None:
        """See SimulatedTrade."""
        if self._agrees_first and not self.talk.story:
            number = self.talk.number
            split = [(fund, self.talk.price + off, size) for fund, size, off in SPLITS[number % len(SPLITS)]]
            parts = tuple(Part(f"{f}{self.fund_number}", p, q, p * q // 1000, USUAL_DAY) for f, p, q in split)
            for count, (party, kind) in enumerate((("broker", "report"), ("manager", "figures"))):
                await self._take(Step(party, kind, f"M{number}-{count}", parts=parts))
        for _ in range(self._steps):
            if not self.talk.is_over:
                await self._take(self.talk.draw())

    async def _take(self, step: Step) -> None:
        common = {"broker": BROKER, "investor": INVESTOR, "trade_date": str(self.trade_date)}
        common["settlement_date"] = str(self._shift(step.day))
        raw = encode_staff_messages(tuple(trades.message(one | common) for one in self.talk.write(step)))
        firm, label = FIRMS[step.party], f"{step.kind} {step.reference}"
        message = await self._send(
            firm, JSON_CLIENTS[firm], raw.replace(b'"jasdec"', b'"proprietary"'), label
        )
        answer = json.loads((await wait_for(lambda: message.answers, float("inf")))[0].raw)
        if answer["status"] == "refused":
            self.network.story.add(f"{step.reference} is rejected: {answer['text'][:45]}", self.name)
            self.talk.follow(step, None)
            return
        shown = await wait_for(lambda: self.trace(message.sp, step.reference), float("inf"))
        if shown.results:
            self._status = sorted(shown.results, key=lambda one: one.position)[-1].status.value
            self.reference = step.reference
        self.network.story.add(f"{self.name} is {self._status}", self.name)
        self.talk.follow(step, self._status)

    def list_agreed(self) -> dict[str, AgreedFund]:
        """See SimulatedTrade."""
        found = {}
        for fund in sorted({one.fund for one in self.talk.agreed}):
            parts = [one for one in self.talk.agreed if one.fund == fund]
            days = {self._shift(one.day) for one in parts if one.day}
            figures = sum(one.quantity for one in parts), sum(one.net for one in parts)
            found[fund] = AgreedFund(*figures, days.pop() if len(days) == 1 else None)
        return found


class NativeTrade(SimulatedTrade):
    """A broker's FIX report and an investor's CSV file, sent at once, with duplicates and mistakes."""

    _is_equal = _has_race = False

    async def play(self) -> None:
        """See SimulatedTrade."""
        if self.reference:
            return
        investor = self.investor = self.chance.choice([INVESTOR, INVESTOR, RIVAL])
        self.reference, self.firms = f"B-{self.number}", self.firms if investor == INVESTOR else (BROKER,)
        reports, files = (
            _draw_reports(self.chance, self.number, investor),
            _draw_files(self.chance, self.number),
        )
        self._is_equal = b"56911" not in files[0][0]
        has_two_versions = len({raw for raw, is_invalid in reports if not is_invalid}) > 1
        # Other figures under a used reference are rejected, and hold the trade.
        self.is_sound = not has_two_versions
        self._has_race = has_two_versions and len(self.network.list_providers(BROKER)) > 1
        self.network.start(self._send_all(BROKER, reports))
        self.network.start(self._send_all(investor, files))

    async def _send_all(self, firm: str, messages: list[tuple[bytes, bool]]) -> None:
        for count, (raw, is_invalid) in enumerate(messages, start=1):
            label = f"message {count} of {self.name}"
            await self._send(firm, NATIVE_CLIENTS[firm], raw, label, is_invalid=is_invalid)

    def list_agreed(self) -> dict[str, AgreedFund]:
        """See SimulatedTrade. If two versions of the report race, only the ledger knows the first."""
        shown = self.trace("sp1", self.reference)  # it also has the UTIs
        is_matched = shown is not None and any(one.status.value == "MAGR" for one in shown.results)
        if not self._is_equal or (self._has_race and not is_matched):
            return {}
        day = DAY + timedelta(days=5)
        return {"F1": AgreedFund(20_000, 56_972_601, day), "F2": AgreedFund(10_000, 28_486_300, day)}


def _draw_reports(chance: Random, number: int, investor: str) -> list[tuple[bytes, bool]]:
    """A broker's report; perhaps again, with other figures under its reference, or of no known security."""
    bic = {INVESTOR: "ASMGJPJT", RIVAL: "RIVLJPJT"}[investor]
    messages = [(report(f"B-{number}", investor=bic), False)]
    if chance.random() < 0.2:
        messages.append(messages[0])
    if chance.random() < 0.2:
        messages.append((report(f"B-{number}", investor=bic, commission="1"), False))
    if chance.random() < 0.2:
        messages.append((report(f"B-X{number}", investor=bic, isin="JP3496400008"), True))
    return messages


def _draw_files(chance: Random, number: int) -> list[tuple[bytes, bool]]:
    """An investor's file about the same trade; perhaps with another commission, again, or with a mistake."""
    commission = chance.choice(["56910", "56910", "56911"])
    messages = [(file(block(f"A-{number}", order=f"B-{number}", commission=commission)), False)]
    if chance.random() < 0.2:
        messages.append(messages[0])
    if chance.random() < 0.2:
        messages.append((file(block(f"A-X{number}", fund="F9")), True))
    return messages
