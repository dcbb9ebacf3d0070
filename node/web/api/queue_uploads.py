"""The work queue's unsent uploads: a colleague has turned them down, or nobody has answered in time."""

from collections.abc import Iterator, Sequence
from datetime import timedelta
from typing import Final
from zoneinfo import ZoneInfo

from canonical.message import Cancellation
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.store import decrypted_table
from node.core.store.archived_days import skip_if_unreadable
from node.core.store.store import fetch_all
from node.pipeline.trade_notes.user_action import UserAction
from node.reporting.breaks.bilingual_text import words
from node.reporting.breaks.dismissals import build_item_key, filter_dismissed
from node.reporting.breaks.queue_item_builder import QueueItemBuilder
from node.reporting.breaks.queue_models import QueueCause, QueueItem
from node.reporting.inspection.store_reader import StoreReader
from node.web.audit_trail.action_messages import list_proposed
from node.web.trade_actions.approval import DAYS_BACK

REFERENCES_MAX: Final = 20  # named of one upload
_UNSENT: Final = """
    SELECT own.id, answer.deed FROM deed AS own
    LEFT JOIN deed AS answer ON answer.institution = ?1 AND answer.id = 'answer:' || own.id
    WHERE own.institution = ?1 AND own.id > 'propose:-:' AND own.id < 'propose:-;'
    AND iif(answer.id IS NULL, own.day < ?2, answer.deed ->> 'did' = 'turned down')
"""
_UNLESS_REPLACED: Final = """
    SELECT deed FROM deed AS own WHERE institution = ?1 AND id = ?2 AND NOT EXISTS (
        SELECT 1 FROM deed AS later WHERE institution = ?1 AND day = own.day AND position > own.position
        AND +trade = '-' AND later.deed ->> 'act' = 'list' AND later.deed ->> 'did' IN ('acted', 'proposed')
        AND later.deed ->> 'words' = own.deed ->> 'words')
"""  # on a later day, a file of the same name has other trades


class UnsentUploadItems:
    """Lister of unsent uploads, which skips those that it has once found resolved. Not thread-safe."""

    def __init__(self) -> None:
        self._resolved = set[str]()

    def list_items(self, builder: QueueItemBuilder) -> Iterator[QueueItem]:
        """Yield each upload until its trades are sent, its file is uploaded again, or it is dismissed."""
        view, institution = builder.view, builder.institution
        first = builder.at.astimezone(ZoneInfo(view.network.time_zone)).date() - timedelta(days=DAYS_BACK)
        rows = fetch_all(view.connection, _UNSENT, institution, first.isoformat())
        unsent = {build_item_key("upload", name): (name, answer) for name, answer in rows}
        self._resolved |= filter_dismissed(view.connection, institution, unsent.keys() - self._resolved)
        for key in unsent.keys() - self._resolved:
            name, answer = unsent[key]
            found = fetch_all(view.connection, _UNLESS_REPLACED, institution, name)
            proposal = UserAction.model_validate_json(found[0][0]) if found else None
            if proposal is not None and (missing := _list_missing(view, proposal)):
                yield _build_item(
                    builder, key, proposal, answer and UserAction.model_validate_json(answer), missing
                )
            else:
                self._resolved.add(key)


def _list_missing(view: StoreReader, proposal: UserAction) -> list[str]:
    """List the references of an upload's trades that the ledger lacks; the file's name if it names none."""
    missing, sender = [group[0] for group in list_proposed(proposal) if group], proposal.institution
    if not missing:
        return [proposal.words]
    with skip_if_unreadable(view.connection):
        missing = [
            one
            for one in missing
            if not decrypted_table.has_reference(view.connection, one.reference, sender, accepted=True)
        ]
    return [
        one.cancels if isinstance(one, Cancellation) else one.replaces or one.reference for one in missing
    ]


def _build_item(
    builder: QueueItemBuilder,
    key: str,
    proposal: UserAction,
    answer: UserAction | None,
    missing: Sequence[str],
) -> QueueItem:
    title = words("queue_upload_expired", days=DAYS_BACK)
    if answer is not None:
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
        assignee=proposal.full_name,
        link="/send",
    )
