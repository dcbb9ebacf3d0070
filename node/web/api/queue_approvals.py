"""The work queue's approvals: colleagues' proposals, and rule changes that the counterparty has signed."""

from collections.abc import Iterable, Iterator, Mapping
from datetime import date, timedelta
from typing import Final

from node.consortium.network_state.ledger_time import from_microseconds
from node.core.store.store import fetch_all
from node.pipeline.ssis.ssi import list_pending_changes
from node.pipeline.trade_notes.user_action import UserAction
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.queue_models import QueueCause, QueuedProposal, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue.unlinked_rejections import QUESTIONS_PATH
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.web.api.queue_rules import list_rule_changes
from node.workflow.trade_actions.approval import DAYS_BACK, ActionProposal, list_proposals
from node.workflow.uploads.approval import UPLOAD_ACTION, list_upload_proposals
from node.workflow.uploads.link_questions import list_open_proposals

SSI_ACTION: Final = "ssi"

_UNANSWERED = """
    SELECT DISTINCT trade FROM deed AS proposal WHERE institution = ?1 AND day < ?2
    AND deed ->> 'did' = 'proposed'
    AND NOT EXISTS (SELECT 1 FROM deed WHERE institution = ?1 AND id = 'answer:' || proposal.id)
"""


class ApprovalItems:
    """Lister of pending approvals, which looks through older days' proposals once a day. Not thread-safe."""

    def __init__(self) -> None:
        self._day: date | None = None
        self._older: set[str] = set()  # trades whose proposals are older than DAYS_BACK

    def list_items(self, builder: QueueItemBuilder, breaks: Mapping[str, QueueItem]) -> Iterator[QueueItem]:
        """Yield the approvals. One for a trade has its key, and shows the figures of its item in `breaks`."""
        view, institution = builder.view, builder.institution
        today = builder.at.astimezone(view.zone).date()
        yield from _list_trade_items(builder, self._list_proposals(view, institution, today), breaks)
        for action in list_upload_proposals(view, institution, today):
            yield _build_item(builder, _name_proposal(action, UPLOAD_ACTION), action.at, action.words)
        for action, *_ in list_open_proposals(view, institution):
            item = _build_item(builder, _name_proposal(action, action.act), action.at, action.offer)
            yield item.model_copy(update={"link": QUESTIONS_PATH})
        for name, proposed, _, endorsement in list_pending_changes(view.connection, institution):
            full_name, funds = proposed.full_name or proposed.person, proposed.funds
            act, reference = ("fund", funds[0].fund.account.code) if funds else (SSI_ACTION, "SSI")
            proposal = QueuedProposal(id=name, act=act, person=proposed.person, full_name=full_name)
            item = _build_item(builder, proposal, proposed.at, reference)
            if endorsement is not None:  # it is no longer for that user to approve
                by = endorsement.model_dump(include={"person", "full_name"})
                item = item.model_copy(update={"proposal": proposal.model_copy(update=by)})
            yield item.model_copy(update={"link": f"/settings/funds/change?id={name}"}) if funds else item
        yield from list_rule_changes(builder, today)

    def _list_proposals(self, view: StoreReader, institution: str, today: date) -> list[ActionProposal]:
        if self._day != today:
            first = (today - timedelta(days=DAYS_BACK)).isoformat()
            self._older = {trade for (trade,) in fetch_all(view.connection, _UNANSWERED, institution, first)}
            self._day = today
        older = [one for trade in self._older for one in list_proposals(view, institution, trade=trade)]
        self._older = {one.action.trade for one in older}
        return [*older, *list_proposals(view, institution, today=today)]


def list_trade_approvals(builder: QueueItemBuilder, trade: str) -> Iterator[QueueItem]:
    """Yield the proposals for one trade."""
    return _list_trade_items(builder, list_proposals(builder.view, builder.institution, trade=trade), {})


def _list_trade_items(
    builder: QueueItemBuilder, proposals: Iterable[ActionProposal], breaks: Mapping[str, QueueItem]
) -> Iterator[QueueItem]:
    for one in proposals:
        if trade := read_indexed_trade(builder.view.connection, one.action.trade, builder.institution):
            proposal, before = _name_proposal(one.action, one.offer.act), breaks.get(trade.id)
            yield builder.for_trade(
                trade,
                QueueCause.APPROVAL,
                title=words(
                    "queue_proposed", person=proposal.full_name, act=words(f"act_{one.offer.text_code}")
                ),
                step=words("advice_approval"),
                proposal=proposal,
                figure=before and before.figure,
            )


def _name_proposal(action: UserAction, act: str) -> QueuedProposal:
    return QueuedProposal(
        id=action.id, act=act, person=action.person, full_name=action.full_name or action.person
    )


def _build_item(builder: QueueItemBuilder, proposal: QueuedProposal, at: int, reference: str) -> QueueItem:
    return builder.without_trade(
        from_microseconds(at),
        QueueCause.APPROVAL,
        key=f"proposal-{proposal.id}",
        reference=reference,
        title=words(f"queue_proposed_{proposal.act}", person=proposal.full_name),
        step=words("advice_approval"),
        proposal=proposal,
    )
