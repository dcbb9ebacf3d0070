"""The Today screen's list of proposals that await approval by the user or by a colleague."""

from dataclasses import dataclass

from node.clients.reading_rights import Right
from node.inspection.view import View as Store
from node.page.approvals_view import LapseShown, ProposalShown, lapses_of, proposals_of
from node.page.details_view import changes_to_approve
from node.page.proposed_lists import WaitingList, lists_that_wait
from node.page.sources import Sources
from node.page.views import Reader


@dataclass(frozen=True, slots=True)
class Waiting:
    """Proposals that await approval. acts, lists, changes: actions, uploads, SSI count for this user.

    others, other_lists: those that a colleague must approve. lapses: the user's that were never sent.
    """

    acts: tuple[ProposalShown, ...] = ()
    lists: tuple[WaitingList, ...] = ()
    changes: int = 0
    others: tuple[ProposalShown, ...] = ()
    other_lists: tuple[WaitingList, ...] = ()
    lapses: tuple[LapseShown, ...] = ()


async def waiting_for(sources: Sources, reader: Reader) -> Waiting:
    """Load a user's pending approvals. The store is not read if approvals do not concern the user."""
    page, institution = sources.settings.page, reader.rights.institution
    rules = page.approvals if page is not None else ()
    may_approve = reader.person.may(Right.APPROVE)
    has_rule = any(rule.institution == institution for rule in rules)
    if not may_approve and not (has_rule and reader.person.may(Right.ACT)):
        return Waiting()

    def question(store: Store, _: object) -> Waiting:
        now = sources.now().date()
        acts = proposals_of(store, reader, today=now)
        lists = lists_that_wait(store, reader, now)
        return Waiting(
            acts=tuple(one for one in acts if one.can_answer),
            lists=tuple(one for one in lists if may_approve and one.can_answer),
            changes=changes_to_approve(store, reader) if may_approve else 0,
            others=tuple(one for one in acts if not one.can_answer),
            other_lists=tuple(one for one in lists if not (may_approve and one.can_answer)),
            lapses=lapses_of(store, reader, now),
        )

    return await sources.ask(question)
