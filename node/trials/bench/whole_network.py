"""The network of `yakujo bench whole`: real daemons of any release, and the systems of their clients.

A broker and an asset manager send over FIX sessions and get copies. Their custodians and the manager's trust
bank get SWIFT MT files. Of three members, two serve one firm each, and the third only keeps the ledger.
"""

import asyncio
import re
import time
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack, closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

from adapters.clock import current_time
from adapters.format import Fields, NativeMessage
from adapters.formats.fix.dictionary import get_installed_path, load
from adapters.formats.fix.format import FixFormat
from node.consortium.network.loader import load_network
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.node_folder import NETWORK_FILE, write_toml_data
from node.core.store.connections import connect
from node.core.store.write_lock import WriteLock
from node.pipeline.publishing.outbox import queue_public
from node.reporting.trade_index.file import INDEX_FILE
from node.trials.bench.scene import FIELDS_OF_KIND, SECURITIES, build_trade
from node.trials.demo.clients import DemoFixClient
from node.trials.demo.custodians import build_ssi_entries, custodian_of
from node.trials.demo.dates import TOKYO, list_trade_dates
from node.trials.demo.errors import DemoError
from node.trials.demo.ledger_view import count_rows, entries_applied, is_idle
from node.trials.demo.market import BROKER, MANAGER_C, PROVIDERS, TRUST_BANK, DemoFirm, build_network_plan
from node.trials.demo.program import YakujoProgram
from node.trials.demo.provider_setup import build_client_settings
from node.trials.demo.providers import DemoProvider
from node.trials.demo.scenario import DemoPayload
from node.trials.drill.release_setup import found_providers

SILENT_SECONDS_MAX: Final = 120.0
_FILES_POLL_SECONDS, _STORE_POLL_SECONDS = 0.005, 0.1
_AGREED: Final = "MAGR"
DELIVERED: Final = re.compile(r"(?:\x01154=|\x01118=|:19A::SETT//JPY)(\d+)|\x0158=[^\x01]*?(MAGR)")
"""A fund's net amount in a copy or an instruction, or the status in the result of an agreed trade."""
CUSTODIAN: Final = {"drop_copy": "agreed", "instructions": ["MT541", "MT543"]}


class WholePathNetwork:
    """A network that trades, and checks that each client gets each result and net amount exactly once."""

    def __init__(self, program: YakujoProgram, folder: Path, members: int) -> None:
        self.providers: dict[str, DemoProvider] = {}
        self._program, self._folder, self._members = program, folder, PROVIDERS[:members]
        self._isins = list(SECURITIES.values())
        self._firms: tuple[DemoFirm, ...] = (BROKER, replace(MANAGER_C, sp=self._members[-1]))
        self._sessions: list[DemoFixClient] = []
        self._out_folders: dict[str, Path] = {}
        self._due = Counter[tuple[str, str]]()  # by client and content; negative if it came too often
        self._trades, self._last_progress = 0, 0.0
        self._format = FixFormat(load(get_installed_path()))

    async def start(self, stack: AsyncExitStack) -> None:
        """Found the network and start its nodes and clients, which end with `stack`. Raises DemoError."""
        self._folder.mkdir()
        await self._start_nodes(stack)
        for firm in self._firms:
            await self._add_ssis(firm, self.providers[firm.sp])
        for firm in self._firms:
            receive = partial(self._receive, firm.client)
            self._sessions.append(
                DemoFixClient(firm, self.providers[firm.sp], self._folder / firm.client, receive)
            )
            task = asyncio.create_task(self._sessions[-1].run())
            stack.push_async_callback(asyncio.wait, [task])
            stack.callback(task.cancel)
        await self._wait(lambda: all(one.is_ready() for one in self._sessions), "the FIX logons")

    async def _start_nodes(self, stack: AsyncExitStack) -> None:
        founded = await found_providers(self._program, self._folder, self._firms, self._build_plan())
        self.providers = {one.sp: one for one in founded}
        self._configure()
        for provider in founded:
            stack.push_async_callback(provider.end)
            await provider.start()
        await self._wait(lambda: all(map(entries_applied, founded)), "the ledger")

    def _build_plan(self) -> dict[str, Any]:
        plan, leis = build_network_plan(), (BROKER.lei, MANAGER_C.lei)
        return plan | {
            "replicas": len(self._members),
            "institutions": [one for one in plan["institutions"] if one["lei"] in leis],
            "relationships": [{"broker": BROKER.lei, "investor": MANAGER_C.lei}],
            "securities": [{"isin": isin, "japan_code": code} for code, isin in SECURITIES.items()],
            "funds": [one for one in plan["funds"] if one["investor"] in leis],
        }

    def _configure(self) -> None:
        for provider in self.providers.values():
            with provider.editing() as node:
                node["page"] = {"port": provider.page_port}
                if len(self.providers) > 1:  # they share one machine
                    node["processes"] = 1
        with self.providers[BROKER.sp].editing(f"clients/{BROKER.client}.toml") as broker:
            broker.update(copies={"allocation_instruction": "J", "investor_calculation": "J"})
        self._add_banks()

    def _add_banks(self) -> None:
        for firm in self._firms:
            self._add_bank(custodian_of(firm), CUSTODIAN)
        trust_bank = replace(self._firms[1], client=TRUST_BANK.client)
        self._add_bank(trust_bank, {"copies": {"confirmation": "MT515"}, "result": "MT509"})

    def _add_bank(self, bank: DemoFirm, messages: dict[str, Any]) -> None:
        provider = self.providers[bank.sp]
        settings = build_client_settings(replace(bank, format="swift_mt"), provider) | messages
        write_toml_data(provider.folder / "clients" / f"{bank.client}.toml", settings)
        self._out_folders[bank.client] = provider.client_folder(bank.client, "out")

    async def _add_ssis(self, firm: DemoFirm, provider: DemoProvider) -> None:
        """Queue a firm's SSIs in a store of any release, and wait until they apply."""
        state = self._load_state(provider)
        with WriteLock(provider.data), closing(connect(provider.store)) as connection:
            for entry in build_ssi_entries(state, firm):
                queue_public(connection, entry)
        ready = "standing_detail JOIN instructing USING (institution) WHERE institution = ?"
        count = 1 if firm is BROKER else len(firm.funds)
        await self._wait(lambda: count_rows(provider, ready, firm.lei) >= count, "the SSIs")

    def _load_state(self, provider: DemoProvider) -> NetworkState:
        return NetworkState(load_network(provider.folder / NETWORK_FILE))

    async def trade(self, count: int, funds: int) -> float:
        """Send some trades at once, and return the seconds until the last delivery. Raises DemoError."""
        return await self._send(
            [self._plan_trade(funds, self._firms[1], [*self._out_folders]) for _ in range(count)]
        )

    async def _send(self, trades: Sequence[Sequence[DemoPayload]]) -> float:
        async def send(session: DemoFixClient) -> None:
            for message in (
                one for messages in trades for one in messages if one.client == session.firm.client
            ):
                await session.send(message)

        began, sending = time.perf_counter(), [asyncio.create_task(send(one)) for one in self._sessions]
        try:
            await self._wait(self._collect_files, "the deliveries", _FILES_POLL_SECONDS * min(len(trades), 5))
        finally:
            for task in sending:
                task.cancel()
        seconds = time.perf_counter() - began
        await self._wait(lambda: all(map(is_idle, self.providers.values())), "idle nodes")
        self._collect_files()
        if surplus := -self._due:
            client, content = min(surplus)
            raise DemoError(f"{client} got {content} in a wrong or repeated message")
        self._due.clear()
        return seconds

    def _plan_trade(
        self, funds: int, manager: DemoFirm, banks: Sequence[str], broker: DemoFirm = BROKER
    ) -> list[DemoPayload]:
        """Return both sides' messages of the next trade, and note what it must cause."""
        self._trades += 1
        quantities = {
            fund.code: 100 * (10 + (self._trades + 37 * place) % 500)
            for place, fund in enumerate(manager.funds[:funds])
        }
        [dates] = list_trade_dates(current_time(TOKYO).date())
        trade = build_trade(self._trades, quantities, (broker.bic, manager.bic), dates)
        trade = {**trade, "48": self._isins[self._trades % len(self._isins)]}
        allocations, messages = trade["78"], list[DemoPayload]()
        assert isinstance(allocations, list), "a repeating group"
        for client in (broker.client, manager.client, *banks):
            self._due.update((client, str(fund["154"])) for fund in allocations)
        for firm, kind, tag in ((broker, "AS", "755"), (manager, "J", "70")):
            self._due[firm.client, _AGREED] += 1
            reference = f"{kind}{self._trades:08}"
            fields: Fields = {**trade, **FIELDS_OF_KIND[kind], tag: reference}
            raw = self._format.encode([NativeMessage(kind, self._format.sort_fields(kind, fields))])
            messages.append(DemoPayload(firm.client, reference, raw))
        return messages

    def _receive(self, client: str, raw: bytes) -> tuple[()]:
        """Count a delivery. Return the client's replies: it has none."""
        self._last_progress = time.monotonic()
        self._due.subtract((client, net or status) for net, status in DELIVERED.findall(raw.decode()))
        return ()

    def _collect_files(self) -> bool:
        """Take the banks' files, and return whether all clients have what is due."""
        for client, folder in self._out_folders.items():
            for file in folder.glob("[!.]*.fin"):
                self._receive(client, file.read_bytes())
                file.unlink()
        return all(count <= 0 for count in self._due.values())

    async def wait_for_index(self) -> None:
        """Wait until both firms' nodes have indexed all trades as agreed. Raises DemoError."""
        await self._wait(
            lambda: all(self._is_indexed(self.providers[one.sp]) for one in self._firms), "the index"
        )

    def _is_indexed(self, provider: DemoProvider) -> bool:
        if not (provider.data / INDEX_FILE).exists():
            return False
        with closing(connect(provider.data / INDEX_FILE, "ro")) as index:
            if not index.execute("PRAGMA table_info(trade)").fetchall():  # the page is still starting
                return False
            query = "SELECT COUNT(*) = ? FROM trade WHERE status = ?"
            return bool(index.execute(query, (self._trades, _AGREED)).fetchone()[0])

    async def _wait(self, is_done: Callable[[], bool], what: str, pause: float = _STORE_POLL_SECONDS) -> None:
        self._last_progress = time.monotonic()
        while not is_done():
            for provider in self.providers.values():
                provider.check()
            if time.monotonic() > self._last_progress + SILENT_SECONDS_MAX:
                lacking = ", ".join(sorted({client for client, _ in +self._due})) or "none"
                raise DemoError(f"timed out waiting for {what}; clients that lack a message: {lacking}")
            await asyncio.sleep(pause)
