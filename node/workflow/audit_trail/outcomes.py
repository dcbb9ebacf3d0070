"""Tell a colleague's rejection from the other ends of a proposal, which are all recorded as one."""

from typing import Final

from node.pipeline.trade_notes.endings import ProposalEnd, ProposalOutcome, explain_rejection
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.audit_trail.models import AuditEntry, AuditOutcome
from node.workflow.users.guest_users import split_login

_OUTCOMES: Final = {
    ProposalEnd.REJECTED: AuditOutcome.REJECTED,
    ProposalEnd.WITHDRAWN: AuditOutcome.WITHDRAWN,
    ProposalEnd.REPLACED: AuditOutcome.REPLACED,
    ProposalEnd.AUTHOR_REMOVED: AuditOutcome.AUTHOR_REMOVED,
}


def explain_entry(view: StoreReader, firm: str, proposal: str, entry: AuditEntry) -> AuditEntry:
    """Give the entry of a rejected proposal its true outcome, with the user who caused it and the reason."""
    if (step := entry.rejected) is None:
        return entry
    author, rejection = (
        (entry.by.login, entry.by.name),
        ProposalOutcome(ProposalEnd.REJECTED, step.login, step.name),
    )
    ending = explain_rejection(view.connection, firm, proposal, author, rejection)
    by = {"name": ending.full_name, "login": split_login(ending.person)[0], "comment": ending.reason}
    outcome = _OUTCOMES.get(ending.kind, AuditOutcome.LAPSED)
    return entry.model_copy(update={"outcome": outcome, "rejected": step.model_copy(update=by)})
