"""Turn a doubt into a rejection that holds the trades between which it lies."""

from dataclasses import replace

from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import load_control_values
from node.pipeline.clients.direct_replies import DirectReply, hold_trades
from node.pipeline.clients.message_parser import ParsedSubmission, reject_valid_message
from node.pipeline.clients.native_fields import find_native_field
from node.pipeline.inbound.steps.rewrite_types import Doubt


def reject_doubt(client: Client, ready: ParsedSubmission, doubt: Doubt) -> DirectReply:
    """Reject a valid message. The answer has its trade date, since its reference alone may recur."""
    problem = doubt.problem
    if not client.format.unmapped:
        field = find_native_field(client.mapping(ready.name), problem.path)
        problem = problem.model_copy(update={"field": field or problem.field})
    reply, terms = (
        reject_valid_message(client, ready, problem),
        getattr(ready.submission.messages[0], "terms", None),
    )
    day = terms.trade_date if terms else load_control_values(ready.echo).trade_date
    return hold_trades(
        replace(reply, answer=reply.answer.model_copy(update={"trade_date": day})), doubt.between
    )
