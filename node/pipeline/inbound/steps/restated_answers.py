"""Read a reply to a block that the node has restated as a reply to the messages whose funds it shows."""

import sqlite3
from collections.abc import Iterator

from canonical.answer import AnswerStatus
from canonical.contracts.facade import account_key
from canonical.identifiers import Link
from canonical.message import Affirmation, AllocationResponse, BlockResponse, CalculationRequest, Message
from canonical.result import Source
from canonical.submission import MESSAGES_MAX, Submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply, build_status_answer
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.history.held_copies import JOINED_MAX, CopyRecords, HeldCopy, is_generated
from node.pipeline.history.message_state import MessageState
from node.pipeline.history.references import resolve_sent
from node.pipeline.inbound.steps.consent import is_consent

_Response = Affirmation | AllocationResponse | BlockResponse


def answer_restated_block(
    connection: sqlite3.Connection, client: Client, ready: ParsedSubmission, submission: Submission
) -> Submission | DirectReply:
    """Cite the counterparty's own references. Only acknowledge a response to a copy without live funds."""
    first = submission.messages[0]
    author = first.investor if submission.sender == first.broker.lei else first.broker
    records = CopyRecords(connection, client.name, author.lei or "", submission.sender)
    messages = list[Message]()
    for message in (_resolve_names(records, sent) for sent in submission.messages):
        messages += _spread(records, message) if isinstance(message, _Response) else [message]
    if tuple(messages) == submission.messages or len(messages) > MESSAGES_MAX:
        return submission
    if messages:
        return submission.model_copy(update={"messages": tuple(messages)})
    role = client.institution.role
    source = Source(author=role, kind=first.kind, reference=first.reference, raw=submission.source)
    answer = build_status_answer(source, AnswerStatus.RECEIVED, "")
    return DirectReply(ready.name, ready.echo, answer, MessageState.RECORDED)


def _resolve_names(records: CopyRecords, message: Message) -> Message:
    """Replace the generated references by which a message names its block."""
    if isinstance(message, CalculationRequest):
        message = message.model_copy(update={"about": _resolve_name(records, message.about)})
    if not any(is_generated(link.value) for link in message.links):
        return message
    links = (Link(kind=link.kind, value=_resolve_name(records, link.value)) for link in message.links)
    return message.model_copy(update={"links": tuple(dict.fromkeys(links))})


def _resolve_name(records: CopyRecords, name: str) -> str:
    copy = records.find_version(name) if is_generated(name) else None
    return next(iter(copy.funds), copy.released_from or copy.origin) if copy else name


def _spread(records: CopyRecords, response: _Response) -> list[_Response]:
    """Repeat a response for each message of the copy that it answers."""
    copy = records.find_version(response.answers)
    if copy is None or not (is_generated(copy.name) or len(copy.funds) > 1):
        return [response]
    known = {
        reference: resolve_sent(records.connection, records.author, reference).list_accepted(response)
        for reference in copy.funds
    }
    # In the copy of a request the kept funds are agreed already, so only the pending messages are answered.
    is_request = bool(copy.trade) and copy.name in known
    standing = [
        name for name in known if any(record.live and record.asks == is_request for record in known[name])
    ]
    # One rejection ends the whole change.
    if is_request and (
        copy.name not in standing or not is_consent(response) or isinstance(response, BlockResponse)
    ):
        return [response]
    if not standing:
        return []
    # A response about a fund that the copy lacks is passed on, so that the matching rejects it.
    spread = list(_narrow(response, copy, standing[-JOINED_MAX:])) or [response]
    return [
        part.model_copy(update={"reference": f"{response.reference[:56]}+{number}"}) if number else part
        for number, part in enumerate(spread)
    ]


def _narrow(response: _Response, copy: HeldCopy, references: list[str]) -> Iterator[_Response]:
    """Yield a response for each of some messages, unless it names only funds of the others."""
    for reference in references[:1] if isinstance(response, BlockResponse) else references:
        accounts = copy.funds[reference]
        if isinstance(response, AllocationResponse) and response.refused_accounts:
            if refused := tuple(fund for fund in response.refused_accounts if account_key(fund) in accounts):
                yield response.model_copy(update={"answers": reference, "refused_accounts": refused})
        elif (fund := getattr(response, "account", None)) is None or account_key(fund) in accounts:
            yield response.model_copy(update={"answers": reference})
