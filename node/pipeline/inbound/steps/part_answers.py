"""Read the answer to one fund's copy of a change request ("J2/1") as the answer to the request ("J2")."""

import sqlite3

from canonical.answer import AnswerStatus
from canonical.contracts.facade import relationship
from canonical.message import AllocationResponse, ChangeResponse, Kind, Role, whole_reference
from canonical.result import Source
from canonical.submission import Submission
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.history.by_reference import find_ledger_submissions, find_pending_submissions
from node.pipeline.history.message_state import MessageState
from node.pipeline.history.pending_submissions import list_fund_lines
from node.pipeline.history.sides import find_message_records
from node.pipeline.inbound.part_replies import build_status_answer

_Response = AllocationResponse | ChangeResponse


def answer_whole_request(
    connection: sqlite3.Connection, ready: ParsedSubmission, submission: Submission
) -> Submission | DirectReply:
    """Let a rejection, or the consent for the last fund, decide the request. Acknowledge other consents."""
    response, *others = submission.messages
    if others or not isinstance(response, _Response):
        return submission
    whole, number = whole_reference(response.answers)
    is_broker = submission.sender == response.broker.lei
    own, other = (Role.BROKER, Role.INVESTOR) if is_broker else (Role.INVESTOR, Role.BROKER)
    between = relationship(response.broker.lei or "", response.investor.lei or "")
    if not number or find_message_records(connection, between, other, response.answers):
        return submission
    records = [one for one in find_message_records(connection, between, other, whole) if one.live]
    author = (response.investor if is_broker else response.broker).lei or ""
    request = next(find_ledger_submissions(connection, whole, author, response), ()) if records else ()
    last, text = max((len(list_fund_lines(one)) for one in request), default=0), ""
    if 0 < last < number:
        return submission
    if any(one.asks for one in records):
        queued = find_pending_submissions(connection, whole, submission.sender, response)
        earlier = [one.agreed for one, *_ in queued if isinstance(one, _Response) and one.answers == whole]
        if not earlier and (number >= last or not response.agreed):
            meant = response.model_copy(update={"answers": whole})
            return submission.model_copy(update={"messages": (meant,)})
        is_needless = not earlier or response.agreed is earlier[-1]
        text = "" if earlier else f"the amendment applies once you accept {whole}/{last}"
    else:  # the matching itself takes the answer to a fund of an allocation in force
        is_needless = response.agreed and any(
            one.kind is Kind.CANCELLATION or (one.replaces and isinstance(response, ChangeResponse))
            for one in request
        )
    if not is_needless:
        return submission
    source = Source(author=own, kind=response.kind, reference=response.reference, raw=submission.source)
    answer = build_status_answer(source, AnswerStatus.RECEIVED, text)
    return DirectReply(ready.name, ready.echo, answer, MessageState.RECORDED)
