"""The ledger's record of a message to a custodian: its content and recipients, or its hold.

Only the institution's providers can read it, and it is destroyed with its instruction's day. A message is
queued for its custodian when the record comes back from the ledger (`dispatch_reader`), never before.

Recipient, quantity type and hold depend on a provider's files and release, which the ledger lacks. So the
sender decides once, and the first record counts: a standby or second provider never sends the message too.
This costs one more ledger block.

A firm's records in a block share a compressed entry of up to 256 KiB. They use the secret of the
instruction's day, or today's once that day's keys are no longer announced, after about a month. A missing
record proves that nothing has left only after the provider has announced that it records.
"""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

import cbor2
from pydantic import TypeAdapter

from canonical.encoding import canonical_bytes
from canonical.settlement.instruction import Function, SettlementInstruction
from canonical.settlement.next_step import Standing, build_cancellation, build_release
from node.core.store import decrypted_table, delivery_table, instruction_table
from node.core.store.delivery_table import DispatchedRow
from node.core.store.instruction_table import InstructionRow
from node.pipeline.publishing.outbox import queue_dispatch
from node.pipeline.settlement.records.holds import (
    InstructionHold,
    find_hold,
    format_hold,
    record_hold,
)
from node.pipeline.settlement.records.records import InstructionRecord

MESSAGES: Final[Mapping[Function, Callable[[SettlementInstruction], SettlementInstruction]]] = {
    Function.NEW: lambda instruction: instruction,
    Function.RELEASE: build_release,
    Function.CANCEL: build_cancellation,
}
"""Builds each message that a custodian can get about an instruction, in the order of sending."""
DELIVERED: Final = "delivered"
"""The function of a record that reports an instruction's delivery: see `in_transit`."""
DISMISSED: Final = "dismissed"
"""The function of a record whose row names only a trade and a fund: see `dismissals`."""


class Addressee(NamedTuple):
    """A custodian, by its client's name at the sender and by its BIC, with the bytes that it gets."""

    client: str
    bic: str | None
    messages: tuple[bytes, ...]


@dataclass(frozen=True)
class DispatchRecord:
    """The decision on one message. With neither addressees nor hold, it only states the instruction.

    row: the instruction as the sender had it. outcome, source: as in the table `delivery`. may_be_known: an
    earlier release may have sent it. is_in_transit: a report of its delivery will follow. parties: broker and
    investor of a dismissed trade. paired_with: see `pairing`. cause: see `withdrawals`. withheld_since:
    when it was decided, in microseconds, if it had to wait for an outdated node. The other fields
    describe a past message. sender: its provider, unless that wrote the record.
    upto: see `inherited_instructions`.
    """

    reference: str
    function: str
    row: InstructionRow
    addressees: tuple[Addressee, ...] = ()
    hold: str | None = None
    outcome: str = ""
    source: str = ""
    may_be_known: bool = False
    is_in_transit: bool = False
    parties: tuple[str, ...] = ()
    paired_with: Addressee | None = None
    cause: str = ""
    withheld_since: int = 0
    is_past: bool = False
    is_delivered: bool = False
    sender: str = ""
    upto: int | None = None


_OWN_PLACE: Final = "own_place"  # releases up to 0.10.0 wrote this field beside the instruction
_RECORDS: Final = TypeAdapter(list[DispatchRecord])


def start_record(connection: sqlite3.Connection, message: SettlementInstruction) -> DispatchRecord:
    """Return the record of a message whose instruction is stored, without a decision."""
    row = instruction_table.find_row(connection, name_instruction(message))
    assert row is not None, "an instruction is stored before it is dispatched"
    return DispatchRecord(message.reference, message.function.value, row)


def name_instruction(message: SettlementInstruction) -> str:
    """Return the reference of the instruction that a message is, or is about."""
    return message.cancels or message.releases or message.reference


def publish_record(connection: sqlite3.Connection, record: DispatchRecord) -> None:
    """Queue a record for the ledger. Raises ValueError if it is too large."""
    key_id = decrypted_table.key_at(connection, record.row.position)
    queue_dispatch(connection, record.row.institution, encode_record(record), key_id)


def encode_record(record: DispatchRecord) -> bytes:
    """Encode a record as a CBOR map, to which later releases may add keys."""
    return cbor2.dumps({name: value for name, value in vars(record).items() if value})


def decode_records(encoded: list[bytes]) -> list[DispatchRecord]:
    """Decode records. Raises ValueError and CBORDecodeError."""
    maps = [cbor2.loads(one) for one in encoded]
    return [
        replace(record, row=_with_own_place(record.row, place)) if (place := keys.get(_OWN_PLACE)) else record
        for record, keys in zip(_RECORDS.validate_python(maps), maps, strict=True)
    ]


def _with_own_place(row: InstructionRow, place: str) -> InstructionRow:
    instruction = replace(SettlementInstruction.model_validate_json(row.content), own_place=place)
    return row._replace(content=canonical_bytes(instruction).decode())


def may_change_plan(encoded: bytes) -> bool:
    """Return whether a record may be a pairing or a withdrawal, without the cost of decoding it."""
    return b"paired_with" in encoded or instruction_table.WITHDRAWN.encode() in encoded


def hold_message(
    connection: sqlite3.Connection,
    message: SettlementInstruction,
    hold: InstructionHold,
) -> None:
    """Hold a message, and record that on the ledger unless it is already held so."""
    if find_hold(connection, message.reference) != hold:
        publish_record(connection, replace(start_record(connection, message), hold=format_hold(hold)))
    record_hold(connection, message.owner.lei or "", message.reference, hold)


def build_message(stored: InstructionRecord, reference: str) -> SettlementInstruction:
    """Build the message about an instruction that has this reference."""
    return next(one for one in list_messages(stored) if one.reference == reference)


def list_messages(stored: InstructionRecord) -> list[SettlementInstruction]:
    """List all messages that there can be about an instruction."""
    one = stored.instruction
    return [build(one) for name, build in MESSAGES.items() if name is not Function.RELEASE or one.is_on_hold]


def describe_past(connection: sqlite3.Connection, stored: InstructionRecord) -> Iterator[DispatchRecord]:
    """Yield records of what this store has sent or holds for an instruction, its release and cancellation.

    They are for a ledger or a provider that lacks the original records.
    """
    known = instruction_table.read_dispatch(connection, stored.instruction.reference)
    for message in list_messages(stored):
        record = replace(start_record(connection, message), is_past=True, sender=known.sender)
        rows = delivery_table.list_dispatched(connection, message.reference)
        # This node has queued it, or a record says that it was sent. Nobody may send it as new again.
        if rows or record.function in known.functions:
            yield _add_deliveries(record, known.recipients, rows)
        # An unsent instruction is always stated, so that its reader can complete or replace it.
        elif message.function is Function.NEW:
            # The hold of a cancelled instruction is left out: nothing remains to be released.
            if stored.hold is None or stored.standing is Standing.CANCELLED:
                yield record
            else:
                yield replace(record, hold=format_hold(stored.hold))
        # An unsent cancellation or release exists only if it is held.
        elif (hold := find_hold(connection, message.reference)) is not None:
            yield replace(record, hold=format_hold(hold))


def _add_deliveries(
    record: DispatchRecord, recipients: Mapping[str, str | None], rows: Sequence[DispatchedRow]
) -> DispatchRecord:
    """Complete the record of a sent message.

    recipients: their recorded BICs by name. rows: this store's deliveries; none if another provider sent it.
    """
    # An earlier release recorded no recipients, so its deliveries name them, without a BIC.
    if not recipients:
        recipients = {row.client: None for row in rows}
    addressees = list[Addressee]()
    for name, bic in recipients.items():
        messages = tuple(row.raw for row in rows if row.client == name and row.raw)
        addressees.append(Addressee(name, bic, messages))
    is_delivered = all(row.is_done for row in rows)
    # Other providers must not cancel an instruction that still waits for this one's link.
    is_in_transit = record.function == Function.NEW and not is_delivered
    record = replace(
        record, addressees=tuple(addressees), is_delivered=is_delivered, is_in_transit=is_in_transit
    )
    if not rows:
        return record
    return replace(record, outcome=rows[0].outcome, source=rows[0].source)
