"""The Today screen's list of open trades that are assigned to someone or have an unanswered reminder."""

from dataclasses import dataclass

from canonical.trade import Side
from node.desk.noting import Spoken, about
from node.inspection.view import View
from node.page.notes_view import NoteShown, note_shown
from node.store import outcome_table
from node.trade_index.listing import trade_in_store
from node.trade_index.trades import IndexedTrade

SPOKEN_MAX = 2_000  # trades to scan, latest note first: most are agreed soon
SHOWN_MAX = 100


@dataclass(frozen=True, slots=True)
class HandShown:
    """An open trade. hand: the note that assigned it. reminder: the counterparty's, if unanswered."""

    trade: str
    security: str
    side: Side
    counterparty: str
    hand: NoteShown | None
    reminder: NoteShown | None


def hands_of(view: View, institution: str) -> tuple[HandShown, ...]:
    """List an institution's assigned or reminded open trades, reminders first, at most SHOWN_MAX."""
    found = dict[str, HandShown]()
    for name in outcome_table.open_assigned_trades(view.connection, institution, SPOKEN_MAX):
        spoken = about(view, institution, name)
        if len(found) == SHOWN_MAX:
            break
        if spoken is None or not spoken.is_open or spoken.trade in found:
            continue
        shown = _shown(view, institution, spoken)
        if shown is not None:
            found[spoken.trade] = shown
    return tuple(sorted(found.values(), key=lambda one: one.reminder is None))


def security_of(view: View, trade: IndexedTrade) -> str:
    """Return the code and name of a trade's security."""
    code = trade.japan_code or trade.isin or ""
    known = (one for one in view.register.now.securities if code in (one.japan_code, one.isin))
    return next((f"{one.japan_code or one.isin} {one.name}".rstrip() for one in known), code)


def _shown(view: View, institution: str, spoken: Spoken) -> HandShown | None:
    case = spoken.case
    asks = case.reminder if case.asks(institution) else None
    trade = trade_in_store(view.connection, spoken.trade) if case.hand or asks else None
    if trade is None:
        return None
    other = spoken.investor if institution == spoken.broker else spoken.broker
    return HandShown(
        trade=spoken.trade,
        security=security_of(view, trade),
        side=trade.side,
        counterparty=view.name_of(other),
        hand=note_shown(view, institution, case.hand) if case.hand else None,
        reminder=note_shown(view, institution, asks) if asks else None,
    )
