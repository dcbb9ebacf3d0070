"""The fields that lists need of a half (one side of a trade); twice as fast to parse as the record."""

import json
import sqlite3
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date

from pydantic import TypeAdapter

from canonical.contracts.facade import HEAD_STATEMENTS, Values, half_key, without_internals
from canonical.message import Kind, Role
from canonical.trade import BondTerms, Side
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.sides import load_side

_RECORDS = "SELECT state.value FROM json_each(?) AS asked CROSS JOIN state ON state.key = asked.value"


@dataclass(slots=True)
class _Source:
    author: Role
    kind: Kind
    reference: str
    raw: str


@dataclass(slots=True)
class _Statement:
    source: _Source
    links: tuple[str, ...]
    funds: int = 0
    block: Values | None = None


@dataclass(slots=True)
class _Response:
    source: _Source
    answers: _Source
    agreed: bool
    lines: tuple[int, ...] = ()


@dataclass(slots=True)
class _Instrument:
    isin: str | None = None
    japan_code: str | None = None


@dataclass(slots=True)
class OutlineTerms:
    """The fields of `Terms` that lists need."""

    side: Side
    instrument: _Instrument
    trade_date: date
    settlement_date: date
    bond: BondTerms | None = None
    market_country: str | None = None


@dataclass(slots=True)
class HalfOutline:
    """One side of a trade. The fields are those of the matching's `Half`."""

    id: str
    role: Role
    broker: str
    investor: str
    opened: int
    terms: OutlineTerms
    statements: tuple[_Statement, ...] = ()
    other: str | None = None
    agreed: bool = False
    mentions: tuple[str, ...] = ()
    words: tuple[_Response, ...] = ()

    def count_funds(self) -> int:
        """Count the funds. A side may state each in a message of its own, and in two kinds of message."""
        kinds = {one.source.kind for one in self.statements}
        counts = (sum(one.funds for one in self.statements if one.source.kind is kind) for kind in kinds)
        return max(counts, default=0)

    @property
    def rejected_by(self) -> Role | None:
        """The counterparty, if it has sent no side of its own and rejects the block or all allocations."""
        if self.other is not None or not self.words:
            return None
        blocks = [one for one in self.words if one.source.kind is Kind.BLOCK_RESPONSE]
        responses = [one for one in self.words if one.source.kind is Kind.ALLOCATION_RESPONSE]
        is_rejected = {
            (one.answers.reference, line): not one.agreed for one in responses for line in one.lines
        }
        allocated = sum(
            one.funds for one in self.statements if one.source.kind is Kind.ALLOCATION_INSTRUCTION
        )
        if blocks and not blocks[-1].agreed:
            return Role.INVESTOR
        return Role.BROKER if sum(is_rejected.values()) >= allocated > 0 else None

    @property
    def block(self) -> Values:
        """The block's figures as the side last stated them; empty if it never did."""
        return without_internals(next((one.block for one in reversed(self.statements) if one.block), {}))


_parse = TypeAdapter(HalfOutline).validator.validate_json


def read_halves(connection: sqlite3.Connection, names: Iterable[str]) -> dict[str, HalfOutline]:
    """Return the halves with these ids that the matching state still holds."""
    statement = declare(_RECORDS, "state", texts=1)
    rows = fetch_all(connection, statement, json.dumps([half_key(name) for name in names]))
    return {half.id: _add_funds(connection, half) for half in (_parse(text) for (text,) in rows)}


def _add_funds(connection: sqlite3.Connection, half: HalfOutline) -> HalfOutline:
    """Return a large open half with the funds that have their own records."""
    whole = (
        load_side(connection, half.id)
        if len(half.statements) == HEAD_STATEMENTS and not half.agreed
        else None
    )
    return _parse(whole.model_dump_json(exclude_none=True)) if whole is not None else half


def read_pair(connection: sqlite3.Connection, name: str) -> tuple[HalfOutline, ...]:
    """Return a half and the one that it is paired with; none if the matching state has dropped it."""
    found = tuple(read_halves(connection, [name]).values())
    other = found[0].other if found else None
    return (*found, *read_halves(connection, [other]).values()) if other else found
