"""Approve or reject a proposal, and send what was approved.

    "answer": {"proposal": its id, "approves": "Y" or "", "words": ...}

A proposal and its answer are recorded on the ledger (node.pipeline.trade_notes.user_action), so all SPs of
the institution know them. The first answer there counts. The SP that took it sends the messages as soon as
the ledger has it, however late that is, and only if they are still the ones that were approved.
"""

import asyncio
import sqlite3
from collections.abc import Mapping
from datetime import timedelta
from functools import partial
from typing import Any, Final, NamedTuple

import structlog

from adapters.clock import epoch_microseconds
from adapters.link import Arrival
from node.consortium.network_state.ledger_time import to_local_time
from node.core.store import raw_table
from node.core.store.internal_errors import RESTART_SECONDS, report_error
from node.pipeline.clients.permissions import Permission
from node.pipeline.clients.table_answers import TABLE_ANSWERS, AnswerProposal, extract_values, load_answers
from node.pipeline.clients.unapplied_messages import filter_behind, list_senders
from node.pipeline.history.pending_submissions import find_pending_by_name
from node.pipeline.inbound.failed_messages import RejectedSource, queue_rereading
from node.pipeline.preview.previewer import PlannedChange
from node.pipeline.replica.overtaken_proposals import find_overtaking
from node.pipeline.trade_notes.endings import ProposalEnd, ProposalOutcome, build_end_record
from node.pipeline.trade_notes.user_action import (
    WORDS_CHARACTERS,
    StoredUserAction,
    UserAction,
    UserActionKind,
    build_decision_id,
    iter_user_actions,
    queue_user_action,
)
from node.pipeline.trade_view.sides import read_side
from node.reporting.inspection.rule_proposals import RULE_SIGNATURE
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.approval_gate import has_unread_messages, store_files
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.both_sides import SideCheck
from node.workflow.action_handlers.earlier_messages import list_awaited, require_read
from node.workflow.action_handlers.lapses import is_lapse_recorded, is_on_ledger, note_lapse
from node.workflow.action_handlers.late_answers import build_advance_answers
from node.workflow.action_handlers.preparation import ChosenAction, build_arrivals, build_dispatch
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext, LockScope
from node.workflow.action_handlers.take_overs import take_over_now
from node.workflow.trade_actions.approval import (
    DAYS_BACK,
    ActionProposal,
    find_proposal,
    proposal_mark,
    proposal_trade,
)
from node.workflow.trade_actions.available_actions import list_taken_actions
from node.workflow.trade_actions.party_state import load_party_state
from node.workflow.uploads.approval import WHOLE_UPLOAD, ProposedUpload, find_proposed_upload
from node.workflow.uploads.arrivals import build_approved_arrival, is_approved_upload_stored
from node.workflow.uploads.correction_preview import CorrectionPreview
from node.workflow.uploads.link_questions import (
    find_answer_proposal,
    find_proposal_client,
    list_continued_files,
)
from node.workflow.uploads.rejected_messages import select_rereadable
from node.workflow.users.user import User

ON_LEDGER_SECONDS = 10.0  # the user's wait; the node itself waits without a limit
_REREAD_MICROSECONDS: Final = 3_600 * 1_000_000  # after an approval, for a node that was stopped meanwhile
_POLL_SECONDS_MIN: Final = 0.02
_POLL_SECONDS_MAX: Final = 1.0

log = structlog.get_logger(__name__)


class _Release(NamedTuple):
    """The messages that an approval releases for sending; is_sent is False if it has lapsed.

    last_raw: for a link's files, the number of the last arrival that they were compared with.
    rereads: rejected messages. Their `arrivals` are stored already, and only wake the intake.
    """

    arrivals: tuple[Arrival, ...]
    is_sent: bool
    last_raw: int | None = None
    rereads: tuple[RejectedSource, ...] = ()


async def handle_approval(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Approve a proposal and send its messages, or reject it. Only the first answer counts."""
    if Permission.APPROVE not in person.rights.allowed or person.rights.copy_scope is not None:
        return ActionResponse(ActionStatus.FORBIDDEN)
    institution, name, words = person.rights.institution, str(what["proposal"]), str(what.get("words", ""))
    kind = UserActionKind.APPROVED if what["approves"] else UserActionKind.TURNED_DOWN
    if len(words) > WORDS_CHARACTERS:
        return ActionResponse(ActionStatus.CHANGED)
    async with tools.lock(person, LockScope.TRADES):
        action = await asyncio.to_thread(_build_answer, tools, person, name, kind, words)
        if isinstance(action, ActionStatus):
            return ActionResponse(action)
        answers = await build_advance_answers(tools, person, what, plan_approval)
        is_new = await tools.store.write(
            partial(_queue_decision, tools=tools, action=action, answers=answers)
        )
        completion = _follow(tools, institution, name)
    if is_new:
        tools.queued.set()
        log.info("page_answered", person=person.name, did=action.did, trade=action.trade)
    await asyncio.wait({completion}, timeout=ON_LEDGER_SECONDS)
    if not completion.done() or completion.cancelled():
        return ActionResponse(ActionStatus.LATER)
    counts = completion.result()
    is_own = counts is not None and (counts.person, counts.did) == (person.name, kind)
    return ActionResponse(ActionStatus.DONE if is_own else ActionStatus.CHANGED)


def _queue_decision(
    connection: sqlite3.Connection, tools: HandlerContext, action: UserAction, answers: list[UserAction]
) -> bool:
    take_over_now(connection, tools, action)
    for one in answers:
        queue_user_action(connection, one)
    return queue_user_action(connection, action)


def plan_approval(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> PlannedChange | None:
    """Return what the approval of an open proposal would send."""
    institution, name = person.rights.institution, str(what["proposal"])
    with tools.view() as view:
        if not what["approves"] or _find_answer(view, institution, name) is not None:
            return None
        if proposal_trade(name) == WHOLE_UPLOAD:
            upload = find_proposed_upload(view, institution, name)
            return _plan_upload(upload) if upload and upload.is_current else None
        if proposal_trade(name) == TABLE_ANSWERS:
            proposal = find_answer_proposal(view, institution, name)
            is_readable = proposal is not None and person.rights.client in ("", proposal.action.offer)
            return _plan_files(view, proposal) if proposal is not None and is_readable else None
        if (found := find_proposal(view, institution, name)) is None:
            return None
    return build_dispatch(
        person, ChosenAction(found.action.trade, found.offer, found.action.position, "")
    ).change


def _plan_upload(upload: ProposedUpload) -> PlannedChange:
    """Return what a proposed upload sends: its users' messages, or a link's corrected one."""
    if isinstance(upload.preview, CorrectionPreview) and (arrival := upload.preview.corrected.arrival):
        return PlannedChange(files=(arrival,))
    return PlannedChange((upload.preview.raw,))


def _plan_files(view: StoreReader, proposal: AnswerProposal) -> PlannedChange:
    """Return what goes on with a proposal about a link: stopped files, or rejected messages."""
    chosen = select_rereadable(view, proposal.action.institution, proposal.change.rereads)
    client = find_proposal_client(view, proposal)
    files = list_continued_files(view, client, proposal) if client is not None else ()
    answers = extract_values(load_answers(view.connection, client)) if client is not None else {}
    rereads = tuple(one.place for one in chosen)
    return PlannedChange(
        files=files, rereads=rereads, answers=repr(sorted(answers.items())), is_proposed=True
    )


def _build_answer(
    tools: HandlerContext, person: User, name: str, kind: UserActionKind, words: str
) -> UserAction | ActionStatus:
    """Return the user's decision, or the identical earlier one, or a status that rejects it."""
    institution = person.rights.institution
    with tools.view() as view:
        if (earlier := _find_answer(view, institution, name)) is not None:
            return (
                earlier.action
                if (earlier.action.person, earlier.action.did) == (person.name, kind)
                else ActionStatus.CHANGED
            )
        found = _find_any_proposal(view, institution, name)
        if found is not None and kind is UserActionKind.APPROVED:
            if _is_barred(SideCheck(view, person), found):
                return ActionStatus.BOTH_SIDES
            require_read(view, tools.behind, [found.action])
        lapse = _find_lapse(view, person, found) if found is not None else None
    if found is None:
        return ActionStatus.CHANGED
    proposed = found.action
    if proposed.is_by(person.name, person.full_name):
        return ActionStatus.FORBIDDEN
    if lapse is not None and kind is UserActionKind.APPROVED:
        return ActionStatus.CHANGED
    if lapse is not None:
        return build_end_record(institution, name, lapse._replace(reason=words), proposed)
    about = proposed.model_dump(include={"trade", "position", "offer", "act"})
    return build_user_action(person, kind, id=build_decision_id(name), about=name, words=words, **about)


def _is_barred(check: SideCheck, found: ActionProposal | ProposedUpload | AnswerProposal) -> bool:
    if isinstance(found, ActionProposal):
        return check.bars_trade(found.action.trade, found.offer.partner.trade if found.offer.partner else "")
    return isinstance(found, ProposedUpload) and check.bars_upload(found.preview)


def _find_lapse(
    view: StoreReader, person: User, found: ActionProposal | ProposedUpload | AnswerProposal
) -> ProposalOutcome | None:
    """Return the end of a proposal if what it would change has changed. That of an action is not found."""
    if isinstance(found, AnswerProposal):
        return find_overtaking(view.connection, view.network_state, found.action.institution, found.action.id)
    if isinstance(found, ProposedUpload) and not found.is_current:
        return ProposalOutcome(ProposalEnd.OUTDATED, person.name, person.full_name, epoch_microseconds())
    return None


def _find_any_proposal(
    view: StoreReader, institution: str, name: str
) -> ActionProposal | ProposedUpload | AnswerProposal | None:
    if proposal_trade(name) == TABLE_ANSWERS:
        return find_answer_proposal(view, institution, name)
    return (find_proposed_upload if proposal_trade(name) == WHOLE_UPLOAD else find_proposal)(
        view, institution, name
    )


def _find_answer(view: StoreReader, institution: str, proposal: str) -> StoredUserAction | None:
    """Return the effective decision on a proposal, or else the one pending on the ledger."""
    known = iter_user_actions(view.connection, institution, trade=proposal_trade(proposal))
    return next((one for one in known if one.action.id == build_decision_id(proposal)), None)


async def resume_approvals(tools: HandlerContext) -> None:
    """Complete the approvals given here before the node stopped. Nothing is sent twice."""
    unfinished = await asyncio.to_thread(_list_unfinished, tools)
    await asyncio.gather(*(_follow(tools, one.institution, one.about) for one in unfinished))


def _list_unfinished(tools: HandlerContext) -> list[UserAction]:
    found = list[UserAction]()
    with tools.view() as view:
        first = to_local_time(epoch_microseconds(), view.network.time_zone).date() - timedelta(days=DAYS_BACK)
        for lei in sorted(view.network_state.now.served_by(view.settings.sp)):
            for action, position, sp, _ in iter_user_actions(view.connection, lei, first=first):
                if action.act == RULE_SIGNATURE:
                    continue  # its signature was queued with the approval
                if action.did is UserActionKind.APPROVED and (position is None or sp == view.settings.sp):
                    release = _release(view, action) if position is not None else None
                    is_open = release is None or release.arrivals or not release.is_sent
                    if is_open and not is_lapse_recorded(view.connection, action):
                        found.append(action)
    return found


def _follow(tools: HandlerContext, institution: str, proposal: str) -> asyncio.Task[UserAction | None]:
    """Return the single task that completes a decision. It outlives the user's request."""
    key = (institution, proposal)
    if key not in tools.completions:
        tools.completions[key] = asyncio.create_task(_complete(tools, *key), name="approval")
    return tools.completions[key]


async def _complete(tools: HandlerContext, institution: str, proposal: str) -> UserAction | None:
    """Wait for the ledger and send what was approved. Return the effective decision; None if lapsed."""
    try:
        while True:
            try:
                return await _send_in_order(tools, institution, proposal)
            except Exception as error:  # noqa: BLE001 - an alarm is raised, and the node goes on
                consequence = f"The node tries again every {RESTART_SECONDS:g} seconds"
                report_error(tools.settings.data_folder, "sending what was approved", consequence, error)
                await asyncio.sleep(RESTART_SECONDS)
    finally:
        del tools.completions[institution, proposal]


async def _send_in_order(tools: HandlerContext, institution: str, proposal: str) -> UserAction | None:
    """Send after the firm's earlier approvals in this security: of two duplicates, the later one is held."""
    side, pause = tools.store.read(partial(read_side, name=proposal_trade(proposal))), _POLL_SECONDS_MIN
    isin = side.terms.instrument.isin if side else None
    async with tools.approval_locks.setdefault((institution, isin), asyncio.Lock()):
        while True:
            async with tools.locks[institution, LockScope.TRADES]:
                found = await asyncio.to_thread(_check, tools, institution, proposal)
                if found is not None and await _reserve_turn(tools, found[1]):
                    return await _send(tools, *found)
            await asyncio.sleep(pause)
            pause = min(1.5 * pause, _POLL_SECONDS_MAX)


def _check(tools: HandlerContext, institution: str, proposal: str) -> tuple[UserAction, _Release] | None:
    """Return the effective decision and what this node must send; None while that is unknown."""
    with tools.view() as view:
        known = _find_answer(view, institution, proposal)
        if known is None or known.position is None:
            return None
        if known.action.did is not UserActionKind.APPROVED or known.sp != view.settings.sp:
            return known.action, _Release((), is_sent=True)
        release = _release(view, known.action)
        return (known.action, release) if release is not None else None


async def _reserve_turn(tools: HandlerContext, release: _Release) -> bool:
    """Store a link's files in one transaction; return False if the link has received another one meanwhile.

    A link takes no lock, and its new file may outdate their rows. Sending them afterwards stores nothing: it
    wakes the intake, and waits for the standby.
    """
    if (last := release.last_raw) is None or not release.arrivals:
        return True

    def store(connection: sqlite3.Connection) -> bool:
        if any(raw_table.iter_latest(connection, release.arrivals[0].client, last + 1)):
            return False
        for rejected in release.rereads:
            queue_rereading(connection, rejected)
        store_files(connection, () if release.rereads else release.arrivals)
        return True

    return await tools.store.write(store)


async def _send(tools: HandlerContext, approval: UserAction, release: _Release) -> UserAction | None:
    await asyncio.gather(*map(tools.receive, release.arrivals))
    about = {"person": approval.person, "act": approval.act, "trade": approval.trade}
    if release.arrivals:
        log.info("page_acted", **about, position=approval.position)
    if not release.is_sent:
        await tools.store.write(partial(note_lapse, approval=approval))
        log.warning("page_approval_lapsed", **about)
    return approval if release.is_sent else None


def _release(view: StoreReader, approval: UserAction) -> _Release | None:
    """Decide what an approval sends; None while the firm's pending messages may change that."""
    if is_lapse_recorded(view.connection, approval):
        return _Release((), is_sent=False)
    release = {WHOLE_UPLOAD: _release_list, TABLE_ANSWERS: _release_files}.get(
        approval.trade, _release_action
    )
    return release(view, approval)


def _release_action(view: StoreReader, approval: UserAction) -> _Release | None:
    institution, asked = approval.institution, f"approved-{proposal_mark(approval.about)}"
    done = list_taken_actions(view, institution, approval.trade)
    is_sent = any(one.asked == asked for one in done)
    proposal = find_proposal(view, institution, approval.about)
    if proposal is None:
        return _Release((), is_sent or is_on_ledger(view, approval))
    if not is_sent:
        if any(one.position == approval.position and not one.is_refused for one in done):
            return _Release((), is_sent=False)  # a colleague's action on the same trade came first
        if _is_changing(view, proposal):
            return None
    chosen = ChosenAction(approval.trade, proposal.offer, approval.position, asked)
    return _Release(build_arrivals(institution, approval.person, chosen), is_sent=True)


def _is_changing(view: StoreReader, proposal: ActionProposal) -> bool:
    """Return whether the firm has a message about the trade that is not yet on the ledger."""
    institution = proposal.action.institution
    standing = load_party_state(view, institution, proposal.action.trade)
    names = {one.reference for group in standing.own_groups for one in group} if standing is not None else ()
    is_waiting = any(any(find_pending_by_name(view.connection, institution, name)) for name in names)
    return is_waiting or _is_behind(view, proposal.action)


def _is_behind(view: StoreReader, action: UserAction) -> bool:
    """Return whether unread messages may change what an approval sends."""
    behind = filter_behind(view.connection, list_senders(view.settings.clients, action.institution))
    return has_unread_messages(view, action.institution) or bool(list_awaited(view, behind, [action]))


def _release_list(view: StoreReader, approval: UserAction) -> _Release | None:
    institution, name = approval.institution, approval.about
    if is_approved_upload_stored(view, institution, name):
        return _Release((), is_sent=True)
    if _is_behind(view, approval):
        return None
    found = find_proposed_upload(view, institution, name)
    if found is None or not found.is_current:
        return _Release((), is_sent=found is not None and found.preview.is_sent)
    if files := _plan_upload(found).files:
        return _Release(files, is_sent=True, last_raw=raw_table.last_raw(view.connection))
    arrival = build_approved_arrival(
        name, institution, approval.person, found.preview.layout_id, found.preview.raw
    )
    return _Release((arrival,), is_sent=True)


def _release_files(view: StoreReader, approval: UserAction) -> _Release | None:
    """Release the files that waited for answers. The approval itself has put the answers into force."""
    proposal = find_answer_proposal(view, approval.institution, approval.about)
    if proposal is not None and proposal.change.rereads:
        return _release_rejected(view, approval, proposal)
    if proposal is None or (client := find_proposal_client(view, proposal)) is None:
        return _Release((), is_sent=True)
    if raw_table.is_unread(view.connection, client.name) or has_unread_messages(view, approval.institution):
        return None
    arrivals = list_continued_files(view, client, proposal)
    return _Release(arrivals, is_sent=True, last_raw=raw_table.last_raw(view.connection))


def _release_rejected(view: StoreReader, approval: UserAction, proposal: AnswerProposal) -> _Release | None:
    """Release those of the chosen messages that may still be read again."""
    # Each start looks at recent approvals. It must not send what was left out when the users decided.
    if epoch_microseconds() - approval.at > _REREAD_MICROSECONDS:
        return _Release((), is_sent=True)
    # An unread message of the firm may state the same trade.
    if _is_behind(view, approval):
        return None
    rereads = _plan_files(view, proposal).rereads
    receipts = (raw_table.read_receipt(view.connection, one.raw) for one in rereads[:1])
    arrivals = tuple(Arrival(client, origin, b"", is_named=True) for client, origin, _, _ in receipts)
    return _Release(arrivals, is_sent=True, last_raw=raw_table.last_raw(view.connection), rereads=rereads)
