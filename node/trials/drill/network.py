"""The demo network extended for drills: paced trading, restarts as by systemd, and invariant checks.

async with DrillNetwork(asked, account, scenario) as stage:
    await stage.play_over(20)          meanwhile: stage.providers["sp1"].kill(...)
    await stage.finish()
"""

import asyncio
import json
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from node.core.base.exit_codes import FOUND, LACKS_CONTRACT, TRY_AGAIN
from node.operations.monitoring.connectivity import KEY_PREFIXES, PROBE_SECONDS
from node.reporting.inspection.heartbeat import read_heartbeat
from node.trials.demo.answer_checker import AnswerChecker
from node.trials.demo.answers import CANCELLED, RECEIVED
from node.trials.demo.clients import DemoFixClient
from node.trials.demo.errors import DemoError
from node.trials.demo.ledger_view import check_outcomes, read_node_head
from node.trials.demo.market import DemoFirm
from node.trials.demo.provider_setup import prepare_providers
from node.trials.demo.providers import DemoProvider, ProviderProcess
from node.trials.demo.runner import LOOK_SECONDS, PATIENCE_SECONDS, Demo
from node.trials.demo.scenario import Scenario, ScenarioBlock
from node.trials.drill.invariants import (
    check_alarms,
    check_archives,
    check_block_faults,
    check_once_in_order,
    count_unattested,
    read_alarms,
)
from node.trials.drill.report import DrillLog, DrillParameters

RESTART_SECONDS: Final = 1.0


class DrillNetwork(Demo):
    """Three running providers and four firms under a drill, for use with `async with`.

    prepared: creates the providers in a folder; a drill may alter them before they start. guests: extra
    firms. processes: per node.
    """

    poll_seconds = LOOK_SECONDS

    def __init__(
        self,
        asked: DrillParameters,
        account: DrillLog,
        scenario: Scenario,
        prepared: Callable[[Path], tuple[DemoProvider, ...]] = prepare_providers,
        guests: tuple[DemoFirm, ...] = (),
    ) -> None:
        super().__init__(scenario, asked.folder, prepared, guests=guests)
        self.processes = asked.processes
        self.account = account
        self._refusing: set[str] = set()

    async def _start(self) -> None:
        """Start everything, and keep restarting daemons as systemd would."""
        self.account.tell("starting three providers and their clients")
        for provider in self.providers.values():
            if self.processes > 1 and not provider.environment:  # an altered node keeps one process
                with provider.editing() as node:
                    node["processes"] = self.processes
        await super()._start()
        self.spawn(self._keep(), "as systemd does")

    async def play_over(
        self, seconds: float, blocks: Sequence[ScenarioBlock] | None = None, *, at_once: int = 1
    ) -> None:
        """Send the blocks, by default the whole scenario, evenly spread over `seconds`.

        The investor sends first, since it must allocate before it affirms. at_once: blocks that start
        together.
        """
        chosen = self.scenario.blocks if blocks is None else blocks
        loop = asyncio.get_running_loop()
        began = loop.time()
        async with asyncio.TaskGroup() as group:
            for number, block in enumerate(chosen):
                begins = number - number % at_once
                await asyncio.sleep(began + begins * seconds / len(chosen) - loop.time())
                group.create_task(self.trade(block), name=f"block {block.number}")

    async def play_until(self, enough: asyncio.Event, blocks_per_second: float) -> None:
        """Send blocks at a steady rate until `enough` is set, and drop the rest from the scenario.

        Raises DemoError if the scenario runs out first.
        """
        loop = asyncio.get_running_loop()
        began = loop.time()
        played: list[ScenarioBlock] = []
        async with asyncio.TaskGroup() as group:
            while not enough.is_set():
                if len(played) == len(self.scenario.blocks):
                    raise DemoError(f"all {len(played)} trades were used before the end: lower --seconds")
                block = self.scenario.blocks[len(played)]
                played.append(block)
                group.create_task(self.trade(block), name=f"block {block.number}")
                await asyncio.sleep(began + len(played) / blocks_per_second - loop.time())
        self.scenario = Scenario(tuple(played))
        self.verdict = AnswerChecker(self.scenario.expected)

    async def level(self, providers: Iterable[DemoProvider] | None = None) -> None:
        """Wait until these nodes, by default all, have applied the ledger up to the same head."""
        chosen = tuple(providers or self.providers.values())
        what = f"{', '.join(provider.sp for provider in chosen)} are at the same ledger entry"
        await self.wait_for(lambda: len({read_node_head(provider) for provider in chosen}) == 1, what)

    async def answered(self, blocks: Sequence[ScenarioBlock]) -> None:
        """Wait until all expected answers of these blocks have arrived, so no node alone holds any part."""
        due = {(expected.client, expected.reference) for block in blocks for expected in block.expected}
        what = f"{len(blocks)} trades have all their answers"
        await self.wait_for_answers(lambda: due.isdisjoint(self.verdict.deviations()), what)

    async def wait_for_attestations(self, *sps: str, seconds: float = PATIENCE_SECONDS) -> None:
        """Wait until these nodes have both sides' attestations of all they can read, and all are in sync."""
        chosen = [self.providers[sp] for sp in sps]
        await self.wait_for(
            lambda: not count_unattested(chosen), f"{', '.join(sps)} have all attestations", seconds
        )
        await self.level()

    async def kill(self, sp: str, *parts: ProviderProcess) -> None:
        """Send SIGKILL to those of a provider's given processes that are running."""
        self.collect_answers()  # earlier answers count as delivered, even if repeated later
        for part in parts:
            with suppress(DemoError):
                await self.providers[sp].kill(part)

    async def kill_host(self, sp: str) -> None:
        """Send SIGKILL to a provider's daemon and nats-server."""
        await self.kill(sp, ProviderProcess.DAEMON, ProviderProcess.LEDGER)
        self.account.tell(f"kill -9: daemon and nats-server of {sp}")

    async def restore(self, sp: str) -> None:
        """Run `yakujo node replace-store` at a stopped provider, and start it."""
        await self.command("node replace-store", sp)
        await self.start(sp)

    async def start(self, sp: str) -> None:
        """Start a provider's daemon, and wait until it serves its clients."""
        provider, before = self.providers[sp], time.time()
        await provider.start()

        def serves() -> bool:
            pulse = read_heartbeat(provider.data)
            return pulse is not None and pulse.started > before

        await self.wait_for(serves, f"{sp} serves its clients")
        self.account.tell(f"{sp} has restarted")

    async def end(self, sp: str) -> None:
        """Stop a provider's daemon and its nats-server, as systemd would."""
        self.collect_answers()
        await self.providers[sp].end()
        self.account.tell(f"{sp} has stopped")

    async def refused(self, sp: str) -> str:
        """Start a daemon that must refuse to run, and return its reason. Raises DemoError if it runs."""
        provider = self.providers[sp]
        self._refusing.add(sp)
        await provider.start()
        await self.wait_for(lambda: provider.code is not None, f"{sp} exits, because it must not run")
        reason = provider.read_exit_reason()
        self.account.tell(f"{sp} does not start, exit code {provider.code}: {reason}")
        await provider.end()
        self._refusing.discard(sp)
        return reason

    async def command(self, name: str, sp: str) -> None:
        """Run a `yakujo` command on a provider's folder, and log it with its output."""
        output = await self.run(sp, *name.split(), self.providers[sp].folder, codes=(0, FOUND))
        for line in output.splitlines():
            self.account.tell(f"    {line.rstrip()}")

    async def run(self, sp: str, *words: object, codes: tuple[int, ...] = (0,)) -> str:
        """Log and run a `yakujo` command at a provider; return its output. Raises DemoError if it fails."""
        self.account.tell(f"at {sp}: yakujo {' '.join(map(str, words))}".replace(f"{self.folder}/", ""))
        return (await self.providers[sp].program.run(*words, codes=codes))[1]

    async def status(self, sp: str) -> tuple[int, Any]:
        """Return the exit code and the report of `yakujo status --json` at a provider."""
        provider, codes = self.providers[sp], (0, FOUND, LACKS_CONTRACT)
        code, output = await provider.program.run("status", "--json", provider.folder, codes=codes)
        return code, json.loads(output)

    async def run_json(self, sp: str, *command: str) -> Any:
        """Run a `yakujo` command with `--json` on a provider's folder, and return the parsed output."""
        provider = self.providers[sp]
        _, output = await provider.program.run(*command, "--json", provider.folder, codes=(0, FOUND))
        return json.loads(output)

    def list_engines(self) -> dict[str, int | None]:
        """Return the process id of each firm's own FIX engine."""
        return {name: one.engine_pid for name, one in self.clients.items() if isinstance(one, DemoFixClient)}

    async def check_audits(self) -> None:
        """Check that `yakujo ledger audit` has no findings at any node."""
        audits = {sp: await self.run_json(sp, "ledger", "audit") for sp in self.providers}
        findings = (f"{sp}: {one['text']}" for sp, audit in audits.items() for one in audit["findings"])
        self.account.check("`yakujo ledger audit` finds nothing at any node", findings)

    async def settle(self, *attesting: str) -> None:
        """Wait until the network is idle and these nodes have all attestations; log the ledger's size."""
        await self.wait_until_idle()
        await self.wait_for_attestations(*attesting)
        self.log_heads()

    async def finish(self, *attesting: str) -> None:
        """Settle, then check the common invariants and that no alarm is open."""
        await self.settle(*attesting)
        await self.check_invariants()
        await self.check_no_alarms()

    async def check_invariants(self, passed_over: Mapping[int, str] | None = None) -> None:
        """Check the invariants common to all drills, once the network is idle.

        passed_over: the expected invalid blocks with their faults, by sequence; none by default.
        """
        await self.level()
        for text, deviations in self._list_invariants(passed_over or {}):
            self.account.check(text, deviations)

    def _list_invariants(self, skipped: Mapping[int, str]) -> Iterator[tuple[str, Iterator[str]]]:
        providers = tuple(self.providers.values())
        yield "every message is answered, and each answer arrived once", self.answer_deviations()
        yield "all nodes that can read a trade have the same result", check_outcomes(providers)
        yield "all nodes skipped exactly the invalid ledger blocks", check_block_faults(providers, skipped)
        yield "all nodes have the same ledger blocks and states", check_archives(providers)
        yield "each client's messages count once, and in order", check_once_in_order(providers)

    def is_connected(self) -> bool:
        """Return whether no running node has an alarm about its contact with the ledger or a member."""
        running = (one for one in self.providers.values() if one.pid is not None)
        return not any(key.startswith(KEY_PREFIXES) for one in running for key in read_alarms(one))

    async def wait_for_probes(self) -> None:
        """Give connectivity alarms time to end with a later probe. The caller reports those that stay."""
        with suppress(DemoError):
            await self.wait_for(self.is_connected, "the connectivity alarms have cleared", 10 * PROBE_SECONDS)

    async def check_no_alarms(self, *own: str) -> None:
        """Check that no node has an open alarm. own: key prefixes of alarms that the drill causes."""
        await self.wait_for_probes()
        found = check_alarms(self.providers.values(), own)
        self.account.check("no node has raised an alarm", found)

    def allow_repetitions(self, repeated: Iterable[tuple[str, str]], messages: int = 1) -> None:
        """Allow one extra answer for each resent message: a receipt, or "cancelled" if it already is.

        repeated: clients and references. messages: how many were resent under each reference.
        """
        for key in repeated:
            if (expected := self.verdict.expected.get(key)) is not None:
                counts = Counter(answer.status for answer in self.verdict.answers.get(key, ()))
                received = min(max(counts[RECEIVED], expected.received and 1), 1 + messages)
                again = int(received < counts[CANCELLED])
                self.verdict.expected[key] = replace(expected, received=received, again=again)

    def answer_deviations(self) -> Iterator[str]:
        """Describe the answers that are missing, wrong or delivered twice."""
        self.collect_answers()
        yield from self.verdict.describe_deviations()
        yield from self._delivery_deviations()

    def log_heads(self) -> None:
        """Log the nodes' distinct ledger heads."""
        for head in dict.fromkeys(map(read_node_head, self.providers.values())):
            self.account.tell(f"ledger: {head.sequence} blocks, {head.size} entries, root {head.root[:16]}")

    def check(self) -> None:
        """Raise if a daemon or client has stopped, unless the daemon exited in order to be restarted."""
        for sp, provider in self.providers.items():
            if provider.code != TRY_AGAIN and sp not in self._refusing:
                provider.check()
        self._check_tasks()

    async def _keep(self) -> None:
        while True:
            for provider in self.providers.values():
                if provider.code == TRY_AGAIN and provider.sp not in self._refusing:
                    self.account.tell(f"{provider.sp} exited with code {TRY_AGAIN}; restarting it")
                    await provider.start()
            await asyncio.sleep(RESTART_SECONDS)
