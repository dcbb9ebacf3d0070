"""Find the statements that a change has ended, although their author has neither replaced nor cancelled them.

A trade's cancellation ends both firms' statements, also those of a firm that has only consented. A revision
ends a statement whose correction was sent as a new message. No copy of a message tells the client of either.

A statement that its author has given up by a consent or an affirmation ends only with its trade. A broker
that is sent the cancellation of such an allocation would cancel its confirmations of a trade that stands.
"""

import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from canonical.contracts.facade import (
    Half,
    MessageRecord,
    Messages,
    Stating,
    half_key,
    messages_key,
    read_after,
)
from canonical.contracts.state import Decision, View
from canonical.message import Cancellation, Kind, Message, Role
from node.core.store import decrypted_table
from node.pipeline.history.by_reference import has_same_parties, pair_key
from node.pipeline.history.held_copies import generate_reference
from node.pipeline.history.sides import is_superseded

_WITH_FUNDS: Final = (Kind.ALLOCATION_INSTRUCTION, Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION)
STATEMENTS: Final = (Kind.EXECUTION_NOTICE, *_WITH_FUNDS)


class EndedMessages:
    """One firm's messages around an entry. before: the state before it. like: any message of both firms."""

    def __init__(
        self, connection: sqlite3.Connection, before: View, decision: Decision, like: Message, author: Role
    ) -> None:
        self._connection, self._before, self._decision = connection, before, decision
        self._like, self._author = like, author
        self._read_after = read_after(before, decision.changes)

    def list_ended(self, references: Iterable[str], sent: Sequence[Message]) -> tuple[str, ...]:
        """Select the statements that are no longer in force, and that none of the messages `sent` names."""
        named = {_get_target(one) for one in cite_latest(sent) if not getattr(one, "account", None)}
        return tuple(one for one in dict.fromkeys(references) if one not in named and self._has_ended(one))

    def iter_retired(self) -> Iterator[str]:
        """Yield the references of the messages that were in force or pending, and that the entry retires."""
        for key, record in self._decision.changes.items():
            if isinstance(record, Messages) and not all(one.live for one in record.messages):
                old = self._before(key)
                for one in old.messages if isinstance(old, Messages) else ():
                    if one.live and one.source.author is self._author:
                        yield one.source.reference

    def iter_of_trade(self, trade: str) -> Iterator[str]:
        """Yield the references of all messages that a trade has had."""
        first = self._before(half_key(trade))
        other = self._before(half_key(first.other)) if isinstance(first, Half) and first.other else None
        for mention in (each for one in (first, other) if isinstance(one, Half) for each in one.mentions):
            role, _, reference = mention.partition("/")
            if role == self._author:
                yield reference

    def load_sent(self, references: Iterable[str]) -> list[Message]:
        """Load statements and cancellations as they were copied, without requests that have had no effect."""
        found = list[Message]()
        for record in (one for name in dict.fromkeys(references) for one in self._list_records(name)):
            source = record.source
            if source.kind in (Kind.CANCELLATION, *STATEMENTS):
                submissions = decrypted_table.submissions_of(self._connection, source.raw, distinct=True)
                found += (
                    message
                    for submission in submissions
                    for message in submission.messages
                    if (message.kind, message.reference) == (source.kind, source.reference)
                    and has_same_parties(message, self._like)
                )
        return found

    def build_cancellation(self, reference: str) -> Cancellation:
        """Make up the cancellation of an ended statement."""
        like = self._like
        cancellation = Cancellation(
            reference=reference, cancels=reference, broker=like.broker, investor=like.investor
        )
        return cancellation.model_copy(update={"reference": generate_reference(reference, cancellation)})

    def _has_ended(self, reference: str) -> bool:
        stated = [one for one in self._list_records(reference) if one.source.kind in STATEMENTS]
        now = self._read_after(self._build_key(reference))
        if isinstance(now, Messages) and any(map(self._stands, now.messages)):
            return False
        # An order's earlier report may have been replaced by one that belongs to another trade.
        return any(
            one.live or one.source.kind in _WITH_FUNDS or is_superseded(self._before, one) for one in stated
        )

    def _stands(self, record: MessageRecord) -> bool:
        """Return whether a record is of a statement that is in force after the entry."""
        # A confirmation that only repeats a report is not retired with its trade.
        if record.source.kind in _WITH_FUNDS and self._read_after(half_key(record.half)) is None:
            return False
        return record.source.kind in STATEMENTS and (record.live or is_superseded(self._read_after, record))

    def _list_records(self, reference: str) -> list[MessageRecord]:
        """List a reference's records before the entry. A request that was refused or withdrawn is void."""
        found = self._before(self._build_key(reference))
        return (
            [one for one in found.messages if one.live or not one.asks] if isinstance(found, Messages) else []
        )

    def _build_key(self, reference: str) -> str:
        return messages_key(pair_key(self._like), self._author, reference)


def cite_latest(messages: Iterable[Message]) -> list[Message]:
    """Let each message that names a replaced one name its latest replacement, as the matching reads it."""
    successors, found = dict[str, str](), list[Message]()
    for message in messages:
        target, seen = _get_target(message), {message.reference}
        while target in successors and successors[target] not in seen:
            seen.add(target := successors[target])
        if isinstance(message, Stating) and target:
            successors[target] = message.reference
        field = "cancels" if isinstance(message, Cancellation) else "replaces"
        found.append(
            message if target == _get_target(message) else message.model_copy(update={field: target})
        )
    return found


def _get_target(message: Message) -> str:
    return message.cancels if isinstance(message, Cancellation) else message.replaces or ""
