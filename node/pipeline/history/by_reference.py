"""Find an institution's earlier submissions by reference."""

import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import fields, is_dataclass, replace
from itertools import count

from pydantic import ValidationError

from adapters.mapping.base.paths import Tree
from canonical.contracts.facade import relationship
from canonical.message import Message
from canonical.submission import Submission
from canonical.trade import Allocation, BlockFigures, FundFigures
from node.core.store import decrypted_table
from node.pipeline.history.pending_submissions import find_pending_by_name

_LISTS = ("allocations", "funds")


def find_submissions(
    connection: sqlite3.Connection, reference: str, sender: str, like: Message | None = None
) -> Iterator[tuple[Message, ...]]:
    """Yield the messages of each submission by `sender` that uses a reference, newest first.

    like: only those between this message's broker and investor; references may recur with other parties.
    """
    yield from find_pending_submissions(connection, reference, sender, like)
    yield from find_ledger_submissions(connection, reference, sender, like)


def find_pending_submissions(
    connection: sqlite3.Connection, reference: str, sender: str, like: Message | None = None
) -> Iterator[tuple[Message, ...]]:
    """Yield the submissions in the outbox that use or refer to a reference, newest first."""
    yield from _between(like, find_pending_by_name(connection, sender, reference))


def find_ledger_submissions(
    connection: sqlite3.Connection, reference: str, sender: str, like: Message | None = None
) -> Iterator[tuple[Message, ...]]:
    """Yield the submissions on the ledger that use a reference, newest first."""
    found = decrypted_table.submissions_with(connection, reference, sender)
    yield from _between(like, (one.messages for one in found))


def find_pending_messages(connection: sqlite3.Connection, reference: str, sender: str) -> Iterator[Message]:
    """Yield an institution's messages in the outbox whose own reference is `reference`."""
    waiting = find_pending_by_name(connection, sender, reference)
    return (message for messages in waiting for message in messages if message.reference == reference)


def _between(
    like: Message | None, message_groups: Iterable[tuple[Message, ...]]
) -> Iterator[tuple[Message, ...]]:
    for messages in message_groups:
        if like is None or has_same_parties(like, messages[0]):
            yield messages


def pair_key(message: Message) -> str:
    """Return matching's key for a message's broker and investor."""
    return relationship(message.broker.lei or "", message.investor.lei or "")


def has_same_parties(one: Message, other: Message) -> bool:
    """Whether two messages are between the same broker and investor."""
    return (one.broker.lei, one.investor.lei) == (other.broker.lei, other.investor.lei)


def with_unused_reference(connection: sqlite3.Connection, submission: Submission) -> Submission:
    """Return the submission with a suffix (-2, -3, ...) if its reference was used for other funds."""
    name = submission.messages[0].reference
    for number in count(2):
        before = find_submissions(connection, name, submission.sender)
        same = next((messages for messages in before if messages[0].reference == name), None)
        if same is None or has_funds(same, submission.messages):
            break
        name = f"{submission.messages[0].reference}-{number}"
    messages = tuple(message.model_copy(update={"reference": name}) for message in submission.messages)
    return submission.model_copy(update={"messages": messages})


def has_funds(whole: Sequence[Message], part: Sequence[Message]) -> bool:
    """Return whether every fund line in the messages `part` appears in `whole`, apart from SSIs."""
    for message in part:
        same = next((one for one in whole if one.kind is message.kind), None)
        for name in _LISTS:
            for fund in getattr(message, name, ()):
                if not any(_is_same_line(one, fund) for one in getattr(same, name, ())):
                    return False
    return True


def _is_same_line(submitted: Allocation | FundFigures, stated: Allocation | FundFigures) -> bool:
    """Compare a client's line with a submitted one, to which the node may have added settlement details."""
    if submitted.account != stated.account or replace(submitted, settlement=stated.settlement) != stated:
        return False
    return _is_within(stated.settlement, submitted.settlement)


def _is_within(stated: object, whole: object) -> bool:
    """Return whether a record has every value that another one states."""
    if is_dataclass(stated):
        names = (one.name for one in fields(stated))
        return all(_is_within(getattr(stated, name), getattr(whole, name, None)) for name in names)
    return stated is None or stated == whole


def has_block(whole: Sequence[Message], document: Tree) -> bool:
    """Return whether a partly parsed document has the same block figures as the messages `whole`."""
    try:
        block = BlockFigures.model_validate(document.get("block"))
    except ValidationError:
        return False
    return getattr(whole[0], "block", None) == block
