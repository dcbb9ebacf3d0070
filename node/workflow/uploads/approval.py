"""Uploads that need a second user's approval, which covers the whole file.

A proposal is recorded on the ledger (node.pipeline.trade_notes.user_action), so that colleagues at all SPs of
the institution can approve it.
"""

import base64
import binascii
import zlib
from collections.abc import Iterator
from datetime import date, timedelta
from typing import Final, NamedTuple

from node.consortium.network_state.ledger_time import from_microseconds
from node.pipeline.clients.stored_upload import unpack_upload
from node.pipeline.tables.base.limits import BYTES_MAX
from node.pipeline.trade_notes.user_action import (
    UserAction,
    UserActionKind,
    build_decision_id,
    iter_user_actions,
)
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.approval import DAYS_BACK
from node.workflow.uploads.correction_preview import preview_any_upload
from node.workflow.uploads.preview import Preview, Upload

UPLOAD_ACTION: Final = "list"
"""The kind of action that is recorded for sending an upload."""
WHOLE_UPLOAD: Final = "-"
"""The placeholder for the trade id in an action on a whole upload."""


class ProposedUpload(NamedTuple):
    """A proposed upload. preview: what it would send now, with its author's answers."""

    action: UserAction
    preview: Preview

    @property
    def is_current(self) -> bool:
        """Whether the upload would still send what its proposer saw."""
        return self.preview.can_be_sent and self.preview.effect == self.action.offer


def encode_upload(raw: bytes) -> str:
    """Compress an upload and encode it in base64, for storage in a proposal."""
    return base64.b64encode(zlib.compress(raw, 9)).decode()


def list_upload_proposals(view: StoreReader, institution: str, today: date) -> Iterator[UserAction]:
    """Yield an institution's recent upload proposals that have no answer yet, oldest first."""
    first = today - timedelta(days=DAYS_BACK)
    known = [
        one.action for one in iter_user_actions(view.connection, institution, trade=WHOLE_UPLOAD, first=first)
    ]
    answered = {action.id for action in known}
    for action in known:
        if action.did is UserActionKind.PROPOSED and build_decision_id(action.id) not in answered:
            yield action


def find_proposed_upload(view: StoreReader, institution: str, proposal: str) -> ProposedUpload | None:
    """Find an upload proposal by id, answered or not, and preview what it would send now."""
    known = (one.action for one in iter_user_actions(view.connection, institution, trade=WHOLE_UPLOAD))
    action = next((one for one in known if one.id == proposal and one.did is UserActionKind.PROPOSED), None)
    head, file = unpack_upload(decode_upload(action.messages)) if action is not None else (None, b"")
    if action is None or head is None:
        return None
    given = Upload(head.name, file, from_microseconds(action.at).date())
    return ProposedUpload(action, preview_any_upload(view, institution, given, head.told))


def decode_upload(text: str) -> bytes:
    """Decode the upload stored in a proposal; empty if another SP wrote invalid data."""
    try:
        return zlib.decompressobj().decompress(base64.b64decode(text), 2 * BYTES_MAX)
    except (binascii.Error, zlib.error):
        return b""
