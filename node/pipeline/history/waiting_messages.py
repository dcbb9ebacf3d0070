"""Writes and queries the table `waiting_message`: client messages that wait for an unknown code."""

import json
import sqlite3
from collections import Counter
from collections.abc import Iterable
from datetime import date
from typing import Literal

from pydantic import BaseModel

from canonical.identifiers import FundAccount, Party
from canonical.message import Kind, Role
from node.core.store.part_table import PartGroup
from node.core.store.statements import declare
from node.core.store.store import fetch_all, save_setting
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.message_state import REPLACES, MessageState, record_message

_WAITED = (
    "waited/"  # a setting that outlasts the wait, by firm, turn and source; the value is the code's kind
)

_RESPONSES = (Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE, Kind.AFFIRMATION, Kind.CHANGE_RESPONSE)


class UnknownCode(BaseModel, frozen=True):
    """A code that reference data lacks. investor: the LEI of a fund's asset manager.

    scheme: of a fund; for a counterparty "lei", "bic" or "local:ISSUER".
    """

    kind: Literal["fund", "security", "counterparty"]
    code: str
    investor: str = ""
    scheme: str = ""


class MessageOutline(BaseModel, frozen=True):
    """The references by which a message relates to others of its sender. Unknown values are empty.

    target: the reference that it replaces or cancels as a whole. cited: all references that it names. funds:
    its funds' own references. group: the key that it shares with the other parts of a multi-part message.
    number: among those, from 0. has_head: part 0 stands for the whole block.
    is_fragment: the parts have no numbers and share one reference.
    """

    reference: str
    kinds: tuple[Kind, ...]
    counterparty: str = ""
    party: Party | None = None  # of a sponsor's message: the counterparty as stated, which may be unknown
    accounts: tuple[FundAccount, ...] = ()  # the funds of that counterparty, if it is unknown
    trade_date: date | None = None
    target: str = ""
    cited: tuple[str, ...] = ()
    funds: tuple[str, ...] = ()
    links: tuple[str, ...] = ()
    group: str = ""
    number: int | None = None
    has_head: bool = False
    is_fragment: bool = False
    total: int = 0  # the last part's number
    content: str = ""  # its fingerprint, and those of the fragments before it
    order: str = ""  # of a cumulative report: the link to the order whose totals it states

    @property
    def is_cancellation(self) -> bool:
        """Whether the message only cancels another."""
        return self.kinds == (Kind.CANCELLATION,)

    @property
    def is_response(self) -> bool:
        """Whether the message only answers another."""
        return all(one in _RESPONSES for one in self.kinds)

    @property
    def party_code(self) -> str:
        """The stated counterparty's LEI, or else its BIC or local code."""
        party = self.party
        return (party.lei or party.bic or (party.local.code if party.local else "")) if party else ""

    @property
    def names(self) -> set[str]:
        """The references and links of which two related messages share at least one."""
        return {self.reference, self.group, *self.cited, *self.links} - {""}


class CorrectedTrade(BaseModel, frozen=True):
    """The trade that a message corrects or cancels. role: its sender's.

    references: first that of the original.
    """

    broker: str
    investor: str
    role: Role
    references: tuple[str, ...]

    @property
    def sender(self) -> str:
        """The LEI of the firm that corrects the trade."""
        return self.broker if self.role is Role.BROKER else self.investor


class WaitingMessage(BaseModel, frozen=True):
    """A message that waits. Times are in microseconds since 1970.

    turn: orders an institution's messages; a resend inherits it. original: the outline's target or, if that
    was itself superseded while waiting, what that was to replace. codes: empty if it only waits its turn.
    """

    client: str
    source: str
    raw: int
    institution: str
    turn: int
    deadline: int
    mapping: str
    echo: dict[str, str]
    outline: MessageOutline
    original: str = ""
    codes: tuple[UnknownCode, ...] = ()
    is_request: bool = False  # the original may have been agreed when this correction arrived
    corrects: CorrectedTrade | None = None
    booking: str = ""  # its deal, funds and quantities, if it is a new trade that only waits its turn
    followers: tuple[tuple[str, MessageOutline], ...] = ()  # such trades that were changed behind this one

    @property
    def group(self) -> PartGroup:
        """The key under which the message's other parts, if any, are held."""
        return self.client, self.mapping, self.outline.group

    @property
    def displaces_part(self) -> bool:
        """Whether it corrects any held part with its number, which then must not complete the set."""
        return bool(self.codes) and self.outline.has_head and self.outline.number is not None


class SupersededMessage(BaseModel, frozen=True):
    """A message that was replaced or cancelled while it waited, or after its deadline.

    by: the reference of the message that did; empty while it has only expired, and may be sent again.
    is_overwritten: that message took its reference or its place in a set, without naming it.
    A cancellation that ended such messages is recorded too, as cancelled by itself.
    """

    source: str
    outline: MessageOutline
    by: str = ""
    is_cancelled: bool = False
    is_overwritten: bool = False


def save(connection: sqlite3.Connection, one: WaitingMessage) -> None:
    """Store a waiting message, and record it as answered without the ledger."""
    names = "\n".join(("", *sorted(one.outline.names.union(one.outline.funds, [one.original])), ""))
    detail = one.model_dump_json(exclude={"client", "raw"}, exclude_defaults=True)
    connection.execute(
        "INSERT OR REPLACE INTO waiting_message VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
        (one.client, one.source, one.raw, one.institution, one.turn, one.deadline, names, detail),
    )
    if one.codes:
        save_setting(connection, f"{_WAITED}{one.institution}/{one.turn:018}/{one.source}", one.codes[0].kind)
    record_message(
        connection,
        one.source,
        one.client,
        MessageState.ANSWERED,
        mapping=one.mapping,
        echo={**one.echo, REPLACES: one.original},
        raw=one.raw,
        reference=one.outline.reference,
    )


def delete(connection: sqlite3.Connection, one: WaitingMessage) -> None:
    """Delete a message that waits no longer."""
    query = "DELETE FROM waiting_message WHERE client = ? AND source = ?"
    connection.execute(query, (one.client, one.source))


def delete_of_day(connection: sqlite3.Connection) -> Counter[str]:
    """Delete the waiting messages of the arrivals in the temporary table `day_raw`; count them by client."""
    query = "DELETE FROM waiting_message WHERE raw IN (SELECT raw FROM day_raw) RETURNING client"
    return Counter(client for (client,) in fetch_all(connection, query))


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's waiting messages to another client name."""
    connection.execute("UPDATE waiting_message SET client = ? WHERE client = ?", (new, old))


def count_waiting(connection: sqlite3.Connection, institution: str) -> tuple[int, int]:
    """Return the number of an institution's waiting messages, and their last turn."""
    query = "SELECT COUNT(*), IFNULL(MAX(turn), 0) FROM waiting_message WHERE institution = ?"
    [(count, turn)] = fetch_all(connection, query, institution)
    return count, turn


def list_institutions(connection: sqlite3.Connection) -> set[str]:
    """Return the LEIs of the institutions that have a waiting message."""
    return {lei for (lei,) in fetch_all(connection, "SELECT DISTINCT institution FROM waiting_message")}


def list_sources(connection: sqlite3.Connection) -> set[str]:
    """Return the sources of all waiting messages."""
    return {source for (source,) in fetch_all(connection, "SELECT source FROM waiting_message")}


def list_arrivals(connection: sqlite3.Connection) -> list[tuple[int, str, str, int]]:
    """List number, client, institution and first deadline of the read arrivals in which a message waits."""
    query = """SELECT raw, raw.client, institution, MIN(deadline) FROM waiting_message
        CROSS JOIN raw ON raw.id = raw WHERE state <> 'stored' GROUP BY raw ORDER BY MIN(turn)"""
    return fetch_all(connection, declare(query, "raw"))


def list_waiting(connection: sqlite3.Connection, institution: str) -> list[WaitingMessage]:
    """List an institution's waiting messages in order."""
    return _load(connection, "institution = ?", institution)


def list_waits(
    connection: sqlite3.Connection, institution: str, span: tuple[int, int]
) -> list[tuple[int, str, str]]:
    """List turn, source and kind of code of the messages that began to wait in a span of microseconds."""
    bounds = (f"{_WAITED}{institution}/{max(one, 0):018}" for one in span)
    rows = fetch_all(connection, "SELECT name, value FROM setting WHERE name >= ? AND name < ?", *bounds)
    return [(int(name.split("/")[2]), name.split("/")[3], kind) for name, kind in rows]


def list_in_arrival(connection: sqlite3.Connection, raw: int) -> list[WaitingMessage]:
    """List the waiting messages of one arrival in order."""
    return _load(connection, "raw = ?", raw)


def list_named(
    connection: sqlite3.Connection, institution: str, names: Iterable[str]
) -> list[WaitingMessage]:
    """List in order an institution's waiting messages that have one of these references or links."""
    among = """rowid IN (SELECT own.rowid FROM json_each(?) CROSS JOIN waiting_message AS own
        WHERE institution = ? AND instr(names, value))"""
    return _load(connection, among, json.dumps([f"\n{name}\n" for name in names]), institution)


def list_namesakes(connection: sqlite3.Connection, institution: str, reference: str) -> list[WaitingMessage]:
    """List an institution's waiting messages whose own reference this is, with or without a date."""
    among = "institution = ? AND (instr(names, ?) OR instr(names, ?))"
    found = _load(connection, among, institution, f"\n{reference}\n", f"\n{reference}(")
    return [one for one in found if remove_date(one.outline.reference) == reference]


def has_waiting_part(connection: sqlite3.Connection, institution: str, group: PartGroup) -> bool:
    """Return whether a part of a multi-part message waits."""
    named = list_named(connection, institution, [group[2]])
    return any(one.group == group for one in named)


def find(connection: sqlite3.Connection, client: str, source: str) -> WaitingMessage | None:
    """Return a client's message if it waits."""
    return next(iter(_load(connection, "client = ? AND source = ?", client, source)), None)


def _load(connection: sqlite3.Connection, condition: str, *values: str | int) -> list[WaitingMessage]:
    query = f"""SELECT json_set(detail, '$.client', client, '$.raw', raw) FROM waiting_message
        WHERE {condition} ORDER BY turn"""  # noqa: S608 - constants
    return [WaitingMessage.model_validate_json(text) for (text,) in fetch_all(connection, query, *values)]
