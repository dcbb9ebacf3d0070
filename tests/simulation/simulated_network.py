"""The world of a simulation: members' hosts on one ledger, their clocks, and the wires to their clients."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from datetime import date, datetime, time, timedelta
from functools import cache, partial
from pathlib import Path

from custodian_messages import ISO_READS, MT_READS
from position_checker import DESK_CUSTODY
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, client, founded, keys_of
from scenes.nodes.scene import DAY, Node, Scene
from scenes.settlement.custodians import custodian_settings
from scenes.trading.random_conversations import TARIFF
from scenes.trading.trades import TOKYO
from simulated_custodians import CUSTODIANS, Instruction, SimulatedCustodians
from simulated_desks import DESK_CLIENTS, FIX_42_CLIENTS
from simulated_host import CheckedConnection, SimulatedHost, SimulatedLink
from simulation_plan import LONE, TOPOLOGIES, SimulationPlan
from simulation_story import Story

from adapters.clock import current_time, epoch_microseconds
from adapters.link import Arrival, Delivery
from node.consortium.network.network_file import Network
from node.consortium.setup.node_folder import write_node
from node.consortium.setup.settings import ArchivedDaysSettings, ClientSettings
from node.consortium.setup.standby_settings import StandbySettings
from node.daemon.periodic_tasks import TaskIntervals

NATIVE_CLIENTS = {BROKER: "broker", INVESTOR: "investor", RIVAL: "rival"}
JSON_CLIENTS = {BROKER: "broker-json", INVESTOR: "manager-json"}
FUNDS = tuple(f"{letter}{number}" for number in range(32) for letter in "AB")
NEW_FUND = "N1"  # the network does not know it at first
CHANGED_FUNDS = {f"C{number}": ("bank-a", "bank-b")[number % 2] for number in range(20)}
FIXED_CUSTODY = {"F1": "bank-a", "F2": "bank-b", NEW_FUND: "bank-a", **DESK_CUSTODY, **CHANGED_FUNDS}
WAIT_SECONDS = 3 * 86_400
OPENING = time(9)  # also when the nodes archive
PATIENCE_SECONDS = 150.0
PACE = TaskIntervals(look=2.0, watch=10.0)

LinkFault = Callable[[SimulatedHost, Delivery, Callable[[], None]], None]
"""Disturbs a delivery, which arrives only if it calls its last argument."""


@dataclass
class ClientMessage:
    """A message that a client sends to a member, and the answers that it has got on the link.

    is_invalid: that member must reject it. is_safe: the network has come to rest since it was acknowledged.
    may_wait: it is about an unknown fund, so that others may overtake it.
    """

    sp: str
    client: str
    raw: bytes
    trade: str = ""
    reference: str = ""
    is_invalid: bool = False
    may_wait: bool = False
    origin: str = ""
    is_acknowledged: bool = False
    is_safe: bool = False
    answers: list[Delivery] = field(default_factory=list)


class SimulatedNetwork:
    """Everything that traffic and faults act on.

    custody: each fund's custodian, if any. backups: each member's last. trade_date: of new trades.
    broker_account: the number of the account in the broker's latest SSI. leavers: each removed user's member.
    judges: get each message that cannot have reached its custodian before. resent: by an operator.
    """

    def __init__(self, plan: SimulationPlan, folder: Path, story: Story, tasks: asyncio.TaskGroup) -> None:
        self.plan, self.story, self._folder, self._tasks = plan, story, folder, tasks
        self.ledger = MemoryLedger(plan.ledger_faults, plan.chance("ledger"))
        self.custodians = SimulatedCustodians(
            story,
            plan.chance("custodians"),
            lambda *sent: self.send(ClientMessage(*sent)),
            self.start,
        )
        chance = plan.chance("custody")
        self.custody = {fund: chance.choice(["bank-a", "bank-a", "bank-b", None]) for fund in FUNDS}
        self._all_custody: set[tuple[str, str | None]] = set()
        self.messages: dict[str, ClientMessage] = {}
        self._by_content: defaultdict[tuple, dict[str, ClientMessage]] = defaultdict(dict)
        self.receive_at_desk: Callable[[Delivery], None] = lambda _: None
        self.link_faults: list[LinkFault] = []
        self.judges: list[Callable[[SimulatedHost, Instruction], None]] = []
        self.failed_at: dict[tuple[str, str], float] = {}  # the last attempt of a link, by host and client
        self.resent: set[str] = set()
        self.guest_clients: list[ClientSettings] = []
        self.leavers: dict[str, str] = {}
        self.moved: dict[tuple[str, str], str] = {}  # the node that serves a firm, by firm and provider
        self.backups: dict[str, Path] = {}
        self.trade_date, self.broker_account = DAY, 100
        self.work: list[asyncio.Task] = []
        self.locks: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._skipped = timedelta()
        self.hosts = [self._build_host(sp, sp) for sp in plan.served]
        if plan.standby is not None:
            self.hosts.append(self._build_host(plan.standby, f"{plan.standby}b"))
        self.scene = Scene(self.ledger, {host.name: host for host in self.hosts})

    def add_member(self, sp: str, firms: tuple[str, ...] = ()) -> None:
        """Start the host of a newly admitted member or node. firms: those that will move to it."""
        self.hosts.append(host := self._build_host(sp, sp))
        host.keys, host.awaits_clients = keys_of(sp, firms), bool(firms)
        self.scene.nodes[sp] = host
        self._tasks.create_task(host.supervise())

    def _build_host(self, sp: str, name: str) -> SimulatedHost:
        plan, chance = self.plan, self.plan.chance(name)
        network, keys = _found(plan.topology, plan.matching, plan.wait), keys_of(sp, plan.served.get(sp, ()))
        parts = (sp, self._folder / name / "data", self.ledger, self.list_clients(sp), network, keys)
        host = SimulatedHost(*parts, name=name, story=self.story, chance=chance, pace=PACE)
        host.link, host.ledger = SimulatedLink(host, self._transmit), CheckedConnection(self.ledger, host)
        workers = 0 if plan.has_only_desks else chance.choice([0, 0, 1, 3])
        host.make_workers = build_worker_factory(workers, takes=partial(chance.choice, [0.0, 0.0, 0.1]))
        host.is_ledger_safe, host.has_users = plan.has_link_records, plan.has_outages
        host.skew = chance.uniform(0, 3)
        host.clock = lambda: epoch_microseconds() + round((self._skipped.total_seconds() + host.skew) * 1e6)
        standby = StandbySettings(host=name, primary=name == sp, takeover_after_seconds=plan.takeover_after)
        changes = {
            "data_folder": Path("data"),
            "old_days": ArchivedDaysSettings(folder=Path("old-days"), after_days=5, at=OPENING),
            "standby": standby if sp == plan.standby else None,
        }
        for part in ("data", "keys", "old-days"):
            (host.home / part).mkdir(mode=0o700, parents=True)
        guests = {"vote": True, "sponsors": [BROKER] * plan.has_guests}
        settings = Node(*parts, guests=guests).settings.model_copy(update=changes)
        write_node(host.home, network, settings, "unused")
        host.write_clients(settings.clients)
        return host

    def list_clients(self, sp: str) -> tuple[ClientSettings, ...]:
        """Return the client files that a member should have now."""
        firms, backup = self.plan.served.get(sp, ()), self.plan.backup
        clients = [client(NATIVE_CLIENTS[firm], backup=backup) for firm in firms]
        for firm in (one for one in firms if one in JSON_CLIENTS):
            own = {"name": JSON_CLIENTS[firm], "institution": firm, "backup": backup, "link": clients[0].link}
            own |= {"unknown_code_wait_seconds": WAIT_SECONDS, "affirmations": "deliberate"}
            clients.append(ClientSettings.model_validate({"format": "canonical", **own}))
        clients += self.guest_clients if BROKER in firms else []
        if self.plan.desks or self.plan.days:
            desks = *DESK_CLIENTS.values(), *FIX_42_CLIENTS * bool(self.plan.days)
            clients += [one for one in desks if one.institution in firms]
        custody = self.custody | FIXED_CUSTODY
        self._all_custody.update(custody.items())
        for name, firm in CUSTODIANS.items():
            if firm in firms:
                funds = tuple(fund for fund in custody if custody[fund] == name)
                custodian = self._build_custodian(name)
                kinds = type(custodian.securities)(units=("JPQ",))  # the desks' securities are in no list
                clients.append(custodian.model_copy(update={"funds": funds, "securities": kinds}))
        return tuple(clients)

    def _build_custodian(self, name: str) -> ClientSettings:
        if name != self.plan.unmarked:
            return custodian_settings("mt", MT_READS, name=name, institution=CUSTODIANS[name])
        settings = custodian_settings("iso", ISO_READS, name=name, institution=CUSTODIANS[name])
        return settings.model_copy(update={"format": type(settings.format)(header=False)})

    def list_custodians(self, fund: str) -> list[str | None]:
        """List the custodians that the client files have ever named for a fund."""
        return [custodian for one, custodian in self._all_custody if one == fund]

    def list_providers(self, firm: str) -> list[str]:
        """List the members that serve a firm."""
        return [self.moved.get((firm, sp), sp) for sp, firms in self.plan.served.items() if firm in firms]

    def find_active(self, sp: str) -> SimulatedHost | None:
        """Return the host at which a member's clients can connect now."""
        serving = [host for host in self.hosts if host.sp == sp and host.is_serving]
        if len(serving) > 1:
            self.story.fail("two hosts serve at once", sp)
        return next(iter(serving), None)

    async def await_active(self, sp: str) -> SimulatedHost:
        """Wait until one of a member's hosts serves."""
        return await wait_for(lambda: self.find_active(sp), float("inf"))

    @property
    def today(self) -> date:
        """The true date."""
        return (current_time(TOKYO) + self._skipped).date()

    def skip_to(self, day: date, at: time) -> None:
        """Move all wall clocks forward together."""
        self._skipped = max(self._skipped, datetime.combine(day, at, TOKYO) - current_time())

    def start(self, work: Coroutine, name: str = "") -> None:
        """Run a task that the round waits for, unless a finding has ended the run."""
        if self.story.finding is not None:
            work.close()
        else:
            self.work.append(self._tasks.create_task(work, name=name or work.__name__))

    async def send(self, message: ClientMessage) -> None:
        """Send as a client does: in order, and the same again until the member acknowledges it."""
        message.origin = message.origin or f"file-{len(self.messages)}"
        self.messages[message.origin] = message
        self._by_content[_name_provider(message.sp), message.client, message.raw][message.origin] = message
        arrival = Arrival(message.client, message.origin, message.raw)
        async with self.locks[f"{message.client} at {_name_provider(message.sp)}"]:
            while (host := self._connect(message)) is None or not await host.link.submit(arrival):  # noqa: ASYNC110 - it reconnects
                await asyncio.sleep(0.3)
        message.sp, message.is_acknowledged = host.sp, True
        if message.trade:
            self.story.add(f"{message.client} -> {host.name}: {message.reference}", message.trade)

    def _connect(self, message: ClientMessage) -> SimulatedHost | None:
        """Return the host of a client's provider that takes its messages now."""
        nodes = {one.sp for one in self.hosts if _name_provider(one.sp) == _name_provider(message.sp)}
        hosts = list(filter(None, map(self.find_active, nodes)))
        if len(nodes) > 1:
            hosts = [one for one in hosts if one.link.receive and message.client in one.link.clients]
        if len(hosts) > 1:
            self.story.fail("two nodes serve one client", message.client)
        return next(iter(hosts), None)

    def _transmit(self, host: SimulatedHost, delivery: Delivery) -> None:
        forward = partial(self._deliver, host, delivery)
        for fault in self.link_faults:
            forward = partial(fault, host, delivery, forward)
        forward()

    def _deliver(self, host: SimulatedHost, delivery: Delivery) -> None:
        host.link.sent.append(delivery)
        if delivery.client in CUSTODIANS:
            new = self.custodians.receive(host.sp, host.name, delivery.client, delivery.raw)
            for judge in self.judges if new is not None and new.reference not in self.resent else ():
                judge(host, new)
            return
        self.story.add(f"{host.name} -> {delivery.client}: {delivery.kind} {delivery.answers}", "answers")
        if (answered := self.messages.get(delivery.answers)) is not None:
            for one in self._by_content[_name_provider(host.sp), delivery.client, answered.raw].values():
                one.answers.append(delivery)  # it also answers the same bytes under another file name
        if delivery.client in DESK_CLIENTS:
            self.receive_at_desk(delivery)

    async def come_to_rest(self, *, awaits_work: bool = True) -> bool:
        """Wait until all faults have ended and nobody has work left; return whether that has happened.

        awaits_work: without it, only the nodes must be at rest, and faults and traffic may go on.
        """
        for pause in (PACE.look, 0):  # a round of the periodic tasks may find more
            if not await wait_for(self._is_at_rest if awaits_work else self._are_nodes_at_rest):
                return False
            await asyncio.sleep(pause)
        if not awaits_work:
            return True
        for message in self.messages.values():
            message.is_safe = True
        for instruction in self.custodians.books.values():
            instruction.is_known_answered = instruction.is_answered
        return True

    def _is_at_rest(self) -> bool:
        self.work = [task for task in self.work if not task.done()]
        return not self.work and self._are_nodes_at_rest()

    def _are_nodes_at_rest(self) -> bool:
        is_up = all(host.is_up for host in self.hosts) and all(map(self.find_active, self.plan.served))
        if not is_up or not all(host.is_at_rest() for host in self.hosts if host.is_serving):
            return False
        return len({host.head() for host in self.hosts}) == 1


def _name_provider(sp: str) -> str:
    return sp.partition("-")[0]


async def wait_for(condition: Callable[[], object], seconds: float = PATIENCE_SECONDS):
    """Return the condition's first true value, or its false one after so many seconds."""
    loop = asyncio.get_running_loop()
    end = loop.time() + seconds
    while not (found := condition()) and loop.time() < end:  # noqa: ASYNC110 - nothing signals it
        await asyncio.sleep(0.25)
    return found


@cache
def _found(topology: int, matching: str, wait: int | None) -> Network:
    rules = {} if wait is None else {"provisional_after_seconds": wait}
    rules["agreeing"] = OPEN_FIGURES
    until = DAY + timedelta(days=200)
    alone = {"replicas": 1} if topology == LONE else None
    return founded(
        TOPOLOGIES[topology],
        matching,
        (*FUNDS, *DESK_CUSTODY, *CHANGED_FUNDS),
        alone,
        until=until,
        commission=TARIFF,
        **rules,
    )
