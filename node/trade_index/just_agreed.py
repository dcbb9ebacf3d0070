"""The trades that are agreed and have nothing else to show: of them people see only how many there are."""

import json
import re
import sqlite3
from collections.abc import Iterable
from typing import NamedTuple

from canonical.contracts.matching.v1.records import half_key
from canonical.result import TradeStatus
from node.store.store import each
from node.trade_index.settling import ASKED_FOR, IS_EVENTFUL, TOLD_ALONE
from node.trade_index.stored_trade import LAST_TOLD, among_instructed

_AGREED = TradeStatus.MATCH_AGREED.value
_HALVES = f"""
    SELECT asked.value, state.value
    FROM json_each(?) AS asked CROSS JOIN state ON state.key = '{half_key("")}' || asked.value
"""  # noqa: S608 - our own words
_HAS_MORE = f"""
    SELECT value ->> 0 FROM json_each(?) WHERE EXISTS (
        SELECT 1 FROM instruction WHERE trade = value ->> 0 AND institution IN (value ->> 1, value ->> 2)
        AND {IS_EVENTFUL})
"""  # noqa: S608 - as above
# How the record of a paired half begins whose trade is agreed. Within a text, quotes would be escaped.
BEGINNING = re.compile(
    r'\{"agreed":true,"broker":"(\w+)","candidates":\[\],"id":"(\w+)","investor":"(\w+)",'
    r'(?:"mentions":\[([^]]*)\],)?"opened":(\d+),"other":"(\w+)","role":"(\w+)","statements":\['
)
_DAY = '"trade_date":"'  # terms are the last that has one


class JustAgreed(NamedTuple):
    """One of them. name, other: its halves, the earlier one first. opened, changed: where on the ledger."""

    name: str
    other: str
    broker: str
    investor: str
    trade_date: str
    opened: int
    changed: int


def just_agreed(store: sqlite3.Connection, names: Iterable[str]) -> Iterable[JustAgreed]:
    """Those among some halves that are the first of such a trade.

    Their texts are read here and not by SQLite, which would take three times as long.
    """
    results = each(store, LAST_TOLD, json.dumps(list(names)))
    agreed = {name: at for name, status, at, text in results if status == _AGREED and is_all(text)}
    halves = (_read(name, text, agreed[name]) for name, text in each(store, _HALVES, json.dumps([*agreed])))
    found = {one.name: one for one in halves if one is not None}
    for name in among_instructed(
        store, _HAS_MORE, [(one.name, one.broker, one.investor) for one in found.values()]
    ):
        del found[name]
    return found.values()


def is_all(told: str) -> bool:
    """Whether a result tells of no detail that would keep the trade from settling: lists show those."""
    return TOLD_ALONE not in told and ASKED_FOR not in told


def _read(name: str, half: str, changed: int) -> JustAgreed | None:
    """One of them by the text of its earlier half; None where that is of another kind."""
    begins = BEGINNING.match(half)
    if begins is None:
        return None
    broker, _, investor, _, opened, other, _ = begins.groups()
    day = half[half.rindex(_DAY) + len(_DAY) :][:10]
    return JustAgreed(name, other, broker, investor, day, int(opened), changed)
