"""The trades that are as most are: agreed, by the same amounts on both sides.

plain_trades(index, store, times, names) -> those of some halves; all others are for groups_of and trades_of

In the half hour after the close nearly all trades become like this. So they are read from the texts of their
records, which are in canonical form: quotes within a text would be escaped. It takes a third of the time that
the others need, and tells the same.
"""

import json
import re
import sqlite3
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import NamedTuple

from pydantic_core import from_json

from canonical.contracts.matching.v1.records import half_key
from canonical.message import Role
from canonical.result import TradeStatus
from canonical.trade import Side
from node.store.store import each
from node.trade_index.flows import AGREED, Flow, carried_out
from node.trade_index.groups import ROWS_OF_HALVES, Row
from node.trade_index.just_agreed import BEGINNING, is_all
from node.trade_index.settling import Standings, standings
from node.trade_index.stored_trade import (
    INSTRUCTED,
    LAST_TOLD,
    Json,
    StoredTrade,
    Times,
    Told,
    among_instructed,
    amount_of,
    funds_told,
    lined_up,
)

Nets = dict[str, tuple[str, str] | None]
"""What is paid for each account: a number and its currency; None where only a quantity is known."""

_BROKER, _INVESTOR = Role.BROKER.value, Role.INVESTOR.value
_STATUS, _BUY = TradeStatus.MATCH_AGREED.value, Side.BUY.value
_STATEMENT = re.compile(
    r'\{(?:"block":(\{[^}]+\}),)?"funds":\d+,"links":\[([^]]+)\],'
    r'"source":\{"author":"(\w+)","kind":"\w+","raw":"\w+","reference":"(?![0-9a-f]{64}")([^"]*)"\}'
)
_RECORDS = f"""
    SELECT asked.value, half.value, (
        SELECT group_concat(value) FROM state
        WHERE key >= half.key || '/lines/' AND key < half.key || '/lines0')
    FROM json_each(?) AS asked CROSS JOIN state AS half ON half.key = '{half_key("")}' || asked.value
"""  # noqa: S608 - our own words
_SOURCE, _AFTER = '"source":{', '],"stirred":'
_TERMS = re.compile(
    r'\],"stirred":\w+,"terms":\{[^{}]*?"instrument":(\{[^}]*\}),[^{}]*?"settlement_date":"([\d-]+)",'
    r'"side":"(\w+)","trade_date":"([\d-]+)"'
)


class PlainTrade(NamedTuple):
    """One of them. before: the rows that the index has of its halves, by number."""

    trade: StoredTrade
    before: dict[int, Row]


class _Half(NamedTuple):
    """A half as its record has it.

    statements: block, links, author and reference of each. after: the text behind them. lines: of funds.
    """

    id: str
    role: str
    broker: str
    investor: str
    opened: int
    other: str
    mentions: str | None
    statements: list[tuple[str, str, str, str]]
    after: str
    lines: list[Json]

    @property
    def place(self) -> tuple[int, str]:
        """Of two halves, the earlier one's is less."""
        return self.opened, self.id


def plain_trades(
    index: sqlite3.Connection, store: sqlite3.Connection, times: Times, names: Iterable[str]
) -> Iterator[PlainTrade]:
    """Those of some halves, by the earlier one, with what the index has of them."""
    told = {name: Told(*row) for name, *row in store.execute(LAST_TOLD, (json.dumps(list(names)),))}
    firsts = _halves(
        store, [name for name, last in told.items() if last.status == _STATUS and is_all(last.outcome)]
    )
    laters = _halves(store, [half.other for half in firsts.values()])
    pairs = [(half, laters[half.other]) for half in firsts.values() if half.other in laters]
    pairs = [(half, later) for half, later in pairs if later.other == half.id and half.place < later.place]
    instructed = among_instructed(store, INSTRUCTED, ((one.id, one.broker, one.investor) for one, _ in pairs))
    asked = json.dumps([half.id for pair in pairs for half in pair])
    rows = {name: row for name, *row in index.execute(ROWS_OF_HALVES, (asked,))}
    for half, later in pairs:
        before = dict[int, Row]()
        if half.id in rows or later.id in rows:
            before = {rows[one.id][0]: tuple(rows[one.id]) for one in (half, later) if one.id in rows}
            if {name for row in before.values() for name in row[1:3]} - {half.id, later.id, None}:
                continue  # one of them was paired with another
        if (trade := _trade(half, later, told[half.id], times)) is not None:
            if half.id in instructed:
                sides = {"broker": half.broker, "investor": half.investor}
                trade = _settling(trade, standings(store, sides, half.id))
            yield PlainTrade(trade, before)


def _halves(store: sqlite3.Connection, names: Iterable[str]) -> dict[str, _Half]:
    """Those among some halves that are agreed and look as most do."""
    found = dict[str, _Half]()
    for name, text, lines in each(store, _RECORDS, json.dumps(list(names))):
        begin, end = BEGINNING.match(text), text.rfind(_AFTER)
        if begin is not None and end >= 0 and "\\" not in text:
            statements = _STATEMENT.findall(text, begin.end(), end)
            if len(statements) == text.count(_SOURCE, begin.end(), end):
                broker, _, investor, mentions, opened, other, role = begin.groups()
                told = role, broker, investor, int(opened), other, mentions, statements, text[end:]
                found[name] = _Half(name, *told, from_json(f"[{lines or ''}]"))
    return found


class _Called:
    """What two sides call a trade by. own: references of each one's messages."""

    def __init__(self, codes: Mapping[str, str]) -> None:
        self.codes = dict.fromkeys(codes.values())
        self.references = dict[str, None]()
        self.own: dict[str, dict[str, None]] = {_BROKER: {}, _INVESTOR: {}}

    def by(self, half: _Half) -> Nets | None:
        """Take in what one side says; the amounts that it states, or None where they are not plain."""
        places = dict.fromkeys([links for _, links, _, _ in half.statements])
        if half.mentions:
            places[half.mentions] = None
        for place in ",".join(places)[1:-1].split('","'):
            self.references[place.partition("/")[2]] = None
        for _, _, author, reference in half.statements:
            self.own[author][reference] = None
        nets: Nets = {}
        for lines in half.lines:
            names = lines["names"]
            net, currency = (names.index("net"), names.index("currency")) if "net" in names else (0, 0)
            for row in lines["rows"]:
                account, reference, *figures = row.split("\n")
                self.codes[account.partition(":")[2]] = None
                if reference != "\x00":
                    self.references[reference] = None
                if not net or figures[net] == "\x00":
                    nets.setdefault(account, None)
                elif nets.get(account) is None and " " not in figures[net]:
                    nets[account] = figures[net], figures[currency]
                else:
                    return None
        return nets


def _trade(half: _Half, later: _Half, told: Told, times: Times) -> StoredTrade | None:
    """A trade as the index has it; None where it is not plain."""
    terms, (matched, funds_total) = _TERMS.match(half.after), funds_told(told.outcome)
    blocks = [block for block, *_ in half.statements if block]
    if terms is None or not blocks or not funds_total:
        return None
    security, settlement_date, side, trade_date = terms.groups()
    codes, block = _texts(security), from_json(blocks[-1])
    called = _Called(codes)
    nets = _agreed({half.role: called.by(half), later.role: called.by(later)})
    if not nets:
        return None
    flows = [Flow(AGREED, account, unit, _received(net, side)) for account, (net, unit) in nets.items()]
    (_, _, unit, net), *others = flows
    is_one = not others and unit == block.get("currency")
    amount = str(net).removeprefix("-") if is_one else amount_of(flows, half.role, block)
    return StoredTrade(
        id=half.id,
        other=later.id,
        broker=half.broker,
        investor=half.investor,
        opened=half.opened,
        trade_date=trade_date,
        settlement_date=settlement_date,
        status=_STATUS,
        changed=told.position,
        isin=codes.get("isin"),
        japan_code=codes.get("japan_code"),
        quantity=block.get("quantity"),
        amount=amount,
        facts=[
            side,
            block.get("quantity"),
            block.get("price"),
            block.get("currency"),
            amount,
            [half.role, later.role],
            times.at(half.opened),
            matched,
            funds_total,
            list(called.own[_BROKER]),
            list(called.own[_INVESTOR]),
        ],
        flows=flows,
        words=lined_up([*called.codes, *called.references], called.references),
    )


def _agreed(stated: Mapping[str, Nets | None]) -> dict[str, tuple[str, str]]:
    """What both sides agree that is paid; none where that takes more to say. One alone may have stated it."""
    investor, broker = stated.get(_INVESTOR), stated.get(_BROKER)
    if investor is None or broker is None:
        return {}
    if investor == broker:
        found = investor
    elif any(net and broker.get(account, net) not in (net, None) for account, net in investor.items()):
        return {}
    else:
        found = {account: investor.get(account) or broker.get(account) for account in investor | broker}
    nets = {account: net for account, net in found.items() if net is not None}
    return nets if len(nets) == len(found) else {}


def _settling(trade: StoredTrade, told: Standings) -> StoredTrade:
    """The same trade with how its instructions stand."""
    flows = [*trade.flows, *carried_out(trade.flows, told)]
    return trade._replace(flows=flows, would_fail=any(one.is_stuck for one in told.values()))


def _received(net: str, side: str) -> str:
    """What an account receives by a trade, of the investor's side; with a minus, what it pays."""
    if side != _BUY or net == "0":
        return net
    return net[1:] if net.startswith("-") else f"-{net}"


@lru_cache(10_000)
def _texts(record: str) -> Mapping[str, str]:
    found: dict[str, str] = from_json(record)
    return found
