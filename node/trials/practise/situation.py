"""The state of a practice trade from the simulated counterparty's side, read from the node's store."""

from dataclasses import dataclass

from canonical.answer_status import AnswerStatus, status_of
from canonical.contracts.facade import (
    Half,
    Index,
    Standing,
    block_of,
    card_in,
    economics_keys,
)
from canonical.message import Message, Role
from canonical.result import Result
from node.pipeline.history.message_state import find_senders
from node.pipeline.history.sides import list_messages_in_force, load_side, open_state
from node.reporting.inspection.released_state import read_released_state
from node.reporting.inspection.store_reader import StoreReader
from node.trials.practise.counterparty import NAMES
from node.trials.practise.steps import PracticeSituation
from node.workflow.trade_actions.offers import build_actions
from node.workflow.trade_actions.party_state import load_party_state


@dataclass(frozen=True, slots=True)
class PracticeTrade:
    """A trade between a client and the simulated counterparty.

    client: its name; empty if it has cancelled everything. reference: the client's reference. last: the
    latest result reported to both sides.
    """

    now: PracticeSituation
    client: str
    reference: str
    last: Result | None

    @property
    def status(self) -> AnswerStatus | None:
        """The status last reported to the client; None if there is none yet."""
        if self.last is None:
            return None
        role = Role.INVESTOR if self.now.role is Role.BROKER else Role.BROKER
        return status_of(self.last, role, list(self.last.funds), whole=True)


def load_practice_trade(view: StoreReader, trade: str, *, is_quiet: bool) -> PracticeTrade | None:
    """Load a practice trade's state; None if it does not exist or is between two real clients."""
    half = load_side(view.connection, trade)
    other = load_side(view.connection, half.other) if half is not None else None
    halves = {_sender(view, one): one for one in (half, other) if one is not None}
    own = next((one for name, one in halves.items() if name in NAMES.values()), None)
    client, theirs = next(((n, one) for n, one in halves.items() if n not in NAMES.values()), ("", None))
    if own is None and (theirs is None or len(halves) > 1 or other is not None):
        return None
    role = own.role if own is not None else _other(theirs)
    their_messages, their_position = _current_messages(view, theirs)
    own_messages, own_position = _current_messages(view, own)
    state = read_released_state(view, trade, explains=True)
    institution = _institution(own or theirs, role)
    standing = load_party_state(view, institution, trade)
    now = PracticeSituation(
        trade=trade,
        role=role,
        client_messages=their_messages,
        own_messages=own_messages,
        answers_last=their_position > own_position,
        has_likes=own is None and _has_lookalikes(view, theirs),
        status=state.last.status if state.last is not None else None,
        awaited=state.awaited,
        asked=bool(standing and standing.asked),
        offers=build_actions(standing) if standing is not None else (),
        is_quiet=is_quiet,
    )
    reference = (their_messages or own_messages)[0].reference if their_messages or own_messages else trade
    return PracticeTrade(now, client, reference, state.last)


def _other(half: Half | None) -> Role:
    assert half is not None
    return Role.INVESTOR if half.role is Role.BROKER else Role.BROKER


def _institution(half: Half | None, role: Role) -> str:
    assert half is not None
    return half.broker if role is Role.BROKER else half.investor


def _sender(view: StoreReader, half: Half) -> str:
    """Return the name of the client that sent one side of a trade."""
    for statement in half.statements:
        for name in find_senders(view.connection, statement.source.raw):
            return name
    return ""


def _current_messages(view: StoreReader, half: Half | None) -> tuple[tuple[Message, ...], int]:
    """Return one side's current messages, and the ledger position of the last one."""
    found = list(list_messages_in_force(view.connection, half)) if half is not None else []
    messages = tuple(message for _, together in found for message in together)
    return messages, max((position for position, _ in found), default=-1)


def _has_lookalikes(view: StoreReader, half: Half | None) -> bool:
    """Return whether the same client has other unmatched trades indistinguishable from this one."""
    assert half is not None
    for key in economics_keys(half, block_of(half)):
        index = open_state(view.connection)(key)
        cards = map(card_in, index.cards if isinstance(index, Index) else ())
        alone = (Standing.ALONE, Standing.UNCLEAR)
        if any(c and c.half != half.id and c.role == half.role and c.standing in alone for c in cards):
            return True
    return False
