"""Queue replies and copies so that they can be retried from the store if encoding them fails."""

import sqlite3
from collections.abc import Iterator, Mapping
from functools import partial
from typing import NamedTuple

from pydantic import BaseModel, TypeAdapter

from canonical.answer import Answer
from canonical.encoding import canonical_bytes
from canonical.message import Message
from canonical.result import Result
from canonical.submission import SUBMISSION, Submission
from node.core.store import outcome_table
from node.core.store.set_aside import WorkItem, WorkKind, list_failed_for, remove
from node.pipeline.clients.client import Client
from node.pipeline.outbound.copy_plan import CopiedChange
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.earlier_messages import WithheldCheck, nothing_withheld


class _Reply(BaseModel, defer_build=True):
    """An answer that needs no ledger, with the mapping and the repeated fields that it is written with."""

    mapping: str
    echo: Mapping[str, str]
    answer: Answer


class CopyRequest(NamedTuple):
    """Counterparty messages to be copied to one institution.

    source: the digest of their raw message. position: of the entry that lets the institution see them. asks:
    they only request a change of an agreed trade. change: see DeliveryRouter.queue_copies.
    """

    institution: str
    messages: tuple[Message, ...]
    source: str
    position: int
    asks: bool = False
    change: CopiedChange | None = CopiedChange()


_COPIES: TypeAdapter[CopyRequest] = TypeAdapter(CopyRequest, config={"defer_build": True})


def queue_reply(
    connection: sqlite3.Connection,
    deliveries: DeliveryRouter,
    client: Client,
    mapping: str,
    answer: Answer,
    echo: Mapping[str, str],
) -> None:
    """Queue an answer that needs no ledger, such as a rejection."""

    def item() -> WorkItem:
        source = answer.to[0].raw
        return WorkItem(
            WorkKind.REPLY,
            key=f"{answer.id}/{client.name}",
            subject=f"writing the reply to message {source} of client {client.name}",
            institution=client.institution.lei,
            client=client.name,
            source=source,
            detail=_Reply(mapping=mapping, echo=echo, answer=answer).model_dump_json(exclude_none=True),
        )

    queue = partial(deliveries.queue_for_client, connection, client, mapping, answer, echo)
    deliveries.attempt(connection, item, queue)


def retry_reply(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, client: Client, item: WorkItem
) -> None:
    """Queue a reply that was set aside."""
    reply = _Reply.model_validate_json(item.detail)
    queue_reply(connection, deliveries, client, reply.mapping, reply.answer, reply.echo)


def queue_copies(
    connection: sqlite3.Connection,
    deliveries: DeliveryRouter,
    copies: CopyRequest,
    waited: WithheldCheck = nothing_withheld,
) -> None:
    """Queue copies of the counterparty's messages. waited: see DeliveryRouter.queue_copies."""
    for item, earlier in _failed_originals(connection, copies):
        # The original must not follow what corrects or cancels it: it goes out now, or never.
        remove(connection, item)
        _attempt_copies(connection, deliveries, earlier, nothing_withheld)
        remove(connection, item)
    _attempt_copies(connection, deliveries, copies, waited)


def _attempt_copies(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, copies: CopyRequest, waited: WithheldCheck
) -> None:
    lei = copies.institution
    queue = partial(deliveries.queue_copies, connection, lei, copies.messages, copies.source, waited)
    item = partial(_copies_item, connection, copies)
    change = copies.change
    # A request that an earlier release has set aside does not name its trade.
    if copies.asks and change is not None and not change.trade:
        change = change._replace(trade=outcome_table.trade_at(connection, copies.position))
    deliveries.attempt(connection, item, partial(queue, position=copies.position, change=change))


def queue_staff_copies(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, submission: Submission, position: int
) -> None:
    """Queue copies of the messages that an institution's staff sent, for its own systems."""

    def item() -> WorkItem:
        return WorkItem(
            WorkKind.COPY,
            key=f"staff/{position}",
            subject=f"writing the sender's copy of position:{position}",
            institution=submission.sender,
            source=submission.source,
            position=position,
            detail=canonical_bytes(submission).decode(),
        )

    deliveries.attempt(
        connection, item, partial(deliveries.queue_copies_of_staff, connection, submission, position)
    )


def queue_third_party_copies(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, lei: str, result: Result
) -> None:
    """Queue the drop copies and calculated confirmations of a final result, for an institution's clients."""

    def item() -> WorkItem:
        subject, key = f"writing the third parties' copy of trade {result.trade}", f"{result.id}/{lei}"
        return WorkItem(WorkKind.THIRD_PARTY, key, subject, lei, result.trade, position=result.position)

    deliveries.attempt(
        connection, item, partial(deliveries.queue_third_party_copies, connection, lei, result)
    )


def retry_copies(connection: sqlite3.Connection, deliveries: DeliveryRouter, item: WorkItem) -> None:
    """Queue copies that were set aside."""
    if item.key.startswith("staff/"):
        queue_staff_copies(connection, deliveries, SUBMISSION.validate_json(item.detail), item.position or 0)
    else:
        queue_copies(connection, deliveries, _COPIES.validate_json(item.detail))


def _copies_item(connection: sqlite3.Connection, copies: CopyRequest) -> WorkItem:
    trade = outcome_table.trade_at(connection, copies.position)
    about = f" in trade {trade}" if trade else ""
    return WorkItem(
        WorkKind.COPY,
        key=f"{copies.position}/{copies.source}/{copies.institution}",
        subject=f"writing a copy of position:{copies.position}{about}",
        institution=copies.institution,
        trade=trade,
        source=copies.source,
        position=copies.position,
        detail=_COPIES.dump_json(copies, exclude_none=True).decode(),
    )


def _failed_originals(
    connection: sqlite3.Connection, copies: CopyRequest
) -> Iterator[tuple[WorkItem, CopyRequest]]:
    """Yield the copies that are set aside, of the messages that these replace or cancel."""
    named = {
        name for one in copies.messages for name in (one.replaces, getattr(one, "cancels", None)) if name
    }
    for item, *_ in list_failed_for(connection, copies.institution) if named and not copies.asks else ():
        is_earlier = (item.position or 0) < copies.position
        if item.kind is WorkKind.COPY and not item.key.startswith("staff/") and is_earlier:
            earlier = _COPIES.validate_json(item.detail)
            if any(message.reference in named for message in earlier.messages):
                yield item, earlier
