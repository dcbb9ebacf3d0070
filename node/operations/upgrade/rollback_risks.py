"""Find the messages to custodians that this release keeps back, and that the previous one may send.

Each release rewrites this module. In doubt it names a message: one too many costs a look, and one too few
may settle against a firm's word.
"""

import sqlite3
from collections.abc import Iterator
from enum import StrEnum
from typing import Final, NamedTuple, TypeAlias

import structlog

from adapters.clock import current_time
from adapters.errors import YakujoError
from canonical.journal.conflicts import OBJECTIONS, Effect
from canonical.release.finding import CHANGING, DUPLICATE, LATE_RELEASE
from canonical.settlement.cancellation_reasons import is_already_settled
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.next_step import Standing
from canonical.trade_ids import plain_id
from node.consortium.encryption.document_store import DocumentStore
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings
from node.core.base.logs import muted_log
from node.core.keys.keyring import KeyRing
from node.core.store import delivery_table, journal_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.contracts.records import MatchStateCache
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.answered_conflicts import Parties, list_unanswered
from node.pipeline.settlement.conflicts import ConflictReader
from node.pipeline.settlement.holds import HoldReason, InstructionHold, list_held_messages
from node.pipeline.settlement.instructor import SettlementInstructor
from node.pipeline.settlement.records import InstructionRecord, find_instruction, load_instructions, was_sent


class Risk(StrEnum):
    """The reason why a message should not leave, as the heading of a list."""

    OBJECTED = "Held, because a firm has objected to the trade"
    CONTRADICTED = "Held, because the trade contradicts a firm's own message"
    REPEATED = "Held, because it may repeat another instruction"
    UNROUTED = "Held, because several custodians may have the fund"
    CANCELLED = "Queued for a link, but cancelled or amended since"
    OUTDATED = "Queued for a link, but it would not be released now"
    REINSTATED = "Any replacement of these, which have settled despite their cancellation"


class UnguardedMessage(NamedTuple):
    """A message that the previous release may send. subject: its trade and fund, or its instruction."""

    risk: Risk
    subject: str


_Found: TypeAlias = Iterator[tuple[str, UnguardedMessage]]
"""By reference; or by trade, if its instructions have none yet."""

_STRICTER: Final = (LATE_RELEASE, DUPLICATE, CHANGING)
"""Beside conflicts, the codes of the findings that this release has in more cases."""
_UNROUTED: Final = ("no_ssi", "other_custodian")
_UNCANCELLED: Final = "SELECT reference FROM main.instruction WHERE standing IN ('cancelling', 'kept')"

log = structlog.get_logger(__name__)


def list_unguarded(
    connection: sqlite3.Connection, settings: NodeSettings, state: NetworkState
) -> dict[str, UnguardedMessage]:
    """List those messages by reference. Call it in a transaction to roll back, as the checks write."""
    _load_rules(connection, settings, state)
    served = (one for one in settings.clients if one.institution in state.served_by(settings.sp))
    clients = {one.name: build_client(one, state.now, settings.provider_bic) for one in served}
    deliveries = DeliveryRouter(settings.sp, clients, state.id.hex(), state)
    deliveries.set_record_source(MatchStateCache().get)

    found = dict(iter_stricter_holds(connection, deliveries))
    for lei in deliveries.list_instructing_firms():
        found.update(_iter_contradicted(connection, state, lei))
        for custodian in deliveries.list_custodians(lei):
            found.update(_iter_queued(connection, state, deliveries, custodian.name))
    found.update(_iter_reinstated(connection))
    return found


def _load_rules(connection: sqlite3.Connection, settings: NodeSettings, state: NetworkState) -> None:
    """Give the checks what the running node has. Without the signed rules they only tolerate less."""
    state.cross_reference = open_cross_reference(settings.data_folder)
    if any(state.agreed.missing(*parties) for parties in state.now.first_rules):
        try:
            ring = KeyRing.load(settings.keys_folder, load_key_protection(settings))
        except YakujoError as error:
            log.warning("signed_rules_unread", reason=str(error))
        else:
            DocumentStore(state, ring).load(connection)


def iter_stricter_holds(connection: sqlite3.Connection, deliveries: DeliveryRouter) -> _Found:
    """Yield the holds of stricter checks. The previous release checks each hold again when it starts."""
    for reference, _, hold in list_held_messages(connection):
        if (record := find_instruction(connection, reference)) is None:
            continue
        if any(one.code in _STRICTER for one in hold.findings):
            yield _name(record, Risk.REPEATED)
        # It sends an instruction to each custodian whose file covers the fund.
        elif _is_unrouted(hold) and len(deliveries.list_holders(connection, record.instruction)) > 1:
            yield _name(record, Risk.UNROUTED)


def _is_unrouted(hold: InstructionHold) -> bool:
    return hold.reason is HoldReason.NO_CUSTODIAN or any(one.code in _UNROUTED for one in hold.findings)


def _iter_contradicted(connection: sqlite3.Connection, state: NetworkState, lei: str) -> _Found:
    """Yield a firm's unsent instructions of trades with a conflict, also if they still wait for an SSI."""
    for watched in journal_table.list_watched(connection, lei):
        is_due = journal_table.is_due(watched.due, current_time().date())
        if not is_due and not journal_table.list_unsettled_trades(connection, watched):
            continue
        parties = Parties(*watched.watchers.split())
        every = ConflictReader(state).read_deal(connection, parties, watched.deal)
        holding = [one for one in every if one.effect is Effect.HOLD]
        for conflict in list_unanswered(connection, parties, holding, parties.get_role(lei)):
            risk = Risk.OBJECTED if conflict.cause in OBJECTIONS else Risk.CONTRADICTED
            funds = load_instructions(connection, lei, conflict.trade)
            # Its instructions are still due to be planned.
            if not funds and is_due:
                yield f"trade {plain_id(conflict.trade)}", UnguardedMessage(risk, "all funds")
            for *_, record in funds.values():
                if _may_be_released(connection, record):
                    yield _name(record, risk)


def _may_be_released(connection: sqlite3.Connection, record: InstructionRecord) -> bool:
    if record.hold is not None:
        return not record.hold.is_final
    return record.standing in (Standing.INCOMPLETE, Standing.INSTRUCTED) and not was_sent(connection, record)


def _iter_queued(
    connection: sqlite3.Connection, state: NetworkState, deliveries: DeliveryRouter, client: str
) -> _Found:
    """Yield what waits for a custodian's link and is outdated. The previous release sends it unchecked."""
    references = [one for _, one in delivery_table.list_new_after(connection, client, 0, -1)]
    with muted_log():
        review = SettlementInstructor(state, deliveries).queued
        leaving = review.select_leaving(connection, client, references)
    for record in filter(None, (find_instruction(connection, one) for one in references)):
        reference = record.instruction.reference
        if record.standing is Standing.CANCELLING:
            yield _name(record, Risk.CANCELLED)
            yield (
                cancellation_reference(reference),
                UnguardedMessage(Risk.CANCELLED, f"the cancellation of {reference}"),
            )
        elif reference not in leaving:
            yield _name(record, Risk.OUTDATED)


def _iter_reinstated(connection: sqlite3.Connection) -> _Found:
    """Yield the instructions that the previous release takes for cancelled, and so may replace."""
    for (reference,) in fetch_all(connection, declare(_UNCANCELLED, "instruction")):
        record = find_instruction(connection, reference)
        if record is None or not record.progress.is_reinstated:
            continue
        if any(is_already_settled(status) for one in record.answers for status in one.statuses):
            yield _name(record, Risk.REINSTATED)


def _name(record: InstructionRecord, risk: Risk) -> tuple[str, UnguardedMessage]:
    instruction = record.instruction
    subject = f"trade {plain_id(record.trade)}, fund {instruction.account.code}"
    return instruction.reference, UnguardedMessage(risk, subject)
