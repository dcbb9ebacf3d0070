"""For Today: open trades that somebody has in hand, and those of which the other side waits to hear."""

from dataclasses import dataclass

from canonical.trade import Side
from node.desk.noting import Spoken, about
from node.inspection.view import View
from node.page.notes_view import NoteShown, note_shown
from node.store import outcome_table
from node.trade_index.listing import trade_in_store
from node.trade_index.trades import IndexedTrade

SPOKEN_MAX = 2_000  # trades that are looked at, the last spoken of first: most are agreed soon
SHOWN_MAX = 100


@dataclass(frozen=True, slots=True)
class HandShown:
    """An open trade. hand: who has it. reminder: of the other side, that waits for the reader's answer."""

    trade: str
    security: str
    side: Side
    counterparty: str
    hand: NoteShown | None
    reminder: NoteShown | None


def hands_of(view: View, institution: str) -> tuple[HandShown, ...]:
    """Those of an institution, the ones that wait for it first: of the last spoken of, at most SHOWN_MAX."""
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
    """What was traded, by its code and name."""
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
