"""A trade's results in the store, and which of them state how the trade stands.

A result is *released* once it is final or provisional; until then only this node knows it. Some results only
reply to one message: their block, funds and even status describe that message, not the trade. So readers take
the status from `read_progress`, and block and funds from the last result for which `gives_trade_state` holds.
"""

import json
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing
from typing import NamedTuple

from pydantic import BaseModel

from canonical.message import Role
from canonical.result import Allegement, ChangeState, Deadline, FundState, Result, TradeStatus, result_id
from canonical.trade_ids import plain_id
from node.core.store.statements import declare
from node.core.store.store import fetch_all

RELEASED = ("final", "provisional")

_IS_RELEASED = f"(SELECT finality FROM decided WHERE position = outcome.position) IN {RELEASED}"  # noqa: S608 - a constant
_NEWEST_FIRST = "ORDER BY position DESC, outcome.rowid DESC"
_RESULTS = f"SELECT outcome FROM outcome WHERE trade = ? AND (? OR {_IS_RELEASED}) {_NEWEST_FIRST}"  # noqa: S608 - constants
_LAST_VERSION = "SELECT outcome ->> 'contract' FROM outcome WHERE trade = ? ORDER BY position DESC LIMIT 1"
_LAST_HEADERS = f"""
    SELECT last.id, position, outcome ->> 'contract', trade, status,
        outcome ->> 'funds_matched', outcome ->> 'funds_total'
    FROM outcome AS last WHERE trade IN (SELECT value FROM json_each(?))
    AND (SELECT finality FROM decided WHERE position = last.position) IN {RELEASED}
    AND NOT EXISTS (SELECT 1 FROM outcome WHERE trade = last.trade AND position >= last.position
        AND (position > last.position OR outcome.rowid > last.rowid) AND {_IS_RELEASED})
"""  # noqa: S608 - constants
_HISTORY = """
    SELECT outcome, (SELECT finality FROM decided WHERE position = outcome.position), position, rowid
    FROM outcome WHERE trade = ? ORDER BY position, rowid
"""
_EXCEPTIONAL = """SELECT trade FROM outcome WHERE trade IN (SELECT value FROM json_each(?))
    AND status <> 'MAGR' AND (status IN ('MISM', 'DISQ', 'CREQ') OR instr(outcome, '"deadline":{')
        OR instr(outcome, '"candidates":["') OR instr(outcome, '"unaffirmed":{'))"""
_MAY_HAVE_UNLIKE_DETAILS = """
    SELECT trade FROM outcome WHERE trade IN (SELECT value FROM json_each(?))
    AND status = 'MAGR' AND instr(outcome, '"code":"TELL"')
"""


class ResultHeader(BaseModel):
    """The identifying and status fields of a result; much faster to parse than the whole result."""

    id: str
    position: int
    contract: str
    trade: str
    status: TradeStatus
    change: ChangeState | None = None
    deadline: Deadline | None = None
    alleged: Allegement | None = None
    funds_matched: int = 0
    funds_total: int = 0


class TradeProgress(NamedTuple):
    """A trade's status and fund counts. changed: the position of its last result, if it has one."""

    status: TradeStatus
    changed: int | None
    funds_matched: int
    funds_total: int


def is_reply_only(result: Result | ResultHeader) -> bool:
    """Return whether a result only replies to one message.

    Such messages are calculation requests, repeated confirmations of agreed funds, and other figures sent
    after an affirmation. The matching derives the id of a reply, and of a cancellation, from the message; it
    derives every other id from the trade alone.
    """
    return _is_reply(result.id, result.position, result.contract, result.trade, result.status)


def _is_reply(name: str, position: int, contract: str, trade: str, status: str) -> bool:
    return name != result_id(contract, position, plain_id(trade)) and status != TradeStatus.CANCELLED


def gives_trade_state(result: Result | ResultHeader) -> bool:
    """Return whether a result gives the state of block and funds, unlike a reply or change request."""
    return result.change is None and not is_reply_only(result)


def add_repeated_details(funds: tuple[FundState, ...], reply: Result) -> tuple[FundState, ...]:
    """Add to agreed funds the settlement-detail differences found by a repeated confirmation."""
    news = {fund.account: fund for fund in reply.funds if {one.author for one in fund.sources} == set(Role)}

    def updated(fund: FundState, repeated: FundState) -> FundState:
        differences = {one.field: one for one in (*fund.differences, *repeated.differences)}
        return fund.model_copy(update={"status": repeated.status, "differences": (*differences.values(),)})

    return (
        tuple(updated(one, news[one.account]) if one.account in news else one for one in funds)
        if news
        else funds
    )


def find_current_result(
    connection: sqlite3.Connection, trade: str, *, unreleased: bool = False
) -> Result | None:
    """Return the result that gives a trade's current state, with what later replies added to funds."""
    replies = list[Result]()
    for result in map(Result.model_validate_json, iter_results(connection, trade, unreleased=unreleased)):
        if gives_trade_state(result):
            funds = result.funds
            for reply in reversed(replies):
                funds = add_repeated_details(funds, reply)
            return result.model_copy(update={"funds": funds})
        replies.append(result)
    return None


def find_last(connection: sqlite3.Connection, trade: str, *, unreleased: bool = False) -> Result | None:
    """Return a trade's last result, which may be a reply."""
    text = next(iter_results(connection, trade, unreleased=unreleased), None)
    return Result.model_validate_json(text) if text is not None else None


def iter_results(connection: sqlite3.Connection, trade: str, *, unreleased: bool = False) -> Iterator[str]:
    """Yield a trade's released results as JSON, newest first. unreleased: include the others."""
    statement = declare(_RESULTS, "outcome decided", text=1)
    with closing(connection.execute(statement, (trade, unreleased))) as rows:
        for (text,) in rows:
            yield text


def read_history(connection: sqlite3.Connection, trade: str) -> list[tuple[Result, str]]:
    """Return all results of a trade, oldest first, each with its finality."""
    rows = fetch_all(connection, declare(_HISTORY, "decided outcome", text=1), trade)
    return [(Result.model_validate_json(text), finality) for text, finality, *_ in rows]


def read_progress(connection: sqlite3.Connection, trades: Iterable[str]) -> dict[str, TradeProgress]:
    """Return the released progress of each trade that has a released result."""
    found = {}
    statement = declare(_LAST_HEADERS, "outcome decided", texts=1)
    for row in fetch_all(connection, statement, json.dumps(list(trades))):
        name, position, contract, trade, status, *counts = row
        if _is_reply(name, position, contract, trade, status):
            headers = map(ResultHeader.model_validate_json, iter_results(connection, trade))
            if (before := next((one for one in headers if not is_reply_only(one)), None)) is not None:
                status, counts = before.status, [before.funds_matched, before.funds_total]
        found[trade] = TradeProgress(TradeStatus(status), position, *counts)
    return found


def has_results(connection: sqlite3.Connection, trade: str) -> bool:
    """Return whether a trade has any result, released or not."""
    query = "SELECT 1 FROM outcome WHERE trade = ? LIMIT 1"
    return bool(fetch_all(connection, declare(query, "outcome", text=1), trade))


def has_changed_since(connection: sqlite3.Connection, trade: str, position: int) -> bool:
    """Return whether a trade was agreed anew or cancelled after a ledger position."""
    query = (
        "SELECT outcome FROM outcome WHERE trade = ? AND position > ? AND status IN ('MAGR', 'CANC', 'CANA')"
    )
    rows = fetch_all(connection, declare(query, "outcome", text=1), trade, position)
    return any(gives_trade_state(ResultHeader.model_validate_json(text)) for (text,) in rows)


def filter_differing_details(connection: sqlite3.Connection, trades: Iterable[str]) -> set[str]:
    """Return the trades that were ever agreed with differing settlement details, without parsing."""
    statement = declare(_MAY_HAVE_UNLIKE_DETAILS, "outcome", texts=1)
    return {trade for (trade,) in fetch_all(connection, statement, json.dumps(list(trades)))}


def filter_exceptional(connection: sqlite3.Connection, trades: Iterable[str]) -> set[str]:
    """Return the trades that ever had a break, a reminder or a change request, without parsing."""
    statement = declare(_EXCEPTIONAL, "outcome", texts=1)
    return {trade for (trade,) in fetch_all(connection, statement, json.dumps(list(trades)))}


def list_later_positions(connection: sqlite3.Connection, trade: str, position: int) -> list[int]:
    """List the positions of a trade's results after a ledger position."""
    statement = declare("SELECT position FROM outcome WHERE trade = ? AND position > ?", "outcome", text=1)
    return [one for (one,) in fetch_all(connection, statement, trade, position)]


def find_last_version(connection: sqlite3.Connection, trade: str) -> str | None:
    """Return the matching version of a trade's last result; None if it has none."""
    rows = fetch_all(connection, declare(_LAST_VERSION, "outcome", text=1), trade)
    return rows[0][0] if rows else None
