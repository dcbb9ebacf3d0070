"""Store a firm's doubts (node.pipeline.inbound.doubts), and share them with its other providers.

A record is a row of `setting`. Further rows point to it, one for each topic under which it is looked up.
"""

import datetime
import sqlite3
from collections.abc import Iterator
from enum import StrEnum, auto
from typing import Final

from pydantic import BaseModel

from canonical.journal.entry import shorten_source
from canonical.journal.objections import shorten_digest
from canonical.journal.stances import StanceKind
from node.consortium.network_state.state import NetworkState
from node.core.store.store import drop_setting, fetch_all, read_setting, save_setting
from node.pipeline.history.trade_outline import TradeOutline
from node.pipeline.publishing.capabilities import DOUBTS, list_lacking
from node.pipeline.publishing.outbox import queue_casework
from node.pipeline.trade_notes.objections import PlacedStance

KEPT_DAYS: Final = 14
_PREFIX: Final = "doubt/"
_BYTES_MAX: Final = 400_000  # of a ledger entry
_PAGE: Final = 20
_FIND: Final = """SELECT topic.name, record.value FROM setting AS topic
    CROSS JOIN setting AS record ON record.name = topic.value
    WHERE topic.name > ? AND topic.name < ? ORDER BY topic.name LIMIT ?"""


class DoubtState(StrEnum):
    """How far a doubt has come. The ledger has these names, and a record moves only down this list."""

    WAITING = auto()  # its message may go on by itself
    OPEN = auto()
    RETRIED = auto()  # its message was early, and is read again
    ENDED = auto()  # its message is applied, repaired or withdrawn


class Topic(StrEnum):
    """A value by which doubts are looked up."""

    SOURCE = auto()
    AWAITS = auto()  # the reference of a message that may yet arrive
    SECURITY = auto()  # of a doubt that a later acceptance may concern
    HOLDS = auto()  # the security of one that holds a trade, which it does not cite
    REFERENCE = auto()  # of such a doubt's message
    TARGET = auto()  # the reference of a message that it holds
    OBJECTION = auto()  # the `content` of an objection, which the doubts of one batch share


class DoubtRecord(BaseModel, frozen=True):
    """A message that is not applied, or one trade of such a file.

    content: the digest that it shares with its resends. day, position, received: the business day, the
    ledger's size and the time when it came.
    kind: the change that it asks for; None for a new trade. trade: as far as it can be read.
    version, time: its place in the sender's own order. keys: of the table's rows that it is about.
    awaits: what it cites, and no submitted message had. is_unknown: nor had any other.
    is_sound: it has no fault of its own.
    held: its objections. is_scoped: these are against what it may mean. repeats: it was applied after all,
    when the firm had sent this message about the same funds.
    resend: the source of a copy that waits in its place.
    """

    firm: str
    content: str
    source: str
    reference: str
    day: datetime.date
    position: int
    received: int
    state: DoubtState = DoubtState.OPEN
    kind: StanceKind | None = None
    trade: TradeOutline = TradeOutline()
    version: int | None = None
    time: str = ""
    keys: tuple[str, ...] = ()
    awaits: tuple[str, ...] = ()
    is_unknown: bool = False
    is_sound: bool = False
    held: tuple[PlacedStance, ...] = ()
    is_scoped: bool = False
    repeats: str = ""
    resend: str = ""

    @property
    def name(self) -> str:
        """The name of its row."""
        return _name_record(self.firm, self.content)

    def list_topics(self) -> set[str]:
        """List the names of the rows that point to it."""
        topics = [(Topic.SOURCE, shorten_source(one)) for one in (self.source, self.resend)]
        if self.state is not DoubtState.ENDED:
            topics += ((Topic.AWAITS, one) for one in self.awaits)
            topics += [(Topic.SECURITY, self.trade.isin)] * self.is_scoped
            topics += ((Topic.HOLDS, one.security) for one in self.held if self.is_scoped)
            topics += [(Topic.REFERENCE, self.reference)] * (self.is_scoped and bool(self.held))
            topics += ((Topic.TARGET, one.stance.reference) for one in self.held if self.kind)
            topics += ((Topic.OBJECTION, one.stance.content) for one in self.held)
        return {f"{_name_topic(self.firm, *one)}{self.content}" for one in topics if one[1]}


def has_doubts(connection: sqlite3.Connection, firm: str) -> bool:
    """Return whether a firm has any record."""
    query = "SELECT 1 FROM setting WHERE name > ?1 AND name < ?1 || '~' LIMIT 1"
    return bool(fetch_all(connection, query, f"{_PREFIX}{firm}/"))


def find_doubt(connection: sqlite3.Connection, firm: str, content: str) -> DoubtRecord | None:
    """Return the record of a message, by the digest of its content."""
    text = read_setting(connection, _name_record(firm, content))
    return DoubtRecord.model_validate_json(text) if text is not None else None


def iter_doubts(connection: sqlite3.Connection, firm: str, topic: Topic, value: str) -> Iterator[DoubtRecord]:
    """Yield a firm's records under a topic. They may be saved meanwhile."""
    after = first = _name_topic(firm, topic, value)
    while True:
        rows = fetch_all(connection, _FIND, after, f"{first}~", _PAGE)
        yield from (DoubtRecord.model_validate_json(text) for _, text in rows)
        if len(rows) < _PAGE:
            return
        after = rows[-1][0]


def find_objecting(connection: sqlite3.Connection, firm: str, content: str) -> DoubtRecord | None:
    """Return a doubt that still has an objection, or else the one that has raised it."""
    return next(iter_doubts(connection, firm, Topic.OBJECTION, content), None) or find_doubt(
        connection, firm, content
    )


def save_doubt(connection: sqlite3.Connection, record: DoubtRecord) -> bool:
    """Store a record, unless the stored one has come as far; return whether it is stored."""
    old = find_doubt(connection, record.firm, record.content)
    if old is not None and (old == record or _rank(old) > _rank(record)):
        return False
    before, after = old.list_topics() if old else set[str](), record.list_topics()
    for name in before - after:
        drop_setting(connection, name)
    for name in after - before:
        save_setting(connection, name, record.name)
    text = record.model_dump_json(exclude_defaults=True)
    save_setting(connection, _name_record(record.firm, record.content), text)
    return True


def publish_doubt(
    connection: sqlite3.Connection, state: NetworkState, record: DoubtRecord, today: datetime.date
) -> None:
    """Store a record, and queue it for the ledger if all of the firm's providers can read it."""
    if not save_doubt(connection, record):
        return
    firm = state.now.by_lei.get(state.now.sponsors.get(record.firm, record.firm))
    if firm is None or list_lacking(connection, DOUBTS, (one.sp for one in firm.delegations)):
        return
    # Today's key outlasts the destruction of an earlier day, so only the end of such a doubt is shared.
    if record.day < today:
        if record.state is not DoubtState.ENDED:
            return
        record = record.model_copy(
            update={
                "reference": "",
                "trade": TradeOutline(),
                "awaits": (),
                "keys": (),
                "held": (),
                "repeats": "",
            }
        )
    # The objections are on the ledger anyway, and the funds' codes are enough for the scope.
    brief = record.model_copy(update={"held": (), "trade": record.trade.without_fund_figures()})
    texts = (one.model_dump_json(exclude_defaults=True).encode() for one in (record, brief))
    if content := next((one for one in texts if len(one) <= _BYTES_MAX), None):
        queue_casework(connection, "doubt", content, *[record.firm] * 3)


def delete_doubts(connection: sqlite3.Connection, last: datetime.date, firm: str = "") -> None:
    """Delete the records up to a day. With a firm, only its records of that very day."""
    query = """SELECT value FROM setting WHERE name > ?1 AND name < ?1 || '~' AND instr(name, '/record/')
        AND value ->> 'day' BETWEEN ?2 AND ?3"""
    prefix, first = (f"{_PREFIX}{firm}/", last) if firm else (_PREFIX, datetime.date.min)
    for (text,) in fetch_all(connection, query, prefix, first.isoformat(), last.isoformat()):
        record = DoubtRecord.model_validate_json(text)
        for name in (record.name, *record.list_topics()):
            drop_setting(connection, name)


def _name_topic(firm: str, topic: Topic, value: str) -> str:
    return f"{_PREFIX}{firm}/{topic}/{shorten_digest(value)}/"


def _rank(record: DoubtRecord) -> tuple[int, int]:
    return [*DoubtState].index(record.state), len(record.held)


def _name_record(firm: str, content: str) -> str:
    return f"{_PREFIX}{firm}/record/{content}"
