"""Turn an upload into an inbound message, with an origin that makes the node store it only once."""

import hashlib
from typing import Final

from adapters.link import Arrival
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.staff import staff_name
from node.pipeline.clients.stored_upload import unpack_upload
from node.reporting.inspection.store_reader import StoreReader

NAME_CHARACTERS: Final = 100  # of a file's name
_APPROVED: Final = (
    "SELECT 1 FROM raw WHERE client = ? AND origin >= 'list:' AND origin < 'list;' AND origin LIKE ? LIMIT 1"
)
_SENT: Final = "SELECT state FROM raw WHERE client = ? AND origin >= ? AND origin < ?"


def is_approved_upload_stored(view: StoreReader, institution: str, proposal: str) -> bool:
    """Return whether the node has stored the upload of an approved proposal."""
    statement = declare(_APPROVED, "raw")
    return bool(fetch_all(view.connection, statement, staff_name(institution), f"%:{_number(proposal)}:%"))


def _number(proposal: str) -> int:
    """Derive an approved upload's number from its proposal. Other uploads count from zero."""
    return int(hashlib.sha256(proposal.encode()).hexdigest()[:12], 16)


def build_approved_arrival(proposal: str, institution: str, person: str, layout: str, raw: bytes) -> Arrival:
    """Build the inbound message for an approved upload, the same each time. proposal: its id."""
    begin = f"list:{layout}:{hashlib.sha256(raw).hexdigest()}"
    return _arrival(institution, begin, _number(proposal), person, raw)


def build_upload_arrival(
    view: StoreReader, institution: str, person: str, layout: str, raw: bytes
) -> Arrival | None:
    """Build the inbound message for an upload; None while an identical one is still unprocessed."""
    begin = f"list:{layout}:{hashlib.sha256(raw).hexdigest()}"
    statement = declare(_SENT, "raw")
    rows = fetch_all(view.connection, statement, staff_name(institution), f"{begin}:", f"{begin};")
    states = [state for (state,) in rows]
    return None if "stored" in states else _arrival(institution, begin, len(states), person, raw)


def _arrival(institution: str, begin: str, number: int, person: str, raw: bytes) -> Arrival:
    head, _ = unpack_upload(raw)
    assert head is not None
    origin = f"{begin}:{number}:{person}:{head.name[:NAME_CHARACTERS]}"
    return Arrival(staff_name(institution), origin, raw)
