"""Applies a group of keyed rows: each replaces the row with its key, and the blocks are rebuilt.

A row that the file does not have stays as it is. The rebuilt blocks then take the route of whole trades.
"""

import sqlite3
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from hashlib import sha256
from itertools import count, zip_longest
from typing import Final

from canonical.amounts import total
from canonical.answer import AnswerStatus
from canonical.message import Cancellation, Message
from canonical.problems import Problem
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission, reject_valid_message
from node.pipeline.guests.successor import with_cited_relationship
from node.pipeline.history.message_state import read_local_echoes
from node.pipeline.history.references import resolve
from node.pipeline.history.versions import Messages
from node.pipeline.history.waiting_messages import MessageOutline, SupersededMessage, list_sources
from node.pipeline.inbound.arrival_progress import ArrivalState
from node.pipeline.inbound.steps.link_changes import build_receipt, open_sent_trades
from node.pipeline.inbound.steps.seen_versions import SeenVersions
from node.pipeline.tables.changes.block_rows import (
    FILLS,
    FILLS_JSON,
    BlockError,
    BlockRow,
    arrange_by_number,
    arrange_by_terms,
    build_block,
    split_block,
)
from node.pipeline.tables.changes.identity import IDENTITY, RowIdentity
from node.pipeline.tables.changes.keyed_rows import CITING_ROW, KEYED_ROWS, STATED_KEYS, KeyedRow, KeyedRows
from node.pipeline.tables.changes.outdated_versions import is_outdated_row
from node.pipeline.tables.changes.row_history import RowHistory
from node.pipeline.tables.changes.sent_blocks import SentBlock, find_blocks
from node.pipeline.tables.changes.sent_trades import SentTrades
from node.pipeline.tables.changes.trade_figures import TradeFigures
from node.pipeline.tables.changes.verdicts import Mark
from node.pipeline.tables.columns.unread import AMEND, CANCEL, NEW
from node.pipeline.tables.link_file import build_finding_problem
from node.pipeline.terms.agent_numbers import number_agents
from node.pipeline.terms.upload_defaults import generate_reference

_ALIAS: Final = "alias of"


def apply_keyed_rows(
    connection: sqlite3.Connection,
    client: Client,
    parser: MessageParser,
    ready: ParsedSubmission,
    route: Callable[[ParsedSubmission], ArrivalState],
    record: Callable[[SupersededMessage], None],
) -> ArrivalState | DirectReply:
    """Route the blocks that a group changes, and return its arrival's state; or else the group's reply."""
    group = KeyedRows.model_validate_json(ready.echo[KEYED_ROWS])
    submission = with_cited_relationship(connection, ready.submission, parser.directory)
    if isinstance(submission, Problem):
        return reject_valid_message(client, ready, submission)
    parties = {"broker": submission.messages[0].broker, "investor": submission.messages[0].investor}
    for number, part in group.parts.items():
        messages, problems = _resolve_part(parser, submission.sender, part)
        if problems:
            return reject_valid_message(client, ready, problems[0])
        group.parts[number] = tuple(one.model_copy(update=parties) for one in messages)
    ready = replace(ready, submission=submission)
    cancelled = _take_block_cancellation(connection, client, ready, group)
    changes = _KeyedChanges(connection, client, ready, group, record)
    try:
        blocks = [*cancelled, *changes.rebuild()]
    except BlockError as error:
        changes.note_early_cancellations()
        return changes.reject(error)
    for block in blocks:
        # A row must not join a block before it has left another.
        if (state := route(block)) is not ArrivalState.ORDERED:
            return state if block is blocks[0] else ArrivalState.ORDERED
    changes.note_taken()
    return ArrivalState.ORDERED if blocks else changes.build_receipt()


def resolve_citation(
    connection: sqlite3.Connection, client: Client, ready: ParsedSubmission
) -> ParsedSubmission:
    """Make a single row a keyed one if its own block was sent, and no block has the number that it cites."""
    if CITING_ROW not in ready.echo or ready.is_resend:
        return ready
    echo, first = dict(ready.echo), ready.submission.messages[0]
    echo[KEYED_ROWS] = echo.pop(CITING_ROW)
    [row], sent = (
        KeyedRows.model_validate_json(echo[KEYED_ROWS]).rows,
        open_sent_trades(connection, client, first),
    )
    if any(sent.find_versions(row.key).sent) or not SentBlock(sent, first.reference).list_keys():
        return ready
    return replace(ready, echo=echo)


def _resolve_part(parser: MessageParser, sender: str, part: Messages) -> tuple[Messages, Sequence[Problem]]:
    """Give a group's other messages their ledger form, as the parser has done for the submission."""
    day = terms.trade_date if (terms := getattr(part[0], "terms", None)) else None
    resolved = [parser.directory.for_firm(sender, day).resolve(one, None, sender) for one in part]
    messages = tuple(number_agents(one) for one, _ in resolved)
    return messages, [problem for _, found in resolved for problem in found]


def _take_block_cancellation(
    connection: sqlite3.Connection, client: Client, ready: ParsedSubmission, group: KeyedRows
) -> list[ParsedSubmission]:
    """Remove a group's only citing row if it cancels another block, and return it as a whole trade."""
    citing, first = [one for one in group.rows if one.own_key], ready.submission.messages[0]
    if [one.mark for one in citing] != [Mark.CANCEL] or citing == group.rows:
        return []
    row, sent = citing[0], open_sent_trades(connection, client, first)
    is_own = (
        sum(one.key == row.key for one in group.rows) > 1
        or row.key in SentBlock(sent, first.reference).list_keys()
    )
    if is_own or not any(sent.find_versions(row.key).sent):
        return []
    group.rows.remove(row)
    last = sent.find_versions(row.key).sent[-1]
    if any(isinstance(one, Cancellation) for one in last):  # a growing file repeats the row
        return []
    identity = RowIdentity(
        line=row.line,
        figures=row.cancels,
        action=CANCEL,
        start=CANCEL,
        targets=(row.key,),
        has_errors=row.has_errors,
    )
    echo = {name: text for name, text in ready.echo.items() if name != KEYED_ROWS}
    echo[IDENTITY] = identity.model_dump_json(exclude_defaults=True)
    message = Cancellation(reference=row.key, cancels=row.key, broker=first.broker, investor=first.investor)
    source = sha256(ready.plaintext).hexdigest()
    return [
        replace(ready, echo=echo, source=source).saying(
            replace(ready.submission, source=source, messages=(message,))
        )
    ]


class _KeyedChanges:
    """A group of rows, with the blocks that have or had their keys."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        client: Client,
        ready: ParsedSubmission,
        group: KeyedRows,
        record: Callable[[SupersededMessage], None],
    ) -> None:
        self._connection, self._client, self._ready, self._record = connection, client, ready, record
        self._group, self._first = group, ready.submission.messages[0]
        self._identity = RowIdentity.model_validate_json(ready.echo[IDENTITY])
        self._echo = {name: text for name, text in ready.echo.items() if name != KEYED_ROWS}
        self._sent = open_sent_trades(connection, client, self._first)
        self._rows = _read_versions(group, ready.submission.messages)
        self._blocks = self._find_blocks(self._sent, self._first)
        self._aliases = dict[str, str]()
        if self._identity.is_numbered and self._follow_aliases():
            self._rows = _read_versions(group, ready.submission.messages)
        self._in_force = {key: row for block in self._blocks for key, row in block.rows.items()}
        self._histories = dict[str, RowHistory]()
        self._moves = list[tuple[str, str]]()  # keys with their new blocks

    def _follow_aliases(self) -> bool:
        """Give each row the first key of its history. Return whether any has changed.

        After "A3 amends A1", the row keeps the key A1, and a later one may name it by either.
        """
        sent, has_changed = self._blocks[0].list_keys(), False
        known = set(sent)
        for row in self._group.rows:
            key = self._aliases.get(row.key, row.key)
            if sent and key not in known and self._has_note(key, _ALIAS):
                key = next((one for one in sent if self._has_note(row.key, _ALIAS, one)), key)
            row.key, has_changed = key, has_changed or key != row.key
            known.add(key)
            if row.own_key and row.own_key not in known and row.mark is not Mark.CANCEL:
                self._aliases[row.own_key] = key
        return has_changed

    def rebuild(self) -> list[ParsedSubmission]:
        """Return the blocks that change, old ones first. Raises BlockError."""
        if not all(one.has_keys for one in self._blocks):
            return [self._state_whole_trade()]
        holders = Counter(key for block in self._blocks for key in block.rows)
        for key, rows in self._rows.items():
            if holders[key] > 1:
                raise BlockError("change_ambiguous", rows[0][0].line)
            self._histories[key] = self._open_history(key)
        for key, history in self._histories.items():
            history.apply(self._rows[key])
        found = [self._build(*one) for one in self._iter_changed_blocks()]
        if not found and any(self._is_unordered(key) for key in self._rows):
            raise BlockError("cancels_unclear")
        # The last block has the group's own source: if a crash loses any, the group is applied again.
        for at, one in enumerate(found[:-1]):
            source = sha256(one.plaintext).hexdigest()
            found[at] = replace(one, source=source).saying(replace(one.submission, source=source))
        return found

    def _state_whole_trade(self) -> ParsedSubmission:
        """Replace a block whose rows are not known by key, such as one from the page, only as a whole."""
        if len({one.part for one in self._group.rows}) > 1 or any(one.own_key for one in self._group.rows):
            raise BlockError("keys_unknown")
        return replace(self._ready, echo=self._echo).saying(self._ready.submission)

    def _open_history(self, key: str) -> RowHistory:
        sent = self._sent_versions.get(key, [])
        first = self._rows[key][0][0]
        # A cited row that this block lacks may stand in another, so its change never books anything.
        is_change = not sent and first.mark is not Mark.NEW and not first.own_key
        return RowHistory(
            current=self._in_force.get(key),
            sent=sent,
            was_taken=self._was_taken,
            is_with_other_counterparty=self._is_with_other_counterparty,
            holds_state=self._identity.holds_state,
            was_cancelled=not sent and self._has_note(key),
            is_booked=is_change and (self._identity.holds_state or key in self._rejected_bookings),
            is_block_restated=is_change and self._is_block_restated,
            is_block_rebooked=self._is_block_rebooked,
            highest=self._seen.find_highest([key]) if self._list_versions(key) else None,
            rejected=self._seen.find_rejected([key]) if self._list_versions(key) else 0,
        )

    @cached_property
    def _seen(self) -> SeenVersions:
        block = self._first.reference if self._identity.is_numbered else ""
        return SeenVersions(self._connection, self._client, self._sent.counterparty, block)

    def _list_versions(self, key: str) -> list[int]:
        return [row.version for row, _ in self._rows[key] if row.version is not None]

    def _is_with_other_counterparty(self, key: str) -> bool:
        return any(key in one.rows or not one.has_keys for one in self._blocks_of_other_counterparties)

    @cached_property
    def _blocks_of_other_counterparties(self) -> list[SentBlock]:
        names = [self._first.reference] if self._identity.is_numbered else self._rows.keys() - self._in_force
        found = (one for name in names for one in self._sent.iter_other_counterparties(name))
        others = {sent.counterparty: (sent, like) for sent, like in found}
        return [block for one in others.values() for block in self._find_blocks(*one)]

    def _find_blocks(self, sent: SentTrades, like: Message) -> list[SentBlock]:
        if self._identity.is_numbered:
            return [SentBlock(sent, self._first.reference)]
        return find_blocks(sent, like, {key: _find_security(*own[0]) for key, own in self._rows.items()})

    @cached_property
    def _sent_versions(self) -> dict[str, list[BlockRow | None]]:
        found = defaultdict[str, list[BlockRow | None]](list)
        for block in self._blocks:
            for key in filter(self._rows.__contains__, block.list_keys()):
                if found[key][-1:] == [None] and self._has_note(key, block.number):
                    found[key].pop()  # it has moved to this block, and was not cancelled
                found[key] += block.list_versions(key)
        return found

    @cached_property
    def _is_block_restated(self) -> bool:
        return (
            self._identity.is_numbered and bool(self._in_force) and self._in_force.keys() <= self._rows.keys()
        )

    @cached_property
    def _is_block_rebooked(self) -> bool:
        """Whether a cancelled block comes back with a changed row. Its unchanged rows are then no resends."""
        if self._in_force or any(one.mark is not Mark.NEW for one in self._group.rows):
            return False
        return any(
            not (is_outdated_row(row, stated, sent) or self._was_taken(row))
            for key, sent in self._sent_versions.items()
            for row, stated in self._rows[key]
        )

    @cached_property
    def _rejected(self) -> list[list[KeyedRow]]:
        """The earlier groups about these blocks that were rejected, or that ended while they waited."""
        names = (one.number for one in self._blocks)
        echoes = (read_local_echoes(self._connection, self._client.name, one, KEYED_ROWS) for one in names)
        answered = {source: one for own in echoes for source, one in own.items()}
        waiting = list_sources(self._connection) if answered else ()  # they have their turn later
        return [KeyedRows.model_validate_json(one).rows for at, one in answered.items() if at not in waiting]

    @cached_property
    def _rejected_bookings(self) -> set[str]:
        """The keys of rejected bookings that this group restates in full, so that none of them is lost."""
        known = self._rows.keys() | self._in_force.keys()
        booked = ({one.key for one in rows if one.mark is Mark.NEW} for rows in self._rejected)
        return {key for keys in booked if keys <= known for key in keys}

    def _is_unordered(self, key: str) -> bool:
        """Tell whether a key's rows only cancel it and book it again: its booking may be the older row."""
        (first, _), *later = self._rows[key]
        return first.mark is Mark.CANCEL and len(later) == 1 and first in self._histories[key].applied

    def _iter_changed_blocks(self) -> Iterator[tuple[SentBlock | None, list[BlockRow]]]:
        """Yield each block in force whose rows change, and then each new one, with its rows."""
        now = self._in_force | {key: one.current for key, one in self._histories.items()}
        standing = [one for one in self._blocks if one.trade]
        added = [row for key, row in now.items() if row and key not in self._in_force]
        for row in added if standing else ():
            if others := self._sent.list_allocated(TradeFigures.from_trade(row.summary)):
                raise BlockError(
                    "allocation_used", self._rows[row.key][-1][0].line, stated=others[0].reference
                )
        arrange = arrange_by_number if self._identity.is_numbered else arrange_by_terms
        for block, rows in zip_longest(standing, arrange([one.rows for one in standing], now, added)):
            if block is None or _summarise(rows) != _summarise(block.rows.values()):
                self._check_block(block, rows)
                yield block, rows

    def _check_block(self, block: SentBlock | None, rows: Sequence[BlockRow]) -> None:
        if block and block.trade and rows and self._sent.must_await_consent(block.trade):
            raise BlockError("awaits_consent")
        if block and any(one.key not in self._rows for one in rows) and not block.is_as_sent():
            raise BlockError("block_changed")
        keys = {one.key for one in rows}.union(block.rows if block else ())
        applied = (row for key in keys if key in self._histories for row in self._histories[key].applied)
        last = max(applied, key=lambda row: row.line, default=None)
        quantity = total(one.line.entry.quantity for one in rows)
        if rows and last and last.block_quantity not in (None, quantity):
            raise BlockError("funds_differ", last.line, stated=last.block_quantity, sum=quantity)

    def _build(self, block: SentBlock | None, rows: Sequence[BlockRow]) -> ParsedSubmission:
        """Return a block as the statement or the cancellation of a whole trade."""
        first, echo = self._first, dict(self._echo)
        name = block.number if block else self._name_block(rows)
        messages: Messages = (
            Cancellation(reference=name, cancels=name, broker=first.broker, investor=first.investor),
        )
        if rows:
            messages, fills = build_block(rows, name)
            echo |= {FILLS: FILLS_JSON.dump_json(fills, exclude_none=True).decode()} if fills else {}
        trade, action = self._sent.read(messages), NEW if block is None else AMEND if rows else CANCEL
        echo[IDENTITY] = RowIdentity(
            line=self._group.rows[0].line,
            figures=trade.figures if trade else self._identity.figures,
            action=action,
            start=action,
            is_rebuilt=True,
            mentions=self._identity.mentions,
            changes=self._identity.changes,
            short_changes=self._identity.short_changes,
            row_keys=() if block or self._identity.is_numbered else tuple(one.key for one in rows),
        ).model_dump_json(exclude_defaults=True)
        if block and any(one.key not in self._rows for one in rows):
            echo[STATED_KEYS] = "\n".join(self._rows)
        built = replace(self._ready, echo=echo).saying(replace(self._ready.submission, messages=messages))
        if built.check_size():
            raise BlockError("block_too_large")
        return built

    def _name_block(self, rows: Sequence[BlockRow]) -> str:
        if self._identity.is_numbered:
            return self._first.reference
        names = (generate_reference({}, f"{self._sent.counterparty} {rows[0].key} {one}") for one in count())
        name = next(one for one in names if not self._sent.find_versions(one).sent)
        self._moves += ((one.key, name) for one in rows if one.key in self._in_force)
        return name

    def note_taken(self) -> None:
        """Record the accepted rows, and the rejected ones that they replace, so that none is applied later.

        The ledger has neither a row that changed nothing, nor one that its own file replaced.
        """
        changed = {key for key, one in self._histories.items() if one.applied}
        rejected = (row for rows in (self._rejected if changed else ()) for row in rows)
        rows = [one for one in rejected if one.key in changed and one.mark is not Mark.CANCEL]
        # A correction may have overtaken its row's booking, and is then read again.
        rows = [
            one
            for one in rows
            if one.mark is not Mark.AMEND
            or self._histories[one.key].sent
            or one.key in self._rejected_bookings
        ]
        rows += (
            one
            for one in self._group.rows
            if one.mark in (Mark.AMEND, Mark.CANCEL) or len(self._rows[one.key]) > 1
        )
        for row in rows:
            self._note(row.key, row.digest + row.rebooking, row.occurrence)
        for key in filter(self._list_versions, self._rows):
            self._seen.note(
                key, max(self._list_versions(key)), self._identity.figures.trade_date, self._record
            )
        for move in self._moves:
            self._note(*move)
        for alias, key in self._aliases.items():
            self._note(alias, _ALIAS)
            self._note(alias, _ALIAS, key)
        self.note_early_cancellations()

    def note_early_cancellations(self) -> None:
        """Record each cancellation of a key that was never sent: its booking may still be on the way."""
        for key, history in self._histories.items():
            if not history.sent and all(row.mark is Mark.CANCEL for row, _ in self._rows[key]):
                if key not in self._rejected_bookings and not self._is_with_other_counterparty(key):
                    self._note(key)

    def _note(self, *facts: object) -> None:
        if not self._has_note(*facts):
            name, day = self._name_note(facts), self._identity.figures.trade_date
            outline = MessageOutline(reference=name, kinds=(self._first.kind,), trade_date=day)
            self._record(SupersededMessage(source=name, outline=outline, by=self._first.reference))

    def _was_taken(self, row: KeyedRow) -> bool:
        digests = {row.digest, row.digest + row.rebooking}  # an earlier file may have ended between the two
        return any(self._has_note(row.key, one, row.occurrence) for one in digests)

    def _has_note(self, *facts: object) -> bool:
        return bool(resolve(self._connection, self._client.sender, self._name_note(facts)).records)

    def _name_note(self, facts: Sequence[object]) -> str:
        block = self._first.reference if self._identity.is_numbered else ""
        return sha256(repr((self._sent.counterparty, block, *facts)).encode()).hexdigest()

    def reject(self, error: BlockError) -> DirectReply:
        """Reject the whole group. Without a block's number, the firm needs its keys to find its rows."""
        finding = replace(error.finding, line=error.finding.line or self._group.rows[0].line)
        problem = build_finding_problem(finding, "row", " ".join(self._rows))
        return reject_valid_message(self._client, self._name_answer(self._ready.echo), problem)

    def build_receipt(self) -> DirectReply:
        """Answer a group that changes nothing."""
        status, code = AnswerStatus.CANCELLED, "upload_withdrawn"
        if any(one.current for one in self._histories.values()):
            status, code = AnswerStatus.RECEIVED, "upload_unchanged"
        elif self._in_force:  # "cancelled" would be read as the status of the block
            status, code = AnswerStatus.RECEIVED, "upload_rows_cancelled_before"
        elif self._sent_versions:
            status, code = AnswerStatus.RECEIVED, "upload_cancelled_before"
        return build_receipt(self._client, self._name_answer(self._echo), self._identity, status, code)

    def _name_answer(self, echo: dict[str, str]) -> ParsedSubmission:
        """Return the submission under the reference by which the firm knows its block."""
        name = self._blocks[-1].number if self._blocks else self._first.reference
        messages = (replace(self._first, reference=name, replaces=None),)
        return replace(self._ready, echo=echo, submission=replace(self._ready.submission, messages=messages))


def _read_versions(
    group: KeyedRows, submitted: Messages
) -> dict[str, list[tuple[KeyedRow, BlockRow | None]]]:
    """Return each key's rows, with the version that each states; None for a cancellation."""
    numbers = {one.part for one in group.rows if one.mark is not Mark.CANCEL}
    parts = {one: split_block(group.parts.get(one, submitted), {}) for one in numbers}
    found = defaultdict[str, list[tuple[KeyedRow, BlockRow | None]]](list)
    for row in group.rows:
        stated = parts[row.part][row.index] if row.part in parts else None
        found[row.key].append((row, stated.with_key(row.key) if stated and stated.key != row.key else stated))
    return dict(found)


def _find_security(row: KeyedRow, stated: BlockRow | None) -> str:
    return (stated.summary.terms.instrument.isin or "") if stated else row.cancels.isin


def _summarise(rows: Iterable[BlockRow]) -> dict[str, object]:
    return {one.key: one.summary for one in rows}
