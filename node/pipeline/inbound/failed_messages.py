"""Set aside client messages that hit an internal error, and reprocess them, or rejected ones, later."""

import sqlite3
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Final, NamedTuple

from adapters.format import NativeMessage
from adapters.mapping.mapping import MappingResult
from adapters.mapping.reader.multipart import own_reference
from canonical.problems import Problem, Rule
from canonical.submission import Submission
from node.core.store import raw_table
from node.core.store.internal_errors import raise_error_alarm, raise_if_fatal
from node.core.store.part_table import drop_arrival
from node.core.store.raw_table import StoredArrival
from node.core.store.set_aside import (
    WorkItem,
    WorkKind,
    find_state,
    list_queued,
    mark_queued,
    remove,
    savepoint,
    set_aside,
    store_queued,
)
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply, build_rejection
from node.pipeline.clients.message_parser import (
    Item,
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    decode_authenticated,
    decode_with_sources,
    reject_valid_message,
)
from node.pipeline.clients.table_client import TableTrade
from node.pipeline.history.dated_names import remove_date
from node.pipeline.history.message_state import is_processed
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.trade_outline import outline_messages
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.part_replies import reject_part
from node.pipeline.publishing.suspended_backlog import find_last_kept_unread
from node.pipeline.tables.answered_file import read_answers

INTERNAL_ERROR: Final = Problem(
    field="message",
    rule=Rule.UNAVAILABLE,
    text=(
        "this message could not be processed because of an internal error at the service provider, which "
        "has kept it and will process it once the error is fixed. If you send it again, keep its reference"
    ),
)
SUPERSEDED: Final = Problem(
    field="reference",
    rule=Rule.DUPLICATE,
    text=(
        "this message was kept after an internal error, and is not processed now: you have sent its "
        "reference again, or have corrected or cancelled it since"
    ),
)
_WHOLE_ARRIVAL: Final = "all"

_NAMING: Final = ("reference", "replaces", "cancels")


class FailedMessage(NamedTuple):
    """A native message that could not be processed, with the rejection for its client.

    is_whole: the received bytes could not even be split into messages.
    """

    source: str
    error: Exception
    reply: DirectReply
    is_whole: bool = False


class RejectedSource(NamedTuple):
    """The place of a rejected message. raw: the number of its arrival."""

    client: str
    raw: int
    source: str


def read_one_by_one(
    parser: MessageParser, client: Client, raw: StoredArrival
) -> Iterator[Item | FailedMessage]:
    """Parse received bytes message by message, so that an exception affects only its own message."""
    try:
        messages = decode_authenticated(client, raw.digest, raw.raw, parser)
    except Exception as error:  # noqa: BLE001 - the caller sets it aside with an alarm
        yield build_unparsed_failure(client, raw.digest, error)._replace(is_whole=True)
        return
    for decoded, source in messages:
        try:
            yield from parser.items_of_message(client, decoded, source)
        except Exception as error:  # noqa: BLE001 - as above
            name = client.mapping_name(decoded.message) or ""
            yield build_failure(client, UnresolvedMessage(name, decoded, source), source, error)


def build_failure(client: Client, item: object, source: str, error: Exception) -> FailedMessage:
    """Build the failure record of a message, with a rejection that identifies it as well as possible."""
    with suppress(Exception):  # the same bug may break the reply
        match item:
            case UnchangedSubmission():
                return build_failure(client, item.parse(), source, error)
            case ParsedSubmission():
                return FailedMessage(source, error, reject_valid_message(client, item, INTERNAL_ERROR))
            case UnresolvedMessage(name=name, decoded=decoded) if not client.format.unmapped:
                mapped = MappingResult((), (), own_reference(client.mapping(name), decoded), None, ())
                return FailedMessage(source, error, reject_part(client, item, mapped, (INTERNAL_ERROR,)))
    return build_unparsed_failure(client, source, error)


def build_unparsed_failure(client: Client, source: str, error: Exception) -> FailedMessage:
    """Build the failure record of a message that could not be parsed at all."""
    name, mapped = next(iter(client.settings.reads.values()), ""), MappingResult((), (), "", None, ())
    return FailedMessage(
        source, error, build_rejection(client, name, mapped, source, {}, (INTERNAL_ERROR,), unread=True)
    )


@contextmanager
def isolate_items(
    connection: sqlite3.Connection,
    client: Client,
    raw: StoredArrival,
    items: Mapping[int, Item | UnchangedSubmission | FailedMessage],
    answer: Callable[[int, FailedMessage], object],
) -> Iterator[None]:
    """Roll the block back if it raises, and answer these items of an arrival, by their numbers, as failed."""
    try:
        with savepoint(connection):
            yield
    except Exception as error:  # noqa: BLE001 - they are set aside with an alarm
        raise_if_fatal(error)
        if not items:
            subject = f"acknowledging raw:{raw.id} of client {raw.client}"
            raise_error_alarm(connection, subject, "Its trade is processed without this receipt", error)
        drop_arrival(connection, raw.id, items)
        for number, item in items.items():
            answer(number, build_failure(client, item, item.source, error))


def set_message_aside(
    connection: sqlite3.Connection, client: Client, raw: int, failed: FailedMessage
) -> DirectReply:
    """Set a message aside, and return its rejection. That has its own id, as the retry may end in another."""
    set_aside(connection, build_retry_item(client, raw, failed), failed.error)
    answer = failed.reply.answer.model_copy(update={"id": f"{failed.source[:32]}-error-refused"})
    return replace(failed.reply, answer=answer)


def build_retry_item(client: Client, raw: int, failed: FailedMessage) -> WorkItem:
    """Build the work item for retrying a failed message of the raw message `raw`."""
    return WorkItem(
        WorkKind.MESSAGE,
        key=f"{raw}/{failed.source}",
        subject=f"processing a message in raw:{raw} of client {client.name}",
        institution=client.institution.lei,
        client=client.name,
        source=failed.source,
        detail=_WHOLE_ARRIVAL if failed.is_whole else "",
    )


def queue_retry(connection: sqlite3.Connection, item: WorkItem) -> None:
    """Have a message that was set aside read again, unless the same bytes have been processed since."""
    if is_processed(connection, item.source, item.client):
        remove(connection, item)
        return
    raw_table.read_again(connection, _arrival_of(item))
    mark_queued(connection, item)


def queue_rereading(connection: sqlite3.Connection, one: RejectedSource) -> None:
    """Have one rejected message read again, and no other of its arrival."""
    if not is_processed(connection, one.source, one.client):
        _queue_reading(connection, one)


def queue_early(connection: sqlite3.Connection, one: RejectedSource) -> bool:
    """Have an early message read again, even if the matching has rejected it; return whether it can be."""
    if raw_table.read_column(connection, one.raw, "digest") == raw_table.NOTHING:
        return False
    # A long arrival that is still being read would not come to it again.
    if raw_table.read_column(connection, one.raw, "state") == "stored" and one.raw not in list_retried(
        connection
    ):
        return False
    _queue_reading(connection, one)
    return True


def _queue_reading(connection: sqlite3.Connection, one: RejectedSource) -> None:
    subject = f"reading a rejected message in raw:{one.raw} of client {one.client} again"
    item = WorkItem(
        WorkKind.MESSAGE, f"{one.raw}/{one.source}", subject, client=one.client, source=one.source
    )
    raw_table.read_again(connection, one.raw)
    store_queued(connection, item)


def find_first_receipts(
    connection: sqlite3.Connection, arrivals: Iterable[StoredArrival], again: Collection[int]
) -> dict[int, int]:
    """Return when the arrivals that are read again, or after a suspension, were first received.

    again: those that are resumed or retried. A file that goes on after an answer names its first arrival.
    """
    found, last_kept = dict[int, int](), find_last_kept_unread(connection)
    for one in arrivals:
        original = read_answers(one.raw).original
        first = raw_table.find(connection, one.client, original) if original else None
        if first is not None or one.id in again or one.id <= last_kept:
            found[one.id] = raw_table.read_sender(connection, first or one.id)[1]
    return found


def list_retried(connection: sqlite3.Connection) -> set[int]:
    """List the arrivals with a message that is to be read again."""
    return {_arrival_of(item) for item in list_queued(connection)}


def take_retries(connection: sqlite3.Connection, raws: Sequence[int]) -> dict[int, set[str] | None]:
    """Remove the queued retries of some arrivals, and return the sources to process; None stands for all."""
    found: dict[int, set[str] | None] = {}
    for item in list_queued(connection):
        if (raw := _arrival_of(item)) in raws:
            remove(connection, item)
            sources = found.setdefault(raw, None if item.detail == _WHOLE_ARRIVAL else set())
            if sources is not None:
                sources.add(item.source)
    return found


def is_superseded(
    connection: sqlite3.Connection,
    client: Client,
    raw: int,
    submission: Submission,
    retried: Collection[str] | None,
) -> bool:
    """Return whether a message that came after a retried one has repeated, corrected or cancelled it.

    Later arrivals are read again, since the failing release may have no record of what they cited.
    retried: the sources of arrival `raw` that are retried; None stands for all.
    """
    if retried is not None and submission.source not in retried:
        return False
    reference, is_later = submission.messages[0].reference, False
    if resolve_sent(connection, submission.sender, reference).is_used_after(
        raw, [outline_messages(submission.sender, submission.messages)]
    ):
        return True
    reference = remove_date(reference)
    for number, digest, content in raw_table.find_containing(
        connection, client.name, reference.encode(), raw
    ):
        for decoded, source in decode_with_sources(client, digest, content):
            if number == raw and (retried is None or source in retried or not is_later):
                is_later = is_later or source == submission.source
            elif reference in read_references(client, decoded, source):
                if not find_state(connection, WorkItem(WorkKind.MESSAGE, f"{number}/{source}", "")):
                    return True
    return False


def read_references(
    client: Client, decoded: NativeMessage, source: str, fields: Sequence[str] = _NAMING
) -> list[object]:
    """List a native message's own reference and those that it replaces or cancels."""
    name = client.mapping_name(decoded.message)
    if name is None:
        return []
    if isinstance(decoded, TableTrade):
        return [decoded.result.document.get(field) for field in fields]
    if client.format.unmapped:
        messages = client.read(name, (decoded,), client.given(None, source)).messages
        return [getattr(message, field, None) for message in messages for field in fields]
    rules = (rule for rule in client.mapping(name).field if rule.reads and rule.to[0] in fields)
    return [rule.look_up(decoded.fields) for rule in rules]


def list_replaced(client: Client, item: object) -> list[str]:
    """List the references that a message replaces."""
    if isinstance(item, UnresolvedMessage):
        return [str(one) for one in read_references(client, item.decoded, item.source, ["replaces"]) if one]
    return [item.submission.messages[0].replaces or ""] if isinstance(item, ParsedSubmission) else []


def _arrival_of(item: WorkItem) -> int:
    return int(item.key.partition("/")[0])
