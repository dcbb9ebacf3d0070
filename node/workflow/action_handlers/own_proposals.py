"""List a user's proposals of every kind with their ends, and withdraw one.

"withdraw proposal": {"proposal": its id}
"""

import asyncio
import json
from collections.abc import Iterator, Mapping
from datetime import date, timedelta
from typing import Any, Final, NamedTuple

from adapters.clock import epoch_microseconds
from node.consortium.network_state.state import NetworkState
from node.core.base.identity import is_same_person
from node.core.store.store import fetch_all
from node.pipeline.clients.people_changes import ChangeState, list_people_changes
from node.pipeline.clients.people_records import PeopleStep, list_people_records
from node.pipeline.clients.table_answers import TABLE_ANSWERS
from node.pipeline.guests.records import list_guest_changes
from node.pipeline.replica.overtaken_proposals import ProposalRecord
from node.pipeline.replica.proposal_closer import queue_ending
from node.pipeline.ssis.ssi import SsiStep, list_recent_changes
from node.pipeline.trade_notes.endings import ProposalEnd, ProposalOutcome, explain_rejection, read_ending
from node.pipeline.trade_notes.user_action import UserAction
from node.reporting.inspection.rule_proposals import RULE_SIGNATURE, list_pending_signatures
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.lapses import is_lapse_recorded
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.action_handlers.rule_changes import await_response
from node.workflow.trade_actions.approval import DAYS_BACK, find_proposal
from node.workflow.trade_actions.available_actions import is_served_here
from node.workflow.uploads.approval import WHOLE_UPLOAD
from node.workflow.users.user import User

LISTED_DAYS: Final = 2 * DAYS_BACK  # so that an expired proposal is listed for a while
LISTED_MAX: Final = 100  # of actions, and of changes of SSIs and funds
_ACTIONS: Final = """
    SELECT json_remove(own.deed, '$.messages'), answer.deed FROM deed AS own
    LEFT JOIN deed AS answer ON answer.institution = own.institution AND answer.id = 'answer:' || own.id
    WHERE own.institution IN (SELECT value FROM json_each(?1)) AND own.day >= ?2 AND own.id LIKE 'propose:%'
    AND (own.deed ->> 'person' = ?3 OR own.deed ->> 'full_name' = ?4 OR answer.deed ->> 'messages' = ?5)
    ORDER BY answer.id IS NOT NULL, own.position DESC LIMIT ?6
"""


class ListedProposal(NamedTuple):
    """A proposal with its author's step. ending: None while it is pending."""

    record: ProposalRecord
    by: UserAction | SsiStep | PeopleStep
    ending: ProposalOutcome | None

    def is_by(self, person: User) -> bool:
        """Return whether a user is its author, under any login."""
        return is_same_person((person.name, person.full_name), (self.by.person, self.by.full_name))


async def handle_withdrawal(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Withdraw a user's own pending proposal. CHANGED means that it has ended otherwise."""

    def find() -> ListedProposal | None:
        with tools.view() as view:
            today, firm = view.market_time(epoch_microseconds()).date(), person.rights.institution
            listed = list_own_proposals(view, person, today) if is_served_here(view, firm) else ()
            return next(
                (one for one in listed if one.record.id == what["proposal"] and one.is_by(person)), None
            )

    def conclude() -> ActionResponse | None:
        if (now := find()) is None or now.ending is None:
            return None
        return ActionResponse(
            ActionStatus.DONE if now.ending.kind is ProposalEnd.WITHDRAWN else ActionStatus.CHANGED
        )

    if (found := await asyncio.to_thread(find)) is None:
        return ActionResponse(ActionStatus.FORBIDDEN)
    if found.ending is None:
        state = await asyncio.to_thread(_load_state, tools)
        ending = ProposalOutcome(ProposalEnd.WITHDRAWN, person.name, person.full_name, epoch_microseconds())
        sp, firm = tools.settings.sp, person.rights.institution
        await tools.store.write(lambda store: queue_ending(store, state, sp, firm, found.record, ending))
        tools.queued.set()
    return await await_response(conclude)


def _load_state(tools: HandlerContext) -> NetworkState:
    with tools.view() as view:
        return view.network_state


def list_own_proposals(view: StoreReader, person: User, today: date) -> list[ListedProposal]:
    """List a user's pending and recent proposals, and those of removed colleagues; the latest first.

    These are the recorded ends. `judge_pending` finds the others, which takes longer.
    """
    firm, first = person.rights.institution, today - timedelta(days=LISTED_DAYS)
    if person.rights.copy_scope is not None or not firm:
        return []
    found = (
        one
        for one in (*_iter_actions(view, person, first), *_iter_changes(view, firm))
        if one.is_by(person) or (one.ending and one.ending.kind is ProposalEnd.AUTHOR_REMOVED)
        if one.ending is None or view.market_time(max(one.by.at, one.ending.at)).date() >= first
    )
    return sorted(found, key=lambda one: -one.by.at)


def judge_pending(view: StoreReader, listed: ListedProposal, today: date) -> ListedProposal:
    """Add the end of an unanswered action that can no longer be approved."""
    action = listed.record
    if listed.ending is not None or not isinstance(action, UserAction) or action.trade == TABLE_ANSWERS:
        return listed
    if action.trade == WHOLE_UPLOAD:
        is_pending = view.market_time(action.at).date() >= today - timedelta(days=DAYS_BACK)
        return listed if is_pending else listed._replace(ending=ProposalOutcome(ProposalEnd.EXPIRED))
    if action.trade == RULE_SIGNATURE:
        is_pending = any(
            one.id == action.id for one in list_pending_signatures(view, action.institution, today)
        )
    else:
        is_pending = find_proposal(view, action.institution, action.id) is not None
    return listed if is_pending else listed._replace(ending=ProposalOutcome(ProposalEnd.OUTDATED))


def _iter_actions(view: StoreReader, person: User, first: date) -> Iterator[ListedProposal]:
    firm = person.rights.institution
    firms = json.dumps([firm, *view.network_state.public.list_guests(firm)])  # its users enter guests' sides
    chosen = (person.name, person.full_name, ProposalEnd.AUTHOR_REMOVED.value, LISTED_MAX)
    for text, answered in fetch_all(view.connection, _ACTIONS, firms, first.isoformat(), *chosen):
        action, answer = (
            UserAction.model_validate_json(text),
            answered and UserAction.model_validate_json(answered),
        )
        ending = read_ending(answer) if answer else None
        if ending and ending.kind is ProposalEnd.REJECTED:
            ending = _explain(view, action.institution, action.id, action, answer)
        elif ending and is_lapse_recorded(view.connection, answer):
            ending = ending._replace(kind=ProposalEnd.UNSENT)
        yield ListedProposal(action, action, ending)


def _iter_changes(view: StoreReader, firm: str) -> Iterator[ListedProposal]:
    """Yield the changes of SSIs, funds, guests and users. Their own documents say whether they have ended."""
    for ssis in list_recent_changes(view.connection, firm, LISTED_MAX):
        ending = None
        if (answer := ssis.answer) is not None:
            ending = (
                _approve(answer) if answer.approves else _explain(view, firm, ssis.id, ssis.proposed, answer)
            )
        yield ListedProposal(ssis, ssis.proposed, ending)
    for guests in list_guest_changes(view.connection, firm):
        by, ending = (
            guests.proposal.by,
            ProposalOutcome(ProposalEnd.OUTDATED) if guests.state == "outdated" else None,
        )
        if guests.state in ("approved", "rejected"):
            last = guests.decisions[-1]
            ending = _approve(last.by) if last.approves else _explain(view, firm, guests.id, by, last.by)
        yield ListedProposal(guests, by, ending)
    for people in list_people_changes(list_people_records(view.connection, firm)):
        by, ending = people.proposal.by, None
        if people.rejection is not None:
            ending = _explain(view, firm, people.id, by, people.rejection)
        elif people.state is ChangeState.DONE:
            ending = _approve((by, *people.approvals)[-1])
        elif not people.is_open(epoch_microseconds()):
            ending = ProposalOutcome(
                ProposalEnd.OUTDATED if people.state is ChangeState.LAPSED else ProposalEnd.EXPIRED
            )
        yield ListedProposal(people, by, ending)


def _approve(by: SsiStep | PeopleStep) -> ProposalOutcome:
    return ProposalOutcome(ProposalEnd.APPROVED, by.person, by.full_name, by.at)


def _explain(
    view: StoreReader,
    firm: str,
    name: str,
    author: UserAction | SsiStep | PeopleStep,
    by: UserAction | SsiStep | PeopleStep,
) -> ProposalOutcome:
    rejection = ProposalOutcome(ProposalEnd.REJECTED, by.person, by.full_name, by.at)
    return explain_rejection(view.connection, firm, name, (author.person, author.full_name), rejection)
