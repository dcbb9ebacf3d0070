"""Decide whether a message goes to a custodian or is held, and record that on the ledger.

Only the sender decides. A standby, a restore and a second provider note the message as due, and wait for
its record.
"""

import datetime
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from adapters.clock import epoch_microseconds
from canonical.chain_comparison import flatten_side
from canonical.encoding import canonical_bytes
from canonical.message import Role
from canonical.release.finding import Finding
from canonical.release.parties import find_stated_custodian
from canonical.result import OUTCOME, Result
from canonical.settlement.instruction import Function, QuantityType, SettlementInstruction
from canonical.settlement.next_step import Standing, build_cancellation
from canonical.settlement.participants import build_side
from canonical.settlement.quantity_type import KindDoubt, decide_quantity_type
from node.consortium.network_state.state import NetworkState
from node.core.store import decrypted_table, delivery_table, instruction_table
from node.pipeline.clients.client import Client
from node.pipeline.outbound.deliveries import DeliveryRouter, find_source
from node.pipeline.publishing.outbox import find_key_day
from node.pipeline.publishing.suspension import list_outdated_nodes
from node.pipeline.settlement.checks.checks import BasisReader, InstructionChecks
from node.pipeline.settlement.checks.facts import FactLoader
from node.pipeline.settlement.checks.late_releases import is_instructed_by_hand
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.details.ssi_enrichment import may_be_settled_manually
from node.pipeline.settlement.records.attempts import attempt_message, clear_failed_attempt, is_dismissed
from node.pipeline.settlement.records.custodian_coverage import choose_unrouted_hold
from node.pipeline.settlement.records.dispatch_record import (
    Addressee,
    build_message,
    describe_past,
    hold_message,
    name_instruction,
    publish_record,
    start_record,
)
from node.pipeline.settlement.records.due_messages import (
    DueMessage,
    add_due,
    find_recording_start,
    is_due,
    remove_due,
)
from node.pipeline.settlement.records.holds import (
    BEHIND_INSTRUCTION,
    BY_HAND,
    UNRECORDED,
    HoldReason,
    InstructionHold,
    clear_hold,
    find_hold,
    format_hold,
    record_hold,
    set_basis,
    withdraw_unsent,
)
from node.pipeline.settlement.records.in_transit import would_overtake
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction
from node.pipeline.settlement.records.withdrawals import withdraw_queued
from node.pipeline.writers.read_back import UnfitError

_PLACE: Final = "JJSDJPJT"
_BANK: Final = "AAAAJPJT"


class InstructionDispatcher:
    """Sends or holds the instructions that `SettlementInstructor` has recorded. Writer thread only."""

    def __init__(
        self,
        network_state: NetworkState,
        deliveries: DeliveryRouter,
        facts: FactLoader,
        checks: InstructionChecks,
    ) -> None:
        self._network_state = network_state
        self._deliveries = deliveries
        self._facts = facts
        self._checks = checks
        self._withheld: tuple[tuple[str, int], bool] | None = None  # for one result and second

    def issue(self, side: SideFacts, message: SettlementInstruction) -> bool:
        """Decide a message if this host is its sender, or else await its record. True if it is now held."""
        connection, lei, sender = side.connection, side.lei, side.sender
        instruction, own = name_instruction(message), self._deliveries.sp
        # A cancellation or release must not overtake an instruction that is still undecided.
        if message.function is not Function.NEW and is_due(connection, instruction):
            add_due(connection, DueMessage(message.reference, instruction, lei, sender))
            return False

        # The custodian has never seen a held instruction, so this node withdraws it, whichever provider the
        # firm uses now.
        held = None
        if message.function is Function.CANCEL:
            stored = find_instruction(connection, instruction)
            if stored is not None and stored.hold is not None:
                sender, held = own, stored
            # Nor has it seen one that waits in this node's queue. A replay cannot know what a link has taken.
            elif (
                stored is not None
                and not self._deliveries.is_restoring()
                and withdraw_queued(connection, self._network_state.now, own, stored)
            ):
                return False

        # Another provider decides, or a former host has decided. A second decision could send it twice.
        is_following = sender != own or self._deliveries.is_restoring()
        if is_following and self.expects_record(connection, sender, message, side.result.position):
            add_due(connection, DueMessage(message.reference, instruction, lei, sender))
            return False
        # Another provider sends it without a record that this node could wait for.
        if sender != own:
            return False
        if held is not None:
            self.withdraw(connection, held)
            return False
        return not self.send(side, message)

    def expects_record(
        self, connection: sqlite3.Connection, sender: str, message: SettlementInstruction, position: int
    ) -> bool:
        """Return whether a message cannot leave without a record that this node reads."""
        lei, own = message.owner.lei or "", self._deliveries.sp
        since, delegation = (
            find_recording_start(connection, sender),
            self._network_state.delegation(lei, own, position),
        )
        if since is None or delegation not in self._network_state.now.by_lei[lei].delegations:
            return False
        if since <= position or instruction_table.read_dispatch(connection, name_instruction(message)).sender:
            return True
        # The trade is older than its sender's upgrade, but was still incomplete. It may now await its turn.
        return instruction_table.follows_incomplete(connection, message.reference)

    def can_wait(self, connection: sqlite3.Connection, lei: str, trade: str) -> bool:
        """Return whether a trade may be planned later than the ledger entry that calls for it.

        A node that expects no record takes an instruction for sent at that entry. If the sender changed
        during the wait, the instruction would never leave, or leave twice.
        """
        since = find_recording_start(connection, decrypted_table.last_provider(connection, lei) or "")
        # The sender runs a release without records.
        if since is None:
            return False
        position = instruction_table.find_uninstructed(connection, lei, trade)
        # Each fund has its instruction, and a held one stays with its holder whichever provider is used.
        if position is None:
            return True
        delegations = self._network_state.now.by_lei[lei].delegations
        # A provider that was added since expects no record of an earlier trade.
        if any(self._network_state.delegation(lei, one.sp, position) != one for one in delegations):
            return False
        # Nor does a provider on release 0.8.0, if the trade is older than the sender's last upgrade.
        return len(delegations) == 1 or since <= position

    def send(self, side: SideFacts, message: SettlementInstruction, *, may_be_known: bool = False) -> bool:
        """Dispatch a message to its custodians, or hold it; return whether it is dispatched.

        may_be_known: it may have been sent before, without a record.
        A replay calls this only for a release without records, to derive what that has probably sent.
        """
        connection, lei, holds = side.connection, side.lei, list[InstructionHold | None]()
        dispatch = partial(self._dispatch, side, message, may_be_known=may_be_known)
        which = (lei, side.result.trade, message.reference)
        if attempt_message(connection, self._deliveries, which, lambda: holds.append(dispatch())):
            hold = holds[0]
        else:
            # The error is set aside with an alarm. The hold tells the firm which details to correct.
            hold = self._diagnose(connection, message)
        if hold is None:
            return True

        lacks_custodian = hold.reason is HoldReason.NO_CUSTODIAN
        # A replay publishes nothing, so its holds stay in this store.
        if self._deliveries.is_restoring():
            if not lacks_custodian:
                record_hold(connection, lei, message.reference, hold)
            # The earlier release may have had a file for the fund, so a person must ask the custodians.
            # Past its settlement date, the message counts as delivered and gets no hold.
            elif self._deliveries.is_current_day(message.terms.settlement_date):
                record_hold(connection, lei, message.reference, UNRECORDED)
            return False

        if lacks_custodian and may_be_known:
            # It may be live at a custodian without a file here, so it must not pass for never sent.
            hold_message(connection, message, UNRECORDED)
        else:
            hold_message(connection, message, hold)
        set_basis(connection, message.reference, BasisReader(connection).read(side.result.trade, hold))
        return False

    def release(
        self,
        connection: sqlite3.Connection,
        record: InstructionRecord,
        reference: str,
        *,
        may_be_known: bool = False,
    ) -> None:
        """Decide a held or due message. reference: the instruction's own, or that of a message about it."""
        message = build_message(record, reference)
        may_be_known = may_be_known or find_hold(connection, reference) == UNRECORDED
        if record.hold is not None and record.standing is Standing.CANCELLING:
            self.withdraw(connection, record)
            return
        text = instruction_table.latest_result(connection, record.instruction.reference)
        sent = instruction_table.read_dispatch(connection, record.instruction.reference).functions
        if _is_wanted(record, message) and message.function not in sent and text is not None:
            result = OUTCOME.validate_json(text)
            assert isinstance(result, Result), "as asked for"
            side = SideFacts(connection, result, record.institution)
            if not self.send(side, message, may_be_known=may_be_known):
                return
        clear_failed_attempt(connection, (record.institution, record.trade, reference))
        clear_hold(connection, reference)

    def withdraw(self, connection: sqlite3.Connection, record: InstructionRecord) -> None:
        """Cancel an instruction that has not left. If it may be live otherwise, a user must confirm that."""
        reference = record.instruction.reference
        if record.hold is not None and (
            record.hold.reason is HoldReason.DISMISSED or record.hold == UNRECORDED
        ):
            return
        clear_failed_attempt(connection, (record.institution, record.trade, reference))
        if self._deliveries.is_restoring():
            clear_hold(connection, reference)  # the ledger has any withdrawal
        else:
            remove_due(connection, build_cancellation(record.instruction).reference)
            withdraw_unsent(connection, record.institution, reference)

    def take_over(self, connection: sqlite3.Connection, due: DueMessage) -> None:
        """Decide a message that its sender, a former host or another provider, has not dispatched."""
        stored = find_instruction(connection, due.instruction)
        was_due = remove_due(connection, due.reference)
        # The decision on an earlier message may have dealt with this one, or its instruction is deleted.
        if not was_due or stored is None:
            return
        message = build_message(stored, due.reference)
        record = start_record(connection, message)
        day = find_key_day(connection, decrypted_table.key_at(connection, record.row.position))
        destroyed = self._network_state.shredded.get(due.institution, ())
        # A record is destroyed with its instruction's day, so the message has probably left long ago.
        if day in destroyed:
            return
        # The custodian has answered it, or the trade no longer calls for it.
        if not _is_wanted(stored, message):
            return
        may_be_known = bool(due.may_be_known) or _may_lack_record(message, day, destroyed)

        # This store has queued it before, and a rebuilt ledger has lost the record: restate it, send nothing.
        if delivery_table.list_dispatched(connection, due.reference):
            for past in describe_past(connection, stored):
                publish_record(connection, past)
        # The former sender has held it. It becomes this node's hold, since only a holder can release one.
        elif (hold := find_hold(connection, due.reference)) is not None:
            publish_record(connection, replace(record, hold=format_hold(hold)))
            record_hold(connection, due.institution, due.reference, hold)
        # After an operator's dismissal the fund is instructed by hand, and would settle twice.
        elif is_dismissed(connection, due.institution, stored.trade, record.row.account):
            hold_message(connection, message, InstructionHold(HoldReason.DISMISSED))
        elif message.function is Function.NEW:
            self._take_over_instruction(connection, stored, message, may_be_known=may_be_known)
        # A cancellation or release adds no instruction, so the settlement date does not stop it.
        else:
            self.release(connection, stored, due.reference, may_be_known=may_be_known)

    def _take_over_instruction(
        self,
        connection: sqlite3.Connection,
        stored: InstructionRecord,
        message: SettlementInstruction,
        *,
        may_be_known: bool,
    ) -> None:
        """Send, withdraw or hold a new instruction that is due. may_be_known: see `send`."""
        # The trade has changed before the instruction left, so the custodian needs neither message.
        if stored.is_cancel_requested and not may_be_known:
            self.withdraw(connection, stored)
            return
        # Until its settlement date it is sent, as a possible duplicate if it may have left before.
        if not may_be_settled_manually(connection, stored.instructed, self._network_state.now):
            self.release(connection, stored, message.reference, may_be_known=may_be_known)
            return
        # Later the firm may have settled by hand, so it is never sent. One that may be live gets no hold,
        # because a held instruction ends without a cancellation.
        if not may_be_known:
            hold_message(connection, message, InstructionHold(HoldReason.OVERDUE))

    def _dispatch(
        self, side: SideFacts, message: SettlementInstruction, *, may_be_known: bool
    ) -> InstructionHold | None:
        """Dispatch a message and return None, or return why it is held. Raises what writing it raises."""
        connection, result = side.connection, side.result
        custodians = self._deliveries.find_recipients(connection, message)
        if not custodians:
            # A message that may have left is never held for findings, as it would pass for never sent.
            if may_be_known or self._deliveries.is_restoring() or message.function is not Function.NEW:
                return InstructionHold(HoldReason.NO_CUSTODIAN)
            holders = [one.settings for one in self._deliveries.list_holders(connection, message)]
            own_banks = self._deliveries.list_own_banks(message.owner.lei or "")
            return choose_unrouted_hold(connection, holders, message, own_banks)
        ready = self._prepare(side, message, custodians)
        if isinstance(ready, InstructionHold):
            return ready

        # A replay queues what a release without records has sent, and `recovery` decides if it is repeated.
        if self._deliveries.is_restoring():
            # Deliveries that the store has already name the true recipients. Today's files may name others.
            if not delivery_table.list_dispatched(connection, ready.reference):
                for client in custodians:
                    self._deliveries.queue_instruction(connection, client, result, ready)
            return None

        addressees = self._write(connection, result, ready, custodians)
        if isinstance(addressees, InstructionHold):
            return addressees
        is_new = ready.function is Function.NEW
        # The lost ledger may have sent this under the same reference. A new instruction gets here only once
        # its custodian's list is compared.
        if not is_new and side.is_in_quarantine:
            may_be_known = True
        record, is_in_transit = start_record(connection, ready), False
        if is_new:
            # A cancellation may follow before the record is back from the ledger, and needs the recipients.
            recipients = {one.client: one.bic for one in addressees}
            instruction_table.set_recipients(connection, ready.reference, recipients)
            # The firm's other providers must not cancel the instruction before this one has delivered it.
            delegations = self._network_state.now.by_lei[record.row.institution].delegations
            is_in_transit = any(one.sp != self._deliveries.sp for one in delegations)
        decided = replace(
            record,
            addressees=addressees,
            may_be_known=may_be_known,
            is_in_transit=is_in_transit,
            withheld_since=self._find_withheld_since(connection, result),
            outcome=result.id,
            source=find_source(result),
        )
        publish_record(connection, decided)
        return None

    def _find_withheld_since(self, connection: sqlite3.Connection, result: Result) -> int:
        """Return the time if a record must wait for an outdated node; else 0. A trade's funds ask once."""
        now = epoch_microseconds()
        asked = result.id, now // 1_000_000
        if self._withheld is None or self._withheld[0] != asked:
            self._withheld = asked, bool(list_outdated_nodes(connection, self._network_state))
        return now if self._withheld[1] else 0

    def _prepare(
        self, side: SideFacts, message: SettlementInstruction, custodians: Sequence[Client]
    ) -> SettlementInstruction | InstructionHold:
        """Return a message with its quantity type, units or face amount, or the hold that stops it."""
        connection, result = side.connection, side.result
        # A cancellation or release is not checked: it only refers to what the custodian has.
        if message.function is not Function.NEW:
            # If it came first, the custodian would reject it as unknown, and then settle the instruction.
            if would_overtake(connection, name_instruction(message), self._deliveries.sp):
                return BEHIND_INSTRUCTION
            return restore_quantity_type(message)

        # The firm has answered that it instructed this late trade itself, so it would pay twice.
        if _is_by_hand(side):
            return BY_HAND
        kind = self._decide_kind(connection, result, message, custodians)
        # Units in place of a face amount, or the reverse, would move the wrong quantity.
        if isinstance(kind, KindDoubt):
            return InstructionHold(HoldReason.KIND_IN_DOUBT, (kind.value,))

        # A replayed instruction may be live already, so `recovery` checks it and asks a person.
        is_checked = not self._deliveries.is_restoring()
        findings = self._checks.run(side, message, custodians) if is_checked else ()
        message = message.model_copy(update={"quantity_type": kind})
        # A cancellation must repeat the type, so it is stored with an instruction that may go live. In
        # quarantine a held one can, by a pairing. A missing type means units, except for a bond.
        may_go_live = not findings or side.is_in_quarantine
        needs_stored_type = kind is QuantityType.FACE_AMOUNT or _looks_like_bond(message)
        if may_go_live and needs_stored_type:
            instruction_table.set_content(connection, message.reference, canonical_bytes(message).decode())
        if findings:
            return InstructionHold(HoldReason.UNPROVEN, findings=findings)
        return message

    def check_again(
        self, side: SideFacts, queued: SettlementInstruction, custodians: Sequence[Client]
    ) -> tuple[Finding, ...] | None:
        """Return the reasons for which `_prepare` would hold an instruction now; None if it would write none.

        That includes one with another quantity type.
        """
        if _is_by_hand(side):
            return None
        written = restore_quantity_type(queued).quantity_type or QuantityType.UNITS
        if self._decide_kind(side.connection, side.result, queued, custodians) is not written:
            return None
        return self._checks.run(side, queued, custodians)

    def _decide_kind(
        self,
        connection: sqlite3.Connection,
        result: Result,
        message: SettlementInstruction,
        custodians: Sequence[Client],
    ) -> QuantityType | KindDoubt:
        """Decide the quantity type from the trade's messages, and the custodians' files or master data."""
        instrument = message.terms.instrument
        listed = [one.settings.securities.quantity_type(instrument) for one in custodians]
        if not any(listed):
            listed = [self._network_state.securities.find_quantity_type(instrument.isin or "")]
        evidence = self._facts.find_evidence(connection, result, message.owner.lei or "")
        return decide_quantity_type(message, evidence, {one for one in listed if one is not None})

    def _write(
        self,
        connection: sqlite3.Connection,
        result: Result,
        message: SettlementInstruction,
        custodians: Sequence[Client],
    ) -> tuple[Addressee, ...] | InstructionHold:
        """Write a message in each custodian's format, or return the hold of one that does not fit."""
        stated_bic, is_new = find_stated_custodian(message), message.function is Function.NEW
        indicators: Sequence[tuple[str, str]] = ()
        originals = dict[str, bytes]()
        if is_new:
            indicators = self._checks.list_indicators(connection, result, message)
        else:
            # A cancellation or release follows the version in which its instruction was sent.
            rows = delivery_table.list_dispatched(connection, name_instruction(message))
            originals = {row.client: row.raw for row in rows}

        addressees = list[Addressee]()
        try:
            for client in custodians:
                written = client.instruct(message, indicators, originals.get(client.name, b""))
                addressees.append(Addressee(client.name, client.settings.bic or stated_bic, tuple(written)))
        except UnfitError as error:
            # Its instruction is live, so the operator needs an alarm.
            if not is_new:
                raise
            # No retry cures a misfit. The firm must correct it, so the hold names the details or findings.
            hold = self._diagnose(connection, message)
            if hold.details:
                return hold
            return InstructionHold(HoldReason.UNPROVEN, findings=error.findings)
        return tuple(addressees)

    def _diagnose(self, connection: sqlite3.Connection, message: SettlementInstruction) -> InstructionHold:
        """Find which settlement details make a message unwritable, by trying each alone."""
        custodians = self._deliveries.find_recipients(connection, message)
        message = replace(message, quantity_type=message.quantity_type or QuantityType.UNITS)
        if not _can_write(custodians, _with_only(message, "")):
            return InstructionHold(HoldReason.UNWRITABLE)
        wrong = (name for name in _details(message) if not _can_write(custodians, _with_only(message, name)))
        return InstructionHold(HoldReason.UNWRITABLE, tuple(wrong))


def _is_by_hand(side: SideFacts) -> bool:
    return side.has_answers and is_instructed_by_hand(side.connection, side.result.trade, side.lei)


def _is_wanted(record: InstructionRecord, message: SettlementInstruction) -> bool:
    """Return whether a message that has not left is still of use."""
    if any(one.about == message.reference for one in record.answers):
        return False
    if message.function is Function.NEW:
        return not record.answers and record.standing in (Standing.INSTRUCTED, Standing.CANCELLING)
    if message.function is Function.RELEASE:
        return record.standing is Standing.INSTRUCTED and record.hold is None
    return record.standing is Standing.CANCELLING


def _may_lack_record(
    message: SettlementInstruction, day: datetime.date | None, destroyed: Iterable[datetime.date]
) -> bool:
    """Return whether a message's record may have gone with a destroyed day, so that it may have left.

    day: the business day of the result that this node has derived the instruction from, if known.
    """
    for destroyed_day in destroyed:
        # The trade may have been agreed and instructed on any day from its trade date on.
        if message.terms.trade_date <= destroyed_day:
            return True
        # A record goes with a later day if its instruction's day was no longer open when it was written.
        if day is None or day < destroyed_day:
            return True
    return False


def restore_quantity_type(message: SettlementInstruction) -> SettlementInstruction:
    """Add the quantity type of an instruction that an older release has sent.

    Those releases recorded none, and sent a face amount exactly when there was accrued interest.
    """
    if message.quantity_type is None and _looks_like_bond(message):
        return replace(message, quantity_type=QuantityType.FACE_AMOUNT)
    return message


def _looks_like_bond(message: SettlementInstruction) -> bool:
    return message.has_interest or message.terms.bond is not None


def _can_write(custodians: Sequence[Client], message: SettlementInstruction) -> bool:
    try:
        for client in custodians:
            client.instruct(message)
    except Exception:  # noqa: BLE001 - the error of the real message is set aside with an alarm
        return False
    return True


def _details(message: SettlementInstruction) -> Iterator[str]:
    """Yield the names of the settlement details that a message states, as in canonical.market.DETAILS."""
    if message.place is not None:
        yield "settlement_place"
    for role in Role:
        side = message.own if role is message.role else message.other
        yield from (f"{role.value}_{name}" for name in (flatten_side(side) if side else ()))


def _with_only(message: SettlementInstruction, kept: str) -> SettlementInstruction:
    """Replace all settlement details except `kept` with values that every format can write.

    If the result cannot be written either, the kept detail is at fault. A missing detail stays missing.
    kept: a name from `_details`, or empty to replace them all.
    """
    update = dict[str, object]()
    if message.place and kept != "settlement_place":
        update["place"] = _PLACE
    for role in Role:
        which = "own" if role is message.role else "other"
        side = getattr(message, which)
        if side is None:
            continue
        details = dict[str, str]()
        for name, value in flatten_side(side).items():
            if f"{role.value}_{name}" == kept:
                details[name] = value
            elif name.endswith(("account", "participant")):
                details[name] = "1"
            else:
                details[name] = _BANK
        update[which] = build_side(details)
    return message.model_copy(update=update)
