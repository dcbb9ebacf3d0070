"""End a recovery as a takeover: the links continue where the lost host's records end."""

import sqlite3

from node.consortium.setup.settings import NodeSettings
from node.pipeline.inbound.replayed_messages import requeue_held
from node.pipeline.publishing.recovery_state import (
    end_recovery,
    has_complete_records,
    mark_records,
    mark_verdicts_lost,
    read_recovery,
)
from node.pipeline.publishing.replication import reset_replication
from node.pipeline.publishing.standby_updates import forget_queued_answers, prepare_takeover
from node.pipeline.settlement.records.quarantine import is_quarantined


def finish_recovery(settings: NodeSettings, connection: sqlite3.Connection) -> None:
    """Prepare store and links once the whole ledger is replayed. A crash repeats this step."""
    requeue_held(connection, settings.clients)  # on a standby too
    if (recovery := read_recovery(connection)) is None:
        return
    if is_quarantined(settings.data_folder):  # the end of the ledger may be lost, with its records
        mark_records(connection, are_complete=False)
    if has_complete_records(connection):
        repeating = {client.name for client in settings.clients if not client.link.has_stable_origins}
        prepare_takeover(connection, settings.sp, repeating)
    else:
        mark_verdicts_lost(connection, recovery.began)
    for client in settings.clients if recovery.needs_files else ():
        client.link.prepare_recovery(settings.data_folder / client.link.kind)
    end_recovery(connection)
    forget_queued_answers(connection)
    reset_replication(connection)
