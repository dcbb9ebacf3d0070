"""Handlers by which a firm's administrators change its users, and an invited user sets a password.

    "propose people": PersonWanted
    "answer people": {"change": its id, "approves": "Y" or ""}
    "accept invitation": {"codes": both, "password": its hash}

A response's `more` has "cause", the code of a text, if nothing was done. Otherwise it has "change", and
"code" if the administrator has a part of an invitation to pass on.
"""

import asyncio
import re
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Annotated, Any, Final

import structlog
from pydantic import ConfigDict, Field, ValidationError

from adapters.clock import epoch_microseconds
from node.core.base.identity import is_desk_login, is_same_person
from node.core.base.output_model import OutputModel
from node.core.ledger.entry import DocumentEntry
from node.pipeline.clients.people_changes import (
    APPROVALS,
    FIRM_ROLES,
    INVITING,
    ChangeState,
    PeopleChange,
    is_about,
)
from node.pipeline.clients.people_records import (
    DESK_ACTIONS,
    AcceptedInvitation,
    PeopleAction,
    PeopleContent,
    PeopleDecision,
    PeopleProposal,
    PeopleStep,
    build_people_entry,
)
from node.pipeline.clients.permissions import PageRole, Permission
from node.pipeline.publishing.capabilities import DESK_GRANTS, list_lacking
from node.pipeline.publishing.outbox import queue_public
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.trade_actions.available_actions import is_served_here
from node.workflow.users.desk_grants import DeskGrant, act_for_firm
from node.workflow.users.files import NAME, fold_name
from node.workflow.users.invitations import digest_code, new_code
from node.workflow.users.roster import Roster
from node.workflow.users.roster_entry import digest_password
from node.workflow.users.second_factor import TotpStore
from node.workflow.users.user import User

PEOPLE_MAX: Final = 1_000  # of one firm
PENDING_MAX: Final = 100
ON_LEDGER_SECONDS: Final = 10.0
_POLL_SECONDS: Final = 0.05

log = structlog.get_logger(__name__)


class PersonWanted(OutputModel):
    """A change to one user. name: the login. full_name: only to add. roles: for add, roles and grant.

    The actions grant and revoke are about a user of your provider's desk. A revocation needs no approval.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    action: PeopleAction
    name: Annotated[str, Field(max_length=128)]
    full_name: Annotated[str, Field(max_length=100)] = ""
    roles: Annotated[tuple[PageRole, ...], Field(max_length=len(PageRole))] = ()


async def handle_proposal(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Propose a change. An administrator's proposal counts as the first of the two approvals."""
    roster, lei = Roster(tools.settings.data_folder), person.rights.institution
    # The checks below need the whole roster.
    if not roster.is_complete and tools.settings.page is not None:
        return ActionResponse(ActionStatus.LATER)
    # The firm's own system may propose too, as its proposal counts as no approval.
    is_own_system = person.is_client and not is_desk_login(person.name)
    if not (is_own_system or _is_administrator(roster, lei, person.name)):
        return _refuse("not_administrator", ActionStatus.FORBIDDEN)
    try:
        wanted = PersonWanted.model_validate(what)
    except ValidationError:
        return _refuse("malformed")
    step, code = _build_step(tools, person, invites=wanted.action in INVITING and not person.is_client)
    proposal = _build_proposal(roster, person, wanted, step)
    # One person can end a desk user's access, and no pending change delays that.
    if wanted.action is PeopleAction.REVOKE:
        cause = _check_request(wanted) or _check_change(tools, roster, lei, proposal)
        return _refuse(cause) if cause else await _publish(tools, lei, proposal, "")
    return await _propose(tools, person, wanted, proposal, code)


async def _propose(
    tools: HandlerContext, person: User, wanted: PersonWanted, proposal: PeopleProposal, code: str
) -> ActionResponse:
    """Publish a change that awaits approval, unless it cannot be made or approved."""
    roster, lei = Roster(tools.settings.data_folder), person.rights.institution
    pending = _list_competing_changes(roster, lei, proposal)
    if (response := _answer_if_pending(person, proposal, pending)) is not None:
        return response
    if cause := _check_request(wanted) or _check_change(tools, roster, lei, proposal):
        return _refuse(cause)
    if len(pending) >= PENDING_MAX:
        return _refuse("too_many")
    # The proposal would be an administrator's approval of their own access.
    if not person.is_client and is_about(proposal, person.name, person.full_name):
        return _refuse("subject", ActionStatus.FORBIDDEN)
    if cause := _check_approvers(roster, lei, proposal):
        return _refuse(cause)
    return await _publish(tools, lei, proposal, code)


def _check_approvers(roster: Roster, lei: str, proposal: PeopleProposal) -> str:
    """Return why nobody could approve a change; empty if enough administrators can."""
    staff = (one.person for name, one in roster.entries.items() if _is_administrator(roster, lei, name))
    may_approve = [not is_about(proposal, one.name, one.full_name) for one in staff]
    if sum(may_approve) >= APPROVALS:
        return ""
    return "no_administrators" if all(may_approve) else "no_approver"


def _list_competing_changes(roster: Roster, lei: str, proposal: PeopleProposal) -> list[PeopleChange]:
    """List the firm's open changes that can stand in a proposal's way."""
    pending = [change for change in roster.list_changes(lei) if change.is_open(proposal.by.at)]
    # The subject of a removal must not delay it with other proposals.
    if proposal.action is PeopleAction.REMOVE:
        return [change for change in pending if change.proposal.action is PeopleAction.REMOVE]
    return pending


def _answer_if_pending(
    person: User, proposal: PeopleProposal, pending: Sequence[PeopleChange]
) -> ActionResponse | None:
    """Answer a proposal about a user who has a pending change; None if the user has none."""
    earlier = next((change for change in pending if change.proposal.name == proposal.name), None)
    if earlier is None:
        return None
    # A system that retries its request gets the same change.
    if person.is_client and earlier.proposal.model_copy(update={"by": proposal.by}) == proposal:
        return ActionResponse(ActionStatus.PROPOSED, {"change": earlier.id})
    return _refuse("pending")


async def handle_decision(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Approve or reject a change. Its proposer may reject it, and its subject may do neither."""
    roster, lei, approves = Roster(tools.settings.data_folder), person.rights.institution, what["approves"]
    if not _is_administrator(roster, lei, person.name):
        return _refuse("not_administrator", ActionStatus.FORBIDDEN)
    change = _find_change(roster, lei, str(what["change"]))
    if change is None or not change.is_open(epoch_microseconds()):
        return _refuse("gone")
    if is_about(change.proposal, person.name, person.full_name):
        return _refuse("subject", ActionStatus.FORBIDDEN)
    if approves and change.is_approved_by(person.name, person.full_name):
        return _refuse("own", ActionStatus.FORBIDDEN)
    if approves and not all(
        _is_administrator(roster, lei, one.person)
        and not is_about(change.proposal, one.person, one.full_name)
        for one in change.approvals
    ):
        return _refuse("outdated")
    if approves and (cause := _check_change(tools, roster, lei, change.proposal)):
        return _refuse(cause)
    step, code = _build_step(tools, person, invites=bool(approves) and change.proposal.action in INVITING)
    return await _publish(tools, lei, PeopleDecision(by=step, about=change.id, approves=bool(approves)), code)


async def handle_invitation(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Set the password of an invited user. The two codes are the only authentication."""
    roster, (step, _) = Roster(tools.settings.data_folder), _build_step(tools, person, invites=False)
    entry = roster.entries.get(person.name)
    if entry is None or entry.invitation is None or not entry.invitation.accepts(what["codes"], step.at):
        return ActionResponse(ActionStatus.FORBIDDEN)
    TotpStore(tools.settings.data_folder).delete(person.name)
    accepted = AcceptedInvitation(by=step, about=entry.invitation.change, password=what["password"])
    return await _publish(tools, person.rights.institution, accepted, "")


def _is_administrator(roster: Roster, lei: str, name: str) -> bool:
    """Check the present roster: a role may have ended while the request waited for its lock."""
    entry = roster.entries.get(name)
    person = entry.person if entry is not None else None
    return person is not None and person.rights.institution == lei and person.may(Permission.ADMINISTER)


def _find_change(roster: Roster, lei: str, name: str) -> PeopleChange | None:
    return next((one for one in roster.list_changes(lei) if one.id == name), None)


def _refuse(cause: str, status: ActionStatus = ActionStatus.CHANGED) -> ActionResponse:
    return ActionResponse(status, {"cause": f"people_refused_{cause}"})


def _has_proxy(tools: HandlerContext) -> bool:
    return tools.settings.page is not None and tools.settings.page.proxy is not None


def _build_step(tools: HandlerContext, person: User, *, invites: bool) -> tuple[PeopleStep, str]:
    """Return a person's step and invitation code. Behind a proxy there is none: it would bypass that."""
    code = new_code() if invites and not _has_proxy(tools) else ""
    digest = digest_code(code) if code else None
    return PeopleStep(
        person=person.name, full_name=person.full_name, at=epoch_microseconds(), code=digest
    ), code


def _build_proposal(roster: Roster, person: User, wanted: PersonWanted, step: PeopleStep) -> PeopleProposal:
    name, colleagues = fold_name(wanted.name.strip()), roster.list_staff(person.rights.institution)
    known: User | DeskGrant | None = next((one.person for one in colleagues if one.person.name == name), None)
    if wanted.action in DESK_ACTIONS:
        known = _find_desk_user(roster, person.rights.institution, name, wanted.action)
    before = tuple(role for role in FIRM_ROLES if known and role in known.roles)
    roles = tuple(role for role in FIRM_ROLES if role in wanted.roles)
    return PeopleProposal(
        by=step,
        channel="api" if person.is_client else "page",
        action=wanted.action,
        name=name,
        full_name=known.full_name if known else " ".join(wanted.full_name.split()),
        roles_before=before,
        roles=before if wanted.action is PeopleAction.RESET else roles,
        second_factor=any(one.second_factor for one in colleagues),
        file_password=digest_password(roster.file_entries.get(name)),
    )


def _find_desk_user(roster: Roster, lei: str, name: str, action: PeopleAction) -> DeskGrant | None:
    """Return the grant to end, or the desk user who can be granted roles, with those granted so far."""
    grant = next((one for one in roster.list_grants(lei) if one.name == name), None)
    entry = roster.entries.get(name)
    if action is PeopleAction.REVOKE:
        return grant
    if entry is None or not entry.person.may(Permission.DESK):
        return None
    is_in_force = grant is not None and act_for_firm(entry.person, grant) is not None
    return DeskGrant(lei, name, entry.person.full_name, grant.roles if grant and is_in_force else ())


def _check_request(wanted: PersonWanted) -> str:
    """Return why a request does not suit its action; empty if it does."""
    takes_roles = wanted.action in (PeopleAction.ADD, PeopleAction.ROLES, PeopleAction.GRANT)
    if wanted.action is PeopleAction.GRANT and PageRole.ADMINISTER in wanted.roles:
        return "desk_roles"
    if takes_roles and not (wanted.roles and set(wanted.roles) <= set(FIRM_ROLES)):
        return "roles"
    is_renaming = bool(wanted.full_name) and wanted.action is not PeopleAction.ADD
    return "malformed" if is_renaming or (wanted.roles and not takes_roles) else ""


def _check_change(tools: HandlerContext, roster: Roster, lei: str, proposal: PeopleProposal) -> str:
    """Return why a change cannot be made now; empty if it can."""
    name, entry = proposal.name, roster.entries.get(proposal.name)
    if proposal.action is PeopleAction.ADD:
        others = [(one.person.name, one.person.full_name) for one in roster.list_staff(lei)]
        file = roster.file_entries.get(name)
        has_file = any(one.stem == name for one in tools.settings.user_files)
        faults = {
            "name": not re.fullmatch(NAME, name),
            "full_name": not (proposal.full_name.isprintable() and any(map(str.isalnum, proposal.full_name))),
            "taken": entry is not None or (not file.is_managed_by(lei) if file else has_file),
            "namesake": any(is_same_person((name, proposal.full_name), one) for one in others),
            "too_many": len(others) >= PEOPLE_MAX,
        }
    elif proposal.action in DESK_ACTIONS:
        known = _find_desk_user(roster, lei, name, proposal.action)
        faults = {
            "no_desk_user": known is None,
            "outdated": known != DeskGrant(lei, name, proposal.full_name, proposal.roles_before),
            "unchanged": proposal.roles == proposal.roles_before,
            "upgrade": bool(
                tools.store.read(lambda one: list_lacking(one, DESK_GRANTS, [tools.settings.sp]))
            ),
        }
    elif entry is None or not entry.is_managed_by(lei):
        return "unknown"
    else:
        now = (entry.person.full_name, entry.person.roles)
        faults = {
            "outdated": now != (proposal.full_name, frozenset(proposal.roles_before)),
            "unchanged": proposal.action is PeopleAction.ROLES and proposal.roles == proposal.roles_before,
            "proxy": proposal.action is PeopleAction.RESET and _has_proxy(tools),
        }
    return next((cause for cause, applies in faults.items() if applies), "")


async def _publish(tools: HandlerContext, lei: str, content: PeopleContent, code: str) -> ActionResponse:
    """Queue a record, and wait until the roster has it. The code stays valid if that takes longer."""

    def encrypt() -> DocumentEntry | None:
        with tools.view() as view:
            is_served = is_served_here(view, lei)
            return (
                build_people_entry(view.network_state, view.settings.sp, lei, content) if is_served else None
            )

    if (entry := await asyncio.to_thread(encrypt)) is None:
        return _refuse("not_served", ActionStatus.FORBIDDEN)
    await tools.store.write(partial(queue_public, entry=entry))
    tools.queued.set()
    name, roster = entry.document_id.hex(), Roster(tools.settings.data_folder)
    log.info("page_people", person=content.by.person, step=content.kind, document=name)
    more = {"change": name if isinstance(content, PeopleProposal) else content.about, "code": code}
    for _ in range(round(ON_LEDGER_SECONDS / _POLL_SECONDS)):
        await asyncio.sleep(_POLL_SECONDS)
        change = _find_change(roster, lei, more["change"]) if roster.has_record(name) else None
        if change is not None and not _has_counted(change, content):
            return _refuse("gone")
        if change is not None:
            is_pending = change.state is ChangeState.PENDING
            return ActionResponse(ActionStatus.PROPOSED if is_pending else ActionStatus.DONE, more)
    return ActionResponse(ActionStatus.LATER, more)


def _has_counted(change: PeopleChange, content: PeopleContent) -> bool:
    """Return whether a record took effect: an earlier one may have been waiting for the ledger."""
    if isinstance(content, AcceptedInvitation):
        return change.password == content.password
    return content.by in (change.proposal.by, *change.approvals, change.rejection)
