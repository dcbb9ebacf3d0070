"""Uploads that need a second user's approval, which covers the whole file.

A proposal is recorded on the ledger (node.casework.deed), so that colleagues at all SPs of the institution
can approve it.
"""

import base64
import binascii
import zlib
from collections.abc import Iterator
from datetime import date, timedelta
from typing import Final, NamedTuple

from node.acts.approval import DAYS_BACK
from node.casework.deed import Deed, Did, answer_to, deeds
from node.clients.sent_sheet import opened
from node.inspection.view import View
from node.register.ledger_time import moment
from node.sheets.limits import BYTES_MAX
from node.sheets.preview import Preview, Upload, preview_upload

LIST: Final = "list"
"""The kind of action that is recorded for sending an upload."""
OF_MANY: Final = "-"
"""The placeholder for the trade id in an action on a whole upload."""


class ProposedList(NamedTuple):
    """A proposed upload. preview: what it would send now, with its author's answers."""

    deed: Deed
    preview: Preview

    @property
    def is_current(self) -> bool:
        """Whether the upload would still send what its proposer saw."""
        return self.preview.can_be_sent and self.preview.effect == self.deed.offer


def proposal_text(raw: bytes) -> str:
    """Compress an upload and encode it in base64, for storage in a proposal."""
    return base64.b64encode(zlib.compress(raw, 9)).decode()


def waiting_lists(view: View, institution: str, today: date) -> Iterator[Deed]:
    """Yield an institution's recent upload proposals that have no answer yet, oldest first."""
    first = today - timedelta(days=DAYS_BACK)
    known = [one.deed for one in deeds(view.connection, institution, trade=OF_MANY, first=first)]
    answered = {deed.id for deed in known}
    for deed in known:
        if deed.did is Did.PROPOSED and answer_to(deed.id) not in answered:
            yield deed


def proposed_list(view: View, institution: str, proposal: str) -> ProposedList | None:
    """Find an upload proposal by id, answered or not, and preview what it would send now."""
    known = (one.deed for one in deeds(view.connection, institution, trade=OF_MANY))
    deed = next((one for one in known if one.id == proposal and one.did is Did.PROPOSED), None)
    head, file = opened(proposal_bytes(deed.messages)) if deed is not None else (None, b"")
    if deed is None or head is None:
        return None
    given = Upload(head.name, file, moment(deed.at).date())
    return ProposedList(deed, preview_upload(view, institution, given, head.told))


def proposal_bytes(text: str) -> bytes:
    """Decode the upload stored in a proposal; empty if another SP wrote invalid data."""
    try:
        return zlib.decompressobj().decompress(base64.b64decode(text), 2 * BYTES_MAX)
    except (binascii.Error, zlib.error):
        return b""
