"""Trade confirmations: one for each final revision of an agreed trade, and one for its cancellation.

Nothing is stored for them. Figures come from the agreed record, as a custodian's do, and references from the
ledger position of the revision, so both parties' nodes give the same, also after a restore.
"""

import base64
import hashlib
import sqlite3
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final, Literal, NamedTuple

from adapters.mapping.standards.capacities import name_capacities
from canonical.agreed.record import AgreedFund, AgreedTrade
from canonical.contracts.facade import account_key
from canonical.identifiers import Party
from canonical.message import Confirmation, Role
from canonical.result import Result, TradeStatus
from canonical.settlement.agreed import add_settlement_details
from canonical.settlement.identifiers import get_uti_issuer, unique_trade_identifier
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing, list_changes
from canonical.settlement.places import assign_places
from canonical.settlement.plan import build_instruction
from canonical.trade import OrderFormat
from canonical.trade_ids import plain_id
from node.core.store import instruction_table, outcome_table
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.history.cancelled_trades import load_statements
from node.pipeline.history.generations import find_salt, find_uti_scope
from node.pipeline.history.own_references import find_booked_references, is_generated
from node.pipeline.history.trade_results import gives_trade_state, is_reply_only
from node.pipeline.settlement.checks.facts import load_detail_inputs
from node.pipeline.settlement.details.ssi_enrichment import enrich_instruction
from node.pipeline.settlement.records.final_results import is_agreed
from node.pipeline.settlement.records.records import InstructionRecord, load_instructions, was_sent
from node.pipeline.trade_view.sides import read_side
from node.pipeline.trade_view.trade_ids import find_parties
from node.reporting.inspection.entry_times import EntryTimes
from node.reporting.inspection.store_reader import StoreReader

_UNDECIDED: Final = (TradeStatus.CHANGE_REQUESTED, TradeStatus.UNKNOWN)


@dataclass(frozen=True, slots=True)
class TradeConfirmation:
    """One confirmation of a trade. position, at: of the ledger entry that agreed or cancelled it.

    result, record: the agreement that it confirms or cancels. until: the position at which that has ended.
    replaces, replaced_by: references. is_change_pending: a change waits for consent, or for a trust bank.
    """

    reference: str
    kind: Literal["new", "amendment", "cancellation"]
    position: int
    at: datetime
    result: Result
    record: AgreedTrade
    until: int | None = None
    replaces: str = ""
    replaced_by: str = ""
    is_change_pending: bool = False


class FundConfirmation(NamedTuple):
    """One fund of a confirmation. delivery: its agreed totals, with both sides' settlement details.

    instruction: the reference of the sent instruction that has these details; empty if there is none.
    place: the place of settlement that the reader's instruction names.
    """

    agreed: AgreedFund
    delivery: SettlementInstruction
    instruction: str
    capacities: tuple[str, ...]
    place: str | None


def list_confirmations(view: StoreReader, lei: str, trade: str) -> list[TradeConfirmation]:
    """List a trade's confirmations, oldest first; none unless the firm is one of its two parties."""
    connection, found, is_pending = view.connection, list[TradeConfirmation](), False
    if lei not in (find_parties(connection, trade) or ()):
        return found
    for result in outcome_table.released_results(
        connection, trade, _find_other_id(connection, trade), provisional=False
    ):
        if is_reply_only(result):
            continue
        is_pending = result.status is TradeStatus.CHANGE_REQUESTED or result.waiting is not None
        if (new := _follow(view, found[-1] if found else None, result)) is not None:
            if found:
                last = found[-1]
                found[-1] = replace(last, replaced_by=new.reference, until=last.until or new.position)
                new = replace(new, replaces=last.reference)
            found.append(new)
    return [*found[:-1], replace(found[-1], is_change_pending=is_pending)] if found else found


def _follow(view: StoreReader, last: TradeConfirmation | None, result: Result) -> TradeConfirmation | None:
    """Return the confirmation that a result gives, if any.

    An amendment that reopens a break cancels the confirmation, as it does the instructions.
    """
    if result.status in _UNDECIDED or result.waiting is not None or not gives_trade_state(result):
        return None
    in_force = last if last is not None and last.kind != "cancellation" else None
    reference, position = _derive_reference(view, result), result.position
    at = view.market_time(EntryTimes(view.connection).at(position))
    if is_agreed(result):
        record = load_agreed(view.connection, result)
        if record is None or (in_force and in_force.record.position == record.position):
            return None
        return TradeConfirmation(reference, "amendment" if last else "new", position, at, result, record)
    if in_force is None or in_force.result.trade != result.trade:
        return None
    return replace(
        in_force, reference=reference, kind="cancellation", position=position, at=at, until=position
    )


def _derive_reference(view: StoreReader, result: Result) -> str:
    """Derive 16 characters, which fit any SWIFT reference. Users file them, so this must never change."""
    network = view.network.id.hex() + find_salt(view.connection, before=result.position)
    text = f"yakujo confirmation 1\n{network}\n{plain_id(result.trade)}\n{result.position}"
    name = base64.b32encode(hashlib.sha256(text.encode()).digest()).decode()
    return f"C{name[:4]}-{name[4:9]}-{name[9:13]}"


def _find_other_id(connection: sqlite3.Connection, trade: str) -> str | None:
    side = read_side(connection, trade)
    return side.other if side is not None else None


def list_references(view: StoreReader, confirmation: TradeConfirmation, role: Role) -> list[str]:
    """List the references that one party has given the confirmed revision."""
    result = confirmation.result
    sources = (*result.block.sources, *(one for part in confirmation.record.parts for one in part.sources))
    own = dict.fromkeys((one.reference, one.raw) for one in sources if one.author is role)
    return [
        one
        for one in find_booked_references(view.connection, result.trade, role, own)
        if not is_generated(one)
    ]


def list_confirmed_funds(
    view: StoreReader, lei: str, confirmation: TradeConfirmation
) -> Iterator[FundConfirmation]:
    """Yield a confirmation's funds, with the details that the firm, or a guest's sponsor, has instructed.

    Without a sent instruction, the details are those of the messages. The present SSIs complete them as they
    would an instruction, but only while the confirmation is in force.
    """
    connection, network, result = view.connection, view.network_state.now, confirmation.result
    owner, funds = network.sponsors.get(lei, lei), confirmation.record.funds
    role, other = (Role.BROKER, result.investor) if owner == result.broker else (Role.INVESTOR, result.broker)
    inputs = load_detail_inputs(connection, result, _find_other_id(connection, result.trade))
    detailed = add_settlement_details(*inputs) if inputs else add_settlement_details(funds, result, ())
    instructions = load_instructions(connection, owner, result.trade)
    scope, capacities = (
        find_uti_scope(connection, view.network.id.hex(), result),
        _read_capacities(connection, confirmation),
    )
    for agreed, fund in zip(funds, detailed, strict=True):
        key = account_key(fund.account)
        uti = unique_trade_identifier(scope, get_uti_issuer(result), result.trade, fund.account)
        due = build_instruction(result, fund, role, (Party(lei=owner), Party(lei=other)), uti)
        sent = _find_sent(connection, instructions.get(key, ()), due, confirmation.until)
        if sent is not None:
            due = replace(due, place=sent.place, own_place=sent.own_place, own=sent.own, other=sent.other)
        elif confirmation.until is None:
            due = enrich_instruction(connection, due, (), network, result.trade)
        else:
            due = assign_places(due, is_approved=False)
        is_principal = OrderFormat.PRINCIPAL in (
            agreed.terms.order_format,
            agreed.parts[0].figures.order_format,
        )
        stated = capacities.get(key) or (("principal",) if is_principal else ())
        # A guest reads its sponsor's instruction, and has to name the sponsor's depository in its own.
        place = due.place if owner == lei else due.own_depository
        yield FundConfirmation(agreed, due, sent.reference if sent else "", stated, place)


def _find_sent(
    connection: sqlite3.Connection,
    records: Sequence[InstructionRecord],
    due: SettlementInstruction,
    until: int | None,
) -> SettlementInstruction | None:
    """Return the sent instruction that carries out a revision, which ended at the position `until`.

    An instruction that this revision has cancelled does not, even while its replacement has yet to leave.
    """
    for record in reversed(records):
        row = instruction_table.find_row(connection, record.instruction.reference)
        if row is None or (until is not None and row.position >= until):
            continue
        is_cancelled = record.is_cancel_requested and (until is None or row.latest < until)
        is_dead = is_cancelled or record.standing is Standing.REFUSED
        differs = set(list_changes(due, record.instruction)) - {"parties"}  # SSIs complete those
        return record.instruction if was_sent(connection, record) and not (is_dead or differs) else None
    return None


def _read_capacities(
    connection: sqlite3.Connection, confirmation: TradeConfirmation
) -> dict[str, tuple[str, ...]]:
    """Return the capacities that the broker's confirmations state, by `account_key`."""
    sources = (one for part in confirmation.record.parts for one in part.sources if one.author is Role.BROKER)
    found = dict[str, tuple[str, ...]]()
    for message in (one.message for one in load_statements(connection, confirmation.result, sources)):
        if isinstance(message, Confirmation):
            for fund in message.funds:
                key = account_key(fund.account)
                found[key] = tuple(dict.fromkeys((*found.get(key, ()), *name_capacities(message, fund))))
    return found
