"""Build a page of the audit trail: each action with its decision, its outcome, and the values it changed."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Any, Final

from adapters.clock import epoch_microseconds
from canonical.guest_ids import is_guest_id
from canonical.message import Cancellation
from node.consortium.network.act import AgreeRules
from node.consortium.network.act_mandates import DeclineRules
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.network_state.rules_history import LATEST
from node.core.base.identity import CLIENT_LOGIN
from node.core.rules.description import diff_rules
from node.core.store.store import fetch_all
from node.pipeline.clients.table_answers import REREAD, TABLE_ANSWERS, read_change
from node.pipeline.history.own_references import find_original_reference, is_generated
from node.pipeline.history.pending_submissions import find_pending_by_name
from node.pipeline.settlement.checks.advance_answers import read_marks
from node.pipeline.settlement.checks.late_releases import ADVANCE_ANSWER
from node.pipeline.settlement.records.decisions import is_decision
from node.pipeline.ssis.ssi import SsiDecision, SsiProposal
from node.pipeline.trade_notes.trade_note import TradeNoteRecord
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind
from node.pipeline.trade_view.trade_ids import resolve_trade_id
from node.pipeline.trade_view.trade_summary import read_trade
from node.reporting.breaks.base.assignments import ASSIGN
from node.reporting.inspection.rule_proposals import (
    RULE_REFUSAL,
    RULE_SIGNATURE,
    SignatureRequest,
    list_pending_signatures,
)
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.workflow.action_handlers.action_messages import DISMISSAL, find_decision, list_proposed, list_sent
from node.workflow.action_handlers.approval_gate import has_unread_messages
from node.workflow.action_handlers.lapses import is_lapse_recorded
from node.workflow.action_handlers.rule_changes import RULE_CHANGE
from node.workflow.audit_trail.changes import (
    SETTLEMENT_PREFIXES,
    compare_messages,
    compare_ssis,
    compare_unsent,
)
from node.workflow.audit_trail.guests import read_origin
from node.workflow.audit_trail.models import (
    AuditChange,
    AuditEntry,
    AuditOutcome,
    AuditPage,
    AuditSearch,
    AuditStep,
)
from node.workflow.audit_trail.outcomes import explain_entry
from node.workflow.audit_trail.records import AuditRecord, SsiRecord, iter_records
from node.workflow.trade_actions.approval import DAYS_BACK, find_proposal
from node.workflow.trade_actions.restatement import Group
from node.workflow.uploads.approval import WHOLE_UPLOAD
from node.workflow.uploads.saved_layouts import RESET_ACTION
from node.workflow.users.guest_users import split_login

CHANGES_MAX: Final = 5_000  # a page ends after the entry that exceeds them


def load_audit_page(view: StoreReader, index: TradeIndex, institution: str, search: AuditSearch) -> AuditPage:
    """Load a page of a firm's audit trail, the latest first. Raises TooManyTradesError."""
    entries, changes, last = list[AuditEntry](), 0, None
    for found in iter_records(view, index, institution, search):
        is_full = len(entries) >= search.limit or changes > CHANGES_MAX
        if is_full and last is not None and found.position != last:
            return AuditPage(entries=tuple(entries), next=last)
        entries.append(_mark_guest(view, found, _build_entry(view, institution, found)))
        changes, last = changes + len(entries[-1].changes), found.position
    return AuditPage(entries=tuple(entries), next=None)


def _mark_guest(view: StoreReader, found: AuditRecord, entry: AuditEntry) -> AuditEntry:
    record = found.record
    if not isinstance(record, UserAction | TradeNoteRecord) or not is_guest_id(record.institution):
        return entry
    return entry.model_copy(
        update={"guest": view.name_of(record.institution), "origin": read_origin(record.person)}
    )


def _build_entry(view: StoreReader, institution: str, found: AuditRecord) -> AuditEntry:
    position, record = found
    if isinstance(record, AuditEntry):
        return record
    if isinstance(record, SsiRecord):
        return explain_entry(view, institution, record.change.id, _ssi_entry(view, record, position))
    if isinstance(record, TradeNoteRecord):
        return AuditEntry(
            action=record.saying.value,
            outcome=AuditOutcome.DONE if position is not None else AuditOutcome.SENDING,
            by=AuditStep(
                name=record.person, at=view.market_time(record.at), comment=record.text, position=position
            ),
            **_describe_trade(view, institution, record.trade),
        )
    build = {
        ADVANCE_ANSWER: _queue_item_entry,
        REREAD: _table_answers_entry,
        ASSIGN: _queue_item_entry,
        DISMISSAL: _queue_item_entry,
        RULE_CHANGE: _rule_change_entry,
        RULE_REFUSAL: _rule_change_entry,
        RULE_SIGNATURE: _rule_signature_entry,
        RESET_ACTION: _reset_entry,
        TABLE_ANSWERS: _table_answers_entry,
    }.get(record.act, _action_entry)
    return explain_entry(view, record.institution, record.id, build(view, record, position))


def _ssi_entry(view: StoreReader, record: SsiRecord, position: int | None) -> AuditEntry:
    answer, outcome = record.change.answer, AuditOutcome.AWAITING_APPROVAL
    if answer is not None:
        outcome = AuditOutcome.DONE if answer.approves else AuditOutcome.REJECTED
    changes = list(compare_ssis(record.change, record.earlier))
    if first := record.change.endorsement:
        changes.append(
            AuditChange(field="ssi_first_approver", before="", after=first.full_name or first.person)
        )
    return AuditEntry(
        action="fund" if record.change.proposed.funds else "ssi",
        outcome=outcome,
        by=_step(view, record.change.proposed, position),
        approved=_step(view, answer, None) if answer is not None and answer.approves else None,
        rejected=_step(view, answer, None) if answer is not None and not answer.approves else None,
        changes=tuple(changes),
    )


def _queue_item_entry(view: StoreReader, action: UserAction, position: int | None) -> AuditEntry:
    about: dict[str, Any] = {"references": (action.offer,) if action.offer else ()}
    return AuditEntry(
        action=action.act,
        outcome=AuditOutcome.DONE if position is not None else AuditOutcome.SENDING,
        channel="page",
        by=_step(view, action, position),
        **(
            about
            if action.trade in (WHOLE_UPLOAD, ASSIGN)
            else _describe_trade(view, action.institution, action.trade)
        ),
    )


def _reset_entry(view: StoreReader, action: UserAction, position: int | None) -> AuditEntry:
    step = _step(view, action, position)
    return AuditEntry(
        action=action.act, outcome=AuditOutcome.DONE, channel="page", by=step, file=action.offer
    )


def _table_answers_entry(view: StoreReader, action: UserAction, position: int | None) -> AuditEntry:
    decided = find_decision(view.connection, action)
    is_approved = decided is not None and decided[0].did is UserActionKind.APPROVED
    step = _step(view, *decided) if decided else None
    changes = (
        AuditChange(
            reference=f"{one.topic}:{one.subject}".rstrip(":"),
            field="table_answer",
            before=one.option.value if one.is_withdrawn else "",
            after="" if one.is_withdrawn else one.option.value,
        )
        for one in read_change(action).answers.values()
    )
    unapproved = AuditOutcome.REJECTED if decided else AuditOutcome.AWAITING_APPROVAL
    return AuditEntry(
        action=action.act,
        outcome=AuditOutcome.DONE if is_approved else unapproved,
        channel="page",
        by=_step(view, action, position),
        approved=step if is_approved else None,
        rejected=None if is_approved else step,
        file=action.offer,
        changes=tuple(changes),
    )


def _rule_change_entry(view: StoreReader, action: UserAction, position: int | None) -> AuditEntry:
    """Describe the upload of a signed rule change, or the refusal of the counterparty's."""
    signed = (
        DeclineRules.model_validate_json(action.messages).agreement
        if action.act == RULE_REFUSAL
        else AgreeRules.model_validate_json(action.messages)
    )
    return _describe_rules(view, action, position, signed, _find_act_outcome(view, action, position))


def _rule_signature_entry(view: StoreReader, action: UserAction, position: int | None) -> AuditEntry:
    """Describe a signature under the firm's mandate, with the colleague's decision."""
    signed, steps = SignatureRequest.model_validate_json(action.messages).agreement, {}
    if (decided := find_decision(view.connection, action)) is None:
        waiting = list_pending_signatures(
            view, action.institution, view.market_time(epoch_microseconds()).date()
        )
        agreed = view.network_state.agreed  # a command cannot read the rules, and goes by their version
        is_open = (
            any(one.id == action.id for one in waiting) if agreed.is_known(signed) else agreed.is_next(signed)
        )
        outcome = AuditOutcome.AWAITING_APPROVAL if is_open else AuditOutcome.EXPIRED
    elif decided[0].did is UserActionKind.APPROVED:
        outcome, steps = _find_act_outcome(view, *decided), {"approved": _step(view, *decided)}
    else:
        outcome, steps = AuditOutcome.REJECTED, {"rejected": _step(view, *decided)}
    return _describe_rules(view, action, position, signed, outcome).model_copy(update=steps)


def _find_act_outcome(view: StoreReader, action: UserAction, position: int | None) -> AuditOutcome:
    """Return DONE once the ledger has accepted the governance act of a user action."""
    if fetch_all(view.connection, "SELECT 1 FROM act WHERE act = ? AND fault IS NULL", action.messages):
        return AuditOutcome.DONE
    return AuditOutcome.SENDING if position is None else AuditOutcome.NOT_ON_LEDGER


def _describe_rules(
    view: StoreReader, action: UserAction, position: int | None, signed: AgreeRules, outcome: AuditOutcome
) -> AuditEntry:
    return AuditEntry(
        action=action.act,
        outcome=outcome,
        channel="page",
        by=_step(view, action, position),
        counterparty=view.name_of(signed.investor if signed.broker == action.institution else signed.broker),
        changes=(
            AuditChange(field="rules_version", before=str(signed.version - 1), after=str(signed.version)),
            AuditChange(field="rules_since", before="", after=signed.from_trade_date.isoformat()),
            *_list_changed_rules(view, signed),
        ),
    )


def _list_changed_rules(view: StoreReader, signed: AgreeRules) -> Iterator[AuditChange]:
    """Compare signed rules with those that they replace on their first day. A command cannot read them."""
    state, sides = view.network_state, (signed.broker, signed.investor)
    if (new := state.agreed.document(signed.document)) is None or state.agreed.missing(*sides):
        return
    later = (position for position, act in state.agreed.versions(*sides) if act.version >= signed.version)
    old = state.agreed.select(state.public, sides, signed.from_trade_date, min(later, default=LATEST))
    for one in diff_rules(new.model_copy(update={"rules": old}), new):
        yield AuditChange(field=one.place, before=one.before or "", after=one.after or "")


def _action_entry(view: StoreReader, action: UserAction, position: int | None) -> AuditEntry:
    is_upload = action.trade == WHOLE_UPLOAD
    decided = find_decision(view.connection, action) if action.did is UserActionKind.PROPOSED else None
    decision = decided[0] if decided is not None else None
    is_approved = decision is not None and decision.did is UserActionKind.APPROVED
    may_be_sent = action.did is UserActionKind.ACTED or (
        decision is not None and is_approved and not is_lapse_recorded(view.connection, decision)
    )
    sent = tuple(one.messages for one in list_sent(view.connection, action)) if may_be_sent else ()
    groups, answer = sent or list_proposed(action), _step(view, *decided) if decided is not None else None
    about: dict[str, Any] = {
        "file": action.words,
        "references": tuple(_reference(view, action, one) for one in groups),
    }
    return AuditEntry(
        action="upload" if is_upload else action.act,
        outcome=AuditOutcome.DONE if sent else _unsent_outcome(view, action, decision, position),
        channel="api"
        if action.person.startswith(CLIENT_LOGIN)
        else "bulk"
        if action.about.startswith("bulk")
        else "page",
        by=_step(view, action, position).model_copy(update={"comment": ""} if is_upload else {}),
        approved=answer if is_approved else None,
        rejected=None if is_approved else answer,
        changes=(*_list_changes(view, action, groups, is_sent=bool(sent)), *_list_declarations(action)),
        **(about if is_upload else _describe_trade(view, action.institution, action.trade)),
    )


def _list_declarations(action: UserAction) -> list[AuditChange]:
    """State how many similar trades an affirmation has declared distinct, if any."""
    count = len(read_marks(action))
    return [AuditChange(field="distinct_trades", before="", after=str(count))] if count else []


def _unsent_outcome(
    view: StoreReader, action: UserAction, decision: UserAction | None, position: int | None
) -> AuditOutcome:
    """Say why the ledger has no message of an action."""
    own = action.institution
    if is_decision(decision or action) and position is not None:  # it has no message
        return AuditOutcome.DONE
    if action.did is UserActionKind.PROPOSED and decision is None:
        return AuditOutcome.AWAITING_APPROVAL if _is_current(view, action) else AuditOutcome.EXPIRED
    if decision is not None and decision.did is UserActionKind.TURNED_DOWN:
        return AuditOutcome.REJECTED
    if decision is not None and is_lapse_recorded(view.connection, decision):
        return AuditOutcome.LAPSED
    names = [group[0].reference for group in list_proposed(action)[:1]] or [action.offer]
    is_queued = any(find_pending_by_name(view.connection, own, names[0]))
    if position is None or is_queued or has_unread_messages(view, own):
        return AuditOutcome.SENDING
    if decision is not None and action.trade != WHOLE_UPLOAD and not _is_current(view, action):
        return AuditOutcome.LAPSED  # another provider took the approval, or this node was restored
    return AuditOutcome.NOT_ON_LEDGER


def _is_current(view: StoreReader, proposal: UserAction) -> bool:
    """Check whether a proposal can still be sent: a trade is as it was, or an upload is recent."""
    if proposal.trade == WHOLE_UPLOAD:
        return from_microseconds(epoch_microseconds()) - from_microseconds(proposal.at) <= timedelta(
            DAYS_BACK + 1
        )
    return find_proposal(view, proposal.institution, proposal.id) is not None


def _list_changes(
    view: StoreReader, action: UserAction, groups: tuple[Group, ...], *, is_sent: bool
) -> list[AuditChange]:
    if action.trade == WHOLE_UPLOAD:
        found = (
            one
            for group in groups
            for one in compare_messages(view, action, group, _reference(view, action, group))
        )
        # Until an upload is sent, it lacks the settlement details that the node adds from SSIs.
        return [one for one in found if is_sent or one.after or not one.field.startswith(SETTLEMENT_PREFIXES)]
    if not groups:
        return compare_unsent(view, action)
    return compare_messages(view, action, [one for group in groups for one in group])


def _reference(view: StoreReader, action: UserAction, group: Group) -> str:
    """Name an upload's trade by the reference that the firm had used for it, if it had."""
    first = group[0]
    named = first.cancels if isinstance(first, Cancellation) else first.replaces or first.reference
    return (
        is_generated(named) and find_original_reference(view.connection, action.institution, first)
    ) or named


def _describe_trade(view: StoreReader, institution: str, name: str) -> dict[str, Any]:
    name = resolve_trade_id(view.connection, name)
    stored = read_trade(view.connection, name)
    if stored is None:
        return {"trade": name}
    trade = stored.summary
    is_broker = trade.broker == institution
    return {
        "trade": name,
        "references": trade.broker_references if is_broker else trade.investor_references,
        "counterparty": view.name_of(trade.investor if is_broker else trade.broker),
        "counterparty_references": trade.investor_references if is_broker else trade.broker_references,
    }


def _step(
    view: StoreReader, record: UserAction | SsiProposal | SsiDecision, position: int | None
) -> AuditStep:
    return AuditStep(
        name=record.full_name,
        login=split_login(record.person)[0],
        at=view.market_time(record.at),
        comment=record.words if isinstance(record, UserAction) else "",
        position=position,
    )
