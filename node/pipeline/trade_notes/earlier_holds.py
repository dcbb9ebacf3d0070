"""Turn the holds that releases before 0.11.0 stored for waiting corrections into doubts."""

import sqlite3
from datetime import date
from typing import Final

from pydantic import BaseModel

from adapters.clock import epoch_microseconds
from canonical.journal.objections import shorten_digest
from canonical.journal.stances import Stance, StanceKind
from node.core.store.archive_table import count_entries
from node.core.store.part_table import PartGroup, list_held
from node.core.store.store import drop_setting, settings_matching
from node.pipeline.history.waiting_messages import CorrectedTrade, list_sources
from node.pipeline.trade_notes.doubt_records import DoubtRecord, DoubtState, save_doubt
from node.pipeline.trade_notes.objections import StanceParties, place_rejected, publish_stance

_STORED: Final = "delayed correction/*"


class _DelayedCorrection(BaseModel, frozen=True):
    """A stored hold. stage: "rejected" if release 0.9.0 has rejected the correction without an objection."""

    source: str
    reference: str
    group: PartGroup
    deadline: int
    trade_date: date | None
    trade: CorrectedTrade
    stage: str = "waits"


def convert_earlier_holds(connection: sqlite3.Connection, today: date) -> None:
    """Replace each stored hold by a doubt, if it still counts. A standby has kept those that have ended."""
    now = epoch_microseconds()
    for name, text in settings_matching(connection, _STORED).items():
        drop_setting(connection, name)
        one = _DelayedCorrection.model_validate_json(text)
        is_waiting = one.source in list_sources(connection)
        if not is_waiting and (
            one.deadline <= now or not (one.stage == "rejected" or list_held(connection, one.group))
        ):
            continue
        trade = one.trade
        between, stance = (
            StanceParties(trade.broker, trade.investor, trade.role),
            Stance(StanceKind.CORRECTS, trade.references[0]),
        )
        held = place_rejected(connection, between, [stance], (one.reference, name), None, is_local=True)
        for placed in held:
            publish_stance(connection, one.source, placed)
        record = DoubtRecord(
            firm=trade.sender,
            content=shorten_digest(name),
            source=one.source,
            reference=one.reference,
            day=today,
            position=count_entries(connection),
            received=now,
            state=DoubtState.WAITING if is_waiting else DoubtState.OPEN,
            held=tuple(held),
        )
        save_doubt(connection, record)


def delete_earlier_holds(connection: sqlite3.Connection, day: date) -> None:
    """Delete the stored holds that may be of a destroyed trade date."""
    for name, text in settings_matching(connection, _STORED).items():
        if _DelayedCorrection.model_validate_json(text).trade_date in (day, None):
            drop_setting(connection, name)
