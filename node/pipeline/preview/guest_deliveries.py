"""Both ends of each delivery in a guest's preview, so that it can notice a wrong account before it agrees.

A guest's dry run leaves out its sponsor's instructions, which would show other firms' trades in their holds.
"""

import sqlite3
from collections.abc import Iterator

from canonical.contracts.facade import account_key
from canonical.identifiers import Party
from canonical.message import Role
from canonical.result import Result
from canonical.settlement.agreed import add_settlement_details
from canonical.settlement.next_step import list_changes
from canonical.settlement.plan import build_instruction
from canonical.trade import SettlementSide
from node.consortium.network.network_file import Network
from node.pipeline.history.sides import load_side
from node.pipeline.preview.models import PreviewedDelivery
from node.pipeline.settlement.checks.facts import load_detail_inputs
from node.pipeline.settlement.details.ssi_enrichment import enrich_instruction
from node.pipeline.settlement.records.records import load_instructions

_ANY_UTI = "0" * 20


def list_guest_deliveries(
    connection: sqlite3.Connection, guest: str, result: Result, network: Network
) -> Iterator[PreviewedDelivery]:
    """Yield each fund's details as the sponsor would instruct them; none for a cancellation."""
    role, sponsor = (
        (Role.BROKER, result.broker) if guest == result.investor else (Role.INVESTOR, result.investor)
    )
    side, records = load_side(connection, result.trade), load_instructions(connection, sponsor, result.trade)
    inputs = load_detail_inputs(connection, result, side.other if side else None)
    for fund in add_settlement_details(*inputs) if inputs else ():
        due = build_instruction(result, fund, role, (Party(lei=sponsor), Party(lei=guest)), _ANY_UTI)
        before = [one.instructed for one in records.get(account_key(fund.account), ())]
        found = enrich_instruction(connection, due, before, network)
        if before and list_changes(found, before[-1].instruction):  # its replacement takes the present SSIs
            found = enrich_instruction(connection, due, (), network)
        own, other = found.other or SettlementSide(), found.own or SettlementSide()
        yield PreviewedDelivery(
            fund=fund.account.code,
            place=found.own_depository,  # the sponsor's, which the guest's instruction names
            agent=own.agent or own.participant,
            account=own.account,
            counterparty_agent=other.agent or other.participant,
            counterparty_account=other.account,
        )
