"""Decide whether a queued delivery may go out, and record each attempt before a link gets the bytes.

A delivery is in doubt if a link has reported so, the node has ended during an attempt, or a lost host may
have sent it. Then the first of these rules applies:

1. An instruction that its custodian has answered counts as delivered. So does one that is being cancelled:
   only its cancellation leaves.
2. An instruction in a format without a duplicate mark waits for a person.
3. A delivery that has reached its limit of copies waits for a person.
4. The delivery is repeated with the mark. An instruction must first pass the check of a new one, or it waits
   for a person (node.pipeline.settlement.dispatch.queued_instructions).
"""

import sqlite3
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import takewhile
from typing import Final

from adapters.alliance.outgoing_frames import frame_messages, split_outgoing
from adapters.link import Delivery
from node.core.store import attempt_table, delivery_table, instruction_table, swift_table
from node.core.store.attempt_table import AttemptState, QueuedDelivery
from node.core.store.store import read_setting
from node.pipeline.clients.client import Client
from node.pipeline.clients.links import list_written_charsets
from node.pipeline.outbound.answer_files import OutgoingBundle

INSTRUCTION_COPIES_MAX: Final = 3
ANSWER_COPIES_MAX: Final = 10


@dataclass(slots=True)
class SendAttempt:
    """One attempt to send a message or file. rows: its deliveries as they were before the attempt.

    copies: how many may have arrived so far, from any host.
    """

    client: Client
    delivery: Delivery
    rows: Sequence[QueuedDelivery]
    copies: int
    _swift_before: dict[str, int] = field(default_factory=dict)
    _swift_repeated: set[str] = field(default_factory=set)

    @property
    def is_instruction(self) -> bool:
        """Whether it carries a settlement instruction or a cancellation."""
        return any(row.is_instruction for row in self.rows)

    @property
    def is_copy(self) -> bool:
        """Whether it carries a copy, which answers none of the client's own messages."""
        return self.delivery.kind == "copy" and not self.is_instruction

    @property
    def is_in_doubt(self) -> bool:
        """Whether it would be another copy, which nobody has asked for."""
        if not self.copies or self.delivery.resumes:
            return False
        return not all(row.state is AttemptState.APPROVED for row in self.rows)

    @property
    def needs_person(self) -> bool:
        """Whether only a person may decide to send it."""
        if not self.is_in_doubt:
            return False
        limit = INSTRUCTION_COPIES_MAX if self.is_instruction else ANSWER_COPIES_MAX
        return self.copies >= limit or self._is_unmarkable_instruction()

    @property
    def goes_alone(self) -> bool:
        """Whether a failure of other deliveries in a batch must not put it in doubt."""
        is_counted = self.client.format.interface is not None or any(row.copies for row in self.rows)
        return is_counted or self._is_unmarkable_instruction()

    def _is_unmarkable_instruction(self) -> bool:
        format_, raw = self.client.format, self.delivery.raw
        is_marked_later = format_.interface is not None or self.client.settings.link.has_session_store
        return self.is_instruction and not is_marked_later and format_.mark_duplicates(raw) == raw

    def record_start(self, connection: sqlite3.Connection) -> None:
        """Count the copy that is about to leave. SWIFT may report on it before the link returns."""
        self.record_copy(connection, AttemptState.SENDING)
        if self.client.format.interface is None or self.delivery.resumes:
            return
        name, source = self.client.name, self.rows[0].source
        is_resend = bool(self.copies) or "~" in self.delivery.id  # see delivery_table.queue_again
        record = partial(swift_table.record_attempt, connection, is_resend=is_resend)
        for one in split_outgoing(self.delivery.raw):
            before = swift_table.count_attempts(connection, name, one.reference)
            self._swift_before.setdefault(one.reference, before)
            if record((name, one.reference, one.identifier, source)) > 1:
                self._swift_repeated.add(one.reference)

    def record_copy(self, connection: sqlite3.Connection, state: AttemptState) -> None:
        """Record that this attempt's copy may have arrived."""
        copies = self.copies + (not self.delivery.resumes)
        attempt_table.save(connection, (row._replace(copies=copies, state=state) for row in self.rows))

    def record_not_sent(self, connection: sqlite3.Connection) -> None:
        """Undo `record_start`."""
        attempt_table.save(connection, self.rows)
        for reference, attempts in self._swift_before.items():
            swift_table.reset_attempts(connection, self.client.name, reference, attempts)

    def encode(self) -> Delivery:
        """Add the duplicate mark, and Alliance's frame and signature. Call after `record_start`."""
        format_, raw = self.client.format, self.delivery.raw
        if format_.interface is not None:
            raw = frame_messages(split_outgoing(raw), format_.interface, self._swift_repeated)
        elif self.copies:
            raw = format_.mark_duplicates(raw)
        delivery = self.delivery
        if self.client.settings.link.sends_text:
            delivery = replace(delivery, charsets=list_written_charsets(self.client))
        return replace(delivery, raw=raw, may_be_known=bool(self.copies), is_marked=bool(self.copies))


@dataclass(frozen=True, slots=True)
class SendPlan:
    """The next step for a client's queue. batch: to be sent, unless some are `answered` or `to_hold`."""

    batch: Sequence[SendAttempt]
    answered: Sequence[QueuedDelivery]
    to_hold: Sequence[QueuedDelivery]


def plan_attempts(
    connection: sqlite3.Connection,
    client: Client,
    bundles: Sequence[OutgoingBundle],
    unfinished: Sequence[str],
) -> SendPlan:
    """Apply this module's rules. unfinished: the ids in the bundle that the link has offered to resume."""
    numbers = [number for bundle in bundles for number in bundle.numbers]
    waiting = {row.number: row for row in attempt_table.list_by_number(connection, numbers)}
    inherited = int(read_setting(connection, delivery_table.REPEATED_UPTO) or 0)
    attempts = []
    for bundle in bundles:
        rows = [waiting[number] for number in bundle.numbers if number in waiting]
        if not rows or rows[0].id != bundle.delivery.id:
            break  # the queue has changed since the bundles were read
        copies = max(row.copies or int(row.number <= inherited) for row in rows)
        resumes = bool(copies) and [row.id for row in rows] == list(unfinished)
        delivery = replace(bundle.delivery, resumes=True) if resumes else bundle.delivery
        attempts.append(SendAttempt(client, delivery, rows, copies))
    doubtful = [row for one in attempts if one.is_in_doubt for row in one.rows]
    answered = [
        row
        for row in (*attempt_table.list_held(connection, client.name), *doubtful)
        if row.is_instruction and _needs_no_copy(connection, row.reference)
    ]
    to_hold = [
        row._replace(copies=one.copies, state=AttemptState.HELD)
        for one in attempts
        if one.needs_person
        for row in one.rows
    ]
    return SendPlan(
        list(takewhile(lambda one: not one.goes_alone, attempts)) or attempts[:1], answered, to_hold
    )


def _needs_no_copy(connection: sqlite3.Connection, reference: str) -> bool:
    # A custodian that lacks a cancelled instruction could settle its copy before it reads the cancellation.
    checks = (instruction_table.is_answered, instruction_table.is_cancelling)
    return any(check(connection, reference) for check in checks)


def record_delivered(connection: sqlite3.Connection, rows: Sequence[tuple[int, QueuedDelivery]]) -> None:
    """Mark deliveries as done. rows: each with its time, in microseconds since 1970."""
    delivery_table.mark_delivered(connection, [(at, row.number) for at, row in rows])
    instruction_table.touch_instructions(connection, (row.id for _, row in rows))
    attempt_table.delete_finished(connection)
