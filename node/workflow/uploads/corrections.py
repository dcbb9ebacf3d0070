"""Corrects a rejected message: the same bytes arrive once more for their own client, with a user's cells.

Nothing is retyped. So the message keeps its reference, its kind and all that it states; its client gets the
answers; and resends, corrections and cancellations find it like any other message of that client.

A rejection has one correction, whose origin follows from its id. If that is rejected too, it is a new
rejection. Of a file, only the rejected trade goes on.
"""

import hashlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from enum import StrEnum
from functools import cached_property
from typing import Final, NamedTuple

from adapters.corrected_cells import is_curable
from adapters.errors import YakujoError
from adapters.format import NativeMessage
from adapters.link import Arrival
from canonical.derived_references import is_own_reference
from canonical.message import Kind, Message
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.core.store import decrypted_table, raw_table
from node.pipeline.clients.action_origins import STAFF_PREFIX
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.fingerprints import CONTENT
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    decode_authenticated,
    decode_with_sources,
)
from node.pipeline.clients.table_client import RejectedRows, StoppedRows, TableClient, TableTrade
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.pending_submissions import find_pending
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.same_trade import is_other_order, is_other_trade, may_repeat
from node.pipeline.history.trade_outline import OUTLINES, add_up, echo_outlines, outline_messages
from node.pipeline.inbound.corrected_trades import CorrectedTrades, find_repeated, is_standing, list_readings
from node.pipeline.inbound.failed_messages import read_references
from node.pipeline.inbound.restated_deals import LaterDeals, read_deal
from node.pipeline.tables.answered_file import FileAnswers, attach_answers, read_answers, split_answers
from node.pipeline.tables.changes.keyed_rows import KEYED_ROWS
from node.pipeline.tables.columns.meanings import REFERENCE
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.reporting.breaks.rejections.continued_rejections import (
    list_continuations,
    list_rejected_sources,
    name_correction,
)
from node.reporting.breaks.rejections.rejections import ScannedRejection
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.uploads.edit_effects import CellChange, find_idle_edits, list_changes
from node.workflow.uploads.rejected_cells import (
    CellRole,
    RejectedCell,
    iter_table_cells,
    list_message_cells,
)

LATER_BYTES_MAX: Final = 2_000_000  # of a link's later tables, which are all read for the same references
ROWS_MAX: Final = 200  # of one rejection; of more, only the faulty ones are shown


class Obstacle(StrEnum):
    """Why a message cannot be corrected on the page. Each has a text that says what to do instead."""

    ENDED = "ended"  # it was corrected, sent again, cancelled or dismissed
    UPLOAD = "upload"  # a user has sent it
    UNREAD = "unread"  # its bytes are undecodable, unsigned, gone, or several fragments
    IDENTITY = "identity"  # its reference or kind is the fault
    PROVIDER = "provider"  # nothing is wrong with it
    OUTDATED = "outdated"  # a later message has used or cited its reference
    KIND = "kind"  # the correction would make it another message
    CITATION = "citation"  # the correction cites no accepted message
    JOINS = "joins"  # the correction would send rows that were not rejected


class CorrectedMessage(NamedTuple):
    """A message as it is read with a user's cells. It can be sent if it has no obstacle and no problem.

    messages: empty if only the store can complete them. new_trades: whether they only state new trades.
    repeats: the other references under which the firm may have sent the same trade.
    changes: read back from the corrected bytes. idle: the edits without effect, which are errors.
    """

    arrival: Arrival | None = None
    obstacle: Obstacle | None = None
    problems: tuple[Problem, ...] = ()
    messages: tuple[tuple[Message, ...], ...] = ()
    new_trades: bool = False
    repeats: tuple[str, ...] = ()
    changes: tuple[CellChange, ...] = ()
    idle: tuple[RejectedCell, ...] = ()


class CorrectableMessage:
    """A firm's rejected message in one snapshot of the store. unresolved: all of its open rejections."""

    def __init__(
        self, view: StoreReader, lei: str, rejection: ScannedRejection, unresolved: Iterable[ScannedRejection]
    ) -> None:
        self.rejection, self._view, self._lei = rejection, view, lei
        self._beside = [one for one in unresolved if one.client == rejection.client]
        self._parser = MessageParser(MasterDataIndex(view.network_state))
        self._origin, self._stored = "", b""
        self._client: Client | None = None
        self._read = list[tuple[NativeMessage, str]]()
        settings = next((one for one in view.settings.clients if one.name == rejection.client), None)
        with suppress(YakujoError):  # a mapping that is being edited, or a lost archive, has its own alarm
            if settings is not None and rejection.arrival:
                self._client = build_client(settings, view.network_state.now, view.settings.provider_bic)
                _, self._origin, _, self._stored = raw_table.read_receipt(view.connection, rejection.arrival)
                digest = raw_table.read_column(view.connection, rejection.arrival, "digest")
                self._read = decode_authenticated(self._client, digest, self._stored, self._parser)
        self._number = next((at for at, one in enumerate(self._read) if one[1] == rejection.source), None)

    @cached_property
    def cells(self) -> list[RejectedCell]:
        """Its values, with the faulty ones marked; none if it cannot be read again."""
        if self._file is None or not self._all_cells or len(self._lines) <= ROWS_MAX:
            return self._all_cells
        faulty = {one.line for one in self._all_cells if one.problems}
        return [one for one in self._all_cells if one.line in faulty]

    @cached_property
    def _all_cells(self) -> list[RejectedCell]:
        problems = self.rejection.refusal.problems
        if self._client is None or self._number is None:
            return []
        if self._file is not None:
            return list(iter_table_cells(self._file, self._lines, problems))
        name = self._client.mapping_name(self._message.message)
        if name is None or isinstance(self._client, TableClient):
            return []
        return list_message_cells(self._client, name, self._message, self.rejection.source, problems)

    @cached_property
    def obstacle(self) -> Obstacle | None:
        """The reason why no correction of it can be sent, if there is one."""
        problems = self.rejection.refusal.problems
        if self.rejection.client.startswith(STAFF_PREFIX):
            return Obstacle.UPLOAD
        # The provider retries a message that it has set aside, and the two would be one trade twice.
        if any(one.rule is Rule.UNAVAILABLE for one in problems):
            return Obstacle.PROVIDER
        if not self.cells or self._has_format_fault():
            return Obstacle.UNREAD
        # The firm's system could never correct or cancel a trade under a reference that a user has chosen.
        if any(one.problems and one.role is CellRole.IDENTITY for one in self.cells):
            return Obstacle.IDENTITY
        if self._file is None and not self._read_kind(self._message, self.rejection.source):
            return Obstacle.IDENTITY
        return Obstacle.OUTDATED if self._is_outdated(self._names) else None

    def correct(self, texts: Mapping[str, str]) -> CorrectedMessage:
        """Read it with other texts in some cells, by their keys."""
        if self.obstacle is not None:
            return CorrectedMessage(obstacle=self.obstacle)
        editable = {one.key: one for one in self.cells if one.is_editable}
        if not texts.keys() <= editable.keys():
            return CorrectedMessage(obstacle=Obstacle.KIND)
        # The replacement of an unknown or rejected message may be taken for a new trade.
        cited = (text for key, text in texts.items() if editable[key].role is CellRole.CITATION)
        if not all(map(self._is_known, cited)):
            return CorrectedMessage(obstacle=Obstacle.CITATION)
        assert self._client is not None
        head = self._build_head(texts)
        if isinstance(head, Obstacle):
            return CorrectedMessage(obstacle=head)
        raw = attach_answers(head, split_answers(self._stored)[1])
        origin = name_correction(self._origin, self.rejection.id)
        judged = self._judge(Arrival(self._client.name, origin, raw, is_named=True))
        edited = [one for one in self.cells if one.key in texts]
        if judged.arrival and (idle := find_idle_edits(self._client, self._parser, raw, edited)):
            judged = CorrectedMessage(idle=idle)
        return judged._replace(changes=list_changes(self._all_cells, self._read_back(raw)))

    def _read_back(self, raw: bytes) -> list[RejectedCell]:
        """List the cells of a correction, as its bytes state them."""
        assert self._client is not None
        if (file := self._open_table(raw)) is not None:
            return list(iter_table_cells(file, self._lines, ()))
        [message] = self._client.decode(raw)
        name = self._client.mapping_name(message.message) or ""
        return list_message_cells(self._client, name, message, self.rejection.source, ())

    def _build_head(self, texts: Mapping[str, str]) -> FileAnswers | Obstacle:
        """Describe the correction, on top of those that its arrival has had before."""
        assert self._client is not None
        earlier, name = self._head, self._client.mapping_name(self._message.message) or ""
        content = self._client.echo(name, self._message).get(CONTENT, self.rejection.source) if name else ""
        outlines = echo_outlines(self.rejection.outlines or ())[OUTLINES]
        head = earlier.model_copy(
            update={
                "original": earlier.original or self._origin,
                "corrections": (*earlier.corrections, dict(texts)),
                "number": earlier.number if earlier.corrections else self._number,
                "outlines": earlier.outlines if earlier.corrections and self._file is None else outlines,
                "contents": tuple(filter(None, (*earlier.contents, content))),
            }
        )
        return head if self._file is None else self._select_rows(self._file, head)

    def _select_rows(self, before: LinkFile, head: FileAnswers) -> FileAnswers | Obstacle:
        """Name the trades of a corrected table that go on: those that have the rejected rows."""
        if (after := self._open_table(attach_answers(head, split_answers(self._stored)[1]))) is None:
            return Obstacle.UNREAD
        own = set(self._lines)
        going = [part for one in after.drafts if own & _list_lines([one]) for part in after.list_parts(one)]
        # A row that is left out as no trade would be lost without a word.
        if not own <= _list_lines(going):
            return Obstacle.KIND
        # A row that cancels or corrects a trade, or may do so by its sign, must not become a new one.
        if not _list_changing(before, own) <= _list_changing(after, own):
            return Obstacle.KIND
        # A corrected row may join its block's other rows, but only if those are still rejected too.
        stopped = {one.source for one in self._beside if one.arrival == self.rejection.arrival}
        allowed = {line for one, source in self._read if source in stopped for line in self._find_lines(one)}
        references = {name for one in going for name in one.names}
        if not _list_lines(one for one in after.drafts if one.names & references) <= allowed:
            return Obstacle.JOINS
        if self._is_outdated(references - self._names):
            return Obstacle.OUTDATED
        rejected = {*head.rejected, *self._iter_rejected_names()} - references - self._list_corrected_names()
        return head.model_copy(
            update={"references": (*sorted(references),), "rejected": (*sorted(rejected),)}
        )

    def _iter_rejected_names(self) -> Iterator[str]:
        """Yield the names of the file's other rejected trades: a rebooking depends on its cancellation."""
        sources = list_rejected_sources(self._view.connection, self.rejection.client, self.rejection.arrival)
        for one, source in self._read:
            if source in sources and source != self.rejection.source:
                yield from one.names if isinstance(one, StoppedRows) else ()
                yield from one.draft.names if isinstance(one, TableTrade) else ()

    def _list_corrected_names(self) -> set[str]:
        """List the file's trades that a correction has sent, and that were not rejected again."""
        names = {name for head in self._corrections for name in head.references}
        return names - {one.reference for one in self._beside}

    def _judge(self, arrival: Arrival) -> CorrectedMessage:
        """Read a correction as the node will, as far as that needs no store."""
        assert self._client is not None
        client, digest = self._client, hashlib.sha256(arrival.raw).hexdigest()
        decoded = decode_with_sources(client, digest, arrival.raw, self._parser)
        if self._file is None and self._read_kind(*decoded[0]) != self._read_kind(
            *self._read[self._number or 0]
        ):
            return CorrectedMessage(obstacle=Obstacle.KIND)
        items = [item for one in decoded for item in self._parser.items_of_message(client, *one)]
        if problems := [
            each for one in items if isinstance(one, DirectReply) for each in one.answer.problems
        ]:
            return CorrectedMessage(problems=tuple(problems))
        if not items or not all(isinstance(one, ParsedSubmission | UnresolvedMessage) for one in items):
            return CorrectedMessage(obstacle=Obstacle.KIND)
        groups = tuple(filter(None, map(self._list_messages, items)))
        new = [one for one in groups if not one[0].replaces and not self._is_own(one[0].reference)]
        deals = list(filter(None, (read_deal(self._lei, one) for one in new)))
        is_plain = all(
            isinstance(one, ParsedSubmission)
            and KEYED_ROWS not in one.echo
            and not client.is_cumulative(one.name)
            for one in items
        )
        return CorrectedMessage(
            arrival,
            messages=groups,
            new_trades=is_plain and len(deals) == len(items),
            repeats=(*sorted({name for one in new for name in self._iter_repeats(one, arrival)}),),
        )

    def _list_messages(self, item: object) -> tuple[Message, ...]:
        if isinstance(item, UnresolvedMessage) and self._client is not None:
            return self._parser.check(self._client, item.name, (item.decoded,), item.source).messages
        return item.submission.messages if isinstance(item, ParsedSubmission) else ()

    def _read_kind(self, message: NativeMessage, source: str) -> tuple[object, ...]:
        """Return what a correction must keep of a message; nothing if its reference or kind is unreadable."""
        assert self._client is not None
        name = self._client.mapping_name(message.message) or ""
        mapped = self._parser.check(self._client, name, (message,), source).mapped
        if not mapped.kinds or not mapped.reference:
            return ()
        reference = mapped.reference if is_own_reference(mapped.reference, source) else ""
        was_replacement = self.rejection.change is not None and not self.rejection.change.is_cancellation
        is_replacement = bool(mapped.document.get("replaces"))
        is_original = source == self.rejection.source  # which may lack the reference that it replaces
        return (
            reference,
            Kind.CANCELLATION in mapped.kinds,
            is_replacement or (is_original and was_replacement),
        )

    def _has_format_fault(self) -> bool:
        """Return whether its format has found a fault that no cell's value cures."""
        faults = () if self._file is not None else self._message.problems
        return not all(is_curable(self._message, one) for one in faults)

    def _is_own(self, reference: str) -> bool:
        return resolve_sent(self._view.connection, self._lei, reference).submitted is not None

    def _is_known(self, reference: str) -> bool:
        """Return whether the firm or a counterparty has an accepted message with a reference."""
        firms = (self._lei, *self._parser.directory.partners(self._lei))
        return any(resolve_sent(self._view.connection, lei, reference).submitted for lei in firms)

    def _iter_repeats(self, messages: tuple[Message, ...], arrival: Arrival) -> Iterator[str]:
        """Yield the references of the firm's other trades that a corrected one may repeat."""
        if (deal := read_deal(self._lei, messages)) is None:
            return
        connection, client = self._view.connection, self.rejection.client
        sent = Submission(sender=self._lei, source=self.rejection.source, messages=messages)
        # Since the rejection, somebody may have sent it again with other values, or in pieces.
        later = self._stated.list_after(self._first_arrival, deal)
        pieces = [one for one in later if not is_other_order(deal.orders, one.orders)]
        is_whole = add_up(one.quantity for one in pieces) == deal.quantity
        yield from (one.names[0] for one in pieces if is_whole or may_repeat(deal, one))
        # The rejected message may itself be a repeat. Equal lots at another price are further trades.
        readings = list_readings(deal, read_answers(arrival.raw))
        for other in (read_deal(self._lei, one.messages) for one in self._stated.list_recent(deal.isin)):
            if other is None or other.price != deal.price or other.names[0] in deal.names:
                continue
            if any(may_repeat(one, other) for one in readings) and is_standing(
                connection, sent, other.names[0]
            ):
                yield other.names[0]
        corrected = CorrectedTrades().list_outlines(connection, client)
        yield from filter(None, [find_repeated(connection, sent, deal, corrected)])

    @cached_property
    def _stated(self) -> LaterDeals:
        connection = self._view.connection
        return LaterDeals(connection, self._lei, raw_table.read_sender(connection, self._first_arrival)[1])

    def _is_outdated(self, names: set[str]) -> bool:
        """Return whether a later message has one of these references, or cites one: it has the last word."""
        connection, arrival = self._view.connection, self.rejection.arrival
        for name in names:
            if resolve_sent(connection, self._lei, name).is_used_after(
                arrival, self.rejection.outlines or ()
            ):
                return True
            if not all(map(self._is_other_trade, find_pending(connection, self._lei, name))):
                return True
        sent = set(map(remove_date, names))
        return bool(names) and not all(sent.isdisjoint(one or sent) for one in self._iter_later_names(sent))

    def _is_other_trade(self, later: Submission) -> bool:
        return is_other_trade(self.rejection.outlines or (), outline_messages(self._lei, later.messages))

    def _iter_later_names(self, names: set[str]) -> Iterator[set[str] | None]:
        """Yield the references in the client's later messages, rejected ones too; None for too many."""
        assert self._client is not None
        connection, client, first = self._view.connection, self._client, self.rejection.arrival
        file, size = split_answers(self._stored)[1], 0
        if isinstance(client, TableClient):  # a workbook's bytes do not show its texts
            later = (one[3] for one in raw_table.iter_latest(connection, client.name, first + 1))
        else:
            found = (raw_table.find_containing(connection, client.name, one.encode(), first) for one in names)
            later = (one[2] for some in found for one in some)
        for stored in (one for one in later if split_answers(one)[1] != file):
            size += len(stored)
            if size > LATER_BYTES_MAX and isinstance(client, TableClient):
                yield None
                return
            digest = hashlib.sha256(stored).hexdigest()
            for one, source in decode_with_sources(client, digest, stored, self._parser):
                if not any(map(self._is_other_trade, decrypted_table.submissions_of(connection, source))):
                    yield {"", *map(str, read_references(client, one, source)), *_list_names(one)}

    @cached_property
    def _names(self) -> set[str]:
        """Its own references, and that of the trade that it changes."""
        change = self.rejection.change
        names = {self.rejection.reference, change.target if change else "", *_list_names(self._message)}
        return names - {""}

    @property
    def _message(self) -> NativeMessage:
        assert self._number is not None
        return self._read[self._number][0]

    @cached_property
    def _first_arrival(self) -> int:
        original = read_answers(self._stored).original
        first = raw_table.find(self._view.connection, self.rejection.client, original) if original else None
        return first or self.rejection.arrival

    @cached_property
    def _corrections(self) -> list[FileAnswers]:
        """The corrections of the same table so far, oldest first."""
        origin = read_answers(self._stored).original or self._origin
        is_table = isinstance(self._client, TableClient)
        found = list_continuations(self._view.connection, self.rejection.client, origin) if is_table else []
        return [one for one in found if one.corrections]

    @cached_property
    def _head(self) -> FileAnswers:
        """Its arrival's header. A table has all cells that were corrected: a faulty row may stop others."""
        head = read_answers(self._stored)
        latest = self._corrections[-1] if self._corrections else head
        return head.model_copy(update={"corrections": latest.corrections})

    @cached_property
    def _file(self) -> LinkFile | None:
        return self._open_table(attach_answers(self._head, split_answers(self._stored)[1]))

    def _open_table(self, stored: bytes) -> LinkFile | None:
        if not isinstance(self._client, TableClient):
            return None
        file = self._client.open_file(stored, self._view.network_state)
        return file if isinstance(file, LinkFile) else None

    @cached_property
    def _lines(self) -> Sequence[int]:
        return sorted(self._find_lines(self._message))

    def _find_lines(self, message: NativeMessage) -> set[int]:
        """Return the lines of a table's rows that one rejection is about."""
        if isinstance(message, TableTrade):
            return _list_lines(message.parts)
        if isinstance(message, StoppedRows):
            return set(message.lines)
        drafts = self._file.drafts if self._file and isinstance(message, RejectedRows) else ()
        wanted = set(self._head.references)  # a file that went on before was only about these
        return _list_lines(one for one in drafts if not wanted or one.names & wanted)


def _list_lines(drafts: Iterable[Draft]) -> set[int]:
    return {row.line for draft in drafts for row in (*draft.sources, *draft.removed)}


def _list_changing(file: LinkFile, lines: set[int]) -> set[tuple[int, bool]]:
    """List those of some lines that may change an earlier trade, each with whether it cancels."""
    changing = (one for one in file.drafts if file.may_change(one))
    return {(line, one.cancels) for one in changing for line in _list_lines([one]) & lines}


def _list_names(message: NativeMessage) -> set[str]:
    """List the numbers and keys in a table's rows. A generated reference may be that of an equal trade."""
    parts = message.parts if isinstance(message, TableTrade) else ()
    return {name for one in parts for name in (str(one.terms.get(REFERENCE, "")), *one.row_keys)}
