"""Decide whether a user's action may pass the firm's earlier messages that are still unread.

Staff take their own turn, so that they can resolve breaks during the firm's burst. But an unread message may
be the very trade that a user is about to send or affirm, or may cancel the one whose instruction they
release. Either could settle a trade twice, or one that is not wanted. So only an action on the firm's own,
known side of a trade goes ahead, and only if no unread message names that trade.
"""

from collections.abc import Collection, Sequence
from typing import Final

from node.consortium.setup.page_settings import Act
from node.core.store import raw_table
from node.pipeline.clients.unapplied_messages import list_senders
from node.pipeline.settlement.records.decisions import DECISIONS
from node.pipeline.trade_notes.user_action import UserAction
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade

_GOING_AHEAD: Final = (Act.ACCEPT, Act.CORRECT, Act.WITHDRAW, Act.CANCEL, Act.REFUSE, Act.RETRACT)


class UnreadMessagesError(Exception):
    """An action has to wait for the unread messages of some senders. Nothing of it was done."""

    def __init__(self, senders: Collection[str]) -> None:
        super().__init__()
        self.senders = senders


def require_read(view: StoreReader, behind: Collection[str], actions: Sequence[UserAction]) -> None:
    """Raise UnreadMessagesError if one of a firm's actions has to wait. behind: as in `list_awaited`."""
    if awaited := list_awaited(view, behind, actions):
        raise UnreadMessagesError(awaited)


def list_awaited(view: StoreReader, behind: Collection[str], actions: Sequence[UserAction]) -> list[str]:
    """List the senders for which a firm's actions wait. behind: those with earlier unread messages."""
    if not behind or not actions:
        return []
    if any(one.act in DECISIONS for one in actions):
        return list(behind)  # custodians too: one may have settled what the user takes for cancelled
    firm = actions[0].institution
    own = [name for name in list_senders(view.settings.clients, firm) if name in behind]
    if any(one.act not in _GOING_AHEAD for one in actions):
        return own
    trades = filter(None, (read_indexed_trade(view.connection, one.trade, firm) for one in actions))
    references = {name for one in trades for name in (*one.broker_references, *one.investor_references)}
    return [name for name in own if raw_table.is_named_in_unread(view.connection, name, references)]
