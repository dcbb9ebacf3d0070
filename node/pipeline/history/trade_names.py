"""Name an agreed trade by a reference that its reader knows."""

import sqlite3
import sys
from collections.abc import Iterator

from canonical.message import Kind, Role
from canonical.result import Result, Source
from node.core.store import outcome_table
from node.pipeline.history.own_references import find_booked_references

_STATEMENTS = (
    Kind.ALLOCATION_INSTRUCTION,
    Kind.INVESTOR_CALCULATION,
    Kind.EXECUTION_NOTICE,
    Kind.CONFIRMATION,
)


def name_trade(connection: sqlite3.Connection, trade: str, reader: Role) -> str:
    """Return a trade's first agreed reference as its firm has booked it, the reader's own if any."""
    stated = [one for one in list_agreed_sources(connection, trade) if one.kind in _STATEMENTS]
    if not stated:
        return trade
    first = min(stated, key=lambda one: one.author is not reader)
    booked = find_booked_references(connection, trade, first.author, [(first.reference, first.raw)])
    return next(iter(booked), first.reference)


def list_agreed_sources(connection: sqlite3.Connection, trade: str) -> Iterator[Source]:
    """Yield the sources of all the agreed results of a trade."""
    for text in outcome_table.agreed_texts_before(connection, trade, sys.maxsize):
        result = Result.model_validate_json(text)
        yield from (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
