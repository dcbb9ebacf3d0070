"""The state machine of a settlement instruction: `TRANSITIONS` is its table.

A state is never stored. `progress_of` replays all answers about an instruction, so answers that an earlier
release has stored count in the same way as new ones.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from types import MappingProxyType
from typing import Final

from canonical.base import Term
from canonical.settlement.answer import CustodianAnswer, CustodianStatus, Stage
from canonical.settlement.cancellation_reasons import (
    is_already_cancelled,
    is_already_settled,
    reports_replacement,
)
from canonical.settlement.cancelled_part import compare_cancelled_part
from canonical.settlement.identifiers import name_stand_in
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.markers import Marker, has_marker, marker_of, marker_texts, unmarked
from canonical.settlement.reconciliation import Discrepancy, Tally, read_tolerance


class State(Term):
    """The states of an instruction."""

    HELD = "held"
    WRITTEN = "written"
    DELIVERED = "delivered"
    REFUSED_BY_NETWORK = "refused_by_network"
    ACCEPTED = "accepted"
    REJECTED = "rejected"
    MATCHED = "matched"
    PENDING = "pending"
    PARTLY_SETTLED = "partly_settled"
    SETTLED = "settled"
    REVERSED = "reversed"
    CANCELLATION_REQUESTED = "cancellation_requested"
    CANCELLED = "cancelled"


class Event(Term):
    """An event that can change the state of an instruction."""

    RELEASED = "released"
    DELIVERED = "delivered"
    NAK = "nak"
    ACCEPTED = "accepted"
    REJECTED = "rejected"
    UNMATCHED = "unmatched"
    MATCHED = "matched"
    PENDING = "pending"
    PART_CONFIRMED = "part_confirmed"
    ALL_CONFIRMED = "all_confirmed"
    PART_REVERSED = "part_reversed"
    ALL_REVERSED = "all_reversed"
    CANCELLATION_SENT = "cancellation_sent"
    CANCELLED = "cancelled"
    REINSTATED = "reinstated"


_UNANSWERED: Final = (State.WRITTEN, State.DELIVERED, State.REFUSED_BY_NETWORK)
_UNSETTLED: Final = (
    *_UNANSWERED,
    State.ACCEPTED,
    State.REJECTED,
    State.MATCHED,
    State.PENDING,
    State.REVERSED,
)
_OPEN: Final = (*_UNSETTLED, State.PARTLY_SETTLED)

TRANSITIONS: Final[Mapping[Event, tuple[tuple[State, ...], State]]] = MappingProxyType(
    {
        Event.RELEASED: ((State.HELD,), State.WRITTEN),
        Event.DELIVERED: ((State.WRITTEN, State.REFUSED_BY_NETWORK), State.DELIVERED),
        Event.NAK: ((State.WRITTEN, State.DELIVERED), State.REFUSED_BY_NETWORK),
        Event.ACCEPTED: ((*_UNANSWERED, State.REJECTED), State.ACCEPTED),
        Event.REJECTED: (_UNSETTLED, State.REJECTED),
        Event.UNMATCHED: (_UNSETTLED, State.ACCEPTED),
        Event.MATCHED: (_UNSETTLED, State.MATCHED),
        Event.PENDING: (_UNSETTLED, State.PENDING),
        Event.PART_CONFIRMED: (_OPEN, State.PARTLY_SETTLED),
        Event.ALL_CONFIRMED: ((*_OPEN, State.CANCELLED), State.SETTLED),
        Event.PART_REVERSED: ((State.SETTLED,), State.PARTLY_SETTLED),
        Event.ALL_REVERSED: ((State.PARTLY_SETTLED, State.SETTLED), State.REVERSED),
        Event.CANCELLATION_SENT: ((State.HELD, *_OPEN), State.CANCELLATION_REQUESTED),
        Event.CANCELLED: ((*_OPEN, State.CANCELLATION_REQUESTED), State.CANCELLED),
        Event.REINSTATED: ((State.CANCELLED,), State.ACCEPTED),
    }
)
"""For each event, the states in which it counts and the state that follows. In others it changes nothing."""

_EVENTS: Final[Mapping[Stage, Event]] = MappingProxyType(
    {
        Stage.ACCEPTED: Event.ACCEPTED,
        Stage.PROCESSING: Event.ACCEPTED,
        Stage.CANCEL_ASKED: Event.ACCEPTED,
        Stage.CHANGE_ASKED: Event.ACCEPTED,
        Stage.REFUSED: Event.REJECTED,
        Stage.MATCHED: Event.MATCHED,
        Stage.UNMATCHED: Event.UNMATCHED,
        Stage.PENDING: Event.PENDING,
        Stage.FAILING: Event.PENDING,
        Stage.CANCELLED: Event.CANCELLED,
    }
)
_NOT_FOUND: Final = "NRGN"  # the reason of a rejected cancellation: there is no such instruction
_KNOWN_REFERENCE: Final = "REFE"  # the reason of a rejected instruction: its reference was received before
_LIVE: Final = (Event.ACCEPTED, Event.UNMATCHED, Event.MATCHED, Event.PENDING)
_OVER: Final = (State.SETTLED, State.CANCELLED)
_UNDELIVERED: Final = (Marker.NAK, Marker.ABORTED)
_SHOWN: Final = (None, *_UNDELIVERED, Marker.PRECONFIRMED)


@dataclass(frozen=True, slots=True)
class Progress:
    """The state of an instruction, derived from all of its custodian's responses.

    settled: the quantity. status: the custodian's last relevant one. unknown_codes: those received since.
    is_cancellation_refused: the custodian or the network has rejected the cancellation request.
    cancellation_nak: the network's rejection of that request, until a copy of the request arrives.
    is_reinstated: the custodian has reported it as cancelled and then as live. Either may be the later one.
    settled_amount: the cash that is confirmed. difference: that less its instructed amount, within tolerance.
    is_replaced: the custodian has cancelled it, but its own instructions in that place may still settle.
    """

    state: State
    settled: Decimal = Decimal(0)
    status: CustodianStatus | None = None
    unknown_codes: tuple[str, ...] = ()
    discrepancies: tuple[Discrepancy, ...] = ()
    is_cancellation_refused: bool = False
    cancellation_nak: str | None = None
    is_reinstated: bool = False
    settled_amount: Decimal = Decimal(0)
    difference: Decimal = Decimal(0)
    is_replaced: bool = False

    @property
    def is_dead(self) -> bool:
        """Whether nothing more can settle by it. A rejected instruction can still be repaired."""
        return self.state in (State.CANCELLED, State.REFUSED_BY_NETWORK)

    @property
    def has_moved(self) -> bool:
        """Whether the custodian has moved securities or cash by it, rightly or not."""
        return self.settled > 0 or bool(self.discrepancies)


def next_state(state: State, event: Event) -> State:
    """Look up a transition."""
    sources, target = TRANSITIONS[event]
    return target if state in sources else state


def progress_of(
    instruction: SettlementInstruction, answers: Sequence[CustodianAnswer], *, is_cancel_requested: bool
) -> Progress:
    """Replay the answers about an instruction and its cancellation, the latest last.

    is_cancel_requested: whether its cancellation was requested.
    """
    replay = _Replay(instruction, read_tolerance(answers))
    for answer in answers:
        replay.take(answer)

    state = replay.state
    is_cancellation_refused = False
    if is_cancel_requested:
        # A request that SWIFT has rejected leaves the instruction as live as one that the custodian denies.
        is_cancellation_refused = replay.is_cancellation_refused or replay.cancellation_nak is not None
        if state is State.REFUSED_BY_NETWORK:
            # The custodian never got the instruction, so a replacement would wait for its answer in vain.
            state = next_state(state, Event.CANCELLED)
        elif not is_cancellation_refused:
            # The instruction can settle until the custodian confirms. A settled or cancelled one stays so.
            state = next_state(state, Event.CANCELLATION_SENT)

    cancellation_nak, is_reinstated = replay.cancellation_nak, replay.is_reinstated
    # Both warn that the instruction may still settle, which is past once it is settled or cancelled.
    if state in _OVER:
        cancellation_nak, is_reinstated = None, False

    discrepancies = replay.tally.discrepancies
    if state is State.CANCELLED:
        discrepancies += compare_cancelled_part(answers, replay.most_settled, instruction.quantity)

    return Progress(
        state=state,
        settled=max(replay.tally.balance, Decimal(0)),  # a reversal may have overtaken its confirmation
        settled_amount=replay.tally.amount,
        difference=replay.tally.difference,
        status=replay.status,
        unknown_codes=tuple(replay.unknown_codes),
        discrepancies=discrepancies,
        is_cancellation_refused=is_cancellation_refused,
        cancellation_nak=cancellation_nak,
        is_reinstated=is_reinstated,
        is_replaced=replay.is_replaced and state not in _OVER,
    )


class _Replay:
    """Turns answers into events, and applies them."""

    def __init__(self, instruction: SettlementInstruction, tolerance: Decimal) -> None:
        self._instruction = instruction
        self._has_arrived = False  # a NAK is then about another copy of the message
        self._has_request_arrived = False  # the same for the request to cancel it
        self._answered = set[str]()  # the references that the custodian itself has answered about
        self._is_cancelled = False
        self._is_final = False  # cancelled as requested: a live status that follows was overtaken
        self._was_replaced = False
        self._seen = set[tuple[str, CustodianStatus]]()
        self.tally = Tally(instruction, tolerance)
        self.most_settled = Decimal(0)
        self.state = State.WRITTEN
        self.status: CustodianStatus | None = None
        self.unknown_codes = dict[str, None]()
        self.is_cancellation_refused = False
        self.cancellation_nak: str | None = None
        self.is_reinstated = False
        self.is_replaced = False

    def take(self, answer: CustodianAnswer) -> None:
        """Apply one answer: first its statuses, and then the part that it confirms or reverses."""
        self._track_replacement(answer)
        for status in self._new_statuses(answer):
            self._take_status(answer, status)
        self.unknown_codes |= dict.fromkeys(marker_texts(answer, Marker.UNKNOWN))
        self._record_arrival(answer)

        if answer.settled is not None:
            has_changed_balance = self.tally.add(answer, answer.settled)
            # A repeated or differing confirmation changes no state. One that counts outdates every status.
            if has_changed_balance:
                self.most_settled = max(self.most_settled, self.tally.balance)
                self.state = next_state(self.state, self._event_of_balance(is_reversal=answer.takes_back))
                self.status, self.unknown_codes, self.is_reinstated = None, {}, False

        # A reversal that comes after the cancellation must not make the instruction live again.
        if self._is_cancelled:
            self.state = next_state(self.state, Event.CANCELLED)

    def _track_replacement(self, answer: CustodianAnswer) -> None:
        """Record that the custodian has replaced the instruction, or that its successors have ended."""
        # Only a person can learn from the custodian that every successor is cancelled.
        if answer.reference == name_stand_in(answer.about):
            self.is_replaced = False
            return
        # Statements repeat the report, which must not undo what that person has recorded.
        if self._was_replaced or not reports_replacement(answer):
            return
        # Answers come in any order, so "already cancelled" may have overtaken the report.
        if self._is_cancelled:
            self._reinstate()
        self._was_replaced, self.is_replaced, self.is_reinstated = True, True, False
        self.state = next_state(self.state, Event.ACCEPTED)

    def _take_status(self, answer: CustodianAnswer, status: CustodianStatus) -> None:
        """Apply one of an answer's statuses to the state, and keep it as the status that users see."""
        if answer.about == self._instruction.reference:
            event = self._event(status)
            if self._is_live_again(answer, event):
                self._reinstate()
            can_be_shown = marker_of(status) in _SHOWN
        else:
            event = self._event_of_request(status)
            # SWIFT's rejection of the request to cancel would be mistaken for that of the instruction.
            can_be_shown = marker_of(status) is None

        was_over = self.state in _OVER
        if event is not None:
            self.state = next_state(self.state, event)

        # Answers come in any order, and a late one must not show a settled trade as failing, for example.
        if was_over or self._is_stale(event, status):
            return
        if can_be_shown:
            self.status, self.unknown_codes = status, {}

    def _is_live_again(self, answer: CustodianAnswer, event: Event | None) -> bool:
        """Return whether an event of the instruction itself contradicts its cancellation."""
        if self.state is not State.CANCELLED or event not in _LIVE:
            return False
        # The custodian has confirmed our own request to cancel, so the live status is the older one.
        if self._is_final:
            return False
        # A cancellation may come together with the last matching status, which then says nothing new.
        # Otherwise either may be the later one, and a replacement could settle on top of a live instruction.
        return all(one.stage is not Stage.CANCELLED for one in answer.statuses)

    def _record_arrival(self, answer: CustodianAnswer) -> None:
        """Record what an answer proves to have arrived, so that the loss of another copy is ignored."""
        has_settlement = answer.settled is not None
        # SWIFT can still abort a message that it has acknowledged, but not one that the custodian answered.
        is_from_custodian = any(marker_of(one) not in (Marker.ACK, *_UNDELIVERED) for one in answer.statuses)
        if has_settlement or is_from_custodian:
            self._answered.add(answer.about)

        # Even a confirmation that does not count, or an unknown status code, shows that the custodian has
        # the instruction.
        is_own = answer.about == self._instruction.reference
        if has_settlement or (is_own and has_marker(answer, Marker.UNKNOWN)):
            self._has_arrived = True
            self.state = next_state(self.state, Event.DELIVERED)

    def _reinstate(self) -> None:
        """Count a cancelled instruction as live again."""
        self._is_cancelled, self.is_reinstated, self.status = False, True, None
        self.state = next_state(self.state, Event.REINSTATED)
        if self.tally.balance > 0:
            self.state = next_state(self.state, Event.PART_CONFIRMED)

    def _new_statuses(self, answer: CustodianAnswer) -> Iterator[CustodianStatus]:
        """Yield an answer's statuses, but for those that a duplicate repeats, or that concern only a copy."""
        is_duplicate = has_marker(answer, Marker.DUPLICATE)
        is_own = answer.about == self._instruction.reference
        for status in map(unmarked, answer.statuses):
            is_repeated = is_duplicate and (answer.about, status) in self._seen
            self._seen.add((answer.about, status))
            has_arrived = self._has_arrived if is_own else self._has_request_arrived
            marker = marker_of(status)
            is_of_copy = has_arrived if marker == Marker.NAK else answer.about in self._answered
            # The custodian has answered the instruction before, so the reference that it knows is a copy's.
            is_repeated |= is_own and answer.about in self._answered and _rejects_reference(status)
            if not is_repeated and not (is_of_copy and marker in _UNDELIVERED):
                yield status

    def _event(self, status: CustodianStatus) -> Event | None:
        """Classify a status of the instruction itself."""
        marker = marker_of(status)
        if marker in _UNDELIVERED:
            return Event.NAK
        self._has_arrived = True
        if marker == Marker.ACK:
            self.status = None if self.state is State.REFUSED_BY_NETWORK else self.status
            return Event.DELIVERED
        if marker not in _SHOWN:
            return None
        if status.stage in (Stage.CANCELLED, Stage.CANCEL_REFUSED, Stage.CANCEL_PENDING):
            return self._event_of_cancellation(status)
        return _EVENTS[status.stage]

    def _event_of_request(self, status: CustodianStatus) -> Event | None:
        """Classify a status that names the request to cancel it."""
        marker = marker_of(status)
        if marker in _UNDELIVERED:
            self.cancellation_nak = status.reasons[0].text
            return None
        self._has_request_arrived, self.cancellation_nak = True, None
        if marker not in _SHOWN:
            return None
        self._is_final |= status.stage is Stage.CANCELLED
        return self._event_of_cancellation(status)

    def _event_of_cancellation(self, status: CustodianStatus) -> Event | None:
        """Classify a status about cancelling it, under either reference."""
        is_refusal = status.stage in (Stage.REFUSED, Stage.CANCEL_REFUSED)
        is_gone = self.state is State.REJECTED and any(one.code == _NOT_FOUND for one in status.reasons)
        self.is_cancellation_refused |= is_refusal
        # The custodian has confirmed the cancellation, and now says that it came too late. Unless a known
        # settlement explains that, a replacement could settle on top of one that is yet to be confirmed.
        if is_refusal and self._is_cancelled and is_already_settled(status) and self.tally.balance <= 0:
            self._reinstate()
            self._is_final = False
        if status.stage is Stage.CANCELLED or (is_refusal and is_gone):
            # The status may be about the original or about one successor, so the others can still settle.
            # If it answers our request, the custodian has no more to say, and a person must act.
            if self.is_replaced:
                self.is_cancellation_refused |= self._has_request_arrived or is_already_cancelled(status)
                return None
            self._is_final |= self._has_request_arrived and not self.is_cancellation_refused
            self._is_cancelled = True
            return Event.CANCELLED
        event = _EVENTS.get(status.stage)
        return event if event in (Event.UNMATCHED, Event.MATCHED, Event.PENDING) else None

    def _is_stale(self, event: Event | None, status: CustodianStatus) -> bool:
        """Return whether a status was overtaken by a later one. The other side's requests never are."""
        if event is not Event.ACCEPTED and event is not Event.REJECTED:
            return False
        is_request = status.stage in (Stage.CANCEL_ASKED, Stage.CHANGE_ASKED)
        return not is_request and self.state is not TRANSITIONS[event][1]

    def _event_of_balance(self, *, is_reversal: bool) -> Event:
        if self.tally.balance >= self._instruction.quantity:
            return Event.ALL_CONFIRMED
        if self.tally.balance <= 0:
            return Event.ALL_REVERSED
        return Event.PART_REVERSED if is_reversal else Event.PART_CONFIRMED


def _rejects_reference(status: CustodianStatus) -> bool:
    return status.stage is Stage.REFUSED and {one.code for one in status.reasons} == {_KNOWN_REFERENCE}


def delivered(progress: Progress) -> Progress:
    """Apply the link's delivery, which precedes every answer."""
    if progress.state is not State.WRITTEN:
        return progress
    return replace(progress, state=next_state(progress.state, Event.DELIVERED))
