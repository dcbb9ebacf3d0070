"""A trade as the store has it, read for the index: as JSON, since models would take ten times as long.

What is said here of a trade agrees with node.api.trades, which tests hold it against.
"""

import json
import re
import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from typing import Any, NamedTuple

from pydantic_core import from_json

from adapters.mapping.short_references import CHARACTERS, alias_of, fits
from canonical.amounts import plain, total
from canonical.contracts.matching.v1.records import half_key
from canonical.identifiers import short_form
from canonical.message import Role
from canonical.result import TradeStatus
from node.history.own_names import own_names
from node.trade_index.flows import AGREED, ARE_AGREED, Flow, Half, flows_of
from node.trade_index.folded import folded
from node.trade_index.settling import moves_anyway, standings, would_fail

Json = dict[str, Any]

RECORDS_OF_HALVES = f"""
    SELECT asked.value, class, state.value FROM json_each(?) AS asked CROSS JOIN state
    WHERE state.key >= '{half_key("")}' || asked.value
    AND state.key < '{half_key("")}' || asked.value || '/lines0'
"""  # noqa: S608 - our own words; what lies behind the lines is long, and not asked for
LAST_TOLD = """
    SELECT asked.value, told.status, told.position, told.outcome
    FROM json_each(?) AS asked CROSS JOIN outcome AS told WHERE told.rowid = (
        SELECT outcome.rowid FROM outcome JOIN decided USING (position)
        WHERE trade = asked.value AND kind = 'result' AND finality IN ('final', 'provisional')
        ORDER BY position DESC, outcome.rowid DESC LIMIT 1)
"""
_OPENINGS = """
    SELECT position, finality, contract FROM decided WHERE position IN (SELECT value FROM json_each(?))
"""
INSTRUCTED = """
    SELECT value ->> 0 FROM json_each(?) WHERE EXISTS (
        SELECT 1 FROM instruction WHERE institution IN (value ->> 1, value ->> 2) AND trade = value ->> 0)
"""
_WAS_TOLD = "SELECT 1 FROM outcome WHERE trade = ? AND kind = 'result' LIMIT 1"
_IS_CANCELLED = "SELECT 1 FROM outcome WHERE trade = ? AND status IN ('CANC', 'CANA') LIMIT 1"
_TIME = "SELECT first, entries, time FROM main.archive WHERE first <= ? ORDER BY first DESC LIMIT 1"
_FUNDS = re.compile(r'"funds_matched":(\d+),"funds_total":(\d+)')  # within a text, quotes would be escaped
_FUNDS_MATCHED = '"funds_matched":'
_COUNT_NONE = ("matching/1:", "matching/2:")  # of a side alone


class StoredTrade(NamedTuple):
    """A trade as the index keeps it. other: its later half. changed: the position of its last result.

    facts: what is shown of it and not asked for. words: what it can be found by. would_fail: see
    node.trade_index.settling.
    """

    id: str
    other: str | None
    broker: str
    investor: str
    opened: int
    trade_date: str
    settlement_date: str
    status: str
    changed: int | None
    isin: str | None
    japan_code: str | None
    quantity: str | None
    amount: str | None
    facts: list[Any]
    flows: list[Flow]
    words: str
    would_fail: bool = False


class Told(NamedTuple):
    """The last result of a trade that was released."""

    status: str
    position: int
    outcome: str


def among_instructed(
    store: sqlite3.Connection, query: str, trades: Iterable[tuple[str, str, str]]
) -> set[str]:
    """What a query about instructions finds among trades, each with its sides. Many nodes have none."""
    if store.execute("SELECT 1 FROM instruction LIMIT 1").fetchone() is None:
        return set()
    return {name for (name,) in store.execute(query, (json.dumps(list(trades)),))}


def halves_of(store: sqlite3.Connection, names: Iterable[str]) -> dict[str, Half]:
    """What the contracts' state holds of halves, by name; its records lie beside each other."""
    said, heard = dict[str, Json](), dict[str, frozenset[str]]()
    lines = defaultdict[str, list[Json]](list)
    for name, kind, value in store.execute(RECORDS_OF_HALVES, (json.dumps(list(names)),)):
        if kind == "Half":
            said[name] = from_json(value)
        elif kind == "Lines":
            lines[name].append(from_json(value))
        elif kind == "Heard":
            heard[name] = frozenset(from_json(value).get("accounts", ()))
    return {name: Half(one, lines.get(name, []), heard.get(name)) for name, one in said.items()}


class Standing:
    """How trades stand that halves may be the first of. All are read at once.

    instructed: those of which a custodian has been told.
    """

    def __init__(self, store: sqlite3.Connection, halves: Iterable[Half]) -> None:
        every = [half.said for half in halves]
        opened = {said["id"]: said["opened"] for said in every}
        self._told = {
            name: Told(*row) for name, *row in store.execute(LAST_TOLD, (json.dumps(list(opened)),))
        }
        openings = json.dumps(list(set(opened.values())))
        self._openings = {position: row for position, *row in store.execute(_OPENINGS, (openings,))}
        asked = json.dumps([(said["id"], said["broker"], said["investor"]) for said in every])
        self.instructed = {name for (name,) in store.execute(INSTRUCTED, (asked,))}

    def of(self, half: Half) -> tuple[Told | None, str, str]:
        """The last result; the finality and the contract of the trade's first message."""
        finality, contract = self._openings.get(half.said["opened"], ("", ""))
        return self._told.get(half.said["id"]), finality, contract


def stored_trade(
    store: sqlite3.Connection, times: "Times", standing: Standing, half: Half, other: Half | None
) -> StoredTrade:
    """A trade. half: its earlier one."""
    said = half.said
    name, opened, terms = said["id"], said["opened"], said["terms"]
    halves = (half, other) if other is not None else (half,)
    told, finality, contract = standing.of(half)
    _, changed, outcome = told or (None, None, None)
    status = _status_of(store, (half, other), told, finality)
    matched, funds_total = funds_told(outcome or "")
    if not funds_total and not contract.startswith(_COUNT_NONE):
        funds_total = max((one.get("funds", 0) for one in said["statements"]), default=0)
    block: Json = next((one["block"] for one in reversed(said["statements"]) if one.get("block")), {})
    custodians = standings(store, said, name) if name in standing.instructed and status in ARE_AGREED else {}
    flows = flows_of(store, name, halves, (terms["side"], block.get("currency", "")), status, custodians)
    amount = amount_of(flows, said["role"], block)
    sources = [one["source"] for each in halves for one in each.said["statements"]]
    return StoredTrade(
        id=name,
        other=other.said["id"] if other is not None else None,
        broker=said["broker"],
        investor=said["investor"],
        opened=opened,
        trade_date=terms["trade_date"],
        settlement_date=terms["settlement_date"],
        status=status,
        changed=changed,
        isin=terms["instrument"].get("isin"),
        japan_code=terms["instrument"].get("japan_code"),
        quantity=block.get("quantity"),
        amount=amount,
        facts=[
            terms["side"],
            block.get("quantity"),
            block.get("price"),
            block.get("currency"),
            amount,
            [each.said["role"] for each in halves],
            times.at(opened),
            matched,
            funds_total,
            *_references(store, name, sources),
        ],
        flows=flows,
        words=_words(terms, halves),
        would_fail=status == TradeStatus.MATCH_AGREED and would_fail(store, name, outcome, custodians),
    )


def _status_of(
    store: sqlite3.Connection, pair: tuple[Half, Half | None], told: Told | None, finality: str
) -> str:
    """How a trade stands. pair: its halves. finality: of its first message."""
    half, other = pair
    is_agreed = bool(half.said.get("agreed"))
    if finality == "unknown" and not is_agreed:
        return TradeStatus.UNKNOWN.value
    if told is not None:
        return told.status
    if is_agreed and other is None and store.execute(_WAS_TOLD, (half.said["id"],)).fetchone() is None:
        return (
            TradeStatus.MATCH_AGREED.value
        )  # with a side whose day is destroyed: its results named that side
    return TradeStatus.UNMATCHED.value


def cancelled_trade(store: sqlite3.Connection, times: "Times", name: str) -> StoredTrade | None:
    """A trade whose sides took back all that they had said; None where there is none, or nothing was told."""
    if store.execute(_IS_CANCELLED, (name,)).fetchone() is None:
        return None
    row = store.execute(LAST_TOLD, (json.dumps([name]),)).fetchone()
    if row is None:
        return None
    status, position, told = row[1], row[2], from_json(row[3])
    sources, terms = told["block"].get("sources", ()), told["terms"]
    called = dict.fromkeys(source["reference"] for source in sources)
    return StoredTrade(
        id=name,
        other=None,
        broker=told["broker"],
        investor=told["investor"],
        opened=position,
        trade_date=terms["trade_date"],
        settlement_date=terms["settlement_date"],
        status=status,
        changed=position,
        isin=terms["instrument"].get("isin"),
        japan_code=terms["instrument"].get("japan_code"),
        quantity=None,
        amount=None,
        facts=[
            terms["side"],
            *(None, None, None, None),
            list(dict.fromkeys(source["author"] for source in sources)),
            times.at(position),
            *(0, 0),
            *_references(store, name, sources),
        ],
        flows=[],
        words=lined_up([*terms["instrument"].values(), *called], called),
        would_fail=moves_anyway(store, told, name),
    )


class Times:
    """The ledger's time at positions, in microseconds. Those near each other mostly stand in one block."""

    def __init__(self, store: sqlite3.Connection) -> None:
        self._store = store
        self._block = (0, 0, 0)

    def at(self, position: int) -> int:
        """That of a position."""
        first, entries, time = self._block
        if not first <= position < first + entries:
            row = self._store.execute(_TIME, (position,)).fetchone()
            self._block = first, entries, time = tuple(row) if row is not None else (0, 0, 0)
        return time


def _references(store: sqlite3.Connection, trade: str, sources: Sequence[Json]) -> Iterator[list[str]]:
    """What each side calls a trade, the broker first."""
    for author in (Role.BROKER.value, Role.INVESTOR.value):
        said = ((one["reference"], one["raw"]) for one in sources if one["author"] == author)
        yield own_names(store, trade, author, said)


def amount_of(flows: list[Flow], role: str, block: Json) -> str | None:
    """What a trade comes to, in the currency of its price.

    That is what all its funds pay, by the side that spoke first; else quantity times price.
    """
    known = (flow for flow in flows if flow.standing in (AGREED, role) and flow.amount is not None)
    if own := [flow for flow in known if flow.currency == block.get("currency", flow.currency)]:
        currency = own[0].currency
        return plain(abs(total([Decimal(flow.amount or 0) for flow in own if flow.currency == currency])))
    if "gross" in block and " " not in block["gross"]:
        return str(block["gross"])
    return plain(Decimal(block["quantity"]) * Decimal(block["price"])) if block else None


def funds_told(outcome: str) -> tuple[int, int]:
    """How many funds agree by a result, and of how many; none where it tells nothing of them."""
    found = _FUNDS.search(outcome, max(0, outcome.rfind(_FUNDS_MATCHED)))
    return (int(found[1]), int(found[2])) if found is not None else (0, 0)


def _words(terms: Json, halves: Iterable[Half]) -> str:
    """What people may call a trade by: references, also of its funds, accounts and codes, one in a line."""
    codes: dict[str, None] = dict.fromkeys(terms["instrument"].values())
    references: dict[str, None] = {}
    for half in halves:
        for statement in half.said["statements"]:
            for link in statement["links"]:
                references[link.partition("/")[2]] = None
        for place in half.said.get("mentions", ()):
            references[place.partition("/")[2]] = None
        for lines in half.lines:
            for row in lines["rows"]:
                account, reference, _ = row.split("\n", 2)
                codes[account.partition(":")[2]] = None
                if reference != "\x00":
                    references[reference] = None
    return lined_up([*codes, *references], references)


def lined_up(words: Iterable[str], references: Iterable[str]) -> str:
    """Words as they are kept, with what stands for references where a format has no room for them."""
    every = list(words)
    for reference in references:
        is_short = len(reference) <= CHARACTERS and reference.isalnum() and reference.isascii()
        if not is_short and not fits(reference):
            every += (alias_of(reference), short_form(reference))
    return folded("\n{}\n".format("\n".join(every)))
