"""Let a new allocation succeed the mismatched one of its order."""

from canonical.submission import Submission
from node.pipeline.inbound.steps.rewrite_types import RewriteContext, RewriteResult


def succeed_voided(_sent: RewriteContext, submission: Submission) -> RewriteResult:
    """Return the submission."""
    return submission
