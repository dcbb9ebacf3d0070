"""Pass the sending of a firm's instructions from one node to another, at one position of the ledger."""

import sqlite3

from node.consortium.network.act_moves import MoveFirm, MoveStep
from node.core.store import decrypted_table, delivery_table, instruction_table
from node.core.store.store import drop_setting
from node.pipeline.publishing.outbox import remove_unpublished
from node.pipeline.publishing.unconfirmed_blocks import list_block_rows
from node.pipeline.settlement.records.dispatch_record import list_messages
from node.pipeline.settlement.records.due_messages import remove_due
from node.pipeline.settlement.records.holds import clear_hold
from node.pipeline.settlement.records.in_transit import end_transit, pass_transit
from node.pipeline.settlement.records.records import find_instruction


def apply_move(connection: sqlite3.Connection, sp: str, position: int, act: MoveFirm) -> None:
    """Apply a step of a move at node `sp`. A firm that sends through another provider stays there."""
    lei, sender = act.institution, decrypted_table.last_provider(connection, act.institution)
    if act.step is MoveStep.PREPARE and sp == act.target and sender in (None, sp):
        # Granted history names no sender. Without one, this node would not note which messages are due.
        decrypted_table.set_last_provider(connection, lei, act.source, position)
    if act.step in (MoveStep.SWITCH, MoveStep.FINISH) and sender == act.source:
        decrypted_table.set_last_provider(connection, lei, act.target, position)
    if act.step is MoveStep.FINISH:
        pass_transit(connection, lei, act.source, act.target)  # the new node has the old one's queue
        if sp == act.source:
            _forget_instructions(connection, lei)


def _forget_instructions(connection: sqlite3.Connection, lei: str) -> None:
    """Delete what this node can no longer keep current. A firm that moves back brings it along again."""
    for reference in instruction_table.list_of_firm(connection, lei):
        stored = find_instruction(connection, reference)
        for message in list_messages(stored) if stored is not None else ():
            remove_due(connection, message.reference)
            clear_hold(connection, message.reference)
            delivery_table.skip_repetition(connection, message.reference)
        end_transit(connection, reference, is_needless=False)
        drop_setting(connection, f"{instruction_table.WITHDRAWING}{reference}")
        instruction_table.delete(connection, reference)
    remove_unpublished(connection, lei, [row for block in list_block_rows(connection) for row in block.rows])
