"""The network of `yakujo bench whole --close`: one provider, four firms, and custodians that answer."""

import asyncio
import re
import time
from collections import defaultdict
from collections.abc import Sequence
from contextlib import closing
from dataclasses import asdict, dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any, Final

from stdnum import isin
from typing_extensions import override

from node.core.store.connections import connect
from node.reporting.trade_index.file import INDEX_FILE
from node.reporting.trade_index.index_update import read_marks
from node.trials.bench.whole_network import WholePathNetwork
from node.trials.demo.custodians import custodian_of
from node.trials.demo.errors import DemoError
from node.trials.demo.ledger_view import count_rows, query_store
from node.trials.demo.market import BROKER, MANAGERS, PROVIDER_BICS, DemoFirm, DemoFund, build_network_plan
from node.trials.demo.program import YakujoProgram
from node.trials.demo.providers import DemoProvider

FUNDS_MAX: Final = 100
SECURITIES: Final = 500
ANSWERS_PER_FILE: Final = 100
ACCEPTED, MATCHED = "IPRC//PACK", "MTCH//MACH"
_ANSWER_SECONDS: Final = 0.2  # a custodian collects its acknowledgements for so long
_CUSTODIAN: Final = {
    "drop_copy": "agreed",
    "instructions": ["MT541", "MT543"],
    "reads": {"MT548": "MT548", "MT545": "MT545", "MT547": "MT545"},
}


@dataclass(frozen=True)
class LargeManager(DemoFirm):
    """An asset manager with many numbered funds."""

    fund_count: int = FUNDS_MAX

    @cached_property
    @override
    def funds(self) -> tuple[DemoFund, ...]:
        return tuple(DemoFund(f"{self.letter}JP{number:03}", "") for number in range(1, self.fund_count + 1))


class CloseNetwork(WholePathNetwork):
    """A broker and three asset managers on FIX sessions. Its methods raise DemoError."""

    def __init__(self, program: YakujoProgram, folder: Path, processes: int | None) -> None:
        super().__init__(program, folder, 1)
        self._processes = processes
        self._managers = [
            LargeManager(**asdict(replace(one, sp=BROKER.sp, format="fix"))) for one in MANAGERS
        ]
        self._firms = (BROKER, *self._managers)
        codes = (f"JP3{number:05}000" for number in range(SECURITIES))
        self._isins = [code + isin.calc_check_digit(code) for code in codes]
        self._banks = {bank.client: bank for bank in map(custodian_of, self._firms)}
        self._unanswered, self._unsettled = (
            defaultdict[str, list[str]](list),
            defaultdict[str, list[str]](list),
        )
        self._answers, self._stored, self._answered_at = 0, 0, 0.0

    @property
    def provider(self) -> DemoProvider:
        """The only provider."""
        return self.providers[BROKER.sp]

    async def burst(self, sizes: Sequence[int]) -> None:
        """Send a trade for each number of funds, and wait until all instructions are acknowledged."""
        managers = (self._managers[number % len(self._managers)] for number in range(len(sizes)))
        await self._send(
            [
                self._plan_trade(funds, one, [custodian_of(BROKER).client, custodian_of(one).client])
                for funds, one in zip(sizes, managers, strict=True)
            ]
        )
        await self._wait(self._has_all_answers, "the acknowledgements")

    async def report(self, status: str | None) -> None:
        """Have the custodians report a status of all open instructions or, without one, their settlement."""
        for client, instructions in self._unsettled.items():
            await asyncio.to_thread(self._answer, client, instructions, status)
        await self._wait(self._has_all_answers, "the custodians' answers", _ANSWER_SECONDS)
        if status is None:
            self._unsettled.clear()
            if count := self._count_rows("instruction WHERE rowid > 0 AND standing <> 'settled'"):
                raise DemoError(f"{count} confirmed instructions do not count as settled")

    @override
    def _build_plan(self) -> dict[str, Any]:
        return build_network_plan() | {
            "replicas": 1,
            "relationships": [{"broker": BROKER.lei, "investor": one.lei} for one in self._managers],
            "securities": [{"isin": one, "kind": "share"} for one in self._isins],
            "funds": [
                {"investor": one.lei, "account": {"code": fund.code, "scheme": "proprietary"}}
                for one in self._managers
                for fund in one.funds
            ],
        }

    @override
    def _configure(self) -> None:
        super()._configure()
        for one in self._managers:
            with self.provider.editing(f"clients/{one.client}.toml") as client:
                client.update(reads={"J": "J"}, copies={"execution_notice": "AS", "confirmation": "AK"})
        if self._processes is not None:
            with self.provider.editing() as node:
                node["processes"] = self._processes

    @override
    def _add_banks(self) -> None:
        for bank in self._banks.values():
            self._add_bank(bank, _CUSTODIAN)

    @override
    def _receive(self, client: str, raw: bytes) -> tuple[()]:
        if client in self._banks:
            self._unanswered[client].append(raw.decode())
        return super()._receive(client, raw)

    @override
    def _collect_files(self) -> bool:
        if time.monotonic() < self._answered_at + _ANSWER_SECONDS and any(self._due.values()):
            return False
        is_complete, self._answered_at = super()._collect_files(), time.monotonic()
        for client, instructions in self._unanswered.items():
            self._answer(client, instructions, ACCEPTED)
            self._unsettled[client] += instructions
        self._unanswered.clear()
        return is_complete

    def _answer(self, client: str, instructions: Sequence[str], status: str | None) -> None:
        for first in range(0, len(instructions), ANSWERS_PER_FILE):
            numbered = enumerate(instructions[first : first + ANSWERS_PER_FILE], self._answers)
            texts = [_write_answer(self._banks[client], number, one, status) for number, one in numbered]
            self._answers += len(texts)
            unfinished = self.providers[self._banks[client].sp].client_folder(client, "in") / ".answers"
            unfinished.write_bytes("$".join(texts).encode())
            unfinished.rename(unfinished.with_name(f"{self._answers:09}.fin"))

    def _count_rows(self, rows: str) -> int:
        return sum(count_rows(one, rows) for one in self.providers.values())

    def _has_all_answers(self) -> bool:
        if (stored := self._count_rows("custodian_answer WHERE position > 0")) > self._stored:
            self._stored, self._last_progress = stored, time.monotonic()
        return stored == self._answers

    @override
    def _is_indexed(self, provider: DemoProvider) -> bool:
        if not super()._is_indexed(provider):
            return False
        [(last,)] = query_store(provider, "SELECT MAX(position) FROM custodian_answer")
        with closing(connect(provider.data / INDEX_FILE, "ro")) as index:
            return bool(read_marks(index)["custodians"][1] == last)


def _write_answer(bank: DemoFirm, number: int, instruction: str, status: str | None) -> str:
    """Write an MT548 with a status or, without one, the MT545 or MT547 that confirms an instruction."""
    [(kind, reference)] = re.findall(r"\{2:I(\d{3}).*?SEME//(\w+)", instruction, re.DOTALL)
    if status is None:
        kind, function, rest = int(kind) + 4, "NEWM", instruction[instruction.index(":16S:GENL") :]
        rest = rest.replace("98A::SETT", "98A::ESET").replace("::SETT//", "::ESTT//")
    else:
        kind, function, rest = 548, "INST", f":16R:STAT\r\n:25D::{status}\r\n:16S:STAT\r\n:16S:GENL\r\n-}}"
    sent = f"0900260105{bank.bic}AXXX{number:010}2601050900N"
    header = f"{{1:F01{PROVIDER_BICS[BROKER.sp]}AXXX0000000000}}{{2:O{kind}{sent}}}{{4:"
    link = (":16R:LINK", f":20C::RELA//{reference}", ":16S:LINK")
    return "\r\n".join((header, ":16R:GENL", f":20C::SEME//K{number}", f":23G:{function}", *link, rest))
