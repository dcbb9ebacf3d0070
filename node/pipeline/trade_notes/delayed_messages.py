"""Tell both parties that a message reaches the ledger on a later day than its provider received it.

It has waited for an unknown code or a suspension, or was rejected and read again. Either firm may have
instructed its trade by hand meanwhile. Only the sender's node knows of the delay, so it puts a note on the
ledger ahead of the message. The note has the form of an answer without a question.
"""

import json
import sqlite3
from collections.abc import Iterable
from typing import Final
from zoneinfo import ZoneInfo

from adapters.clock import epoch_microseconds
from canonical.submission import Submission
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.network_state.market_rules import TradingClock, clock_for_security
from node.core.store.store import fetch_all
from node.pipeline.trade_notes.clearance import Clearance, request_clearance

_DELAYED: Final = "delayed"


def note_delay(connection: sqlite3.Connection, network: Network, sent: Submission, received: int) -> None:
    """Queue the note if the day of a message's arrival is over in its market. received: in microseconds."""
    first = sent.messages[0]
    if (terms := getattr(first, "terms", None)) is None:  # an affirmation names no market
        clock = TradingClock(ZoneInfo(network.time_zone))
    else:
        clock = clock_for_security(network, terms.instrument.isin, terms.trade_date, terms.market_country)
    arrived, today = (clock.at(from_microseconds(one)).date() for one in (received, epoch_microseconds()))
    broker, investor = first.broker.lei or "", first.investor.lei or ""
    if arrived >= today:
        return
    note = Clearance(
        institution=sent.sender,
        broker=broker,
        investor=investor,
        role=network.by_lei[sent.sender].role,
        question=_DELAYED,
        trade=sent.source,  # the trade has no id yet
        subject="",
        position=0,
        settlement_date=today if terms is None else terms.settlement_date,
        is_answer=True,
    )
    request_clearance(connection, note)


def find_delay(connection: sqlite3.Connection, sources: Iterable[str]) -> int | None:
    """Return the ledger position of the last note about any of these messages; None if none was delayed."""
    query = """SELECT MAX(position) FROM json_each(?) CROSS JOIN clearance ON trade = value
        WHERE note ->> 'question' = ?"""
    [(position,)] = fetch_all(connection, query, json.dumps(list(sources)), _DELAYED)
    return None if position is None else int(position)
