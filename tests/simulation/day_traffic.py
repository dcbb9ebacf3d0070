"""Play stories of three days side by side on a simulated network, one by one or in bursts."""

import asyncio
import csv
import re
from collections import defaultdict
from datetime import date, time
from random import Random

from day_checker import Fault, Item, Line, Trade
from day_desks import DAYS
from day_story import DayStory, Steps
from desk_messages import read_reason, split_delivery
from desk_truth import TAG
from scenes.nodes.network_setup import BROKER, INVESTOR
from simulated_custodians import Instruction
from simulated_desks import ROLES
from simulated_network import ClientMessage, SimulatedNetwork

from adapters.link import Delivery

AFTER_CLOSE = time(16)
INTAKE_SECONDS = 0.3


class DayTraffic:
    """The stories of a plan. Each sends a message or a burst, and then the network comes to rest.

    Intake takes a burst in the order of sending. The ledger orders nothing meanwhile, so each message meets
    the earlier ones still unapplied. Custodians confirm each cancellation, and nobody answers a queue item.
    """

    def __init__(self, network: SimulatedNetwork) -> None:
        self._network = network
        self._stories = {one.desks.tag: DayStory(one) for one in network.plan.days}
        self._instructed: dict[str, tuple[DayStory, Trade]] = {}
        network.receive_at_desk = self._receive
        network.custodians.hand_over = self._take_instruction
        network.custodians.on_cancellation = lambda _: None

    async def play(self) -> list[DayStory]:
        """Play the three days, and return the judged stories."""
        for day in DAYS:
            self._network.skip_to(day, AFTER_CLOSE)
            going = [(one, self._split(one, day)) for one in self._stories.values()]
            while going:
                going = await self._step(going)
        await self._read_queues()
        return list(self._stories.values())

    def _split(self, story: DayStory, day: date) -> Steps:
        """Yield a day's messages, with one pause after each, or after each burst."""
        chance = Random(f"bursts {story.habits.desks.number} {day}")
        share = chance.choice((0, 0.1, 0.3)) if self._network.plan.has_bursts else 1
        is_busy = False
        for sent in story.play(day):
            if sent or is_busy:
                yield sent
            is_busy = sent is not None and chance.random() >= share
            if sent and not is_busy:
                yield None

    async def _step(self, going: list[tuple[DayStory, Steps]]) -> list[tuple[DayStory, Steps]]:
        """Send each story's next burst, and come to rest. Return the stories that have sent something."""
        network = self._network
        async with network.ledger.ordering:
            bursts = await asyncio.gather(*(self._send(*one) for one in going))
            await asyncio.sleep(INTAKE_SECONDS)
        if not await network.come_to_rest():
            network.story.fail("work never ends", f"on {network.today}")
        for (story, _), burst in zip(going, bursts, strict=True):
            for message, trade in burst:
                for one in message.answers:
                    if one.kind == "refusal" and one.answers == message.origin:
                        trade.was_rejected = True
                        story.log.append(f"    {message.reference} is rejected: {_read_rejection(one)}")
            story.log += ["   (the network is at rest)"] * (len(burst) > 1)
            for trade in story.trades:
                trade.void_earlier_versions()
                trade.is_changing = False
        return [one for one, burst in zip(going, bursts, strict=True) if burst]

    async def _send(self, story: DayStory, steps: Steps) -> list[tuple[ClientMessage, Trade]]:
        burst = []
        while sent := next(steps, None):
            client, raw, label = sent.message
            if burst and burst[-1][0].client != client:
                await asyncio.sleep(INTAKE_SECONDS)  # or the links' turns would depend on the other stories
            story.log.append(f"{client}: {label}")
            sp = self._network.list_providers(BROKER if client.startswith("broker") else INVESTOR)[0]
            message = ClientMessage(sp, client, raw, reference=" ".join(label.split()[:2]))
            burst.append((message, sent.trade))
            await self._network.send(message)
        return burst

    def _receive(self, delivery: Delivery) -> None:
        if delivery.client in ("manager-desk-fix", "manager-desk-mt"):
            for tag, text in split_delivery(delivery.raw, "utf-8"):
                if (manager := self._stories[tag].manager).client == delivery.client:
                    manager.receive(text, is_rejection=False)

    def _take_instruction(self, message: Instruction) -> bool:
        if message.cancels:
            story, trade = self._instructed[message.cancels]
            what, fault = f"CANC {trade.live.get(message.cancels)}", trade.cancel(message.cancels)
            self._network.start(self._confirm(trade, message))
        else:
            line = Line(message.custodian, message.message.terms)
            story = self._stories[line.terms.isin[2:10]]
            owners = (one for one in story.trades if one.holds(line.terms.isin, line.terms.trade_date))
            self._instructed[message.reference] = story, (trade := next(owners, story.trades[0]))
            what, fault = f"NEWM {line}", trade.instruct(message.reference, line)
        story.log.append(f"    {what}" + f"  FAULT: {trade.name} is {fault}" * isinstance(fault, Fault))
        return True

    async def _confirm(self, trade: Trade, cancellation: Instruction) -> None:
        await asyncio.sleep(0.5)
        trade.confirm_cancellation(cancellation.cancels)
        await self._network.custodians.answer_cancellation(cancellation, "CAND")

    async def _read_queues(self) -> None:
        items = defaultdict(list)
        for firm in (BROKER, INVESTOR):
            host = await self._network.await_active(self._network.list_providers(firm)[0])
            for item in host.list_queue(firm, ("them",)):
                if tag := re.search(TAG, text := item.model_dump_json()):
                    isins = re.findall(rf"JP{TAG}\d\d", text)
                    days = {str(item.day), *re.findall(r"\d{4}-\d\d-\d\d", item.title.en)}
                    items[tag[0]].append(Item(isins, days, item.cause, item.trade is not None))
                    what = f"{item.day:%m-%d} {item.reference}, {item.cause}: {item.title.en}"
                    self._stories[tag[0]].log.append(f"the {ROLES[firm]}'s queue: {what}")
        for tag, story in self._stories.items():
            for trade in story.trades:
                trade.close(items[tag])


def _read_rejection(delivery: Delivery) -> str:
    if delivery.client.endswith("csv"):
        return "; ".join(row[-2] for row in csv.reader(delivery.raw.decode("cp932").splitlines()[1:]))
    return read_reason(delivery.raw.decode().replace("\x01", "|"))
