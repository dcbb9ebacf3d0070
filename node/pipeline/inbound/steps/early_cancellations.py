"""Cancel a message that is still at the node, instead of submitting its cancellation."""

from dataclasses import replace

from canonical.submission import Submission
from node.pipeline.inbound.decisions import Action, Intent, requires
from node.pipeline.inbound.part_records import extract_cancellation
from node.pipeline.inbound.steps.correction import resolve_target
from node.pipeline.inbound.steps.rewrite_types import LocalRecord, RewriteContext
from node.pipeline.tables.changes.identity import IDENTITY


def cancel_unsubmitted(sent: RewriteContext, submission: Submission) -> Submission | LocalRecord:
    """End the route of a submission that has cancelled an unsubmitted message."""
    ready = replace(sent.ready, submission=submission) if IDENTITY in sent.ready.echo else sent.ready
    if (asked := extract_cancellation(ready, sent.client.institution.role)) is None:
        return submission
    cited = resolve_target(sent.connection, sent.client, asked.cancels, sent.parser)
    return (
        LocalRecord("it has cancelled a message that was still at the node")
        if requires(Action.SUPERSEDE, Intent.CANCELLATION, cited) and sent.take_back(asked)
        else submission
    )
