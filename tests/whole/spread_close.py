"""Measure one close at a provider whose firms are spread over one, two or four nodes.

    python tests/whole/spread_close.py NODES [TRADES [IDLE]]

Four brokers trade evenly with four asset managers. Every net amount must reach each client exactly once.
IDLE further nodes serve no firm, and so show the cost of other nodes' trades.
"""

import asyncio
import json
import os
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import psutil

from node.consortium.network.act import Delegate, Revoke, StartRelationship
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import CARD_FILE, load_card
from node.core.base.logs import LogLevel, configure_logging
from node.core.keys.identity import load_identity, sign_statement
from node.operations.governance.act_submission import submit_acts
from node.reporting.inspection.store_reader import load_current_state
from node.trials.bench.close import MIX
from node.trials.bench.close_network import _CUSTODIAN, MATCHED, CloseNetwork, LargeManager
from node.trials.demo.custodians import custodian_of
from node.trials.demo.ledger_view import count_rows, entries_applied, query_store
from node.trials.demo.market import BROKER, DemoFirm, _lei
from node.trials.demo.program import current_program
from node.trials.demo.provider_setup import _claim_provider, build_client_settings
from node.trials.demo.providers import DemoProvider
from node.trials.drill.release_setup import found_providers

NODES = ("sp1", "sp1-b", "sp1-c", "sp1-d", "sp1-e")
PROCESSES = 4
BROKER_MESSAGES = {
    "reads": {"AS": "AS"},
    "copies": {"allocation_instruction": "J", "investor_calculation": "J"},
}
MANAGER_MESSAGES = {"reads": {"J": "J"}, "copies": {"execution_notice": "AS", "confirmation": "AK"}}


class SpreadBroker(DemoFirm):
    """A broker, whose one SSI names no fund."""

    funds = ()


class SpreadNetwork(CloseNetwork):
    """A lone provider with a mirror. Each of its nodes serves as many brokers as asset managers."""

    def __init__(self, folder: Path, nodes: int, idle: int) -> None:
        super().__init__(current_program(), folder, PROCESSES)
        self._names, self._added = NODES[:nodes], NODES[1 : nodes + idle]
        self._brokers = list(self._build_firms(SpreadBroker, "PQRS"))
        self._managers = list(self._build_firms(LargeManager, "ABCD"))
        self._firms = (*self._brokers, *self._managers)
        self._banks = {bank.client: bank for bank in map(custodian_of, self._firms)}
        self.crossing = 0

    async def close(self, trades: int) -> None:
        """Send all trades at once, and have each instruction acknowledged, matched and settled."""
        planned, self.crossing = [], 0
        for number in range(trades):
            turn, place = divmod(number, 4)
            broker, manager = self._brokers[place], self._managers[(place + turn) % 4]
            banks = [custodian_of(one).client for one in (broker, manager)]
            planned.append(self._plan_trade(MIX[37 * turn % len(MIX)], manager, banks, broker))
            self.crossing += broker.sp != manager.sp
        await self._send(planned)
        await self._wait(self._has_all_answers, "the acknowledgements")
        await self.report(MATCHED)
        await self.report(None)

    def read_usage(self) -> Counter[str]:
        """Return the processor milliseconds of each writer and of all processes, and the ledger's size."""
        query = "SELECT COUNT(*), SUM(entries), SUM(length(block)) FROM archive"
        [(blocks, entries, size)] = query_store(self.provider, query)
        usage = Counter(blocks=blocks, entries=entries, ledger_bytes=size)
        for sp, node in self.providers.items():
            writer = psutil.Process(node.pid)
            usage[f"writer {sp}"] = 1e3 * sum(writer.cpu_times()[:2])
            for process in (writer, *writer.children(recursive=True)):
                usage["all processes"] += 1e3 * sum(process.cpu_times()[:4])
        return usage

    def _build_firms(self, kind: type[DemoFirm], letters: str) -> Iterator[Any]:
        for place, letter in enumerate(letters):
            lei, sp = _lei(f"9999SPREADFIRM{letter}000"), self._names[place % len(self._names)]
            yield kind(f"Firm {letter}", lei, f"DEM{letter}JPJT", sp, f"firm-{letter.lower()}", "fix", letter)

    def _build_plan(self) -> dict[str, Any]:
        return super()._build_plan() | {
            "institutions": [
                {
                    "lei": one.lei,
                    "name": one.name,
                    "bic": one.bic,
                    "role": "investor" if one.funds else "broker",
                }
                for one in self._firms
            ],
            "relationships": [],
        }

    async def _start_nodes(self, stack: AsyncExitStack) -> None:
        founding = [replace(one, sp=BROKER.sp, client="") for one in self._firms]
        [first] = await found_providers(self._program, self._folder, founding, self._build_plan())
        added = [_claim_provider(sp, self._folder / sp, sftp=False) for sp in self._added]
        (mirror := self._folder / "mirror").mkdir()
        with first.editing() as settings:
            settings["mirror_folder"] = str(mirror)
        await self._start_node(first, stack)
        await self._wait(lambda: self._has_announced(1), "the first node")
        await self._program.run_all(one for node in added for one in self._list_commands(node))
        await asyncio.to_thread(submit_acts, first.settings, list(self._sign_statements()), 120)
        for node in added:
            await self._start_node(node, stack)
        await self._wait(lambda: self._has_announced(1 + len(added)), "the added nodes")

    def _load_state(self, provider: DemoProvider) -> NetworkState:
        return load_current_state(provider.settings)

    def _has_announced(self, nodes: int) -> bool:
        rows = """act WHERE act LIKE '{"act":"installed"%'"""
        return entries_applied(self.provider) > 0 and count_rows(self.provider, rows) >= nodes

    async def _start_node(self, node: DemoProvider, stack: AsyncExitStack) -> None:
        self.providers[node.sp] = node
        with node.editing() as settings:
            settings.update(page={"port": node.page_port}, processes=PROCESSES)
        for firm in (one for one in self._firms if one.sp == node.sp):
            messages = MANAGER_MESSAGES if firm.funds else BROKER_MESSAGES
            node.write_client(build_client_settings(firm, node) | messages)
            self._add_bank(custodian_of(firm), _CUSTODIAN)
        stack.push_async_callback(node.end)
        await node.start()

    def _list_commands(self, node: DemoProvider) -> Iterator[tuple[object, ...]]:
        """Yield the commands that add a node, with keys for its firms."""
        first, invitation = self.provider.folder, self._folder / f"{node.sp}.toml"
        host, wait = ("--host", "127.0.0.1"), ("--wait", "120")
        yield "network", "invite", node.sp, first, "--own", *host, "--output", invitation
        yield "network", "join", invitation, node.folder, *host, "--port", str(node.ledger_port)
        yield "network", "admit", node.folder / f"{node.sp}.join.toml", first, *wait
        for lei in (one.lei for one in self._firms if one.sp == node.sp):
            yield "keys", "add", node.folder, "--institution", lei

    def _sign_statements(self) -> Iterator[Any]:
        """Yield each firm's delegation to its node, and then its relationships, as in an enrolment."""
        wanted = list[tuple[DemoFirm, Any]]()
        for firm in (one for one in self._firms if one.sp != BROKER.sp):
            delegation = load_card(self._folder / firm.sp / CARD_FILE).delegations[firm.lei]
            wanted += [
                (firm, partial(Delegate, delegation=delegation)),
                (firm, partial(Revoke, sp=BROKER.sp)),
            ]
        for broker, manager in product(self._brokers, self._managers):
            start = partial(StartRelationship, broker=broker.lei, investor=manager.lei)
            wanted += [(broker, start), (manager, start)]
        numbers, network = Counter[str](), self._load_state(self.provider).id.hex()
        for firm, build in wanted:
            numbers[firm.lei] += 1
            act = build(institution=firm.lei, number=numbers[firm.lei])
            key = load_identity(self._folder / "institutions" / firm.lei, None).signing
            yield act.model_copy(update={"signature": sign_statement(key, act.bytes_to_sign(network))})


async def measure(folder: Path, nodes: int, trades: int = 400, idle: int = 0) -> dict[str, float]:
    """Return the figures of one close, for each trade. A first small one opens all relationships."""
    async with AsyncExitStack() as stack:
        network = SpreadNetwork(folder / "network", nodes, idle)
        await network.start(stack)
        await network.close(16)
        before = network.read_usage()
        await network.close(trades)
        used = {**(network.read_usage() - before), "between nodes": network.crossing}
    return {name: round(value / trades, 2) for name, value in used.items()}


if __name__ == "__main__":
    configure_logging(level=LogLevel.ERROR)
    with TemporaryDirectory() as scratch:
        figures = asyncio.run(measure(Path(scratch), *map(int, sys.argv[1:])))
    sys.stdout.write(json.dumps({**figures, "load average": round(os.getloadavg()[0], 1)}, indent=2) + "\n")
