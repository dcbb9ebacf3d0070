"""Resolve a sender's reference to what has become of the messages that had it.

Senders reuse references, so one can be in several states. Each state is read when it is asked for.
"""

import sqlite3
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import cached_property
from itertools import chain

from canonical.contracts.facade import Half, MessageRecord
from canonical.message import Kind, Message, Role
from node.core.store import decrypted_table
from node.core.store.part_table import PartGroup, find_groups
from node.pipeline.history.by_reference import (
    find_ledger_submissions,
    find_pending_messages,
    find_pending_submissions,
    find_submissions,
    pair_key,
)
from node.pipeline.history.message_state import (
    MessageState,
    find_local_states,
    list_rejected,
    list_replaced_by_rejected,
    list_superseded,
)
from node.pipeline.history.pending_submissions import find_pending, list_fund_lines
from node.pipeline.history.received_messages import MessageIdentity
from node.pipeline.history.same_trade import is_other_trade
from node.pipeline.history.sides import find_message_records, load_side
from node.pipeline.history.trade_outline import TradeOutline, outline_messages
from node.pipeline.history.waiting_messages import MessageOutline, SupersededMessage, list_named


class State(Enum):
    """The state of a message, or of the fund or part that has the reference."""

    ACCEPTED = auto()  # on the ledger; matching knows what became of it since
    QUEUED = auto()  # in the outbox
    HELD_PART = auto()  # it waits for the other parts of its set
    WAITING = auto()  # for an unknown code, or behind such a message
    REPLACED = auto()  # before it was submitted
    CANCELLED = auto()  # before it was submitted
    RECORDED = auto()  # a fill, or a copy for information
    REJECTED = auto()  # or answered otherwise without effect: set aside, expired, or not submitted yet
    UNKNOWN = auto()


def resolve(
    connection: sqlite3.Connection,
    sender: tuple[str, str],
    reference: str,
    counterparty: str = "",
    read_legacy: Callable[[str], frozenset[MessageState]] = lambda _: frozenset(),
) -> "ResolvedReference":
    """Resolve a reference. sender: the client's name and its firm's LEI. counterparty: an LEI; empty for any.

    read_legacy: gives the states of messages that an earlier release answered without recording a reference.
    """
    return ResolvedReference(connection, *sender, reference, counterparty, read_legacy)


def resolve_sent(
    connection: sqlite3.Connection, lei: str | None, reference: str | None
) -> "ResolvedReference":
    """Resolve a firm's reference for what any of its clients has submitted. None names nothing."""
    return resolve(connection, ("", lei or ""), reference or "")


def resolve_answered(
    connection: sqlite3.Connection, sender: str, like: Message, reference: str
) -> "ResolvedReference":
    """Resolve a reference of the counterparty to which `sender` has sent the message `like`."""
    other = like.investor if sender == like.broker.lei else like.broker
    return resolve_sent(connection, other.lei, reference)


@dataclass(frozen=True)
class ResolvedReference:
    """The messages with one reference. It caches what it reads, so resolve again after a write."""

    connection: sqlite3.Connection
    client: str
    lei: str
    reference: str
    counterparty: str
    read_legacy: Callable[[str], frozenset[MessageState]]

    def is_in(self, state: State) -> bool:
        """Return whether a message with the reference is in a state."""
        match state:
            case State.ACCEPTED | State.QUEUED:
                return self.submitted is state
            case State.HELD_PART:
                return bool(self.groups)
            case State.WAITING:
                named = list_named(self.connection, self.lei, [self.reference])
                return any(one.outline.reference == self.reference for one in named)
            case State.REPLACED | State.CANCELLED:
                return any(one.by and one.is_cancelled is (state is State.CANCELLED) for one in self.ended)
            case State.RECORDED:
                return MessageState.RECORDED in self._local_states
            case State.REJECTED:
                return MessageState.ANSWERED in self._local_states
            case State.UNKNOWN:
                return not any(self.is_in(other) for other in State if other is not state)

    @cached_property
    def submitted(self) -> State | None:
        """ACCEPTED or QUEUED, if a message or fund with the reference is on the ledger or on its way."""
        queued = chain.from_iterable(find_pending_submissions(self.connection, self.reference, self.lei))
        if decrypted_table.has_reference(self.connection, self.reference, self.lei, accepted=True):
            state = State.ACCEPTED
        elif any(part.reference == self.reference for one in queued for part in (one, *list_fund_lines(one))):
            state = State.QUEUED
        else:
            return None
        return state if not self.counterparty or any(self.iter_submissions()) else None

    def iter_submissions(self, like: Message | None = None) -> Iterator[tuple[Message, ...]]:
        """Yield the submissions that use the reference, newest first, including rejected ones.

        like: only those between this message's broker and investor.
        """
        found = find_submissions(self.connection, self.reference, self.lei, like) if self.reference else ()
        for messages in found:
            if self.counterparty in ("", messages[0].broker.lei, messages[0].investor.lei):
                yield messages

    def find_latest(self, like: Message) -> tuple[Message, ...]:
        """Return the newest of `iter_submissions`; empty if there is none."""
        return next(self.iter_submissions(like), ())

    def iter_ordered(self, like: Message | None = None) -> Iterator[tuple[Message, ...]]:
        """Yield the submissions on the ledger that use the reference, newest first."""
        return find_ledger_submissions(self.connection, self.reference, self.lei, like)

    def find_ordered(self, like: Message) -> tuple[Message, ...]:
        """Return the newest of `iter_ordered`; empty if there is none."""
        return next(self.iter_ordered(like), ())

    def list_accepted(self, like: Message) -> tuple[MessageRecord, ...]:
        """List matching's records of the reference, between a message's broker and investor."""
        between = pair_key(like)
        role = Role.BROKER if self.lei == like.broker.lei else Role.INVESTOR
        return find_message_records(self.connection, between, role, self.reference)

    def find_sources(self, like: Message) -> set[str]:
        """Return the source digests of the accepted messages, or else of the queued ones."""
        queued = (one.source for one in find_pending(self.connection, self.lei, self.reference))
        return {one.source.raw for one in self.list_accepted(like)} or set(queued)

    def iter_sides(self, like: Message) -> Iterator[Half]:
        """Yield the trade sides that the accepted messages belong to."""
        return filter(None, (load_side(self.connection, one.half) for one in self.list_accepted(like)))

    def is_used_after(self, raw: int, stopped: Sequence[TradeOutline]) -> bool:
        """Return whether the ledger has the reference from a later arrival, perhaps for a stopped trade."""
        if not decrypted_table.has_reference_after(self.connection, self.reference, self.lei, raw):
            return False
        return not all(
            is_other_trade(stopped, outline_messages(self.lei, one)) for one in self.iter_ordered()
        )

    @cached_property
    def groups(self) -> list[PartGroup]:
        """The incomplete sets that have the reference as their key, or in a part."""
        return find_groups(self.connection, self.client, self.reference)

    @cached_property
    def records(self) -> list[SupersededMessage]:
        """The records of all messages that were ended or overwritten before they were submitted."""
        details = list_superseded(self.connection, self.client, self.reference) if self.reference else []
        return [SupersededMessage.model_validate_json(one) for one in details]

    @property
    def ended(self) -> list[SupersededMessage]:
        """The messages to this counterparty that expired, or were replaced or cancelled by name."""
        named = (one for one in self.records if not one.is_overwritten)
        return [one for one in named if len({self.counterparty, one.outline.counterparty} - {""}) <= 1]

    @cached_property
    def _local_states(self) -> frozenset[MessageState]:
        return find_local_states(self.connection, self.client, self.reference) or self.read_legacy(
            self.reference
        )

    def is_agreed(self, *, or_queued: bool = False) -> bool:
        """Return whether the message's trade is agreed. or_queued: or has not reached matching yet."""
        for first, *_ in self.iter_submissions():
            sides = list(replace(self, reference=first.reference).iter_sides(first))
            return any(side.agreed for side in sides) if sides else or_queued
        return False

    def find_ended_copy(self, sent: MessageIdentity) -> SupersededMessage | None:
        """Find the record of this very message. An overwritten one revives if its successor is rejected."""
        for old in self.records:
            if old.by and (old.source == sent.source or sent.content in old.outline.content):
                later = replace(self, reference=old.by)
                if (
                    not old.is_overwritten
                    or list_named(self.connection, self.lei, [old.by])
                    or later.groups
                    or later.submitted
                    or any(one.by not in ("", old.by) for one in later.records)
                ):
                    return old
        return None

    def end_rejected(
        self, by: str, kinds: tuple[Kind, ...], own: str, **how: bool
    ) -> list[SupersededMessage]:
        """Build the records by which message `by` ends the rejected ones. own: its fingerprint or source."""
        done = {one.source for one in self.records if one.by}
        outline = MessageOutline(reference=self.reference, kinds=kinds, counterparty=self.counterparty)
        return [
            SupersededMessage(
                source=source, outline=outline.model_copy(update={"content": content}), by=by, **how
            )
            for source, content in list_rejected(self.connection, self.client, self.reference)
            if source not in done and content != own
        ]

    def find_successor(self, besides: Collection[str]) -> SupersededMessage | None:
        """Follow an ended message to its cancellation, or to a correction in force other than `besides`."""
        names = [self.reference]
        for name in names:  # grows
            for old in replace(self, reference=name).ended:
                if old.is_cancelled:
                    return old
                if old.by not in ("", *besides, *names):
                    later = replace(self, reference=old.by)
                    if later.submitted or later.is_in(State.WAITING) or later.groups:
                        return old
                    names.append(old.by)
        return None

    def list_replaced(self, by: str) -> list[MessageOutline]:
        """List the unsubmitted messages that the correction `by` has replaced, from this one back."""
        found, cited = list[MessageOutline](), self
        while old := next((one for one in cited.records if one.by == by), None):
            if old.outline in found or cited.submitted:
                break
            found.append(old.outline)
            by, cited = cited.reference, replace(cited, reference=old.outline.target)
        return found

    def iter_corrected(self, like: Message | None = None) -> Iterator["ResolvedReference"]:
        """Yield this reference, then those that its messages were to replace, and so on."""
        names = [self.reference]
        for name in names:  # grows
            yield (cited := replace(self, reference=name))
            sent = chain.from_iterable(cited.iter_submissions(like))
            earlier = [one.replaces for one in sent if one.replaces and one.reference == name]
            earlier += list_replaced_by_rejected(self.connection, self.client, name)
            names.extend(one for one in earlier if one not in names)

    def find_original(self, like: Message) -> str:
        """Follow rejected corrections back to a message that is queued, or whose trade still stands."""
        for one in self.iter_corrected(like):
            if any(find_pending_messages(self.connection, one.reference, self.lei)) or any(
                one.iter_sides(like)
            ):
                return one.reference
        return ""
