"""Write anew what a client has rejected, with its present settings, as far as it is still true.

A client books what it reads. So a copy that has been replaced or cancelled since stays unsent, and its
successor cites only what the client holds. For example, a client rejects a confirmation and its correction.
It then gets one new confirmation, with the corrected figures.

Of several answers, only the last status is resent. A rejection is not resent once its reference is accepted.
A rejection at intake, and a copy whose amounts were withheld, are not mapped again.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from itertools import islice
from typing import Final, NamedTuple

from adapters.clock import epoch_microseconds
from adapters.errors import YakujoError
from adapters.format import NativeMessage, SentReferences
from canonical.answer import Finality
from canonical.capacities import narrow_to_fund
from canonical.message import Confirmation, InvestorCalculation, Kind, Message, part_reference
from canonical.result import Result, TradeStatus
from node.core.store import decrypted_table, delivery_table, outcome_table, rejected_deliveries, swift_table
from node.core.store.internal_errors import describe_error
from node.core.store.rejected_deliveries import OpenReject, SentDelivery
from node.core.store.set_aside import WorkItem, WorkKind
from node.pipeline.clients.client import Client
from node.pipeline.history.held_copies import CopyRecords
from node.pipeline.outbound.client_holdings import ClientHoldings
from node.pipeline.outbound.client_rejects import find_subject
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.earlier_messages import nothing_withheld
from node.pipeline.outbound.pending_delivery import COPY, REFUSAL, PendingDelivery

_ANEW: Final = ".anew"  # in a delivery's id, before the time of the resend; the id may become a file name
_KINDS: Final = frozenset(one.value for one in Kind)


class RejectedResender:
    """Resends one client's rejected deliveries in one transaction. retry: queues an outcome's answers."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        deliveries: DeliveryRouter,
        client: Client,
        retry: Callable[[sqlite3.Connection, WorkItem], None],
    ) -> None:
        self._connection, self._deliveries, self._client, self._retry = connection, deliveries, client, retry
        self._subject = cache(partial(find_subject, connection, deliveries))
        self._by_reference = defaultdict[str, list[_Copy]](list)
        self._by_cited = defaultdict[str, list[_Copy]](list)
        self._written: dict[str, tuple[object, ...]] = {}  # by the first delivery's id

    def resend(self, reference: str) -> tuple[int, int]:
        """Return how many deliveries were rejected, and how many are queued. Raises RewriteError.

        reference: selects the trade of that message; empty for all.
        """
        connection, name = self._connection, self._client.name
        if not (rejects := self._select(reference)):
            return 0, 0
        delivery_table.bring_back(connection, name, min(one.queued for one in rejects), "")
        for copy in map(self._read, rejected_deliveries.list_copies_since_reject(connection, name)):
            self._by_reference[copy.references.own].append(copy)
            self._by_cited[copy.references.cited].append(copy)
        for reject in rejects:
            [sent] = rejected_deliveries.find_sent(connection, name, reject.id)
            if sent.kind == COPY:
                self._write_copy(self._read(sent))
            elif sent.outcome:
                self._write_answer(sent)
            elif sent.kind == REFUSAL and not self._is_corrected(sent):
                self._keep(sent, self._read(sent).message)
        now = epoch_microseconds()
        for first, columns in self._written.items():
            delivery_table.insert(connection, (f"{first}{_ANEW}{now}", name, *columns, now, None))
        swift_table.close_client_rejects(connection, name, [one.id for one in rejects])
        return len(rejects), len(self._written)

    def _select(self, reference: str) -> list[OpenReject]:
        connection, name = self._connection, self._client.name
        own = [one for one in rejected_deliveries.list_open(connection) if one.client == name]
        if not reference:
            return own
        named = (one for one in own if rejected_deliveries.is_about(connection, name, one.id, reference))
        trades = {one.trade or one.id for one in named}
        return [one for one in own if (one.trade or one.id) in trades]

    def _read(self, sent: SentDelivery) -> "_Copy":
        message = self._client.decode(sent.raw)[0]
        return _Copy(sent, message, self._client.format.read_references(message))

    def _keep(self, sent: SentDelivery, message: NativeMessage) -> None:
        raw = self._client.encode(message)
        self._written[_first_id(sent)] = (sent.kind, sent.outcome, sent.status, sent.source, raw)

    def _is_corrected(self, refusal: SentDelivery) -> bool:
        """Return whether a rejected reference has been accepted since: its rejection would mislead."""
        connection, lei = self._connection, self._client.institution.lei
        references = rejected_deliveries.list_refused_references(connection, refusal.source)
        return any(decrypted_table.has_reference(connection, one, lei, accepted=True) for one in references)

    def _write_answer(self, sent: SentDelivery) -> None:
        """Write what later results have not covered of an answer, and its message's last status."""
        connection, client = self._connection, self._client
        if sent.kind == REFUSAL and self._is_corrected(sent):
            return
        stated = next((one for one in Finality if sent.status.startswith(f"{one} ")), Finality.FINAL)
        outcomes = {sent.outcome: stated.value}
        # The last status may have been left out, because it only repeated the rejected one.
        naming = outcome_table.released_naming(connection, self._subject(sent).trade, sent.source)
        for last, finality in islice(naming, 1):
            outcomes.setdefault(last.id, finality)
        with self._deliveries.collect() as pending:
            for key, finality in outcomes.items():
                item = WorkItem(WorkKind.ANSWER, key, "resending", client.institution.lei, detail=finality)
                self._retry(connection, item)
        answers = [one for one in pending if (one.about[0], one.about[3]) == (sent.kind, sent.source)]
        for name, due, raw in self._encode(answers):
            if due.about[1] == sent.outcome or not delivery_table.exists(connection, name):
                self._written[name] = (*due.about, raw)

    def _write_copy(self, copy: "_Copy") -> None:
        if self._has_ended(copy) or self._is_succeeded(copy):
            return
        missed = self._find_first_missed(copy)
        if missed is not None and copy.references.cancels and not missed.references.cited:
            return  # the client holds nothing that could be cancelled
        message = self._map_again(copy.sent) or copy.message
        # The rejected copy may itself have taken the place of an earlier one.
        if self._client.format.read_references(message).cited:
            message = self._client.format.take_place_of(message, (missed or copy).message)
        self._keep(copy.sent, message)

    def _has_ended(self, copy: "_Copy") -> bool:
        """Return whether the matching's state shows that a copy is no longer true."""
        sent, (trade, sender, record) = copy.sent, self._subject(copy.sent)
        status = outcome_table.last_status(self._connection, trade)
        # A refused request to cancel has ended. A fund stays dropped, whatever becomes of the replacement.
        if copy.references.cancels:
            return record is not None and record.source.kind is Kind.CANCELLATION and not record.live
        # A third party's result is true while the trade keeps its status.
        if sent.status not in _KINDS:
            result = outcome_table.find(self._connection, sent.outcome)
            return isinstance(result, Result) and result.status != status
        if record is None:
            return status in (TradeStatus.CANCEL_AGREED, TradeStatus.CANCELLED)
        # A block's copy outlives the message that it is named after, while that awaits its rebooking.
        version = self._open_records(sender).find_version(copy.references.own)
        is_kept = version is not None and bool(version.cancelled) and not version.trade
        return not (record.live or is_kept) or status == TradeStatus.CANCEL_AGREED

    def _open_records(self, author: str) -> CopyRecords:
        return CopyRecords(self._connection, self._client.name, author, self._client.institution.lei)

    def _is_succeeded(self, copy: "_Copy") -> bool:
        """Return whether a later copy has replaced or cancelled this one. A mere request has not."""
        waiting, seen = [copy], {copy.references.own}
        while waiting:
            for later in self._filter_related(copy, self._by_cited, waiting.pop().references.own):
                if later.references.own in seen:
                    continue
                record = self._subject(later.sent).record
                if record is None or (record.live and not record.asks):
                    return True
                seen.add(later.references.own)
                waiting.append(later)
        return False

    def _find_first_missed(self, copy: "_Copy") -> "_Copy | None":
        """Follow a copy's predecessors back while the client lacks them, and return the earliest."""
        missed, cited, seen = None, copy.references.cited, {copy.references.own}
        while cited not in seen and (earlier := self._filter_related(copy, self._by_reference, cited)):
            if any(not one.sent.is_rejected or _first_id(one.sent) in self._written for one in earlier):
                break
            seen.add(cited)
            missed, cited = earlier[0], earlier[0].references.cited
        return missed

    def _filter_related(
        self, copy: "_Copy", index: dict[str, list["_Copy"]], reference: str
    ) -> list["_Copy"]:
        """Look up copies of the same type and sender, or of the same trade: firms' references collide."""
        own = self._subject(copy.sent)
        return [
            one
            for one in (index.get(reference, ()) if reference else ())
            if one.message.message == copy.message.message
            and ((other := self._subject(one.sent)).trade == own.trade or "" != own.sender == other.sender)
        ]

    def _map_again(self, sent: SentDelivery) -> NativeMessage | None:
        """Write a copy with the present mappings; None if its canonical form cannot be rebuilt.

        A copy's id has the digest of that form, so no amount that was withheld from it can appear.
        """
        connection, deliveries, lei = self._connection, self._deliveries, self._client.institution.lei
        own, view = self._read(sent).references.own, partial(deliveries.find_record, connection)
        with deliveries.collect() as pending:
            if isinstance(result := outcome_table.find(connection, sent.outcome), Result):
                deliveries.queue_third_party_copies(connection, lei, result)
            for row in decrypted_table.rows_for_message(connection, sent.source):
                for submission in decrypted_table.submissions_at(connection, row.position):
                    if submission.sender == lei:
                        deliveries.queue_copies_of_staff(connection, submission, row.position)
                        continue
                    records, like = self._open_records(submission.sender), submission.messages[0]
                    held = ClientHoldings(self._client, records, view, row.position, like, nothing_withheld)
                    for form in (*_list_forms(submission.messages), *held.iter_restated(own)):
                        deliveries.queue_copies(connection, lei, (form,), sent.source)
        for name, _, raw in self._encode([one for one in pending if sent.id.startswith(one.name)]):
            message, read = self._client.decode(raw)[0], self._client.format.read_references
            if name == _first_id(sent) and read(message).own == own:
                return message
        return None

    def _encode(self, pending: Sequence[PendingDelivery]) -> Iterator[tuple[str, PendingDelivery, bytes]]:
        for due in (one for one in pending if one.client == self._client.name):
            if isinstance(written := due.written, Exception):
                raise RewriteError(
                    f"a message cannot be written ({describe_error(written)}): check its mapping"
                )
            yield from ((due.build_id(number), due, raw) for number, raw in enumerate(written))


class _Copy(NamedTuple):
    sent: SentDelivery
    message: NativeMessage
    references: SentReferences


class RewriteError(YakujoError):
    """A rejected message cannot be written with the client's present mappings. Nothing is resent."""


def _first_id(sent: SentDelivery) -> str:
    """Return the id that a delivery had before any resend."""
    return sent.id.partition(_ANEW)[0].partition(delivery_table.AGAIN)[0]


def _list_forms(messages: Sequence[Message]) -> Iterator[Message]:
    """Yield the forms in which messages may have been copied: see canonical.withheld_amounts."""
    for message in messages:
        forms = [message]
        if isinstance(message, Confirmation | InvestorCalculation):
            for number, fund in enumerate(message.funds, 1):
                name = part_reference(message.reference, number, len(message.funds))
                forms.append(narrow_to_fund(message, fund, name))
        yield from forms
        yield from (one.model_copy(update={"replaces": None}) for one in forms if one.replaces)
