"""Find what the previous release would skip, lose, misread or send. Each release rewrites this module."""

import sqlite3
from collections.abc import Iterator
from typing import Final

from adapters.origin_marks import REJECTS
from canonical.release.finding import CONFLICT, OWN_TERMS, Finding, Supplier, build_finding
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.store import rejected_deliveries, swift_table
from node.core.store.due_marks import count_marks
from node.core.store.reversal import PREVIOUS_RELEASE
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.operations.recovery.downgrade import find_ledger_obstacle, find_shared_firm
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.table_answers import load_answers
from node.pipeline.clients.table_client import TableClient
from node.pipeline.settlement.holds import list_held_messages, parse_hold, record_hold
from node.pipeline.settlement.records import InstructionRecord, find_instruction
from node.pipeline.tables.layout import BLOCK_ACCOUNT

_UNREAD_REJECTS: Final = "SELECT client FROM main.raw WHERE state = 'stored' AND instr(origin, ?)"
_UNCANCELLED: Final = "SELECT reference FROM main.instruction WHERE standing IN ('cancelling', 'kept')"


def iter_obstacles(
    connection: sqlite3.Connection, settings: NodeSettings, state: NetworkState
) -> Iterator[str]:
    """Describe all that rules out the previous release now, each with its remedy."""
    if obstacle := find_ledger_obstacle(connection) or find_shared_firm(connection, state.now, settings.sp):
        yield obstacle
    yield from _iter_lost_data(connection, settings)
    yield from _iter_ignored_answers(connection, settings, state)


def _iter_lost_data(connection: sqlite3.Connection, settings: NodeSettings) -> Iterator[str]:
    if count_marks(connection):
        yield (
            f"instructions are due to be checked or sent, which {PREVIOUS_RELEASE} would forget: run the"
            " node until it has worked them off"
        )
    rejecting = {reject.client for reject in rejected_deliveries.list_open(connection)}
    rejecting.update(name for (name,) in fetch_all(connection, declare(_UNREAD_REJECTS, "raw"), REJECTS))
    for name in sorted(rejecting.intersection(client.name for client in settings.clients)):
        yield (
            f"client {name} has rejected messages, which {PREVIOUS_RELEASE} would count as delivered: run"
            " the node, and send them again with `yakujo client resend`"
        )


def _iter_ignored_answers(
    connection: sqlite3.Connection, settings: NodeSettings, state: NetworkState
) -> Iterator[str]:
    """Name the answers about tables that the previous release loads without an error, and then ignores."""
    for served in (client for client in settings.clients if client.institution in state.now.by_lei):
        client = build_client(served, state.now, settings.provider_bic)
        if not isinstance(client, TableClient):
            continue
        from_page = {name: answer.option.value for name, answer in load_answers(connection, client).items()}
        for name, answer in (client.source.rule.answers | from_page).items():
            if name.startswith(BLOCK_ACCOUNT) and answer == "yes":
                yield (
                    f"client {client.name} has the answer {name}, and {PREVIOUS_RELEASE} could book those"
                    " block rows as a further fund: move its file out of clients/ until the next upgrade"
                )


def list_unguarded(connection: sqlite3.Connection) -> dict[str, str]:
    """Describe, by reference, the instructions that the previous release may send or replace at once."""
    found = dict[str, str]()
    # It checks each held instruction again when it starts, and lacks these checks.
    for reference, _, hold in list_held_messages(connection):
        if any(map(_is_new, hold.findings)) and (record := find_instruction(connection, reference)):
            found[reference] = f"{_name_fund(record)}: held, as it contradicts a firm's own message"
    # It can take such an instruction for cancelled, and send what waits for that. Both could then settle.
    for (reference,) in fetch_all(connection, declare(_UNCANCELLED, "instruction")):
        if (record := find_instruction(connection, reference)) and record.progress.is_replaced:
            found[reference] = f"{_name_fund(record)}: replaced by its custodian, so any correction waits"
    return found


def _name_fund(record: InstructionRecord) -> str:
    return f"trade {record.trade}, fund {record.instruction.account.code}"


def _is_new(finding: Finding) -> bool:
    return finding.code == CONFLICT or ("variant", OWN_TERMS) in finding.values


def revert_rows(connection: sqlite3.Connection) -> None:
    """Rewrite the rows that the previous release cannot show."""
    nearest = build_finding("record", Supplier.BOTH)
    query = "SELECT reference, institution, hold, awaits_release FROM hold"
    for reference, lei, text, is_own in fetch_all(connection, query):
        hold = parse_hold(text)
        findings = tuple(nearest if _is_new(finding) else finding for finding in hold.findings)
        if findings != hold.findings:
            record_hold(connection, lei, reference, hold._replace(findings=findings), is_own=bool(is_own))
    # The rejects that remain name no delivery, or are those of a removed client.
    for fault in swift_table.list_faults(connection, 0):
        if fault.status == swift_table.CLIENT_REJECTED:
            swift_table.close_client_rejects(connection, fault.client, [fault.reference])
