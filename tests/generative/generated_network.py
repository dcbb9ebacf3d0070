"""A real node in virtual time, with a client for every format and a custodian for every fund."""

import asyncio
import csv
import re
import tomllib
from contextlib import AsyncExitStack
from dataclasses import replace
from datetime import date
from functools import cache, partial
from pathlib import Path

import file_writers
import fix_writers
import swift_writers
from generated_trades import AMOUNTS, BROKER, COMMISSION_RATE, MANAGER, UNSUPPORTED
from party_messages import Party
from pydantic import BaseModel
from scenes.nodes import network_setup
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.scene import DAY, PACE, Node, Scene, running, until
from scenes.page.page_users import person
from scenes.page.page_views import AT, viewing
from scenes.stores.store_reader import open_reader
from scenes.tooling.virtual_time import VirtualLoop

from canonical.contracts import NEWEST
from node.consortium.setup.settings import ClientSettings
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.day_summary import explain_trade, summarize_day
from node.reporting.trade_index.index import TradeIndex

CONF = Path(__file__).parents[2] / "conf" / "clients"
LEIS = {BROKER: network_setup.BROKER, MANAGER: network_setup.INVESTOR}
SERVED = {"sp1": (network_setup.BROKER, network_setup.INVESTOR, network_setup.RIVAL)}
TRADES_MAX = 45  # on one network, each in a security of its own; then a new network starts

# These rules must cover every currency: a whole number and the default tax would cover only yen.
TOLERANCE = {"code": "MNMX", "below": "1.0001", "above": "1.0001", "holds": "broker"}
TARIFF = {"commission": {"tariffs": [{"bands": [{"rate": str(COMMISSION_RATE)}]}]}}
TAX = {"consumption_tax": {"rates": [{"since": date(2020, 1, 1), "rate": "0.1"}]}}
RULES = {
    "exact": {},
    "tolerant": TARIFF
    | {"compare": {"fund": dict.fromkeys(("gross", "commission", "consumption_tax", "net"), TOLERANCE)}},
    "calculating": TARIFF | TAX | {"agreeing": {"auto_affirm": True, "confirm_by_calculation": True}},
}

_ALL = ("amounts", "commission", "tax", "net")
_FIX = {"lacks": ("gross",), "says": UNSUPPORTED}
_FIX42 = {"lacks": ("gross", "price_type"), "says": ("multiplier",)}
_AK = {"by_fund": True, "needs": ("amounts",), "says": UNSUPPORTED}
_MT = {"by_fund": True, "says": ("free",)}
_ISO = {"needs": ("amounts", "net")}
_NO_ANSWERS = ("accept", "refuse")
PARTIES = {
    BROKER: {
        "FIX 4.4 AK": Party("broker-fix", partial(fix_writers.confirmation, "4.4"), **_AK),
        "FIX 4.4 AS": Party("broker-fix", partial(fix_writers.allocation, "4.4"), **_FIX),
        "FIX 5.0 AK": Party("broker-fix50sp2", partial(fix_writers.confirmation, "5.0"), **_AK),
        "FIX 5.0 AS": Party("broker-fix50sp2", partial(fix_writers.allocation, "5.0"), **_FIX),
        "FIX 4.2": Party(
            "broker-fix42", partial(fix_writers.allocation, "4.2"), needs=("amounts",), **_FIX42
        ),
        "MT": Party("broker-mt", swift_writers.mt, needs=("amounts", "net"), **_MT),
        "ISO 20022": Party(
            "broker-iso20022", swift_writers.iso20022, cannot=("correct", *_NO_ANSWERS), **_ISO
        ),
        "XML": Party("broker-xml", file_writers.own_xml, needs=("net",)),
        "canonical": Party("broker-api", file_writers.canonical, needs=_ALL[1:]),
    },
    MANAGER: {
        "FIX 4.4": Party("manager-fix", partial(fix_writers.allocation, "4.4"), **_FIX),
        "FIX 5.0": Party("manager-fix50sp2", partial(fix_writers.allocation, "5.0"), **_FIX),
        "FIX 4.2": Party("manager-fix42", partial(fix_writers.allocation, "4.2"), **_FIX42),
        "MT": Party("manager-mt", swift_writers.mt, lacks=("amounts", *AMOUNTS), **_MT),
        "ISO 20022": Party("manager-iso20022", swift_writers.iso20022, cannot=("correct",), **_ISO),
        "delimited": Party("manager-cp932", file_writers.delimited, needs=_ALL),
        "fixed width": Party(
            "manager-fixed-width",
            file_writers.fixed_width,
            lacks=("accrued",),
            needs=("amounts", "net"),
            cannot=_NO_ANSWERS,
        ),
        "fixed width, extended": Party(
            "manager-extended",
            file_writers.fixed_width_extended,
            needs=("amounts", "net"),
            cannot=_NO_ANSWERS,
        ),
        "JSON": Party("manager-json", file_writers.own_json, needs=_ALL),
        "canonical": Party("manager-api", file_writers.canonical, needs=_ALL[1:]),
    },
}
CUSTODIANS = {
    f"custodian-{role}-{fund.lower()}": (role, fund, "mt" if (number + side) % 2 else "iso")
    for side, role in enumerate((MANAGER, BROKER))
    for number, fund in enumerate(("F1", "F2", "F3"), 1)
}
"""Whose each custodian is, the fund that it holds, and the standard that it reads."""


class Network:
    """A node that serves a broker and an asset manager. Its methods are synchronous, for Hypothesis.

    withholds: a side sees the other's amounts only after stating its own, so it cannot just affirm them.
    """

    def __init__(self, folder, rules, *, withholds=True):
        self.rules, self.trades, self.lists_bonds = rules, 0, rules != "exact"
        self._runner, self._stack = asyncio.Runner(loop_factory=VirtualLoop), AsyncExitStack()
        clients = tuple(each for role in LEIS for each in _clients_of(role, lists_bonds=self.lists_bonds))
        self._node = Node("sp1", folder, MemoryLedger(), clients, _founded(rules, withholds))
        self._node.keys, self._node.pace = (
            network_setup.keys_of("sp1", SERVED["sp1"]),
            replace(PACE, look=0.1),
        )
        self._scene = Scene(self._node.ledger, {"sp1": self._node}, has_ssis=False)  # messages state them
        self._runner.run(self._stack.enter_async_context(running(self._scene)))
        self._stack.enter_context(self._node.watched())
        self._page = self._runner.run(self._stack.enter_async_context(viewing(self._node)))
        self._runner.run(self._until_at_rest())

    def close(self):
        """Stop the node."""
        with self._runner:
            self._runner.run(self._stack.aclose())

    def send(self, client, raw):
        """Hand a message to the node, and return all that it delivers until it is at rest."""
        self._node.link.sent = []
        self._runner.run(self._node.arrives(client, raw))
        self._runner.run(self._until_at_rest())
        return self._node.link.sent

    async def _until_at_rest(self):
        await until(lambda: self._node.task.done() or self._scene.is_settled() or self.set_aside())
        if self._node.task.done():
            await self._node.task

    def set_aside(self):
        """List the node's internal errors, and the work that it has set aside."""
        queries = (
            "SELECT key, text FROM alarm WHERE key LIKE 'internal error/%'",
            "SELECT client, kind, reason FROM set_aside",
            "SELECT * FROM deferred",
        )
        return [row for query in queries for row in self._node.watching.execute(query).fetchall()]

    def check_why(self, reference):
        """Check that `explain_trade` explains the trade to both sides in both languages."""
        with open_reader(self._node) as view:
            for lei in LEIS.values():
                _check_words(explain_trade(view, lei, reference, AT))

    def count_open_trades(self):
        """Count the trades that the page shows to either side as not agreed."""
        with open_reader(self._node) as view, TradeIndex(self._node.folder) as index:
            days = [summarize_day(view, index, lei, DAY, AT, seconds_max=60) for lei in LEIS.values()]
        return sum(day.open for day in days)

    def read_confirmation(self, role, reference):
        """Return the rows of one side's spreadsheet of a trade's confirmations."""

        async def read():
            reply = await self._page.reply(
                f"/confirmations.csv?trade={reference}", person("sato", LEIS[role])
            )
            return b"".join([part async for part in reply.events])

        return list(csv.DictReader(self._runner.run(read()).decode("utf-8-sig").splitlines()))

    def check_overview(self, role, reference):
        """Check that `summarize_day` and the trade's page come out in both languages for one side."""
        with open_reader(self._node) as view, TradeIndex(self._node.folder) as index:
            _check_words(summarize_day(view, index, LEIS[role], DAY, AT, seconds_max=60))
        for language in ("en", "ja"):
            page = self._page.reply(f"/trades/{reference}", person("sato", LEIS[role]), language)
            assert self._runner.run(page).status == 200


def _check_words(value):
    if isinstance(value, Words):
        assert bool(value.en) == bool(value.ja), value
        assert len(value.en.split()) < 8 or re.search("[ぁ-んァ-ン一-龥]", value.ja), value
        assert not re.search(r"\bNone\b(?! needs)|the [.,]|\(\)|\{\w*\}", f"{value.en} {value.ja}"), value
    elif isinstance(value, BaseModel | tuple):
        for each in vars(value).values() if isinstance(value, BaseModel) else value:
            _check_words(each)


def security(number, *, is_bond):
    """Return the ISIN of a share or bond of the network, and a share's exchange code."""
    stem = f"JP{1 if is_bond else 3}{number:08}"
    digits = "".join(str(int(letter, 36)) for letter in stem)[::-1]
    total = sum(sum(divmod(int(digit) * (2 - place % 2), 10)) for place, digit in enumerate(digits))
    return f"{stem}{-total % 10}", None if is_bond else str(1300 + number)


@cache
def _founded(rules, withholds):
    listed = (security(n, is_bond=is_bond) for n in range(1, TRADES_MAX + 1) for is_bond in (False, True))
    securities = [{"isin": isin} | ({"japan_code": code} if code else {}) for isin, code in listed]
    agreed = RULES[rules] | ({} if withholds else {"agreeing": {"own_figures_first": False}})
    plan = {"securities": securities, "replicas": 1}
    return network_setup.founded(SERVED, NEWEST, ("F3",), plan, **agreed)


@cache
def _clients_of(role, *, lists_bonds):
    """Return the shipped example clients of one side, each with a link in memory, and its custodians."""
    files = {party.client: _example(party.client) for party in PARTIES[role].values()}
    for name, (owner, fund, standard) in CUSTODIANS.items():
        iso = {"format": "iso20022", "mappings": "iso20022", "instructions": ["sese.023", "sese.020"]}
        iso |= {"reads": {"sese.027.001.09": "sese.027"}}
        if owner == role:
            files[name] = _example("custodian") | {"funds": [fund]} | (iso if standard == "iso" else {})
            files[name]["securities"] = {"face_amount": ["JP1"] if lists_bonds else []}
    link = network_setup.client("broker").link
    return tuple(
        ClientSettings.model_validate(file | {"name": name, "institution": LEIS[role], "link": link})
        for name, file in files.items()
    )


def _example(name):
    if name == "broker-api":
        return {"format": "canonical"}
    if name == "manager-extended":
        return _example("manager-fixed-width") | {
            "reads": {"allocations": "allocations_extended"},
            "staff": {},
        }
    file = tomllib.loads((CONF / f"{name}.toml").read_text(encoding="utf-8"))
    if begin_string := file["link"].get("begin_string"):
        file["format"] = {"kind": "fix", "begin_string": begin_string}
    return {key: value for key, value in file.items() if key not in ("staff", "token_sha256", "tokens")}


@cache
def format_of(client):
    """Return the name of a client's format."""
    named = _example(client)["format"]
    return named if isinstance(named, str) else named["kind"]
