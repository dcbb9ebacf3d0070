"""The work queue's items for a firm's messages that never arrived, such as those in a FIX session's gap.

Nobody here knows what they said. Any of them may have cancelled or corrected a trade that the same client had
stated, so the item names those trades, and the firm compares them with its books. It holds nothing: most gaps
have only heartbeats.
"""

import sqlite3
from datetime import datetime
from typing import Final

from canonical.result import TradeStatus
from node.consortium.network_state.ledger_time import to_microseconds
from node.core.store.raw_table import was_received_before
from node.pipeline.history.dated_names import remove_date
from node.pipeline.trade_view.half_outline import read_pair
from node.reporting.breaks.base.bilingual_text import join_words, untranslated, words
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.models import Words
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import NO_NAME, QueueItemBuilder
from node.reporting.trade_index.index import TradeIndex
from node.reporting.trade_index.trades import IndexedTrade

_NAMED_IN_TITLE: Final = 10
_ENDED: Final = (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)
_SECOND: Final = 1_000_000  # a loss is dated in whole seconds


class LostMessageItems:
    """Lister of one firm's items, which rereads a trade's messages only when the trade has changed."""

    def __init__(self) -> None:
        self._names: dict[str, dict[IndexedTrade, str]] = {}  # by item; empty if the client did not state it

    def list_items(self, builder: QueueItemBuilder, index: TradeIndex) -> list[QueueItem]:
        """List an item for each loss that the firm has not dismissed."""
        view, earlier = builder.view, self._names
        losses = {
            build_item_key("lost", one.name, at.isoformat()): (one.name, at)
            for one in view.settings.clients
            if one.institution == builder.institution and not one.instructions
            for at in one.link.list_losses(view.settings.data_folder / one.link.kind)
        }
        dismissed = filter_dismissed(view.connection, builder.institution, losses)
        self._names, items = {}, list[QueueItem]()
        for key, (client, at) in losses.items():
            if key in dismissed:
                continue
            known = earlier.get(key, {})
            self._names[key] = names = {
                one: known[one] if one in known else _find_reference(view.connection, one, client, at)
                for one in index.list_unsettled(builder.institution, at.astimezone(view.zone).date())
                if one.status not in _ENDED
            }
            cited = tuple((name, one.id) for one, name in names.items() if name)
            items.append(_build_item(builder, key, client, at, cited))
        return items


def _find_reference(connection: sqlite3.Connection, trade: IndexedTrade, client: str, until: datetime) -> str:
    """Return the reference of a message in force that a client had sent for a trade by a time; else ""."""
    halves, end = read_pair(connection, trade.id), to_microseconds(until) + _SECOND
    sources = [one.source for half in halves for one in half.statements]
    sources += (one.source for half in halves for one in half.words)
    sent = (one.reference for one in sources if was_received_before(connection, one.raw, client, end))
    return remove_date(next(sent, ""))


def _build_item(
    builder: QueueItemBuilder, key: str, client: str, at: datetime, cited: tuple[tuple[str, str], ...]
) -> QueueItem:
    """Build a loss's item. cited: the reference and id of each trade that it may concern."""
    names = [name for name, _ in cited]
    title = words(
        "queue_messages_lost", client=client, time=f"{at.astimezone(builder.view.zone):%Y-%m-%d %H:%M}"
    )
    shown, others = _join(names[:_NAMED_IN_TITLE]), names[_NAMED_IN_TITLE:]
    if others:
        shown = words("and_more", names=shown, count=len(others))
    return builder.without_trade(
        at,
        QueueCause.UNSENT,
        key=key,
        dismissible=key,
        group="lost",
        reference=NO_NAME,
        title=words("queue_lost_concerns", loss=title, count=len(names), names=shown) if names else title,
        step=words("advice_lost_concerns" if names else "advice_messages_lost"),
        note=words("note_lost_concerns", names=_join(others)) if others else None,
        cited=cited[:_NAMED_IN_TITLE],
    )


def _join(names: list[str]) -> Words:
    return join_words("join_comma", map(untranslated, names))
