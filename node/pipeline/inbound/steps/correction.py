"""Handle corrections and cancellations whose target is not a message of its own on the ledger.

Most systems send the fix for a rejected message as a replacement; with nothing to replace, it is a new
message. Cancelling one fund by its reference targets a part of a message.
"""

import sqlite3
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial

from adapters.messages import CodedText
from canonical.identifiers import FundAccount
from canonical.message import Cancellation, Kind, Message, Role
from canonical.problems import Problem, Rule, shortened
from canonical.submission import Submission
from canonical.trade import Allocation, FundFigures
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.fingerprints import CONTENT
from node.pipeline.clients.message_parser import (
    Item,
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    get_reference,
)
from node.pipeline.history.message_state import MessageState, find_legacy_answered, withdraw_consent
from node.pipeline.history.pending_submissions import list_fund_lines
from node.pipeline.history.references import ResolvedReference, State, resolve, resolve_sent
from node.pipeline.history.waiting_messages import SupersededMessage
from node.pipeline.inbound.decisions import Action, Intent, requires
from node.pipeline.inbound.part_records import CancellationRequest
from node.pipeline.inbound.unknown_codes.replies import REQUESTED
from node.pipeline.inbound.unknown_codes.supersession import retarget

_CONTINUED = (State.WAITING, State.REPLACED)
_KINDS = {
    Role.INVESTOR: (Kind.ALLOCATION_INSTRUCTION,),
    Role.BROKER: (Kind.CONFIRMATION, Kind.EXECUTION_NOTICE),
}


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
    for name in sorted({message.replaces for message in submission.messages if message.replaces}):
        cited = resolve_target(connection, client, name, parser)
        if requires(Action.RETARGET, Intent.REPLACEMENT, cited):
            if not is_cumulative and (original := cited.find_original(submission.messages[0])):
                text = f"that correction was rejected, and has changed nothing: replace {original} instead"
                return build_target_problem(submission.messages[0], name, Rule.UNKNOWN_REFERENCE, text)
            submission = retarget(submission, name, "")
    return submission


def build_target_problem(message: Message, name: str, rule: Rule, text: str) -> Problem:
    """Build a problem with the reference that a message replaces or cancels."""
    field = "cancels" if isinstance(message, Cancellation) else "replaces"
    return Problem(field=field, value=shortened(name), rule=rule, text=text, path=field)


def resolve_target(
    connection: sqlite3.Connection, client: Client, name: str, parser: MessageParser
) -> ResolvedReference:
    """Resolve a cited reference with any counterparty: a correction that changes it is no new trade."""
    return resolve(connection, client.sender, name, "", partial(_read_legacy, connection, client, parser))


def rewrite_fund_correction(
    connection: sqlite3.Connection, submission: Submission, *, each_alone: bool
) -> Submission | Problem:
    """Rewrite a cancellation or replacement of one fund of a message for the ledger, or reject it.

    each_alone: the sender sends one message per fund and none for the block, so on the ledger all have the
    first one's reference.
    """
    first = submission.messages[0]
    name = first.cancels if isinstance(first, Cancellation) else first.replaces
    is_single = isinstance(first, Cancellation) or len(_accounts(submission.messages)) == 1
    if name is None or not is_single or getattr(first, "account", None) is not None:
        return submission
    whole, account = "", None
    for messages in resolve_sent(connection, submission.sender, name).iter_submissions(first):
        is_whole = any(message.reference == name for message in messages)
        if is_whole and not (each_alone and len(_accounts(messages)) > 1):
            return submission
        named = [fund.account for fund in _funds(messages) if fund.reference == name]
        if named and not whole:
            first_funds = next(found for one in messages if (found := _funds((one,))))
            accounts = [fund.account for fund in first_funds]
            whole, account = messages[0].reference, named[0] if accounts.count(named[0]) == 1 else None
    if not whole:
        return submission
    if account is not None:
        return submission.model_copy(
            update={"messages": _cancelling_one_fund(submission.messages, whole, account)}
        )
    text = f"this is one fund of the block {whole}: cancel {whole} with all its funds, and send it again"
    return build_target_problem(first, name, Rule.UNKNOWN_REFERENCE, text)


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
    return [part for m in messages for part in list_fund_lines(m)]


def cancel_answered(
    connection: sqlite3.Connection,
    client: Client,
    asked: CancellationRequest,
    parser: MessageParser,
    record: Callable[[SupersededMessage], None],
) -> DirectReply | None:
    """Cancel a message that was only recorded, such as one fill of an order, or else a rejected one.

    Return the reply; None if there is no such message. record: notes the end of a rejected one.
    """
    if resolve_target(connection, client, asked.cancels, parser).is_in(State.RECORDED):
        withdraw_consent(connection, client.name, asked.cancels)
        return asked.confirm(f"{asked.cancels} is cancelled: it was only recorded, and had no effect")
    if not (ended := list_cancelled_rejections(connection, client, asked)):
        return None
    for old in ended:
        record(old)
    reply = asked.confirm(CodedText("rejected_cancelled", reference=asked.cancels))
    return replace(reply, echo=reply.echo | REQUESTED)


def list_cancelled_rejections(
    connection: sqlite3.Connection, client: Client, asked: CancellationRequest
) -> list[SupersededMessage]:
    """List the rejected messages that a cancellation ends; none if a version of their trade may stand."""
    chain = list(resolve(connection, client.sender, asked.cancels).iter_corrected())
    by = asked.source.reference
    if not asked.is_whole or client.restates(asked.mapping) or client.is_cumulative(asked.mapping):
        return []
    if any(one.submitted or one.groups or any(map(one.is_in, _CONTINUED)) for one in chain):
        return []
    kinds, own = _KINDS[asked.source.author], asked.echo.get(CONTENT, asked.source.raw)
    found = [old for one in chain for old in one.end_rejected(by, kinds, own, is_cancelled=True)]
    return found or [old for old in chain[0].ended if old.by == by]  # a resend gets the same answer


def _read_legacy(
    connection: sqlite3.Connection, client: Client, parser: MessageParser, reference: str
) -> frozenset[MessageState]:
    """Return the states of the messages with this reference that an earlier release has answered."""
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
