"""Read accepted messages again with the node's readers, and compare them with what is on the ledger."""

import json
import re
import sqlite3
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from adapters.clock import SYSTEM_CLOCK, use_clock
from adapters.mapping.reader.multipart import is_head
from canonical.submission import Submission
from node.consortium.network_state.state import NetworkState
from node.core.store import decrypted_table, raw_table
from node.core.store.connections import fetch_all
from node.core.store.part_table import HeldPart, PartGroup
from node.core.store.raw_table import StoredArrival
from node.operations.upgrade.message_comparison import MessageComparison
from node.operations.upgrade.trial_report import Change, TrialReport
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import (
    MessageParser,
    ParsedCustodianResponse,
    ParsedSubmission,
    UnresolvedMessage,
    reject_custodian_response,
    reject_valid_message,
)
from node.pipeline.history.message_state import WHOLE, MessageState
from node.pipeline.inbound.failed_messages import FailedMessage, read_one_by_one
from node.pipeline.inbound.multipart import digest_parts, locate_numbered_part
from node.pipeline.inbound.steps.citations import check_citations
from node.pipeline.inbound.steps.counterparty import find_counterparty
from node.pipeline.inbound.stored_sources import ReadItem, keep_stored_sources
from node.pipeline.settlement.records.records import find_instruction
from node.pipeline.settlement.status.custodian_responses import check_cancelled_terms
from node.pipeline.terms.code_lookup import MasterDataIndex

_RECORDS: Final = "SELECT source, fate, echo FROM submission WHERE raw = ?"
_PARTS: Final = """SELECT COUNT(*) FROM submission
    WHERE fate = 'part' AND json_extract(echo, '$."@whole"') = ? AND client = ?"""

GatheredParts = defaultdict[tuple[str, str], list[UnresolvedMessage]]
"""The parts read so far of messages that are not yet whole, by client and source. They may span batches."""


class _Accepted(NamedTuple):
    """A message that the node took. submission: None if it was only recorded. whole: if it was a part."""

    submission: Submission | None
    whole: str | None


class MessageTrial:
    """Tries the arrivals in an extract of the store."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        state: NetworkState,
        clients: Mapping[str, Client],
        report: TrialReport,
        parts: GatheredParts,
    ) -> None:
        self._connection, self._state, self._clients, self._report = connection, state, clients, report
        self._parser = MessageParser(MasterDataIndex(state))
        self._parts, self._comparison = parts, MessageComparison(connection)

    def try_arrival(self, number: int) -> None:
        """Read an arrival at its own time, so that the clock makes no difference."""
        name, received = raw_table.read_sender(self._connection, number)
        if name not in self._clients:
            return
        digest = raw_table.read_column(self._connection, number, "digest")
        content = raw_table.read_column(self._connection, number, "bytes")
        with use_clock(replace(SYSTEM_CLOCK, microseconds=lambda: received)):
            self._read(self._clients[name], StoredArrival(number, name, digest, content))

    def _read(self, client: Client, arrival: StoredArrival) -> None:
        records = self._load_records(client, arrival.id)
        accepted = {source: record for source, record in records.items() if record is not None}
        if not accepted:
            return
        items = list(read_one_by_one(self._parser, client, arrival))
        by_source = {item.source: item for item in keep_stored_sources(self._connection, arrival, items)}
        linked = {record.whole for record in accepted.values()}
        if unlinked := accepted.keys() - by_source.keys() - linked:
            by_source |= self._join_parts(client, arrival, items, unlinked)
        for source, record in accepted.items():
            if source in by_source and (item := self._complete(client, by_source[source], record)):
                # A message that came in parts stands for all of them.
                parts = self._parts.pop((client.name, record.whole or ""), ())
                self._compare(client, arrival, item, record.submission, len(parts) or 1)

        # The rejection of a whole file, or of several rows, has a source of its own.
        unknown = (item for source, item in by_source.items() if source not in records)
        if rejection := next(filter(_find_rejection, unknown), None):
            self._compare(client, arrival, rejection, None, len(accepted.keys() - by_source.keys()) or 1)

    def _join_parts(
        self, client: Client, arrival: StoredArrival, items: Sequence[ReadItem], sources: Collection[str]
    ) -> dict[str, ReadItem]:
        """Read the messages whose parts all came in this arrival, and which alone have a record."""
        groups = defaultdict[PartGroup, list[tuple[HeldPart, UnresolvedMessage]]](list)
        for number, item in enumerate(items):
            if isinstance(item, UnresolvedMessage) and (rule := client.mapping(item.name).parts):
                if place := locate_numbered_part(client.name, item.name, rule, item.decoded):
                    held = HeldPart(place.number, place.total, arrival.id, number, "", arrival.digest)
                    groups[place.group].append((held, item))
        found = dict[str, ReadItem]()
        for (_, name, _), parts in groups.items():
            parts.sort(key=lambda part: part[0].number)
            if (source := digest_parts(held for held, _ in parts)) in sources:
                read = self._parser.read(client, name, [item.decoded for _, item in parts], source, None)
                found.update(zip([source], read, strict=False))
        return found

    def _load_records(self, client: Client, arrival: int) -> dict[str, _Accepted | None]:
        """Return what became of an arrival's messages, by source; None unless it was accepted."""
        records, lei = dict[str, _Accepted | None](), client.institution.lei
        for source, state, echo in fetch_all(self._connection, _RECORDS, arrival):
            whole = json.loads(echo).get(WHOLE)
            if found := decrypted_table.submissions_by(self._connection, whole or source, lei, accepted=True):
                records[source] = _Accepted(found[0][1], whole)
            else:
                records[source] = _Accepted(None, None) if state == MessageState.RECORDED else None
        return records

    def _complete(self, client: Client, item: ReadItem, record: _Accepted) -> ReadItem | None:
        """Read a message that needs its other parts or a cited message; None while they are missing."""
        if not isinstance(item, UnresolvedMessage) or record.submission is None:
            return item
        mapping, parts, counterparty = client.mapping(item.name), [item.decoded], None
        if record.whole is not None and (rule := mapping.parts) is not None:
            gathered = self._parts[client.name, record.whole]
            gathered.append(item)
            if len(gathered) != fetch_all(self._connection, _PARTS, record.whole, client.name)[0][0]:
                return None
            parts = sorted((part.decoded for part in gathered), key=lambda part: not is_head(rule, part))
        elif not client.is_part(item.name, item.decoded):
            is_response = mapping.looks_up or mapping.looks_up_own
            partners = self._parser.partners(client.institution) if is_response else ()
            found = find_counterparty(self._connection, client.institution, mapping, item.decoded, partners)
            if found is None:
                return None
            parts, counterparty = [found.decoded], found.lei
        return next(self._parser.read(client, item.name, parts, record.submission.source, counterparty), None)

    def _compare(
        self, client: Client, arrival: StoredArrival, item: ReadItem, stored: Submission | None, count: int
    ) -> None:
        name = stored.messages[0].reference if stored else f"raw:{arrival.id}"
        if rejection := _find_rejection(item) or self._find_misfit(client, item, stored):
            problem = rejection.answer.problems[0]
            field = re.sub(r"(line|row|part) \d+|\[\d+\]", "", problem.field)
            example = f"{name}: {rejection.answer.text}"
            self._report.add(client.name, Change.REJECTED, f"{field} {problem.rule}", example, count)
        elif stored is not None:
            read = item.submission if isinstance(item, ParsedSubmission) else None
            role, securities = client.institution.role, self._parser.directory.securities
            if difference := self._comparison.find_difference(stored, read, role, securities):
                field, before, now = difference
                example = f"{name}: {field} was {before}, and is now {now}"
                self._report.add(client.name, Change.READ_DIFFERENTLY, field, example, count)
        self._report.messages[client.name] += count

    def _find_misfit(self, client: Client, item: ReadItem, stored: Submission | None) -> DirectReply | None:
        """Reject a message that does not fit the one that it cites, as the ledger was before it."""
        connection = self._connection
        if isinstance(item, ParsedCustodianResponse) and not item.is_claim:
            record = find_instruction(connection, item.answer.about)
            problem = check_cancelled_terms(record, item.answer, item.confirms) if record else None
            return reject_custodian_response(client, item, problem) if problem else None
        if not isinstance(item, ParsedSubmission) or stored is None:
            return None
        position, _ = decrypted_table.submissions_by(connection, stored.source, stored.sender, accepted=True)[
            0
        ]
        misfit = check_citations(connection, stored, item.echo, position - 1)
        return reject_valid_message(client, item, misfit.problem) if misfit else None


def _find_rejection(item: ReadItem) -> DirectReply | None:
    reply = item.reply if isinstance(item, FailedMessage) else item
    return reply if isinstance(reply, DirectReply) and reply.answer.problems else None
