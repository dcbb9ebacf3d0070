"""The work queue's unsent uploads: a colleague has turned them down, or nobody has answered in time."""

from collections.abc import Iterator, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from canonical.message import Cancellation
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.store import decrypted_table
from node.core.store.archived_days import skip_if_unreadable
from node.core.store.store import fetch_all
from node.pipeline.clients.stored_upload import unpack_upload
from node.pipeline.trade_notes.endings import ProposalEnd, read_ending
from node.pipeline.trade_notes.user_action import UserAction
from node.reporting.breaks.base.bilingual_text import words
from node.reporting.breaks.base.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem
from node.reporting.breaks.queue.queue_item_builder import QueueItemBuilder
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.action_messages import list_proposed
from node.workflow.trade_actions.approval import DAYS_BACK
from node.workflow.uploads.approval import decode_upload
from node.workflow.uploads.correction_preview import read_request
from node.workflow.uploads.preview import Upload

REFERENCES_MAX: Final = 20  # named of one upload
_UNSENT: Final = """
    SELECT own.id, answer.deed, answer.id IS NULL AND own.day >= ?2 FROM deed AS own
    LEFT JOIN deed AS answer ON answer.institution = ?1 AND answer.id = 'answer:' || own.id
    WHERE own.institution = ?1 AND own.id > 'propose:-:' AND own.id < 'propose:-;'
    AND answer.deed ->> 'did' IS NOT 'approved' ORDER BY own.position DESC
"""
_PROPOSAL: Final = "SELECT deed FROM deed WHERE institution = ? AND id = ?"


class _Upload(NamedTuple):
    """A proposal without its file. missing: the firm's name of each unsent trade, by its new reference."""

    proposal: UserAction
    missing: dict[str, str]


class UnsentUploadItems:
    """Lister of unsent uploads, which unpacks each only once. Not thread-safe."""

    def __init__(self) -> None:
        self._known: dict[str, _Upload] = {}

    def list_items(self, builder: QueueItemBuilder) -> Iterator[QueueItem]:
        """Yield each upload until its trades are sent or proposed again, or it is dismissed."""
        view, institution = builder.view, builder.institution
        first = builder.at.astimezone(view.zone).date() - timedelta(days=DAYS_BACK)
        rows = fetch_all(view.connection, _UNSENT, institution, first.isoformat())
        keys, proposed = [build_item_key("upload", row[0]) for row in rows], set[str]()
        dismissed = filter_dismissed(view.connection, institution, keys)
        for key, (name, text, is_pending) in zip(keys, rows, strict=True):
            if name not in self._known:
                self._known[name] = _load_upload(view, institution, name)
            proposal, missing = self._known[name]
            if not is_pending and key not in dismissed:
                _drop_sent(view, institution, missing)
                if names := [one for reference, one in missing.items() if reference not in proposed]:
                    answer = UserAction.model_validate_json(text) if text else None
                    yield _build_item(builder, key, proposal, answer, names)
            proposed.update(missing)


def _load_upload(view: StoreReader, institution: str, name: str) -> _Upload:
    [(text,)] = fetch_all(view.connection, _PROPOSAL, institution, name)
    proposal = UserAction.model_validate_json(text)
    missing = {
        one.reference: one.cancels if isinstance(one, Cancellation) else one.replaces or one.reference
        for group in list_proposed(proposal)
        for one in group[:1]
    }
    file = unpack_upload(decode_upload(proposal.messages))[1] if not missing else b""
    if read_request(Upload(proposal.words, file)):  # a correction is named by its message's reference
        missing = {proposal.words: proposal.words}
    return _Upload(proposal.model_copy(update={"messages": ""}), missing or {name: proposal.words})


def _drop_sent(view: StoreReader, institution: str, missing: dict[str, str]) -> None:
    with skip_if_unreadable(view.connection):
        for reference in list(missing):
            if decrypted_table.has_reference(view.connection, reference, institution, accepted=True):
                del missing[reference]


def _build_item(
    builder: QueueItemBuilder,
    key: str,
    proposal: UserAction,
    answer: UserAction | None,
    missing: Sequence[str],
) -> QueueItem:
    title = words("queue_upload_expired", days=DAYS_BACK)
    ending = read_ending(answer) if answer is not None else None
    if ending is not None and ending.kind is not ProposalEnd.REJECTED:
        title = words(f"proposal_{ending.kind}", called=ending.called)
    elif answer is not None:
        reason = words("break_reason" if answer.words else "break_no_reason", text=answer.words)
        title = words("queue_upload_turned_down", person=answer.full_name or answer.person, reason=reason)
    names, more = ", ".join(missing[:REFERENCES_MAX]), len(missing) - REFERENCES_MAX
    return builder.without_trade(
        from_microseconds((answer or proposal).at),
        QueueCause.UPLOAD,
        key=key,
        dismissible=key,
        reference=proposal.words,
        file=proposal.words,
        title=title,
        note=words("file_missing", names=words("and_more", names=names, count=more) if more > 0 else names),
        step=words("advice_upload"),
        assignee=None if ending and ending.kind is ProposalEnd.AUTHOR_REMOVED else proposal.full_name,
        link="/send",
    )
