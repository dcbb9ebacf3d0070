"""The rows of `yakujo bench width`. To time another route or command, add a line to its table.

Each round adds new trades, and then reads all trades so far. A row returns how many units it has handled, and
raises DemoError unless the store or the output shows the work.
"""

import io
import re
import zipfile
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import replace
from datetime import timedelta
from functools import partial
from itertools import chain, count
from random import Random
from typing import Final, NamedTuple

from aiohttp import FormData

from adapters.clock import current_time
from node.pipeline.settlement.status.allegements import list_outstanding
from node.reporting.books.results import load_result
from node.reporting.inspection.store_reader import open_reader
from node.trials.bench import width_inputs as inputs
from node.trials.bench.rounds import cpu_seconds
from node.trials.bench.width_network import (
    BROKER_CUSTODIAN,
    JSON_MANAGER,
    XML_BROKER,
    WidthNetwork,
    WidthUser,
)
from node.trials.demo import market
from node.trials.demo.custodian_reports import DemoCustodians
from node.trials.demo.custodians import INSTRUCTING, list_instruction_files
from node.trials.demo.dates import TOKYO, list_trade_dates
from node.trials.demo.errors import DemoError
from node.trials.demo.figures import DemoFigures
from node.trials.demo.ledger_view import count_rows
from node.trials.demo.market import BROKER, MANAGER_A, DemoFirm
from node.trials.demo.random_trades import DemoTradeGenerator
from node.trials.demo.scenario import DemoPayload
from node.web.api.work_queue import read_whole_queue
from node.web.page.notices.notice_digest import NoticeDigest, list_tasks, write_mail
from node.web.page.shell.renderer import get_translator

FUNDS_MAX: Final = 5
_FATES: Final = ("differing", "agreed", "alone", "agreed", "agreed")  # of five trades; D affirms all
_TOKEN: Final = re.compile(r'name="token" value="(\w+)"')
_ANSWERS: Final = re.compile(r'<form id="answers" method="post" action="([^"]+)"')
_CHOICE: Final = re.compile(r'<select id="([^"]+)"(?:(?!</select>).)*?value="([^"]*)" selected', re.DOTALL)


class Inlet(NamedTuple):
    """A client that sends trades. manager: the trades' asset manager."""

    name: str
    client: DemoFirm
    manager: DemoFirm
    write: Callable[[DemoFirm, inputs.Trades], list[DemoPayload]] = inputs.write_native


class Outlet(NamedTuple):
    """A path of the page or the API, or a command. shows: the texts that its output must have.

    Both may name `WidthDay.facts` in braces. "{all}" and "{confirmed}" demand each of those references.
    """

    call: str
    shows: str
    user: WidthUser = WidthUser.BROKER_CLERK

    @property
    def name(self) -> str:
        """The row's label."""
        return re.sub(r" ?\{(node|folder)\}\S*| --.*|\?\w+=\{(traded|settles)\}|[{}]", "", self.call)


MANAGERS: Final = (
    Inlet("CSV file, folder", MANAGER_A, MANAGER_A),
    Inlet("ISO 20022 file, folder", market.MANAGER_B, market.MANAGER_B),
    Inlet("FIX J, session", market.MANAGER_C, market.MANAGER_C),
    Inlet("SWIFT MT file, folder", market.MANAGER_D, market.MANAGER_D),
    Inlet("fixed-width files, SFTP", market.MANAGER_E, market.MANAGER_E),
    Inlet("canonical JSON, MQTT", market.MANAGER_F, market.MANAGER_F),
    Inlet("canonical JSON, API", market.MANAGER_G, market.MANAGER_G),
    Inlet("JSON file, folder", JSON_MANAGER, MANAGER_A, inputs.write_json),
)
FIX_BROKER: Final = Inlet("FIX AS, session", BROKER, MANAGER_A, inputs.write_fix)
BROKERS: Final = {
    Inlet("XML file, folder", XML_BROKER, MANAGER_A, inputs.write_xml): MANAGERS[-1:],
    FIX_BROKER: MANAGERS[:-1],
}
"""The broker's clients, each with the clients whose trades it confirms."""

_DESK, _MANAGER = WidthUser.DESK, WidthUser.MANAGER_CLERK
ROUTES: Final = (
    Outlet("/", 'data-agreed="{agreed_count}"'),
    Outlet("/desk", "{manager}", _DESK),
    Outlet("/desk/trades?words={own}", "{own} {manager}", _DESK),
    Outlet("/trades", "{agreed}"),
    Outlet("/trades?words={agreed}", "{agreed} /trades/"),
    Outlet("/trades/{differing}", "{differing} Commission"),
    Outlet("/affirm", "{first}", _MANAGER),
    Outlet("/cash?day={settles}", "JPY"),
    Outlet("/confirmations?day={traded}", "{agreed}"),
    Outlet("/reports", "{manager}"),
    Outlet("/trades.csv", "{all}"),
    Outlet("/funds.csv", "{all}"),
    Outlet("/funds.xlsx", "{all}"),
    Outlet("/cash.csv?day={settles}", "JPY"),
    Outlet("/confirmations.csv?day={traded}", "{confirmed}"),
    Outlet("/v1/trades", "{agreed}"),
    Outlet("/v1/trades/{differing}", "{differing} commission"),
    Outlet("/v1/trades/{differing}/acts", "cancel"),
    Outlet("/v1/today", "Commission"),
    Outlet("/v1/queue", "commission"),
    Outlet("/v1/desk/queue", "Commission", _DESK),
    Outlet("/v1/desk/trades?words={own}", "{own}", _DESK),
    Outlet("/v1/statistics", ":{count},"),
    Outlet("/v1/scorecards", "{lei}"),
    Outlet("/v1/touches", ":{count},"),
    Outlet("/v1/funds.csv?trade_date={traded}", "{all}"),
    Outlet("/v1/cash.csv?settlement_date={settles}", "JPY"),
)
COMMANDS: Final = (
    Outlet("status {node}", "sp1"),
    Outlet("trade list {node}", "{agreed}"),
    Outlet("trade breaks {node} --institution {broker}", "Commission"),
    Outlet("trade history {differing} {node}", "{differing}"),
    Outlet("trade stats {node} --json", "{count},"),
    Outlet("ledger audit {node}", "entries"),
)


class WidthDay:
    """The trades sent so far, and the work of each row. own_seconds: the CPU time of rows that run here."""

    def __init__(self, network: WidthNetwork, seed: int) -> None:
        self.network, self.own_seconds = network, 0.0
        [self._dates] = list_trade_dates(current_time(TOKYO).date())
        self._generator = DemoTradeGenerator(Random(seed), self._dates, FUNDS_MAX)  # noqa: S311 - test data
        self._broker, self._numbers = network.providers[BROKER.sp], count(100_001)
        self._custodians = DemoCustodians(network, (), ())
        self._new = dict[Inlet, dict[str, DemoFigures]]()
        self._sent = defaultdict[DemoFirm, dict[str, DemoFigures]](dict)
        self._confirmed = defaultdict[str, dict[str, DemoFigures]](dict)  # the broker's sides, by fate
        self._alleged = set[str]()

    def list_rows(self, size: int) -> list[tuple[str, str, Callable[[], Awaitable[int]]]]:
        """List each row's name, unit and work, in the order of a round. size: the trades of one input."""
        return [
            (FIX_BROKER.name, "trade", partial(self._notify_first, size)),
            *((one.name, "trade", partial(self._allocate, one, size)) for one in MANAGERS),
            *((f"{one.name}, instructed", "trade", partial(self._confirm, one)) for one in BROKERS),
            ("MT548 and sese.024, folders", "answer", self._answer),
            ("MT578 file, folder", "message", self._allege),
            *((one.name, "stored", partial(self._fetch, one)) for one in ROUTES),
            ("notice of the work queue", "stored", self._notify),
            ("/send, a workbook's preview", "trade", partial(self._upload, size)),
            ("/compare, a blotter", "trade", self._compare),
            *((f"yakujo {one.name}", "stored", partial(self._run, one)) for one in COMMANDS),
        ]

    @property
    def facts(self) -> dict[str, object]:
        """The values that an Outlet may name. A reference is the newest of its kind, except "first"."""
        own = [name for trades in self._sent.values() for name in trades]
        stated, agreed = chain(*self._confirmed.values()), self._confirmed["agreed"]
        return {
            **self._dates._asdict(),
            **{fate: max(self._confirmed[fate]) for fate in ("agreed", "differing")},
            "first": min(self._confirmed["first"]),
            **{"node": self._broker.folder, "broker": BROKER.lei, "lei": MANAGER_A.lei},
            **{"manager": MANAGER_A.name, "own": max(self._sent[MANAGER_A])},
            **{"all": " ".join((*own, *stated)), "confirmed": " ".join(agreed)},
            **{"count": self._count_trades(), "agreed_count": len(agreed)},
        }

    def _count_trades(self) -> int:
        return sum(map(len, self._sent.values())) + len(self._confirmed["first"])

    def _draw(self, manager: DemoFirm, size: int) -> dict[str, DemoFigures]:
        numbers = (next(self._numbers) for _ in range(size))
        return {f"M{one}": self._generator.figures(manager, order=f"O{one}") for one in numbers}

    async def _allocate(self, inlet: Inlet, size: int) -> int:
        self._new[inlet] = trades = self._draw(inlet.manager, size)
        self._sent[inlet.manager] |= trades
        await self._send(inlet, inlet.write(inlet.manager, trades))
        return size

    async def _confirm(self, inlet: Inlet) -> int:
        payloads, confirmed = list[DemoPayload](), 0
        for other in BROKERS[inlet]:
            trades = dict[str, DemoFigures]()
            for number, (reference, one) in enumerate(self._new[other].items()):
                fate = "agreed" if other.manager is market.MANAGER_D else _FATES[number % len(_FATES)]
                if fate != "alone":
                    first = replace(one.shares[0], commission=one.shares[0].commission + 7)
                    stated = one if fate == "agreed" else replace(one, shares=(first, *one.shares[1:]))
                    trades[f"B{reference[1:]}"] = self._confirmed[fate][f"B{reference[1:]}"] = stated
            payloads += inlet.write(other.manager, trades)
            confirmed += len(trades)
        await self._send(inlet, payloads)
        due = sum(len(one.shares) for one in self._confirmed["agreed"].values() if _has_ssis(one))
        await self._wait(lambda: len(list_instruction_files(BROKER, self._broker)) >= due, "all instruct")
        return confirmed

    async def _notify_first(self, size: int) -> int:
        """Send the broker's side of trades that the asset manager has yet to affirm."""
        trades = {f"B{name[1:]}": one for name, one in self._draw(MANAGER_A, size).items()}
        self._confirmed["first"] |= trades
        await self._send(FIX_BROKER, FIX_BROKER.write(MANAGER_A, trades))
        return size

    async def _send(self, inlet: Inlet, payloads: Iterable[DemoPayload]) -> None:
        for payload in payloads:
            await self.network.clients[inlet.client.client].send(payload)
        sides = sum(len(trades) for trades in (*self._sent.values(), *self._confirmed.values()))
        stored = partial(count_rows, self._broker, "state WHERE class = 'Half'")
        await self._wait(lambda: stored() == sides, f"the trades of {inlet.client.client} are stored")

    async def _wait(self, condition: Callable[[], bool], what: str) -> None:
        await self.network.wait_unless_stalled(lambda: condition() and self.network.is_at_rest(), what)

    async def _answer(self) -> int:
        providers = self.network.providers

        def count_answered() -> int:
            answered = "(SELECT DISTINCT institution, about FROM custodian_answer)"
            return sum(count_rows(one, answered) for one in providers.values())

        due = sum(len(list_instruction_files(one, providers[one.sp])) for one in INSTRUCTING)
        await self._custodians.report(self._dates.traded)  # it accepts the earlier instructions again
        await self._wait(lambda: self._custodians.are_all_taken() and count_answered() == due, "all answer")
        return due

    async def _allege(self) -> int:
        def count_open() -> int:
            with open_reader(self._broker.settings) as view:
                return len(list_outstanding(view.connection, BROKER.lei, self._dates.traded))

        new = {name: one for name, one in self._confirmed["differing"].items() if name not in self._alleged}
        self._alleged |= new.keys()
        file = DemoPayload("", f"{min(new)}.fin", inputs.write_allegements(new))
        await self.network.clients[BROKER_CUSTODIAN.client].send(file)
        await self._wait(lambda: count_open() == len(self._alleged), "the allegements are stored")
        return len(new)

    async def _fetch(self, outlet: Outlet) -> int:
        body = await self.network.request(outlet.user, outlet.call.format_map(self.facts))
        if zipfile.is_zipfile(io.BytesIO(body)):
            with zipfile.ZipFile(io.BytesIO(body)) as book:
                body = b"".join(map(book.read, book.namelist()))
        return self._check(outlet, body.decode())

    async def _run(self, outlet: Outlet) -> int:
        words = [word.format_map(self.facts) for word in outlet.call.split()]
        _, output = await self._broker.program.run(*words, codes=(0, 1))  # 1: it has found something
        return self._check(outlet, output)

    async def _notify(self) -> int:
        """Write a notice here: a node sends one only after a quiet minute."""
        digest, mail = NoticeDigest(), list[str]()

        def write() -> None:
            queue = read_whole_queue(view, BROKER.lei)
            digest.add(queue, list_tasks(queue, queue.at, timedelta(hours=1)))
            mail.extend(write_mail(digest, (), get_translator("en"), TOKYO, ""))

        with open_reader(self._broker.settings) as view:
            self.own_seconds += cpu_seconds(write)
        return self._check(Outlet("a notice", BROKER.name), " ".join(mail))

    async def _upload(self, size: int) -> int:
        trades = self._draw(MANAGER_A, size)
        self._check(Outlet("/send", f"{min(trades)} /now"), await self._post("/send", trades))
        return size

    async def _compare(self) -> int:
        """Upload the asset manager's books, which have one trade more than it has sent."""
        extra, sent = self._draw(MANAGER_A, 1), self._sent[MANAGER_A]
        await self._post("/compare", sent | extra)

        def is_compared() -> bool:
            with open_reader(self.network.providers[MANAGER_A.sp].settings) as view:
                result = load_result(view, MANAGER_A.lei)
            return result is not None and min(extra) in result.model_dump_json()

        await self._wait(is_compared, "the blotter is compared")
        return len(sent)

    async def _post(self, path: str, trades: inputs.Trades) -> str:
        """Upload a workbook, and accept the proposed meanings of its columns if the page asks."""
        request = partial(self.network.request, _MANAGER)
        token = {"token": _TOKEN.findall((await request(path)).decode())[0]}
        form = FormData(token)
        form.add_field("file", inputs.write_workbook(trades), filename="trades.xlsx")
        page = (await request(path, form)).decode()
        if action := _ANSWERS.search(page):
            page = (await request(action[1], FormData(token | dict(_CHOICE.findall(page))))).decode()
        return page

    def _check(self, outlet: Outlet, output: str) -> int:
        """Raise DemoError unless an output has all that it must show. Return the number of stored trades."""
        if missing := [one for one in outlet.shows.format_map(self.facts).split() if one not in output]:
            raise DemoError(f"{outlet.name} does not show {missing[0]}")
        return self._count_trades()


def _has_ssis(trade: DemoFigures) -> bool:
    return any(trade.shares[0].fund in firm.funds for firm in INSTRUCTING)
