"""Drill: a member's active host is destroyed under traffic, again and again, and its standby takes over.

The clients use every link: FIX (quickfix) and SFTP in both roles, folders, MQTT, AMQP and the API. They
reconnect and retry as programs do, and nobody resets a sequence number or resends a message by hand.

Takeovers seldom come on a quiet day. So one custodian's link is down throughout, with its alarm, and a firm
objects to a queued instruction just before each kill. Each standby comes from a backup with those alarms.
"""

import asyncio
import math
import os
import shutil
import statistics
import time
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from random import Random
from typing import Final

from node.consortium.setup.node_folder import NODE_FILE
from node.reporting.inspection.host_status import read_host_status
from node.trials.demo.clients import DemoClient
from node.trials.demo.custodians import custodian_of, list_instruction_files, wait_for_ssis
from node.trials.demo.errors import DemoError
from node.trials.demo.ledger_view import count_rows, query_store
from node.trials.demo.market import BROKER, MANAGER_C, MANAGER_H, DemoFirm
from node.trials.demo.program import current_program
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import ScenarioBlock
from node.trials.demo.scenario_builder import generate_blocks
from node.trials.drill.custodian_files import check_custodian_files
from node.trials.drill.failover_hosts import INSTRUCTING, SP, FailoverHost, FailoverSite, HostPlace
from node.trials.drill.failover_incidents import IN_DOUBT, FailoverIncidents
from node.trials.drill.failover_peers import DrillAmqpClient
from node.trials.drill.invariants import check_alarms, knows_all_versions
from node.trials.drill.rabbitmq import find_amqp_obstacle
from node.trials.drill.recovery_network import RecoveryNetwork
from node.trials.drill.report import DrillLog, DrillParameters

SERVED_SECONDS_MAX: Final = 30.0
SILENCE_SECONDS: Final = 15
ALARM_SECONDS: Final = 30.0  # for the alarms about the last dead host to clear
TRADES_PER_SECOND: Final = 0.2  # beside the bursts; a trade has about 8 messages and 40 answers
BURST_SECONDS: Final = 0.6
"""A trade of every client begins up to this long before each kill, so that the kill hits all links."""


async def run_host_failover_drill(asked: DrillParameters, account: DrillLog) -> None:
    """Destroy the active host `asked.count` times, each after up to `asked.seconds` of traffic."""
    random, rounds = Random(asked.seed), list[tuple[float, float]]()  # noqa: S311 - reproducible moments
    async with _FailoverNetwork(asked, account) as stage:
        await stage.enable_takeover()
        stage.incidents.cut_link()
        await stage.wait_for_link_alarm()
        standby = await stage.install_host(1, stage.site.places[1])
        async with asyncio.TaskGroup() as traffic:
            steady = traffic.create_task(stage.trade_steadily(traffic))
            for number in range(1, asked.count + 1):
                starting = traffic.create_task(stage.start_standby(standby))
                # The dead machine's successor is installed from this backup while the clients wait.
                vault, _ = await asyncio.gather(stage.back_up(), stage.incidents.agree_trade())
                await starting
                stage.note_standby_alarms(standby)
                await asyncio.sleep(random.uniform(0, asked.seconds))
                stage.trade_on_every_link(traffic)
                await asyncio.sleep(random.uniform(0, BURST_SECONDS))
                await stage.incidents.object_to_trade()
                dead = stage.active
                killed = await stage.destroy_active(standby, f"{number} of {asked.count}")
                installing = traffic.create_task(stage.install_host(number + 1, dead.place, vault))
                stage.trade_on_every_link(traffic)
                rounds.append(await stage.time_takeover(killed))
                await stage.wait_for_link_alarm()
                standby = await installing
            steady.cancel()
        await stage.incidents.restore_link()
        await asyncio.gather(stage.start_standby(standby), stage.wait_until_idle())
        _report_times(account, rounds)
        await stage.check_outcome(standby)


def _report_times(account: DrillLog, rounds: list[tuple[float, float]]) -> None:
    for what, seconds in zip(("the takeover's start", "the kill"), zip(*rounds, strict=True), strict=True):
        median, worst = statistics.median(seconds), max(seconds)
        account.tell(f"all clients served after {what}: median {median:.1f} s, worst {worst:.1f} s")
    account.tell(f"load average {os.getloadavg()[2]:.1f} on {os.cpu_count()} processors")
    late = (f"takeover {n}: {own:.1f} s" for n, (own, _) in enumerate(rounds, 1) if own > SERVED_SECONDS_MAX)
    account.check(
        f"clients are served within {SERVED_SECONDS_MAX:.0f} s of each takeover", late, is_timed=True
    )


class _FailoverNetwork(RecoveryNetwork):
    """A drill network in which `providers[SP]` is whichever host of that member is active."""

    own_alarms = (IN_DOUBT,)

    def __init__(self, asked: DrillParameters, account: DrillLog) -> None:
        if obstacle := find_amqp_obstacle():
            account.tell(f"the AMQP link is skipped: {obstacle}")
        self.site = FailoverSite(asked.folder, has_amqp=not obstacle)
        super().__init__(asked, account, self.site.prepare, self.site.guests)
        self._source = generate_blocks(asked.seed, self.site.guests)
        self._hosts: list[FailoverHost] = []
        self._engines: dict[str, int | None] = {}
        self.incidents = FailoverIncidents(self, self.site.front, asked.seed)
        self._borrowed_alarms: list[str] = []

    @property
    def active(self) -> FailoverHost:
        """The host that is active, or about to be."""
        host = self.providers[SP]
        assert isinstance(host, FailoverHost), "the site has made it"
        return host

    async def _start(self) -> None:
        ready = asyncio.Event()
        self.spawn(self.site.run(ready), "site")
        await self.wait_for(ready.is_set, "the clients' servers run")
        await super()._start()
        links = sorted({one.link.kind for one in self.active.settings.clients})
        self.account.tell(f"links: {', '.join(links)}")
        self._engines = self.list_engines()

    async def _stop(self) -> None:
        await super()._stop()
        await asyncio.gather(*(host.end() for host in self._hosts))

    def _provider_of(self, firm: DemoFirm) -> DemoProvider:
        return self.site.front if firm in (BROKER, *self.site.managers) else super()._provider_of(firm)

    def _client(self, firm: DemoFirm) -> DemoClient:
        folder = self.folder / "clients" / firm.client
        if firm is MANAGER_C:
            return self.fix_client(firm, self.site.fix_acceptor, folder, self._affirmations, "acceptor")
        if firm is MANAGER_H:
            return DrillAmqpClient(firm, self.site.amqp, folder)
        return super()._client(firm)

    def entries(self) -> int:
        """Count the messages on the ledger: lease renewals would hide a stall by adding entries for ever."""
        return count_rows(self.active, "said")

    def _read_active_name(self) -> str | None:
        rows = query_store(self.providers["sp2"], "SELECT value FROM setting WHERE name = ?", f"host/{SP}")
        return rows[0][0] if rows else None

    async def enable_takeover(self) -> None:
        """Have the members vote, and wait until the first host works under a lease."""
        await wait_for_ssis(self, INSTRUCTING)
        await self.wait_for(partial(knows_all_versions, self.active), "all versions are announced")
        await asyncio.gather(
            current_program().run("keys", "reader", self.folder / "backup-key", "--name", "backups"),
            *(
                current_program().run("propose", "takeover", self.providers[sp].folder, "--no-wait")
                for sp in ("sp2", "sp3")
            ),
        )
        await self.wait_for(self._read_active_name, "takeover is enabled")
        self.account.tell("the members have enabled takeover")

    async def back_up(self) -> Path:
        """Back up the active host into a new vault, and return that."""
        vault, reader = self.folder / f"backup-{self.active.name}", self.folder / "backup-key" / "reader.toml"
        shutil.rmtree(vault, ignore_errors=True)
        await current_program().run("backup", "take", vault, self.active.folder, "--reader", reader)
        return vault

    async def install_host(self, number: int, place: HostPlace, vault: Path | None = None) -> FailoverHost:
        """Set up a standby on a machine from a backup, by default a new one. It does not run yet."""
        vault = vault or await self.back_up()
        host = FailoverHost(f"host-{number}", self.folder / f"host-{number}", place)
        key = self.folder / "backup-key"
        options = ["--key", key, "--host", host.name, "--takeover-after", SILENCE_SECONDS]
        await current_program().run(
            "node", "standby", vault, host.folder, *options, *["--primary"] * place.is_primary
        )
        assert (host.folder / NODE_FILE).exists(), "the command has succeeded"
        shutil.rmtree(vault)
        host.write_addresses()
        self._hosts.append(host)
        return host

    async def start_standby(self, host: FailoverHost) -> None:
        """Start a standby, and wait until it has caught up. On a busy machine, progress renews the wait."""
        await host.start()
        least = math.inf

        def has_gained() -> bool:
            nonlocal least
            host.check()
            status = read_host_status(host.data)
            if status is None or status.behind_blocks is None or status.behind_blocks >= least:
                return False
            least = status.behind_blocks
            return True

        while least:
            await self.wait_for(has_gained, f"{host.name} catches up")

    async def wait_for_link_alarm(self) -> None:
        """Wait until the active host reports the link that is down."""
        await self.wait_for(partial(self.incidents.has_link_alarm, self.active), "the link has its alarm")
        self.account.tell(f"{self.active.name} reports the link")

    def note_standby_alarms(self, standby: FailoverHost) -> None:
        """Record a running standby's alarms, except those about the two hosts and the ledger's servers."""
        self._borrowed_alarms += check_alarms([standby], ("standby/hosts/", "routes"))

    async def trade_steadily(self, group: asyncio.TaskGroup) -> None:
        """Begin trades of every kind, rejected and fragmented ones too, until cancelled."""
        for block in self._source:
            self._begin(group, block)
            await asyncio.sleep(1 / TRADES_PER_SECOND)

    def trade_on_every_link(self, group: asyncio.TaskGroup) -> None:
        """Begin one trade of each asset manager that the member serves."""
        wanted = {firm.client for firm in self.site.managers}
        while wanted:
            block = next(self._source)
            if block.story == "matched" and block.client in wanted:
                wanted.remove(block.client)
                self._begin(group, block)

    def _begin(self, group: asyncio.TaskGroup, block: ScenarioBlock) -> None:
        self.expect(block)
        group.create_task(self.trade(block), name=f"block {block.number}")

    async def destroy_active(self, standby: FailoverHost, which: str) -> float:
        """Kill the active host and delete its disk; return the time of the kill."""
        dead, killed = self.active, time.monotonic()
        self.providers[SP] = standby
        await dead.destroy()
        self.account.tell(f"kill -9, {which}: {dead.name} and its disk are gone")
        return killed

    async def time_takeover(self, killed: float) -> tuple[float, float]:
        """Wait until every client has a new answer; return the seconds since the takeover and the kill."""
        before: dict[str, int] = {}
        began = killed

        def has_begun() -> bool:
            nonlocal began, before
            now, answer_times = time.monotonic(), self._read_answer_times()
            if self._read_active_name() == self.active.name:
                return True
            began, before = now, answer_times  # the last look before the takeover errs on the long side
            return False

        def is_served(name: str) -> bool:
            return self._read_answer_times()[name] > before.get(name, 0)

        await self.wait_for(has_begun, f"{self.active.name} has taken over")
        for name in self._read_answer_times():
            await self.wait_for(partial(is_served, name), f"{name} is served again")
        now = time.monotonic()
        self.account.tell(f"{self.active.name} serves all clients {now - began:.1f} s after its takeover")
        return now - began, now - killed

    def _read_answer_times(self) -> dict[str, int]:
        """Return when each client last stored an answer. Reading the answers would hold up the clients."""
        places = {firm.client: self.clients[firm.client].answers for firm in (BROKER, *self.site.managers)}
        return {
            name: max((path.stat().st_mtime_ns for path in paths if path.exists()), default=0)
            for name, paths in places.items()
        }

    async def check_outcome(self, standby: FailoverHost) -> None:
        """Check answers, ledger, FIX sessions, the custodians' files and both hosts' alarms."""
        account = self.account

        def check_hosts() -> Iterator[str]:
            yield from check_alarms(self.providers.values(), self.own_alarms)
            yield from self.incidents.check_doubts(self.active)
            yield from check_alarms([standby])

        account.tell(f"{len(self.blocks)} trades, {self.sent} messages, {self.collect_answers()} answers")
        with suppress(DemoError):  # the check below reports those that stay
            await self.wait_for(lambda: not any(check_hosts()), "no false alarm", ALARM_SECONDS)
        account.check("every alarm on both hosts is true", [*self._borrowed_alarms, *check_hosts()])
        account.check("no instruction has passed an objection", self.incidents.check_objections())
        found = [text async for text in self.check_all()]
        account.check("every message is on the ledger once and has its answers", found)
        account.check("no FIX client has reset its sequence numbers or restarted", self._check_sessions())
        account.check("no custodian has a second live instruction", self._check_custodians())

    def _check_custodians(self) -> Iterator[str]:
        for firm in INSTRUCTING:
            name = custodian_of(firm).client
            files = [file.read_bytes() for file in list_instruction_files(firm, self.site.front)]
            self.account.tell(f"{name} has {len(files)} messages")
            if not files:
                yield f"{name} has no instruction"
            yield from check_custodian_files(files, None)  # the drill `custodians` checks the amounts

    def _check_sessions(self) -> Iterator[str]:
        for name, pid in self.list_engines().items():
            epochs = {answer.id.split("/")[-2] for answer in self.clients[name].list_answers()}
            if len(epochs) != 1 or pid != self._engines[name]:
                yield f"{name} has had {len(epochs)} ranges of sequence numbers; its engine's pid is {pid}"
