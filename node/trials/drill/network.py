"""The demo network extended for drills: paced trading, restarts as by systemd, and invariant checks.

async with DrillNetwork(asked, account, scenario) as stage:
    await stage.play_over(20)          meanwhile: stage.providers["sp1"].kill(...)
    await stage.settle()
    await stage.hold()
"""

import asyncio
import json
import sqlite3
import time
import tomllib
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Any, Final, Self

from node.consortium.setup.node_folder import NODE_FILE, write_toml_data
from node.core.base.exit_codes import FOUND, TRY_AGAIN
from node.core.store.store import StoreError
from node.operations.monitoring.connectivity import KEY_PREFIXES, PROBE_SECONDS
from node.reporting.inspection.heartbeat import read_heartbeat
from node.trials.demo.answer_checker import AnswerChecker
from node.trials.demo.answers import CANCELLED, RECEIVED
from node.trials.demo.errors import DemoError
from node.trials.demo.ledger_view import check_outcomes, read_node_head
from node.trials.demo.market import DemoFirm
from node.trials.demo.provider_setup import prepare_providers
from node.trials.demo.providers import DemoProvider, ProviderProcess
from node.trials.demo.runner import LOOK_SECONDS, Demo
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

PATIENCE_SECONDS: Final = 90.0
RESTART_SECONDS: Final = 1.0


class DrillNetwork(Demo):
    """Three running providers and four firms under a drill, for use with `async with`.

    prepared: creates the providers in a folder; a drill may alter them before they start. guests: extra
    firms. processes: per node.
    """

    def __init__(
        self,
        asked: DrillParameters,
        account: DrillLog,
        scenario: Scenario,
        prepared: Callable[[Path], tuple[DemoProvider, ...]] = prepare_providers,
        guests: tuple[DemoFirm, ...] = (),
    ) -> None:
        with_processes = partial(_with_processes, prepared, asked.processes)
        super().__init__(scenario, asked.folder, with_processes, guests=guests)
        self.processes = asked.processes
        self.account = account
        self._keeper: asyncio.Task[None] | None = None
        self._refusing: set[str] = set()

    async def __aenter__(self) -> Self:
        """Start everything, and keep restarting daemons as systemd would."""
        self.account.tell("three providers with a nats-server each, and four firms, are being started")
        await super().__aenter__()
        self._keeper = asyncio.create_task(self._keep(), name="as systemd does")
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._keeper is not None:
            self._keeper.cancel()
            await asyncio.gather(self._keeper, return_exceptions=True)
        await super().__aexit__(kind, error, trace)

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
                    raise DemoError(f"it is not enough yet after {len(played)} blocks: play more slowly")
                block = self.scenario.blocks[len(played)]
                played.append(block)
                group.create_task(self.trade(block), name=f"block {block.number}")
                await asyncio.sleep(began + len(played) / blocks_per_second - loop.time())
        self.scenario = Scenario(tuple(played))
        self.verdict = AnswerChecker(self.scenario.expected)

    async def wait_for(
        self, condition: Callable[[], object], what: str, seconds: float = PATIENCE_SECONDS
    ) -> None:
        """Wait until `condition` holds. Raises DemoError, naming `what`, after `seconds`.

        A store that is unreadable at the moment counts as the condition not holding yet.
        """
        loop = asyncio.get_running_loop()
        deadline = loop.time() + seconds
        while True:
            self._check()
            with suppress(StoreError, sqlite3.Error, OSError):
                if condition():
                    return
            if loop.time() > deadline:
                raise DemoError(f"after {seconds:.0f} seconds it is still not so: {what}")
            await asyncio.sleep(LOOK_SECONDS)

    async def level(self, providers: Iterable[DemoProvider] | None = None) -> None:
        """Wait until these nodes, by default all, have applied the ledger up to the same head."""
        chosen = tuple(providers or self.providers.values())
        what = f"{', '.join(provider.sp for provider in chosen)} have applied the same"
        await self.wait_for(lambda: len({read_node_head(provider) for provider in chosen}) == 1, what)

    async def answered(self, blocks: Sequence[ScenarioBlock]) -> None:
        """Wait until all expected answers of these blocks have arrived, so no node alone holds any part."""
        due = {(expected.client, expected.reference) for block in blocks for expected in block.expected}

        def is_heard() -> bool:
            self.collect_answers()
            return due.isdisjoint(self.verdict.deviations())

        await self.wait_for(is_heard, f"all that is due of {len(blocks)} trades is heard")

    async def wait_for_attestations(self, *sps: str, seconds: float = PATIENCE_SECONDS) -> None:
        """Wait until these nodes have both sides' attestations of all they can read, and all are in sync."""
        chosen = [self.providers[sp] for sp in sps]
        await self.wait_for(
            lambda: not count_unattested(chosen), f"{', '.join(sps)} have attested all", seconds
        )
        await self.level()

    async def kill(self, sp: str, *parts: ProviderProcess) -> None:
        """Send SIGKILL to those of a provider's given processes that are running."""
        self.collect_answers()  # earlier answers count as delivered, even if repeated later
        for part in parts:
            with suppress(DemoError):
                await self.providers[sp].kill(part)

    async def start(self, sp: str) -> None:
        """Start a provider's daemon, and wait until it serves its clients."""
        provider, before = self.providers[sp], time.time()
        await provider.start()

        def serves() -> bool:
            pulse = read_heartbeat(provider.data)
            return pulse is not None and pulse.started > before

        await self.wait_for(serves, f"{sp} serves its clients")
        self.account.tell(f"{sp} is started again")

    async def end(self, sp: str) -> None:
        """Stop a provider's daemon and its nats-server, as systemd would."""
        self.collect_answers()
        await self.providers[sp].end()
        self.account.tell(f"{sp} is ended")

    async def refused(self, sp: str) -> str:
        """Start a daemon that must refuse to run, and return its reason. Raises DemoError if it runs."""
        provider, loop = self.providers[sp], asyncio.get_running_loop()
        self._refusing.add(sp)
        deadline = loop.time() + PATIENCE_SECONDS
        try:
            await provider.start()
            while (code := provider.code) is None:
                if loop.time() > deadline:
                    raise DemoError(f"{sp} runs, and should have refused to")
                await asyncio.sleep(LOOK_SECONDS)
            reason = _last_reason(provider)
            self.account.tell(f"{sp} ends at its start with code {code}: {reason}")
            await provider.end()
        finally:
            self._refusing.discard(sp)
        return reason

    async def command(self, name: str, sp: str, *arguments: str) -> int:
        """Run a `yakujo` command on a provider's folder, log its output, and return its exit code."""
        code, out, err = await self.typed(sp, *name.split(), str(self.providers[sp].folder), *arguments)
        self.account.tell(f"yakujo {name}, at {sp}:")
        for line in out.splitlines():
            self.account.tell(f"    {line.rstrip()}")
        if code not in (0, FOUND):
            last = err.strip().rpartition("\n")[2]
            raise DemoError(f"yakujo {name} at {sp} ends with code {code}: {last}")
        return code

    async def typed(self, sp: str, *arguments: str) -> tuple[int, str, str]:
        """Run a provider's `yakujo` with these arguments; return exit code, stdout and stderr."""
        program = self.providers[sp].program
        process = await asyncio.create_subprocess_exec(
            *(*program.command, *arguments),
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.PIPE,
            env=program.environment,
            cwd=program.folder,
        )
        out, err = await process.communicate()
        code = process.returncode
        assert code is not None, "it has ended"
        return code, out.decode(), err.decode()

    async def told(self, sp: str, *command: str) -> Any:
        """Run a `yakujo` command with `--json` on a provider's folder, and return the parsed output."""
        code, out, errors = await self.typed(sp, *command, "--json", str(self.providers[sp].folder))
        if code not in (0, FOUND):
            raise DemoError(f"yakujo {command[0]} at {sp} ends with code {code}: {errors}")
        return json.loads(out)

    async def audit_nodes(self) -> AsyncIterator[str]:
        """Run `yakujo audit` at every node and yield its findings."""
        for sp in self.providers:
            for finding in (await self.told(sp, "audit"))["findings"]:
                yield f"{sp}: {finding['text']}"

    async def check_invariants(self, passed_over: Mapping[int, str] | None = None) -> None:
        """Check the invariants common to all drills, once the network is idle.

        passed_over: the expected invalid blocks with their faults, by sequence; none by default.
        """
        await self.level()
        providers = tuple(self.providers.values())
        self.account.check(
            "every message has its answer, and each answer came once", self.answer_deviations()
        )
        self.account.check("all nodes that can read a trade have come to the same", check_outcomes(providers))
        self.account.check(
            "every node has passed over the same blocks, for the same reasons, and no other",
            check_block_faults(providers, passed_over or {}),
        )
        self.account.check(
            "all archives hold the same blocks in the same order, with the same states",
            check_archives(providers),
        )
        self.account.check(
            "no message counts twice, and none has overtaken another of its client",
            check_once_in_order(providers),
        )

    def is_connected(self) -> bool:
        """Return whether no running node has an alarm about its contact with the ledger or a member."""
        running = (one for one in self.providers.values() if one.pid is not None)
        return not any(key.startswith(KEY_PREFIXES) for one in running for key in read_alarms(one))

    async def wait_for_probes(self) -> None:
        """Give connectivity alarms time to end with a later probe. The caller reports those that stay."""
        with suppress(DemoError):
            await self.wait_for(self.is_connected, "the connectivity alarms are over", 10 * PROBE_SECONDS)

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
                heard = Counter(answer.status for answer in self.verdict.heard.get(key, ()))
                received = min(max(heard[RECEIVED], expected.received and 1), 1 + messages)
                again = int(received < heard[CANCELLED])
                self.verdict.expected[key] = replace(expected, received=received, again=again)

    def answer_deviations(self) -> Iterator[str]:
        """Describe the answers that are missing, wrong or delivered twice."""
        self.collect_answers()
        for key, texts in self.verdict.deviations().items():
            yield from (f"{' '.join(key)}: {text}" for text in texts)
        yield from self.verdict.unsound
        yield from self._delivery_deviations()

    def format_heads(self) -> str:
        """Format the nodes' distinct ledger heads for the log."""
        found = {read_node_head(provider) for provider in self.providers.values()}
        told = sorted(f"{head.sequence} blocks, {head.size} entries, root {head.root}" for head in found)
        return "; ".join(told)

    def _check(self) -> None:
        """Raise if a daemon or client has stopped, unless the daemon exited in order to be restarted."""
        for sp, provider in self.providers.items():
            if provider.code != TRY_AGAIN and sp not in self._refusing:
                provider.check()
        self._check_tasks()

    async def _keep(self) -> None:
        while True:
            for provider in self.providers.values():
                if provider.code == TRY_AGAIN and provider.sp not in self._refusing:
                    self.account.tell(f"{provider.sp} has ended with code {TRY_AGAIN} and is started again")
                    await provider.start()
            await asyncio.sleep(RESTART_SECONDS)


def _with_processes(
    prepared: Callable[[Path], tuple[DemoProvider, ...]], count: int, folder: Path
) -> tuple[DemoProvider, ...]:
    """Create providers with `count` processes per node, except one that the drill has altered."""
    providers = prepared(folder)
    for provider in (one for one in providers if count > 1 and not one.environment):
        file = provider.folder / NODE_FILE
        write_toml_data(file, {**tomllib.loads(file.read_text(encoding="utf-8")), "processes": count})
    return providers


def _last_reason(provider: DemoProvider) -> str:
    """Return why a daemon exited, from the last line of its log."""
    last = provider.log.read_text(encoding="utf-8", errors="replace").strip().rpartition("\n")[2]
    try:
        return str(json.loads(last)["reason"])
    except (ValueError, KeyError, TypeError):
        return last
