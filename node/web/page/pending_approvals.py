"""The Today screen's list of proposals that await approval by the user or by a colleague."""

from dataclasses import dataclass

from node.pipeline.clients.permissions import Permission
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.approvals_view import LapseNotice, ProposalCard, list_lapse_notices, list_proposal_cards
from node.web.page.proposed_uploads_view import PendingUpload, list_pending_uploads
from node.web.page.sources import PageData
from node.web.page.ssi_view import count_ssi_approvals
from node.web.page.views import Viewer


@dataclass(frozen=True, slots=True)
class PendingApprovals:
    """Proposals that await approval. acts, lists, changes: actions, uploads, SSI count for this user.

    others, other_lists: those that a colleague must approve. lapses: the user's that were never sent.
    """

    acts: tuple[ProposalCard, ...] = ()
    lists: tuple[PendingUpload, ...] = ()
    changes: int = 0
    others: tuple[ProposalCard, ...] = ()
    other_lists: tuple[PendingUpload, ...] = ()
    lapses: tuple[LapseNotice, ...] = ()


async def load_pending_approvals(sources: PageData, reader: Viewer) -> PendingApprovals:
    """Load a user's pending approvals. The store is not read if approvals do not concern the user."""
    page, institution = sources.settings.page, reader.rights.institution
    rules = page.approvals if page is not None else ()
    may_approve = reader.person.may(Permission.APPROVE)
    has_rule = any(rule.institution == institution for rule in rules)
    if not may_approve and not (has_rule and reader.person.may(Permission.ACT)):
        return PendingApprovals()

    def question(store: StoreReader, _: object) -> PendingApprovals:
        now = sources.now().date()
        acts = list_proposal_cards(store, reader, today=now)
        lists = list_pending_uploads(store, reader, now)
        return PendingApprovals(
            acts=tuple(one for one in acts if one.can_answer),
            lists=tuple(one for one in lists if may_approve and one.can_answer),
            changes=count_ssi_approvals(store, reader) if may_approve else 0,
            others=tuple(one for one in acts if not one.can_answer),
            other_lists=tuple(one for one in lists if not (may_approve and one.can_answer)),
            lapses=list_lapse_notices(store, reader, now),
        )

    return await sources.ask(question)
