"""Record which messages may have been lost with a store, for `yakujo node replace-store` and `yakujo status`.

A message is safe once it is on the ledger, and only then gets its receipt. Without replication records,
nothing lists those that a lost host had merely accepted, so the operator must ask the clients.
"""

import sqlite3
from collections.abc import Collection, Iterator
from contextlib import closing
from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

from pydantic import ValidationError

from adapters.catalog import FORMATS
from adapters.clock import current_time
from adapters.messages import CodedText
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.setup.settings import NodeSettings
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.core.ledger.block import parse_archived_block
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, fetch_all, read_store
from node.pipeline.publishing.recovery_state import list_lost_clients
from node.pipeline.settlement.records.quarantine import is_quarantined

LOSS_FILE = "possible-loss.json"  # in the data folder
SHOWN_FOR = timedelta(days=1)


class PossibleLoss(OutputModel):
    """The messages that a restored node may lack: those of these clients that have no receipt.

    restored: when. complete_until: the store has all that arrived before; None if nothing of it was left.
    last_block: of the lost node, once the ledger has been read. page: users of the page may be affected too.
    """

    restored: datetime
    clients: tuple[str, ...]
    page: bool = False
    complete_until: datetime | None = None
    last_block: datetime | None = None


def record_possible_loss(settings: NodeSettings, *, is_backup: bool) -> PossibleLoss | None:
    """Record a restore that lacks the newest messages; None if nobody can send any to this node.

    Call it before the replay. is_backup: the store holds all that a backup had.
    """
    senders = [one.name for one in settings.clients if one.reads or FORMATS[one.format.kind].unmapped]
    if not senders and settings.page is None:
        return None
    with closing(read_store(settings.data_folder / STORE_FILE)) as connection:
        until = _find_last_activity(connection, settings.sp) if is_backup else None
    if (earlier := read_possible_loss(settings.data_folder)) is not None:  # that restore is repeated
        until = min(until, earlier.complete_until) if until and earlier.complete_until else None
    has_page, now = settings.page is not None, current_time()
    loss = PossibleLoss(restored=now, clients=tuple(sorted(senders)), page=has_page, complete_until=until)
    return _write(settings.data_folder, loss)


def narrow_possible_loss(settings: NodeSettings) -> PossibleLoss | None:
    """Remove from the record the clients that a recovery has taken over. Call it after the replay."""
    if (loss := read_possible_loss(settings.data_folder)) is None or is_quarantined(settings.data_folder):
        return loss
    with closing(read_store(settings.data_folder / STORE_FILE)) as connection:
        if (lost := list_lost_clients(connection)) is None:
            return loss
    lost += [client.name for client in settings.clients if not client.link.repeats_unacknowledged]
    if clients := tuple(name for name in loss.clients if name in lost):
        return _write(settings.data_folder, loss.model_copy(update={"clients": clients, "page": False}))
    (settings.data_folder / LOSS_FILE).unlink()
    return None


def exclude_from_loss(data_folder: Path, names: Collection[str]) -> None:
    """Remove from the record the clients whose messages another node has taken over."""
    if not names or (loss := read_possible_loss(data_folder)) is None:
        return
    if (clients := tuple(name for name in loss.clients if name not in names)) or loss.page:
        _write(data_folder, loss.model_copy(update={"clients": clients}))
    else:
        (data_folder / LOSS_FILE).unlink()


def add_last_block(settings: NodeSettings, loss: PossibleLoss) -> PossibleLoss:
    """Add the time of the lost node's last block. Call it after the replay, before the node publishes."""
    with closing(read_store(settings.data_folder / STORE_FILE)) as connection:
        last_block = find_last_own_block(connection, settings.sp)
    return _write(settings.data_folder, loss.model_copy(update={"last_block": last_block}))


def find_possible_loss(data_folder: Path, time_zone: str) -> Iterator[CodedText]:
    """Yield a status finding for a day after such a restore, or until the operator deletes the record."""
    if (loss := read_possible_loss(data_folder)) is not None and not is_quarantined(data_folder):
        text = describe_possible_loss(loss, time_zone)
        yield CodedText("finding_possible_loss", loss=text, file=data_folder / LOSS_FILE)


def describe_possible_loss(loss: PossibleLoss, time_zone: str) -> CodedText:
    """Say from when on messages may be lost, and whom to ask."""
    names = ", ".join(loss.clients)
    whom: str = (
        CodedText("loss_clients_and_page" if names else "loss_page", clients=names) if loss.page else names
    )
    if (at := loss.complete_until or loss.last_block) is None:
        return CodedText("loss_at_any_time", whom=whom)
    time = f"{at.astimezone(ZoneInfo(time_zone)):%Y-%m-%d %H:%M:%S} {time_zone}"
    return CodedText("loss_after" if loss.complete_until else "loss_around", time=time, whom=whom)


def read_possible_loss(data_folder: Path) -> PossibleLoss | None:
    """Read the record of the last day's restore; None if there is none."""
    try:
        loss = PossibleLoss.model_validate_json((data_folder / LOSS_FILE).read_bytes())
    except (OSError, ValidationError):
        return None
    return loss if current_time() - loss.restored < SHOWN_FOR else None


def _find_last_activity(connection: sqlite3.Connection, sp: str) -> datetime | None:
    """Return the latest time, by this node's own clock, that a backup's store is known to cover."""
    received = fetch_all(connection, declare("SELECT received FROM raw ORDER BY id DESC LIMIT 1", "raw"))
    times = [*(from_microseconds(at) for (at,) in received), find_last_own_block(connection, sp)]
    return max(filter(None, times), default=None)


def find_last_own_block(connection: sqlite3.Connection, sp: str) -> datetime | None:
    """Return the time of a member's last block in the store."""
    query = "SELECT block FROM archive WHERE sp = ? AND fault IS NULL ORDER BY seq DESC LIMIT 1"
    rows = fetch_all(connection, query, sp)
    return from_microseconds(parse_archived_block(rows[0][0]).time) if rows and rows[0][0] else None


def _write(data_folder: Path, loss: PossibleLoss) -> PossibleLoss:
    write_private(data_folder / LOSS_FILE, loss.model_dump_json().encode())
    return loss
