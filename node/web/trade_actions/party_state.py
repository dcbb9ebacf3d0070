"""Load a trade's state, as one party sees it, from the store."""

from collections.abc import Iterator

from canonical.contracts.facade import Change, Half, change_key, half_key
from canonical.hearing import waits
from canonical.message import Message, Role
from canonical.result import TradeStatus, parting
from node.core.store import decrypted_table
from node.core.store.archive_table import count_entries
from node.pipeline.clients.known_fields import is_known_to_all
from node.reporting.inspection.released_state import read_released_state
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trade_summary import read_trade
from node.reporting.inspection.trades import find_near_match
from node.web.trade_actions.offers import PartyTradeState

_OPEN = (
    TradeStatus.UNMATCHED,
    TradeStatus.PENDING,
    TradeStatus.MISMATCHED,
    TradeStatus.DISQUALIFIED,
    TradeStatus.UNKNOWN,
)


def load_party_state(view: StoreReader, institution: str, trade: str) -> PartyTradeState | None:
    """Load a trade's state as one party sees it.

    Return None if the institution is no party, the result is not yet final, or only it has submitted.
    """
    half = view.record(half_key(trade), Half)
    stored, told = read_trade(view.connection, trade), read_released_state(view, trade)
    if half is None or stored is None or institution not in (half.broker, half.investor) or told.awaited:
        return None
    role = Role.BROKER if institution == half.broker else Role.INVESTOR
    status = stored.summary.status
    other = view.record(half_key(half.other), Half) if half.other is not None else None
    meant = find_near_match(view, half.id) if other is None and status is TradeStatus.UNMATCHED else None
    if told.last is None and half.role is role and meant is None:
        return None
    if meant is not None:  # the counterparty's messages opened a separate trade
        other = view.record(half_key(meant.trade), Half)
    change = view.record(change_key(trade), Change)
    said, heard = list[tuple[Message, ...]](), list[Message]()
    last = told.last.position if told.last is not None else 0
    waiting = list[Message]()
    for one in filter(None, (half, other)):
        for position, messages in list_messages_in_force(view, one):
            last = max(last, position)
            if one.role is role:
                said.append(messages)
            else:
                for message in messages:
                    (waiting if waits(view.state, message) else heard).append(message)
    is_asked = change is not None and change.by is not role
    contract = view.register.contracts.at(count_entries(view.connection)).contract
    return PartyTradeState(
        trade=trade,
        position=last,
        role=role,
        said=tuple(said),
        heard=tuple(heard),
        waits=bool(waiting),
        matched=frozenset(key for key, of in told.funds.items() if all(one.status.is_matched for one in of)),
        is_open=status in _OPEN and change is None and not half.candidates,
        block_differs=meant is not None or bool(parting(told.block_differences)),
        asked=change.messages if change is not None and is_asked else (),
        cancels=change is not None and change.cancels,
        gives_way=is_known_to_all(contract),
    )


def list_messages_in_force(view: StoreReader, half: Half) -> Iterator[tuple[int, tuple[Message, ...]]]:
    """Yield one side's messages that are still in force, by submission, with the ledger position."""
    sender = half.broker if half.role is Role.BROKER else half.investor
    holding = {(one.source.raw, one.source.kind, one.source.reference) for one in half.statements}
    for raw in dict.fromkeys(one.source.raw for one in half.statements):
        # Only accepted submissions: a sender's repetition of the message is rejected.
        for position, submission in decrypted_table.submissions_by(
            view.connection, raw, sender, accepted=True
        ):
            found = tuple(one for one in submission.messages if (raw, one.kind, one.reference) in holding)
            if found:
                yield position, found
