"""Handle corrections and cancellations whose target is not a message of its own on the ledger.

Most systems send the fix for a rejected message as a replacement; with nothing to replace, it is a new
message. Cancelling one fund by its reference targets a part of a message.
"""

import sqlite3
from collections.abc import Iterable

from canonical.answer import Answer, AnswerStatus
from canonical.contracts.facade import relationship
from canonical.identifiers import FundAccount
from canonical.message import Cancellation, Message
from canonical.problems import Problem, Rule, shortened
from canonical.submission import Submission
from canonical.trade import Allocation, FundFigures
from node.core.store import decrypted_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import (
    Item,
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    get_reference,
)
from node.pipeline.history.by_reference import find_pending_messages, find_submissions
from node.pipeline.history.message_state import (
    MessageState,
    find_legacy_answered,
    find_local_states,
    list_replaced_by_rejected,
    withdraw_consent,
)
from node.pipeline.history.sides import find_message_records, load_side
from node.pipeline.inbound.part_records import CancellationRequest


def without_rejected_references(
    connection: sqlite3.Connection,
    client: Client,
    submission: Submission,
    parser: MessageParser,
    *,
    is_cumulative: bool,
) -> Submission | Problem:
    """Clear `replaces` wherever it names a message that was rejected or only recorded.

    If that message was itself the correction of a trade, a new one would double the trade, and is rejected.
    is_cumulative: the report replaces its order's notice, whatever it names.
    """
    named = {message.replaces for message in submission.messages if message.replaces}
    rejected = {
        reference
        for reference in named
        if not is_reference_known(connection, reference, submission.sender, accepted=True)
        and _fates(connection, client, reference, parser)
    }
    if not rejected:
        return submission
    for name in () if is_cumulative else sorted(rejected):
        if original := _find_original(connection, client, submission, name):
            text = f"that correction was rejected, and has changed nothing: replace {original} instead"
            return Problem(
                field="replaces", value=name, rule=Rule.UNKNOWN_REFERENCE, text=text, path="replaces"
            )
    messages = tuple(
        message.model_copy(update={"replaces": None}) if message.replaces in rejected else message
        for message in submission.messages
    )
    return submission.model_copy(update={"messages": messages})


def _find_original(
    connection: sqlite3.Connection, client: Client, submission: Submission, rejected: str
) -> str | None:
    """Follow rejected corrections back to a message that is pending, or whose trade still stands."""
    first, sender, names = submission.messages[0], submission.sender, [rejected]
    between = relationship(first.broker.lei or "", first.investor.lei or "")
    for name in names:  # grows
        records = find_message_records(connection, between, client.institution.role, name)
        is_pending = any(find_pending_messages(connection, name, sender))
        if is_pending or any(load_side(connection, one.half) for one in records):
            return name
        sent = (one for messages in find_submissions(connection, name, sender, first) for one in messages)
        earlier = [one.replaces for one in sent if one.replaces and one.reference == name]
        earlier += list_replaced_by_rejected(connection, client.name, name)
        names.extend(one for one in earlier if one not in names)
    return None


def is_reference_known(
    connection: sqlite3.Connection, reference: str, sender: str, *, accepted: bool = False
) -> bool:
    """Return whether a reference is on the ledger or pending. accepted: and was not rejected there."""
    is_ordered = decrypted_table.has_reference(connection, reference, sender, accepted=accepted)
    return is_ordered or any(find_pending_messages(connection, reference, sender))


def rewrite_fund_correction(
    connection: sqlite3.Connection, submission: Submission, *, each_alone: bool, is_known: bool
) -> Submission | Problem:
    """Rewrite a cancellation or replacement of one fund of a message for the ledger, or reject it.

    each_alone: the sender sends one message per fund and none for the block, so on the ledger all have the
    first one's reference. is_known: every node supports cancelling one fund.
    """
    first = submission.messages[0]
    name = first.cancels if isinstance(first, Cancellation) else first.replaces
    is_single = isinstance(first, Cancellation) or len(_accounts(submission.messages)) == 1
    if name is None or not is_single or getattr(first, "account", None) is not None:
        return submission
    whole, account = "", None
    for messages in find_submissions(connection, name, submission.sender, first):
        is_whole = any(message.reference == name for message in messages)
        if is_whole and not (each_alone and len(_accounts(messages)) > 1):
            return submission
        named = [fund.account for fund in _funds(messages) if fund.reference == name]
        if named and not whole:
            first_said = next(found for one in messages if (found := _funds((one,))))
            accounts = [fund.account for fund in first_said]
            whole, account = messages[0].reference, named[0] if accounts.count(named[0]) == 1 else None
    if not whole:
        return submission
    if account is not None and is_known:
        return submission.model_copy(
            update={"messages": _cancelling_one_fund(submission.messages, whole, account)}
        )
    text = f"this is one fund of the block {whole}: cancel {whole} with all its funds, and send it again"
    field = "cancels" if isinstance(first, Cancellation) else "replaces"
    return Problem(field=field, value=shortened(name), rule=Rule.UNKNOWN_REFERENCE, text=text, path=field)


def _cancelling_one_fund(
    messages: tuple[Message, ...], whole: str, account: FundAccount
) -> tuple[Message, ...]:
    """Rewrite messages to cancel one fund of message `whole`, then state its new figures, if any."""
    first = messages[0]
    if isinstance(first, Cancellation):
        return (first.model_copy(update={"cancels": whole, "account": account}), *messages[1:])
    taken = Cancellation(
        reference=first.reference,
        broker=first.broker,
        investor=first.investor,
        cancels=whole,
        account=account,
    )
    return (taken, *(message.model_copy(update={"replaces": None}) for message in messages))


def _accounts(messages: Iterable[Message]) -> set[FundAccount]:
    return {fund.account for fund in _funds(messages)}


def _funds(messages: Iterable[Message]) -> list[Allocation | FundFigures]:
    return [part for m in messages for part in (*getattr(m, "allocations", ()), *getattr(m, "funds", ()))]


def cancel_recorded(
    connection: sqlite3.Connection, client: Client, asked: CancellationRequest, parser: MessageParser
) -> DirectReply | None:
    """Cancel a message that was only recorded, such as one fill of an order, and return the reply.

    None if there is no such message.
    """
    if MessageState.RECORDED not in _fates(connection, client, asked.cancels, parser):
        return None
    withdraw_consent(connection, client.name, asked.cancels)
    text = f"{asked.cancels} is cancelled: it was only recorded, and had no effect"
    name = f"{asked.source.raw[:40]}-{AnswerStatus.CANCELLED.value}"
    answer = Answer(id=name, outcome="", to=(asked.source,), status=AnswerStatus.CANCELLED, text=text)
    return DirectReply(asked.mapping, asked.echo, answer)


def _fates(
    connection: sqlite3.Connection, client: Client, reference: str, parser: MessageParser
) -> frozenset[MessageState]:
    """Return the states of messages with this reference that never reached the ledger."""
    if fates := find_local_states(connection, client.name, reference):
        return fates
    return frozenset(
        item.fate if isinstance(item, DirectReply) else MessageState.ANSWERED
        for digest, raw in find_legacy_answered(connection, client.name, reference)
        for found in parser.items(client, digest, raw)
        for item in _read_alone(client, found, parser)
        if get_reference(item) == reference
    )


def _read_alone(
    client: Client, item: Item, parser: MessageParser
) -> Iterable[ParsedSubmission | DirectReply]:
    """Parse an item without store lookups or other parts."""
    found: Iterable[Item] = (item,)
    if isinstance(item, UnresolvedMessage):
        found = parser.read(client, item.name, (item.decoded,), item.source, None)
    return (one for one in found if isinstance(one, ParsedSubmission | DirectReply))
