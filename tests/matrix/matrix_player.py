"""Play cells through real nodes: the firms' bytes go in, and the custodians' bytes are judged."""

import asyncio
import re
import shutil
import tempfile
from collections import Counter, defaultdict
from collections.abc import Coroutine, Iterable, Iterator, Sequence
from contextlib import chdir, redirect_stdout
from datetime import date, datetime, timedelta
from decimal import Decimal
from io import StringIO
from itertools import count
from pathlib import Path

import matrix_wire
import structlog
from custodian_messages import MtMessage, parse_message
from matrix_firms import FIRMS, list_deliberate, list_pairs
from matrix_report import Outcome
from matrix_setup import CLOSE, WAVE, Network, Pairs, describe_ssis, run_saved_network, set_up_network
from matrix_styles import DAY, PHASES, Cell, Desk, Say, Talk, list_added, list_shared
from scenes.stores.store_reader import open_reader
from scenes.tooling.virtual_time import VirtualTime
from week_market import Market, MarketMessage, list_rejection_statuses
from week_player import GUESTS_STEPS
from week_traffic import Settlement

from adapters.clock import SYSTEM_CLOCK
from adapters.link import Delivery
from canonical.contracts import NEWEST
from node.consortium.network.guest import Guest
from node.reporting.breaks.base.queue_models import QueueItem
from node.workflow.trade_actions.available_actions import find_available_actions
from node.workflow.users.guest_users import list_guest_users

NEXT_MORNING = CLOSE + timedelta(hours=16)  # trades that are still open are then overdue
GUEST_ROUNDS = 6
PAUSE_SECONDS = 3  # after each step: a node sums the funds that lack a block two seconds after the last
_REASON = re.compile(r"(?:\|58=|70D::REAS//|Inf>)(.*?)(?:\||:16S|<)", re.DOTALL)


def play_cells(
    cells: Sequence[Cell], version: str = NEWEST, kept: Path | None = None
) -> Iterator[list[Outcome]]:
    """Yield the outcomes of each wave of cells.

    kept: a folder in which set-ups are saved for later runs. They then have all firms, not only the cells'.
    """
    with tempfile.TemporaryDirectory(prefix="matrix-") as top:
        for providers in (1, 2):
            some = [one for one in cells if one.providers == f"{providers}p"]
            every = (one for one in (*list_shared(), *list_added()) if one.providers == f"{providers}p")
            saved = (kept or Path(top)) / f"{version.replace('/', '-')}-{providers}p"
            if some and not saved.exists():
                _save_network(saved, list_pairs(every if kept else some), providers, version)
            for first in range(0, len(some), WAVE):
                talks = [Talk(cell, number) for number, cell in enumerate(some[first : first + WAVE], 1)]
                yield play_wave(saved, talks, Player, list_deliberate(one.cell for one in talks))


def play_wave(
    saved: Path, talks: Sequence[Talk], make_player: type["Player"], deliberate: Iterable[str] = ()
) -> list:
    """Play conversations side by side on a copy of a saved network, and return the player's verdicts.

    deliberate: the firms that declare so, instead of the `affirmations` that `client add` has written.
    """

    async def play() -> list:
        async with run_saved_network() as network:
            player = make_player(network, talks)
            await player.play()
            return await player.judge()

    with tempfile.TemporaryDirectory(prefix="matrix-") as top:
        folder = shutil.copytree(saved, Path(top, "played"))
        for path in (one for firm in deliberate for one in folder.glob(f"sp*/clients/{firm}.toml")):
            path.write_text(path.read_text("utf-8").replace('"automatic"', '"deliberate"', 1), "utf-8")
        return _run(play(), folder, CLOSE)


def _save_network(saved: Path, pairs: Pairs, providers: int, version: str) -> None:
    with tempfile.TemporaryDirectory(prefix="matrix-") as folder:
        with redirect_stdout(StringIO()):  # each command resets the nodes' log level
            _run(set_up_network(pairs, providers, version), Path(folder), CLOSE - timedelta(hours=20))
        shutil.copytree(folder, saved, ignore=shutil.ignore_patterns("*.sock", "*.socket"))


def _run(work: Coroutine, folder: Path, start: datetime):
    VirtualTime.date_offset = int(start.timestamp()) * 1_000_000 - SYSTEM_CLOCK.microseconds()
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("error"))
    try:
        with chdir(folder):
            return asyncio.run(work)
    finally:
        structlog.reset_defaults()


class Player:
    """Carries bytes between the firms' desks, the nodes and the custodians. Only guests use the page."""

    def __init__(self, network: Network, talks: Sequence[Talk]) -> None:
        self.network, self.talks = network, {one.tag: one for one in talks}
        self.live = defaultdict(dict)  # the instructions of each conversation and firm, by reference
        self.rejections = defaultdict(list)
        self.by_reference = {}  # the conversations, by the references that a node has made up
        ssis = [ssi for firm in network.firms.values() for ssi in describe_ssis(firm)]
        self.markets = {tag: Market(network.firms.values(), ssis) for tag in self.talks}
        self._numbers = count(1)

    async def play(self) -> None:
        """Play each phase of all conversations side by side, one step at a time."""
        for phase in PHASES:
            going = [one.phase(phase) for one in self.talks.values()]
            while steps := [(one, step) for one in going if (step := next(one, None)) is not None]:
                for desk, said in (one for _, step in steps for one in step):
                    await self._send(desk, said)
                await self._converse()
                await asyncio.sleep(PAUSE_SECONDS)
                await self._converse()
                going = [one for one, _ in steps]
            for guest in self.network.guests:
                await self._let_guest_act(guest)
            await self.network.run_periodic_tasks()
            await self._converse()
            for talk in () if phase else self.talks.values():
                talk.began = talk.judge(self._count_live(talk), needs_person=False) == "holds"

    async def judge(self) -> list[Outcome]:
        """Judge each conversation by the custodians' books and the work queues of the next morning."""
        self.network.providers[0].skip_to(NEXT_MORNING)
        for _ in range(2):
            await self.network.run_periodic_tasks()
            await self._converse()
        items = defaultdict(list)
        for firm in (one for one in self.network.firms.values() if one.channel != "guest"):
            for talk, item in self._read_queue(firm.code, firm.lei):
                assert talk, f"{firm.code} has a queue item of no cell: {item.title.en}"
                items[talk.tag].append(f"{firm.code} ({item.cause}): {item.title.en}")
        return [
            Outcome(
                cell=str(talk.cell),
                verdict=self._judge_cell(talk, needs_person=bool(items[tag])),
                began=talk.began,
                live=sorted(map(str, self._count_live(talk)[0].elements())),
                items=items[tag],
                rejections=self.rejections[tag],
                log=[line.replace(tag, "") for line in talk.log],
            )
            for tag, talk in self.talks.items()
        ]

    def _judge_cell(self, talk: Talk, *, needs_person: bool) -> str:
        """Judge the figures. If they are right, the depository must also match the two sides."""
        verdict = talk.judge(self._count_live(talk), needs_person=needs_person)
        if verdict not in ("holds", "queued"):
            return verdict
        market = self.markets[talk.tag]
        if talk.manager.firm == "guest":
            for line in self.live[talk.tag, talk.broker.firm].values():
                market.submit_for_guest("guest", self._describe_guest_side(talk, *line))
        unmatched = market.match().values()
        talk.log += (f"    the depository leaves one UNMATCHED: {one.text}" for one in unmatched)
        return "UNMATCHED" if unmatched else verdict

    def _describe_guest_side(self, talk: Talk, quantity: int, net: Decimal, day: date) -> Settlement:
        """Describe a guest's side of a line that is known to be true. Its funds share one custodian."""
        fund, broker = (describe_ssis(self.network.firms[one.firm])[0] for one in (talk.manager, talk.broker))
        parties = (broker, fund) if talk.is_sale else (fund, broker)
        unit = "FAMT" if talk.is_bond else "UNIT"
        return Settlement(talk.isin, Decimal(quantity), net, "USD", DAY, day, *parties, unit)

    async def _send(self, desk: Desk, said: Sequence[Say]) -> None:
        desk.talk.log += (f"{desk.role:8}{one}" for one in said)
        self.by_reference[said[0].earlier] = desk.talk
        await self._deliver(desk.firm, matrix_wire.write(desk, said), FIRMS[desk.firm].extension)

    async def _deliver(self, client: str, raw: bytes, extension: str) -> None:
        origin = str(next(self._numbers))
        await self.network.get_provider(client).deliver(client, origin, raw, f"{origin}.{extension}")

    async def _converse(self) -> None:
        """Let nodes, desks and custodians answer one another until all are silent."""
        while deliveries := await self.network.collect_deliveries():
            for one in deliveries:
                await self._receive(one)

    async def _receive(self, delivery: Delivery) -> None:
        text = delivery.raw.decode("utf-8", "replace").replace("\x01", "|")
        talk, is_custodian = self._find_talk(text), delivery.client.endswith("-custodian")
        if talk is None:
            assert not is_custodian, f"{delivery.client} gets a message of no cell: {text}"
        elif delivery.kind == "refusal":
            self._note_rejection(talk, delivery.client, text)
        elif is_custodian:
            message, _ = parse_message(delivery.raw)
            await self._take_instruction(talk, delivery.client, MarketMessage(message.body, message.head))
        elif desk := {one.firm: one for one in (talk.broker, talk.manager)}.get(delivery.client):
            for said in (one for heard in matrix_wire.read(text) for one in desk.hear(heard)):
                await self._send(desk, said)

    def _note_rejection(self, talk: Talk, client: str, text: str) -> None:
        self.by_reference |= dict.fromkeys(re.findall(r"\bP[A-Z0-9]{15}\b", text), talk)
        found = _REASON.search(text)
        reason = " ".join((found[1] if found else text.strip().splitlines()[-1]).split())
        self.rejections[talk.tag].append(reason)
        talk.log.append(f"    {client} gets a REJECTION: {reason[:260]}")

    async def _take_instruction(self, talk: Talk, custodian: str, message: MarketMessage) -> None:
        """Book or reject an instruction at a custodian, or answer its cancellation."""
        firm, (reference, cancels, _) = custodian.removesuffix("-custodian"), message.identify()
        live, line = self.live[talk.tag, firm], read_line(message, talk, firm)
        talk.log.append(f"    {custodian}: {'CANC' if cancels else 'NEW'} {' '.join(map(str, line))}")
        if rejections := self.markets[talk.tag].submit(firm, message.raw):
            assert not cancels, f"{talk.cell}: {custodian} cannot read a cancellation: {rejections}"
            self.rejections[talk.tag].append(rejections[0].text)
            talk.log += (f"    {custodian} REJECTS it: {one.text}" for one in rejections)
            answer = message.write_statuses(next(self._numbers), list_rejection_statuses(rejections))
            await self._deliver(custodian, answer.encode(), "fin")
            return
        if not cancels:
            live[reference] = line
            talk.was_doubled |= len(live) > talk.most
            return
        denies = talk.denies and cancels in live  # a rejected instruction was never live
        if denies:
            talk.denied.add(live[cancels])
        else:
            live.pop(cancels, None)
            self.markets[talk.tag].cancel(cancels)
        answer = message.write_status(next(self._numbers), "DEND" if denies else "CAND")
        await self._deliver(custodian, answer.encode(), "fin")

    async def _let_guest_act(self, guest: Guest) -> None:
        """Have a guest affirm or consent to what its page offers. That is its ordinary step, and no touch."""
        [user], provider = (one.person for one in list_guest_users([guest])), self.network.providers[0]
        for _ in range(GUEST_ROUNDS):
            has_acted = False
            for talk, item in self._read_queue("guest", guest.id):
                if talk is None or item.trade is None:
                    continue
                with open_reader(provider) as view:
                    offers = find_available_actions(view, user.rights, item.trade.id, lambda _: True).offers
                if offer := next((one for one in offers if one.act in GUESTS_STEPS), None):
                    request = {"trade": item.trade.id, "offer": offer.name, "reason": ""}
                    done = await provider.desk.handle_as(user, "act", request)
                    talk.log.append(f"guest   presses {offer.act} for {item.trade.quantity}: {done.status}")
                    has_acted = True
            if not has_acted:
                return
            await self._converse()

    def _read_queue(self, firm: str, institution: str) -> list[tuple[Talk | None, QueueItem]]:
        items = self.network.get_provider(firm).read_queues({firm: institution})[firm]
        texts = (
            f"{one.trade and one.trade.security.en} {one.reference} {one.message} {one.title.en}"
            for one in items
        )
        return list(zip(map(self._find_talk, texts), items, strict=True))

    def _find_talk(self, text: str) -> Talk | None:
        """Find the conversation that a text is about: by a reference, the ISIN or the security's name."""
        if found := re.search(r"\b(?:C|US990[01])(\d{5})|\bSample (\d+)", text):
            return self.talks.get(f"C{int(found[1] or found[2]):05}")
        words = re.findall(r"[\w/]+", text)
        return next((self.by_reference[one] for one in words if one in self.by_reference), None)

    def _count_live(self, talk: Talk) -> list[Counter]:
        firms = (one.firm for one in (talk.broker, talk.manager))
        return [Counter(self.live[talk.tag, one].values()) for one in firms if one != "guest"]


def read_line(message: MtMessage, talk: Talk, firm: str) -> tuple:
    """Read an instruction's fund, quantity, net amount and settlement date, and check its other terms."""
    terms, is_broker = message.terms, firm == talk.broker.firm
    (unit, _, quantity), currency = terms.quantity.partition("/"), terms.amount[:3]
    found = (terms.receives, terms.isin, unit, currency, terms.trade_date)
    true = (is_broker == talk.is_sale, talk.isin, "FAMT" if talk.is_bond else "UNIT", "USD", f"{DAY:%Y%m%d}")
    assert found == true, f"{talk.cell}: the custodian of {firm} gets {found} instead of {true}"
    line = (
        terms.account,
        int(quantity.removesuffix(",")),
        Decimal(terms.amount[3:].replace(",", ".")),
        date.fromisoformat(terms.settlement_date),
    )
    return line[1:] if is_broker else line  # a broker's account is no fund
