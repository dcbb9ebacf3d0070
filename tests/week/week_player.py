"""Play a week through a provider, and record each time that a person would have had to act."""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime, time, timedelta
from functools import partial
from itertools import pairwise
from typing import NamedTuple
from unittest.mock import patch

from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.scene import digest
from scenes.page.page_users import person
from scenes.tooling import virtual_time
from simulated_custodians import CUSTODIANS, Instruction
from week_cures import WeekCures
from week_custodians import (
    REPORTS_AT,
    SETTLES_AT,
    Reconciliation,
    WeekCustodians,
    list_market_times,
    reconcile,
)
from week_handover import Handed, HandoverSetup
from week_outages import Event, WeekLinks
from week_provider import Network, Provider, run_network, tuned
from week_report import NOT_INSTRUCTED, Outcome, Touch
from week_setup import Setup, name_custodian
from week_traffic import Message, Trade, Week

from adapters.clock import current_time
from adapters.link import Delivery
from node.consortium.network.guest import Guest
from node.consortium.setup.page_settings import Act
from node.core.store.instruction_table import find_row
from node.reporting.breaks.agreed_trades.trade_settlement import read_settlement_state
from node.reporting.breaks.base.models import SettlementState
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.position_items import LATE_GROUP
from node.reporting.breaks.touches.cures import CURES
from node.reporting.breaks.touches.touches import list_touches
from node.web.api.trades import load_trade_details
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.trade_actions.available_actions import find_available_actions
from node.workflow.users.guest_users import list_guest_users
from node.workflow.users.user import User

STEP = timedelta(minutes=5)  # the messages of one step arrive together
PATIENCE = timedelta(minutes=20)  # from a trade's last message of a day until people look at their queues
CLERKS_CONFIRM_AT = time(9)  # on the settlement day
GUESTS_STEPS = (Act.AFFIRM, Act.CONFIRM, Act.CONSENT, Act.CANCEL)


class Practice(NamedTuple):
    """What the firms do besides trading. accepts_terms: they sign those that the rehearsal proposes.

    meanings: what a firm answers if Today asks about one of its codes.
    tariffs: rules that two firms sign only if Today leads them to their tariff.
    is_batched: the messages of each STEP arrive together, which is quicker than each at its own time.
    handed: the firms hand over folders with these lists, and each of their banks has a client.
    The rest: as in `Setup`.
    """

    accepts_terms: bool = True
    meanings: Mapping[str, str] = {}
    late_ssis: Collection[tuple[str, str]] = ()
    aliases: Mapping[str, str] = {}
    tariffs: Mapping[str, str] = {}
    is_batched: bool = True
    logs: Mapping[str, Sequence[Message]] = {}
    handed: Handed | None = None
    deliberate: Collection[str] = ()


async def play_week(
    week: Week,
    options: Mapping[str, Sequence[str]],
    rules: Mapping[str, str],
    by_statement: Collection[str] = (),
    practice: Practice = Practice(),  # noqa: B008 - never changed
) -> Outcome:
    """Set the providers up in the current folder, and play the week. See `Setup` for the arguments.

    rules: by broker, or by "broker manager".
    """
    virtual_time.begin()
    setup = HandoverSetup(week, practice.handed) if practice.handed else Setup(week, options, by_statement)
    currencies = sorted({one.currency for one in week.securities})
    mandate = (f"--mandate={one}={5 if one == 'JPY' else 0.05}" for one in currencies)
    setup.signing = [*mandate, *["--accept=terms"] * practice.accepts_terms]
    setup.late_ssis, setup.aliases = practice.late_ssis, practice.aliases
    setup.logs, setup.deliberate = practice.logs, practice.deliberate
    with tuned(), patch.dict(CUSTODIANS, {name_custodian(firm.code): firm.lei for firm in setup.members}):
        await setup.found_network()
        async with run_network(MemoryLedger(), setup.firms) as network:
            await setup.add_clients()
            for (code, *managers), text in ((key.split(), text) for key, text in rules.items()):
                broker = setup.firms[code]
                broker = replace(broker, counterparties=dict.fromkeys(managers or broker.counterparties, ""))
                await setup.sign_rules(broker, text, network.get_provider(code))
            guests = {
                frozenset((guest.code, sponsor)): await setup.add_guest(
                    network.get_provider(sponsor), guest, setup.firms[sponsor]
                )
                for guest in setup.guests
                for sponsor in guest.counterparties
            }
            assert current_time() < week.messages[0].at, "the test's clock must start before the week"
            player = WeekPlayer(setup, network, guests, practice)
            await player.play()
    return player.outcome


async def check_without_terms(week: Week, options: Mapping[str, Sequence[str]], practice: Practice) -> int:
    """Play a week whose firms sign only what Today offers. Return the number of touched sound trades."""
    outcome = await play_week(week, options, {}, practice=practice._replace(accepts_terms=False))
    print(f"\n{outcome.format({})}")
    # A real break that was cured away would have an instruction, which counts as wrong.
    assert (outcome.wrong, outcome.list_unnoticed_breaks()) == ([], [])
    returning = {cause: days for cause, days in outcome.curable.items() if len(days) > 1}
    assert not returning, returning
    return len(
        {one.trade for one in outcome.touches if one.trade and one.trade.sound and " counts " in one.text}
    )


class WeekPlayer:
    """The firms' systems, custodians and guests, and clerks who accept cures and confirm what is due."""

    def __init__(
        self,
        setup: Setup,
        network: Network,
        guests: Mapping[frozenset[str], Guest],
        practice: Practice,
    ) -> None:
        self.week, self.outcome, self.network, self.guests = setup.week, Outcome(setup.week), network, guests
        self.cures = WeekCures(setup, network, practice.meanings, self._converse)
        self.cures.tariffs.update(practice.tariffs)
        self.is_batched = practice.is_batched
        self.providers = {firm.lei: network.get_provider(firm.code) for firm in setup.members}
        self.providers |= dict.fromkeys((one.id for one in guests.values()), network.providers[0])
        self.members = {firm.code: firm for firm in self.week.firms if firm.channel != "guest"}
        self.trades = {trade.reference: trade for trade in self.week.trades}
        self.by_identifier = {name: trade for trade in self.week.trades for name in trade.identifiers}
        self.by_digest = {digest(message.content): message.trades for message in self.week.messages}
        self.custodians = WeekCustodians(self.week, setup.by_statement, self._answer)
        self.queued: set[Trade] = set()  # at the last look
        self.answers: dict[str, Delivery] = {}
        self._banks: dict[bytes, str] = {}  # the client of each message to a custodian
        self.links, self._last_rejection = WeekLinks(network), defaultdict[str, int](int)

    async def play(self) -> None:
        """Play all events in their order, and then compare the custodians' books with the truth."""
        events = self._plan_events()
        for at, following in pairwise([*sorted(events), max(events) + STEP]):
            self.network.providers[0].skip_to(at)
            cancellations = self.custodians.story.traffic["cancellations"]
            for event in events[at]:
                await event()
            await self._converse()
            if await self.network.wait_for_blocks(following - at):
                await self._converse()
            # A cancellation may end another fund's hold. A real node retries that long before the next event.
            if self.custodians.story.traffic["cancellations"] > cancellations:
                await self.network.run_periodic_tasks()
                await self._converse()
        self._note_touches()
        self._note_false_breaks()
        self._note_violations()
        self._reconcile()

    def _plan_events(self) -> dict[datetime, list[Event]]:
        events, looks = defaultdict(list), plan_looks(self.week)
        for outage in self.week.outages:
            events[outage.start].append(partial(self.links.begin, outage))
            events[outage.end].append(partial(self.links.end, outage))
        for message in self.week.messages:
            at = round_up(message.at, STEP) if self.is_batched else message.at
            events[at].append(partial(self._send, message))
        for clock, run in (
            (CLERKS_CONFIRM_AT, self._confirm_due),
            (SETTLES_AT, self.custodians.settle),
            (REPORTS_AT, self.custodians.send_statements),
        ):
            for at, country in list_market_times(self.week, clock):
                events[at].append(partial(run, country, at))
        for at, trades in looks.items():
            events[at].append(partial(self._look, trades))
        for day in self.week.days:
            last = max(message.at for message in self.week.messages if message.day == day)
            events[find_look(self.week, last)] += (
                partial(self._accept_cures, day),
                self._note_alarms,
            )
        events[max(events) + PATIENCE].append(
            partial(self._note_alarms, "client silent/")
        )  # trading has ended
        return events

    async def _send(self, message: Message) -> None:
        if not self.is_batched:
            self._note_real_breaks(message)
        await self.links.deliver(message.sender, message.content, message.file_name or "")
        if not self.is_batched:
            await self._converse()

    def _note_real_breaks(self, message: Message) -> None:
        """Look for a message's real breaks in both firms' queues, as it may end them before the next look."""
        for trade in (self.trades[name] for name in message.trades if not self.trades[name].sound):
            for firm in (self.members[trade.broker], self.members[trade.manager]):
                for item in self.providers[firm.lei].read_queue(firm.lei).items:
                    is_break = item.cause is not QueueCause.UNSENT
                    if is_break and trade in self._find_item_trades(firm.lei, item):
                        self._touch([trade], f"{firm.code} has a queue item ({item.cause}): {item.title.en}")

    def _instruct(self, client: str, raw: bytes) -> None:
        """Book a message. All banks of a firm share one book, and each answers through its own client."""
        firm, _, bank = client.rpartition("-")
        assert client == name_custodian(firm) or re.search(rb"\{2:I54\d" + bank.upper().encode(), raw), client
        self._banks[re.search(rb"SEME//(\w+)", raw)[1]] = client
        self.custodians.receive("sp1", "sp1", name_custodian(firm), raw)

    async def _answer(self, _: str, custodian: str, raw: bytes) -> None:
        about = re.search(rb"RELA//(\w+)", raw)
        await self.links.deliver(self._banks.get(about[1], custodian) if about else custodian, raw)

    async def _converse(self) -> None:
        """Let the node, the firms' engines and the custodians answer one another until all are silent."""
        while deliveries := await self.network.collect_deliveries():
            for one in deliveries:
                if one.client in self.members:
                    self.answers[one.id] = one
                    for reply in (
                        self.week.reply(one.client, one.raw, current_time())
                        if self.members[one.client].channel != "files"
                        else ()
                    ):
                        trades = self._find_trades(reply.decode(errors="replace"))
                        self.by_digest[digest(reply)] = tuple(trade.reference for trade in trades)
                        await self.links.deliver(one.client, reply)
                elif one.kind != "refusal":
                    self._instruct(one.client, one.raw)
            await self.custodians.answer()
        for provider in self.network.providers:
            self._note_rejections(provider)

    def _note_rejections(self, provider: Provider) -> None:
        query = "SELECT rowid, client, source, reference, text FROM refused WHERE rowid > ? ORDER BY rowid"
        rows = provider.watching.execute(query, (self._last_rejection[provider.sp],)).fetchall()
        for row, client, source, reference, text in rows:
            self._last_rejection[provider.sp] = row
            whole = [self.trades[name] for name in self.by_digest.get(source, ())]
            self._touch(
                self._find_trades(f"{reference} {text}") or whole, f"{client} has a rejection: {text}"
            )

    async def _look(self, due: Sequence[Trade]) -> None:
        """Let guests affirm, and then note the queue items of trades that expect no more messages today."""
        await self._converse()
        for trade in due:
            if trade.sound and (guest := self.guests.get(frozenset((trade.manager, trade.broker)))):
                await self._affirm(guest, trade)
                await self._converse()
        await self.network.run_periodic_tasks()
        await self._converse()
        self.queued.clear()
        queues = {}
        for provider in self.network.providers:
            served = {code: firm.lei for code, firm in self.members.items() if firm.provider == provider.sp}
            queues |= provider.read_queues(served)
        for code, item in ((code, item) for code, items in queues.items() for item in items):
            trades = self._find_item_trades(self.members[code].lei, item)
            self.queued.update(trades)
            only_waits = (
                item.cause is QueueCause.UNSENT and not item.overdue and all(one.sound for one in trades)
            )
            if not only_waits and ((found := [trade for trade in trades if trade in due]) or not trades):
                self._touch(found, f"{code} has a queue item ({item.cause}): {item.title.en}")
        # Nobody instructs by hand, which the firms are asked if a queued trade is released a day late.
        late = {trade for trade in self.queued if trade.sound}
        for code, items in queues.items():
            if any(one.group == LATE_GROUP for one in items):
                await self._act(person("clerk", self.members[code].lei, "act"), late, (Act.NOT_INSTRUCTED,))

    async def _accept_cures(self, day: date) -> None:
        self.outcome.cures += (f"{day:%A}, {text}" for text in await self.cures.accept_offers())

    def _note_touches(self) -> None:
        """Put the touches that the firms' Reports count first. The player's own notes then check them."""
        noted, self.outcome.touches = self.outcome.touches, []
        for code, firm in self.members.items():
            provider, at = self.providers[firm.lei], current_time()
            with provider.open_view() as view:
                touches = list_touches(view, provider.index, firm.lei, self.week.days[0], at.date(), at)
            for one in touches:
                trades = self._find_trades(one.reference) or self._read_trades(firm.lei, one.trade)
                self._touch(trades, f"{code} counts {one.cause} {one.subject}".strip())
                if CURES[one.cause]:
                    other = next(
                        (name for name, each in self.members.items() if each.lei == one.counterparty), ""
                    )
                    self.outcome.curable[f"{code} with {other or 'a guest'}: {one.cause}"].add(one.day)
        self.outcome.touches += noted

    async def _affirm(self, guest: Guest, trade: Trade) -> None:
        """Affirm a trade as the guest's own user: that is its ordinary step, and no touch."""
        [user] = (entry.person for entry in list_guest_users([guest]))
        await self._act(user, {trade}, GUESTS_STEPS)

    async def _confirm_due(self, country: str, at: datetime) -> None:
        """Have brokers' clerks confirm the queued sound trades that settle today. Each is a touch already."""
        due = {
            trade
            for trade in self.queued
            for one in trade.settlements
            if trade.sound and (one.buyer.country, one.settlement_date) == (country, at.date())
        }
        for broker in sorted({trade.broker for trade in due}):
            await self._act(person("clerk", self.members[broker].lei, "act"), due, (Act.CONFIRM,))

    async def _act(self, user: User, trades: set[Trade], acts: Collection[Act]) -> None:
        """Press a button of some trades in a user's queue, if the page offers it."""
        institution = user.rights.institution
        provider = self.providers[institution]
        for item in provider.read_queue(institution).items:
            if item.trade and not trades.isdisjoint(self._find_item_trades(institution, item)):
                with provider.open_view() as view:
                    offers = find_available_actions(view, user.rights, item.trade.id, lambda _: True).offers
                if offer := next((one for one in offers if one.act in acts), None):
                    request = {"trade": item.trade.id, "offer": offer.name, "reason": ""}
                    done = await provider.desk.handle_as(user, "act", request)
                    assert done.status is ActionStatus.DONE

    async def _note_alarms(self, *expected: str) -> None:
        """Note the alarms at the end of a day, except those that only repeat the firms' open trades."""
        alarms = [await provider.check_alarms() for provider in self.network.providers]
        for key, text in (one for each in alarms for one in each.items()):
            if not key.startswith(("unmatched/", *expected)):
                self.outcome.alarms.setdefault(key, text)

    def _note_false_breaks(self) -> None:
        """Note the answers that report a break, although the firms never booked different figures."""
        query = "SELECT id FROM delivery WHERE status IN ('mismatched', 'funds_mismatched') ORDER BY number"
        names = (name for provider in self.network.providers for (name,) in provider.rows(query))
        for answer in (self.answers[name] for name in names if name in self.answers):
            text = answer.raw.decode(self.members[answer.client].encoding or "utf-8", "replace")
            if trades := [trade for trade in self._find_trades(text) if not trade.superseded]:
                self._touch(trades, f"{answer.client} is told of a break that ends by itself")

    def _note_violations(self) -> None:
        """Count each delivery that other software would reject as a touch of its trade."""
        instructions = reconcile(self.week, self.custodians).instructions
        for delivery, fault in (one for provider in self.network.providers for one in provider.violations):
            raw, text = delivery.raw.decode(errors="replace"), f"{delivery.client} gets an invalid message"
            instructed = [
                trade for trade, own in instructions.items() if any(one.reference in raw for one in own)
            ]
            self._touch(self._find_trades(raw) or instructed, f"{text}: {fault}")
            self.outcome.violations.append(fault)

    def _reconcile(self) -> None:
        found, wrong = reconcile(self.week, self.custodians), self.outcome.wrong
        wrong += (f"{trade.description}: {text}" for trade, text in found.wrong)
        if finding := self.custodians.story.finding:
            wrong.append(f"{finding.check}: {finding.text}")
        for trade in dict.fromkeys(found.stale):
            if trade not in self.queued:
                wrong.append(f"{trade.description}: an outdated instruction is live, and no queue shows it")
        self.outcome.touches += (Touch(trade, "an outdated instruction is live") for trade in found.stale)
        self.outcome.touches += (Touch(trade, "an instruction is missing") for trade in found.missing)
        self.outcome.instructions = sum(not one.cancels for one in self.custodians.books.values())
        self._note_settlement(found)

    def _note_settlement(self, found: Reconciliation) -> None:
        """Note the custodians' objections, and why a sound trade has not settled there or on the page."""
        for one, status in self.custodians.faults:
            text = f"{status.code} {status.reason}: {status.text}"
            self.outcome.objections[text].add(one.reference)
        incomplete = {*found.missing, *found.stale}
        for trade in (trade for trade in self.week.trades if trade.sound):
            instructions = found.instructions[trade]
            states = set(map(self._read_state, instructions)) - {SettlementState.SETTLED}
            if trade in incomplete:
                self.outcome.unsettled[trade] = NOT_INSTRUCTED
            elif any(one.state != "settled" for one in instructions):
                self.outcome.unsettled[trade] = "a custodian has not settled it"
            elif states:
                self.outcome.unsettled[trade] = f"it has settled, but a firm sees it as {min(states)}"

    def _read_state(self, instruction: Instruction) -> SettlementState:
        """Read the state that a firm's list of trades shows for the trade of an instruction."""
        with self.network.get_provider(instruction.custodian).open_view() as view:
            row = find_row(view.connection, instruction.reference)
            return read_settlement_state(view.connection, row.institution, row.trade)

    def _find_item_trades(self, institution: str, item: QueueItem) -> list[Trade]:
        """Find the real trades of a queue item, by the firms' identifiers in it or in its trade."""
        found = self._find_trades(f"{item.reference} {item.message}") or self._find_trades(item.title.en)
        return found or self._read_trades(institution, item.trade and item.trade.id)

    def _read_trades(self, institution: str, name: str | None) -> list[Trade]:
        if name is None:
            return []
        with self.providers[institution].open_view() as view:
            details = load_trade_details(view, person("clerk", institution).rights, name)
        text = details.model_dump_json()
        # An ExecID may recur, and then only its message's digest identifies a trade.
        sent = (name for one in re.findall(r"\b[0-9a-f]{64}\b", text) for name in self.by_digest.get(one, ()))
        return self._find_trades(text) or [self.trades[name] for name in dict.fromkeys(sent)]

    def _find_trades(self, text: str) -> list[Trade]:
        words = (one for marks in ("./-", "/-", "-") for one in re.findall(rf"[\w{marks}]+", text))
        return list(dict.fromkeys(self.by_identifier[word] for word in words if word in self.by_identifier))

    def _touch(self, trades: Sequence[Trade], text: str) -> None:
        """Record a touch of each trade. Without any, it is work that belongs to no trade."""
        self.outcome.touches += (Touch(trade, text) for trade in trades or [None])


def plan_looks(week: Week) -> dict[datetime, list[Trade]]:
    """Plan a look at each trade on the hour after a day's last message about it, and at all in the end."""
    trades = {trade.reference: trade for trade in week.trades}
    last = {(name, message.day): message.at for message in week.messages for name in message.trades}
    looks = defaultdict(list)
    for (name, _), at in last.items():
        looks[find_look(week, at)].append(trades[name])
    return {**looks, max(looks): list(week.trades)}


def find_look(week: Week, sent: datetime) -> datetime:
    """Return the hour at which people look at what was sent. They first let a node restart."""
    at = round_up(sent + PATIENCE, timedelta(hours=1))
    providers = {firm.provider for firm in week.firms}
    for outage in (one for one in week.outages if one.subject in providers):
        if outage.start <= at < outage.end + PATIENCE:
            at = round_up(outage.end + PATIENCE, timedelta(hours=1))
    return at


def round_up(at: datetime, step: timedelta) -> datetime:
    return at + timedelta(seconds=-at.timestamp() % step.total_seconds())
