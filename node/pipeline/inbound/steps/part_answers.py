"""Read the answer to one fund's copy of a change request ("J2/1") as the answer to the request ("J2")."""

import sqlite3

from canonical.answer import AnswerStatus
from canonical.message import AllocationResponse, ChangeResponse, Kind, Role, whole_reference
from canonical.result import Source
from canonical.submission import Submission
from node.pipeline.clients.direct_replies import DirectReply, build_status_answer
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.history.by_reference import find_pending_submissions
from node.pipeline.history.message_state import MessageState, build_consent_echo, find_consented_funds
from node.pipeline.history.pending_submissions import list_fund_lines
from node.pipeline.history.references import resolve_answered, resolve_sent

_Response = AllocationResponse | ChangeResponse


def answer_whole_request(
    connection: sqlite3.Connection, client: str, ready: ParsedSubmission, submission: Submission
) -> Submission | DirectReply:
    """Let a rejection, or the consents for all funds, decide the request. Acknowledge earlier consents."""
    response, *others = submission.messages
    if others or not isinstance(response, _Response):
        return submission
    whole, number = whole_reference(response.answers)
    own = Role.BROKER if submission.sender == response.broker.lei else Role.INVESTOR
    cited = resolve_answered(connection, submission.sender, response, whole)
    if not number or resolve_sent(connection, cited.lei, response.answers).list_accepted(response):
        return submission
    records = [one for one in cited.list_accepted(response) if one.live]
    request = cited.find_ordered(response) if records else ()
    last = max((len(list_fund_lines(one)) for one in request), default=0)
    if 0 < last < number:
        return submission
    if any(one.asks for one in records):
        queued = find_pending_submissions(connection, whole, submission.sender, response)
        earlier = [one.agreed for one, *_ in queued if isinstance(one, _Response) and one.answers == whole]
        if not earlier:
            change = f"{cited.lei}/{whole}"
            given = {str(number), *find_consented_funds(connection, client, change)}
            missing = next((one for one in range(1, last + 1) if str(one) not in given), None)
            if response.agreed and missing:
                text = f"the amendment applies once you accept all its funds: answer {whole}/{missing} next"
                return _acknowledge(ready, own, text, build_consent_echo(change, [str(number)]))
            meant = response.model_copy(update={"answers": whole})
            return submission.model_copy(update={"messages": (meant,)})
        is_needless = response.agreed is earlier[-1]
    else:  # the matching itself takes the answer to a fund of an allocation in force
        is_needless = response.agreed and any(
            one.kind is Kind.CANCELLATION or (one.replaces and isinstance(response, ChangeResponse))
            for one in request
        )
    return _acknowledge(ready, own, "", {}) if is_needless else submission


def _acknowledge(ready: ParsedSubmission, author: Role, text: str, echo: dict[str, str]) -> DirectReply:
    response, raw = ready.submission.messages[0], ready.submission.source
    source = Source(author=author, kind=response.kind, reference=response.reference, raw=raw)
    answer = build_status_answer(source, AnswerStatus.RECEIVED, text)
    return DirectReply(ready.name, {**ready.echo, **echo}, answer, MessageState.RECORDED)
