"""The Today screen's list of assigned trades that wait for the other side."""

from dataclasses import dataclass
from itertools import islice

from canonical.trade import Side
from node.reporting.breaks.models import Words
from node.reporting.inspection.security_names import SecurityNames
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.reporting.trade_index.trades import IndexedTrade
from node.web.action_handlers.notes import NoteThread
from node.web.api.work_queue import list_open_threads
from node.web.page.notes_view import NoteLine, build_note_line

SHOWN_MAX = 100


@dataclass(frozen=True, slots=True)
class AssignedTrade:
    """An open trade. hand: the note that assigned it."""

    trade: str
    security: Words
    side: Side
    counterparty: str
    hand: NoteLine


def list_assignments(
    view: StoreReader, institution: str, halves: set[str], queued: set[str]
) -> tuple[AssignedTrade, ...]:
    """List the assigned trades among open halves that are not in the work queue, at most SHOWN_MAX."""
    threads = (one for one in list_open_threads(view, institution, halves) if one.trade not in queued)
    return tuple(islice(filter(None, (_shown(view, institution, one) for one in threads)), SHOWN_MAX))


def security_label(view: StoreReader, trade: IndexedTrade) -> Words:
    """Return the code and name of a trade's security."""
    names = SecurityNames(view.register)
    return Words(
        en=names.label(trade.isin, trade.japan_code, "en"), ja=names.label(trade.isin, trade.japan_code)
    )


def _shown(view: StoreReader, institution: str, spoken: NoteThread) -> AssignedTrade | None:
    hand = spoken.case.hand
    if hand is None or (trade := read_indexed_trade(view.connection, spoken.trade, institution)) is None:
        return None
    other = spoken.investor if institution == spoken.broker else spoken.broker
    return AssignedTrade(
        trade=spoken.trade,
        security=security_label(view, trade),
        side=trade.side,
        counterparty=view.name_of(other),
        hand=build_note_line(view, institution, hand),
    )
